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
