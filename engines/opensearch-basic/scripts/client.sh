# shellcheck shell=bash disable=SC2034 # The including scripts read the variables.
# Calls the REST API with curl, with or without TLS, and with the first login of the pod that the node accepts.
export LC_ALL=C
host=127.0.0.1
# After these seconds, a hook that waits fails, so that `guardian status` shows the reason. The guardian then repeats it.
: "${PATIENCE:=300}"

fail() {
  echo "$*" >&2
  exit 1
}

# Prints each login that the pod offers as USER:PASSWORD, and then an empty line for no login.
logins() {
  local user=${HOOK_USER:-${OPENSEARCH_USERNAME:-admin}} name file
  if [ -n "${HOOK_PASSWORD_FILE:-}" ]; then echo "$user:$(< "$HOOK_PASSWORD_FILE")"; fi
  for name in OPENSEARCH_PASSWORD OPENSEARCH_INITIAL_ADMIN_PASSWORD; do
    file=${name}_FILE
    if [ -n "${!name:-}" ]; then echo "$user:${!name}"; elif [ -r "${!file:-}" ]; then echo "$user:$(< "${!file}")"; fi
  done
  echo
}

# send METHOD PATH [JSON] sets `status` and `answer`. The status is 000 without an answer. The password reaches curl through a pipe, and is no
# argument. The certificate is not verified, because it rarely names 127.0.0.1.
send() {
  local quoted=${login//\\/\\\\}
  answer=$(curl --silent --insecure --noproxy '*' --max-time "${seconds:-10}" --write-out '\n%{http_code}' --config - --request "$1" \
    ${CLIENT_CERTIFICATE_FILE:+--cert "$CLIENT_CERTIFICATE_FILE"} ${CLIENT_KEY_FILE:+--key "$CLIENT_KEY_FILE"} \
    ${3:+--header 'Content-Type: application/json' --data "$3"} "$scheme://$host:${HOOK_PORT:-9200}/$2" \
    < <([ -z "$login" ] || printf 'user = "%s"\n' "${quoted//\"/\\\"}")) || answer=$'\n000'
  status=${answer##*$'\n'} answer=${answer%$'\n'*}
}

# Like `send`, but fails with the reason in `problem` unless the request has succeeded.
ask() {
  send "$@"
  [[ $status != 2* ]] || return 0
  problem="OpenSearch answers $1 ${2%%\?*} with $status ${answer:0:300}"
  [ "$status" != 000 ] || problem="OpenSearch does not answer $1 ${2%%\?*} on port ${HOOK_PORT:-9200}"
  return 1
}

# value KEY prints the first number or text with this key in `answer`.
value() {
  if [[ $answer =~ \"$1\":\"([^\"]*) || $answer =~ \"$1\":([0-9a-z]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
}

# Finds the scheme and the login, and sets `node` to the name of the node that answers.
connect() {
  for scheme in https http; do
    while IFS='' read -r login; do
      if ask GET '?filter_path=name&pretty=false'; then
        node=$(value name)
        return
      fi
      [ "$status" = 401 ] || [ "$status" = 403 ] || break
      problem="OpenSearch refuses each login of the hooks. Set OPENSEARCH_PASSWORD in the container, or with.passwordFile and with.user in the policy"
    done < <(logins)
    [ "$status" = 000 ] || break
  done
  return 1
}

# wait_until COMMAND repeats a command that explains its failure in `problem`.
wait_until() {
  local end=$(($(date +%s) + PATIENCE))
  until "$@"; do
    [ "$(date +%s)" -lt $end ] || fail "$problem."
    sleep 1
  done
}
