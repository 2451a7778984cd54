# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # awk reads the quoted programs, and the included files share variables.
# A client for Kafka's wire protocol with TLS and SASL/PLAIN, because each of Kafka's own tools needs seconds to start.
. ../../kafka/scripts/client.sh
. ./server.sh
. ../../shared/connection.sh
. ./listener.sh

TOO_LARGE=3 LOGIN_REJECTED=4

# exchange COMMAND... sends what the command writes, and leaves the size of the response in `received`.
exchange() {
  { put_int32 "$("$@" | wc -c)" && "$@"; } | cat >&3 2> /dev/null
  # A server that expects TLS answers with an alert, whose first bytes would be a size of over 300 MB.
  receive_int32 && ((received > 0 && received < 1 << 28))
}

put_handshake_request() { put_header 17 1; put_string PLAIN; }

put_login_request() { put_header 36 0; put_int32 $((2 + ${#user} + ${#password})); printf '\0%s\0%s' "$user" "$password"; }

# Both responses have an error code after the correlation id.
log_in() {
  local step
  for step in put_handshake_request put_login_request; do
    exchange "$step" && receive_bytes "$received" || return 1
    ((bytes[4] + bytes[5] == 0)) || return $LOGIN_REJECTED
  done
}

# This replaces the function above, which has neither TLS nor SASL. It ends with 1, TOO_LARGE or LOGIN_REJECTED if it fails.
request() (
  open_connection "$1" "$port" || exit 1
  if [ -n "$user" ]; then log_in || exit; fi
  exchange "${@:2}" || exit 1
  ((received <= largest_response)) || exit $TOO_LARGE
  head -c "$received" <&4 | od -An -v -tu1
)

# read_metadata [TOPIC...] leaves the lines of `decode_metadata` in `cluster`, and fails like `request`.
read_metadata() {
  cluster=$(request "$host" put_metadata_request "$@") || return
  cluster=$(printf '%s\n' "$cluster" | decode_metadata)
}

# query PROGRAM runs an awk program on `cluster`, in which `me` is the id of this node.
query() { select_from "$cluster" "$1" -v me="$node_id"; }

# Prints the hosts that may know the state of the KRaft quorum. A broker forwards the question, and of the controllers only the leader answers it.
quorum_hosts() {
  echo "$host"
  is_broker || echo "${settings[controller.quorum.voters]:-${settings[controller.quorum.bootstrap.servers]:-}}" | tr , '\n' | sed 's/.*@//; s/:[0-9]* *$//'
}

# Prints the high watermark of the metadata log, and the offset up to which this node has it as a voter, or -1.
describe_quorum() {
  local candidate
  for candidate in $(quorum_hosts); do
    request "$candidate" put_quorum_request | awk -v me="$node_id" "$decoder"'
      BEGIN {
        skip(5); error = integer(2); own = -1
        # Error 31 is CLUSTER_AUTHORIZATION_FAILED, which only a controller that runs can send.
        if (error == 31) { print 0, own; exit }
        if (error) exit 1
        skip(25)
        if (integer(2)) exit 1
        skip(8); committed = integer(8)
        for (voters = byte() - 1; voters > 0; voters--) { id = int32(); offset = integer(8); skip(1); if (id == me) own = offset }
        printf "%.0f %.0f\n", committed, own
      }' && return
  done
  return 1
}

# explain STATUS prints why a request has failed.
explain() {
  if [ "$1" = $LOGIN_REJECTED ]; then
    echo "The listener $listener rejects the user $user, whose password is from the server's JAAS configuration."
  else
    echo "Kafka does not answer on the listener $listener (port $port) in $GUARDIAN_POD.$(tls_advice)"
  fi
}

# A list of all topics omits those that ACLs hide, but a request by name gets error 29, TOPIC_AUTHORIZATION_FAILED. The topic need not exist.
topics_are_hidden() { read_metadata any-topic && [ -n "$(query '$1 == "topic" && $3 == 29')" ]; }

hidden_topics="ACLs hide topics from the hooks. Allow the user with which brokers log in to each other the operation Describe on all topics."
