# shellcheck shell=sh disable=SC2154 # client.sh and storage.sh set the variables.
# The session of a monitor, and the checks that all policies for Redis have.
. ../../shared/monitor.sh

. ./storage.sh

. ./identity.sh

. ./shortages.sh

. ./slots.sh

run_client() { exec $REDIS_CLI 2>&1; }

# query COMMAND... sets `result` to the lines of the replies. Only errors, of the server or of the client, begin with a capital letter.
query() {
  printf '%s\n' "$@" 'echo end-of-result' >&7
  result=$NEWLINE
  while IFS='' read -r _line <&8; do
    case $_line in end-of-result) return 0;; [A-Z]*) break;; esac
    result=$result${_line%"$CARRIAGE_RETURN"}$NEWLINE
  done
  exit 0
}

# pick NAME... sets `value` to these fields of INFO in `result`, separated by spaces.
pick() {
  value='' _names=" $* " _separators=$IFS IFS=$NEWLINE
  set -f
  for _line in $result; do
    case $_names in *" ${_line%%:*} "*) value=${value:+$value }${_line#*:};; esac
  done
  set +f
  IFS=$_separators
}

connect() {
  export LC_ALL=C
  CARRIAGE_RETURN=$(printf '\r')
  if cli config get dir > /dev/null; then has_config=true; else has_config=false; fi
  if cli acl list > /dev/null; then has_acl=true; else has_acl=false; fi
  start_client run_client
  query 'info server'
  pick run_id; server_run=$value
  pick redis_mode server_mode; mode=$value
  [ "$mode" != sentinel ] || exit 0
}

# An open session must not hide that a new one is refused. The client reconnects by itself, so it could also hide a restart.
watch() {
  [ -n "$check" ] && is_due login 14 || return 0
  case $(cli info server) in *"run_id:$server_run"*) ;; *) return 1;; esac
}

# Sets `state` to what `identity` and `inspect` depend on, apart from keys and users.
read_storage_state() {
  unsaved_since=''
  query 'info persistence' 'info replication'
  case $result in *loading:1*) exit 0;; esac
  pick aof_enabled aof_rewrite_in_progress aof_rewrite_scheduled role master_link_status master_replid
  state=$value
  case $result in *aof_enabled:0*role:master*connected_slaves:[1-9]*)
    pick rdb_last_save_time
    case $result in *rdb_changes_since_last_save:[1-9]*) unsaved_since=$value;; esac;;
  esac
  if $has_config; then query 'config get dir' 'config get save'; state=$state$result; fi
  if [ "$mode" = cluster ]; then query 'cluster info'; pick cluster_slots_assigned cluster_known_nodes; state=$state$value; fi
}

# The number of keys changes all the time, so only the other lines are remembered.
answer_identity() {
  read_storage_state
  state=$state$unsaved_since
  if [ "$state" != "${identity_state:-}" ]; then
    info=$(cli info)
    identity=$(print_identity) identity_state=$state
  fi
  keys=0
  if [ -n "${KEEPS_DATA:-}" ]; then query 'exists guardian'; case $result in *1*) keys=-1;; esac; fi
  query 'info keyspace'
  for _line in $result; do
    case $_line in db*:keys=*) _line=${_line#*=} keys=$((keys + ${_line%%,*}));; esac
  done
  _rest=${identity#*size: }$NEWLINE
  printf '%ssize: %s\n%s' "${identity%%size: *}" $((keys < 0 ? 0 : keys)) "${_rest#*"$NEWLINE"}"
  reply
}

answer_inspect() {
  $has_acl || { leave_to_script; return; }
  [ -n "${folder:-}" ] || find_folder || true
  shortages=$(cli info | report_shortages "$folder")
  case $shortages in *']') leave_to_script; return;; esac
  read_storage_state
  if [ "$mode" = cluster ]; then state=$state$(report_slots); fi
  case $state in *'[slots-not-served]'*) leave_to_script; return;; esac
  query 'acl list'
  reply_state "$state$result$shortages"
}

answer_tls() {
  if ! $has_config; then
    setting_of tls-port
    if [ "${value:-0}" = 0 ]; then answer_certificate "$1" . ''; else leave_to_script; fi
    return
  fi
  query 'config get tls-port' 'config get tls-*-file'
  _files=''
  case $result in *"tls-port$NEWLINE"[1-9]*)
    for _line in ${result#*"tls-port$NEWLINE"*"$NEWLINE"}; do
      case $_line in tls-*-file) ;; *) _files=$_files$_line$NEWLINE;; esac
    done;;
  esac
  find_data_folder
  answer_certificate "$1" "$DATA_FOLDER" "$_files"
}

# In Redis Cluster, the client follows the key to another node, which the session must not do.
accepts_empty_write() {
  if [ "$mode" = cluster ]; then
    cli -c setrange stateful-guardian:write-check 0 "" > /dev/null
  else
    query 'setrange stateful-guardian:write-check 0 ""'
  fi
}

# reply_field SECTION NAME
reply_field() { query "info $1"; pick "$2"; reply "${value:?}"; }

answer_common() {
  case $1 in
  writes) reply_if accepts_empty_write;;
  identity) answer_identity;;
  inspect) answer_inspect;;
  metrics.redis_connected_clients) reply_field clients connected_clients;;
  metrics.redis_memory_used_bytes) reply_field memory used_memory;;
  metrics.redis_connected_replicas) reply_field replication connected_slaves;;
  metrics.tls_certificate_*) answer_tls "$1";;
  *) leave_to_script;;
  esac
}
