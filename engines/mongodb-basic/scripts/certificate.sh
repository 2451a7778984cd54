#!/bin/bash
# Prints the metric tls_certificate_expiry_timestamp_seconds.
# shellcheck disable=SC2034 # The included file reads the variables.
set -eu
. ./client.sh
. ./server-run.sh
. ../../shared/certificate.sh
. ../../shared/certificate-handshake.sh

served_expiry() { served_certificate "$host" "$port" | end_of_validity | unix_time; }

find_server || fail "mongod does not run in $GUARDIAN_POD."
certificate_files=$(server_path "$(setting tlsCertificateKeyFile sslPEMKeyFile net.tls.certificateKeyFile net.ssl.PEMKeyFile)")
server_run=$(name_server_run) tls_port=$port
[ -z "$certificate_files" ] || print_certificate_expiry
