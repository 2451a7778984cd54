//! Backups with restic and an S3 server. The generated CronJobs run in the cluster, with their generated permissions.

pub(crate) mod bucket;
mod completeness;
mod faults;
mod folders;
mod guard;
pub(crate) mod jobs;
mod loss;
pub(crate) mod postgres;
mod released;

use jobs::{WITHIN, patiently};
