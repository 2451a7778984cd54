# Policy for the StatefulSet mongodb, with MongoDB 5.0 to 8. Apply it before the StatefulSet.
# The chart creates the replica set. The policy lets the primary step down before its pod goes, and waits until each secondary has caught up.
# The hooks take the port, TLS and the login from the pod. Only the switchover and tasks start mongosh, which needs 200 MiB.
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
    identity: {script: inspect.sh, on: "role:primary"}
    # The server logs some thirty lines for each login.
    inspect: {script: inspect.sh, every: 1m, timeout: 40s}
    update: {strategy: guarded}
    # The chart's own init containers may move or upgrade the data, so the check runs after them.
    inject: {initOrder: last}
    hooks:
      init: {script: check-data.sh, timeout: 10m, onFailure: block}
      rejoin: {script: caught-up.sh, timeout: 1h, retries: 12, firstStart: true}
      switchover: {script: step-down.sh, target: "role:primary", timeout: 60s, retries: 2}
    writes: {script: writes.sh, every: 5s, timeout: 4s}
    metrics:
    - name: mongodb_replication_lag_seconds
      type: gauge
      help: "Time between the last write of the primary and the last one that this member has"
      script: lag.sh
    - name: tls_certificate_expiry_timestamp_seconds
      type: gauge
      help: End of validity of the certificate that clients see
      labels: [port]
      script: inspect.sh
      every: 30s
      timeout: 20s
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: "role:primary", timeout: 24h}
      verify: {script: backup.sh, target: "role:primary", timeout: 12h}
      inventory: {script: backup.sh, target: "role:primary", timeout: 10m}
      preflight: {script: preflight.sh, timeout: 60s}
      store-password: {script: store-password.sh, target: "role:primary", timeout: 2m}
    drill:
      # mongosh needs seconds to start, so there is no client that connects for each write.
      session: {script: drill.sh, timeout: 30s}
      list: {script: drill.sh}
      members: {script: drill.sh}
      fill: {script: drill.sh}
  check-data.sh: |
    #!/bin/sh
    # Keeps MongoDB from starting empty beside its old data. It changes nothing. The files do not show which versions can open them, and
    # mongod itself ends if it cannot.
    # What the checks before a server's start have in common. They only read, and stop the pod only on evidence: in any doubt, the server starts.
    # A script that includes this file defines is_database FOLDER.
    # find_mount FOLDER sets `mount_point` to that of the folder's file system, and `mount_source` to the directory that is mounted there.
    # Both are empty if the folder is part of the container's own file system.
    find_mount() {
      mount_point='' mount_source=''
      [ -r /proc/self/mountinfo ] || return 0
      while read -r _ _ _ source point _; do
        case $1/ in "$point"/*) [ ${#point} -lt ${#mount_point} ] || mount_point=$point mount_source=$source;; esac
      done < /proc/self/mountinfo
    }

    # Succeeds if the mount that find_mount has found ends with its container. A runtime makes one for each VOLUME of the image.
    is_container_storage() {
      case $mount_source in "" | *cri/containers/*/volumes/*) return 0;; esac
      return 1
    }

    [ -z "${GUARDIAN_ALLOW_DATA_CHANGE:-}" ] || exit 0

    # stop REASON keeps the server from starting.
    stop() {
      echo "$1 Nothing was changed. Go back to the previous image and folder. To start anyway, annotate the StatefulSet with stateful-guardian.io/allow-data-change=TAG_OF_THE_IMAGE, and run kubectl rollout restart." >&2
      exit 1
    }

    is_empty() {
      for entry in "$1"/*; do
        case $entry in */lost+found) ;; *) [ ! -e "$entry" ] || return 1;; esac
      done
    }

    # Prints the mount points of the pod's writable volumes.
    volumes() {
      [ -r /proc/self/mountinfo ] || return 0
      while read -r _ _ _ source point options _; do
        case $options:$source in ro* | *kubernetes.io~empty-dir*) continue;; esac
        case ${point#?}/ in "$point" | proc/* | sys/* | dev/* | guardian/*) ;; *) echo "$point";; esac
      done < /proc/self/mountinfo
    }

    # find_other_database FOLDER sets `other` to a database on the volume of a folder. If the manifests name a folder that is on no volume,
    # it searches all volumes.
    find_other_database() {
      find_mount "$1"
      if ! is_container_storage; then roots=$mount_point; elif [ -n "${GUARDIAN_FOLDER:-}" ]; then roots=$(volumes); else return 1; fi
      for root in $roots; do
        for other in "$root" "$root"/* "$root"/*/* "$root"/*/*/*; do
          if is_database "$other"; then return 0; fi
        done
      done
      return 1
    }

    # would_start_beside_old_data FOLDER succeeds if the server would create a database there, although the volume has one in `other`.
    # A folder that the manifests do not name is a guess, which counts only if it is empty.
    would_start_beside_old_data() {
      ! is_database "$1" && { [ -n "${GUARDIAN_FOLDER:-}" ] || is_empty "$1"; } && find_other_database "$1"
    }

    stop_for_old_data() { stop "$1 would start empty in $2, although there is a database in $other."; }

    is_database() { [ -e "$1/WiredTiger" ] && [ -e "$1/_mdb_catalog.wt" ]; }

    folder=${GUARDIAN_FOLDER:-${MONGODB_DATA_DIR:-}}
    if [ -z "$folder" ] && [ -d /bitnami/mongodb ]; then folder=/bitnami/mongodb/data/db; fi
    # A configuration file may name any folder, so the usual one is no evidence.
    [ -n "$folder" ] || exit 0

    if would_start_beside_old_data "$folder"; then stop_for_old_data MongoDB "$folder"; fi
    exit 0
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

    # server_path PATH prints a path that is relative to the server's working directory as an absolute one.
    server_path() {
      case $1 in
        "" | [/]*) echo "$1";;
        *) echo "$(readlink "/proc/$server_pid/cwd" || pwd)/$1";;
      esac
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

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

    # On an empty volume, the images first run a standalone server in the background, to create the users.
    is_temporary_server() { is_standalone && [ "$(setting fork)" = true ]; }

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

    # server_path PATH prints a path that is relative to the server's working directory as an absolute one.
    server_path() {
      case $1 in
        "" | [/]*) echo "$1";;
        *) echo "$(readlink "/proc/$server_pid/cwd" || pwd)/$1";;
      esac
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

    text_field() {
      find_field 02 "$1" || return 1
      value=${value:11}
      value=${value%% 00*}
      printf '%b\n' "${value// /\\x}"
    }

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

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
    run_mongosh '
    // After a pod was replaced, the other members can try its old address for 20 seconds. An election in that time pauses writes, because the request
    // to stand for election hangs, or because the winner waits for a heartbeat. So a primary waits before it steps down, while writes go on.

    /** @typedef {{runCommand: (command: object) => any}} Admin The admin database of a member. */

    /** Returns whether a member has fresh heartbeats of the other running members. @param {Admin} admin @param {Map<string, Admin>} running */
    function reachesOthers(admin, running) {
      try {
        const { date, heartbeatIntervalMillis, members } = admin.runCommand({ replSetGetStatus: 1 });
        const isFresh = member => member.health === 1 && date - member.lastHeartbeat < Number(heartbeatIntervalMillis) + 1000;
        const reachesAll = members.every(member => member.self || !running.has(member.name) || isFresh(member));
        return reachesAll;
      } catch (error) {
        return false;
      }
    }

    /** @param {Admin} primary @param {(address: string) => Admin | null} logInTo */
    function awaitFreshHeartbeats(primary, logInTo) {
      const deadline = Date.now() + 20000, running = new Map();
      const { members } = primary.runCommand({ replSetGetStatus: 1 });
      for (const member of members) {
        try {
          const admin = member.self ? primary : logInTo(member.name);
          if (admin && admin.runCommand({ replSetGetStatus: 1 }).ok) running.set(member.name, admin);
        } catch (error) {
          // A member that is down, or an arbiter without users, is left out.
        }
      }
      for (const admin of running.values()) {
        while (Date.now() < deadline && !reachesOthers(admin, running)) sleep(500);
      }
    }
      const admin = thisMember().getDB("admin");
      awaitFreshHeartbeats(admin, address => connectTo(address, "directConnection=true&readPreference=secondaryPreferred").getDB("admin"));
      // For 30 seconds, the member does not take the role back, even if it has the highest priority.
      admin.runCommand({ replSetStepDown: 30, secondaryCatchUpPeriodSecs: 10 });' ||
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

    # server_path PATH prints a path that is relative to the server's working directory as an absolute one.
    server_path() {
      case $1 in
        "" | [/]*) echo "$1";;
        *) echo "$(readlink "/proc/$server_pid/cwd" || pwd)/$1";;
      esac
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

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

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

    # server_path PATH prints a path that is relative to the server's working directory as an absolute one.
    server_path() {
      case $1 in
        "" | [/]*) echo "$1";;
        *) echo "$(readlink "/proc/$server_pid/cwd" || pwd)/$1";;
      esac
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
  inspect.sh: |
    #!/bin/bash
    # The commands inspect and identity, and the metric of the certificate. They share one script, which keeps the policy small.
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

    # Logs in and reads a few documents with mongodump, which needs far less memory than mongosh.
    # What the checks of passwords have in common: the address that clients use, and notes of failed logins, so that those are seldom repeated.
    # Prints what to do about a password that the database has stored, and that differs from the pod's.
    password_remedies() {
      printf '%s ' "If the Secret has the database's password, restart the pod, because its variable is outdated." \
        "If the Secret has changed by mistake, restore it, and restart the pod." "To give the database the new password, run"
      printf '%s' "\`guardian run -n ${GUARDIAN_NAMESPACE:-NAMESPACE} ${GUARDIAN_SET:-SET} store-password\`."
    }

    # Prints the address at which clients reach this pod, as the kubelet has written it down. In the host's network, it prints nothing.
    own_address() {
      awk -v pod="$GUARDIAN_POD" '$1 !~ /^(#|127[.]|::1$)/ { for (n = 2; n <= NF; n++) if ($n == pod) { print $1; exit } }' /etc/hosts 2> /dev/null || true
    }

    # source_of NAME prints whether this setting comes from the variable, or from the file that NAME_FILE names.
    source_of() {
      eval "_variable=\${$1:-} _file=\${${1}_FILE:-}"
      if [ -n "$_variable" ]; then echo "the variable $1"; else echo "the file $(printable "$_file")"; fi
    }

    printable() { printf '%.80s' "$1" | tr '\000-\037' ' '; }

    # The digest is too short to give away a password in the text.
    short_digest() { printf '%s' "$1" | sha256sum | cut -c 1-6; }

    # note_failure ACCOUNT STATE SECONDS CODE notes that a login has failed. The note holds for these seconds, unless the state changes.
    note_failure() {
      ${may_write:-true} || return 0
      { echo "$(short_digest "$2") $(($(date +%s) + $3)) $4" > "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null || true
    }

    # recall_failure ACCOUNT STATE sets `code` to that of a note which still holds, and fails if there is none.
    recall_failure() {
      { read -r _digest _end code < "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null &&
        [ "$_digest" = "$(short_digest "$2")" ] && [ "$(date +%s)" -lt "${_end:-0}" ]
    }

    # report_rejection ACCOUNT SETTING [CONSEQUENCE]
    report_rejection() {
      printf '%s\n' "error: The server rejects the password of $(printable "$1") in $(source_of "$2")${3:-}. The Secret may have changed since the database was created. $(password_remedies) [password-rejected]"
    }

    # report_unchecked ACCOUNT REASON
    report_unchecked() { printf '%s\n' "warning: The password of $(printable "$1") was not checked, because $2. [not-checked]"; }

    # The task store-password logs in with the password in this file, if the server accepts none that the pod has.
    PREVIOUS_PASSWORD=/guardian/previous-password

    yaml_line() {
      local quote=\'
      printf "%s: '%s'\n" "$1" "${2//$quote/$quote$quote}"
    }

    # dump_as ADDRESS DATABASE USER PASSWORD OPTION... leaves mongodump's output in `response`, in the form of send_hello.
    # It sets `code` to ok, rejected, unauthorized or failed. The password reaches the program through a pipe.
    dump_as() {
      local options=(--host="$1" --port="$port") password=$4 certificate=${CLIENT_CERTIFICATE_FILE:-$key_store} output log
      if [[ $1 = *:* ]]; then options=(--host="[$1]:$port"); fi
      if [ -n "$3" ]; then options+=(--authenticationDatabase="$2" --username="$3"); fi
      if $uses_tls; then options+=(--ssl --tlsInsecure ${certificate:+"--sslPEMKeyFile=$certificate"}); fi
      output=$(
        exec 5>&1
        set -o pipefail
        log=$({ timeout 8 mongodump "${options[@]}" --config=<(yaml_line password "$password"; yaml_line sslPEMKeyPassword "$key_password") "${@:5}" < /dev/null |
          od -An -v -tx1 | tr -d '\n' >&5; } 2>&1) && { echo '=ok'; exit; }
        case $log in *AuthenticationFailed*) echo '=rejected';; *'(Unauthorized)'*) echo '=unauthorized';; *) echo '=failed';; esac
      )
      response=${output%=*} code=${output##*=}
      [ "$code" = ok ]
    }

    # Succeeds if the server demands a login.
    has_access_control() {
      [[ $(setting transitionToAuth security.transitionToAuth) != true &&
        ($(setting auth) = true || $(setting security.authorization) = enabled || -n $(setting keyFile security.keyFile clusterAuthMode security.clusterAuthMode)) ]]
    }

    ROOT_PASSWORDS=(MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD)

    root_user() { first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER | grep . || echo root; }

    # Prints the password with which members log in to each other. The file has one key, or a list of them.
    member_key() {
      local file
      file=$(server_path "$(setting keyFile security.keyFile)")
      if [ -r "$file" ]; then { sed -n 's/^- //p' "$file" | awk 'NR == 1; END { exit !NR }' || cat "$file"; } | tr -d ' \t\r\n'; fi
    }

    # Prints a word that changes with each start of the server.
    name_server_run() { echo "$server_pid-$(cut -d ' ' -f 22 "/proc/$server_pid/stat" 2> /dev/null)"; }

    # try_login ADDRESS DATABASE USER PASSWORD OPTION... is dump_as, but does not repeat a rejected login for five minutes.
    try_login() {
      local account="$1 $2.$3" state
      state="$(name_server_run) $4"
      if recall_failure "$account" "$state"; then return 1; fi
      dump_as "$@" && return
      if [ "$code" = rejected ]; then note_failure "$account" "$state" 300 "$code"; fi
      return 1
    }

    # read_as_hooks OPTION... reads from the database admin with a login of the hooks.
    read_as_hooks() {
      local key password
      has_access_control || { dump_as "$host" '' '' '' --db=admin "$@"; return; }
      key=$(member_key) password=$(first_secret "${ROOT_PASSWORDS[@]}")
      { [ -n "$password" ] && try_login "$host" admin "$(root_user)" "$password" --db=admin "$@"; } ||
        { [ -n "$key" ] && try_login "$host" local __system "$key" --db=admin "$@"; }
    }

    # Succeeds after `hello` if the server has its data. An arbiter has none, and a member that waits for its replica set or copies it has other data.
    has_its_data() { ! is_temporary_server && { is_true isWritablePrimary || is_true secondary; }; }
    # Finds the passwords that the pod has, and logs in with each as a client does, at the pod's own address.

    # offer FUNCTION DATABASE USER SETTING calls the function if the pod has all of these.
    offer() {
      local password
      password=$(first_secret "$4")
      if [[ -n $2 && -n $3 && -n $password ]]; then "$1" "$2" "$3" "$password" "$4"; fi
    }

    # Bitnami's lists are separated by commas or semicolons.
    offer_extra_users() {
      local users passwords databases i
      IFS=',;' read -r -a users < <(first_secret MONGODB_EXTRA_USERNAMES) || return 0
      IFS=',;' read -r -a passwords < <(first_secret MONGODB_EXTRA_PASSWORDS) || return 0
      IFS=',;' read -r -a databases < <(first_secret MONGODB_EXTRA_DATABASES) || databases=()
      for i in "${!users[@]}"; do
        if [[ -n ${users[i]} && -n ${passwords[i]:-} ]]; then "$1" "${databases[i]:-test}" "${users[i]}" "${passwords[i]}" MONGODB_EXTRA_PASSWORDS; fi
      done
    }

    # for_each_password FUNCTION calls it with the database, the user, the password and the name of the setting. Root comes first.
    for_each_password() {
      local name
      for name in "${ROOT_PASSWORDS[@]}"; do
        if [ -n "$(first_secret "$name")" ]; then offer "$1" admin "$(root_user)" "$name"; break; fi
      done
      offer "$1" "$(first_secret MONGODB_DATABASE | grep . || echo test)" "$(first_secret MONGODB_USERNAME)" MONGODB_PASSWORD
      offer_extra_users "$1"
      # CloudPirates' chart numbers its users.
      for name in "${!MONGO_CUSTOM_USER_@}"; do
        if [[ $name = *_NAME ]]; then offer "$1" "$(first_secret "${name%NAME}DATABASE")" "${!name}" "${name%NAME}PASSWORD"; fi
      done
    }

    json_string() {
      local text=${1//\\/\\\\}
      printf '"%s"' "${text//\"/\\\"}"
    }

    # The server gives the same answer to a wrong password and to a forbidden address. A role can have such a rule, too.
    may_be_restricted() {
      local rule='"authenticationRestrictions.0": {"$exists": true}'
      if read_as_hooks --collection=system.users --out=- --query="{\"_id\": $(json_string "$1.$2"), $rule}" && [ -n "$response" ]; then return 0; fi
      read_as_hooks --collection=system.roles --out=- --query="{$rule}" && [ -n "$response" ]
    }

    # judge_password DATABASE USER PASSWORD sets `code` as dump_as does, or to restricted.
    judge_password() {
      local state
      state="$(name_server_run) $3"
      if recall_failure "$1.$2" "$state"; then return; fi
      dump_as "$address" "$1" "$2" "$3" --db="$1" --collection=stateful_guardian_login --out=- || true
      [ "$code" = rejected ] || return 0
      if may_be_restricted "$1" "$2"; then code=restricted; else code=rejected; fi
      note_failure "$1.$2" "$state" 300 "$code"
    }

    check_password() {
      judge_password "$@"
      case $code in
        # A user who may read nothing has still logged in.
        ok | unauthorized) ok "The server accepts the password of $(printable "$1.$2") in $(source_of "$4").";;
        rejected) report_rejection "$1.$2" "$4";;
        restricted) report_unchecked "$1.$2" "authenticationRestrictions may forbid the pod's address";;
        *) report_unchecked "$1.$2" "mongodump has failed for another reason than the password";;
      esac
    }

    print_setting() { echo "$4"; }

    report_passwords() {
      address=$(own_address)
      if ! has_access_control; then
        report_unchecked 'each user' 'the server demands no login'
      elif [ -z "$(for_each_password print_setting)" ]; then
        report_unchecked 'each user' 'the pod has none'
      elif ! command -v mongodump > /dev/null; then
        report_unchecked 'each user' 'the image lacks mongodump'
      elif [ -z "$address" ] || ! (send_hello "$address" "$port"); then
        report_unchecked 'each user' "the server does not answer at the pod's address"
      else
        for_each_password check_password
      fi
    }
    IDENTITY_NOTE=/guardian/identity

    # Prints the UUID of the collection admin.system.version. The first start creates it, an initial sync copies it, and a load leaves it alone.
    # It cannot change while a server that has its data runs, so one login is enough.
    print_identity() {
      local run noted uuid pattern='"uuid":"([0-9a-f]{32})"'
      if ! find_server || ! send_hello "$host" "$port" || ! has_its_data; then return 0; fi
      run=$(name_server_run)
      if ! { read -r noted uuid < $IDENTITY_NOTE; } 2> /dev/null || [ "$noted" != "$run" ]; then
        if ! command -v mongodump > /dev/null || ! read_as_hooks --collection=system.version --archive; then return 0; fi
        # The archive describes the collection in JSON.
        [[ $(printf '%b' "${response// /\\x}" | tr -d '\0') =~ $pattern ]] || return 0
        uuid=${BASH_REMATCH[1]}
        { echo "$run $uuid" > $IDENTITY_NOTE; } 2> /dev/null || true
      fi
      echo "$uuid"
    }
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

    # A server logs a handshake that is not followed by a login. So the answer is kept for an hour, unless something has changed.
    print_certificate_expiry() {
      _state=$server_run/$(files_version)$({ tr ' ' / < $RELOAD_NOTE; } 2> /dev/null || true)/$(($(date +%s) / 3600))
      if ! { read -r _noted _expiry < $EXPIRY_NOTE; } 2> /dev/null || [ "$_noted" != "$_state" ]; then
        _expiry=$(served_expiry)
        [ -z "$_expiry" ] || { echo "$_state $_expiry" > $EXPIRY_NOTE; } 2> /dev/null || true
      fi
      [ -z "$_expiry" ] || echo "$tls_port $_expiry"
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

    served_expiry() { served_certificate "$host" "$port" | end_of_validity | unix_time; }

    # Prints the metric tls_certificate_expiry_timestamp_seconds.
    print_expiry() {
      find_server || fail "mongod does not run in $GUARDIAN_POD."
      certificate_files=$(server_path "$(setting tlsCertificateKeyFile sslPEMKeyFile net.tls.certificateKeyFile net.ssl.PEMKeyFile)")
      server_run=$(name_server_run) tls_port=$port
      [ -z "$certificate_files" ] || print_certificate_expiry
    }
    # The output of `preflight`, and its check of the volumes.

    ok() { echo "ok: $*"; }
    warning() { echo "warning: $*"; }
    error() { echo "error: $*"; }

    # buildInfo needs a login from 8.1 on, but the program knows its version.
    server_version() { mongod --version 2> /dev/null | sed -n 's/^db version v\([0-9.]*\).*/\1/p'; }

    # first_unreachable VERSION prints the first release that cannot open data with this compatibility version. A release opens that of
    # the release before it, and that of the last major release. From 5.0 on, three rapid releases lie between two major ones.
    first_unreachable() {
      local major=${1%.*}
      case $1 in
        4.0) echo 4.4;;
        4.2) echo 5.0;;
        *.1) echo "$major.3";;
        *.2) echo "$((major + 1)).0";;
        *) echo "$((major + 1)).1";;
      esac
    }

    # While the version is being raised or lowered, the document names two, and only the release of the higher one opens the data.
    report_compatibility() {
      local stored series=${version%.*} remedy confirmation=''
      if ! command -v mongodump > /dev/null ||
        ! read_as_hooks --collection=system.version --query='{"_id": "featureCompatibilityVersion"}' --out=- ||
        ! stored=$(text_field previousVersion || text_field targetVersion || text_field version) || [[ ! $stored =~ ^[0-9]+\.[0-9]+$ ]]; then
        warning "featureCompatibilityVersion is unknown, because the hooks need mongodump and a login to read it. [not-checked]"
        echo 'limits: unknown'
        return
      fi
      if [[ -z $version || $stored = "$series" ]]; then
        remedy="Upgrade one release at a time, and run setFeatureCompatibilityVersion after each."
      else
        if ((${series%.*} >= 7)); then confirmation=', confirm: true'; fi
        remedy="Once you no longer want to go back, run in the primary: db.adminCommand({setFeatureCompatibilityVersion: \"$series\"$confirmation})"
      fi
      echo "blocks: $(first_unreachable "$stored") featureCompatibilityVersion is $stored, with which that release does not start. $remedy"
      echo "needs: $stored featureCompatibilityVersion is $stored, with which no earlier release starts. Lower it first where MongoDB supports that, or restore a dump into a new database."
    }

    # Prints the server's version and folder, the releases that can open its data, and the passwords of the pod that it rejects.
    inspect() {
      require_hello
      if is_temporary_server; then return 0; fi
      version=$(server_version) folder=$(setting dbpath storage.dbPath)
      folder=$(server_path "${folder:-/data/db}")
      [ -z "$version" ] || echo "version: MongoDB $version"
      printf '%s\n' "folder: ${folder%/}"
      has_its_data || return 0
      report_compatibility
      report_passwords | sed '/^ok/d'
    }

    case $GUARDIAN_HOOK in
      identity) print_identity;;
      metrics.*) print_expiry;;
      *) inspect;;
    esac
  store-password.sh: |
    #!/bin/bash
    # Makes the server accept the passwords that this pod has for root and for the application. It creates no user, and changes no role.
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

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

    # On an empty volume, the images first run a standalone server in the background, to create the users.
    is_temporary_server() { is_standalone && [ "$(setting fork)" = true ]; }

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

    forget_failures() { rm -f /guardian/failed-login-*; }

    # The task store-password logs in with the password in this file, if the server accepts none that the pod has.
    PREVIOUS_PASSWORD=/guardian/previous-password

    # Sets `previous_password`, and deletes the file, so that it serves one run.
    take_previous_password() {
      previous_password=$(cat $PREVIOUS_PASSWORD 2> /dev/null) || true
      rm -f $PREVIOUS_PASSWORD
    }

    previous_password_advice() {
      echo "Pass the previous password to: kubectl -n $GUARDIAN_NAMESPACE exec -i $GUARDIAN_POD -- sh -c 'cat > $PREVIOUS_PASSWORD'. Then run this task again."
    }

    # Succeeds if the server demands a login.
    has_access_control() {
      [[ $(setting transitionToAuth security.transitionToAuth) != true &&
        ($(setting auth) = true || $(setting security.authorization) = enabled || -n $(setting keyFile security.keyFile clusterAuthMode security.clusterAuthMode)) ]]
    }

    ROOT_PASSWORDS=(MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD)

    root_user() { first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER | grep . || echo root; }

    # Finds the passwords that the pod has, and logs in with each as a client does, at the pod's own address.

    # offer FUNCTION DATABASE USER SETTING calls the function if the pod has all of these.
    offer() {
      local password
      password=$(first_secret "$4")
      if [[ -n $2 && -n $3 && -n $password ]]; then "$1" "$2" "$3" "$password" "$4"; fi
    }

    # Bitnami's lists are separated by commas or semicolons.
    offer_extra_users() {
      local users passwords databases i
      IFS=',;' read -r -a users < <(first_secret MONGODB_EXTRA_USERNAMES) || return 0
      IFS=',;' read -r -a passwords < <(first_secret MONGODB_EXTRA_PASSWORDS) || return 0
      IFS=',;' read -r -a databases < <(first_secret MONGODB_EXTRA_DATABASES) || databases=()
      for i in "${!users[@]}"; do
        if [[ -n ${users[i]} && -n ${passwords[i]:-} ]]; then "$1" "${databases[i]:-test}" "${users[i]}" "${passwords[i]}" MONGODB_EXTRA_PASSWORDS; fi
      done
    }

    # for_each_password FUNCTION calls it with the database, the user, the password and the name of the setting. Root comes first.
    for_each_password() {
      local name
      for name in "${ROOT_PASSWORDS[@]}"; do
        if [ -n "$(first_secret "$name")" ]; then offer "$1" admin "$(root_user)" "$name"; break; fi
      done
      offer "$1" "$(first_secret MONGODB_DATABASE | grep . || echo test)" "$(first_secret MONGODB_USERNAME)" MONGODB_PASSWORD
      offer_extra_users "$1"
      # CloudPirates' chart numbers its users.
      for name in "${!MONGO_CUSTOM_USER_@}"; do
        if [[ $name = *_NAME ]]; then offer "$1" "$(first_secret "${name%NAME}DATABASE")" "${!name}" "${name%NAME}PASSWORD"; fi
      done
    }

    STORE='
    // Gives each user in ACCOUNT_0, ACCOUNT_1 and so on the password in PASSWORD_0, PASSWORD_1 and so on. This file has no single quotes.
    const client = thisMember(), lacking = [];
    if (!client.getDB("admin").runCommand({ connectionStatus: 1 }).authInfo.authenticatedUsers.length) fail(env.NO_LOGIN);
    for (let i = 0; env[`ACCOUNT_${i}`]; i++) {
      const [name, ...parts] = env[`ACCOUNT_${i}`].split("."), database = client.getDB(name), user = parts.join(".");
      const [present] = database.runCommand({ usersInfo: { user, db: name } }).users;
      if (present) {
        database.runCommand({ updateUser: user, pwd: env[`PASSWORD_${i}`], mechanisms: present.mechanisms });
        print(`The server has stored the password that this pod has for ${name}.${user}.`);
      } else {
        lacking.push(`${name}.${user}`);
      }
    }
    if (lacking.length) fail(`The server has no user ${lacking.join(", ")}. Create it with db.createUser(), or remove its variables from the pod.`);
    '

    count=0
    add_account() {
      export "ACCOUNT_$count=$1.$2" "PASSWORD_$count=$3"
      count=$((count + 1))
    }

    take_previous_password
    require_hello
    if is_temporary_server || ! is_true isWritablePrimary; then fail "$GUARDIAN_POD is not the primary. Run this task in the primary. Nothing was changed."; fi
    has_access_control || { echo "The server demands no login, so there is no password to store."; exit 0; }
    command -v mongosh > /dev/null || fail "The image lacks mongosh. Nothing was changed."
    for_each_password add_account
    ((count > 0)) || fail "$GUARDIAN_POD has no password. Nothing was changed. $login_advice"

    NO_LOGIN="The server accepts no login that $GUARDIAN_POD has. Nothing was changed. $(previous_password_advice) If that password is lost, \
    start the server once with --bind_ip 127.0.0.1 and without --auth and the variables of root, and run db.changeUserPassword() in the database admin."
    export NO_LOGIN
    trap forget_failures EXIT
    # run_mongosh prefers this variable, and then tries the key file of a replica set.
    MONGO_INITDB_ROOT_PASSWORD=${previous_password:-${MONGO_INITDB_ROOT_PASSWORD:-}} run_mongosh "$STORE"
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
    # Logs in and reads a few documents with mongodump, which needs far less memory than mongosh.
    # What the checks of passwords have in common: the address that clients use, and notes of failed logins, so that those are seldom repeated.
    # Prints what to do about a password that the database has stored, and that differs from the pod's.
    password_remedies() {
      printf '%s ' "If the Secret has the database's password, restart the pod, because its variable is outdated." \
        "If the Secret has changed by mistake, restore it, and restart the pod." "To give the database the new password, run"
      printf '%s' "\`guardian run -n ${GUARDIAN_NAMESPACE:-NAMESPACE} ${GUARDIAN_SET:-SET} store-password\`."
    }

    # Prints the address at which clients reach this pod, as the kubelet has written it down. In the host's network, it prints nothing.
    own_address() {
      awk -v pod="$GUARDIAN_POD" '$1 !~ /^(#|127[.]|::1$)/ { for (n = 2; n <= NF; n++) if ($n == pod) { print $1; exit } }' /etc/hosts 2> /dev/null || true
    }

    # source_of NAME prints whether this setting comes from the variable, or from the file that NAME_FILE names.
    source_of() {
      eval "_variable=\${$1:-} _file=\${${1}_FILE:-}"
      if [ -n "$_variable" ]; then echo "the variable $1"; else echo "the file $(printable "$_file")"; fi
    }

    printable() { printf '%.80s' "$1" | tr '\000-\037' ' '; }

    # The digest is too short to give away a password in the text.
    short_digest() { printf '%s' "$1" | sha256sum | cut -c 1-6; }

    # note_failure ACCOUNT STATE SECONDS CODE notes that a login has failed. The note holds for these seconds, unless the state changes.
    note_failure() {
      ${may_write:-true} || return 0
      { echo "$(short_digest "$2") $(($(date +%s) + $3)) $4" > "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null || true
    }

    # recall_failure ACCOUNT STATE sets `code` to that of a note which still holds, and fails if there is none.
    recall_failure() {
      { read -r _digest _end code < "/guardian/failed-login-$(short_digest "$1")"; } 2> /dev/null &&
        [ "$_digest" = "$(short_digest "$2")" ] && [ "$(date +%s)" -lt "${_end:-0}" ]
    }

    # report_rejection ACCOUNT SETTING [CONSEQUENCE]
    report_rejection() {
      printf '%s\n' "error: The server rejects the password of $(printable "$1") in $(source_of "$2")${3:-}. The Secret may have changed since the database was created. $(password_remedies) [password-rejected]"
    }

    # report_unchecked ACCOUNT REASON
    report_unchecked() { printf '%s\n' "warning: The password of $(printable "$1") was not checked, because $2. [not-checked]"; }

    # The task store-password logs in with the password in this file, if the server accepts none that the pod has.
    PREVIOUS_PASSWORD=/guardian/previous-password

    yaml_line() {
      local quote=\'
      printf "%s: '%s'\n" "$1" "${2//$quote/$quote$quote}"
    }

    # dump_as ADDRESS DATABASE USER PASSWORD OPTION... leaves mongodump's output in `response`, in the form of send_hello.
    # It sets `code` to ok, rejected, unauthorized or failed. The password reaches the program through a pipe.
    dump_as() {
      local options=(--host="$1" --port="$port") password=$4 certificate=${CLIENT_CERTIFICATE_FILE:-$key_store} output log
      if [[ $1 = *:* ]]; then options=(--host="[$1]:$port"); fi
      if [ -n "$3" ]; then options+=(--authenticationDatabase="$2" --username="$3"); fi
      if $uses_tls; then options+=(--ssl --tlsInsecure ${certificate:+"--sslPEMKeyFile=$certificate"}); fi
      output=$(
        exec 5>&1
        set -o pipefail
        log=$({ timeout 8 mongodump "${options[@]}" --config=<(yaml_line password "$password"; yaml_line sslPEMKeyPassword "$key_password") "${@:5}" < /dev/null |
          od -An -v -tx1 | tr -d '\n' >&5; } 2>&1) && { echo '=ok'; exit; }
        case $log in *AuthenticationFailed*) echo '=rejected';; *'(Unauthorized)'*) echo '=unauthorized';; *) echo '=failed';; esac
      )
      response=${output%=*} code=${output##*=}
      [ "$code" = ok ]
    }

    # Succeeds if the server demands a login.
    has_access_control() {
      [[ $(setting transitionToAuth security.transitionToAuth) != true &&
        ($(setting auth) = true || $(setting security.authorization) = enabled || -n $(setting keyFile security.keyFile clusterAuthMode security.clusterAuthMode)) ]]
    }

    ROOT_PASSWORDS=(MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD)

    root_user() { first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER | grep . || echo root; }

    # Prints the password with which members log in to each other. The file has one key, or a list of them.
    member_key() {
      local file
      file=$(server_path "$(setting keyFile security.keyFile)")
      if [ -r "$file" ]; then { sed -n 's/^- //p' "$file" | awk 'NR == 1; END { exit !NR }' || cat "$file"; } | tr -d ' \t\r\n'; fi
    }

    # Prints a word that changes with each start of the server.
    name_server_run() { echo "$server_pid-$(cut -d ' ' -f 22 "/proc/$server_pid/stat" 2> /dev/null)"; }

    # try_login ADDRESS DATABASE USER PASSWORD OPTION... is dump_as, but does not repeat a rejected login for five minutes.
    try_login() {
      local account="$1 $2.$3" state
      state="$(name_server_run) $4"
      if recall_failure "$account" "$state"; then return 1; fi
      dump_as "$@" && return
      if [ "$code" = rejected ]; then note_failure "$account" "$state" 300 "$code"; fi
      return 1
    }

    # read_as_hooks OPTION... reads from the database admin with a login of the hooks.
    read_as_hooks() {
      local key password
      has_access_control || { dump_as "$host" '' '' '' --db=admin "$@"; return; }
      key=$(member_key) password=$(first_secret "${ROOT_PASSWORDS[@]}")
      { [ -n "$password" ] && try_login "$host" admin "$(root_user)" "$password" --db=admin "$@"; } ||
        { [ -n "$key" ] && try_login "$host" local __system "$key" --db=admin "$@"; }
    }

    # Succeeds after `hello` if the server has its data. An arbiter has none, and a member that waits for its replica set or copies it has other data.
    has_its_data() { ! is_temporary_server && { is_true isWritablePrimary || is_true secondary; }; }
    # Finds the passwords that the pod has, and logs in with each as a client does, at the pod's own address.

    # offer FUNCTION DATABASE USER SETTING calls the function if the pod has all of these.
    offer() {
      local password
      password=$(first_secret "$4")
      if [[ -n $2 && -n $3 && -n $password ]]; then "$1" "$2" "$3" "$password" "$4"; fi
    }

    # Bitnami's lists are separated by commas or semicolons.
    offer_extra_users() {
      local users passwords databases i
      IFS=',;' read -r -a users < <(first_secret MONGODB_EXTRA_USERNAMES) || return 0
      IFS=',;' read -r -a passwords < <(first_secret MONGODB_EXTRA_PASSWORDS) || return 0
      IFS=',;' read -r -a databases < <(first_secret MONGODB_EXTRA_DATABASES) || databases=()
      for i in "${!users[@]}"; do
        if [[ -n ${users[i]} && -n ${passwords[i]:-} ]]; then "$1" "${databases[i]:-test}" "${users[i]}" "${passwords[i]}" MONGODB_EXTRA_PASSWORDS; fi
      done
    }

    # for_each_password FUNCTION calls it with the database, the user, the password and the name of the setting. Root comes first.
    for_each_password() {
      local name
      for name in "${ROOT_PASSWORDS[@]}"; do
        if [ -n "$(first_secret "$name")" ]; then offer "$1" admin "$(root_user)" "$name"; break; fi
      done
      offer "$1" "$(first_secret MONGODB_DATABASE | grep . || echo test)" "$(first_secret MONGODB_USERNAME)" MONGODB_PASSWORD
      offer_extra_users "$1"
      # CloudPirates' chart numbers its users.
      for name in "${!MONGO_CUSTOM_USER_@}"; do
        if [[ $name = *_NAME ]]; then offer "$1" "$(first_secret "${name%NAME}DATABASE")" "${!name}" "${name%NAME}PASSWORD"; fi
      done
    }

    json_string() {
      local text=${1//\\/\\\\}
      printf '"%s"' "${text//\"/\\\"}"
    }

    # The server gives the same answer to a wrong password and to a forbidden address. A role can have such a rule, too.
    may_be_restricted() {
      local rule='"authenticationRestrictions.0": {"$exists": true}'
      if read_as_hooks --collection=system.users --out=- --query="{\"_id\": $(json_string "$1.$2"), $rule}" && [ -n "$response" ]; then return 0; fi
      read_as_hooks --collection=system.roles --out=- --query="{$rule}" && [ -n "$response" ]
    }

    # judge_password DATABASE USER PASSWORD sets `code` as dump_as does, or to restricted.
    judge_password() {
      local state
      state="$(name_server_run) $3"
      if recall_failure "$1.$2" "$state"; then return; fi
      dump_as "$address" "$1" "$2" "$3" --db="$1" --collection=stateful_guardian_login --out=- || true
      [ "$code" = rejected ] || return 0
      if may_be_restricted "$1" "$2"; then code=restricted; else code=rejected; fi
      note_failure "$1.$2" "$state" 300 "$code"
    }

    check_password() {
      judge_password "$@"
      case $code in
        # A user who may read nothing has still logged in.
        ok | unauthorized) ok "The server accepts the password of $(printable "$1.$2") in $(source_of "$4").";;
        rejected) report_rejection "$1.$2" "$4";;
        restricted) report_unchecked "$1.$2" "authenticationRestrictions may forbid the pod's address";;
        *) report_unchecked "$1.$2" "mongodump has failed for another reason than the password";;
      esac
    }

    print_setting() { echo "$4"; }

    report_passwords() {
      address=$(own_address)
      if ! has_access_control; then
        report_unchecked 'each user' 'the server demands no login'
      elif [ -z "$(for_each_password print_setting)" ]; then
        report_unchecked 'each user' 'the pod has none'
      elif ! command -v mongodump > /dev/null; then
        report_unchecked 'each user' 'the image lacks mongodump'
      elif [ -z "$address" ] || ! (send_hello "$address" "$port"); then
        report_unchecked 'each user' "the server does not answer at the pod's address"
      else
        for_each_password check_password
      fi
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
        warning "$1 should be in $2, but the hooks cannot see that folder. Make sure that it is on a PersistentVolume. [not-checked]"
        return
      fi
      storage=$(storage_of "$(readlink -f "$2")")
      if [ "$storage" = volume ]; then
        ok "$1 is on a volume, in $2."
      else
        error "$1 is in $2, which is on $storage and is lost with the pod. Back it up, and mount a PersistentVolume there. [data-not-on-volume]"
      fi
    }
    may_write=false

    check_storage() {
      local folder
      folder=$(setting dbpath storage.dbPath)
      check_volume "The data" "$(server_path "${folder:-/data/db}")"
      if [ "$(setting nojournal)" = true ] || [ "$(setting storage.journal.enabled)" = false ]; then
        warning "The journal is off, so a crash loses acknowledged writes. Switch it on. [loses-writes]"
      fi
    }

    check_replication() {
      if is_true isWritablePrimary; then
        ok "This member is the primary."
      elif ! is_true secondary; then
        error "This member is neither primary nor secondary. See its state before you restart any: rs.status() [member-unhealthy]"
      elif last_write_of_primary > /dev/null; then
        ok "This member is a secondary, and the hooks reach its primary."
      else
        error "This secondary knows no primary, or the hooks cannot connect to it, so rejoin would wait. See rs.status(), and the NetworkPolicies. [not-checked]"
      fi
    }

    check_switchover() {
      local electable
      command -v mongosh > /dev/null || last_error "The switchover needs mongosh. Use an image that has it, or add \`without: [switchover]\` to the policy. [not-checked]"
      electable=$(run_mongosh '
        const { members } = thisMember().getDB("admin").runCommand({ replSetGetConfig: 1 }).config;
        print(members.filter(member => member.priority > 0 && !member.arbiterOnly).length);' 2>&1) ||
        last_error "The switchover cannot log in (${electable##*$'\n'}). $login_advice [not-checked]"
      if [ "${electable##*$'\n'}" = 1 ]; then
        error "Only one member can become the primary, so a switchover fails. Raise the priority of another, or add \`without: [switchover]\` to the policy. [not-checked]"
      else
        ok "The switchover can log in, and several members can become the primary."
      fi
    }

    find_server || last_error "No process mongod runs in this container. Set \`container\` in the policy to the one with the server. [not-checked]"
    send_hello "$host" "$port" || last_error "mongod does not answer on port $port.$(tls_advice) [not-checked]"
    ok "The hooks reach mongod on port $port."
    if is_true arbiterOnly; then
      ok "This member is an arbiter, which has no data."
      exit 0
    fi
    check_storage
    if has_its_data; then (report_passwords); fi
    if ! is_standalone; then
      check_replication
      if ((GUARDIAN_REPLICAS > 1)); then check_switchover; fi
    elif ((GUARDIAN_REPLICAS > 1)); then
      error "This server is standalone, so the $GUARDIAN_REPLICAS pods do not share their data. Let the chart create a replica set. [pods-not-clustered]"
    fi
  backup.sh: |
    #!/bin/bash
    # The tasks dump, load, verify and inventory. After its first line, a dump is an archive of mongodump, with the users and roles. That of a replica
    # set also has the oplog of the time that it took, so that all collections are restored as of one moment.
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

    # read_header KIND reads the first line of the input, and leaves the words after KIND in `header_options`.
    read_header() {
      IFS='' read -r header || true
      case $header in
        "$HEADER $1" | "$HEADER $1 "*) header_options=${header#"$HEADER $1"};;
        *) fail "Standard input is not a dump of $1 that the task dump has written. Nothing was changed.";;
      esac
    }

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

    # Starts mongosh and the Database Tools. The JavaScript files are pasted between single quotes, so they have none.

    CATALOG='
    // What all backup tasks need in mongosh: the login, and the collections of the user.
    const NAMESPACE_NOT_FOUND = 26;
    // These collections in admin exist only during a load, or after one that has failed. Unlike a file, they reach all members, and outlast their pods.
    const LOAD_MARKS = "guardian.incompleteLoads";
    const STAGED = { "system.users": "guardian.stagedUsers", "system.roles": "guardian.stagedRoles" };
    const BOOKKEEPING = [LOAD_MARKS, ...Object.values(STAGED)];
    const REPLAY_ROLE = "guardianOplogReplay";
    const mayReplace = env.GUARDIAN_REPLACE === "true";
    const onlyDatabase = env.GUARDIAN_DATABASE ?? "";
    let client, admin;

    /** Prints a line of fields. @param {...(string|number)} fields */
    function report(...fields) {
      fs.writeFileSync(4, fields.map(field => String(field).replace(/[\t\r\n]/g, " ")).join("\t") + "\n");
    }

    /** Connects as the root user of the image, or with the key file if that user lacks the role root. @param {boolean} prefersKey */
    function logIn(prefersKey) {
      const open = () => {
        client = thisMember();
        admin = client.getDB("admin");
        return admin.runCommand({ connectionStatus: 1 }).authInfo;
      };
      let login = open();
      const password = env.LOGIN_PASSWORD;
      if (password && env.LOGIN_KEY_FILE && (prefersKey || !login.authenticatedUserRoles.some(({ role }) => role === "root"))) {
        env.LOGIN_PASSWORD = "";
        login = open();
        env.LOGIN_PASSWORD = password;
        if (!login.authenticatedUsers.length) login = open();
      }
      const [user] = login.authenticatedUsers;
      return !user ? "none" : user.db === "local" ? "key" : "password";
    }

    /** Adds the subject to an error. @template T @param {string} subject @param {() => T} read @returns {T} */
    function inspect(subject, read) {
      try {
        // mongosh does not wait for a call that is returned directly, so `catch` would miss its error.
        const result = read();
        return result;
      } catch (error) {
        const reason = error.codeName === "Unauthorized" ? "the login lacks the role root" : error.message;
        throw new Error(`${subject} in MongoDB cannot be read: ${reason}`);
      }
    }

    /** By default, MongoDB lists only the databases that the login may use. This fails instead. @returns {string[]} */
    function databaseNames() {
      const command = { listDatabases: 1, nameOnly: true, authorizedDatabases: false };
      const { databases } = inspect("The list of databases", () => admin.runCommand(command));
      return databases.map(({ name }) => name).filter(name => name !== "config" && name !== "local");
    }

    /** @typedef {{name: string, type: string, options: object}} CollectionInfo */

    /** @param {string} database @returns {CollectionInfo[]} */
    function allCollections(database) {
      return inspect(`The database ${database}`, () => client.getDB(database).getCollectionInfos());
    }

    /** Includes time series and views, but not the temporary collections of $out. @param {string} database */
    function userCollections(database) {
      const isOurs = name => database === "admin" && BOOKKEEPING.includes(name);
      return allCollections(database).filter(({ name, options }) => !name.startsWith("system.") && !options.temp && !isOurs(name));
    }

    /** @param {string} database @param {string} name @returns {boolean} */
    function hasDocuments(database, name) {
      return inspect(`The collection ${database}.${name}`, () => client.getDB(database).getCollection(name).findOne({}, { _id: 1 }) !== null);
    }

    function requireFinishedLoad() {
      if (hasDocuments("admin", LOAD_MARKS)) {
        fail(`The database is incomplete, because the task load has failed or is still running: it has the collection admin.${LOAD_MARKS}.`);
      }
    }

    function cleanUp() {
      for (const name of Object.values(STAGED)) admin.getCollection(name).drop();
      if (admin.getRole(REPLAY_ROLE)) admin.dropRole(REPLAY_ROLE);
    }
    '

    # run_program JAVASCRIPT. The program prints to descriptor 4, so that no notice of mongosh gets into its output. Descriptor 3 is its input.
    run_program() { run_mongosh "(() => { $CATALOG $1 })();" 3<&0 4>&1 < /dev/null > /dev/null; }

    # yaml_line KEY VALUE prints a line of the tools' configuration file.
    yaml_line() {
      local quote=\'
      printf "%s: '%s'\n" "$1" "${2//$quote/$quote$quote}"
    }

    # run_tool LOGIN PROGRAM [OPTION...] logs in as mongosh did: LOGIN is `password`, `key` or `none`. Passwords reach the tool through a pipe.
    run_tool() {
      local login=$1 user password='' key_file certificate=${CLIENT_CERTIFICATE_FILE:-$key_store}
      shift
      case $login in
        password)
          user=$(first_secret MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER)
          password=$(first_secret MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD)
          set -- "$@" --username="${user:-root}" --authenticationDatabase=admin;;
        key)
          key_file=$(server_path "$(setting keyFile security.keyFile)")
          password=$({ sed -n 's/^- //p' "$key_file" | awk 'NR == 1; END { exit !NR }' || cat "$key_file"; } | tr -d ' \t\r\n')
          set -- "$@" --username=__system --authenticationDatabase=local;;
      esac
      if $uses_tls; then set -- "$@" --ssl --tlsInsecure ${certificate:+"--sslPEMKeyFile=$certificate"}; fi
      # One collection at a time keeps the tool's memory small, which counts towards the limit of the server's container.
      GOMEMLIMIT=64MiB "$@" --host="$host" --port="$port" --archive --numParallelCollections=1 \
        --config=<(yaml_line password "$password"; yaml_line sslPEMKeyPassword "$key_password")
    }

    # Reduces the log of a tool to its error, or else to its last line. An error can quote a document, such as that of a user, so it ends before one.
    # The duplicates of each collection come first, on lines of their own. mongorestore goes on after other rejected documents, but this fails then.
    summarize_log() {
      awk '
        { sub("^[0-9][^\t]*\t", "") }
        sub("^continuing through error: ", "") {
          if (match($0, "^E11000 duplicate key error collection: ") && index($0, " dup key: { _id: ")) {
            name = substr($0, RLENGTH + 1)
            sub(" (index|dup key): .*", "", name)
            duplicates[name]++
          } else if (rejection == "") rejection = $0
        }
        sub("^Failed: ", "") { failure = $0 }
        NF { last = $0 }
        END {
          for (name in duplicates) print "duplicates", duplicates[name], name
          error = failure != "" ? failure : rejection != "" ? rejection : last
          sub("( dup key:)? *[{].*", "", error)
          sub("[.]$", "", error)
          print "error: " error
          exit rejection != ""
        }'
    }

    require_tool() { command -v "$1" > /dev/null || fail "The image lacks $1. Use an image that has mongosh and the MongoDB Database Tools."; }

    require_no_shard() {
      [ -z "$(setting shardsvr configsvr sharding.clusterRole)" ] ||
        fail "$GUARDIAN_POD has only a part of a sharded cluster. Back that up and restore it through mongos, or with Percona Backup for MongoDB."
    }

    # The task dump.

    OMISSIONS='
    // Runs before mongodump, which silently leaves out what its login cannot see. Prints the login, and then a sentence for each thing that a dump lacks.
    const SERVER_COLLECTIONS = {
      local: /^(system\.|replset\.|oplog\.|startup_log$|temp_oplog_buffer$)/,
      config: /^(system\.|cache\.|(transactions|image_collection|settings|version|clusterParameters|external_validation_keys)$)|^(sampledQueries|analyzeShardKey|query|tenantMigration)/,
    };

    /** Reports what `find` returns, or that the login may not ask. @param {string} subject @param {() => string[]} find */
    function reportOmissions(subject, find) {
      try {
        for (const name of find()) report(`The dump lacks ${name}.`);
      } catch (error) {
        report(`The dump lacks ${subject}, and it is unknown whether there are any: ${error.codeName ?? error.message}.`);
      }
    }

    report(logIn(false));
    databaseNames();
    if (!mayReplace) requireFinishedLoad();

    for (const [database, isOfServer] of Object.entries(SERVER_COLLECTIONS)) {
      reportOmissions(`the collections of applications in the database ${database}`, () => {
        const names = allCollections(database).map(({ name }) => name).filter(name => !isOfServer.test(name) && hasDocuments(database, name));
        return names.map(name => `the collection ${database}.${name}, because the database ${database} belongs to the server`);
      });
    }
    reportOmissions("the cluster parameters", () => {
      const parameters = client.getDB("config").clusterParameters.find({}, { _id: 1 }).toArray();
      return parameters.map(({ _id }) => `the cluster parameter ${_id}`);
    });
    reportOmissions("the defaults of setDefaultRWConcern", () => {
      const defaults = client.getDB("config").settings.findOne({ _id: "ReadWriteConcernDefaults" }) ?? {};
      return ["defaultReadConcern", "defaultWriteConcern"].filter(name => defaults[name]).map(name => `the ${name} that setDefaultRWConcern has set`);
    });
    reportOmissions("the search indexes", () => {
      const { mongotHost } = admin.runCommand({ getParameter: "*" });
      return mongotHost ? ["the search indexes and vector search indexes of mongot"] : [];
    });
    '

    require_good_source() {
      local newest
      if is_true isWritablePrimary; then return; fi
      is_true secondary || decline "it is neither the primary nor a secondary"
      if find_field 08 buildIndexes && ! is_true buildIndexes; then decline "it builds no indexes"; fi
      if find_field 10 secondaryDelaySecs; then decline "it is a delayed secondary"; fi
      newest=$(last_write_of_primary) || decline "it reaches no primary"
      (((newest >> 32) - ($(last_write) >> 32) <= 300)) || decline "it is more than 5 minutes behind the primary"
    }

    # Sets `login`, and prints the warnings.
    inspect_source() {
      local reports
      reports=$(run_program "$OMISSIONS")
      login=${reports%%$'\n'*}
      printf '%s\n' "$reports" | tail -n +2 | while read -r omission; do warn "$omission"; done
    }

    # write_archive [OPTION...]
    write_archive() {
      local log
      { log=$(run_tool "$login" mongodump "$@" 2>&1 >&3 | summarize_log); } 3>&1 || case $log in
        *"while renames occur"*)
          fail "A collection was renamed during the dump, as by renameCollection, \$out or mapReduce, so mongodump cannot dump one moment." \
            "Schedule the backup for a time without such jobs.";;
        *"oplog overflow"*) fail "The oplog does not reach back to the start of the dump. Enlarge it with replSetResizeOplog.";;
        *) fail "mongodump has failed: ${log#error: }.";;
      esac
    }

    dump() {
      require_tool mongodump
      require_tool mongosh
      require_no_shard
      is_standalone || require_good_source
      inspect_source
      if is_standalone; then
        echo "$HEADER mongodb"
        write_archive
      else
        echo "$HEADER mongodb oplog"
        write_archive --oplog --readPreference=secondaryPreferred
      fi
    }

    # The task load. mongosh reads the archive's list of collections, prepares the server, and passes the archive on to mongorestore.

    # These files are modules for Node.js. mongosh rewrites the code that it evaluates itself, which would make them too slow.
    ARCHIVE_MODULE='
    // Takes BSON documents apart and puts them together, without decoding the values. So all that is not changed keeps its bytes.
    const DOUBLE = 1, STRING = 2, DOCUMENT = 3, ARRAY = 4, BINARY = 5, BOOLEAN = 8, REGEX = 11, POINTER = 12, INT64 = 18;
    const FIXED_SIZES = { [DOUBLE]: 8, 6: 0, 7: 12, [BOOLEAN]: 1, 9: 8, 10: 0, 16: 4, 17: 8, [INT64]: 8, 19: 16, 127: 0, 255: 0 };
    // The other types begin with a length, which leaves out this many bytes.
    const UNCOUNTED_BYTES = { [STRING]: 4, [DOCUMENT]: 0, [ARRAY]: 0, [BINARY]: 5, [POINTER]: 16, 13: 4, 14: 4, 15: 0 };
    const DAMAGED = "it is truncated or damaged";

    /** @typedef {Map<string, {type: number, bytes: Buffer}>} Fields */

    /** @param {Buffer} document @returns {Fields} */
    function parse(document) {
      const fields = new Map();
      for (let at = 4; at < document.length - 1;) {
        const type = document[at], start = document.indexOf(0, at + 1) + 1;
        const size = type === REGEX ? document.indexOf(0, document.indexOf(0, start) + 1) + 1 - start
          : FIXED_SIZES[type] ?? document.readInt32LE(start) + UNCOUNTED_BYTES[type];
        if (!(start > at && size >= 0 && start + size < document.length)) throw new Error(DAMAGED);
        fields.set(document.toString("utf8", at + 1, start - 1), { type, bytes: document.subarray(start, start + size) });
        at = start + size;
      }
      return fields;
    }

    /** @param {Iterable<[string|number, {type: number, bytes: Buffer}]>} fields @returns {Buffer} */
    function serialize(fields) {
      const parts = [...fields].flatMap(([name, { type, bytes }]) => [Buffer.of(type), Buffer.from(`${name}\0`), bytes]);
      const document = Buffer.concat([Buffer.alloc(4), ...parts, Buffer.of(0)]);
      document.writeInt32LE(document.length);
      return document;
    }

    /** @param {Fields} fields @param {string} name @returns {string|undefined} */
    function textOf(fields, name) {
      const field = fields.get(name);
      return field?.type === STRING ? field.bytes.toString("utf8", 4, field.bytes.length - 1) : undefined;
    }

    /** @param {string} text @returns {{type: number, bytes: Buffer}} */
    function textField(text) {
      const bytes = Buffer.from(`\0\0\0\0${text}\0`);
      bytes.writeInt32LE(bytes.length - 4);
      return { type: STRING, bytes };
    }
    // Reads and writes an archive of mongodump in constant memory. After a magic number, it has blocks: a header, documents, and a terminator. The
    // first block lists the collections. Each other one has documents of one collection, or ends that collection with a checksum.
    const MAGIC = Buffer.from("6de29981", "hex"), TERMINATOR = Buffer.from("ffffffff", "hex");
    const LARGEST_DOCUMENT = 17 << 20, CHUNK = 1 << 18;

    /** Repeats a read or write on a descriptor that does not block. @param {() => number} transfer @returns {number} */
    function patiently(transfer) {
      for (;;) {
        try {
          return transfer();
        } catch (error) {
          if (error.code !== "EAGAIN") throw error;
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
        }
      }
    }

    class Input {
      buffer = Buffer.allocUnsafeSlow(LARGEST_DOCUMENT + CHUNK);
      start = 0;
      end = 0;

      /** @param {number} size @returns {boolean} whether the input has that many more bytes */
      has(size) {
        if (this.end - this.start >= size) return true;
        this.end = this.buffer.copy(this.buffer, 0, this.start, this.end);
        this.start = 0;
        while (this.end < size) {
          const count = patiently(() => fs.readSync(3, this.buffer, this.end, CHUNK, null));
          if (!count) return false;
          this.end += count;
        }
        return true;
      }

      /** @param {number} size @returns {Buffer} bytes that are valid until the next call */
      take(size) {
        if (size < 4 || size > LARGEST_DOCUMENT || !this.has(size)) throw new Error(DAMAGED);
        return this.buffer.subarray(this.start, this.start += size);
      }

      /** @returns {Buffer|null} the next document, or null for a terminator */
      document() {
        if (!this.has(4)) throw new Error(DAMAGED);
        const size = this.buffer.readInt32LE(this.start);
        if (size !== -1) return this.take(size);
        this.start += 4;
        return null;
      }

      /** @returns {Fields} */
      header() {
        const document = this.document();
        if (!document) throw new Error(DAMAGED);
        return parse(Buffer.from(document));
      }
    }

    class Output {
      buffer = Buffer.allocUnsafeSlow(CHUNK);
      size = 0;

      /** @param {Buffer} bytes */
      write(bytes) {
        if (this.size + bytes.length > CHUNK) this.flush();
        if (bytes.length > CHUNK) this.send(bytes); else this.size += bytes.copy(this.buffer, this.size);
      }

      flush() {
        this.send(this.buffer.subarray(0, this.size));
        this.size = 0;
      }

      /** @param {Buffer} bytes */
      send(bytes) {
        for (let at = 0; at < bytes.length;) at += patiently(() => fs.writeSync(4, bytes, at));
      }
    }

    // CRC-64/XZ. The table has the low and the high half of each entry.
    const CRC_TABLE = new Int32Array(512);
    for (let byte = 0; byte < 256; byte++) {
      let entry = BigInt(byte);
      for (let bit = 0; bit < 8; bit++) entry = entry >> 1n ^ (entry & 1n ? 0xc96c5795d7870f42n : 0n);
      CRC_TABLE.set([Number(entry & 0xffffffffn), Number(entry >> 32n)], 2 * byte);
    }

    class Checksum {
      low = -1;
      high = -1;

      /** @param {Buffer} bytes */
      add(bytes) {
        let { low, high } = this;
        for (let at = 0; at < bytes.length; at++) {
          const entry = 2 * ((low ^ bytes[at]) & 255);
          low = (low >>> 8 | high << 24) ^ CRC_TABLE[entry];
          high = high >>> 8 ^ CRC_TABLE[entry + 1];
        }
        Object.assign(this, { low, high });
      }

      /** @returns {Buffer} */
      bytes() {
        const bytes = Buffer.alloc(8);
        bytes.writeInt32LE(~this.low);
        bytes.writeInt32LE(~this.high, 4);
        return bytes;
      }
    }
    // Rewrites the oplog of an archive. mongorestore can replay only a whole oplog, and validates the documents while it does so. But a document may
    // have bypassed its validator, or be invalid halfway through the replay. So a validator is switched off while its collection gets entries.
    class Oplog {
      read = new Checksum();
      written = new Checksum();
      /** The namespaces whose validators are switched off. @type {Set<string>} */
      suspended = new Set();

      /** @param {Selection} selection @param {Output} output */
      constructor(selection, output) {
        Object.assign(this, { selection, output });
      }

      /** @param {Buffer} entry */
      pass(entry) {
        this.read.add(entry);
        const rewritten = this.rewrite(entry);
        if (rewritten) this.write(rewritten);
      }

      /** Writes the last block. @param {Fields} header */
      close(header) {
        if (!this.read.bytes().equals(header.get("CRC").bytes)) throw new Error(DAMAGED);
        if (this.suspended.size) {
          this.output.write(serialize(new Map(header).set("EOF", { type: BOOLEAN, bytes: Buffer.of(0) })));
          this.resumeValidators();
          this.output.write(TERMINATOR);
        }
        this.output.write(serialize(header.set("CRC", { type: INT64, bytes: this.written.bytes() })));
      }

      /** @param {Buffer} entry */
      write(entry) {
        this.written.add(entry);
        this.output.write(entry);
      }

      /** @param {Buffer} entry @returns {Buffer|null} */
      rewrite(entry) {
        const fields = parse(entry), namespace = textOf(fields, "ns"), operation = textOf(fields, "op");
        if (operation === "n") return null;
        const [database, collection] = splitNamespace(namespace);
        if (operation === "c") return this.rewriteCommand(database, fields);
        const destination = this.selection.destination(database, collection);
        if (!destination) return null;
        if (destination !== collection) return serialize(fields.set("ns", textField(`${database}.${destination}`)));
        if ((this.selection.validationLevels.get(namespace) ?? "off") !== "off" && !this.suspended.has(namespace)) {
          this.setValidationLevel(namespace, "off");
          this.suspended.add(namespace);
        }
        return entry;
      }

      /** @param {string} database @param {Fields} fields @returns {Buffer|null} */
      rewriteCommand(database, fields) {
        const command = parse(fields.get("o").bytes), [name] = command.keys(), collection = textOf(command, name);
        if (name === "applyOps") {
          const entries = [...parse(command.get(name).bytes).values()].map(({ bytes }) => this.rewrite(bytes)).filter(Boolean);
          command.set(name, { type: ARRAY, bytes: serialize(entries.map((bytes, index) => [index, { type: DOCUMENT, bytes }])) });
          return serialize(fields.set("o", { type: DOCUMENT, bytes: serialize(command) }));
        }
        if (name.endsWith("Transaction")) return serialize(fields);
        const namespace = `${database}.${collection}`, levels = this.selection.validationLevels;
        if (name === "create" && command.has("temp")) this.selection.temporary.add(namespace);
        if (collection === undefined ? !this.selection.hasDatabase(database) : this.selection.destination(database, collection) !== collection) return null;
        if (["create", "collMod", "drop", "dropDatabase"].includes(name)) this.resumeValidators();
        if (name === "drop") levels.delete(namespace);
        if (name === "dropDatabase") for (const known of levels.keys()) if (known.startsWith(`${database}.`)) levels.delete(known);
        if ((command.has("validator") || command.has("validationLevel")) && !command.has("encryptedFields") && !collection.startsWith("system.")) {
          levels.set(namespace, textOf(command, "validationLevel") ?? levels.get(namespace) ?? "strict");
        }
        return serialize(fields);
      }

      resumeValidators() {
        for (const namespace of this.suspended) this.setValidationLevel(namespace, this.selection.validationLevels.get(namespace));
        this.suspended.clear();
      }

      /** @param {string} namespace @param {string} level */
      setValidationLevel(namespace, level) {
        const [database, collection] = splitNamespace(namespace);
        const command = serialize([["collMod", textField(collection)], ["validationLevel", textField(level)]]);
        this.write(serialize([["op", textField("c")], ["ns", textField(`${database}.$cmd`)], ["o", { type: DOCUMENT, bytes: command }]]));
      }
    }

    /** @param {string} namespace @returns {[string, string]} */
    function splitNamespace(namespace) {
      const dot = namespace.indexOf(".");
      return [namespace.slice(0, dot), namespace.slice(dot + 1)];
    }
    // Passes on the part of an archive that is restored. Users and roles go to staging collections, from which accounts.js takes them.

    /** @typedef {{database: string, name: string, options: object}} DumpedCollection - The options are in canonical Extended JSON. */

    class Selection {
      input = new Input();
      output = new Output();
      /** @type {DumpedCollection[]} */
      collections = [];
      /** The databases of the whole archive. @type {Set<string>} */
      databases = new Set();
      /** @type {Map<string, string>} */
      validationLevels = new Map();
      /** The namespaces that $out was filling during the dump. @type {Set<string>} */
      temporary = new Set();

      /** Reads the list of collections. @param {{onlyDatabase: string, staged: Object<string, string>, bookkeeping: string[]}} settings */
      constructor(settings) {
        Object.assign(this, settings);
        if (!this.input.take(4).equals(MAGIC)) throw new Error(DAMAGED);
        this.prelude = [MAGIC, serialize(this.input.header())];
        for (let document; (document = this.input.document());) this.addCollection(parse(document));
        this.prelude.push(TERMINATOR);
      }

      /** @param {string} database @returns {boolean} */
      hasDatabase(database) {
        return this.onlyDatabase ? database === this.onlyDatabase : database !== "config" && database !== "local";
      }

      /** @param {string} database @param {string} collection @returns {string|null} the name under which a collection is restored */
      destination(database, collection) {
        if (database === "admin" && Object.hasOwn(this.staged, collection)) return this.staged[collection];
        if (database === "admin" && this.bookkeeping.includes(collection)) return null;
        if (collection.startsWith("system.") && !/^system\.(js$|views$|buckets\.)/.test(collection)) return null;
        return this.hasDatabase(database) && !this.temporary.has(`${database}.${collection}`) ? collection : null;
      }

      /** @param {Fields} fields */
      addCollection(fields) {
        const database = textOf(fields, "db"), name = textOf(fields, "collection"), metadata = textOf(fields, "metadata");
        if (!database) return void this.prelude.push(serialize(fields));
        const options = JSON.parse(metadata || "{}").options ?? {}, namespace = `${database}.${name}`;
        if (options.temp) this.temporary.add(namespace).add(`${database}.system.buckets.${name}`);
        if (database !== "config" && (name === "system.js" || !name.startsWith("system."))) this.databases.add(database);
        const destination = this.destination(database, name);
        if (!destination) return;
        if (destination !== name) {
          fields.set("collection", textField(destination)).set("metadata", textField(JSON.stringify({ indexes: [] })));
        } else {
          this.collections.push({ database, name, options });
          if (options.validator && !options.encryptedFields) this.validationLevels.set(namespace, options.validationLevel ?? "strict");
          // No bucket of a time series may expire before the oplog has updated it. finish.js sets the expiry.
          if (options.timeseries && options.expireAfterSeconds) fields.set("metadata", textField(metadata.replace(/,"expireAfterSeconds":\{[^}]*\}/, "")));
        }
        this.prelude.push(serialize(fields));
      }

      passOn() {
        const { input, output } = this, oplog = new Oplog(this, output);
        for (const part of this.prelude) output.write(part);
        output.flush();
        while (input.has(1)) {
          const header = input.header(), database = textOf(header, "db"), collection = textOf(header, "collection");
          const isOplog = database === "", destination = isOplog ? collection : this.destination(database, collection);
          if (isOplog && header.get("EOF").bytes[0]) oplog.close(header);
          else if (destination) output.write(serialize(header.set("collection", textField(destination))));
          for (let document; (document = input.document());) {
            if (isOplog) oplog.pass(document); else if (destination) output.write(document);
          }
          if (destination) output.write(TERMINATOR);
        }
        output.flush();
      }
    }
    '

    PREPARE='
    // The first part of a load. It prints reports for `follow_preparation`, and then the archive for mongorestore.
    const NAMESPACE_EXISTS = 48;

    /** Ends with a report of this kind if the step fails. @template T @param {string} kind @param {() => T} run @returns {T} */
    function step(kind, run) {
      try {
        const result = run();
        return result;
      } catch (error) {
        report(kind, error.message);
        quit(1);
      }
    }

    /** Decodes canonical Extended JSON. EJSON alone would take the operator $regex for a value. @param {*} value @returns {*} */
    function decode(value) {
      if (Array.isArray(value)) return value.map(decode);
      if (value === null || typeof value !== "object") return value;
      const isValue = /^\$(number(Int|Long|Double|Decimal)|date|oid|binary|regularExpression|timestamp|m(in|ax)Key|code|symbol)$/.test(Object.keys(value)[0]);
      return isValue ? EJSON.deserialize(value, { relaxed: false }) : Object.fromEntries(Object.entries(value).map(([key, part]) => [key, decode(part)]));
    }

    /** @returns {Map<string, CollectionInfo[]>} the collections of each database that the load concerns */
    function inspectServer() {
      const names = databaseNames().filter(name => !onlyDatabase || name === onlyDatabase);
      const existing = new Map();
      for (const database of names) {
        existing.set(database, userCollections(database));
        for (const { name, type } of existing.get(database)) {
          if (type === "view" || !hasDocuments(database, name) || mayReplace) continue;
          report("data", `the MongoDB collection ${database}.${name}`);
          quit(1);
        }
      }
      return existing;
    }

    // After the rename, no application can write between the check and the drop. A time series cannot be renamed.
    /** @param {string} database @param {CollectionInfo} info */
    function dropIfEmpty(database, { name, type, options }) {
      const rename = (from, to) => admin.runCommand({ renameCollection: `${database}.${from}`, to: `${database}.${to}` });
      const checked = type === "collection" && !options.encryptedFields ? `guardian.${new ObjectId().toHexString()}` : name;
      if (checked !== name) rename(name, checked);
      if (type !== "view" && hasDocuments(database, checked)) {
        const failure = `an application has written to the collection ${database}.${name} meanwhile`;
        try {
          if (checked !== name) rename(checked, name);
        } catch {
          throw new Error(`${failure}, and some of its documents are in ${checked} now`);
        }
        throw new Error(failure);
      }
      client.getDB(database).runCommand({ drop: checked });
    }

    /** mongorestore would keep the options and indexes of a collection that exists. @param {string} database @param {CollectionInfo[]} collections */
    function clear(database, collections) {
      const handle = client.getDB(database);
      for (const collection of collections) {
        if (mayReplace) handle.getCollection(collection.name).drop(); else dropIfEmpty(database, collection);
      }
      handle.getCollection("system.js").deleteMany({});
      // The profiler has a collection that no dump carries.
      const isRest = ({ name }) => name === "system.js" || name === "system.views";
      if (mayReplace && database !== "admin" && allCollections(database).every(isRest)) handle.dropDatabase();
    }

    /** Creates a collection at once, before an insert of the application creates it without its options. @param {DumpedCollection} collection */
    function create({ database, name, options }) {
      const { autoIndexId, ...settings } = decode(options);
      const createAs = collection => client.getDB(database).runCommand({ create: collection, ...settings });
      try {
        createAs(name);
      } catch (error) {
        if (error.code !== NAMESPACE_EXISTS) throw new Error(`the collection ${database}.${name} cannot be created (${error.message})`);
        if (!mayReplace) throw new Error(`an application has created the collection ${database}.${name} meanwhile`);
        const substitute = `guardian.${new ObjectId().toHexString()}`;
        createAs(substitute);
        admin.runCommand({ renameCollection: `${database}.${substitute}`, to: `${database}.${name}`, dropTarget: true });
      }
    }

    const archive = step("unreadable", () => {
      const Selection = require("vm").runInThisContext(`fs => { ${env.ARCHIVE_CODE} return Selection; }`)(require("fs"));
      return new Selection({ onlyDatabase, staged: STAGED, bookkeeping: BOOKKEEPING });
    });
    if (onlyDatabase && !archive.databases.has(onlyDatabase)) {
      report("absent", `${JSON.stringify(onlyDatabase)}. It has: ${[...archive.databases].sort().join(", ") || "none"}`);
      quit(1);
    }
    const login = step("unknown", () => logIn(true));
    const existing = step("unknown", inspectServer);

    report("begin");
    while (!fs.existsSync(env.BEGUN_FILE)) sleep(10);
    step("failure", () => {
      const timeSeries = archive.collections.filter(({ options }) => options.timeseries);
      const marks = admin.getCollection(LOAD_MARKS);
      marks.replaceOne({ _id: onlyDatabase }, { timeSeries: JSON.stringify(timeSeries) }, { upsert: true });
      cleanUp();
      // Replaying an oplog can need more privileges than root has. The key file has them all.
      if (login === "password" && env.HAS_OPLOG) {
        admin.createRole({ role: REPLAY_ROLE, privileges: [{ resource: { anyResource: true }, actions: ["anyAction"] }], roles: [] });
        admin.grantRolesToUser(env.LOGIN_USER, [REPLAY_ROLE]);
      }
      for (const name of Object.values(STAGED)) admin.createCollection(name);
      for (const [database, collections] of existing) {
        if (mayReplace || archive.databases.has(database)) clear(database, collections);
      }
      // mongorestore insists on creating time series itself.
      for (const collection of archive.collections) {
        const { options } = collection;
        if (Object.keys(options).length && !options.timeseries && !options.viewOn) create(collection);
      }
    });

    report("archive", login);
    try {
      archive.passOn();
    } catch (error) {
      // If mongorestore has ended, it has the reason.
      if (error.code === "EPIPE") quit(1);
      fail(`The dump of MongoDB cannot be read: ${error.message}.`);
    }
    '

    FINISH='
    // Restores the users and roles from their staging collections. Those that exist keep their passwords.

    /** @typedef {{_id: string, db: string, roles: {db: string, role: string}[], privileges?: {resource: {db?: string}}[]}} Account */

    /** @param {{db: string, role: string}} granted @returns {string} */
    const roleId = ({ db, role }) => `${db}.${role}`;

    /** Returns the accounts that belong to onlyDatabase or have rights on it, and their roles. @param {Account[]} users @param {Account[]} roles */
    function neededAccounts(users, roles) {
      const byId = new Map(roles.map(role => [role._id, role]));
      const withInherited = account => {
        const found = new Set([account]);
        for (const holder of found) for (const granted of holder.roles) if (byId.has(roleId(granted))) found.add(byId.get(roleId(granted)));
        return [...found];
      };
      const namesDatabase = ({ db, roles: granted, privileges }) =>
        [db, ...granted.map(role => role.db), ...(privileges ?? []).map(({ resource }) => resource.db)].includes(onlyDatabase);
      return new Set([...users, ...roles].map(withInherited).filter(accounts => accounts.some(namesDatabase)).flat());
    }

    /** Gives an existing user what the dump has. Administrators lose no access, because the hooks and the chart log in as them. @param {Account} user */
    function updateUser(user, present) {
      const update = { roles: user.roles, customData: user.customData, authenticationRestrictions: user.authenticationRestrictions };
      if (present._id === `admin.${env.LOGIN_USER}` || present.roles.some(granted => roleId(granted) === "admin.root")) {
        update.roles = [...new Map([...user.roles, ...present.roles].map(granted => [roleId(granted), granted])).values()];
        update.authenticationRestrictions = present.authenticationRestrictions;
        if (JSON.stringify(user.authenticationRestrictions ?? []) !== JSON.stringify(present.authenticationRestrictions ?? [])) {
          report(`The administrator ${user._id} keeps the authenticationRestrictions of this installation, and has not got those of the dump.`);
        }
      }
      if (present.customData) update.customData ??= {};
      if (present.authenticationRestrictions) update.authenticationRestrictions ??= [];
      client.getDB(user.db).runCommand({ updateUser: user.user, ...Object.fromEntries(Object.entries(update).filter(([, value]) => value)) });
    }

    /** @param {Account} role @param {Account} present */
    function updateRole({ db, role, privileges, roles, authenticationRestrictions }, present) {
      const restrictions = authenticationRestrictions ?? (present.authenticationRestrictions && []);
      client.getDB(db).runCommand({ updateRole: role, privileges, roles, ...(restrictions && { authenticationRestrictions: restrictions }) });
    }

    function restoreAccounts() {
      // Without this option, numbers in customData would change their types.
      const read = name => admin.getCollection(name).find({}, {}, { promoteValues: false }).toArray();
      const kinds = [["system.roles", updateRole], ["system.users", updateUser]].map(([name, update]) => ({ name, update }));
      for (const kind of kinds) {
        kind.dumped = read(STAGED[kind.name]);
        kind.present = new Map(read(kind.name).map(account => [account._id, account]));
      }
      const needed = onlyDatabase && neededAccounts(kinds[1].dumped, kinds[0].dumped);
      for (const kind of kinds) {
        kind.missing = kind.dumped.filter(account => !kind.present.has(account._id) && (!needed || needed.has(account))).map(({ _id }) => _id);
        admin.getCollection(STAGED[kind.name]).deleteMany({ _id: { $nin: kind.missing } });
      }
      // mongorestore uses this command, too. It only logs an account that it cannot add.
      const [tempUsersCollection, tempRolesCollection] = ["system.users", "system.roles"].map(name => `admin.${STAGED[name]}`);
      admin.runCommand({ _mergeAuthzCollections: 1, tempUsersCollection, tempRolesCollection, drop: false, db: "" });
      for (const { name, update, dumped, present, missing } of kinds) {
        const added = new Set(admin.getCollection(name).distinct("_id"));
        for (const id of missing) if (!added.has(id)) throw new Error(`MongoDB has rejected ${id} in admin.${name}. Its log has the reason.`);
        if (!onlyDatabase) for (const account of dumped) if (present.has(account._id)) update(account, present.get(account._id));
      }
    }
    // The last part of a load. It prints a sentence for each warning.

    /** @param {DumpedCollection} collection */
    function finishTimeSeries({ database, name, options }) {
      const [found] = client.getDB(database).getCollectionInfos({ name });
      // The oplog may have dropped the collection, or changed its expiry.
      if (!found) return;
      if (found.type !== "timeseries") throw new Error(`An application has created ${database}.${name} during the load, so it is no time series.`);
      if (options.expireAfterSeconds && !("expireAfterSeconds" in found.options)) {
        client.getDB(database).runCommand({ collMod: name, expireAfterSeconds: EJSON.deserialize(options.expireAfterSeconds, { relaxed: false }) });
      }
    }

    logIn(true);
    const marks = admin.getCollection(LOAD_MARKS);
    try {
      for (const collection of JSON.parse(marks.findOne({ _id: onlyDatabase }).timeSeries)) finishTimeSeries(collection);
      restoreAccounts();
    } finally {
      cleanUp();
    }
    // The load of one database does not complete another load that has failed.
    marks.deleteMany(onlyDatabase ? { _id: onlyDatabase } : {});
    if (!marks.findOne()) marks.drop();
    '

    # Follows the reports of prepare.js up to the archive, and sets `login`.
    follow_preparation() {
      local kind text
      while read -r kind text; do
        case $kind in
          data) refuse_data "$text";;
          unknown) refuse_unknown "${text/#The/the}";;
          unreadable) fail "The dump of MongoDB cannot be read: $text. Nothing was changed.";;
          absent) fail "The dump has no database $text. Nothing was changed.";;
          begin) begin_load;;
          failure) fail_load "$text";;
          archive) login=$text; return;;
        esac
      done
      fail "mongosh has ended before MongoDB was ready for the dump. It needs 200 MiB of the container's memory."
    }

    # A document that is deleted and inserted again during a dump can be in it twice, so mongorestore must not stop at a duplicate. A validator may be
    # newer than the documents of its collection.
    restore_archive() {
      local log kind count collection
      follow_preparation
      log=$(run_tool "$login" mongorestore --bypassDocumentValidation --batchSize=100 ${header_options:+--oplogReplay} 2>&1 | summarize_log) || {
        run_program 'logIn(true); cleanUp();' < /dev/null || true
        fail_load "mongorestore has failed (${log#*error: })"
      }
      printf '%s\n' "$log" | while read -r kind count collection; do
        [ "$kind" != duplicates ] ||
          warn "The load has skipped duplicate _ids in $collection ($count): the documents were written during the dump or the load."
      done
    }

    load() {
      local warnings
      require_tool mongorestore
      require_tool mongosh
      require_no_shard
      is_true isWritablePrimary || fail "$GUARDIAN_POD is not the primary. Load the dump in the primary."
      read_header mongodb
      HAS_OPLOG=$header_options ARCHIVE_CODE=$ARCHIVE_MODULE BEGUN_FILE=$INCOMPLETE run_program "$PREPARE" | restore_archive
      warnings=$(run_program "$FINISH" < /dev/null) || fail_load "its documents are in MongoDB, but the last steps have failed"
      [ -z "$warnings" ] || printf '%s\n' "$warnings" | while read -r omission; do warn "$omission"; done
    }

    VERIFY='
    // Prints the number of documents that the database has or had, and then the summary.
    logIn(false);
    const databases = databaseNames();
    requireFinishedLoad();
    let documents = 0, collections = 0, canExpire = false;
    for (const database of databases) {
      for (const { name, type, options } of userCollections(database)) {
        if (type === "view") continue;
        const collection = client.getDB(database).getCollection(name);
        const result = collection.validate();
        if (!result.valid) fail(`The database is damaged: ${database}.${name}: ${result.errors[0]}`);
        documents += collection.countDocuments();
        collections++;
        if (!documents && !canExpire) canExpire = [options, ...collection.getIndexes()].some(settings => "expireAfterSeconds" in settings);
      }
    }
    // A backup whose documents have all expired since is not empty.
    const expired = !documents && canExpire ? Number(admin.serverStatus().metrics.ttl.deletedDocuments) : 0;
    report(`${documents + expired} ${documents} documents in ${collections} collections${expired ? `, after ${expired} have expired` : ""}`);
    '

    INVENTORY='
    // Prints the inventory.

    /** @param {CollectionInfo} collection @returns {string} */
    function collectionKind({ type, options }) {
      if (type !== "collection") return type === "view" ? "view" : "time series";
      return options.capped ? "capped collection" : options.clusteredIndex ? "clustered collection" : "collection";
    }

    /** @param {string} database @param {string} collection */
    function reportIndexes(database, collection) {
      try {
        for (const index of client.getDB(database).getCollection(collection).getIndexes()) {
          const kind = "expireAfterSeconds" in index ? "TTL index" : index.unique ? "unique index" : "index";
          if (index.name !== "_id_" && !index.clustered) report("object", database, kind, `${collection}.${index.name}`);
        }
      } catch (error) {
        if (error.code !== NAMESPACE_NOT_FOUND) throw error;
      }
    }

    /** @param {string} database */
    function reportDatabase(database) {
      const collections = userCollections(database);
      const storedFunctions = client.getDB(database).getCollection("system.js").find({}, { _id: 1 }).toArray();
      if (!collections.length && !storedFunctions.length) return;
      const { dataSize, objects } = client.getDB(database).runCommand({ dbStats: 1 });
      report("database", database, Math.round(Number(dataSize)), Number(objects));
      for (const collection of collections) {
        const { name, type, options } = collection;
        report("object", database, collectionKind(collection), name);
        if (Object.keys(options.validator ?? {}).length) report("object", database, "validator", name);
        if (options.collation) report("object", database, "collation", name);
        if (typeof options.expireAfterSeconds !== "string" && "expireAfterSeconds" in options) report("object", database, "expiry", name);
        if (type !== "view") reportIndexes(database, name);
      }
      for (const { _id } of storedFunctions) report("object", database, "stored function", _id);
    }

    /** @param {"account"|"role"} kind @param {string} collection */
    function reportAccounts(kind, collection) {
      for (const { _id, roles, privileges } of admin.getCollection(collection).find({}, { roles: 1, privileges: 1 }).toArray()) {
        report("object", "", kind, _id);
        for (const { db, role } of roles) report("object", "", "grant", `${db}.${role} to ${kind} ${_id}`);
        for (const { resource, actions } of privileges ?? []) {
          const target = "db" in resource ? `${resource.db || "*"}.${resource.collection || resource.system_buckets || "*"}` : Object.keys(resource)[0];
          for (const action of actions) report("object", "", "grant", `${action} on ${target} to role ${_id}`);
        }
      }
    }

    logIn(false);
    const databases = databaseNames();
    // replSetInitiate creates this ID, and each later configuration keeps it.
    if (admin.runCommand({ hello: 1 }).setName) report("identity", admin.runCommand({ replSetGetConfig: 1 }).config.settings.replicaSetId.toHexString());
    report("version", admin.runCommand({ buildInfo: 1 }).version);
    for (const database of databases) reportDatabase(database);
    reportAccounts("account", "system.users");
    reportAccounts("role", "system.roles");
    '

    verify() {
      local summary
      summary=$(run_program "$VERIFY")
      report_content "${summary%% *}" "${summary#* }"
    }

    inventory() { run_program "$INVENTORY"; }

    require_hello
    set -o pipefail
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

    # A server that waits for its replica set has `isreplicaset` in place of `setName`.
    is_standalone() { ! find_field 02 setName && ! is_true isreplicaset; }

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
