//! Swaps the files on the volumes, and removes those that are set aside.

use futures::future::try_join_all;
use guardian_core::exchange::{self, Hidden, Place, Toolbox};
use guardian_core::kubernetes::{self, text};
use guardian_core::ledger::{Exchange, Toward};
use guardian_core::names;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::{Patch, PatchParams};
use serde_json::{Value, json};

use super::templates::named;
use super::worker::Worker;
use super::{Driver, pods};
use crate::ops::cluster::{Cluster, call};
use crate::ops::failure::Failure;

/// A step of the script for the volumes, and the side whose user runs it.
type Step = (&'static str, Toward);

/// The steps that delete the files of a side, and then the folder of the exchange.
const fn removal(side: Toward) -> [Step; 2] {
    [("remove", side), ("remove-folder", side.other())]
}

/// The volumes of one pod, and the pod that works on them.
struct Site {
    manifest: Value,
    places: Vec<Place>,
    /// Whether they get the new data, or have had the old primary's.
    is_first: bool,
}

impl Driver {
    /// Puts the files of the side in place toward which the exchange goes.
    pub(super) async fn swap(&mut self) -> Result<(), Failure> {
        let Exchange { toward, has_renamed, opened, fills, .. } = self.exchange;
        if has_renamed || toward == Toward::New {
            let mut steps = vec![("set-aside", toward.other()), ("put-in-place", toward)];
            // No client has seen the new data, so it is only a copy.
            steps.extend(removal(Toward::New).into_iter().filter(|_| toward == Toward::Old && opened.is_none()));
            let sites = self.sites(toward).await?;
            if toward == Toward::New && !sites.iter().any(|site| site.is_first) {
                return Err("the PVC with the new data is gone".into());
            }
            self.start_sites(&sites).await?;
            try_join_all(sites.iter().filter(|site| site.is_first).map(|site| self.on_site(site, "require", toward))).await?;
            // Up to here, the way back needs none of these pods.
            self.record(Exchange { has_renamed: true, ..self.exchange.clone() }).await?;
            self.unmark_replicas(&sites).await?;
            self.on_sites(&sites, &steps).await
        } else if fills > 0 {
            // The old database can start all the same.
            self.remove_new_files().await.or_else(|error| {
                say!("Warning: the folder .guardian-exchange on the volume keeps an incomplete copy of the data: {error}");
                Ok(())
            })
        } else {
            Ok(())
        }
    }

    /// Removes what an unfinished attempt has created.
    pub(super) async fn remove_new_files(&self) -> Result<(), Failure> {
        let mut sites = self.sites(Toward::Old).await?;
        sites.retain(|site| site.is_first);
        self.start_sites(&sites).await?;
        self.on_sites(&sites, &removal(Toward::New)).await
    }

    /// Deletes the files that a finished exchange has set aside, and these PVCs. It can be repeated.
    pub(crate) async fn discard(&mut self, claims: &[String]) -> Result<(), Failure> {
        self.record(Exchange { is_discarded: true, ..self.exchange.clone() }).await?;
        let (present, mut sites) = (self.exchange.present(), self.sites(self.exchange.present()).await?);
        sites.retain(|site| site.places.iter().any(|place| !claims.contains(&place.claim)));
        self.start_sites(&sites).await?;
        self.on_sites(&sites, &removal(present.other())).await?;
        for name in claims {
            let metadata = json!({"namespace": self.namespace, "name": name});
            self.cluster.delete(&json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata})).await?;
        }
        self.forget().await
    }

    /// Plans a pod for the volumes of each pod of the new side. It has the image of the side `like`.
    async fn sites(&self, like: Toward) -> Result<Vec<Site>, Failure> {
        let Self { cluster, namespace, exchange } = self;
        let (templates, claims, sets, pods) =
            tokio::try_join!(self.templates(), cluster.claims(namespace), cluster.sets(namespace), pods(cluster, namespace))?;
        let fits = !exchange.is_open() || exchange.misfit(like, &sets).is_none();
        let mut sites = Vec::new();
        for (at, part) in exchange.new.sets.iter().enumerate() {
            // The present image and pull secrets may be the only ones that still exist.
            let live = exchange.side(like).sets.get(at).filter(|_| fits);
            let live = live.and_then(|part| Some((named(&sets, &part.name)?, part.container.as_str())));
            let of = |side| match &live {
                Some(live) if side == like => Ok(*live),
                _ => templates.of(exchange, side, at),
            };
            for (ordinal, places) in
                exchange::all_places(templates.of(exchange, Toward::New, at)?.0, part, &claims, &exchange.without)?
            {
                let user = pods
                    .iter()
                    .find(|pod| !exchange.is_open() && places.iter().any(|place| exchange::mounts_claim(pod, &place.claim)));
                let beside = user.map(|pod| text(pod, "/spec/nodeName")).filter(|node| !node.is_empty());
                let toolbox = Toolbox { old: of(Toward::Old)?, new: of(Toward::New)?, like, beside };
                let manifest = toolbox.pod(&places, &exchange.id, &self.pod_name(&format!("files{}", sites.len())));
                sites.push(Site { manifest, places, is_first: at == 0 && ordinal == part.ordinals.start });
            }
        }
        Ok(sites)
    }

    async fn start_sites(&self, sites: &[Site]) -> Result<(), Failure> {
        self.remove_workers().await?;
        try_join_all(sites.iter().map(|site| self.start(site.manifest.clone()))).await.map(drop)
    }

    /// Runs each step on all sites at once, and then removes their pods.
    async fn on_sites(&self, sites: &[Site], steps: &[Step]) -> Result<(), Failure> {
        for (step, side) in steps {
            try_join_all(sites.iter().map(|site| self.on_site(site, step, *side))).await?;
        }
        self.remove_workers().await
    }

    async fn on_site(&self, site: &Site, step: &str, side: Toward) -> Result<(), Failure> {
        let assumed = if self.exchange.opened.is_some() { Toward::New } else { Toward::Old };
        let (worker, words) =
            (Worker { driver: self, manifest: site.manifest.clone() }, Hidden::step(step, &self.exchange.id, side, assumed));
        worker.on_volumes(side.as_str(), step, words, site.places.len()).await
    }

    /// The volume of a replica is empty after the swap, so it must not claim to have a member's data.
    async fn unmark_replicas(&self, sites: &[Site]) -> Result<(), Failure> {
        let change = Patch::Merge(json!({"metadata": {"annotations": {(names::MEMBER): null, (names::MEMBER_CLAIM): null}}}));
        let api = self.cluster.api::<PersistentVolumeClaim>(&self.namespace);
        for Place { claim, .. } in sites.iter().filter(|site| !site.is_first).flat_map(|site| &site.places) {
            call(format!("change the PVC {claim}"), api.patch_metadata(claim, &PatchParams::default(), &change)).await?;
        }
        Ok(())
    }
}

/// The PVCs that only the other side of a finished exchange has used.
pub(crate) async fn unused_claims(cluster: &Cluster, namespace: &str, exchange: &Exchange) -> Result<Vec<String>, Failure> {
    let (claims, sets, pods) = tokio::try_join!(cluster.claims(namespace), cluster.sets(namespace), pods(cluster, namespace))?;
    Ok(exchange::unused_claims(exchange, &claims, &sets, &pods)
        .into_iter()
        .map(|claim| kubernetes::name(claim).to_owned())
        .collect())
}
