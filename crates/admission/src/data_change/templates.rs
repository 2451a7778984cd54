//! Compares two pod templates by the rules for a known database, and by those for any program.

use std::path::Path;

use guardian_ledger::Server;
use guardian_objects::{Container, PodTemplate};
use guardian_policy::Policy;
use guardian_recognition::{AnyProgram, Doubt, Objection, OneWay, StoredData, Transition};

use crate::facts::Revision;

/// The stored template and the new one.
pub(super) struct Templates<'t> {
    /// Their database, if both have a known one.
    database: Option<(StoredData<'t>, StoredData<'t>)>,
    /// The policy's container in both.
    program: Option<(AnyProgram<'t>, AnyProgram<'t>)>,
}

/// What is known beside the templates.
pub(super) struct Evidence<'a> {
    pub(super) policy: &'a Policy,
    /// What `inspect` has printed.
    pub(super) answer: Option<&'a Server>,
    pub(super) has_only_replicas: bool,
    /// The earlier templates, the oldest first.
    pub(super) revisions: &'a [Revision],
    /// The revision before an unfinished rollout.
    pub(super) before_rollout: Option<&'a str>,
}

/// What speaks against the new template.
pub(super) enum Concern<'t> {
    /// The data cannot follow into this container.
    Objection(Objection, &'t Container),
    Doubt(Doubt),
}

impl<'t> Templates<'t> {
    pub(super) fn of(old: &'t PodTemplate, new: &'t PodTemplate, policy: &Policy) -> Self {
        let before = AnyProgram::of(old, policy.container.as_deref());
        let after = before.as_ref().and_then(|before| before.find_in(new));
        Self { database: StoredData::of(old).zip(StoredData::of(new)), program: before.zip(after) }
    }

    /// The containers with data, before and after.
    pub(super) fn containers(&self) -> impl Iterator<Item = (&'t Container, &'t Container)> {
        let database = self.database.iter().map(|(before, after)| (before.container, after.container));
        database.chain(self.program.iter().map(|(before, after)| (before.container, after.container)))
    }

    /// Whether the templates alone show that they cannot share their data.
    pub(super) fn conflict(&self) -> bool {
        self.database.as_ref().is_some_and(|(before, after)| Transition::of(before, after, None).objection().is_some())
    }

    /// Whether the new template upgrades the data for good. `answer` is what `inspect` has printed.
    pub(super) fn one_way(&self, answer: Option<&Server>) -> Option<OneWay> {
        let (before, after) = self.database.as_ref()?;
        let transition = Transition::of(before, after, answer);
        transition.one_way().filter(|_| transition.objection().is_none())
    }

    /// The first objection, or else the first doubt.
    pub(super) fn concern(&self, evidence: &Evidence<'_>) -> Option<Concern<'t>> {
        let all = [self.about_database(evidence), self.about_release(evidence), self.about_place(evidence)];
        all.into_iter().flatten().min_by_key(|concern| matches!(concern, Concern::Doubt(_)))
    }

    fn about_database(&self, evidence: &Evidence<'_>) -> Option<Concern<'t>> {
        let (before, after) = self.database.as_ref()?;
        let transition = Transition::of(before, after, evidence.answer);
        // A cache may start empty, and a replica copies the data again.
        let is_harmless = |objection: &Objection| match objection {
            Objection::Moves { .. } => evidence.policy.cache,
            Objection::Switch { .. } | Objection::File { .. } => evidence.policy.cache || evidence.has_only_replicas,
            _ => false,
        };
        let Some(objection) = transition.objection().filter(|objection| !is_harmless(objection)) else {
            return transition.doubt().map(Concern::Doubt);
        };
        let is_return = evidence.is_return(|template| {
            let earlier = StoredData::of(template)?;
            let fits_new = Transition::of(&earlier, after, None).objection().is_none();
            Some(Earlier {
                has_present_place: !earlier.is_moved_by(before),
                has_new_place: !earlier.is_moved_by(after),
                fits_new,
            })
        });
        (!is_return || objection.is_answer()).then_some(Concern::Objection(objection, after.container))
    }

    /// The rules for a known database also know the settings that lift a limit, so they decide where they understand the tag.
    fn about_release(&self, evidence: &Evidence<'_>) -> Option<Concern<'t>> {
        let (before, after) = self.program.as_ref()?;
        if self.known_program().is_some_and(|known| known.has_known_image() || evidence.policy.engine().is_some()) {
            return None;
        }
        match before.objection_to_release(after, evidence.answer?) {
            Ok(objection) => Some(Concern::Objection(objection?, after.container)),
            Err(doubt) => Some(Concern::Doubt(doubt)),
        }
    }

    fn about_place(&self, evidence: &Evidence<'_>) -> Option<Concern<'t>> {
        let (before, after) = self.program.as_ref().filter(|_| !evidence.policy.cache)?;
        let folders: Vec<&Path> = evidence.answer.into_iter().flat_map(Server::folders).collect();
        let objection = match self.known_program() {
            Some(known) => Some(before.loses_claims(after).filter(|_| known.is_on_claim())?),
            None => before.objection_to_place(after, &folders),
        };
        let Some(objection) = objection else { return before.doubt_about_place(after, &folders).map(Concern::Doubt) };
        let is_return = evidence.is_return(|template| {
            let earlier = before.find_in(template)?;
            let has_new_place = !earlier.differs_in_place(after);
            Some(Earlier { has_present_place: !earlier.differs_in_place(before), has_new_place, fits_new: has_new_place })
        });
        (!is_return).then_some(Concern::Objection(objection, after.container))
    }

    /// The known database, if it runs in the policy's container.
    fn known_program(&self) -> Option<&StoredData<'t>> {
        let (known, _) = self.database.as_ref()?;
        let (program, _) = self.program.as_ref()?;
        (known.container.name() == program.name()).then_some(known)
    }
}

/// How an earlier template relates to the stored one and the new one.
struct Earlier {
    has_present_place: bool,
    has_new_place: bool,
    fits_new: bool,
}

impl Evidence<'_> {
    /// Whether the new template fits what last ran on its data: the revision before an unfinished rollout, or the last one in a folder that was left since.
    fn is_return(&self, compare: impl Fn(&PodTemplate) -> Option<Earlier>) -> bool {
        let before_rollout = self.revisions.iter().find(|revision| Some(revision.name.as_str()) == self.before_rollout);
        if before_rollout.and_then(|revision| compare(&revision.template)).is_some_and(|last| last.fits_new) {
            return true;
        }
        // Only a folder that was used before the present one counts, so that going back does not allow going forth again.
        let all = self.revisions.iter().filter_map(|revision| compare(&revision.template));
        let elsewhere = all.take_while(|earlier| !earlier.has_present_place);
        elsewhere.filter(|earlier| earlier.has_new_place).last().is_some_and(|last| last.fits_new)
    }
}
