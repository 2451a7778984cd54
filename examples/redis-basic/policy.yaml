# Policy for the StatefulSet redis, with Redis 6.2 or later, or Valkey. Apply it before the StatefulSet.
# The chart or Redis Cluster chooses the primary. The guardian updates and drains one pod at a time, and waits until it has caught up.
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
      quorum: all-but-one
      disruptionBudget: true
    role:
      script: role.sh
    writes:
      script: writes.sh
      on: "role:primary"
      every: 10s
      timeout: 5s
    identity: {script: inspect.sh, every: 10s}
    inspect: {script: inspect.sh, every: 30s, timeout: 20s}
    update: {strategy: guarded}
    hooks:
      # The timeout includes the time in which Redis loads and copies its data.
      rejoin:
        script: rejoin.sh
        firstStart: true
        timeout: 1h
        retries: 3
        backoff: 2s
      # It acts only in Redis Cluster, which has several primaries and so cannot use `switchover`.
      preStop:
        script: cluster-failover.sh
        timeout: 10s
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: "role:primary", timeout: 24h}
      verify: {script: backup.sh, target: "role:primary", timeout: 12h}
      inventory: {script: backup.sh, target: "role:primary", timeout: 10m}
      preflight: {script: preflight.sh}
      reload-certificate: {script: inspect.sh, timeout: 1m, retries: 2}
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
    - name: tls_certificate_expiry_timestamp_seconds
      type: gauge
      help: End of validity of the certificate that clients see
      labels: [port]
      script: inspect.sh
      every: 30s
      timeout: 20s
    - name: tls_certificate_files_changed
      type: gauge
      help: "1 if the TLS files have changed since the server loaded them"
      script: inspect.sh
      every: 30s
      timeout: 20s
    rules:
    - name: renewed-certificate
      when: {metric: tls_certificate_files_changed, above: 0}
      do: [{run: reload-certificate}]
    drill:
      write: {script: drill.sh}
      session: {script: drill.sh}
      list: {script: drill.sh}
      fill: {script: drill.sh}
      # Redis acknowledges a write before a replica or the disk has it.
      loss: unreplicated
  role.sh: |
    #!/bin/sh
    # Prints `primary` or `replica`. Redis Cluster has one primary for each shard.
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
    info=$(cli info replication)
    case $info in *role:master*) echo primary;; *role:slave*) echo replica;; *) fail "Redis does not tell its role: $info";; esac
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

    cli() { $REDIS_CLI -e "$@"; }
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
    # Waits until this pod has loaded its data and, as a replica, has caught up with its primary.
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
    # Finds out where and how the server keeps its data, also if CONFIG is renamed or forbidden. It needs client.sh, and INFO in `info`.
    # The output of `preflight`, and its check of the volumes.

    # config_value NAME prints a setting, and fails if CONFIG is renamed or forbidden.
    config_value() { _reply=$(cli config get "$1" 2> /dev/null) && echo "$_reply" | sed -n 2p; }

    # ping_as USER PASSWORD OPTION... prints the answer of a server.
    ping_as() (
      _user=$1 _password=$2
      shift 2
      unset REDISCLI_AUTH
      [ "${_user:-default}" = default ] || set -- "$@" --user "$_user"
      set -- timeout 3 ${REDIS_CLI% --user *} "$@" ping
      if [ -n "$_password" ]; then REDISCLI_AUTH=$_password "$@"; else "$@"; fi 2>&1 || true
    )

    # After an upgrade with a new password, waiting is useless: the primary gets that password only when it restarts, too.
    end_if_primary_has_other_password() {
      [ "$(field master_link_status "$info")" = down ] || return 0
      setting_of masterauth
      password=$(config_value masterauth) || password=${value:-${REDISCLI_AUTH:-}}
      setting_of masteruser
      user=$(config_value masteruser) || user=$value
      source=$(field master_host "$info")
      case $(ping_as "$user" "$password" -h "$source" -p "$(field master_port "$info")") in
      *WRONGPASS* | *NOAUTH* | *"without any password"*)
        fail "The primary $source rejects the password of this replica. If the password has changed, the primary has to restart, too. [primary-has-other-password]";;
      esac
    }

    # A former primary of Redis Cluster learns of its successor before it reports the state `ok`, so the state is checked first.
    is_back() {
      state=$(cli cluster info 2> /dev/null) || state=''
      case $state in *cluster_state:fail*)
        obstacle="Redis Cluster is down, or this pod is not part of it. CLUSTER NODES shows which nodes it misses"
        return 1;;
      esac
      has_caught_up || { end_if_primary_has_other_password; return 1; }
    }

    wait_for_server
    wait_until is_back
  cluster-failover.sh: |
    #!/bin/sh
    # Runs before a pod stops. In a primary of Redis Cluster, it asks a replica to take over, so that the shard is not down until the
    # others notice. Redis pauses the clients until that replica has all data. Everywhere else, this script does nothing.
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
    nodes=$(cli cluster nodes 2> /dev/null) || exit 0
    own=$(echo "$nodes" | awk '$3 ~ "myself,master" { print $1 }')
    replicas=$(echo "$nodes" | awk -v own="$own" '$4 == own && $3 !~ "fail|noaddr" && $8 == "connected" { sub("@.*", "", $2); print $2 }')
    [ -n "$replicas" ] || exit 0

    ask_replica() { timeout 1 $REDIS_CLI -e -h "${replica%:*}" -p "${replica##*:}" "$@" 2> /dev/null; }

    for replica in $replicas; do
      [ "$(field master_link_status "$(ask_replica info replication)")" = up ] || continue
      ask_replica cluster failover > /dev/null || continue
      # Redis gives up after five seconds.
      end=$(($(date +%s) + 6))
      until [ "$(field role "$(cli info replication)")" = slave ]; do
        [ "$(date +%s)" -lt $end ] || fail "The replica $replica has not taken over, so Redis Cluster will elect one after cluster-node-timeout"
        sleep 0.1
      done
      exit 0
    done
    fail "No replica of this shard is in sync, so the shard is down until this pod is back"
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

    cli() { $REDIS_CLI -e "$@"; }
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
    # Finds out where and how the server keeps its data, also if CONFIG is renamed or forbidden. It needs client.sh, and INFO in `info`.
    # The output of `preflight`, and its check of the volumes.

    ok() { echo "ok: $*"; }
    warning() { echo "warning: $*"; }
    error() { echo "error: $*"; }

    # storage_of FOLDER prints `volume`, or the kind of temporary storage that holds the folder. The last mount above the folder counts.
    storage_of() {
      awk -v folder="$1/" '
        index(folder, ($5 == "/" ? "" : $5) "/") == 1 && length($5) >= longest { longest = length($5); source = $4; target = $5; line = $0 }
        END {
          if (target == "/") print "the file system of the container"
          else if (index(source, "kubernetes.io~empty-dir") || index(line, " - tmpfs ")) print "an emptyDir"
          else if (source ~ "containers/[0-9a-f]+/(userdata/)?volumes/") print "a volume that the image declares for " target
          else print "volume"
        }' /proc/self/mountinfo
    }

    # config_value NAME prints a setting, and fails if CONFIG is renamed or forbidden.
    config_value() { _reply=$(cli config get "$1" 2> /dev/null) && echo "$_reply" | sed -n 2p; }

    # Sets `folder`. It fails if that is only a guess.
    find_folder() {
      if folder=$(config_value dir) && [ -n "$folder" ]; then return; fi
      if [ -n "$server_process" ] && folder=$(readlink "$server_process/cwd" 2> /dev/null); then return; fi
      find_data_folder
      folder=$DATA_FOLDER
      return 1
    }

    is_on_volume() { [ "$(storage_of "$folder")" = volume ]; }

    has_snapshot() { [ "$(echo "$folder"/*.rdb)" != "$folder/*.rdb" ]; }

    # Prints `on`, `off` or nothing, according to the configuration files.
    configured_snapshots() { awk '$1 == "save" && answer != "on" { answer = $2 ~ /^[0-9]/ ? "on" : "off" } END { print answer }' $config_files /dev/null; }

    # Succeeds if the server has neither an append-only file nor a save point. Arguments may override the configuration files, so without
    # CONFIG, these count only if there is no snapshot.
    saves_nothing() {
      [ "$(field aof_enabled "$info")" != 1 ] || return 1
      if _points=$(config_value save); then [ -z "$_points" ]; else ! has_snapshot && [ "$(configured_snapshots)" = off ]; fi
    }

    # Logs in as a client does, with each password that the pod has. Redis neither logs a rejected login nor locks an account.
    # Prints the address at which clients reach this pod, as the kubelet has written it down. In the host's network, it prints nothing.
    own_address() {
      awk -v pod="$GUARDIAN_POD" '$1 !~ /^(#|127[.]|::1$)/ { for (n = 2; n <= NF; n++) if ($n == pod) { print $1; exit } }' /etc/hosts 2> /dev/null || true
    }

    # ping_as USER PASSWORD OPTION... prints the answer of a server.
    ping_as() (
      _user=$1 _password=$2
      shift 2
      unset REDISCLI_AUTH
      [ "${_user:-default}" = default ] || set -- "$@" --user "$_user"
      set -- timeout 3 ${REDIS_CLI% --user *} "$@" ping
      if [ -n "$_password" ]; then REDISCLI_AUTH=$_password "$@"; else "$@"; fi 2>&1 || true
    )

    # The variables do not say whose password it is, so it may be that of any user.
    is_password_of_a_user() { cli acl list 2> /dev/null | grep ' on ' | grep -qF "#$(printf %s "$1" | sha256sum | cut -c 1-64)"; }

    # report_password SOURCE PASSWORD
    report_password() {
      case $NEWLINE$tried in *"$NEWLINE$2$NEWLINE"*) return 0;; esac
      [ -n "$2" ] || return 0
      tried=$tried$2$NEWLINE account=${HOOK_USER:-${REDIS_USERNAME:-${VALKEY_USERNAME:-default}}} _answer=''
      case $REDIS_CLI in *" --user "*) [ "$2" != "${REDISCLI_AUTH:-}" ] || account=${REDIS_CLI##* --user };; esac
      [ -z "$address" ] || _answer=$(ping_as "$account" "$2" -h "$address")
      _unchecked="warning: The password in $1 was not checked, because"
      case $_answer in
      *WRONGPASS*)
        if is_password_of_a_user "$2"; then echo "$_unchecked it belongs to another user than $account. [not-checked]"; else
          echo "error: Redis rejects the password of the user $account in $1. The Secret may have changed since the server read it at its start. Restore the Secret, or restart the pods, so that they use the new password. [password-rejected]"
        fi;;
      *"without any password"*) echo "$_unchecked the server asks for none. [not-checked]";;
      PONG | NOPERM* | LOADING* | MASTERDOWN* | BUSY*) echo "ok: Clients can log in as $account with the password in $1.";;
      *) echo "$_unchecked the server cannot be asked at the pod's own address. [not-checked]";;
      esac
    }

    report_client_logins() {
      address=$(own_address) tried=''
      for _file in "${REDIS_PASSWORD_FILE:-}" "${VALKEY_PASSWORD_FILE:-}" "${HOOK_PASSWORD_FILE:-}"; do
        if [ -r "$_file" ]; then report_password "the file $_file" "$(head -n 1 "$_file")"; fi
      done
      report_password 'the variable REDIS_PASSWORD' "${REDIS_PASSWORD:-}"
      report_password 'the variable VALKEY_PASSWORD' "${VALKEY_PASSWORD:-}"
      report_password 'the variable REDISCLI_AUTH' "$given_password"
      report_password 'the variable VALKEYCLI_AUTH' "$given_valkey_password"
    }

    # Sets `info` for the other checks. Without a login, it ends the script.
    check_login() {
      case $REDIS_CLI in *--tls*) _how="port $REDIS_PORT with TLS";; *) _how="port $REDIS_PORT";; esac
      report_client_logins
      if info=$(cli info 2>&1); then echo "ok: The hooks can query the server on $_how."; else
        case $info in
        *NOAUTH* | *WRONGPASS*) echo "error: $NO_LOGIN. [not-checked]";;
        *NOPERM*) echo "error: The user of the hooks may not run INFO. Set with.user and with.passwordFile to an administrator. [not-checked]";;
        *) echo "error: Redis does not answer on $_how (${info%%"$NEWLINE"*}). Set with.port, and for TLS with.tlsFolder. [not-checked]";;
        esac
        exit 0
      fi
      case $REDIS_CLI in *--insecure*) echo "warning: The hooks find no CA certificate, so they do not verify the servers. Set with.tlsFolder to a folder with ca.crt. [not-checked]";; esac
    }

    # It needs no login.
    check_folder() {
      find_folder || true
      if is_on_volume; then echo "ok: The data folder $folder is on a volume."; else
        echo "warning: The data folder $folder is not on a persistent volume, so each new pod starts empty, and its replicas copy that. Turn on persistence in the chart. [data-not-on-volume]"
      fi
    }

    check_persistence() {
      _advice="Run CONFIG SET appendonly yes in each pod, and then add appendonly yes to the chart's configuration."
      if [ "$(field aof_enabled "$info")" = 1 ]; then
        echo "ok: Redis has an append-only file, so its data survives a crash."
      elif saves_nothing; then
        echo "warning: Redis saves no data, so a restarted primary is empty, and its replicas copy that. Unless it is a cache: $_advice [not-persistent]"
      elif ! config_value save > /dev/null && ! has_snapshot && [ "$(configured_snapshots)" != on ]; then
        echo "warning: Redis has written no file, and the hooks may not run CONFIG to see whether it will. So a restarted primary may be empty. Unless it is a cache, turn on snapshots or appendonly. [not-persistent]"
      else
        echo "warning: Redis has only snapshots, so a crashed primary loses all writes since the last one, also in its replicas. $_advice [loses-writes]"
      fi
    }

    check_replication() {
      _source=$(field master_host "$info") _replicas=$(field connected_slaves "$info")
      if [ "$(field master_link_status "$info")" = up ]; then
        echo "ok: This pod replicates $_source."
      elif [ -n "$_source" ]; then
        echo "error: This replica is not connected to its primary $_source, so an update would stop here. Check that pod, masterauth, and the log of this container. [not-replicating]"
      elif [ "${_replicas:-0}" -gt 0 ]; then
        echo "ok: This pod is a primary, and $_replicas of its replicas are connected."
      elif [ "${GUARDIAN_REPLICAS:-1}" -gt 1 ]; then
        echo "warning: This pod is a primary without a replica, so its data is unavailable while it restarts. Check whether the other pods are meant to replicate it. [no-replica]"
      fi
    }

    # Sentinel keeps a named connection to each server that it watches.
    check_who_elects() {
      if [ "$(field cluster_enabled "$info")" = 1 ]; then
        case $(cli cluster info 2>&1) in
        *cluster_state:ok*) echo "ok: Redis Cluster chooses the primaries, and serves all slots.";;
        *) echo "error: Redis Cluster is down, or this pod is not part of it, so an update would stop here. CLUSTER NODES shows which nodes it misses. [cluster-down]";;
        esac
      elif cli client list type pubsub 2> /dev/null | grep -q ' name=sentinel-'; then
        echo "error: Sentinel watches this server, and this policy would stop the primary without asking it. Use the policy redis-sentinel. [other-manager]"
      else
        echo "ok: Neither Sentinel nor Redis Cluster moves the primary."
      fi
    }

    check_folder
    check_login
    check_persistence
    check_replication
    check_who_elects
  inspect.sh: |
    #!/bin/sh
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
    # Finds out where and how the server keeps its data, also if CONFIG is renamed or forbidden. It needs client.sh, and INFO in `info`.
    # The output of `preflight`, and its check of the volumes.

    ok() { echo "ok: $*"; }
    warning() { echo "warning: $*"; }
    error() { echo "error: $*"; }

    # storage_of FOLDER prints `volume`, or the kind of temporary storage that holds the folder. The last mount above the folder counts.
    storage_of() {
      awk -v folder="$1/" '
        index(folder, ($5 == "/" ? "" : $5) "/") == 1 && length($5) >= longest { longest = length($5); source = $4; target = $5; line = $0 }
        END {
          if (target == "/") print "the file system of the container"
          else if (index(source, "kubernetes.io~empty-dir") || index(line, " - tmpfs ")) print "an emptyDir"
          else if (source ~ "containers/[0-9a-f]+/(userdata/)?volumes/") print "a volume that the image declares for " target
          else print "volume"
        }' /proc/self/mountinfo
    }

    # config_value NAME prints a setting, and fails if CONFIG is renamed or forbidden.
    config_value() { _reply=$(cli config get "$1" 2> /dev/null) && echo "$_reply" | sed -n 2p; }

    # Sets `folder`. It fails if that is only a guess.
    find_folder() {
      if folder=$(config_value dir) && [ -n "$folder" ]; then return; fi
      if [ -n "$server_process" ] && folder=$(readlink "$server_process/cwd" 2> /dev/null); then return; fi
      find_data_folder
      folder=$DATA_FOLDER
      return 1
    }

    is_on_volume() { [ "$(storage_of "$folder")" = volume ]; }

    has_snapshot() { [ "$(echo "$folder"/*.rdb)" != "$folder/*.rdb" ]; }

    # Prints `on`, `off` or nothing, according to the configuration files.
    configured_snapshots() { awk '$1 == "save" && answer != "on" { answer = $2 ~ /^[0-9]/ ? "on" : "off" } END { print answer }' $config_files /dev/null; }

    # Succeeds if the server has neither an append-only file nor a save point. Arguments may override the configuration files, so without
    # CONFIG, these count only if there is no snapshot.
    saves_nothing() {
      [ "$(field aof_enabled "$info")" != 1 ] || return 1
      if _points=$(config_value save); then [ -z "$_points" ]; else ! has_snapshot && [ "$(configured_snapshots)" = off ]; fi
    }

    # Prints when the server started, as Unix time.
    start_time() {
      _now=$(field server_time_usec "$info")
      echo $((${_now:-$(date +%s)000000} / 1000000 - $(field uptime_in_seconds "$info")))
    }
    # Logs in as a client does, with each password that the pod has. Redis neither logs a rejected login nor locks an account.
    # Prints the address at which clients reach this pod, as the kubelet has written it down. In the host's network, it prints nothing.
    own_address() {
      awk -v pod="$GUARDIAN_POD" '$1 !~ /^(#|127[.]|::1$)/ { for (n = 2; n <= NF; n++) if ($n == pod) { print $1; exit } }' /etc/hosts 2> /dev/null || true
    }

    # ping_as USER PASSWORD OPTION... prints the answer of a server.
    ping_as() (
      _user=$1 _password=$2
      shift 2
      unset REDISCLI_AUTH
      [ "${_user:-default}" = default ] || set -- "$@" --user "$_user"
      set -- timeout 3 ${REDIS_CLI% --user *} "$@" ping
      if [ -n "$_password" ]; then REDISCLI_AUTH=$_password "$@"; else "$@"; fi 2>&1 || true
    )

    # The variables do not say whose password it is, so it may be that of any user.
    is_password_of_a_user() { cli acl list 2> /dev/null | grep ' on ' | grep -qF "#$(printf %s "$1" | sha256sum | cut -c 1-64)"; }

    # report_password SOURCE PASSWORD
    report_password() {
      case $NEWLINE$tried in *"$NEWLINE$2$NEWLINE"*) return 0;; esac
      [ -n "$2" ] || return 0
      tried=$tried$2$NEWLINE account=${HOOK_USER:-${REDIS_USERNAME:-${VALKEY_USERNAME:-default}}} _answer=''
      case $REDIS_CLI in *" --user "*) [ "$2" != "${REDISCLI_AUTH:-}" ] || account=${REDIS_CLI##* --user };; esac
      [ -z "$address" ] || _answer=$(ping_as "$account" "$2" -h "$address")
      _unchecked="warning: The password in $1 was not checked, because"
      case $_answer in
      *WRONGPASS*)
        if is_password_of_a_user "$2"; then echo "$_unchecked it belongs to another user than $account. [not-checked]"; else
          echo "error: Redis rejects the password of the user $account in $1. The Secret may have changed since the server read it at its start. Restore the Secret, or restart the pods, so that they use the new password. [password-rejected]"
        fi;;
      *"without any password"*) echo "$_unchecked the server asks for none. [not-checked]";;
      PONG | NOPERM* | LOADING* | MASTERDOWN* | BUSY*) echo "ok: Clients can log in as $account with the password in $1.";;
      *) echo "$_unchecked the server cannot be asked at the pod's own address. [not-checked]";;
      esac
    }

    report_client_logins() {
      address=$(own_address) tried=''
      for _file in "${REDIS_PASSWORD_FILE:-}" "${VALKEY_PASSWORD_FILE:-}" "${HOOK_PASSWORD_FILE:-}"; do
        if [ -r "$_file" ]; then report_password "the file $_file" "$(head -n 1 "$_file")"; fi
      done
      report_password 'the variable REDIS_PASSWORD' "${REDIS_PASSWORD:-}"
      report_password 'the variable VALKEY_PASSWORD' "${VALKEY_PASSWORD:-}"
      report_password 'the variable REDISCLI_AUTH' "$given_password"
      report_password 'the variable VALKEYCLI_AUTH' "$given_valkey_password"
    }
    # Serves `identity`, `inspect`, and the certificate's metrics and task. They share a script, because each copy of client.sh counts towards
    # the size of the policy. It needs storage.sh and logins.sh.
    # Redis has no identifier of its data, so this finds out whether the start of the server found any keys. It needs storage.sh.
    # KEEPS_DATA is set by a policy that has a key of its own, and that writes a snapshot before each stop.

    # Later snapshots and rewrites destroy the evidence, so the first answer is kept: `found`, `nothing`, or the time of a file without keys.
    START_NOTE=/guardian/redis-start

    # Prints when each of these files was written, the oldest first.
    times_of() { stat -L -c %Y "$@" 2> /dev/null | sort -n; }

    judge_snapshot() {
      _name=$(config_value dbfilename) || _name=''
      if [ -n "$_name" ]; then set -- "$folder/$_name"; else set -- "$folder"/*.rdb; fi
      _time=$(times_of "$@" | tail -n 1)
      # Redis 6.2 does not count what it has loaded. In a snapshot, each database with keys begins with FE, its number, and FB.
      if [ -z "$loaded" ]; then
        if ! $is_folder_known || [ ! -r "$folder" ]; then echo found; return; fi
        if [ -n "$_time" ] && { [ "$(cat "$@" | head -c 4096 | wc -c)" = 4096 ] || od -An -v -tx1 "$@" | tr -d '\n' | grep -q ' fe .. fb'; }; then
          echo found; return
        fi
      fi
      if [ -n "$_time" ] && { [ "$_time" -le "$started" ] || [ "$(field rdb_saves "$info")" = 0 ]; }; then echo "$_time"; else echo nothing; fi
    }

    # Redis does not count the keys that the commands of an append-only file create. So the question is whether that file is new.
    judge_append_only_file() {
      _name=$(config_value appenddirname) || _name=''
      _times=$(times_of "$folder/${_name:-appendonlydir}"/* "$folder"/*.aof)
      case $(field aof_last_rewrite_time_sec "$info")/$(field aof_rewrite_in_progress "$info")$(field aof_rewrite_scheduled "$info") in -1/00)
        if [ -z "$loaded" ]; then
          [ "$(field aof_base_size "$info")" != 0 ] || { echo nothing; return; }
        else
          _oldest=$(times_of "$folder/${_name:-appendonlydir}"/* | head -n 1)
          [ "${_oldest:-0}" -lt $((started - 1)) ] || { echo nothing; return; }
        fi;;
      esac
      if [ "$size" = 0 ] && [ -n "$_times" ]; then echo "$_times" | tail -n 1; else echo found; fi
    }

    judge_start() {
      started=$(start_time) loaded=$(field rdb_last_load_keys_loaded "$info") _expired=$(field rdb_last_load_keys_expired "$info")
      if [ $((${loaded:-0} + ${_expired:-0})) -gt "$own_keys" ] || ! command -v stat > /dev/null; then
        echo found
      elif [ "$(field aof_enabled "$info")" = 1 ]; then
        judge_append_only_file
      else
        judge_snapshot
      fi
    }

    # Succeeds if the data comes from another server. Redis 6.2 only tells whether it has been a replica.
    has_copied_a_primary() {
      case $(field master_link_status "$info")/$(field total_net_repl_input_bytes "$info") in
      up/* | */[1-9]*) return 0;;
      /) [ "$(field second_repl_offset "$info")" != -1 ];;
      *) return 1;;
      esac
    }

    # A node that joins a Redis Cluster is meant to be empty. The nodes of a new cluster get their slots by ADDSLOTS instead.
    is_new_shard() {
      [ "$(field cluster_enabled "$info")" = 1 ] || return 1
      case $(cli cluster info) in
      *cluster_slots_assigned:0*) return 0;;
      *_meet_*) ! cli info commandstats | grep -q '^cmdstat_cluster|addslots';;
      *) return 1;;
      esac
    }

    print_identity() {
      size=$(echo "$info" | awk -F '[=,]' '/^db[0-9]+:keys=/ { sum += $2 } END { printf "%.0f", sum }') own_keys=0
      if [ -n "${KEEPS_DATA:-}" ] && [ "$size" != 0 ] && [ "$(cli exists guardian)" = 1 ]; then own_keys=1 size=$((size - 1)); fi
      if find_folder; then is_folder_known=true; else is_folder_known=false; fi
      run=$(field run_id "$info")
      { read -r noted_run noted < $START_NOTE; } 2> /dev/null && [ "$noted_run" = "$run" ] || noted=''
      if has_copied_a_primary; then start=found; else start=${noted:-$(judge_start)}; fi
      [ "$start" = "$noted" ] || { echo "$run $start" > $START_NOTE; } 2> /dev/null || true
      if [ "$start" != found ] && [ "$(field role "$info")" = master ] && ! is_new_shard; then
        echo "created: $run"
        [ "$start" = nothing ] || echo "emptied: $start"
      fi
      echo "size: $size"
      if { $is_folder_known && ! is_on_volume; } || { [ -z "${KEEPS_DATA:-}" ] && saves_nothing; }; then echo "persistence: none"; fi
    }
    # Has Redis load a renewed certificate, and measures when the one that it serves expires. It needs storage.sh.
    # Notices renewed TLS files, has the server load them, and finds out when the certificate that clients see expires.
    #
    # One script serves the task `reload-certificate` and the metrics `tls_certificate_expiry_timestamp_seconds`, with the label `port`, and
    # `tls_certificate_files_changed`. A rule runs the task when the latter is above 0, so the history has records only of renewals, and
    # none without TLS. The script ends with `run_certificate_hook`, and before that, it provides:
    #
    #   certificate_files   the certificate, its key and the authorities, one path on each line. It is empty without TLS
    #   server_start        when the server started, as Unix time
    #   server_run          a word that changes with each start of the server
    #   tls_port            the port, which is the label of the expiry
    #   load_certificate    a function that makes the server load the files. It fails with a message if the server keeps the old ones
    #   served_expiry       a function that prints the end of validity as Unix time, or nothing if it cannot be found out
    RELOAD_NOTE=/guardian/certificate-reload EXPIRY_NOTE=/guardian/certificate-expiry

    # describe_files FORMAT prints a line of stat for each file. The kubelet renews a Secret by changing a link, so links are followed.
    describe_files() {
      printf '%s\n' "$certificate_files" | while IFS='' read -r _file; do
        if [ -e "$_file" ]; then stat -L -c "$1" "$_file"; fi
      done
    }

    files_version() { describe_files %i.%s.%Y | tr '\n' /; }

    # Succeeds if the server has neither started with the present files nor been given them. For two minutes after an attempt, it fails, so
    # that the rule ends, and can be triggered again. Files that the server has refused are tried again after an hour.
    has_new_certificate_files() {
      if { read -r _time _run _version _result < $RELOAD_NOTE; } 2> /dev/null && [ "$_run" = "$server_run" ]; then
        _age=$(($(date +%s) - _time))
        [ $_age -ge 120 ] && { [ "$_version" != "$(files_version)" ] || { [ "$_result" != loaded ] && [ $_age -ge 3600 ]; }; }
      else
        describe_files %Z | awk -v start="$server_start" '$1 >= start { is_new = 1 } END { exit !is_new }'
      fi
    }

    note_reload() { { echo "$(date +%s) $server_run $_version $1" > $RELOAD_NOTE; } 2> /dev/null || true; }

    reload_certificate() {
      _version=$(files_version)
      note_reload tried
      (load_certificate) || exit 1
      note_reload loaded
      echo "The server has loaded its certificate again."
    }

    # A server logs a handshake that is not followed by a login. So the answer is kept for an hour, unless something has changed.
    print_certificate_expiry() {
      _state=$server_run/$(files_version)$({ tr ' ' / < $RELOAD_NOTE; } 2> /dev/null || true)/$(($(date +%s) / 3600))
      if ! { read -r _noted _expiry < $EXPIRY_NOTE; } 2> /dev/null || [ "$_noted" != "$_state" ]; then
        _expiry=$(served_expiry)
        [ -z "$_expiry" ] || { echo "$_state $_expiry" > $EXPIRY_NOTE; } 2> /dev/null || true
      fi
      [ -z "$_expiry" ] || echo "$tls_port $_expiry"
    }

    run_certificate_hook() {
      case $GUARDIAN_HOOK in
      *expiry*) [ -z "$certificate_files" ] || print_certificate_expiry;;
      metrics.*) if [ -n "$certificate_files" ] && has_new_certificate_files; then echo 1; else echo 0; fi;;
      *) if [ -n "$certificate_files" ]; then reload_certificate; else echo "The server uses no TLS, so there is nothing to reload."; fi;;
      esac
    }

    # Turns a line with a time in UTC into Unix time. It has the form `20270131235959`, or OpenSSL's `Jan 31 23:59:59 2027 GMT`.
    unix_time() {
      awk -F '[ :]+' '
        /^[0-9]+$/ { y = substr($0, 1, 4); m = substr($0, 5, 2) + 0; d = substr($0, 7, 2); s = substr($0, 9, 2) * 3600 + substr($0, 11, 2) * 60 + substr($0, 13, 2) }
        / GMT$/ { y = $6; m = (index("JanFebMarAprMayJunJulAugSepOctNovDec", $1) + 2) / 3; d = $2; s = $3 * 3600 + $4 * 60 + $5 }
        y {
          if (m < 3) { y--; m += 12 }
          printf "%.0f\n", (365 * y + int(y / 4) - int(y / 100) + int(y / 400) + int((153 * (m - 3) + 2) / 5) + d - 719469) * 86400 + s
        }'
    }

    # Fetches the certificate that a server shows its clients. Many images have no openssl, but bash or nc.

    # Prints a ClientHello of TLS 1.2, to which a server answers with its certificate unencrypted, and the alert that ends the connection.
    print_client_hello() {
      if [ "${1:-}" = postgres ]; then printf '\0\0\0\10\4\322\26\57'; sleep 1; fi
      printf '\26\3\1\0\147\1\0\0\143\3\3%032d\0' 0
      printf '\0\20\300\53\300\54\300\57\300\60\314\250\314\251\0\236\0\377\1\0\0\52'
      printf '\0\12\0\12\0\10\0\35\0\27\0\30\0\31\0\13\0\2\1\0'
      printf '\0\15\0\22\0\20\4\3\5\3\6\3\10\4\10\5\10\7\4\1\5\1'
      printf '\25\3\3\0\2\1\0'
    }

    as_hex() { od -An -v -tx1 | tr -d '\n'; }

    # Prints the bytes of the first certificate in PEM input.
    first_certificate() { awk '/^-----END CERT/ { exit } is_inside; /^-----BEGIN CERT/ { is_inside = 1 }' | tr -d '\r' | base64 -d | as_hex; }

    # served_certificate HOST PORT [postgres] prints bytes that contain the certificate, or nothing if it cannot be fetched.
    served_certificate() {
      if command -v openssl > /dev/null; then
        timeout 5 openssl s_client -connect "$1:$2" ${3:+-starttls "$3"} < /dev/null | first_certificate
      elif command -v bash > /dev/null; then
        print_client_hello "${3:-}" | timeout 5 bash -c 'exec 3<> "/dev/tcp/$0/$1" && cat >&3 && exec cat <&3' "$1" "$2" | as_hex
      else
        print_client_hello "${3:-}" | timeout 5 nc "$1" "$2" | as_hex
      fi 2> /dev/null
    }

    # Prints the end of validity of the first certificate among these bytes, for unix_time. It is the second of two adjacent times in DER.
    end_of_validity() {
      awk 'match($0, / 30 (1e|20|22) 1[78] 0[df]( 3[0-9])+ 5a 1[78] 0[df]( 3[0-9])+ 5a/) {
        time = substr($0, RSTART, RLENGTH - 3); sub(/^.* 0[df]/, "", time); gsub(/ 3/, "", time)
        print (length(time) == 14 ? "" : time ~ /^[0-4]/ ? 20 : 19) time
      }'
    }

    served_expiry() { served_certificate 127.0.0.1 "$tls_port" | end_of_validity | unix_time; }

    # Setting one of the files makes Redis read all of them. If they are invalid, it keeps the old ones.
    load_certificate() {
      _file=$(config_value tls-cert-file) || fail "The hooks may not run CONFIG, so Redis loads the new certificate only at its next start. Restart the pods."
      _answer=$(cli config set tls-cert-file "$_file" 2>&1) ||
        fail "Redis keeps its old certificate, and would not start with the new files. Check that $_file and its key belong together. $_answer"
    }

    find_certificate_files() {
      _all=$(cli config get 'tls-*' 2> /dev/null) && _all=$(echo "$_all" | awk 'NR % 2 { name = $0; next } { print name, $0 }') || _all=$settings
      tls_port=$(echo "$_all" | sed -n 's/^tls-port //p') certificate_files=''
      [ "${tls_port:-0}" != 0 ] || return 0
      find_folder || true
      certificate_files=$(echo "$_all" | folder=$folder awk 'sub(/^tls-[a-z-]*(cert|key)-file /, "") && NF { print (/^\// ? "" : ENVIRON["folder"] "/") $0 }' | sort)
      server_start=$(start_time) server_run=$(field run_id "$info")
    }

    print_facts() {
      _version=$(field valkey_version "$info")
      if [ -n "$_version" ]; then echo "version: Valkey $_version"; else echo "version: Redis $(field redis_version "$info")"; fi
      if find_folder; then echo "folder: $folder"; fi
      # An append-only file that has just been turned on exists only after its first rewrite.
      case $(field aof_enabled "$info")/$(field aof_base_size "$info")/$(field aof_rewrite_in_progress "$info")$(field aof_rewrite_scheduled "$info") in
      0/* | 1/0/*1*) echo "setting: appendonly no";;
      *) echo "setting: appendonly yes";;
      esac
    }

    run_inspection() {
      # The certificate that this pod's own server still shows may have expired, or come from an authority whose file has been replaced.
      case $GUARDIAN_HOOK/$REDIS_CLI in *certificate*/*--tls*) REDIS_CLI="${REDIS_CLI%% --tls*} --insecure --tls${REDIS_CLI#* --tls}";; esac
      if ! info=$(cli info 2>&1); then
        case $GUARDIAN_HOOK/$info in
        identity/*) exit 0;;
        inspect/*NOAUTH* | inspect/*WRONGPASS*) report_client_logins | sed -n '/^ok:/!p'; exit 0;;
        *) fail "Redis does not answer: $info";;
        esac
      fi
      case $GUARDIAN_HOOK/$info in
      identity/*loading:1* | identity/*_mode:sentinel* | inspect/*_mode:sentinel*) ;;
      identity/*) print_identity;;
      inspect/*) print_facts; report_client_logins | sed -n '/^ok:/!p';;
      *) find_certificate_files; run_certificate_hook;;
      esac
    }
    run_inspection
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

    # A Service may lead to a replica, which then names its primary.
    find_primary() {
      host=$GUARDIAN_HOST port=$REDIS_PORT
      set -- $(timeout 2 $REDIS_CLI -h "$host" role)
      if [ "${1:-}" = slave ]; then host=$2 port=$3; fi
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
