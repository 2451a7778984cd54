# shellcheck shell=bash
# `make examples` writes this file from the folders in engines/.
incidents etcd 300 changed
incidents galera 420 changed
incidents kafka 900 in-turn
incidents mongodb 900 in-turn
incidents mysql 900 in-turn
incidents postgres 540 changed
incidents rabbitmq 900 in-turn
incidents redis-failover 540 changed
incidents zookeeper 420 changed
dumps etcd-basic 40 changed etcd
dumps mongodb-basic 330 changed mongodb
dumps mysql-basic 100 changed mariadb
dumps mysql-basic 250 changed mysql
dumps postgres-basic 160 changed postgres
dumps postgres-basic 100 changed postgres-13
dumps postgres-basic 150 changed postgres-18
dumps postgres-basic 240 changed postgres-extensions
dumps redis-basic 120 changed redis
dumps redis-basic 120 changed redis-8
dumps redis-basic 150 never redis-stack
dumps redis-basic 120 changed valkey
charts etcd-basic 120 changed
charts galera-basic 180 changed
charts kafka-basic 150 changed
charts mongodb-basic 240 changed
charts mysql-basic 240 changed
charts nats-basic 120 changed
charts openbao-basic 150 changed
charts opensearch-basic 420 changed
charts postgres-basic 180 changed
charts rabbitmq-basic 240 changed
charts redis-basic 180 changed
charts redis-failover 180 changed
charts redis-sentinel 150 changed
charts zookeeper-basic 150 changed
