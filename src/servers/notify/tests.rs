//! Delivers reports to a local server that enforces the documented rules of each chat.

mod chats;

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::{HeaderMap, StatusCode};
use guardian_cluster::mutex::Mutex;
use guardian_status::notification::{Absence, Observed, Outbox};
use guardian_status::problem::{Kind, Problem};
use jiff::Timestamp;
use tokio::net::TcpListener;

use super::delivery::Delivery;
use super::receiver::Receiver;

const HOSTILE: &str = "<!channel> <users/all> <@1> @everyone [a](http://b) **c** {{DATE(2027-01-01T00:00:00Z)}} \n# ä";

/// Returns the text that a reader would see, or the status with which the chat refuses the request.
type Chat = fn(&HeaderMap, &str) -> Result<String, StatusCode>;

struct Set(String, Vec<Problem>);

impl Set {
    fn failing(name: &str, text: &str) -> Self {
        Self(format!("shop/{name}"), vec![Problem::new(Kind::BackupFailed, text)])
    }
}

impl Observed for Set {
    fn name(&self) -> String {
        self.0.clone()
    }

    fn command(&self) -> String {
        "guardian status -A".to_owned()
    }

    fn problems(&self) -> &[Problem] {
        &self.1
    }

    fn absence(&self, _: &Kind, _: Option<&str>, _: Timestamp) -> Absence {
        Absence::Ended
    }
}

/// What came of a delivery.
struct Delivered {
    result: Result<(), String>,
    /// The messages in the chat.
    shown: Vec<String>,
    /// How many reports are due afterwards.
    left: usize,
}

async fn deliver(chat: Chat, secret: &[(&str, &str)], sets: &[Set]) -> Delivered {
    let shown: Arc<Mutex<Vec<String>>> = Arc::default();
    let of_server = Arc::clone(&shown);
    let answer = move |headers: HeaderMap, body: String| {
        let status = chat(&headers, &body).map(|text| of_server.lock().push(text));
        async move { status }
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let folder = tempfile::tempdir().unwrap();
    let url = format!("http://{}/hook", listener.local_addr().unwrap());
    for (key, value) in [("url", "SERVER")].iter().chain(secret) {
        std::fs::write(folder.path().join(key), value.replace("SERVER", &url)).unwrap();
    }
    let receiver = Receiver::new(folder.path().to_owned());
    let all: Vec<&dyn Observed> = sets.iter().map(|set| set as &dyn Observed).collect();
    let mut outbox = Outbox::default();
    let reports = outbox.update(&all, Timestamp::UNIX_EPOCH);
    let delivery = Delivery { receiver: &receiver, pause: Duration::ZERO, keeps_failing: false };
    let result = tokio::select! {
        result = delivery.post_to_all(&reports, |report| outbox.posted(report, Timestamp::UNIX_EPOCH)) => result,
        () = serve(listener, Router::new().fallback(answer)) => unreachable!("the server never ends"),
    };
    let shown = shown.lock().clone();
    Delivered { result, shown, left: outbox.update(&all, Timestamp::UNIX_EPOCH).len() }
}

async fn serve(listener: TcpListener, router: Router) {
    let mut connections = tokio::task::JoinSet::new();
    while let Ok((stream, _)) = listener.accept().await {
        let service = hyper_util::service::TowerToHyperService::new(router.clone());
        connections
            .spawn(hyper::server::conn::http1::Builder::new().serve_connection(hyper_util::rt::TokioIo::new(stream), service));
    }
}

#[tokio::test]
async fn each_chat_accepts_a_storm_of_problems_and_shows_hostile_names_as_text() {
    let chats: [(&str, Chat); 6] = [
        ("slack", chats::slack),
        ("mattermost", chats::mattermost),
        ("discord", chats::discord),
        ("teams", chats::teams),
        ("google-chat", chats::google_chat),
        ("ntfy", chats::ntfy),
    ];
    let mut sets = vec![Set::failing("a-long", &"<ä> ".repeat(3000))];
    sets.extend((0..300).map(|number| Set::failing(&format!("db-{number}"), HOSTILE)));
    for (format, chat) in chats {
        let Delivered { result, shown, left } =
            deliver(chat, &[("format", format), ("cluster-name", &format!("prod` {HOSTILE}"))], &sets).await;
        assert_eq!((result, shown.len(), left), (Ok(()), 4, 0), "{format}");
        assert!(shown.iter().all(|text| text.contains("prod") && !text.contains("refused")), "{format}: {shown:?}");
        assert!(shown[1].contains("shop/db-0/backup-failed") && shown[1].contains("everyone"), "{format}: {shown:?}");
    }
}

#[tokio::test]
async fn a_report_that_is_refused_for_good_blocks_no_other() {
    let filter: Chat =
        |headers, body| if body.contains("secret") { Err(StatusCode::BAD_REQUEST) } else { chats::slack(headers, body) };
    let sets = ["a", "secret", "z"].map(|name| Set::failing(name, "It has failed"));
    let Delivered { result, shown, left } = deliver(filter, &[], &sets).await;
    assert_eq!((result, left), (Ok(()), 0));
    assert!(
        shown[0].contains("shop/a/") && shown[1].contains("has refused a message") && shown[2].contains("shop/z/"),
        "{shown:?}"
    );
}

#[tokio::test]
async fn a_receiver_that_accepts_nothing_loses_no_report() {
    let sets = ["a", "b"].map(|name| Set::failing(name, "It has failed"));
    let revoked: Chat = |_, _| Err(StatusCode::NOT_FOUND);
    for (chat, format, why) in
        [(chats::google_chat as Chat, "slack", "400"), (revoked, "slack", "404"), (revoked, "irc", "`format`")]
    {
        let Delivered { result, shown, left } = deliver(chat, &[("format", format)], &sets).await;
        assert!(result.as_ref().is_err_and(|error| error.contains(why)) && shown.is_empty() && left == 2, "{result:?}");
    }
}

#[tokio::test]
async fn a_namespace_with_an_address_of_its_own_is_reported_there_alone() {
    let in_namespace = |name: &str| Set(format!("{name}/db"), vec![Problem::new(Kind::BackupFailed, "It has failed")]);
    let sets = ["blog", "shop", "shop-eu"].map(in_namespace);
    let either: Chat = |headers, body| match chats::discord(headers, body) {
        Ok(text) if body.contains("\"content\"") => Ok(format!("own: {text}")),
        _ => chats::slack(headers, body),
    };
    let Delivered { result, shown, left } = deliver(either, &[("url.shop", "SERVER"), ("format.shop", "discord")], &sets).await;
    assert_eq!((result, left, shown.len()), (Ok(()), 0, 2));
    let named = |text: &str| ["blog/db/", "shop/db/", "shop-eu/db/"].map(|id| text.contains(id));
    assert_eq!((named(&shown[0]), named(&shown[1])), ([true, false, true], [false, true, false]), "{shown:?}");
    assert!(shown[1].starts_with("own: "), "{shown:?}");

    for (broken, working, lost) in [("url.shop", "url", 1), ("url", "url.shop", 2)] {
        let Delivered { result, shown, left } =
            deliver(chats::slack, &[(working, "SERVER"), (broken, "no address")], &sets).await;
        assert!(result.as_ref().is_err_and(|why| why.contains(&format!("`{broken}`"))), "{result:?}");
        assert_eq!((shown.len(), left), (1, lost), "{broken}");
    }
}
