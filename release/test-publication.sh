#!/bin/bash
# Publishes this tree to a registry on loopback with a throwaway key, verifies it, installs it from there in a cluster of its own, and guards and
# restores a database. It needs root. ARCHS is as for push.sh.
set -Eeuo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=cross.sh
. release/cross.sh
release/tools.sh
e2e/cluster/install.sh docker-registry
work=$(mktemp -d) registries=() port=$((20000 + $$ % 10000))
export STATE=$work/cluster CLUSTER=release NET=10.93.0 POD_NET=10.241 SVC_NET=10.92 NODES=1
trap 'kill "${registries[@]}"; [ ! -d "$STATE" ] || e2e/cluster/down.sh; rm -rf "$work"' EXIT
trap 'echo "test-publication.sh: line $LINENO failed: $BASH_COMMAND" >&2' ERR
say() { printf '\n%5d s  %s\n' $SECONDS "$*"; }

printf 'version: 0.1\nlog: {level: error, accesslog: {disabled: true}}\nhttp: {addr: "127.0.0.1:%s"}\nstorage: {filesystem: {rootdirectory: %s}}\n' \
  $port "$work/storage" > "$work/registry.yaml"
# serve [COMMAND...] starts a registry on that storage, in the network that the command enters.
serve() {
  "$@" docker-registry serve "$work/registry.yaml" > "$work/registry.log" 2>&1 &
  registries+=($!)
  "$@" curl -fsS --retry 20 --retry-connrefused --retry-delay 1 "http://127.0.0.1:$port/v2/" > /dev/null 2>&1
}
serve
export REGISTRY=localhost:$port/team KEY=$work/own.key COSIGN_PASSWORD=throwaway
image=$REGISTRY/stateful-guardian chart=$REGISTRY/charts/stateful-guardian
for key in own other; do cosign generate-key-pair --output-key-prefix "$work/$key" 2> /dev/null; done

say "publish, beside what an earlier build has left"
mkdir "$work/dist"
touch "$work/dist/stateful-guardian-$version-linux-stale.tar.gz"
release/push.sh "$work/dist"

say "the signatures are valid, and only for the key"
verify() { cosign "$1" --key "$work/dist/cosign.pub" --insecure-ignore-tlog "${@:2}" 2> "$work/error" || { cat "$work/error" >&2; return 1; }; }
verify verify "$image:$version" > /dev/null
verify verify "$chart:$version" > /dev/null
verify verify-attestation --type cyclonedx "$image:$version" | jq -r .payload | base64 -d | jq -e '.predicate.components | any(.name == "rustls")' > /dev/null
verify verify-blob --bundle "$work/dist/SHA256SUMS.sigstore.json" "$work/dist/SHA256SUMS"
(cd "$work/dist" && sha256sum --quiet --check SHA256SUMS)
if grep stale "$work/dist/"{SHA256SUMS,guardian.yaml}; then false; fi
if cosign verify --key "$work/other.pub" --insecure-ignore-tlog "$image:$version" > /dev/null 2>&1; then false; fi

say "the image has each architecture, and the command, the chart and install.yaml name it by its digest"
skopeo inspect --raw --tls-verify=false "docker://$image:$version" > "$work/index"
[ "$(jq -r '[.manifests[].platform.architecture] | join(" ")' "$work/index")" = "${ARCHS:-amd64 arm64}" ]
pinned=$image:$version@sha256:$(sha256sum < "$work/index" | cut -d ' ' -f 1)
tar -xzf "$work/dist/stateful-guardian-$version-linux-$host.tar.gz" -C "$work" guardian
PATH=$work:$PATH
names_only_it() { [ "$(grep -o '[^ "]*stateful-guardian:[0-9][^ "]*' | sort -u)" = "$pinned" ]; }
guardian install | names_only_it
guardian inject -f examples/redis | names_only_it
guardian explain -f examples/redis -o json | grep -F "$pinned" > /dev/null
names_only_it < "$work/dist/install.yaml"
render() { helm template guardian "oci://$chart" --version "$version" --plain-http --namespace stateful-guardian "$@"; }
render | names_only_it
# The digest belongs to the published tag, and not to one from the user's values.
pinned=$image:1.0 names_only_it < <(render --set-string image.tag=1.0)
own=sha256:$(sha256sum < /dev/null | cut -d ' ' -f 1)
pinned=$image:$version@$own names_only_it < <(render --set "image.digest=$own")

say "a repetition changes neither the image nor the chart, and a version that is taken is refused"
manifests() { for name in "$image" "$chart"; do skopeo inspect --raw --tls-verify=false "docker://$name:$version"; done; }
before=$(manifests)
release/push.sh "$work/dist" > /dev/null 2>&1
[ "$(manifests)" = "$before" ]
taken=localhost:$port/taken
skopeo copy --quiet --dest-tls-verify=false "docker-archive:$work/dist/stateful-guardian-$version-image-$host.tar" "docker://$taken/stateful-guardian:$version"
for variable in REGISTRY CHARTS; do
  { env "$variable=$taken" release/push.sh "$work/refused" 2>&1 || true; } | grep "$taken/stateful-guardian:$version exists with another digest"
done

say "a cluster pulls it, and a database is guarded"
e2e/cluster/up.sh > /dev/null
# shellcheck source=../e2e/our-cluster.sh
. e2e/our-cluster.sh
serve nsenter --net --target "$(cat "$STATE/node-0/pid")"
e2e/cluster/databases.sh postgres > /dev/null
guardian install | kubectl apply -f - > /dev/null
e2e/await-guardian.sh
kubectl create namespace shop
# The direct connection needs free memory in the container.
sed 's/memory: 192Mi/memory: 512Mi/' examples/postgres-basic/statefulset.yaml | kubectl -n shop apply -f -
kubectl -n shop rollout status statefulset postgres --timeout=300s
state() { guardian status -n shop postgres -o json | jq -r '.sets[0].state'; }
guardian guard -n shop postgres --yes
[ "$(state)" = InPlace ]
guardian guard -n shop postgres --yes --restart
[ "$(kubectl -n shop get pod postgres-0 -o jsonpath='{.status.initContainerStatuses[0].imageID}')" = "$image@${pinned#*@}" ]
[ "$(state)" = Guarded ]

say "the released command restores it to a moment, for which it runs in the pod too"
e2e/restic/install.sh
export RESTIC_REPOSITORY=$work/repository RESTIC_CACHE_DIR=$work/cache RESTIC_PASSWORD=throwaway
sql() { kubectl -n shop exec postgres-0 -c postgres -- psql -XAt -U shop -c "$1"; }
restic init > /dev/null
# Only 256 MiB or more take the direct connection.
sql "create unlogged table bulk as select repeat('x', 1000) from generate_series(1, 280000)"
sql checkpoint
guardian backup base -n shop postgres 2>&1 | tee "$work/stored"
grep 'takes a direct connection' "$work/stored" > /dev/null
sql 'create table orders as select generate_series(1, 1000) as id'
guardian restore time -n shop postgres --to-time latest --replace --yes 2>&1 | tee "$work/restored"
grep 'takes a direct connection' "$work/restored" > /dev/null
[ "$(sql 'select count(*) from orders')" = 1000 ]
say "passed"
