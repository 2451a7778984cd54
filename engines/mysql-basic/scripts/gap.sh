# shellcheck shell=sh disable=SC2034,SC2154 # The scripts that include this file share variables with it.
# Tells why a source cannot send what its replica asks for. It needs replication.sh.

# MySQL 8 has its own number for this error.
has_gap() { case $(field Last_IO_Errno) in 1236 | 13114) true;; *) false;; esac }

# Sets `gap` to `purged` if the source has removed logs that the replica has not read, and to `lost` if it lacks logs that the replica
# has read. Otherwise it is `unknown`, as for a damaged log.
explain_gap() {
  case $(field Last_IO_Error) in
    *'has purged binary logs'* | *'purged required binary logs'* | *'state is too old'*) gap=purged;;
    *'more GTIDs than'* | *'position > file size'* | *'impossible position'* | *"not in the master's binlog"*) gap=lost;;
    *)
      needed_log=$(field Source_Log_File)
      logs=$(on_source 'show binary logs' 2> /dev/null) || logs=''
      gap=$(printf '%s\n' "$logs" | awk -v needed="${needed_log##*.}" '
        NF { sub(".*[.]", "", $1); newest = $1 + 0; if (!oldest) oldest = newest }
        END { print (needed == "" || !oldest ? "unknown" : needed + 0 < oldest ? "purged" : needed + 0 > newest ? "lost" : "unknown") }');;
  esac
}

# Prints how the rows that only this replica has get back into the primary.
advise_rescue() {
  own_set=${GUARDIAN_POD%-*}
  case $(field Source_Host) in "$own_set"-[0-9]*) primary_set=$own_set;; *) primary_set=PRIMARY_STATEFULSET;; esac
  echo "To keep them, run \`guardian backup create -n $GUARDIAN_NAMESPACE $own_set --pod $GUARDIAN_POD\`, and then \`guardian restore dump" \
    "-n $GUARDIAN_NAMESPACE $primary_set --of $GUARDIAN_NAMESPACE/$own_set --backup ID --set-aside --accept-data-loss\`."
}
