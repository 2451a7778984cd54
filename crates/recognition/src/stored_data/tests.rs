use guardian_ledger::Inspected;
use guardian_objects::PodTemplate;
use serde_json::json;

use super::{StoredData, Transition};

/// `container` has further members of the container, which mounts the claim `data` at `/srv` unless they say otherwise.
fn template(image: &str, container: &str) -> PodTemplate {
    let mut own = json!({"name": "db", "image": image, "volumeMounts": [{"name": "data", "mountPath": "/srv"}]});
    json_patch::merge(&mut own, &serde_saphyr::from_str(&format!("{{{container}}}")).unwrap());
    let claim = |name| json!({"name": name, "persistentVolumeClaim": {"claimName": name}});
    PodTemplate::from_json(
        json!({"spec": {"containers": [own], "volumes": [{"name": "scratch", "emptyDir": {}}, claim("first"), claim("second")]}}),
    )
}

/// The objection, or a doubt after the word `doubt`, or nothing. `answer` is the output of the command `inspect`.
fn verdict(old: &PodTemplate, new: &PodTemplate, answer: &str) -> String {
    let (old, new) = (StoredData::of(old).unwrap(), StoredData::of(new).unwrap());
    let answer = Inspected::parse(answer).map(|answer| answer.server);
    let transition = Transition::of(&old, &new, answer.as_ref());
    let doubt = transition.doubt().map(|doubt| format!("doubt: {doubt}"));
    assert!(doubt.as_ref().is_none_or(|doubt| doubt.len() < 190), "the API server would cut {doubt:?}");
    transition.objection().map(|why| why.to_string()).or(doubt).unwrap_or_default()
}

fn objection(old: &PodTemplate, new: &PodTemplate) -> String {
    Some(verdict(old, new, "")).filter(|said| !said.starts_with("doubt")).unwrap_or_default()
}

/// `expected` is a part of the objection, `doubt`, or empty if the change passes without a word.
#[track_caller]
fn expect(old: &PodTemplate, new: &PodTemplate, answer: &str, expected: &str) {
    let said = verdict(old, new, answer);
    let is_right =
        said.contains(expected) && said.is_empty() == expected.is_empty() && said.starts_with("doubt") == (expected == "doubt");
    assert!(
        is_right,
        "{} to {}, after {answer:?}: {said}",
        old.spec().containers()[0].as_json(),
        new.spec().containers()[0].as_json()
    );
}

