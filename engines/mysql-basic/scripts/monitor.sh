#!/bin/sh
# Answers the checks of a healthy server over one session.
set -eu
. ./client.sh

. ./obstacle.sh

. ./monitor-session.sh

# Leaves the replica status in `result`.
has_source() { query "$show_status"; [ "$result" != "$NEWLINE" ]; }

answer_role() {
  if has_source; then reply replica; return; fi
  query 'select @@read_only as setting'
  column setting
  case $value in 0 | OFF) reply primary;; *) reply replica;; esac
}

accepts_writes() {
  has_free_space "$folder" || return 1
  if has_source; then
    column '??????_Host' && host=$value && column '??????_Port' || return 1
    value=$(remote "$host" --port="$value" --execute="$OBSTACLE" 2>&1) || case $result in *'_IO_Running: Yes'*) return 0;; *) exit 0;; esac
    value=${value##*"$NEWLINE"}
  else
    query "$OBSTACLE as obstacle"
    column obstacle
  fi
  [ "$value" = none ]
}

answer_follows() {
  has_source || true
  case $result in *_IO_Running:\ [!Y]* | *_SQL_Running:\ [!Y]*) leave_to_script;; *) reply 1;; esac
}

answer_lag() {
  if has_source; then column 'Seconds_Behind_??????'; else value=0; fi
  reply "${value#NULL}"
}

answer_connections() {
  _thousandths=$(((connections * 2000 / most_connections + 1) / 2))
  printf '%d.%03d\n' $((_thousandths / 1000)) $((_thousandths % 1000))
  reply
}

# answer_by_tables TABLES [STATE]. The checksum of a table that this product lacks is NULL.
answer_by_tables() {
  $reads_accounts || { leave_to_script; return; }
  query "checksum table $1"
  reply_state "$result${2:-}"
}

answer_inspect() {
  has_source || true
  case $result in *_Running:\ [!Y]* | *Seconds_Behind_??????:\ [0-9][0-9][0-9]*) leave_to_script; return;; esac
  if read_fill; then answer_by_tables 'mysql.user, mysql.global_priv' "$fill"; else leave_to_script; fi
}

answer_tls() {
  query "select @@ssl_cert as cert, @@ssl_key as secret, @@ssl_ca as authority from dual where @@ssl_cert <> ''"
  _files=''
  for _kind in cert secret authority; do
    if column $_kind; then _files=$_files${value#NULL}$NEWLINE; fi
  done
  answer_certificate "$1" "$folder" "$_files"
}

answer() {
  case $1 in
  role) answer_role;;
  writes) reply_if accepts_writes;;
  identity) answer_by_tables mysql.server_cost;;
  inspect) answer_inspect;;
  metrics.mysql_follows) answer_follows;;
  metrics.mysql_replica_lag_seconds) answer_lag;;
  metrics.mysql_connections_used_ratio) answer_connections;;
  metrics.tls_certificate_*) answer_tls "$1";;
  *) leave_to_script;;
  esac
}

connect
show_status='show replica status'
refusal=$(ask_server "$show_status" 2>&1) || case $refusal in
*'ERROR 1064'*) show_status='show slave status';;
*'ERROR 1227'*) show_status='do 0';;
esac
if ask_server 'checksum table mysql.user' > /dev/null; then reads_accounts=true; else reads_accounts=false; fi
run_monitor
