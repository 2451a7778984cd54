//! Copies the runner into a running container, starts it there, and removes it again.

use std::collections::BTreeMap;
use std::time::Duration;

use guardian_ledger::copied_runners::RunnerPlace;
use kube::Client;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;

use super::error::ExecError;
use super::refused;
use crate::exec::Usage;
use crate::exec::mark::Stdin;
use crate::exec::marked::{Command, End, Marked};

/// What the launcher prints if the runner's folder is gone, or belongs to another user.
pub(super) const VANISHED: &str = "the folder of the guardian's runner is gone";

/// The test that the folder in `$0` is the one that this user has created.
const IS_OWN_FOLDER: &str = r#"[ -d "$0" ] && [ -O "$0" ] && [ ! -L "$0" ]"#;

/// The exit code of `install.sh` if no folder of the container would do.
const NO_FOLDER_WOULD_DO: u8 = 3;

/// How long a copy or a removal may take.
const LIMIT: Duration = Duration::from_secs(30);

/// The most bytes of a script's complaint that are kept.
const MOST_COMPLAINT: u64 = 1024;

/// The copy of the runner into one folder.
pub struct Installation<'a> {
    /// The namespace, the pod and the container.
    pub container: (&'a str, &'a str, &'a str),
    /// The folder.
    pub place: &'a RunnerPlace,
    /// Whether the folder is created. Otherwise, it has to exist, and it keeps its records.
    pub is_new: bool,
    /// The variables of the runner's command `install`.
    pub env: &'a BTreeMap<&'static str, String>,
    /// The runner's program.
    pub runner: &'a [u8],
}

/// The result of an [`Installation`]. Each text is a clause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Installed {
    /// The runner works there.
    Works,
    /// It does not work in this folder.
    NotThere(String),
    /// It works in no folder of this container.
    Nowhere(String),
}

/// The removal of a copied runner.
pub struct Removal<'a> {
    /// The namespace, the pod and the container.
    pub container: (&'a str, &'a str, &'a str),
    /// The folder.
    pub place: &'a RunnerPlace,
}

/// The words that start a subcommand of a copied runner. An exec often runs as root, so it checks the folder's owner each time.
pub(super) fn launcher(place: &RunnerPlace, subcommand: &str) -> Vec<String> {
    let script = format!(
        r#"if {IS_OWN_FOLDER} && [ -x "$0/guardian-hook" ]; then export GUARDIAN_DIR="$0"; exec "$0/guardian-hook" "$1"; fi; echo "{VANISHED}" >&2; exit 127"#
    );
    [&place.shell, "-c", &script, &place.folder, subcommand].map(str::to_owned).to_vec()
}

impl Installation<'_> {
    pub(super) async fn carry_out(&self, client: &Client) -> Result<Installed, ExecError> {
        let RunnerPlace { folder, shell } = self.place;
        let age = if self.is_new { "new" } else { "existing" };
        let bytes = self.runner.len().to_string();
        let arguments = [include_str!("install.sh"), "install.sh", folder, age, &bytes, std::env::consts::ARCH];
        let assignments = self.env.iter().map(|(name, value)| format!("{name}={value}"));
        let mut words = vec!["env".to_owned()];
        words.extend(assignments);
        words.extend([shell, "-c"].into_iter().chain(arguments).map(str::to_owned));
        let (end, complaint) = run(client, self.container, shell, &words, self.runner).await?;
        match end {
            End::Exited(0) => Ok(Installed::Works),
            End::Exited(NO_FOLDER_WOULD_DO) => Ok(Installed::Nowhere(complaint)),
            End::Exited(127) => Ok(Installed::Nowhere("its image has no env".to_owned())),
            End::Exited(_) => Ok(Installed::NotThere(complaint)),
            End::Failed { message, .. } if is_about_missing_program(&message) || is_about_missing_program(&complaint) => {
                Ok(Installed::Nowhere(format!("its image has no {shell}")))
            }
            End::Failed { message, .. } => Err(ExecError::NoOutcome(message)),
            End::Unknown => Err(ExecError::Cut),
        }
    }
}

impl Removal<'_> {
    pub(super) async fn carry_out(&self, client: &Client) -> Result<(), ExecError> {
        let RunnerPlace { folder, shell } = self.place;
        // The path comes from an annotation of the pod, so only a folder with a runner in it is deleted.
        let script = format!(r#"if {IS_OWN_FOLDER} && [ -f "$0/guardian-hook" ] && [ -f "$0/pod.json" ]; then rm -rf "$0"; fi"#);
        let words = [shell, "-c", &script, folder].map(str::to_owned);
        match run(client, self.container, shell, &words, &[]).await? {
            (End::Exited(0), _) => Ok(()),
            (End::Unknown, _) => Err(ExecError::Cut),
            (End::Failed { message, .. }, _) | (_, message) => Err(ExecError::NoOutcome(message)),
        }
    }
}

/// Whether a container runtime says that it has not found the program.
fn is_about_missing_program(message: &str) -> bool {
    message.contains("executable file") && message.contains("not found")
}

/// Returns how the command has ended, and the last line of its errors.
async fn run(
    client: &Client,
    container: (&str, &str, &str),
    shell: &str,
    words: &[String],
    input: &[u8],
) -> Result<(End, String), ExecError> {
    let command = Command { launcher: &[], shell, words, stdin: Stdin::ClosedByCaller };
    let converse = async {
        let Marked { mut stdin, stderr, end, stdout } =
            Marked::start(client, container, &command, Usage::BACKUP).await.map_err(refused)?;
        drop(stdout);
        let send = async move { stdin.write_all(input).await };
        let mut errors = Vec::new();
        let mut stderr = stderr.take(MOST_COMPLAINT);
        let (_, _, end) = tokio::join!(send, stderr.read_to_end(&mut errors), end);
        let errors = String::from_utf8_lossy(&errors);
        Ok((end, errors.lines().next_back().unwrap_or_default().replace(char::is_control, " ")))
    };
    timeout(LIMIT, converse).await.unwrap_or(Err(ExecError::Silent(LIMIT)))
}
