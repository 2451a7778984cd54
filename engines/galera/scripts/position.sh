#!/bin/sh
# Prints the UUID of Galera's history and how far this member has got in it, from the server's own recovery.
# It prints `none` only if this pod is known to have no complete data of the cluster. A member that cannot tell fails, so that the others wait for it.
. ./client.sh

. ./data.sh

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