#[test]
fn a_version_that_cannot_open_the_data_is_refused() {
    for (old, new, why) in [
        ("postgres:17.5", "postgres:18", "PostgreSQL 18 cannot open the data of PostgreSQL 17."),
        (
            "postgres:17-alpine@sha256:0a",
            "registry:5000/bitnami/postgresql:16.4.0-debian-12-r1",
            "that PostgreSQL 17 has written",
        ),
        ("postgis/postgis:16-3.5", "pgvector/pgvector:0.8.0-pg17", "PostgreSQL 17 cannot"),
        ("timescale/timescaledb:2.17.2-pg16", "timescale/timescaledb:latest-pg17", "PostgreSQL 17 cannot"),
        ("mysql:5.7", "mysql:9", "Go to 8.0 first"),
        ("mysql:8.0.40", "mysql:9.1", "Go to 8.4 first"),
        ("mysql:8.4", "mysql:8.0", "that MySQL 8.4 has written"),
        ("mariadb:11.4", "mariadb:10.11", "that MariaDB 11.4 has written"),
        ("mongo:6.0", "mongo:8", "Go to 7.0 first"),
        ("mongo:8.0", "mongo:5.0", "Go to 7.0 first"),
        ("quay.io/coreos/etcd:v3.4.23", "quay.io/coreos/etcd:v3.6.0", "Go to 3.5 first"),
        ("rabbitmq:3.12-management", "rabbitmq:4.1", "Go to 3.13 first"),
        ("rabbitmq:4.1.4", "rabbitmq:4.3.0", "Go to 4.2 first"),
        ("rabbitmq:3.13", "rabbitmq:4-management", "Go to 4.2 first"),
        ("opensearchproject/opensearch:2.18.0", "opensearchproject/opensearch:3.2.0", "Go to 2.19 first"),
        ("opensearchproject/opensearch:2.19.3", "opensearchproject/opensearch:2.19.2", "that OpenSearch 2.19.3 has written"),
        ("mysql:8.0.36", "mysql:8.0.34", "a downgrade needs 8.0.35"),
        ("mysql:5.7.44", "mysql:8", "Go to 8.0 first"),
        ("mysql:8.0.40", "mariadb:11.4.4", "the format MySQL 8"),
        ("mariadb:10.11", "mysql:8.0", "the format MariaDB"),
        ("percona:8.0.40", "percona:5.7", "that MySQL 8.0 has written"),
        ("redis:7.4.2", "valkey/valkey:8.1.3", "the format RDB 12"),
        ("redis:8.2.1", "redis:7.2.7", "the format RDB 12"),
        ("redis:8", "valkey/valkey:9", "cannot read the files of Redis"),
        ("valkey/valkey:9.0", "valkey/valkey:8.1", "the format RDB 80"),
        ("timescale/timescaledb-ha:pg16.4-ts2.17.1", "timescale/timescaledb-ha:pg17.2-ts2.17.2", "PostgreSQL 17 cannot"),
        ("tensorchord/pgvecto-rs:pg14-v0.2.0", "tensorchord/pgvecto-rs:pg16-v0.2.0", "PostgreSQL 16 cannot"),
        ("percona/percona-distribution-postgresql:16.8-2", "percona/percona-distribution-postgresql:17", "PostgreSQL 17 cannot"),
        ("postgres:17.6", "postgres:17.6-alpine", "musl instead of glibc"),
        ("mirror.test/postgres:17-alpine3.22", "mirror.test/postgres:17", "glibc instead of musl"),
        ("postgres:17-alpine", "pgvector/pgvector:pg17", "glibc instead of musl"),
    ] {
        let said = objection(&template(old, ""), &template(new, ""));
        assert!(said.contains(why), "{old} to {new}: {said}");
    }
}

#[test]
fn a_legal_change_and_a_tag_that_cannot_be_read_pass() {
    for (old, new) in [
        ("postgres:17.6", "postgres:17.2-bookworm"),
        ("postgis/postgis:17-3.4", "postgis/postgis:17-3.5"),
        ("timescale/timescaledb:2.17-pg16", "timescale/timescaledb:3.0-pg16"),
        ("postgres:17", "postgres:latest"),
        ("postgres:17", "postgres@sha256:18"),
        ("shop/postgres:1.4", "shop/postgres:2.0"),
        ("shop/postgres:20260101", "shop/postgres:20260202"),
        ("shop/postgres-tuned:11", "shop/postgres-tuned:12"),
        ("mysql:8.0", "mysql:8.4"),
        ("mysql:8.4", "mysql:8"),
        ("mysql:8", "mysql:9.1"),
        ("mysql:8.4.5", "mysql:8.4.2"),
        ("mysql:5.7", "mariadb:10.11"),
        ("mariadb:10.6", "mariadb:11.8"),
        ("mongo:7.0", "mongo:8.0"),
        ("mongo:8.0", "mongo:7.0"),
        ("redis:7", "redis:8"),
        ("redis:7.2.7", "valkey/valkey:8.1.3"),
        ("valkey/valkey:8.1", "redis:7.4"),
        ("redis:8.2.1", "redis:7.4.2"),
        ("redis:8.12.1", "redis:8"),
        ("redis:7.4", "redis:7.4-alpine"),
        ("mysql:8.0.40", "mysql:8.0.35"),
        ("mysql:8.0.30", "mysql:8.0.31"),
        ("mysql:8.0.30", "mysql:8.0"),
        ("mysql:5.7.44", "mysql:5.7.30"),
        ("rabbitmq:3.13", "rabbitmq:4.2"),
        ("opensearchproject/opensearch:2.19.1", "opensearchproject/opensearch:3"),
        ("postgres:17-alpine3.21", "postgres:17-alpine3.22"),
        ("postgres:17-alpine", "timescale/timescaledb:2.20-pg17"),
        ("postgres:17-alpine", "shop/postgres:17"),
    ] {
        assert_eq!(objection(&template(old, ""), &template(new, "")), "", "{old} to {new}");
    }
}

