# shellcheck shell=sh
# shellcheck disable=SC2034,SC2154 # The other parts of the script share variables with this file.
# Has Redis load a renewed certificate, and measures when the one that it serves expires. It needs storage.sh.
. ../../shared/certificate.sh

. ../../shared/certificate-handshake.sh

served_expiry() { served_certificate 127.0.0.1 "$tls_port" | end_of_validity | unix_time; }

# Setting one of the files makes Redis read all of them. If they are invalid, it keeps the old ones.
load_certificate() {
  _file=$(config_value tls-cert-file) || fail "The hooks may not run CONFIG, so Redis loads the new certificate only at its next start. Restart the pods."
  _answer=$(cli config set tls-cert-file "$_file" 2>&1) ||
    fail "Redis keeps its old certificate, and would not start with the new files. Check that $_file and its key belong together. $_answer"
}

find_certificate_files() {
  _all=$(cli config get 'tls-*' 2> /dev/null) && _all=$(echo "$_all" | awk 'NR % 2 { name = $0; next } { print name, $0 }') || _all=$settings
  tls_port=$(echo "$_all" | sed -n 's/^tls-port //p') certificate_files=''
  [ "${tls_port:-0}" != 0 ] || return 0
  find_folder || true
  certificate_files=$(export folder; echo "$_all" | awk 'sub(/^tls-[a-z-]*(cert|key)-file /, "") && NF { print (/^\// ? "" : ENVIRON["folder"] "/") $0 }' | sort)
  server_start=$(start_time) server_run=$(field run_id "$info")
}
