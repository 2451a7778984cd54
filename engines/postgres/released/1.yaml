# Policy for the StatefulSet postgres, with PostgreSQL 15 to 18 and streaming replication. Apply it before the StatefulSet.
# Replicas follow the Service postgres-primary. The primary hands over before its pod is evicted, updated or deleted, and follows when it is back. If it
# is silent for 30 s, the replica with the newest data takes over, and no acknowledged write is lost. That needs the argument `synchronous_standby_names` with
# the names of all pods, so writes wait while no replica runs, and no pod takes over while one replica is away. To do without, write `loss: lag`: then a
# replica takes over only from a primary that can be stopped, and without its last writes.
# A database that runs already needs data checksums or `wal_log_hints = on`: without them, a replica copies everything each time that it starts. Before its
# pods restart for the first time, label that of the primary, so that the others find it: `kubectl label pod POD stateful-guardian.io/role=primary`.
apiVersion: v1
kind: ConfigMap
metadata:
  name: postgres-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    selector:
      matchLabels:
        app: postgres
    protect:
      quorum: majority
      disruptionBudget: true
      # A primary alone acknowledges no write.
      minReplicas: 2
    role:
      script: role.sh
      every: 2s
      # After a promotion, also by hand, the others follow, and the former primary is recreated: see replaced.sh.
      outdated: rejoin
    update: {strategy: guarded}
    hooks:
      init:
        script: follow.sh
        # A copy that is cut off begins again, so it has to be longer than a copy of all data takes.
        timeout: 12h
        onFailure: block
      position:
        script: position.sh
        # It reads what has been written since the last checkpoint.
        timeout: 1h
        alive: {command: [sh, -c, 'exec pg_isready -q -h "${PRIMARY_SERVICE:=postgres-primary}"']}
      restart:
        script: first.sh
      rejoin:
        script: replaced.sh
        # PostgreSQL may have to recover first, and would begin again if its pod were recreated.
        timeout: 12h
        onFailure: recreate
      switchover:
        script: hand-over.sh
        target: "role:primary"
        timeout: 90s
        retries: 5
        backoff: 1s
      preStop:
        script: hand-over.sh
        timeout: 90s
      fence:
        script: let-go.sh
        target: all
      failover:
        script: take-over.sh
        after: 30s
        loss: none
    metrics:
    - name: postgres_follows
      type: gauge
      help: "1 if this is the primary, or a replica that is connected to it"
      every: 10s
      script: follows.sh
    # A replica that was ahead of a promoted one cannot follow it. When it is recreated, follow.sh takes back what only it has.
    rules:
    - name: lost-its-primary
      when: {metric: postgres_follows, below: 1, for: 1m}
      do: [recreate]
  role.sh: |
    #!/bin/sh
    # `replica`, or `primary` with the timeline, which grows with each promotion.
    exec psql -XAtqc "select case when pg_is_in_recovery() then 'replica'
      else 'primary ' || ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
  follow.sh: |
    #!/bin/sh
    # Runs before PostgreSQL starts. The first pod creates the database, and the others copy it. Whoever has data already follows the primary.
    set -eu
    : "${PRIMARY_SERVICE:=postgres-primary}"
    ask() { psql -h "$1" -XAtqc "$2"; }
    answers() {
      for _ in 1 2 3; do
        if state=$(ask $PRIMARY_SERVICE 'select pg_is_in_recovery()'); then [ "$state" = f ]; return; fi
        if ! pg_isready -q -h $PRIMARY_SERVICE; then return 1; fi
        sleep 1
      done
      # Without this, there would be a second primary.
      echo "$PRIMARY_SERVICE accepts connections, but not those of this pod: check the password" >&2
      exit 1
    }
    # A node that was cut off starts this pod while it still stops the last one, on the same volume, and its Service may still lead to that server.
    lock=$PGDATA/postmaster.pid
    for _ in $(seq 120); do
      [ -e "$lock" ] && [ -n "$GUARDIAN_OLD_IP" ] || break
      timeout 1 pg_isready -q -h "$GUARDIAN_OLD_IP" || [ $? = 1 ] || break
      sleep 1
    done
    if [ -e "$PGDATA.first" ]; then
      rm "$PGDATA.first"
      # Unless the others have started without it.
      if ! answers; then exit 0; fi
    fi
    if [ "$GUARDIAN_DATA" = left ]; then rm -rf "$PGDATA"; fi
    rm -rf "$PGDATA.new" "$PGDATA.old"
    # hand-over.sh may have been killed before anybody took over, and the data of a restored copy names the primary of the original.
    primary=$PRIMARY_SERVICE
    settle() {
      sed -i -e '/^default_transaction_read_only/d' -e "/^primary_conninfo/s,host=\(''\)*[a-z0-9./-]*,host=\1$primary," "$1/postgresql.auto.conf"
    }
    # Half of it may have been rewound when this was cut off.
    half=$PGDATA.half
    if [ -d "$PGDATA" ] && [ ! -e "$half" ]; then
      settle "$PGDATA"
      # Nobody else is the primary: as before, it is this one, or a replica that waits for it. With a restored volume, one of the others takes over.
      if ! answers && [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" != copy/exists ]; then
        if [ -e "$PGDATA/standby.signal" ]; then exit 0; fi
        # It may have been away for days, and another primary may have been lost since.
        own=$((0x$(ls "$PGDATA/pg_wal" | grep -xE '[0-9A-F]{24}' | cut -c1-8 | sort | tail -n 1)))
        later=
        for peer in $GUARDIAN_PEERS; do
          later=$(ask "$peer" "select greatest(c.timeline_id, r.min_recovery_end_timeline) > $own from pg_control_checkpoint() c, pg_control_recovery() r") ||
            continue
          if [ "$later" = t ]; then
            echo "$peer knows a later primary, for which this waits. If that is lost, promote a replica" >&2
            until answers; do sleep 1; done
            break
          fi
        done
        if [ "$later" != t ]; then exit 0; fi
      fi
      # pg_rewind cannot read a replica that has crashed. It goes on where it was. If it cannot, the rule below recreates it, and then it has been stopped.
      if [ -e "$PGDATA/standby.signal" ] && ! pg_controldata | grep -q 'shut down in recovery'; then exit 0; fi
      # After a crash, pg_rewind takes the lock file for that of a server that runs. Without the file, one that does ends within a minute. Little data is
      # copied sooner than that.
      if [ -e "$lock" ] && [ "$(du -sm "$PGDATA/base" | cut -f1)" -ge 1024 ]; then mv "$lock" "$PGDATA.lock"; fi
      if [ -e "$PGDATA.lock" ]; then sleep 65; rm "$PGDATA.lock"; fi
      # What only this one has written goes, because the primary has gone on without it.
      touch "$half"
      if pg_rewind -D "$PGDATA" --source-server="host=$PRIMARY_SERVICE dbname=postgres" --write-recovery-conf 2> /tmp/rewind; then
        rm "$half"
        settle "$PGDATA"
        # The primary keeps its log only for a while.
        next=$(pg_controldata | sed -n 's/^Minimum recovery ending location: *//p')
        if [ "$next" = 0/0 ]; then next=$(pg_controldata | sed -n 's/^Latest checkpoint location: *//p'); fi
        kept=$(ask $PRIMARY_SERVICE "select count(*) from pg_ls_waldir() where right(name, 16) = right(pg_walfile_name('$next'), 16)")
        if [ "$kept" != 0 ]; then exit 0; fi
      fi
      cat /tmp/rewind >&2
      # It says so before it changes anything.
      if ! grep -q 'rewinding from' /tmp/rewind; then rm -f "$half"; fi
      echo "its data cannot be made to follow the primary, so all is copied"
    elif [ "$GUARDIAN_CLUSTER" = new ] && [ "$GUARDIAN_ORDINAL" = 0 ]; then
      printf '%s\n' "$PGPASSWORD" > /tmp/password
      initdb -D "$PGDATA.new" --pwfile=/tmp/password --auth-local=trust --auth-host=scram-sha-256 --data-checksums --encoding=UTF8 --locale=C
      echo 'host all,replication all all scram-sha-256' >> "$PGDATA.new/pg_hba.conf"
      mv "$PGDATA.new" "$PGDATA"
      exit 0
    fi
    # If this was the primary, its data is lost, and a replica takes over.
    until answers; do sleep 1; done
    # The old data stays until the copy is complete, if there is room for both.
    needed=$(ask $PRIMARY_SERVICE 'select (1.2 * sum(pg_database_size(oid)) / 1024 + 262144)::bigint from pg_database')
    if [ "$(df -Pk "${PGDATA%/*}" | awk 'NR == 2 { print $4 }')" -lt "$needed" ]; then rm -rf "$PGDATA"; fi
    pg_basebackup -D "$PGDATA.new" -h $PRIMARY_SERVICE --checkpoint=fast --write-recovery-conf
    settle "$PGDATA.new"
    if [ -d "$PGDATA" ]; then mv "$PGDATA" "$PGDATA.old"; fi
    mv "$PGDATA.new" "$PGDATA"
    rm -rf "$PGDATA.old" "$half"
  position.sh: |
    #!/bin/sh
    # The name of the database, and a number from its timeline and the end of its log.
    set -eu
    if [ ! -d "$PGDATA" ] || [ -e "$PGDATA.half" ]; then
      echo none
      exit 0
    fi
    control=$(pg_controldata)
    cd "$PGDATA/pg_wal"
    files=$(ls | grep -xE '[0-9A-F]{24}')
    timeline=$(echo "$files" | cut -c1-8 | sort | tail -n 1)
    files=$(echo "$files" | grep "^$timeline")
    from=$(echo "$control" | sed -n "s/^Latest checkpoint's REDO WAL file: *//p")
    case $from in "$timeline"*) ;; *) from=$(echo "$files" | head -n 1);; esac
    # It reads up to the last whole record, and complains about what follows. Without the last file, it would only read the first one.
    end=$(pg_waldump "$from" "$(echo "$files" | tail -n 1)" 2> /dev/null | tail -n 1 | sed -n 's,.* lsn: \([0-9A-F]*\)/\([0-9A-F]*\).*,0x\1 << 32 | 0x\2,p')
    echo "$(echo "$control" | sed -n 's/^Database system identifier: *//p') $((0x$timeline << 48 | ${end:?no record in $from}))"
  first.sh: |
    #!/bin/sh
    # Has PostgreSQL start as the primary. A replica begins a new timeline for that, because another primary may be left out.
    set -eu
    if [ -e "$PGDATA/standby.signal" ]; then
      echo "restore_command = 'false'" >> "$PGDATA/postgresql.auto.conf"
      mv "$PGDATA/standby.signal" "$PGDATA/recovery.signal"
    fi
    touch "$PGDATA.first"
  replaced.sh: |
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
    primary=$(psql -h $PRIMARY_SERVICE -XAtqc 'select pg_postmaster_start_time()') || primary=
    [ -z "$primary" ] || [ "$primary" = "$(psql -XAtqc 'select pg_postmaster_start_time()')" ]
    # hand-over.sh may have been killed before anybody took over.
    for peer in $GUARDIAN_PEERS; do
      if [ "$(psql -h "$peer" -XAtqc 'select pg_is_in_recovery()')" = f ]; then exit 0; fi
    done
    psql -XAtq -c 'alter system reset default_transaction_read_only' -c 'select pg_reload_conf()'
  follows.sh: |
    #!/bin/sh
    # 1 in the primary, and in a replica that is connected to it.
    exec psql -XAtqc "select count(*) from (select 1 from pg_stat_wal_receiver where status = 'streaming' union select 1 where not pg_is_in_recovery()) one"
  hand-over.sh: |
    #!/bin/sh
    # Runs in the primary before its pod goes. Writes stop until a replica has everything and takes over.
    set -eu
    : "${PRIMARY_SERVICE:=postgres-primary}"
    sql() { psql -XAtqc "$1"; }
    ask() { psql -h "$1" -XAtqc "$2"; }
    # Well before the timeout of the hook, which would leave the primary without writes.
    end=$(($(date +%s) + 60))
    within() {
      until [ "$(ask "$1" "$2")" = t ]; do
        if [ "$(date +%s)" -ge "$end" ]; then echo "$1 does not catch up" >&2; exit 1; fi
        sleep 0.2
      done
    }
    # 0 in a replica. In a primary, it grows with each promotion.
    timeline="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
    own=$(sql "$timeline")
    if [ "$own" = 0 ] || [ "$GUARDIAN_REASON" = Shutdown ]; then exit 0; fi
    # This also runs when the pod stops. Then one of them may have taken over already, and postgres-primary not know it yet.
    for peer in $GUARDIAN_PEERS; do
      if other=$(ask "$peer" "$timeline") && [ "$other" -gt "$own" ]; then exit 0; fi
    done
    # After a restart of the primary, its replicas connect again within 5 s. One that has not by then may never catch up.
    soon=$(($(date +%s) + 8))
    while
      new= others= away=
      for peer in $GUARDIAN_READY_PEERS; do
        behind="select pg_wal_lsn_diff(latest_end_lsn, pg_last_wal_replay_lsn())::bigint from pg_stat_wal_receiver where status = 'streaming'"
        behind=$(ask "$peer" "$behind") || behind=
        if [ -z "$behind" ]; then away=$peer; continue; fi
        # The first one that has nearly everything, because a scale-in removes the last ones.
        if [ -z "$new" ] && [ "$behind" -lt 67108864 ]; then new=$peer; else others="$others $peer"; fi
      done
      # All are far behind: they get the same time.
      if [ -z "$new" ]; then away=$away$others; fi
      [ -n "$away" ] && [ "$(date +%s)" -lt $soon ]
    do sleep 0.2; done
    # This pod goes in any case, so the first one gets all the time to catch up.
    if [ -z "$new" ] && [ "$GUARDIAN_HOOK" = preStop ]; then set -- $others; new=${1:-}; others=${others#" $new"}; fi
    follow() { # from, to
      for other in $others; do
        psql -h "$other" -XAtq <<EOF
    select format('alter system set primary_conninfo = %L', replace(current_setting('primary_conninfo'), '$1', '$2')) \gexec
    select pg_reload_conf();
    EOF
      done
    }
    as_before() {
      sql 'alter system reset default_transaction_read_only'
      sql 'select pg_reload_conf()'
      follow "$new" $PRIMARY_SERVICE
    }
    trap as_before EXIT
    if [ -z "$new" ]; then
      echo "no replica is ready and connected" >&2
      exit 1
    fi
    sql 'alter system set default_transaction_read_only = on'
    sql 'select pg_reload_conf()'
    sql "select count(pg_terminate_backend(pid, 5000)) from pg_stat_activity where backend_type = 'client backend' and pid <> pg_backend_pid()"
    # This server goes on writing to its log. Replicas with more of it than the new primary could not follow that one, so they get it from there.
    follow $PRIMARY_SERVICE "$new"
    last=$(sql 'select pg_current_wal_lsn()')
    within "$new" "select pg_last_wal_replay_lsn() >= '$last'"
    ask "$new" 'select pg_promote()'
    trap - EXIT
    for other in $others; do within "$other" "select received_tli > $own from pg_stat_wal_receiver"; done
    follow "$new" $PRIMARY_SERVICE
  let-go.sh: |
    #!/bin/sh
    # Runs in each replica when the primary is silent. Unless it answers here, this one stops following, and prints how new its data is.
    set -eu
    sql() { psql -XAtqc "$1"; }
    refuse() { echo "$1" >&2; exit 1; }
    # By its addresses, because a DNS that fails would make every primary look dead.
    for address in $GUARDIAN_NEW_IP $GUARDIAN_OLD_IP; do
      if timeout 1 pg_isready -q -h "$address"; then refuse "$GUARDIAN_ABOUT answers"; fi
    done
    [ "$(sql 'select pg_is_in_recovery()')" = t ] || refuse "this pod is a primary"
    # It cannot be stopped. Without a replica, it acknowledges nothing, if no reload can have changed that.
    if [ "$GUARDIAN_REASON" = NodeLost ]; then
      setting=$(sql "select setting from pg_settings where name = 'synchronous_standby_names' and source = 'command line'")
      [ -n "$setting" ] || refuse "synchronous_standby_names is not on the command line, so $GUARDIAN_ABOUT may still acknowledge writes"
    fi
    # A directory without a socket.
    psql -XAtq -v ON_ERROR_STOP=1 > /dev/null <<'EOF'
    select format('alter system set primary_conninfo = %L', regexp_replace(current_setting('primary_conninfo'), '\mhost=\S+', 'host=/cut-off', 'g')) \gexec
    select pg_reload_conf();
    EOF
    # A replica that has just started asks for more only when it has read all of its own log.
    since=$(sql 'select now()')
    until [ "$(sql "select pg_last_wal_receive_lsn() is not null and not exists
      (select from pg_stat_activity where backend_type = 'walreceiver' and backend_start < '$since')")" = t ]
    do sleep 0.1; done
    timeline=$(ls "$PGDATA/pg_wal" | grep -xE '[0-9A-F]{24}' | cut -c1-8 | sort | tail -n 1)
    end=$(sql "select greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0'")
    echo "$(sql 'select system_identifier from pg_control_system()') $((0x$timeline << 48 | end))"
  take-over.sh: |
    #!/bin/sh
    # Runs in the replica with the newest data. Its next timeline is its version.
    set -eu
    for peer in $GUARDIAN_READY_PEERS; do
      [ "${peer%%.*}" != "$GUARDIAN_ABOUT" ] || continue
      if [ "$(timeout 1 psql -h "$peer" -XAtqc 'select pg_is_in_recovery()')" = f ]; then echo "$peer was promoted meanwhile" >&2; exit 1; fi
    done
    [ "$(psql -XAtqc 'select pg_promote(true, 25)')" = t ]
    echo "it has the log of $GUARDIAN_ABOUT up to $(psql -XAtqc 'select pg_last_wal_replay_lsn()')"