#[test]
fn data_that_moves_is_refused_and_the_same_place_under_another_path_is_not() {
    let pgdata = |folder: &str| format!("env: [{{name: PGDATA, value: '{folder}'}}]");
    let mount = |rest: &str| format!("volumeMounts: [{{{rest}}}]");
    let of_image = mount("name: data, mountPath: /var/lib/postgresql/data");
    let on_data = mount("name: data, mountPath: /data");
    for (image, old, new, why) in [
        (
            "postgres:17",
            pgdata("/srv/pg"),
            pgdata("/srv/new"),
            "in the folder `pg` on the volume `data`, but the server would look in the folder `new`",
        ),
        ("postgres:17", pgdata("/srv/pg"), pgdata("/srv/pg/"), ""),
        ("postgres:17", pgdata("/srv/pg"), pgdata("/pg"), "/pg, which is on no PVC"),
        ("postgres:17", pgdata("/srv/pg"), String::new(), "which is on no PVC"),
        ("postgres:17", pgdata("/srv/pg"), pgdata("$(HOME)/pg"), ""),
        ("postgres:17", pgdata("/srv/pg"), "envFrom: [{configMapRef: {name: db}}]".to_owned(), ""),
        ("postgres:17", pgdata("/srv/pg"), pgdata("/mnt") + ", " + &mount("name: data, mountPath: /mnt, subPath: pg"), ""),
        ("postgres:17", pgdata("/tmp/pg"), pgdata("/srv/pg"), ""),
        (
            "postgres:17",
            of_image.clone(),
            format!("{of_image}, {}", pgdata("/var/lib/postgresql/data/pgdata")),
            "the folder `pgdata`",
        ),
        ("postgres:17", of_image.clone(), format!("{of_image}, {}", pgdata("/var/lib/postgresql/data")), ""),
        ("postgres:17", of_image.clone(), mount("name: data, mountPath: /var/lib/postgresql"), "the folder `data` on"),
        (
            "postgres:17",
            mount("name: data, mountPath: /var/lib/postgresql/data, subPath: data"),
            mount("name: data, mountPath: /var/lib/postgresql"),
            "hides the PVC",
        ),
        (
            "postgres:17",
            mount("name: data, mountPath: /var/lib/postgresql"),
            mount("name: data, mountPath: /var/lib/postgresql/data, subPath: data"),
            "",
        ),
        ("redis", on_data.clone(), format!("{on_data}, args: [--dir, /data/db]"), "the folder `db`"),
        ("redis:7", on_data.clone(), format!("{on_data}, workingDir: /data/db"), "the folder `db`"),
        ("redis:7", on_data.clone(), format!("{on_data}, args: [--dir, /data]"), ""),
        ("redis:7", format!("{on_data}, args: [/etc/redis.conf]"), format!("{on_data}, args: [--dir, /data/db]"), ""),
        ("postgres:latest", of_image.clone(), mount("name: data, mountPath: /var/lib/postgresql"), "no longer mounted"),
        ("mysql:8.4", String::new(), mount("name: data, mountPath: /srv, subPath: mysql"), "no longer mounted"),
        ("mysql:8.4", "args: [--datadir=/srv/a]".to_owned(), "args: [--datadir, /srv/b]".to_owned(), "the folder `b`"),
        ("redis:7", mount("name: first, mountPath: /data"), mount("name: second, mountPath: /data"), "of the volume `first`"),
        ("redis:7", mount("name: first, mountPath: /data"), mount("name: scratch, mountPath: /data"), "no longer mounted"),
        ("redis:7", mount("name: scratch, mountPath: /data"), mount("name: first, mountPath: /data"), ""),
        (
            "redis:7",
            mount("name: data, mountPath: /data}, {name: first, mountPath: /dumps"),
            mount("name: data, mountPath: /data"),
            "",
        ),
    ] {
        let said = objection(&template(image, &old), &template(image, &new));
        assert!(said.contains(why) && said.is_empty() == why.is_empty(), "{image}, {old} to {new}: {said}");
    }
}

