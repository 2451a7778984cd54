//! What an administrator sets up, and what a tenant can do with it.

use guardian_e2e::page::{read, scripts_after};
use guardian_e2e::{Outcome, eventually, installation, namespace};
use serde_json::json;

use super::losses::{OF_POSTGRES, WITHOUT_PROOFS};
use super::with_site;
use crate::damage::databases;
use crate::migrations::execution::until_at_rest;

#[tokio::test]
async fn the_chart_sets_up_a_repository_on_a_pvc_from_which_a_database_comes_back() -> Outcome {
    with_site("pvc", async |site| {
        let home = &site.bucket.ns.kubectl;
        let room = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
        let variables = json!({"RESTIC_REPOSITORY": "/repository", "RESTIC_PASSWORD": "password-of-the-test-repository"});
        home.apply_objects(&[
            json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "restic"}, "spec": room}),
            json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "restic"}, "stringData": variables}),
        ])
        .await?;
        site.shell("kubectl delete clusterrolebinding guardian-repository-backups; kubectl -n backups delete rolebinding --all").await?.ok()?;
        let values = "repositories: {restic: {namespace: backups, definition: {source: production, namespaces: [shop], \
                      proofs: {skipIsolationTest: true}, volume: {persistentVolumeClaim: {claimName: restic}}}}}";
        let render = format!("helm template -n {} manifests/chart -s templates/repositories.yaml -f <(echo '{values}')", installation());
        site.apply(&site.shell(&render).await?.ok()?.stdout).await?;
        let has_volume = "kubectl -n backups wait cronjob/restic-init --for=create && kubectl -n backups get cronjob/restic-init -o yaml | grep claimName";
        eventually("the template has the PVC", async || site.shell(has_volume).await?.ok()).await?;
        let page = read(super::PAGE)?;
        site.shell(scripts_after(&page, "Set up a repository").last().unwrap_or(&"false")).await?.ok()?;

        let database = databases::postgres();
        let manifests = site.manifests(&database, "keep: {daily: 1}").await?;
        site.apply(&site.file("namespace.yaml")?).await?;
        site.ns.kubectl.with_input(&["apply", "-f", "-"], &manifests).await?.ok()?;
        site.fill(&database).await?;
        site.until_first("postgres.first-proof").await?;
        site.run("postgres", "proof").await?;
        site.lose_and_apply(&manifests, &OF_POSTGRES).await?;
        site.client_has_always_seen(100_000).await?;
        site.shell("kubectl delete clusterrolebinding guardian-repositories").await?.ok().map(drop)
    })
    .await
}

#[tokio::test]
async fn a_tenant_reaches_neither_the_credentials_nor_the_backups_of_another_namespace() -> Outcome {
    with_site("tenant", async |site| {
        let database = databases::redis();
        let manifests = site.manifests(&database, WITHOUT_PROOFS).await?;
        let misspelt = site.manifests(&database, "kep: {daily: 1}").await?;
        let refusal = site.install(&misspelt[..misspelt.rfind("kep").unwrap_or_default() + "kep: {daily: 1}}".len()]).await;
        assert!(refusal.as_ref().is_err_and(|why| why.to_string().contains("kep")), "{refusal:?}");
        site.install(&manifests).await?;
        site.fill(&database).await?;

        let home = &site.bucket.ns.name;
        let ours = |name| format!("system:serviceaccount:{}:guardian-{name}", installation());
        site.shell("kubectl -n shop create rolebinding tenant --clusterrole=admin --user=tenant").await?.ok()?;
        for user in ["tenant".to_owned(), ours("controller"), format!("system:serviceaccount:{}:default", site.ns.name)] {
            for action in ["get secret restic", "create job x --image=x --dry-run=server", "annotate configmap restic a=b", "exec s3 -- true"] {
                let tried = site.shell(&format!("kubectl -n backups --as={user} {action}")).await?;
                assert!(tried.stderr.to_lowercase().contains("forbidden"), "{user} may {action}: {tried:?}");
            }
        }
        let tried = site.shell(&format!("kubectl -n shop --as={} create configmap x --dry-run=server", ours("scheduler"))).await?;
        assert!(tried.stderr.contains("only its own ConfigMaps"), "{tried:?}");

        // The same manifests in another namespace name the same repository and the same StatefulSet.
        namespace::enabled_within("neighbour", crate::backups::jobs::WITHIN, async |other| {
            let neighbour = super::Site { ns: other, bucket: site.bucket };
            other.kubectl.with_input(&["apply", "-f", "-"], &manifests).await?.ok()?;
            neighbour.until_event("Warning", "may not use the repository").await?;
            let both = format!("[{}, {}]", site.ns.name, other.name);
            site.apply(&site.file("repository.yaml")?.replace(&format!("[{}]", site.ns.name), &both)).await?;
            neighbour.until_event("Normal", "RoleBinding guardian-backups").await?;
            let bind = format!("kubectl -n shop create rolebinding guardian-backups --clusterrole=guardian-backups --serviceaccount={home}:restic");
            neighbour.shell(&bind).await?.ok()?;
            until_at_rest(other, "redis").await?;
            assert_eq!(neighbour.ask(&database, "return redis.call('dbsize')").await?.trim(), "0");
            Ok(())
        })
        .await?;

        let without_key = Vec::from_iter(manifests.lines().filter(|line| !line.contains("restoreIfEmpty"))).join("\n");
        site.install(&without_key).await?;
        site.shell("kubectl -n backups wait --for=delete cronjob/shop.redis.backup --timeout=1m").await?.ok()?;
        assert!(site.bucket.count().await? >= 2, "the backups stay");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn guard_writes_the_key_and_a_new_secret_of_the_pods_needs_no_step() -> Outcome {
    with_site("guard", async |site| {
        let database = databases::postgres();
        site.shell(&format!("{} | kubectl -n shop apply -f -", database.manifests)).await?.ok()?;
        site.ns.settled("postgres").await?;
        site.ask(&database, database.fill).await?;
        site.apply(&site.file("shop-backups.yaml")?).await?;
        site.shell("guardian guard -n shop postgres --backup-secret backups/restic --yes").await?.ok()?;
        site.until_first("postgres.first-proof").await?;

        site.shell("kubectl -n shop create secret generic later --from-literal=LATER=1").await?.ok()?;
        site.shell("kubectl -n shop set env statefulset/postgres --from=secret/later --containers=postgres").await?.ok()?;
        until_at_rest(site.ns, "postgres").await?;
        site.run("postgres", "proof").await?;

        site.shell("guardian unguard -n shop postgres --yes").await?.ok()?;
        site.shell("kubectl -n backups wait --for=delete cronjob/shop.postgres.backup --timeout=1m").await?.ok().map(drop)
    })
    .await
}
