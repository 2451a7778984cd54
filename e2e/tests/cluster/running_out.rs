//! Volumes that fill up, and replicas that fall behind.

use std::time::Duration;

use guardian_e2e::drill::{Drill, has_passed, rows};
use guardian_e2e::page::{read, root, typed};
use guardian_e2e::{
    Failure, Namespace, Outcome, eventually, expandable, guardian, namespace, policy, released_copy, restarts, shell_within,
    until,
};
use guardian_ledger::ReserveState;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::admission::policy_text;
use crate::backups::jobs::patiently;
use crate::backups::postgres::{FIRST, SET, sql};
use crate::data::until_status;
use crate::traffic::sends_to;
use crate::writer;

const WITHIN: Duration = Duration::from_mins(12);
const SINGLE: &str = include_str!("../../../examples/postgres-basic/statefulset.yaml");
const REPLICATED: &str = include_str!("../../../examples/postgres/statefulset.yaml");
const FULL_POLICY: &str = "from: postgres\nwith: {primaryService: postgres-primary}";
const FILLER: &str = "/var/lib/postgresql/data/filler";

/// The files on a volume of this class count as the container's memory.
fn with_small_volume(manifests: &str) -> String {
    let manifests = manifests.replace("storage: 2Gi", "storage: 300Mi\n      storageClassName: csi-expandable");
    manifests.replace("memory: 192Mi", "memory: 768Mi").replace("memory: 512Mi", "memory: 768Mi")
}

async fn store_policy(ns: &Namespace, keys: &str) -> Outcome {
    ns.kubectl.apply_objects(&[policy(SET, &policy_text(SET, keys), &[])]).await.map(drop)
}

async fn install(ns: &Namespace, manifests: &str) -> Outcome {
    ns.kubectl.with_input(&["apply", "-f", "-"], manifests).await?.ok()?;
    patiently(async || ns.settled(SET).await).await.map(drop)
}

async fn until_reserves(ns: &Namespace, expected: &[ReserveState]) -> Outcome {
    let reported = async || {
        ns.until_ledger(SET, "the pods report their reserves", |ledger| {
            let capacity = &ledger.state.capacity;
            let states = capacity.pods.values().filter_map(|pod| Some(pod.reserve.as_ref()?.state));
            if states.eq(expected.iter().copied()) { Ok(()) } else { Err(format!("{capacity:?}")) }
        })
        .await
    };
    patiently(reported).await.map(drop)
}

/// Notes and warnings count, too.
async fn until_status_prints(ns: &Namespace, words: &str) -> Outcome {
    eventually(words, async || {
        let done = guardian(&["status", "-n", &ns.name, SET]).await?;
        let printed = done.stdout + &done.stderr;
        if printed.contains(words) { Ok(()) } else { Err(Failure::Unexpected(printed)) }
    })
    .await
}

async fn until_it_writes(ns: &Namespace) -> Outcome {
    eventually("it accepts writes", async || sql(ns, FIRST, "create table written (); drop table written").await).await.map(drop)
}

/// Leaves 8 MiB, which is too little for another segment of the log.
async fn fill_until_read_only(ns: &Namespace) -> Outcome {
    until_reserves(ns, &[ReserveState::Held]).await?;
    let fill = format!("head -c $(($(stat -f -c '%a * %S' $PGDATA) - 8388608)) /dev/zero > {FILLER}");
    ns.kubectl.exec(FIRST, &["sh", "-c", &fill]).await?;
    until_reserves(ns, &[ReserveState::Released]).await?;
    assert_eq!(sql(ns, FIRST, "show transaction_read_only").await?.trim(), "on");
    Ok(())
}

