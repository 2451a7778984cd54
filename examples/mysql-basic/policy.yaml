# Policy for the StatefulSet mysql, with MySQL 5.7 to 9 or MariaDB 10.5 to 12, alone or with asynchronous replicas. Apply it before the StatefulSet.
# This policy never changes the data and promotes no replica. Writes pause while the primary restarts.
# Updates replace the primary last, and wait until each replica has caught up.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mysql-basic-policy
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
        app: mysql
    protect:
      quorum: all-but-one
      disruptionBudget: true
    update: {strategy: guarded}
    role: {script: role.sh}
    identity: {script: identity.sh}
    inspect: {script: inspect.sh, every: 30s, timeout: 20s}
    # It also runs in replicas, because their source may belong to another StatefulSet.
    writes: {script: writes.sh, every: 10s, timeout: 8s}
    # The chart's own init containers may move or upgrade the data, so the check runs after them.
    inject: {initOrder: last}
    hooks:
      init: {script: check-data.sh, timeout: 10m, onFailure: block}
      # A crash recovery, or a replica's backlog, can take hours.
      rejoin: {script: caught-up.sh, timeout: 12h, firstStart: true}
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: "role:primary", timeout: 24h}
      verify: {script: backup.sh, target: "role:primary", timeout: 12h}
      inventory: {script: compare.sh, target: "role:primary", timeout: 10m}
      preflight: {script: preflight.sh}
      store-password: {script: store-password.sh, target: "role:primary", timeout: 2m}
      reload-certificate: {script: certificate.sh, timeout: 1m, retries: 2}
    metrics:
    - name: mysql_follows
      type: gauge
      help: "1 if this server has no source, or both of its replication threads run"
      script: metric.sh
    - name: mysql_replica_lag_seconds
      type: gauge
      help: "Seconds that this replica is behind its source"
      script: metric.sh
    - name: mysql_connections_used_ratio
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
    # Keeps MySQL or MariaDB from starting on data that it cannot open, or empty beside its old data. It changes nothing.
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

    is_database() { [ -e "$1/ibdata1" ] && [ -d "$1/mysql" ]; }

    # Reads a version such as 10.11.6-MariaDB, and prints its series as a number that can be compared: 1011.
    series() { awk -F . '$1 ~ "^[0-9]+$" && $2 ~ "^[0-9]+$" { print $1 * 100 + $2; exit }'; }

    # Prints the version that has last upgraded the data, as far as its files tell.
    stored_version() {
      if [ -s "$folder/mysql_upgrade_history" ]; then
        tr , '\n' < "$folder/mysql_upgrade_history" | sed -n 's/.*"version" *: *"\([0-9.]*\).*/\1/p' | tail -n 1
      else
        cat "$folder/mariadb_upgrade_info" "$folder/mysql_upgrade_info" 2> /dev/null | tr '\0' '\n' | head -n 1
      fi
    }

    check_version() {
      own=$(echo "$version" | series) stored=$(stored_version)
      [ -n "$own" ] || return 0
      # MySQL 8 and later keep their dictionary in mysql.ibd, and only MariaDB has the engine Aria.
      if [ -e "$folder/mysql.ibd" ]; then
        [ "$kind" = MySQL ] && [ "$own" -ge 800 ] || stop "$kind $version cannot open the data of MySQL 8 or later in $folder."
      elif [ -e "$folder/aria_log_control" ]; then
        [ "$kind" = MariaDB ] || stop "MySQL $version cannot open the data of MariaDB in $folder."
      elif [ "$kind" = MySQL ] && [ "$own" -gt 800 ] && [ -e "$folder/mysql/user.frm" ]; then
        stop "MySQL $version cannot open the data of MySQL 5 in $folder, which needs MySQL 8.0 first."
      fi
      written=$(echo "$stored" | series)
      [ "${written:-0}" -le "$own" ] || stop "$kind $version cannot open the data that version $stored has written in $folder."
    }

    if command -v mariadbd > /dev/null; then server=mariadbd; else server=mysqld; fi
    about=$("$server" --version 2> /dev/null)
    version=$(echo "$about" | sed -n 's/.* Ver \([0-9.]*\).*/\1/p')
    case $about in *MariaDB*) kind=MariaDB;; *) kind=MySQL;; esac

    folder=${GUARDIAN_FOLDER:-${MARIADB_DATA_DIR:-${MYSQL_DATA_DIR:-}}}
    for volume in /bitnami/mysql /bitnami/mariadb; do
      if [ -z "$folder" ] && [ -d "$volume" ]; then folder=$volume/data; fi
    done
    [ -n "$folder" ] || folder=$("$server" --print-defaults 2> /dev/null | tr ' ' '\n' | sed -n 's/^--datadir=//p' | tail -n 1)
    folder=${folder:-/var/lib/mysql} folder=${folder%/}
    refuse_half_swapped "$folder"

    if is_database "$folder"; then
      check_version
    elif [ ! -d "$folder/mysql" ] && would_start_beside_old_data "$folder"; then
      stop_for_old_data "$kind" "$folder"
    fi
    exit 0
  role.sh: |
    #!/bin/sh
    # Prints `replica` if this server has a source or is read-only, and otherwise `primary`.
    set -eu
    # Finds the client of MySQL or MariaDB, the login and the server's socket, and has the calls of the client.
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

    # Sets `user` and MYSQL_PWD. A replica may have only the root password of its source. If the image has made up a password for root,
    # only the application's user is left.
    find_login() {
      find_setting MARIADB_ROOT_USER MYSQL_ROOT_USER MARIADB_MASTER_ROOT_USER MYSQL_MASTER_ROOT_USER || value=root
      user=$value
      if find_setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD; then
        export MYSQL_PWD="$value"
      elif find_setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH && find_setting MARIADB_USER MYSQL_USER; then
        user=$value
        if find_setting MARIADB_PASSWORD MYSQL_PASSWORD; then export MYSQL_PWD="$value"; fi
      fi
    }

    # Sets `socket` to the one on which the server listens. The socket needs neither a port nor TLS, and root may log in only there.
    find_socket() {
      socket=''
      [ -r /proc/net/unix ] || return 0
      # The flags 00010000 mark a listener. Abstract sockets begin with @.
      socket=$(awk '$4 == "00010000" && $8 ~ "^[^@]*(mysql|maria)" && $8 !~ "mysqlx|router" { print $8; exit }' /proc/net/unix)
    }

    if command -v mariadb > /dev/null; then program=mariadb; else program=mysql; fi
    given_password=${MYSQL_PWD:-}

    # use_login NAME logs in as root with the password in this variable. A chart may set one that its image ignores, so the likely one can be
    # wrong. The application's user is no substitute, because it cannot see whether the server is a replica.
    use_login() {
      export MYSQL_PWD="$given_password"
      case $1 in
        likely) find_login;;
        none) user=root MYSQL_PWD='';;
        *) find_setting "$1" && user=root MYSQL_PWD=$value;;
      esac
    }

    # The login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    { [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE && use_login "$login"; } || use_login likely

    is_wrong_login() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'*) return 0;; esac
      return 1
    }

    # choose_login COMMAND... runs a statement with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD none; do
        use_login $login || continue
        case $tried in *"|$user|$MYSQL_PWD|"*) continue;; esac
        tried="$tried|$user|$MYSQL_PWD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_wrong_login "$login_error" || break
      done
      use_login likely
      return 1
    }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
      { sql_error=$(ask_server "$@" 2>&1 >&3) && return; } 3>&1
      if is_wrong_login "$sql_error" && choose_login ask_server; then ask_server "$@"; else echo "$sql_error" >&2; return 1; fi
    }

    ask_server() {
      [ -n "${socket:-}" ] || find_socket
      statements=$1
      shift
      client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --execute="$statements" "$@"
    }

    LOGIN_ADVICE="Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container to the password that the database has."

    # Sets `status` to the replica status as lines of NAME=VALUE, with the names of MySQL 8.4. It is empty in a server without a source,
    # and for a user who may not see it.
    read_replica_status() {
      if ! status=$(sql 'show replica status' --column-names --vertical 2>&1); then
        case $status in
        *'ERROR 1064'*) status=$(sql 'show slave status' --column-names --vertical) || return 1;;
        *'ERROR 1227'*) status='';;
        *) echo "$status" >&2; return 1;;
        esac
      fi
      [ -z "$status" ] || status=$(printf '%s\n' "$status" | sed 's/^ *//; s/: /=/; s/^Slave_/Replica_/; s/^\([A-Za-z_]*\)Master/\1Source/')
    }

    # MariaDB 12 prints OFF in place of 0.
    is_read_only() {
      read_only=$(sql 'select @@read_only') || exit 1
      [ "$read_only" != 0 ] && [ "$read_only" != OFF ]
    }

    read_replica_status
    if [ -n "$status" ] || is_read_only; then echo replica; else echo primary; fi
  writes.sh: |
    #!/bin/sh
    # Succeeds if nothing is known to prevent writes: the primary is not read-only and has free space, and no statement has waited 15 s for
    # a commit or a global lock. A replica asks its source. It does not write, because each write would add to the binary log.
    set -eu
    # Finds the client of MySQL or MariaDB, the login and the server's socket, and has the calls of the client.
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

    # Sets `user` and MYSQL_PWD. A replica may have only the root password of its source. If the image has made up a password for root,
    # only the application's user is left.
    find_login() {
      find_setting MARIADB_ROOT_USER MYSQL_ROOT_USER MARIADB_MASTER_ROOT_USER MYSQL_MASTER_ROOT_USER || value=root
      user=$value
      if find_setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD; then
        export MYSQL_PWD="$value"
      elif find_setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH && find_setting MARIADB_USER MYSQL_USER; then
        user=$value
        if find_setting MARIADB_PASSWORD MYSQL_PASSWORD; then export MYSQL_PWD="$value"; fi
      fi
    }

    # Sets `socket` to the one on which the server listens. The socket needs neither a port nor TLS, and root may log in only there.
    find_socket() {
      socket=''
      [ -r /proc/net/unix ] || return 0
      # The flags 00010000 mark a listener. Abstract sockets begin with @.
      socket=$(awk '$4 == "00010000" && $8 ~ "^[^@]*(mysql|maria)" && $8 !~ "mysqlx|router" { print $8; exit }' /proc/net/unix)
    }

    if command -v mariadb > /dev/null; then program=mariadb; else program=mysql; fi
    given_password=${MYSQL_PWD:-}

    # use_login NAME logs in as root with the password in this variable. A chart may set one that its image ignores, so the likely one can be
    # wrong. The application's user is no substitute, because it cannot see whether the server is a replica.
    use_login() {
      export MYSQL_PWD="$given_password"
      case $1 in
        likely) find_login;;
        none) user=root MYSQL_PWD='';;
        *) find_setting "$1" && user=root MYSQL_PWD=$value;;
      esac
    }

    # The login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    { [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE && use_login "$login"; } || use_login likely

    is_wrong_login() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'*) return 0;; esac
      return 1
    }

    # choose_login COMMAND... runs a statement with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD none; do
        use_login $login || continue
        case $tried in *"|$user|$MYSQL_PWD|"*) continue;; esac
        tried="$tried|$user|$MYSQL_PWD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_wrong_login "$login_error" || break
      done
      use_login likely
      return 1
    }

    fail() { echo "$1" >&2; exit 1; }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
      { sql_error=$(ask_server "$@" 2>&1 >&3) && return; } 3>&1
      if is_wrong_login "$sql_error" && choose_login ask_server; then ask_server "$@"; else echo "$sql_error" >&2; return 1; fi
    }

    ask_server() {
      [ -n "${socket:-}" ] || find_socket
      statements=$1
      shift
      client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --execute="$statements" "$@"
    }

    # remote HOST [OPTION...] calls another server. Its certificate seldom has the name by which a pod reaches it.
    remote() {
      host=$1
      shift
      if [ "$program" = mariadb ]; then set -- --skip-ssl-verify-server-cert "$@"; fi
      client --host="$host" --protocol=tcp "$@"
    }

    is_refusal() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'* | *'ERROR 1130'* | *'ERROR 1227'*) return 0;; esac
      return 1
    }

    # Warnings of the client come before its answer or its error.
    last_line() { printf '%s\n' "$1" | tail -n 1; }

    LOGIN_ADVICE="Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container to the password that the database has."

    # Sets `status` to the replica status as lines of NAME=VALUE, with the names of MySQL 8.4. It is empty in a server without a source,
    # and for a user who may not see it.
    read_replica_status() {
      if ! status=$(sql 'show replica status' --column-names --vertical 2>&1); then
        case $status in
        *'ERROR 1064'*) status=$(sql 'show slave status' --column-names --vertical) || return 1;;
        *'ERROR 1227'*) status='';;
        *) echo "$status" >&2; return 1;;
        esac
      fi
      [ -z "$status" ] || status=$(printf '%s\n' "$status" | sed 's/^ *//; s/: /=/; s/^Slave_/Replica_/; s/^\([A-Za-z_]*\)Master/\1Source/')
    }

    # field NAME prints a value of the status. Of several channels, it prints that of the first.
    field() { printf '%s\n' "$status" | sed -n "s/^$1=//p" | head -n 1; }

    # on_source STATEMENTS asks the server from which this one replicates.
    on_source() { remote "$(field Source_Host)" --port="$(field Source_Port)" --execute="$1"; }

    # Fails if the volume of this folder is known to have less than 1 MiB of free space.
    check_free_space() {
      free=$(df -Pk "$1" | sed -n '2s/.* \([0-9][0-9]*\)  *[0-9][0-9]*% .*/\1/p') || free=''
      [ "${free:-1024}" -ge 1024 ] ||
        fail "The volume of $1 in $GUARDIAN_POD has no space left. Enlarge its PVC, or remove old binary logs with PURGE BINARY LOGS."
    }

    OBSTACLE="select case
      when concat(@@read_only) not in ('0', 'OFF') then 'the server is read-only. Unless that is intended, run SET GLOBAL read_only = OFF in the primary'
      when exists (select 1 from information_schema.processlist where command in ('Query', 'Execute') and time >= 15 and (state like '%semi-sync ACK%'
        or state in ('Commit', 'waiting for handler commit', 'Waiting for commit lock', 'Waiting for global read lock', 'Waiting for backup lock')))
        then 'writes have waited 15 s for a commit or a global lock. Run SHOW PROCESSLIST in the primary to see what blocks them'
      else 'none' end"

    directory=$(sql 'select @@datadir' 2>&1) || fail "the server cannot be asked: $(last_line "$directory")"
    check_free_space "$(last_line "$directory")"
    read_replica_status
    if [ -z "$status" ]; then
      obstacle=$(sql "$OBSTACLE")
    elif ! obstacle=$(on_source "$OBSTACLE" 2>&1); then
      # A source that refuses the login is running.
      if is_refusal "$obstacle" || [ "$(field Replica_IO_Running)" = Yes ]; then exit 0; fi
      fail "the server is a replica, and its source $(field Source_Host) does not answer: $(last_line "$obstacle")"
    fi
    [ "$(last_line "$obstacle")" = none ] || fail "$(last_line "$obstacle")"
  caught-up.sh: |
    #!/bin/sh
    # Ends when this server is a primary, or a replica that has applied what its source had. It changes nothing.
    # If a replica does not replicate for two minutes, it fails, so that the history has the reason, and the guardian runs it again.
    set -eu
    # Finds the client of MySQL or MariaDB, the login and the server's socket, and has the calls of the client.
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

    # Sets `user` and MYSQL_PWD. A replica may have only the root password of its source. If the image has made up a password for root,
    # only the application's user is left.
    find_login() {
      find_setting MARIADB_ROOT_USER MYSQL_ROOT_USER MARIADB_MASTER_ROOT_USER MYSQL_MASTER_ROOT_USER || value=root
      user=$value
      if find_setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD; then
        export MYSQL_PWD="$value"
      elif find_setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH && find_setting MARIADB_USER MYSQL_USER; then
        user=$value
        if find_setting MARIADB_PASSWORD MYSQL_PASSWORD; then export MYSQL_PWD="$value"; fi
      fi
    }

    # Sets `socket` to the one on which the server listens. The socket needs neither a port nor TLS, and root may log in only there.
    find_socket() {
      socket=''
      [ -r /proc/net/unix ] || return 0
      # The flags 00010000 mark a listener. Abstract sockets begin with @.
      socket=$(awk '$4 == "00010000" && $8 ~ "^[^@]*(mysql|maria)" && $8 !~ "mysqlx|router" { print $8; exit }' /proc/net/unix)
    }

    if command -v mariadb > /dev/null; then program=mariadb; else program=mysql; fi
    given_password=${MYSQL_PWD:-}

    # use_login NAME logs in as root with the password in this variable. A chart may set one that its image ignores, so the likely one can be
    # wrong. The application's user is no substitute, because it cannot see whether the server is a replica.
    use_login() {
      export MYSQL_PWD="$given_password"
      case $1 in
        likely) find_login;;
        none) user=root MYSQL_PWD='';;
        *) find_setting "$1" && user=root MYSQL_PWD=$value;;
      esac
    }

    # The login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    { [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE && use_login "$login"; } || use_login likely

    is_wrong_login() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'*) return 0;; esac
      return 1
    }

    # choose_login COMMAND... runs a statement with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD none; do
        use_login $login || continue
        case $tried in *"|$user|$MYSQL_PWD|"*) continue;; esac
        tried="$tried|$user|$MYSQL_PWD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_wrong_login "$login_error" || break
      done
      use_login likely
      return 1
    }

    fail() { echo "$1" >&2; exit 1; }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
      { sql_error=$(ask_server "$@" 2>&1 >&3) && return; } 3>&1
      if is_wrong_login "$sql_error" && choose_login ask_server; then ask_server "$@"; else echo "$sql_error" >&2; return 1; fi
    }

    ask_server() {
      [ -n "${socket:-}" ] || find_socket
      statements=$1
      shift
      client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --execute="$statements" "$@"
    }

    # remote HOST [OPTION...] calls another server. Its certificate seldom has the name by which a pod reaches it.
    remote() {
      host=$1
      shift
      if [ "$program" = mariadb ]; then set -- --skip-ssl-verify-server-cert "$@"; fi
      client --host="$host" --protocol=tcp "$@"
    }

    is_refusal() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'* | *'ERROR 1130'* | *'ERROR 1227'*) return 0;; esac
      return 1
    }

    # Warnings of the client come before its answer or its error.
    last_line() { printf '%s\n' "$1" | tail -n 1; }

    LOGIN_ADVICE="Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container to the password that the database has."

    # Waits until the server answers. The temporary server of an image's first start or upgrade has no network, and does not count.
    # It also refuses the login until the image has set the password, so a refusal counts only after two minutes.
    wait_for_server() {
      refused_since=''
      until answer=$(sql 'select @@skip_networking' 2>&1) && [ "$(last_line "$answer")" = 0 ]; do
        now=$(date +%s)
        is_refusal "$answer" || refused_since=$now
        [ $((now - ${refused_since:=$now})) -lt 120 ] || fail "The server refuses the user $user. $LOGIN_ADVICE $(last_line "$answer")"
        sleep 1
      done
    }

    # Sets `status` to the replica status as lines of NAME=VALUE, with the names of MySQL 8.4. It is empty in a server without a source,
    # and for a user who may not see it.
    read_replica_status() {
      if ! status=$(sql 'show replica status' --column-names --vertical 2>&1); then
        case $status in
        *'ERROR 1064'*) status=$(sql 'show slave status' --column-names --vertical) || return 1;;
        *'ERROR 1227'*) status='';;
        *) echo "$status" >&2; return 1;;
        esac
      fi
      [ -z "$status" ] || status=$(printf '%s\n' "$status" | sed 's/^ *//; s/: /=/; s/^Slave_/Replica_/; s/^\([A-Za-z_]*\)Master/\1Source/')
    }

    # field NAME prints a value of the status. Of several channels, it prints that of the first.
    field() { printf '%s\n' "$status" | sed -n "s/^$1=//p" | head -n 1; }

    # Succeeds if both threads of every channel run.
    is_replicating() { ! printf '%s\n' "$status" | grep -E '^Replica_(IO|SQL)_Running=' | grep -qv '=Yes$'; }

    # Prints why replication does not run. The error of a statement can quote rows, so only its number is printed.
    replication_error() {
      if [ "$(field Last_SQL_Errno)" != 0 ]; then
        echo "Its SQL thread has stopped with error $(field Last_SQL_Errno), which SHOW REPLICA STATUS explains."
      elif [ "$(field Last_IO_Errno)" != 0 ]; then
        field Last_IO_Error
      else
        echo "If replication was stopped by hand, run START REPLICA. If this server is the primary now, run RESET REPLICA ALL."
      fi
    }

    # on_source STATEMENTS asks the server from which this one replicates.
    on_source() { remote "$(field Source_Host)" --port="$(field Source_Port)" --execute="$1"; }

    # MariaDB 12 prints OFF in place of 0.
    is_read_only() {
      read_only=$(sql 'select @@read_only') || exit 1
      [ "$read_only" != 0 ] && [ "$read_only" != OFF ]
    }

    # Prints a position in the binary log as one number. The arguments are the name of the file and the offset.
    log_position() {
      # The shell would read leading zeros as octal.
      number=$(printf '%s\n' "${1##*.}" | sed 's/^0*//')
      echo $((${number:-0} << 36 | ${2:-0}))
    }

    # Prints the end of the source's binary log. If the source does not accept this login, the end of what has arrived has to do.
    source_position() {
      if answer=$(on_source 'show binary log status' 2> /dev/null || on_source 'show master status' 2> /dev/null) && [ -n "$answer" ]; then
        log_position "$(printf '%s\n' "$answer" | cut -f1)" "$(printf '%s\n' "$answer" | cut -f2)"
      else
        received_position
      fi
    }

    received_position() { log_position "$(field Source_Log_File)" "$(field Read_Source_Log_Pos)"; }

    # A replica that delays its transactions on purpose only has to receive them. So does one that has applied all that it has received:
    # its applied position may stay behind the last events, which are no transactions.
    own_position() {
      case $(field SQL_Delay)/$(field Seconds_Behind_Source)/$(field Replica_SQL_Running_State) in
      [1-9]* | */0/*"has read all relay log"*) received_position;;
      *) log_position "$(field Relay_Source_Log_File)" "$(field Exec_Source_Log_Pos)";;
      esac
    }

    is_group_member() {
      [ "$(sql "select member_state from performance_schema.replication_group_members where member_id = @@server_uuid" 2> /dev/null)" = ONLINE ]
    }

    # Ends the script unless this server is still to get a source, as from a sidecar.
    check_server_without_source() {
      if [ "$GUARDIAN_REPLICAS" = 1 ] || ! is_read_only || is_group_member; then echo "This server accepts connections, and has no source."; exit 0; fi
      problem="This server is read-only, and has no source. If it is the primary, turn off read_only."
    }

    goal='' since=''
    while wait_for_server; do
      read_replica_status
      now=$(date +%s)
      if [ -z "$status" ]; then
        check_server_without_source
      elif is_replicating; then
        [ -n "$goal" ] || goal=$(source_position)
        if [ "$(own_position)" -ge "$goal" ]; then echo "This replica has caught up with $(field Source_Host)."; exit 0; fi
        since=$now
      else
        goal='' problem="This replica does not replicate from $(field Source_Host). $(replication_error)"
      fi
      [ $((now - ${since:=$now})) -lt 120 ] || fail "$problem"
      sleep 1
    done
  metric.sh: |
    #!/bin/sh
    # Prints the metric that GUARDIAN_HOOK names.
    set -eu
    # Finds the client of MySQL or MariaDB, the login and the server's socket, and has the calls of the client.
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

    # Sets `user` and MYSQL_PWD. A replica may have only the root password of its source. If the image has made up a password for root,
    # only the application's user is left.
    find_login() {
      find_setting MARIADB_ROOT_USER MYSQL_ROOT_USER MARIADB_MASTER_ROOT_USER MYSQL_MASTER_ROOT_USER || value=root
      user=$value
      if find_setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD; then
        export MYSQL_PWD="$value"
      elif find_setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH && find_setting MARIADB_USER MYSQL_USER; then
        user=$value
        if find_setting MARIADB_PASSWORD MYSQL_PASSWORD; then export MYSQL_PWD="$value"; fi
      fi
    }

    # Sets `socket` to the one on which the server listens. The socket needs neither a port nor TLS, and root may log in only there.
    find_socket() {
      socket=''
      [ -r /proc/net/unix ] || return 0
      # The flags 00010000 mark a listener. Abstract sockets begin with @.
      socket=$(awk '$4 == "00010000" && $8 ~ "^[^@]*(mysql|maria)" && $8 !~ "mysqlx|router" { print $8; exit }' /proc/net/unix)
    }

    if command -v mariadb > /dev/null; then program=mariadb; else program=mysql; fi
    given_password=${MYSQL_PWD:-}

    # use_login NAME logs in as root with the password in this variable. A chart may set one that its image ignores, so the likely one can be
    # wrong. The application's user is no substitute, because it cannot see whether the server is a replica.
    use_login() {
      export MYSQL_PWD="$given_password"
      case $1 in
        likely) find_login;;
        none) user=root MYSQL_PWD='';;
        *) find_setting "$1" && user=root MYSQL_PWD=$value;;
      esac
    }

    # The login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    { [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE && use_login "$login"; } || use_login likely

    is_wrong_login() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'*) return 0;; esac
      return 1
    }

    # choose_login COMMAND... runs a statement with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD none; do
        use_login $login || continue
        case $tried in *"|$user|$MYSQL_PWD|"*) continue;; esac
        tried="$tried|$user|$MYSQL_PWD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_wrong_login "$login_error" || break
      done
      use_login likely
      return 1
    }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
      { sql_error=$(ask_server "$@" 2>&1 >&3) && return; } 3>&1
      if is_wrong_login "$sql_error" && choose_login ask_server; then ask_server "$@"; else echo "$sql_error" >&2; return 1; fi
    }

    ask_server() {
      [ -n "${socket:-}" ] || find_socket
      statements=$1
      shift
      client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --execute="$statements" "$@"
    }

    LOGIN_ADVICE="Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container to the password that the database has."

    # Sets `status` to the replica status as lines of NAME=VALUE, with the names of MySQL 8.4. It is empty in a server without a source,
    # and for a user who may not see it.
    read_replica_status() {
      if ! status=$(sql 'show replica status' --column-names --vertical 2>&1); then
        case $status in
        *'ERROR 1064'*) status=$(sql 'show slave status' --column-names --vertical) || return 1;;
        *'ERROR 1227'*) status='';;
        *) echo "$status" >&2; return 1;;
        esac
      fi
      [ -z "$status" ] || status=$(printf '%s\n' "$status" | sed 's/^ *//; s/: /=/; s/^Slave_/Replica_/; s/^\([A-Za-z_]*\)Master/\1Source/')
    }

    # field NAME prints a value of the status. Of several channels, it prints that of the first.
    field() { printf '%s\n' "$status" | sed -n "s/^$1=//p" | head -n 1; }

    # Succeeds if both threads of every channel run.
    is_replicating() { ! printf '%s\n' "$status" | grep -E '^Replica_(IO|SQL)_Running=' | grep -qv '=Yes$'; }

    case $GUARDIAN_HOOK in
    *follows)
      read_replica_status
      if is_replicating; then echo 1; else echo 0; fi;;
    *lag_seconds)
      read_replica_status
      lag=$(field Seconds_Behind_Source)
      # A replica that does not replicate does not know its lag.
      [ "$lag" = NULL ] || echo "${lag:-0}";;
    *ratio)
      answer=$(sql "show global status like 'Threads_connected'; select @@max_connections")
      printf '%s\n' "$answer" | awk 'NR == 1 { used = $2 } NR == 2 { printf "%.3f\n", used / $1 }';;
    esac
  identity.sh: |
    #!/bin/sh
    # Prints a token that names the creation of the data. It comes from the content of the volume, so restarts, upgrades and restores keep it.
    set -eu
    # Finds the client of MySQL or MariaDB, the login and the server's socket, and has the calls of the client.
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

    # Sets `user` and MYSQL_PWD. A replica may have only the root password of its source. If the image has made up a password for root,
    # only the application's user is left.
    find_login() {
      find_setting MARIADB_ROOT_USER MYSQL_ROOT_USER MARIADB_MASTER_ROOT_USER MYSQL_MASTER_ROOT_USER || value=root
      user=$value
      if find_setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD; then
        export MYSQL_PWD="$value"
      elif find_setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH && find_setting MARIADB_USER MYSQL_USER; then
        user=$value
        if find_setting MARIADB_PASSWORD MYSQL_PASSWORD; then export MYSQL_PWD="$value"; fi
      fi
    }

    # Sets `socket` to the one on which the server listens. The socket needs neither a port nor TLS, and root may log in only there.
    find_socket() {
      socket=''
      [ -r /proc/net/unix ] || return 0
      # The flags 00010000 mark a listener. Abstract sockets begin with @.
      socket=$(awk '$4 == "00010000" && $8 ~ "^[^@]*(mysql|maria)" && $8 !~ "mysqlx|router" { print $8; exit }' /proc/net/unix)
    }

    if command -v mariadb > /dev/null; then program=mariadb; else program=mysql; fi
    given_password=${MYSQL_PWD:-}

    # use_login NAME logs in as root with the password in this variable. A chart may set one that its image ignores, so the likely one can be
    # wrong. The application's user is no substitute, because it cannot see whether the server is a replica.
    use_login() {
      export MYSQL_PWD="$given_password"
      case $1 in
        likely) find_login;;
        none) user=root MYSQL_PWD='';;
        *) find_setting "$1" && user=root MYSQL_PWD=$value;;
      esac
    }

    # The login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    { [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE && use_login "$login"; } || use_login likely

    is_wrong_login() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'*) return 0;; esac
      return 1
    }

    # choose_login COMMAND... runs a statement with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD none; do
        use_login $login || continue
        case $tried in *"|$user|$MYSQL_PWD|"*) continue;; esac
        tried="$tried|$user|$MYSQL_PWD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_wrong_login "$login_error" || break
      done
      use_login likely
      return 1
    }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    ask_server() {
      [ -n "${socket:-}" ] || find_socket
      statements=$1
      shift
      client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --execute="$statements" "$@"
    }

    # Warnings of the client come before its answer or its error.
    last_line() { printf '%s\n' "$1" | tail -n 1; }

    LOGIN_ADVICE="Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container to the password that the database has."

    # The digest is too short to give away a password in the text.
    short_digest() { printf '%s' "$1" | sha256sum | cut -c 1-6; }

    # note_failure ACCOUNT STATE SECONDS CODE notes that a login has failed. The note holds for these seconds, unless the state changes.
    note_failure() {
      ${may_write:-true} || return 0
      { echo "$(short_digest "$2") $(($(date +%s) + $3)) $4" > "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null || true
    }

    # recall_failure ACCOUNT STATE sets `code` to that of a note which still holds, and fails if there is none.
    recall_failure() {
      { read -r _digest _end code < "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null &&
        [ "$_digest" = "$(short_digest "$2")" ] && [ "$(date +%s)" -lt "${_end:-0}" ]
    }

    # The task store-password logs in with the password in this file, if the server accepts none that the pod has.
    PREVIOUS_PASSWORD=/guardian/previous-password

    ROOT_VARIABLES='MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD'

    # error_code OUTPUT prints the number of the client's error. Its text may quote a statement.
    error_code() { printf '%s\n' "$1" | sed -n 's/^ERROR \([0-9]*\).*/\1/p' | tail -n 1; }

    # The password is wrong or has expired, or wrong ones have blocked the account.
    is_rejection() {
      case $1 in 1045 | 1698 | 1820 | 1862 | 3955 | 4150) return 0;; esac
      return 1
    }

    # Chooses the login, or fails with the number of the error in `code`. `server_run` is the inode of the socket, which each start changes.
    log_in() {
      find_socket
      server_run=$(awk -v socket="$socket" '$4 == "00010000" && $8 == socket { printf "%s", $7 }' /proc/net/unix 2> /dev/null) || true
      own_state=$server_run$(for variable in $ROOT_VARIABLES MARIADB_PASSWORD MYSQL_PASSWORD; do ! find_setting "$variable" || printf ' %s' "$variable=$value"; done)
      if recall_failure 'the hooks' "$own_state"; then use_login likely; return 1; fi
      login_error=$(ask_server 'select 1' 2>&1) && return
      if is_wrong_login "$login_error" && choose_login ask_server; then return; fi
      code=$(error_code "$login_error")
      if is_rejection "$code"; then note_failure 'the hooks' "$own_state" 300 "$code"; fi
      return 1
    }

    # Sets `product`, `version`, `series` (804 for 8.4), `port`, `folder` and `is_temporary`.
    # The server that an image runs for its first start or for an upgrade has no network. Bitnami's listens only on loopback, and does not replicate.
    describe_server() {
      answer=$(ask_server 'select version(), @@port, @@skip_networking, @@bind_address, @@datadir') || return 1
      IFS=$(printf '\t') read -r version port has_no_network addresses folder <<END
    $answer
    END
      case $version in *MariaDB*) product=MariaDB;; *) product=MySQL;; esac
      version=${version%%[!0-9.]*} folder=${folder%/} is_temporary=false
      series=$(echo "$version" | series_of)
      case $has_no_network/$addresses in
        1/* | ON/*) is_temporary=true;;
        */127.0.0.1) if runs_without_replication; then is_temporary=true; fi;;
      esac
    }

    series_of() { awk -F . '$1 ~ "^[0-9]+$" && $2 ~ "^[0-9]+$" { print $1 * 100 + $2; exit }'; }

    runs_without_replication() { cat /proc/[0-9]*/cmdline 2> /dev/null | tr '\0' '\n' | grep -qxE -e '--skip-(slave|replica)-start'; }

    # The control file of the engine Aria, which has the system tables, begins with a UUID from the first start.
    mariadb_token() {
      logs=$(ask_server "show global variables like 'aria_log_dir_path'" | cut -f2)
      (cd "$folder" && od -An -j4 -N16 -tx1 "${logs:-.}/aria_log_control") | tr -d ' \n'
    }

    # The initialisation fills the table server_cost. server_uuid is only for a login that may not read it, because start scripts and
    # XtraBackup remove the file that has that UUID.
    mysql_token() {
      if token=$(ask_server 'select min(unix_timestamp(last_update)) from mysql.server_cost' 2>&1); then
        last_line "$token"
      elif [ "$(error_code "$token")" = 1142 ]; then
        ask_server 'select @@server_uuid'
      fi
    }

    if ! log_in || ! describe_server || $is_temporary; then exit 0; fi
    if [ "$product" = MariaDB ]; then token=$(mariadb_token); else token=$(mysql_token); fi
    case $token in '' | NULL) ;; *) echo "created: $token";; esac
  inspect.sh: |
    #!/bin/sh
    # Prints the server's version and folder, the releases that would lock out its accounts, and the passwords of the pod that it rejects.
    set -u
    # Finds the client of MySQL or MariaDB, the login and the server's socket, and has the calls of the client.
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

    # Sets `user` and MYSQL_PWD. A replica may have only the root password of its source. If the image has made up a password for root,
    # only the application's user is left.
    find_login() {
      find_setting MARIADB_ROOT_USER MYSQL_ROOT_USER MARIADB_MASTER_ROOT_USER MYSQL_MASTER_ROOT_USER || value=root
      user=$value
      if find_setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD; then
        export MYSQL_PWD="$value"
      elif find_setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH && find_setting MARIADB_USER MYSQL_USER; then
        user=$value
        if find_setting MARIADB_PASSWORD MYSQL_PASSWORD; then export MYSQL_PWD="$value"; fi
      fi
    }

    # Sets `socket` to the one on which the server listens. The socket needs neither a port nor TLS, and root may log in only there.
    find_socket() {
      socket=''
      [ -r /proc/net/unix ] || return 0
      # The flags 00010000 mark a listener. Abstract sockets begin with @.
      socket=$(awk '$4 == "00010000" && $8 ~ "^[^@]*(mysql|maria)" && $8 !~ "mysqlx|router" { print $8; exit }' /proc/net/unix)
    }

    if command -v mariadb > /dev/null; then program=mariadb; else program=mysql; fi
    given_password=${MYSQL_PWD:-}

    # use_login NAME logs in as root with the password in this variable. A chart may set one that its image ignores, so the likely one can be
    # wrong. The application's user is no substitute, because it cannot see whether the server is a replica.
    use_login() {
      export MYSQL_PWD="$given_password"
      case $1 in
        likely) find_login;;
        none) user=root MYSQL_PWD='';;
        *) find_setting "$1" && user=root MYSQL_PWD=$value;;
      esac
    }

    # The login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    { [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE && use_login "$login"; } || use_login likely

    is_wrong_login() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'*) return 0;; esac
      return 1
    }

    # choose_login COMMAND... runs a statement with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD none; do
        use_login $login || continue
        case $tried in *"|$user|$MYSQL_PWD|"*) continue;; esac
        tried="$tried|$user|$MYSQL_PWD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_wrong_login "$login_error" || break
      done
      use_login likely
      return 1
    }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
      { sql_error=$(ask_server "$@" 2>&1 >&3) && return; } 3>&1
      if is_wrong_login "$sql_error" && choose_login ask_server; then ask_server "$@"; else echo "$sql_error" >&2; return 1; fi
    }

    ask_server() {
      [ -n "${socket:-}" ] || find_socket
      statements=$1
      shift
      client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --execute="$statements" "$@"
    }

    LOGIN_ADVICE="Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container to the password that the database has."

    # Sets `status` to the replica status as lines of NAME=VALUE, with the names of MySQL 8.4. It is empty in a server without a source,
    # and for a user who may not see it.
    read_replica_status() {
      if ! status=$(sql 'show replica status' --column-names --vertical 2>&1); then
        case $status in
        *'ERROR 1064'*) status=$(sql 'show slave status' --column-names --vertical) || return 1;;
        *'ERROR 1227'*) status='';;
        *) echo "$status" >&2; return 1;;
        esac
      fi
      [ -z "$status" ] || status=$(printf '%s\n' "$status" | sed 's/^ *//; s/: /=/; s/^Slave_/Replica_/; s/^\([A-Za-z_]*\)Master/\1Source/')
    }

    # The login of the commands that only observe the server. They do not repeat a rejected one for five minutes.
    # What the checks of passwords have in common: the address that clients use, and notes of failed logins, so that those are seldom repeated.
    # Prints what to do about a password that the database has stored, and that differs from the pod's.
    password_remedies() {
      printf '%s ' "If the Secret has the database's password, restart the pod, because its variable is outdated." \
        "If the Secret has changed by mistake, restore it, and restart the pod." "To give the database the new password, run"
      printf '%s' "\`guardian run -n ${GUARDIAN_NAMESPACE:-NAMESPACE} ${GUARDIAN_SET:-SET} store-password\`."
    }

    # Prints the address at which clients reach this pod, as the kubelet has written it down. In the host's network, it prints nothing.
    own_address() {
      awk -v pod="$GUARDIAN_POD" '$1 !~ /^(#|127[.]|::1$)/ { for (n = 2; n <= NF; n++) if ($n == pod) { print $1; exit } }' /etc/hosts 2> /dev/null || true
    }

    # source_of NAME prints whether this setting comes from the variable, or from the file that NAME_FILE names.
    source_of() {
      eval "_variable=\${$1:-} _file=\${${1}_FILE:-}"
      if [ -n "$_variable" ]; then echo "the variable $1"; else echo "the file $(printable "$_file")"; fi
    }

    printable() { printf '%.80s' "$1" | tr '\000-\037' ' '; }

    # The digest is too short to give away a password in the text.
    short_digest() { printf '%s' "$1" | sha256sum | cut -c 1-6; }

    # note_failure ACCOUNT STATE SECONDS CODE notes that a login has failed. The note holds for these seconds, unless the state changes.
    note_failure() {
      ${may_write:-true} || return 0
      { echo "$(short_digest "$2") $(($(date +%s) + $3)) $4" > "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null || true
    }

    # recall_failure ACCOUNT STATE sets `code` to that of a note which still holds, and fails if there is none.
    recall_failure() {
      { read -r _digest _end code < "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null &&
        [ "$_digest" = "$(short_digest "$2")" ] && [ "$(date +%s)" -lt "${_end:-0}" ]
    }

    # report_rejection ACCOUNT SETTING [CONSEQUENCE]
    report_rejection() {
      printf '%s\n' "error: The server rejects the password of $(printable "$1") in $(source_of "$2")${3:-}. The Secret may have changed since the database was created. $(password_remedies) [password-rejected]"
    }

    # report_unchecked ACCOUNT REASON
    report_unchecked() { printf '%s\n' "warning: The password of $(printable "$1") was not checked, because $2. [not-checked]"; }

    # The task store-password logs in with the password in this file, if the server accepts none that the pod has.
    PREVIOUS_PASSWORD=/guardian/previous-password

    ROOT_VARIABLES='MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD'

    # error_code OUTPUT prints the number of the client's error. Its text may quote a statement.
    error_code() { printf '%s\n' "$1" | sed -n 's/^ERROR \([0-9]*\).*/\1/p' | tail -n 1; }

    # The password is wrong or has expired, or wrong ones have blocked the account.
    is_rejection() {
      case $1 in 1045 | 1698 | 1820 | 1862 | 3955 | 4150) return 0;; esac
      return 1
    }

    # Chooses the login, or fails with the number of the error in `code`. `server_run` is the inode of the socket, which each start changes.
    log_in() {
      find_socket
      server_run=$(awk -v socket="$socket" '$4 == "00010000" && $8 == socket { printf "%s", $7 }' /proc/net/unix 2> /dev/null) || true
      own_state=$server_run$(for variable in $ROOT_VARIABLES MARIADB_PASSWORD MYSQL_PASSWORD; do ! find_setting "$variable" || printf ' %s' "$variable=$value"; done)
      if recall_failure 'the hooks' "$own_state"; then use_login likely; return 1; fi
      login_error=$(ask_server 'select 1' 2>&1) && return
      if is_wrong_login "$login_error" && choose_login ask_server; then return; fi
      code=$(error_code "$login_error")
      if is_rejection "$code"; then note_failure 'the hooks' "$own_state" 300 "$code"; fi
      return 1
    }

    # Sets `product`, `version`, `series` (804 for 8.4), `port`, `folder` and `is_temporary`.
    # The server that an image runs for its first start or for an upgrade has no network. Bitnami's listens only on loopback, and does not replicate.
    describe_server() {
      answer=$(ask_server 'select version(), @@port, @@skip_networking, @@bind_address, @@datadir') || return 1
      IFS=$(printf '\t') read -r version port has_no_network addresses folder <<END
    $answer
    END
      case $version in *MariaDB*) product=MariaDB;; *) product=MySQL;; esac
      version=${version%%[!0-9.]*} folder=${folder%/} is_temporary=false
      series=$(echo "$version" | series_of)
      case $has_no_network/$addresses in
        1/* | ON/*) is_temporary=true;;
        */127.0.0.1) if runs_without_replication; then is_temporary=true; fi;;
      esac
    }

    series_of() { awk -F . '$1 ~ "^[0-9]+$" && $2 ~ "^[0-9]+$" { print $1 * 100 + $2; exit }'; }

    runs_without_replication() { cat /proc/[0-9]*/cmdline 2> /dev/null | tr '\0' '\n' | grep -qxE -e '--skip-(slave|replica)-start'; }

    # Finds the passwords that the pod has, and logs in with each as a client does: over the network, at the pod's own address.

    # A chart may set the variables of both products. The images prefer their own.
    find_own_setting() {
      if [ "$product" = MySQL ]; then find_setting "MYSQL_$1" "MARIADB_$1"; else find_setting "MARIADB_$1" "MYSQL_$1"; fi
    }

    root_user() {
      if find_own_setting ROOT_USER || find_own_setting MASTER_ROOT_USER; then printf %s "$value"; else echo root; fi
    }

    # Sets `name` to the setting that has the password of the hooks' login. It fails if they log in without one.
    find_own_password() {
      for variable in $ROOT_VARIABLES MARIADB_PASSWORD MYSQL_PASSWORD; do
        if find_setting "$variable" && [ "$value" = "$MYSQL_PWD" ]; then return 0; fi
      done
      return 1
    }

    # for_each_password FUNCTION calls it for root and for the application, with the account, the password and the name of the setting.
    # Of several passwords for root, the one that works on the socket counts, because the image ignores the others.
    for_each_password() {
      root=''
      if find_own_password && [ "${name#*ROOT}" != "$name" ]; then
        root=$user
      elif find_own_setting ROOT_PASSWORD || find_own_setting MASTER_ROOT_PASSWORD; then
        root=$(root_user)
      fi
      [ -z "$root" ] || "$1" "$root" "$value" "$name"
      if find_own_setting USER && application=$value && [ "$application" != "$root" ] && find_own_setting PASSWORD; then
        "$1" "$application" "$value" "$name"
      fi
    }

    as_bytes() { echo "x'$(printf %s "$1" | od -An -v -tx1 | tr -d ' \n')'"; }

    # Prints the condition for an account whose host, a pattern or a network, covers the pod's address.
    covers_address() {
      mask="substring_index(host, '/', -1)"
      echo "ifnull('$address' like host or host like '%/%' and inet_aton(substring_index(host, '/', 1)) =
        inet_aton('$address') & if($mask like '%.%', inet_aton($mask), ~0 << 32 - $mask), 0)"
    }

    HAS_PASSWORD="cast(plugin as binary) in ('', 'mysql_native_password', 'caching_sha2_password', 'sha256_password', 'ed25519', 'parsec')"

    # list_accounts USER prints a line for each account of this name: what stands in the way of a login, and the hash of the password.
    list_accounts() {
      if [ "$product" = MariaDB ]; then
        can_lock='@@max_password_errors < 4294967295'
      elif [ "$series" -ge 800 ]; then
        can_lock="json_extract(user_attributes, '\$.Password_locking.failed_login_attempts') > 0"
      else
        can_lock=false
      fi
      ask_server "select case when host = @@hostname then 'shadow' when not $(covers_address) then 'elsewhere' when not $HAS_PASSWORD then 'plugin'
          when cast(ssl_type as binary) in ('X509', 'SPECIFIED') then 'certificate' when $can_lock then 'locks' else 'open' end, hex(authentication_string)
        from mysql.user where cast(user as binary) = $(as_bytes "$1") or user = '' and host = @@hostname"
    }

    # try_password USER PASSWORD prints 0, or the number of the error. No option file may supply another password.
    try_password() {
      if [ "$program" = mariadb ] || [ "$product" = MariaDB ]; then tls='--loose-ssl --loose-skip-ssl-verify-server-cert'; else tls=''; fi
      if outcome=$(MYSQL_PWD=$2 "$program" --no-defaults $tls --user="$1" --host="$address" --port="$port" --protocol=tcp --connect-timeout=3 \
        --execute='select 1' 2>&1); then echo 0; else error_code "$outcome" | grep . || echo 2000; fi
    }

    # Prints why a login would prove nothing, or could do harm.
    obstacle_in() {
      case $1 in
        *shadow*) echo "an account for the pod's host name takes precedence";;
        *plugin*) echo "the account logs in through another plugin";;
        *certificate*) echo "the account needs a client certificate";;
        *locks*) echo "failed logins would lock the account";;
        *open*) ;;
        *) echo "the account may not log in from the pod's address";;
      esac
    }

    PLUGIN_IS_OFF=1524

    report_missing_plugin() {
      printf '%s ' "error: The server has not loaded the authentication plugin of $(printable "$1"), so that account is locked out. Start MySQL 8.4" \
        "with --mysql-native-password=ON, and run ALTER USER ... IDENTIFIED WITH caching_sha2_password BY ... for the account."
      echo '[password-rejected]'
    }

    # A rejected password is tried again when it, the account or the server's run has changed, and otherwise after an hour.
    check_password() {
      accounts=$(list_accounts "$1" 2>&1) || { report_unchecked "$1" "the user $(printable "$user") cannot read the accounts"; return; }
      if [ -z "$accounts" ]; then
        # A new replica gets the accounts from its source.
        if read_replica_status && [ -z "$status" ]; then report_rejection "$1" "$3" ', and has no such account'; else report_unchecked "$1" 'this replica lacks the account'; fi
        return
      fi
      obstacle=$(obstacle_in "$accounts")
      [ -z "$obstacle" ] || { report_unchecked "$1" "$obstacle"; return; }
      state="$server_run $accounts $2"
      if ! recall_failure "$1" "$state"; then
        code=$(try_password "$1" "$2")
        if is_rejection "$code"; then note_failure "$1" "$state" 3600 "$code"; elif [ "$code" != 0 ]; then note_failure "$1" "$state" 300 "$code"; fi
      fi
      if [ "$code" = 0 ]; then
        printf '%s\n' "ok: The server accepts the password of $(printable "$1") in $(source_of "$3")."
      elif is_rejection "$code"; then
        report_rejection "$1" "$3"
      elif [ "$code" = $PLUGIN_IS_OFF ]; then
        report_missing_plugin "$1"
      else
        report_unchecked "$1" "a login at the pod's address ends with error $code"
      fi
    }

    print_setting() { echo "$3"; }

    report_passwords() {
      address=$(own_address)
      if [ -z "$(for_each_password print_setting)" ]; then
        report_unchecked root 'the pod has none'
      elif [ -z "$address" ]; then
        report_unchecked 'each account' "/etc/hosts does not have the pod's address"
      else
        for_each_password check_password
      fi
    }

    # Reports why log_in has failed. The other passwords are not tried then, because it is unknown whether that would lock an account.
    report_failed_login() {
      if [ "${code:-}" = $PLUGIN_IS_OFF ]; then
        report_missing_plugin "$user"
      elif ! is_rejection "${code:-}"; then
        echo "error: The hooks cannot log in as $(printable "$user") (ERROR ${code:-2000}). Check that the server runs. [not-checked]"
      elif find_own_password; then
        report_rejection "$user" "$name" " (ERROR $code), so the hooks cannot log in either"
      else
        echo "error: The hooks cannot log in as $(printable "$user") (ERROR $code). $LOGIN_ADVICE [not-checked]"
      fi
    }

    # MySQL 8.4 turns the plugin mysql_native_password off unless an option asks for it, and 9.0 lacks it. Both upgrade the files first.
    # While the plugin is off, its accounts cannot log in anyway.
    report_old_plugin() {
      [ "$product" = MySQL ] && [ "$series" -lt 900 ] || return 0
      if ! old=$(ask_server "select left(concat(user, '@', host), 40) from mysql.user where plugin = 'mysql_native_password' and account_locked = 'N'
        and exists (select 1 from information_schema.plugins where plugin_name = 'mysql_native_password' and plugin_status = 'ACTIVE')
        order by user, host limit 4" 2> /dev/null); then
        echo "warning: The user $(printable "$user") cannot read the accounts, so it is unknown whether an upgrade would lock some out. [not-checked]"
        echo 'limits: unknown'
        return
      fi
      [ -n "$old" ] || return 0
      old=$(printf '%s\n' "$old" | awk 'NR < 4 { printf "%s%s", (NR > 1 ? ", " : ""), $0 } NR == 4 { printf " and others" }')
      if [ "$series" -lt 800 ]; then remedy='In MySQL 8.0, run'; else remedy=Run; fi
      remedy="$remedy ALTER USER ... IDENTIFIED WITH caching_sha2_password BY ... for each"
      option="start it with the argument --mysql-native-password=ON. The guardian cannot see that option in a file, so allow the change then."
      printf '%s\n' "blocks: 8.4 MySQL 8.4 turns off mysql_native_password, and would lock out $old. $remedy, or $option"
      printf '%s\n' "blocks: 9.0 MySQL 9 lacks mysql_native_password, and would lock out $old. $remedy."
    }

    if ! log_in; then
      is_rejection "$code" || [ "$code" = $PLUGIN_IS_OFF ] || exit 1
      report_failed_login
      exit 0
    fi
    describe_server || exit 1
    if $is_temporary; then exit 0; fi
    echo "version: $product $version"
    printf '%s\n' "folder: $folder"
    report_old_plugin
    report_passwords | sed '/^ok/d'
  store-password.sh: |
    #!/bin/sh
    # Makes the server accept the passwords that this pod has for root and for the application. It creates no account, and changes no privilege.
    # The account for replication keeps its password, because each replica has stored the old one.
    set -eu
    # Finds the client of MySQL or MariaDB, the login and the server's socket, and has the calls of the client.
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

    # Sets `user` and MYSQL_PWD. A replica may have only the root password of its source. If the image has made up a password for root,
    # only the application's user is left.
    find_login() {
      find_setting MARIADB_ROOT_USER MYSQL_ROOT_USER MARIADB_MASTER_ROOT_USER MYSQL_MASTER_ROOT_USER || value=root
      user=$value
      if find_setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD; then
        export MYSQL_PWD="$value"
      elif find_setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH && find_setting MARIADB_USER MYSQL_USER; then
        user=$value
        if find_setting MARIADB_PASSWORD MYSQL_PASSWORD; then export MYSQL_PWD="$value"; fi
      fi
    }

    # Sets `socket` to the one on which the server listens. The socket needs neither a port nor TLS, and root may log in only there.
    find_socket() {
      socket=''
      [ -r /proc/net/unix ] || return 0
      # The flags 00010000 mark a listener. Abstract sockets begin with @.
      socket=$(awk '$4 == "00010000" && $8 ~ "^[^@]*(mysql|maria)" && $8 !~ "mysqlx|router" { print $8; exit }' /proc/net/unix)
    }

    if command -v mariadb > /dev/null; then program=mariadb; else program=mysql; fi
    given_password=${MYSQL_PWD:-}

    # use_login NAME logs in as root with the password in this variable. A chart may set one that its image ignores, so the likely one can be
    # wrong. The application's user is no substitute, because it cannot see whether the server is a replica.
    use_login() {
      export MYSQL_PWD="$given_password"
      case $1 in
        likely) find_login;;
        none) user=root MYSQL_PWD='';;
        *) find_setting "$1" && user=root MYSQL_PWD=$value;;
      esac
    }

    # The login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    { [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE && use_login "$login"; } || use_login likely

    is_wrong_login() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'*) return 0;; esac
      return 1
    }

    # choose_login COMMAND... runs a statement with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD none; do
        use_login $login || continue
        case $tried in *"|$user|$MYSQL_PWD|"*) continue;; esac
        tried="$tried|$user|$MYSQL_PWD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_wrong_login "$login_error" || break
      done
      use_login likely
      return 1
    }

    fail() { echo "$1" >&2; exit 1; }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
      { sql_error=$(ask_server "$@" 2>&1 >&3) && return; } 3>&1
      if is_wrong_login "$sql_error" && choose_login ask_server; then ask_server "$@"; else echo "$sql_error" >&2; return 1; fi
    }

    ask_server() {
      [ -n "${socket:-}" ] || find_socket
      statements=$1
      shift
      client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --execute="$statements" "$@"
    }

    LOGIN_ADVICE="Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container to the password that the database has."

    # Sets `status` to the replica status as lines of NAME=VALUE, with the names of MySQL 8.4. It is empty in a server without a source,
    # and for a user who may not see it.
    read_replica_status() {
      if ! status=$(sql 'show replica status' --column-names --vertical 2>&1); then
        case $status in
        *'ERROR 1064'*) status=$(sql 'show slave status' --column-names --vertical) || return 1;;
        *'ERROR 1227'*) status='';;
        *) echo "$status" >&2; return 1;;
        esac
      fi
      [ -z "$status" ] || status=$(printf '%s\n' "$status" | sed 's/^ *//; s/: /=/; s/^Slave_/Replica_/; s/^\([A-Za-z_]*\)Master/\1Source/')
    }

    # MariaDB 12 prints OFF in place of 0.
    is_read_only() {
      read_only=$(sql 'select @@read_only') || exit 1
      [ "$read_only" != 0 ] && [ "$read_only" != OFF ]
    }

    # Prints the address at which clients reach this pod, as the kubelet has written it down. In the host's network, it prints nothing.
    own_address() {
      awk -v pod="$GUARDIAN_POD" '$1 !~ /^(#|127[.]|::1$)/ { for (n = 2; n <= NF; n++) if ($n == pod) { print $1; exit } }' /etc/hosts 2> /dev/null || true
    }

    printable() { printf '%.80s' "$1" | tr '\000-\037' ' '; }

    # The digest is too short to give away a password in the text.
    short_digest() { printf '%s' "$1" | sha256sum | cut -c 1-6; }

    # note_failure ACCOUNT STATE SECONDS CODE notes that a login has failed. The note holds for these seconds, unless the state changes.
    note_failure() {
      ${may_write:-true} || return 0
      { echo "$(short_digest "$2") $(($(date +%s) + $3)) $4" > "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null || true
    }

    # recall_failure ACCOUNT STATE sets `code` to that of a note which still holds, and fails if there is none.
    recall_failure() {
      { read -r _digest _end code < "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null &&
        [ "$_digest" = "$(short_digest "$2")" ] && [ "$(date +%s)" -lt "${_end:-0}" ]
    }

    forget_failures() { rm -f /guardian/failed-login-*; }

    # The task store-password logs in with the password in this file, if the server accepts none that the pod has.
    PREVIOUS_PASSWORD=/guardian/previous-password

    # Sets `previous_password`, and deletes the file, so that it serves one run.
    take_previous_password() {
      previous_password=$(cat $PREVIOUS_PASSWORD 2> /dev/null) || true
      rm -f $PREVIOUS_PASSWORD
    }

    previous_password_advice() {
      echo "Pass the previous password to: kubectl -n $GUARDIAN_NAMESPACE exec -i $GUARDIAN_POD -- sh -c 'cat > $PREVIOUS_PASSWORD'. Then run this task again."
    }

    ROOT_VARIABLES='MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD'

    # error_code OUTPUT prints the number of the client's error. Its text may quote a statement.
    error_code() { printf '%s\n' "$1" | sed -n 's/^ERROR \([0-9]*\).*/\1/p' | tail -n 1; }

    # The password is wrong or has expired, or wrong ones have blocked the account.
    is_rejection() {
      case $1 in 1045 | 1698 | 1820 | 1862 | 3955 | 4150) return 0;; esac
      return 1
    }

    # Chooses the login, or fails with the number of the error in `code`. `server_run` is the inode of the socket, which each start changes.
    log_in() {
      find_socket
      server_run=$(awk -v socket="$socket" '$4 == "00010000" && $8 == socket { printf "%s", $7 }' /proc/net/unix 2> /dev/null) || true
      own_state=$server_run$(for variable in $ROOT_VARIABLES MARIADB_PASSWORD MYSQL_PASSWORD; do ! find_setting "$variable" || printf ' %s' "$variable=$value"; done)
      if recall_failure 'the hooks' "$own_state"; then use_login likely; return 1; fi
      login_error=$(ask_server 'select 1' 2>&1) && return
      if is_wrong_login "$login_error" && choose_login ask_server; then return; fi
      code=$(error_code "$login_error")
      if is_rejection "$code"; then note_failure 'the hooks' "$own_state" 300 "$code"; fi
      return 1
    }

    # Sets `product`, `version`, `series` (804 for 8.4), `port`, `folder` and `is_temporary`.
    # The server that an image runs for its first start or for an upgrade has no network. Bitnami's listens only on loopback, and does not replicate.
    describe_server() {
      answer=$(ask_server 'select version(), @@port, @@skip_networking, @@bind_address, @@datadir') || return 1
      IFS=$(printf '\t') read -r version port has_no_network addresses folder <<END
    $answer
    END
      case $version in *MariaDB*) product=MariaDB;; *) product=MySQL;; esac
      version=${version%%[!0-9.]*} folder=${folder%/} is_temporary=false
      series=$(echo "$version" | series_of)
      case $has_no_network/$addresses in
        1/* | ON/*) is_temporary=true;;
        */127.0.0.1) if runs_without_replication; then is_temporary=true; fi;;
      esac
    }

    series_of() { awk -F . '$1 ~ "^[0-9]+$" && $2 ~ "^[0-9]+$" { print $1 * 100 + $2; exit }'; }

    runs_without_replication() { cat /proc/[0-9]*/cmdline 2> /dev/null | tr '\0' '\n' | grep -qxE -e '--skip-(slave|replica)-start'; }

    # Finds the passwords that the pod has, and logs in with each as a client does: over the network, at the pod's own address.

    # A chart may set the variables of both products. The images prefer their own.
    find_own_setting() {
      if [ "$product" = MySQL ]; then find_setting "MYSQL_$1" "MARIADB_$1"; else find_setting "MARIADB_$1" "MYSQL_$1"; fi
    }

    root_user() {
      if find_own_setting ROOT_USER || find_own_setting MASTER_ROOT_USER; then printf %s "$value"; else echo root; fi
    }

    # Sets `name` to the setting that has the password of the hooks' login. It fails if they log in without one.
    find_own_password() {
      for variable in $ROOT_VARIABLES MARIADB_PASSWORD MYSQL_PASSWORD; do
        if find_setting "$variable" && [ "$value" = "$MYSQL_PWD" ]; then return 0; fi
      done
      return 1
    }

    # for_each_password FUNCTION calls it for root and for the application, with the account, the password and the name of the setting.
    # Of several passwords for root, the one that works on the socket counts, because the image ignores the others.
    for_each_password() {
      root=''
      if find_own_password && [ "${name#*ROOT}" != "$name" ]; then
        root=$user
      elif find_own_setting ROOT_PASSWORD || find_own_setting MASTER_ROOT_PASSWORD; then
        root=$(root_user)
      fi
      [ -z "$root" ] || "$1" "$root" "$value" "$name"
      if find_own_setting USER && application=$value && [ "$application" != "$root" ] && find_own_setting PASSWORD; then
        "$1" "$application" "$value" "$name"
      fi
    }

    as_bytes() { echo "x'$(printf %s "$1" | od -An -v -tx1 | tr -d ' \n')'"; }

    # Prints the condition for an account whose host, a pattern or a network, covers the pod's address.
    covers_address() {
      mask="substring_index(host, '/', -1)"
      echo "ifnull('$address' like host or host like '%/%' and inet_aton(substring_index(host, '/', 1)) =
        inet_aton('$address') & if($mask like '%.%', inet_aton($mask), ~0 << 32 - $mask), 0)"
    }

    HAS_PASSWORD="cast(plugin as binary) in ('', 'mysql_native_password', 'caching_sha2_password', 'sha256_password', 'ed25519', 'parsec')"

    # list_accounts USER prints a line for each account of this name: what stands in the way of a login, and the hash of the password.
    list_accounts() {
      if [ "$product" = MariaDB ]; then
        can_lock='@@max_password_errors < 4294967295'
      elif [ "$series" -ge 800 ]; then
        can_lock="json_extract(user_attributes, '\$.Password_locking.failed_login_attempts') > 0"
      else
        can_lock=false
      fi
      ask_server "select case when host = @@hostname then 'shadow' when not $(covers_address) then 'elsewhere' when not $HAS_PASSWORD then 'plugin'
          when cast(ssl_type as binary) in ('X509', 'SPECIFIED') then 'certificate' when $can_lock then 'locks' else 'open' end, hex(authentication_string)
        from mysql.user where cast(user as binary) = $(as_bytes "$1") or user = '' and host = @@hostname"
    }

    # try_password USER PASSWORD prints 0, or the number of the error. No option file may supply another password.
    try_password() {
      if [ "$program" = mariadb ] || [ "$product" = MariaDB ]; then tls='--loose-ssl --loose-skip-ssl-verify-server-cert'; else tls=''; fi
      if outcome=$(MYSQL_PWD=$2 "$program" --no-defaults $tls --user="$1" --host="$address" --port="$port" --protocol=tcp --connect-timeout=3 \
        --execute='select 1' 2>&1); then echo 0; else error_code "$outcome" | grep . || echo 2000; fi
    }

    # Prints why a login would prove nothing, or could do harm.
    obstacle_in() {
      case $1 in
        *shadow*) echo "an account for the pod's host name takes precedence";;
        *plugin*) echo "the account logs in through another plugin";;
        *certificate*) echo "the account needs a client certificate";;
        *locks*) echo "failed logins would lock the account";;
        *open*) ;;
        *) echo "the account may not log in from the pod's address";;
      esac
    }

    PLUGIN_IS_OFF=1524

    log_in_with_previous_password() {
      is_rejection "$code" || fail "The server in $GUARDIAN_POD does not answer (ERROR ${code:-2000}). Nothing was changed."
      if [ -n "$previous_password" ]; then
        if (MYSQL_PWD=$previous_password && ask_server 'select 1') > /dev/null 2>&1; then MYSQL_PWD=$previous_password; return; fi
        echo "The server rejects the previous password, too." >&2
      fi
      if find_own_password && [ "${name#*ROOT}" = "$name" ]; then own_host=%; else own_host=localhost; fi
      fail "The server accepts no password that $GUARDIAN_POD has for $user. Nothing was changed. $(previous_password_advice)
    If that password is lost, mount a Secret with the line ALTER USER '$user'@'$own_host' IDENTIFIED BY 'NEW_PASSWORD'; and start the server once
    with --init-file=PATH_OF_THAT_FILE. Then run this task again, and remove the option."
    }

    # These passwords stay: those of accounts that are only for other hosts, and those that the server accepts, which it may refuse to set again.
    plan_change() {
      accounts=$(list_accounts "$1" 2> /dev/null) || { plan_own_change "$@"; return; }
      is_concerned="host in ('localhost', '127.0.0.1', '::1') or $(covers_address)"
      if [ -z "$(obstacle_in "$accounts")" ] && [ "$(try_password "$1" "$2")" = 0 ]; then
        # Only root's account for the socket can still have another password.
        if [ "$1" != "$user" ] || [ "$2" = "$MYSQL_PWD" ]; then return; fi
        is_concerned="host = 'localhost'"
      fi
      hosts=$(ask_server "select host from mysql.user where cast(user as binary) = $(as_bytes "$1") and $HAS_PASSWORD and ($is_concerned)")
      if [ -z "$hosts" ]; then
        lacking="$lacking $(printable "$1")"
        return
      fi
      for host in $hosts; do
        statements_to_run="$statements_to_run set password for $(quoted "$1")@$(quoted "$host") = $(as_password "$2");"
      done
      changed="$changed $(printable "$1")"
    }

    # If the image has made up root's password, the hooks log in as the application, which can change only its own.
    plan_own_change() {
      [ "$1" = "$user" ] || fail "The user $user cannot change the password of $1. Nothing was changed. $LOGIN_ADVICE"
      [ "$2" != "$MYSQL_PWD" ] || return 0
      statements_to_run="set password = $(as_password "$2");" changed=" $(printable "$1")" is_privileged=false
    }

    # SET PASSWORD keeps the account's plugin, and the binary log gets only the hash.
    as_password() { if [ "$product" = MariaDB ]; then printf 'password(%s)' "$(quoted "$1")"; else quoted "$1"; fi; }

    quoted() { printf "'%s'" "$(printf '%s\n' "$1" | sed "s/[\\\\']/\\\\&/g")"; }

    # MariaDB's query logs would get the passwords. Reloading the privileges ends the blocks that failed logins have caused.
    run_changes() {
      no_logs=''
      if [ "$product" = MariaDB ]; then
        no_logs=', slow_query_log = 0'
        if $is_privileged || [ "$(ask_server 'select @@general_log + 0')" != 0 ]; then no_logs="$no_logs, sql_log_off = 1"; fi
      fi
      if $is_privileged; then statements_to_run="$statements_to_run flush local privileges;"; fi
      outcome=$(printf '%s\n' "set sql_mode = ''$no_logs;" "$statements_to_run" |
        client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --default-character-set=utf8mb4 --binary-mode 2>&1) ||
        fail "The server has refused the change with error $(error_code "$outcome"). Check its rules for passwords, and the privileges of $user."
    }

    take_previous_password
    forget_failures
    log_in || log_in_with_previous_password
    describe_server
    read_replica_status
    if $is_temporary; then fail "The server in $GUARDIAN_POD is still being set up. Nothing was changed."; fi
    if [ -n "$status" ] || is_read_only; then fail "$GUARDIAN_POD is a replica, or read-only. Run this task in the primary. Nothing was changed."; fi

    address=$(own_address) statements_to_run='' changed='' lacking='' is_privileged=true
    for_each_password plan_change
    if [ -n "$changed" ]; then
      run_changes
      forget_failures
      printf '%s\n' "The server has stored this pod's password for:$changed."
    fi
    [ -z "$lacking" ] || fail "The server has no account with a password for:$lacking. Create it with CREATE USER and GRANT, or remove its variables from the pod."
    [ -n "$changed" ] || echo "The server already accepts the passwords that this pod has."
  certificate.sh: |
    #!/bin/sh
    # The task reload-certificate, and the metrics of the server's certificate.
    set -eu
    # Finds the client of MySQL or MariaDB, the login and the server's socket, and has the calls of the client.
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

    # Sets `user` and MYSQL_PWD. A replica may have only the root password of its source. If the image has made up a password for root,
    # only the application's user is left.
    find_login() {
      find_setting MARIADB_ROOT_USER MYSQL_ROOT_USER MARIADB_MASTER_ROOT_USER MYSQL_MASTER_ROOT_USER || value=root
      user=$value
      if find_setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD; then
        export MYSQL_PWD="$value"
      elif find_setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH && find_setting MARIADB_USER MYSQL_USER; then
        user=$value
        if find_setting MARIADB_PASSWORD MYSQL_PASSWORD; then export MYSQL_PWD="$value"; fi
      fi
    }

    # Sets `socket` to the one on which the server listens. The socket needs neither a port nor TLS, and root may log in only there.
    find_socket() {
      socket=''
      [ -r /proc/net/unix ] || return 0
      # The flags 00010000 mark a listener. Abstract sockets begin with @.
      socket=$(awk '$4 == "00010000" && $8 ~ "^[^@]*(mysql|maria)" && $8 !~ "mysqlx|router" { print $8; exit }' /proc/net/unix)
    }

    if command -v mariadb > /dev/null; then program=mariadb; else program=mysql; fi
    given_password=${MYSQL_PWD:-}

    # use_login NAME logs in as root with the password in this variable. A chart may set one that its image ignores, so the likely one can be
    # wrong. The application's user is no substitute, because it cannot see whether the server is a replica.
    use_login() {
      export MYSQL_PWD="$given_password"
      case $1 in
        likely) find_login;;
        none) user=root MYSQL_PWD='';;
        *) find_setting "$1" && user=root MYSQL_PWD=$value;;
      esac
    }

    # The login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    { [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE && use_login "$login"; } || use_login likely

    is_wrong_login() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'*) return 0;; esac
      return 1
    }

    # choose_login COMMAND... runs a statement with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD none; do
        use_login $login || continue
        case $tried in *"|$user|$MYSQL_PWD|"*) continue;; esac
        tried="$tried|$user|$MYSQL_PWD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_wrong_login "$login_error" || break
      done
      use_login likely
      return 1
    }

    fail() { echo "$1" >&2; exit 1; }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    ask_server() {
      [ -n "${socket:-}" ] || find_socket
      statements=$1
      shift
      client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --execute="$statements" "$@"
    }

    # Warnings of the client come before its answer or its error.
    last_line() { printf '%s\n' "$1" | tail -n 1; }

    LOGIN_ADVICE="Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container to the password that the database has."

    # The digest is too short to give away a password in the text.
    short_digest() { printf '%s' "$1" | sha256sum | cut -c 1-6; }

    # note_failure ACCOUNT STATE SECONDS CODE notes that a login has failed. The note holds for these seconds, unless the state changes.
    note_failure() {
      ${may_write:-true} || return 0
      { echo "$(short_digest "$2") $(($(date +%s) + $3)) $4" > "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null || true
    }

    # recall_failure ACCOUNT STATE sets `code` to that of a note which still holds, and fails if there is none.
    recall_failure() {
      { read -r _digest _end code < "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null &&
        [ "$_digest" = "$(short_digest "$2")" ] && [ "$(date +%s)" -lt "${_end:-0}" ]
    }

    # The task store-password logs in with the password in this file, if the server accepts none that the pod has.
    PREVIOUS_PASSWORD=/guardian/previous-password

    ROOT_VARIABLES='MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD'

    # error_code OUTPUT prints the number of the client's error. Its text may quote a statement.
    error_code() { printf '%s\n' "$1" | sed -n 's/^ERROR \([0-9]*\).*/\1/p' | tail -n 1; }

    # The password is wrong or has expired, or wrong ones have blocked the account.
    is_rejection() {
      case $1 in 1045 | 1698 | 1820 | 1862 | 3955 | 4150) return 0;; esac
      return 1
    }

    # Chooses the login, or fails with the number of the error in `code`. `server_run` is the inode of the socket, which each start changes.
    log_in() {
      find_socket
      server_run=$(awk -v socket="$socket" '$4 == "00010000" && $8 == socket { printf "%s", $7 }' /proc/net/unix 2> /dev/null) || true
      own_state=$server_run$(for variable in $ROOT_VARIABLES MARIADB_PASSWORD MYSQL_PASSWORD; do ! find_setting "$variable" || printf ' %s' "$variable=$value"; done)
      if recall_failure 'the hooks' "$own_state"; then use_login likely; return 1; fi
      login_error=$(ask_server 'select 1' 2>&1) && return
      if is_wrong_login "$login_error" && choose_login ask_server; then return; fi
      code=$(error_code "$login_error")
      if is_rejection "$code"; then note_failure 'the hooks' "$own_state" 300 "$code"; fi
      return 1
    }

    # Sets `product`, `version`, `series` (804 for 8.4), `port`, `folder` and `is_temporary`.
    # The server that an image runs for its first start or for an upgrade has no network. Bitnami's listens only on loopback, and does not replicate.
    describe_server() {
      answer=$(ask_server 'select version(), @@port, @@skip_networking, @@bind_address, @@datadir') || return 1
      IFS=$(printf '\t') read -r version port has_no_network addresses folder <<END
    $answer
    END
      case $version in *MariaDB*) product=MariaDB;; *) product=MySQL;; esac
      version=${version%%[!0-9.]*} folder=${folder%/} is_temporary=false
      series=$(echo "$version" | series_of)
      case $has_no_network/$addresses in
        1/* | ON/*) is_temporary=true;;
        */127.0.0.1) if runs_without_replication; then is_temporary=true; fi;;
      esac
    }

    series_of() { awk -F . '$1 ~ "^[0-9]+$" && $2 ~ "^[0-9]+$" { print $1 * 100 + $2; exit }'; }

    runs_without_replication() { cat /proc/[0-9]*/cmdline 2> /dev/null | tr '\0' '\n' | grep -qxE -e '--skip-(slave|replica)-start'; }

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

    # status_of NAME [OPTION...]
    status_of() {
      status_name=$1
      shift
      ask_server "show global status like '$status_name'" "$@" | cut -f2
    }

    # MariaDB tells only a session with TLS about the certificate.
    served_expiry() {
      if [ "$product" = MariaDB ]; then set -- --ssl --skip-ssl-verify-server-cert; fi
      status_of Ssl_server_not_after "$@" | unix_time
    }

    load_certificate() {
      [ "$series" -ge 800 ] || fail "MySQL $version loads a certificate only at its start. Run kubectl rollout restart."
      if [ "$product" = MariaDB ]; then reload='flush local ssl'; else reload='alter instance reload tls'; fi
      outcome=$(ask_server "$reload" 2>&1) || fail "The server keeps its previous certificate: $(last_line "$outcome")"
    }

    log_in || fail "The hooks cannot log in as $user (ERROR ${code:-2000})."
    describe_server
    certificate_files=$(ask_server "select @@ssl_cert, @@ssl_key, @@ssl_ca from dual where @@ssl_cert <> ''" | tr '\t' '\n' |
      awk -v folder="$folder" 'NF && $0 != "NULL" { print ($0 ~ "^/" ? "" : folder "/") $0 }')
    uptime=$(status_of Uptime)
    server_start=$(($(date +%s) - uptime)) tls_port=$port
    run_certificate_hook
  preflight.sh: |
    #!/bin/sh
    # Tests what the policy assumes, and prints one line for each assumption. It changes nothing.
    set -u
    # Finds the client of MySQL or MariaDB, the login and the server's socket, and has the calls of the client.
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

    # Sets `user` and MYSQL_PWD. A replica may have only the root password of its source. If the image has made up a password for root,
    # only the application's user is left.
    find_login() {
      find_setting MARIADB_ROOT_USER MYSQL_ROOT_USER MARIADB_MASTER_ROOT_USER MYSQL_MASTER_ROOT_USER || value=root
      user=$value
      if find_setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD; then
        export MYSQL_PWD="$value"
      elif find_setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH && find_setting MARIADB_USER MYSQL_USER; then
        user=$value
        if find_setting MARIADB_PASSWORD MYSQL_PASSWORD; then export MYSQL_PWD="$value"; fi
      fi
    }

    # Sets `socket` to the one on which the server listens. The socket needs neither a port nor TLS, and root may log in only there.
    find_socket() {
      socket=''
      [ -r /proc/net/unix ] || return 0
      # The flags 00010000 mark a listener. Abstract sockets begin with @.
      socket=$(awk '$4 == "00010000" && $8 ~ "^[^@]*(mysql|maria)" && $8 !~ "mysqlx|router" { print $8; exit }' /proc/net/unix)
    }

    if command -v mariadb > /dev/null; then program=mariadb; else program=mysql; fi
    given_password=${MYSQL_PWD:-}

    # use_login NAME logs in as root with the password in this variable. A chart may set one that its image ignores, so the likely one can be
    # wrong. The application's user is no substitute, because it cannot see whether the server is a replica.
    use_login() {
      export MYSQL_PWD="$given_password"
      case $1 in
        likely) find_login;;
        none) user=root MYSQL_PWD='';;
        *) find_setting "$1" && user=root MYSQL_PWD=$value;;
      esac
    }

    # The login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    { [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE && use_login "$login"; } || use_login likely

    is_wrong_login() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'*) return 0;; esac
      return 1
    }

    # choose_login COMMAND... runs a statement with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD none; do
        use_login $login || continue
        case $tried in *"|$user|$MYSQL_PWD|"*) continue;; esac
        tried="$tried|$user|$MYSQL_PWD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_wrong_login "$login_error" || break
      done
      use_login likely
      return 1
    }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
      { sql_error=$(ask_server "$@" 2>&1 >&3) && return; } 3>&1
      if is_wrong_login "$sql_error" && choose_login ask_server; then ask_server "$@"; else echo "$sql_error" >&2; return 1; fi
    }

    ask_server() {
      [ -n "${socket:-}" ] || find_socket
      statements=$1
      shift
      client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --execute="$statements" "$@"
    }

    LOGIN_ADVICE="Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container to the password that the database has."

    # Sets `status` to the replica status as lines of NAME=VALUE, with the names of MySQL 8.4. It is empty in a server without a source,
    # and for a user who may not see it.
    read_replica_status() {
      if ! status=$(sql 'show replica status' --column-names --vertical 2>&1); then
        case $status in
        *'ERROR 1064'*) status=$(sql 'show slave status' --column-names --vertical) || return 1;;
        *'ERROR 1227'*) status='';;
        *) echo "$status" >&2; return 1;;
        esac
      fi
      [ -z "$status" ] || status=$(printf '%s\n' "$status" | sed 's/^ *//; s/: /=/; s/^Slave_/Replica_/; s/^\([A-Za-z_]*\)Master/\1Source/')
    }

    # field NAME prints a value of the status. Of several channels, it prints that of the first.
    field() { printf '%s\n' "$status" | sed -n "s/^$1=//p" | head -n 1; }

    # Succeeds if both threads of every channel run.
    is_replicating() { ! printf '%s\n' "$status" | grep -E '^Replica_(IO|SQL)_Running=' | grep -qv '=Yes$'; }

    # Prints why replication does not run. The error of a statement can quote rows, so only its number is printed.
    replication_error() {
      if [ "$(field Last_SQL_Errno)" != 0 ]; then
        echo "Its SQL thread has stopped with error $(field Last_SQL_Errno), which SHOW REPLICA STATUS explains."
      elif [ "$(field Last_IO_Errno)" != 0 ]; then
        field Last_IO_Error
      else
        echo "If replication was stopped by hand, run START REPLICA. If this server is the primary now, run RESET REPLICA ALL."
      fi
    }

    # The lines of the preflight task that all policies for MySQL and MariaDB have.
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

    report_data_volume() { report_volume "$1" | sed 's/^error: .*/& [data-not-on-volume]/'; }

    # The login of the commands that only observe the server. They do not repeat a rejected one for five minutes.
    # What the checks of passwords have in common: the address that clients use, and notes of failed logins, so that those are seldom repeated.
    # Prints what to do about a password that the database has stored, and that differs from the pod's.
    password_remedies() {
      printf '%s ' "If the Secret has the database's password, restart the pod, because its variable is outdated." \
        "If the Secret has changed by mistake, restore it, and restart the pod." "To give the database the new password, run"
      printf '%s' "\`guardian run -n ${GUARDIAN_NAMESPACE:-NAMESPACE} ${GUARDIAN_SET:-SET} store-password\`."
    }

    # Prints the address at which clients reach this pod, as the kubelet has written it down. In the host's network, it prints nothing.
    own_address() {
      awk -v pod="$GUARDIAN_POD" '$1 !~ /^(#|127[.]|::1$)/ { for (n = 2; n <= NF; n++) if ($n == pod) { print $1; exit } }' /etc/hosts 2> /dev/null || true
    }

    # source_of NAME prints whether this setting comes from the variable, or from the file that NAME_FILE names.
    source_of() {
      eval "_variable=\${$1:-} _file=\${${1}_FILE:-}"
      if [ -n "$_variable" ]; then echo "the variable $1"; else echo "the file $(printable "$_file")"; fi
    }

    printable() { printf '%.80s' "$1" | tr '\000-\037' ' '; }

    # The digest is too short to give away a password in the text.
    short_digest() { printf '%s' "$1" | sha256sum | cut -c 1-6; }

    # note_failure ACCOUNT STATE SECONDS CODE notes that a login has failed. The note holds for these seconds, unless the state changes.
    note_failure() {
      ${may_write:-true} || return 0
      { echo "$(short_digest "$2") $(($(date +%s) + $3)) $4" > "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null || true
    }

    # recall_failure ACCOUNT STATE sets `code` to that of a note which still holds, and fails if there is none.
    recall_failure() {
      { read -r _digest _end code < "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null &&
        [ "$_digest" = "$(short_digest "$2")" ] && [ "$(date +%s)" -lt "${_end:-0}" ]
    }

    # report_rejection ACCOUNT SETTING [CONSEQUENCE]
    report_rejection() {
      printf '%s\n' "error: The server rejects the password of $(printable "$1") in $(source_of "$2")${3:-}. The Secret may have changed since the database was created. $(password_remedies) [password-rejected]"
    }

    # report_unchecked ACCOUNT REASON
    report_unchecked() { printf '%s\n' "warning: The password of $(printable "$1") was not checked, because $2. [not-checked]"; }

    # The task store-password logs in with the password in this file, if the server accepts none that the pod has.
    PREVIOUS_PASSWORD=/guardian/previous-password

    ROOT_VARIABLES='MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD'

    # error_code OUTPUT prints the number of the client's error. Its text may quote a statement.
    error_code() { printf '%s\n' "$1" | sed -n 's/^ERROR \([0-9]*\).*/\1/p' | tail -n 1; }

    # The password is wrong or has expired, or wrong ones have blocked the account.
    is_rejection() {
      case $1 in 1045 | 1698 | 1820 | 1862 | 3955 | 4150) return 0;; esac
      return 1
    }

    # Chooses the login, or fails with the number of the error in `code`. `server_run` is the inode of the socket, which each start changes.
    log_in() {
      find_socket
      server_run=$(awk -v socket="$socket" '$4 == "00010000" && $8 == socket { printf "%s", $7 }' /proc/net/unix 2> /dev/null) || true
      own_state=$server_run$(for variable in $ROOT_VARIABLES MARIADB_PASSWORD MYSQL_PASSWORD; do ! find_setting "$variable" || printf ' %s' "$variable=$value"; done)
      if recall_failure 'the hooks' "$own_state"; then use_login likely; return 1; fi
      login_error=$(ask_server 'select 1' 2>&1) && return
      if is_wrong_login "$login_error" && choose_login ask_server; then return; fi
      code=$(error_code "$login_error")
      if is_rejection "$code"; then note_failure 'the hooks' "$own_state" 300 "$code"; fi
      return 1
    }

    # Sets `product`, `version`, `series` (804 for 8.4), `port`, `folder` and `is_temporary`.
    # The server that an image runs for its first start or for an upgrade has no network. Bitnami's listens only on loopback, and does not replicate.
    describe_server() {
      answer=$(ask_server 'select version(), @@port, @@skip_networking, @@bind_address, @@datadir') || return 1
      IFS=$(printf '\t') read -r version port has_no_network addresses folder <<END
    $answer
    END
      case $version in *MariaDB*) product=MariaDB;; *) product=MySQL;; esac
      version=${version%%[!0-9.]*} folder=${folder%/} is_temporary=false
      series=$(echo "$version" | series_of)
      case $has_no_network/$addresses in
        1/* | ON/*) is_temporary=true;;
        */127.0.0.1) if runs_without_replication; then is_temporary=true; fi;;
      esac
    }

    series_of() { awk -F . '$1 ~ "^[0-9]+$" && $2 ~ "^[0-9]+$" { print $1 * 100 + $2; exit }'; }

    runs_without_replication() { cat /proc/[0-9]*/cmdline 2> /dev/null | tr '\0' '\n' | grep -qxE -e '--skip-(slave|replica)-start'; }

    # Finds the passwords that the pod has, and logs in with each as a client does: over the network, at the pod's own address.

    # A chart may set the variables of both products. The images prefer their own.
    find_own_setting() {
      if [ "$product" = MySQL ]; then find_setting "MYSQL_$1" "MARIADB_$1"; else find_setting "MARIADB_$1" "MYSQL_$1"; fi
    }

    root_user() {
      if find_own_setting ROOT_USER || find_own_setting MASTER_ROOT_USER; then printf %s "$value"; else echo root; fi
    }

    # Sets `name` to the setting that has the password of the hooks' login. It fails if they log in without one.
    find_own_password() {
      for variable in $ROOT_VARIABLES MARIADB_PASSWORD MYSQL_PASSWORD; do
        if find_setting "$variable" && [ "$value" = "$MYSQL_PWD" ]; then return 0; fi
      done
      return 1
    }

    # for_each_password FUNCTION calls it for root and for the application, with the account, the password and the name of the setting.
    # Of several passwords for root, the one that works on the socket counts, because the image ignores the others.
    for_each_password() {
      root=''
      if find_own_password && [ "${name#*ROOT}" != "$name" ]; then
        root=$user
      elif find_own_setting ROOT_PASSWORD || find_own_setting MASTER_ROOT_PASSWORD; then
        root=$(root_user)
      fi
      [ -z "$root" ] || "$1" "$root" "$value" "$name"
      if find_own_setting USER && application=$value && [ "$application" != "$root" ] && find_own_setting PASSWORD; then
        "$1" "$application" "$value" "$name"
      fi
    }

    as_bytes() { echo "x'$(printf %s "$1" | od -An -v -tx1 | tr -d ' \n')'"; }

    # Prints the condition for an account whose host, a pattern or a network, covers the pod's address.
    covers_address() {
      mask="substring_index(host, '/', -1)"
      echo "ifnull('$address' like host or host like '%/%' and inet_aton(substring_index(host, '/', 1)) =
        inet_aton('$address') & if($mask like '%.%', inet_aton($mask), ~0 << 32 - $mask), 0)"
    }

    HAS_PASSWORD="cast(plugin as binary) in ('', 'mysql_native_password', 'caching_sha2_password', 'sha256_password', 'ed25519', 'parsec')"

    # list_accounts USER prints a line for each account of this name: what stands in the way of a login, and the hash of the password.
    list_accounts() {
      if [ "$product" = MariaDB ]; then
        can_lock='@@max_password_errors < 4294967295'
      elif [ "$series" -ge 800 ]; then
        can_lock="json_extract(user_attributes, '\$.Password_locking.failed_login_attempts') > 0"
      else
        can_lock=false
      fi
      ask_server "select case when host = @@hostname then 'shadow' when not $(covers_address) then 'elsewhere' when not $HAS_PASSWORD then 'plugin'
          when cast(ssl_type as binary) in ('X509', 'SPECIFIED') then 'certificate' when $can_lock then 'locks' else 'open' end, hex(authentication_string)
        from mysql.user where cast(user as binary) = $(as_bytes "$1") or user = '' and host = @@hostname"
    }

    # try_password USER PASSWORD prints 0, or the number of the error. No option file may supply another password.
    try_password() {
      if [ "$program" = mariadb ] || [ "$product" = MariaDB ]; then tls='--loose-ssl --loose-skip-ssl-verify-server-cert'; else tls=''; fi
      if outcome=$(MYSQL_PWD=$2 "$program" --no-defaults $tls --user="$1" --host="$address" --port="$port" --protocol=tcp --connect-timeout=3 \
        --execute='select 1' 2>&1); then echo 0; else error_code "$outcome" | grep . || echo 2000; fi
    }

    # Prints why a login would prove nothing, or could do harm.
    obstacle_in() {
      case $1 in
        *shadow*) echo "an account for the pod's host name takes precedence";;
        *plugin*) echo "the account logs in through another plugin";;
        *certificate*) echo "the account needs a client certificate";;
        *locks*) echo "failed logins would lock the account";;
        *open*) ;;
        *) echo "the account may not log in from the pod's address";;
      esac
    }

    PLUGIN_IS_OFF=1524

    report_missing_plugin() {
      printf '%s ' "error: The server has not loaded the authentication plugin of $(printable "$1"), so that account is locked out. Start MySQL 8.4" \
        "with --mysql-native-password=ON, and run ALTER USER ... IDENTIFIED WITH caching_sha2_password BY ... for the account."
      echo '[password-rejected]'
    }

    # A rejected password is tried again when it, the account or the server's run has changed, and otherwise after an hour.
    check_password() {
      accounts=$(list_accounts "$1" 2>&1) || { report_unchecked "$1" "the user $(printable "$user") cannot read the accounts"; return; }
      if [ -z "$accounts" ]; then
        # A new replica gets the accounts from its source.
        if read_replica_status && [ -z "$status" ]; then report_rejection "$1" "$3" ', and has no such account'; else report_unchecked "$1" 'this replica lacks the account'; fi
        return
      fi
      obstacle=$(obstacle_in "$accounts")
      [ -z "$obstacle" ] || { report_unchecked "$1" "$obstacle"; return; }
      state="$server_run $accounts $2"
      if ! recall_failure "$1" "$state"; then
        code=$(try_password "$1" "$2")
        if is_rejection "$code"; then note_failure "$1" "$state" 3600 "$code"; elif [ "$code" != 0 ]; then note_failure "$1" "$state" 300 "$code"; fi
      fi
      if [ "$code" = 0 ]; then
        printf '%s\n' "ok: The server accepts the password of $(printable "$1") in $(source_of "$3")."
      elif is_rejection "$code"; then
        report_rejection "$1" "$3"
      elif [ "$code" = $PLUGIN_IS_OFF ]; then
        report_missing_plugin "$1"
      else
        report_unchecked "$1" "a login at the pod's address ends with error $code"
      fi
    }

    print_setting() { echo "$3"; }

    report_passwords() {
      address=$(own_address)
      if [ -z "$(for_each_password print_setting)" ]; then
        report_unchecked root 'the pod has none'
      elif [ -z "$address" ]; then
        report_unchecked 'each account' "/etc/hosts does not have the pod's address"
      else
        for_each_password check_password
      fi
    }

    # Reports why log_in has failed. The other passwords are not tried then, because it is unknown whether that would lock an account.
    report_failed_login() {
      if [ "${code:-}" = $PLUGIN_IS_OFF ]; then
        report_missing_plugin "$user"
      elif ! is_rejection "${code:-}"; then
        echo "error: The hooks cannot log in as $(printable "$user") (ERROR ${code:-2000}). Check that the server runs. [not-checked]"
      elif find_own_password; then
        report_rejection "$user" "$name" " (ERROR $code), so the hooks cannot log in either"
      else
        echo "error: The hooks cannot log in as $(printable "$user") (ERROR $code). $LOGIN_ADVICE [not-checked]"
      fi
    }
    may_write=false

    report_durability() {
      if [ "$(sql 'select @@innodb_flush_log_at_trx_commit in (1, 3)')" = 1 ]; then
        echo "ok: InnoDB flushes each commit to disk."
      else
        echo "warning: A crash can lose acknowledged commits. Set innodb_flush_log_at_trx_commit to 1. [loses-writes]"
      fi
    }

    report_replication() {
      case $(sql 'show replica status' 2>&1) in *'ERROR 1227'*)
        echo "warning: The user $user cannot see the replica status, so an update would not wait for a replica. $LOGIN_ADVICE [not-checked]"
        return;;
      esac
      read_replica_status || return 0
      if [ -n "$status" ] && is_replicating; then
        echo "ok: This replica replicates from $(field Source_Host)."
      elif [ -n "$status" ]; then
        echo "error: This replica does not replicate, so an update would wait for it. $(replication_error) [replication-stopped]"
      elif [ "$(sql "show global variables like 'wsrep_on'" | cut -f2)" = ON ]; then
        echo "error: This server is a member of a Galera cluster, which this policy does not wait for. Use the policy galera-basic. [not-checked]"
      else
        echo "ok: This server has no source."
      fi
    }

    # The file names the version that has created or last upgraded the system tables. Old versions did not write it at the creation.
    report_upgrade() {
      [ "$product" = MariaDB ] || return 0
      upgraded=$({ cat "$folder/mariadb_upgrade_info" || cat "$folder/mysql_upgrade_info"; } 2> /dev/null | tr -d '\0')
      upgraded_series=$(echo "$upgraded" | series_of)
      if [ "${upgraded_series:-$series}" -lt "$series" ]; then
        echo "warning: MariaDB $version runs on the system tables of ${upgraded%%[!0-9.]*}, because mariadb-upgrade was skipped. Make a backup," \
          "and run it. The official image does so at each start with MARIADB_AUTO_UPGRADE=1. [upgrade-skipped]"
      fi
    }

    if ! log_in || ! describe_server; then report_failed_login; exit 0; fi
    echo "ok: The hooks log in as $user."
    report_data_volume "$folder"
    if ! $is_temporary; then report_passwords; fi
    report_upgrade
    report_durability
    report_replication
  backup.sh: |
    #!/bin/sh
    # The tasks dump, load, verify and inventory, for MySQL and MariaDB, also with group replication or Galera. A dump is the SQL of mysqldump
    # for the user's databases, together with the accounts, so the usual client can load it, too.
    set -eu
    export LC_ALL=C
    # Finds the client of MySQL or MariaDB, the login and the server's socket, and has the calls of the client.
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

    # Sets `user` and MYSQL_PWD. A replica may have only the root password of its source. If the image has made up a password for root,
    # only the application's user is left.
    find_login() {
      find_setting MARIADB_ROOT_USER MYSQL_ROOT_USER MARIADB_MASTER_ROOT_USER MYSQL_MASTER_ROOT_USER || value=root
      user=$value
      if find_setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD; then
        export MYSQL_PWD="$value"
      elif find_setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH && find_setting MARIADB_USER MYSQL_USER; then
        user=$value
        if find_setting MARIADB_PASSWORD MYSQL_PASSWORD; then export MYSQL_PWD="$value"; fi
      fi
    }

    # Sets `socket` to the one on which the server listens. The socket needs neither a port nor TLS, and root may log in only there.
    find_socket() {
      socket=''
      [ -r /proc/net/unix ] || return 0
      # The flags 00010000 mark a listener. Abstract sockets begin with @.
      socket=$(awk '$4 == "00010000" && $8 ~ "^[^@]*(mysql|maria)" && $8 !~ "mysqlx|router" { print $8; exit }' /proc/net/unix)
    }

    if command -v mariadb > /dev/null; then program=mariadb; else program=mysql; fi
    given_password=${MYSQL_PWD:-}

    # use_login NAME logs in as root with the password in this variable. A chart may set one that its image ignores, so the likely one can be
    # wrong. The application's user is no substitute, because it cannot see whether the server is a replica.
    use_login() {
      export MYSQL_PWD="$given_password"
      case $1 in
        likely) find_login;;
        none) user=root MYSQL_PWD='';;
        *) find_setting "$1" && user=root MYSQL_PWD=$value;;
      esac
    }

    # The login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    { [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE && use_login "$login"; } || use_login likely

    is_wrong_login() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'*) return 0;; esac
      return 1
    }

    # choose_login COMMAND... runs a statement with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD none; do
        use_login $login || continue
        case $tried in *"|$user|$MYSQL_PWD|"*) continue;; esac
        tried="$tried|$user|$MYSQL_PWD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_wrong_login "$login_error" || break
      done
      use_login likely
      return 1
    }

    fail() { echo "$1" >&2; exit 1; }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
      { sql_error=$(ask_server "$@" 2>&1 >&3) && return; } 3>&1
      if is_wrong_login "$sql_error" && choose_login ask_server; then ask_server "$@"; else echo "$sql_error" >&2; return 1; fi
    }

    ask_server() {
      [ -n "${socket:-}" ] || find_socket
      statements=$1
      shift
      client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --execute="$statements" "$@"
    }

    # remote HOST [OPTION...] calls another server. Its certificate seldom has the name by which a pod reaches it.
    remote() {
      host=$1
      shift
      if [ "$program" = mariadb ]; then set -- --skip-ssl-verify-server-cert "$@"; fi
      client --host="$host" --protocol=tcp "$@"
    }

    # Warnings of the client come before its answer or its error.
    last_line() { printf '%s\n' "$1" | tail -n 1; }

    LOGIN_ADVICE="Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container to the password that the database has."

    # Sets `status` to the replica status as lines of NAME=VALUE, with the names of MySQL 8.4. It is empty in a server without a source,
    # and for a user who may not see it.
    read_replica_status() {
      if ! status=$(sql 'show replica status' --column-names --vertical 2>&1); then
        case $status in
        *'ERROR 1064'*) status=$(sql 'show slave status' --column-names --vertical) || return 1;;
        *'ERROR 1227'*) status='';;
        *) echo "$status" >&2; return 1;;
        esac
      fi
      [ -z "$status" ] || status=$(printf '%s\n' "$status" | sed 's/^ *//; s/: /=/; s/^Slave_/Replica_/; s/^\([A-Za-z_]*\)Master/\1Source/')
    }

    # field NAME prints a value of the status. Of several channels, it prints that of the first.
    field() { printf '%s\n' "$status" | sed -n "s/^$1=//p" | head -n 1; }

    # Succeeds if both threads of every channel run.
    is_replicating() { ! printf '%s\n' "$status" | grep -E '^Replica_(IO|SQL)_Running=' | grep -qv '=Yes$'; }

    # MariaDB 12 prints OFF in place of 0.
    is_read_only() {
      read_only=$(sql 'select @@read_only') || exit 1
      [ "$read_only" != 0 ] && [ "$read_only" != OFF ]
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

    # Connects the backup tasks to the server, and tells which of its objects are the user's and whether the login can see them all.

    # The server's defaults must not change the result of a query. Each product skips the comments that are meant for the other one.
    SESSION="set sql_mode = '', sql_quote_show_create = 1, autocommit = 1, sql_safe_updates = 0, sql_select_limit = 18446744073709551615,
      group_concat_max_len = 1073741824, wait_timeout = 86400 /*M!100101 , max_statement_time = 0 */ /*!50708 , max_execution_time = 0 */
      /*!80003 , information_schema_stats_expiry = 0 */"

    lines() { printf '%s\n' "$@"; }

    # on_socket PROGRAM [OPTION...] runs a client against the server of this pod.
    on_socket() {
      client_program=$1
      shift
      if [ "$program" = mariadb ]; then set -- --skip-ssl-verify-server-cert "$@"; fi
      "$client_program" --user="$user" --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --default-character-set=utf8mb4 \
        --max-allowed-packet=1G "$@"
    }

    # Without --binary-mode, the client removes carriage returns from stored programs, and runs commands of its own.
    run_input() { on_socket "$program" --batch --raw --skip-column-names --comments --binary-mode --skip-reconnect --init-command="$SESSION" "$@"; }
    query() { lines "$1" | run_input; }

    # ask HOST QUERY [OPTION...] asks another member. That fails if it admits the login only on its socket.
    ask() {
      asked_host=$1 asked_query=$2
      shift 2
      remote "$asked_host" --raw --default-character-set=utf8mb4 --init-command="$SESSION" --execute="$asked_query" "$@" < /dev/null 2> /dev/null
    }

    # run_generated QUERY runs the statements that the query returns.
    run_generated() { generated=$(query "$1") && query "$generated"; }

    # These print SQL expressions: the value of a column as a quoted name or on a single line, and a text of the shell as bytes.
    identifier() { echo "concat('\`', replace($1, '\`', '\`\`'), '\`')"; }
    one_line() { lines "replace(replace(replace(convert($1 using utf8mb4), '\\t', ' '), '\\n', ' '), '\\r', ' ')"; }
    bytes() { echo "x'$(printf %s "$1" | od -An -v -tx1 | tr -d ' \n')'"; }

    # is_users COLUMN prints the condition for a database of the user. Names are compared as bytes, because `SYS` is not `sys`.
    # MariaDB gives the prefix #mysql50# to other folders in its data directory, such as lost+found.
    is_users() {
      echo "cast($1 as binary) not in ('mysql', 'sys', 'information_schema', 'performance_schema', 'stateful_guardian') and $1 not like '#mysql50#%'"
    }

    TABLE="$(identifier table_schema), '.', $(identifier table_name)"
    DATABASES="from information_schema.schemata where $(is_users schema_name)"
    RELATIONS="from information_schema.tables where $(is_users table_schema)"
    IS_TABLE="table_type in ('BASE TABLE', 'SYSTEM VERSIONED')"
    TABLES="$RELATIONS and $IS_TABLE"

    # Sets the condition `is_invalid_view`. Such a view has an error in place of its comment, or no columns, depending on the server.
    find_invalid_views() {
      names=$(run_generated "select concat('select ', quote(concat(',0x', hex(concat($TABLE)))), ' from dual where ', table_comment <> 'VIEW',
        ' or not exists (select 1 from information_schema.columns where table_schema = ', quote(table_schema), ' and table_name = ', quote(table_name), ');')
        $RELATIONS and table_type = 'VIEW'")
      is_invalid_view="(cast(concat($TABLE) as binary) in (0x00 $(lines "$names" | tr -d '\n')))"
    }

    connect() {
      find_socket
      # Without a password for root, MariaDB knows the container's user by its socket.
      if ! query 'select 1' > /dev/null 2>&1 && ! choose_login query && (user=$(id -un) && query 'select 1') > /dev/null 2>&1; then user=$(id -un); fi
      version=$(query 'select version()') || fail "The server in $GUARDIAN_POD cannot be asked. If it refuses the user $user: $LOGIN_ADVICE"
      is_mariadb=false is_mysql_8=false kind=mysql
      case $version in *MariaDB*) is_mariadb=true kind=mariadb;; 5.*) ;; *) is_mysql_8=true;; esac
      own_grants=$(query 'show grants')
      sees_everything=false
      if lines "$own_grants" | grep -qE '^GRANT (ALL PRIVILEGES|SELECT, .*SHOW VIEW, .*EVENT, TRIGGER.*) ON \*\.\* ' &&
        ! lines "$own_grants" | grep -qE '^REVOKE .*(SELECT|SHOW VIEW|EVENT|TRIGGER).* ON '; then
        sees_everything=true
      fi
    }

    # Prints the databases that the login sees, but in which the catalogue may hide tables, views, triggers or events from it.
    print_restricted_databases() {
      login="concat('''', replace(current_user(), '@', '''@'''), '''')"
      query "select $(one_line schema_name) $DATABASES and ${1:-true} and 4 > (select count(distinct privilege_type) from (
          select grantee, table_schema, privilege_type from information_schema.schema_privileges
          union all select grantee, '%', privilege_type from information_schema.user_privileges) p
        where grantee = $login and cast(schema_name as binary) like cast(p.table_schema as binary)
          and privilege_type in ('SELECT', 'SHOW VIEW', 'EVENT', 'TRIGGER'))"
      lines "$own_grants" | sed -n 's/^REVOKE .* ON `\(.*\)`\.\* FROM .*/\1/p'
    }

    # Prints the databases that the login does not see, by their folders. It fails if the data directory cannot be read.
    # The name of a folder has @ and a code for each special character, so those folders are only counted.
    print_hidden_databases() {
      directory=$(query 'select @@datadir') && [ -r "$directory" ] && [ -d "$directory/mysql" ] || return 1
      visible=$(query "select $(one_line schema_name) $DATABASES") || return 1
      spare=$(lines "$visible" | grep -c '[^A-Za-z0-9_]') || true
      for folder in "$directory"/*/; do
        folder=${folder%/}
        folder=${folder##*/}
        case $folder in
          mysql | sys | performance_schema | stateful_guardian | *[!A-Za-z0-9_@]*) ;;
          *@*) [ $((spare -= 1)) -ge 0 ] || echo "$folder";;
          *) lines "$visible" | grep -qxF "$folder" || echo "$folder";;
        esac
      done
    }

    # Joins the lines of its input with commas.
    join_lines() { awk 'NF { printf "%s%s", separator, $0; separator = ", " }'; }

    # This table exists from the first change that `load` makes until it has succeeded. Unlike the file INCOMPLETE, it reaches the other members
    # and outlasts the pod. It has a row for the database that is being loaded, or one with an empty name for the whole server.
    LOADS=stateful_guardian.unfinished_loads

    require_finished_load() {
      unfinished=$(query "select 1 from information_schema.tables where table_schema = '${LOADS%.*}' and table_name = '${LOADS#*.}'")
      [ -z "$unfinished" ] || fail "The database is incomplete, because the task load has failed or is still running. The table $LOADS records that."
    }

    # Prints the accounts and their privileges as SQL. An account that exists where the SQL is loaded keeps its password.

    # The installation creates the accounts that are left out here. A further account of root could take precedence over the new one.
    IS_CARRIED="user <> 'root' and user not in ('mariadb.sys', 'mysql.sys', 'mysql.session', 'mysql.infoschema')
      and not (user in ('mysql', 'healthcheck') and host in ('localhost', '127.0.0.1', '::1'))"
    ACCOUNTS="from mysql.user where $IS_CARRIED"
    ACCOUNT="concat(quote(user), '@', quote(host))"

    # Functions of awk that take statements of SHOW GRANTS apart.
    GRANT_FUNCTIONS='
    # Returns the position of the word outside of quoted names, or 0.
    function find(text, word,    i, is_quoted) {
      for (i = 1; i <= length(text); i++) {
        if (substr(text, i, 1) == "`") is_quoted = !is_quoted
        else if (!is_quoted && substr(text, i, length(word)) == word) return i
      }
      return 0
    }
    # Returns one statement for each column and for each dynamic privilege, so that one that no longer exists does not take the others with it.
    function split_grant(statement,    on, list, target, result, i, privilege, columns) {
      on = find(statement, " ON ")
      if (!on || statement !~ /^GRANT /) return statement "\n"
      list = substr(statement, 7, on - 7) ","
      target = substr(statement, on) "\n"
      if (list !~ /\(|,[A-Z]/) return statement "\n"
      while (match(list, /^[^,(]+/)) {
        privilege = substr(list, 1, RLENGTH)
        list = substr(list, RLENGTH + 1)
        if (list ~ /^\(/) {
          i = find(list, ")")
          columns = substr(list, 2, i - 2) ", "
          list = substr(list, i + 1)
          for (; (i = find(columns, ", ")); columns = substr(columns, i + 2)) result = result "GRANT " privilege "(" substr(columns, 1, i - 1) ")" target
        } else result = result "GRANT " privilege target
        sub(/^, ?/, "", list)
      }
      return result
    }'

    # for_object_grants EXPRESSION TEST prints the expression for each grant on a table, column or routine whose object `exists`, or `not exists`.
    # The server keeps the privileges on an object that was dropped, but refuses to grant them again.
    # Each object is looked up by its name, because MariaDB would open every table for a join.
    for_object_grants() {
      in_table="' where table_schema = ', quote(db), ' and table_name = ', quote(table_name)"
      on_table="' ON ', $(identifier db), '.', $(identifier table_name)"
      run_generated "select concat('select ', quote($1), ' from dual where $2 (select 1 from information_schema.', place, ');') from (
        select user, host, db, convert(concat($on_table) using utf8mb4) object,
          convert(concat('tables', $in_table, $(bytes " and not $is_invalid_view")) using utf8mb4) place from mysql.tables_priv where table_priv <> ''
        union all select user, host, db, convert(concat(' (', $(identifier column_name), ')', $on_table) using utf8mb4),
          convert(concat('columns', $in_table, ' and column_name = ', quote(column_name)) using utf8mb4) from mysql.columns_priv
        union all select user, host, db, convert(concat(' ON ', routine_type, ' ', $(identifier db), '.', $(identifier routine_name)) using utf8mb4),
          convert(concat('routines where routine_schema = ', quote(db), ' and routine_name = ', quote(routine_name),
            ' and routine_type = ', quote(routine_type)) using utf8mb4) from mysql.procs_priv
        ) grants where $IS_CARRIED"
    }

    # In MariaDB, mysql.user is a view whose collation may differ from the client's, so is_role is compared as bytes.
    print_accounts() {
      if $is_mariadb; then
        query "select concat('CREATE ROLE IF NOT EXISTS ', quote(user), ';') $ACCOUNTS and is_role = binary 'Y' and user <> 'PUBLIC'"
        created=$(run_generated "select concat('show create user ', $ACCOUNT, ';') $ACCOUNTS and is_role = binary 'N'")
      else
        # Roles are locked accounts, and have to exist before the users that have them by default.
        created=$(run_generated "select '/*!80017 set print_identified_with_as_hex = on */;';
          select concat('show create user ', $ACCOUNT, ';') $ACCOUNTS order by account_locked = 'N'")
      fi
      lines "$created" | sed 's/^CREATE USER /&IF NOT EXISTS /; s/..*/&;/'
    }

    # MariaDB knows privileges on packages only in Oracle mode.
    with_oracle_mode() { sed 's|^GRANT .* ON PACKAGE .*|SET sql_mode = ORACLE; & SET sql_mode = NO_AUTO_CREATE_USER;|'; }

    # Sets `grants`.
    find_grants() {
      grantee=$ACCOUNT
      if $is_mariadb; then grantee="if(is_role = binary 'Y', quote(user), $ACCOUNT)"; fi
      grants=$(run_generated "select concat('show grants for ', $grantee, ';') $ACCOUNTS")
      stale=$(for_object_grants "concat(object, ' TO ')" 'not exists')
      # MariaDB repeats the password in the first grant of each account.
      grants=$(lines "$grants" | sed -nE 's/ IDENTIFIED (BY|VIA) .* WITH GRANT OPTION.*/ WITH GRANT OPTION/; s/ IDENTIFIED (BY|VIA) .*//; s/.+/&;/p' |
        awk "$GRANT_FUNCTIONS"'{ printf "%s", split_grant($0) }')
      grants=$(lines "$stale" -- "$grants" | awk '
        !is_grant { if ($0 == "--") is_grant = 1; else if (NF) stale[$0]; next }
        { for (object in stale) if (index($0, object)) next; print }')
      warn_lines 'The dump lacks the privileges' "$(lines "$stale" | sort -u | sed 's/ TO $//')" ', because that object no longer exists or is invalid.'
    }

    # Dumps scheduled events with their true status. Only the member on which an event was created or altered knows that. On all others, it is
    # "replica side disabled", whether it is enabled or not.

    EVENTS="from information_schema.events where $(is_users event_schema)"
    EVENT="concat($(identifier event_schema), '.', $(identifier event_name))"
    IS_REPLICATED="status not in ('ENABLED', 'DISABLED')"

    # Succeeds if the guardian has another pod to try that may know more: the primary, or else one with a lower ordinal.
    has_better_member() {
      for peer in ${GUARDIAN_READY_PEERS:-}; do
        if [ -n "${GUARDIAN_PRIMARY:-}" ]; then
          [ "$peer" != "$GUARDIAN_PRIMARY" ] || return 0
        else
          peer=${peer%%.*}
          [ "${peer##*-}" -gt "${GUARDIAN_POD##*-}" ] || return 0
        fi
      done
      return 1
    }

    # Sets `statuses` to lines of ENABLE or DISABLE and an event, for the replicated events whose status another member has told.
    find_event_statuses() {
      statuses=''
      unknown=$(query "select $EVENT $EVENTS and $IS_REPLICATED")
      [ -n "$unknown" ] || return 0
      question="select concat(if(status = 'ENABLED', 'ENABLE ', 'DISABLE '), $EVENT) $EVENTS and not $IS_REPLICATED"
      statuses=$(
        [ -z "$status" ] || ask "$(field Source_Host)" "$question" --port="$(field Source_Port)" || true
        for peer in ${GUARDIAN_READY_PEERS:-}; do ask "$peer" "$question" || true; done
      )
      unknown=$(lines "$statuses" -- "$unknown" | awk '
        !is_own { if ($0 == "--") is_own = 1; else known[substr($0, index($0, " ") + 1)]; next }
        !($0 in known)')
      [ -n "$unknown" ] || return 0
      if ! may_replace && has_better_member; then decline "it cannot tell whether these replicated events are enabled: $(lines "$unknown" | join_lines)"; fi
      warn_lines 'The event ' "$unknown" " will be restored switched off, because it is replica side disabled in $GUARDIAN_POD, and no other member has told its status."
    }

    # Events come last, so that none runs before all data is there.
    print_events() {
      databases=$(query "select distinct cast(event_schema as binary) $EVENTS")
      [ -n "$databases" ] || return 0
      events=$(run_mysqldump --events --no-data --no-create-info --no-create-db --skip-triggers)
      lines "$statuses" -- "$events" | awk "$GRANT_FUNCTIONS"'
        !is_dump { if ($0 == "--") is_dump = 1; else status[substr($0, index($0, " ") + 1)] = $1; next }
        $0 == "DELIMITER ;;" { is_in_body = 1 }
        $0 == "DELIMITER ;" { is_in_body = 0 }
        !is_in_body && /^USE `/ { database = substr($0, 5, length($0) - 5) }
        /^\/\*!50106 CREATE\*\// {
          event = substr($0, find($0, " EVENT ") + 7)
          event = database "." substr(event, 1, find(event, " ") - 1)
          if (event in status && match($0, /PRESERVE DISABLE ON (SLAVE|REPLICA)/)) $0 = substr($0, 1, RSTART + 8) status[event] substr($0, RSTART + RLENGTH)
        }
        { print }'
    }

    # Names the loaded events that will not run.
    warn_of_idle_events() {
      warn_each "select concat('The event ', $EVENT, ' is switched off, because the dump was made where it was replica side disabled.',
        ' If it should run, use ALTER EVENT with its DEFINER and ENABLE.') $EVENTS and $(is_loaded event_schema) and $IS_REPLICATED"
      warn_each "select concat('The event ', $EVENT, ' is enabled, but does not run until event_scheduler is ON in this server.')
        $EVENTS and $(is_loaded event_schema) and status = 'ENABLED' and @@event_scheduler <> 'ON'"
    }

    # Names what a server has and its dump does not carry.

    # warn_each QUERY warns with each sentence that the query returns.
    warn_each() {
      sentences=$(query "$1")
      warn_lines '' "$sentences" ''
    }

    # warn_lines START LINES END warns once for each line.
    warn_lines() { [ -z "$2" ] || lines "$2" | while IFS='' read -r line; do warn "$1$line$3"; done; }

    # warn_lacks KIND NAME REST_OF_QUERY [END_OF_SENTENCE]
    warn_lacks() { warn_each "select concat('The dump lacks the $1 ', $(one_line "$2"), '${4:-}.') $3"; }

    # Succeeds if the server and its mariadb-dump can dump the history of system-versioned tables, as they can since 10.11.
    can_dump_history() { [ -n "$(query "show variables like 'system_versioning_insert_history'")" ]; }

    # print_lost_histories [CONDITION] prints the system-versioned tables whose history no dump carries. One that is kept by transaction IDs means nothing elsewhere.
    print_lost_histories() {
      $is_mariadb || return 0
      versioned="$TABLES and table_type = 'SYSTEM VERSIONED' and ${1:-true}"
      if can_dump_history; then
        run_generated "select concat('select ', quote(concat($TABLE)), ' from information_schema.columns where table_schema = ', quote(table_schema),
          ' and table_name = ', quote(table_name), ' and generation_expression = ''ROW START'' and data_type = ''bigint'';') $versioned"
      else
        query "select concat($TABLE) $versioned"
      fi
    }

    warn_of_omissions_in_databases() {
      warn_each "select concat('Tables without transactions are not dumped as of the same moment as the others: ', min(concat($TABLE)),
        if(count(*) > 1, concat(' and ', count(*) - 1, ' more'), ''), '.') $TABLES and engine in ('MyISAM', 'Aria', 'MEMORY', 'CSV', 'ARCHIVE') having count(*) > 0"
      warn_lacks 'rows of the table' "concat($TABLE)" "$TABLES and engine in ('FEDERATED', 'CONNECT', 'SPIDER', 'S3', 'OQGRAPH')" ', which are stored outside of this server'
      warn_lacks view "concat($TABLE)" "$RELATIONS and $is_invalid_view" ', because it is invalid. Its query is in a comment at the start of the dump'
      warn_lines 'The dump lacks the history of the table ' "$lost_histories" '. Only a history with timestamps can be dumped, and only since MariaDB 10.11.'
      $is_mysql_8 || return 0
      warn_lacks 'option READ ONLY of the database' schema_name "from information_schema.schemata_extensions where options like '%READ ONLY=1%'"
    }

    SYSTEM_TABLES='.*_(priv|stats|cost|log)|component|db|default_roles|event|func|global_grants|host|password_history|plugin|proc|servers|user'
    SYSTEM_TABLES="$SYSTEM_TABLES|(gtid|help|ndb|replication|roles?|slave|time|wsrep)_.*|sys_config|transaction_registry"

    # Replication and its settings belong to the installation, and are not named.
    warn_of_omissions_in_server() {
      warn_lacks account "$ACCOUNT" "from mysql.user where user = 'root' and host not in ('localhost', '127.0.0.1', '::1', '%')
        and cast(host as binary) not in (lower(@@hostname), $(bytes "${MARIADB_ROOT_HOST:-${MYSQL_ROOT_HOST:-}}"))
        and cast(host as binary) not like concat($(bytes "${GUARDIAN_POD%-*}"), '-%')" ', because root belongs to the installation'
      in_system=', because it is in a system database'
      warn_lacks table "concat($TABLE)" "from information_schema.tables where cast(table_schema as binary) in ('mysql', 'sys') and $IS_TABLE
        and table_name not regexp '^($SYSTEM_TABLES)\$'" "$in_system"
      warn_lacks routine "concat('mysql.', routine_name)" "from information_schema.routines where routine_schema = 'mysql'
        and routine_name not in ('AddGeometryColumn', 'DropGeometryColumn')" "$in_system"
      warn_lacks event "$EVENT" "from information_schema.events where not ($(is_users event_schema))" "$in_system"
      warn_lacks plugin name "from mysql.plugin where name not regexp '^(group_replication|clone|rpl_semi_sync_.*|auth_socket|unix_socket|wsrep.*)\$'"
      warn_lacks 'loadable function' name 'from mysql.func'
      warn_lacks 'foreign server' server_name 'from mysql.servers'
      $is_mysql_8 || return 0
      warn_lacks component component_urn 'from mysql.component'
      warn_lacks setting variable_name "from performance_schema.persisted_variables
        where variable_name not regexp '^(group_replication_.*|rpl_semi_sync_.*|server_id|(super_)?read_only)\$'" ', which was made with SET PERSIST'
      warn_lacks 'resource group' resource_group_name "from information_schema.resource_groups where resource_group_name not regexp '^(USR|SYS)_(default|internal)\$'"
      warn_lacks tablespace name "from information_schema.innodb_tablespaces where space_type = 'General' and name <> 'mysql'" '. Its tables are restored outside of it'
    }

    # The task dump.

    require_current_data() {
      read_replica_status
      if [ -n "$status" ]; then
        is_replicating || decline "its replication has stopped"
        [ "$(field Seconds_Behind_Source)" -le 300 ] || decline "it is more than 5 minutes behind its source"
      fi
      if query "show global variables like 'wsrep_on'" | grep -q 'ON$'; then
        query "show global status like 'wsrep_local_state_comment'" | grep -q 'Synced$' || decline "it is not synced with its cluster"
      fi
      if [ -n "$(query "show global variables like 'group_replication_group_name'" | cut -f 2)" ]; then
        state=$(query 'select member_state from performance_schema.replication_group_members where member_id = @@server_uuid')
        [ "$state" = ONLINE ] || decline "it is not an online member of its group"
      fi
    }

    require_readable_databases() {
      odd=$(query "select $(one_line schema_name) $DATABASES and instr(schema_name, char(10)) limit 1")
      [ -z "$odd" ] || fail "The database $odd cannot be dumped, because its name has a line break."
      ! $sees_everything || return 0
      unreadable=$(print_restricted_databases)
      hidden=$(print_hidden_databases) || warn "The dump lacks any database that the user $user may not see, and the data directory cannot be read to tell whether there is one."
      unreadable=$(lines "$unreadable" "$hidden" | join_lines)
      [ -z "$unreadable" ] || fail "The user $user may not read everything in these databases: $unreadable. $LOGIN_ADVICE"
      warn "The dump lacks the accounts and their privileges, because the user $user may not read them. $LOGIN_ADVICE"
    }

    # run_mysqldump OPTION... dumps the databases in `databases`, without the views in `invalid_views`.
    run_mysqldump() {
      if command -v mariadb-dump > /dev/null; then set -- mariadb-dump "$@"; else set -- mysqldump "$@"; fi
      # The restored server has a history of its own, which its replicas follow.
      $is_mariadb || set -- "$@" --set-gtid-purged=OFF
      if "$1" --help | grep -q -e '--init-command='; then set -- "$@" --init-command="$SESSION"; fi
      # With no-autocommit, each table would be loaded as one transaction, whose size Galera limits.
      set -- "$@" --single-transaction --quick --hex-blob --no-tablespaces --skip-add-locks --skip-no-autocommit --comments
      lines "$invalid_views" '--databases' -- "$databases" | {
        while IFS='' read -r argument; do set -- "$@" ${argument:+"$argument"}; done
        on_socket "$@"
      }
    }

    print_databases() {
      databases=$(query "select schema_name $DATABASES order by cast(schema_name as binary)")
      [ -n "$databases" ] || return 0
      set -- --routines --triggers --add-drop-database
      if $is_mariadb && can_dump_history; then
        set -- "$@" --dump-history
        # mariadb-dump counts a history of transaction IDs as an error, and goes on without it only with --force. Any other error still fails the dump.
        if [ -n "$lost_histories" ]; then
          errors=$(run_mysqldump "$@" --force 2>&1 >&3) || [ $? = 6 ] || fail "mariadb-dump has failed. $errors"
          errors=$(lines "$errors" | grep -v 'with transaction-precise history$') || true
          [ -z "$errors" ] || fail "$errors"
          return
        fi
      fi
      run_mysqldump "$@"
    } 3>&1

    # A column can name a spatial reference system that the user has defined.
    print_reference_systems() {
      $is_mysql_8 || return 0
      query "select concat('CREATE SPATIAL REFERENCE SYSTEM IF NOT EXISTS ', srs_id, ' NAME ', quote(srs_name), ' DEFINITION ', quote($(one_line definition)),
          if(organization is null, '', concat(' ORGANIZATION ', quote(organization), ' IDENTIFIED BY ', organization_coordsys_id)),
          if(description is null, '', concat(' DESCRIPTION ', quote($(one_line description)))), ';')
        from information_schema.st_spatial_reference_systems where srs_id <> 0 and not (organization <=> 'EPSG' and organization_coordsys_id <=> srs_id)"
    }

    dump() {
      require_current_data
      may_replace || require_finished_load
      find_event_statuses
      require_readable_databases
      find_invalid_views
      lost_histories=$(print_lost_histories)
      invalid_views=$(query "select concat('--ignore-table=', table_schema, '.', table_name) $RELATIONS and $is_invalid_view")
      warn_of_omissions_in_databases
      if $sees_everything; then warn_of_omissions_in_server; fi

      echo "$HEADER $kind"
      echo 'SET NAMES utf8mb4;'
      [ -z "$invalid_views" ] || query "select $(one_line "concat('-- Invalid view ', $TABLE, ': ', view_definition)") from information_schema.views where $is_invalid_view"
      grants=''
      if $sees_everything; then
        print_reference_systems
        print_accounts
        find_grants
      fi
      # A view needs the privileges of its definer, but a grant on a table needs that table.
      lines "$grants" | sed '/`\.`/d'
      print_databases
      lines "$grants" | sed -n '/`\.`/p' | with_oracle_mode
      print_events
      echo "select '$END_MARK';"
    }

    # Rewrites a dump for the server that loads it, while it streams. It also reads the dumps of all earlier versions of this script.
    #
    # It prints a first line once it has found something to load, and then the SQL for accounts, tables, rows and stored programs. It holds back
    # what has to wait in the folder `work`: the file `grants`, the file `views`, which need the privileges of their definers, and the file
    # `events`, which must not run before the data is complete. From there it also reads what the server has: `accounts` and `replacements`.

    # The client prints this before each step, so that an error can be attributed to one.
    STEP='stateful-guardian: step '

    # Reads the statements about accounts, and decides which of them the server gets.
    ACCOUNT_FUNCTIONS='
    # Removes a name from the start of `rest`, and returns it without its quotes.
    function take_name(    quote, name, i, c) {
      quote = substr(rest, 1, 1)
      if (quote != "`" && quote != "\047") {
        match(rest, /^[^ .,;@]*/)
        name = substr(rest, 1, RLENGTH)
        rest = substr(rest, RLENGTH + 1)
        return name
      }
      for (i = 2; i <= length(rest); i++) {
        c = substr(rest, i, 1)
        if (c == quote && substr(rest, i + 1, 1) != quote) break
        if (c == quote || (c == "\\" && quote != "`")) c = substr(rest, ++i, 1)
        name = name c
      }
      rest = substr(rest, i + 1)
      return name ""
    }
    # Does so with an account, and returns its user and host with a tab between them. A role of MariaDB has no host.
    function take_account(    user) {
      user = take_name()
      if (rest !~ /^@/) return user "\t"
      rest = substr(rest, 2)
      return user "\t" take_name()
    }
    function quoted(name) { gsub(/`/, "``", name); return "`" name "`" }
    function quoted_account(account,    half) {
      split(account, half, "\t")
      return quoted(half[1]) (half[2] == "" && ENVIRON["KIND"] == "mariadb" ? "" : "@" quoted(half[2]))
    }
    # The database of a grant is a pattern, as for LIKE.
    function is_like(name, pattern,    c, i) {
      if (pattern == "") return name == ""
      c = substr(pattern, 1, 1)
      if (c == "%") {
        for (i = 1; i <= length(name) + 1; i++) if (is_like(substr(name, i), substr(pattern, 2))) return 1
        return 0
      }
      if (c == "\\") { pattern = substr(pattern, 2); c = substr(pattern, 1, 1) } else if (c == "_" && name != "") c = substr(name, 1, 1)
      return c == substr(name, 1, 1) && is_like(substr(name, 2), substr(pattern, 2))
    }
    function unescaped(pattern) { gsub(/\\_/, "_", pattern); gsub(/\\%/, "%", pattern); return pattern }

    # An account that exists gets everything but the password, and the expiry of that password.
    function read_account(    account, i, roles) {
      rest = substr($0, length("CREATE USER IF NOT EXISTS ") + 1)
      account = take_account()
      accounts[++account_count] = account
      if (match(rest, / DEFAULT ROLE .* REQUIRE (NONE|SSL|X509|SUBJECT|ISSUER|CIPHER) /)) {
        roles = substr(rest, RSTART)
        i = find(roles, " REQUIRE ")
        default_roles[account] = "ALTER USER " quoted_account(account) substr(roles, 1, i - 1) ";"
        rest = substr(rest, 1, RSTART - 1) substr(roles, i)
      }
      creation[account] = $2 == "ROLE" ? $0 : "CREATE USER IF NOT EXISTS " quoted_account(account) rest
      if (!(account in exists) || !match(rest, / (REQUIRE [A-Z]|WITH MAX_|ACCOUNT LOCK|PASSWORD EXPIRE)/)) return
      rest = substr(rest, RSTART)
      if (rest !~ / PASSWORD EXPIRE (DEFAULT|NEVER|INTERVAL)/) sub(/ PASSWORD EXPIRE/, "", rest)
      if (rest != ";") options[account] = "ALTER USER " quoted_account(account) rest "\n"
    }
    function read_grant(    on, i) {
      grants[++grant_count] = $0
      on = find($0, " ON ")
      rest = substr($0, on + 4)
      sub(/^(TABLE|PROCEDURE|FUNCTION|PACKAGE BODY|PACKAGE) /, "", rest)
      if (on && $2 != "PROXY" && rest !~ /^\*/) {
        grant_database[grant_count] = take_name()
        is_pattern[grant_count] = rest ~ /^\.\*/
      }
      i = find($0, $1 == "GRANT" ? " TO " : $1 == "REVOKE" ? " FROM " : " FOR ")
      rest = substr($0, i + 1)
      sub(/^[A-Z]+ /, "", rest)
      grantee[grant_count] = take_account()
      if (on || $1 != "GRANT") return
      for (rest = substr($0, 6); rest ~ /^[ ,][`\047]/; ) {
        rest = substr(rest, 2)
        member[++role_count] = grantee[grant_count]
        role[role_count] = take_account()
      }
    }
    function create(account, delimiter) {
      if (!(account in creation) || account in exists || account in is_created) return
      is_created[account]
      print creation[account] delimiter
    }
    function is_on_wanted(i) { return i in grant_database && (is_pattern[i] ? is_like(wanted, grant_database[i]) : wanted == grant_database[i]) }

    # One database needs its definers, the accounts with privileges on it, those that have such an account as a role, and the roles of the new ones.
    function create_needed_accounts(    i, is_growing, account) {
      for (i = 1; i <= grant_count; i++) if (is_on_wanted(i) && grants[i] ~ /^GRANT/) has_access[grantee[i]]
      do {
        is_growing = 0
        for (i = 1; i <= role_count; i++) if (role[i] in has_access && !(member[i] in has_access)) { has_access[member[i]]; is_growing = 1 }
      } while (is_growing)
      for (account in has_access) create(account)
      for (account in is_definer) create(account)
      do {
        is_growing = 0
        for (i = 1; i <= role_count; i++) {
          if (member[i] in is_created && role[i] in creation && !(role[i] in is_created || role[i] in exists)) { create(role[i]); is_growing = 1 }
        }
      } while (is_growing)
    }
    function write_all_grants(file,    i, account) {
      # The image gives its user all privileges on its database, of which the original may have had only some.
      for (i = 1; i <= old_count; i++) {
        if (old_grantee[i] in creation && old_grantee[i] !~ /\t$/ && unescaped(old_database[i]) in is_seen) {
          print "REVOKE ALL PRIVILEGES ON " quoted(old_database[i]) ".* FROM " quoted_account(old_grantee[i]) ";" > file
        }
      }
      for (i = 1; i <= grant_count; i++) printf "%s", split_grant(grants[i]) > file
      for (account in default_roles) print default_roles[account] > file
      for (account in options) printf "%s", options[account] > file
    }
    # An account that exists gets only its privileges on the wanted database, and its roles that were missing.
    function write_needed_grants(file,    i, account) {
      for (i = 1; i <= grant_count; i++) {
        account = grantee[i]
        if (is_on_wanted(i) ? (account in is_created || grants[i] ~ /^GRANT/) : account in is_created && (!(i in grant_database) || grants[i] ~ /^REVOKE/)) {
          printf "%s", split_grant(grants[i]) > file
        }
      }
      for (i = 1; i <= role_count; i++) {
        if (member[i] in exists && role[i] in is_created && role[i] in has_access) {
          print "GRANT " quoted_account(role[i]) " TO " quoted_account(member[i]) ";" > file
        }
      }
      for (account in default_roles) if (account in is_created) print default_roles[account] > file
      for (account in options) if (account in is_created) printf "%s", options[account] > file
    }'

    # Follows the structure of the dump. `part` is empty outside of a database, and else `tables`, `views` or `events`.
    STREAM_RULES='
    function step(text) { gsub(/\\/, "&&", text); gsub(/\047/, "&&", text); return "select \047" ENVIRON["STEP"] text "\047;" }
    function start(    i) {
      if (has_started++) return
      print "found"
      fflush()
      printf "%s", preamble
      print step("the accounts")
      if (wanted == "") for (i = 1; i <= account_count; i++) create(accounts[i])
    }
    function emit(line) {
      if (part == "") { if (has_started) print line; else preamble = preamble line "\n" }
      else if (!is_wanted) return
      else if (part == "tables") print line
      else print line > (work "/" part)
    }
    function enter(name) {
      database = name
      is_wanted = wanted == "" || name == wanted
    }
    function hold_back(kind) {
      part = kind
      emit("USE " quoted(database) ";\n" step("the " kind " of the database " database))
    }
    BEGIN {
      work = ENVIRON["WORK"]; wanted = ENVIRON["GUARDIAN_DATABASE"] ""; piece = ENVIRON["PIECE"] + 0; may_replace = ENVIRON["GUARDIAN_REPLACE"] == "true"
      while ((getline line < (work "/accounts")) > 0) {
        if (split(line, field, "\t") == 2) exists[line]
        else { old_grantee[++old_count] = field[1] "\t" field[2]; old_database[old_count] = field[3] }
      }
      while ((getline line < (work "/replacements")) > 0) {
        if (line ~ /^-- `/) name = substr(line, 4); else replacement[name] = replacement[name] line "\n"
      }
    }

    # Rows are passed on as they are.
    is_in_row || (part == "tables" && !is_in_body && /^(INSERT INTO `|\()/) {
      is_in_row = length($0) == piece
      if (is_wanted) printf (is_in_row ? "%s" : "%s\n"), $0
      next
    }
    length($0) == piece { pieces = pieces $0; next }
    pieces != "" { $0 = pieces $0; pieces = "" }

    is_wanted && /^(CREATE|\/\*!5[0-9]+( CREATE\*\/ \/\*!5[0-9]+)?) DEFINER=/ {
      rest = substr($0, index($0, "DEFINER=") + 8)
      definer = take_account()
      is_definer[definer]
      # MariaDB takes a role that does not exist yet for a user.
      if (is_in_body && part == "tables" && definer ~ /\t$/) create(definer, ";")
    }
    # The text of a stored program can look like any other line of the dump.
    $0 == "DELIMITER ;;" { is_in_body = 1 }
    $0 == "DELIMITER ;" { is_in_body = 0 }
    is_in_body { emit($0); next }
    /^(--|$)/ { next }

    # The dump must not drop anything that an application has written since the check. Without its DROP statements, the load fails instead.
    /^\/\*!40000 DROP DATABASE IF EXISTS `.*\*\/;$/ {
      rest = substr($0, index($0, "`"))
      enter(take_name())
      part = "tables"
      is_new = 1
      if (!is_wanted) next
      is_seen[database]
      start()
      if (quoted(database) in replacement) printf "%s\n%s", step("the empty database " database), replacement[quoted(database)]
      print step("the database " database)
      if (may_replace) print
      next
    }
    !may_replace && /^CREATE DATABASE / { sub(/\/\*!32312 IF NOT EXISTS\*\/ /, "") }
    !may_replace && /^DROP (TABLE|SEQUENCE) IF EXISTS `/ { next }
    /^(\)| PARTITION |\(PARTITION |  ? ?\(?SUBPARTITION ).*TABLESPACE / {
      if (!/TABLESPACE (= )?`innodb_(system|file_per_table)`/) sub(/\/\*!50100 TABLESPACE `([^`]|``)*` \*\/|TABLESPACE = `([^`]|``)*`/, "")
    }
    /^(SET @OLD_AUTOCOMMIT=|SET AUTOCOMMIT=@OLD_AUTOCOMMIT)/ { next }

    # mysqldump comes back to a database for its views.
    /^USE `.*;$/ && !is_new {
      rest = substr($0, 5)
      enter(take_name())
      hold_back("views")
      next
    }
    /^USE `/ { is_new = 0 }
    $0 == "/*!50106 SET @save_time_zone= @@TIME_ZONE */ ;" { outer_part = part; hold_back("events") }
    $0 == "/*!50106 SET TIME_ZONE= @save_time_zone */ ;" { emit($0); part = outer_part; next }
    $0 == "/*!40103 SET TIME_ZONE=@OLD_TIME_ZONE */;" { part = "" }

    part == "" && /^CREATE (USER|ROLE) IF NOT EXISTS / { read_account(); next }
    part == "" && /^ALTER USER / { account = accounts[account_count]; options[account] = options[account] $0 "\n"; next }
    part == "" && sub(/^SET sql_mode = ORACLE; /, "") { sub(/ SET sql_mode = [A-Z_]*;$/, "") }
    part == "" && /^(GRANT|REVOKE|SET DEFAULT ROLE) / { read_grant(); next }
    $0 == "select \047" ENVIRON["END_MARK"] "\047;" { is_complete = 1; next }
    { emit($0) }

    END {
      if (is_complete && wanted == "") start()
      if (!has_started) print (is_complete ? "missing" : "truncated")
      if (!has_started || !is_complete) exit
      print step("the accounts")
      if (wanted == "") write_all_grants(work "/grants")
      else { create_needed_accounts(); write_needed_grants(work "/grants") }
      close(work "/grants"); close(work "/views"); close(work "/events")
      print "select \047" ENVIRON["END_MARK"] "\047;"
    }'

    # mawk needs minutes for a very long row, so it gets that in pieces. BusyBox has no such fold, and does not need it.
    rewrite_dump() {
      piece=1100000
      set -- fold -b -w $piece
      "$@" < /dev/null 2> /dev/null || { piece=-1; set -- cat; }
      "$@" | KIND=$kind WORK=$work PIECE=$piece STEP=$STEP END_MARK=$END_MARK awk "$GRANT_FUNCTIONS$ACCOUNT_FUNCTIONS$STREAM_RULES"
    }

    # Decides whether `load` may take the place of what the server has, and removes that.

    # is_loaded COLUMN prints the condition for a database that this load concerns.
    is_loaded() { if [ -z "${GUARDIAN_DATABASE:-}" ]; then echo true; else echo "cast($1 as binary) = $(bytes "$GUARDIAN_DATABASE")"; fi; }

    # What follows FROM in a query for the data of a table. Deleted rows in a history are data, and so is a sequence that has given out a value.
    DATA="concat($TABLE, case table_type when 'SYSTEM VERSIONED' then ' for system_time all'
      when 'SEQUENCE' then ' where next_not_cached_value <> start_value or cycle_count > 0' else '' end)"

    # Prints the server's error from the output of a client, without the text of a statement, which may have the hash of a password.
    error_in() { lines "$1" | sed -n "s/ near '.*//; s/; check the manual.*//; s/\.\$//; s/^\(ERROR [0-9]*\)[^:]*:/\1:/p" | tail -n 1; }

    require_visible_databases() {
      ! $sees_everything || return 0
      unreadable=$(print_restricted_databases "$(is_loaded schema_name)")
      hidden=$(print_hidden_databases) || refuse_unknown "the user $user may not see all databases, and the data directory cannot be read"
      # The user can neither drop nor create a database that is hidden from it, so the others do not matter for a single one.
      [ -z "${GUARDIAN_DATABASE:-}" ] || hidden=$(lines "$hidden" | grep -xF -e "$GUARDIAN_DATABASE") || true
      unreadable=$(lines "$unreadable" "$hidden" | join_lines)
      [ -z "$unreadable" ] || refuse_unknown "the user $user may not read everything in $unreadable"
    }

    # Rows that are not committed yet count, too.
    require_replaceable() {
      require_visible_databases
      inspection=$(query "select concat('select ', quote(concat('inspecting ', $(one_line "concat($TABLE)"))), '; select ',
          quote(concat(if(table_type = 'SEQUENCE', 'sequence ', 'table '), $(one_line "concat($TABLE)"))), ' from ', $DATA, ' limit 1;')
        $RELATIONS and table_type <> 'VIEW' and $(is_loaded table_schema)")
      found=$(lines 'set session transaction isolation level read uncommitted; set lock_wait_timeout = 30;' "$inspection" | run_input --unbuffered 2>&1) ||
        refuse_unknown "$(lines "$found" | sed -n 's/^inspecting //p' | tail -n 1) cannot be read ($(error_in "$found"))"
      if may_replace; then
        found=$(query "select concat($TABLE) $TABLES and $(is_loaded table_schema) and engine in ('S3', 'CONNECT') limit 1")
        [ -z "$found" ] || refuse_data "the rows of $found, which no dump can save before they are replaced"
        print_lost_histories "$(is_loaded table_schema)" > "$work/histories"
        while IFS='' read -r table; do
          [ "$(query "select count(*) = (select count(*) from $table for system_time all) from $table")" = 1 ] ||
            refuse_data "the history of $table, which no dump can save before it is replaced"
        done < "$work/histories"
      else
        found=$(lines "$found" | sed -En '/^(table|sequence) /p' | head -n 1)
        [ -z "$found" ] || refuse_data "$found"
      fi
    }

    # Prints the name of each database as a comment, and then the statements that drop it if it is still empty. They hold a lock from the check
    # until the tables are gone. A check that finds something fails with error 1242, because its subquery has two rows.
    # Each table has its own DROP TABLE, because MySQL 8 fails if one statement drops a locked table and then another one that refers to it.
    print_replacements() {
      check="'set @none = (select 1 union all select 1 from '"
      in_scope="$RELATIONS and $(is_loaded table_schema)"
      query "select statements from (
        select cast(schema_name as binary) name, 1 step, cast(concat('-- ', $(identifier schema_name)) as binary) statements $DATABASES and $(is_loaded schema_name)
        union all select cast(table_schema as binary), 2, cast(concat('lock tables ', group_concat($TABLE, ' write'), '; ',
            group_concat($check, $DATA, ' limit 2);' separator ' '), group_concat(' drop table ', $TABLE, ';' separator ''), ' unlock tables;') as binary)
          $in_scope and $IS_TABLE group by 1
        union all select cast(table_schema as binary), 3, cast(concat($check, $DATA, ' limit 2);') as binary) $in_scope and table_type = 'SEQUENCE'
        union all select cast(schema_name as binary), 4, cast(concat($check, 'information_schema.tables where table_schema = ', quote(schema_name), ' and ',
            $(bytes "$IS_TABLE"), ' limit 2); drop database ', $(identifier schema_name), ';') as binary) $DATABASES and $(is_loaded schema_name)
        ) steps order by name, step"
    }

    # An open transaction that has only read a table still keeps it from being dropped.
    require_unused_tables() {
      locks=$(query "select concat('select ', quote(concat('inspecting ', min($(one_line table_schema)))), '; lock tables ', group_concat($TABLE, ' write'), '; unlock tables;')
        $TABLES and $(is_loaded table_schema) group by cast(table_schema as binary)")
      found=$(lines 'set lock_wait_timeout = 20;' "$locks" | run_input --unbuffered 2>&1) || refuse_unknown \
        "the tables of $(lines "$found" | sed -n 's/^inspecting //p' | tail -n 1) cannot be locked, perhaps because of an open transaction ($(error_in "$found"))"
    }

    # Ends the client sessions that may hold a lock in the databases that are replaced.
    end_sessions() {
      holds_lock="$(is_loaded db)"
      ! $is_mysql_8 || holds_lock="$holds_lock or id in (select processlist_id from performance_schema.threads
        join performance_schema.metadata_locks on thread_id = owner_thread_id where $(is_loaded object_schema))"
      kills=$(query "select concat('kill ', id, ';') from information_schema.processlist where id <> connection_id() and ($holds_lock)
        and command in ('Sleep', 'Query', 'Execute') and user not in ('system user', 'event_scheduler', 'mysql.session')")
      lines "$kills" | run_input --force > /dev/null 2>&1 || true
    }

    drop_databases() {
      for patience in 3 10 60; do
        drops=$(query "select concat('select ', quote(concat('dropping ', $(one_line schema_name))), '; /*!80022 alter database ', $(identifier schema_name), ' read only = 0 */;',
          ' drop database if exists ', $(identifier schema_name), ';') $DATABASES and $(is_loaded schema_name)")
        if found=$(lines "set foreign_key_checks = 0, lock_wait_timeout = $patience;" "$drops" | run_input --unbuffered 2>&1); then return; fi
        case $found in *'ERROR 1205'* | *'ERROR 1213'*) end_sessions;; *) break;; esac
      done
      fail_load "the database $(lines "$found" | sed -n 's/^dropping //p' | tail -n 1) cannot be replaced ($(error_in "$found"))"
    }

    # The task load. It runs the dump as rewrite.sh passes it on, and then the grants, the views and the events.

    LOAD_SESSION="set lock_wait_timeout = 600, foreign_key_checks = 0, time_zone = '+00:00', net_read_timeout = 86400;"
    # The original server has accepted everything in the dump. Only an administrator may switch these checks off.
    NO_CHECKS='set innodb_strict_mode = off /*!80013 , sql_require_primary_key = off */ /*!80030 , sql_generate_invisible_primary_key = off */;'

    # A server with a binary log refuses such a function unless log_bin_trust_function_creators is on, and so does the replica that gets it.
    UNSAFE_FUNCTIONS="select count(*) from information_schema.routines where routine_type = 'FUNCTION' and is_deterministic = 'NO'
      and sql_data_access in ('CONTAINS SQL', 'MODIFIES SQL DATA') and $(is_users routine_schema)"
    TRUST='global log_bin_trust_function_creators'

    # A value can be twice as long in the dump as it was for the application. A login that may not change these limits has to do with them.
    raise_limits() {
      limits=$(query "select concat('set global max_allowed_packet = ', @@global.max_allowed_packet, ', $TRUST = ', @@log_bin_trust_function_creators)")
      query "set global max_allowed_packet = 1073741824, $TRUST = on" 2> /dev/null || limits=''
      for peer in ${GUARDIAN_PEERS:-}; do
        if [ "$(ask "$peer" 'select @@log_bin and not @@log_bin_trust_function_creators')" = 1 ] && ask "$peer" "set $TRUST = on"; then
          trusting_peers="$trusting_peers $peer"
        fi
      done
    }

    restore_limits() {
      [ -z "$limits" ] || query "$limits" || warn "max_allowed_packet and log_bin_trust_function_creators stay raised until $GUARDIAN_POD restarts."
      [ -n "$trusting_peers" ] || return 0
      functions=$(query "$UNSAFE_FUNCTIONS") || return 0
      for peer in $trusting_peers; do
        for _ in $(seq 60); do
          if [ "$(ask "$peer" "$UNSAFE_FUNCTIONS")" = "$functions" ] && ask "$peer" "set $TRUST = off"; then continue 2; fi
          sleep 1
        done
        warn "log_bin_trust_function_creators stays on in ${peer%%.*} until it restarts, because it has not received all stored functions yet."
      done
    }

    # run_steps runs its input, which has to end with END_MARK.
    run_steps() {
      # The client quotes a statement that fails, which may have rows or the hash of a password.
      output=$({ echo "$LOAD_SESSION"; ! $sees_everything || echo "$NO_CHECKS"; cat; } | run_input --unbuffered 2>&1 | grep -aE "^(ERROR [0-9]|$STEP|$END_MARK\$)") || true
      error=$(error_in "$output")
      [ -n "$error" ] || [ "$(last_line "$output")" != "$END_MARK" ] || return 0
      step=$(lines "$output" | sed -n "s/^$STEP//p" | tail -n 1)
      case $step/$error in
        'the empty database '*'/ERROR 1242'*) fail_load "an application has written to the database ${step#the empty database } meanwhile, and its data was kept";;
        */) fail_load "it is truncated in ${step:-its start}";;
        */'ERROR 1064'*) fail_load "it is truncated, or this server does not understand a statement for ${step:-its start} ($error)";;
        *) fail_load "the server has rejected a statement for ${step:-its start} ($error)";;
      esac
    }

    run_held_back() { { cat "$work/$1"; echo "select '$END_MARK';"; } | run_steps; }

    # A privilege that this server does not know, or whose object no longer exists, is left out with a warning.
    run_grants() {
      if grep '^REVOKE ' "$work/grants" | grep -qv '^REVOKE ALL PRIVILEGES ' && [ "$(query 'select @@partial_revokes')" = 0 ]; then
        query 'set global partial_revokes = on'
        for peer in ${GUARDIAN_PEERS:-}; do ask "$peer" 'set global partial_revokes = on' || true; done
        warn "partial_revokes was switched on, because accounts of the dump need it. Add it to the configuration of all members."
      fi
      output=$({ echo '/*M!100000 set sql_mode = NO_AUTO_CREATE_USER */;'; with_oracle_mode < "$work/grants"; echo "select '$END_MARK';"; } | run_input --force 2>&1) || true
      lines "$output" | grep '^ERROR [0-9]' | while IFS='' read -r error; do
        line=${error#* at line }
        line=${line%%:*} error=$(error_in "$error")
        code=${error%%:*}
        case $line in '' | *[!0-9]* | 1) fail_load "the privileges cannot be granted ($error)";; esac
        statement=$(sed -n "$((line - 1))s/;\$//p" "$work/grants")
        case $statement/${code#ERROR } in
          GRANT*/1054 | GRANT*/1064 | GRANT*/114[69] | GRANT*/1305 | GRANT*/3619 | SET*/1959) warn "The load has left out $statement ($error).";;
          *) fail_load "the server has rejected $statement ($error)";;
        esac
      done
      lines "$output" | grep -qxF "$END_MARK" || fail_load 'the connection was lost while the privileges were granted'
    }

    record_load() {
      $sees_everything || return 0
      query "create database if not exists ${LOADS%.*}; create table if not exists $LOADS (name varbinary(256) primary key);
        replace into $LOADS values ($(bytes "${GUARDIAN_DATABASE:-}"))"
    }

    record_success() {
      $sees_everything || return 0
      remaining=$(query "delete from $LOADS where $(is_loaded name); select count(*) from $LOADS")
      [ "$remaining" = 0 ] || return 0
      remaining=$(query "drop table $LOADS; select count(*) from information_schema.tables where table_schema = '${LOADS%.*}'")
      [ "$remaining" != 0 ] || query "drop database ${LOADS%.*}"
    }

    # Reads the output of rewrite_dump.
    receive_dump() {
      IFS='' read -r outcome || true
      case $outcome in
        found) ;;
        missing) fail "The dump has no database $GUARDIAN_DATABASE. Nothing was changed.";;
        truncated) fail "The dump is truncated before anything that could be loaded. Nothing was changed.";;
        *) fail 'The dump cannot be read. Nothing was changed.';;
      esac
      # It may have taken long to get to that database.
      [ -z "${GUARDIAN_DATABASE:-}" ] || require_replaceable
      begin_load
      record_load
      limits='' trusting_peers=''
      trap restore_limits EXIT
      trap 'exit 1' TERM INT HUP
      raise_limits
      if may_replace; then drop_databases; fi
      run_steps
      run_grants
      run_held_back views
      run_held_back events
      record_success
      warn_of_idle_events
    }

    load() {
      read_replica_status
      if [ -n "$status" ] || is_read_only; then fail "$GUARDIAN_POD is a replica, or read-only. Load the dump in the primary. Nothing was changed."; fi
      work=$(mktemp -d "${INCOMPLETE%/*}/load.XXXXXX")
      trap 'rm -rf "$work"' EXIT
      (cd "$work" && touch accounts replacements grants views events)
      require_replaceable
      read_header "$kind"
      if $sees_everything; then query 'select user, host from mysql.user; select user, host, db from mysql.db' > "$work/accounts"; fi
      if ! may_replace; then
        require_unused_tables
        print_replacements > "$work/replacements"
      fi
      rewrite_dump | receive_dump
    }

    # The task inventory. It prints no identity, because server_uuid differs between the members and the name of a group comes from the configuration.

    # objects DATABASE KIND NAME REST_OF_QUERY prints a query for lines of the inventory.
    objects() { lines "select 'object', $(one_line "$1"), $2, $(one_line "$3") $4;"; }

    print_database_queries() {
      lines "select 'database', $(one_line name), sum(size), sum(estimate) from (select cast(schema_name as binary) name, 0 size, 0 estimate $DATABASES
        union all select cast(table_schema as binary), coalesce(data_length + index_length, 0), coalesce(table_rows, 0) $TABLES) sizes group by name;"
      objects table_schema "case table_type when 'BASE TABLE' then 'table' when 'SYSTEM VERSIONED' then 'system-versioned table' else lower(table_type) end" \
        table_name "$RELATIONS and not $is_invalid_view"
      objects table_schema "'index'" "concat(table_name, '.', index_name)" "from information_schema.statistics where $(is_users table_schema) and seq_in_index = 1"
      constraints="from information_schema.table_constraints where $(is_users table_schema) and constraint_type"
      objects table_schema "'foreign key'" "concat(table_name, '.', constraint_name)" "$constraints = 'FOREIGN KEY'"
      # The server names some check constraints and partitions anew, so those are only counted for each table.
      objects table_schema "'check constraint'" "concat('of ', table_name)" "$constraints = 'CHECK'"
      objects table_schema "'partition'" "concat('of ', table_name)" "from information_schema.partitions where $(is_users table_schema) and partition_name is not null"
      objects trigger_schema "'trigger'" trigger_name "from information_schema.triggers where $(is_users trigger_schema)"
      objects routine_schema 'lower(routine_type)' routine_name "from information_schema.routines where $(is_users routine_schema)"
      # An event with an end may have been dropped or disabled by the time of a restore.
      is_endless="event_type = 'RECURRING' and ends is null"
      objects event_schema "'event'" event_name "$EVENTS and (on_completion = 'PRESERVE' or $is_endless)"
      objects event_schema "'enabled event'" event_name "$EVENTS and status = 'ENABLED' and $is_endless"
    }

    # Grants are named by their object, because the names of privileges change between versions.
    print_account_queries() {
      name="concat(user, '@', host)"
      objects "''" "'account'" "$name" "$ACCOUNTS and user <> 'PUBLIC'"
      objects "''" "'grant'" "concat('ON ', $(identifier db), '.* TO ', $name)" "from mysql.db where $IS_CARRIED"
      objects "''" "'grant'" "concat('ON *.* TO ', $name)" "$ACCOUNTS and concat('''', user, '''@''', host, '''') in
        (select cast(grantee as binary) from information_schema.user_privileges where privilege_type <> 'USAGE')"
      if $is_mysql_8; then
        objects "''" "'granted role'" "concat(role, ' TO ', $name)" "from (select from_user role, to_user user, to_host host from mysql.role_edges) edges where $IS_CARRIED"
        objects "''" "'default role'" "concat(default_role_user, ' OF ', $name)" "from mysql.default_roles where $IS_CARRIED"
      elif $is_mariadb; then
        objects "''" "'granted role'" "concat(role, ' TO ', $name)" "from mysql.roles_mapping where $IS_CARRIED"
        objects "''" "'default role'" "concat(default_role, ' OF ', $name)" "$ACCOUNTS
          and (cast(default_role as binary), user, host) in (select cast(role as binary), user, host from mysql.roles_mapping)"
      fi
    }

    inventory() {
      printf 'version\t%s\n' "$version"
      find_invalid_views
      print_database_queries | run_input --quick
      $sees_everything || return 0
      print_account_queries | run_input --quick
      for_object_grants "concat('object\\t\\tgrant\\t', $(one_line "concat(ltrim(object), ' TO ', user, '@', host)"))" exists
    }

    verify() {
      require_finished_load
      checks=$(run_generated "select concat('check table ', $TABLE, ';') $TABLES")
      damage=$(lines "$checks" | awk -F '\t' 'tolower($3) == "error" { print $1 ": " $4; exit }')
      [ -z "$damage" ] || fail "The database is damaged: $damage"
      counts=$(run_generated "select concat('select count(*) from ', $TABLE, ';') $TABLES")
      rows=$(echo "$counts" | awk '{ sum += $1 } END { printf "%.0f", sum }')
      report_content "$rows" "$rows rows in $(echo "$counts" | grep -c .) tables"
    }

    connect
    run_task
  compare.sh: |
    #!/bin/sh
    # The task inventory of backup.sh. For a migration, it also prints digests of the data.
    set -eu
    export LC_ALL=C
    # Finds the client of MySQL or MariaDB, the login and the server's socket, and has the calls of the client.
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

    # Sets `user` and MYSQL_PWD. A replica may have only the root password of its source. If the image has made up a password for root,
    # only the application's user is left.
    find_login() {
      find_setting MARIADB_ROOT_USER MYSQL_ROOT_USER MARIADB_MASTER_ROOT_USER MYSQL_MASTER_ROOT_USER || value=root
      user=$value
      if find_setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD; then
        export MYSQL_PWD="$value"
      elif find_setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH && find_setting MARIADB_USER MYSQL_USER; then
        user=$value
        if find_setting MARIADB_PASSWORD MYSQL_PASSWORD; then export MYSQL_PWD="$value"; fi
      fi
    }

    # Sets `socket` to the one on which the server listens. The socket needs neither a port nor TLS, and root may log in only there.
    find_socket() {
      socket=''
      [ -r /proc/net/unix ] || return 0
      # The flags 00010000 mark a listener. Abstract sockets begin with @.
      socket=$(awk '$4 == "00010000" && $8 ~ "^[^@]*(mysql|maria)" && $8 !~ "mysqlx|router" { print $8; exit }' /proc/net/unix)
    }

    if command -v mariadb > /dev/null; then program=mariadb; else program=mysql; fi
    given_password=${MYSQL_PWD:-}

    # use_login NAME logs in as root with the password in this variable. A chart may set one that its image ignores, so the likely one can be
    # wrong. The application's user is no substitute, because it cannot see whether the server is a replica.
    use_login() {
      export MYSQL_PWD="$given_password"
      case $1 in
        likely) find_login;;
        none) user=root MYSQL_PWD='';;
        *) find_setting "$1" && user=root MYSQL_PWD=$value;;
      esac
    }

    # The login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    { [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE && use_login "$login"; } || use_login likely

    is_wrong_login() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'*) return 0;; esac
      return 1
    }

    # choose_login COMMAND... runs a statement with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD none; do
        use_login $login || continue
        case $tried in *"|$user|$MYSQL_PWD|"*) continue;; esac
        tried="$tried|$user|$MYSQL_PWD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_wrong_login "$login_error" || break
      done
      use_login likely
      return 1
    }

    fail() { echo "$1" >&2; exit 1; }

    LOGIN_ADVICE="Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container to the password that the database has."

    # The common parts of the tasks dump, load, verify and inventory. The script that includes this file has a function for each task, and `fail`.
    #
    # GUARDIAN_DATABASE names the one database that `load` restores. With GUARDIAN_REPLACE=true, `load` replaces existing data, and
    # `dump` saves that data first, even if an earlier load has left it incomplete.

    # The first line of a dump is HEADER with the kind of the database. The number is the version of the format.
    HEADER='-- stateful-guardian dump 1'
    END_MARK='stateful-guardian: end of dump'
    # This file exists from the first change that `load` makes until it has succeeded.
    INCOMPLETE=/guardian/load-is-incomplete

    # Connects the backup tasks to the server, and tells which of its objects are the user's and whether the login can see them all.

    # The server's defaults must not change the result of a query. Each product skips the comments that are meant for the other one.
    SESSION="set sql_mode = '', sql_quote_show_create = 1, autocommit = 1, sql_safe_updates = 0, sql_select_limit = 18446744073709551615,
      group_concat_max_len = 1073741824, wait_timeout = 86400 /*M!100101 , max_statement_time = 0 */ /*!50708 , max_execution_time = 0 */
      /*!80003 , information_schema_stats_expiry = 0 */"

    lines() { printf '%s\n' "$@"; }

    # on_socket PROGRAM [OPTION...] runs a client against the server of this pod.
    on_socket() {
      client_program=$1
      shift
      if [ "$program" = mariadb ]; then set -- --skip-ssl-verify-server-cert "$@"; fi
      "$client_program" --user="$user" --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --default-character-set=utf8mb4 \
        --max-allowed-packet=1G "$@"
    }

    # Without --binary-mode, the client removes carriage returns from stored programs, and runs commands of its own.
    run_input() { on_socket "$program" --batch --raw --skip-column-names --comments --binary-mode --skip-reconnect --init-command="$SESSION" "$@"; }
    query() { lines "$1" | run_input; }

    # run_generated QUERY runs the statements that the query returns.
    run_generated() { generated=$(query "$1") && query "$generated"; }

    # These print SQL expressions: the value of a column as a quoted name or on a single line, and a text of the shell as bytes.
    identifier() { echo "concat('\`', replace($1, '\`', '\`\`'), '\`')"; }
    one_line() { lines "replace(replace(replace(convert($1 using utf8mb4), '\\t', ' '), '\\n', ' '), '\\r', ' ')"; }
    bytes() { echo "x'$(printf %s "$1" | od -An -v -tx1 | tr -d ' \n')'"; }

    # is_users COLUMN prints the condition for a database of the user. Names are compared as bytes, because `SYS` is not `sys`.
    # MariaDB gives the prefix #mysql50# to other folders in its data directory, such as lost+found.
    is_users() {
      echo "cast($1 as binary) not in ('mysql', 'sys', 'information_schema', 'performance_schema', 'stateful_guardian') and $1 not like '#mysql50#%'"
    }

    TABLE="$(identifier table_schema), '.', $(identifier table_name)"
    DATABASES="from information_schema.schemata where $(is_users schema_name)"
    RELATIONS="from information_schema.tables where $(is_users table_schema)"
    IS_TABLE="table_type in ('BASE TABLE', 'SYSTEM VERSIONED')"
    TABLES="$RELATIONS and $IS_TABLE"

    # Sets the condition `is_invalid_view`. Such a view has an error in place of its comment, or no columns, depending on the server.
    find_invalid_views() {
      names=$(run_generated "select concat('select ', quote(concat(',0x', hex(concat($TABLE)))), ' from dual where ', table_comment <> 'VIEW',
        ' or not exists (select 1 from information_schema.columns where table_schema = ', quote(table_schema), ' and table_name = ', quote(table_name), ');')
        $RELATIONS and table_type = 'VIEW'")
      is_invalid_view="(cast(concat($TABLE) as binary) in (0x00 $(lines "$names" | tr -d '\n')))"
    }

    connect() {
      find_socket
      # Without a password for root, MariaDB knows the container's user by its socket.
      if ! query 'select 1' > /dev/null 2>&1 && ! choose_login query && (user=$(id -un) && query 'select 1') > /dev/null 2>&1; then user=$(id -un); fi
      version=$(query 'select version()') || fail "The server in $GUARDIAN_POD cannot be asked. If it refuses the user $user: $LOGIN_ADVICE"
      is_mariadb=false is_mysql_8=false kind=mysql
      case $version in *MariaDB*) is_mariadb=true kind=mariadb;; 5.*) ;; *) is_mysql_8=true;; esac
      own_grants=$(query 'show grants')
      sees_everything=false
      if lines "$own_grants" | grep -qE '^GRANT (ALL PRIVILEGES|SELECT, .*SHOW VIEW, .*EVENT, TRIGGER.*) ON \*\.\* ' &&
        ! lines "$own_grants" | grep -qE '^REVOKE .*(SELECT|SHOW VIEW|EVENT|TRIGGER).* ON '; then
        sees_everything=true
      fi
    }

    # This table exists from the first change that `load` makes until it has succeeded. Unlike the file INCOMPLETE, it reaches the other members
    # and outlasts the pod. It has a row for the database that is being loaded, or one with an empty name for the whole server.
    LOADS=stateful_guardian.unfinished_loads

    # Prints the accounts and their privileges as SQL. An account that exists where the SQL is loaded keeps its password.

    # The installation creates the accounts that are left out here. A further account of root could take precedence over the new one.
    IS_CARRIED="user <> 'root' and user not in ('mariadb.sys', 'mysql.sys', 'mysql.session', 'mysql.infoschema')
      and not (user in ('mysql', 'healthcheck') and host in ('localhost', '127.0.0.1', '::1'))"
    ACCOUNTS="from mysql.user where $IS_CARRIED"
    ACCOUNT="concat(quote(user), '@', quote(host))"

    # Functions of awk that take statements of SHOW GRANTS apart.
    GRANT_FUNCTIONS='
    # Returns the position of the word outside of quoted names, or 0.
    function find(text, word,    i, is_quoted) {
      for (i = 1; i <= length(text); i++) {
        if (substr(text, i, 1) == "`") is_quoted = !is_quoted
        else if (!is_quoted && substr(text, i, length(word)) == word) return i
      }
      return 0
    }
    # Returns one statement for each column and for each dynamic privilege, so that one that no longer exists does not take the others with it.
    function split_grant(statement,    on, list, target, result, i, privilege, columns) {
      on = find(statement, " ON ")
      if (!on || statement !~ /^GRANT /) return statement "\n"
      list = substr(statement, 7, on - 7) ","
      target = substr(statement, on) "\n"
      if (list !~ /\(|,[A-Z]/) return statement "\n"
      while (match(list, /^[^,(]+/)) {
        privilege = substr(list, 1, RLENGTH)
        list = substr(list, RLENGTH + 1)
        if (list ~ /^\(/) {
          i = find(list, ")")
          columns = substr(list, 2, i - 2) ", "
          list = substr(list, i + 1)
          for (; (i = find(columns, ", ")); columns = substr(columns, i + 2)) result = result "GRANT " privilege "(" substr(columns, 1, i - 1) ")" target
        } else result = result "GRANT " privilege target
        sub(/^, ?/, "", list)
      }
      return result
    }'

    # for_object_grants EXPRESSION TEST prints the expression for each grant on a table, column or routine whose object `exists`, or `not exists`.
    # The server keeps the privileges on an object that was dropped, but refuses to grant them again.
    # Each object is looked up by its name, because MariaDB would open every table for a join.
    for_object_grants() {
      in_table="' where table_schema = ', quote(db), ' and table_name = ', quote(table_name)"
      on_table="' ON ', $(identifier db), '.', $(identifier table_name)"
      run_generated "select concat('select ', quote($1), ' from dual where $2 (select 1 from information_schema.', place, ');') from (
        select user, host, db, convert(concat($on_table) using utf8mb4) object,
          convert(concat('tables', $in_table, $(bytes " and not $is_invalid_view")) using utf8mb4) place from mysql.tables_priv where table_priv <> ''
        union all select user, host, db, convert(concat(' (', $(identifier column_name), ')', $on_table) using utf8mb4),
          convert(concat('columns', $in_table, ' and column_name = ', quote(column_name)) using utf8mb4) from mysql.columns_priv
        union all select user, host, db, convert(concat(' ON ', routine_type, ' ', $(identifier db), '.', $(identifier routine_name)) using utf8mb4),
          convert(concat('routines where routine_schema = ', quote(db), ' and routine_name = ', quote(routine_name),
            ' and routine_type = ', quote(routine_type)) using utf8mb4) from mysql.procs_priv
        ) grants where $IS_CARRIED"
    }

    # Dumps scheduled events with their true status. Only the member on which an event was created or altered knows that. On all others, it is
    # "replica side disabled", whether it is enabled or not.

    EVENTS="from information_schema.events where $(is_users event_schema)"
    EVENT="concat($(identifier event_schema), '.', $(identifier event_name))"
    IS_REPLICATED="status not in ('ENABLED', 'DISABLED')"

    # Names what a server has and its dump does not carry.

    SYSTEM_TABLES='.*_(priv|stats|cost|log)|component|db|default_roles|event|func|global_grants|host|password_history|plugin|proc|servers|user'
    SYSTEM_TABLES="$SYSTEM_TABLES|(gtid|help|ndb|replication|roles?|slave|time|wsrep)_.*|sys_config|transaction_registry"

    # The task inventory. It prints no identity, because server_uuid differs between the members and the name of a group comes from the configuration.

    # objects DATABASE KIND NAME REST_OF_QUERY prints a query for lines of the inventory.
    objects() { lines "select 'object', $(one_line "$1"), $2, $(one_line "$3") $4;"; }

    print_database_queries() {
      lines "select 'database', $(one_line name), sum(size), sum(estimate) from (select cast(schema_name as binary) name, 0 size, 0 estimate $DATABASES
        union all select cast(table_schema as binary), coalesce(data_length + index_length, 0), coalesce(table_rows, 0) $TABLES) sizes group by name;"
      objects table_schema "case table_type when 'BASE TABLE' then 'table' when 'SYSTEM VERSIONED' then 'system-versioned table' else lower(table_type) end" \
        table_name "$RELATIONS and not $is_invalid_view"
      objects table_schema "'index'" "concat(table_name, '.', index_name)" "from information_schema.statistics where $(is_users table_schema) and seq_in_index = 1"
      constraints="from information_schema.table_constraints where $(is_users table_schema) and constraint_type"
      objects table_schema "'foreign key'" "concat(table_name, '.', constraint_name)" "$constraints = 'FOREIGN KEY'"
      # The server names some check constraints and partitions anew, so those are only counted for each table.
      objects table_schema "'check constraint'" "concat('of ', table_name)" "$constraints = 'CHECK'"
      objects table_schema "'partition'" "concat('of ', table_name)" "from information_schema.partitions where $(is_users table_schema) and partition_name is not null"
      objects trigger_schema "'trigger'" trigger_name "from information_schema.triggers where $(is_users trigger_schema)"
      objects routine_schema 'lower(routine_type)' routine_name "from information_schema.routines where $(is_users routine_schema)"
      # An event with an end may have been dropped or disabled by the time of a restore.
      is_endless="event_type = 'RECURRING' and ends is null"
      objects event_schema "'event'" event_name "$EVENTS and (on_completion = 'PRESERVE' or $is_endless)"
      objects event_schema "'enabled event'" event_name "$EVENTS and status = 'ENABLED' and $is_endless"
    }

    # Grants are named by their object, because the names of privileges change between versions.
    print_account_queries() {
      name="concat(user, '@', host)"
      objects "''" "'account'" "$name" "$ACCOUNTS and user <> 'PUBLIC'"
      objects "''" "'grant'" "concat('ON ', $(identifier db), '.* TO ', $name)" "from mysql.db where $IS_CARRIED"
      objects "''" "'grant'" "concat('ON *.* TO ', $name)" "$ACCOUNTS and concat('''', user, '''@''', host, '''') in
        (select cast(grantee as binary) from information_schema.user_privileges where privilege_type <> 'USAGE')"
      if $is_mysql_8; then
        objects "''" "'granted role'" "concat(role, ' TO ', $name)" "from (select from_user role, to_user user, to_host host from mysql.role_edges) edges where $IS_CARRIED"
        objects "''" "'default role'" "concat(default_role_user, ' OF ', $name)" "from mysql.default_roles where $IS_CARRIED"
      elif $is_mariadb; then
        objects "''" "'granted role'" "concat(role, ' TO ', $name)" "from mysql.roles_mapping where $IS_CARRIED"
        objects "''" "'default role'" "concat(default_role, ' OF ', $name)" "$ACCOUNTS
          and (cast(default_role as binary), user, host) in (select cast(role as binary), user, host from mysql.roles_mapping)"
      fi
    }

    inventory() {
      printf 'version\t%s\n' "$version"
      find_invalid_views
      print_database_queries | run_input --quick
      $sees_everything || return 0
      print_account_queries | run_input --quick
      for_object_grants "concat('object\\t\\tgrant\\t', $(one_line "concat(ltrim(object), ' TO ', user, '@', host)"))" exists
    }

    # The digests with which a migration compares two databases. They depend neither on the order of rows, nor on how a version stores them.
    # Generated columns are left out, because a load computes them anew.

    list_digests() {
      echo digests
      label="concat('digest\\ttable ', $(one_line "concat(table_schema, '.', table_name)"), '\\t')"
      # Each value has its length in front of it, so that no text can pass for the next column or for NULL.
      # The text of a FLOAT has only six digits, also in a dump, so it would hide what the dump has rounded.
      column="concat($(identifier column_name), if(data_type = 'float', ' + 0e0', ''))"
      value="concat('ifnull(concat(length(', $column, '), '':'', cast(', $column, ' as binary)), ''-'')')"
      queries=$(query "select concat('select concat(x''', hex($label), ''', count(*), '' '', ifnull(sum(cast(conv(left(md5(concat(',
          group_concat($value order by cast(column_name as binary)), ')), 15), 16, 10) as unsigned)), 0)) from ', $TABLE, ';')
        from information_schema.columns where $(is_users table_schema) and extra not like '% GENERATED%'
          and (cast(table_schema as binary), cast(table_name as binary)) in (select cast(table_schema as binary), cast(table_name as binary) $TABLES)
        group by cast(table_schema as binary), cast(table_name as binary), table_schema, table_name;
        select concat('select concat(x''', hex(concat('digest\\tsequence ', $(one_line "concat(table_schema, '.', table_name)"), '\\t')),
          ''', next_not_cached_value) from ', $TABLE, ';') $RELATIONS and table_type = 'SEQUENCE'")
      lines "set time_zone = '+00:00';" "$queries" | run_input --quick
    }

    connect
    inventory
    [ "${GUARDIAN_DIGESTS:-}" != true ] || list_digests
  drill.sh: |
    #!/bin/sh
    # The commands of `guardian drill`, which runs them only in its own copy of the database.
    set -eu
    # Finds the client of MySQL or MariaDB, the login and the server's socket, and has the calls of the client.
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

    # Sets `user` and MYSQL_PWD. A replica may have only the root password of its source. If the image has made up a password for root,
    # only the application's user is left.
    find_login() {
      find_setting MARIADB_ROOT_USER MYSQL_ROOT_USER MARIADB_MASTER_ROOT_USER MYSQL_MASTER_ROOT_USER || value=root
      user=$value
      if find_setting MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD; then
        export MYSQL_PWD="$value"
      elif find_setting MARIADB_RANDOM_ROOT_PASSWORD MYSQL_RANDOM_ROOT_PASSWORD MARIADB_ROOT_PASSWORD_HASH && find_setting MARIADB_USER MYSQL_USER; then
        user=$value
        if find_setting MARIADB_PASSWORD MYSQL_PASSWORD; then export MYSQL_PWD="$value"; fi
      fi
    }

    # Sets `socket` to the one on which the server listens. The socket needs neither a port nor TLS, and root may log in only there.
    find_socket() {
      socket=''
      [ -r /proc/net/unix ] || return 0
      # The flags 00010000 mark a listener. Abstract sockets begin with @.
      socket=$(awk '$4 == "00010000" && $8 ~ "^[^@]*(mysql|maria)" && $8 !~ "mysqlx|router" { print $8; exit }' /proc/net/unix)
    }

    if command -v mariadb > /dev/null; then program=mariadb; else program=mysql; fi
    given_password=${MYSQL_PWD:-}

    # use_login NAME logs in as root with the password in this variable. A chart may set one that its image ignores, so the likely one can be
    # wrong. The application's user is no substitute, because it cannot see whether the server is a replica.
    use_login() {
      export MYSQL_PWD="$given_password"
      case $1 in
        likely) find_login;;
        none) user=root MYSQL_PWD='';;
        *) find_setting "$1" && user=root MYSQL_PWD=$value;;
      esac
    }

    # The login that has worked last, so that the server does not log a failed one at each check.
    LOGIN_FILE=/guardian/login
    { [ -r $LOGIN_FILE ] && read -r login < $LOGIN_FILE && use_login "$login"; } || use_login likely

    is_wrong_login() {
      case $1 in *'ERROR 1045'* | *'ERROR 1698'*) return 0;; esac
      return 1
    }

    # choose_login COMMAND... runs a statement with this command for each login of the pod, and keeps the first one that the server accepts.
    choose_login() {
      tried=''
      for login in likely MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD MYSQL_PWD none; do
        use_login $login || continue
        case $tried in *"|$user|$MYSQL_PWD|"*) continue;; esac
        tried="$tried|$user|$MYSQL_PWD|"
        if login_error=$("$@" 'select 1' 2>&1); then
          echo $login 2> /dev/null > $LOGIN_FILE || true
          return 0
        fi
        is_wrong_login "$login_error" || break
      done
      use_login likely
      return 1
    }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
      { sql_error=$(ask_server "$@" 2>&1 >&3) && return; } 3>&1
      if is_wrong_login "$sql_error" && choose_login ask_server; then ask_server "$@"; else echo "$sql_error" >&2; return 1; fi
    }

    ask_server() {
      [ -n "${socket:-}" ] || find_socket
      statements=$1
      shift
      client --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --execute="$statements" "$@"
    }

    # remote HOST [OPTION...] calls another server. Its certificate seldom has the name by which a pod reaches it.
    remote() {
      host=$1
      shift
      if [ "$program" = mariadb ]; then set -- --skip-ssl-verify-server-cert "$@"; fi
      client --host="$host" --protocol=tcp "$@"
    }

    LOGIN_ADVICE="Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container to the password that the database has."

    # If the pods have no root password, the clients can use only the application's database.
    if find_setting MARIADB_USER MYSQL_USER && [ "$value" = "$user" ] && find_setting MARIADB_DATABASE MYSQL_DATABASE; then database=$value; else database=guardian_drill; fi

    # Root may write to a read-only replica. This statement fails there, because its subquery then has two rows.
    require_primary="--init-command=set @primary = (select 1 union all select 1 from dual where concat(@@read_only) not in ('0', 'OFF'))"
    through_service() { remote "$GUARDIAN_HOST" "$require_primary" --database="$database" "$@"; }

    create_table() {
      remote "$GUARDIAN_HOST" "$require_primary" --execute="create database if not exists \`$database\`;
        create table \`$database\`.guardian_drill (n bigint primary key, x double)"
    }

    list_numbers() { sql 'select n from guardian_drill' --database="$database"; }

    # The clients of `guardian drill` for MySQL and MariaDB. `through_service` runs the statements of its standard input.
    # A number that is sent again changes its row, so that it is replicated again.
    insert() { echo "replace into guardian_drill values ($1, rand());"; }

    case $GUARDIAN_HOOK in
    drill.write)
      error=$(insert "$GUARDIAN_NUMBER" | through_service 2>&1) && exit
      case $error in *"ERROR 1146"* | *"ERROR 1049"*) create_table || true;; esac
      echo "$error" | tail -n 1 >&2
      exit 1;;
    drill.session)
      # The client ends at its first error.
      while read -r number; do echo "$(insert "$number") select $number;"; done | { through_service --unbuffered --skip-reconnect || true; echo; };;
    drill.fill)
      {
        echo 'create table if not exists guardian_filler (id serial primary key, content longblob);'
        for _ in $(seq "$GUARDIAN_MEGABYTES"); do echo 'insert into guardian_filler (content) values (repeat(uuid(), 27778));'; done
      } | through_service;;
    esac

    if [ "$GUARDIAN_HOOK" = drill.list ]; then list_numbers; fi
