//! A real database with its built-in policy, to which a client writes all the time.

mod engine;
mod incident;
mod verify;
mod writer;

pub use engine::{Engine, Restored, Settings};
pub use incident::Incident;
pub use writer::{Writer, WriterSpec};

use std::time::Duration;

use guardian_core::names;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Container, Pod};
use kube::ResourceExt as _;
use kube::api::ListParams;

use crate::{Failure, Namespace, Outcome, eventually, guardian};

/// How long [`Database::audited`] may take after a timeout. The test's namespace has to live that much longer.
pub const AUDIT: Duration = Duration::from_secs(130);

/// The first number of the client that keeps its connection. The other client never gets that far.
const FIRST_OF_POOL: u64 = 1_000_000;

/// A StatefulSet of three members, and its client.
pub struct Database<'a> {
    ns: &'a Namespace,
    engine: &'a Engine,
    /// The name of the StatefulSet.
    pub set: String,
    container: Container,
    /// The client that writes to the primary.
    pub writer: Writer<'a>,
    /// A second client, which keeps its connection.
    pool: Option<Writer<'a>>,
}

impl<'a> Database<'a> {
    /// Applies the engine's example with the policy that `guardian new` writes, and starts the client. It does not wait for them.
    ///
    /// # Errors
    /// If they are refused.
    pub async fn create(ns: &'a Namespace, engine: &'a Engine) -> Outcome<Self> {
        let policy = guardian(&["new", "--for", &engine.name]).await?.ok()?.stdout;
        Self::with_policy(ns, engine, &policy).await
    }

    /// Creates the database as `create` does, with the given manifest as its policy.
    ///
    /// # Errors
    /// If they are refused.
    pub async fn with_policy(ns: &'a Namespace, engine: &'a Engine, policy: &str) -> Outcome<Self> {
        ns.kubectl.with_input(&["apply", "-f", "-"], policy).await?.ok()?;
        ns.kubectl.apply(&engine.manifests()).await?;
        let mut database = Self::found(ns, engine, WriterSpec::default()).await?;
        if engine.settings.keeps_connection {
            let spec = WriterSpec { first: FIRST_OF_POOL, keeps_connection: true, ..WriterSpec::default() };
            database.pool = Some(database.add_writer("pool", spec).await?);
        }
        Ok(database)
    }

    /// Starts a client for the only StatefulSet of the namespace, which the test has applied itself.
    ///
    /// # Errors
    /// If there is no StatefulSet.
    pub async fn found(ns: &'a Namespace, engine: &'a Engine, writer: WriterSpec<'_>) -> Outcome<Self> {
        let set = ns.api::<StatefulSet>().list(&ListParams::default()).await?.items.into_iter().next();
        let named = set.and_then(|set| Some((set.name_any(), set.spec?.template.spec?.containers.into_iter().next()?)));
        let (set, container) = named.ok_or_else(|| Failure::Unexpected(format!("no StatefulSet for {}", engine.name)))?;
        let database = Self { ns, engine, set, container, writer: Writer { ns, pod: "writer" }, pool: None };
        database.writer.start(&database, writer).await?;
        Ok(database)
    }

    /// Starts another client, in a pod with this name.
    ///
    /// # Errors
    /// If the pod is refused.
    pub async fn add_writer(&self, pod: &'static str, spec: WriterSpec<'_>) -> Outcome<Writer<'a>> {
        let writer = Writer { ns: self.ns, pod };
        writer.start(self, spec).await?;
        Ok(writer)
    }

    /// A copy of this database in the StatefulSet `set`. The client goes on writing to the original.
    #[must_use]
    pub fn copy(&self, set: &str) -> Self {
        Self { set: set.to_owned(), container: self.container.clone(), writer: Writer { ..self.writer }, pool: None, ..*self }
    }

    /// The name of the pod with this ordinal.
    #[must_use]
    pub fn pod(&self, ordinal: u32) -> String {
        format!("{}-{ordinal}", self.set)
    }

    /// Waits until a pod has the primary's label, and returns its ordinal with it.
    ///
    /// # Errors
    /// If that takes too long.
    pub async fn primary(&self) -> Outcome<(u32, Pod)> {
        let labelled = ListParams::default().labels(&format!("{}=primary", names::ROLE));
        eventually("a pod is the primary", async || {
            let pods = self.ns.api::<Pod>().list(&labelled).await?.items;
            let with_ordinal = |pod: Pod| Some(((0..3).find(|ordinal| self.pod(*ordinal) == pod.name_any())?, pod));
            pods.into_iter().find_map(with_ordinal).ok_or_else(|| Failure::Unexpected("no pod has the label".to_owned()))
        })
        .await
    }

    /// Runs shell commands in a pod, which may call the functions of `workload.sh`, and returns the lines that they print.
    ///
    /// # Errors
    /// If they fail.
    pub async fn ask(&self, pod: &str, function: &str) -> Outcome<Vec<String>> {
        let script = format!("{}{function}", self.engine.workload);
        let said = self.ns.kubectl.run(&["exec", pod, "-c", &self.container.name, "--", "sh", "-c", &script]).await?.ok()?.stdout;
        Ok(said.lines().map(str::to_owned).collect())
    }
}
