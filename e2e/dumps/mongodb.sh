# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
engine=mongodb image=mongodb policies=(mongodb-basic mongodb)
# run.sh reads this file once before it leaves the network.
packages=$("$here/mongodb/packages.sh")
declare -A login_of
. "$here/mongodb/inspection.sh"

# js POD CODE runs JavaScript with the names of mongodb/client.js.
js() {
  NODE_PATH=$packages/node_modules image/bin/node "$here/mongodb/client.js" \
    "mongodb://${login_of[$1]:-}127.0.0.1:${port_of[$1]}/?directConnection=true&readPreference=primaryPreferred&authSource=${source:-admin}" "$2" < /dev/null
}

# can_log_in POD DATABASE USER:PASSWORD
can_log_in() {
  local -A login_of=([$1]=$3@)
  source=$2 js "$1" 'await shop.collection("orders").findOne()'
}

# with VARIABLE=VALUE POD TASK runs a task with one more variable.
with() {
  local status=0
  echo "$1" >> "$2.env"
  task "${@:2}" || status=$?
  sed -i '$d' "$2.env"
  return $status
}

has_warned() { grep -qE "^Warning: .*$1" task.stderr || die "there is no warning '$1' in: $(cat task.stderr)"; }

# pausing BYTES COMMAND... passes its input on, and runs the command after that many bytes.
pausing() {
  dd bs="$1" count=1 iflag=fullblock status=none
  "${@:2}" > /dev/null
  cat
}

# start POD [OPTION...]
start() {
  serve "$1" mongod --dbpath /data --port "${port_of[$1]}" --wiredTigerCacheSizeGB 0.25 "${@:2}"
  eventually grep -q 'Waiting for connections' "$1.log"
}

start_member() {
  in_pod "$1" sh -c 'umask 077; echo sharedkey > /tmp/key'
  start "$1" --replSet test --keyFile /tmp/key --oplogSize 200
}

# new_mongodb_pod POD PASSWORD
new_mongodb_pod() { new_pod "$1" MONGO_INITDB_ROOT_USERNAME=root "MONGO_INITDB_ROOT_PASSWORD=$2's: #"; }

