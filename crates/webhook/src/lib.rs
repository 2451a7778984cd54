//! Answers admission reviews, from bytes to bytes.
//!
//! | module | what |
//! |---|---|
//! | [`server`] | the HTTPS server, and the probe endpoints of every process |
//! | [`paths`] | the secret paths at which the API server calls the webhook |
//! | [`store`] | what the webhook knows about the cluster |
//! | [`configured`] | notices that the API server does not call the webhook any more |
//! | [`audit`] | the audit trail, one line per decision |
//! | `notices` | Events about the guardian's own installation |

pub mod audit;
pub mod configured;
mod denials;
mod notices;
pub mod paths;
pub mod server;
pub mod store;

use std::sync::Arc;
use std::time::{Duration, Instant};

use audit::Audit;
use denials::Denials;
use futures::future::BoxFuture;
use guardian_admission::{ClusterFacts, Decision, Reason, Review, Settings, Verb, Verdict};
use guardian_cluster::registered::{counters, histograms};
use guardian_objects::names;
use guardian_policy::Approval;
use hyper::StatusCode;
use hyper::body::Bytes;
use jiff::Timestamp;
use paths::{Kind, Paths, WebhookPath};
use prometheus::{HistogramVec, IntCounterVec, Registry};
use store::{POLICY_REVIEW_LIMIT, REQUIRED_REVIEW_LIMIT, REVIEW_LIMIT, Store};
use tokio::net::TcpListener;
use tokio::sync::Mutex;
use tokio::sync::Semaphore;
use tokio::time;
use tokio_util::sync::CancellationToken;

use crate::server::{Answer, Handler, is_abandoned};

/// The memory for the parsed objects of all [`LARGE`] reviews, in KiB. It suffices for the largest update.
const LARGE_TREES_KIB: usize = (2 * guardian_admission::MAX_TREE) >> 10;
/// The memory for the parsed objects of all other reviews, in KiB. They never wait for a large one. It suffices for 400 usual updates.
const SMALL_TREES_KIB: usize = 8 << 10;

/// Reviews whose objects take more memory are judged one at a time, because that makes up to four copies of a template: 80 MiB. With
/// 48 MiB of parsed objects, 4 MiB for each of three other threads and 56 MiB for the server, that is 196 MiB of the pod's 256 MiB. The rest
/// is for policies.
const LARGE: usize = 1 << 20;

/// The time between the limit of a review and the timeout of the API server.
const MARGIN: Duration = Duration::from_millis(500);

/// The handler for admission reviews.
pub struct Webhook {
    paths: Arc<Paths>,
    store: Arc<Store>,
    settings: Settings,
    /// Held while a [`LARGE`] review is handled.
    large: Mutex<()>,
    /// One permit for each KiB of parsed objects.
    large_trees: Semaphore,
    small_trees: Semaphore,
    denials: Denials,
    audit: Audit,
    clock: Box<dyn Fn() -> Timestamp + Send + Sync>,
    requests: IntCounterVec,
    seconds: HistogramVec,
}

/// One review that is being handled.
struct Call<'r> {
    kind: Kind,
    /// Whether the API server refuses the request without this answer. It sends the same request to an ordinary webhook, too.
    is_required: bool,
    review: &'r Review<'r>,
    /// Whether its objects take more than [`LARGE`].
    large: bool,
    now: Timestamp,
    /// When the API server's answers have to be there.
    deadline: time::Instant,
}

impl Webhook {
    /// Creates a webhook that is called at `paths` and decides with `store`. The audit trail, approvals and waits use the time of `clock`.
    ///
    /// # Errors
    /// If `registry` already contains metrics of these names.
    pub fn new(
        paths: Arc<Paths>,
        store: Arc<Store>,
        settings: Settings,
        audit: Audit,
        clock: impl Fn() -> Timestamp + Send + Sync + 'static,
        registry: &Registry,
    ) -> Result<Self, prometheus::Error> {
        let requests = counters(
            registry,
            "guardian_admission_requests_total",
            "Admission requests by decision and reason",
            &["decision", "reason"],
        )?;
        // From 0.1 ms, the time of a full rewrite, to 1 s. The API server waits for 2 s.
        let buckets = vec![0.0001, 0.0003, 0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1.0];
        let seconds = histograms(
            registry,
            ("guardian_admission_seconds", "decision"),
            "Time from the last byte of a request to its decision",
            buckets,
        )?;
        let (large, denials) = (Mutex::new(()), Denials::default());
        Ok(Self {
            paths,
            store,
            settings,
            large,
            large_trees: Semaphore::new(LARGE_TREES_KIB),
            small_trees: Semaphore::new(SMALL_TREES_KIB),
            denials,
            audit,
            clock: Box::new(clock),
            requests,
            seconds,
        })
    }

