//! Runs the rounds, the test messages and the heartbeat.

use std::path::PathBuf;
use std::time::Duration;

use futures::StreamExt as _;
use guardian_cluster::clock::Clock;
use guardian_cluster::mutex::Mutex;
use guardian_status::Observation;
use guardian_status::notification::{Format, Health, Observed, Outbox, Reach, Report, WebhookState};
use prometheus::{IntGauge, Registry};
use tokio::time::{Instant, sleep, timeout};

use super::delivery::Delivery;
use super::leadership::{LOOK_EVERY, Leadership, Standing};
use super::publisher::Publisher;
use super::receiver::{HEARTBEAT_URL, Receiver};
use super::store::Store;
use super::webhook;
use crate::plumbing::cluster::Cluster;
use crate::plumbing::failure::Failure;
use crate::plumbing::now;
use crate::watched::{Reader, Scope, Summaries, Watched};

/// The pause after a round, in which the changes of one incident come together.
const SHORTEST_PAUSE: Duration = Duration::from_secs(2);
/// Without a change, problems still become due with time.
const LONGEST_PAUSE: Duration = Duration::from_secs(15);
const RETRY_AFTER: Duration = Duration::from_secs(30);
/// Slack and Google Chat take one message a second.
const BETWEEN_MESSAGES: Duration = Duration::from_secs(1);
const HEARTBEAT_EVERY: Duration = Duration::from_secs(60);
/// The heartbeat stops if no round has read and delivered everything for this long.
const HEALTHY_FOR: Duration = Duration::from_mins(2);
/// Teams may turn a workflow off after 90 days without a message.
const SIGN_OF_LIFE_EVERY: Duration = Duration::from_hours(30 * 24);

struct Notifier {
    cluster: Cluster,
    leadership: Leadership,
    receiver: Receiver,
    /// When a round has last read all problems, and delivered what was due.
    last_good_round: Mutex<Option<Instant>>,
    failing: IntGauge,
}

/// What a leader remembers between its rounds.
struct Term<'r> {
    /// The result of the last test of the webhook.
    reach: &'r Mutex<Reach>,
    outbox: Outbox,
    health: Health,
    stored_outbox: Outbox,
    stored_health: Health,
    retry_at: Instant,
}

/// Registers the metric that says whether the delivery keeps failing.
pub(crate) fn failing_metric(registry: &Registry) -> prometheus::Result<IntGauge> {
    let gauge =
        IntGauge::new("guardian_notifications_failing", "Whether notifications have not been delivered for two minutes.")?;
    registry.register(Box::new(gauge.clone()))?;
    Ok(gauge)
}

/// Runs for ever. `secret` is the folder in which the Secret is mounted.
///
/// Until the Secret exists, only kubectl shows the problems. If it is deleted later, the delivery is reported as failing.
pub(crate) async fn run(cluster: Cluster, identity: String, secret: PathBuf, failing: IntGauge) {
    let notifier = Notifier {
        cluster,
        leadership: Leadership::new(identity),
        receiver: Receiver::new(secret),
        last_good_round: Mutex::default(),
        failing,
    };
    tokio::join!(
        notifier.leadership.follow(&notifier.cluster),
        notifier.take_turns(),
        notifier.answer_tests(),
        notifier.beat(),
        notifier.keep_workflow_on()
    );
}

impl Notifier {
    async fn beat(&self) {
        loop {
            self.leadership.until(Standing::Leads).await;
            let is_healthy =
                self.has_only_heartbeat() || self.last_good_round.lock().is_some_and(|at| at.elapsed() < HEALTHY_FOR);
            if !is_healthy || !self.receiver.has(HEARTBEAT_URL) {
                sleep(LOOK_EVERY).await;
                continue;
            }
            if let Err(refusal) = self.receiver.beat().await {
                tracing::warn!(why = refusal.why, "the heartbeat was not delivered");
            }
            sleep(HEARTBEAT_EVERY).await;
        }
    }

    /// The moments follow from the clock, so a new leader needs no record of the last one.
    async fn keep_workflow_on(&self) {
        loop {
            let period = SIGN_OF_LIFE_EVERY.as_secs();
            sleep(Duration::from_secs(period - now().as_second().unsigned_abs() % period)).await;
            let leads = timeout(LOOK_EVERY, self.leadership.until(Standing::Leads)).await.is_ok();
            for receiver in self.receiver.all().iter().filter(|_| leads) {
                let style = receiver.style().unwrap_or_default();
                if style.format == Format::Teams
                    && let Err(refusal) = receiver.post(style.format, &style.sign_of_life()).await
                {
                    tracing::warn!(why = refusal.why, "the monthly message was not delivered");
                }
            }
        }
    }

    async fn answer_tests(&self) {
        while !self.receiver.is_mounted() {
            sleep(LOOK_EVERY).await;
        }
        loop {
            self.leadership.until(Standing::Leads).await;
            if let Err(error) = self.answer_test().await {
                tracing::warn!(why = error.to_string(), "it is unknown whether a test message is requested");
            }
            sleep(LOOK_EVERY).await;
        }
    }

    async fn answer_test(&self) -> Result<(), Failure> {
        let store = Store::open(&self.cluster).await?;
        let Some(request) = store.test_request() else { return Ok(()) };
        store.answer_test(request, self.test().await).await
    }

    async fn test(&self) -> Result<(), String> {
        for receiver in self.receiver.all() {
            let style = receiver.style()?;
            receiver.post(style.format, &style.test()).await.map_err(|refusal| refusal.why)?;
        }
        if self.receiver.has(HEARTBEAT_URL) { self.receiver.beat().await.map_err(|refusal| refusal.why) } else { Ok(()) }
    }

