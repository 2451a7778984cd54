# Servers that have no built-in policy, so that `guardian new` and `lint` can name them, and do not take them for another database.
#
# `image` is a word in the name of the image. `speaks` names the basic policy of the database whose clients work with the server.
# `stateless` marks a server whose pods may restart without a volume.
# An entry has no effect once the `signs` of a built-in policy have its word.
- {image: cassandra, title: Cassandra}
- {image: clickhouse, title: ClickHouse}
- {image: cockroach, title: CockroachDB, speaks: postgres-basic}
- {image: couchdb, title: CouchDB}
- {image: dragonfly, title: Dragonfly, speaks: redis-basic}
- {image: elasticsearch, title: Elasticsearch}
- {image: ferretdb, title: FerretDB, speaks: mongodb-basic, stateless: true}
- {image: influxdb, title: InfluxDB}
- {image: keydb, title: KeyDB, speaks: redis-basic}
- {image: memcached, title: Memcached, stateless: true}
- {image: minio, title: MinIO}
- {image: pgbouncer, title: PgBouncer, speaks: postgres-basic, stateless: true}
- {image: pgpool, title: Pgpool-II, speaks: postgres-basic, stateless: true}
- {image: proxysql, title: ProxySQL, speaks: mysql-basic, stateless: true}
- {image: redpanda, title: Redpanda, speaks: kafka-basic}
- {image: scylla, title: ScyllaDB}
- {image: yugabyte, title: YugabyteDB, speaks: postgres-basic}
