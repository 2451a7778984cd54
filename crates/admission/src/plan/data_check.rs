//! Tells the `init` hook what only the StatefulSet shows: where the server is told to keep its data, and whether its owner allows other data.

use guardian_hook::protocol::Installed;
use guardian_objects::Container;
use guardian_objects::names::{ALLOW_DATA_CHANGE_VARIABLE, DATA_FOLDER_VARIABLE};

use super::super::template::items;
use super::draft::Context;

/// A hook that names neither variable gets neither, so that its template stays the same.
pub(super) fn change(cx: &Context<'_>, installed: &mut Installed) {
    let hook = cx.policy.hooks.init.as_ref().filter(|hook| hook.mentions(&[ALLOW_DATA_CHANGE_VARIABLE, DATA_FOLDER_VARIABLE]));
    let Some((hook, in_pod)) = hook.zip(installed.hooks.get_mut("init")) else { return };
    let container = Container::from_json_ref(cx.container(Some(hook)));
    let allowed = cx.allowance.allows(container.image_tag()).then(|| "true".to_owned());
    for (name, value) in
        [(ALLOW_DATA_CHANGE_VARIABLE, allowed), (DATA_FOLDER_VARIABLE, guardian_recognition::named_folder(container))]
    {
        in_pod.env.insert(name.to_owned(), value.unwrap_or_default());
    }
}

/// The value of the annotation that the record of this template remembers as used.
pub(super) fn used_allowance(cx: &Context<'_>) -> Option<String> {
    if !cx.allowance.is_present() {
        return None;
    }
    cx.allowance.used_by(items(cx.template, "containers").map(Container::from_json_ref).map(Container::image_tag))
}
