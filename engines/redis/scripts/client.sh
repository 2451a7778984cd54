# shellcheck shell=sh
# Finds out how to reach Redis or Valkey, and sets REDIS_PORT, REDISCLI_AUTH and REDIS_CLI. The last is the client with its options
# for port, TLS and user. Use it without quotes where the function `cli` does not fit: timeout 1 $REDIS_CLI -h HOST ping
#
# Redis overwrites its own arguments, so the settings come from variables and from the files on the container's volumes. The server
# is asked only if there is a choice. The keys of `with` set the variables HOOK_*, which come first.

# Sets `server_process` and `server_port` from a process title such as `redis-server *:6379`.
find_server_process() {
  server_process='' server_port=''
  for _process in /proc/[0-9]*; do
    { read -r _title < "$_process/comm"; } 2> /dev/null || continue
    case $_title in redis-server | valkey-server) ;; *) continue;; esac
    { read -r _title _address _mode < "$_process/cmdline"; } 2> /dev/null || true
    case $_address$_mode in *sentinel*) continue;; esac
    server_process=$_process
    case ${_address##*:} in "" | *[!0-9]*) ;; *) server_port=${_address##*:};; esac
    return
  done
}

# Lists the files with settings, passwords and certificates. Writable volumes come first: a start script completes its files there.
find_files() {
  _writable='' _read_only='' config_files='' sentinel_files='' password_files='' tls_folder=${HOOK_TLS_FOLDER:-}
  if [ -r /proc/mounts ]; then
    while read -r _ _folder _ _options _; do
      case ${_folder#/} in "" | proc* | sys* | dev* | guardian* | etc/resolv.conf | *run/secrets/*.*) continue;; esac
      case $_options in rw*) _writable="$_writable $_folder";; *) _read_only="$_read_only $_folder";; esac
    done < /proc/mounts
  fi
  for _folder in ${HOOK_CONFIG_FILE:-} $_writable $_read_only /etc/redis /etc/valkey /usr/local/etc/redis /usr/local/etc/valkey; do
    for _file in "$_folder" "$_folder"/* "$_folder"/conf/* "$_folder"/redis/*.conf "$_folder"/valkey/*.conf; do
      if [ ! -f "$_file" ] || [ ! -r "$_file" ]; then continue; fi
      case ${_file##*/} in
      nodes*.conf | *.sh) ;;
      *sentinel*.conf) sentinel_files="$sentinel_files $_file";;
      *.conf | *.acl) config_files="$config_files $_file";;
      *password*) password_files="$password_files $_file";;
      *.key | *key.pem) : "${tls_folder:=${_file%/*}}";;
      *) [ "$_file" != "${HOOK_CONFIG_FILE:-}" ] || config_files="$config_files $_file";;
      esac
    done
  done
}

# Prints `login USER PASSWORD` for each password, the likeliest first, and `NAME VALUE` for the other settings.
print_settings() {
  # Its caller runs it in a subshell.
  export REDISCLI_AUTH="$given_password" VALKEYCLI_AUTH="$given_valkey_password" REDIS_PORT="$given_port"
  # shellcheck disable=SC2086 # It is a list.
  awk -v password_files="$password_files" '
    function login(user, password) { if (password != "" && !seen[user, password]++) print "login", user, password }
    function first_line(file,  line) { if (file != "") { getline line < file; close(file) } return line }
    function variable(name) { return ENVIRON["REDIS_" name] != "" ? ENVIRON["REDIS_" name] : ENVIRON["VALKEY_" name] }
    function take(name, text) { if (text != "" && (!(name in value) || source[name] == FILENAME)) { value[name] = text; source[name] = FILENAME } }
    function take_variable(name, text) { if (text != "" && !(name in value)) { value[name] = text; source[name] = "variable" } }
    BEGIN {
      user = ENVIRON["HOOK_USER"] != "" ? ENVIRON["HOOK_USER"] : variable("USERNAME") != "" ? variable("USERNAME") : "default"
      login(user, first_line(ENVIRON["HOOK_PASSWORD_FILE"]))
      login(user, ENVIRON["VALKEYCLI_AUTH"]); login(user, ENVIRON["REDISCLI_AUTH"])
      login(user, first_line(variable("PASSWORD_FILE"))); login(user, variable("PASSWORD"))
      for (name in ENVIRON) if (name ~ /^((REDIS|VALKEY)_.*)?(PASS|PASSWORD|AUTH)$/ && name !~ "TLS|SENTINEL|EMPTY") login(user, ENVIRON[name])
      for (n = split(variable("ARGS") " " variable("EXTRA_FLAGS"), words, " "); n > 1; n--) if (words[n - 1] == "--requirepass") login("default", words[n])
      if (variable("TLS_ENABLED") ~ /^(yes|true)$/) {
        take_variable("tls-port", variable("TLS_PORT")); take_variable("tls-port", variable("TLS_PORT_NUMBER")); take_variable("tls-port", 6379)
        take_variable("tls-replication", "yes"); take_variable("tls-ca-cert-file", variable("TLS_CA_FILE"))
        take_variable("tls-cert-file", variable("TLS_CERT_FILE")); take_variable("tls-key-file", variable("TLS_KEY_FILE"))
      }
      # For a Service with the name redis, Kubernetes sets REDIS_PORT to a URL.
      if (variable("PORT") ~ /^[0-9]+$/) take_variable("port", variable("PORT"))
      take_variable("dir", variable("DATA_DIR"))
    }
    { sub(/\r$/, ""); text = $0; sub(/^[ \t]*[^ \t]+[ \t]+/, "", text); gsub(/^["\047]|["\047]?[ \t]*$/, "", text) }
    $1 == "requirepass" { login("default", text) }
    $1 == "user" && / [+]@all| allcommands/ { for (n = 3; n <= NF; n++) if ($n ~ /^>/) login($2, substr($n, 2)) }
    $1 ~ /^(port|dir|appendonly|tls-[a-z-]*(port|cert-file|key-file|replication|clients)|(master|primary)(auth|user))$/ { sub(/^primary/, "master", $1); take($1, text) }
    END {
      for (n = split(password_files, files, " "); n > 0; n--) login(user, first_line(files[n]))
      login(value["masteruser"] != "" ? value["masteruser"] : "default", value["masterauth"])
      take_variable("port", variable("PORT_NUMBER"))
      for (name in value) print name, value[name]
    }' $config_files /dev/null 2> /dev/null
}

