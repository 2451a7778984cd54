use guardian_ledger::{Fingerprint, GoodBackup, MemberData, Start};
use guardian_objects::{StatefulSet, names};
use jiff::SignedDuration;
use serde_json::{Value, json};

use super::*;

const INSTALLED: Timestamp = Timestamp::constant(1_800_000_000, 0);
const UPGRADED: Timestamp = Timestamp::constant(1_800_100_000, 0);

/// A PostgreSQL of the release `shop` that is created at the upgrade, with these changes.
pub(crate) fn manifest(name: &str, claim: &str, change: &Value) -> Value {
    let server = json!({"name": "postgres", "image": "postgres:17", "volumeMounts": [{"name": claim, "mountPath": "/data"}]});
    let mut set = json!({
        "metadata": {"name": name, "uid": "new", "creationTimestamp": UPGRADED, "labels": {"app.kubernetes.io/instance": "shop"}},
        "spec": {
            "serviceName": name, "selector": {"matchLabels": {"app": name}},
            "template": {"spec": {"containers": [server]}}, "volumeClaimTemplates": [{"metadata": {"name": claim}}],
        },
    });
    json_patch::merge(&mut set, change);
    set
}

fn set(name: &str, claim: &str, change: &Value) -> SetIdentity {
    SetIdentity::of(&StatefulSet::from_json(manifest(name, claim, change)))
}

/// The change that gives the server this image and these variables.
fn server(image: &str, env: &Value) -> Value {
    let server = json!({"name": "db", "image": image, "env": env, "volumeMounts": [{"name": "data", "mountPath": "/data"}]});
    json!({"spec": {"template": {"spec": {"containers": [server]}}}})
}

/// The change that puts the volume `data` on an ordinary PVC.
fn on_claim(name: &str) -> Value {
    let volumes = json!([{"name": "data", "persistentVolumeClaim": {"claimName": name}}]);
    json!({"spec": {"volumeClaimTemplates": null, "template": {"spec": {"volumes": volumes}}}})
}

fn claim(name: &str, created: Timestamp) -> (String, Claim) {
    (name.to_owned(), Claim { uid: format!("uid of {name}"), created, ..Claim::default() })
}

/// What is left of the guarded StatefulSet `db` with these changes, and that StatefulSet.
pub(crate) fn left_by(change: &Value) -> (Surroundings, Arc<SetIdentity>) {
    let old = SetIdentity::of(&{
        let mut old = manifest("db", "data", change);
        json_patch::merge(&mut old, &json!({"metadata": {"uid": "old", "creationTimestamp": INSTALLED}}));
        StatefulSet::from_json(old)
    });
    let claims: BTreeMap<_, _> = old.data_claims().map(|(name, _)| claim(&name, INSTALLED)).collect();
    let volume = claims.values().next().map(|claim| claim.uid.clone());
    let mut state = State::new("old");
    state.answered.insert(0, Start { container: "postgresql".into(), volume, ..Start::default() });
    state.data.identity = Some("7".into());
    remember(&old, |name| claims.get(name).cloned(), &mut state, INSTALLED + SignedDuration::from_mins(1));
    (Surroundings { sets: Vec::new(), claims, ledgers: BTreeMap::from([("db".into(), Arc::new(state))]) }, Arc::new(old))
}

fn left() -> Surroundings {
    left_by(&json!({})).0
}

fn with(mut around: Surroundings, change: impl FnOnce(&mut State)) -> Surroundings {
    change(Arc::make_mut(around.ledgers.get_mut("db").unwrap()));
    around
}

fn and(mut around: Surroundings, claim: (String, Claim)) -> Surroundings {
    around.claims.extend([claim]);
    around
}

fn is_successor(set: &SetIdentity, around: &Surroundings) -> bool {
    predecessors(set, around).iter().any(|old| !old.exists)
}

