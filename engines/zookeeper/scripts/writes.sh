#!/bin/bash
# Succeeds if the ensemble accepts writes through this server. It opens a session and closes it again. Both are transactions, which the leader and a
# majority have to log, and they leave no znode. This proves nothing about ACLs and quotas. With localSessionsEnabled, sessions are no transactions,
# and this only proves that the server has a leader.
set -eu
. ./client.sh

# send_integers NUMBERS writes each as 32 bits, the high byte first. zkCli.sh would take seconds, so this script speaks the client protocol itself.
send_integers() {
  local number bytes escaped=
  for number; do
    printf -v bytes '\\x%02x' $((number >> 24 & 255)) $((number >> 16 & 255)) $((number >> 8 & 255)) $((number & 255))
    escaped+=$bytes
  done
  printf %b "$escaped" >&3
}

opens_a_session() {
  local answer
  exec 3<> /dev/tcp/127.0.0.1/$client_port
  # The length, the protocol version, the last zxid (two integers), the timeout in ms, the session id (two), and an empty password of 16 bytes.
  send_integers 44 0 0 0 10000 0 0 16 0 0 0 0
  # The answer has 40 bytes or more. It begins with its length, the protocol version, and the timeout, which is 0 if the session is refused.
  read -ra answer <<< "$(timeout 4 head -c 40 <&3 | od -An -v -tx4 | tr '\n' ' ')"
  [ "${#answer[@]}" = 10 ] && [ "${answer[2]}" != 00000000 ]
}

close_the_session() {
  # The length, a request number, and the operation closeSession.
  send_integers 8 1 -11
  # The server closes the connection. If it does not, the session expires.
  timeout 1 cat <&3 > /dev/null || true
}

status=$(server_status) || fail "ZooKeeper does not answer in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
if says_it_has_no_quorum "$status"; then
  fail "ZooKeeper has no quorum: $GUARDIAN_POD has no leader. Bring back the members that are down: kubectl get pods -n $GUARDIAN_NAMESPACE"
fi
opens_a_session || fail "ZooKeeper has not committed a new session of $GUARDIAN_POD: a majority does not answer, or its disks are slow or full." \
  "Read the log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
close_the_session
