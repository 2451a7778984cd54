# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# The checks of identity, inspect, store-password and the certificate of mongodb-basic. They run in the order of this file.
# shellcheck source=../basic-hooks.sh
. "$here/basic-hooks.sh"
one_script=inspect.sh
findings='^(warning|error):'
application=(MONGODB_DATABASE=shop MONGODB_USERNAME=app MONGODB_PASSWORD=new-secret)

# restart POD OPTION... starts a server that also listens at the pod's address. The pod has the key file /tmp/key.
restart() {
  in_pod "$1" sh -c 'umask 077; echo sharedkey > /tmp/key; [ ! -s /data/mongod.lock ] || mongod --dbpath /data --shutdown' > /dev/null
  : > "$1.log"
  start "$1" --bind_ip_all "${@:2}"
}

# has_identity POD UUID asks the server, and not the script's note.
has_identity() {
  in_pod "$1" rm -f /guardian/identity
  shows "^$2\$" identity_in "$1"
}

# until_hello POD FIELD
until_hello() { js "$1" "await until(async () => (await admin.command({ hello: 1 })).$2)"; }

failed_logins() { grep -cE '"(Failed to authenticate|Authentication failed)"' "$1.log"; }

check_standalone_inspection() {
  local before odd=$'new-secret \'"; \\ $x ü' changed
  new_mongodb_pod watched new-secret
  restart watched
  shows 'demands no login.*\[not-checked\]$' inspect_in watched
  watched_identity=$(identity_in watched)
  shows '^[0-9a-f]{32}$' echo "$watched_identity"
  create_root watched new-secret
  js watched 'await shop.collection("orders").insertOne({});
    await shop.command({ createUser: "app", pwd: "new-secret", roles: ["readWrite"] });
    await shop.command({ createUser: "idle", pwd: "a", roles: [] });
    await shop.command({ createUser: "far", pwd: "a", roles: [], authenticationRestrictions: [{ clientSource: ["10.98.0.0/16"] }] })'
  restart watched --auth
  has_identity watched "$watched_identity"
  task watched dump > watched.dump
  with GUARDIAN_REPLACE=true watched load < watched.dump
  has_identity watched "$watched_identity"

  inspect_in watched "${application[@]}" > facts
  never_shows "$findings" cat facts
  for before in 'version: MongoDB 7\.0\.[0-9]+$' 'folder: /data$' 'blocks: 8.1 .* is 7.0,.*one release at a time' 'needs: 7.0 '; do shows "^$before" cat facts; done
  never_shows password-rejected inspect_in watched MONGODB_DATABASE=shop MONGODB_USERNAME=idle MONGODB_PASSWORD=a
  shows 'authenticationRestrictions.*\[not-checked\]$' inspect_in watched MONGODB_DATABASE=shop MONGODB_USERNAME=far MONGODB_PASSWORD=a
  shows 'of shop.app in the variable MONGODB_EXTRA_PASSWORDS.*\[password-rejected\]$' \
    inspect_in watched MONGODB_EXTRA_DATABASES=shop,shop 'MONGODB_EXTRA_USERNAMES=idle;app' MONGODB_EXTRA_PASSWORDS=a,other

  changed=("MONGO_INITDB_ROOT_PASSWORD=$odd" MONGO_CUSTOM_USER_0_DATABASE=shop MONGO_CUSTOM_USER_0_NAME=app "MONGO_CUSTOM_USER_0_PASSWORD=$odd.")
  inspect_in watched "${changed[@]}" > facts
  shows '^error: .* of admin.root in the variable MONGO_INITDB_ROOT_PASSWORD.*\[password-rejected\]$' cat facts
  shows '^error: .* of shop.app in the variable MONGO_CUSTOM_USER_0_PASSWORD.*\[password-rejected\]$' cat facts
  before=$(failed_logins watched)
  inspect_in watched "${changed[@]}" | diff - facts
  shows 'The Secret may have changed' preflight_in watched "${changed[@]}"
  [ "$(failed_logins watched)" = "$before" ] || die "a rejected login was repeated"
  never_shows cannot-be-backed-up preflight_in watched "${changed[@]}"
  shows 'lacks mongosh\. .*\[cannot-be-backed-up\]$' preflight_in watched "${changed[@]}" PATH=/usr/bin:/bin

  refuses_with 'Nothing was changed.*previous-password' store_in watched "${changed[@]}"
  put_file watched /guardian/previous-password <<< "new-secret's: #"
  shows 'stored .* shop.app' store_in watched "${changed[@]}"
  never_shows "$findings" inspect_in watched "${changed[@]}"
  if grep new-secret watched.log; then die "the log has a password"; fi
}

check_replica_set_inspection() {
  local pod member=(--replSet watched --keyFile /tmp/key --oplogSize 50)
  restart watched "${member[@]}"
  never_shows . identity_in watched
  login_of[watched]=__system:sharedkey@
  source=local js watched "await admin.command({ replSetInitiate: { _id: 'watched', members: [{ _id: 0, host: '127.0.0.1:${port_of[watched]}' }] } })"
  source=local until_hello watched isWritablePrimary
  # Root's password is outdated, but the key file needs none.
  has_identity watched "$watched_identity"
  shows password-rejected inspect_in watched
  shows 'stored .* shop.app' store_in watched "${application[@]}"
  never_shows "$findings" inspect_in watched "${application[@]}"
  login_of[watched]=root:new-secret%27s%3A%20%23@

  # An image creates a database of its own on the new member's volume, which the initial sync replaces.
  new_pod second
  restart second
  never_shows "$watched_identity" identity_in second
  restart second "${member[@]}"
  never_shows . identity_in second
  new_pod arbiter
  restart arbiter "${member[@]}"
  js watched "await admin.command({ setDefaultRWConcern: 1, defaultWriteConcern: { w: 1 } });
    for (const added of [{ _id: 1, host: '127.0.0.1:${port_of[second]}' }, { _id: 2, host: '127.0.0.1:${port_of[arbiter]}', arbiterOnly: true }]) {
      await until(async () => {
        const { config } = await admin.command({ replSetGetConfig: 1 });
        config.members.push(added);
        return admin.command({ replSetReconfig: { ...config, version: config.version + 1 } }).catch(() => false);
      });
    }"
  until_hello second secondary
  until_hello arbiter arbiterOnly
  shows "^$watched_identity\$" identity_in second
  shows '^needs: 7.0 ' inspect_in second
  never_shows . identity_in arbiter
  never_shows "$findings|^needs" inspect_in arbiter

  js watched 'await admin.command({ setFeatureCompatibilityVersion: "6.0", confirm: true })'
  shows '^blocks: 7.1 .* is 6.0,.*setFeatureCompatibilityVersion: "7.0", confirm: true' inspect_in watched
  shows '^needs: 6.0 ' inspect_in watched
  js watched 'await until(() => admin.command({ replSetStepDown: 60 }).catch(() => false))'
  until_hello second isWritablePrimary
  for pod in watched second; do has_identity $pod "$watched_identity"; done
  refuses_with 'not the primary' store_in watched
  for pod in watched second arbiter; do stop_pod $pod; done
}

check_certificate_expiry() {
  new_pod secure
  restart secure
  never_shows . expiry_in secure
  make_certificate 10
  cat tls.crt tls.key | put_file secure /tmp/tls.pem
  restart secure --tlsMode preferTLS --tlsCertificateKeyFile /tmp/tls.pem --tlsCAFile /tmp/tls.pem
  shows "^${port_of[secure]} $expiry\$" expiry_in secure
  stop_pod secure
}
