//! The commands with which `guardian drill` writes to a copy of the database and checks its members. The controller never runs them.

use std::collections::BTreeMap;

use super::hook::{Loss, Probe};

/// The key `drill` of a policy. It has `write`, `session` or both.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drill {
    /// Writes one number over a new connection.
    pub write: Option<Probe>,
    /// Writes the numbers of its standard input over one connection.
    pub session: Option<Probe>,
    /// Prints the numbers that one member has.
    pub list: Probe,
    /// Prints a line for each member that the database counts.
    pub members: Option<Probe>,
    /// Writes bulk data.
    pub fill: Option<Probe>,
    /// Additional environment variables of all these commands.
    pub env: BTreeMap<String, String>,
    /// What the database may lose in an unplanned incident, if that differs from what its `failover` says.
    pub loss: Option<Loss>,
}

impl Drill {
    /// Its commands, with their paths.
    pub(super) fn commands(&self) -> impl Iterator<Item = (String, &Probe)> {
        let optional = [("write", &self.write), ("session", &self.session), ("members", &self.members), ("fill", &self.fill)];
        let present = optional.into_iter().filter_map(|(name, probe)| Some((name, probe.as_ref()?)));
        present.chain([("list", &self.list)]).map(|(name, probe)| (format!("drill.{name}"), probe))
    }
}

#[cfg(test)]
mod tests {
    use guardian_objects::names::POLICY_KEY;

    use super::*;
    use crate::{API_VERSION, Invalid, KIND, parse};

    fn commands(keys: &str) -> Result<Option<Drill>, Invalid> {
        let text = format!("apiVersion: {API_VERSION}\nkind: {KIND}\n{keys}");
        Ok(parse("db", &BTreeMap::from([(POLICY_KEY.to_owned(), text)]))?.drill_commands())
    }

    #[test]
    fn a_first_text_gets_the_present_commands_with_its_own_values() {
        let of = |version| commands(&format!("from: kafka@{version}\nwith: {{dataFolder: /logs}}")).unwrap().unwrap();
        assert_eq!(of(1), of(2));
        assert_eq!(of(1).env["DATA_FOLDER"], "/logs");
    }

    #[test]
    fn a_policy_can_do_without_commands_but_not_without_a_way_to_write() {
        assert_eq!(commands("from: etcd\nwithout: [drill]").unwrap(), None);
        let error = commands("drill: {list: {command: [list]}}").unwrap_err().to_string();
        assert!(error.contains("`write` or `session`"), "{error}");
    }
}
