# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # faulty-programs.sh shares variables with this file.
# The scripts of point-in-time recovery, with one program at a time missing or failing.

archive_step() { run_script postgres-commands server.sh "GUARDIAN_STEP=$1" GUARDIAN_TAILS= < /dev/null | sed '/^tail /d; /^file 0000/d; s/^obstacle/error:/'; }

# Writes base.tar, which has the files of a stopped server and the log of a later commit. `stop_position` is behind that commit.
make_base_backup() {
  in_pod original sh -ec 'export PGDATA=/data/small PGHOST=/tmp PGPORT=5555
    initdb --no-sync --wal-segsize=1
    echo "work_mem = 5MB" >> $PGDATA/postgresql.auto.conf
    cp -a $PGDATA /data/base
    pg_ctl -o "-k /tmp" -l /tmp/small.log start
    psql -XAtq -c "create table orders as select 42" -c "select pg_current_wal_lsn()" -c "drop table orders" > /tmp/position
    pg_ctl -m immediate stop
    cp $PGDATA/pg_wal/0* /data/base/pg_wal' > /dev/null 2>> original.log
  in_pod original tar -cC /data/base . > base.tar
  stop_position=$(in_pod original cat /tmp/position)
}

replay_step() {
  run_script postgres-commands replay.sh "GUARDIAN_STEP=$1" {PGDATA,GUARDIAN_FOLDER,GUARDIAN_PGDATA}=/data/restored GUARDIAN_VOLUMES=/data \
    GUARDIAN_{KEEP_SUBSCRIPTIONS,LIBRARIES,INVALID,HISTORY}= GUARDIAN_{SEGMENT_MEGABYTES,PREPARED,TIMELINE}=1 GUARDIAN_VERSION=15 \
    GUARDIAN_RESTORE=test GUARDIAN_USER=postgres GUARDIAN_HISTORY_FILE=00000001.history "GUARDIAN_STOP=$stop_position" \
    GUARDIAN_INCLUSIVE=false 'GUARDIAN_QUERY=table public.orders'
}

# Prints the restored rows, files and settings. A faulty program must not be taken for a fault of the archive.
restore_to_moment() {
  local step
  in_pod original sh -c 'pg_ctl -D /data/restored/*progress/data -m immediate stop; rm -rf /data/restored /guardian/server.log' &> /dev/null
  replay_step prepare < /dev/null && replay_step unpack < base.tar || return
  for step in replay check query install; do
    replay_step $step <<< 'end 0 0' | tee step.out || { grep -qx unrestorable step.out; return; }
  done
  in_pod original sh -c 'cd /data/restored && ls && cat postgresql.auto.conf guardian-restored'
}

check_point_in_time() {
  local step script_arguments=(/data/pg)
  ln -s guardian image/guardian-restore
  for step in describe mark catalogue; do with_each_fault archive_step $step; done
  with_each_fault run_script postgres-commands started.sh
  with_each_fault run_script postgres-commands rescue.sh
  make_base_backup
  with_each_fault restore_to_moment
}
