# shellcheck shell=bash disable=SC2016,SC2154 # run.sh and pods.sh share variables with this file.
# The tests of `identity`, `inspect`, `preflight`, `rejoin` and the certificate's reload, for every version of Redis and Valkey.
# shellcheck source=../certificates.sh
. "$here/certificates.sh"

identity() { hook "$1" redis-basic inspect.sh identity "${@:2}"; }
inspect() { hook "$1" redis-basic inspect.sh inspect "${@:2}"; }
preflight() { hook "$1" redis-basic preflight.sh tasks.preflight "${@:2}"; }
run() { cli "$@" > /dev/null; }
is_up() { [ "$(cli "$1" ping)" = PONG ]; }
is_down() { ! in_pod "$1" sh -c 'grep -qs -e -server /proc/[0-9]*/comm'; }
is_redis_6() { [ "$engine" = redis-6 ]; }
has_finished_rewrite() { [ "$(info_field "$1" aof_rewrite_in_progress)$(info_field "$1" aof_rewrite_scheduled)" = 00 ]; }

CREATED='^created: [0-9a-f]{40}'$'\n'

# launch POD [OPTION...]
launch() {
  serve "$1" "$product-server" --port "${port_of[$1]}" --dir /data --requirepass old-secret --repl-diskless-sync-delay 0 "${@:2}"
  eventually is_up "$1"
}

# begin POD [OPTION...] starts a server on a new volume.
begin() {
  with_volume "$1"
  new_pod "$1" REDIS_PASSWORD=old-secret
  launch "$@"
}

# restart POD save|nosave [OPTION...] also makes the files a minute older, as if the pod had been recreated.
restart() {
  run "$1" shutdown "$2"
  eventually is_down "$1"
  find "$1.volume" -type f -exec touch -d '1 minute ago' {} +
  launch "$1" "${@:3}"
}

knows_a_start_from_a_snapshot() {
  begin rdb "$@"
  prints "${CREATED}size: 0\$" identity rdb
  run rdb set order 1
  run rdb -n 3 set order 2
  run rdb save
  prints "${CREATED}size: 2\$" identity rdb
  restart rdb nosave "$@"
  prints '^size: 2$' identity rdb
  # A queue that is drained before the restart.
  run rdb flushall
  prints '^size: 0$' identity rdb
  restart rdb save "$@"
  run rdb set refilled 1
  prints "${CREATED}emptied: $(stat -c %Y rdb.volume/dump.rdb)"$'\nsize: 1$' identity rdb
  # Keys that expire while the server is down.
  run rdb pexpire refilled 1000
  run rdb save
  sleep 1
  restart rdb nosave "$@"
  prints '^size: 0$' identity rdb
  # A crash before the first snapshot, and an application that refills the database at once.
  rm rdb.volume/dump.rdb
  restart rdb nosave "$@"
  run rdb set refilled 1
  prints "${CREATED}size: 1\$" identity rdb
  # An empty start with a snapshot that the new server writes at once, as for a replica that connects.
  restart rdb nosave "$@"
  sleep 1
  run rdb save
  run rdb set refilled 1
  prints "${CREATED}size: 1\$" identity rdb
  mkdir -m 777 rdb.volume/moved
  restart rdb save "$@" --dir /data/moved
  prints "${CREATED}size: 0\$" identity rdb
  prints $'\nfolder: /data/moved\nsetting: appendonly no.memory: 0$' inspect rdb
  restart rdb nosave "$@"
  prints '^size: 1$' identity rdb
  equals "$(cd rdb.volume && find . -type f)" ./dump.rdb
  stop_pod rdb
  rm -r rdb.volume
}

knows_it_without_config() { knows_a_start_from_a_snapshot --rename-command config ''; }

knows_a_start_from_an_append_only_file() {
  local options=(--appendonly yes "$@")
  begin aof "${options[@]}"
  run aof set order 1
  prints "${CREATED}size: 1\$" identity aof
  prints 'setting: appendonly yes.memory: 0$' inspect aof
  restart aof nosave "${options[@]}"
  prints '^size: 1$' identity aof
  run aof bgrewriteaof
  eventually has_finished_rewrite aof
  restart aof save "${options[@]}"
  prints '^size: 1$' identity aof
  run aof del order
  restart aof nosave "${options[@]}"
  never_prints "${CREATED}size" identity aof
  stop_pod aof
  rm -r aof.volume
}

knows_it_without_snapshots() { knows_a_start_from_an_append_only_file --save '' --aof-use-rdb-preamble no --rename-command config ''; }

notices_appendonly_without_its_file() {
  begin switched
  run switched set order 1
  restart switched save --appendonly yes
  # A server may fall back to its snapshot.
  if [ "$(cli switched exists order)" = 1 ]; then prints '^size: 1$' identity switched; else prints "${CREATED}size: 0\$" identity switched; fi
  stop_pod switched

  begin prepared
  run prepared set order 1
  restart prepared save
  run prepared config set appendonly yes
  eventually has_finished_rewrite prepared
  prints '^size: 1$' identity prepared
  prints 'setting: appendonly yes.memory: 0$' inspect prepared
  restart prepared nosave --appendonly yes
  prints '^size: 1$' identity prepared
  stop_pod prepared
}

