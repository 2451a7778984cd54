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

product='crates/objects crates/core crates/cluster crates/webhook crates/controller crates/hook src webhook-certs manifests Cargo.lock'
# shellcheck disable=SC2034 # record.sh reads it.
without_rust=':!crates/objects :!crates/core :!crates/cluster :!crates/webhook :!crates/controller :!crates/hook :!src :!webhook-certs'
# A pass counts for the present code only if these files are unchanged too, besides those of the stage. The manual is not among them.
# shellcheck disable=SC2034 # record.sh reads it.
common="$product engines examples Cargo.toml rust-toolchain.toml .cargo .config Makefile crates/testing/src crates/testing/Cargo.toml \
  crates/testing/json e2e/Cargo.toml e2e/src e2e/cluster e2e/cluster.mk e2e/helm e2e/restic e2e/demo/load.sh e2e/monitoring/install.sh \
  :(glob)e2e/*.sh :(glob)e2e/tests/*/main.rs :!*.md"

harness='e2e/src e2e/suite.sh'
controller='crates/controller crates/cluster'
operations='src/ops src/plumbing src/servers*'
guard='src/*/guard* crates/cluster/src/guard.rs'
# The code that runs a task in a pod, and passes on its input and output.
tasks='src/ops/run* src/plumbing/runner.rs src/plumbing/exec* crates/cluster/src/exec.rs src/plumbing/set.rs crates/cluster/src/run* crates/hook/src'
# The code that stores backups and reads them back.
backups="$tasks crates/core/src/backup* crates/core/src/dump_source.rs crates/core/src/copy* src/ops/backup* src/plumbing/copy.rs src/plumbing/isolation.rs src/plumbing/new_claims* src/plumbing/schedules.rs src/cli/backup* src/cli/restore* \
  src/cli/flags/backup.rs src/cli/flags/schedule.rs e2e/restic e2e/tests/cluster/backups*"
# The scripts of point-in-time recovery.
archive='engines/postgres/archive engines/postgres*/scripts/* engines/shared engines/generator'
# The code that causes an incident, and the code that decides and acts in it.
incidents="crates/core/src/lifecycle crates/core/src/ledger* crates/core/src/role* $controller crates/hook/src crates/core/src/drill* src/ops/drill* e2e/src/drill*"
# The code that reads what earlier releases have stored, or that runs beside theirs.
stored='crates/core/src/ledger* crates/core/src/admission crates/core/src/guard_status crates/core/src/policy crates/hook/src webhook-certs manifests/base'
# The code that replaces the data of a StatefulSet, in a migration or a restore.
exchange="crates/core/src/exchange* crates/objects crates/core/src/ledger/exchange* crates/core/src/lifecycle/upkeep/exchange.rs crates/core/src/lifecycle/decide.rs \
  crates/core/src/admission/data_change* crates/core/src/succession.rs src/*/exchange* crates/core/src/known/operation* src/cli/flags/schedule \
  crates/controller/src/parked.rs crates/controller/src/prune.rs crates/controller/src/watch.rs crates/core/src/ledger.rs src/plumbing/ledger.rs src/plumbing/wait.rs \
  src/plumbing/settled.rs e2e/tests/cluster/writer.rs e2e/tests/cluster/backups/jobs.rs e2e/tests/cluster/backups/postgres.rs"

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

stage test           110 always 'make test' .
stage test-rest      170 always 'make test-rest' .
stage lint           120 always 'make lint' .
stage scripts         90 always 'make scripts' engines crates/testing/scripts
# `make test` and `make test-rest` run these tests with fewer cases, or leave them out because they need further programs.
stage tool-tests      20 always "make unit ONLY='test(in_lua) or test(with_jq) or package(guardian-e2e)'" .ci tests e2e/nextest.sh
stage model          130 -      "make unit ONLY='test(/^lifecycle::tests::/)'" crates/core/src/lifecycle 'crates/core/src/ledger*'
stage sweeps         400 -      "make unit ONLY='package(guardian-testing)'" crates/core/src/lifecycle 'crates/core/src/ledger*' \
  "$controller" crates/testing/src crates/testing/tests
