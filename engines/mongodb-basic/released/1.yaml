# Policy for the StatefulSet mongodb, with MongoDB 5.0 to 8. Apply it before the StatefulSet.
# The chart creates the replica set. The policy lets the primary step down before its pod goes, and waits until each secondary has caught up.
# The hooks take the port, TLS and the login from the pod. Only the switchover starts mongosh, which needs 200 MiB.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mongodb-basic-policy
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
        app: mongodb
    protect:
      quorum: majority
      disruptionBudget: true
    role: {script: role.sh, every: 3s}
    update: {strategy: guarded}
    hooks:
      rejoin: {script: caught-up.sh, timeout: 1h, retries: 12, firstStart: true}
      switchover: {script: step-down.sh, target: "role:primary", timeout: 60s, retries: 2}
    writes: {script: writes.sh, every: 5s, timeout: 4s}
    metrics:
    - name: mongodb_replication_lag_seconds
      type: gauge
      help: "Time between the last write of the primary and the last one that this member has"
      script: lag.sh
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: "role:primary", timeout: 24h}
      verify: {script: backup.sh, target: "role:primary", timeout: 12h}
      preflight: {script: preflight.sh, timeout: 60s}
    drill:
      # mongosh needs seconds to start, so there is no client that connects for each write.
      session: {script: drill.sh, timeout: 30s}
      list: {script: drill.sh}
      members: {script: drill.sh}
      fill: {script: drill.sh}
  role.sh: |
    #!/bin/bash
    # Prints `secondary`, `arbiter` or `other`. The primary adds its term: `primary 3`. A standalone server counts as a primary.
    set -eu
    # Finds the port and TLS of the mongod in this container, and sends `hello` in the wire protocol. That needs no login, and no mongosh.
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
    declare -A settings=()

    # Prints each flag of the server as `NAME VALUE`. A flag without a value is `true`.
    print_flags() {
      printf '%s\n' "$server_arguments" | awk '
        name && $0 !~ "^-" { print name, $0 }
        { name = "" }
        sub("^--?", "") { if (sub("=", " ")) print; else { name = $0; print name, "true" } }'
    }

    # Prints each value of a configuration file as `net.port 27017`, or as `port 27017` if the file has the old format.
    print_file_settings() {
      awk '
        { sub("(^|[ \t])#.*", "") }
        $0 ~ "^[A-Za-z_]+ *=" { sub(" *= *", " "); print; next }
        match($0, "^ *[A-Za-z.]+:") {
          key = substr($0, 1, RLENGTH - 1); value = substr($0, RLENGTH + 1); indent = gsub(" ", "", key)
          while (depth && indents[depth] >= indent) depth--
          depth++; indents[depth] = indent; paths[depth] = (depth > 1 ? paths[depth - 1] "." : "") key
          print paths[depth], value
        }' "$1" | tr -d "\"'\r"
    }

    add_settings() {
      local name value
      while read -r name value; do
        if [ -n "$value" ]; then settings[$name]=$value; fi
      done
    }

    # setting NAME... prints the first of these settings that the server has. Flags win over the file, so they are named first.
    setting() {
      local name
      for name; do
        if [ -n "${settings[$name]:-}" ]; then printf '%s\n' "${settings[$name]}"; return; fi
      done
    }

    # If the server demands a client certificate, the hooks use the one with which it connects to other members.
    set_up_tls() {
      uses_tls=true
      [ -n "$(setting tlsCAFile sslCAFile net.tls.CAFile net.ssl.CAFile tlsUseSystemCA setParameter.tlsUseSystemCA)" ] || return 0
      [ "$(setting {tls,ssl,net.tls.,net.ssl.}{A,a}llowConnectionsWithoutCertificates)" != true ] || return 0
      key_store=$(setting {tls,ssl}ClusterFile net.{tls,ssl}.clusterFile) key_password=$(setting {tls,ssl}ClusterPassword net.{tls,ssl}.clusterPassword)
      if [ -z "$key_store" ]; then
        key_store=$(setting tlsCertificateKeyFile sslPEMKeyFile net.tls.certificateKeyFile net.ssl.PEMKeyFile)
        key_password=$(setting tlsCertificateKeyFilePassword sslPEMKeyPassword net.tls.certificateKeyFilePassword net.ssl.PEMKeyPassword)
      fi
      key_store=$(server_path "$key_store")
    }

    # Sets `host` and `port`.
    choose_port() {
      local addresses
      port=$(setting port net.port) addresses=$(setting bind_ip net.bindIp) host=127.0.0.1
      if [ "$(setting shardsvr)" = true ] || [ "$(setting sharding.clusterRole)" = shardsvr ]; then port=${port:-27018}; fi
      if [ "$(setting configsvr)" = true ] || [ "$(setting sharding.clusterRole)" = configsvr ]; then port=${port:-27019}; fi
      port=${port:-27017}
      if [[ $(setting bind_ip_all net.bindIpAll) != true && ! $addresses =~ 127.0.0.1|localhost|0.0.0.0 ]]; then host=$(local_address "${addresses%%,*}"); fi
      if [[ $(setting tlsMode sslMode net.tls.mode net.ssl.mode) = require* ]]; then set_up_tls; fi
    }

    find_server() {
      local file
      find_process mongod || return 1
      settings=()
      add_settings < <(print_flags)
      file=$(server_path "$(setting config f)")
      if [ -r "$file" ]; then add_settings < <(print_file_settings "$file"; print_flags); fi
      choose_port
    }

    # send_hello HOST PORT leaves the bytes of the response in `response`, as hexadecimal numbers with a space before each.
    send_hello() {
      response=$(
        open_connection "$1" "$2" || exit 1
        # An OP_MSG with the document {hello: 1, $db: "admin"}.
        printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
        receive_bytes 4 && ((bytes[2] + bytes[3] == 0)) || exit 1
        head -c $((bytes[0] + (bytes[1] << 8) - 4)) <&4 | od -An -v -tx1 | tr -d '\n'
      ) && find_field 08 isWritablePrimary
    }

    require_hello() {
      find_server || fail "mongod does not run in $GUARDIAN_POD. Read its log: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
      send_hello "$host" "$port" || fail "mongod does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # find_field TYPE NAME leaves the bytes from a BSON element's value on in `value`, three characters for each. It fails if there is no such element.
    find_field() {
      local pattern=" $1" byte i
      for ((i = 0; i < ${#2}; i++)); do
        printf -v byte ' %02x' "'${2:i:1}"
        pattern+=$byte
      done
      [[ $response =~ $pattern\ 00\ (.*) ]] && value=${BASH_REMATCH[1]}
    }

    is_true() { find_field 08 "$1" && [ "${value:0:2}" = 01 ]; }

    # number_field TYPE NAME prints a 64-bit number, such as a date in milliseconds or a timestamp of the oplog.
    number_field() {
      find_field "$1" "$2" && echo $((16#${value:21:2}${value:18:2}${value:15:2}${value:12:2}${value:9:2}${value:6:2}${value:3:2}${value:0:2}))
    }

    text_field() {
      find_field 02 "$1" || return 1
      value=${value:11}
      value=${value%% 00*}
      printf '%b\n' "${value// /\\x}"
    }

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

    # On an empty volume, the images first run a standalone server in the background, to create the users.
    is_temporary_server() { is_standalone && [ "$(setting fork)" = true ]; }

    # Prints the timestamp of the last entry in the oplog. Its upper half is the time in seconds.
    last_write() { number_field 11 ts; }

    # Prints that timestamp of the primary which this member knows.
    last_write_of_primary() (
      primary=$(text_field primary) && send_hello "${primary%:*}" "${primary##*:}" && is_true isWritablePrimary && last_write
    )

    require_hello
    if is_temporary_server; then
      echo other
    elif is_standalone; then
      echo primary
    elif is_true isWritablePrimary && find_field 07 electionId; then
      # The electionId ends with the term.
      echo "primary $((16#${value:24:2}${value:27:2}${value:30:2}${value:33:2}))"
    elif is_true secondary; then
      echo secondary
    elif is_true arbiterOnly; then
      echo arbiter
    else
      echo other
    fi
  caught-up.sh: |
    #!/bin/bash
    # Waits until this secondary has all writes that the primary had when it first answered, and lags by at most 10 seconds.
    set -eu
    # Finds the port and TLS of the mongod in this container, and sends `hello` in the wire protocol. That needs no login, and no mongosh.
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
    declare -A settings=()

    # Prints each flag of the server as `NAME VALUE`. A flag without a value is `true`.
    print_flags() {
      printf '%s\n' "$server_arguments" | awk '
        name && $0 !~ "^-" { print name, $0 }
        { name = "" }
        sub("^--?", "") { if (sub("=", " ")) print; else { name = $0; print name, "true" } }'
    }

    # Prints each value of a configuration file as `net.port 27017`, or as `port 27017` if the file has the old format.
    print_file_settings() {
      awk '
        { sub("(^|[ \t])#.*", "") }
        $0 ~ "^[A-Za-z_]+ *=" { sub(" *= *", " "); print; next }
        match($0, "^ *[A-Za-z.]+:") {
          key = substr($0, 1, RLENGTH - 1); value = substr($0, RLENGTH + 1); indent = gsub(" ", "", key)
          while (depth && indents[depth] >= indent) depth--
          depth++; indents[depth] = indent; paths[depth] = (depth > 1 ? paths[depth - 1] "." : "") key
          print paths[depth], value
        }' "$1" | tr -d "\"'\r"
    }

    add_settings() {
      local name value
      while read -r name value; do
        if [ -n "$value" ]; then settings[$name]=$value; fi
      done
    }

    # setting NAME... prints the first of these settings that the server has. Flags win over the file, so they are named first.
    setting() {
      local name
      for name; do
        if [ -n "${settings[$name]:-}" ]; then printf '%s\n' "${settings[$name]}"; return; fi
      done
    }

    # If the server demands a client certificate, the hooks use the one with which it connects to other members.
    set_up_tls() {
      uses_tls=true
      [ -n "$(setting tlsCAFile sslCAFile net.tls.CAFile net.ssl.CAFile tlsUseSystemCA setParameter.tlsUseSystemCA)" ] || return 0
      [ "$(setting {tls,ssl,net.tls.,net.ssl.}{A,a}llowConnectionsWithoutCertificates)" != true ] || return 0
      key_store=$(setting {tls,ssl}ClusterFile net.{tls,ssl}.clusterFile) key_password=$(setting {tls,ssl}ClusterPassword net.{tls,ssl}.clusterPassword)
      if [ -z "$key_store" ]; then
        key_store=$(setting tlsCertificateKeyFile sslPEMKeyFile net.tls.certificateKeyFile net.ssl.PEMKeyFile)
        key_password=$(setting tlsCertificateKeyFilePassword sslPEMKeyPassword net.tls.certificateKeyFilePassword net.ssl.PEMKeyPassword)
      fi
      key_store=$(server_path "$key_store")
    }

    # Sets `host` and `port`.
    choose_port() {
      local addresses
      port=$(setting port net.port) addresses=$(setting bind_ip net.bindIp) host=127.0.0.1
      if [ "$(setting shardsvr)" = true ] || [ "$(setting sharding.clusterRole)" = shardsvr ]; then port=${port:-27018}; fi
      if [ "$(setting configsvr)" = true ] || [ "$(setting sharding.clusterRole)" = configsvr ]; then port=${port:-27019}; fi
      port=${port:-27017}
      if [[ $(setting bind_ip_all net.bindIpAll) != true && ! $addresses =~ 127.0.0.1|localhost|0.0.0.0 ]]; then host=$(local_address "${addresses%%,*}"); fi
      if [[ $(setting tlsMode sslMode net.tls.mode net.ssl.mode) = require* ]]; then set_up_tls; fi
    }

    find_server() {
      local file
      find_process mongod || return 1
      settings=()
      add_settings < <(print_flags)
      file=$(server_path "$(setting config f)")
      if [ -r "$file" ]; then add_settings < <(print_file_settings "$file"; print_flags); fi
      choose_port
    }

    # send_hello HOST PORT leaves the bytes of the response in `response`, as hexadecimal numbers with a space before each.
    send_hello() {
      response=$(
        open_connection "$1" "$2" || exit 1
        # An OP_MSG with the document {hello: 1, $db: "admin"}.
        printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
        receive_bytes 4 && ((bytes[2] + bytes[3] == 0)) || exit 1
        head -c $((bytes[0] + (bytes[1] << 8) - 4)) <&4 | od -An -v -tx1 | tr -d '\n'
      ) && find_field 08 isWritablePrimary
    }

    require_hello() {
      find_server || fail "mongod does not run in $GUARDIAN_POD. Read its log: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
      send_hello "$host" "$port" || fail "mongod does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # find_field TYPE NAME leaves the bytes from a BSON element's value on in `value`, three characters for each. It fails if there is no such element.
    find_field() {
      local pattern=" $1" byte i
      for ((i = 0; i < ${#2}; i++)); do
        printf -v byte ' %02x' "'${2:i:1}"
        pattern+=$byte
      done
      [[ $response =~ $pattern\ 00\ (.*) ]] && value=${BASH_REMATCH[1]}
    }

    is_true() { find_field 08 "$1" && [ "${value:0:2}" = 01 ]; }

    # number_field TYPE NAME prints a 64-bit number, such as a date in milliseconds or a timestamp of the oplog.
    number_field() {
      find_field "$1" "$2" && echo $((16#${value:21:2}${value:18:2}${value:15:2}${value:12:2}${value:9:2}${value:6:2}${value:3:2}${value:0:2}))
    }

    text_field() {
      find_field 02 "$1" || return 1
      value=${value:11}
      value=${value%% 00*}
      printf '%b\n' "${value// /\\x}"
    }

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

    # On an empty volume, the images first run a standalone server in the background, to create the users.
    is_temporary_server() { is_standalone && [ "$(setting fork)" = true ]; }

    # Prints the timestamp of the last entry in the oplog. Its upper half is the time in seconds.
    last_write() { number_field 11 ts; }

    # Prints that timestamp of the primary which this member knows.
    last_write_of_primary() (
      primary=$(text_field primary) && send_hello "${primary%:*}" "${primary##*:}" && is_true isWritablePrimary && last_write
    )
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

    # Such a member is meant to lag.
    is_delayed() { find_field 10 secondaryDelaySecs || find_field 12 secondaryDelaySecs; }

    # Leaves what the hook waits for in `obstacle`, if it fails.
    has_caught_up() {
      local own newest
      obstacle="mongod to start"
      find_server || return 1
      obstacle="mongod to answer on port $port.$(tls_advice)"
      send_hello "$host" "$port" || return 1
      obstacle="the image to finish its first start"
      if is_temporary_server; then return 1; fi
      if is_standalone || is_true isWritablePrimary || is_true arbiterOnly; then return 0; fi
      obstacle="$GUARDIAN_POD to become a secondary. If its log says that it is too stale, it needs an initial sync"
      is_true secondary || return 1
      if is_delayed; then return 0; fi
      obstacle="a primary that answers. An election needs a majority of the members"
      newest=$(last_write_of_primary) || return 1
      : "${goal:=$newest}"
      obstacle="$GUARDIAN_POD to catch up with the primary"
      own=$(last_write) && ((own >= goal && (newest >> 32) - (own >> 32) <= 10))
    }

    end_if_single_pod
    until has_caught_up; do
      report "Waiting for ${obstacle%.}."
      sleep 1
    done
  step-down.sh: |
    #!/bin/bash
    # Lets the primary step down. It does so only when an electable secondary has all its writes, and asks that one to stand for election at once.
    set -eu
    # Finds the port and TLS of the mongod in this container, and sends `hello` in the wire protocol. That needs no login, and no mongosh.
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
    declare -A settings=()

    # Prints each flag of the server as `NAME VALUE`. A flag without a value is `true`.
    print_flags() {
      printf '%s\n' "$server_arguments" | awk '
        name && $0 !~ "^-" { print name, $0 }
        { name = "" }
        sub("^--?", "") { if (sub("=", " ")) print; else { name = $0; print name, "true" } }'
    }

    # Prints each value of a configuration file as `net.port 27017`, or as `port 27017` if the file has the old format.
    print_file_settings() {
      awk '
        { sub("(^|[ \t])#.*", "") }
        $0 ~ "^[A-Za-z_]+ *=" { sub(" *= *", " "); print; next }
        match($0, "^ *[A-Za-z.]+:") {
          key = substr($0, 1, RLENGTH - 1); value = substr($0, RLENGTH + 1); indent = gsub(" ", "", key)
          while (depth && indents[depth] >= indent) depth--
          depth++; indents[depth] = indent; paths[depth] = (depth > 1 ? paths[depth - 1] "." : "") key
          print paths[depth], value
        }' "$1" | tr -d "\"'\r"
    }

    add_settings() {
      local name value
      while read -r name value; do
        if [ -n "$value" ]; then settings[$name]=$value; fi
      done
    }

    # setting NAME... prints the first of these settings that the server has. Flags win over the file, so they are named first.
    setting() {
      local name
      for name; do
        if [ -n "${settings[$name]:-}" ]; then printf '%s\n' "${settings[$name]}"; return; fi
      done
    }

    # If the server demands a client certificate, the hooks use the one with which it connects to other members.
    set_up_tls() {
      uses_tls=true
      [ -n "$(setting tlsCAFile sslCAFile net.tls.CAFile net.ssl.CAFile tlsUseSystemCA setParameter.tlsUseSystemCA)" ] || return 0
      [ "$(setting {tls,ssl,net.tls.,net.ssl.}{A,a}llowConnectionsWithoutCertificates)" != true ] || return 0
      key_store=$(setting {tls,ssl}ClusterFile net.{tls,ssl}.clusterFile) key_password=$(setting {tls,ssl}ClusterPassword net.{tls,ssl}.clusterPassword)
      if [ -z "$key_store" ]; then
        key_store=$(setting tlsCertificateKeyFile sslPEMKeyFile net.tls.certificateKeyFile net.ssl.PEMKeyFile)
        key_password=$(setting tlsCertificateKeyFilePassword sslPEMKeyPassword net.tls.certificateKeyFilePassword net.ssl.PEMKeyPassword)
      fi
      key_store=$(server_path "$key_store")
    }

    # Sets `host` and `port`.
    choose_port() {
      local addresses
      port=$(setting port net.port) addresses=$(setting bind_ip net.bindIp) host=127.0.0.1
      if [ "$(setting shardsvr)" = true ] || [ "$(setting sharding.clusterRole)" = shardsvr ]; then port=${port:-27018}; fi
      if [ "$(setting configsvr)" = true ] || [ "$(setting sharding.clusterRole)" = configsvr ]; then port=${port:-27019}; fi
      port=${port:-27017}
      if [[ $(setting bind_ip_all net.bindIpAll) != true && ! $addresses =~ 127.0.0.1|localhost|0.0.0.0 ]]; then host=$(local_address "${addresses%%,*}"); fi
      if [[ $(setting tlsMode sslMode net.tls.mode net.ssl.mode) = require* ]]; then set_up_tls; fi
    }

    find_server() {
      local file
      find_process mongod || return 1
      settings=()
      add_settings < <(print_flags)
      file=$(server_path "$(setting config f)")
      if [ -r "$file" ]; then add_settings < <(print_file_settings "$file"; print_flags); fi
      choose_port
    }

    # send_hello HOST PORT leaves the bytes of the response in `response`, as hexadecimal numbers with a space before each.
    send_hello() {
      response=$(
        open_connection "$1" "$2" || exit 1
        # An OP_MSG with the document {hello: 1, $db: "admin"}.
        printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
        receive_bytes 4 && ((bytes[2] + bytes[3] == 0)) || exit 1
        head -c $((bytes[0] + (bytes[1] << 8) - 4)) <&4 | od -An -v -tx1 | tr -d '\n'
      ) && find_field 08 isWritablePrimary
    }

    require_hello() {
      find_server || fail "mongod does not run in $GUARDIAN_POD. Read its log: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
      send_hello "$host" "$port" || fail "mongod does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # find_field TYPE NAME leaves the bytes from a BSON element's value on in `value`, three characters for each. It fails if there is no such element.
    find_field() {
      local pattern=" $1" byte i
      for ((i = 0; i < ${#2}; i++)); do
        printf -v byte ' %02x' "'${2:i:1}"
        pattern+=$byte
      done
      [[ $response =~ $pattern\ 00\ (.*) ]] && value=${BASH_REMATCH[1]}
    }

    is_true() { find_field 08 "$1" && [ "${value:0:2}" = 01 ]; }

    # number_field TYPE NAME prints a 64-bit number, such as a date in milliseconds or a timestamp of the oplog.
    number_field() {
      find_field "$1" "$2" && echo $((16#${value:21:2}${value:18:2}${value:15:2}${value:12:2}${value:9:2}${value:6:2}${value:3:2}${value:0:2}))
    }

    text_field() {
      find_field 02 "$1" || return 1
      value=${value:11}
      value=${value%% 00*}
      printf '%b\n' "${value// /\\x}"
    }

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

    # On an empty volume, the images first run a standalone server in the background, to create the users.
    is_temporary_server() { is_standalone && [ "$(setting fork)" = true ]; }

    # Prints the timestamp of the last entry in the oplog. Its upper half is the time in seconds.
    last_write() { number_field 11 ts; }

    # Prints that timestamp of the primary which this member knows.
    last_write_of_primary() (
      primary=$(text_field primary) && send_hello "${primary%:*}" "${primary##*:}" && is_true isWritablePrimary && last_write
    )
    # Runs JavaScript in mongosh, for the commands that need a login. Passwords stay in the environment.

    functions='
      const env = process.env;
      const AUTHENTICATION_FAILED = 18;

      function fail(message) {
        fs.writeSync(2, message.split("\n")[0] + "\n");
        quit(1);
      }

      // Returns the ways to log in: as the root user of the image, and with the key file, as members log in to each other.
      function logins() {
        const found = [];
        if (env.LOGIN_PASSWORD) found.push([env.LOGIN_USER, env.LOGIN_PASSWORD, "admin"]);
        if (env.LOGIN_KEY_FILE) {
          const text = fs.readFileSync(env.LOGIN_KEY_FILE, "utf8");
          found.push(["__system", (text.match(new RegExp("^- (.*)", "m"))?.[1] ?? text).replace(new RegExp("\\s", "g"), ""), "local"]);
        }
        return found;
      }

      function connectTo(address, options) {
        if (env.LOGIN_TLS === "true") options += "&tls=true&tlsAllowInvalidCertificates=true&tlsAllowInvalidHostnames=true";
        if (env.LOGIN_CERTIFICATE) options += "&tlsCertificateKeyFile=" + encodeURIComponent(env.LOGIN_CERTIFICATE);
        if (env.LOGIN_KEY_PASSWORD) options += "&tlsCertificateKeyFilePassword=" + encodeURIComponent(env.LOGIN_KEY_PASSWORD);
        const open = (login, source) => new Mongo(`mongodb://${login}${address}/?serverSelectionTimeoutMS=5000&${source}${options}`);
        for (const [user, password, source] of logins()) {
          try {
            const client = open(`${encodeURIComponent(user)}:${encodeURIComponent(password)}@`, `authSource=${source}&`);
            // The client logs in with its first command.
            client.getDB("admin").runCommand({ ping: 1 });
            return client;
          } catch (error) {
            if (error.code !== AUTHENTICATION_FAILED) throw error;
          }
        }
        return open("", "");
      }

      const thisMember = () => connectTo(env.LOGIN_ADDRESS, "directConnection=true&readPreference=secondaryPreferred");
    '

    # run_mongosh PROGRAM. mongosh writes a log into its home folder, which is removed afterwards. `preflight` gives it one in which it cannot write.
    run_mongosh() {
      local key_file home=/dev/null status=0
      if [ "${may_write:-true}" = true ]; then home=$(mktemp -d /guardian/mongosh.XXXXXX) || return 1; fi
      key_file=$(server_path "$(setting keyFile security.keyFile)")
      [ -r "$key_file" ] || key_file=''
      LOGIN_USER=$(first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER | grep . || echo root) \
        LOGIN_PASSWORD=$(first_secret MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD) LOGIN_KEY_FILE=$key_file \
        LOGIN_ADDRESS=$host:$port LOGIN_TLS=$uses_tls LOGIN_CERTIFICATE=${CLIENT_CERTIFICATE_FILE:-$key_store} LOGIN_KEY_PASSWORD=$key_password \
        HOME=$home mongosh --nodb --quiet --norc --eval "$functions try { $1 } catch (error) { fail(error.message); } quit(0);" || status=$?
      if [ -d "$home" ]; then rm -rf "$home"; fi
      return "$status"
    }

    login_advice="Set MONGO_INITDB_ROOT_USERNAME and MONGO_INITDB_ROOT_PASSWORD in the container to those of a user with the role root or clusterManager."

    require_hello
    is_true isWritablePrimary || exit 0
    if is_standalone || [ "$GUARDIAN_REPLICAS" = 1 ]; then
      echo "$GUARDIAN_POD has no secondary in this StatefulSet, and stays the primary."
      exit 0
    fi
    # For 30 seconds, the member does not take the role back, even if it has the highest priority.
    run_mongosh 'thisMember().getDB("admin").runCommand({ replSetStepDown: 30, secondaryCatchUpPeriodSecs: 10 });' ||
      fail "$GUARDIAN_POD has not stepped down. It needs an electable secondary that has caught up (see rs.status()), and a login. $login_advice"
    for _ in {1..30}; do
      if send_hello "$host" "$port" && ! is_true isWritablePrimary && successor=$(text_field primary); then
        echo "$successor is the primary."
        exit 0
      fi
      sleep 0.5
    done
    fail "$GUARDIAN_POD has stepped down, but knows no other primary. See the states of the members: rs.status()"
  writes.sh: |
    #!/bin/bash
    # Succeeds if this member is the primary, and a majority has acknowledged a write in the last 25 seconds. It writes nothing itself:
    # an idle primary adds a no-op to its oplog at least every 20 seconds. So it notices a primary that is stuck only after that time.
    set -eu
    # Finds the port and TLS of the mongod in this container, and sends `hello` in the wire protocol. That needs no login, and no mongosh.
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
    declare -A settings=()

    # Prints each flag of the server as `NAME VALUE`. A flag without a value is `true`.
    print_flags() {
      printf '%s\n' "$server_arguments" | awk '
        name && $0 !~ "^-" { print name, $0 }
        { name = "" }
        sub("^--?", "") { if (sub("=", " ")) print; else { name = $0; print name, "true" } }'
    }

    # Prints each value of a configuration file as `net.port 27017`, or as `port 27017` if the file has the old format.
    print_file_settings() {
      awk '
        { sub("(^|[ \t])#.*", "") }
        $0 ~ "^[A-Za-z_]+ *=" { sub(" *= *", " "); print; next }
        match($0, "^ *[A-Za-z.]+:") {
          key = substr($0, 1, RLENGTH - 1); value = substr($0, RLENGTH + 1); indent = gsub(" ", "", key)
          while (depth && indents[depth] >= indent) depth--
          depth++; indents[depth] = indent; paths[depth] = (depth > 1 ? paths[depth - 1] "." : "") key
          print paths[depth], value
        }' "$1" | tr -d "\"'\r"
    }

    add_settings() {
      local name value
      while read -r name value; do
        if [ -n "$value" ]; then settings[$name]=$value; fi
      done
    }

    # setting NAME... prints the first of these settings that the server has. Flags win over the file, so they are named first.
    setting() {
      local name
      for name; do
        if [ -n "${settings[$name]:-}" ]; then printf '%s\n' "${settings[$name]}"; return; fi
      done
    }

    # If the server demands a client certificate, the hooks use the one with which it connects to other members.
    set_up_tls() {
      uses_tls=true
      [ -n "$(setting tlsCAFile sslCAFile net.tls.CAFile net.ssl.CAFile tlsUseSystemCA setParameter.tlsUseSystemCA)" ] || return 0
      [ "$(setting {tls,ssl,net.tls.,net.ssl.}{A,a}llowConnectionsWithoutCertificates)" != true ] || return 0
      key_store=$(setting {tls,ssl}ClusterFile net.{tls,ssl}.clusterFile) key_password=$(setting {tls,ssl}ClusterPassword net.{tls,ssl}.clusterPassword)
      if [ -z "$key_store" ]; then
        key_store=$(setting tlsCertificateKeyFile sslPEMKeyFile net.tls.certificateKeyFile net.ssl.PEMKeyFile)
        key_password=$(setting tlsCertificateKeyFilePassword sslPEMKeyPassword net.tls.certificateKeyFilePassword net.ssl.PEMKeyPassword)
      fi
      key_store=$(server_path "$key_store")
    }

    # Sets `host` and `port`.
    choose_port() {
      local addresses
      port=$(setting port net.port) addresses=$(setting bind_ip net.bindIp) host=127.0.0.1
      if [ "$(setting shardsvr)" = true ] || [ "$(setting sharding.clusterRole)" = shardsvr ]; then port=${port:-27018}; fi
      if [ "$(setting configsvr)" = true ] || [ "$(setting sharding.clusterRole)" = configsvr ]; then port=${port:-27019}; fi
      port=${port:-27017}
      if [[ $(setting bind_ip_all net.bindIpAll) != true && ! $addresses =~ 127.0.0.1|localhost|0.0.0.0 ]]; then host=$(local_address "${addresses%%,*}"); fi
      if [[ $(setting tlsMode sslMode net.tls.mode net.ssl.mode) = require* ]]; then set_up_tls; fi
    }

    find_server() {
      local file
      find_process mongod || return 1
      settings=()
      add_settings < <(print_flags)
      file=$(server_path "$(setting config f)")
      if [ -r "$file" ]; then add_settings < <(print_file_settings "$file"; print_flags); fi
      choose_port
    }

    # send_hello HOST PORT leaves the bytes of the response in `response`, as hexadecimal numbers with a space before each.
    send_hello() {
      response=$(
        open_connection "$1" "$2" || exit 1
        # An OP_MSG with the document {hello: 1, $db: "admin"}.
        printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
        receive_bytes 4 && ((bytes[2] + bytes[3] == 0)) || exit 1
        head -c $((bytes[0] + (bytes[1] << 8) - 4)) <&4 | od -An -v -tx1 | tr -d '\n'
      ) && find_field 08 isWritablePrimary
    }

    require_hello() {
      find_server || fail "mongod does not run in $GUARDIAN_POD. Read its log: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
      send_hello "$host" "$port" || fail "mongod does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # find_field TYPE NAME leaves the bytes from a BSON element's value on in `value`, three characters for each. It fails if there is no such element.
    find_field() {
      local pattern=" $1" byte i
      for ((i = 0; i < ${#2}; i++)); do
        printf -v byte ' %02x' "'${2:i:1}"
        pattern+=$byte
      done
      [[ $response =~ $pattern\ 00\ (.*) ]] && value=${BASH_REMATCH[1]}
    }

    is_true() { find_field 08 "$1" && [ "${value:0:2}" = 01 ]; }

    # number_field TYPE NAME prints a 64-bit number, such as a date in milliseconds or a timestamp of the oplog.
    number_field() {
      find_field "$1" "$2" && echo $((16#${value:21:2}${value:18:2}${value:15:2}${value:12:2}${value:9:2}${value:6:2}${value:3:2}${value:0:2}))
    }

    text_field() {
      find_field 02 "$1" || return 1
      value=${value:11}
      value=${value%% 00*}
      printf '%b\n' "${value// /\\x}"
    }

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

    # On an empty volume, the images first run a standalone server in the background, to create the users.
    is_temporary_server() { is_standalone && [ "$(setting fork)" = true ]; }

    # Prints the timestamp of the last entry in the oplog. Its upper half is the time in seconds.
    last_write() { number_field 11 ts; }

    # Prints that timestamp of the primary which this member knows.
    last_write_of_primary() (
      primary=$(text_field primary) && send_hello "${primary%:*}" "${primary##*:}" && is_true isWritablePrimary && last_write
    )

    patience=3
    require_hello
    if is_standalone; then exit 0; fi
    find_field 02 setName || fail "$GUARDIAN_POD is no member of a replica set yet. Read its log: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
    find_field 02 primary ||
      fail "$GUARDIAN_POD knows no primary, and an election needs a majority. Bring back the members that are down: kubectl -n $GUARDIAN_NAMESPACE get pods"
    # A StatefulSet of arbiters has no primary of its own.
    if is_true arbiterOnly; then exit 0; fi
    is_true isWritablePrimary || fail "$GUARDIAN_POD is not the primary. rs.status() shows which member is, and its state."
    # With an arbiter, writes do not wait for a majority by default.
    if ! find_field 04 arbiters && now=$(number_field 09 localTime) && acknowledged=$(number_field 09 majorityWriteDate) && ((now - acknowledged > 25000)); then
      fail "No write has reached a majority for more than 25 seconds. Look for secondaries that lag with rs.status(), and for an fsyncLock with db.currentOp()."
    fi
  lag.sh: |
    #!/bin/bash
    # Prints the metric mongodb_replication_lag_seconds.
    set -eu
    # Finds the port and TLS of the mongod in this container, and sends `hello` in the wire protocol. That needs no login, and no mongosh.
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
    declare -A settings=()

    # Prints each flag of the server as `NAME VALUE`. A flag without a value is `true`.
    print_flags() {
      printf '%s\n' "$server_arguments" | awk '
        name && $0 !~ "^-" { print name, $0 }
        { name = "" }
        sub("^--?", "") { if (sub("=", " ")) print; else { name = $0; print name, "true" } }'
    }

    # Prints each value of a configuration file as `net.port 27017`, or as `port 27017` if the file has the old format.
    print_file_settings() {
      awk '
        { sub("(^|[ \t])#.*", "") }
        $0 ~ "^[A-Za-z_]+ *=" { sub(" *= *", " "); print; next }
        match($0, "^ *[A-Za-z.]+:") {
          key = substr($0, 1, RLENGTH - 1); value = substr($0, RLENGTH + 1); indent = gsub(" ", "", key)
          while (depth && indents[depth] >= indent) depth--
          depth++; indents[depth] = indent; paths[depth] = (depth > 1 ? paths[depth - 1] "." : "") key
          print paths[depth], value
        }' "$1" | tr -d "\"'\r"
    }

    add_settings() {
      local name value
      while read -r name value; do
        if [ -n "$value" ]; then settings[$name]=$value; fi
      done
    }

    # setting NAME... prints the first of these settings that the server has. Flags win over the file, so they are named first.
    setting() {
      local name
      for name; do
        if [ -n "${settings[$name]:-}" ]; then printf '%s\n' "${settings[$name]}"; return; fi
      done
    }

    # If the server demands a client certificate, the hooks use the one with which it connects to other members.
    set_up_tls() {
      uses_tls=true
      [ -n "$(setting tlsCAFile sslCAFile net.tls.CAFile net.ssl.CAFile tlsUseSystemCA setParameter.tlsUseSystemCA)" ] || return 0
      [ "$(setting {tls,ssl,net.tls.,net.ssl.}{A,a}llowConnectionsWithoutCertificates)" != true ] || return 0
      key_store=$(setting {tls,ssl}ClusterFile net.{tls,ssl}.clusterFile) key_password=$(setting {tls,ssl}ClusterPassword net.{tls,ssl}.clusterPassword)
      if [ -z "$key_store" ]; then
        key_store=$(setting tlsCertificateKeyFile sslPEMKeyFile net.tls.certificateKeyFile net.ssl.PEMKeyFile)
        key_password=$(setting tlsCertificateKeyFilePassword sslPEMKeyPassword net.tls.certificateKeyFilePassword net.ssl.PEMKeyPassword)
      fi
      key_store=$(server_path "$key_store")
    }

    # Sets `host` and `port`.
    choose_port() {
      local addresses
      port=$(setting port net.port) addresses=$(setting bind_ip net.bindIp) host=127.0.0.1
      if [ "$(setting shardsvr)" = true ] || [ "$(setting sharding.clusterRole)" = shardsvr ]; then port=${port:-27018}; fi
      if [ "$(setting configsvr)" = true ] || [ "$(setting sharding.clusterRole)" = configsvr ]; then port=${port:-27019}; fi
      port=${port:-27017}
      if [[ $(setting bind_ip_all net.bindIpAll) != true && ! $addresses =~ 127.0.0.1|localhost|0.0.0.0 ]]; then host=$(local_address "${addresses%%,*}"); fi
      if [[ $(setting tlsMode sslMode net.tls.mode net.ssl.mode) = require* ]]; then set_up_tls; fi
    }

    find_server() {
      local file
      find_process mongod || return 1
      settings=()
      add_settings < <(print_flags)
      file=$(server_path "$(setting config f)")
      if [ -r "$file" ]; then add_settings < <(print_file_settings "$file"; print_flags); fi
      choose_port
    }

    # send_hello HOST PORT leaves the bytes of the response in `response`, as hexadecimal numbers with a space before each.
    send_hello() {
      response=$(
        open_connection "$1" "$2" || exit 1
        # An OP_MSG with the document {hello: 1, $db: "admin"}.
        printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
        receive_bytes 4 && ((bytes[2] + bytes[3] == 0)) || exit 1
        head -c $((bytes[0] + (bytes[1] << 8) - 4)) <&4 | od -An -v -tx1 | tr -d '\n'
      ) && find_field 08 isWritablePrimary
    }

    require_hello() {
      find_server || fail "mongod does not run in $GUARDIAN_POD. Read its log: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
      send_hello "$host" "$port" || fail "mongod does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # find_field TYPE NAME leaves the bytes from a BSON element's value on in `value`, three characters for each. It fails if there is no such element.
    find_field() {
      local pattern=" $1" byte i
      for ((i = 0; i < ${#2}; i++)); do
        printf -v byte ' %02x' "'${2:i:1}"
        pattern+=$byte
      done
      [[ $response =~ $pattern\ 00\ (.*) ]] && value=${BASH_REMATCH[1]}
    }

    is_true() { find_field 08 "$1" && [ "${value:0:2}" = 01 ]; }

    # number_field TYPE NAME prints a 64-bit number, such as a date in milliseconds or a timestamp of the oplog.
    number_field() {
      find_field "$1" "$2" && echo $((16#${value:21:2}${value:18:2}${value:15:2}${value:12:2}${value:9:2}${value:6:2}${value:3:2}${value:0:2}))
    }

    text_field() {
      find_field 02 "$1" || return 1
      value=${value:11}
      value=${value%% 00*}
      printf '%b\n' "${value// /\\x}"
    }

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

    # On an empty volume, the images first run a standalone server in the background, to create the users.
    is_temporary_server() { is_standalone && [ "$(setting fork)" = true ]; }

    # Prints the timestamp of the last entry in the oplog. Its upper half is the time in seconds.
    last_write() { number_field 11 ts; }

    # Prints that timestamp of the primary which this member knows.
    last_write_of_primary() (
      primary=$(text_field primary) && send_hello "${primary%:*}" "${primary##*:}" && is_true isWritablePrimary && last_write
    )

    require_hello
    if is_standalone || is_true isWritablePrimary || is_true arbiterOnly; then
      echo 0
    else
      own=$(last_write) || fail "$GUARDIAN_POD has no oplog yet."
      newest=$(last_write_of_primary) || fail "$GUARDIAN_POD reaches no primary."
      echo $((newest > own ? (newest >> 32) - (own >> 32) : 0))
    fi
  preflight.sh: |
    #!/bin/bash
    # Tests what the policy assumes, for `guardian check`. It changes nothing.
    set -eu
    # Finds the port and TLS of the mongod in this container, and sends `hello` in the wire protocol. That needs no login, and no mongosh.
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
    declare -A settings=()

    # Prints each flag of the server as `NAME VALUE`. A flag without a value is `true`.
    print_flags() {
      printf '%s\n' "$server_arguments" | awk '
        name && $0 !~ "^-" { print name, $0 }
        { name = "" }
        sub("^--?", "") { if (sub("=", " ")) print; else { name = $0; print name, "true" } }'
    }

    # Prints each value of a configuration file as `net.port 27017`, or as `port 27017` if the file has the old format.
    print_file_settings() {
      awk '
        { sub("(^|[ \t])#.*", "") }
        $0 ~ "^[A-Za-z_]+ *=" { sub(" *= *", " "); print; next }
        match($0, "^ *[A-Za-z.]+:") {
          key = substr($0, 1, RLENGTH - 1); value = substr($0, RLENGTH + 1); indent = gsub(" ", "", key)
          while (depth && indents[depth] >= indent) depth--
          depth++; indents[depth] = indent; paths[depth] = (depth > 1 ? paths[depth - 1] "." : "") key
          print paths[depth], value
        }' "$1" | tr -d "\"'\r"
    }

    add_settings() {
      local name value
      while read -r name value; do
        if [ -n "$value" ]; then settings[$name]=$value; fi
      done
    }

    # setting NAME... prints the first of these settings that the server has. Flags win over the file, so they are named first.
    setting() {
      local name
      for name; do
        if [ -n "${settings[$name]:-}" ]; then printf '%s\n' "${settings[$name]}"; return; fi
      done
    }

    # If the server demands a client certificate, the hooks use the one with which it connects to other members.
    set_up_tls() {
      uses_tls=true
      [ -n "$(setting tlsCAFile sslCAFile net.tls.CAFile net.ssl.CAFile tlsUseSystemCA setParameter.tlsUseSystemCA)" ] || return 0
      [ "$(setting {tls,ssl,net.tls.,net.ssl.}{A,a}llowConnectionsWithoutCertificates)" != true ] || return 0
      key_store=$(setting {tls,ssl}ClusterFile net.{tls,ssl}.clusterFile) key_password=$(setting {tls,ssl}ClusterPassword net.{tls,ssl}.clusterPassword)
      if [ -z "$key_store" ]; then
        key_store=$(setting tlsCertificateKeyFile sslPEMKeyFile net.tls.certificateKeyFile net.ssl.PEMKeyFile)
        key_password=$(setting tlsCertificateKeyFilePassword sslPEMKeyPassword net.tls.certificateKeyFilePassword net.ssl.PEMKeyPassword)
      fi
      key_store=$(server_path "$key_store")
    }

    # Sets `host` and `port`.
    choose_port() {
      local addresses
      port=$(setting port net.port) addresses=$(setting bind_ip net.bindIp) host=127.0.0.1
      if [ "$(setting shardsvr)" = true ] || [ "$(setting sharding.clusterRole)" = shardsvr ]; then port=${port:-27018}; fi
      if [ "$(setting configsvr)" = true ] || [ "$(setting sharding.clusterRole)" = configsvr ]; then port=${port:-27019}; fi
      port=${port:-27017}
      if [[ $(setting bind_ip_all net.bindIpAll) != true && ! $addresses =~ 127.0.0.1|localhost|0.0.0.0 ]]; then host=$(local_address "${addresses%%,*}"); fi
      if [[ $(setting tlsMode sslMode net.tls.mode net.ssl.mode) = require* ]]; then set_up_tls; fi
    }

    find_server() {
      local file
      find_process mongod || return 1
      settings=()
      add_settings < <(print_flags)
      file=$(server_path "$(setting config f)")
      if [ -r "$file" ]; then add_settings < <(print_file_settings "$file"; print_flags); fi
      choose_port
    }

    # send_hello HOST PORT leaves the bytes of the response in `response`, as hexadecimal numbers with a space before each.
    send_hello() {
      response=$(
        open_connection "$1" "$2" || exit 1
        # An OP_MSG with the document {hello: 1, $db: "admin"}.
        printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
        receive_bytes 4 && ((bytes[2] + bytes[3] == 0)) || exit 1
        head -c $((bytes[0] + (bytes[1] << 8) - 4)) <&4 | od -An -v -tx1 | tr -d '\n'
      ) && find_field 08 isWritablePrimary
    }

    require_hello() {
      find_server || fail "mongod does not run in $GUARDIAN_POD. Read its log: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
      send_hello "$host" "$port" || fail "mongod does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # find_field TYPE NAME leaves the bytes from a BSON element's value on in `value`, three characters for each. It fails if there is no such element.
    find_field() {
      local pattern=" $1" byte i
      for ((i = 0; i < ${#2}; i++)); do
        printf -v byte ' %02x' "'${2:i:1}"
        pattern+=$byte
      done
      [[ $response =~ $pattern\ 00\ (.*) ]] && value=${BASH_REMATCH[1]}
    }

    is_true() { find_field 08 "$1" && [ "${value:0:2}" = 01 ]; }

    # number_field TYPE NAME prints a 64-bit number, such as a date in milliseconds or a timestamp of the oplog.
    number_field() {
      find_field "$1" "$2" && echo $((16#${value:21:2}${value:18:2}${value:15:2}${value:12:2}${value:9:2}${value:6:2}${value:3:2}${value:0:2}))
    }

    text_field() {
      find_field 02 "$1" || return 1
      value=${value:11}
      value=${value%% 00*}
      printf '%b\n' "${value// /\\x}"
    }

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

    # On an empty volume, the images first run a standalone server in the background, to create the users.
    is_temporary_server() { is_standalone && [ "$(setting fork)" = true ]; }

    # Prints the timestamp of the last entry in the oplog. Its upper half is the time in seconds.
    last_write() { number_field 11 ts; }

    # Prints that timestamp of the primary which this member knows.
    last_write_of_primary() (
      primary=$(text_field primary) && send_hello "${primary%:*}" "${primary##*:}" && is_true isWritablePrimary && last_write
    )
    # Runs JavaScript in mongosh, for the commands that need a login. Passwords stay in the environment.

    functions='
      const env = process.env;
      const AUTHENTICATION_FAILED = 18;

      function fail(message) {
        fs.writeSync(2, message.split("\n")[0] + "\n");
        quit(1);
      }

      // Returns the ways to log in: as the root user of the image, and with the key file, as members log in to each other.
      function logins() {
        const found = [];
        if (env.LOGIN_PASSWORD) found.push([env.LOGIN_USER, env.LOGIN_PASSWORD, "admin"]);
        if (env.LOGIN_KEY_FILE) {
          const text = fs.readFileSync(env.LOGIN_KEY_FILE, "utf8");
          found.push(["__system", (text.match(new RegExp("^- (.*)", "m"))?.[1] ?? text).replace(new RegExp("\\s", "g"), ""), "local"]);
        }
        return found;
      }

      function connectTo(address, options) {
        if (env.LOGIN_TLS === "true") options += "&tls=true&tlsAllowInvalidCertificates=true&tlsAllowInvalidHostnames=true";
        if (env.LOGIN_CERTIFICATE) options += "&tlsCertificateKeyFile=" + encodeURIComponent(env.LOGIN_CERTIFICATE);
        if (env.LOGIN_KEY_PASSWORD) options += "&tlsCertificateKeyFilePassword=" + encodeURIComponent(env.LOGIN_KEY_PASSWORD);
        const open = (login, source) => new Mongo(`mongodb://${login}${address}/?serverSelectionTimeoutMS=5000&${source}${options}`);
        for (const [user, password, source] of logins()) {
          try {
            const client = open(`${encodeURIComponent(user)}:${encodeURIComponent(password)}@`, `authSource=${source}&`);
            // The client logs in with its first command.
            client.getDB("admin").runCommand({ ping: 1 });
            return client;
          } catch (error) {
            if (error.code !== AUTHENTICATION_FAILED) throw error;
          }
        }
        return open("", "");
      }

      const thisMember = () => connectTo(env.LOGIN_ADDRESS, "directConnection=true&readPreference=secondaryPreferred");
    '

    # run_mongosh PROGRAM. mongosh writes a log into its home folder, which is removed afterwards. `preflight` gives it one in which it cannot write.
    run_mongosh() {
      local key_file home=/dev/null status=0
      if [ "${may_write:-true}" = true ]; then home=$(mktemp -d /guardian/mongosh.XXXXXX) || return 1; fi
      key_file=$(server_path "$(setting keyFile security.keyFile)")
      [ -r "$key_file" ] || key_file=''
      LOGIN_USER=$(first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER | grep . || echo root) \
        LOGIN_PASSWORD=$(first_secret MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD) LOGIN_KEY_FILE=$key_file \
        LOGIN_ADDRESS=$host:$port LOGIN_TLS=$uses_tls LOGIN_CERTIFICATE=${CLIENT_CERTIFICATE_FILE:-$key_store} LOGIN_KEY_PASSWORD=$key_password \
        HOME=$home mongosh --nodb --quiet --norc --eval "$functions try { $1 } catch (error) { fail(error.message); } quit(0);" || status=$?
      if [ -d "$home" ]; then rm -rf "$home"; fi
      return "$status"
    }

    login_advice="Set MONGO_INITDB_ROOT_USERNAME and MONGO_INITDB_ROOT_PASSWORD in the container to those of a user with the role root or clusterManager."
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
      local folder
      folder=$(setting dbpath storage.dbPath)
      check_volume "The data" "$(server_path "${folder:-/data/db}")"
      if [ "$(setting nojournal)" = true ] || [ "$(setting storage.journal.enabled)" = false ]; then
        warning "The journal is off, so a crash loses acknowledged writes. Switch it on."
      fi
    }

    check_replication() {
      if is_true isWritablePrimary; then
        ok "This member is the primary."
      elif ! is_true secondary; then
        error "This member is neither primary nor secondary. See its state before you restart any: rs.status()"
      elif last_write_of_primary > /dev/null; then
        ok "This member is a secondary, and the hooks reach its primary."
      else
        error "This secondary knows no primary, or the hooks cannot connect to it, so rejoin would wait. See rs.status(), and the NetworkPolicies."
      fi
    }

    check_switchover() {
      local electable
      command -v mongosh > /dev/null || last_error "The switchover needs mongosh. Use an image that has it, or add \`without: [switchover]\` to the policy."
      electable=$(run_mongosh '
        const { members } = thisMember().getDB("admin").runCommand({ replSetGetConfig: 1 }).config;
        print(members.filter(member => member.priority > 0 && !member.arbiterOnly).length);' 2>&1) ||
        last_error "The switchover cannot log in (${electable##*$'\n'}). $login_advice"
      if [ "${electable##*$'\n'}" = 1 ]; then
        error "Only one member can become the primary, so a switchover fails. Raise the priority of another, or add \`without: [switchover]\` to the policy."
      else
        ok "The switchover can log in, and several members can become the primary."
      fi
    }

    find_server || last_error "No process mongod runs in this container. Set \`container\` in the policy to the one with the server."
    send_hello "$host" "$port" || last_error "mongod does not answer on port $port.$(tls_advice)"
    ok "The hooks reach mongod on port $port."
    if is_true arbiterOnly; then
      ok "This member is an arbiter, which has no data."
      exit 0
    fi
    check_storage
    if ! is_standalone; then
      check_replication
      if ((GUARDIAN_REPLICAS > 1)); then check_switchover; fi
    elif ((GUARDIAN_REPLICAS > 1)); then
      error "This server is standalone, so the $GUARDIAN_REPLICAS pods do not share their data. Let the chart create a replica set."
    fi
  backup.sh: |
    #!/bin/bash
    # The tasks dump, load and verify. After its first line, a dump is an archive of mongodump, with the users and roles. That of a replica set
    # also has the oplog of the time that it took, so that all collections are restored as of one moment.
    set -eu
    # Finds the port and TLS of the mongod in this container, and sends `hello` in the wire protocol. That needs no login, and no mongosh.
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
    declare -A settings=()

    # Prints each flag of the server as `NAME VALUE`. A flag without a value is `true`.
    print_flags() {
      printf '%s\n' "$server_arguments" | awk '
        name && $0 !~ "^-" { print name, $0 }
        { name = "" }
        sub("^--?", "") { if (sub("=", " ")) print; else { name = $0; print name, "true" } }'
    }

    # Prints each value of a configuration file as `net.port 27017`, or as `port 27017` if the file has the old format.
    print_file_settings() {
      awk '
        { sub("(^|[ \t])#.*", "") }
        $0 ~ "^[A-Za-z_]+ *=" { sub(" *= *", " "); print; next }
        match($0, "^ *[A-Za-z.]+:") {
          key = substr($0, 1, RLENGTH - 1); value = substr($0, RLENGTH + 1); indent = gsub(" ", "", key)
          while (depth && indents[depth] >= indent) depth--
          depth++; indents[depth] = indent; paths[depth] = (depth > 1 ? paths[depth - 1] "." : "") key
          print paths[depth], value
        }' "$1" | tr -d "\"'\r"
    }

    add_settings() {
      local name value
      while read -r name value; do
        if [ -n "$value" ]; then settings[$name]=$value; fi
      done
    }

    # setting NAME... prints the first of these settings that the server has. Flags win over the file, so they are named first.
    setting() {
      local name
      for name; do
        if [ -n "${settings[$name]:-}" ]; then printf '%s\n' "${settings[$name]}"; return; fi
      done
    }

    # If the server demands a client certificate, the hooks use the one with which it connects to other members.
    set_up_tls() {
      uses_tls=true
      [ -n "$(setting tlsCAFile sslCAFile net.tls.CAFile net.ssl.CAFile tlsUseSystemCA setParameter.tlsUseSystemCA)" ] || return 0
      [ "$(setting {tls,ssl,net.tls.,net.ssl.}{A,a}llowConnectionsWithoutCertificates)" != true ] || return 0
      key_store=$(setting {tls,ssl}ClusterFile net.{tls,ssl}.clusterFile) key_password=$(setting {tls,ssl}ClusterPassword net.{tls,ssl}.clusterPassword)
      if [ -z "$key_store" ]; then
        key_store=$(setting tlsCertificateKeyFile sslPEMKeyFile net.tls.certificateKeyFile net.ssl.PEMKeyFile)
        key_password=$(setting tlsCertificateKeyFilePassword sslPEMKeyPassword net.tls.certificateKeyFilePassword net.ssl.PEMKeyPassword)
      fi
      key_store=$(server_path "$key_store")
    }

    # Sets `host` and `port`.
    choose_port() {
      local addresses
      port=$(setting port net.port) addresses=$(setting bind_ip net.bindIp) host=127.0.0.1
      if [ "$(setting shardsvr)" = true ] || [ "$(setting sharding.clusterRole)" = shardsvr ]; then port=${port:-27018}; fi
      if [ "$(setting configsvr)" = true ] || [ "$(setting sharding.clusterRole)" = configsvr ]; then port=${port:-27019}; fi
      port=${port:-27017}
      if [[ $(setting bind_ip_all net.bindIpAll) != true && ! $addresses =~ 127.0.0.1|localhost|0.0.0.0 ]]; then host=$(local_address "${addresses%%,*}"); fi
      if [[ $(setting tlsMode sslMode net.tls.mode net.ssl.mode) = require* ]]; then set_up_tls; fi
    }

    find_server() {
      local file
      find_process mongod || return 1
      settings=()
      add_settings < <(print_flags)
      file=$(server_path "$(setting config f)")
      if [ -r "$file" ]; then add_settings < <(print_file_settings "$file"; print_flags); fi
      choose_port
    }

    # send_hello HOST PORT leaves the bytes of the response in `response`, as hexadecimal numbers with a space before each.
    send_hello() {
      response=$(
        open_connection "$1" "$2" || exit 1
        # An OP_MSG with the document {hello: 1, $db: "admin"}.
        printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
        receive_bytes 4 && ((bytes[2] + bytes[3] == 0)) || exit 1
        head -c $((bytes[0] + (bytes[1] << 8) - 4)) <&4 | od -An -v -tx1 | tr -d '\n'
      ) && find_field 08 isWritablePrimary
    }

    require_hello() {
      find_server || fail "mongod does not run in $GUARDIAN_POD. Read its log: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
      send_hello "$host" "$port" || fail "mongod does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # find_field TYPE NAME leaves the bytes from a BSON element's value on in `value`, three characters for each. It fails if there is no such element.
    find_field() {
      local pattern=" $1" byte i
      for ((i = 0; i < ${#2}; i++)); do
        printf -v byte ' %02x' "'${2:i:1}"
        pattern+=$byte
      done
      [[ $response =~ $pattern\ 00\ (.*) ]] && value=${BASH_REMATCH[1]}
    }

    is_true() { find_field 08 "$1" && [ "${value:0:2}" = 01 ]; }

    # number_field TYPE NAME prints a 64-bit number, such as a date in milliseconds or a timestamp of the oplog.
    number_field() {
      find_field "$1" "$2" && echo $((16#${value:21:2}${value:18:2}${value:15:2}${value:12:2}${value:9:2}${value:6:2}${value:3:2}${value:0:2}))
    }

    text_field() {
      find_field 02 "$1" || return 1
      value=${value:11}
      value=${value%% 00*}
      printf '%b\n' "${value// /\\x}"
    }

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

    # On an empty volume, the images first run a standalone server in the background, to create the users.
    is_temporary_server() { is_standalone && [ "$(setting fork)" = true ]; }

    # Prints the timestamp of the last entry in the oplog. Its upper half is the time in seconds.
    last_write() { number_field 11 ts; }

    # Prints that timestamp of the primary which this member knows.
    last_write_of_primary() (
      primary=$(text_field primary) && send_hello "${primary%:*}" "${primary##*:}" && is_true isWritablePrimary && last_write
    )

    # Runs JavaScript in mongosh, for the commands that need a login. Passwords stay in the environment.

    functions='
      const env = process.env;
      const AUTHENTICATION_FAILED = 18;

      function fail(message) {
        fs.writeSync(2, message.split("\n")[0] + "\n");
        quit(1);
      }

      // Returns the ways to log in: as the root user of the image, and with the key file, as members log in to each other.
      function logins() {
        const found = [];
        if (env.LOGIN_PASSWORD) found.push([env.LOGIN_USER, env.LOGIN_PASSWORD, "admin"]);
        if (env.LOGIN_KEY_FILE) {
          const text = fs.readFileSync(env.LOGIN_KEY_FILE, "utf8");
          found.push(["__system", (text.match(new RegExp("^- (.*)", "m"))?.[1] ?? text).replace(new RegExp("\\s", "g"), ""), "local"]);
        }
        return found;
      }

      function connectTo(address, options) {
        if (env.LOGIN_TLS === "true") options += "&tls=true&tlsAllowInvalidCertificates=true&tlsAllowInvalidHostnames=true";
        if (env.LOGIN_CERTIFICATE) options += "&tlsCertificateKeyFile=" + encodeURIComponent(env.LOGIN_CERTIFICATE);
        if (env.LOGIN_KEY_PASSWORD) options += "&tlsCertificateKeyFilePassword=" + encodeURIComponent(env.LOGIN_KEY_PASSWORD);
        const open = (login, source) => new Mongo(`mongodb://${login}${address}/?serverSelectionTimeoutMS=5000&${source}${options}`);
        for (const [user, password, source] of logins()) {
          try {
            const client = open(`${encodeURIComponent(user)}:${encodeURIComponent(password)}@`, `authSource=${source}&`);
            // The client logs in with its first command.
            client.getDB("admin").runCommand({ ping: 1 });
            return client;
          } catch (error) {
            if (error.code !== AUTHENTICATION_FAILED) throw error;
          }
        }
        return open("", "");
      }

      const thisMember = () => connectTo(env.LOGIN_ADDRESS, "directConnection=true&readPreference=secondaryPreferred");
    '

    # run_mongosh PROGRAM. mongosh writes a log into its home folder, which is removed afterwards. `preflight` gives it one in which it cannot write.
    run_mongosh() {
      local key_file home=/dev/null status=0
      if [ "${may_write:-true}" = true ]; then home=$(mktemp -d /guardian/mongosh.XXXXXX) || return 1; fi
      key_file=$(server_path "$(setting keyFile security.keyFile)")
      [ -r "$key_file" ] || key_file=''
      LOGIN_USER=$(first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER | grep . || echo root) \
        LOGIN_PASSWORD=$(first_secret MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD) LOGIN_KEY_FILE=$key_file \
        LOGIN_ADDRESS=$host:$port LOGIN_TLS=$uses_tls LOGIN_CERTIFICATE=${CLIENT_CERTIFICATE_FILE:-$key_store} LOGIN_KEY_PASSWORD=$key_password \
        HOME=$home mongosh --nodb --quiet --norc --eval "$functions try { $1 } catch (error) { fail(error.message); } quit(0);" || status=$?
      if [ -d "$home" ]; then rm -rf "$home"; fi
      return "$status"
    }

    login_advice="Set MONGO_INITDB_ROOT_USERNAME and MONGO_INITDB_ROOT_PASSWORD in the container to those of a user with the role root or clusterManager."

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

    COLLECTIONS='
      const client = thisMember();
      const collections = [];
      for (const name of client.getDBNames().filter(name => !["config", "local"].includes(name))) {
        const database = client.getDB(name);
        for (const found of database.getCollectionInfos({}, { nameOnly: true })) {
          if (found.type !== "view" && !found.name.startsWith("system.")) collections.push(database.getCollection(found.name));
        }
      }
    '

    # yaml_line KEY VALUE prints a line of the tools' configuration file.
    yaml_line() {
      local quote=\'
      printf "%s: '%s'\n" "$1" "${2//$quote/$quote$quote}"
    }

    # run_tool PROGRAM [OPTION...] logs in as the root user of the image, or else with the key file. Passwords reach the tool through a pipe.
    run_tool() {
      local user password key_file certificate=${CLIENT_CERTIFICATE_FILE:-$key_store}
      user=$(first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER)
      password=$(first_secret MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD)
      key_file=$(server_path "$(setting keyFile security.keyFile)")
      if [ -n "$password" ]; then
        set -- "$@" --username="${user:-root}" --authenticationDatabase=admin
      elif [ -r "$key_file" ]; then
        password=$({ sed -n 's/^- //p' "$key_file" | grep -m 1 . || cat "$key_file"; } | tr -d ' \t\r\n')
        set -- "$@" --username=__system --authenticationDatabase=local
      fi
      if $uses_tls; then set -- "$@" --ssl --tlsInsecure ${certificate:+"--sslPEMKeyFile=$certificate"}; fi
      # One collection at a time keeps the tool's memory small, which counts towards the limit of the server's container.
      GOMEMLIMIT=64MiB "$@" --host="$host" --port="$port" --archive --numParallelCollections=1 \
        --config=<(yaml_line password "$password"; yaml_line sslPEMKeyPassword "$key_password")
    }

    require_tool() { command -v "$1" > /dev/null || fail "The image lacks $1. Use an image that has the MongoDB Database Tools."; }

    require_current_data() {
      local newest
      if is_true isWritablePrimary; then return; fi
      is_true secondary || decline "it is neither the primary nor a secondary"
      newest=$(last_write_of_primary) || decline "it reaches no primary"
      (((newest >> 32) - ($(last_write) >> 32) <= 300)) || decline "it is more than 5 minutes behind the primary"
    }

    dump() {
      require_tool mongodump
      [ -z "$(setting shardsvr configsvr sharding.clusterRole)" ] ||
        fail "$GUARDIAN_POD has only a part of a sharded cluster. Back that up through mongos, or with Percona Backup for MongoDB."
      if is_standalone; then
        echo "$HEADER mongodb"
        run_tool mongodump
      else
        require_current_data
        echo "$HEADER mongodb oplog"
        run_tool mongodump --oplog --readPreference=secondaryPreferred
      fi
    }

    # mongorestore notices a truncated archive. Without --drop, users that exist keep their passwords.
    load() {
      require_tool mongorestore
      is_true isWritablePrimary || fail "$GUARDIAN_POD is not the primary. Load the dump in the primary."
      used=$(run_mongosh "$COLLECTIONS"'
        for (const collection of collections) {
          if (collection.findOne()) print(collection.getFullName());
        }' < /dev/null)
      [ -z "$used" ] || refuse_data "collection ${used%%$'\n'*}"
      read_header mongodb
      begin_load
      run_tool mongorestore --stopOnError --batchSize=100 ${header_options:+--oplogReplay} || fail_load "mongorestore has failed"
    }

    verify() {
      summary=$(run_mongosh "$COLLECTIONS"'
        let documents = 0;
        for (const collection of collections) {
          const result = collection.validate();
          if (!result.valid) fail(`The database is damaged: ${collection.getFullName()}: ${result.errors[0]}`);
          documents += collection.countDocuments();
        }
        print(`${documents} documents in ${collections.length} collections`);' < /dev/null)
      report_content "${summary%% *}" "$summary"
    }

    require_hello
    run_task
  drill.sh: |
    #!/bin/bash
    # The commands of `guardian drill`, which runs them only in its own copy of the database.
    set -eu
    # Finds the port and TLS of the mongod in this container, and sends `hello` in the wire protocol. That needs no login, and no mongosh.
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
    declare -A settings=()

    # Prints each flag of the server as `NAME VALUE`. A flag without a value is `true`.
    print_flags() {
      printf '%s\n' "$server_arguments" | awk '
        name && $0 !~ "^-" { print name, $0 }
        { name = "" }
        sub("^--?", "") { if (sub("=", " ")) print; else { name = $0; print name, "true" } }'
    }

    # Prints each value of a configuration file as `net.port 27017`, or as `port 27017` if the file has the old format.
    print_file_settings() {
      awk '
        { sub("(^|[ \t])#.*", "") }
        $0 ~ "^[A-Za-z_]+ *=" { sub(" *= *", " "); print; next }
        match($0, "^ *[A-Za-z.]+:") {
          key = substr($0, 1, RLENGTH - 1); value = substr($0, RLENGTH + 1); indent = gsub(" ", "", key)
          while (depth && indents[depth] >= indent) depth--
          depth++; indents[depth] = indent; paths[depth] = (depth > 1 ? paths[depth - 1] "." : "") key
          print paths[depth], value
        }' "$1" | tr -d "\"'\r"
    }

    add_settings() {
      local name value
      while read -r name value; do
        if [ -n "$value" ]; then settings[$name]=$value; fi
      done
    }

    # setting NAME... prints the first of these settings that the server has. Flags win over the file, so they are named first.
    setting() {
      local name
      for name; do
        if [ -n "${settings[$name]:-}" ]; then printf '%s\n' "${settings[$name]}"; return; fi
      done
    }

    # If the server demands a client certificate, the hooks use the one with which it connects to other members.
    set_up_tls() {
      uses_tls=true
      [ -n "$(setting tlsCAFile sslCAFile net.tls.CAFile net.ssl.CAFile tlsUseSystemCA setParameter.tlsUseSystemCA)" ] || return 0
      [ "$(setting {tls,ssl,net.tls.,net.ssl.}{A,a}llowConnectionsWithoutCertificates)" != true ] || return 0
      key_store=$(setting {tls,ssl}ClusterFile net.{tls,ssl}.clusterFile) key_password=$(setting {tls,ssl}ClusterPassword net.{tls,ssl}.clusterPassword)
      if [ -z "$key_store" ]; then
        key_store=$(setting tlsCertificateKeyFile sslPEMKeyFile net.tls.certificateKeyFile net.ssl.PEMKeyFile)
        key_password=$(setting tlsCertificateKeyFilePassword sslPEMKeyPassword net.tls.certificateKeyFilePassword net.ssl.PEMKeyPassword)
      fi
      key_store=$(server_path "$key_store")
    }

    # Sets `host` and `port`.
    choose_port() {
      local addresses
      port=$(setting port net.port) addresses=$(setting bind_ip net.bindIp) host=127.0.0.1
      if [ "$(setting shardsvr)" = true ] || [ "$(setting sharding.clusterRole)" = shardsvr ]; then port=${port:-27018}; fi
      if [ "$(setting configsvr)" = true ] || [ "$(setting sharding.clusterRole)" = configsvr ]; then port=${port:-27019}; fi
      port=${port:-27017}
      if [[ $(setting bind_ip_all net.bindIpAll) != true && ! $addresses =~ 127.0.0.1|localhost|0.0.0.0 ]]; then host=$(local_address "${addresses%%,*}"); fi
      if [[ $(setting tlsMode sslMode net.tls.mode net.ssl.mode) = require* ]]; then set_up_tls; fi
    }

    find_server() {
      local file
      find_process mongod || return 1
      settings=()
      add_settings < <(print_flags)
      file=$(server_path "$(setting config f)")
      if [ -r "$file" ]; then add_settings < <(print_file_settings "$file"; print_flags); fi
      choose_port
    }

    # send_hello HOST PORT leaves the bytes of the response in `response`, as hexadecimal numbers with a space before each.
    send_hello() {
      response=$(
        open_connection "$1" "$2" || exit 1
        # An OP_MSG with the document {hello: 1, $db: "admin"}.
        printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
        receive_bytes 4 && ((bytes[2] + bytes[3] == 0)) || exit 1
        head -c $((bytes[0] + (bytes[1] << 8) - 4)) <&4 | od -An -v -tx1 | tr -d '\n'
      ) && find_field 08 isWritablePrimary
    }

    require_hello() {
      find_server || fail "mongod does not run in $GUARDIAN_POD. Read its log: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
      send_hello "$host" "$port" || fail "mongod does not answer on port $port in $GUARDIAN_POD.$(tls_advice)"
    }

    # find_field TYPE NAME leaves the bytes from a BSON element's value on in `value`, three characters for each. It fails if there is no such element.
    find_field() {
      local pattern=" $1" byte i
      for ((i = 0; i < ${#2}; i++)); do
        printf -v byte ' %02x' "'${2:i:1}"
        pattern+=$byte
      done
      [[ $response =~ $pattern\ 00\ (.*) ]] && value=${BASH_REMATCH[1]}
    }

    is_true() { find_field 08 "$1" && [ "${value:0:2}" = 01 ]; }

    # number_field TYPE NAME prints a 64-bit number, such as a date in milliseconds or a timestamp of the oplog.
    number_field() {
      find_field "$1" "$2" && echo $((16#${value:21:2}${value:18:2}${value:15:2}${value:12:2}${value:9:2}${value:6:2}${value:3:2}${value:0:2}))
    }

    text_field() {
      find_field 02 "$1" || return 1
      value=${value:11}
      value=${value%% 00*}
      printf '%b\n' "${value// /\\x}"
    }

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

    # On an empty volume, the images first run a standalone server in the background, to create the users.
    is_temporary_server() { is_standalone && [ "$(setting fork)" = true ]; }

    # Prints the timestamp of the last entry in the oplog. Its upper half is the time in seconds.
    last_write() { number_field 11 ts; }

    # Prints that timestamp of the primary which this member knows.
    last_write_of_primary() (
      primary=$(text_field primary) && send_hello "${primary%:*}" "${primary##*:}" && is_true isWritablePrimary && last_write
    )
    # Runs JavaScript in mongosh, for the commands that need a login. Passwords stay in the environment.

    functions='
      const env = process.env;
      const AUTHENTICATION_FAILED = 18;

      function fail(message) {
        fs.writeSync(2, message.split("\n")[0] + "\n");
        quit(1);
      }

      // Returns the ways to log in: as the root user of the image, and with the key file, as members log in to each other.
      function logins() {
        const found = [];
        if (env.LOGIN_PASSWORD) found.push([env.LOGIN_USER, env.LOGIN_PASSWORD, "admin"]);
        if (env.LOGIN_KEY_FILE) {
          const text = fs.readFileSync(env.LOGIN_KEY_FILE, "utf8");
          found.push(["__system", (text.match(new RegExp("^- (.*)", "m"))?.[1] ?? text).replace(new RegExp("\\s", "g"), ""), "local"]);
        }
        return found;
      }

      function connectTo(address, options) {
        if (env.LOGIN_TLS === "true") options += "&tls=true&tlsAllowInvalidCertificates=true&tlsAllowInvalidHostnames=true";
        if (env.LOGIN_CERTIFICATE) options += "&tlsCertificateKeyFile=" + encodeURIComponent(env.LOGIN_CERTIFICATE);
        if (env.LOGIN_KEY_PASSWORD) options += "&tlsCertificateKeyFilePassword=" + encodeURIComponent(env.LOGIN_KEY_PASSWORD);
        const open = (login, source) => new Mongo(`mongodb://${login}${address}/?serverSelectionTimeoutMS=5000&${source}${options}`);
        for (const [user, password, source] of logins()) {
          try {
            const client = open(`${encodeURIComponent(user)}:${encodeURIComponent(password)}@`, `authSource=${source}&`);
            // The client logs in with its first command.
            client.getDB("admin").runCommand({ ping: 1 });
            return client;
          } catch (error) {
            if (error.code !== AUTHENTICATION_FAILED) throw error;
          }
        }
        return open("", "");
      }

      const thisMember = () => connectTo(env.LOGIN_ADDRESS, "directConnection=true&readPreference=secondaryPreferred");
    '

    # run_mongosh PROGRAM. mongosh writes a log into its home folder, which is removed afterwards. `preflight` gives it one in which it cannot write.
    run_mongosh() {
      local key_file home=/dev/null status=0
      if [ "${may_write:-true}" = true ]; then home=$(mktemp -d /guardian/mongosh.XXXXXX) || return 1; fi
      key_file=$(server_path "$(setting keyFile security.keyFile)")
      [ -r "$key_file" ] || key_file=''
      LOGIN_USER=$(first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER | grep . || echo root) \
        LOGIN_PASSWORD=$(first_secret MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD) LOGIN_KEY_FILE=$key_file \
        LOGIN_ADDRESS=$host:$port LOGIN_TLS=$uses_tls LOGIN_CERTIFICATE=${CLIENT_CERTIFICATE_FILE:-$key_store} LOGIN_KEY_PASSWORD=$key_password \
        HOME=$home mongosh --nodb --quiet --norc --eval "$functions try { $1 } catch (error) { fail(error.message); } quit(0);" || status=$?
      if [ -d "$home" ]; then rm -rf "$home"; fi
      return "$status"
    }

    login_advice="Set MONGO_INITDB_ROOT_USERNAME and MONGO_INITDB_ROOT_PASSWORD in the container to those of a user with the role root or clusterManager."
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

    # The clients' pod has no server. It tries TLS, with a mounted certificate if there is one, if the port does not answer without.
    find_service() {
      server_pid='' host=$GUARDIAN_HOST port=${DRILL_PORT:-${MONGODB_PORT_NUMBER:-27017}}
      if send_hello "$host" "$port"; then return; fi
      uses_tls=true
      find_mounted_certificate
      if [ -n "$mounted_key" ]; then
        key_store=/guardian/client.pem
        awk '!seen[FILENAME, FNR]++' "$mounted_certificate" "$mounted_key" > "$key_store"
      fi
      send_hello "$host" "$port" || fail "$host does not answer on port $port"
    }

    if [ "$GUARDIAN_HOOK" = drill.session ]; then find_service; else require_hello; fi
    case $GUARDIAN_HOOK in
    drill.session)
      run_mongosh '
        const options = "directConnection=false&w=majority&wtimeoutMS=5000&socketTimeoutMS=6000&connectTimeoutMS=3000";
        const numbers = connectTo(env.LOGIN_ADDRESS, options).getDB("guardian_drill").numbers;
        const input = fs.openSync("/dev/stdin", "r"), line = Buffer.alloc(32);
        // The driver finds a new primary by itself. After six errors in a row, it may know only members that are gone.
        for (let errors = 0, size; errors < 6 && (size = fs.readSync(input, line)) > 0; ) {
          const number = Number(line.toString("utf8", 0, size));
          // The driver has to see whether the server closed the connection during the blocking read. Otherwise, it waits forever for an answer.
          sleep(1);
          try {
            numbers.replaceOne({ _id: number }, { at: new Date() }, { upsert: true });
            fs.writeSync(1, `${number}\n`);
            errors = 0;
          } catch (error) {
            fs.writeSync(1, `${error.message.split("\n")[0]}\n`);
            errors++;
          }
        }';;
    drill.list)
      if is_true arbiterOnly; then echo none; exit; fi
      run_mongosh 'print(thisMember().getDB("guardian_drill").numbers.distinct("_id").join("\n"));';;
    # An arbiter has a StatefulSet of its own, and does not count.
    drill.members)
      if is_standalone; then echo standalone; exit; fi
      run_mongosh '
        const { members } = thisMember().getDB("admin").runCommand({ replSetGetConfig: 1 }).config;
        print(members.filter(member => !member.arbiterOnly).map(member => member.host).join("\n"));';;
    # The text is random, so that compression leaves its size.
    drill.fill)
      run_mongosh '
        const filler = connectTo(env.LOGIN_ADDRESS, "directConnection=true&w=majority").getDB("guardian_drill").filler;
        for (let n = 0; n < Number(env.GUARDIAN_MEGABYTES); n++) filler.insertOne({ text: crypto.randomBytes(750000).toString("base64") });';;
    esac