knows_a_cache() {
  begin cache --save ''
  prints $'\npersistence: none$' identity cache
  prints 'ok: The data folder.*\[not-persistent\]' preflight cache
  prints '\[not-persistent\].*\[no-fencing\]' hook cache redis-failover inspect.sh tasks.preflight GUARDIAN_PEERS=
  never_prints persistence hook cache redis-failover inspect.sh identity KEEPS_DATA=true
  restart cache nosave --save '' --rename-command config ''
  prints '\[not-persistent\]' preflight cache
  in_pod cache sh -c 'echo save \"\" > /tmp/redis.conf'
  prints 'persistence: none' identity cache
  in_pod cache sh -c 'echo save 60 1 > /tmp/redis.conf'
  never_prints persistence identity cache
  never_prints not-persistent preflight cache
  restart cache nosave --dir /tmp
  prints $'\npersistence: none$' identity cache
  prints '\[data-not-on-volume\]' preflight cache REDIS_PASSWORD=new-secret
  restart cache nosave
  never_prints 'not-persistent|data-not-on-volume' preflight cache
  stop_pod cache
}

ignores_the_key_of_the_policy() {
  if is_redis_6; then return; fi
  begin own
  run own hset guardian primary own
  restart own save
  prints "${CREATED}emptied: [0-9]+"$'\nsize: 0$' hook own redis-failover inspect.sh identity KEEPS_DATA=true
  run own set order 1
  restart own save
  prints '^size: 1$' hook own redis-failover inspect.sh identity KEEPS_DATA=true
  stop_pod own
}

knows_a_promoted_replica() {
  begin first
  run first set order 1
  begin second --masterauth old-secret --replicaof 127.0.0.1 "${port_of[first]}"
  eventually is_connected second
  run second replicaof no one
  prints '^size: 1$' identity second
  run second config resetstat
  prints '^size: 1$' identity second
  # This one has never reached its primary.
  begin third --replicaof 127.0.0.1 2
  prints '^size: 0$' identity third
  run third replicaof no one
  is_redis_6 || prints "$CREATED" identity third
  for pod in first second third; do stop_pod $pod; done
}

is_cluster_up() { [[ $(cli "$1" cluster info) = *cluster_state:ok* ]]; }

knows_a_new_shard() {
  local options=(--cluster-enabled yes)
  begin shard "${options[@]}"
  prints '^size: 0$' identity shard
  # shellcheck disable=SC2046 # Each slot is an argument.
  run shard cluster addslots $(seq 0 16383)
  eventually is_cluster_up shard
  run shard set order 1
  prints "${CREATED}size: 1\$" identity shard
  begin added "${options[@]}"
  run added cluster meet 127.0.0.1 "${port_of[shard]}"
  eventually is_cluster_up added
  prints '^size: 0$' identity added
  restart shard nosave "${options[@]}"
  prints "${CREATED}size: 0\$" identity shard
  for pod in shard added; do stop_pod $pod; done
}

says_nothing_of_sentinel() {
  new_pod sentinel
  in_pod sentinel touch /tmp/sentinel.conf
  serve sentinel "$product-server" /tmp/sentinel.conf --sentinel --port "${port_of[sentinel]}"
  eventually in_pod sentinel "$product-cli" -p "${port_of[sentinel]}" -e ping
  prints '^$' hook sentinel redis-sentinel inspect.sh identity "HOOK_PORT=${port_of[sentinel]}"
  prints '^$' hook sentinel redis-sentinel inspect.sh identity
  stop_pod sentinel
}

notices_a_rejected_password() {
  begin login
  prints $'^version: (Redis [678]|Valkey 9)[0-9.]+\nfolder: /data\nsetting: appendonly no.memory: 0$' inspect login
  prints 'ok: Clients can log in as default' preflight login
  in_pod login sh -c 'echo new-secret > /tmp/mounted'
  prints 'version: .*error: [^[]*in the file /tmp/mounted[^[]*\[password-rejected\].memory: 0$' inspect login REDIS_PASSWORD_FILE=/tmp/mounted
  prints '^error: [^[]*REDIS_PASSWORD[^[]*\[password-rejected\].partial: no login$' inspect login REDIS_PASSWORD=new-secret
  prints 'Secret may have changed' preflight login REDIS_PASSWORD=new-secret
  prints '^$' identity login REDIS_PASSWORD=new-secret
  run login acl setuser shop on '>new-secret' +get
  never_prints error inspect login REDIS_PASSWORD_FILE=/tmp/mounted
  run login config set requirepass ''
  never_prints error inspect login
  stop_pod login
}

rejoin() { hook "$1" redis-basic rejoin.sh rejoin PATIENCE=1; }

