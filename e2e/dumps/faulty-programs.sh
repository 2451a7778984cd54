# shellcheck shell=bash disable=SC2154 # run.sh and pods.sh share variables with this file.
# Runs scripts beside a real server, with one program at a time missing or failing. Each run has to fail, or to give the usual result.
# The hooks that need several servers or move the primary get the same test with stubs, in crates/testing/scripts.
wrong_results=0 faulty_runs=0

# Makes two folders for PATH: /linked with a link to each program of the pod, and /traced, whose programs also note their names.
prepare_program_folders() {
  local folder file name
  mkdir -p image/{linked,traced}
  # A static BusyBox would run its applets whatever PATH says.
  cp "$(command -v dash)" image/dash
  for folder in $(sed -n 's/^PATH=//p' original.env | tail -n 1 | tr : ' '); do
    for file in "image$folder"/*; do
      name=${file##*/}
      [[ $name != '*' && ! -L image/linked/$name ]] || continue
      ln -s "${file#image}" "image/linked/$name"
      printf '#!/dash\necho "%s" >> /tmp/started\nexec "%s" "$@"\n' "$name" "${file#image}" > "image/traced/$name"
    done
  done
  printf '#!/dash\nexit 1\n' > image/failing
  chmod 755 image/failing image/traced/*
}

# run_script POLICY SCRIPT [VARIABLE=VALUE...] runs it with the folder `program_folder`, and with `script_arguments`. A hook that waits
# for a server that it cannot reach is stopped after `patience` seconds, which counts as a failure.
run_script() {
  local text shell=/dash
  text=$(script_of "$1" "$2")
  [[ $text != '#!/bin/bash'* ]] || shell=/bin/bash
  in_pod original timeout -s KILL "$patience" env "PATH=$program_folder" GUARDIAN_{SET,SERVICE}=db GUARDIAN_{PEERS,READY_PEERS,PRIMARY}= \
    GUARDIAN_REPLICAS=1 GUARDIAN_ORDINAL=0 GUARDIAN_REASON=Crash GUARDIAN_DATA=member GUARDIAN_CLUSTER=exists "${@:3}" \
    $shell -c "$text" sh "${script_arguments[@]}"
}

# Sizes, times and random keys differ between any two runs.
without_measurements() { LC_ALL=C sed -E 's/[0-9a-zA-Z]{32,}/KEY/g; s/[0-9.]*[1-9][0-9.]*/N/g' "$1"; }

# judge_run FAULT PROGRAM COMMAND...
judge_run() {
  local status=0 objection=''
  "${@:3}" > faulty.out 2> faulty.err || status=$?
  faulty_runs=$((faulty_runs + 1))
  if [ $status = 0 ] && cmp -s <(without_measurements usual.out) <(without_measurements faulty.out); then return; fi
  if [ $status = 0 ] && ! grep -avhxFf usual.out faulty.{out,err} | grep -aE '^error: |not.checked|^monitor: (run|failed)' > /dev/null; then
    objection='it succeeds with another result'
  elif [ "$1" = missing ] && ! grep -aqF "$2" faulty.{out,err}; then
    objection='its error does not name the program'
  fi
  [ -n "$objection" ] || return 0
  echo "WRONG: ${*:3}, with $2 $1: $objection"
  { diff -a usual.out faulty.out | head -n 8; tail -n 3 faulty.err; } | cut -c 1-200 || true
  wrong_results=$((wrong_results + 1))
}

# with_each_fault COMMAND... repeats a command that calls run_script, for each program that it starts.
with_each_fault() {
  local program program_folder=/traced patience=300 began=$SECONDS
  in_pod original sh -c ': > /tmp/started'
  "$@" > usual.out 2> usual.err || die "$* fails with all programs: $(cat usual.err)"
  program_folder=/linked patience=$((3 * (SECONDS - began) + 5))
  for program in $(in_pod original sort -u /tmp/started); do
    mv "image/linked/$program" set-aside
    judge_run missing "$program" "$@"
    ln -s /failing "image/linked/$program"
    judge_run failing "$program" "$@"
    mv -f set-aside "image/linked/$program"
  done
}

run_hook() { run_script "$1" "$2" "GUARDIAN_HOOK=$3" "${@:4}" < /dev/null; }

