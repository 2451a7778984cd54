//! `make listings` writes this file from the folders in engines/.

#[path = "../../../../../engines/etcd/tests/scripts.rs"]
mod etcd;
#[path = "../../../../../engines/etcd-basic/tests/scripts.rs"]
mod etcd_basic;
#[path = "../../../../../engines/galera/tests/scripts.rs"]
mod galera;
#[path = "../../../../../engines/galera-basic/tests/scripts.rs"]
mod galera_basic;
#[path = "../../../../../engines/kafka/tests/scripts.rs"]
mod kafka;
#[path = "../../../../../engines/kafka-basic/tests/scripts.rs"]
mod kafka_basic;
#[path = "../../../../../engines/mongodb/tests/scripts.rs"]
mod mongodb;
#[path = "../../../../../engines/mongodb-basic/tests/scripts.rs"]
mod mongodb_basic;
#[path = "../../../../../engines/mysql/tests/scripts.rs"]
mod mysql;
#[path = "../../../../../engines/mysql-basic/tests/scripts.rs"]
mod mysql_basic;
#[path = "../../../../../engines/nats-basic/tests/scripts.rs"]
mod nats_basic;
#[path = "../../../../../engines/openbao-basic/tests/scripts.rs"]
mod openbao_basic;
#[path = "../../../../../engines/opensearch-basic/tests/scripts.rs"]
mod opensearch_basic;
#[path = "../../../../../engines/postgres/tests/scripts.rs"]
mod postgres;
#[path = "../../../../../engines/postgres-basic/tests/scripts.rs"]
mod postgres_basic;
#[path = "../../../../../engines/rabbitmq/tests/scripts.rs"]
mod rabbitmq;
#[path = "../../../../../engines/rabbitmq-basic/tests/scripts.rs"]
mod rabbitmq_basic;
#[path = "../../../../../engines/redis/tests/scripts.rs"]
mod redis;
#[path = "../../../../../engines/redis-basic/tests/scripts.rs"]
mod redis_basic;
#[path = "../../../../../engines/redis-failover/tests/scripts.rs"]
mod redis_failover;
#[path = "../../../../../engines/redis-sentinel/tests/scripts.rs"]
mod redis_sentinel;
#[path = "../../../../../engines/zookeeper/tests/scripts.rs"]
mod zookeeper;
#[path = "../../../../../engines/zookeeper-basic/tests/scripts.rs"]
mod zookeeper_basic;
