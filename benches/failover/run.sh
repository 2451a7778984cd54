#!/bin/bash
# run.sh [SYSTEM[,SYSTEM...]...]: what a client sees when the primary is lost, on our own cluster. Systems that are joined by commas suffer the same fault at the
# same time. By default they take turns, because they would compete for the processors, and for the one change a second that kube-proxy applies.
# The guarded systems wait AFTER for a silent primary, by default as `guardian new` writes it: 6 s for PostgreSQL, and 10 s for Redis.
# The others wait 20 s, which is the least that Patroni allows.
# Neither PostgreSQL waits for a server that has crashed (`recovery`, `primary_start_timeout`).
# Each line is the median of ROUNDS (5), with the lowest and the highest value. The INCIDENTS are:
#   killed  the server is killed at each start
#   power   its node has no power
#   cut     its node is cut off, and is back after CUT (120) seconds
#   leader  like `power`, and the leading controller is on that node too
#   planned the primary hands over, after an eviction or a request to Patroni. It runs only if INCIDENTS names it
#   drain   its node loses power just after an eviction of the primary was requested. It runs only if INCIDENTS names it
# These are trials for a short AFTER, which should cause no failover. Each runs only if INCIDENTS names it:
#   stall   the network of its node is gone for STALL (3) seconds, five times
#   busy    40 sessions compute in the primary for 40 s. In Redis, they also write, and each command takes 50 ms
#   slow    the API server stands still for SLOW (5) seconds, four times. From 6 s on, our cluster's nodes and pods would no longer count as ready
# Each round has new databases, whose primaries are on node 1. Except in `leader`, no pod of the guardian is there.
# A client on node 0 begins to write a new number every EVERY (0.2) seconds.
# It waits for no earlier attempt, because the timeout of 2 s would then add up to 2 s to a pause.
# During `cut`, a second one on node 1 writes to the address of the old primary. GUARDIAN is the binary that opts the namespaces in.
# A second table divides the pauses of the guarded systems into phases, by the times in their history.
# The system `unguarded` is a Redis without any failover. CHART names an SVG file for a picture of the first table.
set -euo pipefail; cd "$(dirname "$0")/../.."
[ $# -gt 0 ] || set -- postgres patroni redis sentinel unguarded
systems=() rounds=${ROUNDS:-5} incidents=${INCIDENTS:-killed power leader cut} guardian=${GUARDIAN:-guardian} work=$(mktemp -d) prefix=''
finish() {
  signal_api_server CONT || true
  e2e/cluster/node-thaw.sh 1 > /dev/null 2>&1 || e2e/cluster/node-start.sh 1 > /dev/null 2>&1 || true
  kubectl uncordon node-0 node-1 node-2 > /dev/null; [ -n "${KEEP:-}" ] || remove; rm -rf "$work"
}
trap finish EXIT
remove() { [ -z "$prefix" ] || kubectl delete namespace "${systems[@]/#/$prefix-}" --ignore-not-found --wait=false > /dev/null; }
k() { kubectl --namespace "$prefix-$system" "$@"; }
each() { local system pids=() pid; for system in "${systems[@]}"; do "$@" & pids+=($!); done; for pid in "${pids[@]}"; do wait "$pid"; done; }
within() {                                           # seconds, command
  local end=$((SECONDS + $1))
  until "${@:2}" > /dev/null 2>&1; do [ $SECONDS -lt $end ] || { echo "${system:-all}: not within $1 s: ${*:2}" >&2; return 1; }; sleep 1; done
}
set_of() { case $system in postgres* | patroni) echo postgres;; *) echo redis-sts;; esac; }

# Functions for a shell in the client: `put N` writes a number to HOST, or to the present primary; `numbers` prints all, and `replicas` how many follow.
commands() {
  case $system in
    postgres* | patroni) cat << 'END';;
ask() { PGPASSWORD=change-me timeout 2 psql -h "${HOST:-postgres-primary}" -U postgres -XAtqc "$1"; }
put() { ask "insert into written values ($1)" || { [ -e /tmp/made ] || { ask 'create table written (n bigint)' && touch /tmp/made; }; false; }; }
numbers() { ask 'select n from written'; }
replicas() { ask "select count(*) from pg_stat_replication where state = 'streaming' having bool_or(sync_state in ('sync', 'quorum'))"; }
END
    *)
      if [ "$system" != sentinel ]; then echo 'primary() { echo redis-primary; }'; else cat << 'END'; fi
primary() { timeout 2 redis-cli -h sentinel -p 26379 sentinel get-master-addr-by-name db | head -n 1; }
END
      cat << 'END';;
