# Policy for the StatefulSet mysql, with MySQL 8.4. Apply it before the StatefulSet.
# The policy creates the database, and starts a replication group with one primary. All tables need primary keys.
# A new member clones another one and then restarts once, which `guardian status` shows as a failure.
# When the group is gone, the member with all of its transactions starts it, once every pod has answered.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mysql-policy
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
      quorum: majority
      disruptionBudget: true
    update: {strategy: guarded}
    role: {script: role.sh, every: 2s}
    writes: {script: writes.sh, every: 10s, timeout: 8s, on: "role:primary"}
    hooks:
      init: {script: create.sh, timeout: 10m, onFailure: block}
      # This includes the init scripts of the image.
      bootstrap: {script: group.sh, when: running, timeout: 1h, retries: 5}
      # A clone ends the server, and this runs again when it has restarted.
      join: {script: group.sh, timeout: 12h, retries: 5, backoff: 2s}
      rejoin: {script: group.sh, timeout: 12h, retries: 5, backoff: 2s}
      switchover: {script: group.sh, target: "role:primary", timeout: 60s}
      leave: {script: group.sh, timeout: 2m, retries: 5}
      preStop: {script: close.sh}
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: "role:primary", timeout: 24h}
      verify: {script: backup.sh, target: "role:primary", timeout: 12h}
      preflight: {script: preflight.sh}
    metrics:
    - name: mysql_group_transactions_behind
      type: gauge
      help: "Transactions of the group that the member has not applied yet"
      script: behind.sh
    drill:
      write: {script: drill.sh}
      session: {script: drill.sh}
      list: {script: drill.sh}
      members: {script: drill.sh}
      fill: {script: drill.sh}
  create.sh: |
    #!/bin/bash
    # Gives a new volume an empty database in which root has its password. That is no transaction, so the database fits every group.
    # The password, the port and the calls of the client.
    set -euo pipefail
    shopt -s inherit_errexit

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints a variable of the official image, or the file that the same variable with the suffix _FILE names.
    setting() {
      local file=$1_FILE
      if [ -z "${!1:-}" ] && [ -n "${!file:-}" ]; then cat "${!file}"; else printf %s "${!1:-}"; fi
    }

    MYSQL_PWD=${MYSQL_ROOT_PASSWORD:-$(setting MYSQL_ROOT_PASSWORD)}
    [ -n "$MYSQL_PWD" ] || fail "The password of root is unknown. Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container."
    # Bash and mysqld keep their temporary files in TMPDIR, and the root file system may be read-only.
    export MYSQL_PWD TMPDIR=/guardian
    port=${MYSQL_TCP_PORT:-3306}

    # client HOST [OPTION...] runs the statements on its standard input, so that no password is on a command line.
    client() {
      mysql --user=root --host="$1" --port="$port" --connect-timeout=3 --batch --skip-column-names "${@:2}"
    }

    # sql STATEMENTS [HOST] asks the server of this pod, or another one.
    sql() {
      printf '%s\n' "$1" | client "${2:-127.0.0.1}"
    }
    # Prints a text as a string of SQL, for a session whose sql_mode does not have NO_BACKSLASH_ESCAPES.
    quoted() {
      local text=$1 backslash=\\ quote=\'
      text=${text//"$backslash"/"$backslash$backslash"}
      text=${text//"$quote"/"$backslash$quote"}
      printf "'%s'" "${text//$'\n'/"${backslash}n"}"
    }

    # The members log in to each other as root, and START GROUP_REPLICATION refuses a longer password.
    check_password_length() {
      local LC_ALL=C
      ((${#MYSQL_PWD} <= 32)) || fail "The password of root has ${#MYSQL_PWD} bytes, but group replication accepts at most 32. $1"
    }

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

    # A data directory that is the root of its volume cannot be renamed, so these functions move its entries. Their folders are inside of
    # the data directory, and their names begin with `$aside`:
    #   .ready   complete data, which replaces the present entries
    #   .moving  entries that belong in the data directory
    # MARKER is the entry by which the image recognises a database. It is missing as long as any other entry is.

    # each_entry DIRECTORY COMMAND... runs the command with each entry as its last argument, except those that are not the database's.
    each_entry() {
      entries_of=$1
      shift
      for entry in "$entries_of"/* "$entries_of"/.[!.]*; do
        case ${entry##*/} in lost+found | .snapshot | "${aside##*/}".*) continue;; esac
        if [ -e "$entry" ] || [ -L "$entry" ]; then "$@" "$entry" || return 1; fi
      done
    }

    has_entries() { ! each_entry "$1" false; }

    # move_unless NAME DIRECTORY ENTRY
    move_unless() { [ "${3##*/}" = "$1" ] || mv "$3" "$2/"; }

    # move_aside DIRECTORY MARKER moves all entries to `.moving`. finish_moves brings them back.
    move_aside() { mkdir -m 700 "$aside.moving" && mv "$1/$2" "$aside.moving/" && each_entry "$1" move_unless '' "$aside.moving"; }

    # replace_entries DIRECTORY MARKER FOLDER puts the entries of the folder in the place of the present ones.
    replace_entries() { mv "$3" "$aside.ready" && rm -rf "${1:?}/$2" && finish_moves "$1" "$2"; }

    # finish_moves DIRECTORY MARKER also completes what an interrupted run has begun. While the marker is there, the present data is
    # whole, and a server may have used it since.
    finish_moves() {
      if [ -e "$1/$2" ]; then rm -rf "$aside.ready" || return 1; fi
      if [ -d "$aside.ready" ]; then each_entry "$1" rm -rf && mv "$aside.ready" "$aside.moving" || return 1; fi
      [ -d "$aside.moving" ] || return 0
      each_entry "$aside.moving" move_unless "$2" "$1" || return 1
      if [ -e "$aside.moving/$2" ]; then mv "$aside.moving/$2" "$1/" || return 1; fi
      rm -rf "$aside.moving"
    }

    data=${DATA_FOLDER:=/var/lib/mysql/data}
    data=${data%/}
    statements=/guardian/mysql-root.sql

    # A new database is prepared in `$aside.new`. That is beside the data folder, or inside of it if it is the root of its volume.
    find_mount "$data"
    is_volume_root() { [ "$mount_point" = "$data" ]; }
    if is_volume_root; then aside=$data/guardian-init; else aside=$data; fi

    # Prints the series of a version, such as 8.4.
    series() {
      sed -n 's/^\(.* Ver \)\{0,1\}\([0-9]*\.[0-9]*\)\..*/\2/p'
    }

    # Succeeds if this pod will be able to clone another member. CLONE works only within one series.
    has_donor() {
      local peer own theirs
      own=$(mysqld --version | series)
      for peer in $GUARDIAN_PEERS; do
        theirs=$(sql "select member_version from performance_schema.replication_group_members
          where member_id = @@server_uuid and member_state = 'ONLINE'" "$peer" | series) || continue
        [ -n "$theirs" ] || continue
        [ "$theirs" != "$own" ] || return 0
        echo "$peer runs MySQL $theirs, which this image with MySQL $own cannot clone." >&2
      done
      return 1
    }

    # Prepares the database in another folder, so that an interruption leaves no incomplete one in its place.
    initialize() {
      local as_user=()
      check_password_length "Choose a shorter one in the Secret, and restart the pod."
      rm -rf "$aside.new"
      mkdir "$aside.new" || fail "The folder $aside.new cannot be created. with.dataFolder must be on a volume that this user can write."
      trap 'rm -f "$statements"' EXIT
      (umask 077 && : > "$statements")
      cat > "$statements" <<END
    set sql_log_bin = 0;
    set sql_mode = '';
    alter user root@localhost identified by $(quoted "$MYSQL_PWD");
    create user root identified by $(quoted "$MYSQL_PWD");
    grant all on *.* to root with grant option;
    END
      # mysqld refuses to run as root. The image's entry point starts it as the user mysql.
      if ((EUID == 0)); then
        chown mysql "$statements" "$aside.new"
        as_user=(--user=mysql)
      fi
      mysqld --initialize-insecure --datadir="$aside.new" --init-file="$statements" --tmpdir=/guardian "${as_user[@]}"
    }

    # After a snapshot that was not taken at one moment, the server may count a transaction that its tables lack. A clone is exact.
    replace_restored_data() {
      has_donor || fail "$data was restored from a snapshot, and is kept until a clone can replace it, but no member that it could clone is ONLINE and reachable." \
        "Bring the group back first, and check that init containers can reach the other pods."
      initialize
      if is_volume_root; then replace_entries "$data" mysql "$aside.new"; return; fi
      rm -rf "$data.old"
      mv -T "$data" "$data.old"
      mv -T "$data.new" "$data"
      rm -rf "$data.old"
    }

    check_that_no_data_is_hidden() {
      [ ! -e "${data%/*}/mysql.ibd" ] || fail "There is no database in $data, but one in ${data%/*}. Set with.dataFolder and the server's --datadir to that folder."
      ! has_entries "$data" ||
        fail "$data has files, but no system tables. Check with.dataFolder. To clone another member instead, delete the PVC of $GUARDIAN_POD and the pod."
    }

    check_that_the_volume_may_be_empty() {
      case $GUARDIAN_DATA in
        new | left) ;;
        member) fail "$GUARDIAN_POD has the volume of a member, but $data is empty or missing. Check with.dataFolder and the mount of the volume." \
          "If the data is lost, delete the PVC and the pod, and the new pod clones another member.";;
        *) has_donor || fail "$data is empty or missing, the guardian does not know that this volume is new, and no member can be cloned." \
          "Check with.dataFolder, and run guardian status -n $GUARDIAN_NAMESPACE $GUARDIAN_SET.";;
      esac
    }

    if is_volume_root; then finish_moves "$data" mysql; fi
    if [ ! -d "$data/mysql" ]; then
      check_that_no_data_is_hidden
      check_that_the_volume_may_be_empty
      initialize
      if is_volume_root; then replace_entries "$data" mysql "$aside.new"; else mv -T "$data.new" "$data"; fi
    elif [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ]; then
      replace_restored_data
    fi
  close.sh: |
    #!/bin/bash
    # If all members stop together, the last one would go on alone, and acknowledge writes that no other member has.
    # So each member disconnects its clients first, and waits a moment for the others to do the same.
    # The password, the port and the calls of the client.
    set -euo pipefail
    shopt -s inherit_errexit

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints a variable of the official image, or the file that the same variable with the suffix _FILE names.
    setting() {
      local file=$1_FILE
      if [ -z "${!1:-}" ] && [ -n "${!file:-}" ]; then cat "${!file}"; else printf %s "${!1:-}"; fi
    }

    MYSQL_PWD=${MYSQL_ROOT_PASSWORD:-$(setting MYSQL_ROOT_PASSWORD)}
    [ -n "$MYSQL_PWD" ] || fail "The password of root is unknown. Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container."
    # Bash and mysqld keep their temporary files in TMPDIR, and the root file system may be read-only.
    export MYSQL_PWD TMPDIR=/guardian
    port=${MYSQL_TCP_PORT:-3306}

    # client HOST [OPTION...] runs the statements on its standard input, so that no password is on a command line.
    client() {
      mysql --user=root --host="$1" --port="$port" --connect-timeout=3 --batch --skip-column-names "${@:2}"
    }

    # sql STATEMENTS [HOST] asks the server of this pod, or another one.
    sql() {
      printf '%s\n' "$1" | client "${2:-127.0.0.1}"
    }

    # A server that does not answer has no clients.
    sql 'set global offline_mode = on' || exit 0
    sleep 1
  group.sh: |
    #!/bin/bash
    # The hooks that change the group: bootstrap, join, rejoin, switchover and leave.
    # The password, the port and the calls of the client.
    set -euo pipefail
    shopt -s inherit_errexit

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints a variable of the official image, or the file that the same variable with the suffix _FILE names.
    setting() {
      local file=$1_FILE
      if [ -z "${!1:-}" ] && [ -n "${!file:-}" ]; then cat "${!file}"; else printf %s "${!1:-}"; fi
    }

    MYSQL_PWD=${MYSQL_ROOT_PASSWORD:-$(setting MYSQL_ROOT_PASSWORD)}
    [ -n "$MYSQL_PWD" ] || fail "The password of root is unknown. Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container."
    # Bash and mysqld keep their temporary files in TMPDIR, and the root file system may be read-only.
    export MYSQL_PWD TMPDIR=/guardian
    port=${MYSQL_TCP_PORT:-3306}

    # client HOST [OPTION...] runs the statements on its standard input, so that no password is on a command line.
    client() {
      mysql --user=root --host="$1" --port="$port" --connect-timeout=3 --batch --skip-column-names "${@:2}"
    }

    # sql STATEMENTS [HOST] asks the server of this pod, or another one.
    sql() {
      printf '%s\n' "$1" | client "${2:-127.0.0.1}"
    }
    # Prints a text as a string of SQL, for a session whose sql_mode does not have NO_BACKSLASH_ESCAPES.
    quoted() {
      local text=$1 backslash=\\ quote=\'
      text=${text//"$backslash"/"$backslash$backslash"}
      text=${text//"$quote"/"$backslash$quote"}
      printf "'%s'" "${text//$'\n'/"${backslash}n"}"
    }

    # The members log in to each other as root, and START GROUP_REPLICATION refuses a longer password.
    check_password_length() {
      local LC_ALL=C
      ((${#MYSQL_PWD} <= 32)) || fail "The password of root has ${#MYSQL_PWD} bytes, but group replication accepts at most 32. $1"
    }
    members=performance_schema.replication_group_members

    # Prints the role of this server in lower case: primary or secondary while it is ONLINE and reaches a majority of its group,
    # minority if it does not reach one, and otherwise its state, such as recovering.
    own_role() {
      sql "select ifnull((select lower(case
             when member_state != 'ONLINE' then member_state
             when (select 2 * sum(member_state = 'UNREACHABLE') >= count(*) from $members) then 'minority'
             else member_role end) from $members where member_id = @@server_uuid), 'offline')"
    }

    # MySQL compares members only by their GTIDs. A group that starts without a member gives the numbers of that member's last transactions to
    # other ones, and would later admit the member with different rows. So each restart of the group is recorded in this table, with the GTID set
    # from which it started. The record has GTIDs of a new source, whose UUID begins like the name of the group.
    starts=stateful_guardian.group_starts

    # Each of these prints a part of a GTID set: the transactions of the group, and the sources of the records.
    group_transactions() {
      tr , '\n' <<< "$1" | sed -n "s/^$group:.*/&/p" | tr '\n' ,
    }
    start_records() {
      tr , '\n' <<< "$1" | sed -n "s/^$group:.*//; s/^\(${group:0:24}[0-9a-f]*\):.*/\1:1/p" | tr '\n' ,
    }

    # lacks SET OTHER succeeds if OTHER has a GTID that is not in SET.
    lacks() {
      local is_subset
      is_subset=$(sql "select gtid_subset('$2', '$1')") || fail "The server of this pod cannot compare GTID sets."
      [ "$is_subset" = 0 ]
    }

    # note_start FORCED SET keeps the record on the volume until the group runs, and prints the name of that file.
    note_start() {
      local file
      printf -v file '%s/guardian-start-%s%08x%04x' "$datadir" "${group:0:24}" "$(date +%s)" $((GUARDIAN_ORDINAL % 65536))
      echo "$1 $2" > "$file"
      echo "$file"
    }

    # The server skips a statement whose GTID it already has, so this can be repeated.
    record_starts() {
      local file source forced transactions primary
      for file in "$datadir/guardian-start-"*; do
        [ -s "$file" ] || continue
        source=${file##*/guardian-start-}
        read -r forced transactions < "$file"
        primary=$(sql "select if(member_id = @@server_uuid, '127.0.0.1', member_host) from $members where member_role = 'PRIMARY'")
        wait_until_writable "$primary"
        sql "set gtid_next = '$source:1'; create database if not exists ${starts%.*};
          set gtid_next = '$source:2'; create table if not exists $starts
            (source char(36) primary key, forced boolean not null, started_from text not null, started_at timestamp default current_timestamp);
          set gtid_next = '$source:3'; insert into $starts (source, forced, started_from) values ('$source', $forced, '$transactions')" "$primary"
        rm "$file"
      done
    }

    # dropped_transactions SET PRIMARY prints something if the group has restarted without transactions of this set:
    # 1 if an administrator forced that start and otherwise 0, and then these transactions.
    dropped_transactions() {
      local has_table own
      own=$(group_transactions "$1")
      has_table=$(sql "select count(*) from information_schema.tables where concat(table_schema, '.', table_name) = '$starts'" "$2") || return
      [ "$has_table" != 0 ] || return 0
      sql "select forced, gtid_subtract('$own', started_from) from $starts
        where not gtid_subset(concat(source, ':1'), '$1') and not gtid_subset('$own', started_from) order by started_at limit 1" "$2"
    }

    # What the entry point of the official image does at the first start. Here it runs in the primary of the new group, so every member gets the result.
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

    docker_process_sql() {
      client 127.0.0.1 --database="$database" --comments "$@"
    }

    # With a first transaction, the members can also tell a new volume from one of the group.
    create_database_and_user() {
      local user password name=\`${database//\`/\`\`}\`
      user=$(setting MYSQL_USER)
      password=${MYSQL_PASSWORD:-$(setting MYSQL_PASSWORD)}
      sql "create database if not exists $name"
      [ -n "$user" ] || return 0
      [ -n "$password" ] || fail "The user $user of MYSQL_USER has no password. Set MYSQL_PASSWORD or MYSQL_PASSWORD_FILE in the container."
      sql "set sql_mode = ''; create user if not exists $(quoted "$user") identified by $(quoted "$password"); grant all on $name.* to $(quoted "$user")"
    }

    # once NAME COMMAND... skips a step that an earlier attempt has completed, because init scripts can seldom run twice.
    once() {
      if grep -qxF "$1" "$datadir/guardian-first-start"; then return; fi
      echo "Running $1. If it fails, the next attempt runs it again from its beginning."
      "${@:2}"
      echo "$1" >> "$datadir/guardian-first-start"
    }

    # The file guardian-first-start exists from the moment when bootstrap finds an empty database until all steps have succeeded.
    complete_first_start() {
      local file
      database=$(setting MYSQL_DATABASE)
      database=${database:-app}
      create_database_and_user
      [ -e "$datadir/guardian-first-start" ] || return 0
      [ -n "${MYSQL_INITDB_SKIP_TZINFO:-}" ] || once "the import of time zones" load_time_zones mysql_tzinfo_to_sql
      for file in /docker-entrypoint-initdb.d/*; do
        [ ! -e "$file" ] || once "$file" run_init_file "$file"
      done
      rm "$datadir/guardian-first-start"
    }

    # The pod stays after a switchover that a person, a rule or a schedule has started. Otherwise it is about to be evicted.
    pod_stays() {
      case $GUARDIAN_REASON in Requested | Rule | Scheduled) return 0;; *) return 1;; esac
    }

    # Prints the best successor, and 1 if it has a newer version than this member. Only a member with the lowest version can be appointed.
    # INET_ATON turns a version into a number, so that 8.4.9 comes before 8.4.10.
    successor() {
      sql "select member_id, inet_aton(member_version) > (select inet_aton(member_version) from $members where member_id = @@server_uuid)
        from $members join performance_schema.replication_group_member_stats using (member_id)
        where member_state = 'ONLINE' and member_role = 'SECONDARY'
        order by inet_aton(member_version), count_transactions_remote_in_applier_queue, member_host limit 1"
    }

    # At the end of an update, the primary is the last member with the old version, and MySQL lets it appoint no other one.
    # When it leaves the group, the others elect a primary.
    leave_for_an_election() {
      local others peer deadline=$((SECONDS + 40))
      if pod_stays; then
        fail "All other members have a newer version, so MySQL keeps $GUARDIAN_POD as the primary while it is a member. Finish the update, which hands the role over."
      fi
      others=$(sql "select count(*) from $members where member_state != 'ONLINE'")
      [ "$others" = 0 ] || fail "$GUARDIAN_POD stays the primary until all members are ONLINE, because it has to leave the group to hand over to a newer version."
      sql 'stop group_replication'
      while ((SECONDS < deadline)); do
        for peer in $GUARDIAN_PEERS; do
          case $(describe "$peer" 2> /dev/null) in primary*) echo "$peer was elected."; return;; esac
        done
        sleep 1
      done
      fail "$GUARDIAN_POD has left the group, but no other member reports that it is the primary. Check their error logs."
    }

    # Open connections would stay on a read-only server. Offline mode ends all but those of administrators. The pause lets the Service move first.
    disconnect_clients() {
      sleep 5
      sql 'set @was = @@offline_mode; set global offline_mode = on; set global offline_mode = @was'
    }

    switch_over() {
      local role answer next is_newer
      role=$(own_role)
      [ "$role" != secondary ] || return 0
      [ "$role" = primary ] || fail "$GUARDIAN_POD cannot hand over, because it is not the primary of a working group, but $role."
      answer=$(successor)
      [ -n "$answer" ] || fail "$GUARDIAN_POD stays the primary, because no other member is online."
      read -r next is_newer <<< "$answer"
      if [ "$is_newer" = 1 ]; then
        leave_for_an_election
      else
        sql "select group_replication_set_as_primary('$next', 10)"
        if pod_stays; then disconnect_clients; fi
      fi
    }

    # With either file, an administrator lets the group start without the pods that do not answer. mysql@1 knows only the second one.
    force_files=(/guardian/start-group /tmp/start-group)

    is_forced() {
      [ -e "${force_files[0]}" ] || [ -e "${force_files[1]}" ]
    }

    # A crash recovery can take long, so this waits for 10 minutes before it reports the client's error.
    wait_for_server() {
      local error deadline=$((SECONDS + 600))
      until error=$(sql 'select 1' 2>&1); do
        case $error in *'Access denied'*)
          fail "The server refuses the password of root. MYSQL_ROOT_PASSWORD must match the one in the database, which only ALTER USER changes. $error";;
        esac
        ((SECONDS < deadline)) || fail "The server does not answer on port $port. Check its log. $error"
        sleep 1
      done
    }

    # A new primary is read-only until it has applied its backlog.
    wait_until_writable() {
      local read_only
      while read_only=$(sql 'select @@super_read_only' "$1"); do
        [ "$read_only" != 0 ] || return 0
        sleep 1
      done
      fail "The primary at $1 no longer answers."
    }

    # Prints the state of a server, and its GTID set with the transactions that it has not applied yet. The state is
    #   alone     if it is in no group,
    #   primary   if it leads a group that can admit this member,
    #   grouped   otherwise: in a secondary, while a member is unreachable, and while the group still lists this member's previous process.
    describe() {
      sql "select case
          when not exists (select 1 from $members where member_id = @@server_uuid and member_state in ('ONLINE', 'RECOVERING')) then 'alone'
          when exists (select 1 from $members where member_state = 'UNREACHABLE' or member_id = '${uuid:-}') then 'grouped'
          when exists (select 1 from $members where member_id = @@server_uuid and member_role = 'PRIMARY') then 'primary'
          else 'grouped' end,
        replace(concat_ws(',', nullif(@@gtid_executed, ''), (select nullif(received_transaction_set, '') from performance_schema.replication_connection_status
          where channel_name = 'group_replication_applier')), '\n', '')" "$1"
    }

    # enter_group on|off starts group replication, with or without bootstrapping a group. A member without data clones another one.
    # The flag is reset even after an error, because a later START GROUP_REPLICATION would otherwise found a second group.
    enter_group() {
      local peer seeds='' status=0
      for peer in $GUARDIAN_PEERS; do seeds+=${seeds:+,}$peer:$port; done
      sql "set sql_mode = '';
        set global group_replication_local_address = concat(@@report_host, ':$port'), global group_replication_group_seeds = '$seeds',
          global group_replication_clone_threshold = if(@@gtid_executed = '', 1, 9223372036854775807),
          global group_replication_bootstrap_group = $1;
        start group_replication user = 'root', password = $(quoted "$MYSQL_PWD")" || status=$?
      sql 'set global group_replication_bootstrap_group = off' || true
      return "$status"
    }

    start_group() {
      local note=''
      if [ -z "$own_set" ]; then
        touch "$datadir/guardian-first-start"
      elif [ "$GUARDIAN_HOOK" != bootstrap ]; then
        note=$(note_start "$left_out" "$(group_transactions "$own_set")")
      fi
      if enter_group on; then return; fi
      if [ -n "$note" ] && [ "$(own_role)" = offline ]; then rm "$note"; fi
      fail "$GUARDIAN_POD could not start the group. The error log of its server says why."
    }

    # The server ends after the copy, and the hook runs again when it has restarted. read_only stays on meanwhile.
    clone_from() {
      local theirs own
      theirs=$(sql "select substring_index(@@version, '.', 2)" "$1")
      own=$(sql "select substring_index(@@version, '.', 2)")
      [ "$theirs" = "$own" ] || fail "$GUARDIAN_POD has to clone $1, but it runs MySQL $own, and that member $theirs. Give both the same image."
      rm -f "$datadir/guardian-start-"*
      sql "set sql_mode = ''; set global clone_valid_donor_list = '$1:$port', global super_read_only = off;
        clone instance from 'root'@'$1':$port identified by $(quoted "$MYSQL_PWD") require ssl" || true
      sql 'set global super_read_only = on' || true
      fail "The clone of $1 has ended. If it is complete, the server restarts, and then joins the group."
    }

    # join_group PRIMARY SET joins, unless this member has transactions that the group does not have.
    join_group() {
      local dropped
      dropped=$(dropped_transactions "$own_set" "$1")
      case $dropped in
        1*)
          echo "The group was forced to start without these transactions of $GUARDIAN_POD, so a clone replaces its data: ${dropped:2}"
          clone_from "$1";;
        0*)
          fail "The group has restarted without these transactions of $GUARDIAN_POD: ${dropped:2}. Save them with mysqlbinlog if you need them." \
            "Then delete the PVC and the pod, and the new pod clones another member.";;
      esac
      if lacks "$2" "$own_set"; then
        waits_for="the group of $1, which lacks transactions that this member has. If that lasts, save them with mysqlbinlog, and delete the PVC and the pod"
        return
      fi
      enter_group off || fail "$GUARDIAN_POD could not join the group of $1. The error log of its server says why. A group refuses a member of an older series."
    }

    # compare_with POD SET notes if this other pod has the better claim to start the group.
    compare_with() {
      local own theirs own_records their_records
      own=$(group_transactions "$own_set") theirs=$(group_transactions "$2")
      own_records=$(start_records "$own_set") their_records=$(start_records "$2")
      if lacks "$own_records" "$their_records"; then
        waits_for="$1, which was in a group that restarted without this member"
      elif lacks "$their_records" "$own_records"; then
        : # The other pod has missed a restart, so its numbers may stand for transactions that the group has dropped.
      elif lacks "$own" "$theirs"; then
        waits_for="$1, which has other transactions"
      elif [ "$GUARDIAN_HOOK" != bootstrap ] && ! lacks "$theirs" "$own" && ((${1##*-} < GUARDIAN_ORDINAL)); then
        waits_for="$1, which has the same transactions"
      fi
    }

    # no_answer_from PEER ERROR notes that the group cannot start, unless an administrator has left this pod out.
    # A pod that is ready or refuses the password may be in a group, and is never left out.
    no_answer_from() {
      if [[ $2 == *'Access denied'* ]]; then
        waits_for="$1, which refuses the password of root"
      elif [[ " $GUARDIAN_READY_PEERS " == *" $1 "* ]]; then
        waits_for="$1, which is ready but cannot be reached: $2"
      elif is_forced; then
        left_out=1
      else
        waits_for="an answer of $1. To go on without that pod, and without what only it has, run touch ${force_files[0]} in all others"
      fi
    }

    # Joins the group if there is one, and starts it if this is the first member that lacks no transaction. Otherwise it sets waits_for.
    join_or_start() {
      local peer answer state transactions
      answer=$(describe 127.0.0.1)
      read -r state own_set <<< "$answer"
      left_out=0
      if [ "$GUARDIAN_HOOK" != bootstrap ] && [ -z "$(group_transactions "$own_set")" ]; then waits_for="a member with data"; fi
      for peer in $GUARDIAN_PEERS; do
        if ! answer=$(describe "$peer" 2>&1); then
          no_answer_from "$peer" "$answer"
          continue
        fi
        # Warnings of the client come before the last line.
        read -r state transactions <<< "${answer##*$'\n'}"
        case $state in
          primary)
            waits_for=''
            join_group "$peer" "$transactions"
            return;;
          alone) compare_with "${peer%%.*}" "$transactions";;
          *) waits_for="the group of $peer, which cannot admit a member yet";;
        esac
      done
      [ -n "$waits_for" ] || start_group
    }

    # Ends when this member is ONLINE, which it becomes once it has caught up. While it only waits, it fails every 2 minutes, so that the history has the reason.
    become_a_member() {
      local answer since errors=0
      wait_for_server
      answer=$(sql 'select @@server_uuid, lower(@@group_replication_group_name), @@datadir')
      read -r uuid group datadir <<< "$answer"
      datadir=${datadir%/} since=$SECONDS
      while true; do
        waits_for=''
        role=$(own_role)
        case $role in
          primary | secondary) break;;
          recovering) since=$SECONDS;;
          minority) waits_for="a majority of its group";;
          error)
            sql 'stop group_replication'
            ((++errors < 2)) || fail "Group replication in $GUARDIAN_POD is in the state ERROR again. The error log of its server says why.";;
          *)
            check_password_length "Change it with ALTER USER and in the Secret."
            join_or_start;;
        esac
        if [ -n "$waits_for" ] && ((SECONDS - since > 120)); then fail "$GUARDIAN_POD is not in a working group, and waits for $waits_for."; fi
        sleep 1
      done
      record_starts
      rm -f "${force_files[@]}"
    }

    bootstrap() {
      become_a_member
      # A member that has found a running group has the data of that group.
      [ "$role" = primary ] || return 0
      wait_until_writable 127.0.0.1
      complete_first_start
    }

    case $GUARDIAN_HOOK in
      bootstrap) bootstrap;;
      join | rejoin) become_a_member;;
      switchover) switch_over;;
      # The group expels a member that does not run, so a pod that acts for another one has nothing to do.
      leave) [ "$GUARDIAN_ABOUT" != "$GUARDIAN_POD" ] || sql 'stop group_replication';;
      *) fail "group.sh has nothing to do for $GUARDIAN_HOOK.";;
    esac
  role.sh: |
    #!/bin/bash
    # Prints the role of this member. It has no version, because group replication does not count its elections.
    # The password, the port and the calls of the client.
    set -euo pipefail
    shopt -s inherit_errexit

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints a variable of the official image, or the file that the same variable with the suffix _FILE names.
    setting() {
      local file=$1_FILE
      if [ -z "${!1:-}" ] && [ -n "${!file:-}" ]; then cat "${!file}"; else printf %s "${!1:-}"; fi
    }

    MYSQL_PWD=${MYSQL_ROOT_PASSWORD:-$(setting MYSQL_ROOT_PASSWORD)}
    [ -n "$MYSQL_PWD" ] || fail "The password of root is unknown. Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container."
    # Bash and mysqld keep their temporary files in TMPDIR, and the root file system may be read-only.
    export MYSQL_PWD TMPDIR=/guardian
    port=${MYSQL_TCP_PORT:-3306}

    # client HOST [OPTION...] runs the statements on its standard input, so that no password is on a command line.
    client() {
      mysql --user=root --host="$1" --port="$port" --connect-timeout=3 --batch --skip-column-names "${@:2}"
    }

    # sql STATEMENTS [HOST] asks the server of this pod, or another one.
    sql() {
      printf '%s\n' "$1" | client "${2:-127.0.0.1}"
    }
    members=performance_schema.replication_group_members

    # Prints the role of this server in lower case: primary or secondary while it is ONLINE and reaches a majority of its group,
    # minority if it does not reach one, and otherwise its state, such as recovering.
    own_role() {
      sql "select ifnull((select lower(case
             when member_state != 'ONLINE' then member_state
             when (select 2 * sum(member_state = 'UNREACHABLE') >= count(*) from $members) then 'minority'
             else member_role end) from $members where member_id = @@server_uuid), 'offline')"
    }

    own_role
  writes.sh: |
    #!/bin/bash
    # Succeeds if nothing is known to prevent writes: this member is the primary, reaches a majority, is neither read-only nor in offline mode,
    # and has free space, and no statement has waited 15 s for a commit or a global lock.
    # It does not write, because each write would add to the binary log of every member. So it does not notice a failing disk while no client writes.
    # The password, the port and the calls of the client.
    set -euo pipefail
    shopt -s inherit_errexit

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints a variable of the official image, or the file that the same variable with the suffix _FILE names.
    setting() {
      local file=$1_FILE
      if [ -z "${!1:-}" ] && [ -n "${!file:-}" ]; then cat "${!file}"; else printf %s "${!1:-}"; fi
    }

    MYSQL_PWD=${MYSQL_ROOT_PASSWORD:-$(setting MYSQL_ROOT_PASSWORD)}
    [ -n "$MYSQL_PWD" ] || fail "The password of root is unknown. Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container."
    # Bash and mysqld keep their temporary files in TMPDIR, and the root file system may be read-only.
    export MYSQL_PWD TMPDIR=/guardian
    port=${MYSQL_TCP_PORT:-3306}

    # client HOST [OPTION...] runs the statements on its standard input, so that no password is on a command line.
    client() {
      mysql --user=root --host="$1" --port="$port" --connect-timeout=3 --batch --skip-column-names "${@:2}"
    }

    # sql STATEMENTS [HOST] asks the server of this pod, or another one.
    sql() {
      printf '%s\n' "$1" | client "${2:-127.0.0.1}"
    }
    members=performance_schema.replication_group_members

    # Prints the role of this server in lower case: primary or secondary while it is ONLINE and reaches a majority of its group,
    # minority if it does not reach one, and otherwise its state, such as recovering.
    own_role() {
      sql "select ifnull((select lower(case
             when member_state != 'ONLINE' then member_state
             when (select 2 * sum(member_state = 'UNREACHABLE') >= count(*) from $members) then 'minority'
             else member_role end) from $members where member_id = @@server_uuid), 'offline')"
    }
    # Fails if the volume of this folder is known to have less than 1 MiB of free space.
    check_free_space() {
      free=$(df -Pk "$1" | sed -n '2s/.* \([0-9][0-9]*\)  *[0-9][0-9]*% .*/\1/p') || free=''
      [ "${free:-1024}" -ge 1024 ] ||
        fail "The volume of $1 in $GUARDIAN_POD has no space left. Enlarge its PVC, or remove old binary logs with PURGE BINARY LOGS."
    }

    role=$(own_role 2>&1) || fail "The server in $GUARDIAN_POD cannot be asked: ${role##*$'\n'}"
    case $role in
      *primary) ;;
      *minority) fail "$GUARDIAN_POD has no quorum, because it reaches no majority of the group. Bring the other pods back: guardian status shows them.";;
      *) fail "$GUARDIAN_POD is not the primary of the group, but $role. Run guardian status to see what the members wait for.";;
    esac

    answer=$(sql "select @@read_only, @@offline_mode,
      (select count(*) from performance_schema.processlist
         where time >= 15 and state in ('waiting for handler commit', 'Waiting for commit lock', 'Waiting for global read lock')), @@datadir")
    read -r read_only offline_mode blocked folder <<< "$answer"

    check_free_space "$folder"
    [ "$read_only" = 0 ] || fail "The primary $GUARDIAN_POD is read-only. Unless that is intended or an election has just ended, run SET GLOBAL read_only = OFF in it."
    [ "$offline_mode" = 0 ] || fail "The primary $GUARDIAN_POD is in offline mode. Unless its pod is stopping, run SET GLOBAL offline_mode = OFF in it."
    [ "$blocked" = 0 ] || fail "Writes in $GUARDIAN_POD have waited 15 s for a commit or a global read lock. Run SHOW PROCESSLIST in it to see what blocks them."
  behind.sh: |
    #!/bin/bash
    # Prints the number of transactions that this member has received and not applied yet.
    # The password, the port and the calls of the client.
    set -euo pipefail
    shopt -s inherit_errexit

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints a variable of the official image, or the file that the same variable with the suffix _FILE names.
    setting() {
      local file=$1_FILE
      if [ -z "${!1:-}" ] && [ -n "${!file:-}" ]; then cat "${!file}"; else printf %s "${!1:-}"; fi
    }

    MYSQL_PWD=${MYSQL_ROOT_PASSWORD:-$(setting MYSQL_ROOT_PASSWORD)}
    [ -n "$MYSQL_PWD" ] || fail "The password of root is unknown. Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container."
    # Bash and mysqld keep their temporary files in TMPDIR, and the root file system may be read-only.
    export MYSQL_PWD TMPDIR=/guardian
    port=${MYSQL_TCP_PORT:-3306}

    # client HOST [OPTION...] runs the statements on its standard input, so that no password is on a command line.
    client() {
      mysql --user=root --host="$1" --port="$port" --connect-timeout=3 --batch --skip-column-names "${@:2}"
    }

    # sql STATEMENTS [HOST] asks the server of this pod, or another one.
    sql() {
      printf '%s\n' "$1" | client "${2:-127.0.0.1}"
    }

    sql 'select count_transactions_remote_in_applier_queue from performance_schema.replication_group_member_stats where member_id = @@server_uuid'
  preflight.sh: |
    #!/bin/bash
    # Tests what the policy assumes, and prints one line for each assumption. It changes nothing.
    if [ -z "${MYSQL_ROOT_PASSWORD:-}" ] && [ ! -s "${MYSQL_ROOT_PASSWORD_FILE:-}" ]; then
      echo "error: The password of root is unknown. Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container."
      exit 0
    fi
    # The password, the port and the calls of the client.
    set -euo pipefail
    shopt -s inherit_errexit

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints a variable of the official image, or the file that the same variable with the suffix _FILE names.
    setting() {
      local file=$1_FILE
      if [ -z "${!1:-}" ] && [ -n "${!file:-}" ]; then cat "${!file}"; else printf %s "${!1:-}"; fi
    }

    MYSQL_PWD=${MYSQL_ROOT_PASSWORD:-$(setting MYSQL_ROOT_PASSWORD)}
    [ -n "$MYSQL_PWD" ] || fail "The password of root is unknown. Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container."
    # Bash and mysqld keep their temporary files in TMPDIR, and the root file system may be read-only.
    export MYSQL_PWD TMPDIR=/guardian
    port=${MYSQL_TCP_PORT:-3306}

    # client HOST [OPTION...] runs the statements on its standard input, so that no password is on a command line.
    client() {
      mysql --user=root --host="$1" --port="$port" --connect-timeout=3 --batch --skip-column-names "${@:2}"
    }

    # sql STATEMENTS [HOST] asks the server of this pod, or another one.
    sql() {
      printf '%s\n' "$1" | client "${2:-127.0.0.1}"
    }
    # Prints a text as a string of SQL, for a session whose sql_mode does not have NO_BACKSLASH_ESCAPES.
    quoted() {
      local text=$1 backslash=\\ quote=\'
      text=${text//"$backslash"/"$backslash$backslash"}
      text=${text//"$quote"/"$backslash$quote"}
      printf "'%s'" "${text//$'\n'/"${backslash}n"}"
    }

    # The members log in to each other as root, and START GROUP_REPLICATION refuses a longer password.
    check_password_length() {
      local LC_ALL=C
      ((${#MYSQL_PWD} <= 32)) || fail "The password of root has ${#MYSQL_PWD} bytes, but group replication accepts at most 32. $1"
    }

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
    report_login() {
      local message
      if ! message=$(sql 'select 1' 2>&1); then
        echo "error: The hooks cannot log in as root on port $port. Check MYSQL_ROOT_PASSWORD, and name another port in MYSQL_TCP_PORT. ${message##*$'\n'}"
        exit 0
      elif ! message=$(sql 'select 1' "$GUARDIAN_POD" 2>&1); then
        echo "error: Other members cannot log in as root. Create the account root@'%' with the same password and all privileges. ${message##*$'\n'}"
      elif ! message=$(check_password_length "Change it with ALTER USER and in the Secret." 2>&1); then
        echo "error: $message"
      else
        echo "ok: The hooks log in as root, also over the network."
      fi
    }

    report_data_directory() {
      local directory expected=${DATA_FOLDER:-/var/lib/mysql/data}
      directory=$(sql 'select @@datadir')
      if [ "${directory%/}" = "${expected%/}" ]; then
        report_volume "${directory%/}"
      else
        echo "error: The server has its data in ${directory%/}, but the hooks look in $expected. Set with.dataFolder to ${directory%/}."
      fi
    }

    # report_query CONDITION GOOD BAD prints one of two lines.
    report_query() {
      if [ "$(sql "select $1" 2> /dev/null)" = 1 ]; then echo "$2"; else echo "$3"; fi
    }

    report_login
    report_data_directory
    report_query '@@innodb_flush_log_at_trx_commit = 1 and @@sync_binlog = 1' "ok: MySQL flushes each commit to disk." \
      "warning: If all members crash together, acknowledged commits can be lost. Set innodb_flush_log_at_trx_commit and sync_binlog to 1."
    if [ "$(sql "select count(*) from performance_schema.replication_group_members where member_id = @@server_uuid" 2> /dev/null)" != 1 ]; then
      echo "error: This server is not a member of a replication group. For MySQL without group replication, use the policy mysql-basic."
      exit 0
    fi
    report_query '@@group_replication_single_primary_mode and not @@group_replication_start_on_boot' "ok: The group has one primary, and nothing else starts it." \
      "error: The policy starts the group itself, with one primary. Turn group_replication_start_on_boot off, and group_replication_single_primary_mode on."
    report_query "@@group_replication_communication_stack = 'MYSQL'" "ok: The members talk to each other on the port of the server." \
      "error: The hooks have the members talk to each other on the port of the server. Set group_replication_communication_stack to MYSQL in all members."
    report_query "count(*) from information_schema.plugins where plugin_name = 'clone' and plugin_status = 'ACTIVE'" "ok: A new member can clone this one." \
      "error: A new member could not copy the data. Load the plugin mysql_clone.so."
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
    #!/bin/bash
    # The commands of `guardian drill`, which runs them only in its own copy of the database.
    # The password, the port and the calls of the client.
    set -euo pipefail
    shopt -s inherit_errexit

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints a variable of the official image, or the file that the same variable with the suffix _FILE names.
    setting() {
      local file=$1_FILE
      if [ -z "${!1:-}" ] && [ -n "${!file:-}" ]; then cat "${!file}"; else printf %s "${!1:-}"; fi
    }

    MYSQL_PWD=${MYSQL_ROOT_PASSWORD:-$(setting MYSQL_ROOT_PASSWORD)}
    [ -n "$MYSQL_PWD" ] || fail "The password of root is unknown. Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container."
    # Bash and mysqld keep their temporary files in TMPDIR, and the root file system may be read-only.
    export MYSQL_PWD TMPDIR=/guardian
    port=${MYSQL_TCP_PORT:-3306}

    # client HOST [OPTION...] runs the statements on its standard input, so that no password is on a command line.
    client() {
      mysql --user=root --host="$1" --port="$port" --connect-timeout=3 --batch --skip-column-names "${@:2}"
    }

    # sql STATEMENTS [HOST] asks the server of this pod, or another one.
    sql() {
      printf '%s\n' "$1" | client "${2:-127.0.0.1}"
    }
    through_service() { client "$GUARDIAN_HOST" --database=guardian_drill "$@"; }
    create_table() {
      sql 'create database if not exists guardian_drill; create table guardian_drill.guardian_drill (n bigint primary key, x double)' "$GUARDIAN_HOST"
    }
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
    drill.list) sql 'select n from guardian_drill.guardian_drill';;
    drill.members) sql "select member_host from performance_schema.replication_group_members where member_state = 'ONLINE'";;
    esac
