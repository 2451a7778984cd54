# Policy for the StatefulSet zookeeper, with ZooKeeper 3.4 to 3.9. Apply it before the StatefulSet.
# The chart lists the members. The policy updates the leader last, and waits until each member has synchronized with a leader.
# The hooks take the port and TLS from the running server.
apiVersion: v1
kind: ConfigMap
metadata:
  name: zookeeper-basic-policy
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
        app: zookeeper
    protect:
      quorum: majority
      disruptionBudget: true
    role: {script: role.sh, every: 5s}
    # ZooKeeper cannot transfer its leadership, and serves nobody during an election. So the leader goes last, and there is only one election.
    update: {strategy: guarded, last: "role:leader"}
    hooks:
      rejoin: {script: caught-up.sh, timeout: 10m, retries: 5, firstStart: true}
    writes: {script: writes.sh, every: 10s, timeout: 8s}
    metrics:
    - name: zookeeper_serves
      type: gauge
      help: "1 if the member has a leader, so that clients can use it"
      script: metrics.sh
    - name: zookeeper_outstanding_requests
      type: gauge
      help: "Requests that the member has received, but not answered yet"
      script: metrics.sh
    tasks:
      preflight: {script: preflight.sh}
    drill:
      write: {script: drill.sh}
      session: {script: drill.sh}
      list: {script: drill.sh}
      members: {script: drill.sh}
      fill: {script: drill.sh}
  role.sh: |
    #!/bin/bash
    # Prints `follower` or `observer`. The leader adds its epoch, which grows with each election: `leader 3`. A standalone server counts as a leader.
    set -eu
    # Finds the client port of the ZooKeeper in this container, and asks it with the four-letter command `srvr`, which is always allowed.
    # Finds the server in this container, and the values with which it was started.
    export LC_ALL=C

    fail() {
      echo "$*" >&2
      exit 1
    }

    # find_process PROGRAM [PATTERN] sets `server_pid`, and `server_arguments` with one argument on each line. With a pattern, an argument has to match it.
    find_process() {
      for process in /proc/[0-9]*; do
        { read -r program_name < "$process/comm"; } 2> /dev/null || continue
        [ "$program_name" = "$1" ] || continue
        server_arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        if printf '%s\n' "$server_arguments" | grep -qE "${2:-.}"; then
          server_pid=${process##*/}
          return 0
        fi
      done
      server_pid='' server_arguments=''
      return 1
    }

    # server_variable NAME prints a variable of the server, which a start script may have set. If the server runs as another user, the container's counts.
    server_variable() {
      variable_value=$({ tr '\0' '\n' < "/proc/$server_pid/environ" | sed -n "s/^$1=//p"; } 2> /dev/null) || true
      [ -n "$variable_value" ] || eval "variable_value=\${$1:-}"
      printf '%s\n' "$variable_value"
    }

    # server_path PATH prints a path that is relative to the server's working directory as an absolute one.
    server_path() {
      case $1 in
        "" | [/]*) echo "$1";;
        *) echo "$(readlink "/proc/$server_pid/cwd" || pwd)/$1";;
      esac
    }

    # first_secret NAME... prints the first of these variables that is set, or the content of the file that NAME_FILE names.
    first_secret() {
      secret_value='' secret_file=''
      for secret_name; do
        eval "secret_value=\${$secret_name:-} secret_file=\${${secret_name}_FILE:-}"
        if [ -z "$secret_value" ] && [ -r "$secret_file" ]; then secret_value=$(cat "$secret_file"); fi
        if [ -n "$secret_value" ]; then
          printf '%s\n' "$secret_value"
          return
        fi
      done
    }

    # local_address ADDRESS prints the address at which a server that listens on ADDRESS is reached from its own pod.
    local_address() {
      case $1 in
        "" | 0.0.0.0 | :: | "[::]" | "*" | localhost) echo 127.0.0.1;;
        *) echo "$1";;
      esac
    }
    # Reads the configuration of a Java server.
    declare -A settings=()

    # read_properties FILE adds its lines to `settings`.
    read_properties() {
      local line
      while read line || [ -n "$line" ]; do
        if [[ $line =~ ^([^#!=:[:space:]]+)[[:space:]]*[=:][[:space:]]*(.*[^[:space:]])? ]]; then settings[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]}; fi
      done < "$1"
    }
    # A connection with or without TLS, for scripts that speak a database's protocol themselves.
    # The server's certificate is not verified: it rarely names 127.0.0.1, and the scripts connect only to pods of their own cluster.
    uses_tls=false
    # If the server demands a client certificate, this is a PEM, PKCS #12 or JKS file with that certificate and its key.
    key_store='' key_store_password='' key_password=''
    # The seconds for which a server may be silent.
    patience=5

    is_jks() { [ "$(od -An -N4 -tx1 "$1")" = " fe ed fe ed" ]; }

    # OpenSSL cannot read JKS, so Java converts the file, once for each version of it. The copy is encrypted with the same password.
    convert_jks() {
      local copy=/guardian/key-store.p12
      if [[ ! $copy -nt $key_store ]]; then
        # `preflight` writes nothing.
        [ "${may_write:-true}" = true ] || return 1
        JAVA_TOOL_OPTIONS='' keytool -J-Xmx32m -J-XX:+UseSerialGC -importkeystore -noprompt -srckeystore "$key_store" -srcstorepass:env STORE_PASSWORD \
          -destkeystore "$copy.$BASHPID" -deststoretype PKCS12 -deststorepass:env STORE_PASSWORD >&2 && mv "$copy.$BASHPID" "$copy" || return 1
      fi
      key_store=$copy
    }

    # Prints the client certificate and its key as PEM. The files that the policy names in `with` come first.
    print_client_certificate() {
      if [ -n "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        awk 1 "$CLIENT_CERTIFICATE_FILE" ${CLIENT_KEY_FILE:+"$CLIENT_KEY_FILE"}
      elif [ -z "$key_store" ]; then
        return 0
      elif grep -q -e '-----BEGIN' "$key_store"; then
        cat "$key_store"
      else
        if is_jks "$key_store"; then convert_jks || return 1; fi
        openssl pkcs12 -in "$key_store" -passin env:STORE_PASSWORD -nodes || openssl pkcs12 -legacy -in "$key_store" -passin env:STORE_PASSWORD -nodes
      fi
    }

    # run_tunnel ADDRESS PEM passes its standard input and output through TLS. The key reaches OpenSSL through a pipe, and never a disk.
    run_tunnel() {
      local client=(openssl s_client -quiet -no_ign_eof -nocommands -connect "$1")
      if [ -z "$2" ]; then exec "${client[@]}"; fi
      exec "${client[@]}" -cert <(echo "$2") -key <(echo "$2") -CAfile <(echo "$2") -pass env:KEY_PASSWORD
    }

    # open_connection HOST PORT opens descriptor 3 for requests, and 4 for responses. Call it in a subshell, whose end closes the connection.
    open_connection() {
      local pem
      if ! $uses_tls; then
        { exec 3<> "/dev/tcp/$1/$2"; } 2> /dev/null || return 1
        exec 4<&3
        return
      fi
      export STORE_PASSWORD=$key_store_password KEY_PASSWORD=${key_password:-$key_store_password}
      pem=$(print_client_certificate 2> /dev/null) || return 1
      coproc tunnel { run_tunnel "$1:$2" "$pem" 2> /dev/null; }
      tunnel_process=$!
      trap '{ kill "$tunnel_process"; wait "$tunnel_process"; } 2> /dev/null || true' EXIT
      { exec 3>&"${tunnel[1]:-}" 4<&"${tunnel[0]:-}"; } 2> /dev/null
    }

    # receive_bytes COUNT leaves the next bytes in the array `bytes`, as numbers. It is for headers: it starts no process, but is slow.
    receive_bytes() {
      local character index
      bytes=()
      for ((index = 0; index < $1; index++)); do
        IFS='' read -r -d '' -n 1 -t "$patience" -u 4 character 2> /dev/null || return 1
        printf -v "bytes[index]" %d "'$character"
        bytes[index]=$((bytes[index] & 255))
      done
    }

    # Leaves a 32-bit number whose high byte comes first in `received`.
    receive_int32() {
      receive_bytes 4 || return 1
      received=$(((bytes[0] << 24 | bytes[1] << 16 | bytes[2] << 8 | bytes[3]) - (bytes[0] > 127 ? 1 << 32 : 0)))
    }

    # Prints what may be wrong with TLS, as a sentence for the end of an error message.
    tls_advice() {
      if ! $uses_tls; then
        return
      elif ! command -v openssl > /dev/null; then
        echo " The port needs TLS, for which the hooks need the program openssl. Use an image that has it."
      elif [ -n "$key_store" ] && [ -z "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        echo " The hooks use $key_store as their client certificate. If that is only valid for servers, name another one in the policy," \
          "as with.clientCertificate."
      fi
    }

    # Ends `preflight` if it could connect only after converting the key store.
    end_if_jks_is_unconverted() {
      if $uses_tls && [[ -z ${CLIENT_CERTIFICATE_FILE:-} && -r $key_store && ! /guardian/key-store.p12 -nt $key_store ]] && is_jks "$key_store"; then
        warning "The connection was not tested, because the hooks first have to convert the JKS file $key_store. Check again once the pod is guarded."
        exit 0
      fi
    }

    # Reads the system properties and the configuration file, which is the last argument. Each setting can be in either.
    read_settings() {
      local file
      settings=()
      read_properties <(printf '%s\n' "$server_arguments" | sed -n 's/^-Dzookeeper\.//p')
      file=$(server_path "${server_arguments##*$'\n'}")
      if [ -f "$file" ]; then read_properties "$file"; fi
      file=$(server_path "${settings[dynamicConfigFile]:-}")
      if [ -f "$file" ]; then read_properties "$file"; fi
    }

    # Prints the [ADDRESS:]PORT after the semicolon in the line server.ID of this member.
    address_in_member_list() {
      local id=''
      { read -r id < "$(server_path "${settings[dataDir]:-}")/myid"; } 2> /dev/null || true
      if [[ ${settings[server.$id]:-} =~ \;([^\;]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Unless ssl.clientAuth says otherwise, ZooKeeper demands a client certificate. The hooks then use that of the server.
    set_up_tls() {
      uses_tls=true
      case ${settings[ssl.clientAuth]:-need} in [Nn][Oo][Nn][Ee] | [Ww][Aa][Nn][Tt]) return;; esac
      key_store=$(server_path "${settings[ssl.keyStore.location]:-}") key_store_password=${settings[ssl.keyStore.password]:-}
      if [ -r "${settings[ssl.keyStore.passwordPath]:-}" ]; then key_store_password=$(< "${settings[ssl.keyStore.passwordPath]}"); fi
    }

    # Sets `host` and `port`. A port without TLS comes first.
    choose_port() {
      local address
      host=${settings[clientPortAddress]:-} port=${settings[clientPort]:-} uses_tls=false
      if [ -z "$port" ]; then
        address=$(address_in_member_list)
        port=${address##*:}
        if [[ $address = *:* ]]; then host=${address%:*}; fi
      fi
      if [[ -z $port && -n ${settings[secureClientPort]:-} ]]; then
        host=${settings[secureClientPortAddress]:-} port=${settings[secureClientPort]}
        set_up_tls
      fi
      host=$(local_address "$host") port=${port:-2181}
    }

    find_server() {
      find_process java 'QuorumPeerMain$|ZooKeeperServerMain$' && read_settings && choose_port
    }

    # Leaves the answer to `srvr` in `status`. Fails if there is none.
    read_status() {
      status=$(
        open_connection "$host" "$port" && printf srvr >&3 || exit 1
        # The answer ends with the connection.
        IFS='' read -r -d '' -t "$patience" -u 4 answer 2> /dev/null || true
        echo "${answer:-}"
      ) && [[ $status = *"Mode: "* || $status = *"not currently serving"* ]]
    }

    require_status() {
      find_server || fail "ZooKeeper does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
      read_status || fail "ZooKeeper does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # field NAME prints a value of the status.
    field() {
      if [[ $status =~ $'\n'$1:\ ([^$'\n']*) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # A member of an ensemble has one of these modes only once it has synchronized with a leader.
    serves() {
      [[ $(field Mode) =~ ^(leader|follower|observer|standalone)$ ]]
    }

    # Prints a line for each member in the configuration that votes.
    voters() {
      local key
      for key in "${!settings[@]}"; do
        if [[ $key = server.* && ${settings[$key]} != *:observer* ]]; then echo "$key"; fi
      done
    }

    require_status
    mode=$(field Mode)
    case $mode in
      "") fail "ZooKeeper serves no clients in $GUARDIAN_POD, because it has not synchronized with a leader.";;
      standalone) echo leader;;
      # The epoch is the upper half of a transaction id.
      leader) echo "leader $(($(field Zxid) >> 32))";;
      *) echo "$mode";;
    esac
  caught-up.sh: |
    #!/bin/bash
    # Waits until this member serves clients, which it does only after it has all transactions of the leader.
    set -eu
    # Finds the client port of the ZooKeeper in this container, and asks it with the four-letter command `srvr`, which is always allowed.
    # Finds the server in this container, and the values with which it was started.
    export LC_ALL=C

    fail() {
      echo "$*" >&2
      exit 1
    }

    # find_process PROGRAM [PATTERN] sets `server_pid`, and `server_arguments` with one argument on each line. With a pattern, an argument has to match it.
    find_process() {
      for process in /proc/[0-9]*; do
        { read -r program_name < "$process/comm"; } 2> /dev/null || continue
        [ "$program_name" = "$1" ] || continue
        server_arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        if printf '%s\n' "$server_arguments" | grep -qE "${2:-.}"; then
          server_pid=${process##*/}
          return 0
        fi
      done
      server_pid='' server_arguments=''
      return 1
    }

    # server_variable NAME prints a variable of the server, which a start script may have set. If the server runs as another user, the container's counts.
    server_variable() {
      variable_value=$({ tr '\0' '\n' < "/proc/$server_pid/environ" | sed -n "s/^$1=//p"; } 2> /dev/null) || true
      [ -n "$variable_value" ] || eval "variable_value=\${$1:-}"
      printf '%s\n' "$variable_value"
    }

    # server_path PATH prints a path that is relative to the server's working directory as an absolute one.
    server_path() {
      case $1 in
        "" | [/]*) echo "$1";;
        *) echo "$(readlink "/proc/$server_pid/cwd" || pwd)/$1";;
      esac
    }

    # first_secret NAME... prints the first of these variables that is set, or the content of the file that NAME_FILE names.
    first_secret() {
      secret_value='' secret_file=''
      for secret_name; do
        eval "secret_value=\${$secret_name:-} secret_file=\${${secret_name}_FILE:-}"
        if [ -z "$secret_value" ] && [ -r "$secret_file" ]; then secret_value=$(cat "$secret_file"); fi
        if [ -n "$secret_value" ]; then
          printf '%s\n' "$secret_value"
          return
        fi
      done
    }

    # local_address ADDRESS prints the address at which a server that listens on ADDRESS is reached from its own pod.
    local_address() {
      case $1 in
        "" | 0.0.0.0 | :: | "[::]" | "*" | localhost) echo 127.0.0.1;;
        *) echo "$1";;
      esac
    }
    # Reads the configuration of a Java server.
    declare -A settings=()

    # read_properties FILE adds its lines to `settings`.
    read_properties() {
      local line
      while read line || [ -n "$line" ]; do
        if [[ $line =~ ^([^#!=:[:space:]]+)[[:space:]]*[=:][[:space:]]*(.*[^[:space:]])? ]]; then settings[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]}; fi
      done < "$1"
    }
    # A connection with or without TLS, for scripts that speak a database's protocol themselves.
    # The server's certificate is not verified: it rarely names 127.0.0.1, and the scripts connect only to pods of their own cluster.
    uses_tls=false
    # If the server demands a client certificate, this is a PEM, PKCS #12 or JKS file with that certificate and its key.
    key_store='' key_store_password='' key_password=''
    # The seconds for which a server may be silent.
    patience=5

    is_jks() { [ "$(od -An -N4 -tx1 "$1")" = " fe ed fe ed" ]; }

    # OpenSSL cannot read JKS, so Java converts the file, once for each version of it. The copy is encrypted with the same password.
    convert_jks() {
      local copy=/guardian/key-store.p12
      if [[ ! $copy -nt $key_store ]]; then
        # `preflight` writes nothing.
        [ "${may_write:-true}" = true ] || return 1
        JAVA_TOOL_OPTIONS='' keytool -J-Xmx32m -J-XX:+UseSerialGC -importkeystore -noprompt -srckeystore "$key_store" -srcstorepass:env STORE_PASSWORD \
          -destkeystore "$copy.$BASHPID" -deststoretype PKCS12 -deststorepass:env STORE_PASSWORD >&2 && mv "$copy.$BASHPID" "$copy" || return 1
      fi
      key_store=$copy
    }

    # Prints the client certificate and its key as PEM. The files that the policy names in `with` come first.
    print_client_certificate() {
      if [ -n "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        awk 1 "$CLIENT_CERTIFICATE_FILE" ${CLIENT_KEY_FILE:+"$CLIENT_KEY_FILE"}
      elif [ -z "$key_store" ]; then
        return 0
      elif grep -q -e '-----BEGIN' "$key_store"; then
        cat "$key_store"
      else
        if is_jks "$key_store"; then convert_jks || return 1; fi
        openssl pkcs12 -in "$key_store" -passin env:STORE_PASSWORD -nodes || openssl pkcs12 -legacy -in "$key_store" -passin env:STORE_PASSWORD -nodes
      fi
    }

    # run_tunnel ADDRESS PEM passes its standard input and output through TLS. The key reaches OpenSSL through a pipe, and never a disk.
    run_tunnel() {
      local client=(openssl s_client -quiet -no_ign_eof -nocommands -connect "$1")
      if [ -z "$2" ]; then exec "${client[@]}"; fi
      exec "${client[@]}" -cert <(echo "$2") -key <(echo "$2") -CAfile <(echo "$2") -pass env:KEY_PASSWORD
    }

    # open_connection HOST PORT opens descriptor 3 for requests, and 4 for responses. Call it in a subshell, whose end closes the connection.
    open_connection() {
      local pem
      if ! $uses_tls; then
        { exec 3<> "/dev/tcp/$1/$2"; } 2> /dev/null || return 1
        exec 4<&3
        return
      fi
      export STORE_PASSWORD=$key_store_password KEY_PASSWORD=${key_password:-$key_store_password}
      pem=$(print_client_certificate 2> /dev/null) || return 1
      coproc tunnel { run_tunnel "$1:$2" "$pem" 2> /dev/null; }
      tunnel_process=$!
      trap '{ kill "$tunnel_process"; wait "$tunnel_process"; } 2> /dev/null || true' EXIT
      { exec 3>&"${tunnel[1]:-}" 4<&"${tunnel[0]:-}"; } 2> /dev/null
    }

    # receive_bytes COUNT leaves the next bytes in the array `bytes`, as numbers. It is for headers: it starts no process, but is slow.
    receive_bytes() {
      local character index
      bytes=()
      for ((index = 0; index < $1; index++)); do
        IFS='' read -r -d '' -n 1 -t "$patience" -u 4 character 2> /dev/null || return 1
        printf -v "bytes[index]" %d "'$character"
        bytes[index]=$((bytes[index] & 255))
      done
    }

    # Leaves a 32-bit number whose high byte comes first in `received`.
    receive_int32() {
      receive_bytes 4 || return 1
      received=$(((bytes[0] << 24 | bytes[1] << 16 | bytes[2] << 8 | bytes[3]) - (bytes[0] > 127 ? 1 << 32 : 0)))
    }

    # Prints what may be wrong with TLS, as a sentence for the end of an error message.
    tls_advice() {
      if ! $uses_tls; then
        return
      elif ! command -v openssl > /dev/null; then
        echo " The port needs TLS, for which the hooks need the program openssl. Use an image that has it."
      elif [ -n "$key_store" ] && [ -z "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        echo " The hooks use $key_store as their client certificate. If that is only valid for servers, name another one in the policy," \
          "as with.clientCertificate."
      fi
    }

    # Ends `preflight` if it could connect only after converting the key store.
    end_if_jks_is_unconverted() {
      if $uses_tls && [[ -z ${CLIENT_CERTIFICATE_FILE:-} && -r $key_store && ! /guardian/key-store.p12 -nt $key_store ]] && is_jks "$key_store"; then
        warning "The connection was not tested, because the hooks first have to convert the JKS file $key_store. Check again once the pod is guarded."
        exit 0
      fi
    }

    # Reads the system properties and the configuration file, which is the last argument. Each setting can be in either.
    read_settings() {
      local file
      settings=()
      read_properties <(printf '%s\n' "$server_arguments" | sed -n 's/^-Dzookeeper\.//p')
      file=$(server_path "${server_arguments##*$'\n'}")
      if [ -f "$file" ]; then read_properties "$file"; fi
      file=$(server_path "${settings[dynamicConfigFile]:-}")
      if [ -f "$file" ]; then read_properties "$file"; fi
    }

    # Prints the [ADDRESS:]PORT after the semicolon in the line server.ID of this member.
    address_in_member_list() {
      local id=''
      { read -r id < "$(server_path "${settings[dataDir]:-}")/myid"; } 2> /dev/null || true
      if [[ ${settings[server.$id]:-} =~ \;([^\;]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Unless ssl.clientAuth says otherwise, ZooKeeper demands a client certificate. The hooks then use that of the server.
    set_up_tls() {
      uses_tls=true
      case ${settings[ssl.clientAuth]:-need} in [Nn][Oo][Nn][Ee] | [Ww][Aa][Nn][Tt]) return;; esac
      key_store=$(server_path "${settings[ssl.keyStore.location]:-}") key_store_password=${settings[ssl.keyStore.password]:-}
      if [ -r "${settings[ssl.keyStore.passwordPath]:-}" ]; then key_store_password=$(< "${settings[ssl.keyStore.passwordPath]}"); fi
    }

    # Sets `host` and `port`. A port without TLS comes first.
    choose_port() {
      local address
      host=${settings[clientPortAddress]:-} port=${settings[clientPort]:-} uses_tls=false
      if [ -z "$port" ]; then
        address=$(address_in_member_list)
        port=${address##*:}
        if [[ $address = *:* ]]; then host=${address%:*}; fi
      fi
      if [[ -z $port && -n ${settings[secureClientPort]:-} ]]; then
        host=${settings[secureClientPortAddress]:-} port=${settings[secureClientPort]}
        set_up_tls
      fi
      host=$(local_address "$host") port=${port:-2181}
    }

    find_server() {
      find_process java 'QuorumPeerMain$|ZooKeeperServerMain$' && read_settings && choose_port
    }

    # Leaves the answer to `srvr` in `status`. Fails if there is none.
    read_status() {
      status=$(
        open_connection "$host" "$port" && printf srvr >&3 || exit 1
        # The answer ends with the connection.
        IFS='' read -r -d '' -t "$patience" -u 4 answer 2> /dev/null || true
        echo "${answer:-}"
      ) && [[ $status = *"Mode: "* || $status = *"not currently serving"* ]]
    }

    require_status() {
      find_server || fail "ZooKeeper does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
      read_status || fail "ZooKeeper does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # field NAME prints a value of the status.
    field() {
      if [[ $status =~ $'\n'$1:\ ([^$'\n']*) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # A member of an ensemble has one of these modes only once it has synchronized with a leader.
    serves() {
      [[ $(field Mode) =~ ^(leader|follower|observer|standalone)$ ]]
    }

    # Prints a line for each member in the configuration that votes.
    voters() {
      local key
      for key in "${!settings[@]}"; do
        if [[ $key = server.* && ${settings[$key]} != *:observer* ]]; then echo "$key"; fi
      done
    }
    # For hooks that wait until a member has caught up.

    # Prints a message unless it is the same as the previous one, because a hook may wait for hours.
    report() {
      if [ "$*" != "${last_report:-}" ]; then echo "$*"; fi
      last_report=$*
    }

    # Ends the hook in a StatefulSet with one pod.
    end_if_single_pod() {
      [ "$GUARDIAN_REPLICAS" = 1 ] || return 0
      echo "$GUARDIAN_POD is the only pod, so no other pod waits for it."
      exit 0
    }

    end_if_single_pod
    while true; do
      if ! find_server; then
        report "Waiting for ZooKeeper to start."
      elif ! read_status; then
        report "Waiting for ZooKeeper to answer on port $port.$(tls_advice)"
      elif serves; then
        exit 0
      else
        report "Waiting for $GUARDIAN_POD to synchronize with a leader, which needs a majority of the members."
      fi
      sleep 1
    done
  writes.sh: |
    #!/bin/bash
    # Succeeds if the ensemble accepts writes through this server. It opens a session and closes it again. Both are transactions, which the leader and a
    # majority have to log, and they leave no znode. With localSessionsEnabled, this only proves that the server has a leader.
    set -eu
    # Finds the client port of the ZooKeeper in this container, and asks it with the four-letter command `srvr`, which is always allowed.
    # Finds the server in this container, and the values with which it was started.
    export LC_ALL=C

    fail() {
      echo "$*" >&2
      exit 1
    }

    # find_process PROGRAM [PATTERN] sets `server_pid`, and `server_arguments` with one argument on each line. With a pattern, an argument has to match it.
    find_process() {
      for process in /proc/[0-9]*; do
        { read -r program_name < "$process/comm"; } 2> /dev/null || continue
        [ "$program_name" = "$1" ] || continue
        server_arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        if printf '%s\n' "$server_arguments" | grep -qE "${2:-.}"; then
          server_pid=${process##*/}
          return 0
        fi
      done
      server_pid='' server_arguments=''
      return 1
    }

    # server_variable NAME prints a variable of the server, which a start script may have set. If the server runs as another user, the container's counts.
    server_variable() {
      variable_value=$({ tr '\0' '\n' < "/proc/$server_pid/environ" | sed -n "s/^$1=//p"; } 2> /dev/null) || true
      [ -n "$variable_value" ] || eval "variable_value=\${$1:-}"
      printf '%s\n' "$variable_value"
    }

    # server_path PATH prints a path that is relative to the server's working directory as an absolute one.
    server_path() {
      case $1 in
        "" | [/]*) echo "$1";;
        *) echo "$(readlink "/proc/$server_pid/cwd" || pwd)/$1";;
      esac
    }

    # first_secret NAME... prints the first of these variables that is set, or the content of the file that NAME_FILE names.
    first_secret() {
      secret_value='' secret_file=''
      for secret_name; do
        eval "secret_value=\${$secret_name:-} secret_file=\${${secret_name}_FILE:-}"
        if [ -z "$secret_value" ] && [ -r "$secret_file" ]; then secret_value=$(cat "$secret_file"); fi
        if [ -n "$secret_value" ]; then
          printf '%s\n' "$secret_value"
          return
        fi
      done
    }

    # local_address ADDRESS prints the address at which a server that listens on ADDRESS is reached from its own pod.
    local_address() {
      case $1 in
        "" | 0.0.0.0 | :: | "[::]" | "*" | localhost) echo 127.0.0.1;;
        *) echo "$1";;
      esac
    }
    # Reads the configuration of a Java server.
    declare -A settings=()

    # read_properties FILE adds its lines to `settings`.
    read_properties() {
      local line
      while read line || [ -n "$line" ]; do
        if [[ $line =~ ^([^#!=:[:space:]]+)[[:space:]]*[=:][[:space:]]*(.*[^[:space:]])? ]]; then settings[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]}; fi
      done < "$1"
    }
    # A connection with or without TLS, for scripts that speak a database's protocol themselves.
    # The server's certificate is not verified: it rarely names 127.0.0.1, and the scripts connect only to pods of their own cluster.
    uses_tls=false
    # If the server demands a client certificate, this is a PEM, PKCS #12 or JKS file with that certificate and its key.
    key_store='' key_store_password='' key_password=''
    # The seconds for which a server may be silent.
    patience=5

    is_jks() { [ "$(od -An -N4 -tx1 "$1")" = " fe ed fe ed" ]; }

    # OpenSSL cannot read JKS, so Java converts the file, once for each version of it. The copy is encrypted with the same password.
    convert_jks() {
      local copy=/guardian/key-store.p12
      if [[ ! $copy -nt $key_store ]]; then
        # `preflight` writes nothing.
        [ "${may_write:-true}" = true ] || return 1
        JAVA_TOOL_OPTIONS='' keytool -J-Xmx32m -J-XX:+UseSerialGC -importkeystore -noprompt -srckeystore "$key_store" -srcstorepass:env STORE_PASSWORD \
          -destkeystore "$copy.$BASHPID" -deststoretype PKCS12 -deststorepass:env STORE_PASSWORD >&2 && mv "$copy.$BASHPID" "$copy" || return 1
      fi
      key_store=$copy
    }

    # Prints the client certificate and its key as PEM. The files that the policy names in `with` come first.
    print_client_certificate() {
      if [ -n "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        awk 1 "$CLIENT_CERTIFICATE_FILE" ${CLIENT_KEY_FILE:+"$CLIENT_KEY_FILE"}
      elif [ -z "$key_store" ]; then
        return 0
      elif grep -q -e '-----BEGIN' "$key_store"; then
        cat "$key_store"
      else
        if is_jks "$key_store"; then convert_jks || return 1; fi
        openssl pkcs12 -in "$key_store" -passin env:STORE_PASSWORD -nodes || openssl pkcs12 -legacy -in "$key_store" -passin env:STORE_PASSWORD -nodes
      fi
    }

    # run_tunnel ADDRESS PEM passes its standard input and output through TLS. The key reaches OpenSSL through a pipe, and never a disk.
    run_tunnel() {
      local client=(openssl s_client -quiet -no_ign_eof -nocommands -connect "$1")
      if [ -z "$2" ]; then exec "${client[@]}"; fi
      exec "${client[@]}" -cert <(echo "$2") -key <(echo "$2") -CAfile <(echo "$2") -pass env:KEY_PASSWORD
    }

    # open_connection HOST PORT opens descriptor 3 for requests, and 4 for responses. Call it in a subshell, whose end closes the connection.
    open_connection() {
      local pem
      if ! $uses_tls; then
        { exec 3<> "/dev/tcp/$1/$2"; } 2> /dev/null || return 1
        exec 4<&3
        return
      fi
      export STORE_PASSWORD=$key_store_password KEY_PASSWORD=${key_password:-$key_store_password}
      pem=$(print_client_certificate 2> /dev/null) || return 1
      coproc tunnel { run_tunnel "$1:$2" "$pem" 2> /dev/null; }
      tunnel_process=$!
      trap '{ kill "$tunnel_process"; wait "$tunnel_process"; } 2> /dev/null || true' EXIT
      { exec 3>&"${tunnel[1]:-}" 4<&"${tunnel[0]:-}"; } 2> /dev/null
    }

    # receive_bytes COUNT leaves the next bytes in the array `bytes`, as numbers. It is for headers: it starts no process, but is slow.
    receive_bytes() {
      local character index
      bytes=()
      for ((index = 0; index < $1; index++)); do
        IFS='' read -r -d '' -n 1 -t "$patience" -u 4 character 2> /dev/null || return 1
        printf -v "bytes[index]" %d "'$character"
        bytes[index]=$((bytes[index] & 255))
      done
    }

    # Leaves a 32-bit number whose high byte comes first in `received`.
    receive_int32() {
      receive_bytes 4 || return 1
      received=$(((bytes[0] << 24 | bytes[1] << 16 | bytes[2] << 8 | bytes[3]) - (bytes[0] > 127 ? 1 << 32 : 0)))
    }

    # Prints what may be wrong with TLS, as a sentence for the end of an error message.
    tls_advice() {
      if ! $uses_tls; then
        return
      elif ! command -v openssl > /dev/null; then
        echo " The port needs TLS, for which the hooks need the program openssl. Use an image that has it."
      elif [ -n "$key_store" ] && [ -z "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        echo " The hooks use $key_store as their client certificate. If that is only valid for servers, name another one in the policy," \
          "as with.clientCertificate."
      fi
    }

    # Ends `preflight` if it could connect only after converting the key store.
    end_if_jks_is_unconverted() {
      if $uses_tls && [[ -z ${CLIENT_CERTIFICATE_FILE:-} && -r $key_store && ! /guardian/key-store.p12 -nt $key_store ]] && is_jks "$key_store"; then
        warning "The connection was not tested, because the hooks first have to convert the JKS file $key_store. Check again once the pod is guarded."
        exit 0
      fi
    }

    # Reads the system properties and the configuration file, which is the last argument. Each setting can be in either.
    read_settings() {
      local file
      settings=()
      read_properties <(printf '%s\n' "$server_arguments" | sed -n 's/^-Dzookeeper\.//p')
      file=$(server_path "${server_arguments##*$'\n'}")
      if [ -f "$file" ]; then read_properties "$file"; fi
      file=$(server_path "${settings[dynamicConfigFile]:-}")
      if [ -f "$file" ]; then read_properties "$file"; fi
    }

    # Prints the [ADDRESS:]PORT after the semicolon in the line server.ID of this member.
    address_in_member_list() {
      local id=''
      { read -r id < "$(server_path "${settings[dataDir]:-}")/myid"; } 2> /dev/null || true
      if [[ ${settings[server.$id]:-} =~ \;([^\;]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Unless ssl.clientAuth says otherwise, ZooKeeper demands a client certificate. The hooks then use that of the server.
    set_up_tls() {
      uses_tls=true
      case ${settings[ssl.clientAuth]:-need} in [Nn][Oo][Nn][Ee] | [Ww][Aa][Nn][Tt]) return;; esac
      key_store=$(server_path "${settings[ssl.keyStore.location]:-}") key_store_password=${settings[ssl.keyStore.password]:-}
      if [ -r "${settings[ssl.keyStore.passwordPath]:-}" ]; then key_store_password=$(< "${settings[ssl.keyStore.passwordPath]}"); fi
    }

    # Sets `host` and `port`. A port without TLS comes first.
    choose_port() {
      local address
      host=${settings[clientPortAddress]:-} port=${settings[clientPort]:-} uses_tls=false
      if [ -z "$port" ]; then
        address=$(address_in_member_list)
        port=${address##*:}
        if [[ $address = *:* ]]; then host=${address%:*}; fi
      fi
      if [[ -z $port && -n ${settings[secureClientPort]:-} ]]; then
        host=${settings[secureClientPortAddress]:-} port=${settings[secureClientPort]}
        set_up_tls
      fi
      host=$(local_address "$host") port=${port:-2181}
    }

    find_server() {
      find_process java 'QuorumPeerMain$|ZooKeeperServerMain$' && read_settings && choose_port
    }

    # Leaves the answer to `srvr` in `status`. Fails if there is none.
    read_status() {
      status=$(
        open_connection "$host" "$port" && printf srvr >&3 || exit 1
        # The answer ends with the connection.
        IFS='' read -r -d '' -t "$patience" -u 4 answer 2> /dev/null || true
        echo "${answer:-}"
      ) && [[ $status = *"Mode: "* || $status = *"not currently serving"* ]]
    }

    require_status() {
      find_server || fail "ZooKeeper does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
      read_status || fail "ZooKeeper does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # field NAME prints a value of the status.
    field() {
      if [[ $status =~ $'\n'$1:\ ([^$'\n']*) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # A member of an ensemble has one of these modes only once it has synchronized with a leader.
    serves() {
      [[ $(field Mode) =~ ^(leader|follower|observer|standalone)$ ]]
    }

    # Prints a line for each member in the configuration that votes.
    voters() {
      local key
      for key in "${!settings[@]}"; do
        if [[ $key = server.* && ${settings[$key]} != *:observer* ]]; then echo "$key"; fi
      done
    }
    # Sessions in ZooKeeper's client protocol, because zkCli.sh starts a Java of its own.

    # Prints 32-bit numbers as escapes for `printf %b`.
    integers() {
      local number
      for number; do printf '\\x%02x' $((number >> 24 & 255)) $((number >> 16 & 255)) $((number >> 8 & 255)) $((number & 255)); done
    }

    open_session() {
      open_connection "$host" "$port" || return 1
      # The length, the protocol version, the last zxid (two numbers), the timeout in ms, the session id (two), an empty password of 16 bytes,
      # and a byte that refuses a read-only server.
      printf %b "$(integers 45 0 0 0 10000 0 0 16 0 0 0 0)\\x00" >&3
      # The answer has the protocol version, and then the timeout, which is 0 if the session is refused.
      receive_int32 && ((received > 8 && received < 100)) && receive_bytes "$received" && ((bytes[5] + bytes[6] + bytes[7] > 0))
    }

    close_session() {
      # The length, a request number, and the operation closeSession. Without an answer, the session expires.
      printf %b "$(integers 8 1 -11)" >&3
      patience=1 receive_int32 || true
    }

    patience=3
    require_status
    serves || fail "ZooKeeper has no quorum: $GUARDIAN_POD has no leader. Bring back the members that are down: kubectl get pods -n $GUARDIAN_NAMESPACE"
    (open_session && close_session) ||
      fail "ZooKeeper has not committed a new session of $GUARDIAN_POD: a majority does not answer, or its disks are slow or full." \
        "Read the log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
  metrics.sh: |
    #!/bin/bash
    # Prints the metrics. A server that does not answer has no values.
    set -eu
    # Finds the client port of the ZooKeeper in this container, and asks it with the four-letter command `srvr`, which is always allowed.
    # Finds the server in this container, and the values with which it was started.
    export LC_ALL=C

    fail() {
      echo "$*" >&2
      exit 1
    }

    # find_process PROGRAM [PATTERN] sets `server_pid`, and `server_arguments` with one argument on each line. With a pattern, an argument has to match it.
    find_process() {
      for process in /proc/[0-9]*; do
        { read -r program_name < "$process/comm"; } 2> /dev/null || continue
        [ "$program_name" = "$1" ] || continue
        server_arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        if printf '%s\n' "$server_arguments" | grep -qE "${2:-.}"; then
          server_pid=${process##*/}
          return 0
        fi
      done
      server_pid='' server_arguments=''
      return 1
    }

    # server_variable NAME prints a variable of the server, which a start script may have set. If the server runs as another user, the container's counts.
    server_variable() {
      variable_value=$({ tr '\0' '\n' < "/proc/$server_pid/environ" | sed -n "s/^$1=//p"; } 2> /dev/null) || true
      [ -n "$variable_value" ] || eval "variable_value=\${$1:-}"
      printf '%s\n' "$variable_value"
    }

    # server_path PATH prints a path that is relative to the server's working directory as an absolute one.
    server_path() {
      case $1 in
        "" | [/]*) echo "$1";;
        *) echo "$(readlink "/proc/$server_pid/cwd" || pwd)/$1";;
      esac
    }

    # first_secret NAME... prints the first of these variables that is set, or the content of the file that NAME_FILE names.
    first_secret() {
      secret_value='' secret_file=''
      for secret_name; do
        eval "secret_value=\${$secret_name:-} secret_file=\${${secret_name}_FILE:-}"
        if [ -z "$secret_value" ] && [ -r "$secret_file" ]; then secret_value=$(cat "$secret_file"); fi
        if [ -n "$secret_value" ]; then
          printf '%s\n' "$secret_value"
          return
        fi
      done
    }

    # local_address ADDRESS prints the address at which a server that listens on ADDRESS is reached from its own pod.
    local_address() {
      case $1 in
        "" | 0.0.0.0 | :: | "[::]" | "*" | localhost) echo 127.0.0.1;;
        *) echo "$1";;
      esac
    }
    # Reads the configuration of a Java server.
    declare -A settings=()

    # read_properties FILE adds its lines to `settings`.
    read_properties() {
      local line
      while read line || [ -n "$line" ]; do
        if [[ $line =~ ^([^#!=:[:space:]]+)[[:space:]]*[=:][[:space:]]*(.*[^[:space:]])? ]]; then settings[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]}; fi
      done < "$1"
    }
    # A connection with or without TLS, for scripts that speak a database's protocol themselves.
    # The server's certificate is not verified: it rarely names 127.0.0.1, and the scripts connect only to pods of their own cluster.
    uses_tls=false
    # If the server demands a client certificate, this is a PEM, PKCS #12 or JKS file with that certificate and its key.
    key_store='' key_store_password='' key_password=''
    # The seconds for which a server may be silent.
    patience=5

    is_jks() { [ "$(od -An -N4 -tx1 "$1")" = " fe ed fe ed" ]; }

    # OpenSSL cannot read JKS, so Java converts the file, once for each version of it. The copy is encrypted with the same password.
    convert_jks() {
      local copy=/guardian/key-store.p12
      if [[ ! $copy -nt $key_store ]]; then
        # `preflight` writes nothing.
        [ "${may_write:-true}" = true ] || return 1
        JAVA_TOOL_OPTIONS='' keytool -J-Xmx32m -J-XX:+UseSerialGC -importkeystore -noprompt -srckeystore "$key_store" -srcstorepass:env STORE_PASSWORD \
          -destkeystore "$copy.$BASHPID" -deststoretype PKCS12 -deststorepass:env STORE_PASSWORD >&2 && mv "$copy.$BASHPID" "$copy" || return 1
      fi
      key_store=$copy
    }

    # Prints the client certificate and its key as PEM. The files that the policy names in `with` come first.
    print_client_certificate() {
      if [ -n "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        awk 1 "$CLIENT_CERTIFICATE_FILE" ${CLIENT_KEY_FILE:+"$CLIENT_KEY_FILE"}
      elif [ -z "$key_store" ]; then
        return 0
      elif grep -q -e '-----BEGIN' "$key_store"; then
        cat "$key_store"
      else
        if is_jks "$key_store"; then convert_jks || return 1; fi
        openssl pkcs12 -in "$key_store" -passin env:STORE_PASSWORD -nodes || openssl pkcs12 -legacy -in "$key_store" -passin env:STORE_PASSWORD -nodes
      fi
    }

    # run_tunnel ADDRESS PEM passes its standard input and output through TLS. The key reaches OpenSSL through a pipe, and never a disk.
    run_tunnel() {
      local client=(openssl s_client -quiet -no_ign_eof -nocommands -connect "$1")
      if [ -z "$2" ]; then exec "${client[@]}"; fi
      exec "${client[@]}" -cert <(echo "$2") -key <(echo "$2") -CAfile <(echo "$2") -pass env:KEY_PASSWORD
    }

    # open_connection HOST PORT opens descriptor 3 for requests, and 4 for responses. Call it in a subshell, whose end closes the connection.
    open_connection() {
      local pem
      if ! $uses_tls; then
        { exec 3<> "/dev/tcp/$1/$2"; } 2> /dev/null || return 1
        exec 4<&3
        return
      fi
      export STORE_PASSWORD=$key_store_password KEY_PASSWORD=${key_password:-$key_store_password}
      pem=$(print_client_certificate 2> /dev/null) || return 1
      coproc tunnel { run_tunnel "$1:$2" "$pem" 2> /dev/null; }
      tunnel_process=$!
      trap '{ kill "$tunnel_process"; wait "$tunnel_process"; } 2> /dev/null || true' EXIT
      { exec 3>&"${tunnel[1]:-}" 4<&"${tunnel[0]:-}"; } 2> /dev/null
    }

    # receive_bytes COUNT leaves the next bytes in the array `bytes`, as numbers. It is for headers: it starts no process, but is slow.
    receive_bytes() {
      local character index
      bytes=()
      for ((index = 0; index < $1; index++)); do
        IFS='' read -r -d '' -n 1 -t "$patience" -u 4 character 2> /dev/null || return 1
        printf -v "bytes[index]" %d "'$character"
        bytes[index]=$((bytes[index] & 255))
      done
    }

    # Leaves a 32-bit number whose high byte comes first in `received`.
    receive_int32() {
      receive_bytes 4 || return 1
      received=$(((bytes[0] << 24 | bytes[1] << 16 | bytes[2] << 8 | bytes[3]) - (bytes[0] > 127 ? 1 << 32 : 0)))
    }

    # Prints what may be wrong with TLS, as a sentence for the end of an error message.
    tls_advice() {
      if ! $uses_tls; then
        return
      elif ! command -v openssl > /dev/null; then
        echo " The port needs TLS, for which the hooks need the program openssl. Use an image that has it."
      elif [ -n "$key_store" ] && [ -z "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        echo " The hooks use $key_store as their client certificate. If that is only valid for servers, name another one in the policy," \
          "as with.clientCertificate."
      fi
    }

    # Ends `preflight` if it could connect only after converting the key store.
    end_if_jks_is_unconverted() {
      if $uses_tls && [[ -z ${CLIENT_CERTIFICATE_FILE:-} && -r $key_store && ! /guardian/key-store.p12 -nt $key_store ]] && is_jks "$key_store"; then
        warning "The connection was not tested, because the hooks first have to convert the JKS file $key_store. Check again once the pod is guarded."
        exit 0
      fi
    }

    # Reads the system properties and the configuration file, which is the last argument. Each setting can be in either.
    read_settings() {
      local file
      settings=()
      read_properties <(printf '%s\n' "$server_arguments" | sed -n 's/^-Dzookeeper\.//p')
      file=$(server_path "${server_arguments##*$'\n'}")
      if [ -f "$file" ]; then read_properties "$file"; fi
      file=$(server_path "${settings[dynamicConfigFile]:-}")
      if [ -f "$file" ]; then read_properties "$file"; fi
    }

    # Prints the [ADDRESS:]PORT after the semicolon in the line server.ID of this member.
    address_in_member_list() {
      local id=''
      { read -r id < "$(server_path "${settings[dataDir]:-}")/myid"; } 2> /dev/null || true
      if [[ ${settings[server.$id]:-} =~ \;([^\;]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Unless ssl.clientAuth says otherwise, ZooKeeper demands a client certificate. The hooks then use that of the server.
    set_up_tls() {
      uses_tls=true
      case ${settings[ssl.clientAuth]:-need} in [Nn][Oo][Nn][Ee] | [Ww][Aa][Nn][Tt]) return;; esac
      key_store=$(server_path "${settings[ssl.keyStore.location]:-}") key_store_password=${settings[ssl.keyStore.password]:-}
      if [ -r "${settings[ssl.keyStore.passwordPath]:-}" ]; then key_store_password=$(< "${settings[ssl.keyStore.passwordPath]}"); fi
    }

    # Sets `host` and `port`. A port without TLS comes first.
    choose_port() {
      local address
      host=${settings[clientPortAddress]:-} port=${settings[clientPort]:-} uses_tls=false
      if [ -z "$port" ]; then
        address=$(address_in_member_list)
        port=${address##*:}
        if [[ $address = *:* ]]; then host=${address%:*}; fi
      fi
      if [[ -z $port && -n ${settings[secureClientPort]:-} ]]; then
        host=${settings[secureClientPortAddress]:-} port=${settings[secureClientPort]}
        set_up_tls
      fi
      host=$(local_address "$host") port=${port:-2181}
    }

    find_server() {
      find_process java 'QuorumPeerMain$|ZooKeeperServerMain$' && read_settings && choose_port
    }

    # Leaves the answer to `srvr` in `status`. Fails if there is none.
    read_status() {
      status=$(
        open_connection "$host" "$port" && printf srvr >&3 || exit 1
        # The answer ends with the connection.
        IFS='' read -r -d '' -t "$patience" -u 4 answer 2> /dev/null || true
        echo "${answer:-}"
      ) && [[ $status = *"Mode: "* || $status = *"not currently serving"* ]]
    }

    require_status() {
      find_server || fail "ZooKeeper does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
      read_status || fail "ZooKeeper does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # field NAME prints a value of the status.
    field() {
      if [[ $status =~ $'\n'$1:\ ([^$'\n']*) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # A member of an ensemble has one of these modes only once it has synchronized with a leader.
    serves() {
      [[ $(field Mode) =~ ^(leader|follower|observer|standalone)$ ]]
    }

    # Prints a line for each member in the configuration that votes.
    voters() {
      local key
      for key in "${!settings[@]}"; do
        if [[ $key = server.* && ${settings[$key]} != *:observer* ]]; then echo "$key"; fi
      done
    }

    require_status
    case $GUARDIAN_HOOK in
      *_serves) if serves; then echo 1; else echo 0; fi;;
      *) field Outstanding | grep . || fail "ZooKeeper serves no clients in $GUARDIAN_POD.";;
    esac
  preflight.sh: |
    #!/bin/bash
    # Tests what the policy assumes, for `guardian check`. It changes nothing.
    set -eu
    # Finds the client port of the ZooKeeper in this container, and asks it with the four-letter command `srvr`, which is always allowed.
    # Finds the server in this container, and the values with which it was started.
    export LC_ALL=C

    fail() {
      echo "$*" >&2
      exit 1
    }

    # find_process PROGRAM [PATTERN] sets `server_pid`, and `server_arguments` with one argument on each line. With a pattern, an argument has to match it.
    find_process() {
      for process in /proc/[0-9]*; do
        { read -r program_name < "$process/comm"; } 2> /dev/null || continue
        [ "$program_name" = "$1" ] || continue
        server_arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        if printf '%s\n' "$server_arguments" | grep -qE "${2:-.}"; then
          server_pid=${process##*/}
          return 0
        fi
      done
      server_pid='' server_arguments=''
      return 1
    }

    # server_variable NAME prints a variable of the server, which a start script may have set. If the server runs as another user, the container's counts.
    server_variable() {
      variable_value=$({ tr '\0' '\n' < "/proc/$server_pid/environ" | sed -n "s/^$1=//p"; } 2> /dev/null) || true
      [ -n "$variable_value" ] || eval "variable_value=\${$1:-}"
      printf '%s\n' "$variable_value"
    }

    # server_path PATH prints a path that is relative to the server's working directory as an absolute one.
    server_path() {
      case $1 in
        "" | [/]*) echo "$1";;
        *) echo "$(readlink "/proc/$server_pid/cwd" || pwd)/$1";;
      esac
    }

    # first_secret NAME... prints the first of these variables that is set, or the content of the file that NAME_FILE names.
    first_secret() {
      secret_value='' secret_file=''
      for secret_name; do
        eval "secret_value=\${$secret_name:-} secret_file=\${${secret_name}_FILE:-}"
        if [ -z "$secret_value" ] && [ -r "$secret_file" ]; then secret_value=$(cat "$secret_file"); fi
        if [ -n "$secret_value" ]; then
          printf '%s\n' "$secret_value"
          return
        fi
      done
    }

    # local_address ADDRESS prints the address at which a server that listens on ADDRESS is reached from its own pod.
    local_address() {
      case $1 in
        "" | 0.0.0.0 | :: | "[::]" | "*" | localhost) echo 127.0.0.1;;
        *) echo "$1";;
      esac
    }
    # Reads the configuration of a Java server.
    declare -A settings=()

    # read_properties FILE adds its lines to `settings`.
    read_properties() {
      local line
      while read line || [ -n "$line" ]; do
        if [[ $line =~ ^([^#!=:[:space:]]+)[[:space:]]*[=:][[:space:]]*(.*[^[:space:]])? ]]; then settings[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]}; fi
      done < "$1"
    }
    # A connection with or without TLS, for scripts that speak a database's protocol themselves.
    # The server's certificate is not verified: it rarely names 127.0.0.1, and the scripts connect only to pods of their own cluster.
    uses_tls=false
    # If the server demands a client certificate, this is a PEM, PKCS #12 or JKS file with that certificate and its key.
    key_store='' key_store_password='' key_password=''
    # The seconds for which a server may be silent.
    patience=5

    is_jks() { [ "$(od -An -N4 -tx1 "$1")" = " fe ed fe ed" ]; }

    # OpenSSL cannot read JKS, so Java converts the file, once for each version of it. The copy is encrypted with the same password.
    convert_jks() {
      local copy=/guardian/key-store.p12
      if [[ ! $copy -nt $key_store ]]; then
        # `preflight` writes nothing.
        [ "${may_write:-true}" = true ] || return 1
        JAVA_TOOL_OPTIONS='' keytool -J-Xmx32m -J-XX:+UseSerialGC -importkeystore -noprompt -srckeystore "$key_store" -srcstorepass:env STORE_PASSWORD \
          -destkeystore "$copy.$BASHPID" -deststoretype PKCS12 -deststorepass:env STORE_PASSWORD >&2 && mv "$copy.$BASHPID" "$copy" || return 1
      fi
      key_store=$copy
    }

    # Prints the client certificate and its key as PEM. The files that the policy names in `with` come first.
    print_client_certificate() {
      if [ -n "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        awk 1 "$CLIENT_CERTIFICATE_FILE" ${CLIENT_KEY_FILE:+"$CLIENT_KEY_FILE"}
      elif [ -z "$key_store" ]; then
        return 0
      elif grep -q -e '-----BEGIN' "$key_store"; then
        cat "$key_store"
      else
        if is_jks "$key_store"; then convert_jks || return 1; fi
        openssl pkcs12 -in "$key_store" -passin env:STORE_PASSWORD -nodes || openssl pkcs12 -legacy -in "$key_store" -passin env:STORE_PASSWORD -nodes
      fi
    }

    # run_tunnel ADDRESS PEM passes its standard input and output through TLS. The key reaches OpenSSL through a pipe, and never a disk.
    run_tunnel() {
      local client=(openssl s_client -quiet -no_ign_eof -nocommands -connect "$1")
      if [ -z "$2" ]; then exec "${client[@]}"; fi
      exec "${client[@]}" -cert <(echo "$2") -key <(echo "$2") -CAfile <(echo "$2") -pass env:KEY_PASSWORD
    }

    # open_connection HOST PORT opens descriptor 3 for requests, and 4 for responses. Call it in a subshell, whose end closes the connection.
    open_connection() {
      local pem
      if ! $uses_tls; then
        { exec 3<> "/dev/tcp/$1/$2"; } 2> /dev/null || return 1
        exec 4<&3
        return
      fi
      export STORE_PASSWORD=$key_store_password KEY_PASSWORD=${key_password:-$key_store_password}
      pem=$(print_client_certificate 2> /dev/null) || return 1
      coproc tunnel { run_tunnel "$1:$2" "$pem" 2> /dev/null; }
      tunnel_process=$!
      trap '{ kill "$tunnel_process"; wait "$tunnel_process"; } 2> /dev/null || true' EXIT
      { exec 3>&"${tunnel[1]:-}" 4<&"${tunnel[0]:-}"; } 2> /dev/null
    }

    # receive_bytes COUNT leaves the next bytes in the array `bytes`, as numbers. It is for headers: it starts no process, but is slow.
    receive_bytes() {
      local character index
      bytes=()
      for ((index = 0; index < $1; index++)); do
        IFS='' read -r -d '' -n 1 -t "$patience" -u 4 character 2> /dev/null || return 1
        printf -v "bytes[index]" %d "'$character"
        bytes[index]=$((bytes[index] & 255))
      done
    }

    # Leaves a 32-bit number whose high byte comes first in `received`.
    receive_int32() {
      receive_bytes 4 || return 1
      received=$(((bytes[0] << 24 | bytes[1] << 16 | bytes[2] << 8 | bytes[3]) - (bytes[0] > 127 ? 1 << 32 : 0)))
    }

    # Prints what may be wrong with TLS, as a sentence for the end of an error message.
    tls_advice() {
      if ! $uses_tls; then
        return
      elif ! command -v openssl > /dev/null; then
        echo " The port needs TLS, for which the hooks need the program openssl. Use an image that has it."
      elif [ -n "$key_store" ] && [ -z "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        echo " The hooks use $key_store as their client certificate. If that is only valid for servers, name another one in the policy," \
          "as with.clientCertificate."
      fi
    }

    # Ends `preflight` if it could connect only after converting the key store.
    end_if_jks_is_unconverted() {
      if $uses_tls && [[ -z ${CLIENT_CERTIFICATE_FILE:-} && -r $key_store && ! /guardian/key-store.p12 -nt $key_store ]] && is_jks "$key_store"; then
        warning "The connection was not tested, because the hooks first have to convert the JKS file $key_store. Check again once the pod is guarded."
        exit 0
      fi
    }

    # Reads the system properties and the configuration file, which is the last argument. Each setting can be in either.
    read_settings() {
      local file
      settings=()
      read_properties <(printf '%s\n' "$server_arguments" | sed -n 's/^-Dzookeeper\.//p')
      file=$(server_path "${server_arguments##*$'\n'}")
      if [ -f "$file" ]; then read_properties "$file"; fi
      file=$(server_path "${settings[dynamicConfigFile]:-}")
      if [ -f "$file" ]; then read_properties "$file"; fi
    }

    # Prints the [ADDRESS:]PORT after the semicolon in the line server.ID of this member.
    address_in_member_list() {
      local id=''
      { read -r id < "$(server_path "${settings[dataDir]:-}")/myid"; } 2> /dev/null || true
      if [[ ${settings[server.$id]:-} =~ \;([^\;]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Unless ssl.clientAuth says otherwise, ZooKeeper demands a client certificate. The hooks then use that of the server.
    set_up_tls() {
      uses_tls=true
      case ${settings[ssl.clientAuth]:-need} in [Nn][Oo][Nn][Ee] | [Ww][Aa][Nn][Tt]) return;; esac
      key_store=$(server_path "${settings[ssl.keyStore.location]:-}") key_store_password=${settings[ssl.keyStore.password]:-}
      if [ -r "${settings[ssl.keyStore.passwordPath]:-}" ]; then key_store_password=$(< "${settings[ssl.keyStore.passwordPath]}"); fi
    }

    # Sets `host` and `port`. A port without TLS comes first.
    choose_port() {
      local address
      host=${settings[clientPortAddress]:-} port=${settings[clientPort]:-} uses_tls=false
      if [ -z "$port" ]; then
        address=$(address_in_member_list)
        port=${address##*:}
        if [[ $address = *:* ]]; then host=${address%:*}; fi
      fi
      if [[ -z $port && -n ${settings[secureClientPort]:-} ]]; then
        host=${settings[secureClientPortAddress]:-} port=${settings[secureClientPort]}
        set_up_tls
      fi
      host=$(local_address "$host") port=${port:-2181}
    }

    find_server() {
      find_process java 'QuorumPeerMain$|ZooKeeperServerMain$' && read_settings && choose_port
    }

    # Leaves the answer to `srvr` in `status`. Fails if there is none.
    read_status() {
      status=$(
        open_connection "$host" "$port" && printf srvr >&3 || exit 1
        # The answer ends with the connection.
        IFS='' read -r -d '' -t "$patience" -u 4 answer 2> /dev/null || true
        echo "${answer:-}"
      ) && [[ $status = *"Mode: "* || $status = *"not currently serving"* ]]
    }

    require_status() {
      find_server || fail "ZooKeeper does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
      read_status || fail "ZooKeeper does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # field NAME prints a value of the status.
    field() {
      if [[ $status =~ $'\n'$1:\ ([^$'\n']*) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # A member of an ensemble has one of these modes only once it has synchronized with a leader.
    serves() {
      [[ $(field Mode) =~ ^(leader|follower|observer|standalone)$ ]]
    }

    # Prints a line for each member in the configuration that votes.
    voters() {
      local key
      for key in "${!settings[@]}"; do
        if [[ $key = server.* && ${settings[$key]} != *:observer* ]]; then echo "$key"; fi
      done
    }
    # The output of `preflight`, and its check of the volumes.

    ok() { echo "ok: $*"; }
    warning() { echo "warning: $*"; }
    error() { echo "error: $*"; }

    # Reports an error after which nothing else can be checked.
    last_error() {
      error "$@"
      exit 0
    }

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

    # check_volume WHAT FOLDER
    check_volume() {
      if [ ! -d "$2" ]; then
        warning "$1 should be in $2, but the hooks cannot see that folder. Make sure that it is on a PersistentVolume."
        return
      fi
      storage=$(storage_of "$(readlink -f "$2")")
      if [ "$storage" = volume ]; then
        ok "$1 is on a volume, in $2."
      else
        error "$1 is in $2, which is on $storage and is lost with the pod. Back it up, and mount a PersistentVolume there."
      fi
    }
    may_write=false

    check_storage() {
      check_volume "The data" "$(server_path "${settings[dataDir]:-.}")"
      if [ -n "${settings[dataLogDir]:-}" ]; then check_volume "The transaction log" "$(server_path "${settings[dataLogDir]}")"; fi
      if [ "${settings[forceSync]:-yes}" = no ]; then warning "forceSync is off, so a power cut loses acknowledged writes. Remove that setting."; fi
    }

    check_members() {
      local count
      count=$(voters | grep -c .) || count=1
      if [[ $(field Mode) = standalone && $GUARDIAN_REPLICAS -gt 1 ]]; then
        error "This server is standalone, so the $GUARDIAN_REPLICAS pods do not share their data. List all of them as server.ID in its configuration."
      elif [ "$count" = "$GUARDIAN_REPLICAS" ]; then
        ok "The configuration has as many voting members as there are pods ($count)."
      else
        warning "The configuration has $count voting members, but the policy protects a majority of $GUARDIAN_REPLICAS pods. Compare its server.ID lines."
      fi
    }

    find_server || last_error "No ZooKeeper server runs in this container. Set \`container\` in the policy to the one with the server."
    check_storage
    end_if_jks_is_unconverted
    read_status || last_error "ZooKeeper does not answer the command srvr on port $port.$(tls_advice)"
    ok "The hooks reach ZooKeeper on port $port."
    serves || last_error "This member has no leader. Bring back the members that are down before you restart any."
    ok "This member serves clients, in the mode $(field Mode)."
    check_members
  drill.sh: |
    #!/bin/bash
    # The commands of `guardian drill`, which runs them only in its own copy of the database. They do not log in, so the root znode has to be open to all.
    set -euo pipefail
    # Finds the client port of the ZooKeeper in this container, and asks it with the four-letter command `srvr`, which is always allowed.
    # Finds the server in this container, and the values with which it was started.
    export LC_ALL=C

    fail() {
      echo "$*" >&2
      exit 1
    }

    # find_process PROGRAM [PATTERN] sets `server_pid`, and `server_arguments` with one argument on each line. With a pattern, an argument has to match it.
    find_process() {
      for process in /proc/[0-9]*; do
        { read -r program_name < "$process/comm"; } 2> /dev/null || continue
        [ "$program_name" = "$1" ] || continue
        server_arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        if printf '%s\n' "$server_arguments" | grep -qE "${2:-.}"; then
          server_pid=${process##*/}
          return 0
        fi
      done
      server_pid='' server_arguments=''
      return 1
    }

    # server_variable NAME prints a variable of the server, which a start script may have set. If the server runs as another user, the container's counts.
    server_variable() {
      variable_value=$({ tr '\0' '\n' < "/proc/$server_pid/environ" | sed -n "s/^$1=//p"; } 2> /dev/null) || true
      [ -n "$variable_value" ] || eval "variable_value=\${$1:-}"
      printf '%s\n' "$variable_value"
    }

    # server_path PATH prints a path that is relative to the server's working directory as an absolute one.
    server_path() {
      case $1 in
        "" | [/]*) echo "$1";;
        *) echo "$(readlink "/proc/$server_pid/cwd" || pwd)/$1";;
      esac
    }

    # first_secret NAME... prints the first of these variables that is set, or the content of the file that NAME_FILE names.
    first_secret() {
      secret_value='' secret_file=''
      for secret_name; do
        eval "secret_value=\${$secret_name:-} secret_file=\${${secret_name}_FILE:-}"
        if [ -z "$secret_value" ] && [ -r "$secret_file" ]; then secret_value=$(cat "$secret_file"); fi
        if [ -n "$secret_value" ]; then
          printf '%s\n' "$secret_value"
          return
        fi
      done
    }

    # local_address ADDRESS prints the address at which a server that listens on ADDRESS is reached from its own pod.
    local_address() {
      case $1 in
        "" | 0.0.0.0 | :: | "[::]" | "*" | localhost) echo 127.0.0.1;;
        *) echo "$1";;
      esac
    }
    # Reads the configuration of a Java server.
    declare -A settings=()

    # read_properties FILE adds its lines to `settings`.
    read_properties() {
      local line
      while read line || [ -n "$line" ]; do
        if [[ $line =~ ^([^#!=:[:space:]]+)[[:space:]]*[=:][[:space:]]*(.*[^[:space:]])? ]]; then settings[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]}; fi
      done < "$1"
    }
    # A connection with or without TLS, for scripts that speak a database's protocol themselves.
    # The server's certificate is not verified: it rarely names 127.0.0.1, and the scripts connect only to pods of their own cluster.
    uses_tls=false
    # If the server demands a client certificate, this is a PEM, PKCS #12 or JKS file with that certificate and its key.
    key_store='' key_store_password='' key_password=''
    # The seconds for which a server may be silent.
    patience=5

    is_jks() { [ "$(od -An -N4 -tx1 "$1")" = " fe ed fe ed" ]; }

    # OpenSSL cannot read JKS, so Java converts the file, once for each version of it. The copy is encrypted with the same password.
    convert_jks() {
      local copy=/guardian/key-store.p12
      if [[ ! $copy -nt $key_store ]]; then
        # `preflight` writes nothing.
        [ "${may_write:-true}" = true ] || return 1
        JAVA_TOOL_OPTIONS='' keytool -J-Xmx32m -J-XX:+UseSerialGC -importkeystore -noprompt -srckeystore "$key_store" -srcstorepass:env STORE_PASSWORD \
          -destkeystore "$copy.$BASHPID" -deststoretype PKCS12 -deststorepass:env STORE_PASSWORD >&2 && mv "$copy.$BASHPID" "$copy" || return 1
      fi
      key_store=$copy
    }

    # Prints the client certificate and its key as PEM. The files that the policy names in `with` come first.
    print_client_certificate() {
      if [ -n "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        awk 1 "$CLIENT_CERTIFICATE_FILE" ${CLIENT_KEY_FILE:+"$CLIENT_KEY_FILE"}
      elif [ -z "$key_store" ]; then
        return 0
      elif grep -q -e '-----BEGIN' "$key_store"; then
        cat "$key_store"
      else
        if is_jks "$key_store"; then convert_jks || return 1; fi
        openssl pkcs12 -in "$key_store" -passin env:STORE_PASSWORD -nodes || openssl pkcs12 -legacy -in "$key_store" -passin env:STORE_PASSWORD -nodes
      fi
    }

    # run_tunnel ADDRESS PEM passes its standard input and output through TLS. The key reaches OpenSSL through a pipe, and never a disk.
    run_tunnel() {
      local client=(openssl s_client -quiet -no_ign_eof -nocommands -connect "$1")
      if [ -z "$2" ]; then exec "${client[@]}"; fi
      exec "${client[@]}" -cert <(echo "$2") -key <(echo "$2") -CAfile <(echo "$2") -pass env:KEY_PASSWORD
    }

    # open_connection HOST PORT opens descriptor 3 for requests, and 4 for responses. Call it in a subshell, whose end closes the connection.
    open_connection() {
      local pem
      if ! $uses_tls; then
        { exec 3<> "/dev/tcp/$1/$2"; } 2> /dev/null || return 1
        exec 4<&3
        return
      fi
      export STORE_PASSWORD=$key_store_password KEY_PASSWORD=${key_password:-$key_store_password}
      pem=$(print_client_certificate 2> /dev/null) || return 1
      coproc tunnel { run_tunnel "$1:$2" "$pem" 2> /dev/null; }
      tunnel_process=$!
      trap '{ kill "$tunnel_process"; wait "$tunnel_process"; } 2> /dev/null || true' EXIT
      { exec 3>&"${tunnel[1]:-}" 4<&"${tunnel[0]:-}"; } 2> /dev/null
    }

    # receive_bytes COUNT leaves the next bytes in the array `bytes`, as numbers. It is for headers: it starts no process, but is slow.
    receive_bytes() {
      local character index
      bytes=()
      for ((index = 0; index < $1; index++)); do
        IFS='' read -r -d '' -n 1 -t "$patience" -u 4 character 2> /dev/null || return 1
        printf -v "bytes[index]" %d "'$character"
        bytes[index]=$((bytes[index] & 255))
      done
    }

    # Leaves a 32-bit number whose high byte comes first in `received`.
    receive_int32() {
      receive_bytes 4 || return 1
      received=$(((bytes[0] << 24 | bytes[1] << 16 | bytes[2] << 8 | bytes[3]) - (bytes[0] > 127 ? 1 << 32 : 0)))
    }

    # Prints what may be wrong with TLS, as a sentence for the end of an error message.
    tls_advice() {
      if ! $uses_tls; then
        return
      elif ! command -v openssl > /dev/null; then
        echo " The port needs TLS, for which the hooks need the program openssl. Use an image that has it."
      elif [ -n "$key_store" ] && [ -z "${CLIENT_CERTIFICATE_FILE:-}" ]; then
        echo " The hooks use $key_store as their client certificate. If that is only valid for servers, name another one in the policy," \
          "as with.clientCertificate."
      fi
    }

    # Ends `preflight` if it could connect only after converting the key store.
    end_if_jks_is_unconverted() {
      if $uses_tls && [[ -z ${CLIENT_CERTIFICATE_FILE:-} && -r $key_store && ! /guardian/key-store.p12 -nt $key_store ]] && is_jks "$key_store"; then
        warning "The connection was not tested, because the hooks first have to convert the JKS file $key_store. Check again once the pod is guarded."
        exit 0
      fi
    }

    # Reads the system properties and the configuration file, which is the last argument. Each setting can be in either.
    read_settings() {
      local file
      settings=()
      read_properties <(printf '%s\n' "$server_arguments" | sed -n 's/^-Dzookeeper\.//p')
      file=$(server_path "${server_arguments##*$'\n'}")
      if [ -f "$file" ]; then read_properties "$file"; fi
      file=$(server_path "${settings[dynamicConfigFile]:-}")
      if [ -f "$file" ]; then read_properties "$file"; fi
    }

    # Prints the [ADDRESS:]PORT after the semicolon in the line server.ID of this member.
    address_in_member_list() {
      local id=''
      { read -r id < "$(server_path "${settings[dataDir]:-}")/myid"; } 2> /dev/null || true
      if [[ ${settings[server.$id]:-} =~ \;([^\;]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Unless ssl.clientAuth says otherwise, ZooKeeper demands a client certificate. The hooks then use that of the server.
    set_up_tls() {
      uses_tls=true
      case ${settings[ssl.clientAuth]:-need} in [Nn][Oo][Nn][Ee] | [Ww][Aa][Nn][Tt]) return;; esac
      key_store=$(server_path "${settings[ssl.keyStore.location]:-}") key_store_password=${settings[ssl.keyStore.password]:-}
      if [ -r "${settings[ssl.keyStore.passwordPath]:-}" ]; then key_store_password=$(< "${settings[ssl.keyStore.passwordPath]}"); fi
    }

    # Sets `host` and `port`. A port without TLS comes first.
    choose_port() {
      local address
      host=${settings[clientPortAddress]:-} port=${settings[clientPort]:-} uses_tls=false
      if [ -z "$port" ]; then
        address=$(address_in_member_list)
        port=${address##*:}
        if [[ $address = *:* ]]; then host=${address%:*}; fi
      fi
      if [[ -z $port && -n ${settings[secureClientPort]:-} ]]; then
        host=${settings[secureClientPortAddress]:-} port=${settings[secureClientPort]}
        set_up_tls
      fi
      host=$(local_address "$host") port=${port:-2181}
    }

    find_server() {
      find_process java 'QuorumPeerMain$|ZooKeeperServerMain$' && read_settings && choose_port
    }

    # Leaves the answer to `srvr` in `status`. Fails if there is none.
    read_status() {
      status=$(
        open_connection "$host" "$port" && printf srvr >&3 || exit 1
        # The answer ends with the connection.
        IFS='' read -r -d '' -t "$patience" -u 4 answer 2> /dev/null || true
        echo "${answer:-}"
      ) && [[ $status = *"Mode: "* || $status = *"not currently serving"* ]]
    }

    require_status() {
      find_server || fail "ZooKeeper does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
      read_status || fail "ZooKeeper does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # field NAME prints a value of the status.
    field() {
      if [[ $status =~ $'\n'$1:\ ([^$'\n']*) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # A member of an ensemble has one of these modes only once it has synchronized with a leader.
    serves() {
      [[ $(field Mode) =~ ^(leader|follower|observer|standalone)$ ]]
    }

    # Prints a line for each member in the configuration that votes.
    voters() {
      local key
      for key in "${!settings[@]}"; do
        if [[ $key = server.* && ${settings[$key]} != *:observer* ]]; then echo "$key"; fi
      done
    }
    # Sessions in ZooKeeper's client protocol, because zkCli.sh starts a Java of its own.

    # Prints 32-bit numbers as escapes for `printf %b`.
    integers() {
      local number
      for number; do printf '\\x%02x' $((number >> 24 & 255)) $((number >> 16 & 255)) $((number >> 8 & 255)) $((number & 255)); done
    }

    open_session() {
      open_connection "$host" "$port" || return 1
      # The length, the protocol version, the last zxid (two numbers), the timeout in ms, the session id (two), an empty password of 16 bytes,
      # and a byte that refuses a read-only server.
      printf %b "$(integers 45 0 0 0 10000 0 0 16 0 0 0 0)\\x00" >&3
      # The answer has the protocol version, and then the timeout, which is 0 if the session is refused.
      receive_int32 && ((received > 8 && received < 100)) && receive_bytes "$received" && ((bytes[5] + bytes[6] + bytes[7] > 0))
    }

    close_session() {
      # The length, a request number, and the operation closeSession. Without an answer, the session expires.
      printf %b "$(integers 8 1 -11)" >&3
      patience=1 receive_int32 || true
    }
    # The clients' pod of a drill has no server to ask, so its commands look for settings and certificates in the mounted Secrets and ConfigMaps.

    # Prints the files of the read-only mounts, except those of the system and of the ServiceAccount.
    mounted_files() {
      awk '$6 ~ "^ro" && $5 !~ "^.(proc|sys|dev|guardian)?($|[/])" && $5 !~ "serviceaccount" { print $5 }' /proc/self/mountinfo |
        while read -r mount; do
          for file in "$mount" "$mount"/*; do
            if [ -f "$file" ]; then echo "$file"; fi
          done
        done
    }

    # Sets `mounted_certificate` and `mounted_key` to a pair of PEM files from one folder. Folders with `client` in their path come first.
    find_mounted_certificate() {
      candidates=$(mounted_files)
      for mounted_key in $(echo "$candidates" | grep client) $candidates; do
        grep -qs '^-----BEGIN .*PRIVATE KEY' "$mounted_key" || continue
        for mounted_certificate in "$mounted_key" "${mounted_key%.*}.crt" "${mounted_key%-key.pem}.pem" "${mounted_key%key.pem}cert.pem"; do
          if grep -qs '^-----BEGIN CERTIFICATE' "$mounted_certificate"; then return 0; fi
        done
      done
      mounted_certificate='' mounted_key=''
    }
    CREATE=1 GET_CHILDREN=8 SYNC=9 NODE_EXISTS=-110

    # The clients' pod has no server. It finds the port in a mounted configuration, or in the image's variables.
    find_service() {
      local file
      server_pid=''
      for file in $(mounted_files | grep '\.cfg$'); do read_properties "$file"; done
      if [[ ${ZOO_TLS_CLIENT_ENABLE:-} =~ true|yes ]]; then settings=([secureClientPort]=${ZOO_TLS_PORT_NUMBER:-3181}); fi
      choose_port
      host=$GUARDIAN_HOST port=${DRILL_PORT:-$port}
      if ! $uses_tls; then
        port=${DRILL_PORT:-${ZOO_PORT_NUMBER:-$port}}
      elif [ ! -r "$key_store" ]; then
        find_mounted_certificate
        key_store='' CLIENT_CERTIFICATE_FILE=${CLIENT_CERTIFICATE_FILE:-$mounted_certificate} CLIENT_KEY_FILE=${CLIENT_KEY_FILE:-$mounted_key}
      fi
    }

    start_session() { open_session || fail "$host opens no session on port $port"; }

    # send_request OPERATION PATH LENGTH begins a request, of which LENGTH further bytes follow.
    send_request() { printf %b "$(integers $((12 + ${#2} + $3)) 1 "$1" ${#2})$2" >&3; }

    # Prints the body of a response. A znode may exist already, because the answer to an earlier request was lost.
    receive_response() {
      local length
      { receive_int32 && length=$received && receive_bytes 12 && receive_int32; } || fail "ZooKeeper has closed the connection"
      ((received == 0 || received == NODE_EXISTS)) || fail "ZooKeeper answers with the error $received"
      head -c $((length - 16)) <&4
    }

    # create PATH SIZE creates a znode with random data, and with the ACL world:anyone.
    create() {
      send_request $CREATE "$1" $((35 + $2))
      printf %b "$(integers "$2")" >&3
      if (($2 > 0)); then head -c "$2" /dev/urandom >&3; fi
      printf %b "$(integers 1 31 5)world$(integers 6)anyone$(integers 0)" >&3
      receive_response > /dev/null
    }

    list_numbers() {
      send_request $SYNC / 0
      receive_response > /dev/null
      send_request $GET_CHILDREN / 1
      printf '\0' >&3
      receive_response | tr -c 'a-z0-9-' '\n' | sed -n 's/^drill-//p'
    }

    case $GUARDIAN_HOOK in drill.write | drill.session) find_service;; *) require_status;; esac
    case $GUARDIAN_HOOK in
    drill.write) start_session; create "/drill-$GUARDIAN_NUMBER" 0; close_session;;
    drill.session)
      start_session
      while read -r number; do create "/drill-$number" 0; echo "$number"; done;;
    drill.list) start_session; list_numbers; close_session;;
    drill.members) voters | grep . || echo standalone;;
    drill.fill)
      patience=30 time=$(date +%s)
      start_session
      # A znode holds less than 1 MiB.
      for piece in $(seq "$GUARDIAN_MEGABYTES"); do create "/filler-$time-$piece" 1000000; done;;
    esac
