//! Whether a database may have lost data, what brings it back, and what ends the doubt.

use std::collections::BTreeSet;

use guardian_objects::sha256;
use guardian_policy::reason::WaitReason;
use jiff::Timestamp;
use serde_json::json;

use crate::backup_steps::BACKUP;
use crate::{DataLoss, Fingerprint, GoodBackup, State, StoredWait, Window};

impl State {
    /// Whether the present data may not be the right one: the controller has seen a loss, the backups suggest one, or a load has
    /// not succeeded. No backup, snapshot or volume of a member is deleted meanwhile.
    #[must_use]
    pub const fn doubts_data(&self) -> bool {
        self.data.loss.is_some() || self.content.suspicion.is_some() || self.content.incomplete.is_some()
    }

    /// The newest backup from before the data was gone, if it is.
    #[must_use]
    pub fn backup_before_loss(&self) -> Option<&GoodBackup> {
        let loss = self.data.loss.as_ref()?;
        self.content.last_good.as_ref().filter(|backup| backup.time <= loss.since)
    }

    /// The last moment of the lost data that the archive restores, if that is newer than the newest backup of it.
    #[must_use]
    pub fn archived_before_loss(&self) -> Option<Timestamp> {
        let since = self.data.loss.as_ref()?.since;
        self.windows_after(self.backup_before_loss()).filter(|window| window.from <= since).map(|window| window.to).max()
    }

    /// That the data is gone or may be, if so, and what a person can do about it.
    #[must_use]
    pub fn advice_for_lost_data(&self, namespace: &str, set: &str) -> Option<String> {
        self.advice_for_loss(&format!("-n {namespace} {set}")).or_else(|| self.advice_for_suspicion(namespace, set))
    }

    /// The flag with which a command reaches the repository, if the schedule or the policy names one. Beside a schedule, the
    /// policy's key has no effect.
    #[must_use]
    pub fn secret_flag(&self) -> String {
        let secret = self.backup_secret.as_ref().or_else(|| self.declared.as_ref().map(|declared| &declared.plan.repository));
        secret.map(|secret| format!(" --secret {secret}")).unwrap_or_default()
    }

    fn advice_for_loss(&self, target: &str) -> Option<String> {
        let (DataLoss { since, why }, dump) = (self.data.loss.as_ref()?, self.backup_before_loss());
        let secret = self.secret_flag();
        // Only a running server can load a dump in place of its data.
        let how = if self.content.empty.is_some() { "--set-aside" } else { "--replace" };
        let of_archive = self.archived_before_loss().map(|to| {
            format!(
                "The archive has the data up to {to}, and `guardian restore time {target} --to-time {to}{secret} --replace` restores it. "
            )
        });
        let snapshot = self.content.last_snapshot.as_ref().filter(|snapshot| snapshot.time <= *since);
        let of_snapshot = snapshot.map(|GoodBackup { id, time }| {
            format!(
                "The newest snapshot is of {time:.0}, and `guardian restore snapshot {target} --from {id} --to NAME` opens it. "
            )
        });
        let restore = |id: &str| format!("`guardian restore dump {target} --backup {id}{secret} {how}`");
        let of_dump = match (dump, &of_archive) {
            (Some(GoodBackup { id, time }), None) => {
                format!("The newest backup is {id} of {time:.0}, and {} restores it. ", restore(id))
            }
            (Some(GoodBackup { id, time }), Some(_)) => {
                format!("The newest dump, {id} of {time:.0}, lacks the writes since then. ")
            }
            // The CronJobs of an earlier release record no ID.
            (None, _) if self.backups.get(BACKUP).is_some_and(|run| run.succeeded.is_some()) => {
                format!(
                    "Find the newest backup before that with `guardian backup list {target}{secret}`, and run {}. ",
                    restore("ID")
                )
            }
            // `elsewhere` names the backups of a predecessor.
            (None, None) if self.data.succession.as_ref().is_some_and(|succession| succession.has_backup) => String::new(),
            (None, None) if of_snapshot.is_none() => "The guardian knows no backup of it. ".to_owned(),
            (None, _) => String::new(),
        };
        let elsewhere: String = self.data.elsewhere.iter().flat_map(|sentence| [sentence, " "]).collect();
        Some(format!(
            "the data is gone since {since:.0}, because {why}. {elsewhere}{}{of_dump}{}If the present data is right, run `guardian data accept {target}`",
            of_archive.unwrap_or_default(),
            of_snapshot.unwrap_or_default()
        ))
    }

