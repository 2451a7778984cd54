# shellcheck shell=bash disable=SC2034,SC2154 # The included files and the scripts that include this one share variables.
# Finds the client port of the ZooKeeper in this container, and asks it with the four-letter command `srvr`, which is always allowed.
. ../../shared/pod.sh
. ../../shared/properties.sh
. ../../shared/connection.sh

# Reads the system properties and the configuration file, which is the last argument. Each setting can be in either.
read_settings() {
  local file
  settings=()
  read_properties <(printf '%s\n' "$server_arguments" | sed -n 's/^-Dzookeeper\.//p')
  file=$(server_path "${server_arguments##*$'\n'}")
  if [ -f "$file" ]; then read_properties "$file"; fi
  file=$(server_path "${settings[dynamicConfigFile]:-}")
  if [ -f "$file" ]; then read_properties "$file"; fi
}

# Prints the [ADDRESS:]PORT after the semicolon in the line server.ID of this member.
address_in_member_list() {
  local id=''
  { read -r id < "$(server_path "${settings[dataDir]:-}")/myid"; } 2> /dev/null || true
  if [[ ${settings[server.$id]:-} =~ \;([^\;]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
}

# Unless ssl.clientAuth says otherwise, ZooKeeper demands a client certificate. The hooks then use that of the server.
set_up_tls() {
  uses_tls=true
  case ${settings[ssl.clientAuth]:-need} in [Nn][Oo][Nn][Ee] | [Ww][Aa][Nn][Tt]) return;; esac
  key_store=$(server_path "${settings[ssl.keyStore.location]:-}") key_store_password=${settings[ssl.keyStore.password]:-}
  if [ -r "${settings[ssl.keyStore.passwordPath]:-}" ]; then key_store_password=$(< "${settings[ssl.keyStore.passwordPath]}"); fi
}

# Sets `host` and `port`. A port without TLS comes first.
choose_port() {
  local address
  host=${settings[clientPortAddress]:-} port=${settings[clientPort]:-} uses_tls=false
  if [ -z "$port" ]; then
    address=$(address_in_member_list)
    port=${address##*:}
    if [[ $address = *:* ]]; then host=${address%:*}; fi
  fi
  if [[ -z $port && -n ${settings[secureClientPort]:-} ]]; then
    host=${settings[secureClientPortAddress]:-} port=${settings[secureClientPort]}
    set_up_tls
  fi
  host=$(local_address "$host") port=${port:-2181}
}

find_server() {
  find_process java 'QuorumPeerMain$|ZooKeeperServerMain$' && read_settings && choose_port
}

# Leaves the answer to `srvr` in `status`. Fails if there is none.
read_status() {
  status=$(
    open_connection "$host" "$port" && printf srvr >&3 || exit 1
    # The answer ends with the connection.
    IFS='' read -r -d '' -t "$patience" -u 4 answer 2> /dev/null || true
    echo "${answer:-}"
  ) && [[ $status = *"Mode: "* || $status = *"not currently serving"* ]]
}

require_status() {
  find_server || fail "ZooKeeper does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
  read_status || fail "ZooKeeper does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
}

# field NAME prints a value of the status.
field() {
  if [[ $status =~ $'\n'$1:\ ([^$'\n']*) ]]; then echo "${BASH_REMATCH[1]}"; fi
}

# A member of an ensemble has one of these modes only once it has synchronized with a leader.
serves() {
  [[ $(field Mode) =~ ^(leader|follower|observer|standalone)$ ]]
}

# Prints a line for each member in the configuration that votes.
voters() {
  local key
  for key in "${!settings[@]}"; do
    if [[ $key = server.* && ${settings[$key]} != *:observer* ]]; then echo "$key"; fi
  done
}
