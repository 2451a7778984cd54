//! The value of a rule.

use guardian_lifecycle::rule_key;
use jiff::SignedDuration;

use super::{PRESSURE, What, at_rest, options, played, policy, told};
use crate::simulation::measure::CrossedThreshold;

#[test]
fn a_value_goes_clearly_beyond_its_threshold_and_clearly_back() {
    let rows = [
        ("{usage: memory, above: 85%}, until: {below: 75%}", "92.5", "37.5"),
        ("{usage: memory, above: 100%}", "110.0", "50.0"),
        ("{metric: clients, above: 50}", "55.0", "45.0"),
        ("{metric: clients, below: 5}", "4.0", "6.0"),
    ];
    for (when, beyond, within) in rows {
        let text = format!(
            "metrics: [{{name: clients, type: gauge, command: [a]}}]\ntasks: {{act: {{command: [a]}}}}\n\
             rules: [{{name: r, when: {when}, do: [{{run: act}}]}}]\n"
        );
        let expected = [
            format!("0 db-2 the value of rule r changes to {beyond}: beyond its threshold"),
            format!("300 db-2 the value of rule r changes to {within}: within its threshold again"),
        ];
        assert_eq!(told(&played(&text, &options("rule:r")), &[What::Cluster]), expected, "{when}");
    }
}

#[test]
fn a_value_is_measured_every_five_seconds_in_the_pods_that_respond_and_goes_with_its_pod() {
    let policy = policy(PRESSURE);
    let mut world = at_rest(&policy, &[]);
    let begins = world.now;
    world.crossed = Some(CrossedThreshold::new(&policy.rules[0], vec![0, 1, 2], SignedDuration::from_mins(5)));
    world.node_lost(1);
    let [first, last] = [0, 2].map(|ordinal| world.id(ordinal).unwrap());
    let [of_first, of_last] = [&first, &last].map(|id| rule_key("pressure", &id.uid));
    for (now_ms, measured_ms) in [(0, 0), (4999, 0), (5000, 5000), (9999, 5000)] {
        world.now = begins + SignedDuration::from_millis(now_ms);
        world.measure();
        let at = begins + SignedDuration::from_millis(measured_ms);
        let gauges: Vec<_> = world.observed.gauges.iter().map(|(key, gauge)| (key, gauge.at)).collect();
        assert_eq!(gauges, [(&of_first, at), (&of_last, at)], "{now_ms}");
    }
    world.removed(&last, "gone".to_owned());
    assert_eq!(world.observed.gauges.keys().collect::<Vec<_>>(), [&of_first]);
}