    /// That the backups suggest a loss, if they do, and what a person can do about it.
    #[must_use]
    pub fn advice_for_suspicion(&self, namespace: &str, set: &str) -> Option<String> {
        let (suspicion, target) = (self.content.suspicion.as_ref()?, format!("-n {namespace} {set}"));
        let secret = self.secret_flag();
        let of_archive = self.windows_after(self.content.last_good.as_ref()).next().map(|Window { to, .. }| {
            format!(
                ". The archive has newer data than that backup, up to {to}: find the moment with `guardian backup transactions {target}{secret}`, \
                 and restore it with --to-time and --replace"
            )
        });
        Some(format!(
            "the database may have lost data: {}. No backup is proven or deleted until you run `guardian restore dump {target} --backup {}{secret} \
             --replace`, or `guardian data accept {target}` if the data is right{}",
            suspicion.why,
            suspicion.last_good.as_deref().unwrap_or("ID"),
            of_archive.unwrap_or_default()
        ))
    }

    /// The known windows of point-in-time recovery that end after a dump, that of earlier data first.
    fn windows_after(&self, dump: Option<&GoodBackup>) -> impl Iterator<Item = &Window> {
        let time = dump.map(|dump| dump.time);
        self.content.earlier_window.iter().chain(&self.restorable).filter(move |window| Some(window.to) > time)
    }

    /// Names all that [`Self::accept_data`] would end, so that an annotation cannot accept a later loss. It is `None` without a doubt.
    #[must_use]
    pub fn doubt_id(&self) -> Option<String> {
        let doubts = [
            self.data.loss.as_ref().map(|loss| loss.since.to_string()),
            self.content.suspicion.as_ref().map(|suspicion| suspicion.why.clone()),
            self.failed_load().map(|load| load.into.time.to_string()),
            self.content.empty.as_ref().map(|empty| empty.since.to_string()),
            self.empty_primary().map(|hold| hold.since.to_string()),
        ];
        doubts.iter().any(Option::is_some).then(|| sha256::digits([json!([self.set_uid, doubts]).to_string()], 4))
    }

    fn empty_primary(&self) -> Option<&StoredWait> {
        self.holds.iter().find(|hold| hold.reason == WaitReason::EmptyPrimary.as_str())
    }

    /// A person says that the data is right as it is now. Returns what was doubted.
    pub fn accept_data(&mut self, present: Fingerprint) -> Option<String> {
        let incomplete =
            self.content.incomplete.as_ref().map(|load| format!("the restore of backup {} has not succeeded", load.backup));
        let doubt = self.content.suspicion.as_ref().map(|suspicion| suspicion.why.clone()).or(incomplete);
        self.content.accept();
        if self.content.empty.is_some() {
            self.allow_empty_start(present.time);
            self.content.accepted = Some(present);
            self.content.restored_from = None;
            self.data.accept();
            // The person has accepted that these volumes are lost.
            self.data.lost_volumes = self.volumes_of_members();
            return Some("the database has no data. It starts empty now".to_owned());
        }
        if self.empty_primary().is_some() {
            self.data.empty_start_allowed = Some(present.time);
            return Some("the primary has no data. It starts empty now, and its replicas may copy that".to_owned());
        }
        if self.data.loss.is_none() {
            return doubt;
        }
        // Otherwise, the next backup would report the same loss again.
        self.content.accepted = Some(present);
        self.content.restored_from = None;
        self.data.accept().map(|loss| loss.why)
    }

    /// A restore has put the data with this identity on the first volume of a StatefulSet that does not run yet. The controller takes
    /// the new volumes for no loss, and reports one if a pod starts on other data.
    pub fn expect_restored(&mut self, set_uid: &str, identity: &str, now: Timestamp) {
        if self.set_uid != set_uid {
            // The controller would forget the earlier StatefulSet's state at the first start, and with it what follows.
            set_uid.clone_into(&mut self.set_uid);
            self.begin_anew();
        }
        let identity = Some(identity.to_owned());
        let restored =
            Fingerprint { time: now, installation: set_uid.to_owned(), identity: identity.clone(), ..Fingerprint::default() };
        self.accept_restored(restored);
        (self.data.identity, self.content.incomplete) = (identity, None);
        self.data.lost_volumes = self.volumes_of_members();
    }

    /// The short UIDs of the PVCs on which the members have last started.
    fn volumes_of_members(&self) -> BTreeSet<String> {
        self.answered.values().filter_map(|start| start.volume.as_deref()).map(Fingerprint::short).collect()
    }
}
