//! Suspends the controller's work while an exchange of the data keeps the pods stopped, and reports that exchange.

use guardian_ledger::ExchangeStage;
use guardian_objects::names;
use guardian_policy::reason::WaitReason;

use crate::driver::step::Step;
use crate::driver::view::{Decision, Upkeep, View};
use crate::observed::Pod;

/// This runs last, because it takes back what the others have decided.
pub(crate) fn correct(view: &View<'_>, decision: &mut Decision) {
    let Some(exchange) = view.ledger.open_exchange() else { return };
    // What a parked pod has last reported is about the former data.
    let is_parked = |pod: &Pod| pod.finalizers.iter().any(|finalizer| finalizer == names::PARKED);
    let is_opening = exchange.stage == ExchangeStage::Opening;
    if exchange.parks() || is_opening && view.observed.pods.values().any(is_parked) {
        // A volume that has run full has to be able to grow.
        let Upkeep { switches, expansions, .. } = std::mem::take(&mut decision.upkeep);
        decision.upkeep = Upkeep { switches, expansions, ..Upkeep::default() };
        decision.steps.retain(|step| !is_opening && Step::is_bookkeeping(step));
        decision.holds.clear();
    }
    let why = format!("{}: {}", exchange.progress(), exchange.advice(&view.observed.namespace));
    decision.hold(exchange.kind().noun(), WaitReason::ReplacingData, why);
}
