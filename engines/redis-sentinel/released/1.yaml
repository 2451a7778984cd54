# Policy for the StatefulSet redis, with Redis 6.2 or later, or Valkey, and Sentinel. Apply it before the StatefulSet.
# Sentinel chooses the primary. Before that pod is drained or updated, the guardian pauses its writes and asks Sentinel for a failover.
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
      # The Sentinels need a majority for a failover.
      quorum: majority
      disruptionBudget: true
    role:
      script: role.sh
      every: 3s
    writes:
      script: writes.sh
      on: "role:primary"
      every: 10s
      timeout: 5s
    update: {strategy: guarded}
    hooks:
      # The timeout includes the time in which Redis loads and copies its data.
      rejoin:
        script: rejoin.sh
        firstStart: true
        timeout: 1h
        retries: 3
        backoff: 2s
      # An eviction waits 100 s for it, whatever is left to try.
      switchover:
        script: switchover.sh
        target: "role:primary"
        timeout: 90s
        retries: 5
        backoff: 2s
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: "role:primary", timeout: 24h}
      verify: {script: backup.sh, target: "role:primary", timeout: 12h}
      preflight: {script: preflight.sh}
    metrics:
    - name: redis_connected_clients
      type: gauge
      help: Clients that are connected
      script: metrics.sh
      every: 30s
    - name: redis_memory_used_bytes
      type: gauge
      help: Memory that the server has allocated
      script: metrics.sh
      every: 30s
    - name: redis_connected_replicas
      type: gauge
      help: Replicas that are connected to this pod
      script: metrics.sh
      every: 30s
    drill:
      write: {script: drill.sh}
      session: {script: drill.sh}
      list: {script: drill.sh}
      fill: {script: drill.sh}
      # Redis acknowledges a write before a replica or the disk has it.
      loss: unreplicated
  role.sh: |
    #!/bin/sh
    # Prints `primary` or `replica`. A restarted or replaced primary also calls itself a master, so Sentinel has to agree. The role has no
    # version, because Sentinel's epoch begins again when all pods are recreated.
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
    # Finds out how to reach Sentinel, and what it knows. It needs client.sh.

    # Prints the port, and then one line for each password that Sentinel may have.
    print_sentinel_settings() {
      awk '
        function add(password) { if (password != "" && !seen[password]++) passwords = passwords password "\n" }
        function first_line(file,  line) { if (file != "") { getline line < file; close(file) } return line }
        BEGIN {
          add(first_line(ENVIRON["HOOK_SENTINEL_PASSWORD_FILE"]))
          for (name in ENVIRON) {
            if (name ~ "SENTINEL_?(PASSWORD|AUTH)$") add(ENVIRON[name])
            if (name ~ "SENTINEL_PASSWORD_FILE$") add(first_line(ENVIRON[name]))
            if (name ~ "SENTINEL_(TLS_)?PORT(_NUMBER)?$" && ENVIRON[name] ~ "^[0-9]+$") port = ENVIRON[name]
          }
        }
        ($1 == "port" || $1 == "tls-port") && $2 != 0 && port == "" { port = $2 }
        $1 == "requirepass" { sub(/^[ \t]*[^ \t]+[ \t]+/, ""); gsub(/^["\047]|["\047]?[ \t]*$/, ""); add($0) }
        END { add(ENVIRON["REDISCLI_AUTH"]); printf "%s\n%s", port != "" ? port : 26379, passwords }' $sentinel_files /dev/null
    }

    # sentinel ARGUMENT... runs a subcommand of SENTINEL.
    sentinel() (
      if [ -n "$sentinel_password" ]; then export REDISCLI_AUTH="$sentinel_password"; else unset REDISCLI_AUTH; fi
      timeout 2 $sentinel_cli -e sentinel "$@"
    )

    # find_sentinel HOST... chooses the first Sentinel that lists its primaries, and leaves the list or the error in `masters`.
    find_sentinel() {
      _found=$(print_sentinel_settings)$NEWLINE
      sentinel_port=${HOOK_SENTINEL_PORT:-${_found%%"$NEWLINE"*}}
      case $REDIS_CLI in *--tls*) _transports="tls plain";; *) _transports=plain;; esac
      for _host; do
        for _transport in $_transports; do
          sentinel_cli="$client_program -h $_host -p $sentinel_port" _passwords=${_found#*"$NEWLINE"}
          [ "$_transport" = plain ] || sentinel_cli="$sentinel_cli $tls_options"
          while :; do
            sentinel_password=${_passwords%%"$NEWLINE"*}
            masters=$(sentinel masters 2>&1) || true
            case $masters in name"$NEWLINE"*) return 0;; *AUTH*) ;; *) break;; esac
            [ -n "$_passwords" ] || return 1
            _passwords=${_passwords#*"$NEWLINE"}
          done
        done
      done
      return 1
    }

    find_own_sentinel() { find_sentinel "${HOOK_SENTINEL_HOST:-127.0.0.1}"; }

    # records REPLY FIELD... prints one line for each server in a reply of Sentinel, with these fields. An empty one becomes `-`.
    records() {
      _reply=$1
      shift
      echo "$_reply" | awk -v fields="$*" '
        function flush(  n, line) { for (n = 1; n <= count; n++) line = line (n > 1 ? " " : "") (value[names[n]] != "" ? value[names[n]] : "-"); print line }
        BEGIN { count = split(fields, names, " ") }
        NR % 2 { key = $0; if (key == "name" && NR > 1) { flush(); split("", value) } next }
        { value[key] = $0 }
        END { if (NR > 1) flush() }'
    }

    # read_group INFO sets `group`, `group_run_id` and `group_flags` from `masters`. Sentinel may watch further primaries, so this is
    # the one that the server is or replicates, and otherwise the first. Servers are compared by run id, because charts announce names,
    # addresses of pods or addresses of Services.
    read_group() {
      run_id=$(field run_id "$1")
      set -- $(records "$masters" name runid flags ip | awk -v id="$run_id" -v source="$(field master_host "$1")" '
        NR == 1 || $2 == id || $4 == source { line = $1 " " $2 " " $3 } END { print line }')
      group=$1 group_run_id=$2 group_flags=$3
    }

    # Prints the run id, host, port and priority of each replica that Sentinel reaches. It would promote no other.
    reachable_replicas() {
      records "$(sentinel replicas "$group")" runid ip port slave-priority flags last-ok-ping-reply |
        awk '$5 !~ "_down|disconnected" && $6 <= 5000 { print $1, $2, $3, $4 }'
    }

    why_no_sentinel() {
      case $masters in
      *AUTH*) echo "Sentinel accepts no password that this container has. Mount it, and set with.sentinelPasswordFile";;
      "") echo "Sentinel on port $sentinel_port is silent, or watches no primary. Check the log of its container";;
      *) echo "Sentinel does not answer on port $sentinel_port (${masters%%"$NEWLINE"*}). If it runs elsewhere, set with.sentinelHost and with.sentinelPort";;
      esac
    }
    info=$(cli info)
    case $info in *role:slave*) echo replica; exit;; esac
    if find_own_sentinel; then
      read_group "$info"
      if [ "$group_run_id" = "$run_id" ]; then echo primary; else echo replica; fi
    else
      # While Sentinel is away, the replicas show whether this is the primary.
      case $info in *connected_slaves:[1-9]*) echo primary;; *) fail "$(why_no_sentinel)";; esac
    fi
  writes.sh: |
    #!/bin/sh
    # Runs in a primary. Redis checks SETRANGE like every write, but an empty value creates and changes no key.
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
    if error=$(cli -c setrange stateful-guardian:write-check 0 "" 2>&1); then exit 0; fi
    case $error in
    *NOREPLICAS*) fail "Redis has fewer connected replicas than min-replicas-to-write (NOREPLICAS)";;
    *MISCONF*) fail "Redis cannot save its data (MISCONF). Check the free space and the permissions of its volume";;
    *OOM*) fail "Redis has reached maxmemory, and may evict no key (OOM)";;
    *CLUSTERDOWN*) fail "Redis Cluster has no primary for some of its slots (CLUSTERDOWN)";;
    *NOAUTH*) fail "$NO_LOGIN";;
    *) fail "Redis refuses a write: $error";;
    esac
  rejoin.sh: |
    #!/bin/sh
    # Waits until this pod has all data, and until its Sentinel knows the pod and another Sentinel. Only then is a failover possible again.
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
    # Functions that wait until the server of this pod has all data. They change nothing.

    # The seconds for which a pod may make no progress. The hook then fails, so that `guardian status` shows why, and is repeated.
    : "${PATIENCE:=120}"

    # Succeeds in a primary, and in a replica that has what its primary had at the first call. Otherwise it sets `obstacle`.
    has_caught_up() {
      obstacle="Redis does not answer"
      info=$(cli info 2> /dev/null) || return 1
      [ "$(field role "$info")" != master ] || return 0
      source=$(field master_host "$info")
      case $(field master_sync_in_progress "$info")$(field loading "$info") in *1*) obstacle=''; return 1;; esac
      if [ "$(field master_link_status "$info")" != up ]; then
        obstacle="This replica is not connected to its primary $source. Check that pod, masterauth, and the log of this container" goal=''
        return 1
      fi
      # A primary outside this StatefulSet may have another password. The link then has to be enough.
      [ -n "$goal" ] || goal=$(field master_repl_offset "$(timeout 3 $REDIS_CLI -h "$source" -p "$(field master_port "$info")" info replication 2> /dev/null)")
      obstacle=''
      [ "$(field slave_repl_offset "$info")" -ge "${goal:-0}" ]
    }

    # wait_until CONDITION fails the hook if the condition names an obstacle for too long. Without one, data is being copied.
    wait_until() {
      goal='' end=$(($(date +%s) + PATIENCE))
      until "$1"; do
        now=$(date +%s)
        if [ -z "$obstacle" ]; then end=$((now + PATIENCE)); elif [ "$now" -ge "$end" ]; then fail "$obstacle"; fi
        sleep 0.5
      done
    }
    # Finds out how to reach Sentinel, and what it knows. It needs client.sh.

    # Prints the port, and then one line for each password that Sentinel may have.
    print_sentinel_settings() {
      awk '
        function add(password) { if (password != "" && !seen[password]++) passwords = passwords password "\n" }
        function first_line(file,  line) { if (file != "") { getline line < file; close(file) } return line }
        BEGIN {
          add(first_line(ENVIRON["HOOK_SENTINEL_PASSWORD_FILE"]))
          for (name in ENVIRON) {
            if (name ~ "SENTINEL_?(PASSWORD|AUTH)$") add(ENVIRON[name])
            if (name ~ "SENTINEL_PASSWORD_FILE$") add(first_line(ENVIRON[name]))
            if (name ~ "SENTINEL_(TLS_)?PORT(_NUMBER)?$" && ENVIRON[name] ~ "^[0-9]+$") port = ENVIRON[name]
          }
        }
        ($1 == "port" || $1 == "tls-port") && $2 != 0 && port == "" { port = $2 }
        $1 == "requirepass" { sub(/^[ \t]*[^ \t]+[ \t]+/, ""); gsub(/^["\047]|["\047]?[ \t]*$/, ""); add($0) }
        END { add(ENVIRON["REDISCLI_AUTH"]); printf "%s\n%s", port != "" ? port : 26379, passwords }' $sentinel_files /dev/null
    }

    # sentinel ARGUMENT... runs a subcommand of SENTINEL.
    sentinel() (
      if [ -n "$sentinel_password" ]; then export REDISCLI_AUTH="$sentinel_password"; else unset REDISCLI_AUTH; fi
      timeout 2 $sentinel_cli -e sentinel "$@"
    )

    # find_sentinel HOST... chooses the first Sentinel that lists its primaries, and leaves the list or the error in `masters`.
    find_sentinel() {
      _found=$(print_sentinel_settings)$NEWLINE
      sentinel_port=${HOOK_SENTINEL_PORT:-${_found%%"$NEWLINE"*}}
      case $REDIS_CLI in *--tls*) _transports="tls plain";; *) _transports=plain;; esac
      for _host; do
        for _transport in $_transports; do
          sentinel_cli="$client_program -h $_host -p $sentinel_port" _passwords=${_found#*"$NEWLINE"}
          [ "$_transport" = plain ] || sentinel_cli="$sentinel_cli $tls_options"
          while :; do
            sentinel_password=${_passwords%%"$NEWLINE"*}
            masters=$(sentinel masters 2>&1) || true
            case $masters in name"$NEWLINE"*) return 0;; *AUTH*) ;; *) break;; esac
            [ -n "$_passwords" ] || return 1
            _passwords=${_passwords#*"$NEWLINE"}
          done
        done
      done
      return 1
    }

    find_own_sentinel() { find_sentinel "${HOOK_SENTINEL_HOST:-127.0.0.1}"; }

    # records REPLY FIELD... prints one line for each server in a reply of Sentinel, with these fields. An empty one becomes `-`.
    records() {
      _reply=$1
      shift
      echo "$_reply" | awk -v fields="$*" '
        function flush(  n, line) { for (n = 1; n <= count; n++) line = line (n > 1 ? " " : "") (value[names[n]] != "" ? value[names[n]] : "-"); print line }
        BEGIN { count = split(fields, names, " ") }
        NR % 2 { key = $0; if (key == "name" && NR > 1) { flush(); split("", value) } next }
        { value[key] = $0 }
        END { if (NR > 1) flush() }'
    }

    # read_group INFO sets `group`, `group_run_id` and `group_flags` from `masters`. Sentinel may watch further primaries, so this is
    # the one that the server is or replicates, and otherwise the first. Servers are compared by run id, because charts announce names,
    # addresses of pods or addresses of Services.
    read_group() {
      run_id=$(field run_id "$1")
      set -- $(records "$masters" name runid flags ip | awk -v id="$run_id" -v source="$(field master_host "$1")" '
        NR == 1 || $2 == id || $4 == source { line = $1 " " $2 " " $3 } END { print line }')
      group=$1 group_run_id=$2 group_flags=$3
    }

    # Prints the run id, host, port and priority of each replica that Sentinel reaches. It would promote no other.
    reachable_replicas() {
      records "$(sentinel replicas "$group")" runid ip port slave-priority flags last-ok-ping-reply |
        awk '$5 !~ "_down|disconnected" && $6 <= 5000 { print $1, $2, $3, $4 }'
    }

    why_no_sentinel() {
      case $masters in
      *AUTH*) echo "Sentinel accepts no password that this container has. Mount it, and set with.sentinelPasswordFile";;
      "") echo "Sentinel on port $sentinel_port is silent, or watches no primary. Check the log of its container";;
      *) echo "Sentinel does not answer on port $sentinel_port (${masters%%"$NEWLINE"*}). If it runs elsewhere, set with.sentinelHost and with.sentinelPort";;
      esac
    }

    is_known_to_sentinel() {
      # The start script of Sentinel may have written or renamed its configuration since this hook began.
      find_own_sentinel || { obstacle=$(why_no_sentinel); find_files; return 1; }
      read_group "$info"
      if [ "$(field role "$info")" = master ]; then
        obstacle="This pod is a master, but Sentinel names another primary, and has not made it a replica. Check the log of Sentinel"
        [ "$group_run_id" = "$run_id" ] || return 1
      else
        obstacle="Sentinel does not reach this replica. Check replica-announce-ip, and the log of Sentinel"
        reachable_replicas | grep -q "^$run_id " || return 1
      fi
      obstacle="The Sentinel of this pod knows no other Sentinel, so the pods may have different primaries. Check the log of Sentinel"
      [ "$GUARDIAN_REPLICAS" = 1 ] || [ -n "$(sentinel sentinels "$group")" ]
    }

    is_back() { has_caught_up && is_known_to_sentinel; }

    wait_for_server
    wait_until is_back
  switchover.sh: |
    #!/bin/sh
    # Runs in the primary, and asks Sentinel for a failover. Sentinel does not stop the old primary, which would acknowledge writes for
    # several more seconds and then discard them. So writes are paused from before the request until this pod is a replica. A preStop
    # of the chart then finds a replica, and has nothing to do.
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
    # Finds out how to reach Sentinel, and what it knows. It needs client.sh.

    # Prints the port, and then one line for each password that Sentinel may have.
    print_sentinel_settings() {
      awk '
        function add(password) { if (password != "" && !seen[password]++) passwords = passwords password "\n" }
        function first_line(file,  line) { if (file != "") { getline line < file; close(file) } return line }
        BEGIN {
          add(first_line(ENVIRON["HOOK_SENTINEL_PASSWORD_FILE"]))
          for (name in ENVIRON) {
            if (name ~ "SENTINEL_?(PASSWORD|AUTH)$") add(ENVIRON[name])
            if (name ~ "SENTINEL_PASSWORD_FILE$") add(first_line(ENVIRON[name]))
            if (name ~ "SENTINEL_(TLS_)?PORT(_NUMBER)?$" && ENVIRON[name] ~ "^[0-9]+$") port = ENVIRON[name]
          }
        }
        ($1 == "port" || $1 == "tls-port") && $2 != 0 && port == "" { port = $2 }
        $1 == "requirepass" { sub(/^[ \t]*[^ \t]+[ \t]+/, ""); gsub(/^["\047]|["\047]?[ \t]*$/, ""); add($0) }
        END { add(ENVIRON["REDISCLI_AUTH"]); printf "%s\n%s", port != "" ? port : 26379, passwords }' $sentinel_files /dev/null
    }

    # sentinel ARGUMENT... runs a subcommand of SENTINEL.
    sentinel() (
      if [ -n "$sentinel_password" ]; then export REDISCLI_AUTH="$sentinel_password"; else unset REDISCLI_AUTH; fi
      timeout 2 $sentinel_cli -e sentinel "$@"
    )

    # find_sentinel HOST... chooses the first Sentinel that lists its primaries, and leaves the list or the error in `masters`.
    find_sentinel() {
      _found=$(print_sentinel_settings)$NEWLINE
      sentinel_port=${HOOK_SENTINEL_PORT:-${_found%%"$NEWLINE"*}}
      case $REDIS_CLI in *--tls*) _transports="tls plain";; *) _transports=plain;; esac
      for _host; do
        for _transport in $_transports; do
          sentinel_cli="$client_program -h $_host -p $sentinel_port" _passwords=${_found#*"$NEWLINE"}
          [ "$_transport" = plain ] || sentinel_cli="$sentinel_cli $tls_options"
          while :; do
            sentinel_password=${_passwords%%"$NEWLINE"*}
            masters=$(sentinel masters 2>&1) || true
            case $masters in name"$NEWLINE"*) return 0;; *AUTH*) ;; *) break;; esac
            [ -n "$_passwords" ] || return 1
            _passwords=${_passwords#*"$NEWLINE"}
          done
        done
      done
      return 1
    }

    find_own_sentinel() { find_sentinel "${HOOK_SENTINEL_HOST:-127.0.0.1}"; }

    # records REPLY FIELD... prints one line for each server in a reply of Sentinel, with these fields. An empty one becomes `-`.
    records() {
      _reply=$1
      shift
      echo "$_reply" | awk -v fields="$*" '
        function flush(  n, line) { for (n = 1; n <= count; n++) line = line (n > 1 ? " " : "") (value[names[n]] != "" ? value[names[n]] : "-"); print line }
        BEGIN { count = split(fields, names, " ") }
        NR % 2 { key = $0; if (key == "name" && NR > 1) { flush(); split("", value) } next }
        { value[key] = $0 }
        END { if (NR > 1) flush() }'
    }

    # read_group INFO sets `group`, `group_run_id` and `group_flags` from `masters`. Sentinel may watch further primaries, so this is
    # the one that the server is or replicates, and otherwise the first. Servers are compared by run id, because charts announce names,
    # addresses of pods or addresses of Services.
    read_group() {
      run_id=$(field run_id "$1")
      set -- $(records "$masters" name runid flags ip | awk -v id="$run_id" -v source="$(field master_host "$1")" '
        NR == 1 || $2 == id || $4 == source { line = $1 " " $2 " " $3 } END { print line }')
      group=$1 group_run_id=$2 group_flags=$3
    }

    # Prints the run id, host, port and priority of each replica that Sentinel reaches. It would promote no other.
    reachable_replicas() {
      records "$(sentinel replicas "$group")" runid ip port slave-priority flags last-ok-ping-reply |
        awk '$5 !~ "_down|disconnected" && $6 <= 5000 { print $1, $2, $3, $4 }'
    }

    why_no_sentinel() {
      case $masters in
      *AUTH*) echo "Sentinel accepts no password that this container has. Mount it, and set with.sentinelPasswordFile";;
      "") echo "Sentinel on port $sentinel_port is silent, or watches no primary. Check the log of its container";;
      *) echo "Sentinel does not answer on port $sentinel_port (${masters%%"$NEWLINE"*}). If it runs elsewhere, set with.sentinelHost and with.sentinelPort";;
      esac
    }

    # Sentinel chooses the successor, so each replica that it might promote has to have what this pod has now.
    candidates_have_all() {
      goal=$(field master_repl_offset "$(cli info replication)") candidates=0
      set -- $replicas
      while [ $# -ge 4 ]; do
        if [ "$4" != 0 ]; then
          obstacle="the replica $2 has not caught up"
          state=$(timeout 1 $REDIS_CLI -h "$2" -p "$3" info replication 2> /dev/null) || return 1
          [ "$(field master_link_status "$state")" = up ] && [ "$(field slave_repl_offset "$state")" -ge "$goal" ] || return 1
          candidates=$((candidates + 1))
        fi
        shift 4
      done
      obstacle="Sentinel reaches no replica that it may promote"
      [ $candidates -gt 0 ]
    }

    # Sentinel looks for new replicas every ten seconds. It would leave one that it does not know without a primary.
    wait_for_replicas() {
      start=$(date +%s)
      while :; do
        replicas=$(reachable_replicas) waited=$(($(date +%s) - start))
        known=$(echo "$replicas" | grep -c .) || true
        if [ "$known" -ge "$(field connected_slaves "$(cli info replication)")" ] || [ $waited -ge 15 ]; then
          if candidates_have_all; then return; fi
          [ $waited -lt 30 ] || fail "This pod stays the primary, because $obstacle"
        fi
        sleep 0.5
      done
    }

    # The pause ends by itself if this script is killed.
    pause_writes() { cli client pause 10000 write > /dev/null; }
    give_up() { cli client unpause > /dev/null; fail "This pod stays the primary, because $1"; }

    request_failover() {
      pause_writes
      candidates_have_all || { sleep 0.2; candidates_have_all; } || give_up "$obstacle"
      # Without an answer, the failover may have begun all the same.
      answer=$(sentinel failover "$group" 2>&1) || case $answer in "" | *INPROG*) ;; *) give_up "Sentinel refuses the failover: $answer";; esac
    }

    # Sets `successor` to the host and the port of the new primary. The flags are read first, so that the end of the failover is not
    # mistaken for its failure.
    wait_for_successor() {
      while :; do
        state=$(sentinel master "$group" 2> /dev/null) || state=failover_in_progress
        successor=$(sentinel get-master-addr-by-name "$group" 2> /dev/null) || successor=$own_address
        [ "$successor" = "$own_address" ] || return 0
        case $state in *failover_in_progress*) ;; *) give_up "Sentinel has given up the failover. Its log says why";; esac
        pause_writes
        sleep 0.05
      done
    }

    # These are the steps that Sentinel itself would take later. Paused clients are disconnected, and ask Sentinel again.
    become_replica() {
      cli replicaof $successor > /dev/null
      cli client kill type normal > /dev/null || true
      cli client unpause > /dev/null
      cli config rewrite > /dev/null 2>&1 || true
    }

    # The Sentinel of this pod leads the failover, so it should not stop before it has redirected the other replicas.
    wait_for_end_of_failover() {
      end=$(($(date +%s) + 20))
      while [ "$(date +%s)" -lt $end ] && sentinel master "$group" | grep -q failover_in_progress; do sleep 0.2; done
    }

    [ -n "$GUARDIAN_PEERS" ] || exit 0
    info=$(cli info)
    [ "$(field role "$info")" = master ] || exit 0
    find_own_sentinel || fail "$(why_no_sentinel)"
    read_group "$info"
    [ "$group_run_id" = "$run_id" ] || fail "Sentinel does not name this pod as the primary, so it is not asked for a failover"
    own_address=$(records "$masters" runid ip port | awk -v id="$run_id" '$1 == id { print $2; print $3 }')
    case $group_flags in *failover_in_progress*) pause_writes;; *) wait_for_replicas; request_failover;; esac
    wait_for_successor
    become_replica
    wait_for_end_of_failover
    echo "Sentinel has promoted ${successor%%"$NEWLINE"*}"
  metrics.sh: |
    #!/bin/sh
    # Prints the field of INFO that belongs to the metric.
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
    case $GUARDIAN_HOOK in
    metrics.redis_connected_clients) section=clients name=connected_clients;;
    metrics.redis_memory_used_bytes) section=memory name=used_memory;;
    metrics.redis_connected_replicas) section=replication name=connected_slaves;;
    *) fail "This script has no value for $GUARDIAN_HOOK";;
    esac
    info=$(cli info "$section")
    field "$name" "$info"
  preflight.sh: |
    #!/bin/sh
    # Checks what this policy assumes, and changes nothing.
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
    # The checks of `guardian check` that all Redis policies share. Each prints lines that begin with `ok:`, `warning:` or `error:`.
    # is_on_persistent_volume FOLDER fails for a folder in the container's own file system, in an emptyDir, or in memory.
    is_on_persistent_volume() {
      awk -v folder="$1/" '
        index(folder, $5 "/") == 1 && length($5) >= longest { longest = length($5); lasts = $0 !~ "kubernetes.io~empty-dir| - tmpfs " }
        END { exit !lasts }' /proc/self/mountinfo
    }

    # config_value NAME prints a setting, and fails if CONFIG is renamed or forbidden.
    config_value() { _reply=$(cli config get "$1" 2> /dev/null) && echo "$_reply" | sed -n 2p; }

    # Sets `info` for the other checks. Without a login, it ends the script.
    check_login() {
      case $REDIS_CLI in *--tls*) _how="port $REDIS_PORT with TLS";; *) _how="port $REDIS_PORT";; esac
      if info=$(cli info 2>&1); then echo "ok: The hooks can log in on $_how."; else
        case $info in
        *NOAUTH* | *WRONGPASS*) echo "error: $NO_LOGIN.";;
        *NOPERM*) echo "error: The user of the hooks may not run INFO. Set with.user and with.passwordFile to an administrator.";;
        *) echo "error: Redis does not answer on $_how (${info%%"$NEWLINE"*}). Set with.port, and for TLS with.tlsFolder.";;
        esac
        exit 0
      fi
      case $REDIS_CLI in *--insecure*) echo "warning: The hooks find no CA certificate, so they do not verify the servers. Set with.tlsFolder to a folder with ca.crt.";; esac
    }

    check_volume() {
      _folder=$(config_value dir) || { find_data_folder; _folder=$DATA_FOLDER; }
      if is_on_persistent_volume "$_folder"; then echo "ok: The data folder $_folder is on a volume."; else
        echo "warning: The data folder $_folder is not on a persistent volume, so each new pod starts empty, and its replicas copy that. Turn on persistence in the chart."
      fi
    }

    check_persistence() {
      _advice="Run CONFIG SET appendonly yes in each pod, and then add appendonly yes to the chart's configuration."
      if [ "$(field aof_enabled "$info")" = 1 ]; then
        echo "ok: Redis has an append-only file, so its data survives a crash."
      elif _points=$(config_value save) && [ -z "$_points" ]; then
        echo "warning: Redis saves no data, so a restarted primary is empty, and its replicas copy that. Unless it is a cache: $_advice"
      else
        echo "warning: Redis has only snapshots, so a crashed primary loses all writes since the last one, also in its replicas. $_advice"
      fi
    }

    # Every pod needs masterauth if the role of the primary can move.
    check_replication_login() {
      [ -n "${REDISCLI_AUTH:-}" ] && [ "${GUARDIAN_REPLICAS:-1}" -gt 1 ] || return 0
      _password=$(config_value masterauth) || return 0
      if [ -n "$_password" ]; then echo "ok: This pod has a password with which it can replicate another one."; else
        echo "error: Redis needs a password, but masterauth is not set, so this pod cannot become a replica. Add masterauth to its configuration."
      fi
    }

    check_replication() {
      _source=$(field master_host "$info") _replicas=$(field connected_slaves "$info")
      if [ "$(field master_link_status "$info")" = up ]; then
        echo "ok: This pod replicates $_source."
      elif [ -n "$_source" ]; then
        echo "error: This replica is not connected to its primary $_source, so an update would stop here. Check that pod, masterauth, and the log of this container."
      elif [ "${_replicas:-0}" -gt 0 ]; then
        echo "ok: This pod is a primary, and $_replicas of its replicas are connected."
      elif [ "${GUARDIAN_REPLICAS:-1}" -gt 1 ]; then
        echo "warning: This pod is a primary without a replica, so its data is unavailable while it restarts. Check whether the other pods are meant to replicate it."
      fi
    }
    # Finds out how to reach Sentinel, and what it knows. It needs client.sh.

    # Prints the port, and then one line for each password that Sentinel may have.
    print_sentinel_settings() {
      awk '
        function add(password) { if (password != "" && !seen[password]++) passwords = passwords password "\n" }
        function first_line(file,  line) { if (file != "") { getline line < file; close(file) } return line }
        BEGIN {
          add(first_line(ENVIRON["HOOK_SENTINEL_PASSWORD_FILE"]))
          for (name in ENVIRON) {
            if (name ~ "SENTINEL_?(PASSWORD|AUTH)$") add(ENVIRON[name])
            if (name ~ "SENTINEL_PASSWORD_FILE$") add(first_line(ENVIRON[name]))
            if (name ~ "SENTINEL_(TLS_)?PORT(_NUMBER)?$" && ENVIRON[name] ~ "^[0-9]+$") port = ENVIRON[name]
          }
        }
        ($1 == "port" || $1 == "tls-port") && $2 != 0 && port == "" { port = $2 }
        $1 == "requirepass" { sub(/^[ \t]*[^ \t]+[ \t]+/, ""); gsub(/^["\047]|["\047]?[ \t]*$/, ""); add($0) }
        END { add(ENVIRON["REDISCLI_AUTH"]); printf "%s\n%s", port != "" ? port : 26379, passwords }' $sentinel_files /dev/null
    }

    # sentinel ARGUMENT... runs a subcommand of SENTINEL.
    sentinel() (
      if [ -n "$sentinel_password" ]; then export REDISCLI_AUTH="$sentinel_password"; else unset REDISCLI_AUTH; fi
      timeout 2 $sentinel_cli -e sentinel "$@"
    )

    # find_sentinel HOST... chooses the first Sentinel that lists its primaries, and leaves the list or the error in `masters`.
    find_sentinel() {
      _found=$(print_sentinel_settings)$NEWLINE
      sentinel_port=${HOOK_SENTINEL_PORT:-${_found%%"$NEWLINE"*}}
      case $REDIS_CLI in *--tls*) _transports="tls plain";; *) _transports=plain;; esac
      for _host; do
        for _transport in $_transports; do
          sentinel_cli="$client_program -h $_host -p $sentinel_port" _passwords=${_found#*"$NEWLINE"}
          [ "$_transport" = plain ] || sentinel_cli="$sentinel_cli $tls_options"
          while :; do
            sentinel_password=${_passwords%%"$NEWLINE"*}
            masters=$(sentinel masters 2>&1) || true
            case $masters in name"$NEWLINE"*) return 0;; *AUTH*) ;; *) break;; esac
            [ -n "$_passwords" ] || return 1
            _passwords=${_passwords#*"$NEWLINE"}
          done
        done
      done
      return 1
    }

    find_own_sentinel() { find_sentinel "${HOOK_SENTINEL_HOST:-127.0.0.1}"; }

    # records REPLY FIELD... prints one line for each server in a reply of Sentinel, with these fields. An empty one becomes `-`.
    records() {
      _reply=$1
      shift
      echo "$_reply" | awk -v fields="$*" '
        function flush(  n, line) { for (n = 1; n <= count; n++) line = line (n > 1 ? " " : "") (value[names[n]] != "" ? value[names[n]] : "-"); print line }
        BEGIN { count = split(fields, names, " ") }
        NR % 2 { key = $0; if (key == "name" && NR > 1) { flush(); split("", value) } next }
        { value[key] = $0 }
        END { if (NR > 1) flush() }'
    }

    # read_group INFO sets `group`, `group_run_id` and `group_flags` from `masters`. Sentinel may watch further primaries, so this is
    # the one that the server is or replicates, and otherwise the first. Servers are compared by run id, because charts announce names,
    # addresses of pods or addresses of Services.
    read_group() {
      run_id=$(field run_id "$1")
      set -- $(records "$masters" name runid flags ip | awk -v id="$run_id" -v source="$(field master_host "$1")" '
        NR == 1 || $2 == id || $4 == source { line = $1 " " $2 " " $3 } END { print line }')
      group=$1 group_run_id=$2 group_flags=$3
    }

    # Prints the run id, host, port and priority of each replica that Sentinel reaches. It would promote no other.
    reachable_replicas() {
      records "$(sentinel replicas "$group")" runid ip port slave-priority flags last-ok-ping-reply |
        awk '$5 !~ "_down|disconnected" && $6 <= 5000 { print $1, $2, $3, $4 }'
    }

    why_no_sentinel() {
      case $masters in
      *AUTH*) echo "Sentinel accepts no password that this container has. Mount it, and set with.sentinelPasswordFile";;
      "") echo "Sentinel on port $sentinel_port is silent, or watches no primary. Check the log of its container";;
      *) echo "Sentinel does not answer on port $sentinel_port (${masters%%"$NEWLINE"*}). If it runs elsewhere, set with.sentinelHost and with.sentinelPort";;
      esac
    }

    check_sentinel() {
      find_own_sentinel || { echo "error: $(why_no_sentinel)."; return; }
      read_group "$info"
      if [ "$group_run_id" = "$run_id" ] || reachable_replicas | grep -q "^$run_id "; then
        echo "ok: Sentinel watches this pod in the group $group."
      else
        echo "error: Sentinel does not reach this pod in the group $group, so an update would stop here. Check replica-announce-ip, and the log of Sentinel."
      fi
      if answer=$(sentinel ckquorum "$group" 2>&1); then echo "ok: Enough Sentinels are up for a failover."; else
        echo "warning: Sentinel cannot replace a crashed primary (${answer%%.*}). If it counts Sentinels of former pods, run SENTINEL RESET $group in one pod after the other."
      fi
    }

    # A rename-command may take away what the switchover needs.
    check_commands() {
      for name in client replicaof; do
        if [ -z "$(cli command info $name 2>&1)" ]; then
          echo "error: The command $name is renamed or removed, and the switchover needs it. Remove that rename-command."
        fi
      done
    }

    check_login
    check_volume
    check_persistence
    check_replication
    check_replication_login
    check_commands
    check_sentinel
  backup.sh: |
    #!/bin/sh
    # The tasks dump, load and verify, for Redis 7 or newer and Valkey. A dump is an RDB file, which a server can also load at its start.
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

    # The common parts of the tasks dump, load and verify. The script that includes this file has a function for each task, and `fail`.

    # The first line of a dump is HEADER with the kind of the database. The number is the version of the format.
    HEADER='-- stateful-guardian dump 1'
    END_MARK='stateful-guardian: end of dump'
    # This file exists from the first change that `load` makes until it has succeeded.
    INCOMPLETE=/guardian/load-is-incomplete

    # Ends a dump that has printed nothing yet. With this exit code, `guardian run` tries the next pod.
    decline() {
      echo "$GUARDIAN_POD may have old data, so it makes no dump: $1." >&2
      exit 75
    }

    # read_header KIND reads the first line of the input, and leaves the words after KIND in `header_options`.
    read_header() {
      IFS='' read -r header || true
      case $header in
        "$HEADER $1" | "$HEADER $1 "*) header_options=${header#"$HEADER $1"};;
        *) fail "Standard input is not a dump of $1 that the task dump has written. Nothing was changed.";;
      esac
    }

    # refuse_data WHAT ends a load into a database that is in use.
    refuse_data() { fail "The database already has data ($1). Nothing was changed. Load the dump into a new installation."; }

    begin_load() { : > "$INCOMPLETE"; }

    # fail_load REASON ends a load that has begun.
    fail_load() { fail "The dump was not loaded completely: $1. Delete this installation with its PVCs before you try again."; }

    # report_content COUNT SUMMARY ends `verify`.
    report_content() {
      [ "$1" -gt 0 ] || fail "The database is empty: $2."
      echo "$2"
    }

    run_task() {
      case ${GUARDIAN_HOOK#tasks.} in
        dump) dump;;
        load)
          load
          rm "$INCOMPLETE";;
        verify)
          [ ! -e "$INCOMPLETE" ] || fail "The database is incomplete, because the task load has failed or is still running."
          verify;;
        *) fail "This script is for the tasks dump, load and verify, and not for $GUARDIAN_HOOK.";;
      esac
    }

    # has_own_key CLIENT succeeds if the key `guardian` is the one in which the full policies name the primary.
    has_own_key() { [ "$("$1" hmget guardian primary epoch 2> /dev/null | grep -c .)" = 2 ]; }

    count_keys() {
      keys=$(echo "$info" | awk -F '[=,]' '/^db[0-9]+:/ { sum += $2 } END { printf "%.0f", sum }')
      if has_own_key cli; then keys=$((keys - 1)); fi
    }

    dump() {
      if [ "$(field role "$info")" = slave ] && [ "$(field master_link_status "$info")" != up ]; then decline "it is not connected to its primary"; fi
      if [ "$(field role "$info")" = master ] && [ "${GUARDIAN_ROLE:-}" = replica ]; then decline "it does not replicate yet"; fi
      cli --rdb -
    }

    converter() { (unset REDISCLI_AUTH; "$client_program" -e -s /guardian/converter.sock "$@"); }

    # Starts a second server without a network, which loads the dump and checks its checksum. It has another name, so that the hooks do not
    # take it for the real one.
    start_converter() {
      ln -s "$(readlink "$server_process/exe" || command -v redis-server || command -v valkey-server)" "$work/converter"
      databases=$(cli config get databases 2> /dev/null | sed -n 2p)
      set -- --port 0 --unixsocket /guardian/converter.sock --dir "$work" --save '' --aof-use-rdb-preamble no --databases "${databases:-16}"
      for module in $(cli module list 2> /dev/null | grep '[.]so$'); do set -- "$@" --loadmodule "$module"; done
      "$work/converter" "$@" > "$work/log" 2>&1 &
      converter_pid=$!
      until [ "$(converter ping 2> /dev/null)" = PONG ]; do
        kill -0 "$converter_pid" 2> /dev/null ||
          fail "The dump is truncated or damaged, or from a newer version. Nothing was changed. $(grep ' # ' "$work/log" | tail -n 1)"
        sleep 0.2
      done
    }

    stop_converter() {
      if [ -n "$converter_pid" ] && kill "$converter_pid" 2> /dev/null; then wait "$converter_pid" || true; fi
      converter_pid=''
    }

    # A running server cannot load an RDB file, so the converter rewrites it as commands. It ends before the real server gets them, so the
    # data is never in memory twice.
    convert_to_commands() {
      start_converter
      rm "$work/dump.rdb"
      if has_own_key converter; then converter del guardian > /dev/null; fi
      converter bgrewriteaof > /dev/null
      while state=$(converter info persistence) && [ "$(field aof_rewrite_in_progress "$state")" = 1 ]; do sleep 0.2; done
      [ "$(field aof_last_bgrewrite_status "$state")" = ok ] ||
        fail "The dump cannot be rewritten as commands. Nothing was changed. Check the free space in $DATA_FOLDER."
      stop_converter
    }

    load() {
      [ "$(field role "$info")" = master ] || fail "$GUARDIAN_POD is a replica. Load the dump in the primary."
      count_keys
      [ "$keys" = 0 ] || refuse_data "$keys keys"
      find_data_folder
      work=$(mktemp -d "$DATA_FOLDER/guardian-load.XXXXXX") converter_pid=''
      trap 'stop_converter; rm -r "$work"' EXIT
      cat > "$work/dump.rdb"
      convert_to_commands
      begin_load
      set -- "$work"/appendonlydir/*.base.aof
      cli --pipe --pipe-timeout 0 < "$1" > "$work/log" 2>&1 || fail_load "$(head -n 1 "$work/log")"
      [ "$(field evicted_keys "$(cli info stats)")" = "$(field evicted_keys "$info")" ] || fail_load "it does not fit into maxmemory"
      rm "$1"
      # The next save point may be an hour away. The command fails if the server is saving already.
      if [ -n "$(cli config get save 2> /dev/null | sed -n 2p)" ]; then cli save > /dev/null || true; fi
    }

    # A server does not start with damaged files, so it is enough that it answers with data.
    verify() {
      count_keys
      report_content "$keys" "$keys keys"
    }

    wait_for_server < /dev/null
    info=$(cli info)
    [ "$(field cluster_enabled "$info")" != 1 ] || fail "$GUARDIAN_POD has only one shard of a Redis Cluster. Back that up with guardian snapshot."
    case $(field redis_version "$info") in [1-6].*) fail "This task needs Redis 7 or newer. Back older versions up with guardian snapshot.";; esac
    run_task
  drill.sh: |
    #!/bin/sh
    # The commands of `guardian drill`, which runs them only in its own copy of the database.
    set -eu
    # The Service for clients may have only Sentinel's port, so the settings are tried on the headless one.
    service=${GUARDIAN_HOST:-} GUARDIAN_HOST=$GUARDIAN_SERVICE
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
    # Finds out how to reach Sentinel, and what it knows. It needs client.sh.

    # Prints the port, and then one line for each password that Sentinel may have.
    print_sentinel_settings() {
      awk '
        function add(password) { if (password != "" && !seen[password]++) passwords = passwords password "\n" }
        function first_line(file,  line) { if (file != "") { getline line < file; close(file) } return line }
        BEGIN {
          add(first_line(ENVIRON["HOOK_SENTINEL_PASSWORD_FILE"]))
          for (name in ENVIRON) {
            if (name ~ "SENTINEL_?(PASSWORD|AUTH)$") add(ENVIRON[name])
            if (name ~ "SENTINEL_PASSWORD_FILE$") add(first_line(ENVIRON[name]))
            if (name ~ "SENTINEL_(TLS_)?PORT(_NUMBER)?$" && ENVIRON[name] ~ "^[0-9]+$") port = ENVIRON[name]
          }
        }
        ($1 == "port" || $1 == "tls-port") && $2 != 0 && port == "" { port = $2 }
        $1 == "requirepass" { sub(/^[ \t]*[^ \t]+[ \t]+/, ""); gsub(/^["\047]|["\047]?[ \t]*$/, ""); add($0) }
        END { add(ENVIRON["REDISCLI_AUTH"]); printf "%s\n%s", port != "" ? port : 26379, passwords }' $sentinel_files /dev/null
    }

    # sentinel ARGUMENT... runs a subcommand of SENTINEL.
    sentinel() (
      if [ -n "$sentinel_password" ]; then export REDISCLI_AUTH="$sentinel_password"; else unset REDISCLI_AUTH; fi
      timeout 2 $sentinel_cli -e sentinel "$@"
    )

    # find_sentinel HOST... chooses the first Sentinel that lists its primaries, and leaves the list or the error in `masters`.
    find_sentinel() {
      _found=$(print_sentinel_settings)$NEWLINE
      sentinel_port=${HOOK_SENTINEL_PORT:-${_found%%"$NEWLINE"*}}
      case $REDIS_CLI in *--tls*) _transports="tls plain";; *) _transports=plain;; esac
      for _host; do
        for _transport in $_transports; do
          sentinel_cli="$client_program -h $_host -p $sentinel_port" _passwords=${_found#*"$NEWLINE"}
          [ "$_transport" = plain ] || sentinel_cli="$sentinel_cli $tls_options"
          while :; do
            sentinel_password=${_passwords%%"$NEWLINE"*}
            masters=$(sentinel masters 2>&1) || true
            case $masters in name"$NEWLINE"*) return 0;; *AUTH*) ;; *) break;; esac
            [ -n "$_passwords" ] || return 1
            _passwords=${_passwords#*"$NEWLINE"}
          done
        done
      done
      return 1
    }

    find_own_sentinel() { find_sentinel "${HOOK_SENTINEL_HOST:-127.0.0.1}"; }

    # records REPLY FIELD... prints one line for each server in a reply of Sentinel, with these fields. An empty one becomes `-`.
    records() {
      _reply=$1
      shift
      echo "$_reply" | awk -v fields="$*" '
        function flush(  n, line) { for (n = 1; n <= count; n++) line = line (n > 1 ? " " : "") (value[names[n]] != "" ? value[names[n]] : "-"); print line }
        BEGIN { count = split(fields, names, " ") }
        NR % 2 { key = $0; if (key == "name" && NR > 1) { flush(); split("", value) } next }
        { value[key] = $0 }
        END { if (NR > 1) flush() }'
    }

    # read_group INFO sets `group`, `group_run_id` and `group_flags` from `masters`. Sentinel may watch further primaries, so this is
    # the one that the server is or replicates, and otherwise the first. Servers are compared by run id, because charts announce names,
    # addresses of pods or addresses of Services.
    read_group() {
      run_id=$(field run_id "$1")
      set -- $(records "$masters" name runid flags ip | awk -v id="$run_id" -v source="$(field master_host "$1")" '
        NR == 1 || $2 == id || $4 == source { line = $1 " " $2 " " $3 } END { print line }')
      group=$1 group_run_id=$2 group_flags=$3
    }

    # Prints the run id, host, port and priority of each replica that Sentinel reaches. It would promote no other.
    reachable_replicas() {
      records "$(sentinel replicas "$group")" runid ip port slave-priority flags last-ok-ping-reply |
        awk '$5 !~ "_down|disconnected" && $6 <= 5000 { print $1, $2, $3, $4 }'
    }

    why_no_sentinel() {
      case $masters in
      *AUTH*) echo "Sentinel accepts no password that this container has. Mount it, and set with.sentinelPasswordFile";;
      "") echo "Sentinel on port $sentinel_port is silent, or watches no primary. Check the log of its container";;
      *) echo "Sentinel does not answer on port $sentinel_port (${masters%%"$NEWLINE"*}). If it runs elsewhere, set with.sentinelHost and with.sentinelPort";;
      esac
    }

    find_primary() {
      find_sentinel "${HOOK_SENTINEL_HOST:-$service}" "$GUARDIAN_SERVICE" || fail "$(why_no_sentinel)"
      group=${masters#name"$NEWLINE"}
      address=$(sentinel get-master-addr-by-name "${group%%"$NEWLINE"*}")
      host=${address%"$NEWLINE"*} port=${address#*"$NEWLINE"}
    }

    # The commands of `guardian drill`. The including script defines `find_primary`, which sets `host` and `port`.

    # In Redis Cluster, the tag puts the keys into the first shard.
    key='guardian-drill{b}'

    case $GUARDIAN_HOOK in
    drill.write)
      find_primary
      exec $REDIS_CLI -e -c -h "$host" -p "$port" sadd "$key" "$GUARDIAN_NUMBER";;
    drill.session)
      find_primary
      # After an error, the client prints an empty line, too. It starts again when it has no connection to a primary.
      while read -r number; do
        echo "eval \"redis.call('sadd', KEYS[1], ARGV[1]); return ARGV[1]\" 1 $key $number"
      done | $REDIS_CLI -c -h "$host" -p "$port" 2>&1 | while read -r answer; do
        case $answer in "" | "-> Redirected"*) ;; "Could not connect"* | Error:* | *READONLY*) echo;; *) echo "$answer";; esac
      done;;
    drill.list)
      if [ "$(field cluster_enabled "$(cli info cluster)")" != 1 ]; then exec $REDIS_CLI -e smembers "$key"; fi
      numbers=$(printf '%s\n' readonly "smembers $key" | $REDIS_CLI)
      case $numbers in *MOVED*) echo none;; *[A-Z][A-Z][A-Z]*) fail "$numbers";; *) echo "${numbers#OK}";; esac;;
    drill.fill)
      time=$(date +%s)
      for piece in $(seq "$GUARDIAN_MEGABYTES"); do cli -c setrange "$key:$time:$piece" 999999 x > /dev/null; done;;
    esac
