# shellcheck shell=sh
# Finds the client and the address of OpenBao or Vault, and reads the state of a server, which needs no token.

fail() { echo "$1" >&2; exit 1; }

# Sets `scheme` and `port` from the client's variables, which may name a Service.
find_address() {
  address=${BAO_ADDR:-${VAULT_ADDR:-${BAO_API_ADDR:-${VAULT_API_ADDR:-}}}}
  case $address in https:*) scheme=https;; *) scheme=http;; esac
  port=${address##*:} port=${port%/}
  case $port in "" | *[!0-9]*) port=8200;; esac
  port=${HOOK_PORT:-$port} own_url=$scheme://127.0.0.1:$port
}

# cli URL ARGUMENT... runs the client, with the client certificate of its variables. No certificate has to name 127.0.0.1.
cli() (
  export BAO_ADDR="$1" VAULT_ADDR="$1" BAO_MAX_RETRIES=0 VAULT_MAX_RETRIES=0
  case $1 in "$own_url") export BAO_SKIP_VERIFY=true VAULT_SKIP_VERIFY=true;; esac
  shift
  exec "$client_program" "$@"
)

# get URL prints a page that needs no token.
get() {
  case $(command -v curl):$1 in
  :https*) timeout 2 wget -q -O - --no-check-certificate "$1";;
  :*) timeout 2 wget -q -O - "$1";;
  *) curl --silent --fail --insecure --max-time 2 "$1";;
  esac 2> /dev/null
}

# value KEY JSON prints the first text, number or truth value with this key.
value() {
  printf '%s\n' "$2" | awk -v key="\"$1\":" '!found && (found = index($0, key)) {
    text = substr($0, found + length(key)); sub(/^ *"?/, "", text); sub(/[",}].*/, "", text); print text }'
}

# has KEY VALUE looks for a truth value in `state`, without starting a process.
has() { case $state in *"\"$1\":$2"* | *"\"$1\": $2"*) ;; *) return 1;; esac; }

# Sets `state` to what `status` prints. The client is large and starts slowly, so it runs only where a plain request fails, as with
# client certificates.
read_state() {
  if state=$(get "$own_url/v1/sys/seal-status"); then
    has sealed true || state=$state,$(get "$own_url/v1/sys/leader") || state=''
  else
    state=$(BAO_CLIENT_TIMEOUT=3 VAULT_CLIENT_TIMEOUT=3 cli "$own_url" status -format=json 2> /dev/null) || true
  fi
  # shellcheck disable=SC2034 # The including scripts read it.
  if has sealed true; then
    role=sealed
  elif has sealed false && { has ha_enabled false || has is_self true; }; then
    role=active
  elif has sealed false && has ha_enabled true; then
    role=standby
  else
    role=''
    return 1
  fi
}

why_sealed() {
  if [ "$(value initialized "$state")" = false ]; then
    echo "$GUARDIAN_POD is not initialized, and has joined no cluster. Run \`$client_program operator raft join\` in it, or for a new cluster \`$client_program operator init\`"
  elif [ "$(value type "$state")" = shamir ]; then
    echo "$GUARDIAN_POD is sealed. To unseal it, run this once for each key: kubectl -n $GUARDIAN_NAMESPACE exec -it $GUARDIAN_POD -- $client_program operator unseal"
  else
    echo "$GUARDIAN_POD is sealed, because auto-unseal has not succeeded. The log of its container says why"
  fi
}

# Succeeds if the client has a token. It reads its own variable, or the file that `login` has left in the home folder.
find_token() {
  token=${BAO_TOKEN:-${VAULT_TOKEN:-}}
  [ -z "${HOOK_TOKEN_FILE:-}" ] || token=$(cat "$HOOK_TOKEN_FILE") || return 1
  if [ -n "$token" ]; then export BAO_TOKEN="$token" VAULT_TOKEN="$token"; else [ -n "${HOME:-}" ] && [ -s "$HOME/.vault-token" ]; fi
}

if command -v bao > /dev/null; then client_program=bao; else client_program=vault; fi
# A server that is asked through a proxy would be another one.
unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
find_address
# shellcheck disable=SC2034 # The including scripts read it.
NO_ANSWER="The server does not answer at $own_url. Set BAO_ADDR or VAULT_ADDR in its container to the scheme and port of its listener"
