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
    # `init` reads the configuration that the init containers of a chart write.
    inject: {initOrder: last}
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
        script: save.sh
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
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: "role:primary", timeout: 24h}
      verify: {script: backup.sh, target: "role:primary", timeout: 12h}
      preflight: {script: preflight.sh}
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
    # A primary's new pod has a new IP address, but DNS gives the old one for a few more seconds. Nothing answers there, and a replica
    # waits for repl-timeout (60 s) before it resolves the name again. REPLICAOF would end that wait, too, but could undo a `fence`.

    # adjust_repl_timeout INFO lowers repl-timeout while this replica waits for a TCP connection, and restores it afterwards.
    adjust_repl_timeout() {
      saved=/guardian/redis-repl-timeout link=''
      case $1 in *master_link_status:down*) link=$(cli role | sed -n 4p);; esac
      if [ "$link" = connecting ]; then
        [ -s $saved ] || cli config get repl-timeout | sed -n 2p | grep . > $saved || return 0
        cli config set repl-timeout 2
      elif [ -s $saved ]; then
        cli config set repl-timeout "$(cat $saved)" && rm $saved
      fi
    }

    # `init` cannot read the data. This file tells it that the volume is a member's, and which primaries are older than its data.
    note_epoch() {
      find_data_folder
      noted=''
      [ ! -e "$DATA_FOLDER/guardian-epoch" ] || read -r noted < "$DATA_FOLDER/guardian-epoch" || true
      [ "$noted" = "$epoch" ] || echo "$epoch" > "$DATA_FOLDER/guardian-epoch"
    }

    info=$(cli info)
    # In a pod that is not guarded, `guardian check` runs this script, which must then change nothing.
    if [ -d /guardian ]; then adjust_repl_timeout "$info" > /dev/null 2>&1 || true; fi
    named=$(cli hmget guardian primary epoch)
    set -- $named
    primary=${1:-} epoch=${2:-0}
    # FLUSHALL has deleted the name. A new volume has none either, but nobody has flushed it. The time is later than any earlier epoch.
    if [ -z "$primary" ] && [ -d /guardian ] && cli info commandstats | grep -q '^cmdstat_flush'; then
      case $info in *role:master*connected_slaves:[1-9]*)
        primary=$GUARDIAN_POD epoch=$(date +%s)
        cli hset guardian primary "$primary" epoch "$epoch" > /dev/null;;
      esac
    fi
    if [ -n "$primary" ] && [ -d /guardian ]; then note_epoch 2> /dev/null || true; fi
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
    wait_for_server
    cli hset guardian primary "$GUARDIAN_POD" epoch 1
    # A crash before the first save would leave a volume that names nobody.
    cli save
  follow.sh: |
    #!/bin/sh
    # Runs in a pod that is new or has come back, in whatever role its start script has given it. It asks all pods who the primary is, and
    # replicates the one that is named with the highest epoch. It succeeds once the copy is complete.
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
    # Functions that change the role of a server.

    # setting NAME [POD] prints a setting of a running server, or nothing if CONFIG is not allowed.
    setting() { cli_on "${2:-$GUARDIAN_POD}" config get "$1" 2> /dev/null | sed -n 2p; }

    # hold_back POD makes a server the replica of a port at which nothing listens. It then keeps its data, refuses writes, and lets no
    # other server copy it. The port is not that of `fence`, which notes when it has cut a replica off.
    hold_back() { cli_on "$1" replicaof 127.0.0.1 2 > /dev/null; }

    # name_primary POD EPOCH writes into the data of a master that it is the primary. It may have no replica yet, which
    # min-replicas-to-write demands. No Service leads to it before it has this name.
    name_primary() {
      if cli_on "$1" hset guardian primary "$1" epoch "$2" > /dev/null 2>&1; then return; fi
      needed=$(setting min-replicas-to-write "$1")
      [ -n "$needed" ] || return 1
      printf '%s\n' 'config set min-replicas-to-write 0' "hset guardian primary $1 epoch $2" "config set min-replicas-to-write $needed" |
        cli_on "$1" > /dev/null
    }

    # Some charts give the settings of a replica to all pods but the first. That takes the login from a peer, or else the one of the hooks.
    complete_replica_settings() {
      case $REDIS_CLI in *--tls*) [ "$(setting tls-replication)" != no ] || cli config set tls-replication yes > /dev/null;; esac
      if [ -z "${REDISCLI_AUTH:-}" ] || [ -n "$(setting masterauth)" ]; then return; fi
      password=$REDISCLI_AUTH user=''
      case $REDIS_CLI in *" --user "*) user=${REDIS_CLI##* --user };; esac
      for peer in $GUARDIAN_READY_PEERS; do
        theirs=$(setting masterauth "$peer")
        if [ -n "$theirs" ]; then password=$theirs user=$(setting masteruser "$peer"); break; fi
      done
      [ -z "$user" ] || cli config set masteruser "$user" > /dev/null || true
      printf %s "$password" | cli -x config set masterauth > /dev/null || true
    }

    # The pod that the guardian has last seen as the primary, if it still has its volume.
    expected=${GUARDIAN_PRIMARY%%.*}

    # Many start scripts make the first pod a master and all others its replicas, whichever pod has the newest data. Until that is known,
    # this server neither copies another one nor is copied.
    undo_start_script() {
      info=$(cli info) named=$(cli hget guardian primary) was_primary=''
      if [ "$(field role "$info")" = slave ]; then
        source=$(field master_host "$info")
        if [ -z "$named" ] || [ "${source%%.*}" = "$expected" ] || [ "$(field master_link_status "$info")" = up ]; then return; fi
      else
        if is_promoted "$info" || [ "$named" = "$GUARDIAN_POD" ]; then was_primary=yes; fi
        if is_promoted "$info" || [ "$expected" = "$GUARDIAN_POD" ]; then return; fi
        # A member's data without a name is that of a database which has run without the guardian.
        [ -n "$named" ] || [ "$GUARDIAN_DATA" = new ] || return 0
      fi
      hold_back "$GUARDIAN_POD"
    }

    # Sets `primary` and its epoch `newest`, the pods `with_data`, those that are `promoted`, and one that is `silent`.
    ask_all_pods() {
      primary='' newest=0 own_epoch=0 with_data='' promoted='' silent=''
      for pod in $GUARDIAN_POD $GUARDIAN_PEERS; do
        pod=${pod%%.*}
        named=$(cli_on "$pod" hmget guardian primary epoch 2> /dev/null) || { silent=$pod; continue; }
        set -- $named
        name=${1:-} epoch=${2:-0}
        [ -z "$name" ] || with_data="$with_data $pod"
        # In a restored copy, the data names a pod of the original.
        case $name in "$GUARDIAN_SET"-[0-9]*) ;; *) epoch=0;; esac
        [ "$pod" != "$GUARDIAN_POD" ] || own_epoch=$epoch
        if is_promoted "$(cli_on "$pod" info 2> /dev/null)"; then
          promoted="$promoted $pod"
          [ "$name" = "$pod" ] || name=$pod epoch=$((epoch + 1))
        fi
        if [ "$epoch" -gt "$newest" ]; then primary=$name newest=$epoch; fi
      done
    }

    is_among() { case "$2 " in *" $1 "*) [ -n "$1" ];; *) return 1;; esac; }

    # Succeeds if the answers show who the primary is. A replica discards its data for that of the primary, so that has to have data.
    find_primary() {
      ask_all_pods
      # This pod has been promoted, and has restarted before its data named it.
      if [ "$expected" = "$GUARDIAN_POD" ] && [ "$primary" != "$expected" ] && [ "$own_epoch" != 0 ] && [ "$own_epoch" = "$newest" ]; then
        is_among "$primary" "$promoted" || primary=$expected newest=$((newest + 1))
      fi
      is_among "$primary" "$with_data" || return 1
      if is_among "$primary" "$promoted"; then return; fi
      # Data that is older than the last change of the primary names the wrong pod. A pod that does not answer may know better.
      [ -z "$expected" ] || is_among "$expected" "$with_data" || return 1
      if [ "$primary" = "$GUARDIAN_POD" ]; then
        [ -n "$expected" ] || [ -z "$silent" ]
      else
        [ "$(cli_on "$primary" role 2> /dev/null | head -n 1)" = master ]
      fi
    }

    # A database that has run without the guardian names no primary. That is the master which this pod replicates, or which it is.
    # In that first restart, Kubernetes may replace the primary at once, and its replicas need up to a minute to find it again.
    adopt_running_primary() {
      find_data_folder
      if [ -n "$with_data$expected" ] || [ "$GUARDIAN_DATA" != member ] || [ -e "$DATA_FOLDER/guardian-epoch" ]; then return; fi
      [ "$end" -ge $((began + 120)) ] || end=$((began + 120))
      own=$(cli info replication)
      case $own in *master_link_status:up* | *role:master*state=online*) ;; *) return 0;; esac
      for pod in $GUARDIAN_POD $GUARDIAN_PEERS; do
        state=$(cli_on "$pod" info replication 2> /dev/null) || continue
        if [ "$(field role "$state")/$(field master_replid "$state")" = "master/$(field master_replid "$own")" ]; then
          name_primary "${pod%%.*}" 1 || true
          return
        fi
      done
    }

    wait_for_primary() {
      began=$(date +%s)
      end=$((began + PRIMARY_WAIT))
      until find_primary; do
        adopt_running_primary
        awaited=${expected:-${primary:-$GUARDIAN_POD}}
        answer=$(cli_on "$awaited" ping 2>&1) || true
        case $answer$(cli info replication 2>&1) in *LOADING* | *master_sync_in_progress:1*) end=$(($(date +%s) + PRIMARY_WAIT));; esac
        if [ "$(date +%s)" -ge $end ]; then
          [ "$answer" = PONG ] || fail "This pod does not replicate, because the primary $awaited does not answer. Its data is unchanged"
          fail "no pod with data is the primary${silent:+, and $silent does not answer}: in the pod whose data is right, run \`replicaof no one\` and \`hset guardian primary POD epoch $((newest + 1))\`"
        fi
        sleep 0.5
      done
    }

    # Sets `successor` to the peer with the newest data, if that is newer than the data of this pod.
    find_newer_peer() {
      successor='' most=-1 own_beat=$(cli hget guardian beat)
      for pod in $with_data; do
        [ "$pod" != "$GUARDIAN_POD" ] || continue
        beat=$(cli_on "$pod" hget guardian beat) epoch=$(cli_on "$pod" hget guardian epoch)
        [ "${beat:-0}" -gt "${own_beat:-0}" ] || [ "${epoch:-0}" -gt "$own_epoch" ] || continue
        position=$(position_of "$pod")
        case $position in heartbeat*) position=${position#* };; *) position=0;; esac
        if [ "$position" -gt "$most" ]; then successor=$pod most=$position; fi
      done
    }

    # This pod is the primary, but its server is a replica, so it has accepted no write since its start. If it has come back with an old
    # snapshot, a replica takes over instead of copying that.
    resume_as_primary() {
      find_newer_peer
      if [ -n "$successor" ]; then
        echo "$successor has newer data than this pod has loaded, and takes over"
        primary=$successor newest=$((newest + 1))
      fi
      cli_on "$primary" replicaof no one
      name_primary "$primary" "$newest" || true
    }

    replicate() {
      cli replicaof "$primary.$GUARDIAN_SERVICE" "$REDIS_PORT"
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

    wait_for_server
    undo_start_script
    wait_for_primary
    complete_replica_settings
    if [ "$primary" = "$GUARDIAN_POD" ] && [ "$(field role "$(cli info replication)")" = slave ]; then resume_as_primary; fi
    if [ "$primary" != "$GUARDIAN_POD" ]; then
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
    find_data_folder
    # Without the controller, `init` is not told its peers.
    peers=$GUARDIAN_PEERS
    if [ -z "$GUARDIAN_REPLICAS" ]; then
      for ordinal in 0 1 2 3 4 5 6 7 8; do
        [ "$ordinal" = "$GUARDIAN_ORDINAL" ] || peers="$peers $GUARDIAN_SET-$ordinal.$GUARDIAN_SERVICE"
      done
    fi

    # A volume that was restored from a snapshot is older than what the replicas have, so its files do not count.
    has_current_data() {
      [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" != copy/exists ] || return 1
      # With an append-only file switched on, Redis does not load a snapshot.
      setting_of appendonly
      for file in "$DATA_FOLDER"/*.rdb "$DATA_FOLDER"/*.aof "$DATA_FOLDER"/*/*.aof "$DATA_FOLDER"/appendonlydir; do
        if [ -e "$file" ] && [ "$value/${file##*.}" != yes/rdb ]; then return; fi
      done
      return 1
    }

    # Sets `followers` to the pods that take this one for the primary, and `primary` to another pod that is the primary now.
    find_followers() {
      primary='' followers='' newest=0 unreachable=''
      for peer in $peers; do
        pod=${peer%%.*}
        if ! info=$(cli_on "$pod" info 2>&1); then
          case " $GUARDIAN_READY_PEERS " in *" $peer "*) fail "$pod does not answer, and may replicate this pod, which has no data";; esac
          # These errors show that no server runs there. A server that starts later does not copy an empty one: see `init` and `rejoin`.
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
        [ "$pod" = "$primary" ] || cli_on "$pod" replicaof "$primary.$GUARDIAN_SERVICE" "$REDIS_PORT"
      done
    }

    [ -d "$DATA_FOLDER" ] || fail "There is no folder $DATA_FOLDER. Write the folder of Redis's data as with.dataFolder in the policy"
    # No server runs in this pod yet, so a peer has to show which of the settings are right.
    [ -z "$GUARDIAN_READY_PEERS" ] || find_connection $GUARDIAN_READY_PEERS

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
    info=$($REDIS_CLI info clients)
    echo "$info" | awk -F'[:\r]' '$1 == "connected_clients" {print $2}'
  keys.sh: |
    #!/bin/sh
    # Prints one line per database, such as `db0 5`: the value of the label, then the number.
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
    info=$($REDIS_CLI info keyspace)
    # redis-cli succeeds even if Redis answers with an error, for example because it wants a password.
    case $info in "# Keyspace"*) ;; *) echo "$info" >&2; exit 1;; esac
    echo "$info" | awk -F'[:=,]' '/^db/ {print $1, $3}'
  save.sh: |
    #!/bin/sh
    # Writes a snapshot before the server stops, also if it has no save points.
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
    cli save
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
    # The checks of `guardian check` for the policies that choose the primary themselves.

    check_nobody_else_elects() {
      if [ "$(field cluster_enabled "$info")" = 1 ]; then
        echo "error: This is a Redis Cluster, which chooses its primaries itself. Use the policy redis-basic."
      elif cli client list type pubsub 2> /dev/null | grep -q ' name=sentinel-'; then
        echo "error: Sentinel watches this server, and would choose another primary than this policy. Use the policy redis-sentinel."
      else
        echo "ok: Neither Sentinel nor Redis Cluster chooses the primary."
      fi
    }

    # The hooks tell the pods their primary by its DNS name.
    check_peers() {
      for peer in $GUARDIAN_PEERS; do
        if answer=$(cli_on "$peer" ping 2>&1); then echo "ok: The hooks can reach ${peer%%.*}."; else
          echo "error: The hooks cannot reach $peer (${answer%%"$NEWLINE"*}). Check that it is ready, and that the headless Service selects it."
        fi
      done
    }
    check_login
    check_volume
    check_persistence
    check_nobody_else_elects
    check_peers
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
