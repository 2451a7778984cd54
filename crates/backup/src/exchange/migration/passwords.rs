//! A chart may generate a password, and keep it with `lookup`. `helm template` then prints another one than `helm upgrade` will apply.

use guardian_objects::{Container, EnvVar, Secret, StatefulSet};
use serde_json::json;

/// Gives a rendered Secret the passwords of the stored one with its name. Returns a sentence about those that differed.
pub fn keep_present_passwords(rendered: &mut Secret, stored: &Secret, set: &StatefulSet) -> Option<String> {
    let name = stored.name();
    let is_password = |key: &str| {
        let has_key =
            |variable: &&EnvVar| variable.secret_key().is_some_and(|source| source.name() == name && source.key() == key);
        let variables = set.pod_spec().containers().iter().flat_map(Container::env);
        let of_key = variables.filter(has_key).map(EnvVar::name);
        of_key.chain([key]).any(|word| word.to_lowercase().contains("password"))
    };
    let mut encoded = rendered.data();
    encoded.extend(rendered.string_data().into_iter().map(|(key, text)| (key, base64_simd::STANDARD.encode_to_string(text))));
    let mut kept = stored.data();
    kept.retain(|key, present| is_password(key) && encoded.get(key).is_some_and(|new| new != present));
    let keys = kept.keys().cloned().reduce(|all, key| format!("{all}, {key}"))?;
    encoded.extend(kept);
    rendered.merge(&json!({"data": encoded, "stringData": null}));
    Some(format!(
        "The rendered Secret {name} has another value in {keys}. The rehearsal has used the present one, which a chart keeps if it \
         generates its passwords. If the upgrade does change it, only an account that the new chart creates gets the new password."
    ))
}
