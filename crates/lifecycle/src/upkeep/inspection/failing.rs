//! The checks of a policy that keep failing, and the rules that are blind because of that.

use std::collections::BTreeMap;

use guardian_ledger::Reported;
use guardian_policy::probe::{End, Failure};
use guardian_policy::{Condition, Policy};

use super::MOST_FINDINGS;
use crate::driver::view::View;

/// One entry for each check. A pod stays in it until the check succeeds there, or no longer runs there.
pub(super) fn checks(view: &View<'_>, policy: &Policy) -> Vec<Reported> {
    let mut all: BTreeMap<&str, Reported> = BTreeMap::new();
    for (ordinal, checks) in &view.observed.failing {
        for (path, failure) in checks {
            let known = view.ledger.inspection.failing.iter().find(|known| known.rule == *path);
            let text = match failure {
                Some(failure) => describe(policy, path, failure),
                None => known.filter(|known| known.pods.contains(ordinal)).map(|known| known.text.clone()),
            };
            let Some(text) = text else { continue };
            let since = known.map_or(view.now, |known| known.since);
            all.entry(path).or_insert(Reported { rule: path.clone(), text, since, ..Reported::default() }).pods.insert(*ordinal);
        }
    }
    all.into_values().take(MOST_FINDINGS).collect()
}

/// A failure is no problem of its own if a rule waits for it, or if a built-in policy reports its cause.
fn describe(policy: &Policy, path: &str, failure: &Failure) -> Option<String> {
    let (_, program) = policy.checks().find(|(own, _)| own == path)?;
    let is_it = |name: &String| path.strip_prefix("metrics.") == Some(name);
    let blind = policy.rules.iter().filter(|rule| matches!(&rule.when, Condition::Metric { name, .. } if is_it(name)));
    let blind: Vec<&str> = blind.map(|rule| rule.name.as_str()).collect();
    let is_awaited = policy.rules.iter().any(|rule| matches!(&rule.when, Condition::Absent { name, .. } if is_it(name)));
    let consequence = match blind.as_slice() {
        [] if is_awaited && matches!(failure.end, End::Exit | End::TimedOut) => return None,
        [] if !policy.is_own(program) => return None,
        [] => String::new(),
        [rule] => format!(" So the rule {rule} cannot act."),
        rules => format!(" So the rules {} cannot act.", rules.join(", ")),
    };
    Some(format!("The command {path} {}.{consequence}", failure.why.trim_end_matches('.')))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::example::{Example, policy_of};

    fn with_rule(when: &str) -> Example {
        let mut example = Example::at_rest(1);
        example.policy = Some(policy_of(&format!(
            "metrics: [{{name: lag, type: gauge, help: Lag, command: [lag]}}]\nrules: [{{name: behind, when: {{metric: lag, {when}}}, do: [recreate]}}]"
        )));
        example
    }

    fn hear(example: &mut Example, end: Option<End>) -> Vec<String> {
        let failure = end.map(|end| Failure { end, why: "fails".to_owned() });
        example.observed.failing = [(0, [("metrics.lag".to_owned(), failure)].into())].into();
        example.pass();
        example.ledger.state.inspection.failing.iter().map(|check| check.describe("db")).collect()
    }

    #[test]
    fn a_failing_metric_and_its_rule_are_named_until_it_succeeds() {
        let mut example = with_rule("above: 1");
        let expected = ["db-0: The command metrics.lag fails. So the rule behind cannot act."];
        assert_eq!(hear(&mut example, None), [""; 0]);
        assert_eq!(hear(&mut example, Some(End::Exit)), expected);
        assert_eq!(hear(&mut example, None), expected, "a new controller has not run it yet");
        example.observed.failing.clear();
        example.pass();
        assert_eq!(example.last_record().reason, "ProblemGone");
    }

    #[test]
    fn a_rule_that_waits_for_a_failure_excuses_no_wrong_format() {
        let mut example = with_rule("absent: true, for: 1m");
        assert_eq!([End::Exit, End::Malformed].map(|end| hear(&mut example, Some(end)).len()), [0, 1]);
    }
}
