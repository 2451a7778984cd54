//! Finds a Kafka server to which the hooks cannot log in. Of the SASL mechanisms, they speak only PLAIN.

use guardian_policy::Logic;

use super::Recognised;

/// The reason and the remedy, as a clause about the StatefulSet.
pub(super) const NO_LOGIN: &str = "its listeners require SASL mechanisms that the hooks do not support \
    (enable PLAIN on one listener, or add and advertise a listener without SASL on 127.0.0.1)";

/// Whether the manifests show that every listener the hooks could use requires SASL without PLAIN. It is false in any doubt.
pub(super) fn rejects_hooks(found: &Recognised<'_>) -> bool {
    found.database.has(Logic::Kafka)
        && found.settings.is_complete()
        && Properties::of(found.settings.lines()).rejects_hooks().unwrap_or(false)
}

/// The keys and values of `server.properties` and of the variables from which images write that file, in lower case.
struct Properties(Vec<(String, String)>);

impl Properties {
    fn of<'t>(lines: impl Iterator<Item = &'t str>) -> Self {
        let mut all = Vec::new();
        for line in lines {
            let line = line.to_lowercase().replace(", ", ",").replace(" =", "=").replace("= ", "=").replace(['"', '\''], "");
            for (key, value) in line.split_whitespace().filter_map(|word| word.trim_start_matches("--override=").split_once('='))
            {
                let key = key.trim_start_matches("kafka_").trim_start_matches("cfg_");
                all.push((key.replace('_', "."), value.to_owned()));
            }
        }
        Self(all)
    }

    /// The items of a list, from all places that set it. It is `None` if one of the values is known only in the pod.
    fn items(&self, key: &str) -> Option<Vec<&str>> {
        let key = key.replace('_', ".");
        let items = self.0.iter().filter(|(own, _)| *own == key).flat_map(|(_, value)| value.split(','));
        // The address of a listener does not matter.
        let items = items.map(|item| item.split_once("://").map_or(item, |(name, _)| name));
        items.map(|item| (!item.is_empty() && !item.contains(['$', '\\', '%'])).then_some(item)).collect()
    }

    /// A broker cannot be asked on the controller listener, and a dedicated controller has no other.
    fn rejects_hooks(&self) -> Option<bool> {
        let for_controllers = self.items("controller.listener.names")?;
        let (of_controller, of_broker): (Vec<&str>, Vec<&str>) =
            self.items("listeners")?.into_iter().partition(|name| for_controllers.contains(name));
        let usable = if of_broker.is_empty() { of_controller } else { of_broker };
        Some(!usable.is_empty() && usable.iter().all(|name| self.requires_other_mechanism(name) == Some(true)))
    }

    fn requires_other_mechanism(&self, listener: &str) -> Option<bool> {
        let map = self.items("listener.security.protocol.map")?;
        let protocol = map.iter().find_map(|entry| entry.strip_prefix(listener)?.strip_prefix(':')).unwrap_or(listener);
        let own = self.items(&format!("listener.name.{listener}.sasl.enabled.mechanisms"))?;
        let mechanisms = if own.is_empty() { self.items("sasl.enabled.mechanisms")? } else { own };
        Some(protocol.starts_with("sasl_") && !mechanisms.is_empty() && !mechanisms.contains(&"plain"))
    }
}