ask() { timeout 2 redis-cli -e -h "${HOST:-$(primary)}" "$@"; }
put() { ask sadd written "$1"; }
numbers() { ask smembers written; }
replicas() { ask info replication | grep -c state=online; }
END
  esac
}
ask() { k exec far -- sh -c "$(commands)"$'\n'"$1"; }
client() {                                           # name, node, first number, address
  local image=redis:7-alpine; [ "$(set_of)" = redis-sts ] || image=postgres:15
  k run "$1" --image=$image --restart=Never --env="HOST=${4:-}" --overrides="{\"spec\": {\"nodeName\": \"$2\", \"terminationGracePeriodSeconds\": 0}}" \
    --command -- sh -c "$(commands)"$'\n'"n=$3; while :; do { ! put \$n > /dev/null 2>&1 || echo \$n; } & n=\$((n + 1)); sleep ${EVERY:-0.2}; done" > /dev/null
  # One stream for each client, because a kubectl for each poll would take the processors from the failovers. It ends with the pod.
  k wait "pod/$1" --for=condition=Ready --timeout=2m > /dev/null
  k logs "$1" --follow --request-timeout=15m > "$work/$prefix-$system-$1" 2> /dev/null &
}

# The webhook fails open, and one of its pods may just have been moved.
would_be_guarded() { k apply --dry-run=server -f "$1" -o yaml | grep guardian-init; }
first_pod() {
  kubectl create namespace "$prefix-$system" > /dev/null
  local example=examples/${system/redis/redis-failover} manifest=benches/failover/$system.yaml after=20s
  case $system in postgres) after=${AFTER:-6s};; redis) after=${AFTER:-10s};; esac
  if [ -d "$example" ]; then
    "$guardian" enable "$prefix-$system" > /dev/null
    within 60 sh -c "'$guardian' explain --full -f $example/policy.yaml |
      sed 's/after: 30s/after: $after/; s/^\( *\)loss: none/&\n\1recovery: 0s/' | kubectl --namespace $prefix-$system apply -f -"
    manifest=$example/statefulset.yaml
    within 60 would_be_guarded "$manifest"
  fi
  sed 's/^  replicas: 3/  replicas: 1/' "$manifest" | k apply -f - > /dev/null
  within 60 k wait "pod/$(set_of)-0" --for=condition=PodScheduled
}
has_replicas() { writes far && [ "$(ask replicas)" = 2 ]; }
has_standby() { k get configmap patroni-sync -o jsonpath='{.metadata.annotations.sync_standby}' | grep -q postgres; }
has_sentinels() { [ "$(k exec redis-sts-2 -c sentinel -- redis-cli -p 26379 sentinel replicas db | grep -c '^name$')" = 2 ]; }
writes() { find "$work/$prefix-$system-$1" -size +0 -newermt '2 seconds ago' | grep -q .; }
other_pods() {
  k scale statefulset "$(set_of)" --replicas=3 > /dev/null
  # A Sentinel that survives: its clients know several.
  [ "$system" != sentinel ] || k create service clusterip sentinel --tcp=26379 --dry-run=client -o yaml |
    k set selector --local -f - statefulset.kubernetes.io/pod-name=redis-sts-1 -o yaml | k apply -f - > /dev/null
  client far node-0 0
  within 180 has_replicas
  [ "$system" != sentinel ] || within 60 has_sentinels
  [ "$system" != patroni ] || within 60 has_standby
}
start() {
  kubectl cordon node-1 > /dev/null
  kubectl -n stateful-guardian delete pods --field-selector spec.nodeName=node-1 > /dev/null
  kubectl -n stateful-guardian rollout status deployments --timeout=2m > /dev/null
  kubectl uncordon node-1 > /dev/null; kubectl cordon node-0 node-2 > /dev/null
  each first_pod
  kubectl uncordon node-0 node-2 > /dev/null; kubectl cordon node-1 > /dev/null
  each other_pods
  kubectl uncordon node-1 > /dev/null
  sleep 3 # The hooks of the first start end.
}

