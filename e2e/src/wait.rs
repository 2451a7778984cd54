//! Waits for conditions.

use std::fmt::Debug;
use std::pin::pin;
use std::time::Duration;

use futures::{Stream, StreamExt as _};
use kube::runtime::watcher::Config;
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, Resource};
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep, timeout_at};

use crate::{Failure, Outcome, WAIT};

/// The interval at which conditions are polled that cannot be watched.
const LOOK_AGAIN: Duration = Duration::from_millis(500);

/// Watches the object with this name until `look` succeeds, and returns it. `look` returns what is missing otherwise; it is not called
/// while the object does not exist.
///
/// # Errors
/// If that takes longer than [`WAIT`].
pub async fn until<K>(api: &Api<K>, name: &str, what: &str, look: impl Fn(&K) -> Result<(), String>) -> Outcome<K>
where
    K: Resource + Clone + DeserializeOwned + Debug + Send + 'static,
    K::DynamicType: Default,
{
    until_any(api, &format!("metadata.name={name}"), &format!("{name}: {what}"), look).await
}

/// Watches the objects that match a field selector until `look` succeeds for one of them, and returns that one.
///
/// # Errors
/// If that takes longer than [`WAIT`].
pub async fn until_any<K>(api: &Api<K>, fields: &str, what: &str, look: impl Fn(&K) -> Result<(), String>) -> Outcome<K>
where
    K: Resource + Clone + DeserializeOwned + Debug + Send + 'static,
    K::DynamicType: Default,
{
    let stream = watcher(api.clone(), Config::default().fields(fields)).default_backoff().applied_objects();
    first(stream, what, look).await
}

async fn first<K>(
    stream: impl Stream<Item = Result<K, watcher::Error>>,
    what: &str,
    look: impl Fn(&K) -> Result<(), String>,
) -> Outcome<K> {
    let mut stream = pin!(stream);
    let end = Instant::now() + WAIT;
    let mut last = "nothing".to_owned();
    // The watcher reconnects after an error, so the stream never ends by itself.
    while let Ok(Some(event)) = timeout_at(end, stream.next()).await {
        match event {
            Ok(object) => match look(&object) {
                Ok(()) => return Ok(object),
                Err(missing) => last = missing,
            },
            Err(error) => last = error.to_string(),
        }
    }
    Err(Failure::NotInTime { what: what.to_owned(), within: WAIT, last })
}

/// Waits until there is no object with this name.
///
/// # Errors
/// If that takes longer than [`WAIT`].
pub async fn until_gone<K>(api: &Api<K>, name: &str) -> Outcome
where
    K: Resource + Clone + DeserializeOwned + Debug + Send + 'static,
    K::DynamicType: Default,
{
    let gone = kube::runtime::wait::await_condition(api.clone(), name, |object: Option<&K>| object.is_none());
    match tokio::time::timeout(WAIT, gone).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(error)) => Err(Failure::Unexpected(error.to_string())),
        Err(_) => Err(Failure::NotInTime { what: format!("{name} is gone"), within: WAIT, last: "it is there".to_owned() }),
    }
}

/// Repeats `look` until it succeeds. This is for state that no watchable object has, such as what an application reports about itself.
///
/// # Errors
/// The last failure, if `look` does not succeed within [`WAIT`]. A violation is returned at once.
pub async fn eventually<T>(what: &str, mut look: impl AsyncFnMut() -> Outcome<T>) -> Outcome<T> {
    let end = Instant::now() + WAIT;
    loop {
        match look().await {
            Ok(found) => return Ok(found),
            Err(failure) if failure.is_violation() => return Err(failure),
            Err(failure) if Instant::now() >= end => {
                return Err(Failure::NotInTime { what: what.to_owned(), within: WAIT, last: failure.to_string() });
            }
            Err(_) => sleep(LOOK_AGAIN).await,
        }
    }
}
