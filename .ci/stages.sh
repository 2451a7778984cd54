# shellcheck shell=bash
# Every stage of the tests, in the order in which they run. The columns are:
#
#   name      for `make stages STAGES=NAME`
#   seconds   its usual time on two cores with warm caches. A test adds these up, and compares them with the limits of the tiers
#   tier      `fixed` runs in every CI run. Of the numbered shards, each CI run has one. `release` runs only with all other stages
#   command   e2e/suite.sh gets a cluster with this tree's guardian

# A suite of e2e/suite.sh.
suite() { stage "$1" "$2" "$3" "e2e/suite.sh $1"; }
# A full policy, in every kind of incident.
incidents() { stage "$1" "$2" "$3" "e2e/suite.sh engine $1"; }
# The fixtures that behave like charts, with the policy that `guardian new` chooses.
charts() { stage "charts-$1" "$2" "$3" "e2e/suite.sh charts $1"; }
# The backup tasks and the hooks of a database's policies, with a real server and without a cluster.
dumps() { stage "dumps-$1" "$2" "$3" "make dumps DATABASES=$1"; }

stage test                     110 fixed 'make test'
stage test-rest                170 fixed 'make test-rest'
stage lint                     120 fixed 'make lint'
stage scripts                   90 fixed 'make scripts'
# `make test` and `make test-rest` leave these tests out, because they need further programs.
stage tool-tests                20 fixed "make unit ONLY='test(in_lua) or test(with_jq) or package(guardian-e2e)'"
suite smoke                     90 fixed
suite runner-size               10 fixed
suite admission                120 fixed
suite commands                 120 fixed
suite lifecycle                300 fixed
suite data                     600 fixed
suite backup-and-restore       200 fixed
suite lost-node                130 fixed

# The models, the fault sweeps and the properties with all their cases.
pure='objects|policy|ledger|recognition|admission|lifecycle|restart|backup|status|advice'
stage unit                     710 1 "make unit ONLY='package(/^guardian-($pure|testing)\$\$/)'"
stage monitoring                80 1 'make monitoring'
stage kubectl-tables            10 1 'make kubectl-tables'
stage browser                   60 1 'make browser'
suite metrics                  120 1

stage programs                1080 2 'make programs'

stage histories                400 3 'make histories'
stage twins                     90 3 'make twins'
suite point-in-time            540 3

dumps postgres                 260 4
dumps postgres-13              200 4
dumps postgres-18              250 4
dumps postgres-extensions      240 4
dumps postgres-profiles         90 4

dumps redis                    160 5
dumps redis-6                   60 5
dumps redis-8                  160 5
dumps redis-profiles            60 5
dumps valkey                   160 5
charts redis-basic             180 5
charts redis-sentinel          150 5

dumps mariadb                  150 6
dumps mariadb-profiles          60 6
dumps mysql                    350 6
charts mysql-basic             240 6
charts galera-basic            180 6

dumps mongodb                  450 7
dumps etcd                      40 7
charts mongodb-basic           240 7
charts etcd-basic              120 7
charts nats-basic              120 7

charts kafka-basic             150 8
charts opensearch-basic        420 8
charts rabbitmq-basic          240 8
charts zookeeper-basic         150 8

suite backups                  700 9
suite stored-backups           200 9
suite connections              100 9

suite migrations               900 10
suite volumes                  150 10

suite damage                   900 11
suite stand-ins                 40 11
suite in-place                 250 11

suite argo                     750 12
suite hardened                 240 12

suite leaving                  600 13
suite disruptions              300 13
suite strategies                90 13

suite running-out              600 14
suite installation             420 14

suite tight                    480 15
suite shared-folders           480 15
suite rotation                  60 15

suite own-policy               540 16
suite manual                   180 16
suite task-pages               180 16
charts openbao-basic           150 16

# The time includes compiling the last release.
suite upgrade                 1020 17

suite managed                  600 18
stage cluster-scripts          300 18 'make cluster-test'
suite oldest                   120 18

incidents postgres             540 19
charts postgres-basic          180 19
suite kubelet                  180 19
suite demo                      60 19

incidents redis-failover       540 20
charts redis-failover          180 20
suite drills                   230 20

# One incident for each full policy whose own stage runs only for a release. Those stages have these incidents, so `all` skips it.
suite full-policies            600 21
# shellcheck disable=SC2034 # run-stages.sh reads it.
only_in_ci=full-policies
suite other-losses             500 21

suite declared                1200 22

incidents etcd                 300 release
incidents galera               420 release
incidents kafka                900 release
incidents mongodb              900 release
incidents mysql                900 release
incidents rabbitmq             900 release
incidents zookeeper            420 release
# These two repeat other stages under other conditions.
suite tight-exchanges         1080 release
suite argo-client-side         300 release
# The only build of Redis Stack that we can install is not from its makers.
dumps redis-stack              150 release