#[tokio::test]
async fn a_policy_without_commands_warns_of_a_volume_that_is_nearly_full() -> Outcome {
    namespace::enabled_within("no-commands", WITHIN, async |ns| {
        ns.kubectl.apply_objects(&[policy("app", &policy_text("app", ""), &[]), expandable("app", 2)]).await?;
        ns.settled("app").await?;
        for (pod, kibibytes) in [("app-0", 8000), ("app-1", 9300)] {
            ns.kubectl.exec(pod, &["dd", "if=/dev/zero", "of=/data/filler", "bs=1024", &format!("count={kibibytes}")]).await?;
        }
        let problems = patiently(async || until_status(ns, "app", "app-1: The volume data is 90 % full").await).await?;
        assert!(!problems.contains("app-0") && problems.contains("Enlarge it"), "{problems}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_volume_that_cannot_grow_gets_other_advice_from_the_threshold_of_its_policy_on() -> Outcome {
    namespace::enabled_within("cannot-grow", WITHIN, async |ns| {
        let classes =
            [("folder", "csi-hostpath", "PVC does not help"), ("fixed", "csi-ext4", "Its StorageClass cannot expand it")];
        for (name, class, _) in classes {
            let mut set = expandable(name, 1);
            set["spec"]["volumeClaimTemplates"][0]["spec"]["storageClassName"] = json!(class);
            ns.kubectl.apply_objects(&[policy(name, &policy_text(name, "warnAt: {volume: 1%}"), &[]), set]).await?;
        }
        for (name, _, advice) in classes {
            ns.settled(name).await?;
            ns.kubectl.exec(&format!("{name}-0"), &["dd", "if=/dev/zero", "of=/data/filler", "bs=1024", "count=1000"]).await?;
            patiently(async || until_status(ns, name, advice).await).await?;
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn three_members_stay_readable_on_full_volumes_and_lose_no_write() -> Outcome {
    namespace::enabled_within("full-volumes", WITHIN, async |ns| {
        store_policy(ns, FULL_POLICY).await?;
        install(ns, &with_small_volume(REPLICATED)).await?;
        until_reserves(ns, &[ReserveState::Held; 3]).await?;
        writer::start(ns, "postgres-primary", "postgres").await?;
        let import = "select pg_logical_emit_message(true, 'import', repeat('x', 1000000)), pg_current_xact_id() from generate_series(1, 400)";
        assert!(sql(ns, FIRST, import).await.is_err());
        patiently(async || until_status(ns, SET, "PostgreSQL is read-only").await).await?;
        let acknowledged = writer::acknowledged(ns).await?;
        patiently(async || writer::has_all(ns, FIRST, &acknowledged).await).await?;

        store_policy(ns, &format!("{FULL_POLICY}\nvolumes: {{data: {{size: 600Mi}}}}")).await?;
        until_reserves(ns, &[ReserveState::Held; 3]).await?;
        patiently(async || ns.writes_go_on("writer", 2).await).await?;
        let acknowledged = writer::acknowledged(ns).await?;
        patiently(async || until_status(ns, SET, "").await).await?;
        ns.writes_go_on("writer", 2).await?;
        writer::has_all(ns, FIRST, &acknowledged).await
    })
    .await
}

#[tokio::test]
async fn a_volume_that_fills_just_after_the_first_start_leaves_the_server_readable() -> Outcome {
    namespace::enabled_within("filled-at-once", WITHIN, async |ns| {
        store_policy(ns, "from: postgres-basic").await?;
        ns.kubectl.with_input(&["apply", "-f", "-"], &with_small_volume(SINGLE)).await?.ok()?;
        let fill = r#"sql() { PGPASSWORD=$POSTGRES_PASSWORD psql -h 127.0.0.1 -U "${POSTGRES_USER:-postgres}" -d postgres -qc "$1"; }
            until sql 'create table filler (text text)'; do sleep 0.1; done
            while sql "insert into filler select repeat('x', 1000) from generate_series(1, 10000)"; do :; done
            while sql "select pg_logical_emit_message(true, 'import', repeat('x', 10000000)), pg_current_xact_id()"; do :; done"#;
        patiently(async || ns.ready(FIRST).await).await?;
        // The container may end under the client.
        ns.kubectl.run(&["exec", FIRST, "--", "sh", "-c", fill]).await?;
        until_reserves(ns, &[ReserveState::Released]).await?;
        let read = r#"psql -U "${POSTGRES_USER:-postgres}" -d postgres -Atc 'select count(*) > 10000 from filler'"#;
        let has_rows = async || eventually("it is readable", async || ns.kubectl.exec(FIRST, &["sh", "-c", read]).await).await;
        assert_eq!(patiently(has_rows).await?.trim(), "t");
        Ok(())
    })
    .await
}

/// A hold keeps the controller from releasing the reserve in time, so every server ends in a crash loop.
async fn leaves_a_crash_loop(policy: &str, manifests: &str, pods: &[&str]) -> Outcome {
    namespace::enabled_within("crash-loop", WITHIN, async |ns| {
        store_policy(ns, policy).await?;
        install(ns, &with_small_volume(manifests)).await?;
        until_reserves(ns, &vec![ReserveState::Held; pods.len()]).await?;
        sql(ns, FIRST, "create table numbers as select generate_series(1, 10000) n").await?;
        ns.kubectl.run(&["annotate", "statefulset", SET, "stateful-guardian.io/hold=test"]).await?.ok()?;
        // The filler also takes the space of the files that a server needs in order to start.
        let fill = format!("rm $PGDATA/postmaster.pid $PGDATA/postmaster.opts; cat /dev/zero > {FILLER}; kill -QUIT 1");
        for pod in pods {
            ns.kubectl.run(&["exec", pod, "--", "sh", "-c", &fill]).await?;
        }
        let problems = until_status(ns, SET, "No space left on device").await?;
        assert!(problems.contains("has crashed on a full disk"), "{problems}");
        ns.kubectl.run(&["annotate", "statefulset", SET, "stateful-guardian.io/hold-"]).await?.ok()?;
        patiently(async || until_status(ns, SET, "PostgreSQL is read-only").await).await?;
        for pod in pods {
            patiently(async || ns.ready(pod).await).await?;
            ns.kubectl.exec(pod, &["rm", FILLER]).await?;
        }
        patiently(async || until_status(ns, SET, "").await).await?;
        writer::has_all(ns, FIRST, &(1..=10000).collect()).await
    })
    .await
}

#[tokio::test]
async fn a_single_server_leaves_a_crash_loop_on_a_full_volume() -> Outcome {
    leaves_a_crash_loop("from: postgres-basic", SINGLE, &[FIRST]).await
}

#[tokio::test]
async fn all_members_leave_a_crash_loop_on_full_volumes() -> Outcome {
    leaves_a_crash_loop(FULL_POLICY, REPLICATED, &[FIRST, "postgres-1", "postgres-2"]).await
}

#[tokio::test]
async fn a_pod_is_recreated_neither_for_a_typo_nor_during_a_repair() -> Outcome {
    namespace::enabled_within("repair", WITHIN, async |ns| {
        store_policy(ns, "from: postgres-basic").await?;
        install(ns, &with_small_volume(SINGLE)).await?;
        until_reserves(ns, &[ReserveState::Held]).await?;
        let before = ns.ready(FIRST).await?;
        ns.kubectl
            .run(&["exec", FIRST, "--", "sh", "-c", "echo 'work_mem = 8mb' >> $PGDATA/postgresql.conf; kill -INT 1"])
            .await?;
        survives_two_crashes(ns, &before).await?;
        until_status_prints(ns, "delete pod postgres-0").await?;

        let script =
            "cat /dev/zero > /data/filler; conf=$(echo /data/*/postgresql.conf); truncate -s $(($(stat -c %s $conf) - 15)) $conf
            until [ -e /dev/shm/done ]; do sleep 1; done";
        let mounts = json!([{"name": "data", "mountPath": "/data"}]);
        let repair = json!({"name": "repair", "image": "postgres:15", "command": ["sh", "-c", script], "volumeMounts": mounts});
        let patch = json!({"spec": {"ephemeralContainers": [repair]}});
        ns.api::<Pod>().patch_ephemeral_containers(FIRST, &PatchParams::default(), &Patch::Strategic(patch)).await?;
        patiently(async || until_status(ns, SET, "has crashed on a full disk").await).await?;
        survives_two_crashes(ns, &before).await?;
        ns.kubectl.run(&["exec", FIRST, "-c", "repair", "--", "touch", "/dev/shm/done"]).await?;
        patiently(async || ns.replaced(&before).await).await?;
        until_reserves(ns, &[ReserveState::Released]).await
    })
    .await
}

async fn survives_two_crashes(ns: &Namespace, before: &Pod) -> Outcome {
    let pods = ns.api::<Pod>();
    let goal = restarts(&pods.get(FIRST).await?) + 2;
    let has_crashed = |pod: &Pod| {
        assert_eq!(pod.metadata.uid, before.metadata.uid, "the pod was recreated");
        if restarts(pod) >= goal { Ok(()) } else { Err(format!("{} restarts", restarts(pod))) }
    };
    patiently(async || until(&pods, FIRST, "it has crashed twice more", has_crashed).await).await.map(drop)
}

#[tokio::test]
async fn the_present_text_frees_a_server_that_is_stuck_and_warns_until_its_restart() -> Outcome {
    namespace::enabled_within("stuck", WITHIN, async |ns| {
        ns.kubectl.apply_objects(&[released_copy(SET, SET, "postgres-basic@4")?]).await?;
        install(ns, &with_small_volume(SINGLE)).await?;
        fill_until_read_only(ns).await?;
        let before = ns.ready(FIRST).await?;
        // The released version would wait for another 32 MiB.
        ns.kubectl.exec(FIRST, &["sh", "-c", &format!("truncate -s $(($(stat -c %s {FILLER}) - (24 << 20))) {FILLER}")]).await?;
        until_status_prints(ns, "can leave PostgreSQL read-only").await?;
        store_policy(ns, "from: postgres-basic").await?;
        until_it_writes(ns).await?;
        let after = ns.ready(FIRST).await?;
        assert_eq!((restarts(&after), after.metadata.uid), (restarts(&before), before.metadata.uid));
        patiently(async || until_status(ns, SET, "rollout restart statefulset postgres").await).await?;
        ns.kubectl.exec(FIRST, &["rm", FILLER]).await?;
        ns.kubectl.run(&["rollout", "restart", "statefulset", SET]).await?.ok()?;
        patiently(async || until_status(ns, SET, "").await).await.map(drop)
    })
    .await
}

#[tokio::test]
async fn a_kill_for_lack_of_memory_is_reported_whether_or_not_the_container_survives() -> Outcome {
    namespace::enabled_within("oom-kill", WITHIN, async |ns| {
        let text = policy_text("app", "role: {command: [echo, primary]}");
        ns.kubectl.apply_objects(&[policy("app", &text, &[]), expandable("app", 1)]).await?;
        ns.until_ledger("app", "its memory is measured", |ledger| {
            ledger.state.capacity.pods.get(&0).and_then(|pod| pod.memory).map(drop).ok_or_else(String::new)
        })
        .await?;
        until_status(ns, "app", "").await?;
        ns.kubectl.run(&["exec", "app-0", "--", "dd", "if=/dev/zero", "of=/dev/null", "bs=512M", "count=1"]).await?;
        until_status(ns, "app", "was killed for lack of memory").await.map(drop)
    })
    .await
}

#[tokio::test]
async fn each_way_out_removes_the_reserve_and_the_brake() -> Outcome {
    namespace::enabled_within("way-out", WITHIN, async |ns| {
        store_policy(ns, "from: postgres-basic").await?;
        install(ns, &with_small_volume(SINGLE)).await?;
        let is_removed = format!("rm {FILLER} && test ! -e $PGDATA/pg_wal/pgsql_tmp_reserve");
        for way_out in ["from: postgres-basic\nwithout: [reserve]", "from: postgres-basic@3"] {
            fill_until_read_only(ns).await?;
            store_policy(ns, way_out).await?;
            until_reserves(ns, &[]).await?;
            until_it_writes(ns).await?;
            ns.kubectl.exec(FIRST, &["sh", "-c", &is_removed]).await?;
            store_policy(ns, "from: postgres-basic").await?;
        }
        fill_until_read_only(ns).await?;
        guardian(&["disable", &ns.name, "--yes"]).await?.ok()?;
        until_it_writes(ns).await?;
        ns.kubectl.exec(FIRST, &["sh", "-c", &is_removed]).await.map(drop)
    })
    .await
}

#[tokio::test]
async fn one_flag_of_guard_lets_the_volume_grow() -> Outcome {
    namespace::not_enabled_within("grow-to", WITHIN, async |ns| {
        install(ns, &with_small_volume(SINGLE)).await?;
        let [shown]: [String; 1] = typed(&read("docs/running-out.md")?).try_into().expect("one command");
        let command = shown.replace("shop", &ns.name) + " --yes";
        let guard = async |size: &str| shell_within(&root(), &command.replace("100Gi", size), WITHIN).await;
        assert!(guard("100").await?.stderr.contains("none can grow"));
        let plan = guard("360Mi").await?.ok()?.stdout;
        assert!(plan.contains("grow up to 360Mi") && plan.contains("reserve of 48 MiB"), "{plan}");
        assert!(guard("1Gi").await?.stderr.contains("does not change the existing policy"));
        // The pod has not restarted, so it has no reserve yet.
        ns.kubectl.exec(FIRST, &["sh", "-c", &format!("head -c 220000000 /dev/zero > {FILLER}")]).await?;
        patiently(async || ns.until_file_system_has(FIRST, FILLER, 360).await).await
    })
    .await
}

#[tokio::test]
async fn a_drill_fills_only_a_volume_with_a_file_system_of_its_own() -> Outcome {
    let policy = include_str!("../../../examples/postgres-basic/policy.yaml");
    let own = Drill::new(with_small_volume(SINGLE), policy.to_owned(), "full-disk");
    own.run("full-disk", async |_, _| Ok(()), |report| has_passed(&rows(report)[1])).await?;
    let shared = Drill::new(SINGLE.to_owned(), policy.to_owned(), "full-disk");
    shared
        .run(
            "shared-disk",
            async |_, _| Ok(()),
            |report| {
                assert!(
                    rows(report)[1]["result"] == "skipped" && rows(report)[1]["why"].to_string().contains("share"),
                    "{report:#}"
                );
                Ok(())
            },
        )
        .await
}

#[tokio::test]
async fn a_stale_replica_leaves_the_service_for_reads_as_the_manual_says() -> Outcome {
    let page = include_str!("../../../docs/running-out.md");
    let example = page.split("```").find(|block| block.contains("stale-replica")).and_then(|block| block.strip_prefix("yaml\n"));
    let keys = example.expect("the example").replace("postgres-read", "clients");
    namespace::enabled_within("stale-replica", WITHIN, async |ns| {
        store_policy(ns, &keys).await?;
        let spec = json!({"selector": {"app": SET, "stateful-guardian.io/role": "replica"}, "ports": [{"port": 5432}]});
        ns.kubectl
            .apply_objects(&[json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "clients"}, "spec": spec})])
            .await?;
        install(ns, REPLICATED).await?;
        ns.until_members(SET, 3).await?;
        sends_to(ns, &["postgres-1", "postgres-2"]).await?;
        for (host, served) in [("/cut-off", &["postgres-1"][..]), ("postgres-primary", &["postgres-1", "postgres-2"])] {
            sql(ns, "postgres-2", &format!("alter system set primary_conninfo = 'host={host}'")).await?;
            sql(ns, "postgres-2", "select pg_reload_conf()").await?;
            patiently(async || sends_to(ns, served).await).await?;
        }
        Ok(())
    })
    .await
}
