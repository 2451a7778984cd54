#!/bin/sh
# The task reload-certificate, and the metrics of the server's certificate.
# shellcheck disable=SC2034 # The included file reads the variables.
set -eu
. ./client.sh

. ./session.sh

. ../../shared/certificate.sh

# status_of NAME [OPTION...]
status_of() {
  status_name=$1
  shift
  ask_server "show global status like '$status_name'" "$@" | cut -f2
}

# MariaDB tells only a session with TLS about the certificate.
served_expiry() {
  if [ "$product" = MariaDB ]; then set -- --ssl --skip-ssl-verify-server-cert; fi
  status_of Ssl_server_not_after "$@" | unix_time
}

load_certificate() {
  [ "$series" -ge 800 ] || fail "MySQL $version loads a certificate only at its start. Run kubectl rollout restart."
  if [ "$product" = MariaDB ]; then reload='flush local ssl'; else reload='alter instance reload tls'; fi
  outcome=$(ask_server "$reload" 2>&1) || fail "The server keeps its previous certificate: $(last_line "$outcome")"
}

log_in || fail "The hooks cannot log in as $user (ERROR ${code:-2000})."
describe_server
certificate_files=$(ask_server "select @@ssl_cert, @@ssl_key, @@ssl_ca from dual where @@ssl_cert <> ''" | tr '\t' '\n' |
  awk -v folder="$folder" 'NF && $0 != "NULL" { print ($0 ~ "^/" ? "" : folder "/") $0 }')
uptime=$(status_of Uptime)
server_start=$(($(date +%s) - uptime)) tls_port=$port
run_certificate_hook
