//! The commands of `guardian-hook`.
//!
//! | command | what it does |
//! |---|---|
//! | `install [--private]` | copies this runner and the hooks of `GUARDIAN_SPEC` to `/guardian` (init container `guardian-init`); with `--private`, other users get no access to the directory |
//! | `init [--wait DURATION]`, `init --if-empty DURATION` | runs the `init` hook of this pod, after waiting for what the controller knows (init container `guardian-init-hook`) |
//! | `stop` | waits for what the controller knows, runs the `preStop` hook, then the user's own handler (`lifecycle.preStop`) |
//! | `joined --within DURATION [-- COMMAND...]` | waits until `join` or `rejoin` has run since the container started, but at most this long after its start, then becomes the command (`startupProbe`) |
//! | `run` | reads one request from standard input, runs it once, and prints its outcome; if the request says so, the output first, line by line |
//! | `hold` | the same for a command that holds something, until there is more input or the client is gone |
//! | `collect` | reads probes from standard input, runs them, and prints one line per answer, then the container's resource usage; also reads what the pod's own hooks wait for |
//! | `put NAME` | writes the content of `GUARDIAN_CONTENT` to one of the guardian's files: `members.json`, `agent.json` |
//! | `agent` | runs the probes in `/guardian/agent.json` regularly, and serves the results on port 9188 (sidecar `guardian-agent`) |
//! | `version` | prints the versions of this runner and of its protocol |
//!
//! `GUARDIAN_DIR` replaces the directory `/guardian`.
//!
//! | files | what |
//! |---|---|
//! | `install`, `init`, `stop`, `joined`, `run`, `collect`, `put`, `agent` | the commands; `run` is also `hold` |
//! | `request`, `stdio`, `stream`, `receipts`, `tail` | reading requests, writing answers, output that is sent while a hook runs, how much of it may be in transit, and what is kept of it |
//! | `folder`, `files`, `claim`, `facts` | the files in `/guardian`, how they are written, the marks of runs, and what only the controller knows |
//! | `spawn`, `supervise`, `free_memory`, `daemons` | starting a program, waiting for its end, ending it before it takes all memory, and what it leaves behind |
//! | `monitor` | the process that stays between the requests of `collect`, and answers probes in place of their programs |
//! | `shell` | the shell that is copied into pods whose image has none |
//! | `process`, `proc`, `fork`, `signals`, `exit` | parent and children, any process, child processes of the runner itself, signals, and its exit status |
//! | `cgroup`, `disk`, `container_start` | what the container uses, and when it was started |
//! | `clock`, `environment` | times, and variables |

mod agent;
mod cgroup;
mod claim;
mod clock;
mod collect;
mod container_start;
mod daemons;
mod disk;
mod environment;
mod exit;
mod facts;
mod files;
mod folder;
mod fork;
mod free_memory;
mod init;
mod install;
mod joined;
mod monitor;
mod proc;
mod process;
mod put;
mod receipts;
mod request;
mod run;
mod shell;
mod signals;
mod spawn;
mod stdio;
mod stop;
mod stream;
mod supervise;
mod tail;

use alloc::format;
use alloc::vec::Vec;

use self::init::Waits;
use crate::protocol::{GATE, IF_EMPTY, NO_SUCH_COMMAND, PROTOCOL};
use exit::FAULT;
use folder::RunnerFolder;

pub use environment::Environment;
pub use stdio::complain;

/// Short, because the size of the runner is limited. What each command does is said above.
const HELP: &str = "\
guardian-hook: runs the hooks of stateful-guardian inside a pod
commands: install, init [--wait|--if-empty DURATION], stop, joined --within DURATION,
  run, hold, collect, put NAME, agent, version
";

/// Runs the command in the arguments and returns the exit status of the process. The first argument is the name of the program.
pub fn main(args: &[Vec<u8>], env: &Environment) -> u8 {
    stdio::open_missing_streams();
    let folder = RunnerFolder::of(env);
    let command = args.get(1).map_or(&b""[..], Vec::as_slice);
    match (command, args.get(2..).unwrap_or_default()) {
        (b"joined", [flag, within]) if flag == b"--within" => return joined::joined(&folder, env, within, &[]),
        (b"joined", [flag, within, then, up @ ..]) if flag == b"--within" && then == b"--" && !up.is_empty() => {
            return joined::joined(&folder, env, within, up);
        }
        (b"joined", _) => {
            complain("joined takes --within DURATION, see guardian-hook --help");
            return FAULT;
        }
        (b"init", [flag, wait]) if flag == b"--wait" => return init::init(&folder, env, wait, Waits::First),
        (b"init", [flag, wait, gate]) if flag == b"--wait" && gate == GATE.as_bytes() => {
            return init::init(&folder, env, wait, Waits::First);
        }
        (b"init", [flag, wait]) if flag == IF_EMPTY.as_bytes() => return init::init(&folder, env, wait, Waits::IfEmpty),
        (b"install", [flag]) if flag == b"--private" => return install::install(&folder, env, false),
        (b"put", [name]) => return put::put(&folder, env, name),
        (b"put", _) => {
            complain("put takes the name of one file, see guardian-hook --help");
            return FAULT;
        }
        (_, []) => {}
        _ => {
            complain("this command takes no arguments, see guardian-hook --help");
            return FAULT;
        }
    }
    match command {
        b"install" => install::install(&folder, env, true),
        b"init" => init::init(&folder, env, b"", Waits::First),
        b"stop" => stop::stop(&folder, env),
        b"run" => run::run(&folder, env, false),
        b"hold" => run::run(&folder, env, true),
        b"collect" => collect::collect(&folder, env),
        b"agent" => agent::agent(&folder, env),
        b"version" | b"--version" => print(&format!("guardian-hook {} protocol {PROTOCOL}\n", env!("CARGO_PKG_VERSION"))),
        b"help" | b"--help" | b"-h" => print(HELP),
        _ => {
            complain(&format!("{NO_SUCH_COMMAND}, see guardian-hook --help"));
            FAULT
        }
    }
}

fn print(text: &str) -> u8 {
    stdio::print(text.as_bytes());
    0
}
