#!/bin/bash
# suite.sh NAME: runs one suite of the cluster tests on our own cluster, after prepare.sh. Together, the suites have every test;
# .ci/stages.sh says when each one runs.
#
# suite.sh portable: runs the tests that work on any cluster, on that of KUBECONFIG. This tree's guardian must be installed there.
set -euo pipefail
cd "$(dirname "$0")/.."
target=${CARGO_TARGET_DIR:-$PWD/target}
GUARDIAN_BIN=$(make -s -f e2e/cluster.mk bin)/debug/guardian
export GUARDIAN_BIN GUARDIAN_NODES=$PWD/e2e/cluster

modules() { local IFS='|' && echo "(binary(cluster) and test(/^($*)::/))"; }
smoke='(test(admission::a_second_apply) or test(tutorial::a_killed_redis_server) or test(engines::postgres_loses_no_write))'
admission=$(modules admission approval chart guards namespaces offline policies security templates words)
commands="($(modules cli pages run snapshots) or test(charts::a_))"
metrics=$(modules agents clients metrics prometheus rules)
# A new module of tests belongs to this suite.
lifecycle="(binary(cluster) - $(modules advice argo backups charts connections damage data declared drills engines first_steps groups hardened in_place inspection leaving lost_data migrations own_policy point_in_time running_out stand_ins strategies task_pages volumes) - $admission - $commands - $metrics)"
# The suite argo runs these tests with server-side apply. Only the test of the first commit, which is about drift, always runs with both kinds.
argo_twins='test(/^argo::(protection|updates)::.*::client_side/)'
volumes='test(/^volumes::/)'
notifications='test(/^notifications::/)'
lost_node='test(lost_primary::)'
shared_folders=$(modules backups::folders)
stored_backups=$(modules backups::released)
backup_and_restore='test(backups::postgres::a_single_pod_outgrows_its_disk)'
other_losses='test(/^declared::losses::(mysql|mariadb|mongodb)/)'
kubelet='test(/^kubelet::/)'
rotation='test(alone_certificates_are_rotated)'
tight='test(/^tight::/)'
tight_exchanges='test(/^tight::exchanges::/)'
one_incident='test(/^engines::one_incident::/)'
upgrades='test(alone_an_upgrade)'
installation="(binary(alone) and test(/^(chart|clients|large|pinning|priority)::/) - $upgrades)"
leaving_alone='(binary(alone) and test(/^leaving::/))'
managed='test(/^managed::/)'
manual='(binary(alone) and test(/^pages::/))'
# A new test that needs the cluster for itself belongs to this suite.
disruptions="(binary(alone) - $lost_node - $kubelet - $rotation - $upgrades - $installation - $manual - $leaving_alone - $volumes - $tight - $notifications - $managed)"

one_at_a_time() { e2e/nextest.sh "$1" --test-threads 1; }

engine() { # name
  local tests="test(engines::${1//-/_}::)"
  case $1 in
    postgres) tests+=' or test(/^engines::.*::postgres_/)' ;;
    redis-failover) tests+=' or test(/^engines::(.*::)?redis_loses/)' ;;
  esac
  e2e/cluster/databases.sh "$1"
  # The output has the result of each incident.
  e2e/nextest.sh "$tests" --success-output final
}

