//! Tests that run the runner as a process. They are one program, so that they are linked once.

mod agent;
mod claims;
mod collect;
mod daemons;
mod holding;
mod installation;
mod joined;
mod memory;
mod monitor;
mod outcomes;
mod pod;
mod protocol;
mod put;
mod requests;
mod size;
mod starting;
mod stopping;
mod strays;
mod streaming;
