# Policy for the StatefulSet postgres, with PostgreSQL 15 to 18 and streaming replication. Apply it before the StatefulSet.
# The policy creates the database, copies it to the standbys, and chooses the primary. Clients that write need the Service that selects it.
# A failover loses no commit only if the server has the argument `synchronous_standby_names` with the names of all pods.
# If the database runs already, run `guardian check` and `guardian adopt --bootstrapped` before its pods restart.
apiVersion: v1
kind: ConfigMap
metadata:
  name: postgres-policy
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
      quorum: majority
      disruptionBudget: true
      # A primary alone acknowledges no write.
      minReplicas: 2
    role:
      script: role.sh
      every: 2s
      # After a promotion, also by hand, the others follow, and the former primary is recreated: see replaced.sh.
      outdated: rejoin
    writes:
      script: writes.sh
      on: "role:primary"
      timeout: 10s
    identity: {script: identity.sh, on: "role:primary"}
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
        alive: {command: [sh, -c, 'exec pg_isready -q -d postgres -U "${PGUSER:-${POSTGRES_USER:-postgres}}" -h "${PRIMARY_SERVICE:=postgres-primary}"']}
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
      leave:
        script: leave.sh
        timeout: 3m
        retries: 2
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
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: "role:primary", timeout: 24h}
      verify: {script: backup.sh, target: "role:primary", timeout: 12h}
      inventory: {script: backup.sh, target: "role:primary", timeout: 10m}
      preflight: {script: preflight.sh}
    metrics:
    - name: postgres_follows
      type: gauge
      help: "1 if this is the primary, or a replica that is connected to it"
      every: 10s
      script: follows.sh
    # A standby that was ahead of a promoted one cannot follow it. When it is recreated, follow.sh rewinds it.
    rules:
    - name: lost-its-primary
      when: {metric: postgres_follows, below: 1, for: 1m}
      do: [recreate]
    drill:
      write: {script: drill.sh}
      session: {script: drill.sh}
      list: {script: drill.sh}
      fill: {script: drill.sh}
  role.sh: |
    #!/bin/sh
    # Prints `replica`, or `primary` with the timeline, which grows with each promotion.
    # Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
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

    # The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
    if [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ]; then
      find_setting POSTGRES_USER || value=postgres
      export PGUSER="${PGUSER:-$value}"
      find_setting POSTGRES_PASSWORD || true
      export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
    fi
    : "${STANDBY_LOGIN:=}"
    exec psql -d postgres -XAtqc "select case when pg_is_in_recovery() then 'replica'
      else 'primary ' || ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
  writes.sh: |
    #!/bin/sh
    # Runs in the primary. It commits an empty transaction, which leaves only a commit record in the WAL, and checks that the
    # synchronous standbys confirm that record. The commit itself does not wait, so no session is left hanging.
    set -eu
    : "${PRIMARY_SERVICE:=postgres-primary}"
    # Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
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

    # The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
    if [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ]; then
      find_setting POSTGRES_USER || value=postgres
      export PGUSER="${PGUSER:-$value}"
      find_setting POSTGRES_PASSWORD || true
      export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
    fi
    : "${STANDBY_LOGIN:=}"
    export PGDATABASE=postgres PGCONNECT_TIMEOUT="${PGCONNECT_TIMEOUT:-3}"
    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
    sql() { psql -XAtqc "$1"; }
    fail() { echo "$1" >&2; exit 1; }
    export PGOPTIONS='-c synchronous_commit=local'
    namespace=$GUARDIAN_NAMESPACE

    [ "$(df -Pk "$PGDATA" | awk 'NR == 2 { print $4 }')" -ge 1024 ] || fail "there is no space left on the volume of $PGDATA. Enlarge its PVC"
    [ ! -e /guardian/successor ] || fail "the server has handed over to $(cat /guardian/successor). If that pod does not become the primary, run: kubectl delete pod -n $namespace $GUARDIAN_POD"
    if ! before=$(sql "select case when current_setting('transaction_read_only') = 'off' then pg_current_wal_flush_lsn() end" 2>&1); then
      fail "PostgreSQL refuses connections: $(echo "$before" | head -n 1)"
    fi
    [ -n "$before" ] || fail "the server is read-only. After an interrupted switchover, run: guardian run -n $namespace $GUARDIAN_SET rejoin --pod $GUARDIAN_POD"
    sql 'select pg_current_xact_id()' > /dev/null

    # The number in front of the list of names says how many standbys have to confirm a commit.
    is_confirmed="select setting = '' or coalesce(substring(setting from '(\d+)\s*\(')::int, 1) <=
      (select count(*) from pg_stat_replication where sync_state in ('sync', 'quorum') and flush_lsn > '$before')
      from pg_settings where name = 'synchronous_standby_names'"
    for pause in 0.3 0.7 2 none; do
      if [ $pause = none ]; then
        fail "commits wait, because no synchronous standby confirms them (connected: $(sql "select coalesce(string_agg(application_name, ', ' order by 1), 'none') from pg_stat_replication")). To reconnect a standby, run: guardian run -n $namespace $GUARDIAN_SET rejoin --pod POD"
      fi
      sleep $pause
      if [ "$(sql "$is_confirmed")" = t ]; then break; fi
    done

    # Some networks do not let a pod reach itself through a Service, so only an answer counts.
    if [ "$(timeout 1 psql -h "$PRIMARY_SERVICE" -XAtqc 'select pg_is_in_recovery()' 2> /dev/null)" = t ]; then
      fail "the server is the primary, but the Service $PRIMARY_SERVICE leads to a standby. Select the label stateful-guardian.io/role: primary in that Service"
    fi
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
  follow.sh: |
    #!/bin/sh
    # Runs before PostgreSQL starts. The first pod of a new cluster creates the database, and the others copy it. A pod that has data
    # follows the primary, after pg_rewind if it was the primary itself.
    set -eu
    : "${PRIMARY_SERVICE:=postgres-primary}"
    # Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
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

    # The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
    if [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ]; then
      find_setting POSTGRES_USER || value=postgres
      export PGUSER="${PGUSER:-$value}"
      find_setting POSTGRES_PASSWORD || true
      export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
    fi
    : "${STANDBY_LOGIN:=}"
    export PGDATABASE=postgres PGCONNECT_TIMEOUT="${PGCONNECT_TIMEOUT:-3}"
    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
    sql() { psql -XAtqc "$1"; }
    sql_on() { timeout 20 psql -h "$1" -XAtqc "$2"; }
    fail() { echo "$1" >&2; exit 1; }

    # Prints the newest timeline of which this pod has a WAL segment.
    own_timeline() {
      echo $((0x$(ls "$PGDATA/pg_wal" | grep -xE '[0-9A-F]{24}' | cut -c1-8 | sort | tail -n 1)))
    }

    # is_past_fork PRIMARY TIMELINE LSN succeeds if the primary has left that timeline before that position.
    is_past_fork() {
      [ "$(sql_on "$1" "select count(*) from regexp_matches(
        pg_read_file('pg_wal/' || left(pg_walfile_name(pg_current_wal_lsn()), 8) || '.history', 0, 1000000, true), '^(\d+)\t(\S+)', 'gn') fork
        where fork[1]::int = $2 and fork[2]::pg_lsn < '$3'")" = 1 ]
    }
    # A switchover keeps clients out with a line in pg_hba.conf, because a client can override default_transaction_read_only. The line
    # affects neither replication nor the Unix socket.
    CLOSED='host all all all reject # closed for a switchover'

    # Removes that line from a file.
    remove_rejection() {
      if grep -qsxF "$CLOSED" "$1"; then sed -i "/^$CLOSED\$/d" "$1"; fi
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

    # The names of these files and folders begin with `$aside`. They are beside the data directory, or inside of it if it is the root of
    # its volume. pg_basebackup skips names that begin with pgsql_tmp.
    #   .new    a data directory that is being created or copied
    #   .old    the previous data directory, while the new one takes its place
    #   .half   the data may be half rewound. The file has the boot id and the output of pg_rewind
    #   .first  this pod starts the cluster after all pods were lost
    : "${PGDATA:?set PGDATA to the data directory}"
    PGDATA=${PGDATA%/}
    find_mount "$PGDATA"
    is_volume_root() { [ "$mount_point" = "$PGDATA" ]; }
    if is_volume_root; then aside=$PGDATA/pgsql_tmp_guardian; else aside=$PGDATA; fi

    # Completes or undoes what an interrupted run has left. A copy is complete before the old data directory is renamed.
    recover_data_directory() {
      if is_volume_root; then
        finish_moves "$PGDATA" PG_VERSION
      elif [ ! -d "$PGDATA" ] && [ -d "$aside.old" ] && [ -d "$aside.new" ]; then
        mv "$aside.new" "$PGDATA"
        rm -f "$aside.half"
      fi
      if [ -e "$aside.half" ] && rewind_changed_nothing; then rm "$aside.half"; fi
    }

    # Puts the complete data directory `.new` in the place of the present one.
    install_new_data() {
      if is_volume_root; then
        replace_entries "$PGDATA" PG_VERSION "$aside.new"
      else
        if [ -d "$PGDATA" ]; then mv "$PGDATA" "$aside.old"; fi
        mv "$aside.new" "$PGDATA"
      fi
      rm -rf "$aside.half" "$aside.old"
    }

    # pg_rewind announces its first change. After a reboot, that line may have been lost.
    rewind_changed_nothing() {
      [ "$(head -n 1 "$aside.half")" = "$(cat /proc/sys/kernel/random/boot_id)" ] && ! grep -q 'rewinding from' "$aside.half"
    }

    has_data() { [ -e "$PGDATA/PG_VERSION" ] && [ ! -e "$aside.half" ]; }

    is_standby() { [ -e "$PGDATA/standby.signal" ]; }

    control_value() { LC_ALL=C pg_controldata | sed -n "s/^$1: *//p"; }

    major_version() { pg_ctl --version | sed 's/^[^0-9]*\([0-9]*\).*/\1/'; }

    require_same_major_version() {
      [ "$(cat "$PGDATA/PG_VERSION")" = "$(major_version)" ] ||
        fail "The data in $PGDATA is from PostgreSQL $(cat "$PGDATA/PG_VERSION"), and is incompatible with version $(major_version) of the image. It is unchanged. Go back to the previous image: guardian update abort -n $GUARDIAN_NAMESPACE $GUARDIAN_SET"
    }

    # Succeeds if this volume has held the database, and nothing explains why the data directory is missing.
    data_is_missing() {
      case $GUARDIAN_DATA in
      member | copy) [ ! -e "$PGDATA/PG_VERSION" ] && [ ! -e "$aside.half" ];;
      *) return 1;;
      esac
    }

    fail_for_missing_data() {
      fail "This volume belongs to a member, but there is no database in $PGDATA, and no empty one is started. Set PGDATA to the folder that has the file PG_VERSION. If the data is lost, delete the pod's PVC"
    }
    # In pg_hba.conf, the database `all` does not include replication, so the image's rule for all hosts admits no standby. For each such
    # rule in this file, this prints one that lets the superuser replicate in the same way, unless the file has it. That user gains no
    # access that it lacked.
    missing_replication_rules() {
      awk -v user="\"$PGUSER\"" '
        { present[$0] }
        NF == 5 && $1 ~ /^host(ssl)?$/ && $2 == "all" && $3 == "all" && $4 ~ /^(all|samenet|0\.0\.0\.0.0|::0?.0)$/ {
          wanted[++count] = $1 " replication " user " " $4 " " $5
        }
        END { for (n = 1; n <= count; n++) if (!(wanted[n] in present)) print wanted[n] }' "$1"
    }
    # initdb refuses a user id that has no name. The public image has nss_wrapper for that.
    name_unknown_user() {
      if id -un > /dev/null 2>&1; then return; fi
      wrapper=$(find /usr/lib -maxdepth 2 -name libnss_wrapper.so | head -n 1)
      [ -n "$wrapper" ] || fail "initdb cannot run as user id $(id -u), which the image does not know. Set runAsUser to the id of the user postgres"
      echo "postgres:x:$(id -u):$(id -g)::$PGDATA:false" > /guardian/passwd
      echo "postgres:x:$(id -g):" > /guardian/group
      export LD_PRELOAD="$wrapper" NSS_WRAPPER_PASSWD=/guardian/passwd NSS_WRAPPER_GROUP=/guardian/group
    }

    # Does what the entry point of the public image does after initdb.
    run_first_start() (
      export PGHOST=/guardian
      pg_ctl -D "$aside.new" -o "-c listen_addresses= -c unix_socket_directories=$PGHOST" --wait start
      psql -Xq -v ON_ERROR_STOP=1 <<'SQL'
    \getenv user POSTGRES_USER
    \getenv password POSTGRES_PASSWORD
    \getenv database POSTGRES_DB
    set log_min_error_statement = panic;
    select format('create role %I superuser login password %L', :'user', :'password') where not exists (select from pg_roles where rolname = :'user') \gexec
    select format('create database %I owner %I', :'database', :'user') where not exists (select from pg_database where datname = :'database') \gexec
    SQL
      export PGUSER="$POSTGRES_USER" PGDATABASE="$POSTGRES_DB"
      for file in /docker-entrypoint-initdb.d/*; do
        case $file in
        *.sh) if [ -x "$file" ]; then "$file"; else bash -e "$file"; fi;;
        *.sql) psql -Xq -v ON_ERROR_STOP=1 -f "$file";;
        *.sql.gz) gunzip -t "$file"; gunzip -c "$file" | psql -Xq -v ON_ERROR_STOP=1;;
        *.sql.*) fail "$file cannot be run: provide it as a .sql or .sql.gz file";;
        esac
      done
      pg_ctl -D "$aside.new" --mode=fast --wait stop
    )

    create_without_entry_point() {
      [ -n "$PGPASSWORD" ] || fail "The superuser has no password. Set POSTGRES_PASSWORD or POSTGRES_PASSWORD_FILE in the container"
      name_unknown_user
      # The image defines POSTGRES_INITDB_ARGS as words for the shell.
      eval "set -- $POSTGRES_INITDB_ARGS"
      printf '%s\n' "$PGPASSWORD" |
        initdb -D "$aside.new" --username="$PGUSER" --pwfile=/dev/stdin --auth-local=trust --auth-host=scram-sha-256 --data-checksums --encoding=UTF8 "$@"
      echo 'host all,replication all all scram-sha-256' >> "$aside.new/pg_hba.conf"
      run_first_start
    }

    # The public image has this program for its first start alone. pg_rewind needs the checksums.
    create_with_entry_point() (
      unset PGDATABASE PGHOST
      PGDATA=$aside.new POSTGRES_INITDB_ARGS="--data-checksums $POSTGRES_INITDB_ARGS" TMPDIR=/guardian docker-ensure-initdb.sh
    )

    # export_setting NAME DEFAULT exports a variable of the image. The entry point refuses one that also has a _FILE form.
    export_setting() {
      find_setting "$1" || value=$2
      export "$1=$value"
      unset "$1_FILE"
    }

    # The server's container will find the data, and skip the first start of its image. So that happens here.
    create_database() {
      export_setting POSTGRES_USER "$PGUSER"
      export_setting POSTGRES_PASSWORD "$PGPASSWORD"
      export_setting POSTGRES_DB "$POSTGRES_USER"
      export_setting POSTGRES_INITDB_ARGS ''
      # The entry point creates only one superuser.
      if command -v docker-ensure-initdb.sh > /dev/null && [ "$POSTGRES_USER:$POSTGRES_PASSWORD" = "$PGUSER:$PGPASSWORD" ]; then
        create_with_entry_point
        allow_replication "$aside.new/pg_hba.conf"
      else
        create_without_entry_point
      fi
      install_new_data
    }
    # A connection to a primary whose node is lost ends after about 15 s.
    source_server() { echo "host=$primary keepalives_idle=5 keepalives_interval=3 keepalives_count=3"; }

    # Rewinds what only this pod has written. It fails if the data cannot be made to follow the primary in this way.
    rewind() {
      # After a crash, pg_rewind takes the lock file for that of a running server. Without the file, a server that does run ends
      # within a minute. A small database is copied sooner than that.
      if [ -e "$PGDATA/postmaster.pid" ] && [ "$(du -sm "$PGDATA/base" | cut -f1)" -ge 1024 ]; then
        mv "$PGDATA/postmaster.pid" "$aside.lock"
      fi
      if [ -e "$aside.lock" ]; then sleep 65; rm "$aside.lock"; fi
      # pg_rewind 15 reads the primary's timeline from its last checkpoint, and would find nothing to do before the next one.
      if [ "$(sql_on "$primary" 'select timeline_id from pg_control_checkpoint()')" != "$primary_timeline" ]; then
        psql -d "$(source_server)" -XAtqc checkpoint || fail "The primary $primary has not made the checkpoint that pg_rewind needs"
      fi
      # On the primary's timeline, pg_rewind only compares. A primary that hangs must not keep such a standby from the failover.
      if [ "$(own_timeline)" = "$primary_timeline" ]; then set -- timeout 15; fi
      cat /proc/sys/kernel/random/boot_id > "$aside.half" && sync "$aside.half" "${aside%/*}" || exit 1
      # pg_rewind deletes each file that the primary lacks. In the root of a volume, that would include the mark.
      target=$PGDATA status=0
      if is_volume_root; then target=$aside.moving; move_aside "$PGDATA" PG_VERSION || exit 1; fi
      LC_ALL=C "$@" pg_rewind -D "$target" --source-server="$(source_server)" >> "$aside.half" 2>&1 || status=$?
      if is_volume_root; then finish_moves "$PGDATA" PG_VERSION || exit 1; fi
      rewind_output=$(tail -n +2 "$aside.half")
      echo "$rewind_output"
      if [ $status = 0 ]; then
        make_standby "$PGDATA" && rm "$aside.half" || exit 1
      elif rewind_changed_nothing; then
        rm "$aside.half"
      fi
      return $status
    }

    # Succeeds if the primary says that it has removed the WAL segment with which this standby would go on.
    wal_is_recycled() {
      next=$(control_value 'Minimum recovery ending location')
      if [ "$next" = 0/0 ]; then next=$(control_value 'Latest checkpoint location'); fi
      [ "$(sql_on "$primary" "select count(*) from pg_ls_waldir() where right(name, 16) = right(pg_walfile_name('$next'::pg_lsn + 1), 16)")" = 0 ]
    }

    # Replaces the data by a base backup. The old data stays until the copy is complete, if there is room for both.
    copy_everything() {
      version=$(sql_on "$primary" "select current_setting('server_version_num')::int / 10000")
      [ "$version" = "$(major_version)" ] ||
        fail "The primary runs PostgreSQL $version, whose data is incompatible with version $(major_version) of the image, so nothing is copied"
      timeout 20 psql -d "host=$primary replication=true" -XAtqc IDENTIFY_SYSTEM > /dev/null ||
        fail "The primary refuses replication connections, so nothing is copied. Allow them for the user $PGUSER in its pg_hba.conf"
      needed=$(sql_on "$primary" 'select (1.2 * sum(pg_database_size(oid)) / 1024 + 262144)::bigint from pg_database')
      if has_entries "$PGDATA" && [ "$(df -Pk "$PGDATA" | awk 'NR == 2 { print $4 }')" -lt "$needed" ]; then
        echo "There is no room for two copies, so the old data is deleted first."
        : > "$aside.half"
        if is_volume_root; then rm -f "$PGDATA/PG_VERSION"; each_entry "$PGDATA" rm -rf; else rm -rf "$PGDATA"; fi
      fi
      pg_basebackup -D "$aside.new" -d "$(source_server)" --checkpoint=fast
      make_standby "$aside.new"
      install_new_data
    }

    # Takes back what an interrupted switchover or a fence has set, and has the data follow the Service. A restored copy would
    # otherwise follow the primary of the original.
    reset_settings() {
      settings=$1/postgresql.auto.conf
      touch "$settings"
      [ -e "$1/recovery.signal" ] || sed -i "/^restore_command = 'false'/d" "$settings"
      sed -i -e '/^default_transaction_read_only/d' -e '/^primary_conninfo/d' "$settings"
      echo "primary_conninfo = 'host=$PRIMARY_SERVICE$STANDBY_LOGIN'" >> "$settings"
      remove_rejection "$1/pg_hba.conf"
      allow_replication "$1/pg_hba.conf"
    }

    allow_replication() {
      [ -w "$1" ] || return 0
      rules=$(missing_replication_rules "$1")
      [ -z "$rules" ] || printf '\n%s\n%s\n' '# Added by stateful-guardian for the standbys.' "$rules" >> "$1"
    }

    write_password_file() {
      rm -f /guardian/pgpass
      (umask 077 && printf '%s\n' "$PGPASSWORD" | sed -e 's,[\\:],\\&,g' -e 's,^,*:*:*:*:,' > /guardian/pgpass)
    }

    # PostgreSQL's programs refuse to run as root. Like the image's entry point, this script then continues as the user postgres.
    run_as_postgres() {
      command -v gosu > /dev/null || fail "The container runs as root, and the image has no gosu. Set runAsUser to the id of the user postgres"
      mkdir -p "${aside%/*}"
      chown postgres "${aside%/*}"
      # Only root may be allowed to read the files of a Secret.
      for name in POSTGRES_USER POSTGRES_PASSWORD POSTGRES_DB POSTGRES_INITDB_ARGS; do export_setting "$name" ''; done
      exec gosu postgres sh "$0"
    }

    make_standby() {
      rm -f "$1/recovery.signal"
      reset_settings "$1" && touch "$1/standby.signal" && sync "$1/standby.signal" "$1"
    }

    # A node that was cut off starts this pod while it still stops the previous one on the same volume.
    wait_for_previous_server() {
      for _ in $(seq 120); do
        if [ ! -e "$PGDATA/postmaster.pid" ] || [ -z "$GUARDIAN_OLD_IP" ]; then return; fi
        timeout 1 pg_isready -q -h "$GUARDIAN_OLD_IP" || [ $? = 1 ] || return 0
        sleep 1
      done
    }

    require_volume() {
      [ ! -e "$PGDATA/PG_VERSION" ] && [ -r /proc/self/mountinfo ] && is_container_storage || return 0
      fail "PGDATA ($PGDATA) is on no volume of the pod, so no database is started there. Mount the PVC at that directory, or set PGDATA to a directory on the PVC"
    }

    require_usable_folder() {
      if is_volume_root; then
        [ "$(stat -c %u "$PGDATA")" = "$(id -u)" ] ||
          fail "PGDATA ($PGDATA) is the root of a volume that belongs to another user, which PostgreSQL refuses. If the volume has no data yet, set PGDATA to a directory within it. Otherwise run the container as the owner of the data, or as root"
      elif ! mkdir -p "${PGDATA%/*}" || [ ! -w "${PGDATA%/*}" ]; then
        fail "This user cannot write to ${PGDATA%/*}, where a copy of the data directory is prepared. Set fsGroup in the pod's securityContext"
      fi
      if [ -d "$PGDATA" ] && [ ! -e "$PGDATA/PG_VERSION" ] && [ ! -e "$aside.half" ]; then
        if is_volume_root; then ! has_entries "$PGDATA"; else rmdir "$PGDATA" 2> /dev/null; fi ||
          fail "$PGDATA has files, but no PG_VERSION. They are left alone. Set PGDATA to the folder of the database"
      fi
      # With fsGroup, the kubelet lets the group write to the data directory, which PostgreSQL refuses.
      chmod g-w,o-rwx "$PGDATA" 2> /dev/null || true
    }

    # Sets `primary` and `primary_timeline` if the Service leads to a primary.
    find_primary() {
      primary=$PRIMARY_SERVICE
      for _ in 1 2 3; do
        if primary_timeline=$(sql_on "$primary" "$TIMELINE"); then [ "$primary_timeline" != 0 ]; return; fi
        pg_isready -q -h "$primary" || return 1
        sleep 1
      done
      # A standby can do no harm. Any other pod would become a second primary.
      if has_data && is_standby; then return 1; fi
      fail "$primary accepts connections, but not those of this pod: check the password"
    }

    # Asks the peers directly, because the Service may not lead to a new primary yet. Succeeds if one of them is a later primary than
    # this pod was. It also sets `has_successor` if a standby knows of such a primary.
    find_successor() {
      has_successor='' is_connected=''
      for primary in $GUARDIAN_PEERS; do
        if pg_isready -q -h "$primary" || [ $? = 1 ]; then is_connected=yes; else continue; fi
        primary_timeline=$(sql_on "$primary" "$TIMELINE") || continue
        if [ "$primary_timeline" -gt "$(own_timeline)" ]; then return; fi
        known=$(sql_on "$primary" 'select greatest(timeline_id, min_recovery_end_timeline) from pg_control_checkpoint(), pg_control_recovery()') || continue
        if [ "$known" -gt "$(own_timeline)" ]; then has_successor=yes; fi
      done
      [ -n "$is_connected" ] || [ -z "$GUARDIAN_READY_PEERS" ] ||
        fail "Other pods are ready, but this init container reaches none of them, so it cannot tell whether one has become the primary. The data is unchanged. With a service mesh, start its proxy as a native sidecar before the guardian's init containers, or exclude port ${PGPORT:-5432}"
      return 1
    }

    # The Service leads to no primary. This ends the script if the pod can start with the data that it has.
    start_without_primary() {
      if is_standby; then exit 0; fi
      # A restored volume is older than what the others have, so one of them takes over.
      if [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ] && [ ! -e "$aside.first" ]; then wait_for_primary; return; fi
      if find_successor; then return; fi
      if [ -e "$aside.first" ]; then rm "$aside.first"; exit 0; fi
      case ${GUARDIAN_PRIMARY%%.*} in "" | "$GUARDIAN_POD") ;; *) has_successor=yes;; esac
      if [ -n "$has_successor" ] || [ "$GUARDIAN_DATA" = left ]; then
        echo "Another pod has become the primary, and does not answer. This pod starts as a standby, so that a failover can ask it."
        make_standby "$PGDATA"
      fi
      exit 0
    }

    wait_for_primary() {
      if find_primary; then return; fi
      echo "This pod waits until the Service $PRIMARY_SERVICE leads to a primary, whose data it copies."
      until pg_isready -q -h "$PRIMARY_SERVICE" && find_primary; do sleep 1; done
    }

    # Ends the script if the data can follow the primary. It returns only if it is certain that everything has to be copied.
    reuse_data() {
      find_primary || start_without_primary
      rm -f "$aside.first"
      cluster=$(sql_on "$primary" 'select system_identifier from pg_control_system()') || { is_standby && exit 0; exit 1; }
      [ "$cluster" = "$(control_value 'Database system identifier')" ] ||
        fail "The data in $PGDATA belongs to another database than the primary $primary, and is left alone. To replace it by a copy, delete the pod's PVC"
      if ! is_standby; then
        # pg_rewind would not notice that such a former primary has its own writes.
        if [ "$(own_timeline)" = "$primary_timeline" ] || [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ]; then return; fi
      elif [ "$(control_value 'Database cluster state')" != 'shut down in recovery' ]; then
        # pg_rewind cannot read a standby that has crashed. It goes on where it was, unless it could never start there.
        is_past_fork "$primary" "$(control_value "Min recovery ending loc's timeline")" "$(control_value 'Minimum recovery ending location')" && return
        exit 0
      fi
      if ! rewind; then
        has_data || return 0
        case $rewind_output in
        "" | *onnection* | *"could not connect"*) is_standby && exit 0; fail "pg_rewind has lost the primary. The data is unchanged";;
        esac
        # pg_rewind refuses a database without checksums or wal_log_hints, even if it has nothing to do.
        if ! is_standby || [ "$(own_timeline)" != "$primary_timeline" ]; then return; fi
      fi
      wal_is_recycled || exit 0
    }

    require_volume
    if [ "$(id -u)" = 0 ]; then run_as_postgres; fi
    if [ -n "$STANDBY_LOGIN" ]; then write_password_file; fi
    recover_data_directory
    if has_data; then require_same_major_version; fi
    require_usable_folder
    wait_for_previous_server
    rm -rf "$aside.new"
    if has_data; then
      rm -rf "$aside.old"
      reset_settings "$PGDATA"
      reuse_data
      echo "The data cannot be made to follow the primary, so everything is copied."
    elif data_is_missing; then
      find_primary || fail_for_missing_data
    elif [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER/$GUARDIAN_ORDINAL" = "new/new/${GUARDIAN_FIRST_ORDINAL:-0}" ] && [ ! -e "$aside.half" ]; then
      create_database
      exit 0
    else
      wait_for_primary
    fi
    rm -rf "$aside.old"
    copy_everything
  position.sh: |
    #!/bin/sh
    # Prints the database's identifier, and a number that combines its timeline and the end of its WAL.
    set -eu
    # Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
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

    # The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
    if [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ]; then
      find_setting POSTGRES_USER || value=postgres
      export PGUSER="${PGUSER:-$value}"
      find_setting POSTGRES_PASSWORD || true
      export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
    fi
    : "${STANDBY_LOGIN:=}"
    export PGDATABASE=postgres PGCONNECT_TIMEOUT="${PGCONNECT_TIMEOUT:-3}"
    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
    fail() { echo "$1" >&2; exit 1; }
    # find_mount FOLDER sets `mount_point` to that of the folder's file system, and `mount_source` to the directory that is mounted there.
    # Both are empty if the folder is part of the container's own file system.
    find_mount() {
      mount_point='' mount_source=''
      [ -r /proc/self/mountinfo ] || return 0
      while read -r _ _ _ source point _; do
        case $1/ in "$point"/*) [ ${#point} -lt ${#mount_point} ] || mount_point=$point mount_source=$source;; esac
      done < /proc/self/mountinfo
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

    # move_unless NAME DIRECTORY ENTRY
    move_unless() { [ "${3##*/}" = "$1" ] || mv "$3" "$2/"; }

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

    # The names of these files and folders begin with `$aside`. They are beside the data directory, or inside of it if it is the root of
    # its volume. pg_basebackup skips names that begin with pgsql_tmp.
    #   .new    a data directory that is being created or copied
    #   .old    the previous data directory, while the new one takes its place
    #   .half   the data may be half rewound. The file has the boot id and the output of pg_rewind
    #   .first  this pod starts the cluster after all pods were lost
    : "${PGDATA:?set PGDATA to the data directory}"
    PGDATA=${PGDATA%/}
    find_mount "$PGDATA"
    is_volume_root() { [ "$mount_point" = "$PGDATA" ]; }
    if is_volume_root; then aside=$PGDATA/pgsql_tmp_guardian; else aside=$PGDATA; fi

    # Completes or undoes what an interrupted run has left. A copy is complete before the old data directory is renamed.
    recover_data_directory() {
      if is_volume_root; then
        finish_moves "$PGDATA" PG_VERSION
      elif [ ! -d "$PGDATA" ] && [ -d "$aside.old" ] && [ -d "$aside.new" ]; then
        mv "$aside.new" "$PGDATA"
        rm -f "$aside.half"
      fi
      if [ -e "$aside.half" ] && rewind_changed_nothing; then rm "$aside.half"; fi
    }

    # pg_rewind announces its first change. After a reboot, that line may have been lost.
    rewind_changed_nothing() {
      [ "$(head -n 1 "$aside.half")" = "$(cat /proc/sys/kernel/random/boot_id)" ] && ! grep -q 'rewinding from' "$aside.half"
    }

    has_data() { [ -e "$PGDATA/PG_VERSION" ] && [ ! -e "$aside.half" ]; }

    control_value() { LC_ALL=C pg_controldata | sed -n "s/^$1: *//p"; }

    major_version() { pg_ctl --version | sed 's/^[^0-9]*\([0-9]*\).*/\1/'; }

    require_same_major_version() {
      [ "$(cat "$PGDATA/PG_VERSION")" = "$(major_version)" ] ||
        fail "The data in $PGDATA is from PostgreSQL $(cat "$PGDATA/PG_VERSION"), and is incompatible with version $(major_version) of the image. It is unchanged. Go back to the previous image: guardian update abort -n $GUARDIAN_NAMESPACE $GUARDIAN_SET"
    }

    # Succeeds if this volume has held the database, and nothing explains why the data directory is missing.
    data_is_missing() {
      case $GUARDIAN_DATA in
      member | copy) [ ! -e "$PGDATA/PG_VERSION" ] && [ ! -e "$aside.half" ];;
      *) return 1;;
      esac
    }

    fail_for_missing_data() {
      fail "This volume belongs to a member, but there is no database in $PGDATA, and no empty one is started. Set PGDATA to the folder that has the file PG_VERSION. If the data is lost, delete the pod's PVC"
    }
    recover_data_directory
    if data_is_missing; then fail_for_missing_data; fi
    if ! has_data; then
      echo none
      exit 0
    fi
    require_same_major_version
    cd "$PGDATA/pg_wal"
    segments=$(ls | grep -xE '[0-9A-F]{24}')
    timeline=$(echo "$segments" | cut -c1-8 | sort | tail -n 1)
    segments=$(echo "$segments" | grep "^$timeline")
    first=$(control_value "Latest checkpoint's REDO WAL file")
    case $first in "$timeline"*) ;; *) first=$(echo "$segments" | head -n 1);; esac
    # pg_waldump reads up to the last complete record, and complains about what follows.
    end=$(pg_waldump "$first" "$(echo "$segments" | tail -n 1)" 2> /dev/null | tail -n 1 |
      sed -n 's,.* lsn: \([0-9A-F]*\)/\([0-9A-F]*\).*,0x\1 << 32 | 0x\2,p')
    [ -n "$end" ] || fail "pg_waldump finds no record in $PGDATA/pg_wal/$first"
    echo "$(control_value 'Database system identifier') $((0x$timeline << 48 | $end))"
  first.sh: |
    #!/bin/sh
    # Has PostgreSQL start as the primary after all pods were lost. A standby begins a new timeline for that.
    set -eu
    # Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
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

    # The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
    if [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ]; then
      find_setting POSTGRES_USER || value=postgres
      export PGUSER="${PGUSER:-$value}"
      find_setting POSTGRES_PASSWORD || true
      export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
    fi
    : "${STANDBY_LOGIN:=}"
    export PGDATABASE=postgres PGCONNECT_TIMEOUT="${PGCONNECT_TIMEOUT:-3}"
    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
    fail() { echo "$1" >&2; exit 1; }
    # find_mount FOLDER sets `mount_point` to that of the folder's file system, and `mount_source` to the directory that is mounted there.
    # Both are empty if the folder is part of the container's own file system.
    find_mount() {
      mount_point='' mount_source=''
      [ -r /proc/self/mountinfo ] || return 0
      while read -r _ _ _ source point _; do
        case $1/ in "$point"/*) [ ${#point} -lt ${#mount_point} ] || mount_point=$point mount_source=$source;; esac
      done < /proc/self/mountinfo
    }

    # A data directory that is the root of its volume cannot be renamed, so these functions move its entries. Their folders are inside of
    # the data directory, and their names begin with `$aside`:
    #   .ready   complete data, which replaces the present entries
    #   .moving  entries that belong in the data directory
    # MARKER is the entry by which the image recognises a database. It is missing as long as any other entry is.

    # The names of these files and folders begin with `$aside`. They are beside the data directory, or inside of it if it is the root of
    # its volume. pg_basebackup skips names that begin with pgsql_tmp.
    #   .new    a data directory that is being created or copied
    #   .old    the previous data directory, while the new one takes its place
    #   .half   the data may be half rewound. The file has the boot id and the output of pg_rewind
    #   .first  this pod starts the cluster after all pods were lost
    : "${PGDATA:?set PGDATA to the data directory}"
    PGDATA=${PGDATA%/}
    find_mount "$PGDATA"
    is_volume_root() { [ "$mount_point" = "$PGDATA" ]; }
    if is_volume_root; then aside=$PGDATA/pgsql_tmp_guardian; else aside=$PGDATA; fi

    has_data() { [ -e "$PGDATA/PG_VERSION" ] && [ ! -e "$aside.half" ]; }

    is_standby() { [ -e "$PGDATA/standby.signal" ]; }

    fail_for_missing_data() {
      fail "This volume belongs to a member, but there is no database in $PGDATA, and no empty one is started. Set PGDATA to the folder that has the file PG_VERSION. If the data is lost, delete the pod's PVC"
    }
    if ! has_data; then
      if [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = new/new ]; then exit 0; fi
      fail_for_missing_data
    fi
    if is_standby; then
      echo "restore_command = 'false'" >> "$PGDATA/postgresql.auto.conf"
      mv "$PGDATA/standby.signal" "$PGDATA/recovery.signal"
    fi
    touch "$aside.first"
  replaced.sh: |
    #!/bin/sh
    # In a standby, this succeeds once it streams from the current primary and has caught up. It fails in a standby that cannot, and in
    # a primary that another one has replaced. The pod is then recreated, and follow.sh repairs its data.
    set -eu
    : "${PRIMARY_SERVICE:=postgres-primary}"
    # Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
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

    # The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
    if [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ]; then
      find_setting POSTGRES_USER || value=postgres
      export PGUSER="${PGUSER:-$value}"
      find_setting POSTGRES_PASSWORD || true
      export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
    fi
    : "${STANDBY_LOGIN:=}"
    export PGDATABASE=postgres PGCONNECT_TIMEOUT="${PGCONNECT_TIMEOUT:-3}"
    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
    sql() { psql -XAtqc "$1"; }
    sql_on() { timeout 20 psql -h "$1" -XAtqc "$2"; }
    fail() { echo "$1" >&2; exit 1; }
    # primary_conninfo has no password, because PostgreSQL logs that setting whenever it changes.
    follow_here() { psql -XAtq -v ON_ERROR_STOP=1 -c "alter system set primary_conninfo = 'host=$1$STANDBY_LOGIN'" -c 'select pg_reload_conf()' > /dev/null; }

    # Prints the newest timeline of which this pod has a WAL segment.
    own_timeline() {
      echo $((0x$(ls "$PGDATA/pg_wal" | grep -xE '[0-9A-F]{24}' | cut -c1-8 | sort | tail -n 1)))
    }

    # is_past_fork PRIMARY TIMELINE LSN succeeds if the primary has left that timeline before that position.
    is_past_fork() {
      [ "$(sql_on "$1" "select count(*) from regexp_matches(
        pg_read_file('pg_wal/' || left(pg_walfile_name(pg_current_wal_lsn()), 8) || '.history', 0, 1000000, true), '^(\d+)\t(\S+)', 'gn') fork
        where fork[1]::int = $2 and fork[2]::pg_lsn < '$3'")" = 1 ]
    }
    # A switchover keeps clients out with a line in pg_hba.conf, because a client can override default_transaction_read_only. The line
    # affects neither replication nor the Unix socket.
    CLOSED='host all all all reject # closed for a switchover'

    # Removes that line from a file.
    remove_rejection() {
      if grep -qsxF "$CLOSED" "$1"; then sed -i "/^$CLOSED\$/d" "$1"; fi
    }

    admit_clients() {
      remove_rejection "$(sql 'show hba_file')"
      psql -XAtq -v ON_ERROR_STOP=1 -c 'alter system reset default_transaction_read_only' -c 'select pg_reload_conf()' > /dev/null
    }

    timeline_of() { timeout 2 psql -h "$1" -XAtqc "$TIMELINE" 2> /dev/null || echo 0; }

    # Prints the timeline of the newest primary among the ready peers, or 0.
    newest_timeline() { { echo 0; for peer in $GUARDIAN_READY_PEERS; do timeline_of "$peer" & done; } | sort -n | tail -n 1; }

    # Waits until the Service leads to the newest primary, and sets `timeline`. A standby that followed a former primary would let that
    # one acknowledge writes. The wait is short, because a failover cannot ask this pod meanwhile.
    wait_for_primary() {
      end=$(($(date +%s) + 8))
      while
        newest=$(newest_timeline) timeline=$(timeline_of "$PRIMARY_SERVICE")
        [ "$timeline" = 0 ] || [ "$timeline" -lt "$newest" ]
      do
        [ "$(date +%s)" -lt $end ] || fail_without_primary
        sleep 0.2
      done
    }

    fail_without_primary() {
      [ "$newest" = 0 ] || fail "This standby does not stream, because the Service $PRIMARY_SERVICE does not lead to the primary"
      # It connects by itself when the primary is back.
      follow_here "$PRIMARY_SERVICE"
      case $(sql_on "$PRIMARY_SERVICE" 'select 1' 2>&1) in
      *"password authentication failed"*) fail "This standby does not stream, because the primary rejects its password. A new pod gets the current password from the Secret";;
      *) fail "This standby does not stream, because no primary answers at $PRIMARY_SERVICE";;
      esac
    }

    # Any change of primary_conninfo restarts the WAL receiver, even a further space.
    reconnect() {
      if [ "$(sql 'show primary_conninfo')" = "host=$PRIMARY_SERVICE$STANDBY_LOGIN" ]; then follow_here "$PRIMARY_SERVICE "; else follow_here "$PRIMARY_SERVICE"; fi
    }

    has_streamed_up_to() {
      [ "$(sql "select count(*) from pg_stat_wal_receiver where status = 'streaming' and sender_host = '$PRIMARY_SERVICE'
        and received_tli >= $timeline and flushed_lsn >= '$1' and current_setting('primary_conninfo') !~ 'password'")" = 1 ]
    }

    rejoin_as_standby() {
      wait_for_primary
      goal=$(sql_on "$PRIMARY_SERVICE" 'select pg_current_wal_flush_lsn()')
      has_streamed_up_to 0/0 || reconnect
      before='' progressed=$(date +%s) reconnected=$progressed
      until has_streamed_up_to "$goal"; do
        # The position is read before the timeline. In the other order, a standby that has just switched timelines would seem to be ahead.
        replayed=$(sql 'select pg_last_wal_replay_lsn()')
        if is_past_fork "$PRIMARY_SERVICE" "$(own_timeline)" "$replayed"; then
          fail "This standby has WAL of a former primary that the current one lacks, so it needs pg_rewind"
        fi
        if [ "$(sql 'select pg_is_wal_replay_paused()')" = t ]; then
          echo "WAL replay was paused, and is resumed so that this standby can follow the primary."
          sql 'select pg_wal_replay_resume()'
        fi
        now=$(date +%s) position="$replayed $(sql 'select pg_last_wal_receive_lsn()')"
        if [ "$position" != "$before" ]; then before=$position progressed=$now; fi
        [ $((now - progressed)) -lt 60 ] || fail "This standby has received nothing for 60 s, and stays at $replayed. The log of its container has the reason"
        if [ $((now - progressed)) -ge 3 ] && [ $((now - reconnected)) -ge 3 ]; then reconnect; reconnected=$now; fi
        sleep 0.3
        wait_for_primary
      done
      # A switchover after a changed password leaves this role behind.
      if [ "$(sql "select count(*) from pg_roles where rolname = 'stateful_guardian_switchover'")" = 1 ]; then
        sql_on "$PRIMARY_SERVICE" 'drop role if exists stateful_guardian_switchover' || true
      fi
      echo "This standby streams timeline $timeline, and has the WAL up to $goal."
    }

    rejoin_as_primary() {
      [ ! -e /guardian/successor ] || fail "This pod has handed over to $(cat /guardian/successor), so it has to become a standby"
      # No two servers have started at the same microsecond.
      other=$(sql_on "$PRIMARY_SERVICE" 'select pg_postmaster_start_time() where not pg_is_in_recovery()' 2> /dev/null) || other=
      if [ "$(newest_timeline)" -gt "$(sql "$TIMELINE")" ] || { [ -n "$other" ] && [ "$other" != "$(sql 'select pg_postmaster_start_time()')" ]; }; then
        fail "Another pod has become the primary, so this one has to become a standby"
      fi
    }

    until pg_isready -q; do sleep 1; done
    recovers=$(sql 'select pg_is_in_recovery()')
    if [ "$recovers" = t ]; then
      admit_clients
      rejoin_as_standby
    else
      rejoin_as_primary
      # A switchover may have been killed before another pod took over.
      admit_clients
    fi
  follows.sh: |
    #!/bin/sh
    # Prints 1 in the primary and in a standby that streams from it, and otherwise 0.
    # Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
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

    # The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
    if [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ]; then
      find_setting POSTGRES_USER || value=postgres
      export PGUSER="${PGUSER:-$value}"
      find_setting POSTGRES_PASSWORD || true
      export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
    fi
    : "${STANDBY_LOGIN:=}"
    exec psql -d postgres -XAtqc "select (not pg_is_in_recovery() or exists (select from pg_stat_wal_receiver where status = 'streaming'))::int"
  hand-over.sh: |
    #!/bin/sh
    # Runs in the primary before its pod goes. Writes stop until a standby has all WAL and is promoted.
    set -eu
    : "${PRIMARY_SERVICE:=postgres-primary}"
    # Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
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

    # The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
    if [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ]; then
      find_setting POSTGRES_USER || value=postgres
      export PGUSER="${PGUSER:-$value}"
      find_setting POSTGRES_PASSWORD || true
      export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
    fi
    : "${STANDBY_LOGIN:=}"
    export PGDATABASE=postgres PGCONNECT_TIMEOUT="${PGCONNECT_TIMEOUT:-3}"
    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
    sql() { psql -XAtqc "$1"; }
    sql_on() { timeout 20 psql -h "$1" -XAtqc "$2"; }
    fail() { echo "$1" >&2; exit 1; }
    # A switchover keeps clients out with a line in pg_hba.conf, because a client can override default_transaction_read_only. The line
    # affects neither replication nor the Unix socket.
    CLOSED='host all all all reject # closed for a switchover'

    # Removes that line from a file.
    remove_rejection() {
      if grep -qsxF "$CLOSED" "$1"; then sed -i "/^$CLOSED\$/d" "$1"; fi
    }

    admit_clients() {
      remove_rejection "$(sql 'show hba_file')"
      psql -XAtq -v ON_ERROR_STOP=1 -c 'alter system reset default_transaction_read_only' -c 'select pg_reload_conf()' > /dev/null
    }
    peer_user=$PGUSER peer_password=$PGPASSWORD
    on_peer() ( export PGUSER="$peer_user" PGPASSWORD="$peer_password"; sql_on "$1" "$2" )

    # After a password rotation, this pod has the old password until it is replaced. It then logs in to the standbys with a role whose
    # random password expires after five minutes. replaced.sh drops that role.
    choose_login() {
      for peer in $GUARDIAN_READY_PEERS; do
        if error=$(on_peer "$peer" 'select 1' 2>&1); then return; fi
        case $error in *"password authentication failed"*) ;; *) continue;; esac
        echo "$peer rejects the password of this pod, so the switchover uses a temporary role."
        peer_user=stateful_guardian_switchover peer_password=$(od -An -N24 -tx1 /dev/urandom | tr -d ' \n')
        PGOPTIONS='-c default_transaction_read_only=off -c log_statement=none -c log_min_duration_statement=-1 -c log_min_error_statement=panic' \
          timeout 20 psql -XAtq -v ON_ERROR_STOP=1 <<SQL
    drop role if exists $peer_user;
    select format('create role $peer_user superuser login password %L valid until %L', '$peer_password', now() + '5 min') \gexec
    SQL
        return
      done
    }

    # Sets `successor` to the first ready standby that has replayed all WAL of this moment, and `others` to the other ones that stream.
    # Writes go on meanwhile.
    choose_successor() {
      goal=$(sql 'select pg_current_wal_flush_lsn()') began=$(date +%s)
      while :; do
        successor='' others='' absent=''
        for peer in $GUARDIAN_READY_PEERS; do
          case $(on_peer "$peer" "select pg_last_wal_replay_lsn() >= '$goal' and $follows_this_pod from pg_stat_wal_receiver where status = 'streaming'") in
          t) if [ -z "$successor" ]; then successor=$peer; else others="$others $peer"; fi;;
          f) others="$others $peer";;
          *) absent=$peer;;
          esac
        done
        # After a restart of the primary, its standbys connect again within 5 s.
        waited=$(($(date +%s) - began))
        if [ -n "$successor" ] && { [ -z "$absent" ] || [ $waited -ge 8 ]; }; then return; fi
        if [ -z "$others" ] && [ $waited -ge 8 ]; then fail "No standby is ready and streams, so this pod stays the primary"; fi
        [ $waited -lt 40 ] || fail "No standby has caught up within 40 s, so this pod stays the primary"
        sleep 0.2
      done
    }

    # Changes the settings that keep clients out. They take effect in `stop_writes`.
    prepare_to_stop_writes() {
      hba=$(sql 'show hba_file')
      sql 'alter system set default_transaction_read_only = on'
      # This script could not connect any more if it used TCP itself.
      if [ "$(sql 'select inet_client_addr() is null')" != t ] || ! { grep -qxF "$CLOSED" "$hba" || sed -i "1i $CLOSED" "$hba"; }; then
        echo "$hba cannot be used to keep clients out. Only synchronous replication stops explicit READ WRITE transactions now."
      fi
    }

    # Ends all sessions, and sets `goal` to the end of the WAL after that. pg_terminate_backend itself would wait 0.1 s for each one.
    stop_writes() {
      end_sessions="do \$\$ begin
        for attempt in 1..2000 loop
          perform pg_terminate_backend(pid) from pg_stat_activity
            where backend_type = 'client backend' and pid <> pg_backend_pid() and backend_start < now();
          if not found then return; end if;
          perform pg_sleep(0.005), pg_stat_clear_snapshot();
        end loop;
        raise 'A session has not ended within 10 s, so this pod stays the primary';
      end \$\$"
      # The second round ends sessions that have begun while the server reloaded.
      goal=$(psql -XAtq -v ON_ERROR_STOP=1 -c 'do $$ begin perform pg_reload_conf(); end $$' -c "$end_sessions" \
        -c 'do $$ begin perform pg_sleep(0.05); end $$' -c "$end_sessions" -c 'select pg_current_wal_lsn()')
    }

    point_others_at() {
      for other in $others; do
        { on_peer "$other" "alter system set primary_conninfo = 'host=$1$STANDBY_LOGIN'" && on_peer "$other" 'select pg_reload_conf()' > /dev/null; } ||
          echo "$other could not be pointed at $1. Its rejoin does that later."
      done
    }

    # This server goes on writing WAL, and a standby with more of it than the successor could not follow that one. The successor also
    # needs a standby for its first commit. So the others stream from the successor before writes stop.
    move_others_to_successor() {
      point_others_at "$successor"
      end=$(($(date +%s) + 10))
      for other in $others; do
        until [ "$(on_peer "$other" "select sender_host = '$successor' from pg_stat_wal_receiver where status = 'streaming'")" = t ]; do
          [ "$(date +%s)" -lt $end ] || { echo "$other does not stream from $successor yet, so it may need pg_rewind."; break; }
          sleep 0.1
        done
      done
    }

    resume_writes() {
      admit_clients
      point_others_at "$PRIMARY_SERVICE"
    }

    wait_for_last_write() {
      end=$(($(date +%s) + 20))
      until [ "$(on_peer "$successor" "select pg_last_wal_replay_lsn() >= '$goal'")" = t ]; do
        [ "$(date +%s)" -lt $end ] || fail "$successor does not catch up, so this pod stays the primary"
        sleep 0.1
      done
    }

    # Makes a standby the primary, without losing a write. It does nothing in a standby, or if another pod has taken over already.
    switch_over() {
      own=$(sql "$TIMELINE")
      if [ "$own" = 0 ] || [ -e /guardian/handed-over ]; then return; fi
      choose_login
      # If this pod is cut off from the network, a failover can begin while this script runs. The standby that it has fenced or pointed at
      # another pod must not be promoted when the network is back.
      follows_this_pod="received_tli = $own and position(' ' || split_part(sender_host, '.', 1) || '.' in '$(printf ' %s.' $GUARDIAN_PEERS)') = 0"
      for peer in $GUARDIAN_PEERS; do
        if other=$(on_peer "$peer" "$TIMELINE" 2> /dev/null) && [ "$other" -gt "$own" ]; then return; fi
      done
      # Once a promotion was requested, it may happen at any time. So writes are never resumed, and no other standby is promoted.
      if [ ! -e /guardian/successor ]; then
        others=''
        trap resume_writes EXIT
        choose_successor
        move_others_to_successor
        prepare_to_stop_writes
        stop_writes
        wait_for_last_write
        echo "$successor" > /guardian/successor
        trap - EXIT
      fi
      successor=$(cat /guardian/successor)
      promote="select pg_promote(true, 18) from pg_stat_wal_receiver where status = 'streaming' and $follows_this_pod"
      [ "$(on_peer "$successor" "$promote")" = t ] || fail "$successor has not confirmed its promotion. This pod accepts no writes"
      touch /guardian/handed-over
      # pg_rewind 15 needs a checkpoint on the new timeline. The Service moves only when this script has ended, so it does not wait.
      on_peer "$successor" checkpoint > /dev/null 2>&1 &
      echo "$successor is the primary now."
    }
    if [ "$GUARDIAN_REPLICAS" = 1 ] && [ -z "$GUARDIAN_PEERS" ]; then
      echo "This is the only pod, so it stays the primary."
    elif [ "$GUARDIAN_REASON" != Shutdown ]; then
      switch_over
    fi
  leave.sh: |
    #!/bin/sh
    # Runs before a scale-in removes a pod. That pod may be the only standby that has confirmed the latest writes, so it stays until
    # another standby has them. If it does not run, this script runs in another pod.
    set -eu
    : "${PRIMARY_SERVICE:=postgres-primary}"
    # Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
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

    # The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
    if [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ]; then
      find_setting POSTGRES_USER || value=postgres
      export PGUSER="${PGUSER:-$value}"
      find_setting POSTGRES_PASSWORD || true
      export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
    fi
    : "${STANDBY_LOGIN:=}"
    export PGDATABASE=postgres PGCONNECT_TIMEOUT="${PGCONNECT_TIMEOUT:-3}"
    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
    sql() { psql -XAtqc "$1"; }
    sql_on() { timeout 20 psql -h "$1" -XAtqc "$2"; }
    fail() { echo "$1" >&2; exit 1; }
    # primary_conninfo has no password, because PostgreSQL logs that setting whenever it changes.
    follow_here() { psql -XAtq -v ON_ERROR_STOP=1 -c "alter system set primary_conninfo = 'host=$1$STANDBY_LOGIN'" -c 'select pg_reload_conf()' > /dev/null; }

    # A switchover keeps clients out with a line in pg_hba.conf, because a client can override default_transaction_read_only. The line
    # affects neither replication nor the Unix socket.
    CLOSED='host all all all reject # closed for a switchover'

    # Removes that line from a file.
    remove_rejection() {
      if grep -qsxF "$CLOSED" "$1"; then sed -i "/^$CLOSED\$/d" "$1"; fi
    }

    admit_clients() {
      remove_rejection "$(sql 'show hba_file')"
      psql -XAtq -v ON_ERROR_STOP=1 -c 'alter system reset default_transaction_read_only' -c 'select pg_reload_conf()' > /dev/null
    }
    peer_user=$PGUSER peer_password=$PGPASSWORD
    on_peer() ( export PGUSER="$peer_user" PGPASSWORD="$peer_password"; sql_on "$1" "$2" )

    # After a password rotation, this pod has the old password until it is replaced. It then logs in to the standbys with a role whose
    # random password expires after five minutes. replaced.sh drops that role.
    choose_login() {
      for peer in $GUARDIAN_READY_PEERS; do
        if error=$(on_peer "$peer" 'select 1' 2>&1); then return; fi
        case $error in *"password authentication failed"*) ;; *) continue;; esac
        echo "$peer rejects the password of this pod, so the switchover uses a temporary role."
        peer_user=stateful_guardian_switchover peer_password=$(od -An -N24 -tx1 /dev/urandom | tr -d ' \n')
        PGOPTIONS='-c default_transaction_read_only=off -c log_statement=none -c log_min_duration_statement=-1 -c log_min_error_statement=panic' \
          timeout 20 psql -XAtq -v ON_ERROR_STOP=1 <<SQL
    drop role if exists $peer_user;
    select format('create role $peer_user superuser login password %L valid until %L', '$peer_password', now() + '5 min') \gexec
    SQL
        return
      done
    }

    # Sets `successor` to the first ready standby that has replayed all WAL of this moment, and `others` to the other ones that stream.
    # Writes go on meanwhile.
    choose_successor() {
      goal=$(sql 'select pg_current_wal_flush_lsn()') began=$(date +%s)
      while :; do
        successor='' others='' absent=''
        for peer in $GUARDIAN_READY_PEERS; do
          case $(on_peer "$peer" "select pg_last_wal_replay_lsn() >= '$goal' and $follows_this_pod from pg_stat_wal_receiver where status = 'streaming'") in
          t) if [ -z "$successor" ]; then successor=$peer; else others="$others $peer"; fi;;
          f) others="$others $peer";;
          *) absent=$peer;;
          esac
        done
        # After a restart of the primary, its standbys connect again within 5 s.
        waited=$(($(date +%s) - began))
        if [ -n "$successor" ] && { [ -z "$absent" ] || [ $waited -ge 8 ]; }; then return; fi
        if [ -z "$others" ] && [ $waited -ge 8 ]; then fail "No standby is ready and streams, so this pod stays the primary"; fi
        [ $waited -lt 40 ] || fail "No standby has caught up within 40 s, so this pod stays the primary"
        sleep 0.2
      done
    }

    # Changes the settings that keep clients out. They take effect in `stop_writes`.
    prepare_to_stop_writes() {
      hba=$(sql 'show hba_file')
      sql 'alter system set default_transaction_read_only = on'
      # This script could not connect any more if it used TCP itself.
      if [ "$(sql 'select inet_client_addr() is null')" != t ] || ! { grep -qxF "$CLOSED" "$hba" || sed -i "1i $CLOSED" "$hba"; }; then
        echo "$hba cannot be used to keep clients out. Only synchronous replication stops explicit READ WRITE transactions now."
      fi
    }

    # Ends all sessions, and sets `goal` to the end of the WAL after that. pg_terminate_backend itself would wait 0.1 s for each one.
    stop_writes() {
      end_sessions="do \$\$ begin
        for attempt in 1..2000 loop
          perform pg_terminate_backend(pid) from pg_stat_activity
            where backend_type = 'client backend' and pid <> pg_backend_pid() and backend_start < now();
          if not found then return; end if;
          perform pg_sleep(0.005), pg_stat_clear_snapshot();
        end loop;
        raise 'A session has not ended within 10 s, so this pod stays the primary';
      end \$\$"
      # The second round ends sessions that have begun while the server reloaded.
      goal=$(psql -XAtq -v ON_ERROR_STOP=1 -c 'do $$ begin perform pg_reload_conf(); end $$' -c "$end_sessions" \
        -c 'do $$ begin perform pg_sleep(0.05); end $$' -c "$end_sessions" -c 'select pg_current_wal_lsn()')
    }

    point_others_at() {
      for other in $others; do
        { on_peer "$other" "alter system set primary_conninfo = 'host=$1$STANDBY_LOGIN'" && on_peer "$other" 'select pg_reload_conf()' > /dev/null; } ||
          echo "$other could not be pointed at $1. Its rejoin does that later."
      done
    }

    # This server goes on writing WAL, and a standby with more of it than the successor could not follow that one. The successor also
    # needs a standby for its first commit. So the others stream from the successor before writes stop.
    move_others_to_successor() {
      point_others_at "$successor"
      end=$(($(date +%s) + 10))
      for other in $others; do
        until [ "$(on_peer "$other" "select sender_host = '$successor' from pg_stat_wal_receiver where status = 'streaming'")" = t ]; do
          [ "$(date +%s)" -lt $end ] || { echo "$other does not stream from $successor yet, so it may need pg_rewind."; break; }
          sleep 0.1
        done
      done
    }

    resume_writes() {
      admit_clients
      point_others_at "$PRIMARY_SERVICE"
    }

    wait_for_last_write() {
      end=$(($(date +%s) + 20))
      until [ "$(on_peer "$successor" "select pg_last_wal_replay_lsn() >= '$goal'")" = t ]; do
        [ "$(date +%s)" -lt $end ] || fail "$successor does not catch up, so this pod stays the primary"
        sleep 0.1
      done
    }

    # Makes a standby the primary, without losing a write. It does nothing in a standby, or if another pod has taken over already.
    switch_over() {
      own=$(sql "$TIMELINE")
      if [ "$own" = 0 ] || [ -e /guardian/handed-over ]; then return; fi
      choose_login
      # If this pod is cut off from the network, a failover can begin while this script runs. The standby that it has fenced or pointed at
      # another pod must not be promoted when the network is back.
      follows_this_pod="received_tli = $own and position(' ' || split_part(sender_host, '.', 1) || '.' in '$(printf ' %s.' $GUARDIAN_PEERS)') = 0"
      for peer in $GUARDIAN_PEERS; do
        if other=$(on_peer "$peer" "$TIMELINE" 2> /dev/null) && [ "$other" -gt "$own" ]; then return; fi
      done
      # Once a promotion was requested, it may happen at any time. So writes are never resumed, and no other standby is promoted.
      if [ ! -e /guardian/successor ]; then
        others=''
        trap resume_writes EXIT
        choose_successor
        move_others_to_successor
        prepare_to_stop_writes
        stop_writes
        wait_for_last_write
        echo "$successor" > /guardian/successor
        trap - EXIT
      fi
      successor=$(cat /guardian/successor)
      promote="select pg_promote(true, 18) from pg_stat_wal_receiver where status = 'streaming' and $follows_this_pod"
      [ "$(on_peer "$successor" "$promote")" = t ] || fail "$successor has not confirmed its promotion. This pod accepts no writes"
      touch /guardian/handed-over
      # pg_rewind 15 needs a checkpoint on the new timeline. The Service moves only when this script has ended, so it does not wait.
      on_peer "$successor" checkpoint > /dev/null 2>&1 &
      echo "$successor is the primary now."
    }

    staying=
    for pod in $GUARDIAN_PEERS "$GUARDIAN_POD.$GUARDIAN_SERVICE"; do
      [ "${pod%%.*}" = "$GUARDIAN_ABOUT" ] || staying="$staying $pod"
    done

    # Waits until a standby that stays has all WAL that the primary has now.
    wait_for_staying_standby() {
      primary='' timeline=0
      for pod in $staying; do
        if its=$(on_peer "$pod" "$TIMELINE") && [ "$its" -gt "$timeline" ]; then primary=$pod timeline=$its; fi
      done
      [ -n "$primary" ] || fail "$GUARDIAN_ABOUT stays for now, because none of the other pods answers as the primary"
      if [ "$staying" = " $primary" ]; then return; fi
      goal=$(on_peer "$primary" 'select pg_current_wal_flush_lsn()') end=$(($(date +%s) + 30))
      while [ "$(date +%s)" -lt $end ]; do
        for pod in $staying; do
          if [ "$(on_peer "$pod" "select flushed_lsn >= '$goal' and received_tli >= $timeline from pg_stat_wal_receiver")" = t ]; then return; fi
        done
        sleep 0.2
      done
      fail "$GUARDIAN_ABOUT stays for now, because no other standby has the WAL up to $goal. A failover would lose those writes"
    }

    if [ "$GUARDIAN_ABOUT" = "$GUARDIAN_POD" ]; then
      switch_over
      if [ "$(sql 'select pg_is_in_recovery()')" = t ]; then
        # Writes would stop if this standby stopped confirming them before another one can.
        wait_for_staying_standby
        follow_here /cut-off
        until [ "$(sql "select count(*) from pg_stat_wal_receiver where status = 'streaming'")" = 0 ]; do sleep 0.1; done
      fi
    fi
    wait_for_staying_standby
  let-go.sh: |
    #!/bin/sh
    # Runs in each standby when the primary is silent. Unless the primary answers here, this standby stops streaming, and prints how
    # much WAL it has. Clients wait meanwhile, so it needs only two sessions.
    set -eu
    # Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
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

    # The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
    if [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ]; then
      find_setting POSTGRES_USER || value=postgres
      export PGUSER="${PGUSER:-$value}"
      find_setting POSTGRES_PASSWORD || true
      export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
    fi
    : "${STANDBY_LOGIN:=}"
    export PGDATABASE=postgres PGCONNECT_TIMEOUT="${PGCONNECT_TIMEOUT:-3}"
    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
    sql() { psql -XAtqc "$1"; }
    fail() { echo "$1" >&2; exit 1; }

    # Prints the newest timeline of which this pod has a WAL segment.
    own_timeline() {
      echo $((0x$(ls "$PGDATA/pg_wal" | grep -xE '[0-9A-F]{24}' | cut -c1-8 | sort | tail -n 1)))
    }

    # This query names the settings that let a primary acknowledge a commit without waiting for a standby. A session can also set
    # synchronous_commit for itself, which no other server can see.
    ASYNCHRONOUS="select string_agg(cause, ', ') from (
      select 'synchronous_standby_names is not on the command line' from pg_settings
        where name = 'synchronous_standby_names' and (setting = '' or source <> 'command line')
      union all select 'synchronous_commit is ' || setting from pg_settings where name = 'synchronous_commit' and setting in ('off', 'local')
      union all select entry || ' is set for ' || coalesce('role ' || rolname, 'database ' || datname, 'all roles')
        from pg_db_role_setting left join pg_roles on pg_roles.oid = setrole left join pg_database on pg_database.oid = setdatabase,
        unnest(setconfig) entry where entry ~* '^synchronous_commit=(off|local|false|no|0)') causes (cause)"
    # The addresses are used because a DNS failure would make every primary look dead.
    addresses="$GUARDIAN_NEW_IP $GUARDIAN_OLD_IP"
    # The first run has tried them a moment ago. The proof of the second run holds whether or not the primary answers by now.
    if [ "$GUARDIAN_REASON" = NodeLost ] && grep -qs "^primary_conninfo = 'host=/cut-off" "$PGDATA/postgresql.auto.conf"; then addresses=''; fi
    for address in $addresses; do
      if timeout 1 pg_isready -q -h "$address"; then fail "$GUARDIAN_ABOUT answers"; fi
    done
    row=$(sql "select pg_is_in_recovery(), ($ASYNCHRONOUS)")
    causes=${row#*|}
    [ "${row%%|*}" = t ] || fail "this pod is a primary"
    # A primary on a lost node cannot be stopped. Without standbys, it acknowledges nothing only if every commit waits for one.
    if [ "$GUARDIAN_REASON" = NodeLost ] && [ -n "$causes" ]; then fail "$GUARDIAN_ABOUT may still acknowledge writes, because $causes"; fi
    # A standby that has just started asks for more WAL only when it has read all of its own.
    has_all_wal="pg_last_wal_receive_lsn() is not null
      and not exists (select from pg_stat_activity where backend_type = 'walreceiver' and backend_start < now())"
    # This host is a directory without a socket.
    nowhere=/cut-off
    # Each wait is short, because its transaction can delay the replay.
    row=''
    while [ -z "$row" ]; do
      row=$(psql -XAtq -v ON_ERROR_STOP=1 -c "alter system set primary_conninfo = 'host=$nowhere$STANDBY_LOGIN'" \
        -c 'do $$ begin perform pg_reload_conf(); end $$' \
        -c "do \$\$ begin for attempt in 1..100 loop exit when $has_all_wal; perform pg_sleep(0.005), pg_stat_clear_snapshot(); end loop; end \$\$;
          select system_identifier, greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0' from pg_control_system() where $has_all_wal")
    done
    timeline=$(own_timeline)
    # This line saves the second run.
    if [ "$GUARDIAN_REASON" != NodeLost ] && [ -z "$causes" ]; then echo fenced; fi
    echo "${row%|*} $((timeline << 48 | ${row#*|}))"
  take-over.sh: |
    #!/bin/sh
    # Runs in the standby with the most WAL, and promotes it. Its new timeline is the version of its role.
    set -eu
    # Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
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

    # The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
    if [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ]; then
      find_setting POSTGRES_USER || value=postgres
      export PGUSER="${PGUSER:-$value}"
      find_setting POSTGRES_PASSWORD || true
      export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
    fi
    : "${STANDBY_LOGIN:=}"
    export PGDATABASE=postgres PGCONNECT_TIMEOUT="${PGCONNECT_TIMEOUT:-3}"
    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
    sql() { psql -XAtqc "$1"; }
    fail() { echo "$1" >&2; exit 1; }
    # This query names the settings that let a primary acknowledge a commit without waiting for a standby. A session can also set
    # synchronous_commit for itself, which no other server can see.
    ASYNCHRONOUS="select string_agg(cause, ', ') from (
      select 'synchronous_standby_names is not on the command line' from pg_settings
        where name = 'synchronous_standby_names' and (setting = '' or source <> 'command line')
      union all select 'synchronous_commit is ' || setting from pg_settings where name = 'synchronous_commit' and setting in ('off', 'local')
      union all select entry || ' is set for ' || coalesce('role ' || rolname, 'database ' || datname, 'all roles')
        from pg_db_role_setting left join pg_roles on pg_roles.oid = setrole left join pg_database on pg_database.oid = setdatabase,
        unnest(setconfig) entry where entry ~* '^synchronous_commit=(off|local|false|no|0)') causes (cause)"
    standbys=''
    for peer in $GUARDIAN_READY_PEERS; do
      [ "${peer%%.*}" != "$GUARDIAN_ABOUT" ] || continue
      case $(timeout 1 psql -h "$peer" -XAtqc 'select pg_is_in_recovery()') in
      f) fail "$peer was promoted meanwhile";;
      t) standbys="$standbys $peer";;
      esac
    done
    # The first commit needs a standby. Their `rejoin` could connect them only after the Service has moved.
    for standby in $standbys; do
      timeout 1 psql -h "$standby" -XAtq -c "alter system set primary_conninfo = 'host=$GUARDIAN_POD.$GUARDIAN_SERVICE$STANDBY_LOGIN'" \
        -c 'select pg_reload_conf()' > /dev/null || echo "$standby could not be pointed at this pod. Its rejoin does that later."
    done
    row=$(sql "select pg_promote(true, 25), pg_last_wal_replay_lsn(), ($ASYNCHRONOUS)")
    [ "${row%%|*}" = t ] || fail "The promotion has not ended within 25 s"
    row=${row#*|}
    causes=${row#*|}
    # pg_rewind 15 needs a checkpoint on the new timeline. The other standbys must not wait for it.
    nohup psql -XAtqc checkpoint > /dev/null 2>&1 &
    echo "It has the WAL of $GUARDIAN_ABOUT up to ${row%%|*}${causes:+. Later commits may have been acknowledged and are lost, because $causes}"
  preflight.sh: |
    #!/bin/sh
    # Tests what the policy assumes, and prints one line for each assumption. It changes nothing.
    set -u
    : "${PRIMARY_SERVICE:=postgres-primary}"
    # Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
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

    # The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
    if [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ]; then
      find_setting POSTGRES_USER || value=postgres
      export PGUSER="${PGUSER:-$value}"
      find_setting POSTGRES_PASSWORD || true
      export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
    fi
    : "${STANDBY_LOGIN:=}"
    export PGDATABASE=postgres PGCONNECT_TIMEOUT="${PGCONNECT_TIMEOUT:-3}"
    # This query gives 0 in a standby, and the timeline in a primary. The timeline grows with each promotion.
    TIMELINE="select case when pg_is_in_recovery() then 0 else ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int end"
    sql() { psql -XAtqc "$1"; }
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

    # This query names the settings that let a primary acknowledge a commit without waiting for a standby. A session can also set
    # synchronous_commit for itself, which no other server can see.
    ASYNCHRONOUS="select string_agg(cause, ', ') from (
      select 'synchronous_standby_names is not on the command line' from pg_settings
        where name = 'synchronous_standby_names' and (setting = '' or source <> 'command line')
      union all select 'synchronous_commit is ' || setting from pg_settings where name = 'synchronous_commit' and setting in ('off', 'local')
      union all select entry || ' is set for ' || coalesce('role ' || rolname, 'database ' || datname, 'all roles')
        from pg_db_role_setting left join pg_roles on pg_roles.oid = setrole left join pg_database on pg_database.oid = setdatabase,
        unnest(setconfig) entry where entry ~* '^synchronous_commit=(off|local|false|no|0)') causes (cause)"

    # Prints a line of the preflight task about the settings that decide whether commits survive a crash.
    report_durability() {
      unsafe=$(sql "select string_agg(name, ' and ') from pg_settings where name in ('fsync', 'synchronous_commit') and setting = 'off'") || return 0
      if [ -n "$unsafe" ]; then
        echo "warning: A crash can lose acknowledged commits. Turn on $unsafe."
      else
        echo "ok: PostgreSQL flushes each commit to disk."
      fi
    }

    # In pg_hba.conf, the database `all` does not include replication, so the image's rule for all hosts admits no standby. For each such
    # rule in this file, this prints one that lets the superuser replicate in the same way, unless the file has it. That user gains no
    # access that it lacked.
    missing_replication_rules() {
      awk -v user="\"$PGUSER\"" '
        { present[$0] }
        NF == 5 && $1 ~ /^host(ssl)?$/ && $2 == "all" && $3 == "all" && $4 ~ /^(all|samenet|0\.0\.0\.0.0|::0?.0)$/ {
          wanted[++count] = $1 " replication " user " " $4 " " $5
        }
        END { for (n = 1; n <= count; n++) if (!(wanted[n] in present)) print wanted[n] }' "$1"
    }

    first_line() { printf '%s\n' "$1" | head -n 1; }

    # Ends the script if the login fails, because nothing else can be tested then.
    report_login() {
      if ! message=$(psql -XAtqwc 'select 1' 2>&1); then
        echo "error: The hooks cannot log in as $PGUSER. If the server runs, set PGUSER and PGPASSWORD, and for another port or socket PGPORT or PGHOST. $(first_line "$message")"
        exit 0
      elif [ "$(sql 'show is_superuser')" != on ]; then
        echo "error: The hooks log in as $PGUSER, who is no superuser. Set PGUSER and PGPASSWORD to the superuser."
        exit 0
      elif ! message=$(timeout 10 psql -h "$GUARDIAN_POD" -XAtqwc 'select 1' 2>&1); then
        echo "error: Other pods cannot log in as $PGUSER. Check the password, listen_addresses and pg_hba.conf. $(first_line "$message")"
      else
        echo "ok: The hooks log in as $PGUSER, also over the network."
      fi
    }

    report_data_directory() {
      directory=$(sql 'show data_directory') expected=${PGDATA:-}
      if [ "$directory" = "${expected%/}" ]; then
        report_volume "$directory"
      else
        echo "error: The server has its data in $directory, but PGDATA is ${expected:-not set}. Set PGDATA to $directory."
      fi
    }

    report_unix_user() {
      if [ "$(id -u)" = 0 ] && ! command -v gosu > /dev/null; then
        echo "error: The container runs as root, and the image has no gosu. Set runAsUser to the id of the user postgres."
      fi
    }

    report_manager() {
      if [ -e "$directory/patroni.dynamic.json" ]; then
        manager=Patroni
      elif [ "$(sql "select current_setting('shared_preload_libraries') ~ 'repmgr|pgautofailover'")" = t ]; then
        manager='an extension in shared_preload_libraries'
      elif find_setting POSTGRES_REPLICATION_MODE POSTGRESQL_REPLICATION_MODE POSTGRESQL_VOLUME_DIR; then
        manager="the image's start script"
      else
        echo "ok: Nothing else is known to choose the primary."
        return
      fi
      echo "error: The primary is chosen by $manager, which this policy would fight. Use the policy postgres-basic."
    }

    report_replication_rule() {
      rules=$(sql 'show hba_file')
      if timeout 10 psql -d "host=$GUARDIAN_POD replication=true" -XAtqwc IDENTIFY_SYSTEM > /dev/null 2>&1; then
        echo "ok: Standbys may replicate from this pod."
      elif [ "$rules" = "$directory/pg_hba.conf" ] && [ -n "$(missing_replication_rules "$rules")" ] && [ "${GUARDIAN_REPLICAS:-1}" = 1 ]; then
        echo "warning: pg_hba.conf allows no replication yet. The policy adds that when this pod restarts, so restart it before you add pods."
      else
        echo "error: Standbys may not replicate from this pod as $PGUSER. Add the line \`host replication $PGUSER all scram-sha-256\` to $rules, and reload."
      fi
    }

    report_rewind() {
      if [ "$(sql "select 'on' in (current_setting('data_checksums'), current_setting('wal_log_hints'))")" = t ]; then
        echo "ok: A former primary can follow the next one with pg_rewind."
      else
        echo "warning: Without data checksums, a former primary copies all data again after each switchover. Set wal_log_hints to on."
      fi
    }

    report_synchronous_commit() {
      causes=$(sql "$ASYNCHRONOUS")
      if [ -z "$causes" ]; then
        echo "ok: Each commit waits for a standby."
      else
        echo "warning: A failover can lose acknowledged commits, because $causes. The example examples/postgres has the arguments that prevent that."
      fi
    }

    # Some networks do not let a pod reach itself through a Service, so silence is only a warning.
    report_service() {
      case $(timeout 5 psql -h "$PRIMARY_SERVICE" -XAtqwc 'select pg_is_in_recovery()' 2> /dev/null) in
      f) echo "ok: The Service $PRIMARY_SERVICE leads to a primary.";;
      t) echo "error: The Service $PRIMARY_SERVICE leads to a standby. Select the label stateful-guardian.io/role: primary in it.";;
      *) echo "warning: No primary answers at the Service $PRIMARY_SERVICE. Before the first restart, label the primary: kubectl label pod -n $GUARDIAN_NAMESPACE POD stateful-guardian.io/role=primary";;
      esac
    }

    report_login
    report_data_directory
    report_unix_user
    report_manager
    report_durability
    report_replication_rule
    report_rewind
    [ "${GUARDIAN_REPLICAS:-1}" = 1 ] || report_synchronous_commit
    report_service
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

    # Creates the database that takes the name of this one until the load ends, and prints its ID. It prints nothing if none is needed.
    prepare_database() {
      if [ -n "$key" ]; then
        create_database "$(staging_of "$1")" "$(listed "database $1")" || return
        if is_loaded_in_place "$1"; then
          staging_of "$1"
        elif [ "$1" = "$TEMPLATE1" ]; then
          # A new database would inherit the trigger of a placeholder.
          create_database "$(placeholder_of "$1")" "$(listed "database $1") is_template true" && placeholder_of "$1"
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
  drill.sh: |
    #!/bin/sh
    # The commands of `guardian drill`, which runs them only in its own copy of the database. The clients have a role without other
    # rights, whose password is the name of the drill's namespace.
    set -eu
    # Without PGUSER and PGPASSWORD, the hooks log in as the superuser that the image's variables name.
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

    # The WAL receiver takes its login from the server's environment. If that lacks one, primary_conninfo ends with STANDBY_LOGIN.
    if [ -z "${PGUSER:-}" ] || [ -z "${PGPASSWORD:-}" ]; then
      find_setting POSTGRES_USER || value=postgres
      export PGUSER="${PGUSER:-$value}"
      find_setting POSTGRES_PASSWORD || true
      export PGPASSWORD="${PGPASSWORD:-$value}" STANDBY_LOGIN=" user=$PGUSER passfile=/guardian/pgpass"
    fi
    : "${STANDBY_LOGIN:=}"
    export PGDATABASE=postgres PGCONNECT_TIMEOUT=2
    as_client() { PGUSER=guardian_drill PGPASSWORD=$GUARDIAN_NAMESPACE psql -h "$GUARDIAN_HOST" -XAtq "$@"; }
    # A number that is sent again is written again, so that its commit waits for the standbys, too.
    insert() { echo "insert into guardian_drill values ($1) on conflict (n) do update set n = excluded.n"; }

    case $GUARDIAN_HOOK in
    drill.write)
      error=$(as_client -c "$(insert "$GUARDIAN_NUMBER")" 2>&1) && exit
      case $error in *guardian_drill*)
        psql -h "$GUARDIAN_HOST" -XAtqc "create role guardian_drill login password '$GUARDIAN_NAMESPACE';
          create table guardian_drill (n bigint primary key); grant all on guardian_drill to guardian_drill" || true;;
      esac
      echo "$error" >&2
      exit 1;;
    drill.session)
      # Some drivers begin each transaction with READ WRITE, which overrides default_transaction_read_only.
      while read -r number; do
        printf '%s\n' "begin read write \\; $(insert "$number") \\; commit;" '\if :ERROR' '\echo :LAST_ERROR_MESSAGE' 'rollback;' '\else' "\\echo $number" '\endif'
      done | { as_client || true; echo; };;
    drill.list) exec psql -XAtqc 'select n from guardian_drill';;
    drill.fill)
      exec psql -h "$GUARDIAN_HOST" -XAtqc "create table if not exists guardian_filler (content text);
        insert into guardian_filler select repeat('x', 500) from generate_series(1, 2000::bigint * $GUARDIAN_MEGABYTES)";;
    esac