    /// Answers reviews until `shutdown`, as [`server::serve`] describes. The box has this crate compile the server, with its own level
    /// of optimisation.
    pub fn serve(
        self: Arc<Self>,
        listener: TcpListener,
        tls: Arc<rustls::ServerConfig>,
        metrics: server::Metrics,
        shutdown: CancellationToken,
    ) -> BoxFuture<'static, ()> {
        Box::pin(server::serve(listener, tls, self, server::Bounds::default(), metrics, shutdown))
    }

    /// The verdict keeps its question if that stays without an answer.
    async fn decide(&self, call: &Call<'_>) -> Verdict {
        let mut facts = Box::pin(self.store.facts_for(call.review, call.deadline)).await;
        let mut asked = Vec::new();
        if call.kind == Kind::Mutate
            && let Some(question) = guardian_admission::foresee(call.review, &facts)
        {
            facts = Box::pin(self.store.ask(&question, call.review, &facts, call.deadline)).await.unwrap_or(facts);
            asked.push(question);
        }
        let mut verdict = self.judge(call, &facts).await;
        while let Some(question) = verdict.question.clone().filter(|question| !asked.contains(question)) {
            let Some(better) = Box::pin(self.store.ask(&question, call.review, &facts, call.deadline)).await else { break };
            facts = better;
            verdict = self.judge(call, &facts).await;
            asked.push(question);
        }
        let is_uninformed = facts.is_api_overloaded || verdict.question.is_some() && time::Instant::now() >= call.deadline;
        if call.is_required && call.kind == Kind::Validate && is_uninformed && verdict.decision == Decision::Allowed {
            let message = "the guardian could not read in time whether this request would destroy data: try again".to_owned();
            return Verdict::deny(Reason::NotAnswered, 503, message);
        }
        verdict
    }

    async fn judge(&self, call: &Call<'_>, facts: &ClusterFacts) -> Verdict {
        let _turn = if call.large { Some(self.large.lock().await) } else { None };
        match call.kind {
            Kind::Mutate => guardian_admission::judge(call.review, facts, &self.settings),
            Kind::Validate => guardian_admission::validate(call.review, facts, call.now),
        }
    }

    /// Records what a verdict depends on, before it is returned.
    async fn keep(&self, call: &Call<'_>, mut verdict: Verdict) -> Verdict {
        if let Some(approval) = verdict.approval.take() {
            return Box::pin(self.approve(call, verdict, &approval)).await;
        }
        if let Some(scale_in) = verdict.scale_in.take().filter(|_| !call.review.dry_run) {
            let recorded = Box::pin(self.store.record_scale_in(&scale_in, call.now, call.deadline)).await;
            return if recorded { verdict } else { verdict.scaled_in_at_once(scale_in) };
        }
        let Some(wait) = verdict.wait.take().filter(|_| !call.review.dry_run) else { return verdict };
        match Box::pin(self.store.begin(&wait, call.now, call.deadline)).await {
            Some(true) => verdict.changes.push(wait.change),
            Some(false) => {}
            None => return guardian_admission::unrecorded(verdict),
        }
        verdict
    }

    /// Records an approval before the policy is stored. If it is not stored in the end, the approval does no harm.
    async fn approve(&self, call: &Call<'_>, verdict: Verdict, approval: &Approval) -> Verdict {
        let Err(error) = self.store.record(approval, call.now, call.deadline).await else {
            return self.warn_of_missing_binding(call, verdict).await;
        };
        let message = format!("the approval of policy {} could not be recorded, so it is not stored: {error}", approval.policy);
        let denied = Verdict::deny(Reason::NotRecorded, 503, message);
        Verdict { policy: verdict.policy, edits: verdict.edits, ..denied }
    }

    /// Without its RoleBinding, the controller cannot even create an Event that says so.
    async fn warn_of_missing_binding(&self, call: &Call<'_>, mut verdict: Verdict) -> Verdict {
        let namespace = &call.review.namespace;
        if self.store.lacks_binding(namespace, call.deadline).await {
            verdict.warnings.push(format!(
                "no hook runs, and new pods may wait, until the controller has its RoleBinding in this namespace. Run \
                 `guardian enable {namespace}`, or apply the RoleBinding of the manual"
            ));
        }
        verdict
    }

    fn record(&self, review: &Review<'_>, verdict: &Verdict, now: Timestamp, started: Instant, is_late: bool) {
        // The controller tests the webhook every minute. That would bury the requests of people in the audit trail.
        if review.dry_run && names::is_controller(&review.user) && review.name.starts_with(names::PROBE_PREFIX) {
            return;
        }
        let took = started.elapsed();
        let decision = audit::decision(&verdict.decision);
        self.requests.with_label_values(&[decision, &format!("{:?}", verdict.reason)]).inc();
        self.seconds.with_label_values(&[decision]).observe(took.as_secs_f64());
        self.audit.record(review, verdict, now, took, is_late);
    }
}

