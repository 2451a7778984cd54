//! Logs of pods. The member `log` of a pod is what its container has written so far; `previousLog` is what it wrote before its last restart.

use std::convert::Infallible;

use futures::stream;
use http::Response;
use http_body_util::{BodyExt as _, Full, StreamBody};
use hyper::body::{Bytes, Frame};
use serde_json::Value;
use tokio::sync::watch;

use crate::api::{Answer, Api, Asked, json_answer, status};

impl Api {
    /// The requested log of a pod. With `follow`, it ends only when the pod is deleted.
    pub(crate) fn log(&self, asked: &Asked) -> Answer {
        let is = |flag: &str| asked.query(flag) == "true";
        if is("previous") {
            return match self.written(asked, "previousLog") {
                Some(text) => Response::new(Full::new(Bytes::from(text)).boxed_unsync()),
                None => json_answer(400, &status(400, "BadRequest", "previous terminated container not found")),
            };
        }
        if is("follow") {
            return self.followed(asked.clone());
        }
        Response::new(Full::new(Bytes::from(self.written(asked, "log").unwrap_or_default())).boxed_unsync())
    }

    fn written(&self, asked: &Asked, member: &str) -> Option<String> {
        let text = self.world(|world| world.get(asked.key.as_ref()?).ok()?[member].as_str().map(str::to_owned))?;
        Some(if asked.query("timestamps") == "true" { text.lines().map(stamped).collect() } else { text })
    }

    fn followed(&self, asked: Asked) -> Answer {
        let start = (self.clone(), asked, self.versions(), 0);
        let pieces = stream::unfold(start, |(api, asked, mut versions, told): (_, _, watch::Receiver<u64>, usize)| async move {
            loop {
                versions.borrow_and_update();
                let text = Self::written(&api, &asked, "log")?;
                if let Some(more) = text.get(told..).filter(|more| !more.is_empty()) {
                    let frame = Frame::data(Bytes::from(more.to_owned()));
                    return Some((Ok::<_, Infallible>(frame), (api, asked, versions, text.len())));
                }
                versions.changed().await.ok()?;
            }
        });
        Response::new(StreamBody::new(pieces).boxed_unsync())
    }
}

/// A line as a kubelet shows it with `timestamps`: it was written when it says.
fn stamped(line: &str) -> String {
    let written: Value = serde_json::from_str(line).unwrap_or_default();
    format!("{} {line}\n", written["time"].as_str().unwrap_or("2000-01-01T00:00:00Z"))
}
