//! Asks the pods of a StatefulSet whether a restart would empty its database. `guardian_restart::emptied` decides.

use futures::future::{join_all, try_join_all};
use guardian_advice::draft::{self, Objects, Wishes};
use guardian_ledger::Inspected;
use guardian_objects::StatefulSet;
use guardian_objects::{Container, Object, Pod, names};
use guardian_policy::Policy;
use guardian_restart::emptied::{self, Question, Subject};
use std::collections::BTreeMap;

use super::failure::Failure;
use super::leaving::Accepted;
use super::messages::printable;
use super::script::Script;
use super::set::Set;

/// What a restart would do to one StatefulSet.
#[derive(Default)]
pub(crate) struct Outlook {
    /// What it would lose, in sentences.
    pub(crate) loss: Option<String>,
    /// What it would lose if the command did not wait for it, and so could not stop a server that gets no signal.
    pub(crate) loss_if_unattended: Option<String>,
    /// Why the database would not come back although its data stays, in sentences.
    pub(crate) outage: Option<String>,
    /// Whether the errors of the policy's `preflight` say only that pods keep no data, so that `loss` has the last word on them.
    pub(crate) explains_errors: bool,
}

/// `around` are the objects of the namespace, and `restarts` tells by its ordinal whether the command restarts a pod.
pub(crate) async fn outlook(
    set: &Set,
    policy: Option<&Policy>,
    around: &[Object],
    restarts: impl Fn(u32) -> bool,
) -> Result<Outlook, Failure> {
    let mut found = Vec::new();
    for ordinal in set.object.ordinals() {
        let pod: Option<Pod> = set.cluster.read(&set.namespace, &names::pod(set.name(), ordinal)).await?;
        found.extend(pod.map(|pod| (restarts(ordinal), pod)));
    }
    let around: Vec<&Object> = around.iter().collect();
    let subject = Subject::new(&set.object, &around);
    let basic = basic_policy(&set.object, &around);
    let question = Subject::question(policy, basic.as_ref());
    let with_inspect = policy.into_iter().chain(&basic).find(|it| it.inspect.is_some());
    let mut pods = try_join_all(found.iter().map(async |(restarts, pod)| {
        let (preflight, inspect) = tokio::try_join!(preflight(set, question.as_ref(), pod), inspect(set, with_inspect, pod))?;
        let spec = pod.spec().clone();
        Ok::<_, Failure>(emptied::Pod {
            name: pod.name().to_owned(),
            restarts: *restarts,
            is_primary: None,
            is_ready: pod.is_ready(),
            preflight,
            spec,
            server: Inspected::parse(&inspect).map(|answer| answer.server),
            inspect,
        })
    }))
    .await?;
    let forgets = pods.iter().any(|pod| pod.forgets().is_some());
    let with_role = policy.into_iter().chain(question.as_ref().map(|question| &question.policy)).find(|it| it.role.is_some());
    let may_lose = pods.iter().any(|pod| subject.cause_of_loss(pod).is_some());
    if may_lose && let Some(policy) = with_role {
        let roles = join_all(found.iter().map(|(_, pod)| is_primary(set, policy, pod))).await;
        pods.iter_mut().zip(roles).for_each(|(pod, is_primary)| pod.is_primary = is_primary);
    }
    let is_explained = |pod: &emptied::Pod| pod.preflight.is_some() && !pod.has_other_error();
    Ok(Outlook {
        loss: subject.loss(&pods).map(|loss| printable(&loss)),
        loss_if_unattended: emptied::loss_without_stop_command(&pods),
        outage: emptied::outage(&pods).map(|outage| printable(&outage)),
        explains_errors: forgets && question.is_some_and(|question| question.is_own) && pods.iter().all(is_explained),
    })
}

/// The basic policy that `guardian new` would write for a StatefulSet, if its database stores data.
pub(crate) fn basic_policy(set: &StatefulSet, around: &[&Object]) -> Option<Policy> {
    let engine = Subject::new(set, around).basic_engine()?;
    let wishes = Wishes { engine: Some(engine), ..Wishes::default() };
    let text = draft::write(&Objects::new(set, around.to_vec()), wishes).ok()?.text?;
    guardian_policy::parse(engine.name, &BTreeMap::from([(names::POLICY_KEY.to_owned(), text)])).ok()
}

/// Fails if there is a loss or an outage that the user has not accepted.
pub(crate) fn refuse<'o>(outlooks: impl IntoIterator<Item = &'o Outlook>, accepted: Accepted) -> Result<(), Failure> {
    let outlooks = Vec::from_iter(outlooks);
    let losses: Vec<&str> = outlooks.iter().filter_map(|outlook| outlook.loss.as_deref()).collect();
    if !losses.is_empty() && !accepted.data_loss {
        return Err(format!(
            "{}\nNothing was changed. Back up the data first, because a change of the template also restarts the pods. If the data may be \
             lost, as that of a cache, add --accept-data-loss",
            losses.join("\nAlso, ")
        )
        .into());
    }
    match outlooks.iter().find_map(|outlook| outlook.outage.as_ref()) {
        Some(outage) if !accepted.outage => {
            Err(format!("{outage}\nNothing was changed. To restart anyway, add --accept-outage").into())
        }
        _ => Ok(()),
    }
}

async fn preflight(set: &Set, question: Option<&Question>, pod: &Pod) -> Result<Option<String>, Failure> {
    let Some(Question { policy, preflight, .. }) = question else { return Ok(None) };
    let task = Script::hook(policy, "preflight", preflight);
    let why = if is_running(pod) {
        match super::preflight::run(set, pod, policy, &task).await {
            Ok(output) => return Ok(Some(output)),
            Err(error) if error.is_unknown => return Err(unanswered(pod)),
            Err(error) => printable(&error.to_string()),
        }
    } else {
        "it is not running".to_owned()
    };
    say!("Note: only the manifests show whether {} keeps its data in a restart: {why}", pod.name());
    Ok(None)
}

/// What the command `inspect` prints. A pod that cannot be asked has already had its warning from `preflight`.
async fn inspect(set: &Set, policy: Option<&Policy>, pod: &Pod) -> Result<String, Failure> {
    let Some(policy @ Policy { inspect: Some(inspect), .. }) = policy else { return Ok(String::new()) };
    if !is_running(pod) {
        return Ok(String::new());
    }
    match set.run(&Script::poll(policy, "inspect", inspect), pod.name()).await {
        Err(error) if error.is_unknown => Err(unanswered(pod)),
        output => Ok(output.unwrap_or_default()),
    }
}

fn unanswered(pod: &Pod) -> Failure {
    format!("the connection to {} has ended, so it is unknown whether a restart keeps its data. Repeat this command", pod.name())
        .into()
}

/// What the policy's command `role` says about a pod. `None` if it cannot be asked.
pub(crate) async fn is_primary(set: &Set, policy: &Policy, pod: &Pod) -> Option<bool> {
    if !is_running(pod) {
        return None;
    }
    Some(policy.is_primary(&set.role_of(policy, pod.name()).await?))
}

pub(crate) fn container<'a>(set: &'a Set, policy: &'a Policy, own: Option<&'a String>) -> &'a str {
    let first = set.object.pod_spec().containers().first().map(Container::name).unwrap_or_default();
    own.or(policy.container.as_ref()).map_or(first, String::as_str)
}

fn is_running(pod: &Pod) -> bool {
    pod.phase() == "Running"
}
