//! An Application of Argo CD, with a Git repository and an AppProject of its own.

use std::cell::RefCell;
use std::fs;
use std::panic::{AssertUnwindSafe, resume_unwind};

use futures::FutureExt as _;
use guardian_e2e::page::read;
use guardian_e2e::{Done, Failure, Kubectl, Namespace, Outcome, eventually, shell, shell_within};
use guardian_objects::names;
use kube::ResourceExt as _;
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::backups::jobs::WITHIN;

const REFRESH: &str = "argocd.argoproj.io/refresh";

/// How Argo CD applies and compares manifests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Apply {
    ClientSide,
    /// `ServerSideApply=true`, with server-side diff.
    ServerSide,
}

pub(super) struct Application<'n> {
    pub(super) ns: &'n Namespace,
    apply: Apply,
    argo: Kubectl,
    repository: TempDir,
    /// The commit that was pushed last.
    head: RefCell<String>,
}

/// The block of YAML in the manual that has these words.
fn shown(words: &str) -> Outcome<Value> {
    let page = read("docs/gitops.md")?;
    let block = page.split("```yaml\n").skip(1).filter_map(|rest| rest.split("```").next()).find(|block| block.contains(words));
    serde_saphyr::from_str(block.unwrap_or_default()).map_err(|error| Failure::Unexpected(error.to_string()))
}