# setting_of NAME sets `value` to what print_settings has found.
setting_of() {
  case $settings in *"$NEWLINE$1 "*) value=${settings#*"$NEWLINE$1 "} value=${value%%"$NEWLINE"*};; *) value='';; esac
}

# add_tls_file OPTION SETTING FILE... adds the file of the setting, or else the first of the others that exists.
add_tls_file() {
  _option=$1
  setting_of "tls-client-$2"
  [ -n "$value" ] || setting_of "tls-$2"
  shift 2
  for _file in "$value" "$@"; do
    if [ -f "$_file" ] && [ -r "$_file" ]; then tls_options="$tls_options $_option $_file"; return; fi
  done
  return 1
}

# Sets `transports` to `PORT` and `PORT/tls`, the likelier first, and `tls_options`.
find_transports() {
  setting_of port; _plain=${value:-6379}
  setting_of tls-port; _secure=${value#0}
  setting_of tls-replication
  if [ -n "$_secure" ] && { [ "$_plain" = 0 ] || [ "$value" = yes ]; }; then
    transports="${HOOK_PORT:-$_secure}/tls ${HOOK_PORT:-${server_port:-$_secure}}"
  else
    transports=${HOOK_PORT:-${server_port:-$_plain}}
    [ -n "$tls_folder" ] || return 0
    # A plain attempt at a TLS port leaves an error in the server's log, so `role` notes what has worked.
    if [ -e "${GUARDIAN_DIR:-/guardian}/redis-has-tls" ]; then transports="$transports/tls $transports"; else transports="$transports $transports/tls"; fi
  fi
  tls_options=--tls _in=${tls_folder:-.}
  add_tls_file --cacert ca-cert-file "$_in"/ca.* "$_in"/*[Cc][Aa].crt "$_in"/*[Cc][Aa].pem || tls_options="$tls_options --insecure"
  setting_of tls-auth-clients
  if [ "$value" != no ] && add_tls_file --key key-file "$_in"/client.key "$_in"/tls.key "$_in"/[!c]*.key "$_in"/*key.pem; then
    add_tls_file --cert cert-file "${_file%.key}.crt" "${_file%key.pem}cert.pem" "${_file%?key.pem}.pem" "${_file%.key}.pem" || true
  fi
}

# use_connection TRANSPORT LOGINS takes the first line of LOGINS. Without one, it uses no password.
use_connection() {
  REDIS_PORT=${1%/tls} REDIS_CLI=$client_program _login=${2%%"$NEWLINE"*}
  [ "$REDIS_PORT" = 6379 ] || REDIS_CLI="$REDIS_CLI -p $REDIS_PORT"
  case $1 in */tls) REDIS_CLI="$REDIS_CLI $tls_options";; esac
  case $_login in "login "*) _login=${_login#login };; *) unset REDISCLI_AUTH; return;; esac
  [ "${_login%% *}" = default ] || REDIS_CLI="$REDIS_CLI --user ${_login%% *}"
  export REDISCLI_AUTH="${_login#* }"
}