# Nothing is polled at first, so that the shortest failovers have the processors to themselves.
takes_over() { sleep 10; [ "$system" = unguarded ] || within 120 writes far || touch "$work/person-$system"; }
uid() { k get pod "$(set_of)-0" -o jsonpath='{.metadata.uid}{"\n"}'; }
# The first kill comes at a random moment, after the start of this pod is over.
killed() {
  local system=${systems[0]} pods kill
  pods=$(each uid | paste -sd'|')
  kill="sleep $((2 + RANDOM % 2)).$((RANDOM % 10)); while :; do"
  kill+=" for p in \$(pidof postgres redis-server); do ! grep -qsE '$pods' /proc/\$p/cgroup || kill -9 \$p; done; sleep 0.05; done"
  k run kill --image=busybox:1.35 --restart=Never --overrides="{\"spec\": {\"nodeName\": \"node-1\", \"hostPID\": true, \"containers\": [
    {\"name\": \"kill\", \"image\": \"busybox:1.35\", \"securityContext\": {\"privileged\": true}, \"command\": [\"sh\", \"-c\", \"$kill\"]}]}}" > /dev/null
  k wait pod/kill --for=condition=Ready > /dev/null
  each takes_over
  k delete pod kill --now > /dev/null
}
# The network goes first, because a machine without power does not close its connections.
power() { e2e/cluster/node-freeze.sh 1; e2e/cluster/node-kill.sh 1 > /dev/null; each takes_over; e2e/cluster/node-start.sh 1 > /dev/null; }
controllers_on() { kubectl -n stateful-guardian get pods -o name --field-selector "spec.nodeName$1" | grep guardian-controller; }
restart_controllers() { # nodes to avoid, pods...
  local avoided; read -ra avoided <<< "$1"
  kubectl cordon "${avoided[@]}"
  kubectl -n stateful-guardian delete "${@:2}"
  kubectl -n stateful-guardian rollout status deployment guardian-controller --timeout=2m
  kubectl uncordon "${avoided[@]}"
} > /dev/null
leads_on_node_1() {
  local holder; holder=$(kubectl -n stateful-guardian get lease guardian-controller -o jsonpath='{.spec.holderIdentity}')
  [[ $holder = "$(controllers_on =node-1 | sed 's|^pod/||')"* ]]
}
# One controller moves to node 1. When the other one is replaced, its successor may get the Lease first, so that is repeated.
leader() {
  restart_controllers 'node-0 node-2' "$(controllers_on '!=node-1' | head -n 1)"
  for _ in $(seq 8); do
    if within 3 leads_on_node_1 2> /dev/null; then break; fi
    restart_controllers node-1 "$(controllers_on '!=node-1')"
  done
  within 3 leads_on_node_1
  sleep $((10 + RANDOM % 3))
  power
}
hand_over() {
  if [ "$system" = patroni ]; then
    k exec postgres-0 -- python3 -c 'import urllib.request as web; web.urlopen("http://127.0.0.1:8008/switchover", b"{\"leader\": \"postgres-0\"}")'
  else
    evict
  fi
}
planned() { each hand_over; each takes_over; }
evict() {
  local pod; pod=$(set_of)-0
  # The guardian refuses it until its switchover has ended.
  k create --raw "/api/v1/namespaces/$prefix-$system/pods/$pod/eviction" -f - > /dev/null 2>&1 \
    <<< "{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$pod\"}}" || true
}
drain() { each evict; power; }
stall() { for _ in 1 2 3 4 5; do e2e/cluster/node-freeze.sh 1; sleep "${STALL:-3}"; e2e/cluster/node-thaw.sh 1 > /dev/null; sleep 6; done; }
compute() {
  local loop='do $$ begin loop end loop; end $$'
  local script='local function now() local t = redis.call("time") return t[1] * 1e6 + t[2] end
    local began = now() while now() < began + 50000 do end return redis.call("incr", "busy")'
  if [ "$(set_of)" = redis-sts ]; then
    k exec far -- sh -c 'for _ in $(seq 40); do timeout 40 redis-cli -h redis-primary -r -1 eval "$0" 0 & done; wait' "$script" > /dev/null 2>&1
    return
  fi
  k exec far -- env PGPASSWORD=change-me PGOPTIONS='-c statement_timeout=40s' \
    sh -c 'for _ in $(seq 40); do psql -h postgres-primary -U postgres -c "$0" & done; wait' "$loop" > /dev/null 2>&1
}
busy() { each compute; }
signal_api_server() { e2e/cluster/node-exec.sh 0 sh -c "kill -$1 \$(pidof kube-apiserver)"; }
slow() { for _ in 1 2 3 4; do signal_api_server STOP; sleep "${SLOW:-5}"; signal_api_server CONT; sleep 4; done; }
near() { client near node-1 1000000 "$(k get pod "$(set_of)-0" -o jsonpath='{.status.podIP}')"; within 60 writes near; }
cut() {
  each near
  local back=$((SECONDS + ${CUT:-120}))
  e2e/cluster/node-freeze.sh 1; each takes_over
  sleep $((back > SECONDS ? back - SECONDS : 0)); e2e/cluster/node-thaw.sh 1
}

role_label() { if [ "$system" = patroni ]; then echo role=primary; else echo stateful-guardian.io/role=primary; fi; }
# Appends the longest pause, the lost writes, the seconds with two servers that accept writes, and whether a person was needed.
measure() {                                          # incident
  local log=$work/log-$system person=0
  within 180 has_replicas || person=1
  [ ! -e "$work/person-$system" ] || person=1; rm -f "$work/person-$system"
  { k logs far --timestamps; [ "$1" != cut ] || k logs near --timestamps; } > "$log"
  ask numbers | awk -v person=$person -v pause="$work/pause-$system" 'FILENAME == "-" { has[$1]; next }
    { split($1, t, /[T:Z]/); now = t[2] * 3600 + t[3] * 60 + t[4]; lost += !($2 in has) }
    now < before - 43200 { now += 86400 } # Midnight has passed.
    $2 >= 1000000 { near = now; next }
    before && now - before > gap { gap = now - before; again = now }
    { before = now }
    END { printf "%.3f %.3f\n", again - gap, again > pause; printf "%.2f %d %.1f %d\n", gap, lost, (near > again ? near - again : 0), person }' - "$log" | tee -a "$work/$1-$system" | sed "s/^/$1 $system: /" >&2
  case $1 in
    stall | busy | slow) k get pods -l "$(role_label)" -o name | grep -vc -- '-0$' >> "$work/needless-$1-$system" || true; return;;
  esac
  [ -e "benches/failover/$system.yaml" ] || [ "$1" = planned ] || phases | tee -a "$work/phases-$1-$system" | sed "s/^/$1 $system, phases: /" >&2
}
# Prints the seconds from the last write to the decision, to the first answers of `fence`, to the start of `failover`, to its end, and to the next write.
phases() {
  local from to; read -r from to < "$work/pause-$system"
  "$guardian" history -n "$prefix-$system" "$(set_of)" -o json | jq -r --argjson from "$from" --argjson to "$to" '
    def time: .at[11:-1] | split(":") | map(tonumber) | .[0] * 3600 + .[1] * 60 + .[2] | if . < $from - 43200 then . + 86400 else . end;
    [.. | objects | select(.hook and .at) | select(time > $from and time < $to)] | sort_by(time)
    | (map(select(.hook == "failover" and .attempt)) | last) as $hook
    | select($hook)
    | [$from, (map(select(.hook == "failover")) | first | time), (map(select(.hook == "fence" and .reason == "Failover")) | last | time),
       ($hook | time - (.message | capture("after (?<s>[0-9.]+) s").s | tonumber)), ($hook | time), $to]
    | . as $times | [range(5) | $times[. + 1] - $times[.] | . * 10 | round / 10] | join(" ")'
}
spread() { awk -v c="$2" '{ print $c }' "$1" | sort -n | awk '{ v[NR] = $1 } END { printf "%s (%s-%s)", v[int((NR + 1) / 2)], v[1], v[NR] }'; }

