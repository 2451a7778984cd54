# shellcheck shell=bash
# Every stage of the tests. `make test-all` runs all of them in this order. The columns are:
#
#   name      for `make stages STAGES=NAME`
#   seconds   its usual time on two cores with warm caches, which decides whether it fits into a run. 0 if it always runs
#   check     when `make check` runs it: `always`, `never`, or when its files have `changed`
#   ci        when .ci/run runs it. Two more values are like `changed`: a stage with `usually` also runs if time is left, and of
#             the stages with `in-turn`, at least one runs
#   command   e2e/suite.sh gets a cluster with this tree's guardian
#   files     patterns for git. Those after `--` are shared by many stages, which take turns when only these have changed

# Downloads and compiles the programs of the test cluster in the background, with the processor time that the first stages leave.
prefetch() { make --no-print-directory fetch; }

product='core src hook webhook-certs manifests Cargo.lock'
harness='e2e/src e2e/suite.sh'
databases='e2e/src/drill* e2e/tests/cluster/engines*'

stage test             0 always  always  'make test'
stage lint             0 always  always  'make lint'
stage scripts          0 always  always  'make scripts'
# `make test` runs these tests with fewer cases, or leaves them out because they need further programs.
stage tool-tests       0 always  always  "make unit ONLY='test(in_lua) or test(with_jq) or package(guardian-e2e)'"
stage model          130 changed usually "make unit ONLY='test(/^lifecycle::tests::/)'" core/src/lifecycle 'core/src/ledger*'
stage sweeps         400 never   usually "make unit ONLY='package(guardian-testing)'" core/src/lifecycle 'core/src/ledger*' \
  src/controller testing/src testing/tests
stage properties     180 changed usually "make unit ONLY='package(guardian-core) - test(/^lifecycle::tests::/)'" core ':!core/src/lifecycle'
stage monitoring      80 changed usually 'make monitoring' manifests/monitoring e2e/monitoring
stage kubectl-tables  10 changed changed 'make kubectl-tables' tests/kubectl
stage browser         60 changed changed 'make browser' src/dashboard src/known 'tests/browser*' e2e/browser
stage cluster-scripts 300 never  changed 'make cluster-test' e2e/cluster Containerfile

stage smoke            0 always  always  'e2e/suite.sh smoke'
stage runner-size     10 changed always  'e2e/suite.sh runner-size' hook Cargo.lock
stage admission      120 changed usually 'e2e/suite.sh admission' "$harness" e2e/tests/cluster \
  core/src/admission core/src/checks core/src/policy 'src/webhook*' src/server src/cluster webhook-certs manifests
stage commands       120 changed usually 'e2e/suite.sh commands' "$harness" e2e/tests/cluster \
  src/cli src/ops src/known 'core/src/request*' docs
stage metrics        120 changed usually 'e2e/suite.sh metrics' "$harness" e2e/tests/cluster \
  'core/src/metric*' 'core/src/lifecycle/scenarios/rules*' 'src/controller/collect*' 'src/controller/metrics*' hook manifests/monitoring
stage drills         230 changed usually 'e2e/suite.sh drills' "$harness" e2e/tests/cluster/drills.rs \
  'src/cli/drill*' 'src/ops/drill*' src/ops/exec.rs src/ops/isolation.rs 'core/src/drill*' 'core/src/copy*'
stage lifecycle      300 changed always  'e2e/suite.sh lifecycle' "$harness" e2e/tests/cluster "$product" examples/redis
stage data           240 changed usually 'e2e/suite.sh data' "$harness" e2e/tests/cluster/data.rs e2e/tests/cluster/groups.rs \
  e2e/tests/cluster/first_steps.rs core/src/scan core/src/request/first_restart.rs 'src/*/scan*' 'src/*/guard.rs' src/ops/guard \
  core/src/admission/data_change.rs core/src/admission/delay core/src/recognition/stored_data.rs core/src/lifecycle/upkeep/lost_data.rs \
  core/src/lifecycle/scenarios/update src/controller/group.rs src/controller/action/grant.rs examples/postgres-basic
