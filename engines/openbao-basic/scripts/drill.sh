#!/bin/sh
# The commands of `guardian drill`, which runs them only in its own copy of the database. Something among the manifests has to
# initialize and unseal that copy, and the container needs a token that may enable a secrets engine.
set -eu
. ./client.sh
. ./caught-up.sh
find_token || fail "The drill needs a token in BAO_TOKEN or VAULT_TOKEN"
# shellcheck disable=SC2031 # This applies to all calls.
export BAO_SKIP_VERIFY=true VAULT_SKIP_VERIFY=true

write_number() {
  url=$scheme://$GUARDIAN_HOST:$port
  if answer=$(cli "$url" write "guardian-drill/$GUARDIAN_NUMBER" written=yes 2>&1); then return; fi
  case $answer in *"no handler for route"*) cli "$url" secrets enable -path=guardian-drill kv > /dev/null;; esac
  fail "$(echo "$answer" | tr -s '\n' ' ')"
}

# A standby forwards the request. So the answer counts for this server once it has applied what the active one has.
list_numbers() {
  numbers=$(cli "$own_url" list -format=json guardian-drill)
  has_caught_up || { sleep 1; has_caught_up; } || fail "$obstacle"
  echo "$numbers" | grep -oE '[0-9]+'
}

case $GUARDIAN_HOOK in drill.write) write_number;; drill.list) list_numbers;; esac
