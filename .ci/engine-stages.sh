# shellcheck shell=bash
# `make listings` writes this file from the folders in engines/.
sampled incidents etcd 300 -
sampled incidents galera 420 -
sampled incidents kafka 900 -
sampled incidents mongodb 900 -
sampled incidents mysql 900 -
incidents postgres 540 -
sampled incidents rabbitmq 900 -
incidents redis-failover 540 -
sampled incidents zookeeper 420 -
dumps etcd-basic 40 - etcd
dumps mongodb-basic 450 - mongodb
dumps mysql-basic 150 - mariadb
dumps mysql-basic 60 - mariadb-profiles
dumps mysql-basic 350 - mysql
dumps postgres-basic 260 - postgres
dumps postgres-basic 200 - postgres-13
dumps postgres-basic 250 - postgres-18
dumps postgres-basic 240 - postgres-extensions
dumps postgres-basic 90 - postgres-profiles
dumps redis-basic 160 - redis
dumps redis-basic 60 - redis-6
dumps redis-basic 160 - redis-8
dumps redis-basic 60 - redis-profiles
dumps redis-basic 150 request redis-stack
dumps redis-basic 160 - valkey
sampled charts etcd-basic 120 -
sampled charts galera-basic 180 -
sampled charts kafka-basic 150 -
sampled charts mongodb-basic 240 -
charts mysql-basic 240 -
sampled charts nats-basic 120 -
sampled charts openbao-basic 150 -
sampled charts opensearch-basic 420 -
charts postgres-basic 180 -
sampled charts rabbitmq-basic 240 -
charts redis-basic 180 -
sampled charts redis-failover 180 -
sampled charts redis-sentinel 150 -
sampled charts zookeeper-basic 150 -