# A monitor may also end without a reply, and the runner then asks the script of the check.
ask_new_monitor() { run_script "$1" monitor.sh GUARDIAN_HOOK=monitor <<< "$2" | grep -a ''; }

load_again() { run_script "$1" backup-load.sh GUARDIAN_HOOK=tasks.load GUARDIAN_REPLACE=true < "$2" && content original | md5sum | fold -w 1 | tr 0-9 g-p; }

# A dump is as good as what it restores.
dump_and_load() {
  run_hook "$1" backup-dump.sh tasks.dump > another-dump || return
  program_folder=/traced patience=300 load_again "$1" another-dump || echo 'The dump cannot be loaded.'
}

# Prints `SCRIPT HOOK` for the checks, metrics and tasks of a policy, and for the hooks that a single server can repeat.
repeatable_hooks() {
  script_of "$1" policy.yaml | awk '
    /^[a-z]/ { section = name = substr($1, 1, length($1) - 1) }
    /^- name:/ { name = "metrics." $3 }
    /^  [a-zA-Z-]+:/ && section ~ /hooks|tasks/ { name = (section == "tasks" ? "tasks." : "") substr($1, 1, length($1) - 1) }
    match($0, /script: [a-z.-]+/) && name !~ /drill|monitor|switchover|\.dump|\.load|copy-source/ { print substr($0, RSTART + 8, RLENGTH - 8), name }'
}

# The data is dumped and loaded many times, so there is little of it.
write_some_rows() {
  case $policy in
    postgres*) sql original -d shop -c 'create table items as select generate_series(1, 100)';;
    mysql*) sql original -e "insert into shop.orders (item) values ('tea'); create view shop.items as select item from shop.orders";;
    redis*) commands original <<< $'set order tea\nselect 3\nrpush queue a b';;
    mongodb*) js original 'await shop.collection("orders").insertOne({item: "tea"})' > /dev/null;;
  esac
}

check_faulty_hooks() {
  local script name
  repeatable_hooks "$policy" > hooks
  while read -r -u 3 script name; do with_each_fault run_hook "$policy" "$script" "$name" 3<&-; done 3< hooks
  for name in role writes; do with_each_fault ask_new_monitor "$policy" $name; done
}

check_faulty_backups() {
  [ ! -e "$UNPACKED_POLICIES/$policy/compare.sh" ] || with_each_fault run_hook "$policy" compare.sh inventory GUARDIAN_DIGESTS=true
  task original dump > saved
  with_each_fault dump_and_load "$policy"
  with_each_fault load_again "$policy" saved
}

copy_source() { run_hook mysql-basic copy-source.sh tasks.copy-source; }

copy_into_stale_replica() {
  sql original -e 'set sql_log_bin = 0; drop database if exists shop'
  copy_source && content original | md5sum | fold -w 1 | tr 0-9 g-p
}

# The task refuses with all programs, so only the table shows what has happened.
copy_over_own_table() {
  sql original -e 'set sql_log_bin = 0; create database if not exists shop; create table if not exists shop.only_here (n int)'
  copy_source > /dev/null 2>&1 || true
  sql original -e "show tables in shop like 'only_here'"
}

# This comes last, because it makes the server a replica.
check_faulty_copy_source() {
  install leader old-secret
  sql leader -e "insert into shop.orders (item) values ('tea'); create view shop.items as select item from shop.orders"
  link original leader 0 old-secret
  with_each_fault copy_into_stale_replica
  with_each_fault copy_over_own_table
  grep -q only_here usual.out || die 'copy-source has dropped a table that only the replica had'
}

check_faulty_programs() {
  local policy=${policies[0]}
  install original old-secret
  write_some_rows
  prepare_program_folders
  run_checks check_faulty_hooks check_faulty_backups
  [ "$policy" != postgres-basic ] || run_checks check_point_in_time
  [ "$policy" != mysql-basic ] || run_checks check_faulty_copy_source
  [ $wrong_results = 0 ] || die "$wrong_results of $faulty_runs runs with a faulty program have given a wrong result"
  echo "ok: none of $faulty_runs runs with a faulty program has given a wrong result, in $SECONDS s"
}
