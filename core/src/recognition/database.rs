//! Which database runs in a container.

use serde_json::Value;

use super::command::command_line;
use crate::kubernetes::{image_name, list, name_of};

/// A database for which there are built-in policies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Database {
    /// Redis or Valkey.
    Redis,
    /// PostgreSQL.
    Postgres,
    /// MySQL or MariaDB, without Galera.
    MySql,
    /// MySQL or MariaDB with Galera.
    Galera,
    /// MongoDB.
    MongoDb,
    /// Kafka.
    Kafka,
    /// RabbitMQ.
    RabbitMq,
    /// etcd.
    Etcd,
    /// ZooKeeper.
    ZooKeeper,
    /// NATS.
    Nats,
    /// OpenBao or Vault.
    OpenBao,
}

/// What points to a database in a container.
struct Signs {
    database: Database,
    /// The programs that start its server.
    servers: &'static [&'static str],
    /// Words in the names of its images.
    images: &'static [&'static str],
    /// The beginnings of variables that its server reads, and its clients do not.
    variables: &'static [&'static str],
    /// Programs and paths that probes use to ask it.
    probes: &'static [&'static str],
    port: u64,
}

/// Galera has no row, because only the configuration tells it from MySQL. In `percona-server-mongodb`, the earlier row wins.
const SIGNS: [Signs; 10] = [
    Signs {
        database: Database::Redis,
        servers: &["redis-server", "valkey-server", "redis-stack-server"],
        images: &["redis", "valkey"],
        variables: &["REDIS_REPLICATION_MODE", "VALKEY_REPLICATION_MODE", "REDIS_NODES", "VALKEY_NODES"],
        probes: &["redis-cli", "valkey-cli"],
        port: 6379,
    },
    Signs {
        database: Database::Postgres,
        servers: &["postgres", "patroni", "pg_autoctl", "stolon-keeper"],
        images: &["postgres", "postgresql", "postgis", "timescaledb", "pgvector", "spilo", "patroni"],
        variables: &["PGDATA", "POSTGRES_INITDB_", "PATRONI_"],
        probes: &["pg_isready", "psql"],
        port: 5432,
    },
    Signs {
        database: Database::MongoDb,
        servers: &["mongod"],
        images: &["mongo", "mongodb"],
        variables: &["MONGO_INITDB_", "MONGODB_REPLICA_SET_MODE"],
        probes: &["mongosh"],
        port: 27017,
    },
    Signs {
        database: Database::MySql,
        servers: &["mysqld", "mariadbd", "mysqld_safe"],
        images: &["mysql", "mariadb", "galera", "xtradb", "percona"],
        variables: &["MYSQL_ALLOW_EMPTY_PASSWORD", "MYSQL_ROOT_PASSWORD", "MARIADB_ROOT_PASSWORD", "MARIADB_GALERA_"],
        probes: &["mysqladmin", "mariadb-admin"],
        port: 3306,
    },
    Signs {
        database: Database::Kafka,
        servers: &["kafka-server-start.sh", "kafka-server-start"],
        images: &["kafka"],
        variables: &["KAFKA_PROCESS_ROLES", "KAFKA_CFG_", "KAFKA_LISTENERS", "KAFKA_LOG_DIRS"],
        probes: &["kafka-broker-api-versions"],
        port: 9092,
    },
    Signs {
        database: Database::RabbitMq,
        servers: &["rabbitmq-server"],
        images: &["rabbitmq"],
        variables: &["RABBITMQ_NODENAME", "RABBITMQ_NODE_NAME", "RABBITMQ_ERL", "RABBITMQ_MNESIA_"],
        probes: &["rabbitmq-diagnostics", "rabbitmqctl"],
        port: 5672,
    },
    Signs {
        database: Database::Etcd,
        servers: &["etcd"],
        images: &["etcd"],
        variables: &["ETCD_INITIAL_", "ETCD_DATA_DIR", "ETCD_LISTEN_"],
        probes: &["etcdctl"],
        port: 2379,
    },
    Signs {
        database: Database::ZooKeeper,
        servers: &["zkServer.sh", "zookeeper-server-start.sh", "start-zookeeper"],
        images: &["zookeeper"],
        variables: &["ZOO_SERVERS", "ZOO_MY_ID", "ZOOKEEPER_SERVERS"],
        probes: &["ruok", "zkServer.sh"],
        port: 2181,
    },
    Signs {
        database: Database::Nats,
        servers: &["nats-server"],
        images: &["nats"],
        variables: &[],
        probes: &["js-enabled-only", "js-server-only"],
        port: 4222,
    },
    Signs {
        database: Database::OpenBao,
        servers: &["bao server", "vault server"],
        images: &["openbao", "vault"],
        variables: &["BAO_CLUSTER_ADDR", "VAULT_CLUSTER_ADDR"],
        probes: &["bao status", "vault status", "/v1/sys/health"],
        port: 8200,
    },
];

