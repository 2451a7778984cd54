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
    sql_on() { timeout 20 psql -h "$1" -XAtqc "$2"; }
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
    sql() { psql -XAtqc "$1"; }
    sql_on() { timeout 20 psql -h "$1" -XAtqc "$2"; }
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
    sql() { psql -XAtqc "$1"; }
    sql_on() { timeout 20 psql -h "$1" -XAtqc "$2"; }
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
          case $(on_peer "$peer" "select pg_last_wal_replay_lsn() >= '$goal' from pg_stat_wal_receiver where status = 'streaming'") in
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
      [ "$(on_peer "$successor" 'select pg_promote(true, 18)')" = t ] || fail "$successor has not confirmed its promotion. This pod accepts no writes"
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
          case $(on_peer "$peer" "select pg_last_wal_replay_lsn() >= '$goal' from pg_stat_wal_receiver where status = 'streaming'") in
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
      [ "$(on_peer "$successor" 'select pg_promote(true, 18)')" = t ] || fail "$successor has not confirmed its promotion. This pod accepts no writes"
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
    # much WAL it has.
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
    # Prints which settings let a primary acknowledge a commit without waiting for a standby. A session can also set
    # synchronous_commit for itself, which no other server can see.
    asynchronous_settings() {
      sql "select string_agg(cause, ', ') from (
        select 'synchronous_standby_names is not on the command line' from pg_settings
          where name = 'synchronous_standby_names' and (setting = '' or source <> 'command line')
        union all select 'synchronous_commit is ' || setting from pg_settings where name = 'synchronous_commit' and setting in ('off', 'local')
        union all select entry || ' is set for ' || coalesce('role ' || rolname, 'database ' || datname, 'all roles')
          from pg_db_role_setting left join pg_roles on pg_roles.oid = setrole left join pg_database on pg_database.oid = setdatabase,
          unnest(setconfig) entry where entry ~* '^synchronous_commit=(off|local|false|no|0)') causes (cause)"
    }
    # The addresses are used because a DNS failure would make every primary look dead.
    addresses="$GUARDIAN_NEW_IP $GUARDIAN_OLD_IP"
    # The first run has tried them a moment ago. The proof of the second run holds whether or not the primary answers by now.
    if [ "$GUARDIAN_REASON" = NodeLost ] && grep -qs "^primary_conninfo = 'host=/cut-off" "$PGDATA/postgresql.auto.conf"; then addresses=''; fi
    for address in $addresses; do
      if timeout 1 pg_isready -q -h "$address"; then fail "$GUARDIAN_ABOUT answers"; fi
    done
    [ "$(sql 'select pg_is_in_recovery()')" = t ] || fail "this pod is a primary"
    # A primary on a lost node cannot be stopped. Without standbys, it acknowledges nothing only if every commit waits for one.
    if [ "$GUARDIAN_REASON" = NodeLost ]; then
      causes=$(asynchronous_settings)
      [ -z "$causes" ] || fail "$GUARDIAN_ABOUT may still acknowledge writes, because $causes"
    fi
    # This host is a directory without a socket.
    follow_here /cut-off
    # A standby that has just started asks for more WAL only when it has read all of its own.
    since=$(sql 'select now()')
    until [ "$(sql "select pg_last_wal_receive_lsn() is not null and not exists
      (select from pg_stat_activity where backend_type = 'walreceiver' and backend_start < '$since')")" = t ]
    do sleep 0.03; done
    timeline=$(own_timeline)
    row=$(sql "select system_identifier, greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0' from pg_control_system()")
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
    sql_on() { timeout 20 psql -h "$1" -XAtqc "$2"; }
    fail() { echo "$1" >&2; exit 1; }
    # Prints which settings let a primary acknowledge a commit without waiting for a standby. A session can also set
    # synchronous_commit for itself, which no other server can see.
    asynchronous_settings() {
      sql "select string_agg(cause, ', ') from (
        select 'synchronous_standby_names is not on the command line' from pg_settings
          where name = 'synchronous_standby_names' and (setting = '' or source <> 'command line')
        union all select 'synchronous_commit is ' || setting from pg_settings where name = 'synchronous_commit' and setting in ('off', 'local')
        union all select entry || ' is set for ' || coalesce('role ' || rolname, 'database ' || datname, 'all roles')
          from pg_db_role_setting left join pg_roles on pg_roles.oid = setrole left join pg_database on pg_database.oid = setdatabase,
          unnest(setconfig) entry where entry ~* '^synchronous_commit=(off|local|false|no|0)') causes (cause)"
    }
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
    causes=$(asynchronous_settings)
    [ "$(sql 'select pg_promote(true, 25)')" = t ] || fail "The promotion has not ended within 25 s"
    # pg_rewind 15 needs a checkpoint on the new timeline. The other standbys must not wait for it.
    nohup psql -XAtqc checkpoint > /dev/null 2>&1 &
    echo "It has the WAL of $GUARDIAN_ABOUT up to $(sql 'select pg_last_wal_replay_lsn()')${causes:+. Later commits may have been acknowledged and are lost, because $causes}"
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
    sql_on() { timeout 20 psql -h "$1" -XAtqc "$2"; }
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

    # Prints which settings let a primary acknowledge a commit without waiting for a standby. A session can also set
    # synchronous_commit for itself, which no other server can see.
    asynchronous_settings() {
      sql "select string_agg(cause, ', ') from (
        select 'synchronous_standby_names is not on the command line' from pg_settings
          where name = 'synchronous_standby_names' and (setting = '' or source <> 'command line')
        union all select 'synchronous_commit is ' || setting from pg_settings where name = 'synchronous_commit' and setting in ('off', 'local')
        union all select entry || ' is set for ' || coalesce('role ' || rolname, 'database ' || datname, 'all roles')
          from pg_db_role_setting left join pg_roles on pg_roles.oid = setrole left join pg_database on pg_database.oid = setdatabase,
          unnest(setconfig) entry where entry ~* '^synchronous_commit=(off|local|false|no|0)') causes (cause)"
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
      causes=$(asynchronous_settings)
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
