//! `collect`: runs probes one after the other and prints one answer per line. Nothing is claimed or recorded, because probes change nothing. Also
//! receives what the pod's own hooks wait for, so that it can arrive over a connection that is already open.

use alloc::format;

use rustix::process::getpid;

use super::claim;
use super::container_start::ContainerStart;
use super::daemons::{AtRunnerEnd, outlive};
use super::environment::{self, Environment};
use super::files::nanos;
use super::folder::{CLOSED, RunnerFolder, START, STOP};
use super::free_memory::FreeMemory;
use super::monitor::Monitoring;
use super::request::receive;
use super::run::{execute, start_or_attach};
use super::signals::catch_signals;
use super::stdio::{self, line};
use super::supervise::{Ended, Output, caller_is_gone};
use super::{cgroup, disk, facts};
use crate::protocol::{Collect, Collected, MAX_COMPLAINT, MAX_PROBE_MEMORY, Probe, Refusal, RunResult, Sample};

/// Answers requests on standard output until no more come or the client is gone. The exit status is 0 whenever there was an answer.
pub(super) fn collect(folder: &RunnerFolder, env: &Environment) -> u8 {
    // If the reader of the answer is gone, the runner must not be killed by a signal and leave a process behind.
    catch_signals();
    outlive(AtRunnerEnd::Stop, || answer_all(folder, env))
}

fn answer_all(folder: &RunnerFolder, env: &Environment) -> u8 {
    let mut monitoring = Monitoring::default();
    loop {
        match requested(folder, env) {
            Err(why) => {
                stdio::print(&line(&Collected::Refused { why }));
                return 0;
            }
            Ok(Collect { run: Some(run), .. }) => {
                drop(monitoring);
                return start_or_attach(folder, env, &run, false);
            }
            Ok(request) if answer(folder, env, &request, &mut monitoring) && monitoring.await_request(request.wait_ms) => {}
            Ok(_) => return 0,
        }
    }
}

fn requested(folder: &RunnerFolder, env: &Environment) -> Result<Collect, Refusal> {
    let mut request: Collect = receive(folder)?;
    if let Some(message) = request.fault() {
        return Err(Refusal::BadRequest { message });
    }
    let start = if request.start.as_ref().is_some_and(|facts| facts.is_closed) { CLOSED } else { START };
    for (path, facts) in [(folder.file(start), request.start.take()), (folder.file(STOP), request.stop.take())] {
        if let Some(facts) = facts {
            let life = ContainerStart::of(env).map(|life| life.id);
            if let Some(run_id) = &facts.after
                && claim::note(folder, run_id).is_none_or(|note| note.life != life)
            {
                return Err(Refusal::Restarted);
            }
            facts::store(&path, life, facts)?;
        }
    }
    Ok(request)
}

/// Answers a request, and returns whether the client is still there.
fn answer(folder: &RunnerFolder, env: &Environment, request: &Collect, monitoring: &mut Monitoring) -> bool {
    monitoring.before(env, request);
    for probe in &request.probes {
        let sample = monitoring.answer(probe, |probe, tick| ask(folder, env, probe, MAX_PROBE_MEMORY, tick));
        if caller_is_gone() {
            return false;
        }
        stdio::print(&line(&Collected::Probe(sample)));
    }
    for volume in request.volumes.iter().filter_map(|path| disk::measure(path)) {
        stdio::print(&line(&Collected::Volume(volume)));
    }
    let usage = disk::usage(request.disk.as_deref(), cgroup::usage(env));
    stdio::print(&line(&Collected::Usage(usage)));
    monitoring.after(folder, env, request);
    true
}

/// Runs a probe. Each of its processes may allocate at most `memory` bytes.
pub(super) fn ask(folder: &RunnerFolder, env: &Environment, probe: &Probe, memory: u64, meanwhile: &dyn Fn()) -> Sample {
    if let Some(message) = FreeMemory::of(env).as_ref().and_then(FreeMemory::is_missing) {
        return sample(probe, Ended::unstarted(RunResult::NotStarted { message }));
    }
    let mut env = env.clone();
    environment::set(&mut env, &probe.env);
    let script = folder.run_script(&format!("probe-{}-{}", getpid().as_raw_pid(), nanos()));
    let output = Output::Asked { stdout: probe.max_output, stderr: MAX_COMPLAINT };
    let ended = execute(&script, &env, &probe.program, Some(memory), probe.timeout_ms, output, meanwhile);
    sample(probe, ended)
}

fn sample(probe: &Probe, ended: Ended) -> Sample {
    let Ended { result, duration_ms, stdout, stderr, .. } = ended;
    Sample { name: probe.name.clone(), result, duration_ms, stdout, stderr, age_ms: None }
}
