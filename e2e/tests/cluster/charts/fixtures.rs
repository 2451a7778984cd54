// `make listings` writes this file from the folders in engines/.
fixtures! {
    etcd_basic: example;
    galera_basic: example;
    kafka_basic: example;
    mongodb_basic: example, hook_job;
    mysql_basic: example, mariadb_replicas;
    nats_basic: example;
    openbao_basic: example;
    opensearch_basic: example;
    postgres_basic: example, ordinary_claim, primary_and_read_set;
    rabbitmq_basic: example;
    redis_basic: example, cluster;
    redis_failover: pinned;
    redis_sentinel: example;
    zookeeper_basic: example;
}