#[test]
fn a_database_without_a_pvc_may_change_its_version() {
    let scratch = "volumeMounts: [{name: scratch, mountPath: /var/lib/postgresql/data}]";
    assert_eq!(objection(&template("postgres:17", scratch), &template("postgres:18", scratch)), "");
}

#[test]
fn where_a_tag_cannot_tell_the_database_decides_and_without_its_answer_there_is_a_doubt() {
    let native = "version: MySQL 8.0.40\nblocks: 8.4 Change the account app.\nblocks: 9.0 Change the account app.";
    let compatible_with_6 = "version: MongoDB 7.0.2\nblocks: 7.1 Raise it.\nneeds: 6.0 Lower it.";
    for (old, new, answer, expected) in [
        ("postgres:latest", "postgres:18", "version: PostgreSQL 17.6", "PostgreSQL 18 cannot open the data of PostgreSQL 17"),
        ("postgres:latest", "postgres:17", "version: PostgreSQL 17.6", ""),
        ("postgres:latest", "postgres:17", "", "doubt"),
        ("postgres:17", "postgres:latest", "version: PostgreSQL 17.6", "doubt"),
        ("shop/postgres:1.4", "shop/postgres:2.0", "version: PostgreSQL 17.6\nlibc: musl", ""),
        ("shop/postgres:17.1", "shop/postgres:17.2", "version: PostgreSQL 17.1\nlibc: musl", ""),
        ("shop/postgres:17", "postgres:17", "version: PostgreSQL 17.6\nlibc: musl", "glibc instead of musl"),
        ("shop/postgres:17", "postgres:17-alpine", "version: PostgreSQL 17.6\nlibc: musl", ""),
        ("shop/postgres:17", "postgres:17-alpine", "", "doubt"),
        ("bitnami/postgresql:17.6.0", "bitnamilegacy/postgresql:17.6.0", "", ""),
        ("mysql:8", "mysql:8.0", "version: MySQL 8.4.3", "that MySQL 8.4 has written"),
        ("mysql:8", "mysql:8.0", "version: MySQL 8.0.40", ""),
        ("mysql:8", "mysql:8.0", "", "doubt"),
        ("mysql:8", "mirror.test/mysql:8", native, ""),
        ("mysql:8.0", "mysql:8.0.30", "version: MySQL 8.0.40", "a downgrade needs"),
        ("mysql:8.0", "mysql:8.4", native, "not ready for MySQL 8.4. Change the account app. The guardian"),
        ("mysql:8.0", "mysql:8", native, "not ready for MySQL 8.4"),
        ("mysql:8.0.40", "mysql:8.0.41", native, ""),
        ("mysql:8.0", "mysql:8.4", "version: MySQL 8.0.40", ""),
        ("mysql:8.0", "mysql:8.4", "", "doubt"),
        ("mysql:8.4.2", "mysql:8.4.3", "", ""),
        ("mongo:7.0", "mongo:8.0", compatible_with_6, "Raise it"),
        ("mongo:7.0", "mongo:6.0", compatible_with_6, ""),
        ("mongo:7.0", "mongo:6.0", "version: MongoDB 7.0.2\nneeds: 7.0 Lower it.", "Lower it"),
        ("mongo:7.0", "mongo:8.0", "", "doubt"),
        ("mongo:7.0", "mongo:8.0", "version: MongoDB 7.0.2\nlimits: unknown", "doubt"),
        ("mongo:6", "mongo:7", "version: MongoDB 6.0.9\nblocks: 7.1 Raise it.", ""),
        ("mongo:7", "mongo:8", "version: MongoDB 7.0.2\nblocks: 8.1 Raise it.", "doubt"),
        ("mongo:7.0.2", "mongo:7.0.3", "", ""),
        ("redis:7", "valkey/valkey:8", "version: Redis 7.4.2", "RDB 12"),
        ("redis:7", "valkey/valkey:8", "version: Redis 7.0.15", ""),
        ("redis:7", "valkey/valkey:8", "", "doubt"),
        ("redis:8.10", "redis:8.8", "", "doubt"),
    ] {
        expect(&template(old, ""), &template(new, ""), answer, expected);
    }
}

