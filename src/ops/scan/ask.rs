//! Runs the read-only commands of a scan in the pods.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use guardian_core::policy::Program;
use guardian_core::scan::{Answer, Database, Inventory, Questions};
use guardian_objects::{Pod, StatefulSet};

use crate::plumbing::cluster::Cluster;
use crate::plumbing::exec::{Direct, ExecError, Obstacle};
use crate::plumbing::messages::Progress;
use crate::plumbing::preflight;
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

async fn ask(set: &Set, questions: &Questions, pod: &str, shell: Option<&str>) -> Answer {
    let run = async |name, command: Option<(&Program, &BTreeMap<String, String>)>| {
        let (program, env) = command?;
        let direct = Direct { name, program, container: &questions.container, env, timeout: TIMEOUT };
        Some(direct.run(set, pod, shell).await.map_err(|error| explained(&error)))
    };
    let policy = questions.policy.as_ref();
    let preflight = async {
        let policy = policy?;
        let task = &policy.tasks.get("preflight")?.hook;
        let task = Direct {
            name: "preflight",
            program: &task.program,
            container: &questions.container,
            env: &task.env,
            timeout: TIMEOUT,
        };
        // The caller may be allowed only to list pods.
        let output = match set.cluster.read::<Pod>(&set.namespace, pod).await {
            Ok(Some(stored)) => preflight::run(set, &stored, policy, &task).await,
            _ => task.run(set, pod, shell).await,
        };
        Some(output.map_err(|error| explained(&error)))
    };
    let df = [format!("{}df", shell.map(|folder| format!("{folder}/")).unwrap_or_default()), "-P".to_owned()];
    let (df, no_variables) = (Program::Command([df.as_slice(), &questions.folders].concat()), BTreeMap::new());
    let (role, preflight, disks) = tokio::join!(
        run("role", policy.and_then(|policy| policy.role.as_ref()).map(|role| (&role.probe.program, &role.env))),
        preflight,
        run("disks", (!questions.folders.is_empty()).then_some((&df, &no_variables))),
    );
    Answer { pod: pod.to_owned(), role, preflight, disks }
}

fn explained(error: &ExecError) -> String {
    match error.obstacle {
        Some(Obstacle::Forbidden) => "You may not run commands in pods there.".to_owned(),
        Some(Obstacle::NoShell | Obstacle::NoProgram) => "The image has no shell.".to_owned(),
        Some(Obstacle::NotAShellScript) | None => error.to_string(),
    }
}
