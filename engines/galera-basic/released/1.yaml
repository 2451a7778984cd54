# Policy for the StatefulSet galera, with Galera 4 in MariaDB 10.5 to 12, where the chart starts the cluster. Apply it before the StatefulSet.
# This policy never changes the data. Updates and drains wait until each member is synced again.
# After all members have stopped at once, starting the cluster again is left to the chart, and may need you.
apiVersion: v1
kind: ConfigMap
metadata:
  name: galera-basic-policy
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
        app: galera
    protect:
      quorum: majority
      disruptionBudget: true
    update: {strategy: guarded}
    writes: {script: writes.sh, every: 10s, timeout: 8s}
    hooks:
      # A state transfer copies all data.
      rejoin: {script: synced.sh, timeout: 12h, firstStart: true}
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: any, timeout: 24h}
      verify: {script: backup.sh, target: any, timeout: 12h}
      preflight: {script: preflight.sh}
    metrics:
    - name: galera_cluster_size
      type: gauge
      help: "Members of the component to which this member belongs"
      script: metric.sh
    - name: galera_receive_queue
      type: gauge
      help: "Write sets that this member has received and not applied yet"
      script: metric.sh
    drill:
      write: {script: drill.sh}
      session: {script: drill.sh}
      list: {script: drill.sh}
      members: {script: drill.sh}
      fill: {script: drill.sh}
  synced.sh: |
    #!/bin/sh
    # Ends when this member is synced in the primary component. Galera joins by itself, so this changes nothing.
    # If the member stays outside of the cluster for two minutes, it fails, so that the history has the reason, and the guardian runs it again.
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

    # Sets `status` to all of Galera's status variables as of one moment, or to the client's error.
    read_status() { status=$(sql "show global status like 'wsrep\_%'" 2>&1); }

    # field NAME prints one value of `status`.
    field() { printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"; }

    has_quorum() { [ "$(field wsrep_cluster_status)" = Primary ]; }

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

    # A start script that takes a new volume for a new installation starts a second cluster, in which this member is synced, too.
    is_alone() { [ "$(field wsrep_cluster_size)" = 1 ] && [ -n "$GUARDIAN_READY_PEERS" ]; }

    since=''
    # During a state transfer, the server does not answer.
    while wait_for_server; do
      now=$(date +%s)
      if ! read_status || ! has_quorum; then
        problem="$GUARDIAN_POD is not in a primary component. Bring the other pods back: guardian status shows them."
      elif is_alone; then
        problem="$GUARDIAN_POD is the only member of its cluster, although other pods are ready. If it has started a second cluster, keep clients away from it, and make it join the others."
      elif [ "$(field wsrep_local_state_comment)/$(field wsrep_ready)" = Synced/ON ]; then
        echo "This member is synced, in a cluster of $(field wsrep_cluster_size)."
        exit 0
      else
        # It catches up, or is the donor of another member.
        since=$now
      fi
      [ $((now - ${since:=$now})) -lt 120 ] || fail "$problem"
      sleep 1
    done
  writes.sh: |
    #!/bin/sh
    # Succeeds if nothing is known to prevent writes: this member is ready in the primary component, is not read-only, rejects no queries,
    # and has free space, and no statement has waited 15 s for a commit or a global lock. It does not write, because each write would reach every member.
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

    # Sets `status` to all of Galera's status variables as of one moment, or to the client's error.
    read_status() { status=$(sql "show global status like 'wsrep\_%'" 2>&1); }

    # field NAME prints one value of `status`.
    field() { printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"; }

    has_quorum() { [ "$(field wsrep_cluster_status)" = Primary ]; }

    # Fails if the volume of this folder is known to have less than 1 MiB of free space.
    check_free_space() {
      free=$(df -Pk "$1" | sed -n '2s/.* \([0-9][0-9]*\)  *[0-9][0-9]*% .*/\1/p') || free=''
      [ "${free:-1024}" -ge 1024 ] ||
        fail "The volume of $1 in $GUARDIAN_POD has no space left. Enlarge its PVC, or remove old binary logs with PURGE BINARY LOGS."
    }

    read_status || fail "the server cannot be asked: $(last_line "$status")"
    has_quorum || fail "the member has no quorum, because it is not in a primary component. Bring the other pods back: guardian status shows them"
    [ "$(field wsrep_ready)" = ON ] || fail "the member has not caught up with the cluster yet. Its log shows the progress"

    status=$(sql "show global variables where variable_name in ('datadir', 'read_only', 'wsrep_reject_queries');
      select 'blocked', count(*) from information_schema.processlist where command in ('Query', 'Execute') and time >= 15
        and (state in ('Commit', 'Waiting for backup lock', 'Waiting for certification') or info like 'commit%')" 2>&1) ||
      fail "the server rejects queries: $(last_line "$status")"
    check_free_space "$(field datadir)"
    [ "$(field read_only)" = OFF ] || fail "the member is read-only. Unless that is intended, run SET GLOBAL read_only = OFF in it"
    [ "$(field wsrep_reject_queries)" = NONE ] || fail "the member rejects all queries. Unless that is intended, run SET GLOBAL wsrep_reject_queries = NONE in it"
    [ "$(field blocked)" = 0 ] ||
      fail "writes have waited 15 s for a commit or a global lock. Run SHOW PROCESSLIST, and look for a slow member in wsrep_flow_control_paused"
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

    # Sets `status` to all of Galera's status variables as of one moment, or to the client's error.
    read_status() { status=$(sql "show global status like 'wsrep\_%'" 2>&1); }

    # field NAME prints one value of `status`.
    field() { printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"; }

    has_quorum() { [ "$(field wsrep_cluster_status)" = Primary ]; }

    read_status || fail "$status"
    case $GUARDIAN_HOOK in
    *cluster_size) field wsrep_cluster_size;;
    *receive_queue) field wsrep_local_recv_queue;;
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

    # Sets `status` to all of Galera's status variables as of one moment, or to the client's error.
    read_status() { status=$(sql "show global status like 'wsrep\_%'" 2>&1); }

    # field NAME prints one value of `status`.
    field() { printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"; }

    has_quorum() { [ "$(field wsrep_cluster_status)" = Primary ]; }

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

    report_membership() {
      read_status
      size=$(field wsrep_cluster_size) state=$(field wsrep_local_state_comment)
      if [ -z "$state" ]; then
        echo "error: Galera does not run in this server, so an update would wait for it. Use the policy mysql-basic."
      elif ! has_quorum; then
        echo "error: This member is not in a primary component, so it accepts no queries. Bring the other members back before any restart."
      elif [ "$size" -lt "${GUARDIAN_REPLICAS:-1}" ]; then
        echo "error: The cluster of this member has the size $size, but there are $GUARDIAN_REPLICAS pods. Find out why the others have not joined before any restart."
      elif [ "$state" != Synced ]; then
        echo "warning: This member is in the state $state, and an update would wait until it is Synced."
      else
        echo "ok: This member is synced, in a cluster of $size."
      fi
    }

    report_durability() {
      if [ "$(sql 'select @@innodb_flush_log_at_trx_commit in (1, 3)')" = 1 ]; then
        echo "ok: InnoDB flushes each commit to disk."
      else
        echo "warning: If all members crash together, acknowledged commits can be lost. To prevent that, set innodb_flush_log_at_trx_commit to 1."
      fi
    }

    report_login_and_volume
    report_membership
    report_durability
  backup.sh: |
    #!/bin/sh
    # The tasks dump, load and verify, for MySQL and MariaDB, also with group replication or Galera. A dump is the SQL of mysqldump for the
    # user's databases, together with the accounts, so the usual client can load it, too.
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

    # Prints the accounts and their privileges as SQL. An account that exists where the SQL is loaded keeps its password.

    # The installation creates the accounts that are left out here.
    ACCOUNTS="from mysql.user where user not in ('root', 'mysql', 'mariadb.sys', 'healthcheck') and user not like 'mysql.%'"
    ACCOUNT="concat(quote(user), '@', quote(host))"

    # In MariaDB, mysql.user is a view whose collation may differ from the client's, so is_role is compared as bytes.
    print_accounts() {
      if $is_mariadb; then
        query "select concat('CREATE ROLE IF NOT EXISTS ', quote(user), ';') $ACCOUNTS and is_role = binary 'Y' and user <> 'PUBLIC'"
        created=$(run_generated "select concat('show create user ', $ACCOUNT, ';') $ACCOUNTS and is_role = binary 'N'")
      else
        # Roles are locked accounts, and have to exist before the users that have them by default.
        created=$(run_generated "select 'set print_identified_with_as_hex = on;' from dual where version() not like '5.%';
          select concat('show create user ', $ACCOUNT, ';') $ACCOUNTS order by account_locked = 'N'")
      fi
      printf '%s\n' "$created" | sed -n 's/^CREATE USER \(.*\)/CREATE USER IF NOT EXISTS \1;/p'
    }

    print_grants() {
      grantee=$ACCOUNT
      if $is_mariadb; then grantee="if(is_role = binary 'Y', quote(user), $ACCOUNT)"; fi
      grants=$(run_generated "select concat('show grants for ', $grantee, ';') $ACCOUNTS")
      # The server keeps the privileges on a table that was dropped, but refuses to grant them again.
      dropped=$(query "select concat(' ON ', $(identifier db), '.', $(identifier table_name), ' TO ') from mysql.tables_priv p where not exists
        (select 1 from information_schema.tables t where binary t.table_schema = binary p.db and binary t.table_name = binary p.table_name)")
      if [ -n "$dropped" ]; then grants=$(printf '%s\n' "$grants" | grep -vF -e "$dropped") || true; fi
      # MariaDB repeats the password in the first grant of each account.
      printf '%s\n' "$grants" | sed -nE 's/ IDENTIFIED (BY|VIA) .* WITH GRANT OPTION.*/ WITH GRANT OPTION/; s/ IDENTIFIED (BY|VIA) .*//; s/.+/&;/p'
    }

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

    SYSTEM_SCHEMAS="('mysql', 'sys', 'information_schema', 'performance_schema', 'stateful_guardian', '#mysql50#lost+found')"
    TABLES="from information_schema.tables where table_type in ('BASE TABLE', 'SYSTEM VERSIONED') and table_schema not in $SYSTEM_SCHEMAS"

    # on_socket PROGRAM [OPTION...] runs a client against the server of this pod.
    on_socket() {
      client_program=$1
      shift
      "$client_program" --user="$user" --host=localhost --protocol=socket ${socket:+"--socket=$socket"} --default-character-set=utf8mb4 \
        --max-allowed-packet=1G "$@"
    }

    run_input() { on_socket "$program" --batch --raw --skip-column-names --comments; }
    query() { printf '%s\n' "$1" | run_input; }

    # run_generated QUERY runs the statements that the query returns.
    run_generated() { generated=$(query "$1") && query "$generated"; }

    # identifier COLUMN prints an SQL expression for the value of the column as a quoted name.
    identifier() { echo "concat('\`', replace($1, '\`', '\`\`'), '\`')"; }
    TABLE="$(identifier table_schema), '.', $(identifier table_name)"

    connect() {
      find_socket
      # Without a password for root, MariaDB knows the container's user by its socket.
      if ! query 'select 1' > /dev/null 2>&1 && (user=$(id -un) && query 'select 1') > /dev/null 2>&1; then user=$(id -un); fi
      version=$(query 'select version()') || fail "The server in $GUARDIAN_POD cannot be asked. If it refuses the user $user: $LOGIN_ADVICE"
      case $version in *MariaDB*) is_mariadb=true kind=mariadb;; *) is_mariadb=false kind=mysql;; esac
    }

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

    print_databases() {
      databases=$(query "select schema_name from information_schema.schemata where schema_name not in $SYSTEM_SCHEMAS")
      [ -n "$databases" ] || return 0
      if command -v mariadb-dump > /dev/null; then set -- mariadb-dump; else set -- mysqldump; fi
      # The restored server has a history of its own, which its replicas follow.
      $is_mariadb || set -- "$@" --set-gtid-purged=OFF
      set -- "$@" --single-transaction --quick --routines --events --hex-blob --no-tablespaces --skip-add-locks --add-drop-database --databases --
      printf '%s\n' "$databases" | {
        while IFS='' read -r database; do set -- "$@" "$database"; done
        on_socket "$@"
      }
    }

    dump() {
      require_current_data
      unsafe=$(query "select concat($TABLE) $TABLES and engine in ('MyISAM', 'Aria', 'MEMORY') limit 1")
      [ -z "$unsafe" ] || echo "Tables without transactions, such as $unsafe, are not dumped as of the same moment as the others." >&2
      echo "$HEADER $kind"
      if answer=$(query "select count(*) $ACCOUNTS" 2>&1); then
        print_accounts
        print_databases
        print_grants
      else
        case $answer in *'ERROR 1142'* | *'ERROR 1044'*) ;; *) fail "$answer";; esac
        echo "The dump has only the databases of the user $user, and no accounts. $LOGIN_ADVICE" >&2
        print_databases
      fi
      echo "select '$END_MARK';"
    }

    load() {
      read_replica_status
      if [ -n "$status" ] || is_read_only; then fail "$GUARDIAN_POD is a replica, or read-only. Load the dump in the primary."; fi
      used=$(run_generated "select concat('select ', quote(concat($TABLE)), ' from ', $TABLE, ' limit 1;') $TABLES")
      [ -z "$used" ] || refuse_data "table $(last_line "$used")"
      read_header "$kind"
      begin_load
      # The client quotes a statement that fails, which may have rows or the hash of a password.
      last=$(run_input 2>&1 | grep -E "^(ERROR [0-9]|$END_MARK)" | sed "s/ near '.*//" | tail -n 1)
      [ "$last" = "$END_MARK" ] || fail_load "${last:-it is truncated}"
    }

    verify() {
      checks=$(run_generated "select concat('check table ', $TABLE, ';') $TABLES")
      damage=$(printf '%s\n' "$checks" | awk -F '\t' 'tolower($3) == "error" { print $1 ": " $4; exit }')
      [ -z "$damage" ] || fail "The database is damaged: $damage"
      counts=$(run_generated "select concat('select count(*) from ', $TABLE, ';') $TABLES")
      rows=$(echo "$counts" | awk '{ sum += $1 } END { printf "%.0f", sum }')
      report_content "$rows" "$rows rows in $(echo "$counts" | grep -c .) tables"
    }

    connect
    run_task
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

    # Sets `status` to all of Galera's status variables as of one moment, or to the client's error.
    read_status() { status=$(sql "show global status like 'wsrep\_%'" 2>&1); }

    # field NAME prints one value of `status`.
    field() { printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"; }

    has_quorum() { [ "$(field wsrep_cluster_status)" = Primary ]; }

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

    case $GUARDIAN_HOOK in
    drill.list) list_numbers;;
    drill.members) read_status && seq "$(field wsrep_cluster_size)";;
    esac
