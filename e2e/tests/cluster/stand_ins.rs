//! The volumes and the PostgreSQL images of our own cluster are no kinder than those of a cloud and the official ones.

use guardian_e2e::{Namespace, Outcome, application, eventually, namespace};
use serde_json::{Value, json};

#[tokio::test]
async fn a_new_volume_belongs_to_root_and_has_lost_and_found_and_only_fs_group_opens_it() -> Outcome {
    namespace::not_enabled("new-volumes", async |ns| {
        let mut expected = Vec::new();
        for class in ["csi-hostpath", "csi-netdisk", "csi-expandable"] {
            let closed = ("closed", Value::Null, "0:0 755\n0:0 700\nrefused\n");
            for (kind, group, answer) in [closed, ("open", json!(2000), "0:2000 2775\n0:2000 2770\nwritten\n")] {
                let mut set = application(&format!("{class}-{kind}"), 1);
                set["spec"]["volumeClaimTemplates"][0]["spec"]["storageClassName"] = json!(class);
                set["spec"]["template"]["spec"]["securityContext"]["fsGroup"] = group;
                ns.kubectl.apply_objects(&[set]).await?;
                expected.push((format!("{class}-{kind}-0"), answer));
            }
        }
        let look = "stat -c '%u:%g %a' /data /data/lost+found; touch /data/file && echo written || echo refused";
        for (pod, answer) in expected {
            ns.ready(&pod).await?;
            assert_eq!(ns.kubectl.exec(&pod, &["sh", "-c", look]).await?, answer, "{pod}");
        }
        Ok(())
    })
    .await
}

/// A server that starts as root, with a PVC at this path.
fn postgres(name: &str, image: &str, password: &str, mount: &str) -> Value {
    let mut set = application(name, 1);
    let container = json!({
        "name": "postgres",
        "image": image,
        "env": [
            {"name": "PGDATA", "value": "/var/lib/postgresql/data/pgdata"},
            {"name": "POSTGRES_USER", "value": "shop"},
            {"name": "POSTGRES_PASSWORD", "value": password},
        ],
        "resources": {"requests": {"cpu": "100m"}},
        "readinessProbe": {"tcpSocket": {"port": 5432}, "periodSeconds": 1},
        "volumeMounts": [{"name": "data", "mountPath": mount}, {"name": "init", "mountPath": "/docker-entrypoint-initdb.d"}],
    });
    set["spec"]["template"]["spec"] =
        json!({"containers": [container], "volumes": [{"name": "init", "configMap": {"name": "init"}}]});
    set
}

/// Starts a server, writes a row, and replaces its pod with one that has a new password. Returns the rows and the passwords that work.
async fn after_a_new_password(ns: &Namespace, name: &str, image: &str, mount: &str) -> Outcome<String> {
    let pod = format!("{name}-0");
    ns.kubectl.apply_objects(&[postgres(name, image, "first", mount)]).await?;
    let before = ns.ready(&pod).await?;
    ns.kubectl.exec(&pod, &["psql", "-U", "shop", "-c", "insert into notes values ('client')"]).await?;
    ns.kubectl.apply_objects(&[postgres(name, image, "second", mount)]).await?;
    ns.replaced(&before).await?;
    let look = r#"for program in pg_ctl pg_controldata pg_waldump pg_rewind gosu; do command -v $program > /dev/null || exit 1; done
        psql -U shop -Atc "table notes" -c "show lc_messages"
        for password in first second; do PGPASSWORD=$password psql -h "$HOSTNAME" -U shop -Atc "select '$password'"; done; true"#;
    ns.ready(&pod).await?;
    eventually("the pod answers", async || ns.kubectl.exec(&pod, &["sh", "-c", look]).await).await
}

async fn behaves_like_the_official_image(image: &str) -> Outcome {
    namespace::not_enabled("official-image", async |ns| {
        let scripts = json!({
            "1.sql": "create table notes (note text)",
            "2.sh": r#"psql -U "$POSTGRES_USER" -c "insert into notes values ('script')""#,
        });
        ns.kubectl
            .apply_objects(&[json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "init"}, "data": scripts})])
            .await?;
        // The image declares a volume at /var/lib/postgresql/data, which hides that folder of a PVC above it.
        let (kept, hidden) = tokio::try_join!(
            after_a_new_password(ns, "kept", image, "/var/lib/postgresql/data"),
            after_a_new_password(ns, "hidden", image, "/var/lib/postgresql"),
        )?;
        assert_eq!([kept, hidden], ["script\nclient\nen_US.utf8\nfirst\n", "script\nen_US.utf8\nsecond\n"]);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn postgres_15_sets_its_password_and_runs_its_init_scripts_only_at_the_first_start() -> Outcome {
    behaves_like_the_official_image("postgres:15").await
}

#[tokio::test]
async fn postgres_17_sets_its_password_and_runs_its_init_scripts_only_at_the_first_start() -> Outcome {
    behaves_like_the_official_image("postgres:17").await
}