stage properties     180 -      "make unit ONLY='(package(guardian-core) or package(guardian-objects)) - test(/^lifecycle::tests::/)'" crates/core crates/objects engines/generator ':!crates/core/src/lifecycle'
standalone stage monitoring 80 - 'make monitoring' manifests/monitoring e2e/monitoring
standalone stage kubectl-tables 10 - 'make kubectl-tables' tests/kubectl
stage browser         60 -      'make browser' src/dashboard 'src/watched*' 'crates/core/src/known*' 'crates/core/src/problem*' 'tests/browser*' e2e/browser
stage histories      400 -      'make histories' e2e/histories e2e/dumps/{debian,image,pods,postgres/root,postgres/unpack}.sh \
  'crates/core/src/backup/postgres*' 'src/ops/backup/postgres*' "$archive"
sampled stage twins   90 ci     'make twins' e2e/twins e2e/dumps/{image,pods,postgres/root,postgres/unpack}.sh 'crates/core/src/capacity*' "$archive"
standalone stage programs 1080 - 'make programs' engines/{generator,shared} 'engines/'{postgres,mysql,galera,mongodb,redis}'*' \
  crates/testing/scripts e2e/dumps crates/core/src/exchange/volumes.sh
standalone stage cluster-scripts 300 - 'make cluster-test' e2e/cluster e2e/cluster.mk 'e2e/demo*'

stage smoke           90 always 'e2e/suite.sh smoke' e2e/tests/cluster
stage runner-size     10 ci     'e2e/suite.sh runner-size' crates/hook Cargo.lock
sampled stage stand-ins 40 - 'e2e/suite.sh stand-ins' e2e/tests/cluster/stand_ins.rs e2e/cluster "$postgres"
stage admission      120 -      'e2e/suite.sh admission' "$harness" e2e/tests/cluster docs/metrics.md \
  crates/core/src/admission crates/core/src/checks crates/core/src/policy crates/webhook crates/cluster webhook-certs manifests
stage commands       120 -      'e2e/suite.sh commands' "$harness" e2e/tests/cluster "$tasks" \
  src/cli "$operations" 'crates/core/src/known*' 'crates/core/src/request*' docs README.md "$redis"
stage connections    100 -      'e2e/suite.sh connections' "$harness" 'e2e/tests/cluster/connections*' 'src/plumbing/connection*' \
  crates/cluster/src/exec.rs src/ops/history.rs src/ops/audit
stage strategies      90 -      'e2e/suite.sh strategies' "$harness" e2e/tests/cluster/strategies.rs e2e/cluster/kubernetes \
  crates/core/src/admission/recreation.rs crates/core/src/admission/delay crates/core/src/request/first_restart.rs src/ops/guard crates/core/src/lifecycle/scenarios/update
stage metrics        120 -      'e2e/suite.sh metrics' "$harness" e2e/tests/cluster e2e/monitoring \
  'crates/core/src/metric*' 'crates/core/src/lifecycle/scenarios/rules*' 'crates/controller/src/collect*' 'crates/controller/src/metrics*' crates/hook manifests/monitoring
stage drills         230 -      'e2e/suite.sh drills' "$harness" e2e/tests/cluster/drills.rs \
  'src/cli/drill*' 'src/ops/drill*' 'src/plumbing/exec*' src/plumbing/{copy,isolation,sandbox}.rs 'crates/core/src/drill*' 'crates/core/src/copy*' "$redis"
