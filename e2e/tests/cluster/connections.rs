//! The command reaches the real API server wherever kubectl does: through proxies, and with credentials that expire.

mod issuer;
pub(crate) mod proxy;

use std::path::Path;
use std::time::Duration;
use std::{env, fs};

use guardian_e2e::{Done, Failure, Namespace, Outcome, application, eventually, namespace, policy, shell_within};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::admission::policy_text;
use issuer::Issuer;
use proxy::{IDLE, Proxy};

const WITHIN: Duration = Duration::from_mins(3);

fn failed(error: std::io::Error) -> Failure {
    Failure::Run("preparing the test".to_owned(), error)
}

/// The kubeconfig of the tests, with all that it needs in one file.
async fn kubeconfig(ns: &Namespace) -> Outcome<Value> {
    ns.kubectl.run(&["config", "view", "--minify", "--flatten", "-o", "json"]).await?.json()
}

/// A proxy for the API server.
pub(crate) async fn proxy(ns: &Namespace) -> Outcome<Proxy> {
    let server = kubeconfig(ns).await?["clusters"][0]["cluster"]["server"].take();
    Proxy::start(server.as_str().unwrap_or_default().replace("https://", "")).await.map_err(failed)
}

/// Runs a command line in a folder with this kubeconfig, and without the machine's own proxy variables. `NS` stands for the namespace.
async fn run(ns: &Namespace, folder: &Path, line: &str) -> Outcome<Done> {
    let clean = "unset {HTTPS,HTTP,NO}_PROXY {https,http,no}_proxy; export KUBECONFIG=$PWD/config";
    shell_within(folder, &format!("{clean}\n{}", line.replace("NS", &ns.name)), WITHIN).await
}

fn folder_with(kubeconfig: &Value) -> Outcome<TempDir> {
    let folder = TempDir::new().map_err(failed)?;
    fs::write(folder.path().join("config"), format!("{kubeconfig:#}")).map_err(failed)?;
    Ok(folder)
}

async fn install(ns: &Namespace) -> Outcome {
    let quiet = format!("{{command: [sh, -c, 'sleep {}; echo awake'], timeout: 2m}}", IDLE.as_secs() + 10);
    let text =
        format!("update: {{strategy: guarded, approval: true}}\ntasks: {{quiet: {quiet}, hello: {{command: [echo, hello]}}}}");
    ns.kubectl.apply_objects(&[policy("app", &policy_text("app", &text), &[]), application("app", 1)]).await?;
    ns.settled("app").await.map(drop)
}

