# shellcheck shell=bash disable=SC2016,SC2154 # run.sh and pods.sh share variables with this file.
# The checks for every version of Redis and Valkey. `saved` is the dump of the pod `original`, and `expected` is its content.

# with VARIABLE=VALUE COMMAND POD ARGUMENT... runs a command with a further variable in the pod.
with() {
  local status=0
  cp "$3.env" "$3.before"
  echo "$1" >> "$3.env"
  "${@:2}" || status=$?
  mv "$3.before" "$3.env"
  return $status
}

replacing() { with GUARDIAN_REPLACE=true task "$@"; }

# run_script POLICY NAME POD HOOK runs a script of a generated policy.
run_script() {
  in_pod "$3" "GUARDIAN_HOOK=$4" sh -c "$(script_of "$1" "$2")"
}

equals() { [ "$1" = "$2" ] || die "${FUNCNAME[1]} has expected '$2', but found '$1'"; }
has_said() { grep -Eq "$1" task.stderr || die "the task should have said '$1', but said: $(cat task.stderr)"; }
has_not_warned() { if grep -v '^The load has begun' task.stderr; then die "the task should have printed nothing else"; fi; }
is_restored() { content "$1" | diff - expected || die "${FUNCNAME[1]}: $1 differs from the original"; }
info_field() { cli "$1" info everything | tr -d '\r' | sed -n "s/^$2://p"; }
is_connected() { [ "$(info_field "$1" master_link_status)" = up ]; }

# refuses PATTERN COMMAND... expects a load that fails before its first change.
refuses() {
  fails_with "($1).*Nothing was changed" "${@:2}"
  if grep 'The load has begun' task.stderr; then die "the refused load had begun"; fi
}

# replicate POD PRIMARY PASSWORD
replicate() {
  install "$1" "$3"
  cli "$1" replicaof 127.0.0.1 "${port_of[$2]}" > /dev/null
  eventually is_connected "$1"
}

check_quiet_dump() {
  task original dump > /dev/null
  has_not_warned
  equals "$(in_pod restored ls /data)" dump.rdb
}

check_inventory() {
  task original inventory > listed
  task restored inventory | grep ^object | sort | diff - <(grep ^object listed | sort)
  for line in $'object\t\tfunction library\tshop' $'object\t\tfunction\tanswer' $'version\t(Redis|Valkey) [0-9.]+' $'database\t\t[1-9][0-9]+\t'"${summary% keys}"; do
    grep -Eqx "$line" listed || die "the inventory lacks the line $line"
  done
}

# Both directions, with only the data that the released scripts can carry.
check_released_versions() {
  install old old-secret
  commands old <<< $'set a 1\nfunction load "#!lua name=old\\nredis.register_function(\'one\', function() return 1 end)"\nselect 2\nrpush b 1 2'
  run_script redis-basic@1 backup.sh old tasks.dump > by-released 2> /dev/null
  task old dump > by-newest
  install newest new-secret
  task newest load < by-released
  install released new-secret
  run_script redis-basic@1 backup.sh released tasks.load < by-newest
  for pod in newest released; do
    equals "$(cli $pod <<< $'get a\nfcall one 0\nselect 2\nllen b' | xargs)" '1 1 OK 2'
    stop_pod $pod
  done
  stop_pod old
}

check_replicas_and_hooks() {
  install primary new-secret --appendonly yes --save ''
  replicate follower primary new-secret
  cli primary config set min-replicas-to-write 1 > /dev/null
  eventually cli primary hset guardian beat 1 replid a offset 2
  fails_with 'is a replica' task follower load < saved
  task primary load < saved &
  while kill -0 $! 2> /dev/null; do equals "$(run_script redis-failover role.sh primary role)" 'primary 1'; done
  wait $!
  is_restored follower
  equals "$(cli follower hgetall guardian | xargs)" 'primary primary epoch 1 beat 1 replid a offset 2'
  equals "$(info_field primary sync_full)" 1
  if cli primary info commandstats | grep -E '^cmdstat_(replicaof|slaveof|flush|save)'; then die "the load has used a command that disturbs the hooks"; fi
  task follower inventory | grep ^object | sort | diff - <(grep ^object listed | sort) || die "a replica has another inventory"
  cli primary debug loadaof > /dev/null
  is_restored primary
  stop_pod follower
  stop_pod primary
}

