use guardian_objects::names::POLICY_KEY;

use super::*;

/// The keys of `backup` begin in line 5.
fn parsed(from: &str, keys: &str) -> Result<Policy, String> {
    let keys = keys.replace('\n', "\n  ");
    let parameters = if from == "postgres" { "with: {primaryService: primary}\n" } else { "" };
    let text =
        format!("apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\nfrom: {from}\nbackup:\n  {keys}\n{parameters}");
    crate::parse("db", &[(POLICY_KEY.to_owned(), text)].into()).map_err(|invalid| invalid.to_string())
}

#[test]
fn a_few_lines_declare_backups() {
    let policy = parsed("postgres-basic", "repository: a/b\nkeep: {daily: 14, monthly: 6}\npointInTime: 7d").unwrap();
    let expected = BackupPlan {
        repository: "a/b".to_owned(),
        time_zone: "UTC".to_owned(),
        keep: Keep { daily: Some(14), monthly: Some(6), ..Keep::default() },
        point_in_time: Some(7),
        timeout_seconds: 6 * 3600,
        ..BackupPlan::default()
    };
    assert_eq!(policy.backup, Some(expected));
}

#[test]
fn only_the_restore_of_an_empty_database_changes_the_template() {
    for engine in RESTORABLE {
        let revision = |keys| parsed(engine, keys).unwrap().revision_in_templates();
        assert_eq!(revision("repository: a/b"), revision("repository: c/d\nkeep: {days: 3}"), "{engine}");
        let has_gate = engine == "postgres";
        assert_eq!(revision("repository: a/b") == revision("repository: a/b\nrestoreIfEmpty: true"), has_gate, "{engine}");
    }
}

#[test]
fn a_wrong_key_is_refused_with_its_line() {
    for (from, key, words) in [
        ("postgres-basic", "pointInTme: 7d", "did you mean `pointInTime`"),
        ("postgres-basic", "image: mine", "unknown key"),
        ("postgres-basic", "pointInTime: 7", "such as 7d"),
        ("postgres-basic", "keep: {daily: 0}", "at least 1"),
        ("postgres-basic", "keep: {yearly: 1}", "unknown key"),
        ("postgres-basic", "schedule: nightly", "nightly"),
        ("postgres-basic", "schedule: '0 0 31 2 *'", "due at some time"),
        ("postgres-basic", "timeZone: Mars/Base", "Mars/Base"),
        ("postgres-basic", "rateLimit: 20", "at least 1M"),
        ("postgres-basic", "shrinkLimit: 100%", "0% to 99%"),
        ("postgres-basic", "withoutVolumes: ['a --of=b']", "a --of=b"),
        ("postgres-basic", "keep: {days: 1}\nprove: false", "without a proof"),
        ("mysql-basic", "pointInTime: 7d", "from: postgres-basic"),
        ("galera-basic", "restoreIfEmpty: true", "mysql-basic"),
    ] {
        let error = parsed(from, &format!("repository: a/b\n{key}")).unwrap_err();
        assert!(error.contains("policy.yaml:6:") && error.contains(words), "{key}: {error}");
    }
    assert!(parsed("postgres-basic", "repository: restic").unwrap_err().contains("such as backups/restic"));
    assert!(parsed("kafka-basic", "repository: a/b").unwrap_err().contains("the task `dump`"));
    let without_init = parsed("redis-basic\nwithout: [init]", "repository: a/b\nrestoreIfEmpty: true");
    assert!(without_init.unwrap_err().contains("the built-in hook `init`"));
}
