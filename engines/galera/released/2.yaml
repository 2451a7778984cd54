# Policy for the StatefulSet galera, with MariaDB 10.11 to 11.8. Apply it before the StatefulSet.
# When all members were lost, the one with the newest data starts the cluster, and the others follow. That needs a StatefulSet whose command looks for the
# file /run/mysqld/first, as in examples/galera.
# The first pod creates the user app and its database, and then what the official image creates: MARIADB_DATABASE, MARIADB_USER, the password of root,
# the time zones, and the files in /docker-entrypoint-initdb.d. If those take more than 10 minutes, raise hooks.init.timeout.
# Galera cannot copy all data between two major versions, so change the major version only while all members are in sync.
apiVersion: v1
kind: ConfigMap
metadata:
  name: galera-policy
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
      init:
        script: create.sh
        timeout: 10m
        onFailure: block
      position:
        script: position.sh
        # The server's recovery takes long after a crash in a large transaction, and begins again if it is cut off.
        timeout: 2h
        alive:
          command: [sh, -c, 'exec mariadb --host="${CLIENT_SERVICE:=galera-client}" --user=app --connect-timeout=3 --execute="select 1"']
      restart:
        script: first.sh
      rejoin:
        script: synced.sh
        # A state transfer copies all data.
        timeout: 12h
      fence:
        script: fence.sh
        timeout: 30s
      # Members stop one after the other. Those that leave at the same moment look as if they were cut off, and take the quorum with them.
      # The remainder keeps the pause within the hook's timeout, whatever the first ordinal is.
      preStop:
        command: [sh, -c, "sleep $((GUARDIAN_ORDINAL % 9 * 3))"]
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: any, timeout: 24h}
      verify: {script: backup.sh, target: any, timeout: 12h}
    drill:
      write: {script: drill.sh}
      session: {script: drill.sh}
      list: {script: drill.sh}
      members: {script: drill.sh}
      fill: {script: drill.sh}
  create.sh: |
    #!/bin/bash
    # Creates the database in the first pod of a new cluster. Galera copies it to the others when they start.
    # The calls of the client.
    set -eu
    # MariaDB's programs keep their temporary files in TMPDIR, and the root file system may be read-only.
    export TMPDIR=/guardian

    fail() {
      echo "$*" >&2
      exit 1
    }

    # sql STATEMENTS asks the server of this pod, which knows the container's user by its socket.
    sql() {
      mariadb --batch --skip-column-names --connect-timeout=3 --execute="$1"
    }

    # Prints all of Galera's status variables as of one moment, for `value`.
    galera_status() {
      sql "show global status like 'wsrep\_%'"
    }

    # value NAME prints one line of $status without its name.
    value() {
      printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"
    }
    set -o pipefail

    # What the data folder holds.
    data=${DATA_FOLDER:=/var/lib/mysql/data}
    data=${data%/}

    # Prints one of these words:
    #   database   the system tables are there,
    #   transfer   a state transfer is due or was interrupted,
    #   nothing    the folder is empty or missing,
    #   other      it has other files, which a state transfer would delete.
    contents() {
      if [ -e "$data/sst_in_progress" ]; then
        echo transfer
      elif [ -d "$data/mysql" ]; then
        echo database
      elif [ -e "$data/grastate.dat" ] || [ -e "$data/galera.cache" ] || [ -e "$data/guardian-awaits-transfer" ]; then
        echo transfer
      elif [ ! -e "$data" ] || { files=$(ls -A "$data") && [ -z "$files" ]; }; then
        echo nothing
      else
        echo other
      fi
    }

    # Fails if a database was to be expected, or if the folder seems to be the wrong one.
    check_missing_database() {
      [ ! -e "${data%/*}/ibdata1" ] || fail "There is no database in $data, but one in ${data%/*}. Set with.dataFolder and the server's datadir to that folder."
      [ "$(contents)" != other ] ||
        fail "$data has files, but no system tables. Check with.dataFolder. To copy another member instead, delete the PVC of $GUARDIAN_POD and the pod."
      case $GUARDIAN_DATA in member | copy)
        fail "$GUARDIAN_POD has the volume of a member, or a copy of one, but $data is empty or missing. Check with.dataFolder and the mount of the volume." \
          "If the data is lost, delete the PVC and the pod, and the new pod copies another member.";;
      esac
    }

    # Turns the series in a text into a number, such as 1011 for 10.11.6.
    series() {
      sed -n 's/^\(.* Ver \)\{0,1\}\([0-9]*\)\.\([0-9]*\)\..*/\2 \3/p' | { read -r major minor || true; echo $((${major:-0} * 100 + ${minor:-0})); }
    }

    # MariaDB does not always refuse the data of a newer series, and may damage it. Not every data folder has a file with its version.
    check_version() {
      for file in "$data/mariadb_upgrade_info" "$data/mysql_upgrade_info"; do
        [ -s "$file" ] || continue
        program=$(mariadbd --version)
        [ "$(series < "$file")" -le "$(echo "$program" | series)" ] ||
          fail "$data is from $(cat "$file"), and the image has an older series: $program. Go back to the newer image."
      done
    }

    # Runs one file of the folder docker-entrypoint-initdb.d. As in the official images, SQL goes to the function docker_process_sql,
    # and a shell script that is not executable can call that function, too.
    run_init_file() {
      case $1 in
        *.sh) if [ -x "$1" ]; then "$1"; else (set +u; . "$1"); fi;;
        *.sql) docker_process_sql < "$1";;
        *.sql.gz) gzip -dc "$1" | docker_process_sql;;
        *.sql.bz2) bzip2 -dc "$1" | docker_process_sql;;
        *.sql.xz) xz -dc "$1" | docker_process_sql;;
        *.sql.zst) zstd -dc "$1" | docker_process_sql;;
        *) echo "$1 is ignored, because it is neither SQL nor a shell script.";;
      esac
    }

    # load_time_zones PROGRAM fills the time zone tables, if the image has that program and the zones.
    load_time_zones() {
      if command -v "$1" > /dev/null && [ -d /usr/share/zoneinfo ]; then
        "$1" /usr/share/zoneinfo | docker_process_sql --database=mysql
      else
        echo "The time zone tables stay empty, because the image lacks $1 or the zoneinfo files."
      fi
    }

    # Prints a variable of the official image, which begins with MARIADB_ or MYSQL_, and may name a file with the suffix _FILE.
    setting() {
      local name file
      for name in "MARIADB_$1" "MYSQL_$1"; do
        file=${name}_FILE
        if [ -n "${!name:-}" ]; then printf %s "${!name}"; return; fi
        if [ -n "${!file:-}" ]; then cat "${!file}"; return; fi
      done
    }

    # Prints a text as a string of SQL.
    quoted() {
      local text=$1 backslash=\\ quote=\'
      text=${text//"$backslash"/"$backslash$backslash"}
      printf "'%s'" "${text//"$quote"/"$backslash$quote"}"
    }

    docker_process_sql() {
      mariadb --database="$database" --comments "$@"
    }

    # with_password WHAT STATEMENTS keeps the statements out of the log, because the client prints one that fails.
    with_password() {
      local output
      output=$(printf '%s\n' "set sql_mode = ''; $2" | mariadb 2>&1) ||
        fail "MariaDB refused to create $1: $(printf '%s\n' "$output" | grep -o '^ERROR [0-9]*')."
    }

    # The user app is for the policy, too: it tells whether the cluster answers.
    create_accounts() {
      local user password name=\`${database//\`/\`\`}\`
      with_password "the user app" "create database app; create user app identified by $(quoted "$MYSQL_PWD"); grant all on app.* to app"
      sql "create database if not exists $name"
      user=$(setting USER)
      password=$(setting PASSWORD)
      if [ -n "$user" ]; then
        [ -n "$password" ] || [ "$user" = app ] || fail "The user $user has no password. Set MARIADB_PASSWORD or MARIADB_PASSWORD_FILE in the container."
        with_password "the user $user" "create user if not exists $(quoted "$user") identified by $(quoted "$password"); grant all on $name.* to $(quoted "$user")"
      fi
      password=$(setting ROOT_PASSWORD)
      if [ -n "$password" ]; then
        user=root@$(quoted "${MARIADB_ROOT_HOST:-${MYSQL_ROOT_HOST:-%}}")
        with_password "the password of root" "alter user root@localhost identified via mysql_native_password using password($(quoted "$password")) or unix_socket;
          create user if not exists $user identified by $(quoted "$password"); grant all on *.* to $user with grant option"
      fi
    }

    # This server has neither a network nor Galera.
    start_temporary_server() {
      mariadbd --datadir="$data.new" --user="$account" --skip-networking --wsrep-on=OFF --wsrep-provider=none --skip-log-bin --default-time-zone=SYSTEM &
      server=$!
      trap 'kill "$server" 2> /dev/null' EXIT
      until sql 'select 1' > /dev/null 2>&1; do
        kill -0 "$server" 2> /dev/null || fail "The server that prepares $data.new has ended. Its messages are above."
        sleep 1
      done
    }

    stop_temporary_server() {
      trap - EXIT
      kill "$server"
      wait "$server"
    }

    # Prepares the database beside the data folder, so that an interruption leaves no incomplete one in its place.
    create_database() {
      local file socket_user=$account
      # The account root is created in any case.
      [ "$account" != root ] || socket_user=mysql
      [ -n "${MYSQL_PWD:-}" ] || fail "The password of the user app is unknown. Set MYSQL_PWD in the container."
      database=$(setting DATABASE)
      database=${database:-app}
      rm -rf "$data.new"
      mkdir "$data.new" || fail "The folder $data.new cannot be created. with.dataFolder must be a folder within a volume that this user can write, and not its mount point."
      mariadb-install-db --datadir="$data.new" --auth-root-socket-user="$socket_user" --skip-test-db
      start_temporary_server
      create_accounts
      [ -n "$(setting INITDB_SKIP_TZINFO)" ] || load_time_zones mariadb-tzinfo-to-sql
      for file in /docker-entrypoint-initdb.d/*; do
        [ -e "$file" ] || continue
        echo "Running $file."
        run_init_file "$file"
      done
      stop_temporary_server
      mv -T "$data.new" "$data"
    }

    # Without a cluster to copy from, the server would only fail, and its volume would count as a member's.
    wait_for_the_cluster() {
      local error service=${CLIENT_SERVICE:=galera-client}
      until error=$(mariadb --host="$service" --user=app --connect-timeout=3 --execute='select 1' 2>&1); do
        case $error in *'Access denied'*) fail "The cluster refuses the user app. MYSQL_PWD must match its password in the database. $error";; esac
        if [ -n "$GUARDIAN_READY_PEERS" ] && ((SECONDS > 60)); then
          fail "Other pods are ready, but the Service $service cannot be reached. Check its selector, and that init containers have a network. $error"
        fi
        ((SECONDS < 300)) || fail "$GUARDIAN_POD has no data, and no member answers at the Service $service. Run guardian status to see what they wait for. $error"
        sleep 1
      done
    }

    is_founder() {
      [ "$GUARDIAN_CLUSTER" = new ] && [ "$GUARDIAN_ORDINAL" = "${GUARDIAN_FIRST_ORDINAL:-0}" ]
    }

    account=$(id -un 2> /dev/null) ||
      fail "The user id $UID has no name in this image, but hooks, probes and state transfers log in by that name. Run the pod as the user mysql, which is 999 in the official image."

    case $(contents) in
      database) check_version;;
      transfer) ! is_founder || fail "$data has an incomplete state transfer, and no member has data. To create a new cluster, delete the PVC of $GUARDIAN_POD and the pod.";;
      *)
        check_missing_database
        if is_founder; then
          create_database
        else
          wait_for_the_cluster
          mkdir -p "$data"
          touch "$data/guardian-awaits-transfer"
        fi;;
    esac

    # With this file, the command of the StatefulSet starts a new cluster.
    if is_founder; then touch /run/mysqld/first; fi
  position.sh: |
    #!/bin/sh
    # Prints the UUID of Galera's history and how far this member has got in it, from the server's own recovery.
    # It prints `none` only if this pod is known to have no complete data of the cluster. A member that cannot tell fails, so that the others wait for it.
    # The calls of the client.
    set -eu
    # MariaDB's programs keep their temporary files in TMPDIR, and the root file system may be read-only.
    export TMPDIR=/guardian

    fail() {
      echo "$*" >&2
      exit 1
    }

    # sql STATEMENTS asks the server of this pod, which knows the container's user by its socket.
    sql() {
      mariadb --batch --skip-column-names --connect-timeout=3 --execute="$1"
    }

    # Prints all of Galera's status variables as of one moment, for `value`.
    galera_status() {
      sql "show global status like 'wsrep\_%'"
    }

    # value NAME prints one line of $status without its name.
    value() {
      printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"
    }

    # What the data folder holds.
    data=${DATA_FOLDER:=/var/lib/mysql/data}
    data=${data%/}

    # Prints one of these words:
    #   database   the system tables are there,
    #   transfer   a state transfer is due or was interrupted,
    #   nothing    the folder is empty or missing,
    #   other      it has other files, which a state transfer would delete.
    contents() {
      if [ -e "$data/sst_in_progress" ]; then
        echo transfer
      elif [ -d "$data/mysql" ]; then
        echo database
      elif [ -e "$data/grastate.dat" ] || [ -e "$data/galera.cache" ] || [ -e "$data/guardian-awaits-transfer" ]; then
        echo transfer
      elif [ ! -e "$data" ] || { files=$(ls -A "$data") && [ -z "$files" ]; }; then
        echo nothing
      else
        echo other
      fi
    }

    # Fails if a database was to be expected, or if the folder seems to be the wrong one.
    check_missing_database() {
      [ ! -e "${data%/*}/ibdata1" ] || fail "There is no database in $data, but one in ${data%/*}. Set with.dataFolder and the server's datadir to that folder."
      [ "$(contents)" != other ] ||
        fail "$data has files, but no system tables. Check with.dataFolder. To copy another member instead, delete the PVC of $GUARDIAN_POD and the pod."
      case $GUARDIAN_DATA in member | copy)
        fail "$GUARDIAN_POD has the volume of a member, or a copy of one, but $data is empty or missing. Check with.dataFolder and the mount of the volume." \
          "If the data is lost, delete the PVC and the pod, and the new pod copies another member.";;
      esac
    }

    # Turns the series in a text into a number, such as 1011 for 10.11.6.
    series() {
      sed -n 's/^\(.* Ver \)\{0,1\}\([0-9]*\)\.\([0-9]*\)\..*/\2 \3/p' | { read -r major minor || true; echo $((${major:-0} * 100 + ${minor:-0})); }
    }

    # MariaDB does not always refuse the data of a newer series, and may damage it. Not every data folder has a file with its version.
    check_version() {
      for file in "$data/mariadb_upgrade_info" "$data/mysql_upgrade_info"; do
        [ -s "$file" ] || continue
        program=$(mariadbd --version)
        [ "$(series < "$file")" -le "$(echo "$program" | series)" ] ||
          fail "$data is from $(cat "$file"), and the image has an older series: $program. Go back to the newer image."
      done
    }

    case $(contents) in
      database) check_version;;
      transfer) echo none; exit;;
      *) check_missing_database; echo none; exit;;
    esac

    log=/guardian/galera-recovery.log
    if ! mariadbd --datadir="$data" --user="$(id -un)" --wsrep-recover --disable-log-error > "$log" 2>&1; then
      tail -n 20 "$log" >&2
      fail "The recovery of $data has failed. After a crash, it needs the series of MariaDB that wrote the data."
    fi

    # With wsrep_gtid_mode, a comma and MariaDB's own GTID follow the sequence number.
    position=$(sed -n 's/.*WSREP: Recovered position: *\([0-9a-f-]*:-\{0,1\}[0-9]*\).*/\1/p' "$log" | tail -n 1)
    case $position in
      '') fail "The recovery of $data has reported no position. wsrep_on and wsrep_provider must be in a configuration file, and not only on the command line.";;
      00000000-* | *:-1)
        # A database without grastate.dat and without a position has never been in a cluster.
        [ "$GUARDIAN_DATA" = new ] || [ ! -e "$data/grastate.dat" ] ||
          fail "$data has a database, but no position of Galera. If another member has all data, run guardian start -n $GUARDIAN_NAMESPACE $GUARDIAN_SET --without $GUARDIAN_POD."
        echo none
        exit;;
    esac

    # Galera clears the UUID in grastate.dat if it finds the data to be inconsistent, and during each ALTER TABLE.
    # The number is doubled, so that such a member loses against another one with the same transactions.
    is_consistent=1
    if grep -qs '^uuid: *00000000-' "$data/grastate.dat"; then is_consistent=0; fi
    echo "${position%:*} $((${position##*:} * 2 + is_consistent))"
  first.sh: |
    #!/bin/sh
    # Lets the server of this pod start the cluster.
    # The calls of the client.
    set -eu
    # MariaDB's programs keep their temporary files in TMPDIR, and the root file system may be read-only.
    export TMPDIR=/guardian

    fail() {
      echo "$*" >&2
      exit 1
    }

    # sql STATEMENTS asks the server of this pod, which knows the container's user by its socket.
    sql() {
      mariadb --batch --skip-column-names --connect-timeout=3 --execute="$1"
    }

    # Prints all of Galera's status variables as of one moment, for `value`.
    galera_status() {
      sql "show global status like 'wsrep\_%'"
    }

    # value NAME prints one line of $status without its name.
    value() {
      printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"
    }

    # What the data folder holds.
    data=${DATA_FOLDER:=/var/lib/mysql/data}
    data=${data%/}

    # Prints one of these words:
    #   database   the system tables are there,
    #   transfer   a state transfer is due or was interrupted,
    #   nothing    the folder is empty or missing,
    #   other      it has other files, which a state transfer would delete.
    contents() {
      if [ -e "$data/sst_in_progress" ]; then
        echo transfer
      elif [ -d "$data/mysql" ]; then
        echo database
      elif [ -e "$data/grastate.dat" ] || [ -e "$data/galera.cache" ] || [ -e "$data/guardian-awaits-transfer" ]; then
        echo transfer
      elif [ ! -e "$data" ] || { files=$(ls -A "$data") && [ -z "$files" ]; }; then
        echo nothing
      else
        echo other
      fi
    }

    # Fails if a database was to be expected, or if the folder seems to be the wrong one.
    check_missing_database() {
      [ ! -e "${data%/*}/ibdata1" ] || fail "There is no database in $data, but one in ${data%/*}. Set with.dataFolder and the server's datadir to that folder."
      [ "$(contents)" != other ] ||
        fail "$data has files, but no system tables. Check with.dataFolder. To copy another member instead, delete the PVC of $GUARDIAN_POD and the pod."
      case $GUARDIAN_DATA in member | copy)
        fail "$GUARDIAN_POD has the volume of a member, or a copy of one, but $data is empty or missing. Check with.dataFolder and the mount of the volume." \
          "If the data is lost, delete the PVC and the pod, and the new pod copies another member.";;
      esac
    }

    # Turns the series in a text into a number, such as 1011 for 10.11.6.
    series() {
      sed -n 's/^\(.* Ver \)\{0,1\}\([0-9]*\)\.\([0-9]*\)\..*/\2 \3/p' | { read -r major minor || true; echo $((${major:-0} * 100 + ${minor:-0})); }
    }

    # MariaDB does not always refuse the data of a newer series, and may damage it. Not every data folder has a file with its version.
    check_version() {
      for file in "$data/mariadb_upgrade_info" "$data/mysql_upgrade_info"; do
        [ -s "$file" ] || continue
        program=$(mariadbd --version)
        [ "$(series < "$file")" -le "$(echo "$program" | series)" ] ||
          fail "$data is from $(cat "$file"), and the image has an older series: $program. Go back to the newer image."
      done
    }

    [ "$(contents)" = database ] || fail "$data has no complete database, so $GUARDIAN_POD must not start the cluster. Check with.dataFolder and the mount of the volume."

    if [ -n "${GUARDIAN_WITHOUT:-}" ]; then
      # A member that was left out may have more of the same history, and would keep that when it returns.
      # Without this file, a new history begins, so that member has to copy everything.
      rm -f "$data/grastate.dat"
    elif [ -e "$data/grastate.dat" ]; then
      sed -i 's/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/' "$data/grastate.dat"
    fi
    touch /run/mysqld/first
  fence.sh: |
    #!/bin/sh
    # Galera refuses writes outside of the primary component. So a member of that component can prove that a lost pod does not write: it is no longer listed.
    # The calls of the client.
    set -eu
    # MariaDB's programs keep their temporary files in TMPDIR, and the root file system may be read-only.
    export TMPDIR=/guardian

    fail() {
      echo "$*" >&2
      exit 1
    }

    # sql STATEMENTS asks the server of this pod, which knows the container's user by its socket.
    sql() {
      mariadb --batch --skip-column-names --connect-timeout=3 --execute="$1"
    }

    # Prints all of Galera's status variables as of one moment, for `value`.
    galera_status() {
      sql "show global status like 'wsrep\_%'"
    }

    # value NAME prints one line of $status without its name.
    value() {
      printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"
    }

    lists() {
      case ,$(value wsrep_incoming_addresses | tr -d '[]'), in *,"$1":*) return 0;; *) return 1;; esac
    }

    [ -n "$GUARDIAN_NEW_IP" ] || fail "The address of $GUARDIAN_ABOUT is unknown, so the list of members proves nothing."
    status=$(galera_status)
    [ "$(value wsrep_cluster_status)" = Primary ] || fail "This member is not in the primary component, so it cannot tell whether $GUARDIAN_ABOUT is."
    lists "$POD_IP" || fail "The list of members does not have the addresses of pods. Start the servers with --wsrep-node-incoming-address set to POD_IP."
    ! lists "$GUARDIAN_NEW_IP" || fail "$GUARDIAN_ABOUT is still a member of the primary component."
  synced.sh: |
    #!/bin/sh
    # Ends when this member is in the primary component and has caught up. Galera joins by itself, so this changes nothing.
    # The calls of the client.
    set -eu
    # MariaDB's programs keep their temporary files in TMPDIR, and the root file system may be read-only.
    export TMPDIR=/guardian

    fail() {
      echo "$*" >&2
      exit 1
    }

    # sql STATEMENTS asks the server of this pod, which knows the container's user by its socket.
    sql() {
      mariadb --batch --skip-column-names --connect-timeout=3 --execute="$1"
    }

    # Prints all of Galera's status variables as of one moment, for `value`.
    galera_status() {
      sql "show global status like 'wsrep\_%'"
    }

    # value NAME prints one line of $status without its name.
    value() {
      printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"
    }

    # A donor has been in sync, and goes on receiving.
    is_synced() {
      [ "$(value wsrep_cluster_status)/$(value wsrep_ready)" = Primary/ON ] || return 1
      case $(value wsrep_local_state_comment) in Synced | Donor*) return 0;; *) return 1;; esac
    }

    # During a state transfer, the server does not answer.
    until status=$(galera_status 2>&1) && is_synced; do
      case $status in *'Access denied'*) fail "The container's user cannot log in through the socket. Create an account of its name with IDENTIFIED VIA unix_socket. $status";; esac
      sleep 1
    done
  writes.sh: |
    #!/bin/sh
    # Succeeds if nothing is known to prevent writes: this member is ready in the primary component, is not read-only, rejects no queries,
    # and has free space, and no statement has waited 15 s for a commit or a global lock.
    # It does not write, because each write would reach every member. So it does not notice a failing disk while no client writes.
    # The calls of the client.
    set -eu
    # MariaDB's programs keep their temporary files in TMPDIR, and the root file system may be read-only.
    export TMPDIR=/guardian

    fail() {
      echo "$*" >&2
      exit 1
    }

    # sql STATEMENTS asks the server of this pod, which knows the container's user by its socket.
    sql() {
      mariadb --batch --skip-column-names --connect-timeout=3 --execute="$1"
    }

    # Prints all of Galera's status variables as of one moment, for `value`.
    galera_status() {
      sql "show global status like 'wsrep\_%'"
    }

    # value NAME prints one line of $status without its name.
    value() {
      printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"
    }

    # Fails if the volume of this folder is known to have less than 1 MiB of free space.
    check_free_space() {
      free=$(df -Pk "$1" | sed -n '2s/.* \([0-9][0-9]*\)  *[0-9][0-9]*% .*/\1/p') || free=''
      [ "${free:-1024}" -ge 1024 ] ||
        fail "The volume of $1 in $GUARDIAN_POD has no space left. Enlarge its PVC, or remove old binary logs with PURGE BINARY LOGS."
    }

    status=$(galera_status 2>&1) || fail "The server in $GUARDIAN_POD cannot be asked: $(echo "$status" | tail -n 1)"
    [ "$(value wsrep_cluster_status)" = Primary ] ||
      fail "$GUARDIAN_POD has no quorum, because it is not in a primary component. Bring the other pods back: guardian status shows them."
    [ "$(value wsrep_ready)" = ON ] || fail "$GUARDIAN_POD has not caught up with the cluster yet. Its log shows the progress."

    status=$(sql "show global variables where variable_name in ('datadir', 'read_only', 'wsrep_reject_queries')")
    check_free_space "$(value datadir)"
    [ "$(value read_only)" = OFF ] || fail "$GUARDIAN_POD is read-only. Unless that is intended, run SET GLOBAL read_only = OFF in it."
    [ "$(value wsrep_reject_queries)" = NONE ] || fail "$GUARDIAN_POD rejects all queries. Unless that is intended, run SET GLOBAL wsrep_reject_queries = NONE in it."

    blocked=$(sql "select count(*) from information_schema.processlist where command in ('Query', 'Execute') and time >= 15
      and (state in ('Commit', 'Waiting for backup lock', 'Waiting for certification') or info like 'commit%')")
    [ "$blocked" = 0 ] ||
      fail "Writes in $GUARDIAN_POD have waited 15 s for a commit or a global lock. Run SHOW PROCESSLIST in it, and look for a slow member in wsrep_flow_control_paused."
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
    # The calls of the client.
    set -eu
    # MariaDB's programs keep their temporary files in TMPDIR, and the root file system may be read-only.
    export TMPDIR=/guardian

    fail() {
      echo "$*" >&2
      exit 1
    }

    # sql STATEMENTS asks the server of this pod, which knows the container's user by its socket.
    sql() {
      mariadb --batch --skip-column-names --connect-timeout=3 --execute="$1"
    }

    # Prints all of Galera's status variables as of one moment, for `value`.
    galera_status() {
      sql "show global status like 'wsrep\_%'"
    }

    # value NAME prints one line of $status without its name.
    value() {
      printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"
    }
    through_service() { mariadb --host="$GUARDIAN_HOST" --user=app --connect-timeout=2 --batch --skip-column-names --database=app "$@"; }
    create_table() { through_service --execute='create table guardian_drill (n bigint primary key, x double)'; }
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
    drill.list) sql 'select n from app.guardian_drill';;
    drill.members) sql 'select node_name from mysql.wsrep_cluster_members';;
    esac