/// The ledger of a StatefulSet after the controller has looked at it.
fn noticed(set: &SetIdentity, around: &Surroundings, change: impl FnOnce(&mut State)) -> State {
    let mut state = around.ledgers.get(&set.name).map_or_else(|| State::new(&set.uid), |state| State::clone(state));
    change(&mut state);
    notice("shop", set, around, &mut state, UPGRADED + SignedDuration::from_mins(1));
    state
}

#[test]
fn a_successor_is_the_same_kind_of_database_in_the_same_place_without_the_data() {
    let (none, unlabelled) = (json!({}), json!({"metadata": {"labels": null}}));
    let by_helm = json!({"metadata": {"labels": null, "annotations": {"meta.helm.sh/release-name": "shop"}}});
    let same_pods = json!({"metadata": {"labels": null}, "spec": {"selector": {"matchLabels": {"app": "db"}}}});
    let of_blog = json!({"metadata": {"labels": {"app.kubernetes.io/instance": "blog"}}});
    let replica = server("postgres:17", &json!([{"name": "POSTGRES_REPLICATION_MODE", "value": "slave"}]));
    for (what, new, expected) in [
        ("a renamed claim", set("db", "storage", &unlabelled), true),
        ("a renamed StatefulSet", set("pg", "data", &none), true),
        ("another chart", set("pg", "data", &by_helm), true),
        ("the same pod labels", set("pg", "data", &same_pods), true),
        ("no volume any more", set("db", "data", &json!({"spec": {"volumeClaimTemplates": null}})), true),
        ("the same again", set("db", "data", &none), false),
        ("the old PVC by its name", set("pg", "data", &on_claim("data-db-0")), false),
        ("another release", set("pg", "data", &of_blog), false),
        ("nothing in common", set("pg", "data", &unlabelled), false),
        ("another kind", set("pg", "data", &server("mysql:8.4", &json!([]))), false),
        ("a replica", set("pg", "data", &replica), false),
        ("no pods", set("pg", "data", &json!({"spec": {"replicas": 0}})), false),
    ] {
        assert_eq!(is_successor(&new, &left()), expected, "{what}");
    }
}

#[test]
fn the_memory_lasts_as_long_as_the_pvcs_and_only_for_data() {
    let new = set("pg", "data", &json!({}));
    let restored = Claim { has_source: true, ..claim("", UPGRADED).1 };
    let heir = Arc::new(set("heir", "data", &on_claim("data-db-0")));
    for (what, around, expected) in [
        ("its own new PVC", and(left(), claim("data-pg-0", UPGRADED)), true),
        ("a prepared PVC", and(left(), claim("data-pg-0", INSTALLED)), false),
        ("a restored PVC", and(left(), ("data-pg-0".into(), restored)), false),
        ("deleted PVCs", Surroundings { claims: BTreeMap::new(), ..left() }, false),
        ("another PVC with that name", and(left(), ("data-db-0".into(), Claim::default())), false),
        ("another StatefulSet on them", Surroundings { sets: vec![heir], ..left() }, false),
        ("a cache", with(left(), |state| state.data.is_cache = true), false),
        ("replicas", with(left(), |state| state.data.has_only_replicas = true), false),
    ] {
        assert_eq!(is_successor(&new, &around), expected, "{what}");
    }
}

#[test]
fn an_ordinary_pvc_that_helm_has_just_created_is_empty() {
    let (around, _) = left_by(&on_claim("first"));
    let is_empty = |name, created| is_successor(&set("pg", "data", &on_claim(name)), &and(around.clone(), claim(name, created)));
    assert!(is_empty("second", UPGRADED - SignedDuration::from_hours(1)));
    assert!(!is_empty("second", INSTALLED) && !is_empty("first", INSTALLED));
}

#[test]
fn redis_counts_only_if_it_has_kept_keys_and_its_successor_has_a_volume() {
    let redis = server("redis:7", &json!([]));
    let (new, (unknown, _)) = (set("kv", "data", &redis), left_by(&redis));
    let member = MemberData { filled: Some(INSTALLED), ..MemberData::default() };
    let filled = with(unknown.clone(), |state| state.data.members = BTreeMap::from([(0, member)]));
    assert!(is_successor(&new, &filled) && !is_successor(&new, &unknown));
    assert!(!is_successor(&set("kv", "unmounted", &redis), &filled));
}

