#!/bin/bash
# Tests what the policy assumes, for `guardian check`. It changes nothing.
set -eu
. ./client.sh
. ../../shared/findings.sh
# shellcheck disable=SC2034 # connection.sh reads the variable.
may_write=false

check_storage() {
  check_volume "The data" "$(server_path "${settings[dataDir]:-.}")"
  if [ -n "${settings[dataLogDir]:-}" ]; then check_volume "The transaction log" "$(server_path "${settings[dataLogDir]}")"; fi
  if [ "${settings[forceSync]:-yes}" = no ]; then warning "forceSync is off, so a power cut loses acknowledged writes. Remove that setting. [loses-writes]"; fi
}

check_members() {
  local count
  count=$(voters | grep -c .) || count=1
  if [[ $(field Mode) = standalone && $GUARDIAN_REPLICAS -gt 1 ]]; then
    error "This server is standalone, so the $GUARDIAN_REPLICAS pods do not share their data. List all of them as server.ID in its configuration. [pods-not-clustered]"
  elif [ "$count" = "$GUARDIAN_REPLICAS" ]; then
    ok "The configuration has as many voting members as there are pods ($count)."
  else
    warning "The configuration has $count voting members, but the policy protects a majority of $GUARDIAN_REPLICAS pods. Compare its server.ID lines. [members-differ-from-pods]"
  fi
}

find_server || last_error "No ZooKeeper server runs in this container. Set \`container\` in the policy to the one with the server. [not-checked]"
check_storage
end_if_jks_is_unconverted
read_status || last_error "ZooKeeper does not answer the command srvr on port $port.$(tls_advice) [not-checked]"
ok "The hooks reach ZooKeeper on port $port."
serves || last_error "This member has no leader. Bring back the members that are down before you restart any. [no-quorum]"
ok "This member serves clients, in the mode $(field Mode)."
check_members
