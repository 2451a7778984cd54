//! The pages: pure functions from a view to HTML. Text written by others, such as the message of a hook, is escaped by maud.
//!
//! A page consists of fragments, each an element with an ID and a version derived from its content. A browser with scripts replaces those
//! whose version has changed; without scripts, the page shows the state at the time of the request.
//!
//! | module | what |
//! |---|---|
//! | `start` | the table of all StatefulSets |
//! | `set`, `timeline`, `plots` | the page of a StatefulSet |
//! | `table`, `words` | sections and tables; times, marks and badges |

mod plots;
mod set;
mod start;
mod table;
#[cfg(test)]
mod tests;
mod timeline;
mod words;

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use jiff::Timestamp;
use maud::{DOCTYPE, Html, html};

use super::view::View;
use crate::watched::Scope;

/// The guardian's icon.
pub(super) const ICON: &str = include_str!("icon.svg");
const STYLE: &str = include_str!("style.css");
const SCRIPT: &str = include_str!("live.js");

/// A page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Page {
    /// All StatefulSets.
    Start,
    /// One StatefulSet.
    Set {
        /// Its namespace.
        namespace: String,
        /// Its name.
        name: String,
    },
}

/// A part of a page that is replaced as a whole.
pub(super) struct Fragment {
    pub(super) id: &'static str,
    /// Differs if the content differs.
    pub(super) version: String,
    /// The HTML element.
    pub(super) html: String,
}

impl Page {
    /// Whether the page exists.
    pub(super) fn is_there(&self, view: &View) -> bool {
        match self {
            Self::Start => true,
            Self::Set { namespace, name } => !view.settled || view.set(namespace, name).is_some(),
        }
    }

    fn path(&self) -> String {
        match self {
            Self::Start => String::new(),
            Self::Set { namespace, name } => format!("sets/{namespace}/{name}"),
        }
    }

    fn title(&self, scope: &Scope) -> String {
        match (self, scope) {
            (Self::Set { namespace, name }, _) => format!("{name} in {namespace}"),
            (Self::Start, Scope::Namespace(namespace)) => format!("StatefulSets of {namespace}"),
            (Self::Start, Scope::Enabled) => "StatefulSets of all enabled namespaces".to_owned(),
        }
    }
}

impl Fragment {
    /// The version depends only on the content, so the current time matters only if it changes what is shown.
    fn new(id: &'static str, content: Html) -> Self {
        // Both characters would end a line or the whole event stream.
        let content = content.into_string().replace(['\r', '\0'], " ");
        let mut hasher = DefaultHasher::new();
        content.hash(&mut hasher);
        let version = format!("{:016x}", hasher.finish());
        let html = html! { div id=(id) data-v=(version) { (Html::from_already_escaped(content)) } }.into_string();
        Self { id, version, html }
    }
}

/// The fragments of a page, in order. If the StatefulSet does not exist, they are the same, but mostly empty.
pub(super) fn fragments(view: &View, page: &Page, base: &str, now: Timestamp) -> Vec<Fragment> {
    let notices = Fragment::new("notices", notices(view));
    match page {
        Page::Start => {
            vec![Fragment::new("summary", start::summary(view, base)), notices, Fragment::new("sets", start::sets(view, base))]
        }
        Page::Set { namespace, name } => {
            let Some(set) = view.set(namespace, name) else {
                let mut parts = vec![Fragment::new("head", missing(view, namespace, name)), notices];
                parts.extend(set::PARTS.map(|id| Fragment::new(id, html! {})));
                return parts;
            };
            let key = (namespace.clone(), name.clone());
            let told = view.told.get(&key).map(Vec::as_slice).unwrap_or_default();
            let plots = view.metrics.sets.get(&key).map(|plots| plots.as_slice()).unwrap_or_default();
            let mut parts = vec![Fragment::new("head", set::head(set, now)), notices];
            let contents = [
                set::doing(set),
                set::pods(set),
                set::snapshot(set),
                set::tasks(set, now),
                timeline::section(set, now),
                plots::section(plots),
                set::told(told),
                set::history(set),
            ];
            parts.extend(set::PARTS.into_iter().zip(contents).map(|(id, content)| Fragment::new(id, content)));
            parts
        }
    }
}

/// The complete HTML page. All links start with `base`.
pub(super) fn whole(view: &View, page: &Page, base: &str, nonce: &str, now: Timestamp) -> String {
    let title = page.title(&view.scope);
    let page_html = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) " - guardian" }
                link rel="icon" type="image/svg+xml" href={ (base) "icon.svg" };
                style nonce=(nonce) { (Html::from_already_escaped_const(STYLE)) }
            }
            body data-live={ (base) "live/" (page.path()) } {
                a.skip href="#main" { "Skip to the content" }
                header {
                    nav aria-label="Breadcrumb" {
                        a.home href=(base) { (Html::from_already_escaped_const(ICON)) "guardian" }
                        @if let Page::Set { namespace, name } = page {
                            span.sep aria-hidden="true" { "/" } span.where { (namespace) }
                            span.sep aria-hidden="true" { "/" } span.where aria-current="page" { (name) }
                        } @else {
                            span.sep aria-hidden="true" { "/" }
                            span.where aria-current="page" {
                                @match &view.scope {
                                    Scope::Namespace(namespace) => (namespace),
                                    Scope::Enabled => "all enabled namespaces",
                                }
                            }
                        }
                    }
                    p #live role="status" data-state="off" { "as of " (words::time(view.at)) }
                }
                main #main tabindex="-1" {
                    @if matches!(page, Page::Start) { h1.hidden { (title) } }
                    @for fragment in fragments(view, page, base, now) { (Html::from_already_escaped(fragment.html)) }
                }
                footer { "Read-only, with the permissions of the user who started it. Times are UTC." }
                script nonce=(nonce) { (Html::from_already_escaped_const(SCRIPT)) }
            }
        }
    };
    page_html.into_string()
}

fn missing(view: &View, namespace: &str, name: &str) -> Html {
    html! {
        h1 { (name) }
        @if view.settled {
            p {
                "There is no StatefulSet " (name) " in " (namespace) " that this dashboard can see. "
                "If it was deleted, its history may still be there: " code { "guardian history -n " (namespace) " " (name) } "."
            }
        } @else {
            p { "Loading." }
        }
    }
}

fn notices(view: &View) -> Html {
    html! {
        @if !view.notices.is_empty() {
            ul.notices aria-label="Notices" {
                @for notice in &view.notices { li { (words::mark(words::Tone::Wait)) span { (notice) } } }
            }
        }
    }
}
