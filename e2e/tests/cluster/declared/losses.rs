//! Each database comes back from its manifests, while an application is waiting to write into it.

use guardian_e2e::{Failure, Outcome, eventually};
use serde_json::{Value, json};

use super::{Site, with_site};
use crate::backups::jobs::patiently;
use crate::damage::databases::{self, Database};
use crate::migrations::execution::until_at_rest;

pub(super) const WITHOUT_PROOFS: &str = "prove: false";

/// A client that creates what it lacks, adds a row, and prints the number of rows.
pub(crate) struct Client {
    image: &'static str,
    script: &'static str,
}

pub(crate) const OF_POSTGRES: Client = Client {
    image: "postgres:15",
    script: r#"PGPASSWORD=change-me psql -XAtq -h postgres -U shop -d postgres -c "create table if not exists orders (id serial, note text);
        insert into orders (note) values ('new')" -c 'select count(*) from orders'"#,
};
const OF_MYSQL: Client = Client {
    image: "mysql:8.4",
    script: r#"MYSQL_PWD=change-me mysql -h mysql -u root -Ne "create database if not exists shop; use shop;
        create table if not exists orders (id serial, note text); insert into orders (note) values ('new'); select count(*) from orders""#,
};
const OF_MARIADB: Client = Client {
    image: "mariadb:10.11",
    script: r#"MYSQL_PWD=change-me mariadb -h mariadb -u root -Ne "create database if not exists shop; use shop;
        create table if not exists orders (id serial, note text); insert into orders (note) values ('new'); select count(*) from orders""#,
};
const OF_MONGODB: Client = Client {
    image: "mongo:7.0",
    script: "bash -c ': < /dev/tcp/mongodb/27017' && mongosh --quiet mongodb/shop --eval 'db.orders.insertOne({n: 0}); db.orders.countDocuments()'",
};
const OF_REDIS: Client = Client {
    image: "redis:7-alpine",
    script: r#"REDISCLI_AUTH=change-me redis-cli -h redis-primary eval "redis.call('set', 'new', 1); return redis.call('dbsize')" 0"#,
};

impl Client {
    pub(crate) fn pod(&self) -> Value {
        let script = format!("trap exit TERM; while sleep 1; do {}; done", self.script);
        let container = json!({"name": "client", "image": self.image, "command": ["sh", "-c", script]});
        let spec = json!({"containers": [container], "terminationGracePeriodSeconds": 1});
        json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "client"}, "spec": spec})
    }
}

impl Site<'_> {
    /// The policy that `guardian new` chooses, with these further keys of `backup`, and then the database.
    pub(crate) async fn manifests(&self, database: &Database, keys: &str) -> Outcome<String> {
        let objects = self.shell(&database.manifests).await?.ok()?.stdout;
        let policy = self.shell(&format!("guardian new -f <({})", database.manifests)).await?.ok()?.stdout;
        let backup = self.localize(&format!("backup: {{repository: backups/restic, restoreIfEmpty: true, {keys}}}"));
        Ok(format!("{policy}    {backup}\n---\n{objects}"))
    }

    pub(super) async fn install(&self, manifests: &str) -> Outcome {
        self.enable().await?;
        self.ns.kubectl.with_input(&["apply", "-f", "-"], manifests).await?.ok().map(drop)
    }

    pub(crate) async fn ask(&self, database: &Database, statements: &str) -> Outcome<String> {
        let pod = format!("{}-0", database.set);
        eventually(statements, async || self.ns.kubectl.exec(&pod, &["sh", "-c", database.client, statements]).await).await
    }

    /// Waits for the first start of a database that has no backups yet, fills it, and backs it up.
    pub(crate) async fn fill(&self, database: &Database) -> Outcome {
        until_at_rest(self.ns, database.set).await?;
        self.until_first(&format!("{}.first-backup", database.set)).await?;
        self.ask(database, database.fill).await?;
        self.run(database.set, "backup").await
    }

    /// Waits until the client has written, and fails if it has ever seen no more than this many rows.
    pub(crate) async fn client_has_always_seen(&self, rows: u64) -> Outcome {
        let counts = async || {
            let log = self.ns.kubectl.run(&["logs", "client"]).await?.stdout;
            let counts = Vec::from_iter(log.lines().flat_map(str::parse::<u64>));
            if counts.len() >= 2 { Ok(counts) } else { Err(Failure::Unexpected(log)) }
        };
        let counts = patiently(async || eventually("the client has written", &counts).await).await?;
        assert!(counts.iter().all(|count| *count > rows), "the database had {rows} rows, and the client has seen {counts:?}");
        Ok(())
    }

    pub(super) async fn lose_and_apply(&self, manifests: &str, client: &Client) -> Outcome {
        self.delete_namespace().await?;
        self.install(manifests).await?;
        eventually("the client starts", async || self.ns.kubectl.apply_objects(&[client.pod()]).await).await.map(drop)
    }
}

async fn comes_back(database: &Database, client: &Client, rows: u64) -> Outcome {
    with_site(database.set, async |site| {
        let manifests = site.manifests(database, WITHOUT_PROOFS).await?;
        site.install(&manifests).await?;
        site.fill(database).await?;
        site.lose_and_apply(&manifests, client).await?;
        site.client_has_always_seen(rows).await?;
        until_at_rest(site.ns, database.set).await?;
        // A backup of the restored data continues the earlier ones, and is not suspect.
        site.until_first(&format!("{}.first-backup", database.set)).await?;
        // A single MongoDB warns of a dump during which it was written to.
        site.ns.kubectl.run(&["delete", "pod", "client"]).await?.ok()?;
        site.run(database.set, "backup").await?;
        crate::data::until_status(site.ns, database.set, "").await.map(drop)
    })
    .await
}

#[tokio::test]
async fn mysql_comes_back() -> Outcome {
    comes_back(&databases::mysql(), &OF_MYSQL, 50_000).await
}

#[tokio::test]
async fn mariadb_comes_back_with_its_replica() -> Outcome {
    comes_back(&databases::mariadb(), &OF_MARIADB, 50_000).await
}

#[tokio::test]
async fn mongodb_comes_back() -> Outcome {
    comes_back(&databases::mongodb(), &OF_MONGODB, 20_000).await
}

#[tokio::test]
async fn redis_comes_back_with_its_replica() -> Outcome {
    comes_back(&databases::redis(), &OF_REDIS, 20_000).await
}

#[tokio::test]
async fn postgres_returns_to_the_end_of_its_archive_twice() -> Outcome {
    with_site("archive", async |site| {
        let database = databases::postgres();
        let manifests = site.manifests(&database, "pointInTime: 7d").await?;
        site.install(&manifests).await?;
        site.fill(&database).await?;
        for _ in 0..2 {
            site.until_first("postgres.first-proof").await?;
            site.ns.kubectl.run(&["delete", "pod", "client", "--ignore-not-found"]).await?.ok()?;
            site.ask(&database, "insert into orders (note) select 'after the dump' from generate_series(1, 1000)").await?;
            let rows = site.ask(&database, "select count(*) from orders").await?;
            site.run("postgres", "log").await?;
            site.lose_and_apply(&manifests, &OF_POSTGRES).await?;
            site.client_has_always_seen(rows.trim().parse().unwrap_or(u64::MAX)).await?;
        }
        Ok(())
    })
    .await
}
