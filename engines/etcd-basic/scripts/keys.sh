# shellcheck shell=sh disable=SC2034,SC2154 # backup.sh and the files that it includes share variables.
# Reads the keys in pages. Keys and values are quoted strings of Go, as etcdctl prints and reads them.
LOWEST_KEY='"\x00"'
TAB=$(printf '\t')
# This key exists from the first change that `load` makes until it has succeeded. Unlike a file, it reaches all members, and outlasts their pods.
LOAD_MARK=stateful-guardian/load-is-incomplete

# Sets `revision`, `keys` and `marks` with linearizable reads, which a member answers only if it has all that is committed.
read_totals() {
  status=$(ask get "$LOAD_MARK" -w fields 2>&1 < /dev/null) || return 1
  marks=$(field Count)
  status=$(ask get '' --from-key --keys-only --limit 1 -w fields 2>&1 < /dev/null) || return 1
  revision=$(field Revision) keys=$(($(field Count) - marks))
}

require_totals() { read_totals || fail "etcd in $GUARDIAN_POD cannot be read: $(reason "$status")"; }

require_finished_load() {
  [ "$marks" = 0 ] || fail "The database is incomplete, because the task load has failed or is still running: it has the key $LOAD_MARK."
}

# etcd counts all keys of a range for each page, so a range that always reached to the last key would take quadratic time. The range ends
# after the keys that begin with the same `depth` characters as its first one, or has no end if that is -1. The depth grows while the
# range has many keys, and falls when it is used up. Only plain characters count, because the one after them has to sort before \x7f.
PLAN_RANGE='
function plan_range(  plain) {
  match(next_key, "^\"[] !#-[^-~]*")
  plain = RLENGTH - 1
  depth += more != "true" ? -1 : count > 10000 ? 1 : 0
  if (depth >= plain) depth = plain - 1
  range_end = depth < 0 ? "" : substr(next_key, 1, depth + 1) "\\x7f\""
}'

# read_page VERB REVISION writes the requests for one page to descriptor 3, and prints a report for `take_report`, or else the error.
# A transaction is used because it accepts any bytes in a key. etcd limits only the number of keys in a response, so that number follows their size.
read_page() {
  read_at=$2
  [ "$1" = put ] || read_at=0
  if [ -n "$range_end" ]; then range="-- $next_key $range_end"; else range="--from-key -- $next_key"; fi
  printf '\nget --rev=%s --limit=%s %s\n\n\n' "$read_at" "$page_size" "$range" | ask txn -w fields 2>&1 |
    RANGE_END=$range_end awk -v verb="$1" -v revision="$2" -v page_size="$page_size" -v depth="$depth" -v mark="\"$LOAD_MARK\"" "$PLAN_RANGE"'
      function report(line) { print line > "/dev/stderr" }
      substr($0, 1, 1) != "\"" { error = $0; next }
      { colon = index($0, " : "); name = substr($0, 2, colon - 3); text = substr($0, colon + 3); bytes += length(text) }
      name == "Key" { key = text; received++ }
      name == "ModRevision" { is_old = text + 0 <= revision + 0 }
      name == "Value" { value = text; if (length(value) > 2097152) large_key = key }
      name == "Lease" && text != "0" { if (!leased++) leased_key = key }
      name == "Lease" && text == "0" && is_old && key != mark { if (verb == "put") print "put -- " key " " value; else print "del -- " key }
      name == "More" { more = text }
      name == "Count" { count = text + 0 }
      END {
        if (more == "") { report(error); exit 1 }
        fitting = received ? int(received * 8000000 / bytes) : page_size
        page_size = fitting < 1 ? 1 : fitting < 4 * page_size ? fitting : 4 * page_size
        next_key = more == "true" ? substr(key, 1, length(key) - 1) "\\x00\"" : ENVIRON["RANGE_END"]
        if (next_key == "") next_key = "end"; else plan_range()
        report((page_size > 200 ? 200 : page_size) "\t" depth "\t" next_key "\t" range_end "\t" (leased + 0) "\t" leased_key "\t" large_key)
      }' 2>&1 >&3
}

# take_report REPORT reads the fields that `read_page` has printed. A quoted key has no tab.
take_report() {
  page_size=${1%%"$TAB"*} rest=${1#*"$TAB"}
  depth=${rest%%"$TAB"*} rest=${rest#*"$TAB"}
  next_key=${rest%%"$TAB"*} rest=${rest#*"$TAB"}
  range_end=${rest%%"$TAB"*} rest=${rest#*"$TAB"}
  leased_keys=$((leased_keys + ${rest%%"$TAB"*})) rest=${rest#*"$TAB"}
  leased_key=${leased_key:-${rest%"$TAB"*}} large_key=${large_key:-${rest#*"$TAB"}}
}

# print_requests VERB REVISION prints a request for each key without a lease: `put` for those of that revision, or `del` for those that have not
# changed since. It counts the other keys in `leased_keys`, and leaves one in `leased_key`. `large_key` is one whose value may exceed 2 MiB.
print_requests() {
  next_key=$LOWEST_KEY range_end='' depth=-1 page_size=12 leased_keys=0 leased_key='' large_key=''
  until [ "$next_key" = end ]; do
    page=$(read_page "$@") || case $page in
      *compacted*) fail "etcd has compacted revision $2 while it was being read. Keep the history for longer: --auto-compaction-retention.";;
      *) fail "The keys of etcd in $GUARDIAN_POD cannot be read: $page";;
    esac
    take_report "$page"
  done 3>&1
}

# limit FLAG VARIABLE DEFAULT prints a numeric setting of the server.
limit() { setting "$1" "$2" | grep -x '[1-9][0-9]*' || echo "$3"; }

request_limit() { limit max-request-bytes ETCD_MAX_REQUEST_BYTES 1572864; }

# Without this flag, etcdctl sends at most 2 MiB.
can_send_large_requests() { etcdctl --max-request-bytes=1 version > /dev/null 2>&1; }
