# shellcheck shell=bash disable=SC2154 # The files of a backup task share variables.
# Starts mongosh and the Database Tools. The JavaScript files are pasted between single quotes, so they have none.

CATALOG='
. ./catalog.js
'

# run_program JAVASCRIPT. The program prints to descriptor 4, so that no notice of mongosh gets into its output. Descriptor 3 is its input.
run_program() { run_mongosh "(() => { $CATALOG $1 })();" 3<&0 4>&1 < /dev/null > /dev/null; }

# yaml_line KEY VALUE prints a line of the tools' configuration file.
yaml_line() {
  local quote=\'
  printf "%s: '%s'\n" "$1" "${2//$quote/$quote$quote}"
}

# run_tool LOGIN PROGRAM [OPTION...] logs in as mongosh did: LOGIN is `password`, `key` or `none`. Passwords reach the tool through a pipe.
run_tool() {
  local login=$1 user password='' key_file certificate=${CLIENT_CERTIFICATE_FILE:-$key_store}
  shift
  case $login in
    password)
      user=$(first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER)
      password=$(first_secret MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD)
      set -- "$@" --username="${user:-root}" --authenticationDatabase=admin;;
    key)
      key_file=$(server_path "$(setting keyFile security.keyFile)")
      password=$({ sed -n 's/^- //p' "$key_file" | awk 'NR == 1; END { exit !NR }' || cat "$key_file"; } | tr -d ' \t\r\n')
      set -- "$@" --username=__system --authenticationDatabase=local;;
  esac
  if $uses_tls; then set -- "$@" --ssl --tlsInsecure ${certificate:+"--sslPEMKeyFile=$certificate"}; fi
  # One collection at a time keeps the tool's memory small, which counts towards the limit of the server's container.
  GOMEMLIMIT=64MiB "$@" --host="$host" --port="$port" --archive --numParallelCollections=1 \
    --config=<(yaml_line password "$password"; yaml_line sslPEMKeyPassword "$key_password")
}

# Reduces the log of a tool to its error, or else to its last line. An error can quote a document, such as that of a user, so it ends before one.
# The duplicates of each collection come first, on lines of their own. mongorestore goes on after other rejected documents, but this fails then.
summarize_log() {
  awk '
    { sub("^[0-9][^\t]*\t", "") }
    sub("^continuing through error: ", "") {
      if (match($0, "^E11000 duplicate key error collection: ") && index($0, " dup key: { _id: ")) {
        name = substr($0, RLENGTH + 1)
        sub(" (index|dup key): .*", "", name)
        duplicates[name]++
      } else if (rejection == "") rejection = $0
    }
    sub("^Failed: ", "") { failure = $0 }
    NF { last = $0 }
    END {
      for (name in duplicates) print "duplicates", duplicates[name], name
      error = failure != "" ? failure : rejection != "" ? rejection : last
      sub("( dup key:)? *[{].*", "", error)
      sub("[.]$", "", error)
      print "error: " error
      exit rejection != ""
    }'
}

require_tool() { command -v "$1" > /dev/null || fail "The image lacks $1. Use an image that has mongosh and the MongoDB Database Tools."; }

require_no_shard() {
  [ -z "$(setting shardsvr configsvr sharding.clusterRole)" ] ||
    fail "$GUARDIAN_POD has only a part of a sharded cluster. Back that up and restore it through mongos, or with Percona Backup for MongoDB."
}
