# shellcheck shell=bash
# Starts a guarded PostgreSQL in the namespace $ns on the cluster of KUBECONFIG, with an empty repository in the folder $work. Benchmarks source it.
ns=guardian-bench-archive-$$
# shellcheck source=repository.sh
. benches/repository.sh
remove_database() { rm -r "$work"; kubectl delete namespace "$ns" --wait=false > /dev/null; }
trap remove_database EXIT
new_repository

kubectl create namespace "$ns" > /dev/null
"$guardian" enable "$ns" > /dev/null
kubectl -n "$ns" apply -f examples/postgres-basic/policy.yaml > /dev/null
sed "s/memory: 192Mi/${limits:-memory: 1Gi}/; s/storage: 2Gi/storage: 20Gi/" examples/postgres-basic/statefulset.yaml | kubectl -n "$ns" apply -f - > /dev/null
kubectl -n "$ns" rollout status statefulset postgres --timeout=180s > /dev/null

sql() { kubectl -n "$ns" exec -i postgres-0 -c postgres -- psql -U shop -d postgres -qAt -v ON_ERROR_STOP=1 "$@"; }

# A table of 100 MB. Eight rows fill a page, and zstd shrinks them to about a third.
# shellcheck disable=SC2034 # The benchmarks use it.
seed="create table if not exists seed as select n, (select string_agg(md5(n || '.' || part) || ' and some other words ', '')
  from generate_series(1, 17) part) from generate_series(1, 97000) n"

# The last moment that can be restored.
last_moment() { "$guardian" backup list -n "$ns" postgres -o json | sed -n 's/.*"to": "\([^"]*\)".*/\1/p'; }
