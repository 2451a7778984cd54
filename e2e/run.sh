#!/bin/bash
# run.sh: runs the cluster tests. With KUBECONFIG set, they run on that cluster, in which this tree's guardian must be installed already.
# Otherwise they run on our own cluster, which is started and, if it was not up before, taken down again. The tutorial's tests and the rotation
# of certificates, which mostly waits, run on the oldest supported Kubernetes, beside those tests that need a cluster for themselves: these mostly
# wait, too. The upgrade from the released versions follows there. RUN=newest or RUN=oldest runs only one of the two, RUN=rotation only the rotation,
# RUN=upgrade only the upgrade. RUN=engines runs what the databases in ENGINES survive; by default those that `examples/*/test.sh` marks as slow,
# which nothing else includes.
set -euo pipefail; cd "$(dirname "$0")/.."
oldest=1.34.3 target=${CARGO_TARGET_DIR:-$PWD/target}
# Names the whole workspace although only the tests of one package run, so that the features, and thus the compiled code, are those of `make unit`.
test_run() { cargo nextest run --locked --workspace --profile cluster -E "package(guardian-e2e) and ($1)" "${@:2}"; }
alone="binary(alone) - test(alone_an_upgrade)" rotation="test(alone_certificates_are_rotated)" upgrade="test(alone_an_upgrade)"
slow=$(cd engines && grep -l '^# slow' ./*/tests/workload.sh | cut -d/ -f2)
of_engines() { local all="$*"; all=${all//-/_}; echo "test(/^engines::(${all// /|})::/)"; }
turn=/dev/null                                       # the oldest Kubernetes starts when a line is written here
all() { test_run "not binary(alone) - $(of_engines $slow)" && echo > "$turn" && test_run "$alone" --test-threads 1; }
newest() { e2e/cluster/databases.sh && all && demo; }
# The first command of the README, as on the cluster of a user, where the guardian is installed already, and stays. With its kubeconfig in another
# file, the demonstration does not take the cluster for its own.
demo() {
  local users=${KUBECONFIG%/*}/user.kubeconfig
  export DEMO=${KUBECONFIG%/*}/demo                  # a developer may have a demonstration of his own
  cp "$KUBECONFIG" "$users" && KUBECONFIG=$users CONTEXT=$(kubectl config current-context) GUARDIAN=$GUARDIAN_BIN e2e/demo.sh < /dev/null &&
    e2e/demo/down.sh && kubectl -n stateful-guardian rollout status deployment guardian-webhook --timeout=10s
}
rotation() { test_run "$rotation"; }
engines() { e2e/cluster/databases.sh ${ENGINES:-$slow} && test_run "$(of_engines ${ENGINES:-$slow})" --no-capture; }
upgrade() { e2e/cluster/image-load.sh $(printf '%s/stateful-guardian.tar ' $GUARDIAN_RELEASED) && test_run "$upgrade" --test-threads 1; }
thin_path() {
  test_run "test(tutorial::) or $rotation"
  if [ -n "$GUARDIAN_RELEASED" ]; then upgrade; else echo "run.sh: the upgrade was not tested: see above" >&2; fi
}

# Runs the function TESTS on our own cluster, in a subshell, which keeps its changes of the environment to itself. Never call it in a
# condition or before `||`: bash ignores `set -e` there, and the tests would run without a guardian.
on_our_cluster() (                                   # tests
  set -euo pipefail
  if ! e2e/cluster/status.sh --quiet > /dev/null 2>&1; then
    trap 'e2e/cluster/down.sh' EXIT
  fi
  e2e/cluster/up.sh
  eval "$(. e2e/cluster/env.sh; printf 'export KUBECONFIG=%q KUBECACHEDIR=%q PATH=%q' "$KUBECONFIG" "$KUBECACHEDIR" "$PATH")"
  env -u REGISTRY -u LOAD e2e/demo/load.sh "$target/image/stateful-guardian.tar" > /dev/null # as the demonstration does where the guardian is not installed yet
  e2e/install.sh "$target/image/stateful-guardian.tar"
  "$1"
)

# Beside the usual cluster, which a developer may have up, so all its settings are different. Its binaries are compiled while other tests run,
# so with low priority.
on_the_oldest() (
  set -euo pipefail
  export K8S_VERSION=$oldest STATE=$PWD/.cluster-$oldest CLUSTER=oldest NET=10.98.0 POD_NET=10.243 SVC_NET=10.95
  nice -n 19 e2e/cluster/install.sh && nice -n 19 e2e/cluster/build.sh
  read -r _ < "$turn" || true                        # /dev/null has no line
  on_our_cluster thin_path
)

# What failed, in few lines, for whoever sees only the end of the output.
why() { { grep -A1 ' panicked at ' "$1" | tail -n 8; tail -n 8 "$1"; } | cut -c -200; } # log

both() {
  local newest_log=$target/newest.log log=$target/oldest.log failed=''
  turn=$target/turn
  rm -f "$turn" && mkfifo "$turn" && exec 3<> "$turn" # held open, so that neither side waits for the other to open it
  set -m                                             # a process group of its own, which can be killed as a whole
  on_the_oldest > "$log" 2>&1 & local beside=$!
  set +m
  trap 'kill -- -'$beside' 2> /dev/null && wait '$beside EXIT
  alone="$alone - $rotation"
  set +e; on_our_cluster newest 2>&1 | tee "$newest_log"; local status=${PIPESTATUS[0]}; set -e
  [ $status = 0 ] || failed="on the newest Kubernetes"
  echo > "$turn"                                     # it has none yet if a test failed
  wait $beside || failed="$failed on Kubernetes $oldest"
  trap - EXIT
  printf '\nBeside it, on Kubernetes %s:\n' $oldest; cat "$log"
  [ -n "$failed" ] || return 0
  echo "run.sh: failed $failed" >&2
  case $failed in *newest*) why "$newest_log" >&2;; esac
  return 1
}

e2e/monitoring/install.sh; e2e/helm/install.sh
cargo test --locked --workspace --no-run --quiet
export GUARDIAN_BIN=$(make -s -f e2e/cluster.mk bin)/debug/guardian GUARDIAN_NODES=$PWD/e2e/cluster
if [ -n "${KUBECONFIG:-}" ]; then
  # It is unknown whether the API servers of another cluster present a client certificate to webhooks, and with which name, or how to cut off
  # its nodes.
  alone="$alone - test(alone_client_certificates) - test(alone_node)"
  all
  exit
fi
make --no-print-directory image GUARDIAN="$GUARDIAN_BIN"
# The limits for the size and memory of the released runner, which do not apply to ordinary builds.
GUARDIAN_HOOK_BINARY=$target/image/guardian-hook cargo nextest run --locked --workspace -E 'package(guardian-hook) and binary(size)'
# Before a cluster is up, because those versions are compiled the first time. A clone without it (3) tests everything else.
case ${RUN:-both} in
  upgrade) GUARDIAN_RELEASED=$(e2e/released.sh);;
  both | oldest) GUARDIAN_RELEASED=$(e2e/released.sh) || [ $? = 3 ];;
esac
export GUARDIAN_RELEASED
case ${RUN:-both} in
  newest) on_our_cluster newest;;
  rotation) on_our_cluster rotation;;
  engines) on_our_cluster engines;;
  upgrade) on_our_cluster upgrade;;
  oldest) on_the_oldest;;
  both) both;;
  *) echo "run.sh: RUN=$RUN: newest, oldest, rotation, engines or upgrade" >&2; exit 2;;
esac
