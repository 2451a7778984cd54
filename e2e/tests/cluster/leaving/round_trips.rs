//! A database is guarded and unguarded under writes, and then has the objects, files and settings that it had before.

use guardian_e2e::{Namespace, Outcome, namespace, page};
use serde_json::{Value, json};

use super::{WITHIN, run, template};
use crate::writer;

/// The shell commands here run in the image of the database.
struct Database {
    example: &'static str,
    set: &'static str,
    image: &'static str,
    /// Stores the number `$n`.
    write: &'static str,
    /// Prints the numbers.
    list: &'static str,
    /// Prints the settings, accounts and files that a guardian might leave behind.
    describe: &'static str,
}

const PASSWORDS: [(&str, &str); 2] = [("MYSQL_PWD", "change-me"), ("REDISCLI_AUTH", "change-me")];

const MYSQL: Database = Database {
    example: "mysql-basic",
    set: "mysql",
    image: "mysql:8.4",
    write: r#"mysql -h mysql -u root -e "create database if not exists shop; create table if not exists shop.numbers (n int);
        insert into shop.numbers values ($n)""#,
    list: "MYSQL_PWD=change-me mysql -h 127.0.0.1 -u root -Ne 'select n from shop.numbers'",
    describe:
        "MYSQL_PWD=change-me mysql -h 127.0.0.1 -u root -Ne 'show databases; select user, host from mysql.user order by 1, 2;
        select * from performance_schema.persisted_variables; select @@read_only'; find /var/lib/mysql -iname '*guardian*'",
};

const REDIS: Database = Database {
    example: "redis-basic",
    set: "redis",
    image: "redis:7-alpine",
    write: "redis-cli -e -h redis-primary rpush numbers $n > /dev/null",
    list: "REDISCLI_AUTH=change-me redis-cli lrange numbers 0 -1",
    describe: "export REDISCLI_AUTH=change-me; redis-cli keys '*'; redis-cli acl list;
        for name in save appendonly min-replicas-to-write replica-priority; do redis-cli config get $name; done; find /data -iname '*guardian*'",
};

/// Sentinel's clients ask for the primary. A write counts once a replica has it, because any failover can lose other ones.
const SENTINEL: Database = Database {
    example: "redis-sentinel",
    write: r#"sh -c 'primary=$(redis-cli -h redis-sentinel -p 26379 sentinel get-master-addr-by-name main | head -n 1)
        printf "rpush numbers $0\nwait 2 3000\n" | redis-cli -h "$primary" | tr "\n" " " | grep -q "^[0-9][0-9]* 2 "' $n"#,
    ..REDIS
};

impl Database {
    async fn state(&self, ns: &Namespace) -> Outcome<Value> {
        let kinds = "services,poddisruptionbudgets,cronjobs,secrets,pods";
        let columns = "--output=custom-columns=NAME:metadata.name,SELECTOR:spec.selector";
        let objects = ns.kubectl.run(&["get", kinds, columns]).await?.ok()?.stdout;
        let inside = ns.kubectl.exec(&format!("{}-0", self.set), &["sh", "-ec", self.describe]).await?;
        Ok(json!([template(ns, self.set).await?, objects, inside]))
    }

    async fn is_given_back_as_it_was(&self) -> Outcome {
        namespace::enabled_within(&format!("leave-{}", self.example), WITHIN, async |ns| {
            ns.kubectl.apply(&page::root().join(format!("examples/{}/statefulset.yaml", self.example))).await?;
            ns.settled(self.set).await?;
            writer::start_with(ns, self.image, &PASSWORDS, self.write).await?;
            let before = self.state(ns).await?;
            for flag in ["", "--restart"] {
                let warned = run(ns, &format!("guard {} {flag} --yes", self.set)).await?.ok()?.stderr;
                assert!(!warned.contains("it is unknown whether"), "{warned}");
                let said = run(ns, &format!("unguard {} --yes", self.set)).await?.ok()?.stdout;
                assert!(said.contains("accepts writes"), "{said}");
                assert_eq!(self.state(ns).await?, before);
            }
            writer::lists_every_write(ns, &format!("{}-0", self.set), self.list).await
        })
        .await
    }
}

#[tokio::test]
async fn mysql() -> Outcome {
    MYSQL.is_given_back_as_it_was().await
}

#[tokio::test]
async fn redis() -> Outcome {
    REDIS.is_given_back_as_it_was().await
}

#[tokio::test]
async fn redis_with_sentinel() -> Outcome {
    SENTINEL.is_given_back_as_it_was().await
}