#[test]
fn a_setting_in_the_template_can_lift_a_limit_of_the_data() {
    let (native, plugin) =
        ("version: MySQL 8.4.1\nblocks: 8.4 Change it.\nblocks: 9.0 Change it.", "args: [--mysql-native-password=ON]");
    expect(&template("mysql:8.0", ""), &template("mysql:8.4", plugin), native, "");
    expect(&template("mysql:8.4", plugin), &template("mysql:8.4", ""), native, "Change it");
    expect(&template("mysql:8.4", plugin), &template("mysql:9.1", plugin), native, "Change it");
    // The plugin is turned on in a file.
    expect(&template("mysql:8.4.1", ""), &template("mysql:8.4.2", ""), native, "");
    let relaxed = template("valkey/valkey:8.1", "args: [--rdb-version-check, relaxed]");
    expect(&template("valkey/valkey:9.0", ""), &relaxed, "", "doubt");
}

#[test]
fn redis_gets_an_append_only_file_only_if_it_has_one() {
    let with = |args: &str| template("redis:7.4", &format!("args: [{args}]"));
    for (old, new, answer, expected) in [
        ("", "--appendonly, 'yes'", "setting: appendonly no", "CONFIG SET appendonly yes"),
        ("--appendonly, 'no'", "--appendonly, 'yes'", "setting: appendonly yes\nsetting: appendonly no", "CONFIG SET"),
        ("", "--appendonly, 'yes'", "setting: appendonly yes", ""),
        ("", "--appendonly, 'yes'", "", "doubt"),
        ("--appendonly, 'yes'", "--appendonly, 'yes', --maxmemory, 1g", "setting: appendonly no", ""),
        ("", "--maxmemory, 1g", "setting: appendonly no", ""),
    ] {
        expect(&with(old), &with(new), answer, expected);
    }
}

#[test]
fn a_folder_that_only_a_file_names_is_known_from_the_database() {
    let redis = |args: &str| template("redis:7.4", &format!("args: [/etc/redis.conf, {args}]"));
    expect(&redis(""), &redis("--dir, /srv/b"), "folder: /srv/a", "the folder `a`");
    expect(&redis(""), &redis("--dir, /srv/a"), "folder: /srv/a", "");
    let mysql = |tag: &str| template(&format!("mysql:{tag}"), "volumeMounts: [{name: data, mountPath: /var/lib/mysql}]");
    expect(&mysql("8.4.1"), &mysql("8.4.2"), "folder: /var/lib/mysql/db/", "");
    let named = template("postgres:17", "env: [{name: PGDATA, value: /srv/pg}]");
    expect(&named, &template("postgres:17", "envFrom: [{configMapRef: {name: db}}]"), "", "doubt");
}

