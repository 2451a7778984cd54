#!/bin/bash
# restart.sh [ROUNDS [galera|postgres [MEMBERS]]]: kills all members of a database of examples/ at once with SIGKILL, while somebody writes, and lets their
# machines come back in another order each time (10 of Galera with 3 members), on the cluster of KUBECONFIG. Prints who was the newest, who started first,
# whether an acknowledged row is lost, and how long it took. Fails if another member than one of the newest started, or if a row is lost. GUARDIAN is the
# binary that opts the namespace in.
set -euo pipefail; cd "$(dirname "$0")/.."
rounds=${1:-10} engine=${2:-galera} count=${3:-3} ns=bench-restart-$$ work=$(mktemp -d) pause=${PAUSE:-5} guardian=${GUARDIAN:-guardian}
# Pods that are written together come back at the same time.
orders=("0 1 2" "2 1 0" "1 0 2" "012" "2 0 1" "1 2 0" "0 2 1" "01 2" "2 01" "1 02")
members=$(seq -s ' ' 0 $((count - 1)))
k() { kubectl --namespace "$ns" "$@"; }
trap 'kubectl delete namespace "$ns" --wait=false > /dev/null; rm -rf "$work"' EXIT
fail() { echo "$*" >&2; k get pods >&2; "$guardian" status -n "$ns" "$engine" >&2; exit 1; }

# What differs between the databases. Files in $marks say when a member has answered, when it was chosen, and when its server started: the first two are touched
# after these lines of the policy's scripts, the last one before the server of the StatefulSet starts. A writer turns numbers into rows, and prints each with
# its time once it is acknowledged.
case $engine in
  galera)
    marks=/run/mysqld writers=$members image=mariadb:10.11 password=MYSQL_PWD
    answered='^    echo "${position%:\*} .*' chosen='^    touch /run/mysqld/first'
    started="/^          data=/i\          touch $marks/started"
    sql() { k exec "galera-$1" -c galera -- mariadb -sN app -e "set wsrep_sync_wait = 1; $2"; }
    writer() {
      echo "sed 's/.*/replace into w$1 values (&); select &, round(unix_timestamp(sysdate(3)) * 1000);/' |
        mariadb -h galera-$1.galera -u app --connect-timeout=2 --unbuffered -sN app"
    };;
  postgres)
    marks=/var/lib/postgresql/data writers=0 image=postgres:15 password=PGPASSWORD
    answered='^    echo "$(control_value .Database system identifier.*' chosen='^    touch "$PGDATA.first"'
    started="/^        args:/i\        command: [sh, -c, 'touch $marks/started; exec \"\$@\"', sh]"
    sql() { k exec "postgres-$1" -c postgres -- psql -XAtqc "$2"; }
    writer() {
      echo "sed 's/.*/insert into w$1 values (&) on conflict do nothing; select &, (extract(epoch from clock_timestamp()) * 1000)::bigint;/' |
        PGCONNECT_TIMEOUT=2 psql -h postgres-primary -U postgres -XAtq -F '$(printf '\t')'"
    };;
  *) echo "restart.sh: no engine $engine: galera or postgres" >&2; exit 2;;
esac

kubectl create namespace "$ns" > /dev/null
"$guardian" enable "$ns" > /dev/null
k apply -f - > /dev/null < <(sed -e "s,$answered,&\n    touch $marks/answered," -e "s,$chosen,&\n    touch $marks/chosen," "examples/$engine/policy.yaml")
# A pod with a gate is on no machine yet.
k apply -f - > /dev/null < <(sed -e "s/^  replicas:.*/  replicas: $count/" -e "$started" -e '0,/^    spec:$/s//&\n      schedulingGates: [{name: power}]/' \
  "examples/$engine/statefulset.yaml")
# Sees the processes of its machine.
k apply -f - > /dev/null <<'Y'
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: power}
spec:
  selector: {matchLabels: {app: power}}
  template:
    metadata: {labels: {app: power}}
    spec:
      hostPID: true
      terminationGracePeriodSeconds: 0
      containers: [{name: power, image: "busybox:1.35", command: [sleep, 1d], securityContext: {privileged: true}}]
Y

