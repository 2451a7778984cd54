# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
# Kafka's producer would take seconds for each number, so these functions speak its protocol. They pass bytes as escapes for printf.
int() { printf '\\x%02x\\x%02x\\x%02x\\x%02x' $(($1 >> 24 & 255)) $(($1 >> 16 & 255)) $(($1 >> 8 & 255)) $(($1 & 255)); }
bytes() { printf '\\x%02x' "$@"; }
crc32c() {
  crc=4294967295
  for byte; do
    crc=$((crc ^ byte))
    for _ in 1 2 3 4 5 6 7 8; do crc=$((crc >> 1 ^ (crc & 1) * 0x82f63b78)); done
  done
  echo $((crc ^ 4294967295))
}
# send HOST REQUEST COUNT prints the first COUNT bytes of the response.
send() {
  timeout 3 bash -c 'exec 3<> /dev/tcp/$0/9092; printf "$1" >&3; dd bs=1 count=$2 <&3 | od -An -v -tx1 | xargs' "$@" 2> /dev/null
}
# The name of the topic has seven letters.
one_topic() { printf '%s' "$(int 1)\\x00\\x07$1"; }
# Metadata, version 0, which creates the topic if it is missing.
metadata() { printf '%s' "$(int 23)$(int $((3 << 16)))$(int 1)\\xff\\xff$(one_topic "$1")"; }
# The part of a record batch between its checksum and its only record: no compression, no timestamps and no producer id.
batch_header="0 0 0 0 0 0 $(yes 255 | head -n 30 | xargs) 0 0 0 1"
# produce TOPIC RECORD CHECKSUM sends Produce, version 3, with acks=all. Only the leader answers without an error.
produce() {
  size=$((21 + $(echo $batch_header $2 | wc -w)))
  request=$(int $((size + 43)))$(int 3)$(int 1)$(int -1)'\xff\xff'$(int 2000)$(one_topic "$1")$(int 1)$(int 0)$(int $size)
  request=$request$(int 0)$(int 0)$(int $((size - 12)))$(int -1)'\x02'$(int "$3")$(bytes $batch_header $2)
  for leader in ${leader:-} 0 1 2 3; do
    if send "kafka-$leader.kafka" "$request" 31 | grep -qE '^(.. ){29}00 00$'; then return; fi
  done
  send kafka "$(metadata "$1")" 4; false
}
# A record has its length, attributes, two deltas, no key, the length of its value, the value, and no headers. Lengths are doubled.
put() {
  record="$((2 * (${#1} + 8))) 0 0 0 1 $((2 * (${#1} + 2))) $(printf '<%s>' "$1" | od -An -tu1) 0"
  produce written "$record" "$(crc32c $batch_header $record)"
}
# Writes 52 MB with Kafka's own producer, which exits with 0 even if records fail.
fill() {
  set -- /usr/lib/jvm/*/bin/java
  "$1" -Xmx96m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp '/opt/kafka/libs/*' org.apache.kafka.tools.ProducerPerformance --topic filling \
    --num-records 520 --record-size 100000 --throughput -1 --producer-props bootstrap.servers=127.0.0.1:9092 acks=all buffer.memory=8000000 \
    batch.size=900000 request.timeout.ms=5000 2>&1 | grep '^520 records sent.*50th'
}
numbers() { cat /var/lib/kafka/data/logs/written-0/*.log | tr -c '<>0-9' '\n' | grep -o '<[0-9]*>' | tr -d '<>'; }
# None until the answer to Metadata ends with three replicas, and three that are in sync.
members() {
  bash -c 'exec 3<> /dev/tcp/127.0.0.1/9092; printf "$0" >&3; timeout 1 cat <&3' "$(metadata written)" > /tmp/metadata
  tail -c 32 /tmp/metadata | od -An -v -tu1 | xargs | grep -qE '^(0 0 0 3( [0-9]+){12} ?){2}$' && tr -c 'a-z0-9-' '\n' < /tmp/metadata | grep -o 'kafka-[0-9]$'
}
# Gives the fourth broker the place of the third.
use_new_member() {
  echo '{"version": 1, "partitions": [{"topic": "written", "partition": 0, "replicas": [3, 0, 1]}]}' > /tmp/plan
  KAFKA_HEAP_OPTS=-Xmx128m /opt/kafka/bin/kafka-reassign-partitions.sh --bootstrap-server 127.0.0.1:9092 --execute --reassignment-json-file /tmp/plan
}
