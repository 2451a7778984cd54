#!/bin/sh
# Galera refuses writes outside of the primary component. So a member of that component can prove that a lost pod does not write: it is no longer listed.
. ./client.sh

lists() {
  case ,$(value wsrep_incoming_addresses | tr -d '[]'), in *,"$1":*) return 0;; *) return 1;; esac
}

[ -n "$GUARDIAN_NEW_IP" ] || fail "The address of $GUARDIAN_ABOUT is unknown, so the list of members proves nothing."
status=$(galera_status)
[ "$(value wsrep_cluster_status)" = Primary ] || fail "This member is not in the primary component, so it cannot tell whether $GUARDIAN_ABOUT is."
lists "$POD_IP" || fail "The list of members does not have the addresses of pods. Start the servers with --wsrep-node-incoming-address set to POD_IP."
! lists "$GUARDIAN_NEW_IP" || fail "$GUARDIAN_ABOUT is still a member of the primary component."
