//! A chart may generate a password, and keep it with `lookup`. `helm template` then prints another one than `helm upgrade` will apply.

use serde_json::{Value, json};

use crate::kubernetes::{self, SetView, texts};

/// Gives a rendered Secret the passwords of the stored one with its name. Returns a sentence about those that differed.
pub fn keep_present_passwords(rendered: &mut Value, stored: &Value, set: SetView<'_>) -> Option<String> {
    let name = kubernetes::name(stored);
    let is_password = |key: &str| {
        let variables = set.pod().containers().flat_map(kubernetes::ContainerView::secret_variables);
        let of_key = variables.filter(|(_, secret, its_key)| (*secret, *its_key) == (name, key)).map(|(variable, ..)| variable);
        of_key.chain([key]).any(|word| word.to_lowercase().contains("password"))
    };
    let mut encoded = texts(rendered, "/data");
    encoded.extend(
        texts(rendered, "/stringData").into_iter().map(|(key, text)| (key, base64_simd::STANDARD.encode_to_string(text))),
    );
    let mut kept = texts(stored, "/data");
    kept.retain(|key, present| is_password(key) && encoded.get(key).is_some_and(|new| new != present));
    let keys = kept.keys().cloned().reduce(|all, key| format!("{all}, {key}"))?;
    encoded.extend(kept);
    json_patch::merge(rendered, &json!({"data": encoded, "stringData": null}));
    Some(format!(
        "The rendered Secret {name} has another value in {keys}. The rehearsal has used the present one, which a chart keeps if it \
         generates its passwords. If the upgrade does change it, only an account that the new chart creates gets the new password."
    ))
}
