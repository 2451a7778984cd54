# shellcheck shell=sh
# What the checks of passwords have in common: the address that clients use, and notes of failed logins, so that those are seldom repeated.
. ./password-remedies.sh

. ./address.sh

# source_of NAME prints whether this setting comes from the variable, or from the file that NAME_FILE names.
source_of() {
  eval "_variable=\${$1:-} _file=\${${1}_FILE:-}"
  # shellcheck disable=SC2154 # The line above sets them.
  if [ -n "$_variable" ]; then echo "the variable $1"; else echo "the file $(printable "$_file")"; fi
}

printable() { printf '%.80s' "$1" | tr '\000-\037' ' '; }

# The digest is too short to give away a password in the text.
short_digest() { printf '%s' "$1" | sha256sum | cut -c 1-6; }

# note_failure ACCOUNT STATE SECONDS CODE notes that a login has failed. The note holds for these seconds, unless the state changes.
note_failure() {
  ${may_write:-true} || return 0
  { echo "$(short_digest "$2") $(($(date +%s) + $3)) $4" > "${GUARDIAN_DIR:-/guardian}/failed-login-$(short_digest "$1")"; } 2> /dev/null || true
}

# recall_failure ACCOUNT STATE sets `code` to that of a note which still holds, and fails if there is none.
# shellcheck disable=SC2034 # The script that includes this file reads the variable.
recall_failure() {
  { read -r _digest _end code < "${GUARDIAN_DIR:-/guardian}/failed-login-$(short_digest "$1")"; } 2> /dev/null &&
    [ "$_digest" = "$(short_digest "$2")" ] && [ "$(date +%s)" -lt "${_end:-0}" ]
}

forget_failures() { rm -f "${GUARDIAN_DIR:-/guardian}/failed-login-"*; }

# report_rejection ACCOUNT SETTING [CONSEQUENCE]
report_rejection() {
  printf '%s\n' "error: The server rejects the password of $(printable "$1") in $(source_of "$2")${3:-}. The Secret may have changed since the database was created. $(password_remedies) [password-rejected]"
}

# report_unchecked ACCOUNT REASON
report_unchecked() { printf '%s\n' "warning: The password of $(printable "$1") was not checked, because $2. [not-checked]"; }

# The task store-password logs in with the password in this file, if the server accepts none that the pod has.
PREVIOUS_PASSWORD=${GUARDIAN_DIR:-/guardian}/previous-password

# Sets `previous_password`, and deletes the file, so that it serves one run.
# shellcheck disable=SC2034 # The script that includes this file reads the variable.
take_previous_password() {
  previous_password=$(cat "$PREVIOUS_PASSWORD" 2> /dev/null) || true
  rm -f "$PREVIOUS_PASSWORD"
}

previous_password_advice() {
  echo "Pass the previous password to: kubectl -n $GUARDIAN_NAMESPACE exec -i $GUARDIAN_POD -- sh -c 'cat > $PREVIOUS_PASSWORD'. Then run this task again."
}
