#!/bin/bash
# The tasks dump, load and verify. After its first line, a dump is an archive of mongodump, with the users and roles. That of a replica set
# also has the oplog of the time that it took, so that all collections are restored as of one moment.
set -eu
. ./client.sh

. ./mongosh.sh

. ../../shared/backup.sh

COLLECTIONS='
  const client = thisMember();
  const collections = [];
  for (const name of client.getDBNames().filter(name => !["config", "local"].includes(name))) {
    const database = client.getDB(name);
    for (const found of database.getCollectionInfos({}, { nameOnly: true })) {
      if (found.type !== "view" && !found.name.startsWith("system.")) collections.push(database.getCollection(found.name));
    }
  }
'

# yaml_line KEY VALUE prints a line of the tools' configuration file.
yaml_line() {
  local quote=\'
  printf "%s: '%s'\n" "$1" "${2//$quote/$quote$quote}"
}

# run_tool PROGRAM [OPTION...] logs in as the root user of the image, or else with the key file. Passwords reach the tool through a pipe.
run_tool() {
  local user password key_file certificate=${CLIENT_CERTIFICATE_FILE:-$key_store}
  user=$(first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER)
  password=$(first_secret MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD)
  key_file=$(server_path "$(setting keyFile security.keyFile)")
  if [ -n "$password" ]; then
    set -- "$@" --username="${user:-root}" --authenticationDatabase=admin
  elif [ -r "$key_file" ]; then
    password=$({ sed -n 's/^- //p' "$key_file" | grep -m 1 . || cat "$key_file"; } | tr -d ' \t\r\n')
    set -- "$@" --username=__system --authenticationDatabase=local
  fi
  if $uses_tls; then set -- "$@" --ssl --tlsInsecure ${certificate:+"--sslPEMKeyFile=$certificate"}; fi
  # One collection at a time keeps the tool's memory small, which counts towards the limit of the server's container.
  GOMEMLIMIT=64MiB "$@" --host="$host" --port="$port" --archive --numParallelCollections=1 \
    --config=<(yaml_line password "$password"; yaml_line sslPEMKeyPassword "$key_password")
}

require_tool() { command -v "$1" > /dev/null || fail "The image lacks $1. Use an image that has the MongoDB Database Tools."; }

require_current_data() {
  local newest
  if is_true isWritablePrimary; then return; fi
  is_true secondary || decline "it is neither the primary nor a secondary"
  newest=$(last_write_of_primary) || decline "it reaches no primary"
  (((newest >> 32) - ($(last_write) >> 32) <= 300)) || decline "it is more than 5 minutes behind the primary"
}

dump() {
  require_tool mongodump
  [ -z "$(setting shardsvr configsvr sharding.clusterRole)" ] ||
    fail "$GUARDIAN_POD has only a part of a sharded cluster. Back that up through mongos, or with Percona Backup for MongoDB."
  if is_standalone; then
    echo "$HEADER mongodb"
    run_tool mongodump
  else
    require_current_data
    echo "$HEADER mongodb oplog"
    run_tool mongodump --oplog --readPreference=secondaryPreferred
  fi
}

# mongorestore notices a truncated archive. Without --drop, users that exist keep their passwords.
load() {
  require_tool mongorestore
  is_true isWritablePrimary || fail "$GUARDIAN_POD is not the primary. Load the dump in the primary."
  used=$(run_mongosh "$COLLECTIONS"'
    for (const collection of collections) {
      if (collection.findOne()) print(collection.getFullName());
    }' < /dev/null)
  [ -z "$used" ] || refuse_data "collection ${used%%$'\n'*}"
  read_header mongodb
  begin_load
  run_tool mongorestore --stopOnError --batchSize=100 ${header_options:+--oplogReplay} || fail_load "mongorestore has failed"
}

# shellcheck disable=SC2016 # mongosh reads this text.
verify() {
  summary=$(run_mongosh "$COLLECTIONS"'
    let documents = 0;
    for (const collection of collections) {
      const result = collection.validate();
      if (!result.valid) fail(`The database is damaged: ${collection.getFullName()}: ${result.errors[0]}`);
      documents += collection.countDocuments();
    }
    print(`${documents} documents in ${collections.length} collections`);' < /dev/null)
  report_content "${summary%% *}" "$summary"
}

require_hello
run_task
