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
    identity: {script: identity.sh, on: "role:primary"}
    inspect: {script: inspect.sh, every: 30s, timeout: 20s}
    # It also runs in standbys, because their primary may belong to another StatefulSet.
    writes: {script: writes.sh, every: 10s, timeout: 8s}
    # The chart's own init containers may move or upgrade the data, so the check runs after them.
    inject: {initOrder: last}
    hooks:
      init: {script: check-data.sh, timeout: 10m, onFailure: block}
      # A crash recovery, or a copy of all data by the chart, can take hours.
      rejoin: {script: caught-up.sh, timeout: 12h, firstStart: true}
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: "role:primary", timeout: 24h}
      verify: {script: backup.sh, target: "role:primary", timeout: 12h}
      inventory: {script: compare.sh, target: "role:primary", timeout: 10m}
      preflight: {script: preflight.sh}
      store-password: {script: store-password.sh, target: "role:primary", timeout: 2m}
      reindex-collations: {script: reindex-collations.sh, target: "role:primary", timeout: 24h}
      reload-certificate: {script: certificate.sh, timeout: 1m, retries: 2}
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
    - name: tls_certificate_expiry_timestamp_seconds
      type: gauge
      help: End of validity of the certificate that clients see
      labels: [port]
      script: certificate.sh
      every: 30s
      timeout: 20s
    - name: tls_certificate_files_changed
      type: gauge
      help: "1 if the TLS files have changed since the server loaded them"
      script: certificate.sh
      every: 30s
      timeout: 20s
    rules:
    - name: renewed-certificate
      when: {metric: tls_certificate_files_changed, above: 0}
      do: [{run: reload-certificate}]
    drill:
      write: {script: drill.sh}
      session: {script: drill.sh}
      list: {script: drill.sh}
      fill: {script: drill.sh}
  check-data.sh: |
    #!/bin/sh
    # Keeps PostgreSQL from starting on the data of another major version, or empty beside its old data. It changes nothing.
    # What the checks before a server's start have in common. They only read, and stop the pod only on evidence: in any doubt, the server starts.
    # A script that includes this file defines is_database FOLDER.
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

    [ -z "${GUARDIAN_ALLOW_DATA_CHANGE:-}" ] || exit 0

    # stop REASON keeps the server from starting.
    stop() {
      echo "$1 Nothing was changed. Go back to the previous image and folder. To start anyway, annotate the StatefulSet with stateful-guardian.io/allow-data-change=TAG_OF_THE_IMAGE, and run kubectl rollout restart." >&2
      exit 1
    }

    is_empty() {
      for entry in "$1"/*; do
        case $entry in */lost+found) ;; *) [ ! -e "$entry" ] || return 1;; esac
      done
    }

    # Prints the mount points of the pod's writable volumes.
    volumes() {
      [ -r /proc/self/mountinfo ] || return 0
      while read -r _ _ _ source point options _; do
        case $options:$source in ro* | *kubernetes.io~empty-dir*) continue;; esac
        case ${point#?}/ in "$point" | proc/* | sys/* | dev/* | guardian/*) ;; *) echo "$point";; esac
      done < /proc/self/mountinfo
    }

    # find_other_database FOLDER sets `other` to a database on the volume of a folder. If the manifests name a folder that is on no volume,
    # it searches all volumes.
    find_other_database() {
      find_mount "$1"
      if ! is_container_storage; then roots=$mount_point; elif [ -n "${GUARDIAN_FOLDER:-}" ]; then roots=$(volumes); else return 1; fi
      for root in $roots; do
        for other in "$root" "$root"/* "$root"/*/* "$root"/*/*/*; do
          if is_database "$other"; then return 0; fi
        done
      done
      return 1
    }

    # would_start_beside_old_data FOLDER succeeds if the server would create a database there, although the volume has one in `other`.
    # A folder that the manifests do not name is a guess, which counts only if it is empty.
    would_start_beside_old_data() {
      ! is_database "$1" && { [ -n "${GUARDIAN_FOLDER:-}" ] || is_empty "$1"; } && find_other_database "$1"
    }

    stop_for_old_data() { stop "$1 would start empty in $2, although there is a database in $other."; }

    # refuse_half_swapped FOLDER keeps a server from starting while a restore or a migration has moved only some files of its volume.
    refuse_half_swapped() {
      find_mount "$1"
      [ -e "$mount_point/.guardian-exchange/half-swapped" ] || return 0
      echo "A restore or a migration has moved only some of the files in $mount_point. Nothing was changed. Run guardian exchange continue." >&2
      exit 1
    }

    is_database() { [ -s "$1/PG_VERSION" ] && [ -e "$1/global/pg_control" ]; }

    # Some images have several versions, and choose or upgrade by themselves.
    has_programs_of() {
      for programs in "/usr/lib/postgresql/$1" "/usr/pgsql-$1" "/usr/local-pg$1" "/usr/libexec/postgresql$1"; do
        [ ! -d "$programs" ] || return 0
      done
      [ -n "${POSTGRESQL_UPGRADE:-}" ]
    }

    # Bitnami's image keeps postgresql.conf outside of the data, and the official one looks for it there, unless an argument names a mounted file.
    lacks_configuration() {
      [ ! -e "$1/postgresql.conf" ] && [ ! -d /opt/bitnami ] && grep -qs /opt/bitnami/ "$1/postmaster.opts" && command -v docker-entrypoint.sh > /dev/null &&
        [ -r /proc/self/mountinfo ] || return 1
      while read -r _ _ _ _ point _; do
        for file in "$point" "$point"/*.conf; do
          case $file in */resolv.conf) ;; *.conf) [ ! -f "$file" ] || return 1;; esac
        done
      done < /proc/self/mountinfo
    }

    folder=${GUARDIAN_FOLDER:-${PGDATA:-}}
    [ -n "$folder" ] || exit 0
    refuse_half_swapped "$folder"
    server=$(postgres --version 2> /dev/null | sed -n 's/^postgres (PostgreSQL) \([0-9][0-9]\).*/\1/p')

    if is_database "$folder"; then
      stored=$(cat "$folder/PG_VERSION") || exit 0
      if [ -n "$server" ] && [ "$stored" != "$server" ] && ! has_programs_of "$stored"; then
        stop "PostgreSQL $server cannot open the data of PostgreSQL $stored in $folder."
      elif lacks_configuration "$folder"; then
        stop "The data in $folder comes from Bitnami's image, and lacks postgresql.conf and pg_hba.conf, which this image needs. Copy both files there, or mount them and name them in the arguments config_file and hba_file."
      fi
    # Patroni moves a broken copy aside before it makes a new one, and never creates a second database for its cluster.
    elif ! command -v patroni > /dev/null && would_start_beside_old_data "$folder"; then
      # A start script may choose another folder than that of the image, and has then passed it to the server.
      if [ -z "${GUARDIAN_FOLDER:-}" ] && [ "$(cat "$other/PG_VERSION")" = "$server" ] && grep -qs '"-D"' "$other/postmaster.opts"; then exit 0; fi
      stop_for_old_data PostgreSQL "$folder"
    fi
    exit 0
  role.sh: |
    #!/bin/sh
    # Prints `replica`, or `primary` with the timeline.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD are tried first.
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
    likely_user=${PGUSER:-$user} likely_password=${PGPASSWORD:-$password}
    export PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # use_login KIND sets PGUSER and PGPASSWORD. A chart may set variables that its image ignores, so the likely login can be the wrong one.
    use_login() {
      case $1 in
        superuser) find_superuser;;
        image) find_image_user;;
        postgres) find_image_user; user=postgres;;
        *) user=$likely_user password=$likely_password;;
      esac
      export PGUSER="$user" PGPASSWORD="$password"
    }

    # The kind of login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    if [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE; then use_login "$login"; else use_login likely; fi

    # choose_login COMMAND... runs a query with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely superuser image postgres; do
        use_login $login
        case $tried in *"|$PGUSER|$PGPASSWORD|"*) continue;; esac
        tried="$tried|$PGUSER|$PGPASSWORD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_refusal "$login_error" || break
      done
      use_login likely
      return 1
    }

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    # It has the time at which the server refused all logins of the hooks, until it accepts one again.
    REFUSAL_FILE=/guardian/login-refused

    # sql QUERY asks the server of this pod.
    sql() {
      if ! { sql_error=$(ask_server "$1" 2>&1 >&3); } 3>&1; then
        is_refusal "$sql_error" || { echo "$sql_error" >&2; return 1; }
        choose_login ask_server || { { date +%s > $REFUSAL_FILE; } 2> /dev/null || true; echo "$sql_error" >&2; return 1; }
        ask_server "$1" || return 1
      fi
      [ ! -e $REFUSAL_FILE ] || rm -f $REFUSAL_FILE
    }

    # If the socket admits only the Unix user of the server, it uses TCP.
    ask_server() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    timeline=$(sql "$TIMELINE")
    if [ "$timeline" = 0 ]; then echo replica; else echo "primary $timeline"; fi
  writes.sh: |
    #!/bin/sh
    # Succeeds if the primary can begin a transaction that writes, and has the synchronous standbys that its commits wait for. That
    # transaction changes no data. A standby asks the server from which it streams.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD are tried first.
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
    likely_user=${PGUSER:-$user} likely_password=${PGPASSWORD:-$password}
    export PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # use_login KIND sets PGUSER and PGPASSWORD. A chart may set variables that its image ignores, so the likely login can be the wrong one.
    use_login() {
      case $1 in
        superuser) find_superuser;;
        image) find_image_user;;
        postgres) find_image_user; user=postgres;;
        *) user=$likely_user password=$likely_password;;
      esac
      export PGUSER="$user" PGPASSWORD="$password"
    }

    # The kind of login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    if [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE; then use_login "$login"; else use_login likely; fi

    # choose_login COMMAND... runs a query with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely superuser image postgres; do
        use_login $login
        case $tried in *"|$PGUSER|$PGPASSWORD|"*) continue;; esac
        tried="$tried|$PGUSER|$PGPASSWORD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_refusal "$login_error" || break
      done
      use_login likely
      return 1
    }

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # It has the time at which the server refused all logins of the hooks, until it accepts one again.
    REFUSAL_FILE=/guardian/login-refused

    # sql QUERY asks the server of this pod.
    sql() {
      if ! { sql_error=$(ask_server "$1" 2>&1 >&3); } 3>&1; then
        is_refusal "$sql_error" || { echo "$sql_error" >&2; return 1; }
        choose_login ask_server || { { date +%s > $REFUSAL_FILE; } 2> /dev/null || true; echo "$sql_error" >&2; return 1; }
        ask_server "$1" || return 1
      fi
      [ ! -e $REFUSAL_FILE ] || rm -f $REFUSAL_FILE
    }

    # If the socket admits only the Unix user of the server, it uses TCP.
    ask_server() {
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
  identity.sh: |
    #!/bin/sh
    # Prints the system identifier, which initdb chooses, and which every standby and physical backup keeps. It needs no login.
    set -eu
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

    find_server || exit 0
    od -An -N8 -td8 "$data_directory/global/pg_control" | tr -d ' '
  caught-up.sh: |
    #!/bin/sh
    # Ends when this pod is the current primary, or a standby that streams and has replayed what its primary had. It changes nothing.
    # If a standby makes no progress for two minutes, it fails, so that the history has the reason, and the guardian runs it again.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD are tried first.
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
    likely_user=${PGUSER:-$user} likely_password=${PGPASSWORD:-$password}
    export PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # use_login KIND sets PGUSER and PGPASSWORD. A chart may set variables that its image ignores, so the likely login can be the wrong one.
    use_login() {
      case $1 in
        superuser) find_superuser;;
        image) find_image_user;;
        postgres) find_image_user; user=postgres;;
        *) user=$likely_user password=$likely_password;;
      esac
      export PGUSER="$user" PGPASSWORD="$password"
    }

    # The kind of login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    if [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE; then use_login "$login"; else use_login likely; fi

    # choose_login COMMAND... runs a query with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely superuser image postgres; do
        use_login $login
        case $tried in *"|$PGUSER|$PGPASSWORD|"*) continue;; esac
        tried="$tried|$PGUSER|$PGPASSWORD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_refusal "$login_error" || break
      done
      use_login likely
      return 1
    }

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # It has the time at which the server refused all logins of the hooks, until it accepts one again.
    REFUSAL_FILE=/guardian/login-refused

    # sql QUERY asks the server of this pod.
    sql() {
      if ! { sql_error=$(ask_server "$1" 2>&1 >&3); } 3>&1; then
        is_refusal "$sql_error" || { echo "$sql_error" >&2; return 1; }
        choose_login ask_server || { { date +%s > $REFUSAL_FILE; } 2> /dev/null || true; echo "$sql_error" >&2; return 1; }
        ask_server "$1" || return 1
      fi
      [ ! -e $REFUSAL_FILE ] || rm -f $REFUSAL_FILE
    }

    # If the socket admits only the Unix user of the server, it uses TCP.
    ask_server() {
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
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD are tried first.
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
    likely_user=${PGUSER:-$user} likely_password=${PGPASSWORD:-$password}
    export PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # use_login KIND sets PGUSER and PGPASSWORD. A chart may set variables that its image ignores, so the likely login can be the wrong one.
    use_login() {
      case $1 in
        superuser) find_superuser;;
        image) find_image_user;;
        postgres) find_image_user; user=postgres;;
        *) user=$likely_user password=$likely_password;;
      esac
      export PGUSER="$user" PGPASSWORD="$password"
    }

    # The kind of login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    if [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE; then use_login "$login"; else use_login likely; fi

    # choose_login COMMAND... runs a query with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely superuser image postgres; do
        use_login $login
        case $tried in *"|$PGUSER|$PGPASSWORD|"*) continue;; esac
        tried="$tried|$PGUSER|$PGPASSWORD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_refusal "$login_error" || break
      done
      use_login likely
      return 1
    }

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    # It has the time at which the server refused all logins of the hooks, until it accepts one again.
    REFUSAL_FILE=/guardian/login-refused

    # sql QUERY asks the server of this pod.
    sql() {
      if ! { sql_error=$(ask_server "$1" 2>&1 >&3); } 3>&1; then
        is_refusal "$sql_error" || { echo "$sql_error" >&2; return 1; }
        choose_login ask_server || { { date +%s > $REFUSAL_FILE; } 2> /dev/null || true; echo "$sql_error" >&2; return 1; }
        ask_server "$1" || return 1
      fi
      [ ! -e $REFUSAL_FILE ] || rm -f $REFUSAL_FILE
    }

    # If the socket admits only the Unix user of the server, it uses TCP.
    ask_server() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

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
    # Prints a finding for each password of the pod. It needs the function `sql`, and `can_query` says whether that works.
    # Prints what to do about a password that the database has stored, and that differs from the pod's.
    password_remedies() {
      printf '%s ' "If the Secret has the database's password, restart the pod, because its variable is outdated." \
        "If the Secret has changed by mistake, restore it, and restart the pod." "To give the database the new password, run"
      printf '%s' "\`guardian run -n ${GUARDIAN_NAMESPACE:-NAMESPACE} ${GUARDIAN_SET:-SET} store-password\`."
    }

    # Finds the accounts whose passwords this pod has, and logs in as a client does. It needs setting.sh.
    # Prints the address at which clients reach this pod, as the kubelet has written it down. In the host's network, it prints nothing.
    own_address() {
      awk -v pod="$GUARDIAN_POD" '$1 !~ /^(#|127[.]|::1$)/ { for (n = 2; n <= NF; n++) if ($n == pod) { print $1; exit } }' /etc/hosts 2> /dev/null || true
    }

    # client.sh replaces these variables, so it is included later.
    given_user=${PGUSER:-} given_password=${PGPASSWORD:-}

    # setting_or DEFAULT NAME... prints the first of these settings, or the default.
    setting_or() { _default=$1; shift; find_setting "$@" || value=$_default; printf %s "$value"; }

    # visit_account USER DATABASE VARIABLE... calls the visitor, if one of the variables has a password and the user has had no turn yet.
    visit_account() {
      account=$1 account_database=$2
      shift 2
      if [ -z "$account" ] || ! find_setting "$@"; then return 0; fi
      case $visited in *"|$account|"*) return 0;; esac
      visited="$visited|$account|" account_password=$value account_variable=$name
      if eval "[ -n \"\${$name:-}\" ]"; then account_source="the variable $name"; else account_source="the file $value_file"; fi
      "$visitor"
    }

    # each_account FUNCTION calls it with `account`, `account_database`, `account_password`, `account_variable` and `account_source`.
    each_account() {
      visitor=$1 visited=''
      _database=$(setting_or postgres POSTGRES_DB POSTGRES_DATABASE POSTGRESQL_DATABASE)
      visit_account "$(setting_or postgres PATRONI_SUPERUSER_USERNAME PGUSER_SUPERUSER)" postgres PATRONI_SUPERUSER_PASSWORD PGPASSWORD_SUPERUSER
      visit_account postgres postgres POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD
      visit_account "$(setting_or postgres POSTGRES_USER POSTGRESQL_USERNAME POSTGRES_USERNAME POSTGRESQL_USER)" "$_database" POSTGRES_PASSWORD POSTGRESQL_PASSWORD
      visit_account "$(setting_or '' CUSTOM_USER USERDB_USER)" "$(setting_or "$_database" CUSTOM_DB)" CUSTOM_PASSWORD USERDB_PASSWORD
      visit_account "$(setting_or '' POSTGRES_REPLICATION_USER POSTGRESQL_REPLICATION_USER REPLICATION_USER)" postgres \
        POSTGRES_REPLICATION_PASSWORD POSTGRESQL_REPLICATION_PASSWORD REPLICATION_PASSWORD
      visit_account "$(setting_or standby PATRONI_REPLICATION_USERNAME PGUSER_STANDBY)" postgres PATRONI_REPLICATION_PASSWORD PGPASSWORD_STANDBY
      visit_account "$(setting_or repmgr REPMGR_USERNAME)" "$(setting_or repmgr REPMGR_DATABASE)" REPMGR_PASSWORD
      case $visited in *"|$given_user|"*) return 0;; esac
      if [ -z "$given_user" ] || [ -z "$given_password" ]; then return 0; fi
      account=$given_user account_database=postgres account_password=$given_password account_variable=PGPASSWORD account_source='the variable PGPASSWORD'
      "$visitor"
    }

    # Prints the account's name as an SQL value.
    account_in_sql() { echo "convert_from(decode('$(printf %s "$account" | od -An -v -tx1 | tr -d ' \n')', 'hex'), 'UTF8')"; }

    # A chart may set variables that its image ignores. Only for these is a missing account a reason to worry.
    is_main_account() { case $account_variable in POSTGRES_PASSWORD | POSTGRESQL_PASSWORD | CUSTOM_PASSWORD | USERDB_PASSWORD) ;; *) return 1;; esac; }

    has_line_break() { [ "$(printf %s "$account_password" | wc -l)" -gt 0 ]; }

    connect_as_client() (
      unset PGHOSTADDR PGSERVICE PGOPTIONS
      LC_ALL=C PGUSER=$account PGPASSWORD=$1 PGDATABASE=$account_database PGPASSFILE=/guardian/no-such-file PGCONNECT_TIMEOUT=3 psql -h "$address" -XAtqwc '' 2>&1
    )

    # Prints `accepted`, `rejected`, `trusted`, `forbidden` or `unknown`. The server logs nothing about a client that has no password to give.
    try_account() {
      address=$(own_address)
      if [ -z "$address" ] || has_line_break; then echo unknown; return; fi
      if _answer=$(connect_as_client ''); then echo trusted; return; fi
      case $_answer in
      *"no password supplied"*) ;;
      *FATAL*"system is"* | *FATAL*"too many"*) echo unknown; return;;
      *FATAL*) echo forbidden; return;;
      *) echo unknown; return;;
      esac
      if _answer=$(connect_as_client "$account_password"); then echo accepted; return; fi
      case $_answer in
      *"password authentication failed"*) echo rejected;;
      *"authentication failed"* | *"not permitted to log in"* | *'database "'*) echo forbidden;;
      *) echo unknown;;
      esac
    }

    # Prints what decides a login in the server: `missing`, or a digest of the account's verifier and of when the rules were loaded.
    account_state() {
      $can_query || return 0
      _name=$(account_in_sql)
      case $(sql "select exists (select from pg_roles where rolname = $_name), has_table_privilege('pg_authid', 'select')" 2> /dev/null) in
      f*) echo missing;;
      *t) sql "select sha256(convert_to(concat(rolpassword, rolcanlogin, rolvaliduntil, pg_conf_load_time()), 'UTF8')) from pg_authid where rolname = $_name";;
      *f) echo hidden;;
      esac
    }

    # Sets `outcome`. A login that the server logs as failed is repeated only after a change, or after an hour. If the verifier is hidden from
    # the hooks, they cannot see such a change, and wait for ten minutes.
    find_outcome() {
      state=$(account_state 2> /dev/null) || state=''
      if [ "$state" = missing ] && ! is_main_account; then outcome=unused; return; fi
      note=/guardian/client-login-$account_variable now=$(date +%s)
      key=$(printf '%s\n' "$(head -n 3 "${data_directory-}/postmaster.pid" 2> /dev/null)" "$state" "$account" "$account_password" | sha256sum | cut -c 1-16)
      if { read -r noted_key noted_until outcome < "$note"; } 2> /dev/null && [ "$noted_key" = "$key" ] && [ "$now" -lt "$noted_until" ]; then return; fi
      outcome=$(try_account)
      case $state in "" | hidden) pause=600;; *) pause=3600;; esac
      case $GUARDIAN_HOOK/$outcome in inspect/rejected | inspect/forbidden) { echo "$key $((now + pause)) $outcome" > "$note"; } 2> /dev/null || true;; esac
    }

    # The server gives the same answer for an account that does not exist.
    likely_cause() {
      case $state in
      missing) echo "There is no such account. Go back to the previous user name, or create the account before you continue.";;
      "") echo "The Secret may have changed since the database was created. If the user name has changed, go back to the previous one.";;
      *) echo "The Secret may have changed since the database was created.";;
      esac
    }

    report_account() {
      find_outcome
      unchecked="warning: The password of $account in $account_source was not checked, because"
      case $outcome in
      accepted) echo "ok: Clients can log in as $account with the password in $account_source.";;
      rejected) echo "error: PostgreSQL rejects the password of $account in $account_source. $(likely_cause) $(password_remedies) [password-rejected]";;
      trusted) echo "$unchecked the server asks for no password at the pod's own address. [not-checked]";;
      forbidden) echo "$unchecked the server's rules do not admit that login from the pod's own address. [not-checked]";;
      unknown) echo "$unchecked it could not be tried at the pod's own address. [not-checked]";;
      esac
    }

    report_client_logins() { each_account report_account; }

    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD are tried first.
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
    likely_user=${PGUSER:-$user} likely_password=${PGPASSWORD:-$password}
    export PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # use_login KIND sets PGUSER and PGPASSWORD. A chart may set variables that its image ignores, so the likely login can be the wrong one.
    use_login() {
      case $1 in
        superuser) find_superuser;;
        image) find_image_user;;
        postgres) find_image_user; user=postgres;;
        *) user=$likely_user password=$likely_password;;
      esac
      export PGUSER="$user" PGPASSWORD="$password"
    }

    # The kind of login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    if [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE; then use_login "$login"; else use_login likely; fi

    # choose_login COMMAND... runs a query with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely superuser image postgres; do
        use_login $login
        case $tried in *"|$PGUSER|$PGPASSWORD|"*) continue;; esac
        tried="$tried|$PGUSER|$PGPASSWORD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_refusal "$login_error" || break
      done
      use_login likely
      return 1
    }

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    # It has the time at which the server refused all logins of the hooks, until it accepts one again.
    REFUSAL_FILE=/guardian/login-refused

    # sql QUERY asks the server of this pod.
    sql() {
      if ! { sql_error=$(ask_server "$1" 2>&1 >&3); } 3>&1; then
        is_refusal "$sql_error" || { echo "$sql_error" >&2; return 1; }
        choose_login ask_server || { { date +%s > $REFUSAL_FILE; } 2> /dev/null || true; echo "$sql_error" >&2; return 1; }
        ask_server "$1" || return 1
      fi
      [ ! -e $REFUSAL_FILE ] || rm -f $REFUSAL_FILE
    }

    # If the socket admits only the Unix user of the server, it uses TCP.
    ask_server() {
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

    # The output of `preflight`, and its check of the volumes.

    ok() { echo "ok: $*"; }
    warning() { echo "warning: $*"; }
    error() { echo "error: $*"; }

    # storage_of FOLDER prints `volume`, or the kind of temporary storage that holds the folder. The last mount above the folder counts.
    storage_of() {
      awk -v folder="$1/" '
        index(folder, ($5 == "/" ? "" : $5) "/") == 1 && length($5) >= longest { longest = length($5); source = $4; target = $5; line = $0 }
        END {
          if (target == "/") print "the file system of the container"
          else if (index(source, "kubernetes.io~empty-dir") || index(line, " - tmpfs ")) print "an emptyDir"
          else if (source ~ "containers/[0-9a-f]+/(userdata/)?volumes/") print "a volume that the image declares for " target
          else print "volume"
        }' /proc/self/mountinfo
    }

    # Prints a line of the preflight task about the volume of this folder.
    report_storage() {
      case $(storage_of "$1") in
      volume) echo "ok: The data in $1 is on a volume.";;
      *emptyDir) echo "error: The data in $1 is on an emptyDir, so replacing the pod loses it. Dump it, and then turn on persistence. [data-not-on-volume]";;
      *) echo "error: The data in $1 is on no volume of the pod, so a restart loses it. Dump it, and then mount a PVC there. [data-not-on-volume]";;
      esac
    }

    # Prints a line of the preflight task about the settings that decide whether commits survive a crash.
    report_durability() {
      unsafe=$(sql "select string_agg(name, ' and ') from pg_settings where name in ('fsync', 'synchronous_commit') and setting = 'off'") || return 0
      if [ -n "$unsafe" ]; then
        echo "warning: A crash can lose acknowledged commits. Turn on $unsafe. [loses-writes]"
      else
        echo "ok: PostgreSQL flushes each commit to disk."
      fi
    }

    # Finds the databases whose indexes were sorted by another version of the C library or of ICU. It needs client.sh.
    IS_CHANGED='collversion is distinct from pg_collation_actual_version(oid)'
    # PostgreSQL 13 and 14 record no version for a database, but initdb has recorded one for the collation of the same name.
    OLD_LOCALES="from pg_collation where collprovider = 'c' and collversion is not null and $IS_CHANGED"
    INDEXED_COLLATIONS="from pg_collation where collprovider <> 'd' and collversion is not null
      and case when oid in (select unnest(indcollation::oid[]) from pg_index) then $IS_CHANGED end"
    DATABASES="select datname from pg_database where datallowconn and datconnlimit <> -2 and datname !~ '[[:cntrl:]]'"

    # sql_in DATABASE QUERY
    sql_in() (export PGDATABASE="$1"; ask_server "$2")

    records_database_collations() { [ "$(sql 'show server_version_num')" -ge 150000 ]; }

    with_changed_default() {
      if records_database_collations; then
        sql "$DATABASES and datcollversion is distinct from pg_database_collation_actual_version(oid)"
      else
        sql "$DATABASES and lower(replace(datcollate, '-', '')) in (select lower(replace(collcollate, '-', '')) $OLD_LOCALES)"
      fi
    }

    # changed_databases LIMIT prints one name on each line. It looks for indexes with a collation of their own in this many databases.
    changed_databases() {
      _defaults=$(with_changed_default) && _all=$(sql "$DATABASES and has_database_privilege(oid, 'connect') order by oid limit $1") || return 1
      {
        printf '%s\n' "$_defaults"
        printf '%s\n' "$_all" | while IFS='' read -r _database; do
          sql_in "$_database" "select current_database() $INDEXED_COLLATIONS limit 1" < /dev/null 2> /dev/null || true
        done
      } | LC_ALL=C sort -u | sed '/^$/d'
    }

    # The libraries change only with a start of the server. So a good answer is kept until then, and a bad one for five minutes.
    report_collations() {
      note=/guardian/collations now=$(date +%s) run=$(sed -n 3p "${data_directory-}/postmaster.pid" 2> /dev/null) || true
      if ! { read -r noted_run noted_time changed < $note; } 2> /dev/null || [ "$noted_run" != "$run" ] || { [ -n "$changed" ] && [ $((now - noted_time)) -ge 300 ]; }; then
        changed=$(changed_databases 50 2> /dev/null) || return 0
        changed=$(printf '%s\n' "$changed" | awk 'NR == 1 { names = $0 } NR == 2 { names = names " and others" } END { print names }')
        [ "$GUARDIAN_HOOK" != inspect ] || { printf '%s\n' "$run $now $changed" > $note; } 2> /dev/null || true
      fi
      [ -z "$changed" ] || printf '%s %s\n' "warning: The collation version has changed in the database $changed, so indexes on text can miss rows and admit duplicates." \
        "Go back to the previous image, or run the task reindex-collations, which rebuilds the indexes and then refreshes the recorded version. [collation-changed]"
    }

    # Ends the script if the hooks cannot log in, because nothing else can be tested then.
    report_hook_login() {
      if ! $can_query; then
        echo "error: The hooks cannot log in as $PGUSER. If the server runs, the Secret may have changed since the database was created. If the container has no password, set PGUSER and PGPASSWORD. $(first_line "$message") [not-checked]"
        exit 0
      elif [ "$(sql "select pg_has_role('pg_read_all_stats', 'usage')")" = t ]; then
        echo "ok: The hooks can query the server as $PGUSER."
      else
        echo "warning: The hooks query the server as $PGUSER, who cannot see how far a standby is behind its primary. Grant pg_monitor to that user. [not-checked]"
      fi
    }

    report_standby() {
      if [ "$(sql 'select count(*) from pg_stat_wal_receiver')" = 1 ]; then
        echo "ok: This standby streams from a primary."
      else
        echo "error: This standby streams from no primary, so an update would wait for it. The log of its container has the reason. [not-replicating]"
      fi
    }

    report_primary() {
      for peer in ${GUARDIAN_PEERS:-}; do
        if [ "$(sql_on "$peer" 'select pg_is_in_recovery()' 2> /dev/null)" = f ]; then
          echo "error: Both this pod and ${peer%%.*} are primaries, so they have different data. Make one of them a standby, or run a single pod. [two-primaries]"
          return
        fi
      done
      echo "ok: This pod is the primary. Connected standbys: $(sql 'select count(*) from pg_stat_replication')."
    }

    if find_server; then report_storage "$data_directory"; else echo "warning: The data directory was not found. Set PGDATA in the container. [not-checked]"; fi
    choose_login ask_server || true
    if message=$(sql 'select 1' 2>&1); then can_query=true; else can_query=false; fi
    report_client_logins
    report_hook_login
    report_collations
    report_durability
    if [ "$(sql 'select pg_is_in_recovery()')" = t ]; then report_standby; else report_primary; fi
  inspect.sh: |
    #!/bin/sh
    # Prints what the webhook has to know of the running server, and what is wrong although the server answers.
    set -u
    # Prints a finding for each password of the pod. It needs the function `sql`, and `can_query` says whether that works.
    # Prints what to do about a password that the database has stored, and that differs from the pod's.
    password_remedies() {
      printf '%s ' "If the Secret has the database's password, restart the pod, because its variable is outdated." \
        "If the Secret has changed by mistake, restore it, and restart the pod." "To give the database the new password, run"
      printf '%s' "\`guardian run -n ${GUARDIAN_NAMESPACE:-NAMESPACE} ${GUARDIAN_SET:-SET} store-password\`."
    }

    # Finds the accounts whose passwords this pod has, and logs in as a client does. It needs setting.sh.
    # Prints the address at which clients reach this pod, as the kubelet has written it down. In the host's network, it prints nothing.
    own_address() {
      awk -v pod="$GUARDIAN_POD" '$1 !~ /^(#|127[.]|::1$)/ { for (n = 2; n <= NF; n++) if ($n == pod) { print $1; exit } }' /etc/hosts 2> /dev/null || true
    }

    # client.sh replaces these variables, so it is included later.
    given_user=${PGUSER:-} given_password=${PGPASSWORD:-}

    # setting_or DEFAULT NAME... prints the first of these settings, or the default.
    setting_or() { _default=$1; shift; find_setting "$@" || value=$_default; printf %s "$value"; }

    # visit_account USER DATABASE VARIABLE... calls the visitor, if one of the variables has a password and the user has had no turn yet.
    visit_account() {
      account=$1 account_database=$2
      shift 2
      if [ -z "$account" ] || ! find_setting "$@"; then return 0; fi
      case $visited in *"|$account|"*) return 0;; esac
      visited="$visited|$account|" account_password=$value account_variable=$name
      if eval "[ -n \"\${$name:-}\" ]"; then account_source="the variable $name"; else account_source="the file $value_file"; fi
      "$visitor"
    }

    # each_account FUNCTION calls it with `account`, `account_database`, `account_password`, `account_variable` and `account_source`.
    each_account() {
      visitor=$1 visited=''
      _database=$(setting_or postgres POSTGRES_DB POSTGRES_DATABASE POSTGRESQL_DATABASE)
      visit_account "$(setting_or postgres PATRONI_SUPERUSER_USERNAME PGUSER_SUPERUSER)" postgres PATRONI_SUPERUSER_PASSWORD PGPASSWORD_SUPERUSER
      visit_account postgres postgres POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD
      visit_account "$(setting_or postgres POSTGRES_USER POSTGRESQL_USERNAME POSTGRES_USERNAME POSTGRESQL_USER)" "$_database" POSTGRES_PASSWORD POSTGRESQL_PASSWORD
      visit_account "$(setting_or '' CUSTOM_USER USERDB_USER)" "$(setting_or "$_database" CUSTOM_DB)" CUSTOM_PASSWORD USERDB_PASSWORD
      visit_account "$(setting_or '' POSTGRES_REPLICATION_USER POSTGRESQL_REPLICATION_USER REPLICATION_USER)" postgres \
        POSTGRES_REPLICATION_PASSWORD POSTGRESQL_REPLICATION_PASSWORD REPLICATION_PASSWORD
      visit_account "$(setting_or standby PATRONI_REPLICATION_USERNAME PGUSER_STANDBY)" postgres PATRONI_REPLICATION_PASSWORD PGPASSWORD_STANDBY
      visit_account "$(setting_or repmgr REPMGR_USERNAME)" "$(setting_or repmgr REPMGR_DATABASE)" REPMGR_PASSWORD
      case $visited in *"|$given_user|"*) return 0;; esac
      if [ -z "$given_user" ] || [ -z "$given_password" ]; then return 0; fi
      account=$given_user account_database=postgres account_password=$given_password account_variable=PGPASSWORD account_source='the variable PGPASSWORD'
      "$visitor"
    }

    # Prints the account's name as an SQL value.
    account_in_sql() { echo "convert_from(decode('$(printf %s "$account" | od -An -v -tx1 | tr -d ' \n')', 'hex'), 'UTF8')"; }

    # A chart may set variables that its image ignores. Only for these is a missing account a reason to worry.
    is_main_account() { case $account_variable in POSTGRES_PASSWORD | POSTGRESQL_PASSWORD | CUSTOM_PASSWORD | USERDB_PASSWORD) ;; *) return 1;; esac; }

    has_line_break() { [ "$(printf %s "$account_password" | wc -l)" -gt 0 ]; }

    connect_as_client() (
      unset PGHOSTADDR PGSERVICE PGOPTIONS
      LC_ALL=C PGUSER=$account PGPASSWORD=$1 PGDATABASE=$account_database PGPASSFILE=/guardian/no-such-file PGCONNECT_TIMEOUT=3 psql -h "$address" -XAtqwc '' 2>&1
    )

    # Prints `accepted`, `rejected`, `trusted`, `forbidden` or `unknown`. The server logs nothing about a client that has no password to give.
    try_account() {
      address=$(own_address)
      if [ -z "$address" ] || has_line_break; then echo unknown; return; fi
      if _answer=$(connect_as_client ''); then echo trusted; return; fi
      case $_answer in
      *"no password supplied"*) ;;
      *FATAL*"system is"* | *FATAL*"too many"*) echo unknown; return;;
      *FATAL*) echo forbidden; return;;
      *) echo unknown; return;;
      esac
      if _answer=$(connect_as_client "$account_password"); then echo accepted; return; fi
      case $_answer in
      *"password authentication failed"*) echo rejected;;
      *"authentication failed"* | *"not permitted to log in"* | *'database "'*) echo forbidden;;
      *) echo unknown;;
      esac
    }

    # Prints what decides a login in the server: `missing`, or a digest of the account's verifier and of when the rules were loaded.
    account_state() {
      $can_query || return 0
      _name=$(account_in_sql)
      case $(sql "select exists (select from pg_roles where rolname = $_name), has_table_privilege('pg_authid', 'select')" 2> /dev/null) in
      f*) echo missing;;
      *t) sql "select sha256(convert_to(concat(rolpassword, rolcanlogin, rolvaliduntil, pg_conf_load_time()), 'UTF8')) from pg_authid where rolname = $_name";;
      *f) echo hidden;;
      esac
    }

    # Sets `outcome`. A login that the server logs as failed is repeated only after a change, or after an hour. If the verifier is hidden from
    # the hooks, they cannot see such a change, and wait for ten minutes.
    find_outcome() {
      state=$(account_state 2> /dev/null) || state=''
      if [ "$state" = missing ] && ! is_main_account; then outcome=unused; return; fi
      note=/guardian/client-login-$account_variable now=$(date +%s)
      key=$(printf '%s\n' "$(head -n 3 "${data_directory-}/postmaster.pid" 2> /dev/null)" "$state" "$account" "$account_password" | sha256sum | cut -c 1-16)
      if { read -r noted_key noted_until outcome < "$note"; } 2> /dev/null && [ "$noted_key" = "$key" ] && [ "$now" -lt "$noted_until" ]; then return; fi
      outcome=$(try_account)
      case $state in "" | hidden) pause=600;; *) pause=3600;; esac
      case $GUARDIAN_HOOK/$outcome in inspect/rejected | inspect/forbidden) { echo "$key $((now + pause)) $outcome" > "$note"; } 2> /dev/null || true;; esac
    }

    # The server gives the same answer for an account that does not exist.
    likely_cause() {
      case $state in
      missing) echo "There is no such account. Go back to the previous user name, or create the account before you continue.";;
      "") echo "The Secret may have changed since the database was created. If the user name has changed, go back to the previous one.";;
      *) echo "The Secret may have changed since the database was created.";;
      esac
    }

    report_account() {
      find_outcome
      unchecked="warning: The password of $account in $account_source was not checked, because"
      case $outcome in
      accepted) echo "ok: Clients can log in as $account with the password in $account_source.";;
      rejected) echo "error: PostgreSQL rejects the password of $account in $account_source. $(likely_cause) $(password_remedies) [password-rejected]";;
      trusted) echo "$unchecked the server asks for no password at the pod's own address. [not-checked]";;
      forbidden) echo "$unchecked the server's rules do not admit that login from the pod's own address. [not-checked]";;
      unknown) echo "$unchecked it could not be tried at the pod's own address. [not-checked]";;
      esac
    }

    report_client_logins() { each_account report_account; }

    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD are tried first.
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
    likely_user=${PGUSER:-$user} likely_password=${PGPASSWORD:-$password}
    export PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # use_login KIND sets PGUSER and PGPASSWORD. A chart may set variables that its image ignores, so the likely login can be the wrong one.
    use_login() {
      case $1 in
        superuser) find_superuser;;
        image) find_image_user;;
        postgres) find_image_user; user=postgres;;
        *) user=$likely_user password=$likely_password;;
      esac
      export PGUSER="$user" PGPASSWORD="$password"
    }

    # The kind of login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    if [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE; then use_login "$login"; else use_login likely; fi

    # choose_login COMMAND... runs a query with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely superuser image postgres; do
        use_login $login
        case $tried in *"|$PGUSER|$PGPASSWORD|"*) continue;; esac
        tried="$tried|$PGUSER|$PGPASSWORD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_refusal "$login_error" || break
      done
      use_login likely
      return 1
    }

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # It has the time at which the server refused all logins of the hooks, until it accepts one again.
    REFUSAL_FILE=/guardian/login-refused

    was_refused_recently() { { read -r refused_at < $REFUSAL_FILE; } 2> /dev/null && [ $(($(date +%s) - refused_at)) -lt 300 ]; }

    # sql QUERY asks the server of this pod.
    sql() {
      if ! { sql_error=$(ask_server "$1" 2>&1 >&3); } 3>&1; then
        is_refusal "$sql_error" || { echo "$sql_error" >&2; return 1; }
        choose_login ask_server || { { date +%s > $REFUSAL_FILE; } 2> /dev/null || true; echo "$sql_error" >&2; return 1; }
        ask_server "$1" || return 1
      fi
      [ ! -e $REFUSAL_FILE ] || rm -f $REFUSAL_FILE
    }

    # If the socket admits only the Unix user of the server, it uses TCP.
    ask_server() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    # Finds the databases whose indexes were sorted by another version of the C library or of ICU. It needs client.sh.
    IS_CHANGED='collversion is distinct from pg_collation_actual_version(oid)'
    # PostgreSQL 13 and 14 record no version for a database, but initdb has recorded one for the collation of the same name.
    OLD_LOCALES="from pg_collation where collprovider = 'c' and collversion is not null and $IS_CHANGED"
    INDEXED_COLLATIONS="from pg_collation where collprovider <> 'd' and collversion is not null
      and case when oid in (select unnest(indcollation::oid[]) from pg_index) then $IS_CHANGED end"
    DATABASES="select datname from pg_database where datallowconn and datconnlimit <> -2 and datname !~ '[[:cntrl:]]'"

    # sql_in DATABASE QUERY
    sql_in() (export PGDATABASE="$1"; ask_server "$2")

    records_database_collations() { [ "$(sql 'show server_version_num')" -ge 150000 ]; }

    with_changed_default() {
      if records_database_collations; then
        sql "$DATABASES and datcollversion is distinct from pg_database_collation_actual_version(oid)"
      else
        sql "$DATABASES and lower(replace(datcollate, '-', '')) in (select lower(replace(collcollate, '-', '')) $OLD_LOCALES)"
      fi
    }

    # changed_databases LIMIT prints one name on each line. It looks for indexes with a collation of their own in this many databases.
    changed_databases() {
      _defaults=$(with_changed_default) && _all=$(sql "$DATABASES and has_database_privilege(oid, 'connect') order by oid limit $1") || return 1
      {
        printf '%s\n' "$_defaults"
        printf '%s\n' "$_all" | while IFS='' read -r _database; do
          sql_in "$_database" "select current_database() $INDEXED_COLLATIONS limit 1" < /dev/null 2> /dev/null || true
        done
      } | LC_ALL=C sort -u | sed '/^$/d'
    }

    # The libraries change only with a start of the server. So a good answer is kept until then, and a bad one for five minutes.
    report_collations() {
      note=/guardian/collations now=$(date +%s) run=$(sed -n 3p "${data_directory-}/postmaster.pid" 2> /dev/null) || true
      if ! { read -r noted_run noted_time changed < $note; } 2> /dev/null || [ "$noted_run" != "$run" ] || { [ -n "$changed" ] && [ $((now - noted_time)) -ge 300 ]; }; then
        changed=$(changed_databases 50 2> /dev/null) || return 0
        changed=$(printf '%s\n' "$changed" | awk 'NR == 1 { names = $0 } NR == 2 { names = names " and others" } END { print names }')
        [ "$GUARDIAN_HOOK" != inspect ] || { printf '%s\n' "$run $now $changed" > $note; } 2> /dev/null || true
      fi
      [ -z "$changed" ] || printf '%s %s\n' "warning: The collation version has changed in the database $changed, so indexes on text can miss rows and admit duplicates." \
        "Go back to the previous image, or run the task reindex-collations, which rebuilds the indexes and then refreshes the recorded version. [collation-changed]"
    }

    find_server || exit 0
    can_query=false
    if ! was_refused_recently; then
      if about=$(sql 'select version()' 2>&1); then can_query=true; elif ! is_refusal "$about"; then fail "$about"; fi
    fi

    if $can_query; then
      echo "$about" | awk '{ match($2, /^[0-9.]+/); print "version: PostgreSQL", substr($2, 1, RLENGTH) } /-linux-musl/ { print "libc: musl" } /-linux-gnu/ { print "libc: glibc" }'
    else
      echo "version: PostgreSQL $(cat "$data_directory/PG_VERSION")"
    fi
    echo "folder: $data_directory"
    report_client_logins | sed -n '/^ok:/!p'
    if $can_query; then report_collations; fi
  store-password.sh: |
    #!/bin/sh
    # Makes the server accept the passwords that this pod has. psql sends only their hashes, and the session logs no statement.
    set -eu
    # Finds the accounts whose passwords this pod has, and logs in as a client does. It needs setting.sh.
    # Prints the address at which clients reach this pod, as the kubelet has written it down. In the host's network, it prints nothing.
    own_address() {
      awk -v pod="$GUARDIAN_POD" '$1 !~ /^(#|127[.]|::1$)/ { for (n = 2; n <= NF; n++) if ($n == pod) { print $1; exit } }' /etc/hosts 2> /dev/null || true
    }

    # client.sh replaces these variables, so it is included later.
    given_user=${PGUSER:-} given_password=${PGPASSWORD:-}

    # setting_or DEFAULT NAME... prints the first of these settings, or the default.
    setting_or() { _default=$1; shift; find_setting "$@" || value=$_default; printf %s "$value"; }

    # visit_account USER DATABASE VARIABLE... calls the visitor, if one of the variables has a password and the user has had no turn yet.
    visit_account() {
      account=$1 account_database=$2
      shift 2
      if [ -z "$account" ] || ! find_setting "$@"; then return 0; fi
      case $visited in *"|$account|"*) return 0;; esac
      visited="$visited|$account|" account_password=$value account_variable=$name
      if eval "[ -n \"\${$name:-}\" ]"; then account_source="the variable $name"; else account_source="the file $value_file"; fi
      "$visitor"
    }

    # each_account FUNCTION calls it with `account`, `account_database`, `account_password`, `account_variable` and `account_source`.
    each_account() {
      visitor=$1 visited=''
      _database=$(setting_or postgres POSTGRES_DB POSTGRES_DATABASE POSTGRESQL_DATABASE)
      visit_account "$(setting_or postgres PATRONI_SUPERUSER_USERNAME PGUSER_SUPERUSER)" postgres PATRONI_SUPERUSER_PASSWORD PGPASSWORD_SUPERUSER
      visit_account postgres postgres POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD
      visit_account "$(setting_or postgres POSTGRES_USER POSTGRESQL_USERNAME POSTGRES_USERNAME POSTGRESQL_USER)" "$_database" POSTGRES_PASSWORD POSTGRESQL_PASSWORD
      visit_account "$(setting_or '' CUSTOM_USER USERDB_USER)" "$(setting_or "$_database" CUSTOM_DB)" CUSTOM_PASSWORD USERDB_PASSWORD
      visit_account "$(setting_or '' POSTGRES_REPLICATION_USER POSTGRESQL_REPLICATION_USER REPLICATION_USER)" postgres \
        POSTGRES_REPLICATION_PASSWORD POSTGRESQL_REPLICATION_PASSWORD REPLICATION_PASSWORD
      visit_account "$(setting_or standby PATRONI_REPLICATION_USERNAME PGUSER_STANDBY)" postgres PATRONI_REPLICATION_PASSWORD PGPASSWORD_STANDBY
      visit_account "$(setting_or repmgr REPMGR_USERNAME)" "$(setting_or repmgr REPMGR_DATABASE)" REPMGR_PASSWORD
      case $visited in *"|$given_user|"*) return 0;; esac
      if [ -z "$given_user" ] || [ -z "$given_password" ]; then return 0; fi
      account=$given_user account_database=postgres account_password=$given_password account_variable=PGPASSWORD account_source='the variable PGPASSWORD'
      "$visitor"
    }

    # Prints the account's name as an SQL value.
    account_in_sql() { echo "convert_from(decode('$(printf %s "$account" | od -An -v -tx1 | tr -d ' \n')', 'hex'), 'UTF8')"; }

    # A chart may set variables that its image ignores. Only for these is a missing account a reason to worry.
    is_main_account() { case $account_variable in POSTGRES_PASSWORD | POSTGRESQL_PASSWORD | CUSTOM_PASSWORD | USERDB_PASSWORD) ;; *) return 1;; esac; }

    has_line_break() { [ "$(printf %s "$account_password" | wc -l)" -gt 0 ]; }

    connect_as_client() (
      unset PGHOSTADDR PGSERVICE PGOPTIONS
      LC_ALL=C PGUSER=$account PGPASSWORD=$1 PGDATABASE=$account_database PGPASSFILE=/guardian/no-such-file PGCONNECT_TIMEOUT=3 psql -h "$address" -XAtqwc '' 2>&1
    )

    # Prints `accepted`, `rejected`, `trusted`, `forbidden` or `unknown`. The server logs nothing about a client that has no password to give.
    try_account() {
      address=$(own_address)
      if [ -z "$address" ] || has_line_break; then echo unknown; return; fi
      if _answer=$(connect_as_client ''); then echo trusted; return; fi
      case $_answer in
      *"no password supplied"*) ;;
      *FATAL*"system is"* | *FATAL*"too many"*) echo unknown; return;;
      *FATAL*) echo forbidden; return;;
      *) echo unknown; return;;
      esac
      if _answer=$(connect_as_client "$account_password"); then echo accepted; return; fi
      case $_answer in
      *"password authentication failed"*) echo rejected;;
      *"authentication failed"* | *"not permitted to log in"* | *'database "'*) echo forbidden;;
      *) echo unknown;;
      esac
    }

    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD are tried first.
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
    likely_user=${PGUSER:-$user} likely_password=${PGPASSWORD:-$password}
    export PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # use_login KIND sets PGUSER and PGPASSWORD. A chart may set variables that its image ignores, so the likely login can be the wrong one.
    use_login() {
      case $1 in
        superuser) find_superuser;;
        image) find_image_user;;
        postgres) find_image_user; user=postgres;;
        *) user=$likely_user password=$likely_password;;
      esac
      export PGUSER="$user" PGPASSWORD="$password"
    }

    # The kind of login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    if [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE; then use_login "$login"; else use_login likely; fi

    # Keeps the first login of the pod that the server accepts as that of a superuser.
    find_superuser_login() {
      for login in likely superuser image postgres; do
        use_login $login
        [ "$(ask_server 'show is_superuser' 2> /dev/null)" != on ] || return 0
      done
      return 1
    }

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # It has the time at which the server refused all logins of the hooks, until it accepts one again.
    REFUSAL_FILE=/guardian/login-refused

    # If the socket admits only the Unix user of the server, it uses TCP.
    ask_server() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    MARK='# Added by stateful-guardian for the task store-password.'

    # write_rules [RULE] puts the rule in front of pg_hba.conf, or removes it, and has the server read that file.
    write_rules() {
      cp -p "$rules" "$rules.guardian" && { [ $# = 0 ] || echo "$1 $MARK"; grep -avF "$MARK" "$rules"; } > "$rules.guardian" &&
        mv "$rules.guardian" "$rules" && kill -HUP "$(head -n 1 "$data_directory/postmaster.pid")"
    }

    close_socket() {
      rm -f "$rules.guardian"
      if grep -qsF "$MARK" "$rules"; then write_rules || fail "Remove the first line of $rules, which lets everyone in the pod log in, and run: pg_ctl reload"; fi
    }

    # Some images demand a password even on the Unix socket. That rule is lifted while this task runs. It never affects the network.
    open_socket() {
      case $PGHOST in [/]*) ;; *) return 1;; esac
      write_rules 'local postgres all trust' 2> /dev/null || return 1
      for _ in 1 2 3 4 5; do
        sleep 1
        if find_superuser_login; then return 0; fi
      done
      return 1
    }

    fail_if_user_is_missing() {
      use_login likely
      case $(ask_server 'select 1' 2>&1) in *"role \"$PGUSER\" does not exist"*) ;; *) return 1;; esac
      fail "There is no account $PGUSER, so nothing was stored. An image creates its account only with the database. Go back to the previous user name."
    }

    store_account() {
      [ "$(try_account)" != accepted ] || { echo "The server already accepts the password of $account."; return; }
      kind=$(ask_server "select case when rolpassword like 'md5%' then 'md5' else current_setting('password_encryption') end from pg_authid where rolname = $(account_in_sql)")
      if [ -z "$kind" ]; then
        if is_main_account; then problem="There is no account $account. Create it, or go back to the previous user name."; fi
      # The psql of PostgreSQL 13 reads 99 bytes.
      elif has_line_break || { [ "$(printf %s "$account_password" | wc -c)" -gt 99 ] && [ "$(cat "$data_directory/PG_VERSION")" -lt 14 ]; }; then
        problem="The password in $account_source has a line break, or is too long for psql. Choose another one."
      else
        _output=$(printf '%s\n' "$account_password" "$account_password" |
          PGOPTIONS="$PGOPTIONS -c password_encryption=$kind" psql -h "$host" -Xqw -v VERBOSITY=terse -v "account=$account" -c '\password :"account"' 2>&1) ||
          fail "The password of $account was not stored: $(printf '%s\n' "$_output" | tail -n 1)"
        echo "The password of $account is now the one in $account_source."
        [ "$(try_account)" != rejected ] || problem="The server still rejects the password of $account. Check its VALID UNTIL, and the method in pg_hba.conf."
      fi
    }

    find_server || fail "PostgreSQL does not run in this container."
    rules=$(sed -n 's/.*"\(--\)\{0,1\}hba[_-]file=\([^"]*\)".*/\2/p' "$data_directory/postmaster.opts")
    : "${rules:=$data_directory/pg_hba.conf}"
    trap close_socket EXIT
    trap 'exit 1' HUP INT TERM
    find_superuser_login || open_socket || fail_if_user_is_missing ||
      fail "No superuser can log in, and $rules cannot be changed for that. Nothing was stored. Put the line \`local all all trust\` at the top of the server's pg_hba.conf, run \`pg_ctl reload\` in the container, and run this task again. Then remove the line, and reload again."
    case $(psql -XAtqwc '' 2>&1) in *"Peer authentication failed"*) host=127.0.0.1;; *) host=$PGHOST;; esac
    [ "$(ask_server 'select pg_is_in_recovery()')" = f ] || fail "This pod is a standby. Run the task in the primary."

    # The standbys may be locked out, too, so the commit does not wait for them.
    export PGOPTIONS='-c synchronous_commit=local -c default_transaction_read_only=off -c log_statement=none -c log_min_error_statement=panic'
    PGOPTIONS="$PGOPTIONS -c log_min_duration_statement=-1 -c log_min_duration_sample=-1 -c log_transaction_sample_rate=0"
    PGOPTIONS="$PGOPTIONS -c pg_stat_statements.track_utility=off -c pgaudit.log=none -c lock_timeout=10s"
    problem=''
    each_account store_account
    rm -f /guardian/client-login-* "$REFUSAL_FILE"
    [ -z "$problem" ] || fail "$problem"
  reindex-collations.sh: |
    #!/bin/sh
    # Rebuilds the indexes of each database whose collation version has changed, and only then records the new version. Each table is locked
    # while its indexes are rebuilt.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD are tried first.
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
    likely_user=${PGUSER:-$user} likely_password=${PGPASSWORD:-$password}
    export PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # use_login KIND sets PGUSER and PGPASSWORD. A chart may set variables that its image ignores, so the likely login can be the wrong one.
    use_login() {
      case $1 in
        superuser) find_superuser;;
        image) find_image_user;;
        postgres) find_image_user; user=postgres;;
        *) user=$likely_user password=$likely_password;;
      esac
      export PGUSER="$user" PGPASSWORD="$password"
    }

    # The kind of login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    if [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE; then use_login "$login"; else use_login likely; fi

    # choose_login COMMAND... runs a query with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely superuser image postgres; do
        use_login $login
        case $tried in *"|$PGUSER|$PGPASSWORD|"*) continue;; esac
        tried="$tried|$PGUSER|$PGPASSWORD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_refusal "$login_error" || break
      done
      use_login likely
      return 1
    }

    # Keeps the first login of the pod that the server accepts as that of a superuser.
    find_superuser_login() {
      for login in likely superuser image postgres; do
        use_login $login
        [ "$(ask_server 'show is_superuser' 2> /dev/null)" != on ] || return 0
      done
      return 1
    }

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # It has the time at which the server refused all logins of the hooks, until it accepts one again.
    REFUSAL_FILE=/guardian/login-refused

    # sql QUERY asks the server of this pod.
    sql() {
      if ! { sql_error=$(ask_server "$1" 2>&1 >&3); } 3>&1; then
        is_refusal "$sql_error" || { echo "$sql_error" >&2; return 1; }
        choose_login ask_server || { { date +%s > $REFUSAL_FILE; } 2> /dev/null || true; echo "$sql_error" >&2; return 1; }
        ask_server "$1" || return 1
      fi
      [ ! -e $REFUSAL_FILE ] || rm -f $REFUSAL_FILE
    }

    # If the socket admits only the Unix user of the server, it uses TCP.
    ask_server() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    # Finds the databases whose indexes were sorted by another version of the C library or of ICU. It needs client.sh.
    IS_CHANGED='collversion is distinct from pg_collation_actual_version(oid)'
    # PostgreSQL 13 and 14 record no version for a database, but initdb has recorded one for the collation of the same name.
    OLD_LOCALES="from pg_collation where collprovider = 'c' and collversion is not null and $IS_CHANGED"
    INDEXED_COLLATIONS="from pg_collation where collprovider <> 'd' and collversion is not null
      and case when oid in (select unnest(indcollation::oid[]) from pg_index) then $IS_CHANGED end"
    DATABASES="select datname from pg_database where datallowconn and datconnlimit <> -2 and datname !~ '[[:cntrl:]]'"

    # sql_in DATABASE QUERY
    sql_in() (export PGDATABASE="$1"; ask_server "$2")

    records_database_collations() { [ "$(sql 'show server_version_num')" -ge 150000 ]; }

    with_changed_default() {
      if records_database_collations; then
        sql "$DATABASES and datcollversion is distinct from pg_database_collation_actual_version(oid)"
      else
        sql "$DATABASES and lower(replace(datcollate, '-', '')) in (select lower(replace(collcollate, '-', '')) $OLD_LOCALES)"
      fi
    }

    # changed_databases LIMIT prints one name on each line. It looks for indexes with a collation of their own in this many databases.
    changed_databases() {
      _defaults=$(with_changed_default) && _all=$(sql "$DATABASES and has_database_privilege(oid, 'connect') order by oid limit $1") || return 1
      {
        printf '%s\n' "$_defaults"
        printf '%s\n' "$_all" | while IFS='' read -r _database; do
          sql_in "$_database" "select current_database() $INDEXED_COLLATIONS limit 1" < /dev/null 2> /dev/null || true
        done
      } | LC_ALL=C sort -u | sed '/^$/d'
    }

    # run_result DATABASE QUERY runs the statements that the query returns.
    run_result() { _statements=$(sql_in "$1" "$2") && { [ -z "$_statements" ] || sql_in "$1" "$_statements" > /dev/null; }; }

    REFRESH="select format('alter collation %s.%I refresh version;', collnamespace::regnamespace, collname)"

    repair() {
      run_result "$1" "select format('reindex database %I', current_database())" ||
        fail "The indexes of $1 were not all rebuilt, so its recorded version stays. If a unique index has found duplicates, delete them, and run this task again."
      run_result "$1" "$REFRESH $INDEXED_COLLATIONS"
      if records_database_collations; then
        # ALTER DATABASE refuses a change from or to a library without versions, such as musl.
        sql_in "$1" 'update pg_database set datcollversion = pg_database_collation_actual_version(oid) where datname = current_database()'
      fi
      printf '%s\n' "The indexes of $1 are rebuilt."
    }

    export PGOPTIONS='-c statement_timeout=0 -c lock_timeout=0 -c default_transaction_read_only=off -c search_path=pg_catalog'
    find_superuser_login || fail "The hooks cannot log in as a superuser. Set PGUSER and PGPASSWORD in the container to those of one."
    changed=$(changed_databases all)
    [ -n "$changed" ] || { echo "No collation version has changed."; exit 0; }
    printf '%s\n' "$changed" | while IFS='' read -r database; do repair "$database" < /dev/null; done
    # These versions stand for all databases, so they come last.
    records_database_collations || sql "update pg_collation set collversion = pg_collation_actual_version(oid) where oid in (select oid $OLD_LOCALES)"
    rm -f /guardian/collations
  certificate.sh: |
    #!/bin/sh
    # Has PostgreSQL load a renewed certificate, and measures when the one that it serves expires.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD are tried first.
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
    likely_user=${PGUSER:-$user} likely_password=${PGPASSWORD:-$password}
    export PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # use_login KIND sets PGUSER and PGPASSWORD. A chart may set variables that its image ignores, so the likely login can be the wrong one.
    use_login() {
      case $1 in
        superuser) find_superuser;;
        image) find_image_user;;
        postgres) find_image_user; user=postgres;;
        *) user=$likely_user password=$likely_password;;
      esac
      export PGUSER="$user" PGPASSWORD="$password"
    }

    # The kind of login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    if [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE; then use_login "$login"; else use_login likely; fi

    # choose_login COMMAND... runs a query with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely superuser image postgres; do
        use_login $login
        case $tried in *"|$PGUSER|$PGPASSWORD|"*) continue;; esac
        tried="$tried|$PGUSER|$PGPASSWORD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_refusal "$login_error" || break
      done
      use_login likely
      return 1
    }

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # It has the time at which the server refused all logins of the hooks, until it accepts one again.
    REFUSAL_FILE=/guardian/login-refused

    was_refused_recently() { { read -r refused_at < $REFUSAL_FILE; } 2> /dev/null && [ $(($(date +%s) - refused_at)) -lt 300 ]; }

    # sql QUERY asks the server of this pod.
    sql() {
      if ! { sql_error=$(ask_server "$1" 2>&1 >&3); } 3>&1; then
        is_refusal "$sql_error" || { echo "$sql_error" >&2; return 1; }
        choose_login ask_server || { { date +%s > $REFUSAL_FILE; } 2> /dev/null || true; echo "$sql_error" >&2; return 1; }
        ask_server "$1" || return 1
      fi
      [ ! -e $REFUSAL_FILE ] || rm -f $REFUSAL_FILE
    }

    # If the socket admits only the Unix user of the server, it uses TCP.
    ask_server() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    first_line() { printf '%s\n' "$1" | head -n 1; }

    # Prints the address at which clients reach this pod, as the kubelet has written it down. In the host's network, it prints nothing.
    own_address() {
      awk -v pod="$GUARDIAN_POD" '$1 !~ /^(#|127[.]|::1$)/ { for (n = 2; n <= NF; n++) if ($n == pod) { print $1; exit } }' /etc/hosts 2> /dev/null || true
    }

    # Notices renewed TLS files, has the server load them, and finds out when the certificate that clients see expires.
    #
    # One script serves the task `reload-certificate` and the metrics `tls_certificate_expiry_timestamp_seconds`, with the label `port`, and
    # `tls_certificate_files_changed`. A rule runs the task when the latter is above 0, so the history has records only of renewals, and
    # none without TLS. The script ends with `run_certificate_hook`, and before that, it provides:
    #
    #   certificate_files   the certificate, its key and the authorities, one path on each line. It is empty without TLS
    #   server_start        when the server started, as Unix time
    #   server_run          a word that changes with each start of the server
    #   tls_port            the port, which is the label of the expiry
    #   load_certificate    a function that makes the server load the files. It fails with a message if the server keeps the old ones
    #   served_expiry       a function that prints the end of validity as Unix time, or nothing if it cannot be found out
    RELOAD_NOTE=/guardian/certificate-reload EXPIRY_NOTE=/guardian/certificate-expiry

    # describe_files FORMAT prints a line of stat for each file. The kubelet renews a Secret by changing a link, so links are followed.
    describe_files() {
      printf '%s\n' "$certificate_files" | while IFS='' read -r _file; do
        if [ -e "$_file" ]; then stat -L -c "$1" "$_file"; fi
      done
    }

    files_version() { describe_files %i.%s.%Y | tr '\n' /; }

    # Succeeds if the server has neither started with the present files nor been given them. For two minutes after an attempt, it fails, so
    # that the rule ends, and can be triggered again. Files that the server has refused are tried again after an hour.
    has_new_certificate_files() {
      if { read -r _time _run _version _result < $RELOAD_NOTE; } 2> /dev/null && [ "$_run" = "$server_run" ]; then
        _age=$(($(date +%s) - _time))
        [ $_age -ge 120 ] && { [ "$_version" != "$(files_version)" ] || { [ "$_result" != loaded ] && [ $_age -ge 3600 ]; }; }
      else
        describe_files %Z | awk -v start="$server_start" '$1 >= start { is_new = 1 } END { exit !is_new }'
      fi
    }

    note_reload() { { echo "$(date +%s) $server_run $_version $1" > $RELOAD_NOTE; } 2> /dev/null || true; }

    reload_certificate() {
      _version=$(files_version)
      note_reload tried
      (load_certificate) || exit 1
      note_reload loaded
      echo "The server has loaded its certificate again."
    }

    # A server logs a handshake that is not followed by a login. So the answer is kept for an hour, unless something has changed.
    print_certificate_expiry() {
      _state=$server_run/$(files_version)$({ tr ' ' / < $RELOAD_NOTE; } 2> /dev/null || true)/$(($(date +%s) / 3600))
      if ! { read -r _noted _expiry < $EXPIRY_NOTE; } 2> /dev/null || [ "$_noted" != "$_state" ]; then
        _expiry=$(served_expiry)
        [ -z "$_expiry" ] || { echo "$_state $_expiry" > $EXPIRY_NOTE; } 2> /dev/null || true
      fi
      [ -z "$_expiry" ] || echo "$tls_port $_expiry"
    }

    run_certificate_hook() {
      case $GUARDIAN_HOOK in
      *expiry*) [ -z "$certificate_files" ] || print_certificate_expiry;;
      metrics.*) if [ -n "$certificate_files" ] && has_new_certificate_files; then echo 1; else echo 0; fi;;
      *) if [ -n "$certificate_files" ]; then reload_certificate; else echo "The server uses no TLS, so there is nothing to reload."; fi;;
      esac
    }

    # Turns a line with a time in UTC into Unix time. It has the form `20270131235959`, or OpenSSL's `Jan 31 23:59:59 2027 GMT`.
    unix_time() {
      awk -F '[ :]+' '
        /^[0-9]+$/ { y = substr($0, 1, 4); m = substr($0, 5, 2) + 0; d = substr($0, 7, 2); s = substr($0, 9, 2) * 3600 + substr($0, 11, 2) * 60 + substr($0, 13, 2) }
        / GMT$/ { y = $6; m = (index("JanFebMarAprMayJunJulAugSepOctNovDec", $1) + 2) / 3; d = $2; s = $3 * 3600 + $4 * 60 + $5 }
        y {
          if (m < 3) { y--; m += 12 }
          printf "%.0f\n", (365 * y + int(y / 4) - int(y / 100) + int(y / 400) + int((153 * (m - 3) + 2) / 5) + d - 719469) * 86400 + s
        }'
    }

    # Fetches the certificate that a server shows its clients. Many images have no openssl, but bash or nc.

    # Prints a ClientHello of TLS 1.2, to which a server answers with its certificate unencrypted, and the alert that ends the connection.
    print_client_hello() {
      if [ "${1:-}" = postgres ]; then printf '\0\0\0\10\4\322\26\57'; sleep 1; fi
      printf '\26\3\1\0\147\1\0\0\143\3\3%032d\0' 0
      printf '\0\20\300\53\300\54\300\57\300\60\314\250\314\251\0\236\0\377\1\0\0\52'
      printf '\0\12\0\12\0\10\0\35\0\27\0\30\0\31\0\13\0\2\1\0'
      printf '\0\15\0\22\0\20\4\3\5\3\6\3\10\4\10\5\10\7\4\1\5\1'
      printf '\25\3\3\0\2\1\0'
    }

    as_hex() { od -An -v -tx1 | tr -d '\n'; }

    # Prints the bytes of the first certificate in PEM input.
    first_certificate() { awk '/^-----END CERT/ { exit } is_inside; /^-----BEGIN CERT/ { is_inside = 1 }' | tr -d '\r' | base64 -d | as_hex; }

    # served_certificate HOST PORT [postgres] prints bytes that contain the certificate, or nothing if it cannot be fetched.
    served_certificate() {
      if command -v openssl > /dev/null; then
        timeout 5 openssl s_client -connect "$1:$2" ${3:+-starttls "$3"} < /dev/null | first_certificate
      elif command -v bash > /dev/null; then
        print_client_hello "${3:-}" | timeout 5 bash -c 'exec 3<> "/dev/tcp/$0/$1" && cat >&3 && exec cat <&3' "$1" "$2" | as_hex
      else
        print_client_hello "${3:-}" | timeout 5 nc "$1" "$2" | as_hex
      fi 2> /dev/null
    }

    # Prints the end of validity of the first certificate among these bytes, for unix_time. It is the second of two adjacent times in DER.
    end_of_validity() {
      awk 'match($0, / 30 (1e|20|22) 1[78] 0[df]( 3[0-9])+ 5a 1[78] 0[df]( 3[0-9])+ 5a/) {
        time = substr($0, RSTART, RLENGTH - 3); sub(/^.* 0[df]/, "", time); gsub(/ 3/, "", time)
        print (length(time) == 14 ? "" : time ~ /^[0-4]/ ? 20 : 19) time
      }'
    }

    fetch_certificate() {
      _bytes=$(served_certificate 127.0.0.1 "$tls_port" postgres)
      if [ -z "$_bytes" ] && [ -n "$(own_address)" ]; then served_certificate "$(own_address)" "$tls_port" postgres; else echo "$_bytes"; fi
    }

    served_expiry() { fetch_certificate | end_of_validity | unix_time; }

    # If the files are invalid, PostgreSQL only logs that, and keeps the old ones. So the result is compared with the file.
    load_certificate() {
      kill -HUP "$(head -n 1 "$data_directory/postmaster.pid")" 2> /dev/null || sql 'select pg_reload_conf()' > /dev/null || return 1
      file=$(first_line "$certificate_files")
      wanted=$(first_certificate < "$file") || true
      for _ in 1 2 3 4 5; do
        sleep 1
        served=$(fetch_certificate)
        case $served in *"${wanted:-none}"*) return 0;; esac
        [ -n "$(echo "$served" | end_of_validity)" ] || { echo "Which certificate the server shows was not checked, because the image has no openssl."; return 0; }
      done
      fail "PostgreSQL keeps its old certificate, and would not start with the new files. Check that $file and its key belong together. The server's log has the reason."
    }

    find_server || fail "PostgreSQL does not run in this container."
    case $GUARDIAN_HOOK in metrics.*) ! was_refused_recently || fail "The hooks cannot log in.";; esac
    certificate_files=$(sql "select setting from pg_settings where name in ('ssl_cert_file', 'ssl_key_file', 'ssl_ca_file', 'ssl_crl_file')
      and setting <> '' and current_setting('ssl')::bool order by name <> 'ssl_cert_file', name")
    certificate_files=$(printf '%s\n' "$certificate_files" | folder=$data_directory awk 'NF { print (/^\// ? "" : ENVIRON["folder"] "/") $0 }')
    server_start=$(sed -n 3p "$data_directory/postmaster.pid") tls_port=$PGPORT
    server_run=$server_start
    run_certificate_hook
  backup.sh: |
    #!/bin/sh
    # The tasks dump, load, verify and inventory. A dump is an SQL script with all roles and databases, so psql can load it, too.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD are tried first.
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
    likely_user=${PGUSER:-$user} likely_password=${PGPASSWORD:-$password}
    export PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # use_login KIND sets PGUSER and PGPASSWORD. A chart may set variables that its image ignores, so the likely login can be the wrong one.
    use_login() {
      case $1 in
        superuser) find_superuser;;
        image) find_image_user;;
        postgres) find_image_user; user=postgres;;
        *) user=$likely_user password=$likely_password;;
      esac
      export PGUSER="$user" PGPASSWORD="$password"
    }

    # The kind of login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    if [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE; then use_login "$login"; else use_login likely; fi

    # choose_login COMMAND... runs a query with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely superuser image postgres; do
        use_login $login
        case $tried in *"|$PGUSER|$PGPASSWORD|"*) continue;; esac
        tried="$tried|$PGUSER|$PGPASSWORD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_refusal "$login_error" || break
      done
      use_login likely
      return 1
    }

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # It has the time at which the server refused all logins of the hooks, until it accepts one again.
    REFUSAL_FILE=/guardian/login-refused

    # If the socket admits only the Unix user of the server, it uses TCP.
    ask_server() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    first_line() { printf '%s\n' "$1" | head -n 1; }

    # The common parts of the tasks dump, load, verify and inventory. The script that includes this file has a function for each task, and `fail`.
    #
    # GUARDIAN_DATABASE names the one database that `load` restores. With GUARDIAN_REPLACE=true, `load` replaces existing data, and
    # `dump` saves that data first, even if an earlier load has left it incomplete.

    # The first line of a dump is HEADER with the kind of the database. The number is the version of the format.
    HEADER='-- stateful-guardian dump 1'
    END_MARK='stateful-guardian: end of dump'
    # This file exists from the first change that `load` makes until it has succeeded.
    INCOMPLETE=/guardian/load-is-incomplete

    # Ends a dump that has printed nothing yet. With this exit code, the guardian tries the next pod.
    decline() {
      echo "$GUARDIAN_POD makes no dump: $1." >&2
      exit 75
    }

    # warn SENTENCE names something that a dump does not carry, or that a load has left out. The guardian stores these lines with the backup.
    warn() { printf 'Warning: %s\n' "$1" >&2; }

    # read_header KIND reads the first line of the input, and leaves the words after KIND in `header_options`.
    read_header() {
      IFS='' read -r header || true
      case $header in
        "$HEADER $1" | "$HEADER $1 "*) header_options=${header#"$HEADER $1"};;
        *) fail "Standard input is not a dump of $1 that the task dump has written. Nothing was changed.";;
      esac
    }

    may_replace() { [ "${GUARDIAN_REPLACE:-}" = true ]; }

    # refuse_data WHAT ends a load into a database that is in use.
    refuse_data() { fail "The database already has data ($1). Nothing was changed."; }

    # refuse_unknown WHAT ends a load into a database of which a part cannot be inspected, and may therefore have data.
    refuse_unknown() { fail "It is unknown whether the database has data: $1. Nothing was changed."; }

    # Precedes the first change. A load that fails without this line has changed nothing.
    begin_load() {
      : > "$INCOMPLETE"
      echo 'The load has begun.' >&2
    }

    # fail_load REASON ends a load that has begun.
    fail_load() { fail "The dump was not loaded completely: $1."; }

    # report_content COUNT SUMMARY ends `verify`.
    report_content() {
      [ "$1" -gt 0 ] || fail "The database is empty: $2."
      echo "$2"
    }

    require_complete() { [ ! -e "$INCOMPLETE" ] || fail "The database is incomplete, because the task load has failed or is still running."; }

    run_task() {
      case ${GUARDIAN_HOOK#tasks.} in
        dump)
          may_replace || require_complete
          dump;;
        load)
          load
          rm "$INCOMPLETE";;
        verify)
          require_complete
          verify;;
        inventory) inventory;;
        *) fail "This script is for the tasks dump, load, verify and inventory, and not for $GUARDIAN_HOOK.";;
      esac
    }

    # The sessions of the backup tasks. The name of a database can have any characters, so these scripts pass it around as an ID: its bytes
    # in hexadecimal digits.
    export LC_ALL=C PGCLIENTENCODING=SQL_ASCII PGAPPNAME=stateful-guardian

    id_of() { printf %s "$1" | od -An -v -tx1 | tr -d ' \n'; }
    uri_of() { echo "postgresql:///$(echo "$1" | sed 's/../%&/g')"; }
    # Prints the name in the quotes of a psql command. With an E in front, that is an SQL string.
    quoted() { printf "'%s'" "$(echo "$1" | sed 's/../\\x&/g')"; }
    # Prints the name for a message.
    name_of() { query "select to_json(E$(quoted "$1")::text)"; }

    random_key() { od -An -N16 -tx1 /dev/urandom | tr -d ' \n'; }

    # is_among WORD LIST
    is_among() {
      for candidate in $2; do [ "$candidate" != "$1" ] || return 0; done
      return 1
    }

    POSTGRES=$(id_of postgres) TEMPLATE1=$(id_of template1)
    # `query` connects to this database.
    home=$POSTGRES

    # run_in ID runs standard input. A terse error quotes neither a row nor a statement.
    run_in() { psql -XAtqw -v ON_ERROR_STOP=1 -v VERBOSITY=terse -d "$(uri_of "$1")"; }
    query_in() { printf '%s\n' "$2" | run_in "$1"; }
    query() { query_in "$home" "$1"; }

    # Prints the first line of an error without its prefix, and without the text that a syntax error quotes, which may be a password.
    cause_of() { first_line "$1" | sed -E 's/^(psql|pg_dump|pg_dumpall):[^ ]* //; s/^(error|ERROR): +//; s/ at or near .*//; s/\.$//'; }

    last_line() { printf '%s\n' "$1" | tail -n 1; }

    override() { for setting; do PGOPTIONS="${PGOPTIONS:-} -c $setting"; done; }

    connect() {
      find_server || true
      unset PGOPTIONS PGSERVICE
      # The login of the other hooks may be that of the application.
      use_login likely
      answer=$(psql -XAtqwc '' 2>&1) || true
      if is_refusal "$answer" && choose_login ask_server; then answer=$(psql -XAtqwc '' 2>&1) || true; fi
      case $answer in *"Peer authentication failed"*) export PGHOST=127.0.0.1;; esac
      # A busy server may take longer to accept a connection than the hooks can wait.
      export PGCONNECT_TIMEOUT=30 PGOPTIONS=''
      version=$(query '\echo :SERVER_VERSION_NUM')
      # These options take precedence over the defaults of the server, its databases and its roles.
      override statement_timeout=0 lock_timeout=0 idle_in_transaction_session_timeout=0 default_transaction_read_only=off role=none \
        'default_transaction_isolation=read\ committed' search_path=pg_catalog standard_conforming_strings=on client_min_messages=error \
        quote_all_identifiers=off exit_on_error=off jit=off
      # The hidden server of a migration has no standby that could acknowledge a commit.
      [ "${GUARDIAN_HIDDEN:-}" != true ] || override synchronous_commit=local
      [ "$version" -lt 140000 ] || override idle_session_timeout=0
      [ "$version" -lt 170000 ] || override transaction_timeout=0
      answer=$(query "select current_setting('is_superuser'), pg_is_in_recovery()")
      is_standby=${answer#*|}
      [ "${answer%|*}" = on ] || fail "The user $PGUSER is not a superuser. Set PGUSER and PGPASSWORD in the container to those of one."
      # A trigger on login could write, or reject the session.
      [ "$version" -lt 170000 ] || override event_triggers=off
    }

    # The parts of queries that several tasks have to agree on.

    # `load` works in databases whose names begin with WORK. The one with exactly this name exists until a load has succeeded.
    WORK=stateful_guardian_load
    WORK_ID=$(id_of $WORK)
    # The full policy creates this role for the time of a switchover.
    SWITCHOVER_ROLE=stateful_guardian_switchover

    ID="encode(textsend(datname), 'hex')"
    # The limit -2 marks what an interrupted DROP DATABASE has left.
    DATABASES="from pg_database where datname <> 'template0' and datconnlimit <> -2 and not starts_with(datname, '$WORK')"

    # is_users CATALOG OID prints the condition that neither initdb nor an extension has created an object.
    is_users() { echo "$2 >= 16384 and not exists (select from pg_depend where classid = '$1'::regclass and objid = $2 and deptype = 'e')"; }

    # The tables and materialized views that can have rows of the user.
    TABLES="from pg_class c where relkind in ('r', 'm') and relispopulated and relpersistence <> 't' and $(is_users pg_class c.oid)"

    # The tables of extensions. `filter` is the WHERE clause for the rows that pg_dump writes, and `creators` has the transactions that
    # have created or updated the extension. The tables of repmgr describe the installation, and those of TimescaleDB other tables.
    EXTENSION_TABLES="from (
      select c.oid::regclass as name, extname, creators, (select min(age(x::xid)) from unnest(creators) x) as extension_age,
        coalesce(extcondition[array_position(extconfig, c.oid)], 'where false') as filter
      from pg_extension e
      cross join lateral (select array_agg(distinct d.xmin::text) || e.xmin::text from pg_depend d
        where refclassid = 'pg_extension'::regclass and refobjid = e.oid and deptype = 'e') history (creators)
      join pg_depend on refclassid = 'pg_extension'::regclass and refobjid = e.oid and deptype = 'e' and classid = 'pg_class'::regclass
      join pg_class c on c.oid = objid and relkind = 'r' and (relpersistence = 'p' or not pg_is_in_recovery())
      where extname not in ('repmgr', 'timescaledb')) extension_tables"

    # rows_beyond_dumps TEXT prints a query. That prints the SQL expression TEXT for each table of an extension with rows that are newer than
    # the extension, and that pg_dump leaves out.
    rows_beyond_dumps() {
      printf '%s\n' "select format('select %L from (select ctid from only %s where age(xmin) < %s except select ctid from only %2\$s %4\$s) t limit 1',
        $1, name, extension_age, filter) $EXTENSION_TABLES where filter <> '' \\gexec"
    }

    HAS_REPMGR="exists (select from pg_extension where extname = 'repmgr')"
    # Such a database belongs to the installation, whose repmgrd depends on it.
    IS_ONLY_FOR_REPMGR="($HAS_REPMGR and current_database() not in ('postgres', 'template1')
      and not exists (select from pg_class c where relkind in ('r', 'p', 'm', 'v', 'f', 'S') and relpersistence <> 't' and $(is_users pg_class c.oid))
      and not exists (select from pg_proc p where $(is_users pg_proc p.oid)) and not exists (select from pg_largeobject_metadata))"

    database_ids() { query "select $ID $DATABASES and ${1:-true} order by datname"; }
    database_exists() { [ "$(query "select count(*) from pg_database where $ID = '$1'")" = 1 ]; }

    require_open_databases() {
      closed=$(query "select string_agg(to_json(datname)::text, ', ') $DATABASES and not datallowconn")
      [ -z "$closed" ] || fail "The database $closed cannot be read, because it has ALLOW_CONNECTIONS false."
    }

    # Unlike the file INCOMPLETE, the database WORK reaches the standbys, and outlasts the pod.
    require_finished_load() {
      if database_exists "$WORK_ID"; then
        fail "The database is incomplete, because the task load has failed or is still running. The database $WORK exists until a load succeeds."
      fi
    }

    # Queries that print the SQL for a database itself. What pg_dump --create writes would tie the content to the name of the database.

    # The options of CREATE DATABASE, for a row d of pg_database. The columns for the locale differ between the versions.
    CREATE_OPTIONS="(select concat_ws(' ', format('encoding %L lc_collate %L lc_ctype %L', pg_encoding_to_char(encoding), datcollate, datctype),
        case columns ->> 'datlocprovider'
          when 'c' then 'locale_provider libc'
          when 'i' then format('locale_provider icu icu_locale %L', coalesce(columns ->> 'datlocale', columns ->> 'daticulocale'))
          when 'b' then format('locale_provider builtin builtin_locale %L', columns ->> 'datlocale') end,
        'icu_rules ' || quote_literal(translate(columns ->> 'daticurules', E'\\n\\r', '  ')))
      from to_jsonb(d) columns)"

    # settings_of OID CLAUSE prints a query for the settings of a database, or with 0 for those of ALTER ROLE ALL. The values of some
    # settings are lists of quoted names, and need a string for each name.
    settings_of() {
      printf '%s\n' "select format('ALTER ROLE %s$2 SET %I TO %s;', case setrole when 0 then 'ALL' else setrole::regrole::text end, name,
          case when name in ('search_path', 'temp_tablespaces', 'session_preload_libraries', 'local_preload_libraries') then
            coalesce((select string_agg(quote_literal(coalesce(replace(item[1], '\"\"', '\"'), item[2])), ', ')
              from regexp_matches(value, '\"((?:[^\"]|\"\")*)\"|([^\", ]+)', 'g') item), '''''')
          else quote_literal(value) end)
        from pg_db_role_setting, unnest(setconfig) entry, split_part(entry, '=', 1) name, substr(entry, length(name) + 2) value
        where setdatabase = $1 and (setdatabase <> 0 or setrole = 0) and name <> 'timescaledb.restoring';"
    }

    # Prints the statements that give the database in the psql variable `database` the owner, privileges and settings of the current one.
    PROPERTIES="select oid as oid from pg_database where datname = current_database() \\gset
      select format('ALTER DATABASE :\"database\" OWNER TO %s;
    ALTER DATABASE :\"database\" RESET ALL;
    ALTER DATABASE :\"database\" IS_TEMPLATE %s CONNECTION LIMIT %s;
    COMMENT ON DATABASE :\"database\" IS %L;', datdba::regrole, datistemplate::text, datconnlimit, shobj_description(oid, 'pg_database'))
        from pg_database where oid = :oid;
      select format('SECURITY LABEL FOR %I ON DATABASE :\"database\" IS %L;', provider, label)
        from pg_shseclabel where classoid = 'pg_database'::regclass and objoid = :oid;
      select format('REVOKE ALL ON DATABASE :\"database\" FROM PUBLIC, %s;', datdba::regrole) from pg_database where oid = :oid and datacl is not null;
      select format(case grantor when datdba then '%2\$s' else 'SET ROLE %s; %s RESET ROLE;' end, grantor::regrole,
          format('GRANT %s ON DATABASE :\"database\" TO %s%s;', privilege_type, case grantee when 0 then 'PUBLIC' else grantee::regrole::text end,
            case when is_grantable then ' WITH GRANT OPTION' end))
        from pg_database, aclexplode(datacl) with ordinality where oid = :oid order by grantor <> datdba, ordinality;
      $(settings_of :oid ' IN DATABASE :"database"')"

    # print_properties ID prints the SQL that makes the session's database like this one.
    print_properties() {
      printf '%s\n' 'SELECT pg_catalog.current_database() AS database \gset'
      query_in "$1" "$PROPERTIES"
    }

    # The task dump. The lines that only `load` reads are comments that begin with a random key, so no data can be taken for them:
    #
    #   HEADER postgresql KEY
    #   -- database NAME                    the databases that the load of earlier policy versions drops
    #   -- KEY version NUMBER               the server's version
    #   -- KEY database ID OPTIONS          each database, with the options of CREATE DATABASE
    #   -- KEY extension ID VERSION NAME    its extensions
    #   -- KEY role ID ROLE_ID              the roles that it needs
    #   the roles, from pg_dumpall
    #   -- KEY content
    #   -- KEY begin ID ... -- KEY end      each database, from pg_dump, and then its properties
    #   -- KEY complete, and the end mark

    # The roles that own or may use something in the current database, their members, and the groups of all these.
    NEEDED_ROLES="with recursive here as (select oid, datdba from pg_database where datname = current_database()),
      users (role) as (
        select refobjid from pg_shdepend, here
          where refclassid = 'pg_authid'::regclass and (dbid = here.oid or classid = 'pg_database'::regclass and objid = here.oid)
        union select setrole from pg_db_role_setting, here where setdatabase = here.oid
        union select member from pg_auth_members join users on roleid = role),
      needed (role) as (
        select role from users
        union select roleid from pg_auth_members join needed on member = role)
      select rolname from pg_roles where oid = 10 or oid in (select role from needed) or oid in (select member from pg_auth_members
        where roleid::regrole::text in ('pg_read_all_data', 'pg_write_all_data'))"

    # The policies, repmgr and Patroni set the excepted settings for replication.
    SERVER_OMISSIONS="select format('The dump lacks the tablespace %s. Its tables and indexes are restored into the default tablespace.', to_json(spcname))
        from pg_tablespace where oid >= 16384
      union all select format('The dump lacks the subscription %s of the database %s, because a copy would use the replication slot of the original.',
        to_json(subname), to_json(datname)) from pg_subscription join pg_database d on d.oid = subdbid
      union all select format('The dump lacks the logical replication slot %s of the database %s.', to_json(slot_name), to_json(database))
        from pg_replication_slots where slot_type = 'logical' and not temporary
      union all select format('The dump lacks the changes of the prepared transaction %s in the database %s.', to_json(gid), to_json(database))
        from pg_prepared_xacts where prepared < now() - interval '1 s'
      union all select format('The dump lacks the database %s, which an interrupted DROP DATABASE has made invalid.', to_json(datname))
        from pg_database where datconnlimit = -2
      union all select distinct format('The dump lacks the setting %s, which ALTER SYSTEM has set.', name) from pg_file_settings
        where sourcefile like '%/postgresql.auto.conf'
          and name not in ('primary_conninfo', 'primary_slot_name', 'recovery_target_timeline', 'hot_standby_feedback', 'wal_keep_size')"

    DATABASE_OMISSIONS="select to_json(current_database()) as database \\gset
      select format('The dump lacks the index %s in the database %s, because it is invalid.', to_json(indexrelid::regclass), :'database')
        from pg_index join pg_class c on c.oid = indexrelid where not indisvalid and relkind = 'i';
      select format('The dump lacks the function %s in the database %s, because it is in the schema pg_catalog.', to_json(oid::regprocedure), :'database')
        from pg_proc p where pronamespace = 'pg_catalog'::regnamespace and $(is_users pg_proc p.oid);
      select distinct format('The dump lacks %s in the database %s, because its table belongs to the extension %s.',
          translate(pg_describe_object(classid, objid, 0), E'\\n', ' '), :'database', extname)
        $EXTENSION_TABLES join pg_depend d on refclassid = 'pg_class'::regclass and refobjid = name and deptype = 'a' and age(d.xmin) < extension_age
        where classid in ('pg_class'::regclass, 'pg_trigger'::regclass, 'pg_constraint'::regclass);
      $(rows_beyond_dumps "format('The dump lacks the rows that were added or changed in the table %s in the database %s, because the extension %s excludes them from dumps.',
        to_json(name), :'database', extname)")"

    warn_each() { printf '%s\n' "$1" | while IFS='' read -r sentence; do [ -z "$sentence" ] || warn "$sentence"; done; }

    # fail_dump ID ERROR
    fail_dump() { fail "The database $(name_of "$1") cannot be dumped: $2"; }

    require_good_standby() {
      is_current=$(query "select pg_last_wal_replay_lsn() >= latest_end_lsn or now() - pg_last_xact_replay_timestamp() < '5 min'
        from pg_stat_wal_receiver where status = 'streaming'")
      [ "$is_current" = t ] || decline "it streams from no primary, or is more than 5 minutes behind"
      for id in $ids; do
        unlogged=$(query_in "$id" "select to_json(oid::regclass) from pg_class where relpersistence = 'u' and relkind in ('r', 'S') order by relkind desc limit 1")
        [ -z "$unlogged" ] || decline "it is a standby, and lacks the data of the unlogged relation $unlogged in the database $(name_of "$id")"
      done
    }

    reconfigure() { query "alter system $1" && query 'select pg_reload_conf()' > /dev/null; }

    # Without feedback, the primary removes row versions that the dump still needs, and the standby then cancels the dump.
    send_feedback_meanwhile() {
      [ "$(query 'show hot_standby_feedback')" = off ] || return 0
      trap 'reconfigure "reset hot_standby_feedback" 2> /dev/null || true' EXIT
      trap 'exit 143' HUP INT PIPE TERM
      reconfigure 'set hot_standby_feedback = on' 2> /dev/null || true
    }

    # Prints nothing for a database that the dump leaves to the new installation.
    describe_database() {
      query_in "$1" "select not $IS_ONLY_FOR_REPMGR as is_wanted \\gset
        \\if :is_wanted
        select '-- $key database $1 ' || $CREATE_OPTIONS from pg_database d where datname = current_database();
        select format('-- $key extension $1 %s %s', extversion, extname) from pg_extension;
        select '-- $key role $1 ' || encode(textsend(rolname), 'hex') from ($NEEDED_ROLES) roles;
        \\endif"
    }

    # Has a line with a statement of pg_dump, a tab, and its replacement. pg_dump loses the owner of an extension, who can be a superuser or,
    # for a trusted one, the database's owner. TimescaleDB can load its catalog only into the same version, and only in its restore mode.
    EXTENSION_AMENDMENTS="select statement || E';\\t' || concat(
        format('DO %L; ', format('BEGIN EXECUTE format(%L, current_database(), %L); END', 'ALTER DATABASE %I OWNER TO %I', rolname)),
        format('SELECT set_config(''role'', rolname, false) FROM pg_roles WHERE rolname = %L AND (rolsuper OR %L); ', rolname,
          exists (select from pg_available_extension_versions v where name = extname and version = extversion and trusted)),
        statement, case extname when 'timescaledb' then format(' VERSION %L', extversion) end, '; RESET ROLE;',
        case extname when 'timescaledb' then format(' SELECT %s.timescaledb_pre_restore();', extnamespace::regnamespace) end)
      from pg_extension e join pg_roles r on r.oid = extowner,
        format('CREATE EXTENSION IF NOT EXISTS %I WITH SCHEMA %s', extname, extnamespace::regnamespace) statement
      where e.oid >= 16384 and rolname <> session_user or extname = 'timescaledb'"

    # The extensions precede all data, which `cat` passes on.
    amend_extensions() {
      while IFS='' read -r line; do
        case $line in 'CREATE EXTENSION '*)
          line=$(printf '%s\n' "$amendments" | LINE=$line awk -F '\t' 'BEGIN { line = ENVIRON["LINE"] } $1 == line { line = $2 } END { print line }');;
        esac
        printf '%s\n' "$line"
        case $line in 'CREATE TABLE '* | 'COPY '* | 'BEGIN;') break;; esac
      done
      cat
    }

    # Prints the SQL that ends the restore mode, which also starts the background jobs.
    end_timescaledb_mode() {
      printf '%s\n' "SELECT format('SELECT %s.timescaledb_post_restore()', extnamespace::regnamespace) FROM pg_extension WHERE extname = 'timescaledb' \\gexec"
    }

    # A new pod lacks the directories of tablespaces. The tables of repmgr have the addresses of the original's pods.
    run_pg_dump() {
      target=$(uri_of "$1") encoding=$(listed "database $1" | cut -d "'" -f 2)
      if has_extension "$1" repmgr; then set -- --exclude-table-data='repmgr.(nodes|events|monitoring_history|voting_term)'; else set --; fi
      pg_dump --no-password --no-tablespaces --no-subscriptions --encoding="$encoding" --dbname="$target" "$@"
    }

    # dump_content ID passes the output of pg_dump on, and turns its messages into a failure or into warnings.
    dump_content() {
      amendments=$(query_in "$1" "$EXTENSION_AMENDMENTS")
      {
        messages=$({
          if [ -z "$amendments" ]; then
            run_pg_dump "$1" || echo "$key failed" >&2
          else
            { run_pg_dump "$1" || echo "$key failed" >&2; } | amend_extensions || echo "$key failed" >&2
          fi
        } 2>&1 >&3)
      } 3>&1
      case $messages in *"$key failed"*)
        messages=$(printf '%s\n' "$messages" | sed -n "/^$key/d; /[Cc]ommand was:/q; /[Qq]uery was:/q; /^pg_dump: error:/,\$p" | sed 's/^pg_dump: [a-z]*: //' | tr '\n' ' ')
        fail_dump "$1" "${messages:-pg_dump was ended, or could not write.}";;
      esac
      # The first two warnings concern only dumps without the schema, and an omission that has been named already.
      messages=$(printf '%s\n' "$messages" | sed -n '/circular foreign-key/d; /subscriptions not dumped/d; s/^pg_dump: warning: //p')
      [ -z "$messages" ] || warn "pg_dump reports for the database $(name_of "$1"): $(printf %s "$messages" | tr '\n' ';')."
    }

    # `load` sets the psql variable target_ID to a database that it has prepared. Without it, psql creates the database.
    dump_database() {
      printf '%s\n' '' "-- $key begin $1" '\encoding SQL_ASCII' "\\set database $(quoted "$1")" "\\echo $LOADING $1" \
        "\\if :{?target_$1}" "\\connect :target_$1" '\else'
      printf '%s\n' "SELECT format('CREATE DATABASE %I TEMPLATE template0 %s', :'database', \$options\$$(listed "database $1")\$options\$)" \
        "  WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = :'database') \\gexec"
      printf '%s\n' "\\connect -reuse-previous=on $(uri_of "$1")" '\endif' '\unset database' 'SET default_transaction_read_only = off;'
      dump_content "$1"
      if has_extension "$1" timescaledb; then printf '%s\n' "\\if :{?target_$1}" '\else' "$(end_timescaledb_mode)" '\endif'; fi
      print_properties "$1"
      echo "-- $key end"
    }

    dump() {
      may_replace || require_finished_load
      require_open_databases
      ids=$(database_ids)
      if [ "$is_standby" = t ]; then
        require_good_standby
        send_feedback_meanwhile
      fi
      key=$(random_key)
      omissions=$(query "$SERVER_OMISSIONS")
      warn_each "$omissions"
      contents=$(for id in $ids; do describe_database "$id" || exit; done)
      ids=$(listed database | cut -d ' ' -f 1)

      echo "$HEADER postgresql $key"
      query "select '-- database ' || translate(quote_ident(datname), E'\\n\\r', '  ') $DATABASES and datname not in ('postgres', 'template1')
        and $ID = any (regexp_split_to_array('$ids', '\\s'))"
      printf '%s\n' "-- $key version $version" "$contents"
      pg_dumpall --no-password --roles-only --database=postgres --encoding="$(query 'show server_encoding')"
      query "$(settings_of 0 '')"
      printf '%s\n' '-- Databases' "-- $key content"
      for id in $ids; do
        omissions=$(query_in "$id" "$DATABASE_OMISSIONS" 2>&1) || fail_dump "$id" "$(cause_of "$(last_line "$omissions")")."
        warn_each "$omissions"
        dump_database "$id"
      done
      printf '%s\n' "-- $key complete" "select '$END_MARK';"
    }

    # Reads a dump. One without a key is from an earlier policy version: it has the names of the databases, and then the output of pg_dumpall.

    # psql prints this word and the ID when it reaches a database.
    LOADING=loading

    # listed KIND prints the rest of these lines in the table of contents.
    listed() { printf '%s\n' "$contents" | sed -n "s/^-- $key $1 //p"; }
    has_extension() { listed "extension $1" | grep -q " $2\$"; }

    # Unlike other programs, `read` takes no more from a pipe than it needs.
    read_until() {
      while IFS='' read -r line; do
        [ "$line" != "$1" ] || return 0
        printf '%s\n' "$line"
      done
      return 1
    }

    # Reads all that precedes the first database into `contents`. Sets `key`, and `dumped` to the IDs of the databases.
    read_contents() {
      read_header postgresql
      key=${header_options# }
      case $key in *[!0-9a-f]*) fail "The dump has a format that this version of the policy does not know. Nothing was changed.";; esac
      if [ -n "$key" ]; then last="-- $key content"; else last='-- Databases'; fi
      contents=$(read_until "$last") || fail "The dump is truncated before its first database. Nothing was changed."
      if [ -n "$key" ]; then
        dumped=$(listed database | cut -d ' ' -f 1)
      else
        dumped=$(printf '%s\n' "$contents" | sed -n '/^-- database /!q; s///; s/^"\(.*\)"$/\1/; s/""/"/g; p' |
          while IFS='' read -r name; do id_of "$name" && echo; done)
        dumped="$TEMPLATE1 $POSTGRES $dumped"
      fi
    }

    # Passes on the databases in `wanted`, and the end mark.
    select_databases() {
      if [ -z "$key" ]; then
        select_from_pg_dumpall
      elif [ -n "$only" ]; then
        sed -n "/^-- $key begin $only\$/,/^-- $key end\$/p; /^-- $key complete\$/,\$p"
      else
        cat
      fi
    }

    # A row can look like the comment that begins a database, so this follows each COPY to its end.
    select_from_pg_dumpall() {
      WANTED=$wanted awk -v loading=$LOADING -v end="select '$END_MARK';" '
        BEGIN {
          for (code = 1; code < 256; code++) digits[sprintf("%c", code)] = sprintf("%02x", code)
          count = split(ENVIRON["WANTED"], ids)
          for (n = 1; n <= count; n++) wanted[ids[n]]
        }
        in_copy { if (passes) print; if ($0 == "\\.") in_copy = 0; next }
        /^COPY .* FROM stdin;$/ { in_copy = 1 }
        /^-- Database ".*" dump$/ {
          id = ""
          for (n = 14; n <= length($0) - 6; n++) id = id digits[substr($0, n, 1)]
          passes = id in wanted
          if (passes) print "\\echo " loading " " id
        }
        passes || $0 == end { print }'
    }

    # The checks that precede a load. They change nothing.

    FIND_DATA="set lock_timeout = '30s';
      select format('select %L from only %s limit 1', case relkind when 'm' then 'materialized view ' else 'table ' end || oid::regclass, oid::regclass) $TABLES \\gexec
      select 'large object ' || oid from pg_largeobject_metadata limit 1;
      select format('select %L from (select xmin from only %s %s) t where xmin::text <> all (%L) limit 1', 'table ' || name, name, filter, creators)
        $EXTENSION_TABLES \\gexec
      $(rows_beyond_dumps "'table ' || name")"

    # is_empty ID succeeds if the database has no data. Otherwise, it sets `data` to a place that has some, or `error` to why that is unknown.
    is_empty() {
      data='' error=''
      if found=$(query_in "$1" "$FIND_DATA" 2>&1); then data=$(first_line "$found"); else error=$(cause_of "$(last_line "${found:-psql has failed}")"); fi
      [ -z "$data$error" ]
    }

    # refuse_database ID reports what is_empty has found.
    refuse_database() {
      [ -z "$error" ] || refuse_unknown "the database $(name_of "$1") cannot be inspected ($error)"
      refuse_data "$data in the database $(name_of "$1")"
    }

    # require_replaceable ID refuses a database with something that would be lost, because no dump has it.
    require_replaceable() {
      obstacle=$(query "select 'the database ' || to_json(datname) || ' has ' || obstacle from pg_database, lateral (
          select 'ALLOW_CONNECTIONS false' where not datallowconn
          union all select 'the prepared transaction ' || to_json(gid) from pg_prepared_xacts where database = datname) o (obstacle)
        where $ID = '$1' limit 1")
      [ -z "$obstacle" ] || refuse_unknown "$obstacle"
      is_among "$1" "$leaving" || return 0
      obstacle=$(query_in "$1" "set lock_timeout = '30s';
        select 'the subscription ' || to_json(subname) from pg_subscription join pg_database d on d.oid = subdbid where datname = current_database();
        select 'the logical replication slot ' || to_json(slot_name) from pg_replication_slots where database = current_database();
        $(rows_beyond_dumps "format('rows in the table %s of the extension %s', name, extname)")" 2>&1) ||
        refuse_unknown "the database $(name_of "$1") cannot be inspected ($(cause_of "$(last_line "$obstacle")"))"
      [ -z "$obstacle" ] || refuse_data "the database $(name_of "$1") has $(first_line "$obstacle"), which no dump can save"
    }

    # Refuses a dump that this server is sure to reject halfway.
    require_suitable_server() {
      [ -n "$key" ] || return 0
      origin=$(($(listed version) / 10000))
      [ "$origin" -le $((version / 10000)) ] ||
        fail "The dump is from PostgreSQL $origin, and this server has the older version $((version / 10000)). Nothing was changed."
      available=$(query "select name from pg_available_extensions union all select name || ' ' || version from pg_available_extension_versions where name = 'timescaledb'")
      for id in $wanted; do
        lacking=$(listed "extension $id" | while read -r extension_version extension; do
          [ "$extension" != timescaledb ] || extension="$extension $extension_version"
          printf '%s\n' "$available" | grep -qxF -e "$extension" || echo "$extension"
        done)
        [ -z "$lacking" ] || fail "The database $(name_of "$id") needs the extension $(first_line "$lacking"), which this image lacks. Nothing was changed."
      done
    }

    # Restores the roles in one transaction. Roles that exist keep their passwords, and the role of the hooks also its attributes. A load of
    # one database only adds the missing roles that it needs.

    # Turns each statement of pg_dumpall into a row of the table `statements`. A semicolon within quotes ends no statement.
    print_statements() {
      printf '%s\n' "$contents" | awk -v apostrophe="'" '
        statement == "" && /^(--|\\|$)/ { next }
        statement == "" && /^SET client_encoding / { print; next }
        {
          statement = statement $0 "\n"
          for (rest = $0; match(rest, "[\"" apostrophe "]"); rest = substr(rest, RSTART + 1)) {
            mark = substr(rest, RSTART, 1)
            if (quote == "") quote = mark; else if (quote == mark) quote = ""
          }
        }
        quote == "" && /;$/ {
          gsub(apostrophe, apostrophe apostrophe, statement)
          print "insert into statements (statement) values (" apostrophe statement apostrophe ");"
          statement = ""
        }'
    }

    # `subject` is the role that a statement is about, and `grantee` the one that gets a membership or a privilege.
    APPLY_STATEMENTS='do $body$
    declare
      role_pattern constant text := $$("(?:[^"]|"")+"|[^ ;"]+)$$;
      is_partial constant boolean := (select o.is_partial from options o);
      ignored constant text := (select o.ignored from options o);
      existing constant text[] := array(select rolname::text from pg_roles);
      added text[] := array[]::text[];
      has_other_grantor boolean := false;
      command text;
      subject text;
      grantee text;
    begin
      for command in select statement from statements order by position loop
        subject := (parse_ident(substring(command from $$^(?:CREATE ROLE|ALTER ROLE|COMMENT ON ROLE|SECURITY LABEL FOR \S+ ON ROLE|GRANT) $$ || role_pattern || $$(?:;| WITH | SET | IS | TO )$$)))[1];
        grantee := (parse_ident(substring(command from $$^(?:GRANT|REVOKE) (?:"(?:[^"]|"")+"|[^"]+) (?:TO|FROM) $$ || role_pattern)))[1];
        continue when ignored in (subject, grantee);
        if command like $$CREATE ROLE %$$ then
          continue when subject = any (existing);
          continue when exists (select from needed) and subject not in (select name from needed);
          added := added || subject;
        elsif is_partial then
          if command ~ $$^(RE)?SET SESSION AUTHORIZATION$$ then has_other_grantor := command like $$SET%$$; end if;
          continue when has_other_grantor or not coalesce(subject = any (added) or grantee = any (added), false);
          continue when not array_remove(array[subject, grantee], null) <@ (existing || added);
        elsif command ~ ($$^ALTER ROLE $$ || role_pattern || $$ WITH $$) and subject = any (existing) then
          if (select replaces from options) then execute format($$alter role %I reset all$$, subject); end if;
          continue when subject in (session_user, pg_get_userbyid(10));
          if (select rolpassword is not null from pg_authid where rolname = subject) then
            command := regexp_replace(command, $$ PASSWORD \x27(?:[^\x27]|\x27\x27)*\x27$$, $$$$);
          end if;
        end if;
        if command ~ $$^GRANT .* GRANTED BY $$ then
          -- Since version 16, a grantor needs the ADMIN option, unless it is the superuser that initdb has created in this installation.
          begin
            execute command;
          exception when insufficient_privilege or undefined_object then
            execute regexp_replace(command, $$ GRANTED BY $$ || role_pattern || $$;\n\Z$$, $$$$);
          end;
        else
          execute command;
        end if;
      end loop;
    end $body$;'

    restore_roles() {
      {
        printf '%s\n' 'begin;' 'create temporary table statements (position serial, statement text);' 'create temporary table needed (name text);' \
          "create temporary table options as select '$only' <> '' as is_partial, '$(may_replace && echo yes)' <> '' as replaces, '$SWITCHOVER_ROLE' as ignored;"
        [ -z "$only" ] || listed "role $only" | sed "s/.*/insert into needed values (convert_from('\\\\x&', 'SQL_ASCII'));/"
        if may_replace && [ -z "$only" ] && [ -n "$key" ]; then echo 'alter role all reset all;'; fi
        print_statements
        printf '%s\n' "$APPLY_STATEMENTS" 'commit;'
      } | run_in "$home"
    }

    # Creates, renames and drops databases. A database is renamed before it is dropped: no client can then reach it, not even a superuser,
    # so it can be checked for the last time. Its successor takes its name in the same transaction, because probes and hooks keep connecting.

    # derived_id PREFIX ID prints the ID of a name that is unique for this database, and short enough.
    derived_id() { id_of "$1_$(echo "$2" | md5sum | cut -c 1-12)"; }
    # The database that gets the content from the dump.
    staging_of() { derived_id "${WORK}_new" "$1"; }
    # The empty database that has the name meanwhile.
    placeholder_of() { derived_id "${WORK}_empty" "$1"; }
    # The name under which a database is checked and dropped. It lacks the prefix WORK, because it could have data.
    aside_of() { derived_id replaced_by_load "$1 $key_of_run"; }

    # create_database ID [OPTIONS]
    create_database() {
      options=${2:-}
      if [ "$version" -ge 150000 ]; then
        case $options in '' | *locale_provider*) ;; *) options="$options locale_provider libc";; esac
        # The default strategy would write each empty database to the WAL.
        options="$options strategy file_copy"
      fi
      query "\\set name $(quoted "$1")
        create database :\"name\" template template0 $options"
    }

    drop_database() {
      query "\\set name $(quoted "$1")
        select format('alter database %I is_template false', datname) from pg_database where datname = :'name' and datistemplate \\gexec
        drop database if exists :\"name\" with (force)"
    }

    drop_staging_databases() {
      for leftover in $(query "select $ID from pg_database where starts_with(datname, '${WORK}_')"); do drop_database "$leftover" || return; done
    }

    # The trigger keeps an application from running its migrations, whose rows would then be in the way.
    create_placeholder() {
      create_database "$1" && query_in "$1" "create schema $WORK;
        create function $WORK.refuse() returns event_trigger language plpgsql
          as 'begin raise object_not_in_prerequisite_state using message = ''stateful-guardian has not finished restoring this database''; end';
        create event trigger $WORK on ddl_command_start execute function $WORK.refuse()"
    }

    unlock_placeholder() { query_in "$1" "set session_replication_role = replica; drop schema if exists $WORK cascade"; }

    # exchange ID ASIDE SUCCESSOR renames the database ID to ASIDE, and SUCCESSOR to ID. Either may be missing. RENAME holds back new
    # sessions, and waits 5 s for the others to end, which a second session sees to.
    exchange() {
      names="\\set name $(quoted "$1") \\set aside $(quoted "$2") \\set successor $(quoted "$3")"
      printf '%s\n' "$names" "select coalesce(array_agg(oid || datname), '{}') as doomed from pg_database where datname in (:'name', :'successor') \\gset" \
        "select pg_terminate_backend(pid) from pg_stat_activity where datid || datname = any (:'doomed') \\watch 0.05" |
        psql -XAtqw -d "$(uri_of "$home")" > /dev/null 2>&1 &
      terminator=$!
      for _ in 1 2 3; do
        failure=$(query "$names
          begin;
          set local synchronous_commit = local;
          select format('alter database %I rename to %I', datname, :'aside') from pg_database where datname = :'name' \\gexec
          select format('alter database %I rename to %I', datname, :'name') from pg_database where datname = :'successor' \\gexec
          commit" 2>&1) && break
      done
      kill "$terminator" 2> /dev/null || true
      wait "$terminator" 2> /dev/null || true
      [ -z "$failure" ] || { printf '%s\n' "$failure" >&2; return 1; }
    }

    # discard ID ASIDE drops the former database ID, unless a client has written to it.
    discard() {
      database_exists "$2" || return 0
      if is_empty "$2" || { may_replace && is_among "$1" "$with_repmgr"; }; then
        drop_database "$2"
      else
        warn "A client has written to the database $(name_of "$1") during the load. That data is now in the database $(name_of "$2")."
      fi
    }

    # The task load. Each database is loaded under another name, and gets its own when the whole dump has arrived. So an application can
    # neither see a part of the data nor disturb the load. Until the former databases are dropped, a failure undoes all changes.

    # Sets `wanted` to the databases that are loaded, `checked` to those that have to be empty, and `leaving` to those that are dropped.
    plan_load() {
      only=$(id_of "${GUARDIAN_DATABASE:-}")
      if [ -n "$only" ]; then
        is_among "$only" "$dumped" || fail "The dump has no database \"$GUARDIAN_DATABASE\". It has $(for id in $dumped; do name_of "$id"; done | tr '\n' ' ' | sed 's/" "/", "/g; s/ $//'). Nothing was changed."
        dumped=$only
      fi
      checked=$(database_ids "'$only' in ('', $ID)")
      with_repmgr='' kept='' wanted='' leaving=''
      for id in $(database_ids "datallowconn and '$only' in ('', $ID)"); do
        use=$(query_in "$id" "select $HAS_REPMGR, $IS_ONLY_FOR_REPMGR" 2>&1) || refuse_unknown "the database $(name_of "$id") cannot be inspected ($(cause_of "$use"))"
        case $use in t*) with_repmgr="$with_repmgr $id";; esac
        [ "$use" = 't|t' ] || continue
        # Dumps of earlier policy versions have repmgr's own database, too.
        if ! is_among "$id" "$dumped" || [ "$key$id" = "$(id_of repmgr)" ]; then kept="$kept $id"; fi
      done
      for id in $dumped; do is_among "$id" "$kept" || wanted="$wanted $id"; done
      for id in $checked; do
        if is_among "$id" "$wanted" || { may_replace && ! is_among "$id" "$kept $POSTGRES $TEMPLATE1"; }; then leaving="$leaving $id"; fi
      done
    }

    # Succeeds for a database that has to be loaded under its own name: pg_dumpall connects by name, and pg_cron checks the name.
    is_loaded_in_place() { [ -z "$key" ] || has_extension "$1" pg_cron; }

    # Prints the encoding and the locale of a database. In a migration, one that had the default locale of the old server gets that of this
    # server, if it suits the encoding.
    options_of() {
      own=$(listed "database $1")
      if [ "${GUARDIAN_MIGRATION:-}" = true ] && [ "$own" = "$(listed "database $TEMPLATE1")" ]; then
        default=$(query "select $CREATE_OPTIONS from pg_database d where datname = 'template0'") encoding=${own%% lc_collate *}
        case $default in "$encoding "* | *" lc_collate 'C' lc_ctype 'C'"*) own="$encoding lc_collate ${default#* lc_collate }";; esac
      fi
      printf '%s\n' "$own"
    }

    # Creates the database that takes the name of this one until the load ends, and prints its ID. It prints nothing if none is needed.
    prepare_database() {
      if [ -n "$key" ]; then
        create_database "$(staging_of "$1")" "$(options_of "$1")" || return
        if is_loaded_in_place "$1"; then
          staging_of "$1"
        elif [ "$1" = "$TEMPLATE1" ]; then
          # A new database would inherit the trigger of a placeholder.
          create_database "$(placeholder_of "$1")" "$(options_of "$1") is_template true" && placeholder_of "$1"
        elif is_among "$1" "$leaving" && ! is_among "$1" "$with_repmgr"; then
          create_placeholder "$(placeholder_of "$1")" && placeholder_of "$1"
        fi
      elif is_among "$1" "$POSTGRES $TEMPLATE1"; then
        # pg_dumpall neither creates these two nor has their properties, so they keep those of this installation.
        create_database "$(staging_of "$1")" "$(query "select $CREATE_OPTIONS from pg_database d where $ID = '$1'")" || return
        if is_among "$1" "$leaving"; then print_properties "$1" | run_in "$(staging_of "$1")" || return; fi
        staging_of "$1"
      fi
    }

    # Prints the SQL that registers the nodes which repmgr has in this database now.
    print_repmgr_nodes() {
      query_in "$1" "select 'create extension if not exists repmgr; truncate repmgr.nodes, repmgr.voting_term;';
        select format('insert into repmgr.nodes select * from json_populate_recordset(null::repmgr.nodes, %L);', json_agg(n)) from repmgr.nodes n;
        select format('insert into repmgr.voting_term values (%s);', term) from repmgr.voting_term"
    }

    # Gives the databases in `moved` their names back, and removes what the load has created.
    undo() {
      for id in $moved; do
        if is_among "$id" "$leaving" && ! database_exists "$(aside_of "$id")"; then continue; fi
        exchange "$id" "$(aside_of "undone $id")" "$(aside_of "$id")" && discard "$id" "$(aside_of "undone $id")" || return
      done
      home=$POSTGRES
      drop_staging_databases || return
      [ -n "$was_incomplete" ] || { drop_database "$WORK_ID" && rm "$INCOMPLETE"; }
    }

    # give_up WHAT ERROR ends a load that has not dropped anything yet.
    give_up() {
      undo || fail_load "$1 ($(cause_of "$2")), and the former databases could not be put back"
      fail "The dump was not loaded: $1 ($(cause_of "$2")). Nothing was changed."
    }

    # Moves the former databases aside, and makes sure that nothing was written to them since the first check.
    make_way() {
      successors='' moved=''
      for id in $wanted; do
        successor=$(prepare_database "$id" 2>&1) || give_up "the database $(name_of "$id") cannot be created" "$successor"
        successors="$successors $id=$successor "
      done
      for id in $leaving $wanted; do
        if is_among "$id" "$moved"; then continue; fi
        successor=$(echo "$successors" | sed -n "s/.* $id=\([0-9a-f]*\) .*/\1/p")
        # repmgrd would take a database without its tables for a failed primary, so that one stays until its successor is complete.
        if is_among "$id" "$with_repmgr" && is_among "$id" "$wanted" && ! is_loaded_in_place "$id"; then continue; fi
        moved="$moved $id"
        message=$(exchange "$id" "$(aside_of "$id")" "$successor" 2>&1) || give_up "the database $(name_of "$id") cannot be renamed" "$message"
        if ! may_replace && database_exists "$(aside_of "$id")" && ! is_empty "$(aside_of "$id")"; then
          refusal=$(refuse_database "$id" 2>&1) || undo || fail_load "a client has written to the database $(name_of "$id"), which could not be put back"
          fail "$refusal"
        fi
      done
    }

    # Runs the SQL of the databases, and ends the load unless psql reaches the end mark.
    load_databases() {
      # The installation script of PostGIS's geocoder looks for functions in the session's initial search path.
      outcome=$(override search_path=public; {
        for id in $wanted; do
          if is_loaded_in_place "$id"; then target=$id; else target=$(staging_of "$id"); fi
          printf '%s\n' "\\set target_$id $(uri_of "$target")"
        done
        select_databases
      } 2> /dev/null | { run_in "$home" 2>&1 || echo failed; } | awk -v loading="$LOADING" -v end="$END_MARK" '
        $1 == loading && NF == 2 { id = $2 }
        /^(ERROR|FATAL|PANIC): / && error == "" { error = $0 }
        $0 == "failed" && error == "" { error = last }
        { last = $0 }
        END { if (last != end) print id ":" error }')
      [ -n "$outcome" ] || return 0
      place=${outcome%%:*} cause=$(cause_of "${outcome#*:}")
      place=${place:+" in the database $(name_of "$place")"}
      [ -n "$cause" ] || fail_load "it is truncated$place"
      fail_load "psql has stopped$place ($cause)"
    }

    # The parents of foreign tables are left out, because ANALYZE would read from the foreign server.
    ANALYZE="select format('analyze %s', oid::regclass) from pg_class c where relkind in ('r', 'm', 'p') and relispopulated and not relispartition and oid >= 16384
        and not (relhassubclass and exists (select from pg_inherits join pg_foreign_table on ftrelid = inhrelid))
      union all select format('analyze %s', oid::regclass) from pg_class where relkind = 'r' and relispartition
        and exists (select from pg_inherits join pg_foreign_table on ftrelid = inhrelid) \\gexec"

    # finish_database ID gives a loaded database its name.
    finish_database() {
      if is_loaded_in_place "$1"; then loaded=$1; else loaded=$(staging_of "$1"); fi
      message=$(query_in "$loaded" "$ANALYZE" 2>&1) || warn "The database $(name_of "$1") lacks statistics, because ANALYZE has failed: $(cause_of "$message")."
      if is_among "$1" "$with_repmgr"; then
        query_in "$loaded" "$(printf '%s\n' "$nodes" | sed -n "s/^$1 //p")" || return
      fi
      if [ "$loaded" != "$1" ]; then
        exchange "$1" "$(aside_of "last $1")" "$loaded" && discard "$1" "$(aside_of "last $1")" || return
      fi
      query_in "$1" "$(end_timescaledb_mode)" > /dev/null
    }

    # After a failure, the partial copies go, and the empty databases that have taken the names become ordinary ones. If a switchover has
    # ended the load, this server must not be written to, and the next load cleans up.
    clean_up() {
      [ "$(query "select count(*) from pg_file_settings where name = 'default_transaction_read_only' and setting = 'on'")" = 0 ] || return 0
      drop_staging_databases || true
      for id in $moved; do unlock_placeholder "$id" || true; done
    }

    load() {
      [ "$is_standby" = f ] || fail "$GUARDIAN_POD is a standby. Load the dump in the primary."
      read_contents
      plan_load
      for id in $checked; do
        require_replaceable "$id"
        may_replace || is_empty "$id" || refuse_database "$id"
      done
      require_suitable_server
      nodes=$(for id in $with_repmgr; do print_repmgr_nodes "$id" | sed "s/^/$id /"; done)
      # The statements have the hashes of passwords. Dumps of earlier policy versions do not switch the restore mode of TimescaleDB on.
      override log_statement=none log_error_verbosity=terse log_min_error_statement=panic log_min_duration_statement=-1 default_tablespace=
      [ -n "$key" ] || override timescaledb.restoring=on
      key_of_run=$(random_key) moved='' was_incomplete=''
      if [ -e "$INCOMPLETE" ] || database_exists "$WORK_ID"; then was_incomplete=yes; fi

      begin_load
      trap 'undo; exit 143' HUP INT TERM
      drop_staging_databases
      database_exists "$WORK_ID" || message=$(create_database "$WORK_ID" 2>&1) || give_up "no database can be created" "$message"
      home=$WORK_ID
      make_way
      message=$(restore_roles 2>&1) || give_up "the roles cannot be restored" "$message"

      trap 'clean_up > /dev/null 2>&1' EXIT
      trap 'exit 143' HUP INT TERM
      for id in $moved; do drop_database "$(aside_of "$id")" || fail_load "the former database $(name_of "$id") cannot be dropped"; done
      load_databases
      for id in $kept; do
        if is_among "$id" "$dumped"; then warn "The database repmgr was not loaded, so that the nodes of this installation stay registered."; fi
      done
      for id in $wanted; do finish_database "$id" || fail_load "the database $(name_of "$id") cannot be put into service"; done
      trap - EXIT
      home=$POSTGRES
      drop_database "$WORK_ID"
    }

    # The task verify.

    # The cast makes the server read each value, also those that are stored outside their row.
    READ_ALL="select format('select ''table'', count(row(t.*)::text) from only %s t', oid::regclass) $TABLES
        and (relpersistence = 'p' or not pg_is_in_recovery()) \\gexec
      select 'large objects', count(*), (select count(md5(data)) from pg_largeobject) from pg_largeobject_metadata"

    verify() {
      require_finished_load
      for id in $(database_ids 'not datallowconn'); do warn "The database $(name_of "$id") was not verified, because it has ALLOW_CONNECTIONS false."; done
      ids=$(database_ids datallowconn) counts=''
      for id in $ids; do
        answer=$(query_in "$id" "$READ_ALL" 2>&1) ||
          fail "The database is damaged: a table in $(name_of "$id") cannot be read ($(cause_of "$(last_line "$answer")"))."
        counts=$(printf '%s\n' "$counts" "$answer")
      done
      set -- $(echo "$counts" | awk -F '|' '$1 == "table" { rows += $2; tables++ } $1 == "large objects" { objects += $2 }
        END { printf "%.0f %.0f %.0f", rows, tables, objects }')
      summary="$1 rows in $2 tables"
      [ "$3" = 0 ] || summary="$summary, and $3 large objects"
      report_content $(($1 + $3)) "$summary"
    }

    # The task inventory. It leaves out what a correct restore may name differently: the members of extensions, the constraints and triggers
    # that a partition inherits, and the chunks of TimescaleDB, which its jobs compress and drop.

    # field TEXT prints an SQL expression without tabs and line breaks.
    field() { printf '%s\n' "translate($1, E'\\t\\n\\r', '   ')"; }

    # grants_in ACL OWNER prints a subquery with a row for each grantee. Version 17 adds MAINTAIN to ALL PRIVILEGES.
    grants_in() {
      echo "lateral (select string_agg(distinct privilege_type, ', ') as privileges, case grantee when 0 then 'PUBLIC' else grantee::regrole::text end as grantee
        from aclexplode(nullif($1, '{}')) where grantee <> $2 and privilege_type <> 'MAINTAIN' group by grantee) grants"
    }

    SERVER_INVENTORY="select E'identity\\t' || system_identifier from pg_control_system();
      select E'version\\t' || current_setting('server_version');
      with accounts as (select oid, rolname from pg_roles where rolname !~ '^pg_' and rolname <> '$SWITCHOVER_ROLE')
      select E'object\\t\\t' || kind || E'\\t' || $(field name) from (
        select 'account', rolname::text from accounts
        union all select distinct 'membership', format('%s in %s', rolname, pg_get_userbyid(roleid)) from pg_auth_members join accounts a on a.oid = member
        union all select 'setting', format('%s of %s', split_part(entry, '=', 1), coalesce(rolname, 'all roles'))
          from pg_db_role_setting left join accounts a on a.oid = setrole, unnest(setconfig) entry where setdatabase = 0) objects (kind, name)"

    OBJECTS="with here as (select * from pg_database where datname = current_database()),
      schemas as (select * from pg_namespace where nspname !~ '^(pg_|_timescaledb_|information_schema\$)'),
      relations as (select c.* from pg_class c join schemas s on s.oid = relnamespace
        where relkind in ('r', 'p', 'v', 'm', 'S', 'f') and $(is_users pg_class c.oid)
          and not exists (select from pg_depend owned join pg_depend e on (e.classid, e.objid) = (owned.refclassid, owned.refobjid) and e.deptype = 'e'
            where relkind = 'S' and owned.classid = 'pg_class'::regclass and owned.objid = c.oid)),
      routines as (select p.* from pg_proc p join schemas s on s.oid = pronamespace where $(is_users pg_proc p.oid)
        and not exists (select from pg_depend where classid = 'pg_proc'::regclass and objid = p.oid and deptype = 'i'))
      select 'schema', nspname::text from schemas s where $(is_users pg_namespace s.oid)
      union all select 'extension', extname from pg_extension
      union all select case relkind when 'v' then 'view' when 'm' then 'materialized view' when 'S' then 'sequence' when 'f' then 'foreign table' else 'table' end,
        oid::regclass::text from relations
      union all select 'index', indexrelid::regclass::text from pg_index join relations r on r.oid = indrelid where indisvalid
      union all select 'constraint', format('%I on %s', conname, conrelid::regclass) from pg_constraint join relations r on r.oid = conrelid
        where contype in ('c', 'f', 'p', 'u', 'x') and conislocal and conparentid = 0
      union all select case tgenabled when 'D' then 'disabled trigger' else 'trigger' end, format('%I on %s', tgname, tgrelid::regclass)
        from pg_trigger join relations r on r.oid = tgrelid where not tgisinternal and tgparentid = 0
      union all select 'rule', format('%I on %s', rulename, ev_class::regclass) from pg_rewrite join relations r on r.oid = ev_class where rulename <> '_RETURN'
      union all select 'row security', oid::regclass::text from relations where relrowsecurity
      union all select 'policy', format('%I on %s', polname, polrelid::regclass) from pg_policy join relations r on r.oid = polrelid
      union all select case prokind when 'p' then 'procedure' when 'a' then 'aggregate' else 'function' end, oid::regprocedure::text from routines
      union all select 'type', t.oid::regtype::text from pg_type t join schemas s on s.oid = typnamespace where $(is_users pg_type t.oid)
        and (typtype in ('d', 'e', 'r') or typrelid in (select oid from pg_class where relkind = 'c'))
      union all select o.type, o.identity from (
        $(for catalog in collation:collnamespace conversion:connamespace operator:oprnamespace opclass:opcnamespace statistic_ext:stxnamespace \
          ts_config:cfgnamespace ts_dict:dictnamespace; do
          echo "select tableoid, oid from pg_${catalog%:*} x where ${catalog#*:} in (select oid from schemas) and $(is_users "pg_${catalog%:*}" x.oid) union all"
        done)
        $(for catalog in event_trigger foreign_data_wrapper foreign_server publication user_mapping; do
          echo "select tableoid, oid from pg_$catalog x where $(is_users "pg_$catalog" x.oid) union all"
        done)
        select tableoid, oid from pg_default_acl where defaclnamespace = 0 or defaclnamespace in (select oid from schemas)
        union all select tableoid, oid from pg_publication_rel where prrelid in (select oid from relations)) others, pg_identify_object(tableoid, oid, 0) o
      union all select 'large objects', 'at least one' where exists (select from pg_largeobject_metadata)
      union all select 'grant', format('%s on %s to %s', privileges, oid::regclass, grantee) from relations, $(grants_in relacl relowner)
      union all select 'grant', format('%s on %s (%I) to %s', privileges, attrelid::regclass, attname, grantee)
        from relations r join pg_attribute on attrelid = r.oid and attacl is not null and not attisdropped, $(grants_in attacl relowner)
      union all select 'grant', format('%s on %s to %s', privileges, oid::regprocedure, grantee) from routines, $(grants_in proacl proowner) where grantee <> 'PUBLIC'
      union all select 'grant', format('%s on schema %I to %s', privileges, nspname, grantee) from schemas s, $(grants_in nspacl nspowner)
        where $(is_users pg_namespace s.oid) or nspname = 'public' and grantee <> 'PUBLIC'
      union all select 'grant', format('%s on the database to %s', privileges, grantee) from here, $(grants_in datacl datdba)
      union all select 'setting', split_part(entry, '=', 1) || case setrole when 0 then '' else ' of ' || pg_get_userbyid(setrole) end
        from here join pg_db_role_setting on setdatabase = here.oid, unnest(setconfig) entry where entry not like 'timescaledb.restoring=%'"

    # The size is that of the user's tables and large objects. The catalogs would hide the loss of a small database.
    DATABASE_INVENTORY="select not $IS_ONLY_FOR_REPMGR as is_wanted, getdatabaseencoding() not in ('SQL_ASCII', 'MULE_INTERNAL') as is_convertible \\gset
      \\if :is_wanted
      select $(field 'current_database()') as database \\gset
      select concat_ws(E'\\t', 'database', :'database', coalesce(sum(pg_table_size(oid)), 0) + pg_relation_size('pg_largeobject'),
        coalesce(sum(greatest(reltuples::bigint, pg_stat_get_live_tuples(oid))), 0)) $TABLES;
      \\if :is_convertible
      \\encoding UTF8
      \\endif
      \\set FETCH_COUNT 5000
      select concat_ws(E'\\t', 'object', :'database', kind, $(field name)) from ($OBJECTS) objects (kind, name);
      \\endif"

    inventory() {
      require_open_databases
      ids=$(database_ids)
      query "$SERVER_INVENTORY"
      for id in $ids; do query_in "$id" "$DATABASE_INVENTORY" || fail "The catalog of the database $(name_of "$id") cannot be read."; done
    }

    connect
    run_task
  compare.sh: |
    #!/bin/sh
    # The task inventory of backup.sh. For a migration, it also prints settings, and digests of the data.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD are tried first.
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
    likely_user=${PGUSER:-$user} likely_password=${PGPASSWORD:-$password}
    export PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # use_login KIND sets PGUSER and PGPASSWORD. A chart may set variables that its image ignores, so the likely login can be the wrong one.
    use_login() {
      case $1 in
        superuser) find_superuser;;
        image) find_image_user;;
        postgres) find_image_user; user=postgres;;
        *) user=$likely_user password=$likely_password;;
      esac
      export PGUSER="$user" PGPASSWORD="$password"
    }

    # The kind of login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    if [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE; then use_login "$login"; else use_login likely; fi

    # choose_login COMMAND... runs a query with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely superuser image postgres; do
        use_login $login
        case $tried in *"|$PGUSER|$PGPASSWORD|"*) continue;; esac
        tried="$tried|$PGUSER|$PGPASSWORD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_refusal "$login_error" || break
      done
      use_login likely
      return 1
    }

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # It has the time at which the server refused all logins of the hooks, until it accepts one again.
    REFUSAL_FILE=/guardian/login-refused

    # If the socket admits only the Unix user of the server, it uses TCP.
    ask_server() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    # The common parts of the tasks dump, load, verify and inventory. The script that includes this file has a function for each task, and `fail`.
    #
    # GUARDIAN_DATABASE names the one database that `load` restores. With GUARDIAN_REPLACE=true, `load` replaces existing data, and
    # `dump` saves that data first, even if an earlier load has left it incomplete.

    # The first line of a dump is HEADER with the kind of the database. The number is the version of the format.
    HEADER='-- stateful-guardian dump 1'
    END_MARK='stateful-guardian: end of dump'
    # This file exists from the first change that `load` makes until it has succeeded.
    INCOMPLETE=/guardian/load-is-incomplete

    # The sessions of the backup tasks. The name of a database can have any characters, so these scripts pass it around as an ID: its bytes
    # in hexadecimal digits.
    export LC_ALL=C PGCLIENTENCODING=SQL_ASCII PGAPPNAME=stateful-guardian

    id_of() { printf %s "$1" | od -An -v -tx1 | tr -d ' \n'; }
    uri_of() { echo "postgresql:///$(echo "$1" | sed 's/../%&/g')"; }
    # Prints the name in the quotes of a psql command. With an E in front, that is an SQL string.
    quoted() { printf "'%s'" "$(echo "$1" | sed 's/../\\x&/g')"; }
    # Prints the name for a message.
    name_of() { query "select to_json(E$(quoted "$1")::text)"; }

    POSTGRES=$(id_of postgres) TEMPLATE1=$(id_of template1)
    # `query` connects to this database.
    home=$POSTGRES

    # run_in ID runs standard input. A terse error quotes neither a row nor a statement.
    run_in() { psql -XAtqw -v ON_ERROR_STOP=1 -v VERBOSITY=terse -d "$(uri_of "$1")"; }
    query_in() { printf '%s\n' "$2" | run_in "$1"; }
    query() { query_in "$home" "$1"; }

    override() { for setting; do PGOPTIONS="${PGOPTIONS:-} -c $setting"; done; }

    connect() {
      find_server || true
      unset PGOPTIONS PGSERVICE
      # The login of the other hooks may be that of the application.
      use_login likely
      answer=$(psql -XAtqwc '' 2>&1) || true
      if is_refusal "$answer" && choose_login ask_server; then answer=$(psql -XAtqwc '' 2>&1) || true; fi
      case $answer in *"Peer authentication failed"*) export PGHOST=127.0.0.1;; esac
      # A busy server may take longer to accept a connection than the hooks can wait.
      export PGCONNECT_TIMEOUT=30 PGOPTIONS=''
      version=$(query '\echo :SERVER_VERSION_NUM')
      # These options take precedence over the defaults of the server, its databases and its roles.
      override statement_timeout=0 lock_timeout=0 idle_in_transaction_session_timeout=0 default_transaction_read_only=off role=none \
        'default_transaction_isolation=read\ committed' search_path=pg_catalog standard_conforming_strings=on client_min_messages=error \
        quote_all_identifiers=off exit_on_error=off jit=off
      # The hidden server of a migration has no standby that could acknowledge a commit.
      [ "${GUARDIAN_HIDDEN:-}" != true ] || override synchronous_commit=local
      [ "$version" -lt 140000 ] || override idle_session_timeout=0
      [ "$version" -lt 170000 ] || override transaction_timeout=0
      answer=$(query "select current_setting('is_superuser'), pg_is_in_recovery()")
      is_standby=${answer#*|}
      [ "${answer%|*}" = on ] || fail "The user $PGUSER is not a superuser. Set PGUSER and PGPASSWORD in the container to those of one."
      # A trigger on login could write, or reject the session.
      [ "$version" -lt 170000 ] || override event_triggers=off
    }

    # The parts of queries that several tasks have to agree on.

    # `load` works in databases whose names begin with WORK. The one with exactly this name exists until a load has succeeded.
    WORK=stateful_guardian_load
    WORK_ID=$(id_of $WORK)
    # The full policy creates this role for the time of a switchover.
    SWITCHOVER_ROLE=stateful_guardian_switchover

    ID="encode(textsend(datname), 'hex')"
    # The limit -2 marks what an interrupted DROP DATABASE has left.
    DATABASES="from pg_database where datname <> 'template0' and datconnlimit <> -2 and not starts_with(datname, '$WORK')"

    # is_users CATALOG OID prints the condition that neither initdb nor an extension has created an object.
    is_users() { echo "$2 >= 16384 and not exists (select from pg_depend where classid = '$1'::regclass and objid = $2 and deptype = 'e')"; }

    # The tables and materialized views that can have rows of the user.
    TABLES="from pg_class c where relkind in ('r', 'm') and relispopulated and relpersistence <> 't' and $(is_users pg_class c.oid)"

    # The tables of extensions. `filter` is the WHERE clause for the rows that pg_dump writes, and `creators` has the transactions that
    # have created or updated the extension. The tables of repmgr describe the installation, and those of TimescaleDB other tables.
    EXTENSION_TABLES="from (
      select c.oid::regclass as name, extname, creators, (select min(age(x::xid)) from unnest(creators) x) as extension_age,
        coalesce(extcondition[array_position(extconfig, c.oid)], 'where false') as filter
      from pg_extension e
      cross join lateral (select array_agg(distinct d.xmin::text) || e.xmin::text from pg_depend d
        where refclassid = 'pg_extension'::regclass and refobjid = e.oid and deptype = 'e') history (creators)
      join pg_depend on refclassid = 'pg_extension'::regclass and refobjid = e.oid and deptype = 'e' and classid = 'pg_class'::regclass
      join pg_class c on c.oid = objid and relkind = 'r' and (relpersistence = 'p' or not pg_is_in_recovery())
      where extname not in ('repmgr', 'timescaledb')) extension_tables"

    HAS_REPMGR="exists (select from pg_extension where extname = 'repmgr')"
    # Such a database belongs to the installation, whose repmgrd depends on it.
    IS_ONLY_FOR_REPMGR="($HAS_REPMGR and current_database() not in ('postgres', 'template1')
      and not exists (select from pg_class c where relkind in ('r', 'p', 'm', 'v', 'f', 'S') and relpersistence <> 't' and $(is_users pg_class c.oid))
      and not exists (select from pg_proc p where $(is_users pg_proc p.oid)) and not exists (select from pg_largeobject_metadata))"

    database_ids() { query "select $ID $DATABASES and ${1:-true} order by datname"; }

    require_open_databases() {
      closed=$(query "select string_agg(to_json(datname)::text, ', ') $DATABASES and not datallowconn")
      [ -z "$closed" ] || fail "The database $closed cannot be read, because it has ALLOW_CONNECTIONS false."
    }

    # The task inventory. It leaves out what a correct restore may name differently: the members of extensions, the constraints and triggers
    # that a partition inherits, and the chunks of TimescaleDB, which its jobs compress and drop.

    # field TEXT prints an SQL expression without tabs and line breaks.
    field() { printf '%s\n' "translate($1, E'\\t\\n\\r', '   ')"; }

    # grants_in ACL OWNER prints a subquery with a row for each grantee. Version 17 adds MAINTAIN to ALL PRIVILEGES.
    grants_in() {
      echo "lateral (select string_agg(distinct privilege_type, ', ') as privileges, case grantee when 0 then 'PUBLIC' else grantee::regrole::text end as grantee
        from aclexplode(nullif($1, '{}')) where grantee <> $2 and privilege_type <> 'MAINTAIN' group by grantee) grants"
    }

    SERVER_INVENTORY="select E'identity\\t' || system_identifier from pg_control_system();
      select E'version\\t' || current_setting('server_version');
      with accounts as (select oid, rolname from pg_roles where rolname !~ '^pg_' and rolname <> '$SWITCHOVER_ROLE')
      select E'object\\t\\t' || kind || E'\\t' || $(field name) from (
        select 'account', rolname::text from accounts
        union all select distinct 'membership', format('%s in %s', rolname, pg_get_userbyid(roleid)) from pg_auth_members join accounts a on a.oid = member
        union all select 'setting', format('%s of %s', split_part(entry, '=', 1), coalesce(rolname, 'all roles'))
          from pg_db_role_setting left join accounts a on a.oid = setrole, unnest(setconfig) entry where setdatabase = 0) objects (kind, name)"

    OBJECTS="with here as (select * from pg_database where datname = current_database()),
      schemas as (select * from pg_namespace where nspname !~ '^(pg_|_timescaledb_|information_schema\$)'),
      relations as (select c.* from pg_class c join schemas s on s.oid = relnamespace
        where relkind in ('r', 'p', 'v', 'm', 'S', 'f') and $(is_users pg_class c.oid)
          and not exists (select from pg_depend owned join pg_depend e on (e.classid, e.objid) = (owned.refclassid, owned.refobjid) and e.deptype = 'e'
            where relkind = 'S' and owned.classid = 'pg_class'::regclass and owned.objid = c.oid)),
      routines as (select p.* from pg_proc p join schemas s on s.oid = pronamespace where $(is_users pg_proc p.oid)
        and not exists (select from pg_depend where classid = 'pg_proc'::regclass and objid = p.oid and deptype = 'i'))
      select 'schema', nspname::text from schemas s where $(is_users pg_namespace s.oid)
      union all select 'extension', extname from pg_extension
      union all select case relkind when 'v' then 'view' when 'm' then 'materialized view' when 'S' then 'sequence' when 'f' then 'foreign table' else 'table' end,
        oid::regclass::text from relations
      union all select 'index', indexrelid::regclass::text from pg_index join relations r on r.oid = indrelid where indisvalid
      union all select 'constraint', format('%I on %s', conname, conrelid::regclass) from pg_constraint join relations r on r.oid = conrelid
        where contype in ('c', 'f', 'p', 'u', 'x') and conislocal and conparentid = 0
      union all select case tgenabled when 'D' then 'disabled trigger' else 'trigger' end, format('%I on %s', tgname, tgrelid::regclass)
        from pg_trigger join relations r on r.oid = tgrelid where not tgisinternal and tgparentid = 0
      union all select 'rule', format('%I on %s', rulename, ev_class::regclass) from pg_rewrite join relations r on r.oid = ev_class where rulename <> '_RETURN'
      union all select 'row security', oid::regclass::text from relations where relrowsecurity
      union all select 'policy', format('%I on %s', polname, polrelid::regclass) from pg_policy join relations r on r.oid = polrelid
      union all select case prokind when 'p' then 'procedure' when 'a' then 'aggregate' else 'function' end, oid::regprocedure::text from routines
      union all select 'type', t.oid::regtype::text from pg_type t join schemas s on s.oid = typnamespace where $(is_users pg_type t.oid)
        and (typtype in ('d', 'e', 'r') or typrelid in (select oid from pg_class where relkind = 'c'))
      union all select o.type, o.identity from (
        $(for catalog in collation:collnamespace conversion:connamespace operator:oprnamespace opclass:opcnamespace statistic_ext:stxnamespace \
          ts_config:cfgnamespace ts_dict:dictnamespace; do
          echo "select tableoid, oid from pg_${catalog%:*} x where ${catalog#*:} in (select oid from schemas) and $(is_users "pg_${catalog%:*}" x.oid) union all"
        done)
        $(for catalog in event_trigger foreign_data_wrapper foreign_server publication user_mapping; do
          echo "select tableoid, oid from pg_$catalog x where $(is_users "pg_$catalog" x.oid) union all"
        done)
        select tableoid, oid from pg_default_acl where defaclnamespace = 0 or defaclnamespace in (select oid from schemas)
        union all select tableoid, oid from pg_publication_rel where prrelid in (select oid from relations)) others, pg_identify_object(tableoid, oid, 0) o
      union all select 'large objects', 'at least one' where exists (select from pg_largeobject_metadata)
      union all select 'grant', format('%s on %s to %s', privileges, oid::regclass, grantee) from relations, $(grants_in relacl relowner)
      union all select 'grant', format('%s on %s (%I) to %s', privileges, attrelid::regclass, attname, grantee)
        from relations r join pg_attribute on attrelid = r.oid and attacl is not null and not attisdropped, $(grants_in attacl relowner)
      union all select 'grant', format('%s on %s to %s', privileges, oid::regprocedure, grantee) from routines, $(grants_in proacl proowner) where grantee <> 'PUBLIC'
      union all select 'grant', format('%s on schema %I to %s', privileges, nspname, grantee) from schemas s, $(grants_in nspacl nspowner)
        where $(is_users pg_namespace s.oid) or nspname = 'public' and grantee <> 'PUBLIC'
      union all select 'grant', format('%s on the database to %s', privileges, grantee) from here, $(grants_in datacl datdba)
      union all select 'setting', split_part(entry, '=', 1) || case setrole when 0 then '' else ' of ' || pg_get_userbyid(setrole) end
        from here join pg_db_role_setting on setdatabase = here.oid, unnest(setconfig) entry where entry not like 'timescaledb.restoring=%'"

    # The size is that of the user's tables and large objects. The catalogs would hide the loss of a small database.
    DATABASE_INVENTORY="select not $IS_ONLY_FOR_REPMGR as is_wanted, getdatabaseencoding() not in ('SQL_ASCII', 'MULE_INTERNAL') as is_convertible \\gset
      \\if :is_wanted
      select $(field 'current_database()') as database \\gset
      select concat_ws(E'\\t', 'database', :'database', coalesce(sum(pg_table_size(oid)), 0) + pg_relation_size('pg_largeobject'),
        coalesce(sum(greatest(reltuples::bigint, pg_stat_get_live_tuples(oid))), 0)) $TABLES;
      \\if :is_convertible
      \\encoding UTF8
      \\endif
      \\set FETCH_COUNT 5000
      select concat_ws(E'\\t', 'object', :'database', kind, $(field name)) from ($OBJECTS) objects (kind, name);
      \\endif"

    inventory() {
      require_open_databases
      ids=$(database_ids)
      query "$SERVER_INVENTORY"
      for id in $ids; do query_in "$id" "$DATABASE_INVENTORY" || fail "The catalog of the database $(name_of "$id") cannot be read."; done
    }

    # The digests with which a migration compares two databases. They depend neither on the order of rows and columns, nor on the settings
    # of a server. Materialized views and generated columns are left out, because a load computes them anew.

    # digest_label WHAT prints an SQL expression for the beginning of a line.
    digest_label() { printf '%s\n' "E'digest\\t' || $(field "$1 || ' in ' || current_database()") || E'\\t'"; }

    # print_table_digests SHARE SHARES prints the queries for one of several sessions.
    print_table_digests() {
      printf '%s\n' "select format('select %L || count(*) || '' '' || coalesce(sum(hashtextextended(row(%s)::text collate \"C\", 0)), 0) from only %s t',
          $(digest_label "'table ' || oid::regclass::text"),
          (select string_agg(format('t.%I', attname), ', ' order by attname collate \"C\") from pg_attribute
            where attrelid = c.oid and attnum > 0 and not attisdropped and attgenerated = ''), oid::regclass)
        $TABLES and relkind = 'r' and abs(hashoid(oid) % $2) = $1 \\gexec"
    }

    # A load fills the holes in a large object with zeros.
    print_other_digests() {
      printf '%s\n' "select format('select %L || last_value || '' '' || is_called from %s', $(digest_label "'sequence ' || oid::regclass::text"), oid::regclass)
        from pg_class c where relkind = 'S' and relpersistence <> 't' and $(is_users pg_class c.oid) \\gexec
        select $(digest_label "'large objects'") || (select count(*) from pg_largeobject_metadata) || ' ' ||
          coalesce(sum(hashtextextended(row(loid, pageno, btrim(data, '\\x00'))::text collate \"C\", 0)), 0)
        from pg_largeobject where btrim(data, '\\x00') <> '';"
    }

    # Each session writes to a file of its own, or their lines could mix.
    list_digests() (
      override DateStyle=ISO IntervalStyle=postgres TimeZone=UTC extra_float_digits=3 bytea_output=hex lc_monetary=C row_security=off
      shares=$(nproc 2> /dev/null || echo 2)
      [ "$shares" -le 4 ] || shares=4
      files=$(mktemp -d /guardian/digests.XXXXXX 2> /dev/null || mktemp -d)
      trap 'rm -rf "$files"' EXIT
      echo digests
      for id in $ids; do
        sessions='' has_failed=''
        for share in $(seq 0 $((shares - 1))); do
          print_table_digests "$share" "$shares" | run_in "$id" > "$files/$share" &
          sessions="$sessions $!"
        done
        print_other_digests | run_in "$id" || has_failed=yes
        for session in $sessions; do wait "$session" || has_failed=yes; done
        [ -z "$has_failed" ] || fail "A table in the database $(name_of "$id") cannot be read."
        cat "$files"/*
      done
    )

    # What another version or chart may change. Commands, connection strings and the texts of extensions can have passwords.
    SERVER_PROPERTIES="select concat_ws(E'\\t', 'property', $(field name), $(field value)) from (
        select 'setting ' || name, case when vartype <> 'string' or name !~ '(command|conninfo)\$|[.]' then current_setting(name)
            when setting in ('', '(disabled)') then '' else '(hidden)' end
          from pg_settings where context <> 'internal' and source <> 'override'
        union all select 'list of attributes of the role ' || rolname, concat_ws(' ', case when rolsuper then 'SUPERUSER' end,
          case when rolcreaterole then 'CREATEROLE' end, case when rolcreatedb then 'CREATEDB' end, case when rolcanlogin then 'LOGIN' end,
          case when rolreplication then 'REPLICATION' end, case when rolbypassrls then 'BYPASSRLS' end) from pg_roles where rolname !~ '^pg_'
        union all select what || ' of the database ' || datname, value from pg_database,
          lateral (values ('owner', pg_get_userbyid(datdba)::text), ('collation', datcollate::text)) facts (what, value)
          where not datistemplate
        union all select 'list of roles whose MD5 password a SCRAM rule of pg_hba.conf refuses', coalesce(string_agg(rolname, ', ' order by rolname), '')
          from pg_authid where rolcanlogin and rolpassword like 'md5%' and exists (select from pg_hba_file_rules where auth_method = 'scram-sha-256')
      ) properties (name, value)"

    DATABASE_PROPERTIES="select concat_ws(E'\\t', 'property', $(field "name || ' in ' || current_database()"), value) from (
        select 'version of the extension ' || extname, extversion from pg_extension
        union all select 'right of every role to create objects in the schema public', has_schema_privilege('public', oid, 'CREATE')::text
          from pg_namespace where nspname = 'public') properties (name, value)"

    list_comparable_properties() {
      for id in $ids; do query_in "$id" "$DATABASE_PROPERTIES"; done
      # The options of the other sessions would hide the settings of the server.
      PGOPTIONS=''
      override search_path=pg_catalog role=none
      [ "$version" -lt 170000 ] || override event_triggers=off
      query "$SERVER_PROPERTIES"
    }

    connect
    inventory
    [ "${GUARDIAN_DIGESTS:-}" != true ] || list_digests
    [ "${GUARDIAN_PROPERTIES:-}" != true ] || list_comparable_properties
  drill.sh: |
    #!/bin/sh
    # The commands of `guardian drill`, which runs them only in its own copy of the database. The clients use the login of the hooks,
    # because a connection pooler knows no other. If the Service also leads to standbys, they connect again until they reach the primary.
    set -eu
    # Finds the login and the server, and has the calls of psql. PGUSER and PGPASSWORD are tried first.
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
    likely_user=${PGUSER:-$user} likely_password=${PGPASSWORD:-$password}
    export PGDATABASE=postgres PGCONNECT_TIMEOUT=3

    # use_login KIND sets PGUSER and PGPASSWORD. A chart may set variables that its image ignores, so the likely login can be the wrong one.
    use_login() {
      case $1 in
        superuser) find_superuser;;
        image) find_image_user;;
        postgres) find_image_user; user=postgres;;
        *) user=$likely_user password=$likely_password;;
      esac
      export PGUSER="$user" PGPASSWORD="$password"
    }

    # The kind of login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    if [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE; then use_login "$login"; else use_login likely; fi

    # choose_login COMMAND... runs a query with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely superuser image postgres; do
        use_login $login
        case $tried in *"|$PGUSER|$PGPASSWORD|"*) continue;; esac
        tried="$tried|$PGUSER|$PGPASSWORD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_refusal "$login_error" || break
      done
      use_login likely
      return 1
    }

    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"

    fail() { echo "$1" >&2; exit 1; }

    # It has the time at which the server refused all logins of the hooks, until it accepts one again.
    REFUSAL_FILE=/guardian/login-refused

    # sql QUERY asks the server of this pod.
    sql() {
      if ! { sql_error=$(ask_server "$1" 2>&1 >&3); } 3>&1; then
        is_refusal "$sql_error" || { echo "$sql_error" >&2; return 1; }
        choose_login ask_server || { { date +%s > $REFUSAL_FILE; } 2> /dev/null || true; echo "$sql_error" >&2; return 1; }
        ask_server "$1" || return 1
      fi
      [ ! -e $REFUSAL_FILE ] || rm -f $REFUSAL_FILE
    }

    # If the socket admits only the Unix user of the server, it uses TCP.
    ask_server() {
      find_server || true
      { error=$(psql -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1
      case $error in *"Peer authentication failed"*) { error=$(psql -h 127.0.0.1 -XAtqwc "$1" 2>&1 >&3) && return; } 3>&1;; esac
      echo "$error" >&2
      return 1
    }

    # Succeeds if this message of psql means that the server runs, and does not accept the login.
    is_refusal() {
      case $1 in *"authentication failed"* | *"no password supplied"* | *pg_hba.conf* | *"does not exist"* | *certificate*) return 0;; esac
      return 1
    }

    through_service() {
      PGCONNECT_TIMEOUT=2 PGTARGETSESSIONATTRS=read-write psql -h "$GUARDIAN_HOST" -p "${PGPORT:-${POSTGRESQL_PORT_NUMBER:-5432}}" -XAtqw "$@"
    }

    # A number that is sent again is written again, so that its commit waits for synchronous standbys, too.
    insert() { echo "insert into guardian_drill values ($1) on conflict (n) do update set n = excluded.n"; }

    case $GUARDIAN_HOOK in
    drill.write)
      message=$(through_service -c "$(insert "$GUARDIAN_NUMBER")" 2>&1) && exit
      case $message in
        *guardian_drill*) through_service -c 'create table guardian_drill (n bigint primary key)' || true;;
        *) if is_refusal "$message"; then choose_login through_service -c || true; fi;;
      esac
      fail "$message";;
    drill.session)
      # The client ends at its first error, because its server may have become a standby.
      while read -r number; do printf '%s\n' "$(insert "$number");" "\\echo $number"; done | { through_service -v ON_ERROR_STOP=1 || true; echo; };;
    drill.list) sql 'select n from guardian_drill';;
    drill.fill)
      through_service -c "create table if not exists guardian_filler (content text);
        insert into guardian_filler select repeat('x', 500) from generate_series(1, 2000::bigint * $GUARDIAN_MEGABYTES)";;
    esac
