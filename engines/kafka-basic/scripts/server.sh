# shellcheck shell=bash disable=SC2034,SC2154 # The included files and the scripts that include this one share variables.
# Reads the configuration of the Kafka server in this container.
. ../../shared/pod.sh
. ../../shared/properties.sh

# The configuration file follows the main class, and --override changes its values.
read_settings() {
  local file
  settings=()
  file=$(server_path "$(printf '%s\n' "$server_arguments" | awk 'follows { print; exit } $0 == "kafka.Kafka" { follows = 1 }')")
  [ -r "$file" ] || return 1
  read_properties "$file"
  read_properties <(printf '%s\n' "${server_arguments##*kafka.Kafka}" | sed 's/^--override=//')
}

# Sets `log_folders`, `metadata_folder` and `node_id`. A broker under ZooKeeper may have its id only on the volume.
read_identity() {
  IFS=', ' read -ra log_folders < <(echo "${settings[log.dirs]:-${settings[log.dir]:-/tmp/kafka-logs}}")
  metadata_folder=${settings[metadata.log.dir]:-${log_folders[0]}}
  node_id=${settings[node.id]:-${settings[broker.id]:--1}}
  if [ "$node_id" = -1 ]; then node_id=$(sed -n 's/^broker.id=//p' "${log_folders[0]}/meta.properties" 2> /dev/null); fi
}

find_server() { find_process java '^kafka\.Kafka$' && read_settings && read_identity; }

require_server() {
  find_server || fail "Kafka does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
}

uses_kraft() { [ -n "${settings[process.roles]:-}" ]; }

is_broker() { [[ ${settings[process.roles]:-broker} = *broker* ]]; }
