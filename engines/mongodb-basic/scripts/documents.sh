# shellcheck shell=bash disable=SC2034,SC2154 # The files of one script share their variables.
# Logs in and reads a few documents with mongodump, which needs far less memory than mongosh.
. ../../shared/logins.sh

yaml_line() {
  local quote=\'
  printf "%s: '%s'\n" "$1" "${2//$quote/$quote$quote}"
}

# dump_as ADDRESS DATABASE USER PASSWORD OPTION... leaves mongodump's output in `response`, in the form of send_hello.
# It sets `code` to ok, rejected, unauthorized or failed. The password reaches the program through a pipe.
dump_as() {
  local options=(--host="$1" --port="$port") password=$4 certificate=${CLIENT_CERTIFICATE_FILE:-$key_store} output log
  if [[ $1 = *:* ]]; then options=(--host="[$1]:$port"); fi
  if [ -n "$3" ]; then options+=(--authenticationDatabase="$2" --username="$3"); fi
  if $uses_tls; then options+=(--ssl --tlsInsecure ${certificate:+"--sslPEMKeyFile=$certificate"}); fi
  output=$(
    exec 5>&1
    set -o pipefail
    log=$({ export GOMAXPROCS=1 GOGC=400; timeout 8 mongodump "${options[@]}" --config=<(yaml_line password "$password"; yaml_line sslPEMKeyPassword "$key_password") "${@:5}" < /dev/null |
      od -An -v -tx1 | tr -d '\n' >&5; } 2>&1) && { echo '=ok'; exit; }
    case $log in *AuthenticationFailed*) echo '=rejected';; *'(Unauthorized)'*) echo '=unauthorized';; *) echo '=failed';; esac
  )
  response=${output%=*} code=${output##*=}
  [ "$code" = ok ]
}

# Succeeds if the server demands a login.
has_access_control() {
  ! setting_matches true transitionToAuth security.transitionToAuth || return 1
  setting_matches true auth || setting_matches enabled security.authorization ||
    setting_matches '*' keyFile security.keyFile clusterAuthMode security.clusterAuthMode
}

ROOT_PASSWORDS=(MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD)

root_user() { first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER | grep . || echo root; }

# Prints the password with which members log in to each other. The file has one key, or a list of them.
member_key() {
  local file
  file=$(server_path "$(setting keyFile security.keyFile)")
  if [ -r "$file" ]; then { sed -n 's/^- //p' "$file" | awk 'NR == 1; END { exit !NR }' || cat "$file"; } | tr -d ' \t\r\n'; fi
}

# Prints a word that changes with each start of the server.
name_server_run() { echo "$server_pid-$(cut -d ' ' -f 22 "/proc/$server_pid/stat" 2> /dev/null)"; }

# try_login ADDRESS DATABASE USER PASSWORD OPTION... is dump_as, but does not repeat a rejected login for five minutes.
try_login() {
  local account="$1 $2.$3" state
  state="$(name_server_run) $4"
  if recall_failure "$account" "$state"; then return 1; fi
  if dump_as "$@"; then accepted_login="$2.$3 $4"; return; fi
  if [ "$code" = rejected ]; then note_failure "$account" "$state" 300 "$code"; fi
  return 1
}

# read_as_hooks OPTION... reads from the database admin with a login of the hooks.
read_as_hooks() {
  local key password
  has_access_control || { dump_as "$host" '' '' '' --db=admin "$@"; return; }
  password=$(first_secret "${ROOT_PASSWORDS[@]}")
  { [ -n "$password" ] && try_login "$host" admin "$(root_user)" "$password" --db=admin "$@"; } ||
    { key=$(member_key); [ -n "$key" ] && try_login "$host" local __system "$key" --db=admin "$@"; }
}

# Succeeds after `hello` if the server has its data. An arbiter has none, and a member that waits for its replica set or copies it has other data.
has_its_data() { ! is_temporary_server && { is_true isWritablePrimary || is_true secondary; }; }
