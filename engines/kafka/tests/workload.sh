# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
int() { printf '\\x%02x\\x%02x\\x%02x\\x%02x' $(($1 >> 24 & 255)) $(($1 >> 16 & 255)) $(($1 >> 8 & 255)) $(($1 & 255)); }
# Kafka's producer would take seconds for each number, so this speaks its protocol. Prints so many bytes of the answer.
send() { timeout 3 bash -c 'exec 3<> /dev/tcp/$0/9092; printf "$1" >&3; dd bs=1 count=$2 <&3 | od -An -v -tx1 | xargs' "$@" 2> /dev/null; }
topic='\x00\x00\x00\x01\x00\x07written'
metadata=$(int 23)$(int $((3 << 16)))$(int 1)'\xff\xff'$topic
# Produce, version 0, with acks=all. Only the leader answers without an error. If none does, Metadata creates the topic.
put() {
  message='\x00\x00'$(int -1)$(int $((${#1} + 2)))"<$1>" size=$((${#1} + 16))
  sum=$(printf "$message" | gzip | tail -c 8 | od -An -N4 -tu4)
  produce=$(int $((size + 53)))$(int 0)$(int 1)'\xff\xff\xff\xff'$(int 2000)$topic$(int 1)$(int 0)$(int $((size + 12)))$(int 0)$(int 0)$(int $size)$(int $sum)$message
  for leader in ${leader:-} 0 1 2 3; do
    if send "kafka-$leader.kafka" "$produce" 31 | grep -E '^(.. ){29}00 00$'; then return; fi
  done
  send kafka "$metadata" 4; false
}
numbers() { cat /var/lib/kafka/data/logs/written-0/*.log | tr -c '<>0-9' '\n' | grep -o '<[0-9]*>' | tr -d '<>'; }
# None until the answer to Metadata ends with three replicas, and three that are in sync.
members() {
  bash -c 'exec 3<> /dev/tcp/127.0.0.1/9092; printf "$0" >&3; timeout 1 cat <&3' "$metadata" > /tmp/metadata
  tail -c 32 /tmp/metadata | od -An -v -tu1 | xargs | grep -qE '^(0 0 0 3( [0-9]+){12} ?){2}$' && tr -c 'a-z0-9-' '\n' < /tmp/metadata | grep -o 'kafka-[0-9]$'
}
# Gives the fourth broker the place of the third.
use_new_member() {
  echo '{"version": 1, "partitions": [{"topic": "written", "partition": 0, "replicas": [3, 0, 1]}]}' > /tmp/plan
  KAFKA_HEAP_OPTS=-Xmx128m /opt/kafka/bin/kafka-reassign-partitions.sh --bootstrap-server 127.0.0.1:9092 --execute --reassignment-json-file /tmp/plan
}