#[test]
fn the_ledger_of_an_earlier_release_is_enough() {
    let mut around = with(left(), |state| state.data.remembered = None);
    let (recreated, renamed) = (set("db", "storage", &json!({})), set("pg", "data", &json!({})));
    assert!(is_successor(&recreated, &around) && !is_successor(&renamed, &around));
    around.claims.get_mut("data-db-0").unwrap().releases.insert("shop".into());
    assert!(is_successor(&renamed, &around) && !is_successor(&set("my", "data", &server("mysql:8.4", &json!([]))), &around));
}

#[test]
fn the_loss_is_reported_when_the_predecessor_is_gone_and_only_once() {
    let (new, (around, old)) = (set("pg", "data", &json!({})), left_by(&json!({})));
    let mut around = with(around, |state| state.content.last_good = Some(GoodBackup { id: "4f".into(), time: INSTALLED }));
    assert_eq!(noticed(&new, &Surroundings { sets: vec![old], ..around.clone() }, |_| ()), State::new("new"));

    let mut state = noticed(&new, &around, |_| ());
    let advice = state.advice_for_lost_data("shop", "pg").unwrap();
    assert!(
        advice.contains("on PVC data-db-0") && advice.contains("pg --of shop/db --backup 4f") && !advice.contains("no backup"),
        "{advice}"
    );
    assert_eq!(state.data.identity.as_deref(), Some("7"), "so that it is recognised when it is back");

    state.accept_data(Fingerprint::default());
    around.ledgers.insert("pg".into(), Arc::new(state));
    assert_eq!(noticed(&new, &around, |_| ()).data.loss, None);
    assert!(!is_successor(&set("third", "data", &json!({"metadata": {"uid": "third"}})), &around));
}

#[test]
fn a_migration_and_a_second_database_are_no_loss() {
    let new = set("pg", "data", &json!({}));
    let is_lost = |set: &SetIdentity, around: &Surroundings| noticed(set, around, |_| ()).data.loss.is_some();
    let stopped = |at| with(left(), |state| state.data.remembered.as_mut().unwrap().stopped = Some(at));
    assert!(!is_lost(&new, &stopped(UPGRADED + SignedDuration::from_secs(30))) && is_lost(&new, &stopped(INSTALLED)));
    for (allowed, expected) in [("other, db", false), ("other", true)] {
        let annotated = set("pg", "data", &json!({"metadata": {"annotations": {(names::ALLOW_EMPTY_START): allowed}}}));
        assert_eq!(is_lost(&annotated, &left()), expected);
    }
    let created = |at: Timestamp| set("pg", "data", &json!({"metadata": {"creationTimestamp": at}}));
    assert!(!is_lost(&created(INSTALLED + SignedDuration::from_hours(1)), &left()), "it has run beside it for a day");
    let installed_later =
        with(left(), |state| state.data.remembered.as_mut().unwrap().since = UPGRADED + SignedDuration::from_secs(9));
    assert!(!is_lost(&new, &installed_later));
    let moves: [fn(&mut State); 3] = [
        |state| state.data.has_replicated = true,
        |state| state.accept_restored(Fingerprint::default()),
        |state| state.data.identity = Some("7".into()),
    ];
    for moved in moves {
        assert_eq!(noticed(&new, &left(), moved).data.loss, None);
    }
}

#[test]
fn the_loss_outlives_the_ledger_of_the_same_name_and_ends_on_the_old_pvcs() {
    let mut state = noticed(&set("db", "storage", &json!({})), &left(), |_| ());
    state.sees("new", &(0..1));
    state.begin_anew();
    assert!(state.data.loss.is_some() && state.answered.is_empty());

    let around = with(left(), |stored| *stored = state);
    let again = |claim| set("db", claim, &json!({"metadata": {"uid": "third"}}));
    assert!(is_successor(&again("another"), &around) && noticed(&again("another"), &around, |_| ()).data.loss.is_some());
    assert_eq!(noticed(&again("data"), &around, |_| ()).data.loss, None);
    assert_eq!(noticed(&again("another"), &Surroundings { claims: BTreeMap::new(), ..around }, |_| ()).data.loss, None);
}

