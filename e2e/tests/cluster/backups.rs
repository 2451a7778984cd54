//! Backups with restic and an S3 server. The generated CronJobs run in the cluster, with their generated permissions.

mod bucket;
mod faults;
mod guard;
mod jobs;
mod loss;
mod postgres;

use jobs::{WITHIN, patiently};
