# shellcheck shell=sh disable=SC2154 # backup.sh and the files that it includes share variables.
# The task load.

# print_transactions ONLY_NEW groups the requests of its input within the server's limits. It prints the size of each transaction on a line before
# it, and `end` for the end mark. If ONLY_NEW is true, a transaction changes nothing unless all of its keys are absent.
print_transactions() {
  awk -v only_new="$1" -v end_mark="$END_MARK" -v mark="\"$LOAD_MARK\"" -v most_bytes="$(request_limit)" \
    -v most_requests="$(limit max-txn-ops ETCD_MAX_TXN_OPS 128)" '
    function commit(  n) {
      if (!count) return
      print bytes + 3
      print conditions
      for (n = 1; n <= count; n++) print requests[n]
      print "\n"
      count = bytes = 0
      conditions = ""
    }
    BEGIN { most_bytes = (most_bytes > 1572864 ? 1572864 : most_bytes) * 0.8 }
    $0 == end_mark { commit(); print "end"; exit }
    !match($0, "^(put|del) -- \"([^\"\\\\]|\\\\.)*\"") { exit }
    { key = substr($0, 8, RLENGTH - 7) }
    key != mark {
      condition = only_new == "true" ? "create(" key ") = \"0\"\n" : ""
      size = length(condition) + length($0) + 1
      if (count == most_requests || bytes + size > most_bytes) commit()
      conditions = conditions condition
      requests[++count] = $0
      bytes += size
    }'
}

commit_transaction() {
  result=$(printf '%s\n\n\n' "$1" | ask txn 2>&1) || fail_load "etcd has rejected a transaction ($(reason "$result"))"
  case $result in *SUCCESS*) ;; *) fail_load "an application has written one of its keys to etcd meanwhile";; esac
}

await_earlier_transaction() { [ -z "$earlier" ] || wait "$earlier" || { wait; exit 1; }; }

# apply_requests ONLY_NEW. dd takes exactly one transaction from the pipe, which `head` would not. etcdctl takes longer to parse a transaction
# than etcd to commit it, so two run at a time. No key is in both.
apply_requests() {
  print_transactions "$1" | {
    earlier=''
    while read -r size && [ "$size" != end ]; do
      transaction=$(dd bs="$size" count=1 iflag=fullblock 2> /dev/null)
      commit_transaction "$transaction" &
      await_earlier_transaction
      earlier=$!
    done
    await_earlier_transaction
    [ "$size" = end ] || fail_load "it is truncated or damaged"
  }
}

# The keys of the dump overwrite the old ones before any is deleted, so a truncated dump deletes nothing. Keys with a lease stay, because the
# backup that precedes the load lacks them.
replace_keys() {
  apply_requests false
  { print_requests del "$revision" && echo "$END_MARK"; } | apply_requests false
}

load() {
  [ -z "${GUARDIAN_DATABASE:-}" ] || fail "etcd has no databases, so only the whole dump can be restored. Nothing was changed."
  read_header etcd
  read_totals || refuse_unknown "the keys of etcd cannot be read ($(reason "$status"))"
  may_replace || [ "$keys" = 0 ] || refuse_data "$keys keys in etcd"
  alarms=$(ask alarm list 2>&1 < /dev/null) || fail "etcd accepts no writes: $(reason "$alarms"). Nothing was changed."
  case $alarms in *alarm:*) fail "etcd accepts no writes, because it has the alarm ${alarms##*alarm:}. Nothing was changed.";; esac
  if can_send_large_requests; then
    ETCDCTL_MAX_REQUEST_BYTES=$(($(request_limit) + 524288))
    export ETCDCTL_MAX_REQUEST_BYTES
  fi
  begin_load
  result=$(ask put "$LOAD_MARK" "$GUARDIAN_POD" 2>&1 < /dev/null) || fail_load "etcd accepts no writes ($(reason "$result"))"
  if may_replace; then replace_keys; else apply_requests true; fi
  result=$(ask del "$LOAD_MARK" 2>&1 < /dev/null) || fail_load "etcd has not removed the key $LOAD_MARK ($(reason "$result"))"
}
