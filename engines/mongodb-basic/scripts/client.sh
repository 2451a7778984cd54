# shellcheck shell=bash disable=SC2034,SC2154 # The included files and the scripts that include this one share variables.
# Finds the port and TLS of the mongod in this container, and sends `hello` in the wire protocol. That needs no login, and no mongosh.
. ../../shared/pod.sh
. ../../shared/connection.sh
declare -A settings=() field_patterns=()

# Prints each flag of the server as `NAME VALUE`. A flag without a value is `true`.
print_flags() {
  printf '%s\n' "$server_arguments" | awk '
    name && $0 !~ "^-" { print name, $0 }
    { name = "" }
    sub("^--?", "") { if (sub("=", " ")) print; else { name = $0; print name, "true" } }'
}

# Prints each value of a configuration file as `net.port 27017`, or as `port 27017` if the file has the old format.
print_file_settings() {
  awk '
    { sub("(^|[ \t])#.*", "") }
    $0 ~ "^[A-Za-z_]+ *=" { sub(" *= *", " "); print; next }
    match($0, "^ *[A-Za-z.]+:") {
      key = substr($0, 1, RLENGTH - 1); value = substr($0, RLENGTH + 1); indent = gsub(" ", "", key)
      while (depth && indents[depth] >= indent) depth--
      depth++; indents[depth] = indent; paths[depth] = (depth > 1 ? paths[depth - 1] "." : "") key
      print paths[depth], value
    }' "$1" | tr -d "\"'\r"
}

add_settings() {
  local name value
  while read -r name value; do
    if [ -n "$value" ]; then settings[$name]=$value; fi
  done
}

# setting NAME... prints the first of these settings that the server has. Flags win over the file, so they are named first.
setting() {
  local name
  for name; do
    if [ -n "${settings[$name]:-}" ]; then printf '%s\n' "${settings[$name]}"; return; fi
  done
}

# setting_matches PATTERN NAME... tests the value that `setting` would print, without starting a process.
setting_matches() {
  local name
  for name in "${@:2}"; do
    # shellcheck disable=SC2053 # It is a pattern.
    if [ -n "${settings[$name]:-}" ]; then [[ ${settings[$name]} = $1 ]]; return; fi
  done
  return 1
}

# If the server demands a client certificate, the hooks use the one with which it connects to other members.
set_up_tls() {
  uses_tls=true
  [ -n "$(setting tlsCAFile sslCAFile net.tls.CAFile net.ssl.CAFile tlsUseSystemCA setParameter.tlsUseSystemCA)" ] || return 0
  [ "$(setting {tls,ssl,net.tls.,net.ssl.}{A,a}llowConnectionsWithoutCertificates)" != true ] || return 0
  key_store=$(setting {tls,ssl}ClusterFile net.{tls,ssl}.clusterFile) key_password=$(setting {tls,ssl}ClusterPassword net.{tls,ssl}.clusterPassword)
  if [ -z "$key_store" ]; then
    key_store=$(setting tlsCertificateKeyFile sslPEMKeyFile net.tls.certificateKeyFile net.ssl.PEMKeyFile)
    key_password=$(setting tlsCertificateKeyFilePassword sslPEMKeyPassword net.tls.certificateKeyFilePassword net.ssl.PEMKeyPassword)
  fi
  key_store=$(server_path "$key_store")
}

# Sets `host` and `port`.
choose_port() {
  local addresses
  port=$(setting port net.port) addresses=$(setting bind_ip net.bindIp) host=127.0.0.1
  if setting_matches true shardsvr || setting_matches shardsvr sharding.clusterRole; then port=${port:-27018}; fi
  if setting_matches true configsvr || setting_matches configsvr sharding.clusterRole; then port=${port:-27019}; fi
  port=${port:-27017}
  if ! setting_matches true bind_ip_all net.bindIpAll && [[ ! $addresses =~ 127.0.0.1|localhost|0.0.0.0 ]]; then host=$(local_address "${addresses%%,*}"); fi
  if setting_matches 'require*' tlsMode sslMode net.tls.mode net.ssl.mode; then set_up_tls; fi
}

find_server() {
  local file
  find_process mongod || return 1
  settings=()
  add_settings < <(print_flags)
  file=$(server_path "$(setting config f)")
  if [ -r "$file" ]; then add_settings < <(print_file_settings "$file"; print_flags); fi
  choose_port
}

# send_hello HOST PORT leaves the bytes of the response in `response`, as hexadecimal numbers with a space before each.
send_hello() {
  response=$(
    open_connection "$1" "$2" || exit 1
    # An OP_MSG with the document {hello: 1, $db: "admin"}.
    # shellcheck disable=SC2016 # $db is the name of a field.
    printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
    receive_bytes 4 && ((bytes[2] + bytes[3] == 0)) || exit 1
    length=$((bytes[0] + (bytes[1] << 8) - 4))
    reader=(od -An -v -tx1 "-w$length" -N "$length")
    # With TLS, this subshell has to stay until it has ended the tunnel.
    if $uses_tls; then "${reader[@]}"; else exec "${reader[@]}"; fi <&4
  ) && find_field 08 isWritablePrimary && return
  # Nothing watches a program after `exec`. This call ends the script if od was at fault, and not the server.
  od /dev/null > /dev/null
  return 1
}

require_hello() {
  find_server || fail "mongod does not run in $GUARDIAN_POD. Read its log: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
  send_hello "$host" "$port" || fail "mongod does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
}

# find_field TYPE NAME leaves the bytes from a BSON element's value on in `value`, three characters for each. It fails if there is no such element.
find_field() {
  local pattern=${field_patterns[$2]:-} byte i
  if [ -z "$pattern" ]; then
    for ((i = 0; i < ${#2}; i++)); do
      printf -v byte ' %02x' "'${2:i:1}"
      pattern+=$byte
    done
    field_patterns[$2]=$pattern
  fi
  pattern=" $1$pattern 00 "
  [[ $response =~ $pattern.* ]] && value=${BASH_REMATCH[0]:${#pattern}}
}

is_true() { find_field 08 "$1" && [ "${value:0:2}" = 01 ]; }

# find_number TYPE NAME leaves a 64-bit number in `value`, such as a date in milliseconds or a timestamp of the oplog.
find_number() {
  find_field "$1" "$2" || return 1
  value=${value:0:24}
  value=$((16#${value:21:2}${value:18:2}${value:15:2}${value:12:2}${value:9:2}${value:6:2}${value:3:2}${value:0:2}))
}

number_field() { find_number "$@" && echo "$value"; }

text_field() {
  find_field 02 "$1" || return 1
  value=${value:11}
  value=${value%% 00*}
  printf '%b\n' "${value// /\\x}"
}

# A server that waits for its replica set has `isreplicaset` in place of `setName`.
is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

# On an empty volume, the images first run a standalone server in the background, to create the users.
is_temporary_server() { is_standalone && setting_matches true fork; }

# Prints the timestamp of the last entry in the oplog. Its upper half is the time in seconds.
last_write() { number_field 11 ts; }

# Prints that timestamp of the primary which this member knows.
last_write_of_primary() (
  primary=$(text_field primary) && send_hello "${primary%:*}" "${primary##*:}" && is_true isWritablePrimary && last_write
)