power_on() {                                         # ordinals
  local n; for n in $(grep -o "[0-9]" <<< "$1"); do
    until k get pod "$engine-$n" > /dev/null 2>&1; do sleep 0.1; done
    k patch pod "$engine-$n" --type json -p '[{"op": "remove", "path": "/spec/schedulingGates"}]' > /dev/null
  done
}
power_off() {
  local uids script node
  uids=$(k get pods -l "app=$engine" -o jsonpath='{range .items[*]}{.metadata.uid}{"\n"}{end}' | sed 'p; s/-/_/g' | paste -sd'|')
  script="grep -lsE '$uids' /proc/[0-9]*/cgroup | cut -d/ -f3 | xargs -r kill -9 2> /dev/null || true"
  for node in $(k get pods -l app=power -o name); do k exec "$node" -- sh -c "$script" & done; wait
  k delete pods -l "app=$engine" --force --grace-period=0 --wait=false > /dev/null 2>&1
}
settled() {
  local end=$((SECONDS + 600))
  until [ "$(k get statefulset "$engine" -o jsonpath='{.status.readyReplicas}')" = "$count" ]; do
    [ $SECONDS -lt $end ] || fail "the members are not ready within 10 minutes"
    sleep 0.5
  done
}
rows() {                                             # member, writer, last: how many rows it has up to that one, after some time to follow
  local have=0 end=$((SECONDS + 20))
  until have=$(sql "$1" "select count(*) from w$2 where n <= $3") && [ "$have" -gt "$3" ]; do
    [ $SECONDS -lt $end ] || break
    sleep 0.5
  done
  echo "${have:-0}"
}
acknowledged() { k exec "writer-$1" -- tail -n 1 /tmp/acknowledged | cut -f1; }
marks() {                                            # of a member: each with its time
  k exec "$engine-$1" -c "$engine" -- sh -c "cd $marks; stat -c '%n %y' answered chosen started 2> /dev/null || true" |
    while read -r mark day time _; do echo "$engine-$1 $mark $(date -u -d "$day $time" +%s%3N)"; done
}
first_write_after() { k exec "writer-$1" -- awk -v after="$2" '$2 > after { print $2; exit }' /tmp/acknowledged; }

power_on "$members"; settled
# As fast as they can, so that the members differ when they are killed. An acknowledged number is never written again.
for w in $writers; do
  until sql 0 "create table if not exists w$w (n bigint primary key)" > /dev/null; do sleep 1; done
  k run "writer-$w" "--image=$image" "--env=$password=change-me" --command -- sh -c "
    touch /tmp/acknowledged
    while :; do
      last=\$(tail -n 1 /tmp/acknowledged | cut -f1)
      seq \$((\${last:--1} + 1)) 99999999 | $(writer "$w") >> /tmp/acknowledged
      sleep 0.1
    done" > /dev/null
done
k wait --for=condition=Ready pod -l run --timeout=120s > /dev/null

right=0
for ((round = 1; round <= rounds; round++)); do
  order=$(tr -cd "$members" <<< "${orders[(round - 1) % ${#orders[@]}]}" | xargs)
  sleep $((RANDOM % 4 + 3))
  power_off; since=$(date -u +%FT%TZ) off=$(date +%s%3N)
  for group in $order; do [ "$group" = "${order%% *}" ] || sleep "$pause"; power_on "$group"; done; on=$(date +%s%3N)
  until again=$(for w in $writers; do first_write_after "$w" "$off"; done | sort | grep -m1 .); do
    [ $(($(date +%s%3N) - on)) -lt 600000 ] || fail "nobody writes within 10 minutes"
    sleep 0.2
  done
  settled
  "$guardian" history -n "$ns" "$engine" -o json | jq -r --arg since "$since" '.records[] | select(.at >= $since and .verdict == "Succeeded")
    | select(.hook == "position" or .hook == "restart") | "\(.hook) \(.pod) \(.message | capture("says `[^ ]+ (?<n>[0-9]+)`").n // "")"' > "$work/told"
  newest=$(awk '$1 == "position" { at[$2] = $3; if ($3 > most) most = $3 } END { for (pod in at) if (at[pod] == most) print pod }' "$work/told" | sort | xargs)
  positions=$(awk '$1 == "position" { print $2, $3 }' "$work/told" | sort | cut -d' ' -f2 | xargs)
  seed=$(awk '$1 == "restart" { print $2 }' "$work/told" | xargs)
  for n in $members; do marks "$n"; done > "$work/marks"
  # Of the last answer; of the seed's restart hook, and of its server.
  read -r chosen started < <(awk -v seed="$seed" '$2 == "answered" && $3 > last { last = $3 } $1 == seed { at[$2] = $3 }
    END { print at["chosen"] - last, at["started"] - last }' "$work/marks")
  written=0 lost=0
  for w in $writers; do
    last=$(acknowledged "$w"); written=$((written + last + 1))
    for n in $members; do lost=$((lost + last + 1 - $(rows "$n" "$w" "$last"))); done
  done
  case " $newest " in *" $seed "*) verdict=right; right=$((right + 1));; *) verdict=WRONG;; esac
  echo "round $round/$rounds: back in the order ${order// /, }; positions $positions; newest $newest; $seed started first ($verdict); $written rows acknowledged," \
    "$lost lost; chosen ${chosen}ms after the last answer, started after ${started}ms; writes $((again - on))ms after the last return, $((again - off))ms after the kill"
  [ $lost = 0 ] || fail "acknowledged rows are lost"
  echo "$chosen $started $((again - on))" >> "$work/figures"
done
median() { cut -d' ' -f"$1" "$work/figures" | sort -n | awk '{ all[NR] = $1 } END { printf "%d-%d, median %d", all[1], all[NR], all[int((NR + 1) / 2)] }'; }
echo "right=$right/$rounds chosen_ms=$(median 1) started_ms=$(median 2) writes_ms=$(median 3)"
[ $right = "$rounds" ]