    fn has_only_heartbeat(&self) -> bool {
        self.receiver.all().is_empty()
    }

    async fn take_turns(&self) {
        loop {
            self.leadership.until(Standing::Leads).await;
            tokio::select! {
                () = self.lead() => {}
                () = self.leadership.until(Standing::StandsBy) => {}
            }
            *self.last_good_round.lock() = None;
            self.failing.set(0);
            sleep(LOOK_EVERY).await;
        }
    }

    fn posts_messages(&self) -> bool {
        self.receiver.is_mounted() && !self.has_only_heartbeat()
    }

    /// Watches the cluster and reports its problems, for ever.
    async fn lead(&self) {
        let reach = Mutex::default();
        let (watched, changes) = Watched::start(
            &self.cluster.client,
            &Scope::Enabled,
            &self.cluster.installation,
            Reader::Controller,
            Clock::system(),
        );
        let rounds = async {
            let mut summaries = Summaries::default();
            let mut publisher = Publisher::new(&self.cluster, &self.leadership.identity);
            let mut term = None;
            loop {
                let changed = watched.changed.notified();
                self.leadership.until(Standing::Leads).await;
                if term.is_none() && self.posts_messages() {
                    let begun = self.begin_term(&reach).await;
                    term = begun.inspect_err(|error| tracing::warn!(why = error.to_string(), "notifications are delayed")).ok();
                }
                // What has been listed once is reported also while a watch fails. Without a list, everything would seem to be deleted.
                let listed = watched.has_listed_all().then(|| {
                    summaries.update(&Scope::Enabled, &watched, now());
                    &summaries
                });
                if let Some(term) = &mut term {
                    self.round(term, &watched, listed).await;
                }
                if let Some(summaries) = listed {
                    publisher.publish(summaries.sets(), now()).await;
                }
                let _ = tokio::join!(timeout(LONGEST_PAUSE, changed), sleep(SHORTEST_PAUSE));
            }
        };
        let tests_of_webhook = async {
            while !self.posts_messages() {
                sleep(LOOK_EVERY).await;
            }
            webhook::test(&self.cluster, &watched, &reach).await;
        };
        tokio::join!(changes.for_each(async |()| watched.changed.notify_one()), rounds, tests_of_webhook);
    }

    /// Continues with the outbox of the last leader.
    async fn begin_term<'r>(&self, reach: &'r Mutex<Reach>) -> Result<Term<'r>, Failure> {
        let store = Store::open(&self.cluster).await?;
        Ok(Term {
            reach,
            outbox: store.outbox(),
            health: store.health().filter(|health| health.is_current(now())).unwrap_or_default(),
            stored_outbox: store.outbox(),
            stored_health: store.health().unwrap_or_default(),
            retry_at: Instant::now(),
        })
    }

    async fn round(&self, term: &mut Term<'_>, watched: &Watched, listed: Option<&Summaries>) {
        if !watched.is_settled() {
            return;
        }
        let posted = match listed {
            Some(summaries) => self.post_what_is_due(term, summaries).await,
            None => None,
        };
        let result = watched.failures(now()).into_iter().next().map(Err).or(posted);
        match &result {
            Some(Ok(())) => *self.last_good_round.lock() = Some(Instant::now()),
            Some(Err(why)) => tracing::warn!(why, "notifications are delayed"),
            None => {}
        }
        result.into_iter().for_each(|result| term.health.note_round(result, now()));
        self.failing.set(term.health.keeps_failing(now()).into());
        if let Err(error) = self.save(term).await {
            tracing::warn!(why = error.to_string(), "the outbox was not stored, so a new leader would repeat messages");
        }
    }

    /// The result is `None` during the pause after a failed delivery.
    async fn post_what_is_due(&self, term: &mut Term<'_>, summaries: &Summaries) -> Option<Result<(), String>> {
        let reports = self.due_reports(term, summaries);
        if reports.is_empty() || self.has_only_heartbeat() {
            return Some(Ok(()));
        }
        if Instant::now() < term.retry_at {
            return None;
        }
        let delivery =
            Delivery { receiver: &self.receiver, pause: BETWEEN_MESSAGES, keeps_failing: term.health.keeps_failing(now()) };
        let result = delivery.post_to_all(&reports, |report| term.outbox.posted(report, now())).await;
        if result.is_err() {
            term.retry_at = Instant::now() + RETRY_AFTER;
        }
        Some(result)
    }

    fn due_reports(&self, term: &mut Term<'_>, summaries: &Summaries) -> Vec<Report> {
        let now = now();
        let sets: Vec<Observation<'_>> = summaries.sets().filter_map(|set| set.observe(now)).collect();
        let reach = *term.reach.lock();
        term.health.note_webhook(reach, now);
        let webhook = WebhookState::new(&self.cluster.installation, reach);
        let all: Vec<&dyn Observed> = sets.iter().map(|set| set as &dyn Observed).chain([&webhook as &dyn Observed]).collect();
        term.outbox.update_apart(&all, &self.receiver.namespaces(), now)
    }

    async fn save(&self, term: &mut Term<'_>) -> Result<(), Failure> {
        if term.outbox != term.stored_outbox || term.health.differs_from(&term.stored_health, now()) {
            term.health.at = now();
            Store::save(&self.cluster, &term.outbox, &term.health).await?;
            term.stored_outbox.clone_from(&term.outbox);
            term.stored_health.clone_from(&term.health);
        }
        Ok(())
    }
}