/// With one of these words in its name, an image has a tool for the database, and not its server.
const TOOLS: [&str; 20] = [
    "admin",
    "agent",
    "backup",
    "box",
    "client",
    "commander",
    "connect",
    "exporter",
    "express",
    "insight",
    "manager",
    "operator",
    "proxy",
    "registry",
    "reloader",
    "rest",
    "router",
    "sidecar",
    "ui",
    "xtrabackup",
];

/// Variables that are enough to recognise a server in an image with another name.
const DECISIVE: [&str; 3] = ["PGDATA", "ETCD_DATA_DIR", "KAFKA_PROCESS_ROLES"];

/// Words of a shell command that come before the program.
const BEFORE_PROGRAM: [&str; 7] = ["exec", "then", "else", "do", "tini", "dumb-init", "--"];

/// How much each kind of sign counts. A program counts more than an image, because Kafka's image also runs ZooKeeper.
const SERVER: u32 = 6;
const IMAGE: u32 = 4;
const VARIABLE: u32 = 2;
const PROBE: u32 = 1;
const PORT: u32 = 2;
/// What recognises a database: its program, its image, a decisive variable, or two other signs. Proxies have its port, and backup jobs its variables.
const ENOUGH: u32 = 3;

impl Database {
    /// The database of a built-in policy, by the name of that.
    #[must_use]
    pub fn of_engine(engine: &str) -> Option<Self> {
        let stem = engine.split('-').next()?;
        SIGNS.iter().map(|signs| signs.database).chain([Self::Galera]).find(|database| database.stem() == stem)
    }

    /// The beginning of the names of its built-in policies.
    pub(super) fn stem(self) -> &'static str {
        self.names().0
    }

    /// Its name in messages.
    #[must_use]
    pub fn title(self) -> &'static str {
        self.names().1
    }

    fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Redis => ("redis", "Redis or Valkey"),
            Self::Postgres => ("postgres", "PostgreSQL"),
            Self::MySql => ("mysql", "MySQL or MariaDB"),
            Self::Galera => ("galera", "Galera"),
            Self::MongoDb => ("mongodb", "MongoDB"),
            Self::Kafka => ("kafka", "Kafka"),
            Self::RabbitMq => ("rabbitmq", "RabbitMQ"),
            Self::Etcd => ("etcd", "etcd"),
            Self::ZooKeeper => ("zookeeper", "ZooKeeper"),
            Self::Nats => ("nats", "NATS"),
            Self::OpenBao => ("openbao", "OpenBao or Vault"),
        }
    }

    /// The database whose server it uses.
    pub(super) fn server(self) -> Self {
        if self == Self::Galera { Self::MySql } else { self }
    }

    fn signs(self) -> impl Iterator<Item = &'static Signs> {
        SIGNS.iter().filter(move |signs| signs.database == self.server())
    }

    /// Whether anything in a container points to this database, however weakly.
    #[must_use]
    pub fn may_run_in(self, container: &Value) -> bool {
        let seen = Seen::of(container);
        let is_compatible = Unsupported::of(container).is_some_and(|other| other.speaks == Some(self.server()));
        let is_named = |signs: &Signs| has_word(name_of(container), signs.images) && !has_word(name_of(container), &TOOLS);
        is_compatible || self.signs().any(|signs| seen.weight(signs) > 0 || is_named(signs))
    }
}

/// Whether the name of an image has a word of this database. The webhook asks that first, because it needs no parsed StatefulSet.
pub(crate) fn image_names(image: &str, database: Database) -> bool {
    let name = image.rsplit('/').next().and_then(|name| name.split([':', '@']).next()).unwrap_or_default();
    database.signs().any(|signs| has_word(name, signs.images)) && !has_word(name, &TOOLS)
}

/// The database with the strongest signs, and its container. Of equals, it is the first.
pub(super) fn server(containers: &[Value]) -> Option<(Database, &Value)> {
    let candidates = containers.iter().filter(|container| Unsupported::of(container).is_none()).flat_map(|container| {
        let seen = Seen::of(container);
        SIGNS.iter().map(move |signs| (seen.weight(signs), signs.database, container))
    });
    let best = candidates.filter(|(weight, ..)| *weight >= ENOUGH).min_by_key(|(weight, ..)| u32::MAX - weight);
    best.map(|(_, database, container)| (database, container))
}

/// Whether a container runs Sentinel, and no Redis server beside it.
pub(super) fn is_sentinel(container: &Value) -> bool {
    let line = command_line(container);
    let starts = |programs: &[&str]| commands(&line).any(|command| is_one_of(&command, programs));
    let is_told = line.split_whitespace().any(|word| word == "--sentinel") || starts(&["redis-sentinel", "valkey-sentinel"]);
    let has_image = has_word(image_name(container), &["sentinel"]) && image_names(image_name(container), Database::Redis);
    (is_told || has_image || has_port(container, 26379)) && !has_port(container, 6379)
}

pub(super) fn has_port(container: &Value, port: u64) -> bool {
    list(container, "/ports").iter().any(|own| own.get("containerPort").and_then(Value::as_u64) == Some(port))
}

