//! The databases of these tests, and how each one is damaged.

/// A StatefulSet, and what its server understands.
pub(crate) struct Database {
    pub(crate) set: &'static str,
    /// A command that prints its manifests.
    pub(crate) manifests: String,
    /// A script that runs the statements `$0`.
    pub(crate) client: &'static str,
    pub(crate) fill: &'static str,
    /// Adds a row.
    pub(crate) write: &'static str,
    pub(crate) digest: &'static str,
    /// A script after which the server cannot start.
    pub(crate) damage: &'static str,
    /// Words of the line in its log that names the damage.
    pub(crate) cause: &'static str,
}

impl Database {
    /// Returns this database with the manifests that the given `sed` script has changed.
    pub(crate) fn edited(self, script: &str) -> Self {
        Self { manifests: format!("{} | sed '{script}'", self.manifests), ..self }
    }
}

pub(crate) fn postgres() -> Database {
    Database {
        set: "postgres",
        manifests: "cat examples/postgres-basic/statefulset.yaml".to_owned(),
        client: r#"psql -XAt -U shop -d postgres -c "$0""#,
        fill: "create table orders (id serial primary key, note text);
            insert into orders (note) select md5(g::text) from generate_series(1, 100000) g",
        write: "insert into orders (note) values ('late'); checkpoint",
        digest: "select count(*), md5(string_agg(note, '' order by id)) from orders",
        damage: "dd if=/dev/urandom of=$PGDATA/global/pg_control bs=1 seek=16 count=64 conv=notrunc",
        cause: "incorrect checksum in control file",
    }
}

/// It has its files at the top of the volume.
pub(crate) fn mysql() -> Database {
    Database {
        set: "mysql",
        manifests: "cat examples/mysql-basic/statefulset.yaml".to_owned(),
        client: r#"MYSQL_PWD=$MYSQL_ROOT_PASSWORD mysql --user=root --host=127.0.0.1 -Ne "$0""#,
        fill: "create database shop; use shop; create table orders (id serial primary key, note text); set cte_max_recursion_depth = 50000;
            insert into orders (note) with recursive n(i) as (select 1 union all select i + 1 from n where i < 50000) select sha2(i, 256) from n",
        write: "insert into shop.orders (note) values ('late')",
        digest: "select count(*), sum(crc32(concat(id, note))) from shop.orders",
        damage: "rm /var/lib/mysql/ibdata1; head -c 100000 /dev/urandom > /var/lib/mysql/ibdata1",
        cause: "ibdata1",
    }
}

/// A primary and a replica, with their files at the top of the volume.
pub(crate) fn mariadb() -> Database {
    let with_folder = Database {
        set: "mariadb",
        manifests: "cat engines/mysql-basic/tests/charts/mariadb-replicas.yaml".to_owned(),
        client: r#"MYSQL_PWD=$(cat /secrets/root-password) mariadb --user=root -Ne "$0""#,
        fill: "create database shop; use shop; create table orders (id serial primary key, note text);
            insert into orders (note) select md5(seq) from seq_1_to_50000",
        damage: "cd /var/lib/mysql; rm aria_log_control; head -c 52 /dev/zero > aria_log_control",
        cause: "aria control file",
        ..mysql()
    };
    with_folder.edited("s,/var/lib/mysql/data,/var/lib/mysql,g")
}

pub(crate) fn mongodb() -> Database {
    Database {
        set: "mongodb",
        manifests: "cat e2e/tests/cluster/damage/mongodb.yaml".to_owned(),
        client: r#"HOME=/tmp mongosh --quiet shop --eval "$0""#,
        fill: "db.orders.insertMany(Array.from({length: 20000}, (_, n) => ({n, note: 'order ' + n}))); db.orders.createIndex({n: 1})",
        write: "db.orders.insertOne({n: -1}, {writeConcern: {j: true}})",
        digest: "print(db.orders.countDocuments(), db.orders.aggregate([{$group: {_id: 0, sum: {$sum: '$n'}}}]).next().sum)",
        damage: "head -c 50 /dev/zero > /data/db/storage.bson",
        cause: "storage engine metadata",
    }
}

/// A primary and a replica.
pub(crate) fn redis() -> Database {
    Database {
        set: "redis",
        manifests: "cat examples/redis-basic/statefulset.yaml".to_owned(),
        client: r#"REDISCLI_AUTH=change-me redis-cli eval "$0" 0"#,
        fill: "for n = 1, 20000 do redis.call('set', 'order:' .. n, n) end",
        write: "redis.call('set', 'order:0', 7)",
        digest: "local sum = 0; for _, key in ipairs(redis.call('keys', 'order:*')) do sum = sum + redis.call('get', key) end; return sum",
        damage: "for file in /data/appendonlydir/*.incr.aof; do printf garbage | dd of=$file conv=notrunc; done",
        cause: "Bad file format reading the append only file",
    }
}
