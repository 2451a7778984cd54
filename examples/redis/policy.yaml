# Policy for the StatefulSet redis-sts, with Redis 7 or 8. Apply it before the StatefulSet.
# The first pod becomes the primary, the others replicate it. To make another pod the primary, run `redis-cli replicaof no one` in it: the others follow.
# A primary that crashes comes back with its last snapshot, and the others copy that, unless Redis runs with `--appendonly yes`, as in examples/redis-failover.
apiVersion: v1
kind: ConfigMap
metadata:
  name: redis-policy
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    selector:
      matchLabels:
        app: redis
    container: redis
    protect:
      priorityClassName: stateful-critical
    role:
      script: role.sh
      every: 2s
      outdated: rejoin
    writes:
      script: writes.sh
      on: "role:primary"
      every: 6s
      timeout: 5s
    hooks:
      init:
        script: new-volume.sh
        timeout: 60s
        onFailure: block
      bootstrap:
        script: bootstrap.sh
      # The timeout includes the time in which Redis loads and copies its data.
      join:
        script: follow.sh
        timeout: 10m
        retries: 3
        backoff: 2s
      rejoin:
        script: follow.sh
        timeout: 10m
        retries: 3
        backoff: 2s
      preStop:
        command: [redis-cli, save]
        timeout: 30s
    metrics:
    - name: redis_connected_clients
      type: gauge
      help: Clients that are connected
      script: clients.sh
    - name: redis_keys
      type: gauge
      help: Keys, by database
      script: keys.sh
      labels: [db]
    drill:
      write: {script: drill.sh}
      session: {script: drill.sh}
      list: {script: drill.sh}
      fill: {script: drill.sh}
      # Redis acknowledges a write before a replica has it.
      loss: unreplicated
  role.sh: |
    #!/bin/sh
    # Prints `primary 3` or `replica`. The primary is the master that the data names, or a replica that has been promoted by hand.
    set -eu
    info=$(redis-cli -e info)
    primary=$(redis-cli -e hget guardian primary)
    epoch=$(redis-cli -e hget guardian epoch)
    # FLUSHALL has deleted the name. A new volume has none either, but nobody has flushed it. The time is later than any earlier epoch.
    if [ -z "$primary" ] && redis-cli -e info commandstats | grep -q '^cmdstat_flush'; then
      case $info in *role:master*connected_slaves:[1-9]*)
        primary=$GUARDIAN_POD epoch=$(date +%s)
        redis-cli -e hset guardian primary "$primary" epoch "$epoch" > /dev/null;;
      esac
    fi
    case $primary/$info in
    "$GUARDIAN_POD"/*role:master*) echo "primary $epoch";;
    *total_net_repl_input_bytes:[1-9]*role:master*) echo "primary $((epoch + 1))";;
    *) echo replica;;
    esac
  writes.sh: |
    #!/bin/sh
    # Runs in the primary. It overwrites a heartbeat in the hash `guardian`, which also names the primary, and creates no other key.
    set -eu
    # Finds out how to reach Redis or Valkey, and sets REDIS_PORT, REDISCLI_AUTH and REDIS_CLI. The last is the client with its options
    # for port, TLS and user. Use it without quotes where the function `cli` does not fit: timeout 1 $REDIS_CLI -h HOST ping
    #
    # Redis overwrites its own arguments, so the settings come from variables and from the files on the container's volumes. The server
    # is asked only if there is a choice. The keys of `with` set the variables HOOK_*, which come first.

    # Sets `server_process` and `server_port` from a process title such as `redis-server *:6379`.
    find_server_process() {
      server_process='' server_port=''
      for _process in /proc/[0-9]*; do
        { read -r _title < "$_process/comm"; } 2> /dev/null || continue
        case $_title in redis-server | valkey-server) ;; *) continue;; esac
        { read -r _title _address _mode < "$_process/cmdline"; } 2> /dev/null || true
        case $_address$_mode in *sentinel*) continue;; esac
        server_process=$_process
        case ${_address##*:} in "" | *[!0-9]*) ;; *) server_port=${_address##*:};; esac
        return
      done
    }

    # Lists the files with settings, passwords and certificates. Writable volumes come first: a start script completes its files there.
    find_files() {
      _writable='' _read_only='' config_files='' sentinel_files='' password_files='' tls_folder=${HOOK_TLS_FOLDER:-}
      if [ -r /proc/mounts ]; then
        while read -r _ _folder _ _options _; do
          case ${_folder#/} in "" | proc* | sys* | dev* | guardian* | etc/resolv.conf | *run/secrets/*.*) continue;; esac
          case $_options in rw*) _writable="$_writable $_folder";; *) _read_only="$_read_only $_folder";; esac
        done < /proc/mounts
      fi
      for _folder in ${HOOK_CONFIG_FILE:-} $_writable $_read_only /etc/redis /etc/valkey /usr/local/etc/redis /usr/local/etc/valkey; do
        for _file in "$_folder" "$_folder"/* "$_folder"/conf/* "$_folder"/redis/*.conf "$_folder"/valkey/*.conf; do
          if [ ! -f "$_file" ] || [ ! -r "$_file" ]; then continue; fi
          case ${_file##*/} in
          nodes*.conf | *.sh) ;;
          *sentinel*.conf) sentinel_files="$sentinel_files $_file";;
          *.conf | *.acl) config_files="$config_files $_file";;
          *password*) password_files="$password_files $_file";;
          *.key | *key.pem) : "${tls_folder:=${_file%/*}}";;
          *) [ "$_file" != "${HOOK_CONFIG_FILE:-}" ] || config_files="$config_files $_file";;
          esac
        done
      done
    }

    # Prints `login USER PASSWORD` for each password, the likeliest first, and `NAME VALUE` for the other settings.
    print_settings() {
      REDISCLI_AUTH=$given_password VALKEYCLI_AUTH=$given_valkey_password REDIS_PORT=$given_port awk -v password_files="$password_files" '
        function login(user, password) { if (password != "" && !seen[user, password]++) print "login", user, password }
        function first_line(file,  line) { if (file != "") { getline line < file; close(file) } return line }
        function variable(name) { return ENVIRON["REDIS_" name] != "" ? ENVIRON["REDIS_" name] : ENVIRON["VALKEY_" name] }
        function take(name, text) { if (text != "" && (!(name in value) || source[name] == FILENAME)) { value[name] = text; source[name] = FILENAME } }
        function take_variable(name, text) { if (text != "" && !(name in value)) { value[name] = text; source[name] = "variable" } }
        BEGIN {
          user = ENVIRON["HOOK_USER"] != "" ? ENVIRON["HOOK_USER"] : variable("USERNAME") != "" ? variable("USERNAME") : "default"
          login(user, first_line(ENVIRON["HOOK_PASSWORD_FILE"]))
          login(user, ENVIRON["VALKEYCLI_AUTH"]); login(user, ENVIRON["REDISCLI_AUTH"])
          login(user, first_line(variable("PASSWORD_FILE"))); login(user, variable("PASSWORD"))
          for (name in ENVIRON) if (name ~ /^((REDIS|VALKEY)_.*)?(PASS|PASSWORD|AUTH)$/ && name !~ "TLS|SENTINEL|EMPTY") login(user, ENVIRON[name])
          for (n = split(variable("ARGS") " " variable("EXTRA_FLAGS"), words, " "); n > 1; n--) if (words[n - 1] == "--requirepass") login("default", words[n])
          if (variable("TLS_ENABLED") ~ /^(yes|true)$/) {
            take_variable("tls-port", variable("TLS_PORT")); take_variable("tls-port", variable("TLS_PORT_NUMBER")); take_variable("tls-port", 6379)
            take_variable("tls-replication", "yes"); take_variable("tls-ca-cert-file", variable("TLS_CA_FILE"))
            take_variable("tls-cert-file", variable("TLS_CERT_FILE")); take_variable("tls-key-file", variable("TLS_KEY_FILE"))
          }
          # For a Service with the name redis, Kubernetes sets REDIS_PORT to a URL.
          if (variable("PORT") ~ /^[0-9]+$/) take_variable("port", variable("PORT"))
          take_variable("dir", variable("DATA_DIR"))
        }
        { sub(/\r$/, ""); text = $0; sub(/^[ \t]*[^ \t]+[ \t]+/, "", text); gsub(/^["\047]|["\047]?[ \t]*$/, "", text) }
        $1 == "requirepass" { login("default", text) }
        $1 == "user" && / [+]@all| allcommands/ { for (n = 3; n <= NF; n++) if ($n ~ /^>/) login($2, substr($n, 2)) }
        $1 ~ /^(port|dir|appendonly|tls-[a-z-]*(port|cert-file|key-file|replication|clients)|(master|primary)(auth|user))$/ { sub(/^primary/, "master", $1); take($1, text) }
        END {
          for (n = split(password_files, files, " "); n > 0; n--) login(user, first_line(files[n]))
          login(value["masteruser"] != "" ? value["masteruser"] : "default", value["masterauth"])
          take_variable("port", variable("PORT_NUMBER"))
          for (name in value) print name, value[name]
        }' $config_files /dev/null
    }

    # setting_of NAME sets `value` to what print_settings has found.
    setting_of() {
      case $settings in *"$NEWLINE$1 "*) value=${settings#*"$NEWLINE$1 "} value=${value%%"$NEWLINE"*};; *) value='';; esac
    }

    # add_tls_file OPTION SETTING FILE... adds the file of the setting, or else the first of the others that exists.
    add_tls_file() {
      _option=$1
      setting_of "tls-client-$2"
      [ -n "$value" ] || setting_of "tls-$2"
      shift 2
      for _file in "$value" "$@"; do
        if [ -f "$_file" ] && [ -r "$_file" ]; then tls_options="$tls_options $_option $_file"; return; fi
      done
      return 1
    }

    # Sets `transports` to `PORT` and `PORT/tls`, the likelier first, and `tls_options`.
    find_transports() {
      setting_of port; _plain=${value:-6379}
      setting_of tls-port; _secure=${value#0}
      setting_of tls-replication
      if [ -n "$_secure" ] && { [ "$_plain" = 0 ] || [ "$value" = yes ]; }; then
        transports="${HOOK_PORT:-$_secure}/tls ${HOOK_PORT:-${server_port:-$_secure}}"
      else
        transports=${HOOK_PORT:-${server_port:-$_plain}}
        [ -n "$tls_folder" ] || return 0
        # A plain attempt at a TLS port leaves an error in the server's log, so `role` notes what has worked.
        if [ -e /guardian/redis-has-tls ]; then transports="$transports/tls $transports"; else transports="$transports $transports/tls"; fi
      fi
      tls_options=--tls _in=${tls_folder:-.}
      add_tls_file --cacert ca-cert-file "$_in"/ca.* "$_in"/*[Cc][Aa].crt "$_in"/*[Cc][Aa].pem || tls_options="$tls_options --insecure"
      setting_of tls-auth-clients
      if [ "$value" != no ] && add_tls_file --key key-file "$_in"/client.key "$_in"/tls.key "$_in"/[!c]*.key "$_in"/*key.pem; then
        add_tls_file --cert cert-file "${_file%.key}.crt" "${_file%key.pem}cert.pem" "${_file%?key.pem}.pem" "${_file%.key}.pem" || true
      fi
    }

    # use_connection TRANSPORT LOGINS takes the first line of LOGINS. Without one, it uses no password.
    use_connection() {
      REDIS_PORT=${1%/tls} REDIS_CLI=$client_program _login=${2%%"$NEWLINE"*}
      [ "$REDIS_PORT" = 6379 ] || REDIS_CLI="$REDIS_CLI -p $REDIS_PORT"
      case $1 in */tls) REDIS_CLI="$REDIS_CLI $tls_options";; esac
      case $_login in "login "*) _login=${_login#login };; *) unset REDISCLI_AUTH; return;; esac
      [ "${_login%% *}" = default ] || REDIS_CLI="$REDIS_CLI --user ${_login%% *}"
      export REDISCLI_AUTH="${_login#* }"
    }

    # try_logins HOST TRANSPORT keeps the first login with which the server tells its role.
    try_logins() {
      _logins=${settings#"$NEWLINE"}
      while :; do
        use_connection "$2" "$_logins"
        case $(timeout 1 $REDIS_CLI -h "$1" role 2>&1) in
        master* | slave*) return 0;;
        *AUTH* | *NOPERM*) known_transport=$2;;
        *) return 1;;
        esac
        case $_logins in "login "*) _logins=${_logins#*"$NEWLINE"};; *) return 1;; esac
      done
    }

    # find_connection HOST... chooses among the settings with the first host that answers, and otherwise takes the likeliest.
    find_connection() {
      find_server_process
      find_files
      settings=$NEWLINE$(print_settings)$NEWLINE
      find_transports
      known_transport=''
      case $transports$settings in
      */tls"$NEWLINE"* | *"/tls "* | *"${NEWLINE}login "*)
        for _host; do
          for _transport in $transports; do
            if try_logins "$_host" "$_transport"; then note_transport; return; fi
            [ -z "$known_transport" ] || break 2
          done
        done;;
      esac
      use_connection "${known_transport:-${transports%% *}}" "${settings#"$NEWLINE"}"
    }

    note_transport() {
      case ${GUARDIAN_HOOK:-}.$_transport in role.*/tls) [ -e /guardian/redis-has-tls ] || touch /guardian/redis-has-tls 2> /dev/null || true;; esac
    }

    # Sets DATA_FOLDER, unless `with` has. The server works in that folder.
    find_data_folder() {
      [ -n "${DATA_FOLDER:-}" ] || [ -z "$server_process" ] || DATA_FOLDER=$(readlink "$server_process/cwd" 2> /dev/null) || true
      setting_of dir
      case $value in [!.]*) : "${DATA_FOLDER:=$value}";; *) : "${DATA_FOLDER:=/data}";; esac
    }

    # Waits until the server of this pod has loaded its data. Its start script may write the settings only now.
    wait_for_server() {
      _tries=0
      until _answer=$(cli ping 2>&1) && [ "$_answer" = PONG ]; do
        sleep 0.2
        find_connection 127.0.0.1
        case $_answer in
        *MASTERDOWN*) return 0;;
        *LOADING*) _tries=0;;
        *NOAUTH*) case $(cli ping 2>&1) in *NOAUTH*) fail "$NO_LOGIN";; esac;;
        esac
        _tries=$((_tries + 1))
        [ $_tries -lt 600 ] || fail "Redis does not answer on port $REDIS_PORT ($_answer). Check its log, and run guardian check"
      done
    }

    cli() { $REDIS_CLI -e "$@"; }
    # cli_on POD COMMAND... asks a pod by its name, its DNS name or its address.
    cli_on() {
      case $1 in "$GUARDIAN_POD") host=127.0.0.1;; *[.:]*) host=$1;; *) host=$1.$GUARDIAN_SERVICE;; esac
      shift
      timeout 3 $REDIS_CLI -e -h "$host" "$@"
    }
    # field NAME INFO prints one value of the output of INFO.
    field() { echo "$2" | tr -d '\r' | sed -n "s/^$1://p"; }
    # A server that has just started is a master, too. One that has received data before was a replica, and has been promoted.
    is_promoted() { [ "$(field role "$1")" = master ] && [ "$(field total_net_repl_input_bytes "$1")" != 0 ]; }
    fail() { echo "$1" >&2; exit 1; }

    NEWLINE='
    '
    NO_LOGIN="Redis accepts no password that this container has. Put it into the variable REDISCLI_AUTH, or mount it and set with.passwordFile"
    given_password=${REDISCLI_AUTH:-} given_valkey_password=${VALKEYCLI_AUTH:-} given_port=${REDIS_PORT:-}
    unset VALKEYCLI_AUTH
    if command -v redis-cli > /dev/null; then client_program=redis-cli; else client_program=valkey-cli; fi
    case ${GUARDIAN_HOOK:-} in
    drill.write | drill.session)
      # A Service may keep the usual port while the server has another one for TLS. Kubernetes names the Service's port in a variable.
      if env | grep -qix "$(echo "${GUARDIAN_HOST:-}" | tr - _)_SERVICE_PORT=6379"; then HOOK_PORT=6379; fi
      find_connection "${GUARDIAN_HOST:-}";;
    *) find_connection 127.0.0.1;;
    esac
    info=$(cli info replication 2>&1) || fail "Redis does not answer: $info"
    last=$(cli hget guardian beat 2>&1) || fail "Redis does not answer: $last"
    # The heartbeat never goes back, even if the clock of a new primary is behind.
    now=$(date +%s)
    if [ "$now" -le "${last:-0}" ]; then now=$((last + 1)); fi
    if error=$(cli hset guardian beat "$now" replid "$(field master_replid "$info")" offset "$(field master_repl_offset "$info")" 2>&1); then exit 0; fi
    case $error in
    *NOREPLICAS*) fail "no replica is connected and up to date (NOREPLICAS). To reconnect one, run: guardian run -n $GUARDIAN_NAMESPACE $GUARDIAN_SET rejoin --pod POD";;
    *"No space left"*) fail "Redis cannot save its data: No space left on device (MISCONF). Enlarge the pod's PVC";;
    *MISCONF*) fail "Redis cannot save its data (MISCONF). Check the free space and the permissions of its volume";;
    *OOM*) fail "Redis has reached maxmemory, and may evict no key (OOM)";;
    *) fail "Redis refuses a write: $error";;
    esac
  bootstrap.sh: |
    #!/bin/sh
    # Runs once in the lifetime of the volumes. From then on, the data names the primary, with an epoch that grows whenever the role moves.
    set -eu
    until redis-cli ping | grep -q PONG; do sleep 0.2; done
    redis-cli -e hset guardian primary "$GUARDIAN_POD" epoch 1
    # A crash before the first save would leave a volume that names nobody.
    redis-cli -e save
  follow.sh: |
    #!/bin/sh
    # Runs in a pod that is new or has come back. It asks all pods who the primary is, and replicates the one that is named with the
    # highest epoch. It succeeds once the copy is complete.
    set -eu
    # The seconds for which the primary may be silent. It may restart at the same moment as this pod.
    : "${PRIMARY_WAIT:=40}"
    # Finds out how to reach Redis or Valkey, and sets REDIS_PORT, REDISCLI_AUTH and REDIS_CLI. The last is the client with its options
    # for port, TLS and user. Use it without quotes where the function `cli` does not fit: timeout 1 $REDIS_CLI -h HOST ping
    #
    # Redis overwrites its own arguments, so the settings come from variables and from the files on the container's volumes. The server
    # is asked only if there is a choice. The keys of `with` set the variables HOOK_*, which come first.

    # Sets `server_process` and `server_port` from a process title such as `redis-server *:6379`.
    find_server_process() {
      server_process='' server_port=''
      for _process in /proc/[0-9]*; do
        { read -r _title < "$_process/comm"; } 2> /dev/null || continue
        case $_title in redis-server | valkey-server) ;; *) continue;; esac
        { read -r _title _address _mode < "$_process/cmdline"; } 2> /dev/null || true
        case $_address$_mode in *sentinel*) continue;; esac
        server_process=$_process
        case ${_address##*:} in "" | *[!0-9]*) ;; *) server_port=${_address##*:};; esac
        return
      done
    }

    # Lists the files with settings, passwords and certificates. Writable volumes come first: a start script completes its files there.
    find_files() {
      _writable='' _read_only='' config_files='' sentinel_files='' password_files='' tls_folder=${HOOK_TLS_FOLDER:-}
      if [ -r /proc/mounts ]; then
        while read -r _ _folder _ _options _; do
          case ${_folder#/} in "" | proc* | sys* | dev* | guardian* | etc/resolv.conf | *run/secrets/*.*) continue;; esac
          case $_options in rw*) _writable="$_writable $_folder";; *) _read_only="$_read_only $_folder";; esac
        done < /proc/mounts
      fi
      for _folder in ${HOOK_CONFIG_FILE:-} $_writable $_read_only /etc/redis /etc/valkey /usr/local/etc/redis /usr/local/etc/valkey; do
        for _file in "$_folder" "$_folder"/* "$_folder"/conf/* "$_folder"/redis/*.conf "$_folder"/valkey/*.conf; do
          if [ ! -f "$_file" ] || [ ! -r "$_file" ]; then continue; fi
          case ${_file##*/} in
          nodes*.conf | *.sh) ;;
          *sentinel*.conf) sentinel_files="$sentinel_files $_file";;
          *.conf | *.acl) config_files="$config_files $_file";;
          *password*) password_files="$password_files $_file";;
          *.key | *key.pem) : "${tls_folder:=${_file%/*}}";;
          *) [ "$_file" != "${HOOK_CONFIG_FILE:-}" ] || config_files="$config_files $_file";;
          esac
        done
      done
    }

    # Prints `login USER PASSWORD` for each password, the likeliest first, and `NAME VALUE` for the other settings.
    print_settings() {
      REDISCLI_AUTH=$given_password VALKEYCLI_AUTH=$given_valkey_password REDIS_PORT=$given_port awk -v password_files="$password_files" '
        function login(user, password) { if (password != "" && !seen[user, password]++) print "login", user, password }
        function first_line(file,  line) { if (file != "") { getline line < file; close(file) } return line }
        function variable(name) { return ENVIRON["REDIS_" name] != "" ? ENVIRON["REDIS_" name] : ENVIRON["VALKEY_" name] }
        function take(name, text) { if (text != "" && (!(name in value) || source[name] == FILENAME)) { value[name] = text; source[name] = FILENAME } }
        function take_variable(name, text) { if (text != "" && !(name in value)) { value[name] = text; source[name] = "variable" } }
        BEGIN {
          user = ENVIRON["HOOK_USER"] != "" ? ENVIRON["HOOK_USER"] : variable("USERNAME") != "" ? variable("USERNAME") : "default"
          login(user, first_line(ENVIRON["HOOK_PASSWORD_FILE"]))
          login(user, ENVIRON["VALKEYCLI_AUTH"]); login(user, ENVIRON["REDISCLI_AUTH"])
          login(user, first_line(variable("PASSWORD_FILE"))); login(user, variable("PASSWORD"))
          for (name in ENVIRON) if (name ~ /^((REDIS|VALKEY)_.*)?(PASS|PASSWORD|AUTH)$/ && name !~ "TLS|SENTINEL|EMPTY") login(user, ENVIRON[name])
          for (n = split(variable("ARGS") " " variable("EXTRA_FLAGS"), words, " "); n > 1; n--) if (words[n - 1] == "--requirepass") login("default", words[n])
          if (variable("TLS_ENABLED") ~ /^(yes|true)$/) {
            take_variable("tls-port", variable("TLS_PORT")); take_variable("tls-port", variable("TLS_PORT_NUMBER")); take_variable("tls-port", 6379)
            take_variable("tls-replication", "yes"); take_variable("tls-ca-cert-file", variable("TLS_CA_FILE"))
            take_variable("tls-cert-file", variable("TLS_CERT_FILE")); take_variable("tls-key-file", variable("TLS_KEY_FILE"))
          }
          # For a Service with the name redis, Kubernetes sets REDIS_PORT to a URL.
          if (variable("PORT") ~ /^[0-9]+$/) take_variable("port", variable("PORT"))
          take_variable("dir", variable("DATA_DIR"))
        }
        { sub(/\r$/, ""); text = $0; sub(/^[ \t]*[^ \t]+[ \t]+/, "", text); gsub(/^["\047]|["\047]?[ \t]*$/, "", text) }
        $1 == "requirepass" { login("default", text) }
        $1 == "user" && / [+]@all| allcommands/ { for (n = 3; n <= NF; n++) if ($n ~ /^>/) login($2, substr($n, 2)) }
        $1 ~ /^(port|dir|appendonly|tls-[a-z-]*(port|cert-file|key-file|replication|clients)|(master|primary)(auth|user))$/ { sub(/^primary/, "master", $1); take($1, text) }
        END {
          for (n = split(password_files, files, " "); n > 0; n--) login(user, first_line(files[n]))
          login(value["masteruser"] != "" ? value["masteruser"] : "default", value["masterauth"])
          take_variable("port", variable("PORT_NUMBER"))
          for (name in value) print name, value[name]
        }' $config_files /dev/null
    }

    # setting_of NAME sets `value` to what print_settings has found.
    setting_of() {
      case $settings in *"$NEWLINE$1 "*) value=${settings#*"$NEWLINE$1 "} value=${value%%"$NEWLINE"*};; *) value='';; esac
    }

    # add_tls_file OPTION SETTING FILE... adds the file of the setting, or else the first of the others that exists.
    add_tls_file() {
      _option=$1
      setting_of "tls-client-$2"
      [ -n "$value" ] || setting_of "tls-$2"
      shift 2
      for _file in "$value" "$@"; do
        if [ -f "$_file" ] && [ -r "$_file" ]; then tls_options="$tls_options $_option $_file"; return; fi
      done
      return 1
    }

    # Sets `transports` to `PORT` and `PORT/tls`, the likelier first, and `tls_options`.
    find_transports() {
      setting_of port; _plain=${value:-6379}
      setting_of tls-port; _secure=${value#0}
      setting_of tls-replication
      if [ -n "$_secure" ] && { [ "$_plain" = 0 ] || [ "$value" = yes ]; }; then
        transports="${HOOK_PORT:-$_secure}/tls ${HOOK_PORT:-${server_port:-$_secure}}"
      else
        transports=${HOOK_PORT:-${server_port:-$_plain}}
        [ -n "$tls_folder" ] || return 0
        # A plain attempt at a TLS port leaves an error in the server's log, so `role` notes what has worked.
        if [ -e /guardian/redis-has-tls ]; then transports="$transports/tls $transports"; else transports="$transports $transports/tls"; fi
      fi
      tls_options=--tls _in=${tls_folder:-.}
      add_tls_file --cacert ca-cert-file "$_in"/ca.* "$_in"/*[Cc][Aa].crt "$_in"/*[Cc][Aa].pem || tls_options="$tls_options --insecure"
      setting_of tls-auth-clients
      if [ "$value" != no ] && add_tls_file --key key-file "$_in"/client.key "$_in"/tls.key "$_in"/[!c]*.key "$_in"/*key.pem; then
        add_tls_file --cert cert-file "${_file%.key}.crt" "${_file%key.pem}cert.pem" "${_file%?key.pem}.pem" "${_file%.key}.pem" || true
      fi
    }

    # use_connection TRANSPORT LOGINS takes the first line of LOGINS. Without one, it uses no password.
    use_connection() {
      REDIS_PORT=${1%/tls} REDIS_CLI=$client_program _login=${2%%"$NEWLINE"*}
      [ "$REDIS_PORT" = 6379 ] || REDIS_CLI="$REDIS_CLI -p $REDIS_PORT"
      case $1 in */tls) REDIS_CLI="$REDIS_CLI $tls_options";; esac
      case $_login in "login "*) _login=${_login#login };; *) unset REDISCLI_AUTH; return;; esac
      [ "${_login%% *}" = default ] || REDIS_CLI="$REDIS_CLI --user ${_login%% *}"
      export REDISCLI_AUTH="${_login#* }"
    }

    # try_logins HOST TRANSPORT keeps the first login with which the server tells its role.
    try_logins() {
      _logins=${settings#"$NEWLINE"}
      while :; do
        use_connection "$2" "$_logins"
        case $(timeout 1 $REDIS_CLI -h "$1" role 2>&1) in
        master* | slave*) return 0;;
        *AUTH* | *NOPERM*) known_transport=$2;;
        *) return 1;;
        esac
        case $_logins in "login "*) _logins=${_logins#*"$NEWLINE"};; *) return 1;; esac
      done
    }

    # find_connection HOST... chooses among the settings with the first host that answers, and otherwise takes the likeliest.
    find_connection() {
      find_server_process
      find_files
      settings=$NEWLINE$(print_settings)$NEWLINE
      find_transports
      known_transport=''
      case $transports$settings in
      */tls"$NEWLINE"* | *"/tls "* | *"${NEWLINE}login "*)
        for _host; do
          for _transport in $transports; do
            if try_logins "$_host" "$_transport"; then note_transport; return; fi
            [ -z "$known_transport" ] || break 2
          done
        done;;
      esac
      use_connection "${known_transport:-${transports%% *}}" "${settings#"$NEWLINE"}"
    }

    note_transport() {
      case ${GUARDIAN_HOOK:-}.$_transport in role.*/tls) [ -e /guardian/redis-has-tls ] || touch /guardian/redis-has-tls 2> /dev/null || true;; esac
    }

    # Sets DATA_FOLDER, unless `with` has. The server works in that folder.
    find_data_folder() {
      [ -n "${DATA_FOLDER:-}" ] || [ -z "$server_process" ] || DATA_FOLDER=$(readlink "$server_process/cwd" 2> /dev/null) || true
      setting_of dir
      case $value in [!.]*) : "${DATA_FOLDER:=$value}";; *) : "${DATA_FOLDER:=/data}";; esac
    }

    # Waits until the server of this pod has loaded its data. Its start script may write the settings only now.
    wait_for_server() {
      _tries=0
      until _answer=$(cli ping 2>&1) && [ "$_answer" = PONG ]; do
        sleep 0.2
        find_connection 127.0.0.1
        case $_answer in
        *MASTERDOWN*) return 0;;
        *LOADING*) _tries=0;;
        *NOAUTH*) case $(cli ping 2>&1) in *NOAUTH*) fail "$NO_LOGIN";; esac;;
        esac
        _tries=$((_tries + 1))
        [ $_tries -lt 600 ] || fail "Redis does not answer on port $REDIS_PORT ($_answer). Check its log, and run guardian check"
      done
    }

    cli() { $REDIS_CLI -e "$@"; }
    # cli_on POD COMMAND... asks a pod by its name, its DNS name or its address.
    cli_on() {
      case $1 in "$GUARDIAN_POD") host=127.0.0.1;; *[.:]*) host=$1;; *) host=$1.$GUARDIAN_SERVICE;; esac
      shift
      timeout 3 $REDIS_CLI -e -h "$host" "$@"
    }
    # field NAME INFO prints one value of the output of INFO.
    field() { echo "$2" | tr -d '\r' | sed -n "s/^$1://p"; }
    # A server that has just started is a master, too. One that has received data before was a replica, and has been promoted.
    is_promoted() { [ "$(field role "$1")" = master ] && [ "$(field total_net_repl_input_bytes "$1")" != 0 ]; }
    fail() { echo "$1" >&2; exit 1; }

    NEWLINE='
    '
    NO_LOGIN="Redis accepts no password that this container has. Put it into the variable REDISCLI_AUTH, or mount it and set with.passwordFile"
    given_password=${REDISCLI_AUTH:-} given_valkey_password=${VALKEYCLI_AUTH:-} given_port=${REDIS_PORT:-}
    unset VALKEYCLI_AUTH
    if command -v redis-cli > /dev/null; then client_program=redis-cli; else client_program=valkey-cli; fi
    case ${GUARDIAN_HOOK:-} in
    drill.write | drill.session)
      # A Service may keep the usual port while the server has another one for TLS. Kubernetes names the Service's port in a variable.
      if env | grep -qix "$(echo "${GUARDIAN_HOST:-}" | tr - _)_SERVICE_PORT=6379"; then HOOK_PORT=6379; fi
      find_connection "${GUARDIAN_HOST:-}";;
    *) find_connection 127.0.0.1;;
    esac

    # This pod may have been promoted by hand, and have restarted before its data named it.
    record_own_promotion() {
      named=$(cli hget guardian primary)
      if [ "${GUARDIAN_PRIMARY%%.*}" != "$GUARDIAN_POD" ] || [ "${named:-$GUARDIAN_POD}" = "$GUARDIAN_POD" ]; then return; fi
      if is_promoted "$(cli_on "$named" info 2> /dev/null)"; then return; fi
      until cli hset guardian primary "$GUARDIAN_POD" 2> /dev/null; do sleep 0.2; done
      cli hincrby guardian epoch 1
    }

    # Sets `primary` and its epoch `newest`. A replica discards its data for that of the primary, so that has to show that it has data.
    find_primary() {
      primary='' newest=0 with_data=''
      for pod in $GUARDIAN_POD $GUARDIAN_PEERS; do
        pod=${pod%%.*}
        named=$(cli_on "$pod" hmget guardian primary epoch 2> /dev/null) || continue
        set -- $named
        name=${1:-} epoch=${2:-0}
        [ -z "$name" ] || with_data="$with_data $pod "
        # In a restored copy, the data names a pod of the original.
        case $name in "$GUARDIAN_SET"-[0-9]*) ;; *) epoch=0;; esac
        if [ "$name" != "$pod" ] && is_promoted "$(cli_on "$pod" info 2> /dev/null)"; then name=$pod epoch=$((epoch + 1)); fi
        if [ "$epoch" -gt "$newest" ]; then primary=$name newest=$epoch; fi
      done
      case $with_data in *" $primary "*) [ -n "$primary" ];; *) return 1;; esac
    }

    wait_for_primary() {
      end=$(($(date +%s) + PRIMARY_WAIT))
      until find_primary; do
        answer=$(cli_on "${primary:-$GUARDIAN_POD}" ping 2>&1) || true
        case $answer in *LOADING*) end=$(($(date +%s) + PRIMARY_WAIT));; esac
        if [ "$(date +%s)" -ge $end ]; then
          [ "$answer" = PONG ] || fail "This pod does not replicate, because the primary $primary does not answer. Its data is unchanged"
          fail "no pod with data is the primary: in the pod whose data is right, run: redis-cli hset guardian primary POD epoch $((newest + 1))"
        fi
        sleep 1
      done
    }

    replicate() {
      info=$(cli info)
      was_primary=
      if is_promoted "$info" || [ "$(field role "$info")/$(cli hget guardian primary)" = "master/$GUARDIAN_POD" ]; then was_primary=yes; fi
      cli replicaof "$primary.$GUARDIAN_SERVICE" 6379
      # Clients that keep their connection would get READONLY for ever.
      [ -z "$was_primary" ] || cli client kill type normal > /dev/null || true
    }

    wait_until_replicating() {
      active=$(date +%s) heard=$active
      while info=$(cli info) && [ "$(field master_link_status "$info")" != up ]; do
        now=$(date +%s)
        case $(field master_sync_in_progress "$info")$(field loading "$info") in *1*) active=$now;; esac
        [ $((now - active)) -lt 70 ] || fail "This pod cannot connect to the primary $primary. Check masterauth, and the log of its container"
        if [ "$(cli_on "$primary" role 2> /dev/null | head -n 1)" = master ]; then heard=$now; fi
        [ $((now - heard)) -lt "$PRIMARY_WAIT" ] || fail "This pod does not replicate, because $primary no longer answers as the primary"
        sleep 0.3
      done
      [ -n "$info" ] || fail "Redis has stopped answering"
    }

    until redis-cli ping | grep -q PONG; do sleep 0.2; done
    record_own_promotion
    wait_for_primary
    if [ "$primary" = "$GUARDIAN_POD" ]; then
      cli replicaof no one
    else
      replicate
      wait_until_replicating
    fi
    # Once it is written into the data, a promotion by hand lasts beyond a restart. Redis may accept that only when a replica follows.
    while named=$(cli_on "$primary" hget guardian primary) && [ "$named" != "$primary" ] && cli_on "$primary" role | grep -qx master; do
      cli_on "$primary" hset guardian primary "$primary" epoch "$newest" 2> /dev/null || sleep 0.2
    done
  new-volume.sh: |
    #!/bin/sh
    # Runs before the server starts. If this pod was the primary and has lost its data, its replicas would copy the empty data set as
    # soon as it answers. So they are pointed at the pod that has been promoted meanwhile, or else at the one with the newest data.
    set -eu
    # Finds out how to reach Redis or Valkey, and sets REDIS_PORT, REDISCLI_AUTH and REDIS_CLI. The last is the client with its options
    # for port, TLS and user. Use it without quotes where the function `cli` does not fit: timeout 1 $REDIS_CLI -h HOST ping
    #
    # Redis overwrites its own arguments, so the settings come from variables and from the files on the container's volumes. The server
    # is asked only if there is a choice. The keys of `with` set the variables HOOK_*, which come first.

    # Sets `server_process` and `server_port` from a process title such as `redis-server *:6379`.
    find_server_process() {
      server_process='' server_port=''
      for _process in /proc/[0-9]*; do
        { read -r _title < "$_process/comm"; } 2> /dev/null || continue
        case $_title in redis-server | valkey-server) ;; *) continue;; esac
        { read -r _title _address _mode < "$_process/cmdline"; } 2> /dev/null || true
        case $_address$_mode in *sentinel*) continue;; esac
        server_process=$_process
        case ${_address##*:} in "" | *[!0-9]*) ;; *) server_port=${_address##*:};; esac
        return
      done
    }

    # Lists the files with settings, passwords and certificates. Writable volumes come first: a start script completes its files there.
    find_files() {
      _writable='' _read_only='' config_files='' sentinel_files='' password_files='' tls_folder=${HOOK_TLS_FOLDER:-}
      if [ -r /proc/mounts ]; then
        while read -r _ _folder _ _options _; do
          case ${_folder#/} in "" | proc* | sys* | dev* | guardian* | etc/resolv.conf | *run/secrets/*.*) continue;; esac
          case $_options in rw*) _writable="$_writable $_folder";; *) _read_only="$_read_only $_folder";; esac
        done < /proc/mounts
      fi
      for _folder in ${HOOK_CONFIG_FILE:-} $_writable $_read_only /etc/redis /etc/valkey /usr/local/etc/redis /usr/local/etc/valkey; do
        for _file in "$_folder" "$_folder"/* "$_folder"/conf/* "$_folder"/redis/*.conf "$_folder"/valkey/*.conf; do
          if [ ! -f "$_file" ] || [ ! -r "$_file" ]; then continue; fi
          case ${_file##*/} in
          nodes*.conf | *.sh) ;;
          *sentinel*.conf) sentinel_files="$sentinel_files $_file";;
          *.conf | *.acl) config_files="$config_files $_file";;
          *password*) password_files="$password_files $_file";;
          *.key | *key.pem) : "${tls_folder:=${_file%/*}}";;
          *) [ "$_file" != "${HOOK_CONFIG_FILE:-}" ] || config_files="$config_files $_file";;
          esac
        done
      done
    }

    # Prints `login USER PASSWORD` for each password, the likeliest first, and `NAME VALUE` for the other settings.
    print_settings() {
      REDISCLI_AUTH=$given_password VALKEYCLI_AUTH=$given_valkey_password REDIS_PORT=$given_port awk -v password_files="$password_files" '
        function login(user, password) { if (password != "" && !seen[user, password]++) print "login", user, password }
        function first_line(file,  line) { if (file != "") { getline line < file; close(file) } return line }
        function variable(name) { return ENVIRON["REDIS_" name] != "" ? ENVIRON["REDIS_" name] : ENVIRON["VALKEY_" name] }
        function take(name, text) { if (text != "" && (!(name in value) || source[name] == FILENAME)) { value[name] = text; source[name] = FILENAME } }
        function take_variable(name, text) { if (text != "" && !(name in value)) { value[name] = text; source[name] = "variable" } }
        BEGIN {
          user = ENVIRON["HOOK_USER"] != "" ? ENVIRON["HOOK_USER"] : variable("USERNAME") != "" ? variable("USERNAME") : "default"
          login(user, first_line(ENVIRON["HOOK_PASSWORD_FILE"]))
          login(user, ENVIRON["VALKEYCLI_AUTH"]); login(user, ENVIRON["REDISCLI_AUTH"])
          login(user, first_line(variable("PASSWORD_FILE"))); login(user, variable("PASSWORD"))
          for (name in ENVIRON) if (name ~ /^((REDIS|VALKEY)_.*)?(PASS|PASSWORD|AUTH)$/ && name !~ "TLS|SENTINEL|EMPTY") login(user, ENVIRON[name])
          for (n = split(variable("ARGS") " " variable("EXTRA_FLAGS"), words, " "); n > 1; n--) if (words[n - 1] == "--requirepass") login("default", words[n])
          if (variable("TLS_ENABLED") ~ /^(yes|true)$/) {
            take_variable("tls-port", variable("TLS_PORT")); take_variable("tls-port", variable("TLS_PORT_NUMBER")); take_variable("tls-port", 6379)
            take_variable("tls-replication", "yes"); take_variable("tls-ca-cert-file", variable("TLS_CA_FILE"))
            take_variable("tls-cert-file", variable("TLS_CERT_FILE")); take_variable("tls-key-file", variable("TLS_KEY_FILE"))
          }
          # For a Service with the name redis, Kubernetes sets REDIS_PORT to a URL.
          if (variable("PORT") ~ /^[0-9]+$/) take_variable("port", variable("PORT"))
          take_variable("dir", variable("DATA_DIR"))
        }
        { sub(/\r$/, ""); text = $0; sub(/^[ \t]*[^ \t]+[ \t]+/, "", text); gsub(/^["\047]|["\047]?[ \t]*$/, "", text) }
        $1 == "requirepass" { login("default", text) }
        $1 == "user" && / [+]@all| allcommands/ { for (n = 3; n <= NF; n++) if ($n ~ /^>/) login($2, substr($n, 2)) }
        $1 ~ /^(port|dir|appendonly|tls-[a-z-]*(port|cert-file|key-file|replication|clients)|(master|primary)(auth|user))$/ { sub(/^primary/, "master", $1); take($1, text) }
        END {
          for (n = split(password_files, files, " "); n > 0; n--) login(user, first_line(files[n]))
          login(value["masteruser"] != "" ? value["masteruser"] : "default", value["masterauth"])
          take_variable("port", variable("PORT_NUMBER"))
          for (name in value) print name, value[name]
        }' $config_files /dev/null
    }

    # setting_of NAME sets `value` to what print_settings has found.
    setting_of() {
      case $settings in *"$NEWLINE$1 "*) value=${settings#*"$NEWLINE$1 "} value=${value%%"$NEWLINE"*};; *) value='';; esac
    }

    # add_tls_file OPTION SETTING FILE... adds the file of the setting, or else the first of the others that exists.
    add_tls_file() {
      _option=$1
      setting_of "tls-client-$2"
      [ -n "$value" ] || setting_of "tls-$2"
      shift 2
      for _file in "$value" "$@"; do
        if [ -f "$_file" ] && [ -r "$_file" ]; then tls_options="$tls_options $_option $_file"; return; fi
      done
      return 1
    }

    # Sets `transports` to `PORT` and `PORT/tls`, the likelier first, and `tls_options`.
    find_transports() {
      setting_of port; _plain=${value:-6379}
      setting_of tls-port; _secure=${value#0}
      setting_of tls-replication
      if [ -n "$_secure" ] && { [ "$_plain" = 0 ] || [ "$value" = yes ]; }; then
        transports="${HOOK_PORT:-$_secure}/tls ${HOOK_PORT:-${server_port:-$_secure}}"
      else
        transports=${HOOK_PORT:-${server_port:-$_plain}}
        [ -n "$tls_folder" ] || return 0
        # A plain attempt at a TLS port leaves an error in the server's log, so `role` notes what has worked.
        if [ -e /guardian/redis-has-tls ]; then transports="$transports/tls $transports"; else transports="$transports $transports/tls"; fi
      fi
      tls_options=--tls _in=${tls_folder:-.}
      add_tls_file --cacert ca-cert-file "$_in"/ca.* "$_in"/*[Cc][Aa].crt "$_in"/*[Cc][Aa].pem || tls_options="$tls_options --insecure"
      setting_of tls-auth-clients
      if [ "$value" != no ] && add_tls_file --key key-file "$_in"/client.key "$_in"/tls.key "$_in"/[!c]*.key "$_in"/*key.pem; then
        add_tls_file --cert cert-file "${_file%.key}.crt" "${_file%key.pem}cert.pem" "${_file%?key.pem}.pem" "${_file%.key}.pem" || true
      fi
    }

    # use_connection TRANSPORT LOGINS takes the first line of LOGINS. Without one, it uses no password.
    use_connection() {
      REDIS_PORT=${1%/tls} REDIS_CLI=$client_program _login=${2%%"$NEWLINE"*}
      [ "$REDIS_PORT" = 6379 ] || REDIS_CLI="$REDIS_CLI -p $REDIS_PORT"
      case $1 in */tls) REDIS_CLI="$REDIS_CLI $tls_options";; esac
      case $_login in "login "*) _login=${_login#login };; *) unset REDISCLI_AUTH; return;; esac
      [ "${_login%% *}" = default ] || REDIS_CLI="$REDIS_CLI --user ${_login%% *}"
      export REDISCLI_AUTH="${_login#* }"
    }

    # try_logins HOST TRANSPORT keeps the first login with which the server tells its role.
    try_logins() {
      _logins=${settings#"$NEWLINE"}
      while :; do
        use_connection "$2" "$_logins"
        case $(timeout 1 $REDIS_CLI -h "$1" role 2>&1) in
        master* | slave*) return 0;;
        *AUTH* | *NOPERM*) known_transport=$2;;
        *) return 1;;
        esac
        case $_logins in "login "*) _logins=${_logins#*"$NEWLINE"};; *) return 1;; esac
      done
    }

    # find_connection HOST... chooses among the settings with the first host that answers, and otherwise takes the likeliest.
    find_connection() {
      find_server_process
      find_files
      settings=$NEWLINE$(print_settings)$NEWLINE
      find_transports
      known_transport=''
      case $transports$settings in
      */tls"$NEWLINE"* | *"/tls "* | *"${NEWLINE}login "*)
        for _host; do
          for _transport in $transports; do
            if try_logins "$_host" "$_transport"; then note_transport; return; fi
            [ -z "$known_transport" ] || break 2
          done
        done;;
      esac
      use_connection "${known_transport:-${transports%% *}}" "${settings#"$NEWLINE"}"
    }

    note_transport() {
      case ${GUARDIAN_HOOK:-}.$_transport in role.*/tls) [ -e /guardian/redis-has-tls ] || touch /guardian/redis-has-tls 2> /dev/null || true;; esac
    }

    # Sets DATA_FOLDER, unless `with` has. The server works in that folder.
    find_data_folder() {
      [ -n "${DATA_FOLDER:-}" ] || [ -z "$server_process" ] || DATA_FOLDER=$(readlink "$server_process/cwd" 2> /dev/null) || true
      setting_of dir
      case $value in [!.]*) : "${DATA_FOLDER:=$value}";; *) : "${DATA_FOLDER:=/data}";; esac
    }

    # Waits until the server of this pod has loaded its data. Its start script may write the settings only now.
    wait_for_server() {
      _tries=0
      until _answer=$(cli ping 2>&1) && [ "$_answer" = PONG ]; do
        sleep 0.2
        find_connection 127.0.0.1
        case $_answer in
        *MASTERDOWN*) return 0;;
        *LOADING*) _tries=0;;
        *NOAUTH*) case $(cli ping 2>&1) in *NOAUTH*) fail "$NO_LOGIN";; esac;;
        esac
        _tries=$((_tries + 1))
        [ $_tries -lt 600 ] || fail "Redis does not answer on port $REDIS_PORT ($_answer). Check its log, and run guardian check"
      done
    }

    cli() { $REDIS_CLI -e "$@"; }
    # cli_on POD COMMAND... asks a pod by its name, its DNS name or its address.
    cli_on() {
      case $1 in "$GUARDIAN_POD") host=127.0.0.1;; *[.:]*) host=$1;; *) host=$1.$GUARDIAN_SERVICE;; esac
      shift
      timeout 3 $REDIS_CLI -e -h "$host" "$@"
    }
    # field NAME INFO prints one value of the output of INFO.
    field() { echo "$2" | tr -d '\r' | sed -n "s/^$1://p"; }
    # A server that has just started is a master, too. One that has received data before was a replica, and has been promoted.
    is_promoted() { [ "$(field role "$1")" = master ] && [ "$(field total_net_repl_input_bytes "$1")" != 0 ]; }
    fail() { echo "$1" >&2; exit 1; }

    NEWLINE='
    '
    NO_LOGIN="Redis accepts no password that this container has. Put it into the variable REDISCLI_AUTH, or mount it and set with.passwordFile"
    given_password=${REDISCLI_AUTH:-} given_valkey_password=${VALKEYCLI_AUTH:-} given_port=${REDIS_PORT:-}
    unset VALKEYCLI_AUTH
    if command -v redis-cli > /dev/null; then client_program=redis-cli; else client_program=valkey-cli; fi
    case ${GUARDIAN_HOOK:-} in
    drill.write | drill.session)
      # A Service may keep the usual port while the server has another one for TLS. Kubernetes names the Service's port in a variable.
      if env | grep -qix "$(echo "${GUARDIAN_HOST:-}" | tr - _)_SERVICE_PORT=6379"; then HOOK_PORT=6379; fi
      find_connection "${GUARDIAN_HOST:-}";;
    *) find_connection 127.0.0.1;;
    esac
    # Prints how new the data of a pod is, or `none`. A restart or an unfinished copy makes the replication offset meaningless. So the
    # position is the time of the last heartbeat in the data, which writes.sh leaves there, and then the bytes received since.
    position_of() {
      state=$(cli_on "$1" info replication)
      heartbeat=$(cli_on "$1" hmget guardian beat replid offset)
      received=$(field slave_repl_offset "$state")
      set -- $heartbeat
      if [ $# != 3 ]; then
        # This value is -1 until the first copy is complete.
        if [ -z "$received" ] || [ "$(field master_link_down_since_seconds "$state")" = -1 ]; then echo none; return; fi
        echo "$(field master_replid "$state") $received"
        return
      fi
      bytes=0
      case $2 in "$(field master_replid "$state")" | "$(field master_replid2 "$state")") bytes=$((${received:-0} > $3 ? received - $3 : 0));; esac
      if [ $bytes -ge $((1 << 31)) ]; then echo none; else echo "heartbeat $(($1 << 31 | bytes))"; fi
    }
    : "${DATA_FOLDER:=/data}"

    # A volume that was restored from a snapshot is older than what the replicas have, so its files do not count.
    has_current_data() {
      [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" != copy/exists ] || return 1
      for file in "$DATA_FOLDER"/*.rdb "$DATA_FOLDER"/*.aof "$DATA_FOLDER"/appendonlydir; do
        if [ -e "$file" ]; then return; fi
      done
      return 1
    }

    # Sets `followers` to the pods that take this one for the primary, and `primary` to another pod that is the primary now.
    find_followers() {
      primary='' followers='' newest=0 unreachable=''
      for peer in $GUARDIAN_PEERS; do
        pod=${peer%%.*}
        if ! info=$(cli_on "$pod" info 2>&1); then
          case " $GUARDIAN_READY_PEERS " in *" $peer "*) fail "$pod does not answer, and may replicate this pod, which has no data";; esac
          # These errors show that no server runs there. A server that starts later replicates nobody.
          case $info in *"Connection refused"* | *"not known"* | *"does not resolve"*) ;; *) unreachable=$pod;; esac
          continue
        fi
        named=$(cli_on "$pod" hget guardian primary 2> /dev/null) || named=
        epoch=$(cli_on "$pod" hget guardian epoch 2> /dev/null) || epoch=
        # A primary from before a failover does not count.
        if [ "${epoch:-0}" -gt "$newest" ]; then newest=$epoch primary=''; fi
        if is_promoted "$info" || [ "$(field role "$info")/$named" = "master/$pod" ]; then
          if [ "${epoch:-0}" = "$newest" ]; then primary=$pod; fi
        else
          case $named/$(field master_host "$info") in "$GUARDIAN_POD"/* | */"$GUARDIAN_POD".*) followers="$followers $pod";; esac
        fi
      done
      if [ -n "$unreachable" ] && [ -z "$primary" ] && [ "$GUARDIAN_CLUSTER" = exists ]; then
        fail "$unreachable cannot be reached, and may replicate this pod, which has no data. With a service mesh, the init container needs the network"
      fi
    }

    redirect_followers() {
      for pod in $followers; do
        [ "$pod" = "$primary" ] || cli_on "$pod" replicaof "$primary.$GUARDIAN_SERVICE" 6379
      done
    }

    [ -d "$DATA_FOLDER" ] || fail "There is no folder $DATA_FOLDER. Write the folder of Redis's data as with.dataFolder in the policy"

    promote_newest_follower() {
      most=-1
      for pod in $followers; do
        # A replica that has not finished its first copy has nothing to offer.
        named=$(cli_on "$pod" hget guardian primary)
        [ -n "$named" ] || continue
        position=$(position_of "$pod")
        case $position in none) position=0;; *) position=${position#* };; esac
        if [ "$position" -gt "$most" ]; then primary=$pod most=$position; fi
      done
      [ -n "$primary" ] || exit 0
      cli_on "$primary" replicaof no one
      cli_on "$primary" hset guardian primary "$primary"
      cli_on "$primary" hincrby guardian epoch 1
    }

    if has_current_data; then exit 0; fi
    find_followers
    [ -n "$primary" ] || promote_newest_follower
    redirect_followers
  clients.sh: |
    #!/bin/sh
    # Prints a number. INFO ends its lines with a carriage return.
    set -eu
    info=$(redis-cli info clients)
    echo "$info" | awk -F'[:\r]' '$1 == "connected_clients" {print $2}'
  keys.sh: |
    #!/bin/sh
    # Prints one line per database, such as `db0 5`: the value of the label, then the number.
    set -eu
    info=$(redis-cli info keyspace)
    # redis-cli succeeds even if Redis answers with an error, for example because it wants a password.
    case $info in "# Keyspace"*) ;; *) echo "$info" >&2; exit 1;; esac
    echo "$info" | awk -F'[:=,]' '/^db/ {print $1, $3}'
  drill.sh: |
    #!/bin/sh
    # The commands of `guardian drill`, which runs them only in its own copy of the database.
    set -eu
    # Finds out how to reach Redis or Valkey, and sets REDIS_PORT, REDISCLI_AUTH and REDIS_CLI. The last is the client with its options
    # for port, TLS and user. Use it without quotes where the function `cli` does not fit: timeout 1 $REDIS_CLI -h HOST ping
    #
    # Redis overwrites its own arguments, so the settings come from variables and from the files on the container's volumes. The server
    # is asked only if there is a choice. The keys of `with` set the variables HOOK_*, which come first.

    # Sets `server_process` and `server_port` from a process title such as `redis-server *:6379`.
    find_server_process() {
      server_process='' server_port=''
      for _process in /proc/[0-9]*; do
        { read -r _title < "$_process/comm"; } 2> /dev/null || continue
        case $_title in redis-server | valkey-server) ;; *) continue;; esac
        { read -r _title _address _mode < "$_process/cmdline"; } 2> /dev/null || true
        case $_address$_mode in *sentinel*) continue;; esac
        server_process=$_process
        case ${_address##*:} in "" | *[!0-9]*) ;; *) server_port=${_address##*:};; esac
        return
      done
    }

    # Lists the files with settings, passwords and certificates. Writable volumes come first: a start script completes its files there.
    find_files() {
      _writable='' _read_only='' config_files='' sentinel_files='' password_files='' tls_folder=${HOOK_TLS_FOLDER:-}
      if [ -r /proc/mounts ]; then
        while read -r _ _folder _ _options _; do
          case ${_folder#/} in "" | proc* | sys* | dev* | guardian* | etc/resolv.conf | *run/secrets/*.*) continue;; esac
          case $_options in rw*) _writable="$_writable $_folder";; *) _read_only="$_read_only $_folder";; esac
        done < /proc/mounts
      fi
      for _folder in ${HOOK_CONFIG_FILE:-} $_writable $_read_only /etc/redis /etc/valkey /usr/local/etc/redis /usr/local/etc/valkey; do
        for _file in "$_folder" "$_folder"/* "$_folder"/conf/* "$_folder"/redis/*.conf "$_folder"/valkey/*.conf; do
          if [ ! -f "$_file" ] || [ ! -r "$_file" ]; then continue; fi
          case ${_file##*/} in
          nodes*.conf | *.sh) ;;
          *sentinel*.conf) sentinel_files="$sentinel_files $_file";;
          *.conf | *.acl) config_files="$config_files $_file";;
          *password*) password_files="$password_files $_file";;
          *.key | *key.pem) : "${tls_folder:=${_file%/*}}";;
          *) [ "$_file" != "${HOOK_CONFIG_FILE:-}" ] || config_files="$config_files $_file";;
          esac
        done
      done
    }

    # Prints `login USER PASSWORD` for each password, the likeliest first, and `NAME VALUE` for the other settings.
    print_settings() {
      REDISCLI_AUTH=$given_password VALKEYCLI_AUTH=$given_valkey_password REDIS_PORT=$given_port awk -v password_files="$password_files" '
        function login(user, password) { if (password != "" && !seen[user, password]++) print "login", user, password }
        function first_line(file,  line) { if (file != "") { getline line < file; close(file) } return line }
        function variable(name) { return ENVIRON["REDIS_" name] != "" ? ENVIRON["REDIS_" name] : ENVIRON["VALKEY_" name] }
        function take(name, text) { if (text != "" && (!(name in value) || source[name] == FILENAME)) { value[name] = text; source[name] = FILENAME } }
        function take_variable(name, text) { if (text != "" && !(name in value)) { value[name] = text; source[name] = "variable" } }
        BEGIN {
          user = ENVIRON["HOOK_USER"] != "" ? ENVIRON["HOOK_USER"] : variable("USERNAME") != "" ? variable("USERNAME") : "default"
          login(user, first_line(ENVIRON["HOOK_PASSWORD_FILE"]))
          login(user, ENVIRON["VALKEYCLI_AUTH"]); login(user, ENVIRON["REDISCLI_AUTH"])
          login(user, first_line(variable("PASSWORD_FILE"))); login(user, variable("PASSWORD"))
          for (name in ENVIRON) if (name ~ /^((REDIS|VALKEY)_.*)?(PASS|PASSWORD|AUTH)$/ && name !~ "TLS|SENTINEL|EMPTY") login(user, ENVIRON[name])
          for (n = split(variable("ARGS") " " variable("EXTRA_FLAGS"), words, " "); n > 1; n--) if (words[n - 1] == "--requirepass") login("default", words[n])
          if (variable("TLS_ENABLED") ~ /^(yes|true)$/) {
            take_variable("tls-port", variable("TLS_PORT")); take_variable("tls-port", variable("TLS_PORT_NUMBER")); take_variable("tls-port", 6379)
            take_variable("tls-replication", "yes"); take_variable("tls-ca-cert-file", variable("TLS_CA_FILE"))
            take_variable("tls-cert-file", variable("TLS_CERT_FILE")); take_variable("tls-key-file", variable("TLS_KEY_FILE"))
          }
          # For a Service with the name redis, Kubernetes sets REDIS_PORT to a URL.
          if (variable("PORT") ~ /^[0-9]+$/) take_variable("port", variable("PORT"))
          take_variable("dir", variable("DATA_DIR"))
        }
        { sub(/\r$/, ""); text = $0; sub(/^[ \t]*[^ \t]+[ \t]+/, "", text); gsub(/^["\047]|["\047]?[ \t]*$/, "", text) }
        $1 == "requirepass" { login("default", text) }
        $1 == "user" && / [+]@all| allcommands/ { for (n = 3; n <= NF; n++) if ($n ~ /^>/) login($2, substr($n, 2)) }
        $1 ~ /^(port|dir|appendonly|tls-[a-z-]*(port|cert-file|key-file|replication|clients)|(master|primary)(auth|user))$/ { sub(/^primary/, "master", $1); take($1, text) }
        END {
          for (n = split(password_files, files, " "); n > 0; n--) login(user, first_line(files[n]))
          login(value["masteruser"] != "" ? value["masteruser"] : "default", value["masterauth"])
          take_variable("port", variable("PORT_NUMBER"))
          for (name in value) print name, value[name]
        }' $config_files /dev/null
    }

    # setting_of NAME sets `value` to what print_settings has found.
    setting_of() {
      case $settings in *"$NEWLINE$1 "*) value=${settings#*"$NEWLINE$1 "} value=${value%%"$NEWLINE"*};; *) value='';; esac
    }

    # add_tls_file OPTION SETTING FILE... adds the file of the setting, or else the first of the others that exists.
    add_tls_file() {
      _option=$1
      setting_of "tls-client-$2"
      [ -n "$value" ] || setting_of "tls-$2"
      shift 2
      for _file in "$value" "$@"; do
        if [ -f "$_file" ] && [ -r "$_file" ]; then tls_options="$tls_options $_option $_file"; return; fi
      done
      return 1
    }

    # Sets `transports` to `PORT` and `PORT/tls`, the likelier first, and `tls_options`.
    find_transports() {
      setting_of port; _plain=${value:-6379}
      setting_of tls-port; _secure=${value#0}
      setting_of tls-replication
      if [ -n "$_secure" ] && { [ "$_plain" = 0 ] || [ "$value" = yes ]; }; then
        transports="${HOOK_PORT:-$_secure}/tls ${HOOK_PORT:-${server_port:-$_secure}}"
      else
        transports=${HOOK_PORT:-${server_port:-$_plain}}
        [ -n "$tls_folder" ] || return 0
        # A plain attempt at a TLS port leaves an error in the server's log, so `role` notes what has worked.
        if [ -e /guardian/redis-has-tls ]; then transports="$transports/tls $transports"; else transports="$transports $transports/tls"; fi
      fi
      tls_options=--tls _in=${tls_folder:-.}
      add_tls_file --cacert ca-cert-file "$_in"/ca.* "$_in"/*[Cc][Aa].crt "$_in"/*[Cc][Aa].pem || tls_options="$tls_options --insecure"
      setting_of tls-auth-clients
      if [ "$value" != no ] && add_tls_file --key key-file "$_in"/client.key "$_in"/tls.key "$_in"/[!c]*.key "$_in"/*key.pem; then
        add_tls_file --cert cert-file "${_file%.key}.crt" "${_file%key.pem}cert.pem" "${_file%?key.pem}.pem" "${_file%.key}.pem" || true
      fi
    }

    # use_connection TRANSPORT LOGINS takes the first line of LOGINS. Without one, it uses no password.
    use_connection() {
      REDIS_PORT=${1%/tls} REDIS_CLI=$client_program _login=${2%%"$NEWLINE"*}
      [ "$REDIS_PORT" = 6379 ] || REDIS_CLI="$REDIS_CLI -p $REDIS_PORT"
      case $1 in */tls) REDIS_CLI="$REDIS_CLI $tls_options";; esac
      case $_login in "login "*) _login=${_login#login };; *) unset REDISCLI_AUTH; return;; esac
      [ "${_login%% *}" = default ] || REDIS_CLI="$REDIS_CLI --user ${_login%% *}"
      export REDISCLI_AUTH="${_login#* }"
    }

    # try_logins HOST TRANSPORT keeps the first login with which the server tells its role.
    try_logins() {
      _logins=${settings#"$NEWLINE"}
      while :; do
        use_connection "$2" "$_logins"
        case $(timeout 1 $REDIS_CLI -h "$1" role 2>&1) in
        master* | slave*) return 0;;
        *AUTH* | *NOPERM*) known_transport=$2;;
        *) return 1;;
        esac
        case $_logins in "login "*) _logins=${_logins#*"$NEWLINE"};; *) return 1;; esac
      done
    }

    # find_connection HOST... chooses among the settings with the first host that answers, and otherwise takes the likeliest.
    find_connection() {
      find_server_process
      find_files
      settings=$NEWLINE$(print_settings)$NEWLINE
      find_transports
      known_transport=''
      case $transports$settings in
      */tls"$NEWLINE"* | *"/tls "* | *"${NEWLINE}login "*)
        for _host; do
          for _transport in $transports; do
            if try_logins "$_host" "$_transport"; then note_transport; return; fi
            [ -z "$known_transport" ] || break 2
          done
        done;;
      esac
      use_connection "${known_transport:-${transports%% *}}" "${settings#"$NEWLINE"}"
    }

    note_transport() {
      case ${GUARDIAN_HOOK:-}.$_transport in role.*/tls) [ -e /guardian/redis-has-tls ] || touch /guardian/redis-has-tls 2> /dev/null || true;; esac
    }

    # Sets DATA_FOLDER, unless `with` has. The server works in that folder.
    find_data_folder() {
      [ -n "${DATA_FOLDER:-}" ] || [ -z "$server_process" ] || DATA_FOLDER=$(readlink "$server_process/cwd" 2> /dev/null) || true
      setting_of dir
      case $value in [!.]*) : "${DATA_FOLDER:=$value}";; *) : "${DATA_FOLDER:=/data}";; esac
    }

    # Waits until the server of this pod has loaded its data. Its start script may write the settings only now.
    wait_for_server() {
      _tries=0
      until _answer=$(cli ping 2>&1) && [ "$_answer" = PONG ]; do
        sleep 0.2
        find_connection 127.0.0.1
        case $_answer in
        *MASTERDOWN*) return 0;;
        *LOADING*) _tries=0;;
        *NOAUTH*) case $(cli ping 2>&1) in *NOAUTH*) fail "$NO_LOGIN";; esac;;
        esac
        _tries=$((_tries + 1))
        [ $_tries -lt 600 ] || fail "Redis does not answer on port $REDIS_PORT ($_answer). Check its log, and run guardian check"
      done
    }

    cli() { $REDIS_CLI -e "$@"; }
    # cli_on POD COMMAND... asks a pod by its name, its DNS name or its address.
    cli_on() {
      case $1 in "$GUARDIAN_POD") host=127.0.0.1;; *[.:]*) host=$1;; *) host=$1.$GUARDIAN_SERVICE;; esac
      shift
      timeout 3 $REDIS_CLI -e -h "$host" "$@"
    }
    # field NAME INFO prints one value of the output of INFO.
    field() { echo "$2" | tr -d '\r' | sed -n "s/^$1://p"; }
    # A server that has just started is a master, too. One that has received data before was a replica, and has been promoted.
    is_promoted() { [ "$(field role "$1")" = master ] && [ "$(field total_net_repl_input_bytes "$1")" != 0 ]; }
    fail() { echo "$1" >&2; exit 1; }

    NEWLINE='
    '
    NO_LOGIN="Redis accepts no password that this container has. Put it into the variable REDISCLI_AUTH, or mount it and set with.passwordFile"
    given_password=${REDISCLI_AUTH:-} given_valkey_password=${VALKEYCLI_AUTH:-} given_port=${REDIS_PORT:-}
    unset VALKEYCLI_AUTH
    if command -v redis-cli > /dev/null; then client_program=redis-cli; else client_program=valkey-cli; fi
    case ${GUARDIAN_HOOK:-} in
    drill.write | drill.session)
      # A Service may keep the usual port while the server has another one for TLS. Kubernetes names the Service's port in a variable.
      if env | grep -qix "$(echo "${GUARDIAN_HOST:-}" | tr - _)_SERVICE_PORT=6379"; then HOOK_PORT=6379; fi
      find_connection "${GUARDIAN_HOST:-}";;
    *) find_connection 127.0.0.1;;
    esac
    # A headless Service leads to any member, so the clients then ask which one is the primary.
    primary() {
      if [ "$GUARDIAN_HOST" != "$GUARDIAN_SERVICE" ]; then echo "$GUARDIAN_HOST"; return; fi
      pod=$(timeout 2 $REDIS_CLI -e -h "$GUARDIAN_HOST" hget guardian primary)
      [ -n "$pod" ] || { echo "The members name no primary yet" >&2; exit 1; }
      echo "$pod.$GUARDIAN_SERVICE"
    }

    case $GUARDIAN_HOOK in
    drill.write)
      host=$(primary)
      exec $REDIS_CLI -e -h "$host" sadd guardian-drill "$GUARDIAN_NUMBER";;
    drill.session)
      host=$(primary)
      # After an error, redis-cli prints an empty line, too. Once it has no connection, the client has to start again.
      while read -r number; do
        echo "eval \"redis.call('sadd', 'guardian-drill', ARGV[1]); return ARGV[1]\" 0 $number"
      done | $REDIS_CLI -h "$host" 2>&1 | while read -r answer; do
        case $answer in "") ;; "Could not connect"* | Error:*) echo;; *) echo "$answer";; esac
      done;;
    drill.list) exec $REDIS_CLI -e smembers guardian-drill;;
    drill.fill)
      host=$(primary) time=$(date +%s)
      for piece in $(seq "$GUARDIAN_MEGABYTES"); do
        cli -h "$host" setrange "guardian-filler:$time:$piece" 999999 x > /dev/null
      done;;
    esac
