//! Runs the read-only commands of a scan in the pods.

use std::time::Duration;

use futures::{StreamExt as _, stream};
use guardian_advice::scan::{Answer, Database, Inventory, Questions};
use guardian_objects::{Pod, StatefulSet};
use guardian_policy::Program;

use crate::plumbing::cluster::Cluster;
use crate::plumbing::exec::{ExecError, Obstacle};
use crate::plumbing::messages::Progress;
use crate::plumbing::preflight;
use crate::plumbing::script::Script;
use crate::plumbing::set::Set;

/// How many pods are asked at a time. One that hangs keeps only its own place.
const AT_ONCE: usize = 16;
/// How long a pod may take.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The answers of the pods of each database, in the order of the databases.
pub(super) async fn pods(cluster: &Cluster, inventory: &Inventory, databases: &[Database]) -> Vec<Vec<Answer>> {
    let handle = |database: &Database| {
        let object = inventory.get::<StatefulSet>(&database.namespace, &database.set)?.clone();
        Some(Set { cluster: cluster.clone(), namespace: database.namespace.clone(), object, is_dry_run: false })
    };
    let sets: Vec<(usize, Set, &Questions)> = databases
        .iter()
        .enumerate()
        .filter_map(|(at, database)| Some((at, handle(database)?, database.questions.as_ref()?)))
        .collect();
    let asking = sets.iter().flat_map(|(at, set, questions)| {
        questions.pods.iter().map(move |(pod, shell)| async move { (*at, ask(set, questions, pod, *shell).await) })
    });
    let mut answered = stream::iter(asking).buffer_unordered(AT_ONCE);
    let (mut answers, mut progress): (Vec<Vec<Answer>>, _) = (databases.iter().map(|_| Vec::new()).collect(), Progress::start());
    while let Some((at, answer)) = answered.next().await {
        progress.say(&format!("pod {} has answered", answer.pod));
        answers.get_mut(at).into_iter().zip([answer]).for_each(|(all, answer)| all.push(answer));
    }
    answers
}

async fn ask(set: &Set, questions: &Questions, pod: &str, tools: Option<&str>) -> Answer {
    let in_time = |script| Script { container: Some(&questions.container), timeout: TIMEOUT, tools, ..script };
    let policy = questions.policy.as_ref();
    let role = async { Some(set.run(&in_time(Script::role(policy?)?), pod).await) };
    let preflight = async {
        let policy = policy?;
        let task = in_time(Script::hook(policy, "preflight", &policy.tasks.get("preflight")?.hook));
        // The caller may be allowed only to list pods.
        Some(match set.cluster.read::<Pod>(&set.namespace, pod).await {
            Ok(Some(stored)) => preflight::run(set, &stored, policy, &task).await,
            _ => set.run(&task, pod).await,
        })
    };
    let df = [format!("{}df", tools.map(|folder| format!("{folder}/")).unwrap_or_default()), "-P".to_owned()];
    let df = Program::Command([df.as_slice(), &questions.folders].concat());
    let disks = async {
        if questions.folders.is_empty() {
            return None;
        }
        Some(set.run(&Script { tools, ..Script::tool("disks", &df, Some(&questions.container), TIMEOUT) }, pod).await)
    };
    let (role, preflight, disks) = tokio::join!(role, preflight, disks);
    let [role, preflight, disks] = [role, preflight, disks].map(|answer| Some(answer?.map_err(|error| explained(&error))));
    Answer { pod: pod.to_owned(), role, preflight, disks }
}

fn explained(error: &ExecError) -> String {
    match error.obstacle {
        Some(Obstacle::Forbidden) => "You may not run commands in pods there.".to_owned(),
        Some(Obstacle::NoShell | Obstacle::NoProgram) => "The image has no shell.".to_owned(),
        Some(Obstacle::NotAShellScript) | None => error.to_string(),
    }
}