impl<'n> Application<'n> {
    /// Runs `body` with an Application for the namespace. Its project allows Namespaces, and objects only in `ns`.
    pub(super) async fn run(ns: &'n Namespace, apply: Apply, body: impl AsyncFnOnce(&Self) -> Outcome) -> Outcome {
        let repository = TempDir::new().map_err(|error| Failure::Run("creating a folder".to_owned(), error))?;
        let app = Self { ns, apply, argo: Kubectl { namespace: "argocd".to_owned() }, repository, head: RefCell::default() };
        app.create().await?;
        let ended = AssertUnwindSafe(Box::pin(body(&app))).catch_unwind().await;
        let forget = ["patch", "application", &ns.name, "--type=merge", "-p", r#"{"metadata": {"finalizers": null}}"#];
        app.argo.run(&forget).await?;
        app.argo.run(&["delete", "application,appproject", &ns.name, "--ignore-not-found"]).await?;
        ns.kubectl.run(&["annotate", "--overwrite", "namespace", &ns.name, &format!("{}=true", names::ALLOW_DELETION)]).await?;
        ended.unwrap_or_else(|panic| resume_unwind(panic))
    }

    async fn create(&self) -> Outcome {
        self.git("git init --quiet --initial-branch main").await?;
        self.write("marker.json", &json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "marker"}}).to_string())?;
        self.git("git add --all && git commit --quiet --message first").await?;
        self.argo
            .run(&["patch", "configmap", "argocd-cm", "--type=merge", "-p", &shown("customizations")?.to_string()])
            .await?
            .ok()?;
        let (name, url) = (&self.ns.name, format!("file://{}", self.repository.path().display()));
        let object = |kind: &str, spec: Value| json!({"apiVersion": "argoproj.io/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec});
        let project = json!({
            "sourceRepos": [url], "destinations": [{"server": "*", "namespace": name}],
            "clusterResourceWhitelist": [{"group": "", "kind": "Namespace"}],
        });
        // A refused sync is not repeated, so that the next commit does not have to wait for it.
        let policy = json!({"automated": {"prune": true, "selfHeal": true}, "retry": {"limit": 0}});
        let spec = json!({
            "project": name, "source": {"repoURL": url, "targetRevision": "main", "path": "."},
            "destination": {"name": "in-cluster", "namespace": name}, "syncPolicy": policy,
        });
        let mut application = object("Application", spec);
        application["metadata"]["finalizers"] = json!(["resources-finalizer.argocd.argoproj.io"]);
        let of_manual = shown(if self.apply == Apply::ServerSide { "ServerSideDiff" } else { "ignoreDifferences" })?;
        json_patch::merge(&mut application, &of_manual);
        self.argo.apply_objects(&[object("AppProject", project), application]).await.map(drop)
    }

    async fn git(&self, line: &str) -> Outcome<String> {
        let author = "export GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@example.com";
        Ok(shell(self.repository.path(), &format!("{author}\n{line}")).await?.ok()?.stdout)
    }

    pub(super) fn write(&self, file: &str, text: &str) -> Outcome {
        fs::write(self.repository.path().join(file), text).map_err(|error| Failure::Run(format!("writing {file}"), error))
    }

    /// Replaces a text that the file must have.
    pub(super) fn edit(&self, file: &str, old: &str, new: &str) -> Outcome {
        let text = fs::read_to_string(self.repository.path().join(file)).map_err(|error| Failure::Run(file.to_owned(), error))?;
        assert!(text.contains(old), "{file} lacks {old}");
        self.write(file, &text.replace(old, new))
    }

    pub(super) async fn remove(&self, files: &str) -> Outcome {
        self.git(&format!("git rm --quiet {files}")).await.map(drop)
    }

    /// Commits all changes, and tells Argo CD, as a webhook of the repository would.
    pub(super) async fn push(&self) -> Outcome {
        let commit = self.git("git add --all && git commit --quiet --allow-empty --message change && git rev-parse HEAD").await?;
        commit.trim().clone_into(&mut self.head.borrow_mut());
        self.refresh().await
    }

    async fn refresh(&self) -> Outcome {
        self.argo
            .run(&["annotate", "--overwrite", "application", &self.ns.name, &format!("{REFRESH}=normal")])
            .await?
            .ok()
            .map(drop)
    }

    fn has_seen_head(&self, status: &Value) -> bool {
        status["sync"]["revision"] == *self.head.borrow()
    }

    /// Pushes, and waits until the cluster has what the commit says.
    pub(super) async fn sync(&self) -> Outcome {
        self.push().await?;
        self.until("it is synced", |status| self.has_seen_head(status) && is_synced(status)).await.map(drop)
    }

    /// Reverts the last commit, and waits until the cluster has the result.
    pub(super) async fn revert(&self) -> Outcome {
        self.git("git revert --no-commit HEAD").await?;
        self.sync().await
    }

    /// Pushes a commit that Argo CD cannot apply, and waits until it shows these words.
    pub(super) async fn is_refused(&self, words: &str) -> Outcome {
        self.push().await?;
        self.until_it_shows(words).await
    }

    pub(super) async fn until_it_shows(&self, words: &str) -> Outcome {
        self.until(words, |status| status.to_string().contains(words)).await.map(drop)
    }

    /// Waits until the StatefulSet has this health, and returns the message.
    pub(super) async fn until_health(&self, expected: &str) -> Outcome<String> {
        let health = |status: &Value| {
            let mut resources = status["resources"].as_array().into_iter().flatten();
            resources.find(|resource| resource["kind"] == "StatefulSet").map(|set| set["health"].clone()).unwrap_or_default()
        };
        Ok(health(&self.until(expected, |status| health(status)["status"] == expected).await?)["message"].to_string())
    }

    /// Waits for a status of the Application.
    pub(super) async fn until(&self, what: &str, is_met: impl Fn(&Value) -> bool) -> Outcome<Value> {
        let kind = ApiResource::from_gvk(&GroupVersionKind::gvk("argoproj.io", "v1alpha1", "Application"));
        let applications = Api::<DynamicObject>::namespaced_with(self.ns.client.clone(), &self.argo.namespace, &kind);
        eventually(what, async || {
            let mut application = applications.get(&self.ns.name).await?;
            let status = application.data["status"].take();
            // Argo CD misses a request that arrives during a refresh.
            if !is_met(&status) && !self.has_seen_head(&status) && !application.annotations().contains_key(REFRESH) {
                self.refresh().await?;
            }
            if is_met(&status) { Ok(status) } else { Err(Failure::Unexpected(status.to_string())) }
        })
        .await
    }

    /// Changes the Application or the AppProject with a merge patch.
    pub(super) async fn change(&self, kind: &str, spec: &Value) -> Outcome {
        let patch = json!({"spec": spec}).to_string();
        self.argo.run(&["patch", kind, &self.ns.name, "--type=merge", "-p", &patch]).await?.ok().map(drop)
    }

    /// Sets options for the next syncs, besides that of the kind of apply.
    pub(super) async fn sync_with(&self, options: &[&str]) -> Outcome {
        let own = (self.apply == Apply::ServerSide).then_some("ServerSideApply=true");
        let options = Vec::from_iter(own.into_iter().chain(options.iter().copied()));
        self.change("application", &json!({"syncPolicy": {"syncOptions": options}})).await
    }

    /// Deletes the Application with a cascade.
    pub(super) async fn delete(&self) -> Outcome {
        self.argo.run(&["delete", "application", &self.ns.name, "--wait=false"]).await?.ok().map(drop)
    }

    /// Runs a command of the guardian for a StatefulSet of the namespace.
    pub(super) async fn guardian(&self, command: &str, set: &str) -> Outcome<Done> {
        shell_within(self.repository.path(), &format!("guardian {command} -n {} {set}", self.ns.name), WITHIN).await
    }
}

fn is_synced(status: &Value) -> bool {
    status["sync"]["status"] == "Synced" && status["operationState"]["phase"] != "Running"
}
