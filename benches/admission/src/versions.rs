//! The CPU time that two builds of the webhook spend on the same change of a StatefulSet.
//!
//! An API server calls the webhook twice for a change: first to rewrite the object, and then to validate the result. The second call also
//! finds the edits for the audit trail.

use std::path::{Path, PathBuf};

use guardian_bench_core::{Case, case, names};
use hyper::body::Bytes;

use crate::cluster::Cluster;
use crate::load::{self, Call};
use crate::report::Spread;
use crate::server::{Kind, Server};
use crate::verify::{self, Expected};
use crate::{Bench, BenchError, result, usual};

/// Two builds of the webhook, in turns
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The guardian's binary, of a release build
    #[arg(long, value_name = "FILE")]
    guardian: PathBuf,
    /// The binary of the version to compare it with
    #[arg(long, value_name = "FILE")]
    before: PathBuf,
    /// Rounds: each measures both builds
    #[arg(long, default_value_t = 5)]
    rounds: usize,
    /// Only the reviews whose name contains this text
    #[arg(long, default_value = "")]
    case: String,
}

/// CPU seconds for one change.
struct Cost {
    rewrite: f64,
    validation: f64,
}

impl Cost {
    fn total(&self) -> f64 {
        self.rewrite + self.validation
    }
}

struct Round {
    now: Cost,
    before: Cost,
}

pub(crate) async fn run(args: &Args) -> Result<(), BenchError> {
    let directory = tempfile::tempdir()?;
    let cluster = Cluster::start()?;
    let mut bench = Bench::new(directory.path(), &cluster, &args.guardian)?;
    for case in names().filter(|name| name.contains(&args.case)).filter_map(case) {
        let mut rounds = Vec::new();
        for _ in 0..args.rounds {
            let now = cost(&mut bench, &args.guardian, &case).await?;
            let before = cost(&mut bench, &args.before, &case).await?;
            rounds.push(Round { now, before });
        }
        result(&line(case.name, &rounds));
    }
    Ok(())
}

async fn cost(bench: &mut Bench, guardian: &Path, case: &Case) -> Result<Cost, BenchError> {
    guardian.clone_into(&mut bench.setup.guardian);
    let mut server = Server::start(Kind::Ours, &bench.setup)?;
    let (_connection, answer) = bench.first(Kind::Ours, &mut server, case).await?;
    let rewritten = verify::rewrite(&case.review, &answer)?;
    let rewrite = Call { expected: Expected::Exactly(answer), ..bench.call(Kind::Ours, &server, case, 1) };
    let validation = Call {
        path: "/validate?timeout=2s".to_owned(),
        body: Bytes::from(rewritten.to_string()),
        expected: Expected::Allowed,
        ..rewrite.clone()
    };
    // A mean needs fewer requests than a 99th percentile.
    let requests = usual(case) / 8;
    let rewrite = cpu_of_one(&server, &rewrite, requests).await?;
    let validation = cpu_of_one(&server, &validation, requests).await?;
    Ok(Cost { rewrite, validation })
}

async fn cpu_of_one(server: &Server, call: &Call, requests: usize) -> Result<f64, BenchError> {
    let (connections, _) = call.warm(1, requests / 10).await?;
    let before = server.cpu()?;
    let (_open, load) = load::drive(connections, requests).await?;
    if load.refused > 0 {
        return Err(BenchError::Refused);
    }
    Ok((server.cpu()? - before) / requests as f64)
}

/// The microseconds of the present build, and its ratios to the earlier one.
fn line(case: &str, rounds: &[Round]) -> String {
    let micros = Spread::of(rounds.iter().map(|round| round.now.total() * 1e6));
    let ratio = |of: fn(&Cost) -> f64| Spread::of(rounds.iter().map(|round| of(&round.now) / of(&round.before))).text();
    format!(
        "versions/{case} cpu_us={} ratio={} ratio_rewrite={} ratio_validation={}",
        micros.text(),
        ratio(Cost::total),
        ratio(|cost| cost.rewrite),
        ratio(|cost| cost.validation),
    )
}
