//! What the guardian does in a real cluster. Each test has its own namespace, and all of them can run at the same time.

#![expect(clippy::indexing_slicing, reason = "a `Value` has null where there is nothing")]

mod admission;
mod agents;
mod approval;
mod backups;
mod chart;
mod charts;
mod cli;
mod clients;
mod data;
mod drills;
mod engines;
mod evictions;
mod fences;
mod first_steps;
mod groups;
mod guards;
mod hand_overs;
mod lives;
mod members;
mod metrics;
mod namespaces;
mod offline;
mod pages;
mod point_in_time;
mod policies;
mod prometheus;
mod readiness;
mod rejoin;
mod restarts;
mod rules;
mod run;
mod scale_ins;
mod security;
mod shutdowns;
mod snapshots;
mod stops;
mod task_pages;
mod templates;
mod traffic;
mod tutorial;
mod updates;
mod violations;
mod volumes;
mod words;
