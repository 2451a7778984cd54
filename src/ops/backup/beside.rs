//! The copy in which a user opens a dump. It is made like that of a proof, so it works with any policy that has the task `load`.

use guardian_admission::guard_status;
use guardian_backup::copy::{self, Destination, Plan, Purpose};
use guardian_ledger::loading::REPLACE_VARIABLE;
use guardian_policy::tasks::LOAD;

use super::restore::{Request, Scope};
use super::task;
use crate::plumbing::failure::Failure;
use crate::plumbing::runner::Runner;
use crate::plumbing::sandbox::{Sandbox, Usage};
use crate::plumbing::set::Set;
use crate::plumbing::{self, isolation};

/// The restore into a copy. Where `load` can, it replaces the rows that init scripts have written there.
pub(crate) fn request(original: &Runner, asked: Request) -> Result<Request, Failure> {
    let replaces = task::newest(&original.policy, LOAD)?.hook.mentions(&[REPLACE_VARIABLE]);
    let of = asked.of.or_else(|| Some(original.set.full_name()));
    Ok(Request { id: asked.id, of, scope: Scope { replaces, ..asked.scope }, is_into_copy: true })
}

/// A copy of a StatefulSet on empty volumes, in a namespace of its own.
pub(crate) struct EmptyCopy<'a> {
    /// The end of the namespace's name.
    pub(crate) name: &'a str,
    pub(crate) without_volumes: &'a [String],
    pub(crate) storage_class: Option<&'a str>,
    pub(crate) tests_isolation: bool,
}

impl EmptyCopy<'_> {
    /// Creates the copy, and calls `load` with it. Returns sentences about how to use it.
    pub(crate) async fn fill(
        &self,
        original: &Runner,
        load: impl AsyncFnOnce(&Runner) -> Result<(), Failure>,
    ) -> Result<String, Failure> {
        let set = &original.set;
        let namespace = &format!("{}-{}", set.namespace, self.name);
        let plan = self.plan(set, namespace).await?;
        let sandbox = Sandbox::create(set.cluster.clone(), namespace, Usage::RESTORE, true).await?;
        let copy = match Box::pin(self.install(&sandbox, &plan, set.name())).await {
            Ok(copy) => copy,
            Err(error) => {
                sandbox.remove().await.unwrap_or_else(|error| say!("Warning: {error}"));
                return Err(error);
            }
        };
        // After a failed check, the copy may still have the rows that the user needs.
        let delete = format!("To delete the copy and its volumes, run: kubectl delete namespace {namespace}");
        let loaded = load(&copy).await;
        if let Some(found) = copy.set.ledger().await.ok().and_then(|ledger| ledger.state.content.damage) {
            set.note(|ledger| _ = ledger.state.content.damage.get_or_insert(found)).await?;
        }
        loaded.map_err(|error| format!("in the copy, {error}\n{} was not touched. {delete}", set.full_name()))?;
        let enter = format!("kubectl exec -it -n {namespace} statefulset/{} -- sh", set.name());
        Ok(format!("The copy has the backup, and the logins of the original. To enter it, run: {enter}\n{delete}"))
    }

    async fn plan(&self, set: &Set, namespace: &str) -> Result<Plan, Failure> {
        let request = copy::Request {
            purpose: Purpose::Proof,
            destination: Destination::Namespace(namespace),
            network_policy: "guardian-restore",
            installation: &set.cluster.installation,
            without_volumes: self.without_volumes,
            storage_class: self.storage_class,
            class_remedy: copy::OTHER_CLASS,
            seed: &plumbing::copy::new_seed(),
            isolation_test: None,
        };
        plumbing::copy::plan(set, &request).await.inspect(plumbing::copy::tell)
    }

    async fn install(&self, sandbox: &Sandbox, plan: &Plan, set: &str) -> Result<Runner, Failure> {
        let Sandbox { cluster, namespace, .. } = sandbox;
        cluster.create(namespace, &plan.network_policy).await?;
        if self.tests_isolation {
            isolation::require_isolated(sandbox).await?;
        }
        sandbox.admit_guardian().await?;
        sandbox.create_copy(&plan.objects).await?;
        let copy = Set::open(cluster, namespace, set).await?;
        if guard_status::record(&copy.object).is_none() {
            return Err(format!("the webhook has not guarded the copy in {namespace}: `guardian check` says why").into());
        }
        Runner::of(copy).await
    }
}
