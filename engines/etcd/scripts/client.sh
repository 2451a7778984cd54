# shellcheck shell=sh
client_port=2379
# etcdctl refuses a flag whose variable is set, too. The container may set these variables, so the scripts use no flags for them.
export ETCDCTL_WRITE_OUT=simple

fail() {
  echo "$*" >&2
  exit 1
}

# ask_local ARGUMENTS runs etcdctl against the member in this pod.
ask_local() {
  ETCDCTL_ENDPOINTS="http://127.0.0.1:$client_port" etcdctl "$@"
}

# ask_hosts HOSTS ARGUMENTS runs etcdctl against any of these hosts, which are separated by spaces.
ask_hosts() {
  endpoints=
  for host in $1; do endpoints="${endpoints:+$endpoints,}http://$host:$client_port"; done
  shift
  [ -n "$endpoints" ] && ETCDCTL_ENDPOINTS=$endpoints etcdctl "$@"
}

# has_quorum ask_local, or has_quorum ask_hosts HOSTS, makes a linearizable read. A member answers it only if it votes, a majority confirms its
# leader, and it has applied everything that was committed before.
has_quorum() {
  "$@" get --keys-only health > /dev/null
}

# Prints 1 if the member in this pod knows a leader, and 0 if it says that it has none. Fails if it does not answer.
knows_a_leader() {
  status=$(ask_local endpoint status) || return 1
  case $status in
    *"no leader"*) echo 0;;
    *) echo 1;;
  esac
}