#[tokio::test]
async fn the_command_takes_the_same_way_as_kubectl() -> Outcome {
    namespace::enabled("proxies", async |ns| {
        install(ns).await?;
        let (proxy, mut config) = (proxy(ns).await?, kubeconfig(ns).await?);
        let server = config["clusters"][0]["cluster"]["server"].as_str().unwrap_or_default().replace("https://", "");
        let host = server.split(':').next().unwrap_or_default();
        let (http, socks) = (proxy.url("http"), proxy.url("socks5"));
        for (variables, own, is_proxied) in [
            (format!("HTTPS_PROXY={http}"), None, true),
            (format!("https_proxy={}", http.replace("http://", "")), None, true),
            (format!("HTTPS_PROXY={socks} NO_PROXY=example.com,192.0.2.0/24"), None, true),
            (format!("HTTPS_PROXY={http} NO_PROXY=example.com,{host}/24"), None, false),
            (format!("HTTPS_PROXY={http} no_proxy={server}"), None, false),
            (format!("HTTP_PROXY={http} ALL_PROXY={socks}"), None, false),
            (format!("NO_PROXY={host}"), Some(&http), true),
            (String::new(), Some(&socks), true),
        ] {
            config["clusters"][0]["cluster"]["proxy-url"] = json!(own);
            let folder = folder_with(&config)?;
            for command in ["kubectl get -n NS statefulset app", "guardian run -n NS app hello"] {
                run(ns, folder.path(), &format!("{variables} {command}")).await?.ok()?;
                assert_eq!(proxy.new_tunnels() > 0, is_proxied, "{variables} {command}, with proxy-url {own:?}");
            }
        }

        config["clusters"][0]["cluster"]["proxy-url"] = json!(http.replace("p%40ss", "mistyped"));
        let said = run(ns, folder_with(&config)?.path(), "guardian status -n NS").await?.stderr;
        assert!(said.contains("through the proxy") && said.contains("authorization") && !said.contains("mistyped"), "{said}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_quiet_task_and_commands_that_follow_outlast_a_load_balancer() -> Outcome {
    namespace::enabled("idle", async |ns| {
        install(ns).await?;
        let (proxy, folder) = (proxy(ns).await?, folder_with(&kubeconfig(ns).await?)?);
        let script = r#"trap 'kill $(jobs -p)' EXIT
            guardian history -n NS app --follow > history 2>&1 &
            guardian audit -n NS --follow > audit 2>&1 &
            guardian run -n NS app quiet 2>&1
            kubectl -n NS annotate statefulset app stateful-guardian.io/allow-deletion=true
            until grep -q quiet history && grep -q SwitchChanged audit; do [ $(jobs -r | wc -l) = 2 ] && sleep 1 || break; done
            cat history audit; echo "$(jobs -r | wc -l) follow""#;
        let said = run(ns, folder.path(), &format!("export HTTPS_PROXY={}\n{script}", proxy.url("http"))).await?.stdout;
        assert!(said.contains("awake") && !said.contains("lost") && said.contains("2 follow"), "{said}");
        assert_eq!(said.lines().filter(|line| line.contains("allow-deletion")).count(), 1, "{said}");
        Ok(())
    })
    .await
}

/// A ServiceAccount with all permissions in the namespace, and the Secret to which its tokens are bound.
async fn create_user(ns: &Namespace) -> Outcome {
    let binding = format!("create rolebinding jane --clusterrole=cluster-admin --serviceaccount={}:jane", ns.name);
    for command in ["create serviceaccount jane", &binding, "create secret generic session"] {
        ns.kubectl.run(&Vec::from_iter(command.split(' '))).await?.ok()?;
    }
    Ok(())
}

/// Waits for an update as this user, whose token is revoked meanwhile. The update begins when `has_logged_in_again` says so.
async fn outlasts_its_token(ns: &Namespace, folder: &Path, has_logged_in_again: impl Fn() -> bool) -> Outcome {
    ns.kubectl.run(&["rollout", "restart", "statefulset", "app"]).await?.ok()?;
    let until = async |what: &str, is_met: &dyn Fn() -> bool| {
        eventually(what, async || is_met().then_some(()).ok_or_else(|| Failure::Unexpected("not yet".to_owned()))).await
    };
    let meanwhile = async {
        until("the command waits", &|| fs::read_to_string(folder.join("said")).is_ok_and(|said| said.contains("approval")))
            .await?;
        ns.kubectl.run(&["delete", "secret", "session"]).await?.ok()?;
        ns.kubectl.run(&["create", "secret", "generic", "session"]).await?.ok()?;
        until("it has logged in again", &has_logged_in_again).await?;
        guardian_e2e::guardian(&["update", "approve", "-n", &ns.name, "app"]).await?.ok()
    };
    let waits = async { run(ns, folder, "guardian update wait -n NS app > said").await?.ok() };
    tokio::try_join!(waits, meanwhile).map(drop)
}

#[tokio::test]
async fn a_plugin_runs_once_and_again_when_its_token_is_rejected_or_its_certificate_expires() -> Outcome {
    namespace::enabled("plugin", async |ns| {
        tokio::try_join!(install(ns), create_user(ns))?;
        let (mut config, own) = (kubeconfig(ns).await?, env::var("KUBECONFIG").unwrap_or_default());
        let admin = config["users"][0]["user"].take();
        let plugin = |status: &str| {
            let script = format!("echo >> logins; jq -n \"$@\" '{{apiVersion: $ENV.V, kind: \"ExecCredential\", status: {status}}}'");
            let version = "client.authentication.k8s.io/v1";
            let token = format!("--arg token $(kubectl --kubeconfig {own} -n {} {})", ns.name, issuer::TOKEN);
            let variables = [("V", version.to_owned()), ("ADMIN", admin.to_string())].map(|(name, value)| json!({"name": name, "value": value}));
            let arguments = ["-c".to_owned(), format!("set -- {token}; {script}")];
            json!({"exec": {"apiVersion": version, "interactiveMode": "IfAvailable", "command": "sh", "args": arguments, "env": variables}})
        };
        let logins = |folder: &TempDir| fs::read_to_string(folder.path().join("logins")).unwrap_or_default().len();

        config["users"][0]["user"] = plugin("{token: $token}");
        let folder = folder_with(&config)?;
        outlasts_its_token(ns, folder.path(), || logins(&folder) > 1).await?;
        assert_eq!(logins(&folder), 2);

        let pem = |field| format!("($ENV.ADMIN | fromjson | .\"client-{field}-data\" | @base64d)");
        let (certificate, key) = (pem("certificate"), pem("key"));
        let status = format!("{{clientCertificateData: {certificate}, clientKeyData: {key}, expirationTimestamp: (now + 25 | todate)}}");
        config["users"][0]["user"] = plugin(&status);
        let folder = folder_with(&config)?;
        assert!(run(ns, folder.path(), "guardian run -n NS app quiet").await?.ok()?.stdout.contains("awake"));
        assert!(logins(&folder) >= 2);
        Ok(())
    })
    .await
}

#[tokio::test]
async fn an_oidc_token_is_refreshed_and_stored_so_that_kubectl_still_logs_in() -> Outcome {
    namespace::enabled("oidc", async |ns| {
        tokio::try_join!(install(ns), create_user(ns))?;
        let (issuer, mut config) = (Issuer::start(ns.clone()).await.map_err(failed)?, kubeconfig(ns).await?);
        // Its claims are {"exp":1}.
        let expired = "e30.eyJleHAiOjF9.";
        let settings =
            json!({"idp-issuer-url": issuer.url, "client-id": "guardian", "id-token": expired, "refresh-token": "refresh-0"});
        config["users"][0]["user"] = json!({"auth-provider": {"name": "oidc", "config": settings}});
        let folder = folder_with(&config)?;
        let stored = || fs::read_to_string(folder.path().join("config")).unwrap_or_default();
        outlasts_its_token(ns, folder.path(), || stored().contains("refresh-2")).await?;

        let expire =
            format!("kubectl config set-credentials {} --auth-provider-arg=id-token={expired}", config["users"][0]["name"]);
        run(ns, folder.path(), &format!("{expire} && kubectl get -n NS statefulset app")).await?.ok()?;
        assert!(stored().contains("refresh-3"), "kubectl has not used the stored refresh token");
        let used = format!("{expire} --auth-provider-arg=refresh-token=refresh-0 && guardian status -n NS");
        let said = run(ns, folder.path(), &used).await?.stderr;
        assert!(said.contains("(invalid_grant), so log in again") && !said.contains("refresh-0"), "{said}");
        Ok(())
    })
    .await
}
