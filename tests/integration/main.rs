//! Tests of the `guardian` binary, and of the documentation and manifests that belong to it. All in one program, because each program would be
//! linked with everything that the binary needs. Only the tests with a browser are separate, because they need Chromium.

mod audit;
mod charts;
mod command;
mod connection;
mod docs;
mod drill;
#[cfg(test)]
mod exchange;
mod explain;
mod hardened;
mod harms;
mod http;
mod imports;
mod inject;
mod lint;
mod manifests;
mod monitoring;
mod new;
mod online;
mod plugin;
mod readme;
mod reference;
mod released;
mod scan;
mod scene;
mod simulate;
mod stages;
