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
    # It also runs in replicas, because their source may belong to another StatefulSet.
    writes: {script: writes.sh, every: 10s, timeout: 8s}
    hooks:
      # A crash recovery, or a replica's backlog, can take hours.
      rejoin: {script: caught-up.sh, timeout: 12h, firstStart: true}
    tasks:
      preflight: {script: preflight.sh}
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
    drill:
      write: {script: drill.sh}
      session: {script: drill.sh}
      list: {script: drill.sh}
      fill: {script: drill.sh}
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
    find_login

    fail() { echo "$1" >&2; exit 1; }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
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
    find_login

    fail() { echo "$1" >&2; exit 1; }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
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
    find_login

    fail() { echo "$1" >&2; exit 1; }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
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
    find_login

    fail() { echo "$1" >&2; exit 1; }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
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
    find_login

    fail() { echo "$1" >&2; exit 1; }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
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

    # Ends the script if the login fails, because nothing else can be tested then.
    report_login_and_volume() {
      if ! answer=$(sql 'select @@datadir' 2>&1); then
        if is_refusal "$answer"; then advice=$LOGIN_ADVICE; else advice="Check that the server runs."; fi
        echo "error: The hooks cannot log in as $user. $advice $(last_line "$answer")"
        exit 0
      fi
      echo "ok: The hooks log in as $user."
      directory=$(last_line "$answer")
      report_volume "${directory%/}"
    }

    report_durability() {
      if [ "$(sql 'select @@innodb_flush_log_at_trx_commit in (1, 3)')" = 1 ]; then
        echo "ok: InnoDB flushes each commit to disk."
      else
        echo "warning: A crash can lose acknowledged commits. Set innodb_flush_log_at_trx_commit to 1."
      fi
    }

    report_replication() {
      case $(sql 'show replica status' 2>&1) in *'ERROR 1227'*)
        echo "warning: The user $user cannot see the replica status, so an update would not wait for a replica. $LOGIN_ADVICE"
        return;;
      esac
      read_replica_status || return 0
      if [ -n "$status" ] && is_replicating; then
        echo "ok: This replica replicates from $(field Source_Host)."
      elif [ -n "$status" ]; then
        echo "error: This replica does not replicate, so an update would wait for it. $(replication_error)"
      elif [ "$(sql "show global variables like 'wsrep_on'" | cut -f2)" = ON ]; then
        echo "error: This server is a member of a Galera cluster, which this policy does not wait for. Use the policy galera-basic."
      else
        echo "ok: This server has no source."
      fi
    }

    report_login_and_volume
    report_durability
    report_replication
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
    find_login

    fail() { echo "$1" >&2; exit 1; }

    client() { "$program" --user="$user" --connect-timeout=3 --batch --skip-column-names "$@"; }

    # sql STATEMENTS [OPTION...] asks the server of this pod.
    sql() {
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