#[test]
fn redis_keeps_loading_the_file_that_it_writes() {
    let with = |args: &str| template("redis:7.4", &format!("args: [--dir, /srv, {args}]"));
    let (only_log, both) = ("--appendonly, 'yes', --save, ''", "--appendonly, 'yes', --save, 60 1");
    for (old, new, expected) in [
        (only_log, "--appendonly, 'no', --save, 60 1", "Add a save point first"),
        (only_log, both, ""),
        (both, "--save, 60 1", ""),
        ("", "--dbfilename, x.rdb", "Keep `dbfilename`"),
        ("", "--dbfilename, dump.rdb", ""),
        ("--save, ''", "--save, '', --dbfilename, x.rdb", ""),
        (both, &format!("{both}, --dbfilename, x.rdb"), ""),
        (both, &format!("{both}, --appenddirname, log"), "Keep `appenddirname`"),
    ] {
        expect(&with(old), &with(new), "", expected);
    }
}

#[test]
fn an_option_a_mount_or_another_publisher_can_take_the_data_away() {
    let data = "{name: data, mountPath: /var/lib/postgresql/data}";
    let mounts = |more: &str| format!("volumeMounts: [{data}, {more}]");
    let old = template("postgres:17", &mounts(""));
    for (image, container, expected) in [
        ("postgres:17", mounts("") + ", args: [-D, /tmp/x]", "/tmp/x, which is on no PVC"),
        ("postgres:17", mounts("") + ", args: [-c, data_directory=/var/lib/postgresql/data/x]", "the folder `x`"),
        ("postgres:17", mounts("") + ", args: [-D, /var/lib/postgresql/data]", ""),
        ("postgres:17", mounts("{name: scratch, mountPath: /var/lib/postgresql/data/pg_wal}"), "pg_wal, which is on no PVC"),
        ("postgres:17", mounts("{name: scratch, mountPath: /var/lib/postgresql/data/pg_stat_tmp}"), ""),
        ("postgres:17", mounts("").replace("data}", "data, readOnly: true}"), "read-only"),
        ("bitnamilegacy/postgresql:17.6.0", mounts(""), "/bitnami/postgresql/data, which is on no PVC"),
        ("bitnamilegacy/postgresql:17.6.0", "volumeMounts: [{name: data, mountPath: /bitnami/postgresql/data}]".to_owned(), ""),
        ("pgvector/pgvector:pg17", mounts(""), ""),
    ] {
        expect(&old, &template(image, &container), "", expected);
    }
}

#[test]
fn a_move_to_a_hardened_image_is_refused_if_that_has_another_folder() {
    let usual = "volumeMounts: [{name: data, mountPath: /var/lib/postgresql/data}]";
    let named = format!("{usual}, env: [{{name: PGDATA, value: /var/lib/postgresql/data}}]");
    let in_directory = format!("{usual}, workingDir: /tmp");
    let above = "volumeMounts: [{name: data, mountPath: /var/lib/postgresql}]";
    let own = "volumeMounts: [{name: data, mountPath: /var/lib/postgresql/17/data}]";
    let is_lost = "/var/lib/postgresql/17/data, which is on no PVC";
    for (old, before, new, after, expected) in [
        ("postgres:17", usual, "dhi.io/postgres:17", usual, is_lost),
        ("postgres:17", usual, "shop/dhi-postgres:17.6-debian13-dev", &in_directory, is_lost),
        ("pgvector/pgvector:pg17", usual, "mirror.test/dhi.io/pgvector:0.8-pg17", usual, is_lost),
        ("postgres:17", usual, "dhi.io/postgres:17", &named, ""),
        ("postgres:17", usual, "dhi.io/postgres:17", own, ""),
        ("postgres:17", usual, "cgr.dev/shop.test/postgres:17", usual, ""),
        ("postgres:17-alpine", usual, "dhi.io/postgres:17", &named, "glibc instead of musl"),
        ("postgres:18", above, "dhi.io/postgres:18", above, "`18/data`"),
        ("postgres:18", above, "cgr.dev/chainguard/postgres:latest", above, "the folder `data`"),
        ("dhi.io/postgres:17", own, "postgres:17", own, "/var/lib/postgresql/data, which is on no PVC"),
        ("shop/dhi-postgres:17", &named, "shop/dhi-postgres:18", &named, "PostgreSQL 18 cannot"),
    ] {
        expect(&template(old, before), &template(new, after), "", expected);
    }
}