#[test]
fn a_second_database_is_no_successor_of_a_first_one_that_is_created_again() {
    let (second, (around, first)) = (set("pg", "data", &json!({})), left_by(&json!({})));
    let lost = noticed(&second, &around, |_| ());
    for (created, is_lost) in [(UPGRADED + SignedDuration::from_secs(55), true), (UPGRADED, false)] {
        let mut back = SetIdentity::clone(&first);
        back.created = Some(created);
        let around = Surroundings { sets: vec![Arc::new(back)], ..around.clone() };
        assert_eq!(noticed(&second, &around, |state| state.clone_from(&lost)).data.loss.is_some(), is_lost);
    }
    // The release is installed again, and only the PVCs of the second database were deleted.
    for (since, expected) in [(INSTALLED, false), (UPGRADED, true)] {
        let (mut around, mut earlier) = (left(), State::new("earlier"));
        earlier.data.remembered = Some(RememberedSet { since, ..RememberedSet::default() });
        around.ledgers.insert("pg".into(), Arc::new(earlier));
        assert_eq!(is_successor(&second, &around), expected);
    }
}

#[test]
fn a_predecessor_may_not_go_while_its_successor_is_empty() {
    let (around, old) = left_by(&json!({}));
    let soon = UPGRADED + SignedDuration::from_mins(1);
    let beside =
        |change: &Value| Surroundings { sets: vec![Arc::clone(&old), Arc::new(set("pg", "data", change))], ..around.clone() };
    assert_eq!(empty_successor("db", &beside(&json!({})), soon), Some("pg"));
    assert_eq!(empty_successor("pg", &beside(&json!({})), soon), None, "a rollback");
    assert_eq!(empty_successor("db", &beside(&json!({})), soon + SignedDuration::from_hours(25)), None);
    for harmless in [
        json!({"metadata": {"annotations": {(names::ALLOW_EMPTY_START): "db"}}}),
        json!({"metadata": {"creationTimestamp": INSTALLED}}),
        json!({"metadata": {"labels": {"app.kubernetes.io/instance": "blog"}}}),
        on_claim("data-db-0"),
    ] {
        assert_eq!(empty_successor("db", &beside(&harmless), soon), None, "{harmless}");
    }
}

#[test]
fn the_loss_is_reported_while_the_predecessor_exists_without_its_services() {
    let (around, old) = left_by(&json!({}));
    let new = set("pg", "data", &json!({}));
    let reached = |has_service| {
        with(Surroundings { sets: vec![Arc::clone(&old)], ..around.clone() }, |state| {
            state.data.topology.has_service = has_service;
        })
    };
    assert_eq!(noticed(&new, &reached(None), |_| ()).data.loss, None);
    let lost = noticed(&new, &reached(Some(false)), |_| ());
    assert!(noticed(&new, &reached(Some(false)), |state| state.clone_from(&lost)).data.loss.is_some());
    assert_eq!(noticed(&new, &reached(Some(true)), |state| state.clone_from(&lost)).data.loss, None);
}

#[test]
fn the_empty_volume_of_an_upgrade_that_was_rolled_back_is_no_data() {
    let (mut around, old) = left_by(&json!({}));
    let renamed = set("renamed", "data", &json!({}));
    around.sets = vec![old, Arc::new(renamed.clone())];
    let retried = and(around, claim("data-renamed-0", UPGRADED - SignedDuration::from_mins(5)));
    assert_eq!(empty_successor("db", &retried, UPGRADED), Some("renamed"));
    let copied_while_stopped = with(retried, |state| state.data.remembered.as_mut().unwrap().stopped = Some(INSTALLED));
    assert!(!is_successor(&renamed, &copied_while_stopped));
}
