# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# Valkey 9, whose own client cannot fetch hash fields that expire.
engine=valkey
# shellcheck source=/dev/null
. "$here/redis/server.sh"
product=valkey

fill_special() { fill_expiring_fields "$1"; }
special_content() { expiring_fields "$1"; }

# round_trip COMMAND... restores the dump that the command prints.
round_trip() {
  "$@" > again
  has_not_warned
  replacing restored load < again
  is_restored restored
}

is_sending_dump() { [[ $(cli original info replication) = *state=wait_bgsave* && $(info_field original rdb_bgsave_in_progress) = 1 ]]; }

check_direct_connection() {
  cli original config set save '' > /dev/null
  round_trip with PATH=/bin:/opt task original dump
  cli original config set repl-diskless-sync no > /dev/null
  round_trip task original dump
  commands original <<< $'config set repl-diskless-sync yes\nconfig set rdb-key-save-delay 100000'
  { eventually is_sending_dump && cli original client kill type replica > /dev/null; } &
  fails_with 'ended the transfer|closed the connection' task original dump
  wait $!
  cli original config set rdb-key-save-delay 0 > /dev/null
  equals "$(in_pod original ls /guardian)$(info_field original cmdstat_bgsave)" ''
}

# Neither bash nor nc speaks TLS, so this dump is a snapshot, which must not stay on the volume of a cache.
check_tls() {
  mkdir image/tls
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -keyout image/tls/tls.key -out image/tls/tls.crt 2> /dev/null
  cp image/tls/{tls,ca}.crt
  chmod -R a+rX image/tls
  install secure new-secret --save '' --tls-port 6380 --tls-cert-file /tls/tls.crt --tls-key-file /tls/tls.key --tls-ca-cert-file /tls/ca.crt
  printf '%s\n' VALKEY_TLS_ENABLED=yes VALKEY_TLS_PORT=6380 HOOK_TLS_FOLDER=/tls >> secure.env
  task secure load < saved
  round_trip task secure dump
  equals "$(info_field secure rdb_saves), $(in_pod secure ls /data)" '1, '
  stop_pod secure
}

special_checks() {
  check_expired_fields
  check_direct_connection
  check_tls
}
