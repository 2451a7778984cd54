# shellcheck shell=bash disable=SC2034,SC2154 # The files of inspect.sh share their variables.
. ../../shared/certificate.sh
. ../../shared/certificate-handshake.sh

certificate_setting() { setting tlsCertificateKeyFile sslPEMKeyFile net.tls.certificateKeyFile net.ssl.PEMKeyFile; }

served_expiry() { served_certificate "$host" "$port" | end_of_validity | unix_time; }

# Prints the metric tls_certificate_expiry_timestamp_seconds.
print_expiry() {
  find_server || fail "mongod does not run in $GUARDIAN_POD."
  certificate_files=$(server_path "$(certificate_setting)")
  server_run=$(name_server_run) tls_port=$port
  [ -z "$certificate_files" ] || print_certificate_expiry
}