stage lifecycle      300 ci     'e2e/suite.sh lifecycle' "$harness" e2e/tests/cluster "$product" "$redis" "$postgres" "$(policies galera)"
stage data           400 -      'e2e/suite.sh data' "$harness" e2e/tests/cluster/{data,inspection,groups,first_steps,lost_data}.rs "$postgres" \
  crates/core/src/scan crates/core/src/request/first_restart.rs 'src/*/scan*' "$guard" src/ops/guard "$redis" \
  'crates/core/src/admission/data_change*' crates/core/src/admission/delay 'crates/core/src/recognition/stored_data*' \
  'crates/core/src/*/*/inspect*' crates/core/src/request/password.rs crates/core/src/lifecycle/upkeep/lost_data.rs \
  crates/core/src/lifecycle/upkeep/lost_data 'crates/core/src/succession*' crates/core/src/admission/successor.rs crates/controller/src/successors.rs \
  crates/core/src/lifecycle/scenarios/update crates/controller/src/group.rs crates/controller/src/action/grant.rs
sampled stage leaving 600 - 'e2e/suite.sh leaving' 'e2e/tests/*/leaving*' e2e/registry.sh docs/leaving.md 'src/*/unguard*' 'src/*/disable*' src/ops/guard \
  'crates/core/src/request/'{leaving,trial_pod,first_restart}'*' src/plumbing/{in_force,removal,restart}.rs
stage backups        900 -      'e2e/suite.sh backups' "$backups" "$postgres" 'src/cli/run*' src/ops/guard \
  "$guard" 'crates/core/src/ledger*' "$harness" "$redis" e2e/tests/cluster/{advice,metrics,reader}.rs docs/getting-started.md
sampled stage shared-folders 480 - 'e2e/suite.sh shared-folders' e2e/tests/cluster/backups/folders.rs docs/copies.md e2e/cluster/addons \
  'crates/core/src/copy*' 'src/plumbing/new_claims*' src/plumbing/schedules.rs
stage point-in-time  540 -      'e2e/suite.sh point-in-time' "$backups" "$archive" "$postgres" 'e2e/tests/cluster/point_in_time*' \
  e2e/tests/cluster/data.rs src/ops/drill/point_in_time.rs docs/{point-in-time,restore,without-the-guardian}.md "$exchange" "$harness"
stage migrations     840 -      'e2e/suite.sh migrations' "$harness" "$postgres" 'e2e/tests/cluster/migrations*' docs/migrate.md "$exchange" \
  'crates/core/src/copy*' 'crates/core/src/backup/inventory*' src/cli/migrate.rs "$tasks" src/plumbing/{copy,isolation,sandbox}.rs \
  src/cli/flags/target.rs e2e/tests/cluster/data.rs "$(policies mysql-basic)" "$(images_of galera)" engines/mysql-basic/tests/charts
sampled stage damage 900 - 'e2e/suite.sh damage' 'e2e/tests/cluster/damage*' "$exchange" 'crates/core/src/failed_start*' 'src/cli/restore*' \
  src/ops/backup/{load,restore}.rs src/ops/replace.rs "$(policies mysql-basic mongodb-basic redis-basic postgres-basic)"
sampled stage hardened 240 - 'e2e/suite.sh hardened' e2e/hardened e2e/tests/cluster/hardened.rs 'crates/core/src/image_programs*' \
  'src/ops/check*' "$guard" "$archive" "$postgres"
stage argo           600 -      'e2e/suite.sh argo' e2e/argo 'e2e/tests/cluster/argo*' docs/gitops.md crates/objects/src/gitops.rs "$postgres" \
  crates/core/src/admission 'crates/core/src/request*' "$guard" src/ops/guard crates/core/src/lifecycle/scenarios/update \
  "$harness" "$backups" "$exchange" src/cli/migrate.rs
sampled stage argo-client-side 300 - 'e2e/suite.sh argo-client-side' e2e/argo 'e2e/tests/cluster/argo*' docs/gitops.md \
  crates/objects/src/gitops.rs crates/core/src/admission crates/core/src/lifecycle/scenarios/update
stage volumes        150 -      'e2e/suite.sh volumes' "$harness" 'e2e/tests/*/volumes.rs' docs/volumes.md "$postgres" \
  e2e/tests/cluster/admission.rs src/cli/replace.rs src/ops/replace.rs crates/core/src/request/replace.rs \
  'crates/core/src/lifecycle/upkeep/expansion*' 'crates/core/src/lifecycle/scenarios/replace*' crates/core/src/admission/volumes.rs e2e/cluster/addons
