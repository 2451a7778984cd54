//! Databases whose files are damaged, and the remedies that `guardian status` prints for MySQL and MariaDB.

pub(crate) mod databases;
mod remedies;
mod restores;

use guardian_e2e::{Done, Failure, Namespace, Outcome, Signal, eventually, guardian, namespace, unwrapped};

use self::databases::Database;
use crate::backups::bucket::{Bucket, with_bucket};
use crate::backups::jobs::{WITHIN, patiently};

/// A guarded database with data, and a repository for its backups.
struct Site<'a> {
    ns: &'a Namespace,
    bucket: &'a Bucket<'a>,
    database: &'a Database,
}

async fn with_site(name: &str, database: &Database, body: impl AsyncFnOnce(&Site<'_>) -> Outcome) -> Outcome {
    with_bucket(async |bucket| {
        namespace::enabled_within(name, WITHIN, async |ns| {
            let site = Site { ns, bucket, database };
            site.install().await?;
            site.ask(0, database.fill).await?;
            Box::pin(body(&site)).await
        })
        .await
    })
    .await
}

#[track_caller]
fn assert_fails(done: &Done, phrases: &[&str]) {
    let said = unwrapped(&done.stderr);
    assert!(done.code == Some(1) && phrases.iter().all(|phrase| said.contains(phrase)), "{phrases:?}: {done:?}");
}

/// The first command in backquotes that begins with these words.
fn advised<'t>(text: &'t str, beginning: &str) -> Outcome<&'t str> {
    let mut quoted = text.split('`').skip(1).step_by(2);
    quoted
        .find(|command| command.starts_with(beginning))
        .ok_or_else(|| Failure::Unexpected(format!("no `{beginning}` in: {text}")))
}

impl Site<'_> {
    /// Installs the database with the policy that `guardian new` chooses, and waits until its pods have joined.
    async fn install(&self) -> Outcome {
        let manifests = &self.database.manifests;
        self.shell(&format!("guardian new -f <({manifests}) | kubectl -n shop apply -f - -f <({manifests})")).await?.ok()?;
        self.until_at_rest(self.database.set).await
    }

    async fn until_at_rest(&self, set: &str) -> Outcome {
        crate::migrations::execution::until_at_rest(self.ns, set).await
    }

    /// Runs a line of the shell with restic's variables, in which `-n shop` means the test's namespace.
    async fn shell(&self, line: &str) -> Outcome<Done> {
        self.bucket.shell(&line.replace("-n shop", &format!("-n {}", self.ns.name))).await
    }

    async fn guardian(&self, command: &str, flags: &str) -> Outcome<Done> {
        self.shell(&format!("guardian {command} -n shop {} {flags}", self.database.set)).await
    }

    fn pod(&self, ordinal: u32) -> String {
        format!("{}-{ordinal}", self.database.set)
    }

    /// Gives statements to the client in a pod.
    async fn ask_in(&self, pod: &str, statements: &str) -> Outcome<String> {
        self.ns.kubectl.exec(pod, &["sh", "-c", self.database.client, statements]).await
    }

    async fn ask(&self, ordinal: u32, statements: &str) -> Outcome<String> {
        self.ask_in(&self.pod(ordinal), statements).await
    }

    /// A digest of the rows in a pod.
    async fn rows(&self, ordinal: u32) -> Outcome<String> {
        self.ask(ordinal, self.database.digest).await
    }

    async fn until_rows(&self, pod: &str, expected: &str) -> Outcome {
        eventually(&format!("{pod} has the rows"), async || match self.ask_in(pod, self.database.digest).await? {
            rows if rows == expected => Ok(()),
            rows => Err(Failure::Unexpected(rows)),
        })
        .await
    }

    /// Makes a backup, and returns the digest of its rows. Then it adds a row that only the files have.
    async fn back_up(&self) -> Outcome<String> {
        self.guardian("backup create", "").await?.ok()?;
        let rows = self.rows(0).await?;
        self.ask(0, self.database.write).await?;
        assert_ne!(self.rows(0).await?, rows);
        Ok(rows)
    }

    async fn damage(&self) -> Outcome<String> {
        self.damage_pod(0).await
    }

    /// Damages a file of a pod, and kills its server. Returns what `guardian status` says once that quotes the cause.
    async fn damage_pod(&self, ordinal: u32) -> Outcome<String> {
        let name = self.pod(ordinal);
        let pod = self.ns.ready(&name).await?;
        let kill = self.ns.prepare_signal(&pod, Signal::Kill).await?;
        self.ns.kubectl.exec(&name, &["sh", "-ec", self.database.damage]).await?;
        kill.await?;
        self.until_status_says(self.database.set, self.database.cause).await
    }

    /// Waits until the problems, notes or holds of a StatefulSet have these words, and returns them.
    async fn until_status_says(&self, set: &str, words: &str) -> Outcome<String> {
        let says = async || {
            let status = guardian(&["status", "-n", &self.ns.name, set, "-o", "json"]).await?.json()?;
            let text = ["problems", "notes", "holds"].map(|key| status["sets"][0][key].to_string()).join(" ");
            if text.contains(words) { Ok(text) } else { Err(Failure::Unexpected(text)) }
        };
        patiently(async || eventually(words, says).await).await
    }

    /// Undoes the restore, and waits until the server fails for the same cause as before.
    async fn undo(&self) -> Outcome {
        let undone = self.guardian("restore undo", "--yes").await?.ok()?;
        assert!(undone.stdout.contains("The old files are back in place"), "{undone:?}");
        self.until_status_says(self.database.set, self.database.cause).await.map(drop)
    }
}