check_objects_of_installation() {
  install initialized new-secret
  commands initialized <<'COMMANDS'
function load "#!lua name=shop\nredis.register_function('outdated', function() return 0 end)"
function load "#!lua name=renamed\nredis.register_function('answer', function() return 0 end)"
function load "#!lua name=unrelated\nredis.register_function('other', function() return 7 end)"
COMMANDS
  task initialized load < saved
  equals "$(cli initialized fcall other 0)" 7
  cli initialized function delete unrelated > /dev/null
  is_restored initialized
  stop_pod initialized
}

check_replacement() {
  commands restored <<'COMMANDS'
set order:1 changed
rpush large-list more
set "new\x00 \"key\"\n" 1
eval "redis.call('set', ('long'):rep(50000), 1)" 0
function load "#!lua name=newer\nredis.register_function('newer', function() return 0 end)"
select 7
set guardian 1
COMMANDS
  refuses 'truncated' replacing restored load < <(head -c 5000 saved)
  equals "$(cli restored get order:1)" changed
  replacing restored load < saved
  is_restored restored
  equals "$(cli restored hget guardian primary)" restored
}

check_one_database() {
  install shared new-secret
  cli shared set mine 1 > /dev/null
  for name in 4 03 db3 '3; flushall' '$(id)' '*'; do refuses 'no keys in database 4|none is called' with "GUARDIAN_DATABASE=$name" task shared load < saved; done
  refuses 'already has data' with GUARDIAN_DATABASE=0 task shared load < saved
  with GUARDIAN_DATABASE=3 task shared load < saved
  refuses '1 keys in database 3' with GUARDIAN_DATABASE=3 task shared load < saved
  commands shared <<< $'select 3\nrpush queue c\nset extra 1'
  echo GUARDIAN_REPLACE=true >> shared.env
  with GUARDIAN_DATABASE=3 task shared load < saved
  keys_of shared 3 | diff - <(keys_of original 3)
  equals "$(task shared verify), $(cli shared get mine), $(cli shared function list)" '2 keys, 1, '
  stop_pod shared
}

has_no_keys() { [ "$(cli "$1" dbsize)" = 1 ]; }

check_expired_keys() {
  install sessions old-secret
  task sessions dump > without-keys
  cli sessions set session 1 ex 100000 > /dev/null
  task sessions dump > living
  # Without active expiry, the dump has keys whose time has passed.
  commands sessions <<< $'debug set-active-expire 0\nset session 1 px 1\nselect 1\nset other 1 px 1'
  task sessions dump > expired

  equals "$(task sessions inventory | grep ^database | cut -f 2)" ''
  replacing sessions load < expired
  equals "$(task sessions verify)" '0 keys, because all 2 keys of the backup have expired since it was made'
  task sessions load < without-keys
  fails_with 'is empty' task sessions verify
  task sessions load < living
  cli sessions del session > /dev/null
  fails_with 'is empty' task sessions verify
  task sessions load < living
  commands sessions <<< $'debug set-active-expire 1\npexpire session 1'
  eventually has_no_keys sessions
  equals "$(task sessions verify)" '0 keys, because all 1 keys of the backup have expired since it was made'
  stop_pod sessions
}

has_expired() { [[ $(task "$1" verify) = *'have expired'* ]]; }

# A hash without an expiry of its own goes with its last field.
check_expired_fields() {
  install carts old-secret
  commands carts <<< $'debug set-active-expire 0\nhset cart tea 1\nhpexpire cart 1 fields 1 tea'
  task carts dump > expired
  cli carts debug set-active-expire 1 > /dev/null
  replacing carts load < expired
  eventually has_expired carts
  stop_pod carts
}

# The server rejects the commands for the large list, which come last.
check_incomplete_load() {
  install half new-secret
  replicate half-replica half new-secret
  cli half acl setuser default -rpush > /dev/null
  fails_with 'not loaded completely.*NOPERM' task half load < saved
  cli half acl setuser default +rpush > /dev/null
  equals "$(in_pod half ls /data | grep guardian-load)" ''
  fails_with 'is incomplete' task half dump
  fails_with 'is incomplete' task half-replica dump
  # A new pod has only the volume.
  in_pod half rm /guardian/load-is-incomplete
  fails_with 'is incomplete' task half dump
  fails_with 'is incomplete' task half verify
  replacing half dump > of-half
  replacing half load < of-half
  has_said 'load was incomplete'
  replacing half load < saved
  is_restored half-replica
  task half-replica dump > /dev/null
  stop_pod half-replica
  stop_pod half
}

has_work_folder() { [[ $(in_pod "$1" ls /data) = *guardian-load* ]]; }

