//! Finds or writes the policy for each StatefulSet of a database, and stores the new ones.

use guardian_advice::draft::{self, Objects, Wishes};
use guardian_objects::{ConfigMap, Object, StatefulSet, of_kind};
use guardian_policy::Policy;
use guardian_restart::first_restart;

use super::member::Member;
use crate::ops::check;
use crate::ops::new::stored;
use crate::plumbing::approve;
use crate::plumbing::failure::Failure;
use crate::plumbing::set::Set;

/// What the user wants in the policies that are written.
#[derive(Clone, Copy)]
pub(crate) struct Additions<'a> {
    /// The bytes up to which the volumes may grow.
    pub(crate) grow_to: Option<u64>,
    /// The image from which pods get BusyBox if they lack a program.
    pub(crate) shell: &'a str,
    /// The name of a StatefulSet, and the key `backup` for its policy.
    pub(crate) backup: Option<(&'a str, &'a str)>,
}

/// The StatefulSets of the database to which this one belongs, with their policies. It changes nothing.
pub(super) async fn members(named: &Set, Additions { grow_to, shell, backup }: Additions<'_>) -> Result<Vec<Member>, Failure> {
    let Set { cluster, namespace, .. } = named;
    let stored = stored::objects(cluster, namespace).await?;
    let around: Vec<&Object> = stored.iter().collect();
    let approved = check::approved_policies(cluster, namespace).await.unwrap_or_default();
    let mut members = Vec::new();
    for name in stored::database_of(&named.object, &around) {
        let set = Set::open(cluster, namespace, name).await?;
        let listed = of_kind::<StatefulSet>(&stored).find(|listed| listed.name() == name);
        let objects = Objects::new(listed.unwrap_or(&set.object), around.clone());
        let growth_rules = match grow_to.map(|most| draft::growth_rules(&objects, most)) {
            // Another member of the group, such as an arbiter, may have no volume.
            Some(Err(_)) if name != named.name() => None,
            rules => rules.transpose()?,
        };
        let member = if let Some((policy, _)) = Policy::choose_for(&approved, &first_restart::included(&set.object)) {
            require_growth(policy, grow_to, growth_rules.as_deref())?;
            let policy = policy.clone();
            Member::new(set, policy, None)
        } else {
            let backup = backup.filter(|(set, _)| *set == name).map(|(_, key)| key);
            let mut wishes = Wishes { rules: growth_rules.as_deref(), backup, ..Wishes::default() };
            let (usual, _) = write(&objects, &[], wishes)?;
            if usual.inject.shell.is_some() || check::needs_busybox(&set, &usual).await? {
                wishes.shell = Some(shell);
            }
            let (policy, manifest) = write(&objects, &stored, wishes)?;
            Member::new(set, policy, Some(manifest))
        };
        require_plain_restart(&member.policy)?;
        members.push(member);
    }
    Ok(members)
}

/// Fails if an existing policy needs these rules to let the volumes grow as requested.
fn require_growth(existing: &Policy, grow_to: Option<u64>, rules: Option<&str>) -> Result<(), Failure> {
    match rules {
        Some(rules) if largest_volume(existing) != grow_to => {
            Err(format!("--grow-to does not change the existing policy {}. Put this into it:\n{rules}", existing.name).into())
        }
        _ => Ok(()),
    }
}

fn require_plain_restart(policy: &Policy) -> Result<(), Failure> {
    if policy.prepares_data() {
        let page = "follow \"A database that already runs\" in docs/guide/databases.md";
        return Err(
            format!("policy {} creates the cluster itself, so its first restart needs more steps: {page}", policy.name).into()
        );
    }
    Ok(())
}

/// The bytes up to which the rules of a policy let a volume grow.
pub(crate) fn largest_volume(policy: &Policy) -> Option<u64> {
    policy.rules.iter().filter_map(|rule| Some(rule.expansion()?.max)).max()
}

/// Writes the policy for a StatefulSet. It never replaces a ConfigMap among `around` that has other contents.
fn write(objects: &Objects<'_>, around: &[Object], wishes: Wishes<'_>) -> Result<(Policy, String), Failure> {
    let draft = draft::write(objects, wishes)?;
    if let Some(warning) = draft.warning {
        return Err(format!("{warning}. `guardian new` prints that policy").into());
    }
    let map: ConfigMap = serde_saphyr::from_str(&draft.manifest)?;
    let name = map.name();
    let data = map.data();
    if of_kind::<ConfigMap>(around).any(|other| other.name() == name && other.data() != data) {
        return Err(format!("there is already a ConfigMap {name}, which is no approved policy for it: approve it with `guardian policy approve`, or delete it").into());
    }
    Ok((guardian_policy::parse(name, &data).map_err(|invalid| invalid.to_string())?, draft.manifest))
}

/// Approves an existing policy again, because an approval by 0.4.0 does not let it guard running pods.
pub(super) async fn renew_approval(member: &Member) -> Result<(), Failure> {
    let Set { cluster, namespace, .. } = &member.set;
    let stored = approve::policies(cluster, namespace).await?;
    let in_force: Vec<_> = stored.iter().filter(|stored| stored.digest == member.policy.digest).collect();
    approve::approve(cluster, namespace, &in_force, false).await.into_iter().try_for_each(|(_, result)| result)
}

/// Applies the manifest of a member's policy, and approves that policy.
pub(super) async fn store(member: &Member, manifest: &str) -> Result<(), Failure> {
    let Set { cluster, namespace, .. } = &member.set;
    cluster.apply(&serde_saphyr::from_str(manifest)?).await?;
    let stored = approve::policies(cluster, namespace).await?;
    let waiting: Vec<_> = stored.iter().filter(|stored| stored.waits && stored.digest == member.policy.digest).collect();
    let approvals = approve::approve(cluster, namespace, &waiting, false).await;
    approvals.into_iter().try_for_each(|(_, result)| result)
}
