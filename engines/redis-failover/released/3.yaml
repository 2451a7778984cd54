# Policy for the StatefulSet redis-sts, with Redis 7 or 8, or Valkey, and a failover. Apply it before the StatefulSet.
# A replica takes over before the primary's pod goes, and after 30 s of silence; what no replica had is lost. The hooks find password and TLS in the pod.
# Without `appendonly yes`, a crashed primary can come back with an old snapshot. With data, run `CONFIG SET appendonly yes` in each pod before you configure it.
# Without `min-replicas-to-write 1`, no pod takes over from a primary on a lost node.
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
      quorum: majority
      disruptionBudget: true
      # A primary alone accepts no write.
      minReplicas: 2
    # `init` reads the configuration that the init containers of a chart write.
    inject: {initOrder: last}
    role:
      script: role.sh
      every: 2s
      # After each change of the primary, also by hand, the others follow it, and so does the former one.
      outdated: rejoin
      # A Service that selects the first pod by its name leads to the primary instead.
      pinned: move
    # Its heartbeat also tells a failover how new the data of a restarted replica is.
    writes:
      script: writes.sh
      on: "role:primary"
      every: 2s
      timeout: 5s
    update: {strategy: guarded}
    hooks:
      init:
        script: new-volume.sh
        timeout: 60s
        onFailure: block
      bootstrap:
        script: bootstrap.sh
        timeout: 2m
      # The timeout includes the time in which Redis loads and copies its data.
      join:
        script: follow.sh
        timeout: 10m
        env: {PRIMARY_WAIT: "12"}
      # A failover cannot ask a pod in which this hook runs or waits for a retry. So it gives up soon, and is repeated later.
      rejoin:
        script: follow.sh
        timeout: 10m
        env: {PRIMARY_WAIT: "12"}
      # An eviction waits 100 s for it, whatever is left to try.
      switchover:
        script: switchover.sh
        target: "role:primary"
        timeout: 90s
        retries: 5
        backoff: 1s
      # A scale-in removes the last pods, whatever their role.
      leave:
        script: switchover.sh
        timeout: 90s
        retries: 5
        backoff: 1s
      preStop:
        script: stop.sh
        timeout: 30s
      fence:
        script: let-go.sh
        target: all
      failover:
        script: take-over.sh
        after: 30s
        loss: unreplicated
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: "role:primary", timeout: 24h}
      verify: {script: backup.sh, target: "role:primary", timeout: 12h}
      inventory: {script: backup.sh, target: "role:primary", timeout: 10m}
      preflight: {script: preflight.sh}
    drill:
      write: {script: drill.sh}
      session: {script: drill.sh}
      list: {script: drill.sh}
      fill: {script: drill.sh}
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

    cli() { $REDIS_CLI -e "$@"; }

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

    cli() { $REDIS_CLI -e "$@"; }
    # field NAME INFO prints one value of the output of INFO.
    field() { echo "$2" | tr -d '\r' | sed -n "s/^$1://p"; }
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
    # A replica discards its own keys. That is intended only in a restored copy, all of whose pods have the original's.
    for peer in $GUARDIAN_PEERS; do
      until info=$(cli_on "$peer" info) && named=$(cli_on "$peer" hget guardian primary); do sleep 0.2; done
      if [ "$(field role "$info")" = master ] && echo "$info" | grep -q '^db[0-9]*:keys=' && { [ -z "$named" ] || [ "$named" != "$(cli hget guardian primary)" ]; }; then
        fail "$peer has keys of its own, which it would lose as a replica of this pod. If they do not matter, run FLUSHALL there"
      fi
    done
    # Redis may accept writes only once a replica follows.
    for peer in $GUARDIAN_PEERS; do
      until cli_on "$peer" replicaof "$GUARDIAN_POD.$GUARDIAN_SERVICE" "$REDIS_PORT"; do sleep 0.2; done
    done
    until cli hset guardian primary "$GUARDIAN_POD" epoch 1 2> /dev/null; do sleep 0.2; done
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
      primary='' newest=0 own_epoch=0 expected_epoch=0 with_data='' promoted='' silent=''
      for pod in $GUARDIAN_POD $GUARDIAN_PEERS; do
        pod=${pod%%.*}
        named=$(cli_on "$pod" hmget guardian primary epoch 2> /dev/null) || { silent=$pod; continue; }
        set -- $named
        name=${1:-} epoch=${2:-0}
        [ -z "$name" ] || with_data="$with_data $pod"
        # In a restored copy, the data names a pod of the original.
        case $name in "$GUARDIAN_SET"-[0-9]*) ;; *) epoch=0;; esac
        [ "$pod" != "$GUARDIAN_POD" ] || own_epoch=$epoch
        [ "$pod" != "$expected" ] || expected_epoch=$epoch
        if is_promoted "$(cli_on "$pod" info 2> /dev/null)"; then
          promoted="$promoted $pod"
          [ "$name" = "$pod" ] || name=$pod epoch=$((epoch + 1))
        fi
        if [ "$epoch" -gt "$newest" ]; then primary=$name newest=$epoch; fi
      done
    }

    is_master() { [ "$(cli_on "$1" role 2> /dev/null | head -n 1)" = master ]; }

    is_among() { case "$2 " in *" $1 "*) [ -n "$1" ];; *) return 1;; esac; }

    # Succeeds if the answers show who the primary is. A replica discards its data for that of the primary, so that has to have data.
    find_primary() {
      ask_all_pods
      # The expected pod has been promoted, and has restarted before its data named it. The others wait until its own hook has written that.
      if [ "$primary" != "$expected" ] && [ "$expected_epoch" != 0 ] && [ "$expected_epoch" = "$newest" ] && ! is_among "$primary" "$promoted"; then
        if [ "$expected" = "$GUARDIAN_POD" ]; then
          primary=$expected newest=$((newest + 1))
        elif is_master "$expected"; then
          return 1
        fi
      fi
      is_among "$primary" "$with_data" || return 1
      if is_among "$primary" "$promoted"; then return; fi
      # Data that is older than the last change of the primary names the wrong pod. A pod that does not answer may know better.
      [ -z "$expected" ] || is_among "$expected" "$with_data" || return 1
      if [ "$primary" = "$GUARDIAN_POD" ]; then
        [ -n "$expected" ] || [ -z "$silent" ]
      else
        is_master "$primary"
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

    # No replica follows a restarted primary until its data names it. Without CONFIG, Redis may accept that name only once a replica follows.
    claim_role() {
      if is_among "$GUARDIAN_POD" "$promoted" || [ "$(cli hget guardian primary)" = "$GUARDIAN_POD" ]; then return; fi
      if name_primary "$GUARDIAN_POD" "$newest"; then return; fi
      for pod in $with_data; do
        [ "$pod" = "$GUARDIAN_POD" ] || cli_on "$pod" replicaof "$GUARDIAN_POD.$GUARDIAN_SERVICE" "$REDIS_PORT" || true
      done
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
        if is_master "$primary"; then heard=$now; fi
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
    if [ "$primary" = "$GUARDIAN_POD" ]; then
      claim_role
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
    # soon as it answers. So it starts only once another pod has taken over, and they replicate that one.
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
    # Functions that change the role of a server.

    # hold_back POD makes a server the replica of a port at which nothing listens. It then keeps its data, refuses writes, and lets no
    # other server copy it. The port is not that of `fence`, which notes when it has cut a replica off.
    hold_back() { cli_on "$1" replicaof 127.0.0.1 2 > /dev/null; }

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
    # `has_copy` says whether a follower has data. In a new StatefulSet, an empty replica may start before its primary.
    find_followers() {
      primary='' followers='' has_copy=false newest=0 unreachable=''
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
          case $named/$(field master_host "$info") in "$GUARDIAN_POD"/* | */"$GUARDIAN_POD".*) followers="$followers $pod";; *) continue;; esac
          case $info in *db[0-9]*:keys=* | *loading:1*) has_copy=true;; esac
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
    # Many start scripts make the first pod a master and all others its replicas. After a failover, that would replace the newest data
    # with the older data of the first pod. These functions keep a pod in its init container until that cannot happen.
    first=$GUARDIAN_SET-${GUARDIAN_FIRST_ORDINAL:-0} expected=${GUARDIAN_PRIMARY%%.*}

    # is_current_primary POD INFO succeeds for a master whose data is not older than that of this pod.
    is_current_primary() {
      [ "$(field role "$2")" = master ] || return 1
      named=$(cli_on "$1" hmget guardian primary epoch 2> /dev/null) || return 1
      set -- "$1" "$2" $named
      if is_promoted "$2"; then [ $((${4:-0} + 1)) -ge "$own_epoch" ]; return; fi
      [ "${3:-}" = "$1" ] || return 1
      if [ -n "$expected" ]; then [ "$1" = "$expected" ]; else [ "${4:-0}" -ge "$own_epoch" ]; fi
    }

    # Succeeds if the first pod is a replica, which passes on only the data of its own master, or if the primary runs.
    may_start() {
      first_info=$(cli_on "$first" info 2> /dev/null) || first_info=''
      if [ "$(field role "$first_info")" = slave ] || is_current_primary "$first" "$first_info"; then return; fi
      for peer in $peers; do
        pod=${peer%%.*}
        if [ "$pod" != "$first" ] && is_current_primary "$pod" "$(cli_on "$pod" info 2> /dev/null)"; then return; fi
      done
      return 1
    }

    wait_for_first_pod() {
      own_epoch=$(cat "$DATA_FOLDER/guardian-epoch") end=$(($(date +%s) + 15))
      : "${own_epoch:=0}"
      until may_start; do
        if [ "$(date +%s)" -ge $end ]; then
          [ -z "$first_info" ] || fail "$first is a master with older data, which this pod might copy. Its rejoin ends that, or run there: replicaof 127.0.0.1 2"
          # The controller runs `rejoin` in both pods as soon as they start.
          [ -z "$GUARDIAN_REPLICAS" ] || return 0
          fail "$first may start with older data, which this pod might copy. It waits until $first, the primary or the guardian's controller runs"
        fi
        sleep 0.5
      done
    }

    # Runs in the first pod. A peer that waits for it although its data names another primary has been started by such a script.
    hold_back_wrong_followers() {
      [ "$expected" != "$GUARDIAN_POD" ] || return 0
      for peer in $peers; do
        source=$(field master_host "$(cli_on "$peer" info replication 2> /dev/null)")
        [ "${source%%.*}" = "$GUARDIAN_POD" ] || continue
        named=$(cli_on "$peer" hget guardian primary)
        [ "${named:-$GUARDIAN_POD}" = "$GUARDIAN_POD" ] || hold_back "$peer"
      done
    }

    # A volume without the file has never been a member's, and a restored one is meant to be overwritten or to start a new database.
    protect_newer_data() {
      if [ "$GUARDIAN_POD" = "$first" ]; then
        hold_back_wrong_followers
      elif [ -e "$DATA_FOLDER/guardian-epoch" ]; then
        case $GUARDIAN_DATA in member | unknown) wait_for_first_pod;; esac
      fi
    }
    if has_current_data; then protect_newer_data; exit 0; fi
    find_followers
    if $has_copy && [ -z "$primary" ]; then
      fail "This pod was the primary, and would start without its data: another one has to take over first. If no failover comes, run \`replicaof no one\` in the replica with the newest data"
    fi
    redirect_followers
  switchover.sh: |
    #!/bin/sh
    # As `switchover`, this runs in the primary: Redis pauses its clients, waits until a replica has all data, and swaps the two roles.
    # As `leave`, it also waits until a replica that stays has what the leaving pod has.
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

    cli() { $REDIS_CLI -e "$@"; }
    # cli_on POD COMMAND... asks a pod by its name, its DNS name or its address.
    cli_on() {
      case $1 in "$GUARDIAN_POD") host=127.0.0.1;; *[.:]*) host=$1;; *) host=$1.$GUARDIAN_SERVICE;; esac
      shift
      timeout 3 $REDIS_CLI -e -h "$host" "$@"
    }
    # field NAME INFO prints one value of the output of INFO.
    field() { echo "$2" | tr -d '\r' | sed -n "s/^$1://p"; }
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
    # Functions that change the role of a server.

    # setting NAME [POD] prints a setting of a running server, or nothing if CONFIG is not allowed.
    setting() { cli_on "${2:-$GUARDIAN_POD}" config get "$1" 2> /dev/null | sed -n 2p; }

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
    # has_replicated POD OFFSET succeeds if the pod is a connected replica that has reached the offset.
    has_replicated() {
      state=$(cli_on "$1" info replication 2> /dev/null) || return 1
      [ "$(field master_link_status "$state")" = up ] && [ "$(field slave_repl_offset "$state")" -ge "$2" ]
    }

    # Sets `successor`, and the `address` and `port` under which the primary lists it: its IP address, or a name that it announces.
    # Redis itself may choose a replica whose pod is about to go.
    find_successor() {
      replicas=$(cli info replication)
      for successor in $GUARDIAN_READY_PEERS; do
        has_replicated "$successor" "$goal" || continue
        # An IPv6 address is in brackets here, but not in the list of replicas.
        address=$(cli_on "$successor" client info | sed 's/.* laddr=\([^ ]*\):[0-9]* .*/\1/' | tr -d '[]')
        entry=$(echo "$replicas" | awk -F'[=,]' -v address="$address" -v pod="${successor%%.*}" '
          $6 == "online" && ($2 == address || index($2 ".", pod ".") == 1) { print $2, $4; exit }')
        if [ -n "$entry" ]; then address=${entry% *} port=${entry#* }; return; fi
      done
      return 1
    }

    # Clients that keep their connection would get READONLY for ever. The former primary cannot see when the Service has moved. So for
    # ten seconds, it disconnects its clients whenever one has tried to write, and three times in any case, for those that are idle.
    DISCONNECT_WRITERS='
      for tick in $(seq 50); do
        sleep 0.2
        errors=$($REDIS_CLI info errorstats | grep READONLY)
        case $tick in 10 | 25 | 50) ;; *) [ "$errors" != "$before" ] || continue;; esac
        before=$errors
        $REDIS_CLI role | grep -qx slave && $REDIS_CLI client kill type normal
      done &'

    # Writes stay paused until the successor reports its offset, which it does only once a second unless it is asked. The request has no
    # reply, and only --pipe does not wait for one.
    request_acknowledgement() {
      printf 'replconf getack *\r\n' | cli_on "$successor" --pipe > /dev/null 2>&1 || true
    }

    has_successor() {
      goal=$(field master_repl_offset "$(cli info replication)") && { find_successor || { sleep 0.3; find_successor; }; }
    }

    # switch_over SECONDS swaps the roles of this primary and the replica that `has_successor` has found, or gives up after about that time.
    switch_over() {
      epoch=$(cli hget guardian epoch)
      cli failover to "$address" "$port" timeout $(($1 * 750))
      end=$(($(date +%s) + $1))
      until state=$(cli info replication) && [ "$(field master_failover_state "$state")" = no-failover ]; do
        if [ "$(date +%s)" -ge $end ]; then cli failover abort || true; state=$(cli info replication); break; fi
        request_acknowledgement
        sleep 0.02
      done
      [ "$(field role "$state")" = slave ] || fail "Redis has given up the failover, so this pod is still the primary"
      # All pods replicate the successor by its DNS name, because its address changes when its pod is recreated.
      cli replicaof "$successor" "$REDIS_PORT"
      REDIS_CLI=$REDIS_CLI setsid sh -c "$DISCONNECT_WRITERS" > /dev/null 2>&1
      for peer in $GUARDIAN_READY_PEERS; do
        [ "$peer" = "$successor" ] || cli_on "$peer" replicaof "$successor" "$REDIS_PORT" || echo "$peer could not be pointed at $successor. Its rejoin does that later."
      done
      until cli_on "$successor" hset guardian primary "${successor%%.*}" epoch $((epoch + 1)) 2> /dev/null; do
        # As `preStop`, the script still has to save the data.
        [ "$GUARDIAN_HOOK" != preStop ] || [ "$(date +%s)" -lt $end ] || fail "$successor accepts no write"
        sleep 0.1
      done
    }

    # The leaving pod may be the only replica that has the latest writes.
    wait_for_staying_replica() {
      staying=
      for pod in $GUARDIAN_PEERS $GUARDIAN_POD; do
        case ${pod%%.*} in "$GUARDIAN_ABOUT" | "$1") ;; *) staying="$staying $pod";; esac
      done
      [ -n "$staying" ] || return 0
      state=$(cli_on "$1" info replication) || fail "$GUARDIAN_ABOUT stays for now, because the primary $1 does not answer"
      goal=$(field master_repl_offset "$state") end=$(($(date +%s) + 30))
      while [ "$(date +%s)" -lt $end ]; do
        for pod in $staying; do
          if has_replicated "$pod" "$goal"; then return; fi
        done
        sleep 0.3
      done
      fail "$GUARDIAN_ABOUT stays for now, because no other replica has caught up. A failover would lose those writes"
    }

    # The data does not name a pod that was promoted by hand yet.
    primary=${GUARDIAN_PRIMARY%%.*}
    [ -n "$primary" ] || primary=$(cli hget guardian primary)
    info=$(cli info)
    if [ "$GUARDIAN_ABOUT" != "$GUARDIAN_POD" ]; then
      [ "$primary" != "$GUARDIAN_ABOUT" ] || fail "$GUARDIAN_ABOUT is the primary: bring it back, or promote another pod"
    elif [ "$(field role "$info")" = master ] && { [ "$GUARDIAN_HOOK" != leave ] || [ "$primary" = "$GUARDIAN_POD" ]; }; then
      complete_replica_settings
      # After a restart of the primary, its replicas need time to find its new address. The hook's timeout ends the wait.
      until has_successor; do sleep 0.7; done
      switch_over 20
      primary=${successor%%.*}
    fi
    [ "$GUARDIAN_HOOK" != leave ] || wait_for_staying_replica "$primary"
  let-go.sh: |
    #!/bin/sh
    # Runs in each replica when the primary is silent. Unless the primary answers here, this replica stops replicating, and prints how
    # new its data is.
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
    setting() { cli config get "$1" 2> /dev/null | sed -n 2p; }

    # Succeeds if the primary has been without this replica's acknowledgements for so long that it refuses writes already. Two things show
    # that together. Even its pings are overdue, and the kernel has sent the same packet five times, during which it sends no new one.
    is_long_cut_off() {
      silent=$(field master_last_io_seconds_ago "$info") period=$(setting repl-ping-replica-period) limit=$(setting min-replicas-max-lag)
      [ -n "$period" ] && [ -n "$limit" ] && [ "${silent:-0}" -ge $((period + limit + 4)) ] || return 1
      ports=$(cli client list type master | sed -n 's/.* addr=[^ ]*:\([0-9]*\) laddr=[^ ]*:\([0-9]*\) .*/\2 \1/p')
      [ -n "$ports" ] || return 1
      # The seventh column is the number of retransmissions, in hexadecimal digits.
      cat /proc/net/tcp /proc/net/tcp6 2> /dev/null | awk -v own="$(printf ':%04X$' "${ports% *}")" -v other="$(printf ':%04X$' "${ports#* }")" '
        $2 ~ own && $3 ~ other && $4 == "01" && $7 !~ /^0*[0-4]$/ { found = 1 } END { exit !found }'
    }

    # A primary that has lost its volume may have started again. Its `join` has made it a replica without data, which cannot resume.
    is_empty_replica() {
      named=$(cli_on "$1" hget guardian primary 2> /dev/null) && [ -z "$named" ] && [ "$(cli_on "$1" role | head -n 1)" = slave ]
    }

    # A primary on a lost node cannot be stopped. It refuses writes only if it needs replicas.
    require_replicas() {
      needed=$(setting min-replicas-to-write) lag=$(setting min-replicas-max-lag)
      if [ -z "$needed" ] || [ -z "$lag" ]; then fail "CONFIG GET is not allowed, so it is unknown whether $GUARDIAN_ABOUT still accepts writes"; fi
      if [ "$needed" = 0 ] || [ "$lag" = 0 ]; then fail "min-replicas-to-write or min-replicas-max-lag is 0, so $GUARDIAN_ABOUT may still accept writes"; fi
    }

    # The addresses are used because a DNS failure would make every primary look dead. A wrong password is an answer, too.
    addresses="$GUARDIAN_NEW_IP $GUARDIAN_OLD_IP"
    # The first run has tried them a moment ago. The proof of the second run holds whether or not the primary answers by now.
    if [ "$GUARDIAN_REASON" = NodeLost ] && [ "$(field master_host "$(cli info replication)")" = 127.0.0.1 ]; then addresses=''; fi
    for address in $addresses; do
      case $(timeout 1 $REDIS_CLI -h "$address" ping 2> /dev/null) in "" | LOADING*) ;; *) is_empty_replica "$address" || fail "$GUARDIAN_ABOUT answers";; esac
    done
    info=$(cli info)
    if is_promoted "$info" || [ "$(field role "$info")/$(cli hget guardian primary)" = "master/$GUARDIAN_POD" ]; then fail "this pod is a primary"; fi
    if [ "$GUARDIAN_REASON" = NodeLost ]; then require_replicas; fi
    # This pod stays a replica, of a port at which nothing listens.
    since=''
    if is_long_cut_off; then since=0; fi
    said=$(cli replicaof 127.0.0.1 1)
    case $said in *Already*) ;; *) [ -n "$since" ] || read -r since _ < /proc/uptime; echo "$since" > /guardian/cut-off;; esac
    # The primary counts its replicas once a second.
    if [ "$GUARDIAN_REASON" = NodeLost ]; then
      read -r now _ < /proc/uptime
      since=$(cut -d' ' -f1 /guardian/cut-off 2> /dev/null) || since=$now
      sleep "$(echo "$since $lag $now" | awk '{ left = $1 + $2 + 2 - $3; print (left > 0 ? left : 0) }')"
    elif [ "$since" = 0 ] && (require_replicas) 2> /dev/null; then
      # This line saves the second run.
      echo fenced
    fi
    position_of "$GUARDIAN_POD"
  take-over.sh: |
    #!/bin/sh
    # Runs in the replica with the newest data, and promotes it.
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

    cli() { $REDIS_CLI -e "$@"; }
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
    others=
    for peer in $GUARDIAN_READY_PEERS; do
      [ "${peer%%.*}" != "$GUARDIAN_ABOUT" ] || continue
      info=$(timeout 1 $REDIS_CLI -h "$peer" info 2> /dev/null) || continue
      if is_promoted "$info"; then fail "$peer was promoted meanwhile"; fi
      if [ "$(field role "$info")" = slave ]; then others="$others $peer"; fi
    done
    [ -n "$(cli hget guardian primary)" ] || fail "This replica has not finished its first copy, so it is not promoted"
    beat=$(cli hget guardian beat)
    needed=$(cli config get min-replicas-to-write 2> /dev/null | sed -n 2p)
    cli replicaof no one
    # The data has to name the new primary before a replica follows, which may take a full copy. No Service leads here yet.
    name="hset guardian primary $GUARDIAN_POD epoch $GUARDIAN_VERSION"
    if [ -n "$needed" ]; then
      printf '%s\n' 'config set min-replicas-to-write 0' "$name" "config set min-replicas-to-write $needed" | $REDIS_CLI > /dev/null
    fi
    for peer in $others; do timeout 1 $REDIS_CLI -h "$peer" replicaof "$GUARDIAN_POD.$GUARDIAN_SERVICE" "$REDIS_PORT" || true; done
    # Without CONFIG, this waits for a replica. If none follows in time, the first `rejoin` writes the name.
    for _ in $(seq 50); do
      if [ "$(cli hget guardian primary)" = "$GUARDIAN_POD" ] || cli $name 2> /dev/null; then break; fi
      sleep 0.1
    done
    if [ -n "$beat" ]; then
      echo "It has the writes of $GUARDIAN_ABOUT at least up to $(date -u -d "@$beat" +%Y-%m-%dT%H:%M:%SZ). Later ones may be lost"
    else
      echo "It is unknown how many of the last writes of $GUARDIAN_ABOUT are lost"
    fi
  stop.sh: |
    #!/bin/sh
    # Runs before the server stops. A primary whose pod was deleted without a switchover hands its role to a replica that is up to date, if
    # there is one now. Then the server writes a snapshot, also if it has no save points.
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

    cli() { $REDIS_CLI -e "$@"; }
    # cli_on POD COMMAND... asks a pod by its name, its DNS name or its address.
    cli_on() {
      case $1 in "$GUARDIAN_POD") host=127.0.0.1;; *[.:]*) host=$1;; *) host=$1.$GUARDIAN_SERVICE;; esac
      shift
      timeout 3 $REDIS_CLI -e -h "$host" "$@"
    }
    # field NAME INFO prints one value of the output of INFO.
    field() { echo "$2" | tr -d '\r' | sed -n "s/^$1://p"; }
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
    # Functions that change the role of a server.

    # setting NAME [POD] prints a setting of a running server, or nothing if CONFIG is not allowed.
    setting() { cli_on "${2:-$GUARDIAN_POD}" config get "$1" 2> /dev/null | sed -n 2p; }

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
    # has_replicated POD OFFSET succeeds if the pod is a connected replica that has reached the offset.
    has_replicated() {
      state=$(cli_on "$1" info replication 2> /dev/null) || return 1
      [ "$(field master_link_status "$state")" = up ] && [ "$(field slave_repl_offset "$state")" -ge "$2" ]
    }

    # Sets `successor`, and the `address` and `port` under which the primary lists it: its IP address, or a name that it announces.
    # Redis itself may choose a replica whose pod is about to go.
    find_successor() {
      replicas=$(cli info replication)
      for successor in $GUARDIAN_READY_PEERS; do
        has_replicated "$successor" "$goal" || continue
        # An IPv6 address is in brackets here, but not in the list of replicas.
        address=$(cli_on "$successor" client info | sed 's/.* laddr=\([^ ]*\):[0-9]* .*/\1/' | tr -d '[]')
        entry=$(echo "$replicas" | awk -F'[=,]' -v address="$address" -v pod="${successor%%.*}" '
          $6 == "online" && ($2 == address || index($2 ".", pod ".") == 1) { print $2, $4; exit }')
        if [ -n "$entry" ]; then address=${entry% *} port=${entry#* }; return; fi
      done
      return 1
    }

    # Clients that keep their connection would get READONLY for ever. The former primary cannot see when the Service has moved. So for
    # ten seconds, it disconnects its clients whenever one has tried to write, and three times in any case, for those that are idle.
    DISCONNECT_WRITERS='
      for tick in $(seq 50); do
        sleep 0.2
        errors=$($REDIS_CLI info errorstats | grep READONLY)
        case $tick in 10 | 25 | 50) ;; *) [ "$errors" != "$before" ] || continue;; esac
        before=$errors
        $REDIS_CLI role | grep -qx slave && $REDIS_CLI client kill type normal
      done &'

    # Writes stay paused until the successor reports its offset, which it does only once a second unless it is asked. The request has no
    # reply, and only --pipe does not wait for one.
    request_acknowledgement() {
      printf 'replconf getack *\r\n' | cli_on "$successor" --pipe > /dev/null 2>&1 || true
    }

    has_successor() {
      goal=$(field master_repl_offset "$(cli info replication)") && { find_successor || { sleep 0.3; find_successor; }; }
    }

    # switch_over SECONDS swaps the roles of this primary and the replica that `has_successor` has found, or gives up after about that time.
    switch_over() {
      epoch=$(cli hget guardian epoch)
      cli failover to "$address" "$port" timeout $(($1 * 750))
      end=$(($(date +%s) + $1))
      until state=$(cli info replication) && [ "$(field master_failover_state "$state")" = no-failover ]; do
        if [ "$(date +%s)" -ge $end ]; then cli failover abort || true; state=$(cli info replication); break; fi
        request_acknowledgement
        sleep 0.02
      done
      [ "$(field role "$state")" = slave ] || fail "Redis has given up the failover, so this pod is still the primary"
      # All pods replicate the successor by its DNS name, because its address changes when its pod is recreated.
      cli replicaof "$successor" "$REDIS_PORT"
      REDIS_CLI=$REDIS_CLI setsid sh -c "$DISCONNECT_WRITERS" > /dev/null 2>&1
      for peer in $GUARDIAN_READY_PEERS; do
        [ "$peer" = "$successor" ] || cli_on "$peer" replicaof "$successor" "$REDIS_PORT" || echo "$peer could not be pointed at $successor. Its rejoin does that later."
      done
      until cli_on "$successor" hset guardian primary "${successor%%.*}" epoch $((epoch + 1)) 2> /dev/null; do
        # As `preStop`, the script still has to save the data.
        [ "$GUARDIAN_HOOK" != preStop ] || [ "$(date +%s)" -lt $end ] || fail "$successor accepts no write"
        sleep 0.1
      done
    }
    trap 'cli save' EXIT
    [ "$GUARDIAN_REASON" != Shutdown ] || exit 0
    [ "$(field role "$(cli info replication)")/$(cli hget guardian primary)" = "master/$GUARDIAN_POD" ] || exit 0
    complete_replica_settings
    # If all pods are deleted at once, the successor stops, too, and a long wait would only delay the restart.
    has_successor || exit 0
    switch_over 3
    # The Service leads here until the next role query. A client that connected to a pod that is gone would wait for its own timeout.
    sleep 3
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

    cli() { $REDIS_CLI -e "$@"; }
    # cli_on POD COMMAND... asks a pod by its name, its DNS name or its address.
    cli_on() {
      case $1 in "$GUARDIAN_POD") host=127.0.0.1;; *[.:]*) host=$1;; *) host=$1.$GUARDIAN_SERVICE;; esac
      shift
      timeout 3 $REDIS_CLI -e -h "$host" "$@"
    }
    # field NAME INFO prints one value of the output of INFO.
    field() { echo "$2" | tr -d '\r' | sed -n "s/^$1://p"; }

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

    check_fencing() {
      if ! needed=$(config_value min-replicas-to-write) || ! lag=$(config_value min-replicas-max-lag); then
        echo "warning: The hooks may not run CONFIG GET, so no pod takes over from a primary on a lost node. Allow CONFIG for their user."
      elif [ "$needed" = 0 ] || [ "$lag" = 0 ]; then
        echo "warning: A primary without replicas accepts writes, so no pod takes over from one on a lost node. Configure min-replicas-to-write 1 in all pods."
      else
        echo "ok: A primary that is cut off from its replicas refuses writes after $lag s."
      fi
    }

    check_login
    check_volume
    check_persistence
    check_nobody_else_elects
    check_peers
    check_fencing
  backup.sh: |
    #!/bin/sh
    # The tasks dump, load, verify and inventory, for Redis 7 or newer and Valkey. A dump is an RDB file, which a server can also load at its start.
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
    # field NAME INFO prints one value of the output of INFO.
    field() { echo "$2" | tr -d '\r' | sed -n "s/^$1://p"; }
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

    # The common parts of the tasks dump, load, verify and inventory. The script that includes this file has a function for each task, and `fail`.
    #
    # GUARDIAN_DATABASE names the one database that `load` restores. With GUARDIAN_REPLACE=true, `load` replaces existing data, and
    # `dump` saves that data first, even if an earlier load has left it incomplete.

    # The first line of a dump is HEADER with the kind of the database. The number is the version of the format.
    HEADER='-- stateful-guardian dump 1'
    END_MARK='stateful-guardian: end of dump'
    # This file exists from the first change that `load` makes until it has succeeded.
    INCOMPLETE=/guardian/load-is-incomplete

    # Ends a dump that has printed nothing yet. With this exit code, the guardian tries the next pod.
    decline() {
      echo "$GUARDIAN_POD makes no dump: $1." >&2
      exit 75
    }

    # warn SENTENCE names something that a dump does not carry, or that a load has left out. The guardian stores these lines with the backup.
    warn() { printf 'Warning: %s\n' "$1" >&2; }

    may_replace() { [ "${GUARDIAN_REPLACE:-}" = true ]; }

    # refuse_data WHAT ends a load into a database that is in use.
    refuse_data() { fail "The database already has data ($1). Nothing was changed."; }

    # refuse_unknown WHAT ends a load into a database of which a part cannot be inspected, and may therefore have data.
    refuse_unknown() { fail "It is unknown whether the database has data: $1. Nothing was changed."; }

    # Precedes the first change. A load that fails without this line has changed nothing.
    begin_load() {
      : > "$INCOMPLETE"
      echo 'The load has begun.' >&2
    }

    # fail_load REASON ends a load that has begun.
    fail_load() { fail "The dump was not loaded completely: $1."; }

    # report_content COUNT SUMMARY ends `verify`.
    report_content() {
      [ "$1" -gt 0 ] || fail "The database is empty: $2."
      echo "$2"
    }

    require_complete() { [ ! -e "$INCOMPLETE" ] || fail "The database is incomplete, because the task load has failed or is still running."; }

    run_task() {
      case ${GUARDIAN_HOOK#tasks.} in
        dump)
          may_replace || require_complete
          dump;;
        load)
          load
          rm "$INCOMPLETE";;
        verify)
          require_complete
          verify;;
        inventory) inventory;;
        *) fail "This script is for the tasks dump, load, verify and inventory, and not for $GUARDIAN_HOOK.";;
      esac
    }

    # Functions that tell what a server contains. They change nothing. CLIENT is `cli` for the real server, or `converter`.

    # This set exists while a load is incomplete, and has `all` or the number of the database. Unlike the file $INCOMPLETE, it reaches the
    # replicas, and outlasts the pod.
    INCOMPLETE_KEY=stateful-guardian:load-is-incomplete
    # After a load, this file has the server's run_id, the keys in the dump, and the count of expirations at which all of them are gone.
    LOAD_RECORD=/guardian/redis-last-load

    # setting NAME prints a setting, and fails if CONFIG is renamed or forbidden.
    setting() { _reply=$(cli config get "$1" 2> /dev/null) && printf '%s\n' "$_reply" | sed -n 2p; }

    # optional CLIENT COMMAND... prints the reply, or nothing if the server has no such command. Every other error is a failure.
    optional() {
      if _reply=$("$@" 2>&1); then printf '%s\n' "$_reply"; return; fi
      case $_reply in *"unknown command"*) ;; *) echo "The command $2 has failed: $_reply" >&2; return 1;; esac
    }

    # Succeeds if the server writes snapshots by itself, which is the default.
    has_save_points() {
      if _points=$(setting save); then [ -n "$_points" ]; return; fi
      ! grep -Eqs "^ *save +(\"\"|'')" $config_files /dev/null
    }

    # The full policies name the primary in the hash `guardian`. An application may have a key of that name, or further fields in it.
    OWN_FIELDS='primary epoch beat replid offset'

    # count_fields CLIENT FIELD... prints how many of these fields that hash has.
    count_fields() { _client=$1; shift; "$_client" hmget guardian "$@" 2> /dev/null | grep -c . || true; }
    has_own_fields() { [ "$(count_fields "$1" primary epoch)" = 2 ] || [ "$(count_fields "$1" beat replid offset)" = 3 ]; }
    has_only_own_fields() { has_own_fields "$1" && [ "$("$1" hlen guardian)" -le "$(count_fields "$1" $OWN_FIELDS)" ]; }

    # count_keys [NUMBER] reads `info` again, and sets `keys` to the number of the application's keys in one database or in all.
    count_keys() {
      _own=0
      if [ "${1:-0}" = 0 ]; then
        _own=$(cli exists "$INCOMPLETE_KEY")
        if has_only_own_fields cli; then _own=$((_own + 1)); fi
      fi
      info=$(cli info)
      keys=$(echo "$info" | awk -F '[:=,]' -v only="${1:-}" -v own="$_own" '
        /^db[0-9]+:/ && (only == "" || $1 == "db" only) { sum += $3 }
        END { printf "%.0f", (sum > own ? sum - own : 0) }')
    }

    # list_databases CLIENT prints the numbers of the databases that have keys.
    list_databases() { _reply=$("$1" info keyspace) && echo "$_reply" | sed -n 's/^db\([0-9]*\):.*/\1/p'; }

    # list_functions CLIENT prints a line `LIBRARY FUNCTION` for each function. These names have only letters, digits and underscores.
    list_functions() {
      _reply=$(optional "$1" -2 --json function list) || return
      printf '%s\n' "$_reply" | tr '[' '\n' | awk -F '"' '$2 == "library_name" { library = $4 } $2 == "name" && $6 == "description" { print library, $4 }'
    }

    list_indexes() { optional "$1" ft._list; }

    require_no_failed_load() {
      _found=$(cli exists "$INCOMPLETE_KEY")
      [ "$_found" = 0 ] || fail "The database is incomplete, because the task load has failed or is still running. The key $INCOMPLETE_KEY records that."
    }

    # Prints how many keys and hash fields have expired since the server's start, according to `info`.
    count_expirations() { echo "$info" | awk -F : '/^expired_(keys|subkeys|fields):/ { sum += $2 } END { printf "%.0f", sum }'; }

    # Succeeds if the last load had keys, and each of them has expired. Sets `keys_in_dump`.
    have_loaded_keys_expired() {
      [ -e "$LOAD_RECORD" ] && read -r _run keys_in_dump _expirations < "$LOAD_RECORD" &&
        [ "$_run" = "$(field run_id "$info")" ] && [ "$keys_in_dump" -gt 0 ] && [ "$(count_expirations)" -ge "$_expirations" ]
    }

    # The task dump. The server sends an RDB file as it does to a new replica.

    # The user of the hooks belongs to the installation, and so does the default user.
    own_user() { case $REDIS_CLI in *" --user "*) echo "${REDIS_CLI##* --user }";; *) echo default;; esac; }

    # ACL SETUSER is not replicated, so a replica also asks its primary.
    warn_of_users() {
      users=$(optional cli acl users 2> /dev/null) || warn "The dump has no ACL users, and the user $(own_user) may not list them."
      if [ "$(field role "$info")" = slave ]; then
        users=$users$NEWLINE$(timeout 3 $REDIS_CLI -e -h "$(field master_host "$info")" -p "$(field master_port "$info")" acl users 2> /dev/null) || true
      fi
      printf '%s\n' "$users" | sort -u | while read -r user; do
        case $user in "" | default | "$(own_user)") continue;; esac
        warn "The dump does not have the ACL user $user. A restored server has it only if its configuration creates it."
      done
    }

    # `valkey-cli --rdb` names no version, and so gets the format of Valkey 8, which cannot hold hash fields that expire.
    needs_newest_format() {
      [ "$product" = Valkey ] && cli info keyspace commandstats | grep -Eq 'keys_with_volatile_items=[1-9]|^cmdstat_h(p?expire(at)?|[gs]etex):calls=[1-9]'
    }

    can_connect_directly() {
      case $REDIS_CLI in *--tls*) return 1;; esac
      command -v bash > /dev/null || command -v nc > /dev/null
    }

    # Connects standard input and output to the server. Images that are based on Debian have bash, and those based on Alpine have nc.
    connect_directly() {
      command -v bash > /dev/null || exec nc 127.0.0.1 "$REDIS_PORT"
      # A cat that uses sendfile would lock the pipe while it waits for the server.
      exec bash -c 'exec 3<> "/dev/tcp/127.0.0.1/$0" 2> /dev/null || exit; dd bs=64k <&0 >&3 & exec dd bs=64k <&3' "$REDIS_PORT"
    }

    # request COMMAND... writes to descriptor 3, and sets `reply` to the first line from descriptor 4 that is not a keepalive.
    request() {
      { printf '*%s\r\n' $#; for word; do printf '$%s\r\n%s\r\n' "$(printf %s "$word" | wc -c)" "$word"; done; } >&3
      reply=''
      until [ -n "$reply" ]; do read -r reply <&4 || fail "$product has closed the connection after the command $1. Its log has the cause."; done
      reply=${reply%?}
      case $reply in -*) return 1;; esac
    }

    # Does what `valkey-cli --rdb` does, but names the server's version. The server closes the connection after the file.
    dump_as_replica() {
      pipes=$(mktemp -d /guardian/dump.XXXXXX)
      mkfifo "$pipes/requests" "$pipes/replies" "$pipes/copy"
      connect_directly < "$pipes/requests" > "$pipes/replies" &
      connection=$!
      trap 'kill "$connection" 2> /dev/null || true; rm -r "$pipes"' EXIT
      exec 3> "$pipes/requests" 4< "$pipes/replies"
      [ -z "${REDISCLI_AUTH:-}" ] || request auth "$(own_user)" "$REDISCLI_AUTH" || true
      if ! { request replconf version "$version" && request replconf capa eof rdb-only 1 && request sync; }; then
        exec 3>&- 4<&-
        dump_from_file
        return
      fi
      # The reply has the length of the file, or a random mark that follows its end.
      case $reply in
        ?EOF:*) expected=${reply#?EOF:}; tail -c 40 < "$pipes/copy" > "$pipes/end" &;;
        *) expected=${reply#?}; wc -c < "$pipes/copy" > "$pipes/end" &;;
      esac
      tee "$pipes/copy" <&4
      wait $!
      [ "$(tr -d '\0' < "$pipes/end")" = "$expected" ] || fail "$product has ended the transfer of the dump early. Its log has the cause."
    }

    free_kilobytes() { df -Pk "$DATA_FOLDER" | awk 'END { print $4 }'; }

    # save_in_background sets `obstacle` if it fails. SAVE would block the server, which could then lose the role of the primary.
    save_in_background() {
      until began=$(date +%s) && obstacle=$(cli bgsave 2>&1); do
        case $obstacle in *"in progress"* | *"child process"*) sleep 0.5;; *) return 1;; esac
      done
      while state=$(cli info persistence) && [ "$(field rdb_bgsave_in_progress "$state")" = 1 ]; do sleep 0.2; done
      obstacle='see the log of the server'
      [ "$(field rdb_last_bgsave_status "$state")" = ok ] && [ "$(field rdb_last_save_time "$state")" -ge "$began" ]
    }

    # The last resort, because it needs room on the volume. A server whose volume is full refuses writes.
    dump_from_file() {
      find_data_folder
      name=$(setting dbfilename) || name=dump.rdb
      snapshot=$DATA_FOLDER/$name needed=$(($(field used_memory_dataset "$info") / 1024))
      [ "$(free_kilobytes)" -gt $needed ] || fail "This dump needs BGSAVE, and $DATA_FOLDER has less than the $needed KiB free that it may take."
      # A server without persistence would load a snapshot that stays behind at its next start, however old it is by then.
      is_temporary=false
      [ -e "$snapshot" ] || has_save_points || is_temporary=true
      trap 'if $is_temporary; then cli bgsave cancel > /dev/null 2>&1 || true; rm -f "$snapshot"; fi; exit 143' TERM
      stamp=$(ls -i "$snapshot" 2> /dev/null) || true
      save_in_background || fail "This dump needs BGSAVE, which has failed: $obstacle."
      [ "$(ls -i "$snapshot" 2> /dev/null)" != "$stamp" ] || fail "BGSAVE has not written $snapshot, and CONFIG GET does not tell the name of its file."
      exec < "$snapshot"
      if $is_temporary; then rm "$snapshot"; fi
      cat
    }

    dump() {
      if [ "$(field role "$info")" = slave ] && [ "$(field master_link_status "$info")" != up ]; then decline "it is not connected to its primary"; fi
      if [ "$(field role "$info")" = master ] && [ "${GUARDIAN_ROLE:-}" = replica ]; then decline "it does not replicate yet"; fi
      may_replace || require_no_failed_load
      warn_of_users
      trap 'exit 143' TERM
      if needs_newest_format; then
        if can_connect_directly; then dump_as_replica; else dump_from_file; fi
      # The client reports each step on standard error.
      elif ! { messages=$(cli --rdb - 2>&1 >&3); } 3>&1; then
        case $messages in
          *"SYNC with "*" failed"*"unknown command"* | *"SYNC with "*" failed"*NOPERM*) dump_from_file;;
          *) fail "$product has not sent a complete dump: ${messages##*"$NEWLINE"}";;
        esac
      fi
    }

    # The task load. It sends ordinary commands, so the server stays the primary, and its replicas and its append-only file get the data.
    # It uses neither FLUSHALL nor FLUSHDB, which charts disable, and which would delete the key `guardian`.
    # A running server cannot load an RDB file. So a second server without a network, the converter, loads it and writes it to files of
    # commands. It ends before the real server gets them, so the data of the dump is never in memory twice.
    #
    # A key becomes one RESTORE, which is exact for every type. That takes several times its size in memory, and blocks the server. So
    # large keys are left to BGREWRITEAOF, which adds their elements in small portions, but does not know all types.

    LARGE_KEY_BYTES=$((4 << 20))

    converter() { (unset REDISCLI_AUTH; "$client_program" -e -s "$converter_socket" "$@"); }

    # The converter has another name than the server, so that the hooks do not take it for the real one.
    link_server_program() { ln -s "$(readlink "$server_process/exe" || command -v redis-server || command -v valkey-server)" "$work/$1"; }

    # Prints a line `NAME PATH ARGUMENTS` for each module of the server. Without the command MODULE, the server's memory map has the files.
    list_modules() {
      if _reply=$(cli module list 2> /dev/null); then
        printf '%s\nname\n' "$_reply" | awk '
          $0 == "name" { if (path ~ /[.]so/) print name, path arguments; path = arguments = ""; line = 0 }
          ++line == 2 { name = $0 } line == 6 { path = $0 } line > 7 { arguments = arguments " " $0 }'
      else
        awk '$6 ~ /[.]so$/ && !seen[$6]++ { print $6 }' "$server_process/maps" 2> /dev/null | while read -r path; do
          if grep -Eq '(Redis|Valkey)Module_OnLoad' "$path"; then echo "${path##*/} $path"; fi
        done
      fi
    }

    configure_converter() {
      databases=$(setting databases) || true
      printf '%s\n' 'port 0' "unixsocket $converter_socket" 'save ""' 'aof-use-rdb-preamble no' "databases $((${databases:-0} > 1024 ? databases : 1024))"
      # With the same encodings, the data takes as much memory as in the real server.
      cli config get '*-max-listpack-*' '*-max-intset-*' list-compress-depth 2> /dev/null | awk 'NR % 2 { name = $0; next } { print name, $0 }'
      list_modules | while read -r name path arguments; do
        case $path in /*) ;; *) path=$DATA_FOLDER/$path;; esac
        # Otherwise DUMP leaves out the compaction rules of a time series. The module spells the option like this.
        case $name in *timeseries*) arguments="$arguments DEUBG_FORCE_RULE_DUMP enable";; esac
        echo "loadmodule $path $arguments"
      done
    }

    # The converter checks the checksum of the dump.
    start_converter() {
      link_server_program converter
      configure_converter > "$work/settings"
      "$work/converter" "$work/settings" --dir "$work" > "$work/log" 2>&1 &
      converter_pid=$!
      until [ "$(converter ping 2> /dev/null)" = PONG ]; do
        kill -0 "$converter_pid" 2> /dev/null || explain_unreadable_dump
        sleep 0.1
      done
    }

    explain_unreadable_dump() {
      cause=$(sed -n '/ # /{/WARNING/d;/Server initialized/d;s/^[^#]* # //p;}' "$work/log" | tail -n 2 | tr '\n' ' ')
      cause=${cause% }
      case $cause in
        *"no matching module"* | *"module data I can't load"*) give_up "it has data of a module that this server lacks ($cause)";;
        *"RDB format version"*) give_up "it is damaged, or $product $version is too old for it ($cause)";;
        *) give_up "it is truncated or damaged, or not of $product ($cause)";;
      esac
    }

    # The converter has nothing to save, and would not notice SIGTERM during a script.
    stop_converter() {
      if [ -n "$converter_pid" ] && kill -KILL "$converter_pid" 2> /dev/null; then wait "$converter_pid" 2> /dev/null || true; fi
      converter_pid=''
    }

    # The arguments are the size from which a key is large, the size of the largest key that fits into memory during RESTORE, and the
    # server's proto-max-bulk-len.
    LUA_PLAN='
    local large, largest, bulk_limit = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
    local REWRITABLE = {string = true, list = true, set = true, zset = true, hash = true, stream = true}

    -- Commands cannot create a pending entry whose message has been deleted or trimmed.
    local function has_pending_deleted_message(stream)
      for _, group in ipairs(redis.call("xinfo", "groups", stream)) do
        local from = "-"
        repeat
          local entries = redis.call("xpending", stream, group[2], from, "+", 1000)
          for _, entry in ipairs(entries) do
            if #redis.call("xrange", stream, entry[1], entry[1]) == 0 then return true end
            from = "(" .. entry[1]
          end
        until #entries == 0
      end
    end

    -- Returns the size of a key, its type, and whether only RESTORE gives an exact copy of it.
    local function inspect(key)
      local size, kind = redis.call("memory", "usage", key, "samples", 0) or 0, redis.call("type", key).ok
      if kind == "none" then return 0, kind end
      return size, kind, not REWRITABLE[kind] or kind == "stream" and size > large and has_pending_deleted_message(key)
    end'

    # Returns the bytes of one database, and then lines that begin with `warning` or `error`.
    LUA_SURVEY='
    local findings, bytes, cursor = {}, 0, "0"
    local function note(level, text, key) findings[#findings + 1] = level .. " " .. text:format((key:sub(1, 200):gsub("%c", " "))) end
    repeat
      local page = redis.call("scan", cursor, "count", 1000)
      cursor = page[1]
      for _, key in ipairs(page[2]) do
        local size, kind, needs_restore = inspect(key)
        bytes = bytes + size
        if kind == "string" and size > bulk_limit and redis.call("strlen", key) > bulk_limit then
          note("error", "the key %s is larger than the proto-max-bulk-len of this server", key)
        elseif needs_restore and size > largest and kind == "stream" then
          note("warning", "The stream %s is restored without the pending entries of deleted messages, because RESTORE cannot take it.", key)
        elseif needs_restore and largest == 0 then
          note("error", "the key %s needs the command RESTORE, which this server does not allow", key)
        elseif needs_restore and size > largest then
          note("error", "the key %s needs a higher memory limit of the container, because RESTORE copies it as a whole", key)
        end
      end
    until cursor == "0"
    return {bytes, findings}'

    # Removes about 2 MiB of keys from the cursor ARGV[4] on. Returns a line with the next cursor or `end`, and then their commands.
    LUA_EXPORT='
    local output, bytes, cursor, option = {""}, 0, ARGV[4], ARGV[5]
    local function export(key)
      local size, kind, needs_restore = inspect(key)
      -- The fields of an application are added to the hash that names the primary.
      if key == "guardian" and kind == "hash" then return end
      if size == 0 or size > (needs_restore and largest or large) then return end
      local value, expiry = redis.call("dump", key), redis.call("pexpiretime", key)
      if #value > bulk_limit then error("the key " .. key .. " is larger than the proto-max-bulk-len of this server") end
      -- The numbers of Lua round a time that is millions of years ahead, and it must not overflow.
      expiry = string.format("%.0f", math.min(math.max(expiry, 0), 2 ^ 63 - 1024))
      output[#output + 1] = (option == "" and "*5" or "*6") .. "\r\n$7\r\nRESTORE\r\n$" .. #key .. "\r\n" .. key .. "\r\n$" .. #expiry .. "\r\n" .. expiry .. "\r\n$" .. #value .. "\r\n"
      output[#output + 1] = value
      output[#output + 1] = "\r\n$6\r\nABSTTL\r\n" .. (option == "" and "" or "$7\r\nREPLACE\r\n")
      bytes = bytes + #key + #value + 100
      redis.call("del", key)
    end
    repeat
      local page = redis.call("scan", cursor, "count", 100)
      for _, key in ipairs(page[2]) do
        if bytes > 2 ^ 21 then output[1] = cursor .. "\n" return output end
        export(key)
      end
      cursor = page[1]
    until cursor == "0"
    output[1] = "end\n"
    return output'

    # Sets the arguments of LUA_PLAN.
    find_size_limits() {
      bulk_limit=$(setting proto-max-bulk-len) || bulk_limit=$((512 << 20))
      large=$LARGE_KEY_BYTES largest=$(($(free_memory) / 4))
      [ $largest -ge $large ] || largest=$large
      # The invalid payload creates no key.
      case $(cli restore "$INCOMPLETE_KEY" 0 '' 2>&1) in *"unknown command"* | *NOPERM*) large=0 largest=0;; esac
      [ "$large" -le "$bulk_limit" ] || large=$((bulk_limit / 2))
    }

    # Sets `dump_bytes` to the memory that the keys of `numbers` take, and ends the load if one of them cannot be restored.
    survey_keys() {
      dump_bytes=0
      for number in $numbers; do
        converter -n "$number" eval "$LUA_PLAN$LUA_SURVEY" 0 "$large" "$largest" "$bulk_limit" > "$work/survey"
        {
          read -r bytes
          while read -r level text; do
            case $level in warning) warn "$text It is in database $number.";; error) give_up "in database $number, $text";; esac
          done
        } < "$work/survey"
        dump_bytes=$((dump_bytes + bytes))
      done
    }

    # Writes the files keys.1 to keys.$batches. The first line of each is the number of its database.
    export_small_keys() {
      batches=0 option=''
      if may_replace; then option=replace; fi
      for number in $numbers; do
        cursor=0
        until [ "$cursor" = end ]; do
          batches=$((batches + 1))
          {
            echo "$number" && converter -n "$number" -d '' eval "$LUA_PLAN$LUA_EXPORT" 0 "$large" "$largest" "$bulk_limit" "$cursor" "$option"
          } > "$work/keys.$batches" 2> "$work/log" || give_up "database $number cannot be converted: $(why_not_written)"
          # The client does not report a failed write, so the end of the last command has to be there.
          tail -c 12 "$work/keys.$batches" | grep -Eq '^(ABSTTL|REPLACE|end)' || give_up "database $number cannot be converted: $DATA_FOLDER is full"
          { read -r _ && read -r cursor; } < "$work/keys.$batches"
        done
      done
    }

    why_not_written() { if [ "$(free_kilobytes)" -lt 4096 ]; then echo "$DATA_FOLDER is full"; else tail -n 1 "$work/log"; fi; }

    # Writes the file large-keys, with all keys that are still in the converter.
    export_large_keys() {
      converter bgrewriteaof > /dev/null
      while state=$(converter info persistence) && [ "$(field aof_rewrite_in_progress "$state")" = 1 ]; do sleep 0.1; done
      [ "$(field aof_last_bgrewrite_status "$state")" = ok ] || give_up "its large keys cannot be rewritten as commands. Check the free space in $DATA_FOLDER"
      mv "$work"/appendonlydir/*.base.aof "$work/large-keys"
    }

    # Checks that a dump fits into memory. Beyond the container's limit, the kernel ends the server, and beyond maxmemory, the server evicts keys.

    # Prints the bytes that are left below the memory limit of the container, with cgroup v2 or v1. The page cache counts as free.
    free_memory() {
      cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory.stat /sys/fs/cgroup/memory/memory.limit_in_bytes /sys/fs/cgroup/memory/memory.stat 2> /dev/null |
        awk -v none=$((1 << 50)) '
          /^[0-9]+$/ && $1 < none + 0 { limit = $1 }
          $1 ~ /^(anon|shmem|total_rss|total_shmem)$/ { used += $2 }
          END { printf "%.0f", (limit ? limit - used : none) }'
    }

    mebibytes() { echo "$((($1 >> 20) + 1)) MiB"; }

    # Prints the memory that the original server used. The field used-mem of an RDB file has four bytes after the code 194, or else digits.
    read_used_memory() {
      head -c 256 "$work/dump.rdb" | od -An -v -tu1 | tr -s ' \n' '  ' | sed -n 's/.* 117 115 101 100 45 109 101 109 //p' | awk '
        $1 == 194 { bytes = $2 + 256 * ($3 + 256 * ($4 + 256 * $5)) }
        $1 < 20 { for (n = 2; n <= $1 + 1; n++) bytes = bytes * 10 + $n - 48 }
        END { printf "%.0f", bytes }'
    }

    # This takes little memory. The check never ends for a file that stops within the data of a module, so it has a limit of CPU time.
    is_dump_intact() (
      checker=$(echo "$product" | tr RV rv)-check-rdb
      link_server_program "$checker"
      ulimit -t $((5 + (needed >> 21)))
      "$work/$checker" "$work/dump.rdb"
    ) > /dev/null 2>&1

    # The converter needs about as much memory as the original server had. If only the data that is replaced is in the way, that goes first.
    make_room_for_converter() {
      needed=$(read_used_memory)
      room=$(free_memory)
      [ "$needed" -gt "$room" ] || return 0
      if may_replace && [ -z "$only" ]; then room=$((room + $(field used_memory "$info"))); fi
      [ "$needed" -le "$room" ] ||
        give_up "reading it takes about $(mebibytes "$needed") of memory, and the container has $(mebibytes "$room") left. Raise its memory limit"
      is_dump_intact || give_up "it is truncated or damaged, or $product $version is too old for it"
      begin_changes
      until [ "$(field lazyfree_pending_objects "$(cli info memory)")" = 0 ]; do sleep 0.1; done
      cli memory purge > /dev/null 2>&1 || true
    }

    # Prints the bytes that the server uses for what stays beside the dump.
    count_remaining_memory() {
      if [ -z "$only" ]; then field used_memory_startup "$info"; return; fi
      list_keys "$only" | sed 's/^/memory usage /' | cli -n "$only" | awk -v all="$(field used_memory "$info")" '{ all -= $1 } END { printf "%.0f", all }'
    }

    require_room_below_maxmemory() {
      limit=$(field maxmemory "$info")
      [ "$limit" != 0 ] && [ $(($(field used_memory "$info") + dump_bytes)) -gt "$limit" ] || return 0
      needed=$(($(count_remaining_memory) + dump_bytes))
      [ $needed -le "$limit" ] || give_up "the server would need about $(mebibytes $needed), and its maxmemory is $(field maxmemory_human "$info")"
    }

    # Sets `evicted`. A cache that was full may lose a few keys again. The keys of other databases must not go, so a load of one stops at once.
    check_evictions() {
      evicted=$(($(field evicted_keys "$1") - evicted_before))
      [ $evicted = 0 ] || { [ -z "$only" ] && [ $evicted -le $((keys_in_dump / 20)) ]; } || fail_load "it does not fit into maxmemory, and $evicted keys were evicted"
    }

    # Search indexes are not keys, and no command copies them. So `load` creates them again from what the converter tells about them.

    # The search module writes its indexes before the first key of an RDB file, and its dictionaries after the last one. This many bytes
    # of each end are searched.
    SEARCH_DATA_BYTES=$((4 << 20))

    # `encode` turns the words of a command into the protocol, as `redis-cli --pipe` reads it.
    LUA_ENCODE='
    local function encode(words)
      local parts = {"*" .. #words .. "\r\n"}
      for n, word in ipairs(words) do parts[n + 1] = "$" .. #word .. "\r\n" .. word .. "\r\n" end
      return table.concat(parts)
    end'

    # No command lists aliases and dictionaries, so their names have to come from the file. `read_module_values` returns the numbers and
    # strings that follow each occurrence of a module type's ID in a part of an RDB file.
    LUA_RDB='
    local INDEXES, DICTIONARIES = "\247\129\126\223\226\157\215\177", "\247\129\177\199\109\202\151\180"
    local function read_module_values(file, id)
      local at, values = 1, {}
      local function take(count)
        at = at + count
        assert(at <= #file + 1)
        return file:sub(at - count, at - 1)
      end
      -- Returns a length, or nil and the number of a special encoding.
      local function length()
        local first = take(1):byte()
        if first < 64 then return first elseif first < 128 then return (first - 64) * 256 + take(1):byte() end
        if first >= 192 then return nil, first - 192 end
        return (struct.unpack(first == 128 and ">I4" or ">I8", take(first == 128 and 4 or 8)))
      end
      local function decompress_lzf(stop)
        local bytes = {}
        while at < stop do
          local control = take(1):byte()
          if control < 32 then
            for _ = 0, control do bytes[#bytes + 1] = take(1) end
          else
            local count = math.floor(control / 32)
            if count == 7 then count = count + take(1):byte() end
            local distance = control % 32 * 256 + take(1):byte()
            for _ = 1, count + 2 do bytes[#bytes + 1] = bytes[#bytes - distance] end
          end
        end
        return table.concat(bytes)
      end
      local function text()
        local count, encoding = length()
        if count then return take(count) end
        if encoding < 3 then return tostring((struct.unpack("<i" .. 2 ^ encoding, take(2 ^ encoding)))) end
        count = length()
        length()
        return (decompress_lzf(at + count))
      end
      local function read_values()
        take(10)
        local kind = length()
        while kind ~= 0 do
          values[#values + 1] = kind == 5 and text():gsub("%z$", "") or kind == 4 and take(8) or kind == 3 and take(4) or length()
          kind = length()
        end
      end
      while file:find(id, at, true) do
        at = file:find(id, at, true)
        pcall(read_values)
      end
      return values
    end

    -- Lua gets many strings of the module as tables with the field `ok`.
    local function plain(reply)
      if type(reply) ~= "table" then return tostring(reply) end
      if reply.ok then return reply.ok end
      for n, item in ipairs(reply) do reply[n] = plain(item) end
      return reply
    end
    local function try(...) return plain(redis.pcall(...)) end
    local function by_name(list)
      local map = {}
      for n = 1, #list, 2 do map[list[n]] = list[n + 1] end
      return map
    end
    local function append(words, more) for _, word in ipairs(more) do words[#words + 1] = word end end'

    # Returns a line `CHECKSUM NAME` for the definition of each index in the RDB file ARGV[1]. The order of its parts is arbitrary.
    LUA_CHECKSUMS='
    local parts, lines, current = {}, {}, {}
    for _, name in ipairs(try("ft._list")) do parts[name] = {} end
    for _, value in ipairs(read_module_values(ARGV[1], INDEXES)) do
      current = parts[value] or current
      current[#current + 1] = tostring(value)
    end
    for name, values in pairs(parts) do
      table.sort(values)
      lines[#lines + 1] = redis.sha1hex(table.concat(values, " ")) .. " " .. name
    end
    return lines'

    # Returns the commands for the indexes, with their synonyms and aliases, and drops the indexes, which would slow the conversion down.
    LUA_INDEXES='
    local FLAGS = {CASESENSITIVE = 1, NOSTEM = 1, WITHSUFFIXTRIE = 1, INDEXEMPTY = 1, INDEXMISSING = 1, SORTABLE = 2, UNF = 2, NOINDEX = 2}
    local OPTIONS = {filter = "FILTER", default_language = "LANGUAGE", language_field = "LANGUAGE_FIELD", default_score = "SCORE",
      score_field = "SCORE_FIELD", payload_field = "PAYLOAD_FIELD"}
    local PARAMETERS = {data_type = "TYPE", reduced_dim = "REDUCE"}

    -- Older versions of FT.INFO lack this parameter of an HNSW index.
    local function find_ef_runtime(index, field)
      return by_name(by_name(try("ft.debug", "vecsim_info", index, field)).BACKEND_INDEX or {}).EF_RUNTIME
    end

    local function define_field(index, description)
      local words = {description[2], "AS", description[4], description[6]}
      local field, kind, properties, flags, n = description[4], description[6], {}, {{}, {}}, 7
      if field == description[2] then words = {field, kind} end
      while description[n] do
        local word = description[n]
        if FLAGS[word] then append(flags[FLAGS[word]], {word}) n = n + 1 else properties[word] = description[n + 1] n = n + 2 end
      end
      if kind == "VECTOR" then
        local algorithm, parameters = properties.algorithm, {}
        if algorithm == "HNSW" then properties.ef_runtime = properties.ef_runtime or find_ef_runtime(index, field) end
        if properties.compression == "NO_COMPRESSION" then properties.compression = nil end
        properties.algorithm = nil
        for name, value in pairs(properties) do append(parameters, {PARAMETERS[name] or name:upper(), value}) end
        append(words, {algorithm, tostring(#parameters)})
        append(words, parameters)
      else
        for name, value in pairs(properties) do
          if name == "coord_system" then append(words, {value}) elseif value ~= "" then append(words, {name, value}) end
        end
      end
      -- Only a query shows that a field is phonetic. The module uses the same algorithm for all languages.
      if kind == "TEXT" and type(try("ft.explain", index, "@" .. field:gsub("[%p%s]", "\\%0") .. ":(x)=>{$phonetic:true}")) == "string" then
        append(words, {"PHONETIC", "dm:en"})
      end
      append(words, flags[1])
      append(words, flags[2])
      return words
    end

    local function define_index(index)
      local about = by_name(try("ft.info", index))
      local definition = by_name(about.index_definition)
      local words = {"FT.CREATE", index, "ON", definition.key_type, "PREFIX", tostring(#definition.prefixes)}
      append(words, definition.prefixes)
      for name, option in pairs(OPTIONS) do
        if definition[name] then append(words, {option, definition[name]}) end
      end
      if definition.indexes_all == "true" then append(words, {"INDEXALL", "ENABLE"}) end
      append(words, about.index_options)
      if about.stopwords_list then
        append(words, {"STOPWORDS", tostring(#about.stopwords_list)})
        append(words, about.stopwords_list)
      end
      append(words, {"SCHEMA"})
      for _, description in ipairs(about.attributes) do append(words, define_field(index, description)) end
      return words
    end

    local commands, indexes = {}, try("ft._list")
    for _, index in ipairs(indexes) do
      local is_understood, words = pcall(define_index, index)
      if is_understood then append(commands, {encode(words)}) end
      for term, groups in pairs(by_name(try("ft.syndump", index))) do
        for _, group in ipairs(groups) do append(commands, {encode({"FT.SYNUPDATE", index, group, "SKIPINITIALSCAN", term})}) end
      end
    end
    for _, name in ipairs(read_module_values(ARGV[1], INDEXES)) do
      local index = type(name) == "string" and not name:find("%z") and by_name(try("ft.info", name)).index_name
      if index and index ~= name then append(commands, {encode({"FT.ALIASUPDATE", name, index})}) end
    end
    -- Without this option, a temporary index would take its documents with it.
    for _, index in ipairs(indexes) do try("ft.dropindex", index, "_FORCEKEEPDOCS") end
    return commands'

    LUA_DICTIONARIES='
    local commands, seen = {}, {}
    for _, name in ipairs(read_module_values(ARGV[1], DICTIONARIES)) do
      if type(name) == "string" and not seen[name] and not name:find("%z") then
        seen[name] = true
        for _, term in ipairs(try("ft.dictdump", name)) do append(commands, {encode({"FT.DICTADD", name, term})}) end
      end
    end
    return commands'

    # read_search_data head|tail SCRIPT [OPTION...] runs a script with one end of the converter's RDB file.
    read_search_data() {
      _end=$1 _script=$2
      shift 2
      "$_end" -c $SEARCH_DATA_BYTES "$work/dump.rdb" | converter "$@" -x eval "$LUA_ENCODE$LUA_RDB$_script" 0
    }

    # Sets `indexes` to their names, and writes the file indexes, unless the server has no search module.
    export_indexes() {
      indexes='' changed_indexes=''
      includes_database_0 && indexes=$(converter ft._list 2> /dev/null) || return 0
      read_search_data head "$LUA_CHECKSUMS" > "$work/checksums"
      { read_search_data head "$LUA_INDEXES" -d '' && read_search_data tail "$LUA_DICTIONARIES" -d ''; } > "$work/indexes"
    }

    # FT.INFO does not show every option. So the converter, which no longer needs its keys, creates the indexes again and saves them.
    # Sets `changed_indexes` to those whose definition then differs from that in the dump.
    compare_indexes() {
      [ -n "$indexes" ] || return 0
      converter flushall > /dev/null
      converter --pipe < "$work/indexes" > /dev/null 2>&1 || true
      converter save > /dev/null
      read_search_data head "$LUA_CHECKSUMS" > "$work/new-checksums"
      changed_indexes=$(grep -vxFf "$work/new-checksums" "$work/checksums" | cut -d ' ' -f 2-)
    }

    # is_listed NAME LINES
    is_listed() { case $NEWLINE$2$NEWLINE in *"$NEWLINE$1$NEWLINE"*) [ -n "$1" ];; *) return 1;; esac; }

    # drop_indexes LINES keeps their documents.
    drop_indexes() {
      printf '%s\n' "$1" | while IFS='' read -r index; do
        [ -z "$index" ] || cli ft.dropindex "$index" _FORCEKEEPDOCS > /dev/null 2>&1 || reply=$(cli ft.dropindex "$index" 2>&1) ||
          fail_load "the search index $index cannot be replaced ($reply)"
      done
    }

    # This precedes the keys, so that each is indexed as it arrives. An index that the server rejects does not keep the data from being restored.
    load_indexes() {
      [ -e "$work/indexes" ] || return 0
      printf '%s\n' "$old_indexes" | while IFS='' read -r index; do
        if is_listed "$index" "$indexes"; then drop_indexes "$index"; fi
      done
      send < "$work/indexes" || warn "The server has rejected a command for the search indexes: $obstacle"
      created=$(list_indexes cli)
      printf '%s\n' "$indexes" | while IFS='' read -r index; do
        if [ -n "$index" ] && ! is_listed "$index" "$created"; then
          warn "The search index $index was not restored. Create it again with FT.CREATE."
        elif is_listed "$index" "$changed_indexes"; then
          warn "The search index $index was restored without an option that FT.INFO does not show, such as TEMPORARY."
        fi
      done
    }

    # give_up REASON ends the load, before or after its first change.
    give_up() { if $has_begun; then fail_load "$1"; else fail "The dump cannot be loaded: $1. Nothing was changed."; fi; }

    # Sets `only` to the number of the one database that is restored, or to nothing.
    choose_database() {
      only=${GUARDIAN_DATABASE:-}
      case $only in *[!0-9]* | 0?*) give_up "the databases of $product have numbers such as 0, and none is called $only";; esac
    }

    # Search indexes exist only in database 0.
    includes_database_0() { [ "${only:-0}" = 0 ]; }

    require_empty() {
      count_keys "$only"
      case $info in *"# Keyspace"*) ;; *) refuse_unknown "INFO does not list the databases";; esac
      may_replace || [ "$keys" = 0 ] || refuse_data "$keys keys${only:+ in database $only}"
    }

    # Redis checks SETRANGE like every write, but an empty value creates no key.
    require_writable() {
      [ "$(field role "$info")" = master ] || fail "$GUARDIAN_POD is a replica. Load the dump in the primary."
      reply=$(cli setrange stateful-guardian:write-check 0 '' 2>&1) || case $reply in
        *OOM*) may_replace || give_up "the server has reached its maxmemory";;
        *) give_up "the server refuses writes ($reply)";;
      esac
    }

    # The folder is on the volume, because it gets as large as the data. A load that was killed has left its folder behind.
    create_work_folder() {
      find_data_folder
      for work in "$DATA_FOLDER"/guardian-load.*; do [ -d "/proc/${work##*.}" ] || rm -rf "$work"; done
      work=$DATA_FOLDER/guardian-load.$$ converter_socket=/guardian/converter.$$.sock converter_pid=''
      trap 'stop_converter; rm -rf "$work" "$converter_socket"' EXIT
      trap 'exit 143' TERM
      rm -rf "$work"
      mkdir -m 700 "$work" || give_up "$DATA_FOLDER is not writable"
    }

    # Removes the guardian's own keys from the converter, and sets `keys_in_dump`, which includes the keys that have expired since the dump.
    leave_out_own_keys() {
      state=$(converter info persistence)
      # Only the log of Valkey counts the hashes whose fields have all expired.
      expired_hashes=$(sed -n 's/.*all fields expired hashes: \([0-9]*\).*/\1/p' "$work/log")
      keys_in_dump=$(($(field rdb_last_load_keys_loaded "$state") + $(field rdb_last_load_keys_expired "$state") + ${expired_hashes:-0}))
      if has_only_own_fields converter; then keys_in_dump=$((keys_in_dump - 1)); fi
      if has_own_fields converter; then converter hdel guardian $OWN_FIELDS > /dev/null; fi
      if [ "$(converter del "$INCOMPLETE_KEY")" = 1 ]; then
        keys_in_dump=$((keys_in_dump - 1))
        warn "The dump was made of a database whose load was incomplete."
      fi
      includes_database_0 && has_own_fields cli || return 0
      case $(converter type guardian)/$(count_fields converter $OWN_FIELDS) in
        none/* | hash/0) ;;
        *) give_up "it has an application's key with the name guardian, in which this server's policy names the primary";;
      esac
    }

    # Sets `numbers` to the databases that are restored.
    find_databases() {
      numbers=$(list_databases converter)
      if [ -n "$only" ]; then
        if ! echo "$numbers" | grep -qx "$only"; then
          others=$(printf %s "$numbers" | tr '\n' ' ')
          give_up "it has no keys in database $only, or they have expired. Its databases with keys are: ${others:-none}"
        fi
        keys_in_dump=$(converter -n "$only" dbsize)
      fi
      for number in ${only:-$numbers}; do
        [ "$number" = 0 ] || reply=$(cli select "$number" 2>&1) || give_up "this server has no database $number. Raise its setting databases ($reply)"
      done
    }

    # Functions belong to no database, so a load of one database leaves them alone.
    export_functions() {
      functions=''
      [ -n "$only" ] || functions=$(list_functions converter)
      if [ -n "$functions" ]; then
        reply=$(cli function list 2>&1) || give_up "it has functions, and this server does not allow the command FUNCTION ($reply)"
        converter -D '' function dump > "$work/functions"
      fi
      converter function flush > /dev/null
    }

    convert_dump() {
      start_converter
      leave_out_own_keys
      find_databases
      export_indexes
      rm "$work/dump.rdb"
      export_functions
      for number in $numbers; do [ "$number" = "${only:-$number}" ] || converter -n "$number" flushdb > /dev/null; done
      numbers=${only:-$numbers}
      find_size_limits
      survey_keys
      require_room_below_maxmemory
      export_small_keys
      export_large_keys
      compare_indexes
      stop_converter
    }

    # Sends the commands on standard input to the server, and sets `obstacle` if one fails. The arguments are options of the client.
    send() {
      cli "$@" --pipe --pipe-timeout 0 > "$work/log" 2>&1 && return
      obstacle=$(grep -Ev '^(All data transferred|Last reply received)' "$work/log" | head -n 1)
      case $obstacle in
        BUSYKEY*) obstacle="a client has written one of its keys meanwhile, and that value was kept";;
        OOM*) obstacle="it does not fit into maxmemory";;
      esac
      return 1
    }

    # list_keys NUMBER prints the keys of a database in quotes, as the server reads them in a line of text.
    list_keys() { cli -n "$1" --no-raw --scan; }

    delete_keys() {
      for number in ${only:-$(list_databases cli)}; do
        list_keys "$number" > "$work/old-keys" 2> "$work/log" || fail_load "the keys of database $number cannot be listed: $(why_not_written)"
        own=''
        if [ "$number" = 0 ] && has_own_fields cli; then
          own='"guardian"'
          cli --no-raw hkeys guardian | sed 's/^[^"]*//' | grep -Evx "\"($(echo "$OWN_FIELDS" | tr ' ' '|'))\"" | sed 's/^/hdel guardian /' | send_or_fail 0
        fi
        # The server reads only lines of up to 64 KiB, so the client has to translate longer ones.
        : > "$work/long-keys"
        awk -v own="$own" -v mark="\"$INCOMPLETE_KEY\"" -v long="$work/long-keys" '
          $0 == own || $0 == mark || $0 == "" { next }
          length($0) > 60000 { print "unlink", $0 > long; next }
          { print "unlink", $0 }' "$work/old-keys" | send_or_fail "$number"
        cli -n "$number" < "$work/long-keys" > /dev/null
        rm "$work/old-keys"
      done
    }

    send_or_fail() { send -n "$1" || fail_load "in database $1, $obstacle"; }

    mark_as_incomplete() { cli sadd "$INCOMPLETE_KEY" "${only:-all}" > /dev/null; }

    # Without GUARDIAN_REPLACE, no key is ever deleted.
    begin_changes() {
      ! $has_begun || return 0
      # The conversion has taken time, in which an application may have started.
      require_empty
      require_writable
      old_functions='' old_indexes=''
      [ -n "$only" ] || old_functions=$(list_functions cli) || refuse_unknown "its functions cannot be listed"
      ! includes_database_0 || old_indexes=$(list_indexes cli) || refuse_unknown "its search indexes cannot be listed"
      if may_replace; then
        reply=$(cli scan 0 2>&1 && cli unlink stateful-guardian:write-check 2>&1) ||
          give_up "replacing the data needs the commands SCAN and UNLINK (${reply##*"$NEWLINE"})"
      fi
      # A client that fetches a dump has the port 0.
      replicas=$(echo "$info" | grep -c '^slave[0-9]*:.*,port=[1-9]') || true
      begin_load
      has_begun=true
      rm -f "$LOAD_RECORD"
      if may_replace; then
        # A server at its maxmemory accepts the mark only when its keys are gone.
        mark_as_incomplete 2> /dev/null || true
        drop_indexes "$old_indexes"
        old_indexes=''
        delete_keys
      fi
      mark_as_incomplete
    }

    # A library of the installation gives way if the dump has its name, or that of one of its functions.
    load_functions() {
      printf '%s\n' "$functions" -- "$old_functions" | awk -v all="${GUARDIAN_REPLACE:-}" '
        $0 == "--" { is_old = 1 }
        NF != 2 { next }
        !is_old { libraries[$1]; names[tolower($2)]; next }
        (all == "true" || $1 in libraries || tolower($2) in names) && !seen[$1]++ { print "function delete", $1 }' | send_or_fail 0
      [ -z "$functions" ] || reply=$(cli -x function restore < "$work/functions" 2>&1) || fail_load "its functions were rejected ($reply)"
    }

    # Waiting for the replicas after each batch keeps their output buffers small. The server would otherwise disconnect them.
    load_keys() {
      state=$(cli info stats replication) batch=0 can_wait=true
      evicted_before=$(field evicted_keys "$state")
      cli wait 0 1 > /dev/null 2>&1 || can_wait=false
      while [ $((batch += 1)) -le "$batches" ]; do
        online=$(echo "$state" | grep -c '^slave[0-9]*:.*state=online.*lag=[0-2][^0-9]') || true
        {
          read -r number && read -r _
          { cat; if $can_wait; then printf 'wait %s 5000\r\n' "$online"; fi; } | send_or_fail "$number"
        } < "$work/keys.$batch"
        rm "$work/keys.$batch"
        state=$(cli info stats replication)
        check_evictions "$state"
      done
      send < "$work/large-keys" || fail_load "$obstacle"
      rm "$work/large-keys"
      check_evictions "$(cli info stats)"
      [ "$evicted" = 0 ] || warn "The server has reached its maxmemory during the load, and has evicted $evicted of $keys_in_dump keys."
    }

    # Waits for as many replicas as were connected before the load, as long as one of them is being sent a full copy, and else for a minute.
    wait_for_replicas() {
      goal=$(field master_repl_offset "$(cli info replication)") tries=0
      while state=$(cli info replication); do
        complete=$(echo "$state" | awk -F 'offset=' -v goal="$goal" '/^slave[0-9]+:.*state=online/ && $2 + 0 >= goal + 0 { n++ } END { print n + 0 }')
        [ "$complete" -lt "$replicas" ] || return 0
        case $state in *state=wait_bgsave* | *state=send_bulk*) ;; *) tries=$((tries + 1));; esac
        if [ $tries -gt 300 ]; then
          warn "Only $complete of $replicas replicas have confirmed the restored data so far."
          return
        fi
        sleep 0.2
      done
    }

    finish_load() {
      if [ -n "$only" ]; then cli srem "$INCOMPLETE_KEY" "$only"; else cli del "$INCOMPLETE_KEY"; fi > /dev/null
      count_keys "$only"
      echo "$(field run_id "$info") $keys_in_dump $(($(count_expirations) + keys))" > "$LOAD_RECORD"
      # The next save point may be an hour away.
      if has_save_points; then
        save_in_background || warn "The restored data is not in a snapshot until the next save point, because BGSAVE has failed: $obstacle."
      fi
      wait_for_replicas
    }

    load() {
      has_begun=false
      choose_database
      require_writable
      require_empty
      create_work_folder
      cat > "$work/dump.rdb" || give_up "it does not fit into $DATA_FOLDER"
      case $(head -c 5 "$work/dump.rdb" | tr -d '\0') in REDIS | VALKE) ;; *) give_up "standard input is not an RDB file";; esac
      make_room_for_converter
      convert_dump
      begin_changes
      load_functions
      load_indexes
      load_keys
      finish_load
    }

    # A server does not start with damaged files, so it is enough that it answers with data.
    verify() {
      require_no_failed_load
      count_keys
      if [ "$keys" = 0 ] && have_loaded_keys_expired; then
        echo "0 keys, because all $keys_in_dump keys of the backup have expired since it was made"
      else
        report_content "$keys" "$keys keys"
      fi
    }

    # Any numbered database may be empty by the time of a restore, because keys expire. So there is only one line with the totals.
    inventory() {
      count_keys
      bytes=$(field used_memory_dataset "$info")
      [ "$keys" != 0 ] || bytes=0
      functions=$(list_functions cli)
      indexes=$(list_indexes cli)
      printf 'version\t%s\ndatabase\t\t%s\t%s\n' "$product $version" "$bytes" "$keys"
      printf '%s\n' "$functions" | awk 'NF && !seen[$1]++ { print "object\t\tfunction library\t" $1 } NF > 1 { print "object\t\tfunction\t" $2 }'
      printf '%s\n' "$indexes" | awk 'NF { gsub(/[\t\r]/, " "); print "object\t\tsearch index\t" $0 }'
    }

    wait_for_server < /dev/null
    if ! info=$(cli info 2>&1); then
      [ "$GUARDIAN_HOOK" != tasks.load ] || refuse_unknown "INFO has failed ($info)"
      fail "Redis does not answer INFO: $info"
    fi
    product=Valkey version=$(field valkey_version "$info")
    [ -n "$version" ] || product=Redis version=$(field redis_version "$info")
    [ "$(field cluster_enabled "$info")" != 1 ] || fail "$GUARDIAN_POD has only one shard of a Redis Cluster. Back that up with guardian snapshot."
    case $version in [1-6].*) fail "This task needs Redis 7 or newer. Back older versions up with guardian snapshot.";; esac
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

    cli() { $REDIS_CLI -e "$@"; }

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
