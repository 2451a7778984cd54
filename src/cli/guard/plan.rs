//! Prints what `guardian guard` is going to do.

use guardian_policy::Policy;
use guardian_policy::finding::NEEDS_REPLICA;
use guardian_recognition::recognise;

use super::protection;
use crate::ops::guard::{self, Backups, Member, Plan};

pub(super) fn show(Plan { named, members, backups, is_enabled }: &Plan, advice_for_git: Option<&str>, restarts: bool) {
    anstream::println!("\nThe plan:");
    if !is_enabled {
        anstream::println!("  - Enable the namespace {}.", named.namespace);
    }
    if let Some(advice) = advice_for_git {
        anstream::println!("    {advice}.");
    }
    for member in members.iter().filter(|member| member.manifest.is_some()) {
        show_new_policy(&member.policy);
    }
    for member in members.iter().filter(|member| guard::is_needed(&member.set)) {
        protection::show(member);
        if restarts {
            protection::show_template(member, "With the restart");
            show_restart(member);
        } else {
            show_in_place(member);
        }
    }
    members.iter().filter(|member| member.relies_on_readiness()).for_each(warn_of_readiness);
    if let Some(obstacle) = recognise(&named.object, &[]).ok().and_then(|found| found.backup_obstacle()) {
        say!("Warning: {obstacle}");
    }
    for (member, plan) in members.iter().filter_map(|member| Some((member, member.policy.backup.as_ref()?))) {
        let name = member.set.name();
        anstream::println!(
            "  - Back up {name} into the repository {}. The first backup and its proof start by themselves.",
            plan.repository
        );
    }
    if let Some(backups) = backups {
        show_backups(backups);
    }
}

pub(super) fn show_only_backups(backups: &Backups) {
    anstream::println!("The plan:");
    show_backups(backups);
}

fn show_new_policy(policy: &Policy) {
    let from = policy.engine().map_or_else(|| "without scripts".to_owned(), |engine| format!("from {}", engine.name));
    anstream::println!("  - Store the policy {}, {from}.", policy.name);
    if let Some(image) = &policy.inject.shell {
        anstream::println!("    Its pods get missing programs from {image}, which their nodes must be able to pull (--shell).");
    }
}

fn show_in_place(member: &Member) {
    let name = member.set.name();
    anstream::println!("  - Copy the guardian's runner into the running pods of {name}. No pod restarts.");
    protection::show_template(member, "With your next change of the template, or with --restart");
    if member.lacks_quota_for_trial {
        anstream::println!(
            "    It is not checked whether the nodes can run the guardian's image then: a quota leaves no room for a pod."
        );
    } else {
        anstream::println!("    The pods then need the guardian's image. A small pod tests now that their nodes can run it.");
    }
    if let Some(loss) = &member.outlook.loss {
        say!("Warning: {loss}");
    }
    if let Some(outage) = &member.outlook.outage {
        say!("Warning: {outage}");
    }
}

fn show_restart(member: &Member) {
    let waits_for = if member.policy.has_hook_for_first_start() { "has caught up" } else { "is ready" };
    let name = member.set.name();
    if member.lacks_quota_for_trial {
        anstream::println!(
            "  - A quota leaves no room for the pod that tries the images of {name}, so the restart needs --accept-outage."
        );
        anstream::println!("    If a restarted pod cannot run the guardian's image, the change is taken back.");
    } else {
        anstream::println!("  - Try the images of {name} and that of the guardian on its nodes, with a small pod.");
    }
    match member.left.as_slice() {
        [] => anstream::println!("  - Finish the restart of {name}, which has no pod left to restart."),
        [pod] => anstream::println!("  - Restart the pod {pod}."),
        pods => {
            anstream::println!("  - Restart {} pods of {name}, each only after the one before it {waits_for}.", pods.len());
        }
    }
    if let Some(loss) = &member.outlook.loss {
        anstream::println!("    You have accepted that {loss}");
    }
    let or_elected = if guardian_recognition::may_move_primary(&member.policy, &member.set.object) {
        ", or until another pod is elected"
    } else {
        ""
    };
    for primary in member.primaries_left() {
        let took = member.last_starts.get(primary).map(|took| format!(" Its last start took {} s.", took.as_secs()));
        anstream::println!("    Writes pause while the primary {primary} restarts{or_elected}.{}", took.unwrap_or_default());
    }
    if let Some(pause) = member.checks.iter().find(|check| check.rule.name == NEEDS_REPLICA) {
        anstream::println!("    {}", pause.message);
    }
}

fn warn_of_readiness(Member { set, policy, .. }: &Member) {
    let remedy = match policy.hooks.rejoin {
        Some(_) => "write `firstStart: true` in the hook `rejoin`",
        None => "apply a policy with a hook `rejoin`: `guardian new` writes its skeleton",
    };
    say!(
        "Warning: this restart can only wait until each pod of {} is ready. If the pods form a cluster, and are ready before they have \
         caught up, it can lose its quorum. To prevent that, first {remedy}",
        set.name()
    );
}

fn show_backups(Backups { set, schedule, manifests }: &Backups) {
    if manifests.is_empty() {
        anstream::println!("  - Keep the existing schedule of the backups of {}, with its own flags.", set.name());
    } else {
        anstream::println!(
            "  - Back up {} daily with CronJobs in {}, and run the first backup and proof.",
            set.name(),
            schedule.home
        );
        anstream::println!("    No backup is ever deleted, until you set a retention with `guardian backup schedule`.");
    }
}