charts() { # name of a policy, whose fixtures name the databases that they need
  local images fixtures=("examples/$1/statefulset.yaml")
  mapfile -t -O 1 fixtures < <(compgen -G "engines/$1/tests/charts/*.yaml")
  mapfile -t images < <(sed -n 's/^# images: //p' "${fixtures[@]}" | tr ' ' '\n' | sort -u)
  [ ${#images[@]} = 0 ] || e2e/cluster/databases.sh "${images[@]}"
  e2e/nextest.sh "test(charts::${1//-/_}::)" --success-output final
}

argo() { # filter
  e2e/cluster/databases.sh postgres postgres-basic
  e2e/restic/install.sh
  e2e/argo/run.sh e2e/nextest.sh "$1"
}

leaving() {
  e2e/cluster/databases.sh postgres mysql
  e2e/nextest.sh "$(modules leaving)"
  e2e/registry.sh e2e/nextest.sh "$leaving_alone" --test-threads 1
}

upgrade() {
  GUARDIAN_RELEASED=$(e2e/released/build.sh)
  export GUARDIAN_RELEASED
  e2e/cluster/image-load.sh "$GUARDIAN_RELEASED/stateful-guardian.tar"
  e2e/cluster/databases.sh postgres
  e2e/restic/install.sh
  one_at_a_time "$upgrades"
}

# The README's first command, as on the cluster of a user, where the guardian is installed already, and stays. With its kubeconfig
# in another file, the demonstration does not take the cluster for its own.
demo() {
  local users=${KUBECONFIG%/*}/user.kubeconfig context
  export DEMO=${KUBECONFIG%/*}/demo # A developer may have another demonstration running.
  cp "$KUBECONFIG" "$users"
  context=$(kubectl config current-context)
  KUBECONFIG=$users CONTEXT=$context GUARDIAN=$GUARDIAN_BIN e2e/demo.sh < /dev/null
  e2e/demo/down.sh
  kubectl -n stateful-guardian rollout status deployment guardian-webhook --timeout=10s
}

# The tutorial on the oldest supported Kubernetes. That cluster runs beside the usual one, so all its settings differ.
oldest() {
  export K8S_VERSION=1.34.3 STATE=$PWD/.cluster-1.34.3 CLUSTER=oldest NET=10.98.0 POD_NET=10.243 SVC_NET=10.95
  trap e2e/cluster/down.sh EXIT
  e2e/cluster/up.sh
  . e2e/our-cluster.sh
  e2e/cluster/image-load.sh "$target/image/stateful-guardian.tar"
  e2e/install.sh
  e2e/nextest.sh "$(modules tutorial)"
}

# A cluster like that of a provider, which also runs beside the usual one. Its test installs the guardian.
managed() {
  export MANAGED=1 STATE=$PWD/.cluster-managed CLUSTER=managed NET=10.97.0 POD_NET=10.242 SVC_NET=10.94
  trap e2e/cluster/down.sh EXIT
  e2e/cluster/up.sh
  . e2e/our-cluster.sh
  e2e/cluster/image-load.sh "$target/image/stateful-guardian.tar"
  e2e/cluster/databases.sh postgres
  e2e/restic/install.sh
  e2e/nextest.sh "$managed" --success-output final
}

# It is unknown whether the API servers of another cluster present a client certificate to webhooks, or how to cut off its nodes.
# It may have no volume snapshots, and the images of some databases exist only on our own cluster.
portable() {
  local own_images snapshots="test(snapshots::) - test(when_volumes_are_lost) - test(leaves_the_original_alone)"
  own_images=$(modules 'engines::(one_incident|etcd|kafka|mongodb|mysql|rabbitmq)' 'charts::.*_basic')
  e2e/monitoring/install.sh
  e2e/helm/install.sh
  e2e/nextest.sh "binary(cluster) - $(modules argo backups connections damage declared hardened in_place leaving migrations own_policy persistence point_in_time running_out stand_ins strategies volumes without_shell) - $own_images - $snapshots"
  one_at_a_time "binary(alone) - $upgrades - test(alone_client_certificates) - test(alone_node) - $leaving_alone - $volumes - $tight - $notifications - $managed"
}

[ "${1:-}" = portable ] || . e2e/our-cluster.sh
case ${1:-} in
  smoke) e2e/cluster/databases.sh postgres && e2e/nextest.sh "$smoke" ;;
  # The limits for the size and memory of the released runner, which do not apply to ordinary builds.
  runner-size) GUARDIAN_HOOK_BINARY=$target/image/guardian-hook cargo nextest run --locked --workspace -E 'package(guardian-hook) and test(/^size::/)' ;;
  stand-ins) e2e/cluster/databases.sh postgres postgres-basic && e2e/nextest.sh "$(modules stand_ins)" ;;
  admission) e2e/nextest.sh "$admission - $smoke" ;;
  commands) e2e/nextest.sh "$commands" ;;
  connections) e2e/nextest.sh "$(modules connections)" ;;
  strategies) e2e/nextest.sh "$(modules strategies)" ;;
  argo) argo "$(modules argo) - $argo_twins" ;;
  argo-client-side) argo "$argo_twins" ;;
  metrics) e2e/nextest.sh "$metrics" ;;
  drills) e2e/nextest.sh "$(modules drills)" ;;
  # With more of these at once, the API server gives up on the webhook, and lets evictions pass.
  data) e2e/cluster/databases.sh postgres postgres-basic && e2e/restic/install.sh && e2e/nextest.sh "$(modules data first_steps groups inspection lost_data)" --test-threads 2 ;;
  in-place) e2e/cluster/databases.sh postgres postgres-basic && e2e/restic/install.sh && e2e/nextest.sh "$(modules in_place)" ;;
  leaving) leaving ;;
  lifecycle) e2e/cluster/databases.sh postgres galera && e2e/nextest.sh "$lifecycle - $smoke" ;;
  backups) e2e/cluster/databases.sh postgres postgres-basic galera && e2e/restic/install.sh && e2e/nextest.sh "$(modules backups) - $shared_folders - $stored_backups - $backup_and_restore" ;;
  backup-and-restore) e2e/cluster/databases.sh postgres && e2e/restic/install.sh && e2e/nextest.sh "$backup_and_restore" ;;
  stored-backups) e2e/cluster/databases.sh postgres && e2e/restic/install.sh && e2e/nextest.sh "$stored_backups" ;;
  shared-folders) e2e/cluster/databases.sh postgres postgres-basic && e2e/restic/install.sh && e2e/nextest.sh "$shared_folders" ;;
  point-in-time) e2e/cluster/databases.sh postgres && e2e/restic/install.sh && e2e/nextest.sh "$(modules point_in_time)" --test-threads 2 ;;
  migrations) e2e/cluster/databases.sh postgres postgres-basic galera && e2e/nextest.sh "$(modules migrations)" --test-threads 2 ;;
  damage) e2e/cluster/databases.sh postgres galera mysql mongodb && e2e/restic/install.sh && e2e/nextest.sh "$(modules damage)" ;;
  declared) e2e/cluster/databases.sh postgres postgres-basic && e2e/restic/install.sh && e2e/nextest.sh "$(modules declared) - $other_losses" ;;
  other-losses) e2e/cluster/databases.sh galera mysql mongodb && e2e/restic/install.sh && e2e/nextest.sh "$other_losses" ;;
  hardened) e2e/cluster/databases.sh postgres && e2e/hardened/install.sh && e2e/restic/install.sh && e2e/nextest.sh "$(modules hardened)" ;;
  volumes) e2e/cluster/databases.sh postgres && e2e/nextest.sh "$(modules volumes)" && one_at_a_time "binary(alone) and $volumes" ;;
  lost-node) e2e/cluster/databases.sh postgres && e2e/restic/install.sh && one_at_a_time "$lost_node" ;;
  kubelet) e2e/cluster/databases.sh postgres-basic && e2e/restic/install.sh && one_at_a_time "$kubelet" ;;
  disruptions) one_at_a_time "$disruptions" ;;
  installation) one_at_a_time "$installation" ;;
  manual) one_at_a_time "$manual" ;;
  task-pages) e2e/cluster/databases.sh postgres postgres-basic && e2e/nextest.sh "$(modules task_pages)" ;;
  own-policy) e2e/consul/install.sh && e2e/restic/install.sh && e2e/nextest.sh "$(modules advice own_policy)" --test-threads 3 ;;
  rotation) one_at_a_time "$rotation" ;;
  running-out) e2e/cluster/databases.sh postgres && e2e/nextest.sh "$(modules running_out)" && one_at_a_time "$notifications" ;;
  tight) e2e/cluster/databases.sh postgres && e2e/restic/install.sh && one_at_a_time "$tight - $tight_exchanges" ;;
  tight-exchanges) e2e/cluster/databases.sh postgres postgres-basic && e2e/restic/install.sh && one_at_a_time "$tight_exchanges" ;;
  full-policies) e2e/cluster/databases.sh etcd galera kafka mongodb mysql rabbitmq zookeeper && e2e/nextest.sh "$one_incident" ;;
  engine) engine "${2:?the name of a folder in engines/}" ;;
  charts) charts "${2:?the name of a folder in engines/}" ;;
  demo | managed | oldest | portable | upgrade) "$1" ;;
  *) echo "suite.sh: there is no suite '${1:-}'. .ci/stages.sh lists them" >&2 && exit 2 ;;
esac
