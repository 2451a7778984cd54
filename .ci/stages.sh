# shellcheck shell=bash
# Every stage of the tests. `make test-all` runs them in this order. The columns are:
#
#   name      for `make stages STAGES=NAME`
#   seconds   its usual time on two cores with warm caches, which decides whether it fits into a run
#   when      `make check` and CI run a stage with `-` if its files have changed since its last pass, and CI also when that pass is the
#             oldest. `ci`: CI also runs it whenever it has not passed on this code. `always`: both always run it. `request`: neither does
#   command   e2e/suite.sh gets a cluster with this tree's guardian
#   files     patterns for git: the stage's own tests, the code that they are about, and the code that carries their data
#
# A change of the product makes a stage due, unless one of these words precedes it:
#
#   standalone   The stage runs none of the product's Rust, so only its own files and the Makefile count.
#   sampled      Other stages cover the same Rust. It is due when its other files change, and for a release. CI runs it in its spare time.

# shellcheck disable=SC2034 # `stage` reads it.
with_scope() { local next_scope=$1 && "${@:2}"; }
standalone() { with_scope standalone "$@"; }
sampled() { with_scope sampled "$@"; }

# Downloads and compiles the programs of the test cluster in the background, with the processor time that the first stages leave.
prefetch() { make --no-print-directory fetch; }

product='core src hook webhook-certs manifests Cargo.lock'
# shellcheck disable=SC2034 # record.sh reads it.
without_rust=':!core :!src :!hook :!webhook-certs'
# A pass counts for the present code only if these files are unchanged too, besides those of the stage. The manual is not among them.
# shellcheck disable=SC2034 # record.sh reads it.
common="$product engines examples Cargo.toml rust-toolchain.toml .cargo .config Containerfile Makefile testing/src testing/Cargo.toml \
  e2e/Cargo.toml e2e/src e2e/cluster e2e/cluster.mk e2e/helm e2e/restic e2e/demo/load.sh e2e/monitoring/install.sh \
  :(glob)e2e/*.sh :(glob)e2e/tests/*/main.rs :!*.md"

harness='e2e/src e2e/suite.sh'
# The code that runs a task in a pod, and passes on its input and output.
tasks='src/ops/run* src/ops/exec* src/cluster/exec.rs src/ops/set.rs src/controller/exec* hook/src'
# The code that stores backups and reads them back.
backups="$tasks core/src/backup* core/src/dump_source.rs core/src/copy* src/ops/backup* src/ops/copy.rs src/ops/isolation.rs src/ops/new_claims* src/ops/schedules.rs src/cli/backup* src/cli/restore* \
  src/cli/flags/backup.rs src/cli/flags/schedule.rs e2e/restic e2e/tests/cluster/backups*"
# The scripts of point-in-time recovery.
archive='engines/postgres/archive engines/postgres*/scripts/* engines/shared engines/generator'
# The code that causes an incident, and the code that decides and acts in it.
incidents='core/src/lifecycle core/src/ledger* core/src/role* src/controller hook/src core/src/drill* src/ops/drill* e2e/src/drill*'
# The code that reads what earlier releases have stored, or that runs beside theirs.
stored='core/src/ledger* core/src/admission core/src/guard_status core/src/policy hook/src webhook-certs manifests/base'
# The code that replaces the data of a StatefulSet, in a migration or a restore.
exchange="core/src/exchange* core/src/kubernetes* core/src/ledger/exchange* core/src/lifecycle/upkeep/exchange.rs core/src/lifecycle/decide.rs \
  core/src/admission/data_change* core/src/succession.rs src/*/exchange* src/known/operation* src/cli/flags/schedule \
  src/controller/parked.rs src/controller/prune.rs src/controller/watch.rs core/src/ledger.rs src/ops/ledger.rs src/ops/wait.rs \
  src/ops/settled.rs e2e/tests/cluster/writer.rs e2e/tests/cluster/backups/jobs.rs e2e/tests/cluster/backups/postgres.rs"

# A basic policy is tested with the images of its full policy, if there is one.
images_of() { { compgen -G "engines/${1%-basic}/tests/image*" || true; } | xargs; }
# Built-in policies, with their examples and images. engine.yaml has the revision of the newest version, which a test keeps current. So it
# also changes with each script that the policy takes from another folder.
policies() {
  local name
  for name; do echo "examples/$name" "engines/$name/"{engine.yaml,policy.yaml,scripts} "$(images_of "$name")"; done | xargs
}
postgres="$(policies postgres postgres-basic) engines/postgres-basic/tests/image* engines/postgres-basic/tests/charts"
redis=$(policies redis redis-basic redis-failover)

