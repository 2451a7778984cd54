#!/bin/sh
# Fails in a primary that another one has replaced while its pod lived on. The pod is recreated then, and follow.sh makes it follow.
set -eu
: "${PRIMARY_SERVICE:=postgres-primary}"
until pg_isready -q; do sleep 1; done
if [ "$(psql -XAtqc 'select pg_is_in_recovery()')" = t ]; then
  # Takes back what let-go.sh has done, once the Service leads to the newest primary. A person may have promoted a pod of which the guardian does not know
  # yet, and then this one would let the former primary write.
  timeline() { timeout 1 psql -h "$1" -XAtqc "select ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int" 2> /dev/null || echo 0; }
  while psql -XAtqc 'show primary_conninfo' | grep -q host=/cut-off; do
    newest=$(for peer in $GUARDIAN_READY_PEERS; do timeline "$peer" & done | sort -n | tail -n 1)
    if [ "${newest:-0}" = 0 ] || [ "$(timeline "$PRIMARY_SERVICE")" -ge "$newest" ]; then break; fi
    sleep 0.2
  done
  psql -XAtq <<EOF
select format('alter system set primary_conninfo = %L', replace(c, 'host=/cut-off', 'host=$PRIMARY_SERVICE')), 'select pg_reload_conf()'
  from current_setting('primary_conninfo') c where c like '%host=/cut-off%' \gexec
EOF
  # While it is connected to a former primary, it gets what only that one has. Another space in its setting makes it connect anew. The Service may lead to
  # the former one for a moment, so that may take several times.
  primary=$PRIMARY_SERVICE
  if [ -n "${GUARDIAN_PRIMARY:-}" ]; then primary=$GUARDIAN_PRIMARY; fi
  timeline=$(psql -h "$primary" -XAtqc "select ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int") || exit 0
  for _ in $(seq 15); do
    old=$(psql -XAtqc "select received_tli from pg_stat_wal_receiver where received_tli < $timeline")
    if [ -z "$old" ]; then exit 0; fi
    end=$(psql -h "$primary" -XAtqc "select pg_read_file('pg_wal/$(printf %08X "$timeline").history')" | awk -v old="$old" '$1 == old { print $2 }')
    if [ -n "$end" ] && [ "$(psql -XAtqc "select pg_last_wal_replay_lsn() > '$end'")" = t ]; then
      echo "it has more of the former primary's log than $primary: follow.sh takes that back" >&2
      exit 1
    fi
    psql -XAtq <<EOF
select format('alter system set primary_conninfo = %L', case when c like '% ' then rtrim(c) else c || ' ' end)
  from current_setting('primary_conninfo') c \gexec
select pg_reload_conf();
EOF
    sleep 1
  done
  exit 0
fi
# Each server has started at another time.
# shellcheck disable=SC2086 # The value is one word, or a list of words.
primary=$(psql -h $PRIMARY_SERVICE -XAtqc 'select pg_postmaster_start_time()') || primary=
[ -z "$primary" ] || [ "$primary" = "$(psql -XAtqc 'select pg_postmaster_start_time()')" ]
# hand-over.sh may have been killed before anybody took over.
for peer in $GUARDIAN_PEERS; do
  if [ "$(psql -h "$peer" -XAtqc 'select pg_is_in_recovery()')" = f ]; then exit 0; fi
done
psql -XAtq -c 'alter system reset default_transaction_read_only' -c 'select pg_reload_conf()'
