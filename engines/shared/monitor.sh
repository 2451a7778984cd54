# shellcheck shell=sh
# The loop of a monitor. Whenever something unexpected happens, the monitor ends. The scripts of the checks then run for half a minute,
# and the runner starts a new monitor.
#
# The script ends with `run_monitor`, and before that, it provides two functions:
#
#   answer CHECK   ends with `leave_to_script`, or with one of the functions whose names begin with "reply"
#   watch          fails if the monitor has to end. It runs before each check, and every second
NEWLINE='
'

# reply [OUTPUT]
reply() { printf '%smonitor: ok\n' "${1:+$1$NEWLINE}"; }

# reply_state TEXT lets the script run only if this text has changed.
reply_state() {
  _rest=$1$NEWLINE _state=''
  while [ -n "$_rest" ]; do _state="$_state${_rest%%"$NEWLINE"*} " _rest=${_rest#*"$NEWLINE"}; done
  printf 'monitor: state %s\n' "$_state"
}

leave_to_script() { echo 'monitor: run'; }

# reply_if COMMAND... reports a success without output if the command succeeds.
reply_if() { if "$@"; then reply; else leave_to_script; fi; }

# reply_from FUNCTION runs the function as if it were the script of the check, and sets `check_status`.
reply_from() {
  set +e
  { _message=$(set -e; export GUARDIAN_HOOK="$check"; "$1" 2>&1 >&9 < /dev/null); check_status=$?; } 9>&1
  set -e
  if [ $check_status = 0 ]; then reply; else printf '\nmonitor: failed %s\n' "${_message##*"$NEWLINE"}"; fi
}

# Searches for the server once, so that the checks need not. `watch` has to notice when the process `server_pid` has ended.
remember_server() {
  find_server || exit 0
  # shellcheck disable=SC2317,SC2329 # The checks call it.
  find_server() { :; }
}

# start_client COMMAND... starts a client, which reads from descriptor 7 and writes to descriptor 8.
start_client() {
  _pipe=${GUARDIAN_DIR:-/guardian}/monitor-$$
  rm -f "$_pipe.in" "$_pipe.out"
  mkfifo -m 600 "$_pipe.in" "$_pipe.out"
  "$@" < "$_pipe.in" > "$_pipe.out" &
  exec 7> "$_pipe.in" 8< "$_pipe.out"
  rm "$_pipe.in" "$_pipe.out"
}

# is_due NAME SECONDS succeeds once in this time, and for the first time when it has passed.
is_due() {
  eval "_last=\${last_$1:-$monitor_start}"
  # shellcheck disable=SC2154 # The line above sets it.
  [ $((clock - _last)) -ge "$2" ] && eval "last_$1=$clock"
}

# Sets `secrets` to the first lines of the files with logins, without starting a process.
read_secrets() {
  secrets=''
  for _file in $secret_files; do
    _line=''
    [ ! -f "$_file" ] || IFS='' read -r _line < "$_file" || true
    secrets=$secrets$_line$NEWLINE
  done
}

# Succeeds if the volume of this folder has at least 1 MiB of free space.
has_free_space() {
  _bytes=$(stat -f -c '%a * %S' "$1") || return 1
  # shellcheck disable=SC2004 # It is an expression, which dash evaluates only in this form.
  [ $(($_bytes)) -ge 1048576 ]
}

# answer_certificate CHECK FOLDER FILES answers a metric of certificate.sh. FILES has one path on each line, and none without TLS.
answer_certificate() {
  case $3 in *[!"$NEWLINE"]*) ;; *) case $1 in *changed) reply 0;; *) reply;; esac; return;; esac
  _reload='' _has_settled=''
  if [ -e "${GUARDIAN_DIR:-/guardian}/certificate-reload" ] && read -r _reload < "${GUARDIAN_DIR:-/guardian}/certificate-reload"; then
    _has_settled=$(($(date +%s) - ${_reload%% *} >= 120))
  fi
  # shellcheck disable=SC2086 # It is a list.
  if _versions=$(cd "$2" && IFS=$NEWLINE && exec stat -L -c %n.%i.%s.%Z $3); then
    reply_state "$_versions $_reload $_has_settled"
  else
    leave_to_script
  fi
}

run_monitor() {
  secret_files=$(env | sed -nE 's/^[A-Z_]*(PASSWORD|USER|USERNAME|TOKEN)_FILE=//p')
  read_secrets
  first_secrets=$secrets
  while read -r check; do
    IFS=. read -r clock _ < /proc/uptime
    : "${monitor_start:=$clock}"
    if is_due secrets 3; then read_secrets; fi
    [ "$secrets" = "$first_secrets" ] && watch || exit 0
    [ -z "$check" ] || answer "$check"
  done
}
