#!/bin/bash
# record.sh COMMIT: installs a released guardian in our own cluster, lets it guard and back up a PostgreSQL, and stores what it has written
# in tests/testdata/released/COMMIT. Run it once for each release, and then install this tree's guardian again.
set -euo pipefail
cd "$(dirname "$0")/../.."
commit=$(git rev-parse "${1:?the released commit}")
release=$(e2e/released/build.sh "$commit")
out=$PWD/tests/testdata/released/${commit:0:8}
work=$(mktemp -d)
trap 'kubectl delete namespace shop samples unguarded --ignore-not-found; rm -rf "$work"' EXIT
. e2e/our-cluster.sh
export RESTIC_REPOSITORY=$out/repository RESTIC_PASSWORD=password-of-the-test-repository RESTIC_CACHE_DIR=$work/cache

guardian() { "$release/guardian" "$@"; }
k() { kubectl -n "${namespace:-shop}" "$@"; }
sql() { k exec postgres-0 -c postgres -- psql -U shop -d postgres -XAtqc "$1"; }
patiently() { for _ in $(seq 90); do if "$@" > /dev/null 2>&1; then return; else sleep 2; fi; done; "$@"; }
has_command() { guardian "$@" --help > /dev/null 2>&1; }

install() {
  e2e/cluster/image-load.sh "$release/stateful-guardian.tar"
  e2e/cluster/databases.sh postgres
  e2e/restic/install.sh
  kubectl apply -k "$release/manifests/overlays/dev" > /dev/null
  kubectl -n stateful-guardian rollout status deployment
  for name in shop samples unguarded; do kubectl create namespace "$name"; done
  patiently guardian enable shop
  guardian enable samples
}

# Applies a policy, and prints its data with the digest under which the webhook has approved it.
approve() { # file
  local name
  name=$(k apply --server-side -f "$1" -o jsonpath='{.metadata.name}' 2> /dev/null) || return 0
  kubectl -n stateful-guardian get configmap guardian-approvals -o json > "$work/approvals"
  k get configmap "$name" -o json | jq -c --arg name "$name" --slurpfile approvals "$work/approvals" '{data, digest:
    ($approvals[0].data | to_entries | map(select(.value | fromjson | .policy == $name)) | max_by(.value | fromjson | .time) | .key | split(".") | last)}'
  k delete configmap "$name" > /dev/null 2>&1
}

short_policy() { # name, keys
  kubectl create configmap "$1" --dry-run=client -o json \
    --from-literal=policy.yaml="$(printf 'apiVersion: stateful-guardian.io/v1alpha1\nkind: GuardianPolicy\n%b\n' "$2")" |
    jq '.metadata.labels = {"stateful-guardian.io/policy": "true"}'
}

# Each numbered text that the release knows, alone and with changes of the user. The last policy has every key of `with`.
record_policies() {
  local file from with count=0 keys changes='hooks: {shutdown: {command: [a, "1.10"]}}\nwithout: [protect]\nstatefulSets: [db]'
  for file in engines/released/*.yaml.gz; do
    from=$(basename "$file" .yaml.gz)
    with=$(git show "$commit:engines/${from%@*}/engine.yaml" 2> /dev/null | sed -nE 's/^  (\w+): \{variable:.*example: ([^,}]+).*/\1: \2/p' | paste -sd,) || continue
    for keys in "with: {$with}" "with: {$with}\n$changes"; do
      count=$((count + 1))
      short_policy "policy-${commit:0:8}-$count" "from: $from\n$keys" > "$work/policy.json"
      approve "$work/policy.json"
    done
  done | gzip -9n > "$out/policies.jsonl.gz"
}

# The templates that the webhook writes for some examples.
record_sets() {
  local engine set='select(.kind == "StatefulSet") | del(.metadata.namespace, .metadata.annotations)'
  for engine in postgres postgres-basic redis-failover; do
    guardian new --for "$engine" | k apply --server-side -f - -o json | jq '{metadata: {name: .metadata.name}, data}' > "$work/policy.json"
    git show "$commit:examples/$engine/statefulset.yaml" > "$work/set.yaml"
    kubectl -n unguarded create --dry-run=server -f "$work/set.yaml" -o json | jq "$set" > "$work/set.json"
    k create --dry-run=server -f "$work/set.yaml" -o json | jq "$set | .spec.template" > "$work/stored.json"
    grep -q guardian-init "$work/stored.json"
    jq -cs --arg case "$engine" '{case: $case, policy: .[0], set: .[1], stored: .[2]}' "$work/"{policy,set,stored}.json
    k delete configmap "$(jq -r .metadata.name "$work/policy.json")" > /dev/null
  done | gzip -9n > "$out/sets.jsonl.gz"
}

# Without the template databases and the WAL of initdb, the repository has a fifth of the size.
start_database() {
  guardian new --for postgres-basic | k apply --server-side -f -
  git show "$commit:examples/postgres-basic/statefulset.yaml" | k apply -f -
  k rollout status statefulset postgres
  k wait pod/postgres-0 --for="jsonpath={.metadata.labels.stateful-guardian\.io/role}=primary" --timeout=90s
  patiently guardian run -n shop postgres preflight
  sql 'create table orders as select generate_series(1, 1000) as id'
  sql 'drop database if exists shop'
  sql 'update pg_database set datistemplate = false'
  sql 'drop database template0'
  sql 'drop database template1'
  sql 'select pg_switch_wal()' && sql checkpoint
}

record_backups() {
  local flags=(--secret unguarded/restic)
  restic init
  kubectl -n unguarded create secret generic restic --from-literal=RESTIC_REPOSITORY=s3:http://bucket/backups --from-literal=RESTIC_PASSWORD=secret
  guardian backup create -n shop postgres
  if has_command backup base; then
    guardian backup base -n shop postgres
    sql 'insert into orders select generate_series(1001, 2000)'
    sql 'select clock_timestamp()' > "$out/moment.txt"
    sql 'delete from orders where id % 2 = 0'
    guardian backup log -n shop postgres
    flags+=(--point-in-time)
  fi
  guardian backup schedule -n shop postgres "${flags[@]}" > "$out/schedule.yaml"
}

# A crash, and where the release has that, a restore that sets the files aside.
record_ledger() {
  local container
  container=$(k get pod postgres-0 -o jsonpath='{.status.containerStatuses[0].containerID}')
  for node in 0 1 2; do e2e/cluster/node-exec.sh $node ctr -n k8s.io tasks kill -s KILL "${container#*//}" 2> /dev/null || true; done
  patiently sh -c "'$release/guardian' history -n shop postgres | grep -q 'Crash.*Succeeded'"
  if has_command migrate; then
    cp -r "$RESTIC_REPOSITORY" "$work/repository"
    if guardian restore --help | grep -q '^  time '; then set -- time; fi
    RESTIC_REPOSITORY=$work/repository guardian restore "$@" -n shop postgres --to-time "$(cat "$out/moment.txt")" --replace --yes
  fi
  k get configmap guardian-ledger-postgres -o json | jq .data > "$out/ledger.json"
}

rm -rf "$out" && mkdir -p "$out"
install
# The controller waits for a deleted policy to come back, so these have a namespace of their own.
namespace=samples record_policies
namespace=samples record_sets
start_database
record_backups
record_ledger
chmod -R u+w,go+rX "$out"
