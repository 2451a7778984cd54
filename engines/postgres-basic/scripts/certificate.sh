#!/bin/sh
# Has PostgreSQL load a renewed certificate, and measures when the one that it serves expires.
set -eu
. ./client.sh

. ../../shared/address.sh

. ../../shared/certificate.sh

. ../../shared/certificate-handshake.sh

fetch_certificate() {
  _bytes=$(served_certificate 127.0.0.1 "$tls_port" postgres)
  if [ -z "$_bytes" ] && [ -n "$(own_address)" ]; then served_certificate "$(own_address)" "$tls_port" postgres; else echo "$_bytes"; fi
}

served_expiry() { fetch_certificate | end_of_validity | unix_time; }

# If the files are invalid, PostgreSQL only logs that, and keeps the old ones. So the result is compared with the file.
load_certificate() {
  kill -HUP "$(head -n 1 "$data_directory/postmaster.pid")" 2> /dev/null || sql 'select pg_reload_conf()' > /dev/null || return 1
  file=$(first_line "$certificate_files")
  wanted=$(first_certificate < "$file") || true
  for _ in 1 2 3 4 5; do
    sleep 1
    served=$(fetch_certificate)
    case $served in *"${wanted:-none}"*) return 0;; esac
    [ -n "$(echo "$served" | end_of_validity)" ] || { echo "Which certificate the server shows was not checked, because the image has no openssl."; return 0; }
  done
  fail "PostgreSQL keeps its old certificate, and would not start with the new files. Check that $file and its key belong together. The server's log has the reason."
}

find_server || fail "PostgreSQL does not run in this container."
case $GUARDIAN_HOOK in metrics.*) ! was_refused_recently || fail "The hooks cannot log in.";; esac
certificate_files=$(sql "select setting from pg_settings where name in ('ssl_cert_file', 'ssl_key_file', 'ssl_ca_file', 'ssl_crl_file')
  and setting <> '' and current_setting('ssl')::bool order by name <> 'ssl_cert_file', name")
certificate_files=$(export folder="$data_directory"; printf '%s\n' "$certificate_files" | awk 'NF { print (/^\// ? "" : ENVIRON["folder"] "/") $0 }')
server_start=$(sed -n 3p "$data_directory/postmaster.pid") tls_port=$PGPORT
server_run=$server_start
run_certificate_hook
