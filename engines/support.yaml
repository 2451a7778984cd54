# What the name and the tag of an image tell about its server, for `guardian scan`, `lint` and `new`.
#
# The dates are those that endoflife.date listed on the day in `checked`, and that Bitnami has announced in bitnami/containers#83267.
# Set `checked` whenever you compare them again.
checked: 2026-08-22

# `ends` has the last day of free fixes for each release series, the oldest first, or null if none is announced. Series before the first one ended
# before it did. `policies` has the oldest release that each built-in policy supports, as its `supports` says.
servers:
- title: PostgreSQL
  policies: {postgres-basic: "13", postgres: "15"}
  ends: [["10", 2022-11-10], ["11", 2023-11-09], ["12", 2024-11-21], ["13", 2025-11-13], ["14", 2026-11-12], ["15", 2027-11-11], ["16", 2028-11-09],
         ["17", 2029-11-08], ["18", 2030-11-14]]
- title: MySQL
  policies: {mysql-basic: "5.7", mysql: "8.4"}
  ends: [["5.6", 2021-02-28], ["5.7", 2023-10-31], ["8.0", 2026-04-30], ["8.1", 2023-10-25], ["8.2", 2023-12-14], ["8.3", 2024-04-10], ["8.4", 2032-04-30],
         ["9.0", 2024-10-15], ["9.1", 2025-01-21], ["9.2", 2025-04-15], ["9.3", 2025-07-22], ["9.4", 2025-10-21], ["9.5", 2026-01-20], ["9.6", 2026-04-21],
         ["9.7", 2034-04-21]]
- title: MariaDB
  policies: {mysql-basic: "10.5", galera-basic: "10.5", galera: "10.11"}
  ends: [["10.3", 2023-05-25], ["10.4", 2024-06-18], ["10.5", 2025-06-24], ["10.6", 2026-07-06], ["10.7", 2023-02-09], ["10.8", 2023-05-20],
         ["10.9", 2023-08-22], ["10.10", 2023-11-17], ["10.11", 2028-02-16], ["11.0", 2024-06-06], ["11.1", 2024-08-21], ["11.2", 2024-11-21],
         ["11.3", 2024-05-29], ["11.4", 2029-05-29], ["11.5", 2024-11-21], ["11.6", 2025-02-13], ["11.7", 2025-05-12], ["11.8", 2028-06-04],
         ["12.0", 2025-11-18], ["12.1", 2026-02-13], ["12.2", 2026-05-28], ["12.3", 2029-06-12]]
- title: MongoDB
  policies: {mongodb-basic: "5.0", mongodb: "7.0"}
  ends: [["4.2", 2023-04-30], ["4.4", 2024-02-29], ["5.0", 2024-10-31], ["6.0", 2025-07-31], ["7.0", 2027-08-31], ["8.0", 2029-10-31], ["8.2", 2026-07-31],
         ["8.3", 2029-10-31]]
- title: Redis
  policies: {redis-basic: "6.2", redis-sentinel: "6.2", redis: "7", redis-failover: "7"}
  ends: [["5.0", 2022-04-27], ["6.0", 2022-05-31], ["6.2", 2027-04-01], ["7.0", 2024-07-29], ["7.2", 2029-12-01], ["7.4", 2029-12-01], ["8.0", 2026-12-01],
         ["8.2", 2030-09-01], ["8.4", null]]
- title: Valkey
  ends: [["7.2", 2029-04-16], ["8.0", 2027-09-15], ["8.1", 2030-03-31], ["9.0", 2028-10-21], ["9.1", null]]
- title: etcd
  policies: {etcd-basic: "3.4", etcd: "3.4"}
  ends: [["3.3", 2021-10-15], ["3.4", 2026-06-01], ["3.5", 2027-07-08], ["3.6", null]]
- title: RabbitMQ
  policies: {rabbitmq-basic: "3.10", rabbitmq: "3.10"}
  ends: [["3.11", 2023-06-01], ["3.12", 2024-02-21], ["3.13", 2024-09-17], ["4.0", 2025-04-15], ["4.1", 2026-01-30], ["4.2", 2026-07-31], ["4.3", null]]
- title: OpenSearch
  policies: {opensearch-basic: "2"}
  ends: [["1", 2025-05-06], ["2", null]]
- title: ZooKeeper
  policies: {zookeeper-basic: "3.4", zookeeper: "3.8"}
  ends: [["3.4", 2020-06-01], ["3.5", 2022-06-01], ["3.6", 2022-12-30], ["3.7", 2024-01-19], ["3.8", null]]
- title: NATS
  policies: {nats-basic: "2.9"}

# Accounts on Docker Hub whose images get no more updates. With `movedTo`, the tags with a version were withdrawn, and are now in that account.
frozen:
- {account: bitnamilegacy, since: 2025-08-28}
- {account: bitnami, since: 2025-08-28, movedTo: bitnamilegacy}

# The folder in which an image has its data unless it is told otherwise, and the path for which it `declares` a volume. `since` and `before` limit
# an entry to major versions, and `unless` has parts of the variables that can name another folder. An image counts also in a mirror, if its path
# ends with `library/NAME`, or with the whole name here. hardened.yaml says which images are from `dhi.io` and `chainguard`.
folders:
- path: /var/lib/postgresql/data
  declares: /var/lib/postgresql/data
  images: [postgres, postgis/postgis, pgvector/pgvector, timescale/timescaledb, tensorchord/pgvecto-rs, immich-app/postgres]
  before: 18
- path: /var/lib/postgresql/MAJOR/docker
  declares: /var/lib/postgresql
  images: [postgres, postgis/postgis, pgvector/pgvector, timescale/timescaledb, immich-app/postgres]
  since: 18
- {path: /var/lib/postgresql/MAJOR/data, images: [dhi.io/postgres, dhi.io/pgvector], since: 13}
- {path: /var/lib/postgresql/data, images: [chainguard/postgres]}
- {path: /var/lib/mysql, images: [dhi.io/mysql, dhi.io/mariadb, chainguard/mariadb], unless: [MYSQLDATA, MARIADB_DATA_DIR]}
- {path: /data/db, images: [dhi.io/mongodb, chainguard/mongodb]}
- {path: /data, images: [dhi.io/redis, dhi.io/valkey, chainguard/redis, chainguard/valkey]}
- {path: /default.etcd, images: [coreos/etcd, etcd-development/etcd], unless: [config-file, ETCD_CONFIG_FILE]}
- {path: /var/lib/mysql, declares: /var/lib/mysql, images: [mysql, mariadb]}
- {path: /data/db, declares: /data/db, images: [mongo]}
- {path: /data, declares: /data, images: [redis, valkey/valkey]}
- {path: /var/lib/rabbitmq/mnesia, images: [rabbitmq], unless: [MNESIA_, RABBITMQ_DATA_DIR]}
- {path: /usr/share/opensearch/data, images: [opensearchproject/opensearch]}
- {path: /bitnami/postgresql/data, images: [bitnami/postgresql, bitnamilegacy/postgresql], unless: &bitnami [_DATA_DIR, _VOLUME_DIR]}
- {path: /bitnami/mysql/data, images: [bitnami/mysql, bitnamilegacy/mysql], unless: *bitnami}
- {path: /bitnami/mariadb/data, images: [bitnami/mariadb, bitnamilegacy/mariadb], unless: *bitnami}
- {path: /bitnami/mongodb/data/db, images: [bitnami/mongodb, bitnamilegacy/mongodb], unless: *bitnami}
