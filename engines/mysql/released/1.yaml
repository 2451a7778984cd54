# Policy for the StatefulSet mysql, with MySQL 8.4. Apply it before the StatefulSet.
# It is for a group with one primary. New members clone another one, and then restart once, which `guardian status` shows as a failure.
# When the group is gone, the member with all of its transactions starts it, once every pod has answered.
# To go on without a pod, and without what only that one has, run `touch /tmp/start-group` in the others.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mysql-policy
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
    role: {script: group.sh, every: 2s}
    hooks:
      init: {script: create.sh, timeout: 10m, onFailure: block}
      bootstrap: {script: group.sh, when: running, timeout: 5m, retries: 5}
      # A clone ends the server, and this runs again when it has restarted.
      join: {script: group.sh, timeout: 12h, retries: 5, backoff: 2s}
      rejoin: {script: group.sh, timeout: 12h, retries: 5, backoff: 2s}
      switchover: {script: group.sh, target: "role:primary", timeout: 60s}
      leave: {script: group.sh, timeout: 2m, retries: 5}
      preStop: {script: close.sh}
    metrics:
    - name: mysql_group_transactions_behind
      type: gauge
      help: "Transactions of the group that the member has not applied yet"
      script: group.sh
  create.sh: |
    #!/bin/bash
    # Creates an empty database in which root has its password. That is no transaction, so it fits every group.
    set -eu
    data=${DATA_FOLDER:=/var/lib/mysql/data}
    # After a snapshot that was not taken at one moment, the server may count a transaction that its tables lack. A clone is exact.
    if [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ]; then rm -rf "$data"; fi
    if [ -d "$data/mysql" ]; then exit 0; fi
    password=$(sed "s/[\\\\']/\\\\&/g" <<< "$MYSQL_ROOT_PASSWORD")
    cat > /tmp/root.sql <<EOF
    set sql_log_bin = 0;
    alter user root@localhost identified by '$password';
    create user root identified by '$password';
    grant all on *.* to root with grant option;
    EOF
    rm -rf "$data.new"
    mysqld --initialize-insecure --datadir="$data.new" --init-file=/tmp/root.sql
    mv -T "$data.new" "$data"
  close.sh: |
    #!/bin/sh
    # Of members that stop together, the last one would go on alone, and acknowledge writes that no other one has. So all send their clients away first.
    MYSQL_PWD=$MYSQL_ROOT_PASSWORD mysql --user=root --host=127.0.0.1 --execute='set global offline_mode = on' || exit 0
    sleep 1
  group.sh: |
    #!/bin/bash
    # All that is asked of the group, or changes it.
    set -eu
    export MYSQL_PWD=$MYSQL_ROOT_PASSWORD
    sql() { mysql --user=root --host="${2:-127.0.0.1}" --connect-timeout=3 --batch --skip-column-names <<< "$1"; }
    quoted() { echo "'$(sed "s/[\\\\']/\\\\&/g" <<< "$1")'"; }
    members=performance_schema.replication_group_members
    own() { sql "select $1 from $members where member_id = @@server_uuid"; }

    # `whole` in a group that can take in this member, `busy` in another one, and `alone` in none. Then its transactions, also those that it has not applied yet.
    state() {
      sql "select case when ifnull((select member_state from $members where member_id = @@server_uuid), '') not in ('ONLINE', 'RECOVERING') then 'alone'
             when exists (select 1 from $members where member_state = 'UNREACHABLE' or member_id = '$uuid') then 'busy' else 'whole' end,
           replace(concat_ws(',', @@gtid_executed, (select received_transaction_set from performance_schema.replication_connection_status
             where channel_name = 'group_replication_applier')), '\n', '')" "$1"
    }
    of_group() { tr ',\t' '\n\n' <<< "$1" | grep "^$group" | tr '\n' , || true; }
    lacks() { [ "$(sql "select gtid_subset('$2', '$1')")" = 0 ]; }

    # Prints `join` if there is a group, and `start` if this member is the first one that lacks no transaction. Otherwise it says what it waits for.
    next_step() {
      local mine peer answer theirs waits=
      mine=$(of_group "$(state 127.0.0.1)")
      [ -n "$mine" ] || waits="a member with data"
      for peer in $GUARDIAN_PEERS; do
        answer=$(state "$peer" 2> /dev/null) || { [ -e /tmp/start-group ] || waits="an answer of $peer"; continue; }
        case $answer in whole*) echo join; return;; busy*) waits="the group of $peer"; continue;; esac
        theirs=$(of_group "$answer") peer=${peer%%.*}
        if lacks "$mine" "$theirs"; then waits="$peer, which has other transactions"
        elif ! lacks "$theirs" "$mine" && ((${peer##*-} < GUARDIAN_ORDINAL)); then waits="$peer, which has the same transactions"; fi
      done
      if [ -z "$waits" ]; then echo start; else echo "it waits for $waits"; fi
    }

    enter() {
      local seeds= peer
      for peer in $GUARDIAN_PEERS; do seeds+=${seeds:+,}$peer:3306; done
      # A member without data clones another one, instead of repeating each transaction.
      sql "set global group_replication_local_address = concat(@@report_host, ':3306'), global group_replication_group_seeds = '$seeds',
             global group_replication_clone_threshold = if(@@gtid_executed = '', 1, 9223372036854775807),
             global group_replication_bootstrap_group = $([ "$1" = start ] && echo on || echo off);
           start group_replication user = 'root', password = $(quoted "$MYSQL_PWD");
           set global group_replication_bootstrap_group = off"
    }

    come_back() {
      local step since=$SECONDS
      until uuid=$(sql 'select @@server_uuid' 2> /dev/null); do sleep 1; done
      group=$(sql 'select @@group_replication_group_name')
      for (( ; ; )); do
        case $(own member_state) in
          ONLINE) rm -f /tmp/start-group; return;;
          RECOVERING) since=$SECONDS;;
          ERROR) sql 'stop group_replication';;
          *) step=${1:-$(next_step)}
             case $step in join | start) enter "$step"; continue;; esac
             # It fails now and then, so that the history has the reason.
             if ((SECONDS - since > 120)); then echo "there is no group, and $step; to go on without pods that do not answer, touch /tmp/start-group in the others" >&2; exit 1; fi;;
        esac
        sleep 1
      done
    }

    case $GUARDIAN_HOOK in
      role) own "lower(if(member_state = 'ONLINE', member_role, member_state))" | grep . || echo offline;;
      metrics.*) sql 'select count_transactions_remote_in_applier_queue from performance_schema.replication_group_member_stats where member_id = @@server_uuid';;
      join | rejoin) come_back;;
      bootstrap)
        come_back start
        until [ "$(sql 'select @@super_read_only')" = 0 ]; do sleep 1; done
        # With a first transaction, the members can tell a new volume from one of the group.
        app=\`${MYSQL_DATABASE:-app}\`
        sql "create database if not exists $app"
        if [ -n "${MYSQL_USER:-}" ]; then
          sql "create user if not exists $(quoted "$MYSQL_USER") identified by $(quoted "$MYSQL_PASSWORD"); grant all on $app.* to $(quoted "$MYSQL_USER")"
        fi;;
      switchover)
        next=$(sql "select member_id from $members join performance_schema.replication_group_member_stats using (member_id)
          where member_state = 'ONLINE' and member_role = 'SECONDARY' order by member_version, count_transactions_remote_in_applier_queue, member_host limit 1")
        [ "$(own member_role)" != PRIMARY ] || sql "select group_replication_set_as_primary('${next:?no other member is online}', 10)";;
      # The group removes a member that does not run.
      leave) [ "$GUARDIAN_ABOUT" != "$GUARDIAN_POD" ] || sql 'stop group_replication';;
    esac
