# shellcheck shell=sh
# shellcheck disable=SC2154 # client.sh sets the variables.
# Logs in as a client does, with each password that the pod has. Redis neither logs a rejected login nor locks an account.
. ../../shared/address.sh

# ping_as USER PASSWORD OPTION... prints the answer of a server.
ping_as() (
  _user=$1 _password=$2
  shift 2
  unset REDISCLI_AUTH
  [ "${_user:-default}" = default ] || set -- "$@" --user "$_user"
  # shellcheck disable=SC2086 # It has options.
  set -- timeout 3 ${REDIS_CLI% --user *} "$@" ping
  if [ -n "$_password" ]; then REDISCLI_AUTH=$_password "$@"; else "$@"; fi 2>&1 || true
)

# The variables do not say whose password it is, so it may be that of any user.
is_password_of_a_user() { cli acl list 2> /dev/null | grep ' on ' | grep -qF "#$(printf %s "$1" | sha256sum | cut -c 1-64)"; }

# report_password SOURCE PASSWORD
report_password() {
  case $NEWLINE$tried in *"$NEWLINE$2$NEWLINE"*) return 0;; esac
  [ -n "$2" ] || return 0
  tried=$tried$2$NEWLINE account=${HOOK_USER:-${REDIS_USERNAME:-${VALKEY_USERNAME:-default}}} _answer=''
  case $REDIS_CLI in *" --user "*) [ "$2" != "${REDISCLI_AUTH:-}" ] || account=${REDIS_CLI##* --user };; esac
  [ -z "$address" ] || _answer=$(ping_as "$account" "$2" -h "$address")
  _unchecked="warning: The password in $1 was not checked, because"
  case $_answer in
  *WRONGPASS*)
    if is_password_of_a_user "$2"; then echo "$_unchecked it belongs to another user than $account. [not-checked]"; else
      echo "error: Redis rejects the password of the user $account in $1. The Secret may have changed since the server read it at its start. Restore the Secret, or restart the pods, so that they use the new password. [password-rejected]"
    fi;;
  *"without any password"*) echo "$_unchecked the server asks for none. [not-checked]";;
  PONG | NOPERM* | LOADING* | MASTERDOWN* | BUSY*) echo "ok: Clients can log in as $account with the password in $1.";;
  *) echo "$_unchecked the server cannot be asked at the pod's own address. [not-checked]";;
  esac
}

report_client_logins() {
  address=$(own_address) tried=''
  for _file in "${REDIS_PASSWORD_FILE:-}" "${VALKEY_PASSWORD_FILE:-}" "${HOOK_PASSWORD_FILE:-}"; do
    if [ -r "$_file" ]; then report_password "the file $_file" "$(head -n 1 "$_file")"; fi
  done
  report_password 'the variable REDIS_PASSWORD' "${REDIS_PASSWORD:-}"
  report_password 'the variable VALKEY_PASSWORD' "${VALKEY_PASSWORD:-}"
  report_password 'the variable REDISCLI_AUTH' "$given_password"
  report_password 'the variable VALKEYCLI_AUTH' "$given_valkey_password"
}