create_root() {
  js "$1" "await until(async () => (await admin.command({ hello: 1 })).isWritablePrimary);
    await admin.command({ createUser: 'root', pwd: \"$2's: #\", roles: ['root'] })"
  login_of[$1]=root:$2%27s%3A%20%23@
}

install() {
  new_mongodb_pod "$1" "$2"
  start_member "$1"
  js "$1" "await admin.command({ replSetInitiate: { _id: 'test', members: [{ _id: 0, host: '127.0.0.1:${port_of[$1]}' }] } })"
  create_root "$1" "$2"
}

install_standalone() {
  new_mongodb_pod "$1" new-secret
  start "$1" --auth
  create_root "$1" new-secret
}

fill() { js "$1" 'await useFeatures(client); await runApplications(client, uri)' > applications.log; }

content() { js "$1" 'return content(client)'; }

check_inventory() {
  task original inventory > listed
  task restored inventory > listed-again
  diff <(grep -P '^(object|version)\t' listed | sort) <(grep -P '^(object|version)\t' listed-again | sort)
  local line
  for line in 'identity\t[0-9a-f]{24}' 'database\tshop\t\d{6,}\t\d{4}' 'object\tshop\ttime series\treadings' 'object\tshop\tvalidator\tcustomers' \
    'object\tshop\tTTL index\tsessions.seen_1' 'object\t\taccount\tshop.app' 'object\t\tgrant\tfind on shop.orders to role shop.clerk'; do
    grep -qxP "$line" listed || die "the inventory lacks $line"
  done
  [ "$(grep ^identity listed)" != "$(grep ^identity listed-again)" ] || die "two installations have one identity"
  can_log_in restored admin ada:works
}

# The application keeps writing to a capped collection, whose options must come back nevertheless.
check_replacing() {
  local writer
  js restored 'await client.db("extra").collection("a").insertOne({}); await shop.collection("orders").deleteMany({ number: 1 });
    await shop.collection("orders").createIndex({ extra: 1 }); await shop.collection("extra").insertOne({})'
  fails_with 'truncated' with GUARDIAN_REPLACE=true restored load < <(head -c 1000 saved)
  [ "$(js restored 'return shop.collection("extra").countDocuments()')" = 1 ] || die "a dump without a whole list of collections has changed the server"
  js restored 'const fs = process.mainModule.require("fs"); while (!fs.existsSync("replaced")) await shop.collection("log").insertOne({})' &
  writer=$!
  with GUARDIAN_REPLACE=true restored load < saved
  touch replaced
  wait "$writer"
  diff <(content restored | grep -v '^shop.log data') <(grep -v '^shop.log data' expected)
}

# A new pod lacks the file that marks a failed load, as do the other members.
check_failed_load() {
  fails_with 'not loaded completely' with GUARDIAN_REPLACE=true restored load < <(head -c 1000000 saved)
  in_pod restored rm /guardian/load-is-incomplete
  fails_with 'is incomplete' task restored dump
  with GUARDIAN_REPLACE=true restored dump > half-loaded
  stop_pod restored
}

check_released_dump_after_init_script() {
  released original dump > saved-by-released
  install_standalone standalone
  js standalone 'await runInitScript(shop)'
  task standalone load < saved-by-released
  content standalone | diff - expected
  can_log_in standalone shop app:new-secret
}

check_busy_standalone() {
  task standalone dump > /dev/null
  if grep inconsistent task.stderr; then die 'the dump of an idle server is called inconsistent'; fi
  task standalone dump | pausing 1000 js standalone 'await shop.collection("late").insertOne({})' > /dev/null
  has_warned 'may be inconsistent'
}

check_limited_login() {
  printf '%s\n' MONGO_INITDB_ROOT_USERNAME=analyst MONGO_INITDB_ROOT_PASSWORD=counts >> standalone.env
  fails_with 'list of databases.*lacks the role root' task standalone dump
  fails_with 'It is unknown.*list of databases' with GUARDIAN_REPLACE=true standalone load < saved
  stop_pod standalone
}

check_expired_documents() {
  new_pod sessions
  start sessions --setParameter ttlMonitorEnabled=false --setParameter ttlMonitorSleepSecs=1
  js sessions 'await shop.collection("s").insertOne({ seen: new Date(0) }); await shop.collection("s").createIndex({ seen: 1 }, { expireAfterSeconds: 1 })'
  task sessions dump > saved-sessions
  [ ! -s task.stderr ] || die "a good dump has printed: $(cat task.stderr)"
  js sessions 'await shop.dropDatabase(); await admin.command({ setParameter: 1, ttlMonitorEnabled: true })'
  task sessions load < saved-sessions
  js sessions 'await until(async () => (await admin.command({ serverStatus: 1 })).metrics.ttl.deletedDocuments > 0)'
  [[ $(task sessions verify) = '0 documents'*'1 have expired' ]] || die "verify has not counted the expired document"
  js sessions 'await client.db("local").collection("mine").insertOne({})'
  task sessions dump > /dev/null
  has_warned 'collection local.mine'
  stop_pod sessions
}

# while_dumping POD CODE prints a dump, during which the primary runs the code.
while_dumping() {
  task "$1" dump | pausing $((size + 1000000)) js original "$2; await admin.collection('notes').insertOne({}, { writeConcern: { w: 2 } })"
}

# As in some charts, the secondary has only the key file.
check_busy_secondary() {
  new_pod secondary
  start_member secondary
  js original "const { config } = await admin.command({ replSetGetConfig: 1 });
    await admin.command({ setDefaultRWConcern: 1, defaultWriteConcern: { w: 1 } });
    config.members.push({ _id: 1, host: '127.0.0.1:${port_of[secondary]}', priority: 0, votes: 0 });
    await admin.command({ replSetReconfig: { ...config, version: config.version + 1 } });
    await addBallast(shop);
    await until(async () => (await admin.command({ replSetGetStatus: 1 })).members[1].stateStr === 'SECONDARY');
    await admin.collection('notes').insertOne({}, { writeConcern: { w: 2 } })"
  while_dumping secondary 'await writeDuringDump(client)' > saved-busy
  has_warned 'defaultWriteConcern'
  content original > expected
  install busy new-secret
  js busy 'await runInitScript(shop)'
  task busy load < saved-busy
  has_warned 'duplicate _ids in shop.ballast'
  content busy | diff - expected
  can_log_in busy shop app:new-secret
  stop_pod busy
}

check_one_database() {
  install_standalone partial
  js partial 'await client.db("samples").collection("movies").insertOne({}); await client.db("parse").createCollection("_User")'
  content partial > before
  fails_with 'no database "sho\*".*shop.*Nothing was changed' with 'GUARDIAN_DATABASE=sho*' partial load < saved-busy
  with GUARDIAN_DATABASE=shop partial load < saved-busy
  content partial | diff - <({ cat before; grep -E '^shop\.|^account .*"_id":"(shop\.|admin\.(ada|staff))' expected; } | LC_ALL=C sort)
  stop_pod partial
}

# delay_secondary SECONDS
delay_secondary() {
  js original "const { config } = await admin.command({ replSetGetConfig: 1 });
    config.members[1].secondaryDelaySecs = $1;
    await admin.command({ replSetReconfig: { ...config, version: config.version + 1 } })"
  js secondary "await until(async () => ((await admin.command({ hello: 1 })).secondaryDelaySecs ?? 0) === $1)"
}

is_reported() { impatiently mongodb-basic 's/lag > 300/lag > 0/' secondary | grep "$1"; }

check_locked_secondary() {
  login_of[secondary]=${login_of[original]}
  js secondary 'await admin.command({ fsync: 1, lock: true })'
  eventually is_reported replica-behind
  declines secondary
  js secondary 'await admin.command({ fsyncUnlock: 1 })'
  eventually eval '! is_reported replica-'
}

check_cancelled_dumps() {
  check_locked_secondary
  fails_with 'renamed during the dump' while_dumping secondary 'await shop.collection("names").aggregate([{ $out: "report" }]).toArray()'
  delay_secondary 60
  declines secondary
  if is_reported replica-behind; then die 'a delayed member is reported'; fi
  delay_secondary 0
  stop_pod original
  eventually declines secondary
  with GUARDIAN_AS_IT_IS=true secondary dump > /dev/null
  eventually is_reported replica-disconnected
}

more_checks() {
  check_inventory
  check_replacing
  check_failed_load
  check_released_dump_after_init_script
  check_busy_standalone
  check_limited_login
  check_expired_documents
  check_busy_secondary
  check_one_database
  check_cancelled_dumps
  check_standalone_inspection
  check_replica_set_inspection
  check_certificate_expiry
}