stage test           240 always 'make test' .
stage lint           120 always 'make lint' .
stage scripts         90 always 'make scripts' engines testing/scripts
# `make test` runs these tests with fewer cases, or leaves them out because they need further programs.
stage tool-tests      20 always "make unit ONLY='test(in_lua) or test(with_jq) or package(guardian-e2e)'" .ci tests e2e/nextest.sh
stage model          130 -      "make unit ONLY='test(/^lifecycle::tests::/)'" core/src/lifecycle 'core/src/ledger*'
stage sweeps         400 -      "make unit ONLY='package(guardian-testing)'" core/src/lifecycle 'core/src/ledger*' \
  src/controller testing/src testing/tests
stage properties     180 -      "make unit ONLY='package(guardian-core) - test(/^lifecycle::tests::/)'" core engines/generator ':!core/src/lifecycle'
standalone stage monitoring 80 - 'make monitoring' manifests/monitoring e2e/monitoring
standalone stage kubectl-tables 10 - 'make kubectl-tables' tests/kubectl
stage browser         60 -      'make browser' src/dashboard src/known 'tests/browser*' e2e/browser
stage histories      400 -      'make histories' e2e/histories e2e/dumps/{debian,image,pods,postgres/root,postgres/unpack}.sh \
  'core/src/backup/postgres*' 'src/ops/backup/postgres*' "$archive"
sampled stage twins   90 ci     'make twins' e2e/twins e2e/dumps/{image,pods,postgres/root,postgres/unpack}.sh 'core/src/capacity*' "$archive"
standalone stage programs 1080 - 'make programs' engines/{generator,shared} 'engines/'{postgres,mysql,galera,mongodb,redis}'*' \
  testing/scripts e2e/dumps core/src/exchange/volumes.sh
standalone stage cluster-scripts 300 - 'make cluster-test' e2e/cluster e2e/cluster.mk 'e2e/demo*' Containerfile

stage smoke           90 always 'e2e/suite.sh smoke' e2e/tests/cluster
stage runner-size     10 ci     'e2e/suite.sh runner-size' hook Cargo.lock
sampled stage stand-ins 40 - 'e2e/suite.sh stand-ins' e2e/tests/cluster/stand_ins.rs e2e/cluster "$postgres"
stage admission      120 -      'e2e/suite.sh admission' "$harness" e2e/tests/cluster docs/metrics.md \
  core/src/admission core/src/checks core/src/policy 'src/webhook*' src/server src/cluster webhook-certs manifests
stage commands       120 -      'e2e/suite.sh commands' "$harness" e2e/tests/cluster "$tasks" \
  src/cli src/ops src/known 'core/src/request*' docs "$redis"
stage connections    100 -      'e2e/suite.sh connections' "$harness" 'e2e/tests/cluster/connections*' 'src/ops/connection*' \
  src/cluster/exec.rs src/ops/history.rs src/ops/audit
stage strategies      90 -      'e2e/suite.sh strategies' "$harness" e2e/tests/cluster/strategies.rs e2e/cluster/kubernetes \
  core/src/admission/recreation.rs core/src/admission/delay core/src/request/first_restart.rs src/ops/guard core/src/lifecycle/scenarios/update
stage metrics        120 -      'e2e/suite.sh metrics' "$harness" e2e/tests/cluster e2e/monitoring \
  'core/src/metric*' 'core/src/lifecycle/scenarios/rules*' 'src/controller/collect*' 'src/controller/metrics*' hook manifests/monitoring
stage drills         230 -      'e2e/suite.sh drills' "$harness" e2e/tests/cluster/drills.rs \
  'src/cli/drill*' 'src/ops/drill*' 'src/ops/exec*' src/ops/{copy,isolation,sandbox}.rs 'core/src/drill*' 'core/src/copy*' "$redis"
