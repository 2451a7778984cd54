# shellcheck shell=sh
. ../../mysql-basic/scripts/client.sh

# Sets `status` to all of Galera's status variables as of one moment, or to the client's error.
read_status() { status=$(sql "show global status like 'wsrep\_%'" 2>&1); }

# field NAME prints one value of `status`.
field() { printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"; }

has_quorum() { [ "$(field wsrep_cluster_status)" = Primary ]; }

# shellcheck disable=SC2034 # Not every script uses it.
BLOCKED_WRITES="from information_schema.processlist where command in ('Query', 'Execute') and time >= 15
  and (state in ('Commit', 'Waiting for backup lock', 'Waiting for certification') or info like 'commit%')"
