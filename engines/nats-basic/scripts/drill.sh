#!/bin/sh
# The commands of `guardian drill`, which runs them only in its own copy of the database. The image has no NATS client, so they
# speak the protocol through nc, without TLS. They log in with NATS_USER and NATS_PASSWORD, or with NATS_TOKEN.
set -eu
. ./client.sh
: "${NATS_CLIENT_PORT:=4222}"

# converse SUBJECT BODY reads the server's lines, writes to descriptor 3, and prints the reply.
converse() {
  inbox=_INBOX.drill.$(od -An -N8 -tx1 /dev/urandom | tr -d ' ')
  while read -r line; do
    case $line in
    INFO*'"tls_required":true'*) fail "The drill's client cannot use TLS. For the drill, turn off TLS on the port for clients";;
    INFO*)
      printf 'CONNECT {"verbose":false,"headers":true,"no_responders":true,"user":"%s","pass":"%s","auth_token":"%s"}\r\n' \
        "${NATS_USER:-}" "${NATS_PASSWORD:-}" "${NATS_TOKEN:-}" >&3
      printf 'SUB %s 1\r\nPUB %s %s %s\r\n%s\r\n' "$inbox" "$1" "$inbox" ${#2} "$2" >&3
      break;;
    esac
  done
  while read -r line; do
    case $line in
    PING*) printf 'PONG\r\n' >&3;;
    MSG* | HMSG*) read -r line; printf '%s\n' "$line"; return;;
    -ERR*) fail "NATS says $line";;
    esac
  done
  fail "NATS does not answer"
}

# request HOST SUBJECT BODY prints the reply. A FIFO keeps the connection open until then.
request() {
  fifo=${GUARDIAN_SCRATCH:-/guardian}/nats-request-$$
  [ -w "${fifo%/*}" ] || fifo=/tmp/nats-request-$$
  rm -f "$fifo"; mkfifo "$fifo"
  # shellcheck disable=SC2094 # It is a FIFO.
  timeout 2 nc "$1" "$NATS_CLIENT_PORT" < "$fifo" | { rm "$fifo"; converse "$2" "$3"; } 3> "$fifo"
}

# shellcheck disable=SC2016 # $JS is a part of the subject.
api='$JS.API.STREAM'
create_stream() {
  request "$GUARDIAN_HOST" "$api.CREATE.guardian-drill" "{\"name\":\"guardian-drill\",\"subjects\":[\"guardian-drill.*\"],\"num_replicas\":$1}"
}

write_number() {
  reply=$(request "$GUARDIAN_HOST" "guardian-drill.$GUARDIAN_NUMBER" x)
  case $reply in
  *'"error"'*) ;;
  *'"seq"'*) return;;
  *503*) case $(create_stream 3) in *"non-clustered"*) create_stream 1 > /dev/null;; esac;;
  esac
  fail "JetStream has not stored the message: $reply"
}

# Only the stream's leader lists subjects. They count for this server once its own replica has as many messages.
list_numbers() {
  reply=$(request 127.0.0.1 "$api.INFO.guardian-drill" '{"subjects_filter":"guardian-drill.*"}')
  goal=$(value messages "$reply")
  [ -n "$goal" ] || fail "JetStream does not describe the stream: $reply"
  streams=$(monitor 'jsz?streams=true' | tr -d ' \n')
  case $streams in
  *'"name":"guardian-drill"'*) own=$(value messages "${streams#*'"name":"guardian-drill"'}");;
  *) [ "$(value cluster_size "$streams")" -gt 3 ] || fail "This server has no replica of the stream"; echo none; return;;
  esac
  [ "$own" -ge "$goal" ] || fail "This server has $own messages, and the stream's leader has $goal"
  echo "$reply" | grep -oE '"guardian-drill\.[0-9]+"' | tr -dc '0-9\n'
}

case $GUARDIAN_HOOK in drill.write) write_number;; drill.list) list_numbers;; esac
