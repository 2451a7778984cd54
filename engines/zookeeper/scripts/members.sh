# shellcheck shell=bash
# shellcheck disable=SC2154 # client.sh, which is included before this file, sets client_port.
data=/data/zookeeper
# ZooKeeper starts with this member list until it has written one of its own.
# shellcheck disable=SC2034 # Not every script that includes this file uses it.
initial_list=$data/first
server_id=$((GUARDIAN_ORDINAL + 1))
server=server.$server_id=$GUARDIAN_POD.$GUARDIAN_SERVICE:2888:3888

# Prints the path of the dynamic configuration, which is the member list that ZooKeeper keeps. Prints nothing without a zoo.cfg.
current_list() {
  if [ -e "$data/zoo.cfg" ]; then sed -n 's/^dynamicConfigFile=//p' "$data/zoo.cfg"; fi
}

# is_listed_as ROLE FILE succeeds if a member list has this pod as a participant, which votes, or as an observer.
is_listed_as() {
  grep -qsF "$server:$1" "$2"
}

has_data() {
  compgen -G "$data/version-2/snapshot.*" > /dev/null || compgen -G "$data/version-2/log.*" > /dev/null
}

# Succeeds if the guardian knows that every other pod has a volume without a member's data.
is_last_member_with_data() {
  [ "$GUARDIAN_DATA" = member ] && [ -n "$GUARDIAN_PEERS" ] && [ "$GUARDIAN_NEW_PEERS" = "$GUARDIAN_PEERS" ]
}

# zk HOST COMMAND runs a command of ZooKeeper's client. The port is tried first, because starting Java takes seconds.
zk() {
  timeout 3 bash -c "exec 3<> /dev/tcp/$1/$client_port" 2> /dev/null && zkCli.sh -server "$1:$client_port" "${@:2}"
}

# ensemble_members HOST prints the member list. It needs a session, which only an ensemble with a quorum grants.
ensemble_members() {
  zk "$1" config | grep '^server\.'
}

# remove_member HOST ID succeeds once the ensemble has confirmed that it has no such member, and leaves its list in `members`.
remove_member() {
  members=$(ensemble_members "$1") || return 1
  require_own_ensemble "$1" "$members"
  if grep -q "^server\.$2=" <<< "$members"; then
    zk "$1" reconfig -remove "$2" || return 1
    members=$(ensemble_members "$1") || return 1
  fi
  ! grep -q "^server\.$2=" <<< "$members"
}

# require_own_ensemble HOST MEMBERS keeps a wrong Service name from changing another ensemble.
require_own_ensemble() {
  grep -q "=$GUARDIAN_SET-[0-9]*\.$GUARDIAN_SERVICE:" <<< "$2" ||
    fail "$1 leads to an ensemble without any pod of the StatefulSet $GUARDIAN_SET. Nothing was changed. Check with.clientService in the policy."
}

# wait_at_most SECONDS sets the deadline of pause_or_fail.
wait_at_most() {
  deadline=$((SECONDS + $1))
}

# pause_or_fail MESSAGE waits for a second, or ends the script if the deadline has passed.
pause_or_fail() {
  [ "$SECONDS" -lt "$deadline" ] || fail "$*"
  sleep 1
}