stage lifecycle      300 ci     'e2e/suite.sh lifecycle' "$harness" e2e/tests/cluster "$product" "$redis" "$postgres" "$(policies galera)"
stage data           400 -      'e2e/suite.sh data' "$harness" e2e/tests/cluster/{data,inspection,groups,first_steps,lost_data}.rs "$postgres" \
  core/src/scan core/src/request/first_restart.rs 'src/*/scan*' 'src/*/guard.rs' src/ops/guard "$redis" \
  'core/src/admission/data_change*' core/src/admission/delay 'core/src/recognition/stored_data*' \
  'core/src/*/*/inspect*' core/src/request/password.rs core/src/lifecycle/upkeep/lost_data.rs \
  core/src/lifecycle/upkeep/lost_data 'core/src/succession*' core/src/admission/successor.rs src/controller/successors.rs \
  core/src/lifecycle/scenarios/update src/controller/group.rs src/controller/action/grant.rs
stage backups        900 -      'e2e/suite.sh backups' "$backups" "$postgres" 'src/cli/run*' src/ops/guard \
  'src/*/guard.rs' 'core/src/ledger*' "$harness" "$redis" e2e/tests/cluster/{advice,metrics,reader}.rs docs/getting-started.md
sampled stage shared-folders 480 - 'e2e/suite.sh shared-folders' e2e/tests/cluster/backups/folders.rs docs/copies.md e2e/cluster/addons \
  'core/src/copy*' 'src/ops/new_claims*' src/ops/schedules.rs
stage point-in-time  540 -      'e2e/suite.sh point-in-time' "$backups" "$archive" "$postgres" 'e2e/tests/cluster/point_in_time*' \
  e2e/tests/cluster/data.rs src/ops/drill/point_in_time.rs docs/{point-in-time,restore,without-the-guardian}.md "$exchange" "$harness"
stage migrations     840 -      'e2e/suite.sh migrations' "$harness" "$postgres" 'e2e/tests/cluster/migrations*' docs/migrate.md "$exchange" \
  'core/src/copy*' 'core/src/backup/inventory*' src/cli/migrate.rs "$tasks" src/ops/{copy,isolation,sandbox}.rs \
  src/cli/flags/target.rs e2e/tests/cluster/data.rs "$(policies mysql-basic)" "$(images_of galera)" engines/mysql-basic/tests/charts
sampled stage hardened 240 - 'e2e/suite.sh hardened' e2e/hardened e2e/tests/cluster/hardened.rs 'core/src/image_programs*' \
  'src/ops/check*' 'src/*/guard.rs' "$archive" "$postgres"
stage argo           600 -      'e2e/suite.sh argo' e2e/argo 'e2e/tests/cluster/argo*' docs/gitops.md core/src/gitops.rs "$postgres" \
  core/src/admission 'core/src/request*' 'src/*/guard.rs' src/ops/guard core/src/lifecycle/scenarios/update \
  "$harness" "$backups" "$exchange" src/cli/migrate.rs
sampled stage argo-client-side 300 - 'e2e/suite.sh argo-client-side' e2e/argo 'e2e/tests/cluster/argo*' docs/gitops.md \
  core/src/gitops.rs core/src/admission core/src/lifecycle/scenarios/update
stage volumes        150 -      'e2e/suite.sh volumes' "$harness" 'e2e/tests/*/volumes.rs' docs/volumes.md "$postgres" \
  e2e/tests/cluster/admission.rs src/cli/replace.rs src/ops/replace.rs core/src/request/replace.rs \
  'core/src/lifecycle/upkeep/expansion*' 'core/src/lifecycle/scenarios/replace*' core/src/admission/volumes.rs e2e/cluster/addons
sampled stage running-out 600 - 'e2e/suite.sh running-out' e2e/tests/cluster/running_out.rs 'e2e/tests/alone/notifications*' docs/{running-out,notifications}.md \
  "$postgres" 'core/src/capacity*' 'core/src/notification*' 'src/ops/notify*' core/src/lifecycle/scenarios/reserve.rs src/controller/collect
stage lost-node      130 ci     'e2e/suite.sh lost-node' e2e/tests/alone/{lost_primary,nodes}.rs "$incidents" "$postgres"
sampled stage kubelet 180 - 'e2e/suite.sh kubelet' e2e/tests/alone/kubelet.rs 'src/*/exec*' src/ops/backup/upload.rs 'src/ops/backup/postgres*' \
  'src/ops/exchange*'
