#!/bin/bash
# Makes the server accept the passwords that this pod has for root and for the application. It creates no user, and changes no role.
set -eu
. ./client.sh
. ./mongosh.sh
. ./documents.sh
. ./passwords.sh

# shellcheck disable=SC2016 # mongosh reads this text.
STORE='
. ./store-password.js
'

count=0
add_account() {
  export "ACCOUNT_$count=$1.$2" "PASSWORD_$count=$3"
  count=$((count + 1))
}

take_previous_password
require_hello
if is_temporary_server || ! is_true isWritablePrimary; then fail "$GUARDIAN_POD is not the primary. Run this task in the primary. Nothing was changed."; fi
has_access_control || { echo "The server demands no login, so there is no password to store."; exit 0; }
command -v mongosh > /dev/null || fail "The image lacks mongosh. Nothing was changed."
for_each_password add_account
((count > 0)) || fail "$GUARDIAN_POD has no password. Nothing was changed. $login_advice"

NO_LOGIN="The server accepts no login that $GUARDIAN_POD has. Nothing was changed. $(previous_password_advice) If that password is lost, \
start the server once with --bind_ip 127.0.0.1 and without --auth and the variables of root, and run db.changeUserPassword() in the database admin."
export NO_LOGIN
trap forget_failures EXIT
# run_mongosh prefers this variable, and then tries the key file of a replica set.
MONGO_INITDB_ROOT_PASSWORD=${previous_password:-${MONGO_INITDB_ROOT_PASSWORD:-}} run_mongosh "$STORE"
