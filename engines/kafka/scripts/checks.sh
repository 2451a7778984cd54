# shellcheck shell=bash
# shellcheck disable=SC2016,SC2154 # awk reads the quoted programs, and broker.sh includes the files that set the variables.
# Checks that the hooks ask about the right broker, and that they see all topics.
data_folder=${DATA_FOLDER:-/var/lib/kafka/data/logs}

# Prints a message unless it is the same as the previous one.
report() {
  if [ "$*" != "${last_report:-}" ]; then echo "$*"; fi
  last_report=$*
}

has_data() { [ -e "$data_folder/meta.properties" ]; }

# Prints the topics of which the volume has a partition.
topics_on_volume() {
  local folder
  for folder in "$data_folder"/*/; do
    if [[ $folder =~ ([a-zA-Z0-9._-]+)-[0-9]+/$ && ${BASH_REMATCH[1]} != __cluster_metadata ]]; then echo "${BASH_REMATCH[1]}"; fi
  done | sort -u
}

require_own_node_id() {
  local node_id
  has_data || return 0
  node_id=$(awk -F= '$1 == "node.id" { print $2 }' "$data_folder/meta.properties")
  [ "$node_id" = "$GUARDIAN_ORDINAL" ] ||
    fail "$data_folder/meta.properties has node.id=$node_id, but the ordinal of $GUARDIAN_POD is $GUARDIAN_ORDINAL." \
      "The hooks would act on another broker. Use this policy only where each node.id is the ordinal of its pod."
}

# A broker that advertises the name of a pod must have the ordinal of that pod as its id.
require_ordinals_as_ids() {
  local mismatch
  mismatch=$(select_from "$1" '
    $1 == "broker" && !found && index($3, prefix) == 1 {
      split(substr($3, length(prefix) + 1), labels, ".")
      if (labels[1] ~ "^[0-9]+$" && labels[1] != $2) { print prefix labels[1] " has node.id=" $2; found = 1 }
    }' -v prefix="$GUARDIAN_SET-") || exit
  [ -z "$mismatch" ] ||
    fail "The broker in $mismatch. The hooks would act on another broker. Use this policy only where each node.id is the ordinal of its pod."
}

# A list of all topics silently omits those that ACLs hide, but a request for a topic by name gets error 29, TOPIC_AUTHORIZATION_FAILED.
require_visible_topics() {
  local hidden
  hidden=$(select_from "$1" '$1 == "topic" && $3 == 29 { hidden = topic } END { print hidden }') || exit
  [ -z "$hidden" ] ||
    fail "ACLs hide topics such as $hidden from the hooks, which connect to port $port without a login. Allow them to see all:" \
      "kafka-acls.sh --add --allow-principal User:ANONYMOUS --operation Describe --topic '*'"
}

# Returns 1 if the broker at this host does not answer, and ends the script if its answers would mislead the hooks.
# The topic any-topic need not exist: it shows whether topics are hidden of which this volume has no partition.
inspect_broker() {
  local answer topics
  mapfile -t topics < <(topics_on_volume)
  answer=$(metadata "$1" any-topic "${topics[@]}") || return 1
  require_ordinals_as_ids "$answer"
  require_visible_topics "$answer"
}

await_own_broker() {
  require_own_node_id
  until inspect_broker 127.0.0.1; do
    report "Waiting for the broker to answer on port $port."
    sleep 1
  done
}
