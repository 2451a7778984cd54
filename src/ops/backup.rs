//! Stores the output of the policy's task `dump` with restic, proves that it restores, and restores it. `guardian_backup` decides.
//!
//! All of this runs in the user's CronJobs or terminal. The controller only reports what these record in the ledger.
//!
//! | module | what |
//! |---|---|
//! | `schedule`, `scheduled`, `remote` | the manifests of the CronJobs, their deletion, and a single command as a Job |
//! | `definition` | how an administrator has set a repository up |
//! | `risks` | what could keep a backup from bringing it back |
//! | `step` | the time limit of a backup or proof, and the record of its result |
//! | `create`, `attempt`, `dump`, `output`, `no_dump` | one backup, one attempt at it, the run of its task, the way of its output, and why that has failed |
//! | `source`, `soundness` | the check of a pod before a dump, and of a dump before a load |
//! | `restore`, `load`, `input` | one restore, the load that it shares with a proof, and how that gets its standard input |
//! | `damage` | which failures come from a damaged repository |
//! | `beside` | the copy in which a user opens a dump |
//! | `prove`, `maintain` | one proof, and the check and retention that follow it |
//! | `postgres` | point-in-time recovery for PostgreSQL |
//! | `site` | the creation and deletion of a proof's copy |
//! | `upload`, `direct`, `pipe` | an exec with a large input, the connection by which data bypasses the API server, and the pipes between programs |
//! | `task`, `restic` | the output of the policy's tasks, and the calls of restic |

mod attempt;
pub(crate) mod beside;
pub(crate) mod create;
pub(crate) mod damage;
pub(crate) mod definition;
pub(crate) mod direct;
mod dump;
mod input;
mod load;
mod maintain;
mod no_dump;
mod output;
mod pipe;
pub(crate) mod postgres;
pub(crate) mod prove;
pub(crate) mod remote;
pub(crate) mod restic;
pub(crate) mod restore;
mod risks;
pub(crate) mod schedule;
pub(crate) mod scheduled;
mod site;
mod soundness;
pub(crate) mod source;
pub(crate) mod step;
mod task;
pub(crate) mod upload;

use guardian_ledger::backup_steps::LOG;
use guardian_ledger::{Fingerprint, Ledger, Verdict};
use guardian_policy::reason;

use crate::plumbing::failure::Failure;
use crate::plumbing::ledger;
use crate::plumbing::runner::Runner;
use crate::plumbing::set::Set;

/// Which data the StatefulSet has now, as far as its objects tell.
async fn fingerprint(set: &Set) -> Result<Fingerprint, Failure> {
    let volumes = set.observe().await?.observed().volumes.values().map(|volume| Fingerprint::short(&volume.uid)).collect();
    Ok(Fingerprint { time: crate::plumbing::now(), installation: set.uid().to_owned(), volumes, ..Fingerprint::default() })
}

/// Records that a person holds the present data to be right. Returns what was doubted, if anything.
pub(crate) async fn accept(set: &Set) -> Result<Option<String>, Failure> {
    let (who, present) = (set.cluster.whoami().await, fingerprint(set).await?);
    let accept = |ledger: &mut Ledger| {
        ledger.state.refuse_running_load()?;
        if let Some(restore) = ledger.state.open_exchange().filter(|_| ledger.state.content.empty.is_some()) {
            return Err(
                format!("nothing was accepted, because {}: {}", restore.progress(), restore.advice(&set.namespace)).into()
            );
        }
        let doubt = ledger.state.accept_data(present.clone());
        if let Some(doubt) = &doubt {
            let message = format!("{who} accepts the data, which was in doubt because {doubt}");
            ledger.record(&ledger::decision("accept", &reason::Start::Requested, Verdict::Noted, message));
        }
        Ok(doubt)
    };
    let (_, doubt) = set.change_ledger(accept).await?;
    load::remove_marks(set).await?;
    Ok(doubt)
}

/// Stops expecting backups and proofs. What is known about the data stays.
pub(crate) async fn unschedule(set: &Set) -> Result<(), Failure> {
    if set.ledger().await?.state.declared.is_some() {
        return Err("its policy declares the backups: remove the key `backup` there".into());
    }
    let announcements = schedule::announcements(set).await?;
    if !announcements.is_empty() {
        let delete = format!("kubectl delete configmap -n {} {}", set.namespace, announcements.join(" "));
        return Err(format!("the manifests of the schedule still announce it: delete them, or run `{delete}`").into());
    }
    let state = set.ledger().await?.state;
    if state.restorable.is_some() || state.backups.contains_key(LOG) {
        let released = postgres::server::release_log(&Runner::of(set.clone()).await?).await;
        released.map_err(|error| format!("wal_keep_size is not reset yet, so repeat this command: {error}"))?;
    }
    set.note(|ledger| (ledger.state.backups, ledger.state.announced, ledger.state.restorable) = Default::default())
        .await
        .map(drop)
}
