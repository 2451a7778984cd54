#!/bin/bash
# shellcheck disable=SC2016 # awk reads the quoted programs.
# The commands of `guardian drill`, which runs them only in its own copy of the database. The numbers are in a topic with one partition.
set -eu
. ./client.sh
. ../../shared/mounts.sh
topic=guardian-drill
patience=3

# The clients' pod has no server. It takes the first user from the variables of the chart, and tries TLS if the port does not answer without.
find_service() {
  host=$GUARDIAN_HOST port=${DRILL_PORT:-9092}
  user=$(first_secret KAFKA_CLIENT_USER KAFKA_CLIENT_USERS) password=$(first_secret KAFKA_CLIENT_PASSWORD)
  user=${user%%[,;]*} password=${password:-$(first_secret KAFKA_CLIENT_PASSWORDS | sed 's/[,;].*//')}
  [ -n "$password" ] || user=''
  if read_metadata $topic; then return; fi
  find_mounted_certificate
  uses_tls=true CLIENT_CERTIFICATE_FILE=${CLIENT_CERTIFICATE_FILE:-$mounted_certificate} CLIENT_KEY_FILE=${CLIENT_KEY_FILE:-$mounted_key}
  read_metadata $topic || fail "$host does not answer on port $port, or rejects the login${user:+ of $user}"
}

put_bytes() { printf %b "$(printf '\\x%02x' "$@")"; }

crc32c() {
  local crc=4294967295 byte
  for byte; do
    crc=$((crc ^ byte))
    for _ in 1 2 3 4 5 6 7 8; do crc=$((crc >> 1 ^ (crc & 1) * 0x82f63b78)); done
  done
  echo $((crc ^ 4294967295))
}

# put_creation_request REPLICAS is CreateTopics, version 2, without assignments and settings.
put_creation_request() {
  put_header 19 2; put_int32 1; put_string $topic; put_int32 1; put_int16 "$1"; put_int32 0; put_int32 0; put_int32 2000; put_bytes 0
}

# Produce, version 3, with acks=all and one batch. `batch` has its bytes after the checksum.
put_produce_request() {
  put_header 0 3; put_int16 -1; put_int16 -1; put_int32 2000
  put_int32 1; put_string $topic; put_int32 1; put_int32 0
  put_int32 $((21 + ${#batch[@]})); put_int32 0; put_int32 0; put_int32 $((9 + ${#batch[@]})); put_int32 -1; put_bytes 2
  put_int32 "$checksum"; put_bytes "${batch[@]}"
}

# The client starts together with the brokers. It gives the others a minute to register after the first one has answered.
more_brokers_may_come() {
  local mark=/guardian/first-answer
  [ -s $mark ] || date +%s > $mark
  (($(date +%s) < $(< $mark) + 60))
}

# The topic gets three replicas, or one on each broker.
create_missing_topic() {
  local brokers
  [[ $cluster != *$'\n'partition* ]] || return 0
  brokers=$(echo "$cluster" | grep -c ^broker)
  if ((brokers < 3)) && more_brokers_may_come; then fail "Waiting for three brokers before the topic $topic is created"; fi
  request "$host" put_creation_request $((brokers < 3 ? brokers : 3)) > /dev/null
  fail "The topic $topic does not exist yet"
}

# produce TEXT sends one record to the leader of the partition.
produce() {
  local leader error
  leader=$(echo "$cluster" | awk '$1 == "broker" { host[$2] = $3 } $1 == "partition" { print host[$4] }')
  [ -n "$leader" ] || fail "$host names no leader for the topic $topic"
  # The batch has no compression, no timestamps and no producer id. Its record has no key and no headers, and lengths are doubled.
  # shellcheck disable=SC2207 # These commands print only numbers.
  batch=(0 0 0 0 0 0 $(printf '255 %.0s' {1..30}) 0 0 0 1 $((2 * (${#1} + 6))) 0 0 0 1 $((2 * ${#1})) $(printf %s "$1" | od -An -tu1) 0)
  checksum=$(crc32c "${batch[@]}")
  error=$(request "$leader" put_produce_request | awk "$decoder"'BEGIN { skip(8); string(); skip(8); print integer(2) }') ||
    fail "$leader does not answer"
  [ "$error" = 0 ] || fail "$leader answers with the error code $error"
}

list_numbers() {
  local folder
  if [ -n "$(query 'is_partition && !has(replicas, me)')" ]; then echo none; return; fi
  for folder in "${log_folders[@]}"; do
    if [ -d "$folder/$topic-0" ]; then cat "$folder/$topic-0"/*.log; fi
  done | tr -c '<>0-9' '\n' | grep -o '<[0-9]*>' | tr -d '<>'
}

if [ "$GUARDIAN_HOOK" = drill.write ]; then
  find_service
  create_missing_topic
  produce "<$GUARDIAN_NUMBER>"
  exit
fi
require_server
choose_listener || fail "$no_listener"
read_metadata $topic || fail "$(explain $?)"
case $GUARDIAN_HOOK in
drill.list) list_numbers;;
drill.members)
  [ -z "$(query is_under_replicated)" ] || fail "The topic $topic is under-replicated"
  echo "$cluster" | grep ^broker;;
esac