check_refusals() {
  install picky new-secret --databases 4
  refuses 'no database 15' task picky load < saved
  stop_pod picky

  install careful new-secret
  refuses 'damaged' task careful load < <(LC_ALL=C sed 's/order:19999/order:1999x/' saved)
  cli careful config set min-replicas-to-write 1 > /dev/null
  refuses NOREPLICAS task careful load < saved
  commands careful <<< $'config set min-replicas-to-write 0\nacl setuser default -info'
  refuses 'is unknown whether' task careful load < saved
  commands careful <<< $'acl setuser default +info -function'
  refuses FUNCTION task careful load < saved
  cli careful acl setuser default +function > /dev/null
  # An application starts while the dump is being read.
  refuses 'already has data' task careful load < <(eventually has_work_folder careful && cli careful set order:1 new > /dev/null && cat saved)
  equals "$(cli careful get order:1)" new
  stop_pod careful
}

check_application_key_named_guardian() {
  install named new-secret
  cli named hset guardian ward ann > /dev/null
  refuses 'already has data' task named load < saved
  task named dump > with-shared-hash
  cli named hset guardian epoch 2 newer 1 > /dev/null
  replacing named load < with-shared-hash
  equals "$(cli named hgetall guardian | xargs)" 'primary named epoch 2 ward ann'

  cli named set guardian ann > /dev/null
  task named dump > with-string
  commands named <<< $'del guardian\nhset guardian primary named epoch 1'
  refuses "application's key" task named load < with-string
  cli named del guardian > /dev/null
  task named load < with-string
  equals "$(cli named get guardian)" ann
  stop_pod named
}

check_restricted_commands() {
  local options=() name
  for name in flushall flushdb config keys module save replicaof slaveof sync wait acl; do options+=(--rename-command "$name" ''); done
  install hardened new-secret "${options[@]}"
  cli hardened set outdated 1 > /dev/null
  replacing hardened load < saved
  is_restored hardened
  task hardened dump > of-hardened
  has_not_warned
  replacing hardened load < of-hardened
  is_restored hardened
  stop_pod hardened

  install no-restore new-secret --rename-command restore '' --rename-command eval ''
  task no-restore load < by-newest
  equals "$(cli no-restore -n 2 llen b)" 2
  stop_pod no-restore
}

# limit_memory POD BYTES gives a pod plain files in place of those of its cgroup.
limit_memory() {
  mkdir -p image/sys/fs/cgroup
  nsenter --target "${pid_of[$1]}" --mount sh -ec 'mount -t tmpfs tmpfs "$0"; echo "$1" > "$0/memory.max"; echo "anon 0" > "$0/memory.stat"' "$PWD/image/sys/fs/cgroup" "$2"
}

check_memory() {
  install small new-secret --maxmemory 8mb --maxmemory-policy allkeys-lru
  refuses maxmemory task small load < saved
  cli small config set maxmemory 0 > /dev/null
  limit_memory small $((10 << 20))
  refuses 'memory limit' task small load < saved
  # There is room for the converter only without the old data, and none for a copy of the large stream.
  cli small setrange ballast $((30 << 20)) x > /dev/null
  refuses 'truncated' replacing small load < <(head -c 5000 saved)
  replacing small load < saved
  has_said 'stream large-stream is restored without the pending entries of deleted messages'
  equals "$(task small verify), $(cli small xlen large-stream)" "$summary, 5998"
  stop_pod small
}

signal_replica() { in_pod replica sh -c "kill -$1 $replica_pid"; }

check_replica_that_is_behind() {
  replica_pid=$(info_field replica process_id)
  signal_replica STOP
  eventually eval 'later inspect original | grep replica-behind'
  signal_replica CONT
  eventually eval '! later inspect original | grep replica-behind'
  cli replica client pause 600000 write > /dev/null
  cli original set recent 1 > /dev/null
  declines replica
  has_said 'is behind its primary'
  cli replica client unpause > /dev/null
}

check_dump_of_replica() {
  replicate replica original old-secret
  cli original acl setuser reporting on '>old-secret' +get '~*' '(+set ~own:*)' > /dev/null
  task replica dump > of-replica
  replacing restored load < of-replica
  has_said 'only as long as the server runs.*reporting'
  [ "$(cli restored acl getuser reporting)" = "$(cli original acl getuser reporting)" ] || die 'the ACL user should be restored'
  is_restored restored
  check_replica_that_is_behind
  stop_pod original
  eventually declines replica
  with GUARDIAN_AS_IT_IS=true task replica dump > requested
  replacing restored load < requested
  task restored verify > /dev/null
}
