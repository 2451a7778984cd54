# shellcheck shell=sh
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