sampled stage running-out 600 - 'e2e/suite.sh running-out' e2e/tests/cluster/running_out.rs 'e2e/tests/alone/notifications*' docs/{running-out,notifications}.md \
  "$postgres" 'crates/core/src/capacity*' 'crates/core/src/notification*' 'crates/core/src/problem*' 'src/watched*' 'src/servers/notify*' crates/core/src/lifecycle/scenarios/reserve.rs crates/controller/src/collect
stage lost-node      130 ci     'e2e/suite.sh lost-node' e2e/tests/alone/{lost_primary,nodes}.rs "$incidents" "$postgres"
sampled stage kubelet 180 - 'e2e/suite.sh kubelet' e2e/tests/alone/kubelet.rs 'src/plumbing/exec*' 'crates/cluster/src/'{exec,runner}'*' src/ops/backup/upload.rs 'src/ops/backup/postgres*' \
  'src/ops/exchange*'
stage disruptions    300 -      'e2e/suite.sh disruptions' "$harness" e2e/tests/alone "$incidents"
stage tight          480 -      'e2e/suite.sh tight' "$harness" 'e2e/tests/alone/tight*' e2e/cluster/addons "$postgres" "$backups" \
  "$guard" src/ops/guard crates/core/src/admission crates/webhook "$controller" manifests/base
sampled stage tight-exchanges 1080 - 'e2e/suite.sh tight-exchanges' 'e2e/tests/alone/tight*' e2e/cluster/addons "$postgres" "$exchange" \
  src/cli/migrate.rs
stage installation   420 -      'e2e/suite.sh installation' "$harness" e2e/tests/alone crates/core/src/admission 'crates/webhook/src/server*' manifests
stage manual         180 -      'e2e/suite.sh manual' "$harness" e2e/tests/alone/pages.rs docs src/cli "$operations" 'crates/core/src/known*' "$redis"
stage task-pages     180 -      'e2e/suite.sh task-pages' e2e/src/page.rs 'e2e/tests/cluster/task_pages*' e2e/tests/cluster/reader.rs \
  docs/tasks src/cli "$operations" "$postgres"
sampled stage own-policy 540 - 'e2e/suite.sh own-policy' e2e/consul e2e/tests/cluster/{advice,own_policy,reader}.rs docs/tasks/write-a-policy.md \
  'crates/core/src/authoring*' 'src/ops/check*' "$tasks" crates/controller/src/collect 'src/*/update.rs' crates/core/src/request/update.rs crates/core/src/lifecycle/scenarios/update
stage upgrade        600 -      'e2e/suite.sh upgrade' e2e/released.sh 'e2e/tests/alone/upgrade*' "$backups" "$archive" "$postgres" \
  "$stored"
stage oldest         120 -      'e2e/suite.sh oldest' e2e/tests/cluster/tutorial.rs manifests crates/core/src/admission crates/cluster Cargo.lock
sampled stage managed 600 - 'e2e/suite.sh managed' 'e2e/tests/alone/managed*' e2e/cluster/managed manifests 'crates/core/src/network*' \
  'src/*/install.rs' "$backups" "$postgres"
stage demo            60 -      'e2e/suite.sh demo' 'e2e/demo*' "$redis" manifests 'src/*/scan*' "$guard" src/ops/guard
stage rotation        60 -      'e2e/suite.sh rotation' webhook-certs src/cli/certs.rs src/servers/certs.rs crates/webhook/src/server/tls.rs \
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
    "$(images_of "$1")" 'crates/core/src/recognition*' 'crates/core/src/draft*' 'src/cli/new*' 'src/ops/new*'
}

# shellcheck source=engine-stages.sh
. "$(dirname "${BASH_SOURCE[0]}")/engine-stages.sh"