stage disruptions    300 -      'e2e/suite.sh disruptions' "$harness" e2e/tests/alone "$incidents"
stage tight          480 -      'e2e/suite.sh tight' "$harness" 'e2e/tests/alone/tight*' e2e/cluster/addons "$postgres" "$backups" \
  'src/*/guard.rs' src/ops/guard core/src/admission 'src/webhook*' src/controller src/cluster manifests/base
sampled stage tight-exchanges 1080 - 'e2e/suite.sh tight-exchanges' 'e2e/tests/alone/tight*' e2e/cluster/addons "$postgres" "$exchange" \
  src/cli/migrate.rs
stage installation   420 -      'e2e/suite.sh installation' "$harness" e2e/tests/alone core/src/admission src/server manifests
stage manual         180 -      'e2e/suite.sh manual' "$harness" e2e/tests/alone/pages.rs docs src/cli src/ops src/known "$redis"
stage task-pages     180 -      'e2e/suite.sh task-pages' e2e/src/page.rs 'e2e/tests/cluster/task_pages*' e2e/tests/cluster/reader.rs \
  docs/tasks src/cli src/ops "$postgres"
sampled stage own-policy 540 - 'e2e/suite.sh own-policy' e2e/consul e2e/tests/cluster/{advice,own_policy,reader}.rs docs/tasks/write-a-policy.md \
  'core/src/authoring*' 'src/ops/check*' "$tasks" src/controller/collect 'src/*/update.rs' core/src/request/update.rs core/src/lifecycle/scenarios/update
stage upgrade        600 -      'e2e/suite.sh upgrade' e2e/released.sh 'e2e/tests/alone/upgrade*' "$backups" "$archive" "$postgres" \
  "$stored"
stage oldest         120 -      'e2e/suite.sh oldest' e2e/tests/cluster/tutorial.rs manifests core/src/admission src/cluster Cargo.lock
stage demo            60 -      'e2e/suite.sh demo' 'e2e/demo*' "$redis" manifests 'src/*/scan*' 'src/*/guard.rs' src/ops/guard
stage rotation        60 -      'e2e/suite.sh rotation' webhook-certs src/cli/certs.rs src/ops/process/certs.rs src/server/tls.rs \
  manifests/base/certs.yaml e2e/tests/alone/rotation.rs
# The times of these two include compiling the earlier releases, which the cache of a machine often lacks.
stage old-upgrades   900 -      'e2e/suite.sh old-upgrades' e2e/released.sh 'e2e/tests/alone/upgrade*' "$backups" "$archive" "$stored"
sampled stage every-upgrade 1500 - 'e2e/suite.sh every-upgrade' e2e/released.sh e2e/tests/alone/upgrade.rs "$stored"
# One incident for each full policy whose own stage is sampled.
stage full-policies  600 -      'e2e/suite.sh full-policies' 'e2e/tests/cluster/engines*' "$incidents" \
  "$(policies etcd galera kafka mongodb mysql rabbitmq zookeeper)"

# The stages of the built-in policies. Each engine.yaml lists its own under `stages`, and `make listings` writes them into engine-stages.sh.

# A full policy, in every kind of incident.
incidents() { # policy, seconds, when
  stage "$1" "$2" "$3" "e2e/suite.sh engine $1" "examples/$1" "engines/$1" ":!engines/$1/*.rs" 'e2e/tests/cluster/engines*' "$incidents"
}

# The tasks dump, load, verify and inventory with a real server, and the hooks of the policies for that database.
dumps() { # policy, seconds, when, server
  local further=''
  [ "$1" != mysql-basic ] || further=$(policies galera galera-basic)
  standalone stage "dumps-$4" "$2" "$3" "make dumps DATABASES=$4" "engines/${1%-basic}*" ":!engines/*/tests/*.rs" "$further" \
    engines/shared engines/generator e2e/dumps e2e/cluster/{archive,databases,env,install}.sh
}

# The fixtures that behave like charts, with the policy that `guardian new` chooses. `make test` checks that choice for each of them.
charts() { # policy, seconds, when
  stage "charts-$1" "$2" "$3" "e2e/suite.sh charts $1" "examples/$1" "engines/$1" ":!engines/$1/*.rs" 'e2e/tests/cluster/charts*' \
    "$(images_of "$1")" 'core/src/recognition*' 'core/src/draft*' 'src/cli/new*' 'src/ops/new*'
}

# shellcheck source=engine-stages.sh
. "$(dirname "${BASH_SOURCE[0]}")/engine-stages.sh"
