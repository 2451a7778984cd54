# shellcheck shell=bash
# A small client for Kafka's wire protocol, because each of Kafka's own tools needs seconds to start.
port=9092
request_timeout=10
largest_response=2147483647

fail() {
  echo "$*" >&2
  exit 1
}

# These functions write the types of the protocol.
put_int16() {
  local bytes
  printf -v bytes '\\x%02x' $(($1 >> 8 & 255)) $(($1 & 255))
  printf '%b' "$bytes"
}
put_int32() {
  put_int16 $(($1 >> 16))
  put_int16 "$1"
}
put_string() {
  put_int16 ${#1}
  printf '%s' "$1"
}
# put_header API_KEY VERSION is followed by the correlation id 1 and no client id.
put_header() {
  put_int16 "$1"
  put_int16 "$2"
  put_int32 1
  put_int16 -1
}

# request HOST COMMAND... sends what the command writes, and prints the bytes of the response as decimal numbers.
# It ends with 3 if the response is larger than `largest_response`.
request() {
  local host=$1 size
  shift
  size=$("$@" | wc -c)
  # shellcheck disable=SC2016 # The inner shell expands these variables.
  { put_int32 "$size" && "$@"; } | timeout "$request_timeout" bash -c '
    exec 3<> "/dev/tcp/$0/$1" && cat >&3 && read -r a b c d < <(dd bs=1 count=4 <&3 | od -An -tu1) || exit 1
    size=$((a << 24 | b << 16 | c << 8 | d))
    ((size <= $2)) || exit 3
    head -c "$size" <&3 | od -An -v -tu1' "$host" "$port" "$largest_response" 2> /dev/null
}

# Functions for awk that read these numbers. If the response ends too early, awk fails.
# shellcheck disable=SC2016 # awk reads this text.
decoder='
  function byte() {
    while (field >= NF) { if ((getline) <= 0) exit 1; field = 0 }
    return $(++field) + 0
  }
  function skip(count) { while (count-- > 0) byte() }
  function integer(width,  value) {
    value = byte()
    if (value > 127) value -= 256
    while (--width) value = value * 256 + byte()
    return value
  }
  # Most of a response consists of small 32-bit numbers, so these are read in one step.
  function int32() {
    if (field + 4 > NF || $(field + 1) + $(field + 2) > 0) return integer(4)
    field += 4
    return $(field - 1) * 256 + $field
  }
  function string(  left, text) {
    for (left = integer(2); left > 0; left--) text = text sprintf("%c", byte())
    return text
  }
  function id_list(  left, text) {
    for (left = int32(); left > 0; left--) text = text "," int32()
    return text ","
  }'

# Metadata, version 4, for the named topics or else for all. It creates no topic.
put_metadata_request() {
  local topic
  put_header 3 4
  put_int32 $(($# ? $# : -1))
  for topic; do put_string "$topic"; done
  printf '\0'
}

# Prints a Metadata response as lines of three kinds. Lists of ids have the form ,0,1,2, and -1 means that there is no leader.
#   broker ID HOST RACK                              for each broker that is registered and not fenced
#   topic NAME ERROR_CODE
#   partition TOPIC NUMBER LEADER REPLICAS IN_SYNC
decode_metadata() {
  awk "$decoder"'
    BEGIN {
      skip(8)
      for (brokers = int32(); brokers > 0; brokers--) {
        id = int32(); host = string(); skip(4); rack = string()
        gsub(" ", "_", rack)
        print "broker", id, host, rack
      }
      string(); skip(4)
      for (topics = int32(); topics > 0; topics--) {
        error = integer(2); topic = string(); skip(1)
        print "topic", topic, error
        for (partitions = int32(); partitions > 0; partitions--) {
          skip(2); number = int32(); leader = int32(); replicas = id_list(); in_sync = id_list()
          print "partition", topic, number, leader, replicas, in_sync
        }
      }
    }'
}

# metadata HOST [TOPIC...]
metadata() { request "$1" put_metadata_request "${@:2}" | decode_metadata; }

# select_from METADATA PROGRAM [OPTION...] runs an awk program on the lines of `metadata`, with names for the fields of a partition.
select_from() {
  # shellcheck disable=SC2016 # awk reads this text.
  printf '%s\n' "$1" | awk -v me="$GUARDIAN_ORDINAL" "${@:3}" '
    function has(list, id) { return index(list, "," id ",") > 0 }
    function count(list,  parts) { return split(list, parts, ",") - 2 }
    { is_partition = $1 == "partition"; topic = $2; name = $2 "-" $3; leader = $4; replicas = $5; in_sync = $6 }
    { is_under_replicated = is_partition && count(in_sync) < count(replicas) }
    '"$2"
}

# DescribeQuorum, version 0, for partition 0 of the metadata log.
put_quorum_request() {
  put_header 55 0
  printf '\0\x02\x13__cluster_metadata\x02\0\0\0\0\0\0\0'
}

# Prints `leader ID EPOCH` of the KRaft controllers, or `error CODE`. The broker forwards the request, so without a quorum no answer comes.
controller_quorum() {
  request 127.0.0.1 put_quorum_request | awk "$decoder"'
    BEGIN {
      skip(5); error = integer(2)
      if (!error) { skip(25); error = integer(2) }
      if (error) { print "error", error; exit }
      id = int32(); epoch = int32()
      print "leader", id, epoch
    }'
}