names_a_primary_with_another_password() {
  begin main
  begin copy --replicaof 127.0.0.1 "${port_of[main]}" --masterauth new-secret
  fails_with '\[primary-has-other-password\]$' rejoin copy
  run copy config set masterauth ''
  fails_with '\[primary-has-other-password\]$' rejoin copy
  run copy config set masterauth old-secret
  eventually is_connected copy
  rejoin copy
  stop_pod main
  eventually not_connected copy
  fails_with 'is not connected to its primary[^[]*$' rejoin copy
  stop_pod copy
}

not_connected() { ! is_connected "$1"; }

serves_a_renewed_certificate() {
  begin plain
  check_no_certificate plain redis-basic inspect.sh
  stop_pod plain
  issue 30
  sleep 1
  new_pod only-tls REDIS_PASSWORD=old-secret REDIS_TLS_ENABLED=yes REDIS_TLS_PORT=6390 HOOK_TLS_FOLDER=/tls HOOK_CONFIG_FILE=/tmp/redis.conf
  in_pod only-tls sh -c 'echo tls-auth-clients no > /tmp/redis.conf'
  serve only-tls "$product-server" /tmp/redis.conf --port 0 --tls-port 6390 --dir /data --requirepass old-secret \
    --tls-cert-file /tls/tls.crt --tls-key-file /tls/tls.key --tls-ca-cert-file /tls/ca.crt
  eventually grep -q 'Ready to accept' only-tls.log
  never_prints 'warning|error' inspect only-tls
  check_renewal only-tls redis-failover inspect.sh
  check_with_openssl 6390
  stop_pod only-tls
  rm -r image/tls
}

monitor_agrees_and_hides_nothing() {
  begin agreed
  start_monitor agreed redis-basic
  agrees inspect.sh identity metrics.tls_certificate_{expiry_timestamp_seconds,files_changed}
  run agreed -n 3 set order 1
  run agreed hset guardian primary agreed epoch 7
  agrees inspect.sh identity
  run agreed config set save ''
  agrees inspect.sh identity
  agrees role.sh role
  agrees writes.sh writes
  agrees metrics.sh metrics.redis_connected_replicas
  prints $'^[0-9]{6,}\nmonitor: ok' ask_monitor metrics.redis_memory_used_bytes
  state_follows inspect run agreed config set appendonly yes
  start_monitor agreed redis-failover KEEPS_DATA=true
  agrees role.sh role
  agrees inspect.sh identity
  run agreed hset guardian beat 4000000000
  agrees writes.sh writes
  # With an append-only file, Redis 8 counts every write in its offset, also without replicas.
  local offset
  offset=$(info_field agreed master_repl_offset)
  prints 'monitor: ok' ask_monitor writes
  prints "^4000000003.$(info_field agreed master_replid).$offset\$" cli agreed hmget guardian beat replid offset
  never_hides writes run agreed config set min-replicas-to-write 1
  never_hides role run agreed replicaof 127.0.0.1 1
  start_monitor agreed redis-basic
  never_hides role run agreed config set requirepass other
  stop_pod agreed
}

monitor_works_without_config_and_ends_with_its_server() {
  begin plain --rename-command CONFIG '' --rename-command ACL ''
  start_monitor plain redis-basic
  agrees inspect.sh identity metrics.tls_certificate_files_changed
  is_left_to_script inspect
  never_hides role run plain shutdown nosave
  stop_pod plain
}

warns_of_what_runs_out() {
  with_small_volume short 30
  begin short --rdbcompression no --maxmemory 100mb
  run short setrange large 8000000 x
  run short save
  prints 'memory: 104857600$' later inspect short
  start_monitor short redis-basic
  prints '^monitor: state' ask_monitor inspect
  fill_volume short 3
  is_left_to_script inspect
  prints no-room-for-snapshot inspect short
  run short bgsave
  eventually eval 'inspect short | grep save-fails'
  rm short.volume/filler
  run short bgsave
  eventually eval '! inspect short | grep -E "save-fails|no-room"'

  run short config set maxmemory $(($(info_field short used_memory) * 11 / 10))
  prints maxmemory-nearly-reached inspect short
  run short config set maxmemory-policy allkeys-lru
  run short replicaof 127.0.0.1 1
  never_prints "replica-|running-out|maxmemory-" inspect short
  prints replica-disconnected later inspect short
  run short replicaof no one

  for _ in $(seq 20); do cli short blpop nothing 600 > /dev/null 2>&1 & done
  eventually eval '[ "$(info_field short blocked_clients)" = 20 ]'
  run short config set maxclients 23
  prints connections-running-out later inspect short
  run short config set maxclients 30
  never_prints "replica-|running-out|maxmemory-" later inspect short
  stop_small short
}

hook_checks() {
  run_checks warns_of_what_runs_out
  run_checks monitor_agrees_and_hides_nothing monitor_works_without_config_and_ends_with_its_server \
    knows_a_start_from_a_snapshot knows_it_without_config knows_a_start_from_an_append_only_file knows_it_without_snapshots \
    notices_appendonly_without_its_file knows_a_cache ignores_the_key_of_the_policy knows_a_promoted_replica knows_a_new_shard \
    says_nothing_of_sentinel notices_a_rejected_password names_a_primary_with_another_password serves_a_renewed_certificate
}
