# shellcheck shell=sh disable=SC2016,SC2034,SC2154 # The client shares its variables with this file, and awk reads the quoted programs.
# The checks, which both their own scripts and the monitor run. Those scripts say what each one means.

print_role() {
  read_state
  if [ "$leader" = "$own_name" ]; then echo leader; else echo follower; fi
}

check_writes() {
  read_state
  monitor 'healthz?js-enabled-only=true' > /dev/null || fail "JetStream has stopped in this server. Check the free space of its volume, and its log"
  [ -n "$leader" ] || fail "JetStream has no leader, because this server does not reach a majority of the servers"
  used=$(value storage "$varz") limit=$(value max_storage "$varz")
  [ "${limit:-0}" -le 0 ] || [ "${used:-0}" -lt "$limit" ] || fail "JetStream has used all of max_file_store. Raise it, or limit the streams"
}

print_metric() {
  case $GUARDIAN_HOOK in
  metrics.nats_connections) key=connections;;
  metrics.nats_slow_consumers_total) key=slow_consumers;;
  metrics.nats_jetstream_storage_bytes) key=storage;;
  *) fail "This script has no value for $GUARDIAN_HOOK";;
  esac
  read_state
  number=$(value "$key" "$varz")
  echo "${number:-0}"
}
