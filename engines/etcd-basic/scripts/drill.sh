#!/bin/sh
# The commands of `guardian drill`, which runs them only in its own copy of the database.
set -eu
. ./client.sh
. ../../shared/mounts.sh

put_number() { ask put "guardian-drill/$GUARDIAN_NUMBER" yes; }

# The clients' pod has the variables of the server, but not its flags. So it tries TLS if a certificate is mounted.
write() {
  server_pid='' server_arguments=''
  read_settings
  export ETCDCTL_COMMAND_TIMEOUT=2s
  port=${DRILL_PORT:-${endpoint##*:}}
  endpoint=${endpoint%%:*}://$GUARDIAN_HOST:$port
  case $endpoint in http:*) find_mounted_certificate;; *) mounted_key='';; esac
  # The certificate may be only for peers, which a server that answers without TLS shows.
  if [ -n "$mounted_key" ] && [ ! -e /guardian/without-tls ]; then
    if (
      export ETCDCTL_CERT="${ETCDCTL_CERT:-$mounted_certificate}" ETCDCTL_KEY="${ETCDCTL_KEY:-$mounted_key}"
      endpoint=https://$GUARDIAN_HOST:$port
      set_up_tls
      put_number
    ); then return; fi
    put_number && touch /guardian/without-tls
  else
    put_number
  fi
}

[ "$GUARDIAN_HOOK" = drill.write ] || require_server
case $GUARDIAN_HOOK in
drill.write) write;;
drill.list)
  keys=$(ask get --prefix --keys-only guardian-drill/)
  echo "$keys" | sed -n 's,^guardian-drill/,,p';;
# A learner does not count.
drill.members) ask member list | awk -F', ' '$6 != "true" { print $3 }';;
drill.fill)
  export ETCDCTL_COMMAND_TIMEOUT=30s
  time=$(date +%s)
  # A request may have 1.5 MiB.
  for piece in $(seq "$GUARDIAN_MEGABYTES"); do
    head -c 750000 /dev/urandom | base64 | ask put "guardian-filler/$time/$piece" > /dev/null
  done;;
esac
