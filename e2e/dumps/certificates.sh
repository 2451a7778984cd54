# shellcheck shell=bash
# The renewal of a certificate, for every database. The files are in /tls, which all pods share.

# issue DAYS puts a new self-signed certificate in place, and sets `expiry` to the end of its validity.
issue() {
  mkdir -p image/tls
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -days "$1" -keyout tls.key -out tls.crt 2> /dev/null
  expiry=$(date -d "$(openssl x509 -enddate -noout -in tls.crt | cut -d = -f 2)" +%s)
  chown 999 tls.key
  cp tls.crt ca.crt
  mv tls.key tls.crt ca.crt image/tls
}

# Lets two minutes pass since the last reload.
age_reload() { in_pod "$1" sed -i "s/^[0-9]*/$(($(date +%s) - 121))/" /guardian/certificate-reload; }

# check_renewal POD POLICY SCRIPT needs a server that has started with the present files, at least a second after they were written.
check_renewal() {
  local changed=(hook "$@" metrics.tls_certificate_files_changed) reload=(hook "$@" tasks.reload-certificate) served=$expiry
  local expires=(hook "$@" metrics.tls_certificate_expiry_timestamp_seconds)
  prints '^0$' "${changed[@]}"
  prints "^[0-9]+ $served\$" "${expires[@]}"
  # The year of this certificate has four digits.
  issue 20000
  prints '^1$' "${changed[@]}"
  prints " $served\$" "${expires[@]}"
  prints 'has loaded' "${reload[@]}"
  served=$expiry
  prints " $served\$" "${expires[@]}"
  age_reload "$1"
  prints '^0$' "${changed[@]}"

  cp -p image/tls/tls.key other.key
  issue 60
  mv other.key image/tls/tls.key
  prints '^1$' "${changed[@]}"
  fails_with 'keeps its old certificate' "${reload[@]}"
  prints " $served\$" "${expires[@]}"
  age_reload "$1"
  prints '^0$' "${changed[@]}"

  issue 90
  prints '^1$' "${changed[@]}"
  prints 'has loaded' "${reload[@]}"
  prints " $expiry\$" "${expires[@]}"
}

# check_with_openssl PORT [PROTOCOL] fetches the certificate as in an image that has openssl. Those of the tests have none.
# shellcheck source=/dev/null disable=SC2154 # run.sh sets `here`.
check_with_openssl() (
  for library in certificate certificate-handshake; do . "$here/../../engines/shared/$library.sh"; done
  [ "$(served_certificate 127.0.0.1 "$@" | end_of_validity | unix_time)" = "$expiry" ] || die "openssl has not found the expiry"
)

# check_no_certificate POD POLICY SCRIPT
check_no_certificate() {
  prints '^0$' hook "$@" metrics.tls_certificate_files_changed
  prints '^$' hook "$@" metrics.tls_certificate_expiry_timestamp_seconds
  prints 'uses no TLS' hook "$@" tasks.reload-certificate
}
