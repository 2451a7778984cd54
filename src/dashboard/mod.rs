//! `guardian dashboard`. Watches keep the state up to date; from that a view is built, at most once a second; each viewer is sent the
//! fragments of the page that have changed.
//!
//! | module | what it does |
//! |---|---|
//! | `config` | what is shown, and how |
//! | `samples` | reads the controller's `/metrics` and keeps the last 60 values of each series |
//! | `view` | combines those and the watched StatefulSets into one value, from which every page is made |
//! | `page` | the pages: pure functions from a view to HTML |
//! | `serve`, `site`, `routes` | connections, what all of them share, and which client may see which page |
//! | `live` | sends changes to the viewers |

mod config;
mod live;
mod page;
mod routes;
mod samples;
mod serve;
mod site;
mod view;

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use kube::Client;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use samples::Samples;
use site::Site;
use view::View;

use crate::watched::{Reader, Summaries, Watched};

pub(crate) use config::Config;
pub(crate) use site::Secret;

/// Minimum time between two views, and so between two updates of a page.
const PAUSE: Duration = Duration::from_secs(1);
/// That time until everything has been read, for which the first page waits.
const FIRST_PAUSE: Duration = Duration::from_millis(100);

/// Serves the pages on `listener` until `shutdown`, to clients that know `secret`.
pub(crate) async fn run(client: Client, config: Config, listener: TcpListener, secret: Secret, shutdown: CancellationToken) {
    let (watched, mut changes) =
        Watched::start(&client, &config.scope, &config.installation, Reader::Dashboard, config.clock.clone());
    let samples = Arc::new(Samples::new(client, &config));
    let (sender, views) = tokio::sync::watch::channel(Arc::new(View::empty(&config.scope)));
    let watching = async {
        while changes.next().await.is_some() {
            watched.changed.notify_one();
        }
    };
    let sampling = async {
        loop {
            samples.take(config.clock.now()).await;
            watched.changed.notify_one();
            tokio::time::sleep(config.every).await;
        }
    };
    let viewing = async {
        let mut summaries = Summaries::default();
        loop {
            // Created before the view is built, so that changes in the meantime lead to another view.
            let changed = watched.changed.notified();
            let view = View::of(&mut summaries, &config.scope, &watched, &samples, config.clock.now());
            let pause = if view.settled { PAUSE } else { FIRST_PAUSE };
            sender.send_replace(Arc::new(view));
            tokio::join!(changed, tokio::time::sleep(pause));
        }
    };
    tokio::select! {
        () = serve::until(listener, Site::new(secret, views, config.clock.clone(), shutdown.clone()), shutdown) => {}
        () = async { tokio::join!(watching, sampling, viewing); } => {}
    }
}
