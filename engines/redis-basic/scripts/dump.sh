# shellcheck shell=sh disable=SC2154 # The files of a backup task share their variables.
# The task dump. The server sends an RDB file as it does to a new replica.

# `valkey-cli --rdb` names no version, and so gets the format of Valkey 8, which cannot hold hash fields that expire.
needs_newest_format() {
  [ "$product" = Valkey ] && cli info keyspace commandstats | grep -Eq 'keys_with_volatile_items=[1-9]|^cmdstat_h(p?expire(at)?|[gs]etex):calls=[1-9]'
}

can_connect_directly() {
  case $REDIS_CLI in *--tls*) return 1;; esac
  command -v bash > /dev/null || command -v nc > /dev/null
}

# Connects standard input and output to the server. Images that are based on Debian have bash, and those based on Alpine have nc.
connect_directly() {
  command -v bash > /dev/null || exec nc 127.0.0.1 "$REDIS_PORT"
  # A cat that uses sendfile would lock the pipe while it waits for the server.
  # shellcheck disable=SC2016 # bash expands it.
  exec bash -c 'exec 3<> "/dev/tcp/127.0.0.1/$0" 2> /dev/null || exit; dd bs=64k <&0 >&3 & exec dd bs=64k <&3' "$REDIS_PORT"
}

# request COMMAND... writes to descriptor 3, and sets `reply` to the first line from descriptor 4 that is not a keepalive.
request() {
  { printf '*%s\r\n' $#; for word; do printf '$%s\r\n%s\r\n' "$(printf %s "$word" | wc -c)" "$word"; done; } >&3
  reply=''
  until [ -n "$reply" ]; do read -r reply <&4 || fail "$product has closed the connection after the command $1. Its log has the cause."; done
  reply=${reply%?}
  case $reply in -*) return 1;; esac
}

# Does what `valkey-cli --rdb` does, but names the server's version. The server closes the connection after the file.
dump_as_replica() {
  pipes=$(mktemp -d "${GUARDIAN_DIR:-/guardian}/dump.XXXXXX")
  mkfifo "$pipes/requests" "$pipes/replies" "$pipes/copy"
  connect_directly < "$pipes/requests" > "$pipes/replies" &
  connection=$!
  trap 'kill "$connection" 2> /dev/null || true; rm -r "$pipes"' EXIT
  exec 3> "$pipes/requests" 4< "$pipes/replies"
  [ -z "${REDISCLI_AUTH:-}" ] || request auth "$(own_user)" "$REDISCLI_AUTH" || true
  if ! { request replconf version "$version" && request replconf capa eof rdb-only 1 && request sync; }; then
    exec 3>&- 4<&-
    dump_from_file
    return
  fi
  # The reply has the length of the file, or a random mark that follows its end.
  case $reply in
    ?EOF:*) expected=${reply#?EOF:}; tail -c 40 < "$pipes/copy" > "$pipes/end" &;;
    *) expected=${reply#?}; wc -c < "$pipes/copy" > "$pipes/end" &;;
  esac
  tee "$pipes/copy" <&4
  wait $!
  [ "$(tr -d '\0' < "$pipes/end")" = "$expected" ] || fail "$product has ended the transfer of the dump early. Its log has the cause."
}

# The last resort, because it needs room on the volume. A server whose volume is full refuses writes.
dump_from_file() {
  find_data_folder
  name=$(setting dbfilename) || name=dump.rdb
  snapshot=$DATA_FOLDER/$name needed=$(($(field used_memory_dataset "$info") / 1024))
  [ "$(free_kilobytes)" -gt $needed ] || fail "This dump needs BGSAVE, and $DATA_FOLDER has less than the $needed KiB free that it may take."
  # A server without persistence would load a snapshot that stays behind at its next start, however old it is by then.
  is_temporary=false
  [ -e "$snapshot" ] || has_save_points || is_temporary=true
  trap 'if $is_temporary; then cli bgsave cancel > /dev/null 2>&1 || true; rm -f "$snapshot"; fi; exit 143' TERM USR1
  stamp=$(ls -i "$snapshot" 2> /dev/null) || true
  save_in_background || fail "This dump needs BGSAVE, which has failed: $obstacle."
  [ "$(ls -i "$snapshot" 2> /dev/null)" != "$stamp" ] || fail "BGSAVE has not written $snapshot, and CONFIG GET does not tell the name of its file."
  exec < "$snapshot"
  if $is_temporary; then rm "$snapshot"; fi
  cat
}

. ../../shared/catch-up.sh

has_applied() { [ "$(field slave_repl_offset "$(cli info replication)")" -ge "$goal" ]; }

require_current_replica() {
  [ "$(field master_link_status "$info")" = up ] || decline "it is not connected to its primary"
  # shellcheck disable=SC2086 # It has options.
  answer=$(timeout 5 $REDIS_CLI -e -h "$(field master_host "$info")" -p "$(field master_port "$info")" info replication 2>&1) || true
  goal=$(field master_repl_offset "$answer")
  if [ "$(field role "$answer")" = master ]; then catch_up has_applied; else without_primary "$answer"; fi
}

require_current_data() {
  if [ "$(field role "$info")" = slave ]; then require_current_replica; fi
  if [ "$(field role "$info")" = master ] && [ "${GUARDIAN_ROLE:-}" = replica ]; then decline "it does not replicate yet"; fi
}

dump() {
  is_taken_as_it_is || require_current_data
  may_replace || require_no_failed_load
  find_users
  trap 'exit 143' TERM
  if needs_newest_format; then
    if can_connect_directly; then dump_as_replica; else dump_from_file; fi
  # The client reports each step on standard error.
  elif ! { messages=$(cli --rdb - 2>&1 >&3); } 3>&1; then
    case $messages in
      *"SYNC with "*" failed"*"unknown command"* | *"SYNC with "*" failed"*NOPERM* | *"SYNC with "*" failed"*NOMASTERLINK*) dump_from_file;;
      *) fail "$product has not sent a complete dump: ${messages##*"$NEWLINE"}";;
    esac
  fi
  print_users
}
