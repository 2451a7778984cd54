# Policy for the StatefulSet postgres, with PostgreSQL 13 to 18, alone or with streaming replication. Apply it before the StatefulSet.
# This policy never changes the data and promotes no standby. A failover is left to Patroni or repmgr, if the chart has one of them.
# Updates replace the primary last, and wait until each standby has caught up.
apiVersion: v1
kind: ConfigMap
metadata:
  name: postgres-basic-policy
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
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
      quorum: all-but-one
      disruptionBudget: true
    update: {strategy: guarded}
    role: {script: role.sh}
    # It also runs in standbys, because their primary may belong to another StatefulSet.
    writes: {script: writes.sh, every: 10s, timeout: 8s}
    hooks:
      # A crash recovery, or a copy of all data by the chart, can take hours.
      rejoin: {script: caught-up.sh, timeout: 12h, firstStart: true}
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: "role:primary", timeout: 24h}
      verify: {script: backup.sh, target: "role:primary", timeout: 12h}
      preflight: {script: preflight.sh}
    metrics:
    - name: postgres_follows
      type: gauge
      help: "1 if this is the primary, or a replica that is connected to it"
      script: metric.sh
    - name: postgres_replay_lag_bytes
      type: gauge
      help: "WAL of the primary that this standby knows of and has not replayed yet"
      script: metric.sh
    - name: postgres_connections_used_ratio
      type: gauge
      help: "Client connections as a share of max_connections"
      script: metric.sh
    drill:
      write: {script: drill.sh}
      session: {script: drill.sh}
      list: {script: drill.sh}
      fill: {script: drill.sh}
  role.sh: |
    #!/bin/sh
    # Prints `replica`, or `primary` with the timeline.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD override what it finds.
    # find_setting NAME... sets `value` to the first of these variables that is set, or to the content of the file that NAME_FILE names.
    # It fails if there is none.
    find_setting() {
      for name; do
        eval "value=\${$name:-} value_file=\${${name}_FILE:-}"
        if [ -z "$value" ] && [ -r "$value_file" ]; then value=$(cat "$value_file"); fi
        if [ -n "$value" ]; then return 0; fi
      done
      return 1
    }

    # read_lock_file DIRECTORY has the client use the socket and the port of the server that runs in this data directory.
    read_lock_file() {
      [ -r "$1/postmaster.pid" ] || return 1
      { read -r _ && read -r directory && read -r _ && read -r port && read -r socket; } < "$1/postmaster.pid" || return 1
      data_directory=$directory
      export PGHOST="${socket:-127.0.0.1}" PGPORT="$port"
      unset PGHOSTADDR
    }

    # Finds the server of this container. Without PGDATA, it uses the fact that each process of PostgreSQL works in the data directory.
    find_server() {
      if [ -n "${PGDATA:-}" ] && read_lock_file "$PGDATA"; then return; fi
      for process in /proc/[0-9]*; do
        if read_lock_file "$process/cwd"; then return; fi
      done
      return 1
    }

    # Sets `user` and `password` to the superuser of Patroni or the image. Some images name it apart from the application's user.
    find_superuser() {
      user=postgres
      if find_setting PATRONI_SUPERUSER_PASSWORD PGPASSWORD_SUPERUSER; then
        user=${PATRONI_SUPERUSER_USERNAME:-${PGUSER_SUPERUSER:-postgres}} password=$value
      elif find_setting POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD; then
        password=$value
      else
        find_image_user
      fi
    }

    find_image_user() {
      find_setting POSTGRES_USER POSTGRESQL_USERNAME POSTGRES_USERNAME POSTGRESQL_USER || value=postgres
      user=$value
      find_setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD || true
      password=$value
    }

    find_superuser
    # If only one of PGUSER and PGPASSWORD is set, it may be that of the application's user.
    if [ -n "${PGUSER:-}" ]; then
      [ "$PGUSER" = "$user" ] || find_image_user
    else
      [ "${PGPASSWORD:-$password}" = "$password" ] || find_image_user
    fi
    export PGUSER="${PGUSER:-$user}" PGPASSWORD="${PGPASSWORD:-$password}" PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # sql QUERY asks the server of this pod. If the socket admits only the Unix user of the server, it uses TCP.
    sql() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # sql_on HOST QUERY asks another server.
    sql_on() { timeout 5 psql -h "$1" -XAtqwc "$2"; }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    first_line() { printf '%s\n' "$1" | head -n 1; }

    timeline=$(sql "$TIMELINE")
    if [ "$timeline" = 0 ]; then echo replica; else echo "primary $timeline"; fi
  writes.sh: |
    #!/bin/sh
    # Succeeds if the primary can begin a transaction that writes, and has the synchronous standbys that its commits wait for. That
    # transaction changes no data. A standby asks the server from which it streams.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD override what it finds.
    # find_setting NAME... sets `value` to the first of these variables that is set, or to the content of the file that NAME_FILE names.
    # It fails if there is none.
    find_setting() {
      for name; do
        eval "value=\${$name:-} value_file=\${${name}_FILE:-}"
        if [ -z "$value" ] && [ -r "$value_file" ]; then value=$(cat "$value_file"); fi
        if [ -n "$value" ]; then return 0; fi
      done
      return 1
    }

    # read_lock_file DIRECTORY has the client use the socket and the port of the server that runs in this data directory.
    read_lock_file() {
      [ -r "$1/postmaster.pid" ] || return 1
      { read -r _ && read -r directory && read -r _ && read -r port && read -r socket; } < "$1/postmaster.pid" || return 1
      data_directory=$directory
      export PGHOST="${socket:-127.0.0.1}" PGPORT="$port"
      unset PGHOSTADDR
    }

    # Finds the server of this container. Without PGDATA, it uses the fact that each process of PostgreSQL works in the data directory.
    find_server() {
      if [ -n "${PGDATA:-}" ] && read_lock_file "$PGDATA"; then return; fi
      for process in /proc/[0-9]*; do
        if read_lock_file "$process/cwd"; then return; fi
      done
      return 1
    }

    # Sets `user` and `password` to the superuser of Patroni or the image. Some images name it apart from the application's user.
    find_superuser() {
      user=postgres
      if find_setting PATRONI_SUPERUSER_PASSWORD PGPASSWORD_SUPERUSER; then
        user=${PATRONI_SUPERUSER_USERNAME:-${PGUSER_SUPERUSER:-postgres}} password=$value
      elif find_setting POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD; then
        password=$value
      else
        find_image_user
      fi
    }

    find_image_user() {
      find_setting POSTGRES_USER POSTGRESQL_USERNAME POSTGRES_USERNAME POSTGRESQL_USER || value=postgres
      user=$value
      find_setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD || true
      password=$value
    }

    find_superuser
    # If only one of PGUSER and PGPASSWORD is set, it may be that of the application's user.
    if [ -n "${PGUSER:-}" ]; then
      [ "$PGUSER" = "$user" ] || find_image_user
    else
      [ "${PGPASSWORD:-$password}" = "$password" ] || find_image_user
    fi
    export PGUSER="${PGUSER:-$user}" PGPASSWORD="${PGPASSWORD:-$password}" PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # sql QUERY asks the server of this pod. If the socket admits only the Unix user of the server, it uses TCP.
    sql() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # sql_on HOST QUERY asks another server.
    sql_on() { timeout 5 psql -h "$1" -XAtqwc "$2"; }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    first_line() { printf '%s\n' "$1" | head -n 1; }

    # The number in front of the list of names says how many standbys have to confirm a commit.
    OBSTACLE="select case
      when pg_is_in_recovery() then 'standby'
      when current_setting('transaction_read_only') = 'on' then 'the primary is read-only. Unless that is intended, turn off default_transaction_read_only'
      when current_setting('synchronous_standby_names') <> '' and current_setting('synchronous_commit') not in ('off', 'local')
        and coalesce(substring(current_setting('synchronous_standby_names') from '(\d+)\s*\(')::int, 1) >
          (select count(*) from pg_stat_replication where coalesce(sync_state, 'sync') in ('sync', 'quorum'))
        then 'commits wait, because the primary has too few synchronous standbys. Bring the standbys back'
      when exists (select from pg_stat_activity where wait_event = 'SyncRep' and now() - query_start > '15 s')
        then 'a commit has waited 15 s for a synchronous standby. Check pg_stat_replication in the primary'
      when txid_current() > 0 then 'none' end"

    # Sets `obstacle` to the answer of the upstream server. It ends the script if that server runs and cannot be asked.
    ask_upstream() {
      upstream=$(sql "select coalesce(sender_host || ' ' || sender_port, 'hidden') from pg_stat_wal_receiver")
      [ -n "$upstream" ] || fail "the server is a standby, and streams from no primary. Check that the primary runs"
      [ "$upstream" != hidden ] || exit 0
      if ! obstacle=$(export PGPORT="${upstream#* }"; sql_on "${upstream% *}" "$OBSTACLE" 2>&1); then
        if is_refusal "$obstacle"; then exit 0; fi
        fail "the server is a standby, and its primary ${upstream% *} fails: $(first_line "${obstacle:-no answer}")"
      fi
      obstacle=$(last_line "$obstacle")
      [ "$obstacle" != standby ] || fail "the server is a standby, and so is ${upstream% *}, from which it streams"
    }

    # Warnings of the server come before the answer.
    last_line() { printf '%s\n' "$1" | tail -n 1; }

    if find_server; then
      free=$(df -Pk "$data_directory" | awk 'NR == 2 { print $4 }')
      [ "${free:-1024}" -ge 1024 ] || fail "there is no space left on the volume of $data_directory. Enlarge its PVC"
    fi
    obstacle=$(sql "$OBSTACLE" 2>&1) || fail "PostgreSQL cannot be asked: $(first_line "$obstacle")"
    obstacle=$(last_line "$obstacle")
    if [ "$obstacle" = standby ]; then ask_upstream; fi
    [ "$obstacle" = none ] || fail "$obstacle"
  caught-up.sh: |
    #!/bin/sh
    # Ends when this pod is the current primary, or a standby that streams and has replayed what its primary had. It changes nothing.
    # If a standby makes no progress for two minutes, it fails, so that the history has the reason, and the guardian runs it again.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD override what it finds.
    # find_setting NAME... sets `value` to the first of these variables that is set, or to the content of the file that NAME_FILE names.
    # It fails if there is none.
    find_setting() {
      for name; do
        eval "value=\${$name:-} value_file=\${${name}_FILE:-}"
        if [ -z "$value" ] && [ -r "$value_file" ]; then value=$(cat "$value_file"); fi
        if [ -n "$value" ]; then return 0; fi
      done
      return 1
    }

    # read_lock_file DIRECTORY has the client use the socket and the port of the server that runs in this data directory.
    read_lock_file() {
      [ -r "$1/postmaster.pid" ] || return 1
      { read -r _ && read -r directory && read -r _ && read -r port && read -r socket; } < "$1/postmaster.pid" || return 1
      data_directory=$directory
      export PGHOST="${socket:-127.0.0.1}" PGPORT="$port"
      unset PGHOSTADDR
    }

    # Finds the server of this container. Without PGDATA, it uses the fact that each process of PostgreSQL works in the data directory.
    find_server() {
      if [ -n "${PGDATA:-}" ] && read_lock_file "$PGDATA"; then return; fi
      for process in /proc/[0-9]*; do
        if read_lock_file "$process/cwd"; then return; fi
      done
      return 1
    }

    # Sets `user` and `password` to the superuser of Patroni or the image. Some images name it apart from the application's user.
    find_superuser() {
      user=postgres
      if find_setting PATRONI_SUPERUSER_PASSWORD PGPASSWORD_SUPERUSER; then
        user=${PATRONI_SUPERUSER_USERNAME:-${PGUSER_SUPERUSER:-postgres}} password=$value
      elif find_setting POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD; then
        password=$value
      else
        find_image_user
      fi
    }

    find_image_user() {
      find_setting POSTGRES_USER POSTGRESQL_USERNAME POSTGRES_USERNAME POSTGRESQL_USER || value=postgres
      user=$value
      find_setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD || true
      password=$value
    }

    find_superuser
    # If only one of PGUSER and PGPASSWORD is set, it may be that of the application's user.
    if [ -n "${PGUSER:-}" ]; then
      [ "$PGUSER" = "$user" ] || find_image_user
    else
      [ "${PGPASSWORD:-$password}" = "$password" ] || find_image_user
    fi
    export PGUSER="${PGUSER:-$user}" PGPASSWORD="${PGPASSWORD:-$password}" PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # sql QUERY asks the server of this pod. If the socket admits only the Unix user of the server, it uses TCP.
    sql() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # sql_on HOST QUERY asks another server.
    sql_on() { timeout 5 psql -h "$1" -XAtqwc "$2"; }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    first_line() { printf '%s\n' "$1" | head -n 1; }

    # The first number is the end of the primary's WAL, or 0 without a connection. Only a privileged user sees latest_end_lsn.
    # The second is the position of this standby. One that delays its replay on purpose only has to receive the WAL.
    POSITIONS="select coalesce((select greatest(latest_end_lsn, pg_last_wal_receive_lsn()) - '0/0' from pg_stat_wal_receiver
        where coalesce(status, 'streaming') = 'streaming'), 0) || ' ' ||
      coalesce(case current_setting('recovery_min_apply_delay') when '0' then pg_last_wal_replay_lsn() else pg_last_wal_receive_lsn() end - '0/0', 0)"

    # Sets `timeline` once the server answers. While it recovers, or the chart copies the data, it does not.
    wait_for_server() {
      until timeline=$(sql "$TIMELINE" 2> /dev/null); do
        message=$(sql 'select 1' 2>&1) || true
        if is_refusal "$message"; then
          fail "PostgreSQL refuses the user $PGUSER. Set PGUSER and PGPASSWORD in the container to a login that works. $(first_line "$message")"
        fi
        sleep 1
      done
    }

    require_no_later_primary() {
      # The peers have the port of this server.
      find_server || true
      for peer in $GUARDIAN_READY_PEERS; do
        other=$(sql_on "$peer" "$TIMELINE" 2> /dev/null) || continue
        [ "$other" -le "$timeline" ] ||
          fail "$GUARDIAN_POD runs as a primary, but ${peer%%.*} was promoted after it. Keep clients away from $GUARDIAN_POD, and make it a standby."
      done
    }

    goal=0 was_streaming='' before='' progressed=''
    while wait_for_server; [ "$timeline" = 0 ]; do
      positions=$(sql "$POSITIONS") || positions='0 0'
      end=${positions% *} position=${positions#* } now=$(date +%s)
      if [ "$end" = 0 ]; then
        goal=0 was_streaming=''
      elif [ -z "$was_streaming" ]; then
        # A standby that has just connected may not have heard from its primary yet.
        was_streaming=yes
      else
        [ "$goal" != 0 ] || goal=$end
        if [ "$position" -ge "$goal" ]; then echo "This standby streams, and has caught up."; exit 0; fi
      fi
      if [ "$position" != "$before" ]; then before=$position progressed=$now; fi
      if [ $((now - progressed)) -ge 120 ]; then
        [ "$end" != 0 ] || fail "This standby has not streamed from a primary for two minutes. The log of its container has the reason."
        fail "This standby has replayed no WAL for two minutes. Check pg_is_wal_replay_paused(), and look for long queries on it."
      fi
      sleep 1
    done
    require_no_later_primary
    echo "This pod is the primary."
  metric.sh: |
    #!/bin/sh
    # Prints the metric that GUARDIAN_HOOK names.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD override what it finds.
    # find_setting NAME... sets `value` to the first of these variables that is set, or to the content of the file that NAME_FILE names.
    # It fails if there is none.
    find_setting() {
      for name; do
        eval "value=\${$name:-} value_file=\${${name}_FILE:-}"
        if [ -z "$value" ] && [ -r "$value_file" ]; then value=$(cat "$value_file"); fi
        if [ -n "$value" ]; then return 0; fi
      done
      return 1
    }

    # read_lock_file DIRECTORY has the client use the socket and the port of the server that runs in this data directory.
    read_lock_file() {
      [ -r "$1/postmaster.pid" ] || return 1
      { read -r _ && read -r directory && read -r _ && read -r port && read -r socket; } < "$1/postmaster.pid" || return 1
      data_directory=$directory
      export PGHOST="${socket:-127.0.0.1}" PGPORT="$port"
      unset PGHOSTADDR
    }

    # Finds the server of this container. Without PGDATA, it uses the fact that each process of PostgreSQL works in the data directory.
    find_server() {
      if [ -n "${PGDATA:-}" ] && read_lock_file "$PGDATA"; then return; fi
      for process in /proc/[0-9]*; do
        if read_lock_file "$process/cwd"; then return; fi
      done
      return 1
    }

    # Sets `user` and `password` to the superuser of Patroni or the image. Some images name it apart from the application's user.
    find_superuser() {
      user=postgres
      if find_setting PATRONI_SUPERUSER_PASSWORD PGPASSWORD_SUPERUSER; then
        user=${PATRONI_SUPERUSER_USERNAME:-${PGUSER_SUPERUSER:-postgres}} password=$value
      elif find_setting POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD; then
        password=$value
      else
        find_image_user
      fi
    }

    find_image_user() {
      find_setting POSTGRES_USER POSTGRESQL_USERNAME POSTGRES_USERNAME POSTGRESQL_USER || value=postgres
      user=$value
      find_setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD || true
      password=$value
    }

    find_superuser
    # If only one of PGUSER and PGPASSWORD is set, it may be that of the application's user.
    if [ -n "${PGUSER:-}" ]; then
      [ "$PGUSER" = "$user" ] || find_image_user
    else
      [ "${PGPASSWORD:-$password}" = "$password" ] || find_image_user
    fi
    export PGUSER="${PGUSER:-$user}" PGPASSWORD="${PGPASSWORD:-$password}" PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # sql QUERY asks the server of this pod. If the socket admits only the Unix user of the server, it uses TCP.
    sql() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # sql_on HOST QUERY asks another server.
    sql_on() { timeout 5 psql -h "$1" -XAtqwc "$2"; }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    first_line() { printf '%s\n' "$1" | head -n 1; }

    case $GUARDIAN_HOOK in
    *follows) sql 'select (not pg_is_in_recovery() or exists (select from pg_stat_wal_receiver))::int';;
    *lag_bytes)
      sql "select case when pg_is_in_recovery() then greatest(0,
        greatest((select latest_end_lsn from pg_stat_wal_receiver), pg_last_wal_receive_lsn()) - pg_last_wal_replay_lsn()) else 0 end";;
    *ratio) sql "select round(sum(numbackends) / current_setting('max_connections')::numeric, 3) from pg_stat_database";;
    esac
  preflight.sh: |
    #!/bin/sh
    # Tests what the policy assumes, and prints one line for each assumption. It changes nothing.
    set -u
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD override what it finds.
    # find_setting NAME... sets `value` to the first of these variables that is set, or to the content of the file that NAME_FILE names.
    # It fails if there is none.
    find_setting() {
      for name; do
        eval "value=\${$name:-} value_file=\${${name}_FILE:-}"
        if [ -z "$value" ] && [ -r "$value_file" ]; then value=$(cat "$value_file"); fi
        if [ -n "$value" ]; then return 0; fi
      done
      return 1
    }

    # read_lock_file DIRECTORY has the client use the socket and the port of the server that runs in this data directory.
    read_lock_file() {
      [ -r "$1/postmaster.pid" ] || return 1
      { read -r _ && read -r directory && read -r _ && read -r port && read -r socket; } < "$1/postmaster.pid" || return 1
      data_directory=$directory
      export PGHOST="${socket:-127.0.0.1}" PGPORT="$port"
      unset PGHOSTADDR
    }

    # Finds the server of this container. Without PGDATA, it uses the fact that each process of PostgreSQL works in the data directory.
    find_server() {
      if [ -n "${PGDATA:-}" ] && read_lock_file "$PGDATA"; then return; fi
      for process in /proc/[0-9]*; do
        if read_lock_file "$process/cwd"; then return; fi
      done
      return 1
    }

    # Sets `user` and `password` to the superuser of Patroni or the image. Some images name it apart from the application's user.
    find_superuser() {
      user=postgres
      if find_setting PATRONI_SUPERUSER_PASSWORD PGPASSWORD_SUPERUSER; then
        user=${PATRONI_SUPERUSER_USERNAME:-${PGUSER_SUPERUSER:-postgres}} password=$value
      elif find_setting POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD; then
        password=$value
      else
        find_image_user
      fi
    }

    find_image_user() {
      find_setting POSTGRES_USER POSTGRESQL_USERNAME POSTGRES_USERNAME POSTGRESQL_USER || value=postgres
      user=$value
      find_setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD || true
      password=$value
    }

    find_superuser
    # If only one of PGUSER and PGPASSWORD is set, it may be that of the application's user.
    if [ -n "${PGUSER:-}" ]; then
      [ "$PGUSER" = "$user" ] || find_image_user
    else
      [ "${PGPASSWORD:-$password}" = "$password" ] || find_image_user
    fi
    export PGUSER="${PGUSER:-$user}" PGPASSWORD="${PGPASSWORD:-$password}" PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # sql QUERY asks the server of this pod. If the socket admits only the Unix user of the server, it uses TCP.
    sql() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # sql_on HOST QUERY asks another server.
    sql_on() { timeout 5 psql -h "$1" -XAtqwc "$2"; }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    first_line() { printf '%s\n' "$1" | head -n 1; }

    # find_mount FOLDER sets `mount_point` to that of the folder's file system, and `mount_source` to the directory that is mounted there.
    # Both are empty if the folder is part of the container's own file system.
    find_mount() {
      mount_point='' mount_source=''
      [ -r /proc/self/mountinfo ] || return 0
      while read -r _ _ _ source point _; do
        case $1/ in "$point"/*) [ ${#point} -lt ${#mount_point} ] || mount_point=$point mount_source=$source;; esac
      done < /proc/self/mountinfo
    }

    # Succeeds if the mount that find_mount has found ends with its container. A runtime makes one for each VOLUME of the image.
    is_container_storage() {
      case $mount_source in "" | *cri/containers/*/volumes/*) return 0;; esac
      return 1
    }

    # Prints a line of the preflight task about the volume of this folder.
    report_volume() {
      find_mount "$1"
      if is_container_storage; then
        echo "error: The data in $1 is on no volume of the pod, so a restart loses it. Dump it, and then mount a PVC there."
      elif [ "${mount_source#*kubernetes.io~empty-dir}" != "$mount_source" ]; then
        echo "error: The data in $1 is on an emptyDir, so replacing the pod loses it. Dump it, and then turn on persistence."
      else
        echo "ok: The data in $1 is on the volume at $mount_point."
      fi
    }

    # Prints a line of the preflight task about the settings that decide whether commits survive a crash.
    report_durability() {
      unsafe=$(sql "select string_agg(name, ' and ') from pg_settings where name in ('fsync', 'synchronous_commit') and setting = 'off'") || return 0
      if [ -n "$unsafe" ]; then
        echo "warning: A crash can lose acknowledged commits. Turn on $unsafe."
      else
        echo "ok: PostgreSQL flushes each commit to disk."
      fi
    }

    report_login() {
      if ! message=$(sql 'select 1' 2>&1); then
        echo "error: The hooks cannot log in as $PGUSER. If the server runs, set PGUSER and PGPASSWORD in the container. $(first_line "$message")"
        exit 0
      fi
      if [ "$(sql "select pg_has_role('pg_read_all_stats', 'usage')")" = t ]; then
        echo "ok: The hooks log in as $PGUSER."
      else
        echo "warning: The hooks log in as $PGUSER, who cannot see how far a standby is behind its primary. Grant pg_monitor to that user."
      fi
    }

    report_standby() {
      if [ "$(sql 'select count(*) from pg_stat_wal_receiver')" = 1 ]; then
        echo "ok: This standby streams from a primary."
      else
        echo "error: This standby streams from no primary, so an update would wait for it. The log of its container has the reason."
      fi
    }

    report_primary() {
      for peer in ${GUARDIAN_PEERS:-}; do
        if [ "$(sql_on "$peer" 'select pg_is_in_recovery()' 2> /dev/null)" = f ]; then
          echo "error: Both this pod and ${peer%%.*} are primaries, so they have different data. Make one of them a standby, or run a single pod."
          return
        fi
      done
      echo "ok: This pod is the primary. Connected standbys: $(sql 'select count(*) from pg_stat_replication')."
    }

    report_login
    if find_server; then report_volume "$data_directory"; else echo "warning: The data directory was not found. Set PGDATA in the container."; fi
    report_durability
    if [ "$(sql 'select pg_is_in_recovery()')" = t ]; then report_standby; else report_primary; fi
  backup.sh: |
    #!/bin/sh
    # The tasks dump, load and verify. A dump is the SQL of pg_dumpall, with all roles and databases, so psql can load it, too.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD override what it finds.
    # find_setting NAME... sets `value` to the first of these variables that is set, or to the content of the file that NAME_FILE names.
    # It fails if there is none.
    find_setting() {
      for name; do
        eval "value=\${$name:-} value_file=\${${name}_FILE:-}"
        if [ -z "$value" ] && [ -r "$value_file" ]; then value=$(cat "$value_file"); fi
        if [ -n "$value" ]; then return 0; fi
      done
      return 1
    }

    # read_lock_file DIRECTORY has the client use the socket and the port of the server that runs in this data directory.
    read_lock_file() {
      [ -r "$1/postmaster.pid" ] || return 1
      { read -r _ && read -r directory && read -r _ && read -r port && read -r socket; } < "$1/postmaster.pid" || return 1
      data_directory=$directory
      export PGHOST="${socket:-127.0.0.1}" PGPORT="$port"
      unset PGHOSTADDR
    }

    # Finds the server of this container. Without PGDATA, it uses the fact that each process of PostgreSQL works in the data directory.
    find_server() {
      if [ -n "${PGDATA:-}" ] && read_lock_file "$PGDATA"; then return; fi
      for process in /proc/[0-9]*; do
        if read_lock_file "$process/cwd"; then return; fi
      done
      return 1
    }

    # Sets `user` and `password` to the superuser of Patroni or the image. Some images name it apart from the application's user.
    find_superuser() {
      user=postgres
      if find_setting PATRONI_SUPERUSER_PASSWORD PGPASSWORD_SUPERUSER; then
        user=${PATRONI_SUPERUSER_USERNAME:-${PGUSER_SUPERUSER:-postgres}} password=$value
      elif find_setting POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD; then
        password=$value
      else
        find_image_user
      fi
    }

    find_image_user() {
      find_setting POSTGRES_USER POSTGRESQL_USERNAME POSTGRES_USERNAME POSTGRESQL_USER || value=postgres
      user=$value
      find_setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD || true
      password=$value
    }

    find_superuser
    # If only one of PGUSER and PGPASSWORD is set, it may be that of the application's user.
    if [ -n "${PGUSER:-}" ]; then
      [ "$PGUSER" = "$user" ] || find_image_user
    else
      [ "${PGPASSWORD:-$password}" = "$password" ] || find_image_user
    fi
    export PGUSER="${PGUSER:-$user}" PGPASSWORD="${PGPASSWORD:-$password}" PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # sql QUERY asks the server of this pod. If the socket admits only the Unix user of the server, it uses TCP.
    sql() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # sql_on HOST QUERY asks another server.
    sql_on() { timeout 5 psql -h "$1" -XAtqwc "$2"; }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    first_line() { printf '%s\n' "$1" | head -n 1; }

    # The common parts of the tasks dump, load and verify. The script that includes this file has a function for each task, and `fail`.

    # The first line of a dump is HEADER with the kind of the database. The number is the version of the format.
    HEADER='-- stateful-guardian dump 1'
    END_MARK='stateful-guardian: end of dump'
    # This file exists from the first change that `load` makes until it has succeeded.
    INCOMPLETE=/guardian/load-is-incomplete

    # Ends a dump that has printed nothing yet. With this exit code, `guardian run` tries the next pod.
    decline() {
      echo "$GUARDIAN_POD may have old data, so it makes no dump: $1." >&2
      exit 75
    }

    # read_header KIND reads the first line of the input, and leaves the words after KIND in `header_options`.
    read_header() {
      IFS='' read -r header || true
      case $header in
        "$HEADER $1" | "$HEADER $1 "*) header_options=${header#"$HEADER $1"};;
        *) fail "Standard input is not a dump of $1 that the task dump has written. Nothing was changed.";;
      esac
    }

    # refuse_data WHAT ends a load into a database that is in use.
    refuse_data() { fail "The database already has data ($1). Nothing was changed. Load the dump into a new installation."; }

    begin_load() { : > "$INCOMPLETE"; }

    # fail_load REASON ends a load that has begun.
    fail_load() { fail "The dump was not loaded completely: $1. Delete this installation with its PVCs before you try again."; }

    # report_content COUNT SUMMARY ends `verify`.
    report_content() {
      [ "$1" -gt 0 ] || fail "The database is empty: $2."
      echo "$2"
    }

    run_task() {
      case ${GUARDIAN_HOOK#tasks.} in
        dump) dump;;
        load)
          load
          rm "$INCOMPLETE";;
        verify)
          [ ! -e "$INCOMPLETE" ] || fail "The database is incomplete, because the task load has failed or is still running."
          verify;;
        *) fail "This script is for the tasks dump, load and verify, and not for $GUARDIAN_HOOK.";;
      esac
    }

    DATABASES="from pg_database where datallowconn and datname <> 'template0'"
    # An extension fills its own tables when it is created, so they are not the user's data.
    TABLES="from pg_class c where relkind = 'r' and relpersistence <> 't' and oid >= 16384
      and not exists (select from pg_depend where classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e')"

    # A terse error quotes neither a row nor the hash of a password.
    run_input() { psql -XAtqw -v ON_ERROR_STOP=1 -v VERBOSITY=terse; }
    query() { printf '%s\n' "$1" | run_input; }

    connect() {
      find_server || true
      case $(psql -XAtqwc '' 2>&1) in *"Peer authentication failed"*) export PGHOST=127.0.0.1;; esac
      export PGOPTIONS='-c statement_timeout=0 -c client_min_messages=error'
      is_superuser=$(query 'show is_superuser')
      [ "$is_superuser" = on ] || fail "The user $PGUSER is not a superuser. Set PGUSER and PGPASSWORD in the container to those of one."
      is_standby=$(query 'select pg_is_in_recovery()')
    }

    # for_each_table QUERY runs the query for each table of each database. %1$s stands for the table, and %1$L for its name as a string.
    for_each_table() {
      databases=$(query "select datname $DATABASES") || return 1
      printf '%s\n' "$databases" | while IFS='' read -r database; do
        printf '%s\n' "select format('$1', oid::regclass) $TABLES and (relpersistence = 'p' or not pg_is_in_recovery()) \\gexec" |
          (export PGDATABASE="$database"; run_input) || exit 1
      done
    }

    require_streaming() {
      is_current=$(query "select pg_last_wal_replay_lsn() >= latest_end_lsn or now() - pg_last_xact_replay_timestamp() < '5 min'
        from pg_stat_wal_receiver where status = 'streaming'")
      [ "$is_current" = t ] || decline "it streams from no primary, or is more than 5 minutes behind"
    }

    reconfigure() { query "alter system $1" && query 'select pg_reload_conf()' > /dev/null; }

    # Without feedback, the primary removes row versions that the dump still needs, and the standby then cancels the dump.
    send_feedback_meanwhile() {
      if [ "$(query 'show hot_standby_feedback')" = off ] && reconfigure 'set hot_standby_feedback = on'; then
        trap 'reconfigure "reset hot_standby_feedback"' EXIT
        trap 'exit 143' TERM
      fi
    }

    dump() {
      if [ "$is_standby" = t ]; then
        require_streaming
        send_feedback_meanwhile
      fi
      echo "$HEADER postgresql"
      query "select '-- database ' || quote_ident(datname) $DATABASES and datname not in ('postgres', 'template1')"
      # A new pod lacks the directories of tablespaces. A restored subscription would name the replication slot of the original.
      pg_dumpall --no-password --no-tablespaces --no-subscriptions
      echo "select '$END_MARK';"
    }

    is_existing_role() { printf '%s\n' "$roles" | grep -qxF -e "$1"; }

    # Passes the dump on. Its first part is adapted to what the installation has created: roles keep their new passwords, the role of the
    # hooks stays as it is, and empty databases make way for those of the dump.
    adapt_dump() {
      while IFS='' read -r line; do
        case $line in
          '-- database '*) line="drop database if exists ${line#-- database } with (force);";;
          'CREATE ROLE '*)
            role=${line#CREATE ROLE }
            if is_existing_role "${role%;}"; then continue; fi;;
          "ALTER ROLE $own_role WITH "*) continue;;
          'ALTER ROLE '*' WITH '*" PASSWORD '"*)
            role=${line#ALTER ROLE }
            if is_existing_role "${role% WITH *}"; then line="${line% PASSWORD \'*};"; fi;;
          '-- Databases') break;;
        esac
        printf '%s\n' "$line"
      done
      cat
    }

    load() {
      [ "$is_standby" = f ] || fail "$GUARDIAN_POD is a standby. Load the dump in the primary."
      used=$(for_each_table 'select %1$L from only %1$s limit 1')
      [ -z "$used" ] || refuse_data "table $(first_line "$used")"
      read_header postgresql
      roles=$(query 'select quote_ident(rolname) from pg_roles')
      own_role=$(query 'select quote_ident(current_user)')
      PGOPTIONS="$PGOPTIONS -c log_statement=none -c log_min_error_statement=panic -c log_min_duration_statement=-1"
      begin_load
      # The hooks need the database postgres, so only its empty tables make way.
      query "select format('drop table if exists %s cascade', oid::regclass) $TABLES \\gexec"
      last=$(adapt_dump | run_input | tail -n 1)
      [ "$last" = "$END_MARK" ] || fail_load "it is truncated, or PostgreSQL has rejected a statement"
      for_each_table 'analyze %1$s'
    }

    # The cast makes the server read each value, also those that are stored outside their row.
    verify() {
      counts=$(for_each_table 'select count(row(t.*)::text) from only %1$s t') || fail "The database is damaged: a table cannot be read."
      rows=$(echo "$counts" | awk '{ sum += $1 } END { printf "%.0f", sum }')
      report_content "$rows" "$rows rows in $(echo "$counts" | grep -c .) tables"
    }

    connect
    run_task
  drill.sh: |
    #!/bin/sh
    # The commands of `guardian drill`, which runs them only in its own copy of the database. The clients use the login of the hooks,
    # because a connection pooler knows no other. If the Service also leads to standbys, they connect again until they reach the primary.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD override what it finds.
    # find_setting NAME... sets `value` to the first of these variables that is set, or to the content of the file that NAME_FILE names.
    # It fails if there is none.
    find_setting() {
      for name; do
        eval "value=\${$name:-} value_file=\${${name}_FILE:-}"
        if [ -z "$value" ] && [ -r "$value_file" ]; then value=$(cat "$value_file"); fi
        if [ -n "$value" ]; then return 0; fi
      done
      return 1
    }

    # read_lock_file DIRECTORY has the client use the socket and the port of the server that runs in this data directory.
    read_lock_file() {
      [ -r "$1/postmaster.pid" ] || return 1
      { read -r _ && read -r directory && read -r _ && read -r port && read -r socket; } < "$1/postmaster.pid" || return 1
      data_directory=$directory
      export PGHOST="${socket:-127.0.0.1}" PGPORT="$port"
      unset PGHOSTADDR
    }

    # Finds the server of this container. Without PGDATA, it uses the fact that each process of PostgreSQL works in the data directory.
    find_server() {
      if [ -n "${PGDATA:-}" ] && read_lock_file "$PGDATA"; then return; fi
      for process in /proc/[0-9]*; do
        if read_lock_file "$process/cwd"; then return; fi
      done
      return 1
    }

    # Sets `user` and `password` to the superuser of Patroni or the image. Some images name it apart from the application's user.
    find_superuser() {
      user=postgres
      if find_setting PATRONI_SUPERUSER_PASSWORD PGPASSWORD_SUPERUSER; then
        user=${PATRONI_SUPERUSER_USERNAME:-${PGUSER_SUPERUSER:-postgres}} password=$value
      elif find_setting POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD; then
        password=$value
      else
        find_image_user
      fi
    }

    find_image_user() {
      find_setting POSTGRES_USER POSTGRESQL_USERNAME POSTGRES_USERNAME POSTGRESQL_USER || value=postgres
      user=$value
      find_setting POSTGRES_PASSWORD POSTGRESQL_PASSWORD || true
      password=$value
    }

    find_superuser
    # If only one of PGUSER and PGPASSWORD is set, it may be that of the application's user.
    if [ -n "${PGUSER:-}" ]; then
      [ "$PGUSER" = "$user" ] || find_image_user
    else
      [ "${PGPASSWORD:-$password}" = "$password" ] || find_image_user
    fi
    export PGUSER="${PGUSER:-$user}" PGPASSWORD="${PGPASSWORD:-$password}" PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # sql QUERY asks the server of this pod. If the socket admits only the Unix user of the server, it uses TCP.
    sql() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # sql_on HOST QUERY asks another server.
    sql_on() { timeout 5 psql -h "$1" -XAtqwc "$2"; }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    first_line() { printf '%s\n' "$1" | head -n 1; }

    through_service() {
      PGCONNECT_TIMEOUT=2 PGTARGETSESSIONATTRS=read-write psql -h "$GUARDIAN_HOST" -p "${PGPORT:-${POSTGRESQL_PORT_NUMBER:-5432}}" -XAtqw "$@"
    }

    # A number that is sent again is written again, so that its commit waits for synchronous standbys, too.
    insert() { echo "insert into guardian_drill values ($1) on conflict (n) do update set n = excluded.n"; }

    case $GUARDIAN_HOOK in
    drill.write)
      message=$(through_service -c "$(insert "$GUARDIAN_NUMBER")" 2>&1) && exit
      case $message in *guardian_drill*) through_service -c 'create table guardian_drill (n bigint primary key)' || true;; esac
      fail "$message";;
    drill.session)
      # The client ends at its first error, because its server may have become a standby.
      while read -r number; do printf '%s\n' "$(insert "$number");" "\\echo $number"; done | { through_service -v ON_ERROR_STOP=1 || true; echo; };;
    drill.list) sql 'select n from guardian_drill';;
    drill.fill)
      through_service -c "create table if not exists guardian_filler (content text);
        insert into guardian_filler select repeat('x', 500) from generate_series(1, 2000::bigint * $GUARDIAN_MEGABYTES)";;
    esac