for ((round = 0; round < rounds; round++)); do
  for incident in $incidents; do
    for group; do
      IFS=, read -ra systems <<< "$group"
      prefix=failover-$$-$round-$incident
      start; "$incident"; each measure "$incident"; [ -n "${KEEP:-}" ] || remove
    done
  done
done
IFS=', ' read -ra systems <<< "$*"
printf '%-10s%-14s%24s%16s%24s%18s\n' INCIDENT SYSTEM 'SECONDS WITHOUT WRITES' 'WRITES LOST' 'SECONDS WITH TWO' 'NEEDED A PERSON' | tee "$work/table"
for incident in $incidents; do
  for system in "${systems[@]}"; do
    file=$work/$incident-$system
    printf '%-10s%-14s%24s%16s%24s%18s\n' "$incident" "$system" "$(spread "$file" 1)" "$(spread "$file" 2)" "$(spread "$file" 3)" \
      "$(awk '{ n += $4 } END { print n " of " NR }' "$file")"
  done
done | tee -a "$work/table"
for file in "$work"/needless-*; do
  [ ! -e "$file" ] || awk -v trial="${file##*/needless-}" '{ n += $1 } END { print trial ": a failover in " n " of " NR " rounds" }' "$file"
done
[ -z "${CHART:-}" ] || awk -f benches/failover/chart.awk "$work/table" > "$CHART"
printf '\n%-10s%-14s%20s%20s%20s%20s%20s\n' INCIDENT SYSTEM 'NOTICE AND WAIT' 'FENCE' 'STOP OR PROVE' 'PROMOTE' 'FIRST WRITE'
for incident in $incidents; do
  for system in "${systems[@]}"; do
    file=$work/phases-$incident-$system
    [ -s "$file" ] || continue
    printf '%-10s%-14s' "$incident" "$system"; for phase in 1 2 3 4 5; do printf '%20s' "$(spread "$file" $phase)"; done; echo
  done
done
