use serde_json::json;

use super::*;

/// Chooses on the tenth day, from lines such as `3 a 100 c1`: the day, the installation, the bytes, and the cluster if there is a source.
fn chosen(lines: &str) -> Result<Stored, String> {
    let snapshot = |line: &str| {
        let words = Vec::from_iter(line.split_whitespace());
        let source = words.get(3).map(|cluster| Source { name: "production".to_owned(), cluster: (*cluster).to_owned() });
        let tags = Vec::from_iter([words[1].to_owned()].into_iter().chain(source.iter().flat_map(Source::tags)));
        json!({
            "id": format!("{}{}", words[1], words[0]), "time": format!("2027-01-{:0>2}T03:00:00Z", words[0]), "hostname": "shop/db",
            "paths": ["/dump"], "tags": tags, "summary": {"total_bytes_processed": words[2].parse::<u64>().unwrap()},
        })
    };
    let all = json!(Vec::from_iter(lines.split(';').filter(|line| !line.is_empty()).map(snapshot)));
    let here = Source { name: "production".to_owned(), cluster: "here".to_owned() };
    choose(&serde_json::from_value::<Vec<Snapshot>>(all).unwrap(), "shop/db", &here, "2027-01-10T03:05:00Z".parse().unwrap())
}

#[test]
fn the_newest_dump_is_restored_if_nothing_else_can_be_meant() {
    assert_eq!(chosen(""), Ok(Stored::Nothing));
    for (backups, id) in [("9 a 100 here; 10 a 100 here", "a10"), ("9 a 100 lost", "a9"), ("8 a 100 here; 9 a 100", "a9")] {
        assert_eq!(chosen(backups), Ok(Stored::Dump(id.to_owned())), "{backups}");
    }
}

#[test]
fn a_person_decides_wherever_the_newest_dump_may_be_the_wrong_one() {
    for (backups, why) in [
        ("10 a 100 other", "another cluster"),
        ("9 a 100", "no source"),
        ("8 a 100 here; 9 a 10 here", "much smaller"),
        ("8 a 100 here; 9 b 100 here", "several installations"),
    ] {
        let error = chosen(backups).unwrap_err();
        assert!(error.contains(why), "{backups}: {error}");
    }
}

#[test]
fn a_cluster_sees_no_backup_of_another_source() {
    let with = |tags: &[&str]| serde_json::from_value::<Snapshot>(json!({"tags": tags})).unwrap();
    let staging = Source { name: "staging".to_owned(), ..Source::default() };
    let seen = [&["source=production"][..], &["source=staging"], &[]].map(|tags| staging.sees(&with(tags)));
    assert_eq!(seen, [false, true, true]);
}
