//! Watches that are renewed and restarted by themselves, and the names of the objects that they have shown.

use std::collections::BTreeSet;
use std::fmt::Debug;

use futures::{Stream, StreamExt as _, TryStreamExt as _, future, stream};
use kube::runtime::WatchStreamExt as _;
use kube::runtime::watcher::{self, Config, Event};
use kube::{Api, Resource};
use serde::de::DeserializeOwned;

use crate::errors;

/// Timeout of a watch in seconds, after which it is renewed. A dead connection is noticed after this time at the latest.
pub const WATCH_TIMEOUT: u32 = 45;

/// Selects all objects.
pub fn all() -> Config {
    Config::default().timeout(WATCH_TIMEOUT)
}

/// Selects the objects with the value `true` for this label.
pub fn labelled(label: &str) -> Config {
    all().labels(&format!("{label}=true"))
}

/// Watches objects, again after each error.
pub fn events<K>(api: Api<K>, config: Config) -> impl Stream<Item = watcher::Result<Event<K>>> + Send
where
    K: Resource + Clone + DeserializeOwned + Debug + Send + 'static,
{
    watcher::watcher(api, config).default_backoff()
}

/// Logs the errors of a watch.
pub fn quiet<T>(stream: impl Stream<Item = watcher::Result<T>>, what: &'static str) -> impl Stream<Item = T> {
    stream.filter_map(move |item| {
        future::ready(match item {
            Ok(item) => Some(item),
            Err(error) => {
                tracing::warn!(error = errors::watch(&error), "the watch of {what} failed and is restarted");
                None
            }
        })
    })
}

/// The names of all objects that a watch has shown.
#[derive(Debug)]
pub struct Names<N> {
    known: BTreeSet<N>,
    /// The names in a list that is not complete yet.
    listed: BTreeSet<N>,
    /// Whether all objects have been listed once.
    is_complete: bool,
}

impl<N> Default for Names<N> {
    fn default() -> Self {
        Self { known: BTreeSet::new(), listed: BTreeSet::new(), is_complete: false }
    }
}

impl<N: Clone + Ord> Names<N> {
    /// Takes an event, and returns the names of the objects that have changed or are gone. Those of a list are returned when it is complete, together with
    /// those that are missing in it: these were deleted while the watch was interrupted.
    pub fn see<K>(&mut self, event: &Event<K>, name: impl Fn(&K) -> N) -> BTreeSet<N> {
        match event {
            Event::Apply(object) => {
                let name = name(object);
                self.known.insert(name.clone());
                BTreeSet::from([name])
            }
            Event::Delete(object) => {
                let name = name(object);
                self.known.remove(&name);
                BTreeSet::from([name])
            }
            Event::Init => {
                self.listed.clear();
                BTreeSet::new()
            }
            Event::InitApply(object) => {
                self.listed.insert(name(object));
                BTreeSet::new()
            }
            Event::InitDone => {
                self.is_complete = true;
                let mut touched = std::mem::replace(&mut self.known, std::mem::take(&mut self.listed));
                touched.extend(self.known.iter().cloned());
                touched
            }
        }
    }

    /// The names so far.
    pub fn known(&self) -> &BTreeSet<N> {
        &self.known
    }

    /// Whether it is certain that there is no object of this name.
    pub fn lacks(&self, name: &N) -> bool {
        self.is_complete && !self.known.contains(name)
    }
}

/// Yields the name of each object that has changed or is gone. The objects of a list are named only when it is complete, because a store replaces its
/// content at once and would still show the old one before.
pub fn touched<K, N: Clone + Ord>(
    events: impl Stream<Item = watcher::Result<Event<K>>>,
    name: impl Fn(&K) -> N,
) -> impl Stream<Item = watcher::Result<N>> {
    let mut names = Names::default();
    events.map_ok(move |event| stream::iter(names.see(&event, &name).into_iter().map(Ok))).try_flatten()
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use futures::channel::mpsc;

    use super::*;

    #[test]
    fn what_is_listed_or_missing_is_named_when_the_list_is_complete_and_not_before() {
        let (events, come) = mpsc::unbounded();
        let mut named = touched(come, |n: &u32| n * 10);
        let mut heard = |event: Event<u32>| {
            events.unbounded_send(Ok(event)).unwrap();
            std::iter::from_fn(|| named.next().now_or_never().flatten().map(Result::unwrap)).collect::<Vec<_>>()
        };
        assert_eq!(heard(Event::Apply(1)), [10]);
        // A list that is interrupted and starts again.
        let told: Vec<Vec<u32>> =
            [Event::Init, Event::InitApply(2), Event::Init, Event::InitApply(3), Event::InitApply(4)].map(&mut heard).into();
        assert_eq!(told.concat(), [0; 0]);
        assert_eq!(heard(Event::InitDone), [10, 30, 40]);
        assert_eq!(heard(Event::Delete(3)), [30]);
    }
}
