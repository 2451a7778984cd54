#!/bin/bash
# The commands of `guardian drill`, which runs them only in its own copy of the database. The brokers have to create topics
# automatically, with their default replication factor. The numbers are in partition 0.
set -eu
. ./client.sh
topic=guardian-drill
request_timeout=3

put_bytes() { printf %b "$(printf '\\x%02x' "$@")"; }

crc32c() {
  local crc=4294967295 byte
  for byte; do
    crc=$((crc ^ byte))
    for _ in 1 2 3 4 5 6 7 8; do crc=$((crc >> 1 ^ (crc & 1) * 0x82f63b78)); done
  done
  echo $((crc ^ 4294967295))
}

# Metadata, version 4, which creates the topic if it is missing.
put_creating_request() { put_header 3 4; put_int32 1; put_string $topic; put_bytes 1; }

# Produce, version 3, with acks=all and one batch. `batch` has its bytes after the checksum.
put_produce_request() {
  put_header 0 3; put_int16 -1; put_int16 -1; put_int32 2000
  put_int32 1; put_string $topic; put_int32 1; put_int32 0
  put_int32 $((21 + ${#batch[@]})); put_int32 0; put_int32 0; put_int32 $((9 + ${#batch[@]})); put_int32 -1; put_bytes 2
  put_int32 "$checksum"; put_bytes "${batch[@]}"
}

# produce TEXT sends one record to the leader of the partition.
produce() {
  local leader error
  leader=$(request "$GUARDIAN_HOST" put_creating_request | decode_metadata |
    awk '$1 == "broker" { host[$2] = $3 } $1 == "partition" && $3 == 0 { print host[$4] }')
  [ -n "$leader" ] || fail "$GUARDIAN_HOST names no leader for the topic $topic"
  # The batch has no compression, no timestamps and no producer id. Its record has no key and no headers, and lengths are doubled.
  # shellcheck disable=SC2207 # These commands print only numbers.
  batch=(0 0 0 0 0 0 $(printf '255 %.0s' {1..30}) 0 0 0 1 $((2 * (${#1} + 6))) 0 0 0 1 $((2 * ${#1})) $(printf %s "$1" | od -An -tu1) 0)
  checksum=$(crc32c "${batch[@]}")
  error=$(request "$leader" put_produce_request | awk "$decoder"'BEGIN { skip(8); string(); skip(8); print integer(2) }') ||
    fail "$leader does not answer"
  [ "$error" = 0 ] || fail "$leader answers with the error code $error"
}

case $GUARDIAN_HOOK in
drill.write) produce "<$GUARDIAN_NUMBER>";;
drill.list)
  partitions=$(metadata 127.0.0.1 $topic)
  if [ -n "$(select_from "$partitions" 'is_partition && name == topic "-0" && !has(replicas, me)')" ]; then echo none; exit; fi
  cat "${DATA_FOLDER:-/var/lib/kafka/data/logs}/$topic-0"/*.log | tr -c '<>0-9' '\n' | grep -o '<[0-9]*>' | tr -d '<>';;
drill.members)
  partitions=$(metadata 127.0.0.1 $topic)
  [ -z "$(select_from "$partitions" is_under_replicated)" ] || fail "The topic $topic is under-replicated"
  grep ^broker <<< "$partitions";;
drill.fill)
  java=$(command -v java || echo /usr/lib/jvm/*/bin/java) records=$((10 * GUARDIAN_MEGABYTES))
  # Kafka's own producer exits with 0 even if records fail.
  "$java" -Xmx96m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp '/opt/kafka/libs/*' org.apache.kafka.tools.ProducerPerformance \
    --topic guardian-filler --num-records $records --record-size 100000 --throughput -1 --producer-props bootstrap.servers=127.0.0.1:$port \
    acks=all buffer.memory=8000000 batch.size=900000 request.timeout.ms=5000 2>&1 | grep "^$records records sent.*50th";;
esac