#[test]
fn a_mount_above_the_volume_of_any_known_image_is_refused() {
    for (image, parent, folder) in [("mongo:7.0", "/data", "db"), ("mariadb:11.4", "/var/lib", "mysql")] {
        let old = template(image, &format!("volumeMounts: [{{name: data, mountPath: {parent}/{folder}, subPath: {folder}}}]"));
        let new = template(image, &format!("volumeMounts: [{{name: data, mountPath: {parent}}}]"));
        expect(&old, &new, "", "hides the PVC");
    }
}

#[test]
fn an_option_that_the_new_mysql_has_removed_is_refused() {
    let with = |image: &str, arguments: &str| template(image, &format!("args: [--datadir=/srv, {arguments}]"));
    let old = with("mysql:8.0.40", "--default-authentication-plugin=x");
    for (arguments, options, expected) in [
        ("--default-authentication-plugin=x", "", "8.4 has removed the option --default-authentication-plugin."),
        ("--skip-ssl", "", "the option --skip-ssl"),
        ("--loose-default-authentication-plugin=x", "loose-expire_logs_days", ""),
        ("--ssl-ca=/ca.pem, --mysql-native-password=ON", "max_connections query_cache_size", ""),
        ("", "max_connections expire-logs-days", "expire-logs-days, which a configuration file"),
    ] {
        expect(&old, &with("mysql:8.4.3", arguments), &format!("version: MySQL 8.0.40\noptions: {options}"), expected);
    }
    let native = "--mysql-native-password=ON";
    expect(&with("mysql:8.4", native), &with("mysql:9.7", native), "version: MySQL 8.4.2", "9.0 has removed");
    expect(&with("mysql:8.4.2", native), &with("mysql:8.4.3", native), "version: MySQL 8.4.2", "");
    expect(&with("mariadb:10.11", "--skip-ssl"), &with("mariadb:11.8", "--skip-ssl"), "version: MariaDB 10.11.6", "");
}

#[test]
fn an_upgrade_is_one_way_if_its_rollback_would_be_refused() {
    for (old, new, is_one_way) in [
        ("mariadb:10.11", "mariadb:11.8", true),
        ("mysql:8.0.40", "mysql:8.4", true),
        ("redis:7.2", "redis:7.4", true),
        ("mariadb:11.8.2", "mariadb:11.8.3", false),
        ("mysql:8", "mysql:8.4.3", false),
        ("mongo:6.0", "mongo:7.0", false),
    ] {
        let [old, new] = [old, new].map(|image| template(image, ""));
        let [before, after] = [&old, &new].map(|template| StoredData::of(template).unwrap());
        assert_eq!(Transition::of(&before, &after, None).one_way().is_some(), is_one_way, "{}", before.container.image());
    }
}

#[test]
fn another_release_of_the_distribution_is_refused_unless_no_collation_depends_on_it() {
    for (old, new, answer, expected) in [
        ("postgres:15-bookworm", "postgres:15-trixie", "", "from Debian 12 to Debian 13"),
        ("postgres:15.8-trixie", "postgres:15.9-bullseye", "libc: glibc", "from Debian 13 to Debian 11"),
        ("bitnami/postgresql:16.1.0-debian-11-r1", "bitnami/postgresql:16.4.0-debian-12-r9", "", "from Debian 11 to Debian 12"),
        ("postgres:15-bookworm", "postgres:15-trixie", "collations: independent", ""),
        ("postgres:15.8-bookworm", "postgres:15.9-bookworm", "", ""),
        ("postgres:15", "postgres:15-trixie", "", ""),
        ("redis:7.4-bookworm", "redis:7.4-trixie", "", ""),
    ] {
        expect(&template(old, ""), &template(new, ""), answer, expected);
    }
}