/// Records a review that is dropped without an answer, because the API server has given up and closed the connection.
struct Pending<'a> {
    webhook: &'a Webhook,
    call: &'a Call<'a>,
    started: Instant,
    is_answered: bool,
}

impl Drop for Pending<'_> {
    fn drop(&mut self) {
        if !self.is_answered {
            self.webhook.record(self.call.review, &Verdict::untouched(Reason::TooLate), self.call.now, self.started, true);
        }
    }
}

impl Handler for Webhook {
    type Route = WebhookPath;

    async fn route(&self, path: &str) -> Option<WebhookPath> {
        self.paths.find(path).await
    }

    async fn handle(&self, called: WebhookPath, body: Bytes) -> Answer {
        let started = Instant::now();
        // With an empty store, it would look as if there were no policies. An error makes the API server treat the webhook as
        // unavailable, which is correct.
        if let Err(why) = self.store.ready() {
            return Answer::error(StatusCode::SERVICE_UNAVAILABLE, &why);
        }
        let Ok(body) = std::str::from_utf8(&body) else {
            return Answer::error(StatusCode::BAD_REQUEST, "the body is not UTF-8");
        };
        let review = match Review::parse(body) {
            Ok(review) => review,
            Err(error) => return Answer::error(StatusCode::BAD_REQUEST, &error.to_string()),
        };
        if !called.is_for(&review) {
            return Answer::error(StatusCode::BAD_REQUEST, "this path is for reviews of other resources");
        }
        let is_policy_change = review.resource.plural == "configmaps" && review.verb != Verb::Delete;
        let limit = if is_policy_change {
            POLICY_REVIEW_LIMIT
        } else if called.is_required {
            REQUIRED_REVIEW_LIMIT
        } else {
            REVIEW_LIMIT
        };
        let call = Call {
            kind: called.kind,
            is_required: called.is_required,
            review: &review,
            large: review.tree_size() > LARGE,
            now: (self.clock)(),
            deadline: time::Instant::now() + limit,
        };
        let mut pending = Pending { webhook: self, call: &call, started, is_answered: false };
        let trees = if call.large { &self.large_trees } else { &self.small_trees };
        let _memory = trees.acquire_many(u32::try_from(review.tree_size() >> 10).unwrap_or(u32::MAX)).await;
        let verdict = self.decide(&call).await;
        // The API server has gone on without this verdict, so nothing may be stored for it.
        let verdict =
            if is_abandoned() { verdict } else { self.denials.or_last(&review, self.keep(&call, verdict).await, call.deadline) };
        pending.is_answered = true;
        // The call of the ordinary webhook has recorded the request. This one adds something only if that has lacked the time.
        let adds_to_record =
            !verdict.patch.is_empty() || verdict.reason == Reason::NotAnswered || started.elapsed() >= REVIEW_LIMIT;
        if !call.is_required || adds_to_record {
            self.record(&review, &verdict, call.now, started, is_abandoned() || started.elapsed() >= limit + MARGIN);
        }
        Answer::ok(verdict.to_response(&review.uid))
    }
}
