#!/bin/sh
# Ends when this member is in the primary component and has caught up. Galera joins by itself, so this changes nothing.
. ./client.sh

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
