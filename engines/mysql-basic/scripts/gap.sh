# shellcheck shell=sh disable=SC2154 # replication.sh sets `status`.
# Tells why a source cannot send what its replica asks for. It needs replication.sh.

# MySQL 8 has its own number for this error.
has_gap() { case $(field Last_IO_Errno) in 1236 | 13114) true;; *) false;; esac }

# Succeeds if the source has purged logs that the replica has not read. Otherwise, it has lost logs that the replica has read.
has_source_purged() {
  case $(field Last_IO_Error) in *'has purged binary logs'* | *'purged required binary logs'* | *'state is too old'*) return 0;; esac
  oldest_log=$(on_source 'show binary logs' 2> /dev/null) && needed_log=$(field Source_Log_File) && [ -n "$needed_log" ] || return 1
  printf '%s\n' "$oldest_log" | awk -v needed="${needed_log##*.}" 'NR == 1 { sub(/.*\./, "", $1); is_purged = needed + 0 < $1 + 0 }
    END { print is_purged ? "yes" : "no" }' | grep -q yes
}

# Prints how the rows that only this replica has get back into the primary.
advise_rescue() {
  own_set=${GUARDIAN_POD%-*}
  case $(field Source_Host) in "$own_set"-[0-9]*) primary_set=$own_set;; *) primary_set=PRIMARY_STATEFULSET;; esac
  echo "To keep them, run \`guardian backup create -n $GUARDIAN_NAMESPACE $own_set --pod $GUARDIAN_POD\`, and then \`guardian restore dump" \
    "-n $GUARDIAN_NAMESPACE $primary_set --of $GUARDIAN_NAMESPACE/$own_set --backup ID --set-aside --accept-loss\`."
}
