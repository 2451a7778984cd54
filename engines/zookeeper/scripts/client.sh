# shellcheck shell=bash
client_port=2181

fail() {
  echo "$*" >&2
  exit 1
}

# Prints the answer of the server in this pod to the four-letter command `srvr`. Fails if it does not answer.
server_status() (
  exec 3<> /dev/tcp/127.0.0.1/$client_port || exit 1
  echo srvr >&3
  timeout 3 cat <&3
)

# status_field NAME STATUS prints a value of that answer. A server has a Mode only once it has synchronized with a leader, or in read-only mode.
status_field() {
  sed -n "s/^$1: //p" <<< "$2"
}

# is_in_quorum STATUS succeeds if the server leads a majority, or follows a leader.
is_in_quorum() {
  case $(status_field Mode "$1") in
    leader | follower | observer) return 0;;
    *) return 1;;
  esac
}

# says_it_has_no_quorum STATUS is not the opposite: an empty or unknown answer proves nothing.
says_it_has_no_quorum() {
  [[ $1 = *"not currently serving requests"* || $1 = *"Mode: read-only"* ]]
}