/// What a container shows of itself.
struct Seen<'c> {
    container: &'c Value,
    /// Empty for the image of a tool.
    image: &'c str,
    commands: Vec<String>,
    probes: String,
}

impl<'c> Seen<'c> {
    fn of(container: &'c Value) -> Self {
        let probes = ["readinessProbe", "livenessProbe", "startupProbe"].iter().filter_map(|probe| container.get(probe));
        let image = Some(image_name(container)).filter(|image| !has_word(image, &TOOLS)).unwrap_or_default();
        let probes = probes.map(Value::to_string).collect();
        Self { container, image, commands: commands(&command_line(container)).collect(), probes }
    }

    fn weight(&self, signs: &Signs) -> u32 {
        let is_variable = |variable: &Value| signs.variables.iter().any(|start| name_of(variable).starts_with(start));
        let found = [
            (SERVER, self.commands.iter().any(|command| is_one_of(command, signs.servers))),
            (IMAGE, has_word(self.image, signs.images) && !self.starts_a_tool()),
            (VARIABLE, list(self.container, "/env").iter().any(is_variable)),
            (ENOUGH - VARIABLE, list(self.container, "/env").iter().any(|it| is_variable(it) && DECISIVE.contains(&name_of(it)))),
            (PROBE, signs.probes.iter().any(|word| self.probes.contains(word))),
            (PORT, has_port(self.container, signs.port)),
        ];
        found.into_iter().filter(|(_, is_found)| *is_found).map(|(weight, _)| weight).sum()
    }

    /// Whether the database's image runs one of its other programs, as the Vault agent does beside many applications.
    fn starts_a_tool(&self) -> bool {
        let tools = ["agent", "vault agent", "bao agent", "connect-distributed.sh", "connect-mirror-maker.sh"];
        self.commands.iter().any(|command| is_one_of(command, &tools))
    }
}

/// The simple commands of a command line or a script, each as its program without the folder and its first argument.
fn commands(line: &str) -> impl Iterator<Item = String> {
    let lines = line.lines().filter(|line| !line.trim_start().starts_with('#'));
    lines.flat_map(|line| line.split([';', '&', '|'])).filter_map(|command| {
        let is_before = |word: &&str| BEFORE_PROGRAM.contains(word) || word.contains('=') || word.contains("entrypoint");
        let mut words = command.split_whitespace().skip_while(is_before);
        let program = words.next()?.rsplit('/').next()?;
        Some(format!("{program} {}", words.next().unwrap_or_default()))
    })
}

fn is_one_of(command: &str, programs: &[&str]) -> bool {
    programs.iter().any(|program| command.strip_prefix(program).is_some_and(|rest| rest.is_empty() || rest.starts_with(' ')))
}

/// Whether a name such as `postgresql16-server` has one of these words.
pub(super) fn has_word(name: &str, words: &[&str]) -> bool {
    name.split(['-', '_', '.']).any(|word| words.contains(&word.trim_end_matches(|c: char| c.is_ascii_digit())))
}

/// A server that is known by its image, and for which there is no built-in policy.
#[derive(Clone, Copy, Debug)]
pub struct Unsupported {
    /// Its name in messages.
    pub title: &'static str,
    /// The database whose clients work with it. A user may know that the scripts for that one work, too.
    pub speaks: Option<Database>,
}

/// A word in the name of an image, the name of the server, and the database whose protocol it speaks.
const UNSUPPORTED: [(&str, &str, Option<Database>); 18] = [
    ("cassandra", "Cassandra", None),
    ("clickhouse", "ClickHouse", None),
    ("cockroach", "CockroachDB", Some(Database::Postgres)),
    ("couchdb", "CouchDB", None),
    ("dragonfly", "Dragonfly", Some(Database::Redis)),
    ("elasticsearch", "Elasticsearch", None),
    ("ferretdb", "FerretDB", Some(Database::MongoDb)),
    ("influxdb", "InfluxDB", None),
    ("keydb", "KeyDB", Some(Database::Redis)),
    ("memcached", "Memcached", None),
    ("minio", "MinIO", None),
    ("opensearch", "OpenSearch", None),
    ("pgbouncer", "PgBouncer", Some(Database::Postgres)),
    ("pgpool", "Pgpool-II", Some(Database::Postgres)),
    ("proxysql", "ProxySQL", Some(Database::MySql)),
    ("redpanda", "Redpanda", Some(Database::Kafka)),
    ("scylla", "ScyllaDB", None),
    ("yugabyte", "YugabyteDB", Some(Database::Postgres)),
];

impl Unsupported {
    pub(super) fn of(container: &Value) -> Option<Self> {
        let image = image_name(container);
        let known = UNSUPPORTED.iter().find(|(word, ..)| has_word(image, &[word]) && !has_word(image, &TOOLS));
        known
            .map(|(_, title, speaks)| Self { title, speaks: *speaks })
            .or_else(|| is_sentinel(container).then_some(Self { title: "only Sentinel", speaks: Some(Database::Redis) }))
    }
}