stage backups        900 never   changed 'e2e/suite.sh backups' 'e2e/tests/cluster/backups*' e2e/restic \
  'core/src/backup*' 'core/src/copy*' 'src/cli/backup*' 'src/cli/restore*' 'src/cli/run*' 'src/ops/backup*' 'src/ops/run*' \
  src/cli/flags/backup.rs src/cli/flags/schedule.rs src/ops/guard/backups.rs \
  src/ops/copy.rs src/ops/isolation.rs src/ops/set.rs 'src/controller/exec*' hook/src examples/postgres-basic/policy.yaml
stage point-in-time  360 never   changed 'e2e/suite.sh point-in-time' e2e/tests/cluster/point_in_time.rs 'core/src/backup/archive*' \
  'src/ops/backup/archive*' 'src/ops/backup/restic*' src/ops/drill/point_in_time.rs engines/postgres-basic/scripts/client.sh
stage volumes        150 changed usually 'e2e/suite.sh volumes' "$harness" 'e2e/tests/*/volumes.rs' docs/volumes.md \
  src/cli/replace.rs src/ops/replace.rs core/src/request/replace.rs \
  'core/src/lifecycle/upkeep/expansion*' 'core/src/lifecycle/scenarios/replace*' core/src/admission/volumes.rs e2e/cluster/addons
stage lost-node      130 changed always  'e2e/suite.sh lost-node' e2e/tests/alone/lost_primary.rs examples/postgres \
  'core/src/lifecycle/scenarios/failover*' core/src/ledger/failover.rs
stage disruptions      0 never   always  'e2e/suite.sh disruptions'
stage installation   420 never   usually 'e2e/suite.sh installation' "$harness" e2e/tests/alone core/src/admission src/server manifests
stage manual         180 changed usually 'e2e/suite.sh manual' "$harness" e2e/tests/alone/pages.rs docs src/cli src/ops
stage task-pages     180 changed changed 'e2e/suite.sh task-pages' e2e/src/page.rs e2e/tests/cluster/task_pages.rs docs/tasks \
  src/cli src/ops examples/postgres-basic
stage upgrade          0 never   always  'e2e/suite.sh upgrade'
stage oldest         120 never   usually 'e2e/suite.sh oldest' manifests core/src/admission src/cluster Cargo.lock
stage demo            60 changed changed 'e2e/suite.sh demo' 'e2e/demo*' examples/redis manifests
stage rotation        60 changed changed 'e2e/suite.sh rotation' webhook-certs src/cli/certs.rs src/ops/process/certs.rs src/server/tls.rs \
  manifests/base/certs.yaml e2e/tests/alone/rotation.rs
stage old-upgrades   900 never   never   'e2e/suite.sh old-upgrades'

# The stages of the built-in policies. Each engine.yaml lists its own under `stages`, and `make examples` writes them into engine-stages.sh.

# A full policy, in every kind of incident.
incidents() { # policy, seconds, when in CI
  stage "$1" "$2" changed "$3" "e2e/suite.sh engine $1" "examples/$1" "engines/$1" ":!engines/$1/*.rs" "$databases"
}

# The tasks dump, load, verify and inventory with a real server.
dumps() { # policy, seconds, when, server
  stage "dumps-$4" "$2" "$3" "$3" "make dumps DATABASES=$4" "examples/$1/policy.yaml" e2e/dumps
}

# The fixtures that behave like charts, with the policy that `guardian new` chooses. The generated policy has the scripts that it shares with others.
charts() { # policy, seconds, when
  stage "charts-$1" "$2" "$3" "$3" "e2e/suite.sh charts $1" "examples/$1" "engines/$1" ":!engines/$1/*.rs" e2e/tests/cluster/charts.rs \
    -- 'core/src/recognition*' 'core/src/draft*' 'src/cli/new*' 'src/ops/new*'
}

# shellcheck source=engine-stages.sh
. "$(dirname "${BASH_SOURCE[0]}")/engine-stages.sh"