# try_logins HOST TRANSPORT keeps the first login with which the server tells its role.
try_logins() {
  _logins=${settings#"$NEWLINE"}
  while :; do
    use_connection "$2" "$_logins"
    # shellcheck disable=SC2086 # It has options.
    case $(timeout 1 $REDIS_CLI -h "$1" role 2>&1) in
    master* | slave*) return 0;;
    *AUTH* | *NOPERM*) known_transport=$2;;
    *) return 1;;
    esac
    case $_logins in "login "*) _logins=${_logins#*"$NEWLINE"};; *) return 1;; esac
  done
}

# find_connection HOST... chooses among the settings with the first host that answers, and otherwise takes the likeliest.
find_connection() {
  find_server_process
  find_files
  settings=$NEWLINE$(print_settings)$NEWLINE
  find_transports
  known_transport=''
  case $transports$settings in
  */tls"$NEWLINE"* | *"/tls "* | *"${NEWLINE}login "*)
    for _host; do
      for _transport in $transports; do
        if try_logins "$_host" "$_transport"; then note_transport; return; fi
        [ -z "$known_transport" ] || break 2
      done
    done;;
  esac
  use_connection "${known_transport:-${transports%% *}}" "${settings#"$NEWLINE"}"
}

note_transport() {
  case ${GUARDIAN_HOOK:-}.$_transport in role.*/tls) [ -e "${GUARDIAN_DIR:-/guardian}/redis-has-tls" ] || touch "${GUARDIAN_DIR:-/guardian}/redis-has-tls" 2> /dev/null || true;; esac
}

# Sets DATA_FOLDER, unless `with` has. The server works in that folder, but root may not look there in another user's process.
find_data_folder() {
  if [ -z "${DATA_FOLDER:-}" ] && [ -n "$server_process" ] && ! DATA_FOLDER=$(readlink "$server_process/cwd" 2> /dev/null); then
    if _reply=$(cli config get dir 2> /dev/null); then DATA_FOLDER=${_reply#dir"$NEWLINE"}; fi
  fi
  setting_of dir
  case $value in [!.]*) : "${DATA_FOLDER:=$value}";; *) : "${DATA_FOLDER:=/data}";; esac
}

# Waits until the server of this pod has loaded its data. Its start script may write the settings only now.
wait_for_server() {
  _tries=0
  until _answer=$(cli ping 2>&1) && [ "$_answer" = PONG ]; do
    sleep 0.2
    find_connection 127.0.0.1
    case $_answer in
    *MASTERDOWN*) return 0;;
    *LOADING*) _tries=0;;
    *NOAUTH*) case $(cli ping 2>&1) in *NOAUTH*) fail "$NO_LOGIN";; esac;;
    esac
    _tries=$((_tries + 1))
    [ $_tries -lt 600 ] || fail "Redis does not answer on port $REDIS_PORT ($_answer). Check its log, and run guardian check"
  done
}

cli() { $REDIS_CLI -e "$@"; }
# cli_on POD COMMAND... asks a pod by its name, its DNS name or its address.
cli_on() {
  case $1 in "$GUARDIAN_POD") host=127.0.0.1;; *[.:]*) host=$1;; *) host=$1.$GUARDIAN_SERVICE;; esac
  shift
  # shellcheck disable=SC2086 # It has options.
  timeout 3 $REDIS_CLI -e -h "$host" "$@"
}
# field NAME INFO prints one value of the output of INFO.
field() { echo "$2" | tr -d '\r' | sed -n "s/^$1://p"; }
# A server that has just started is a master, too. One that has received data before was a replica, and has been promoted.
is_promoted() { [ "$(field role "$1")" = master ] && [ "$(field total_net_repl_input_bytes "$1")" != 0 ]; }
fail() { echo "$1" >&2; exit 1; }

NEWLINE='
'
NO_LOGIN="Redis accepts no password that this container has. Put it into the variable REDISCLI_AUTH, or mount it and set with.passwordFile"
given_password=${REDISCLI_AUTH:-} given_valkey_password=${VALKEYCLI_AUTH:-} given_port=${REDIS_PORT:-}
unset VALKEYCLI_AUTH
if command -v redis-cli > /dev/null; then client_program=redis-cli; else client_program=valkey-cli; fi
case ${GUARDIAN_HOOK:-} in
drill.write | drill.session)
  # A Service may keep the usual port while the server has another one for TLS. Kubernetes names the Service's port in a variable.
  _variable=$(echo "${GUARDIAN_HOST:-}" | tr - _)_SERVICE_PORT
  if awk -v name="$_variable" 'BEGIN { exit ENVIRON[toupper(name)] != "6379" }'; then HOOK_PORT=6379; fi
  find_connection "${GUARDIAN_HOST:-}";;
*) find_connection 127.0.0.1;;
esac
