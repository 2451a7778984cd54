//! Jobs and CronJobs.

use crate::{PodSpec, Texts};

models! {
    /// A Job.
    Job like batch::Job {}

    /// A CronJob.
    CronJob like batch::CronJob {
        schedule: &str = "/spec/schedule";
        time_zone: Option<&str> = "/spec/timeZone";
        is_suspended: bool = "/spec/suspend";
        pod_labels: Texts = "/spec/jobTemplate/spec/template/metadata/labels";
        pod_spec, pod_spec_mut: &PodSpec = "/spec/jobTemplate/spec/template/spec";
    }
}

kind!(Job like batch::Job);
kind!(CronJob like batch::CronJob);
