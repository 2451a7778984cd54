# shellcheck shell=sh
# Notices renewed TLS files, has the server load them, and finds out when the certificate that clients see expires.
#
# One script serves the task `reload-certificate` and the metrics `tls_certificate_expiry_timestamp_seconds`, with the label `port`, and
# `tls_certificate_files_changed`. A rule runs the task when the latter is above 0, so the history has records only of renewals, and
# none without TLS. The script ends with `run_certificate_hook`, and before that, it provides:
#
#   certificate_files   the certificate, its key and the authorities, one path on each line. It is empty without TLS
#   server_start        when the server started, as Unix time
#   server_run          a word that changes with each start of the server
#   tls_port            the port, which is the label of the expiry
#   load_certificate    a function that makes the server load the files. It fails with a message if the server keeps the old ones
#   served_expiry       a function that prints the end of validity as Unix time, or nothing if it cannot be found out
# shellcheck disable=SC2154 # The script that includes this file sets the variables.
RELOAD_NOTE=${GUARDIAN_DIR:-/guardian}/certificate-reload EXPIRY_NOTE=${GUARDIAN_DIR:-/guardian}/certificate-expiry

# describe_files FORMAT prints a line of stat for each file. The kubelet renews a Secret by changing a link, so links are followed.
describe_files() {
  printf '%s\n' "$certificate_files" | while IFS='' read -r _file; do
    if [ -e "$_file" ]; then stat -L -c "$1" "$_file"; fi
  done
}

files_version() { describe_files %i.%s.%Y | tr '\n' /; }

# Succeeds if the server has neither started with the present files nor been given them. For two minutes after an attempt, it fails, so
# that the rule ends, and can be triggered again. Files that the server has refused are tried again after an hour.
has_new_certificate_files() {
  if { read -r _time _run _version _result < "$RELOAD_NOTE"; } 2> /dev/null && [ "$_run" = "$server_run" ]; then
    _age=$(($(date +%s) - _time))
    [ $_age -ge 120 ] && { [ "$_version" != "$(files_version)" ] || { [ "$_result" != loaded ] && [ $_age -ge 3600 ]; }; }
  else
    describe_files %Z | awk -v start="$server_start" '$1 >= start { is_new = 1 } END { exit !is_new }'
  fi
}

note_reload() { { echo "$(date +%s) $server_run $_version $1" > "$RELOAD_NOTE"; } 2> /dev/null || true; }

reload_certificate() {
  _version=$(files_version)
  note_reload tried
  (load_certificate) || exit 1
  note_reload loaded
  echo "The server has loaded its certificate again."
}

# A server logs a handshake that is not followed by a login. So the answer is kept for an hour, unless something has changed.
print_certificate_expiry() {
  _state=$server_run/$(files_version)$({ tr ' ' / < "$RELOAD_NOTE"; } 2> /dev/null || true)/$(($(date +%s) / 3600))
  if ! { read -r _noted _expiry < "$EXPIRY_NOTE"; } 2> /dev/null || [ "$_noted" != "$_state" ]; then
    _expiry=$(served_expiry)
    [ -z "$_expiry" ] || { echo "$_state $_expiry" > "$EXPIRY_NOTE"; } 2> /dev/null || true
  fi
  [ -z "$_expiry" ] || echo "$tls_port $_expiry"
}

run_certificate_hook() {
  case $GUARDIAN_HOOK in
  *expiry*) [ -z "$certificate_files" ] || print_certificate_expiry;;
  metrics.*) if [ -n "$certificate_files" ] && has_new_certificate_files; then echo 1; else echo 0; fi;;
  *) if [ -n "$certificate_files" ]; then reload_certificate; else echo "The server uses no TLS, so there is nothing to reload."; fi;;
  esac
}

# Turns a line with a time in UTC into Unix time. It has the form `20270131235959`, or OpenSSL's `Jan 31 23:59:59 2027 GMT`.
unix_time() {
  awk -F '[ :]+' '
    /^[0-9]+$/ { y = substr($0, 1, 4); m = substr($0, 5, 2) + 0; d = substr($0, 7, 2); s = substr($0, 9, 2) * 3600 + substr($0, 11, 2) * 60 + substr($0, 13, 2) }
    / GMT$/ { y = $6; m = (index("JanFebMarAprMayJunJulAugSepOctNovDec", $1) + 2) / 3; d = $2; s = $3 * 3600 + $4 * 60 + $5 }
    y {
      if (m < 3) { y--; m += 12 }
      printf "%.0f\n", (365 * y + int(y / 4) - int(y / 100) + int(y / 400) + int((153 * (m - 3) + 2) / 5) + d - 719469) * 86400 + s
    }'
}
