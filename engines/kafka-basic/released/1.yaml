# Policy for the StatefulSet kafka, with Kafka 3.3 to 4. Apply it before the StatefulSet.
# The chart creates the cluster. The policy updates the active controller last, and lets a broker stop only when its partitions have all their replicas.
# The hooks take the listener, TLS and the login from the running server. With SASL, one listener has to offer the mechanism PLAIN.
# Before a scale-in, move the partitions off the broker yourself.
apiVersion: v1
kind: ConfigMap
metadata:
  name: kafka-basic-policy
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
        app: kafka
    protect:
      quorum: all-but-one
      disruptionBudget: true
    role: {script: role.sh, every: 5s}
    update: {strategy: guarded, last: "role:controller"}
    hooks:
      rejoin: {script: in-sync.sh, timeout: 1h, retries: 12, firstStart: true}
      # Brokers of another StatefulSet may be restarting, too.
      beforeUpdate: {script: in-sync.sh, timeout: 1h}
    writes: {script: writes.sh, every: 15s, timeout: 12s}
    metrics:
    - name: kafka_under_replicated_partitions
      type: gauge
      help: "Partitions that this broker leads, and that have a replica which is not in sync"
      every: 60s
      script: under-replicated.sh
    tasks:
      preflight: {script: preflight.sh}
    drill:
      write: {script: drill.sh}
      list: {script: drill.sh}
      members: {script: drill.sh}
  role.sh: |
    #!/bin/bash
    # Prints `broker`, or `standby` for a server that is only a controller. The active controller adds its epoch: `controller 3`.
    # Each KRaft node keeps the result of the last election in a file, so this needs no connection.
    set -eu
    # Reads the configuration of the Kafka server in this container.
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

    # The configuration file follows the main class, and --override changes its values.
    read_settings() {
      local file
      settings=()
      file=$(server_path "$(printf '%s\n' "$server_arguments" | awk 'follows { print; exit } $0 == "kafka.Kafka" { follows = 1 }')")
      [ -r "$file" ] || return 1
      read_properties "$file"
      read_properties <(printf '%s\n' "${server_arguments##*kafka.Kafka}" | sed 's/^--override=//')
    }

    # Sets `log_folders`, `metadata_folder` and `node_id`. A broker under ZooKeeper may have its id only on the volume.
    read_identity() {
      IFS=', ' read -ra log_folders < <(echo "${settings[log.dirs]:-${settings[log.dir]:-/tmp/kafka-logs}}")
      metadata_folder=${settings[metadata.log.dir]:-${log_folders[0]}}
      node_id=${settings[node.id]:-${settings[broker.id]:--1}}
      if [ "$node_id" = -1 ]; then node_id=$(sed -n 's/^broker.id=//p' "${log_folders[0]}/meta.properties" 2> /dev/null); fi
    }

    find_server() { find_process java '^kafka\.Kafka$' && read_settings && read_identity; }

    require_server() {
      find_server || fail "Kafka does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    uses_kraft() { [ -n "${settings[process.roles]:-}" ]; }

    is_broker() { [[ ${settings[process.roles]:-broker} = *broker* ]]; }

    require_server
    state=$(cat "$metadata_folder/__cluster_metadata-0/quorum-state" 2> /dev/null) || true
    if [[ $state =~ \"leaderId\":${node_id}[,\}] && $state =~ \"leaderEpoch\":([0-9]+) ]]; then
      echo "controller ${BASH_REMATCH[1]}"
    elif is_broker; then
      echo broker
    else
      echo standby
    fi
  in-sync.sh: |
    #!/bin/bash
    # As `rejoin`, it waits until this broker is an in-sync replica of all its partitions, or until this controller has the metadata log.
    # As `beforeUpdate`, it waits until no partition depends on this broker because another replica is missing.
    set -euo pipefail
    # A client for Kafka's wire protocol with TLS and SASL/PLAIN, because each of Kafka's own tools needs seconds to start.
    # A small client for Kafka's wire protocol, because each of Kafka's own tools needs seconds to start.
    port=9092
    request_timeout=10
    largest_response=2147483647

    fail() {
      echo "$*" >&2
      exit 1
    }

    # These functions write the types of the protocol.
    put_int16() {
      local bytes
      printf -v bytes '\\x%02x' $(($1 >> 8 & 255)) $(($1 & 255))
      printf '%b' "$bytes"
    }
    put_int32() {
      put_int16 $(($1 >> 16))
      put_int16 "$1"
    }
    put_string() {
      put_int16 ${#1}
      printf '%s' "$1"
    }
    # put_header API_KEY VERSION is followed by the correlation id 1 and no client id.
    put_header() {
      put_int16 "$1"
      put_int16 "$2"
      put_int32 1
      put_int16 -1
    }

    # request HOST COMMAND... sends what the command writes, and prints the bytes of the response as decimal numbers.
    # It ends with 3 if the response is larger than `largest_response`.
    request() {
      local host=$1 size
      shift
      size=$("$@" | wc -c)
      { put_int32 "$size" && "$@"; } | timeout "$request_timeout" bash -c '
        exec 3<> "/dev/tcp/$0/$1" && cat >&3 && read -r a b c d < <(dd bs=1 count=4 <&3 | od -An -tu1) || exit 1
        size=$((a << 24 | b << 16 | c << 8 | d))
        ((size <= $2)) || exit 3
        head -c "$size" <&3 | od -An -v -tu1' "$host" "$port" "$largest_response" 2> /dev/null
    }

    # Functions for awk that read these numbers. If the response ends too early, awk fails.
    decoder='
      function byte() {
        while (field >= NF) { if ((getline) <= 0) exit 1; field = 0 }
        return $(++field) + 0
      }
      function skip(count) { while (count-- > 0) byte() }
      function integer(width,  value) {
        value = byte()
        if (value > 127) value -= 256
        while (--width) value = value * 256 + byte()
        return value
      }
      # Most of a response consists of small 32-bit numbers, so these are read in one step.
      function int32() {
        if (field + 4 > NF || $(field + 1) + $(field + 2) > 0) return integer(4)
        field += 4
        return $(field - 1) * 256 + $field
      }
      function string(  left, text) {
        for (left = integer(2); left > 0; left--) text = text sprintf("%c", byte())
        return text
      }
      function id_list(  left, text) {
        for (left = int32(); left > 0; left--) text = text "," int32()
        return text ","
      }'

    # Metadata, version 4, for the named topics or else for all. It creates no topic.
    put_metadata_request() {
      local topic
      put_header 3 4
      put_int32 $(($# ? $# : -1))
      for topic; do put_string "$topic"; done
      printf '\0'
    }

    # Prints a Metadata response as lines of three kinds. Lists of ids have the form ,0,1,2, and -1 means that there is no leader.
    #   broker ID HOST RACK                              for each broker that is registered and not fenced
    #   topic NAME ERROR_CODE
    #   partition TOPIC NUMBER LEADER REPLICAS IN_SYNC
    decode_metadata() {
      awk "$decoder"'
        BEGIN {
          skip(8)
          for (brokers = int32(); brokers > 0; brokers--) {
            id = int32(); host = string(); skip(4); rack = string()
            gsub(" ", "_", rack)
            print "broker", id, host, rack
          }
          string(); skip(4)
          for (topics = int32(); topics > 0; topics--) {
            error = integer(2); topic = string(); skip(1)
            print "topic", topic, error
            for (partitions = int32(); partitions > 0; partitions--) {
              skip(2); number = int32(); leader = int32(); replicas = id_list(); in_sync = id_list()
              print "partition", topic, number, leader, replicas, in_sync
            }
          }
        }'
    }

    # metadata HOST [TOPIC...]
    metadata() { request "$1" put_metadata_request "${@:2}" | decode_metadata; }

    # select_from METADATA PROGRAM [OPTION...] runs an awk program on the lines of `metadata`, with names for the fields of a partition.
    select_from() {
      printf '%s\n' "$1" | awk -v me="$GUARDIAN_ORDINAL" "${@:3}" '
        function has(list, id) { return index(list, "," id ",") > 0 }
        function count(list,  parts) { return split(list, parts, ",") - 2 }
        { is_partition = $1 == "partition"; topic = $2; name = $2 "-" $3; leader = $4; replicas = $5; in_sync = $6 }
        { is_under_replicated = is_partition && count(in_sync) < count(replicas) }
        '"$2"
    }

    # DescribeQuorum, version 0, for partition 0 of the metadata log.
    put_quorum_request() {
      put_header 55 0
      printf '\0\x02\x13__cluster_metadata\x02\0\0\0\0\0\0\0'
    }

    # Prints `leader ID EPOCH` of the KRaft controllers, or `error CODE`. The broker forwards the request, so without a quorum no answer comes.
    controller_quorum() {
      request 127.0.0.1 put_quorum_request | awk "$decoder"'
        BEGIN {
          skip(5); error = integer(2)
          if (!error) { skip(25); error = integer(2) }
          if (error) { print "error", error; exit }
          id = int32(); epoch = int32()
          print "leader", id, epoch
        }'
    }
    # Reads the configuration of the Kafka server in this container.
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

    # The configuration file follows the main class, and --override changes its values.
    read_settings() {
      local file
      settings=()
      file=$(server_path "$(printf '%s\n' "$server_arguments" | awk 'follows { print; exit } $0 == "kafka.Kafka" { follows = 1 }')")
      [ -r "$file" ] || return 1
      read_properties "$file"
      read_properties <(printf '%s\n' "${server_arguments##*kafka.Kafka}" | sed 's/^--override=//')
    }

    # Sets `log_folders`, `metadata_folder` and `node_id`. A broker under ZooKeeper may have its id only on the volume.
    read_identity() {
      IFS=', ' read -ra log_folders < <(echo "${settings[log.dirs]:-${settings[log.dir]:-/tmp/kafka-logs}}")
      metadata_folder=${settings[metadata.log.dir]:-${log_folders[0]}}
      node_id=${settings[node.id]:-${settings[broker.id]:--1}}
      if [ "$node_id" = -1 ]; then node_id=$(sed -n 's/^broker.id=//p' "${log_folders[0]}/meta.properties" 2> /dev/null); fi
    }

    find_server() { find_process java '^kafka\.Kafka$' && read_settings && read_identity; }

    require_server() {
      find_server || fail "Kafka does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    uses_kraft() { [ -n "${settings[process.roles]:-}" ]; }

    is_broker() { [[ ${settings[process.roles]:-broker} = *broker* ]]; }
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
    # Chooses the listener for the hooks, and finds its TLS settings and a login in the server's configuration.

    # listener_setting LISTENER NAME prints a setting that a listener may override.
    listener_setting() { printf '%s\n' "${settings[listener.name.${1,,}.$2]:-${settings[$2]:-}}"; }

    protocol_of() {
      local map=${settings[listener.security.protocol.map]:-}
      map=${map^^}
      if [[ ,${map// /} =~ ,$1:([A-Z_]+) ]]; then echo "${BASH_REMATCH[1]}"; else echo "$1"; fi
    }

    # Prints the JAAS configuration of a listener for the mechanism PLAIN, from the settings or from the section KafkaServer of the JAAS file.
    jaas_of() {
      local file
      listener_setting "$1" plain.sasl.jaas.config | grep . && return
      file=$(server_path "$(printf '%s\n' "$server_arguments" | sed -n 's/^-Djava.security.auth.login.config==*//p')")
      if [ -r "$file" ]; then awk -v own="${1,,}.KafkaServer" -v RS='}' '$0 ~ "(^|[ \t\n;])(" own "|KafkaServer)[ \t\n]*[{]"' "$file"; fi
    }

    # Sets `user` and `password`: those with which the server logs in to other servers, or else those of the first user that it accepts.
    find_login() {
      local jaas value='[[:space:]]*=[[:space:]]*"([^"]*)"' mechanisms
      mechanisms=$(listener_setting "$1" sasl.enabled.mechanisms)
      [[ ${mechanisms^^} = *PLAIN* ]] || return 1
      jaas=$(jaas_of "$1")
      if [[ $jaas =~ [[:space:]]username$value ]] && user=${BASH_REMATCH[1]} && [[ $jaas =~ [[:space:]]password$value ]]; then
        password=${BASH_REMATCH[1]}
      elif [[ $jaas =~ [[:space:]]user_([^=[:space:]]+)$value ]]; then
        user=${BASH_REMATCH[1]} password=${BASH_REMATCH[2]}
      else
        return 1
      fi
    }

    # If the listener demands a client certificate, the hooks use that of the server, as other brokers do.
    set_up_tls() {
      uses_tls=true
      [ "$(listener_setting "$1" ssl.client.auth)" = required ] || return 0
      key_store=$(server_path "$(listener_setting "$1" ssl.keystore.location)")
      key_store_password=$(listener_setting "$1" ssl.keystore.password) key_password=$(listener_setting "$1" ssl.key.password)
    }

    # use_listener NAME sets `listener`, `host` and `port`. It fails if there is no such listener, or if the hooks cannot log in to it.
    use_listener() {
      local listeners=${settings[listeners]:-PLAINTEXT://:9092} protocol
      listeners=${listeners^^}
      [[ ,${listeners// /} =~ ,$1:..([^,]*):([0-9]+) ]] || return 1
      listener=$1 port=${BASH_REMATCH[2]} host=$(local_address "${BASH_REMATCH[1],,}")
      protocol=$(protocol_of "$1") user='' uses_tls=false key_store=''
      if [[ $protocol = *SSL ]]; then set_up_tls "$1"; fi
      [[ $protocol != SASL_* ]] || find_login "$1"
    }

    # The listener between brokers comes first, because ACLs have to allow its user the most. A server that is no broker has only that of the controllers.
    choose_listener() {
      local name names for_controllers=${settings[controller.listener.names]:-}
      names=${settings[listeners]:-PLAINTEXT://:9092}
      for_controllers=${for_controllers^^}
      is_broker || { use_listener "${for_controllers%%,*}"; return; }
      names=${settings[inter.broker.listener.name]:-${settings[security.inter.broker.protocol]:-PLAINTEXT}},$names
      while read -r name; do
        name=${name%%:*}
        if [[ ,$for_controllers, != *,$name,* ]] && use_listener "$name"; then return 0; fi
      done < <(echo "${names^^}" | tr , '\n')
      return 1
    }

    no_listener="Each listener demands a SASL login that the hooks cannot use. Let one offer the mechanism PLAIN with a user in its JAAS configuration, or add and advertise one without SASL on 127.0.0.1."

    TOO_LARGE=3 LOGIN_REJECTED=4

    # exchange COMMAND... sends what the command writes, and leaves the size of the response in `received`.
    exchange() {
      { put_int32 "$("$@" | wc -c)" && "$@"; } | cat >&3 2> /dev/null
      # A server that expects TLS answers with an alert, whose first bytes would be a size of over 300 MB.
      receive_int32 && ((received > 0 && received < 1 << 28))
    }

    put_handshake_request() { put_header 17 1; put_string PLAIN; }

    put_login_request() { put_header 36 0; put_int32 $((2 + ${#user} + ${#password})); printf '\0%s\0%s' "$user" "$password"; }

    # Both responses have an error code after the correlation id.
    log_in() {
      local step
      for step in put_handshake_request put_login_request; do
        exchange "$step" && receive_bytes "$received" || return 1
        ((bytes[4] + bytes[5] == 0)) || return $LOGIN_REJECTED
      done
    }

    # This replaces the function above, which has neither TLS nor SASL. It ends with 1, TOO_LARGE or LOGIN_REJECTED if it fails.
    request() (
      open_connection "$1" "$port" || exit 1
      if [ -n "$user" ]; then log_in || exit; fi
      exchange "${@:2}" || exit 1
      ((received <= largest_response)) || exit $TOO_LARGE
      head -c "$received" <&4 | od -An -v -tu1
    )

    # read_metadata [TOPIC...] leaves the lines of `decode_metadata` in `cluster`, and fails like `request`.
    read_metadata() {
      cluster=$(request "$host" put_metadata_request "$@") || return
      cluster=$(printf '%s\n' "$cluster" | decode_metadata)
    }

    # query PROGRAM runs an awk program on `cluster`, in which `me` is the id of this node.
    query() { select_from "$cluster" "$1" -v me="$node_id"; }

    # Prints the hosts that may know the state of the KRaft quorum. A broker forwards the question, and of the controllers only the leader answers it.
    quorum_hosts() {
      echo "$host"
      is_broker || echo "${settings[controller.quorum.voters]:-${settings[controller.quorum.bootstrap.servers]:-}}" | tr , '\n' | sed 's/.*@//; s/:[0-9]* *$//'
    }

    # Prints the high watermark of the metadata log, and the offset up to which this node has it as a voter, or -1.
    describe_quorum() {
      local candidate
      for candidate in $(quorum_hosts); do
        request "$candidate" put_quorum_request | awk -v me="$node_id" "$decoder"'
          BEGIN {
            skip(5); error = integer(2); own = -1
            # Error 31 is CLUSTER_AUTHORIZATION_FAILED, which only a controller that runs can send.
            if (error == 31) { print 0, own; exit }
            if (error) exit 1
            skip(25)
            if (integer(2)) exit 1
            skip(8); committed = integer(8)
            for (voters = byte() - 1; voters > 0; voters--) { id = int32(); offset = integer(8); skip(1); if (id == me) own = offset }
            printf "%.0f %.0f\n", committed, own
          }' && return
      done
      return 1
    }

    # explain STATUS prints why a request has failed.
    explain() {
      if [ "$1" = $LOGIN_REJECTED ]; then
        echo "The listener $listener rejects the user $user, whose password is from the server's JAAS configuration."
      else
        echo "Kafka does not answer on the listener $listener (port $port) in $GUARDIAN_POD.$(tls_advice)"
      fi
    }

    # A list of all topics omits those that ACLs hide, but a request by name gets error 29, TOPIC_AUTHORIZATION_FAILED. The topic need not exist.
    topics_are_hidden() { read_metadata any-topic && [ -n "$(query '$1 == "topic" && $3 == 29')" ]; }

    hidden_topics="ACLs hide topics from the hooks. Allow the user with which brokers log in to each other the operation Describe on all topics."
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

    # The functions below leave what the hook waits for in `obstacle`.
    inspect_controller() {
      local offsets
      obstacle="The KRaft controllers have no leader, or do not answer.$(tls_advice)"
      offsets=$(describe_quorum) || return 0
      # The log grows all the time, so the goal is what was committed at first.
      : "${goal:=${offsets% *}}"
      obstacle=''
      ((${offsets#* } >= goal || goal == 0)) || obstacle="This controller does not have the metadata log up to offset $goal yet, or is no voter."
    }

    # inspect_broker PROGRAM takes the obstacle from an awk program.
    inspect_broker() {
      local status=0
      read_metadata || status=$?
      if ((status == LOGIN_REJECTED)); then fail "$(explain $status)"; fi
      if ((status != 0)); then
        obstacle=$(explain $status)
        # A broker that does not answer serves no partition, and may stop.
        if [ "$GUARDIAN_HOOK" = beforeUpdate ]; then obstacle=''; fi
        return
      fi
      obstacle=$(query "$1"$'\n''END { print obstacle }')
      if [ -z "$obstacle" ] && topics_are_hidden; then fail "$hidden_topics"; fi
    }

    inspect() {
      obstacle="Kafka has not started."
      if [ "$GUARDIAN_HOOK" = beforeUpdate ]; then
        if ! find_server || ! is_broker; then exit 0; fi
      fi
      find_server || return 0
      choose_listener || fail "$no_listener"
      if ! is_broker; then
        inspect_controller
      elif [ "$GUARDIAN_HOOK" = beforeUpdate ]; then
        inspect_broker 'is_under_replicated && has(in_sync, me) { obstacle = "The partition " name " is under-replicated, and needs this broker." }'
      else
        inspect_broker '
          $1 == "broker" && $2 == me { is_registered = 1 }
          is_partition && has(replicas, me) && !has(in_sync, me) { obstacle = "This broker is not in sync with the partition " name "." }
          END { if (!is_registered) obstacle = "The controller has not admitted the broker " me "." }'
      fi
    }

    end_if_single_pod
    while inspect; [ -n "$obstacle" ]; do
      report "Waiting: $obstacle"
      sleep 2
    done
  writes.sh: |
    #!/bin/bash
    # Succeeds if the KRaft controllers have a leader, and each partition has a leader and the in-sync replicas that acks=all needs.
    # It produces no message, so it notices neither a slow disk nor a quota. Beyond about 350 partitions, it checks only the controllers.
    set -euo pipefail
    # A client for Kafka's wire protocol with TLS and SASL/PLAIN, because each of Kafka's own tools needs seconds to start.
    # A small client for Kafka's wire protocol, because each of Kafka's own tools needs seconds to start.
    port=9092
    request_timeout=10
    largest_response=2147483647

    fail() {
      echo "$*" >&2
      exit 1
    }

    # These functions write the types of the protocol.
    put_int16() {
      local bytes
      printf -v bytes '\\x%02x' $(($1 >> 8 & 255)) $(($1 & 255))
      printf '%b' "$bytes"
    }
    put_int32() {
      put_int16 $(($1 >> 16))
      put_int16 "$1"
    }
    put_string() {
      put_int16 ${#1}
      printf '%s' "$1"
    }
    # put_header API_KEY VERSION is followed by the correlation id 1 and no client id.
    put_header() {
      put_int16 "$1"
      put_int16 "$2"
      put_int32 1
      put_int16 -1
    }

    # request HOST COMMAND... sends what the command writes, and prints the bytes of the response as decimal numbers.
    # It ends with 3 if the response is larger than `largest_response`.
    request() {
      local host=$1 size
      shift
      size=$("$@" | wc -c)
      { put_int32 "$size" && "$@"; } | timeout "$request_timeout" bash -c '
        exec 3<> "/dev/tcp/$0/$1" && cat >&3 && read -r a b c d < <(dd bs=1 count=4 <&3 | od -An -tu1) || exit 1
        size=$((a << 24 | b << 16 | c << 8 | d))
        ((size <= $2)) || exit 3
        head -c "$size" <&3 | od -An -v -tu1' "$host" "$port" "$largest_response" 2> /dev/null
    }

    # Functions for awk that read these numbers. If the response ends too early, awk fails.
    decoder='
      function byte() {
        while (field >= NF) { if ((getline) <= 0) exit 1; field = 0 }
        return $(++field) + 0
      }
      function skip(count) { while (count-- > 0) byte() }
      function integer(width,  value) {
        value = byte()
        if (value > 127) value -= 256
        while (--width) value = value * 256 + byte()
        return value
      }
      # Most of a response consists of small 32-bit numbers, so these are read in one step.
      function int32() {
        if (field + 4 > NF || $(field + 1) + $(field + 2) > 0) return integer(4)
        field += 4
        return $(field - 1) * 256 + $field
      }
      function string(  left, text) {
        for (left = integer(2); left > 0; left--) text = text sprintf("%c", byte())
        return text
      }
      function id_list(  left, text) {
        for (left = int32(); left > 0; left--) text = text "," int32()
        return text ","
      }'

    # Metadata, version 4, for the named topics or else for all. It creates no topic.
    put_metadata_request() {
      local topic
      put_header 3 4
      put_int32 $(($# ? $# : -1))
      for topic; do put_string "$topic"; done
      printf '\0'
    }

    # Prints a Metadata response as lines of three kinds. Lists of ids have the form ,0,1,2, and -1 means that there is no leader.
    #   broker ID HOST RACK                              for each broker that is registered and not fenced
    #   topic NAME ERROR_CODE
    #   partition TOPIC NUMBER LEADER REPLICAS IN_SYNC
    decode_metadata() {
      awk "$decoder"'
        BEGIN {
          skip(8)
          for (brokers = int32(); brokers > 0; brokers--) {
            id = int32(); host = string(); skip(4); rack = string()
            gsub(" ", "_", rack)
            print "broker", id, host, rack
          }
          string(); skip(4)
          for (topics = int32(); topics > 0; topics--) {
            error = integer(2); topic = string(); skip(1)
            print "topic", topic, error
            for (partitions = int32(); partitions > 0; partitions--) {
              skip(2); number = int32(); leader = int32(); replicas = id_list(); in_sync = id_list()
              print "partition", topic, number, leader, replicas, in_sync
            }
          }
        }'
    }

    # metadata HOST [TOPIC...]
    metadata() { request "$1" put_metadata_request "${@:2}" | decode_metadata; }

    # select_from METADATA PROGRAM [OPTION...] runs an awk program on the lines of `metadata`, with names for the fields of a partition.
    select_from() {
      printf '%s\n' "$1" | awk -v me="$GUARDIAN_ORDINAL" "${@:3}" '
        function has(list, id) { return index(list, "," id ",") > 0 }
        function count(list,  parts) { return split(list, parts, ",") - 2 }
        { is_partition = $1 == "partition"; topic = $2; name = $2 "-" $3; leader = $4; replicas = $5; in_sync = $6 }
        { is_under_replicated = is_partition && count(in_sync) < count(replicas) }
        '"$2"
    }

    # DescribeQuorum, version 0, for partition 0 of the metadata log.
    put_quorum_request() {
      put_header 55 0
      printf '\0\x02\x13__cluster_metadata\x02\0\0\0\0\0\0\0'
    }

    # Prints `leader ID EPOCH` of the KRaft controllers, or `error CODE`. The broker forwards the request, so without a quorum no answer comes.
    controller_quorum() {
      request 127.0.0.1 put_quorum_request | awk "$decoder"'
        BEGIN {
          skip(5); error = integer(2)
          if (!error) { skip(25); error = integer(2) }
          if (error) { print "error", error; exit }
          id = int32(); epoch = int32()
          print "leader", id, epoch
        }'
    }
    # Reads the configuration of the Kafka server in this container.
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

    # The configuration file follows the main class, and --override changes its values.
    read_settings() {
      local file
      settings=()
      file=$(server_path "$(printf '%s\n' "$server_arguments" | awk 'follows { print; exit } $0 == "kafka.Kafka" { follows = 1 }')")
      [ -r "$file" ] || return 1
      read_properties "$file"
      read_properties <(printf '%s\n' "${server_arguments##*kafka.Kafka}" | sed 's/^--override=//')
    }

    # Sets `log_folders`, `metadata_folder` and `node_id`. A broker under ZooKeeper may have its id only on the volume.
    read_identity() {
      IFS=', ' read -ra log_folders < <(echo "${settings[log.dirs]:-${settings[log.dir]:-/tmp/kafka-logs}}")
      metadata_folder=${settings[metadata.log.dir]:-${log_folders[0]}}
      node_id=${settings[node.id]:-${settings[broker.id]:--1}}
      if [ "$node_id" = -1 ]; then node_id=$(sed -n 's/^broker.id=//p' "${log_folders[0]}/meta.properties" 2> /dev/null); fi
    }

    find_server() { find_process java '^kafka\.Kafka$' && read_settings && read_identity; }

    require_server() {
      find_server || fail "Kafka does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    uses_kraft() { [ -n "${settings[process.roles]:-}" ]; }

    is_broker() { [[ ${settings[process.roles]:-broker} = *broker* ]]; }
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
    # Chooses the listener for the hooks, and finds its TLS settings and a login in the server's configuration.

    # listener_setting LISTENER NAME prints a setting that a listener may override.
    listener_setting() { printf '%s\n' "${settings[listener.name.${1,,}.$2]:-${settings[$2]:-}}"; }

    protocol_of() {
      local map=${settings[listener.security.protocol.map]:-}
      map=${map^^}
      if [[ ,${map// /} =~ ,$1:([A-Z_]+) ]]; then echo "${BASH_REMATCH[1]}"; else echo "$1"; fi
    }

    # Prints the JAAS configuration of a listener for the mechanism PLAIN, from the settings or from the section KafkaServer of the JAAS file.
    jaas_of() {
      local file
      listener_setting "$1" plain.sasl.jaas.config | grep . && return
      file=$(server_path "$(printf '%s\n' "$server_arguments" | sed -n 's/^-Djava.security.auth.login.config==*//p')")
      if [ -r "$file" ]; then awk -v own="${1,,}.KafkaServer" -v RS='}' '$0 ~ "(^|[ \t\n;])(" own "|KafkaServer)[ \t\n]*[{]"' "$file"; fi
    }

    # Sets `user` and `password`: those with which the server logs in to other servers, or else those of the first user that it accepts.
    find_login() {
      local jaas value='[[:space:]]*=[[:space:]]*"([^"]*)"' mechanisms
      mechanisms=$(listener_setting "$1" sasl.enabled.mechanisms)
      [[ ${mechanisms^^} = *PLAIN* ]] || return 1
      jaas=$(jaas_of "$1")
      if [[ $jaas =~ [[:space:]]username$value ]] && user=${BASH_REMATCH[1]} && [[ $jaas =~ [[:space:]]password$value ]]; then
        password=${BASH_REMATCH[1]}
      elif [[ $jaas =~ [[:space:]]user_([^=[:space:]]+)$value ]]; then
        user=${BASH_REMATCH[1]} password=${BASH_REMATCH[2]}
      else
        return 1
      fi
    }

    # If the listener demands a client certificate, the hooks use that of the server, as other brokers do.
    set_up_tls() {
      uses_tls=true
      [ "$(listener_setting "$1" ssl.client.auth)" = required ] || return 0
      key_store=$(server_path "$(listener_setting "$1" ssl.keystore.location)")
      key_store_password=$(listener_setting "$1" ssl.keystore.password) key_password=$(listener_setting "$1" ssl.key.password)
    }

    # use_listener NAME sets `listener`, `host` and `port`. It fails if there is no such listener, or if the hooks cannot log in to it.
    use_listener() {
      local listeners=${settings[listeners]:-PLAINTEXT://:9092} protocol
      listeners=${listeners^^}
      [[ ,${listeners// /} =~ ,$1:..([^,]*):([0-9]+) ]] || return 1
      listener=$1 port=${BASH_REMATCH[2]} host=$(local_address "${BASH_REMATCH[1],,}")
      protocol=$(protocol_of "$1") user='' uses_tls=false key_store=''
      if [[ $protocol = *SSL ]]; then set_up_tls "$1"; fi
      [[ $protocol != SASL_* ]] || find_login "$1"
    }

    # The listener between brokers comes first, because ACLs have to allow its user the most. A server that is no broker has only that of the controllers.
    choose_listener() {
      local name names for_controllers=${settings[controller.listener.names]:-}
      names=${settings[listeners]:-PLAINTEXT://:9092}
      for_controllers=${for_controllers^^}
      is_broker || { use_listener "${for_controllers%%,*}"; return; }
      names=${settings[inter.broker.listener.name]:-${settings[security.inter.broker.protocol]:-PLAINTEXT}},$names
      while read -r name; do
        name=${name%%:*}
        if [[ ,$for_controllers, != *,$name,* ]] && use_listener "$name"; then return 0; fi
      done < <(echo "${names^^}" | tr , '\n')
      return 1
    }

    no_listener="Each listener demands a SASL login that the hooks cannot use. Let one offer the mechanism PLAIN with a user in its JAAS configuration, or add and advertise one without SASL on 127.0.0.1."

    TOO_LARGE=3 LOGIN_REJECTED=4

    # exchange COMMAND... sends what the command writes, and leaves the size of the response in `received`.
    exchange() {
      { put_int32 "$("$@" | wc -c)" && "$@"; } | cat >&3 2> /dev/null
      # A server that expects TLS answers with an alert, whose first bytes would be a size of over 300 MB.
      receive_int32 && ((received > 0 && received < 1 << 28))
    }

    put_handshake_request() { put_header 17 1; put_string PLAIN; }

    put_login_request() { put_header 36 0; put_int32 $((2 + ${#user} + ${#password})); printf '\0%s\0%s' "$user" "$password"; }

    # Both responses have an error code after the correlation id.
    log_in() {
      local step
      for step in put_handshake_request put_login_request; do
        exchange "$step" && receive_bytes "$received" || return 1
        ((bytes[4] + bytes[5] == 0)) || return $LOGIN_REJECTED
      done
    }

    # This replaces the function above, which has neither TLS nor SASL. It ends with 1, TOO_LARGE or LOGIN_REJECTED if it fails.
    request() (
      open_connection "$1" "$port" || exit 1
      if [ -n "$user" ]; then log_in || exit; fi
      exchange "${@:2}" || exit 1
      ((received <= largest_response)) || exit $TOO_LARGE
      head -c "$received" <&4 | od -An -v -tu1
    )

    # read_metadata [TOPIC...] leaves the lines of `decode_metadata` in `cluster`, and fails like `request`.
    read_metadata() {
      cluster=$(request "$host" put_metadata_request "$@") || return
      cluster=$(printf '%s\n' "$cluster" | decode_metadata)
    }

    # query PROGRAM runs an awk program on `cluster`, in which `me` is the id of this node.
    query() { select_from "$cluster" "$1" -v me="$node_id"; }

    # Prints the hosts that may know the state of the KRaft quorum. A broker forwards the question, and of the controllers only the leader answers it.
    quorum_hosts() {
      echo "$host"
      is_broker || echo "${settings[controller.quorum.voters]:-${settings[controller.quorum.bootstrap.servers]:-}}" | tr , '\n' | sed 's/.*@//; s/:[0-9]* *$//'
    }

    # Prints the high watermark of the metadata log, and the offset up to which this node has it as a voter, or -1.
    describe_quorum() {
      local candidate
      for candidate in $(quorum_hosts); do
        request "$candidate" put_quorum_request | awk -v me="$node_id" "$decoder"'
          BEGIN {
            skip(5); error = integer(2); own = -1
            # Error 31 is CLUSTER_AUTHORIZATION_FAILED, which only a controller that runs can send.
            if (error == 31) { print 0, own; exit }
            if (error) exit 1
            skip(25)
            if (integer(2)) exit 1
            skip(8); committed = integer(8)
            for (voters = byte() - 1; voters > 0; voters--) { id = int32(); offset = integer(8); skip(1); if (id == me) own = offset }
            printf "%.0f %.0f\n", committed, own
          }' && return
      done
      return 1
    }

    # explain STATUS prints why a request has failed.
    explain() {
      if [ "$1" = $LOGIN_REJECTED ]; then
        echo "The listener $listener rejects the user $user, whose password is from the server's JAAS configuration."
      else
        echo "Kafka does not answer on the listener $listener (port $port) in $GUARDIAN_POD.$(tls_advice)"
      fi
    }

    # A list of all topics omits those that ACLs hide, but a request by name gets error 29, TOPIC_AUTHORIZATION_FAILED. The topic need not exist.
    topics_are_hidden() { read_metadata any-topic && [ -n "$(query '$1 == "topic" && $3 == 29')" ]; }

    hidden_topics="ACLs hide topics from the hooks. Allow the user with which brokers log in to each other the operation Describe on all topics."

    patience=3
    largest_response=16384

    # DescribeConfigs, version 1, for min.insync.replicas of these topics.
    put_config_request() {
      local topic
      put_header 32 1
      put_int32 $#
      for topic; do printf '\x02'; put_string "$topic"; put_int32 1; put_string min.insync.replicas; done
      printf '\0'
    }

    # Prints `minimum TOPIC NUMBER` for up to 50 topics that lack a replica.
    print_minimums() {
      local topics
      mapfile -t topics < <(query 'is_under_replicated && !seen[topic]++ && ++total <= 50 { print topic }')
      ((${#topics[@]} > 0)) || return 0
      request "$host" put_config_request "${topics[@]}" | awk "$decoder"'
        BEGIN {
          skip(8)
          for (topics = int32(); topics > 0; topics--) {
            skip(2); string(); skip(1); topic = string()
            for (configs = int32(); configs > 0; configs--) { string(); print "minimum", topic, string(); skip(7) }
          }
        }'
    }

    require_writable_partitions() {
      local problem
      cluster=$(print_minimums || true)$'\n'$cluster
      problem=$(query '
        $1 == "minimum" { minimum[topic] = $3 + 0 }
        is_under_replicated && count(in_sync) < minimum[topic] { problem = name " has fewer in-sync replicas than min.insync.replicas" }
        is_partition && leader < 0 { offline = name " has no leader" }
        END { print (offline ? offline : problem) }')
      [ -z "$problem" ] || fail "The partition $problem. Bring back the brokers that are down: kubectl -n $GUARDIAN_NAMESPACE get pods"
    }

    require_server
    choose_listener || fail "$no_listener"
    status=$TOO_LARGE
    if is_broker; then read_metadata && status=0 || status=$?; fi
    ((status == 0 || status == TOO_LARGE)) || fail "$(explain $status)"
    if uses_kraft && ! describe_quorum > /dev/null; then
      fail "The KRaft controllers have no quorum, or $GUARDIAN_POD cannot reach them. Bring back those that are down: kubectl -n $GUARDIAN_NAMESPACE get pods"
    fi
    if ((status == 0)); then require_writable_partitions; fi
  under-replicated.sh: |
    #!/bin/bash
    # Prints the metric kafka_under_replicated_partitions.
    set -euo pipefail
    # A client for Kafka's wire protocol with TLS and SASL/PLAIN, because each of Kafka's own tools needs seconds to start.
    # A small client for Kafka's wire protocol, because each of Kafka's own tools needs seconds to start.
    port=9092
    request_timeout=10
    largest_response=2147483647

    fail() {
      echo "$*" >&2
      exit 1
    }

    # These functions write the types of the protocol.
    put_int16() {
      local bytes
      printf -v bytes '\\x%02x' $(($1 >> 8 & 255)) $(($1 & 255))
      printf '%b' "$bytes"
    }
    put_int32() {
      put_int16 $(($1 >> 16))
      put_int16 "$1"
    }
    put_string() {
      put_int16 ${#1}
      printf '%s' "$1"
    }
    # put_header API_KEY VERSION is followed by the correlation id 1 and no client id.
    put_header() {
      put_int16 "$1"
      put_int16 "$2"
      put_int32 1
      put_int16 -1
    }

    # request HOST COMMAND... sends what the command writes, and prints the bytes of the response as decimal numbers.
    # It ends with 3 if the response is larger than `largest_response`.
    request() {
      local host=$1 size
      shift
      size=$("$@" | wc -c)
      { put_int32 "$size" && "$@"; } | timeout "$request_timeout" bash -c '
        exec 3<> "/dev/tcp/$0/$1" && cat >&3 && read -r a b c d < <(dd bs=1 count=4 <&3 | od -An -tu1) || exit 1
        size=$((a << 24 | b << 16 | c << 8 | d))
        ((size <= $2)) || exit 3
        head -c "$size" <&3 | od -An -v -tu1' "$host" "$port" "$largest_response" 2> /dev/null
    }

    # Functions for awk that read these numbers. If the response ends too early, awk fails.
    decoder='
      function byte() {
        while (field >= NF) { if ((getline) <= 0) exit 1; field = 0 }
        return $(++field) + 0
      }
      function skip(count) { while (count-- > 0) byte() }
      function integer(width,  value) {
        value = byte()
        if (value > 127) value -= 256
        while (--width) value = value * 256 + byte()
        return value
      }
      # Most of a response consists of small 32-bit numbers, so these are read in one step.
      function int32() {
        if (field + 4 > NF || $(field + 1) + $(field + 2) > 0) return integer(4)
        field += 4
        return $(field - 1) * 256 + $field
      }
      function string(  left, text) {
        for (left = integer(2); left > 0; left--) text = text sprintf("%c", byte())
        return text
      }
      function id_list(  left, text) {
        for (left = int32(); left > 0; left--) text = text "," int32()
        return text ","
      }'

    # Metadata, version 4, for the named topics or else for all. It creates no topic.
    put_metadata_request() {
      local topic
      put_header 3 4
      put_int32 $(($# ? $# : -1))
      for topic; do put_string "$topic"; done
      printf '\0'
    }

    # Prints a Metadata response as lines of three kinds. Lists of ids have the form ,0,1,2, and -1 means that there is no leader.
    #   broker ID HOST RACK                              for each broker that is registered and not fenced
    #   topic NAME ERROR_CODE
    #   partition TOPIC NUMBER LEADER REPLICAS IN_SYNC
    decode_metadata() {
      awk "$decoder"'
        BEGIN {
          skip(8)
          for (brokers = int32(); brokers > 0; brokers--) {
            id = int32(); host = string(); skip(4); rack = string()
            gsub(" ", "_", rack)
            print "broker", id, host, rack
          }
          string(); skip(4)
          for (topics = int32(); topics > 0; topics--) {
            error = integer(2); topic = string(); skip(1)
            print "topic", topic, error
            for (partitions = int32(); partitions > 0; partitions--) {
              skip(2); number = int32(); leader = int32(); replicas = id_list(); in_sync = id_list()
              print "partition", topic, number, leader, replicas, in_sync
            }
          }
        }'
    }

    # metadata HOST [TOPIC...]
    metadata() { request "$1" put_metadata_request "${@:2}" | decode_metadata; }

    # select_from METADATA PROGRAM [OPTION...] runs an awk program on the lines of `metadata`, with names for the fields of a partition.
    select_from() {
      printf '%s\n' "$1" | awk -v me="$GUARDIAN_ORDINAL" "${@:3}" '
        function has(list, id) { return index(list, "," id ",") > 0 }
        function count(list,  parts) { return split(list, parts, ",") - 2 }
        { is_partition = $1 == "partition"; topic = $2; name = $2 "-" $3; leader = $4; replicas = $5; in_sync = $6 }
        { is_under_replicated = is_partition && count(in_sync) < count(replicas) }
        '"$2"
    }

    # DescribeQuorum, version 0, for partition 0 of the metadata log.
    put_quorum_request() {
      put_header 55 0
      printf '\0\x02\x13__cluster_metadata\x02\0\0\0\0\0\0\0'
    }

    # Prints `leader ID EPOCH` of the KRaft controllers, or `error CODE`. The broker forwards the request, so without a quorum no answer comes.
    controller_quorum() {
      request 127.0.0.1 put_quorum_request | awk "$decoder"'
        BEGIN {
          skip(5); error = integer(2)
          if (!error) { skip(25); error = integer(2) }
          if (error) { print "error", error; exit }
          id = int32(); epoch = int32()
          print "leader", id, epoch
        }'
    }
    # Reads the configuration of the Kafka server in this container.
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

    # The configuration file follows the main class, and --override changes its values.
    read_settings() {
      local file
      settings=()
      file=$(server_path "$(printf '%s\n' "$server_arguments" | awk 'follows { print; exit } $0 == "kafka.Kafka" { follows = 1 }')")
      [ -r "$file" ] || return 1
      read_properties "$file"
      read_properties <(printf '%s\n' "${server_arguments##*kafka.Kafka}" | sed 's/^--override=//')
    }

    # Sets `log_folders`, `metadata_folder` and `node_id`. A broker under ZooKeeper may have its id only on the volume.
    read_identity() {
      IFS=', ' read -ra log_folders < <(echo "${settings[log.dirs]:-${settings[log.dir]:-/tmp/kafka-logs}}")
      metadata_folder=${settings[metadata.log.dir]:-${log_folders[0]}}
      node_id=${settings[node.id]:-${settings[broker.id]:--1}}
      if [ "$node_id" = -1 ]; then node_id=$(sed -n 's/^broker.id=//p' "${log_folders[0]}/meta.properties" 2> /dev/null); fi
    }

    find_server() { find_process java '^kafka\.Kafka$' && read_settings && read_identity; }

    require_server() {
      find_server || fail "Kafka does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    uses_kraft() { [ -n "${settings[process.roles]:-}" ]; }

    is_broker() { [[ ${settings[process.roles]:-broker} = *broker* ]]; }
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
    # Chooses the listener for the hooks, and finds its TLS settings and a login in the server's configuration.

    # listener_setting LISTENER NAME prints a setting that a listener may override.
    listener_setting() { printf '%s\n' "${settings[listener.name.${1,,}.$2]:-${settings[$2]:-}}"; }

    protocol_of() {
      local map=${settings[listener.security.protocol.map]:-}
      map=${map^^}
      if [[ ,${map// /} =~ ,$1:([A-Z_]+) ]]; then echo "${BASH_REMATCH[1]}"; else echo "$1"; fi
    }

    # Prints the JAAS configuration of a listener for the mechanism PLAIN, from the settings or from the section KafkaServer of the JAAS file.
    jaas_of() {
      local file
      listener_setting "$1" plain.sasl.jaas.config | grep . && return
      file=$(server_path "$(printf '%s\n' "$server_arguments" | sed -n 's/^-Djava.security.auth.login.config==*//p')")
      if [ -r "$file" ]; then awk -v own="${1,,}.KafkaServer" -v RS='}' '$0 ~ "(^|[ \t\n;])(" own "|KafkaServer)[ \t\n]*[{]"' "$file"; fi
    }

    # Sets `user` and `password`: those with which the server logs in to other servers, or else those of the first user that it accepts.
    find_login() {
      local jaas value='[[:space:]]*=[[:space:]]*"([^"]*)"' mechanisms
      mechanisms=$(listener_setting "$1" sasl.enabled.mechanisms)
      [[ ${mechanisms^^} = *PLAIN* ]] || return 1
      jaas=$(jaas_of "$1")
      if [[ $jaas =~ [[:space:]]username$value ]] && user=${BASH_REMATCH[1]} && [[ $jaas =~ [[:space:]]password$value ]]; then
        password=${BASH_REMATCH[1]}
      elif [[ $jaas =~ [[:space:]]user_([^=[:space:]]+)$value ]]; then
        user=${BASH_REMATCH[1]} password=${BASH_REMATCH[2]}
      else
        return 1
      fi
    }

    # If the listener demands a client certificate, the hooks use that of the server, as other brokers do.
    set_up_tls() {
      uses_tls=true
      [ "$(listener_setting "$1" ssl.client.auth)" = required ] || return 0
      key_store=$(server_path "$(listener_setting "$1" ssl.keystore.location)")
      key_store_password=$(listener_setting "$1" ssl.keystore.password) key_password=$(listener_setting "$1" ssl.key.password)
    }

    # use_listener NAME sets `listener`, `host` and `port`. It fails if there is no such listener, or if the hooks cannot log in to it.
    use_listener() {
      local listeners=${settings[listeners]:-PLAINTEXT://:9092} protocol
      listeners=${listeners^^}
      [[ ,${listeners// /} =~ ,$1:..([^,]*):([0-9]+) ]] || return 1
      listener=$1 port=${BASH_REMATCH[2]} host=$(local_address "${BASH_REMATCH[1],,}")
      protocol=$(protocol_of "$1") user='' uses_tls=false key_store=''
      if [[ $protocol = *SSL ]]; then set_up_tls "$1"; fi
      [[ $protocol != SASL_* ]] || find_login "$1"
    }

    # The listener between brokers comes first, because ACLs have to allow its user the most. A server that is no broker has only that of the controllers.
    choose_listener() {
      local name names for_controllers=${settings[controller.listener.names]:-}
      names=${settings[listeners]:-PLAINTEXT://:9092}
      for_controllers=${for_controllers^^}
      is_broker || { use_listener "${for_controllers%%,*}"; return; }
      names=${settings[inter.broker.listener.name]:-${settings[security.inter.broker.protocol]:-PLAINTEXT}},$names
      while read -r name; do
        name=${name%%:*}
        if [[ ,$for_controllers, != *,$name,* ]] && use_listener "$name"; then return 0; fi
      done < <(echo "${names^^}" | tr , '\n')
      return 1
    }

    no_listener="Each listener demands a SASL login that the hooks cannot use. Let one offer the mechanism PLAIN with a user in its JAAS configuration, or add and advertise one without SASL on 127.0.0.1."

    TOO_LARGE=3 LOGIN_REJECTED=4

    # exchange COMMAND... sends what the command writes, and leaves the size of the response in `received`.
    exchange() {
      { put_int32 "$("$@" | wc -c)" && "$@"; } | cat >&3 2> /dev/null
      # A server that expects TLS answers with an alert, whose first bytes would be a size of over 300 MB.
      receive_int32 && ((received > 0 && received < 1 << 28))
    }

    put_handshake_request() { put_header 17 1; put_string PLAIN; }

    put_login_request() { put_header 36 0; put_int32 $((2 + ${#user} + ${#password})); printf '\0%s\0%s' "$user" "$password"; }

    # Both responses have an error code after the correlation id.
    log_in() {
      local step
      for step in put_handshake_request put_login_request; do
        exchange "$step" && receive_bytes "$received" || return 1
        ((bytes[4] + bytes[5] == 0)) || return $LOGIN_REJECTED
      done
    }

    # This replaces the function above, which has neither TLS nor SASL. It ends with 1, TOO_LARGE or LOGIN_REJECTED if it fails.
    request() (
      open_connection "$1" "$port" || exit 1
      if [ -n "$user" ]; then log_in || exit; fi
      exchange "${@:2}" || exit 1
      ((received <= largest_response)) || exit $TOO_LARGE
      head -c "$received" <&4 | od -An -v -tu1
    )

    # read_metadata [TOPIC...] leaves the lines of `decode_metadata` in `cluster`, and fails like `request`.
    read_metadata() {
      cluster=$(request "$host" put_metadata_request "$@") || return
      cluster=$(printf '%s\n' "$cluster" | decode_metadata)
    }

    # query PROGRAM runs an awk program on `cluster`, in which `me` is the id of this node.
    query() { select_from "$cluster" "$1" -v me="$node_id"; }

    # Prints the hosts that may know the state of the KRaft quorum. A broker forwards the question, and of the controllers only the leader answers it.
    quorum_hosts() {
      echo "$host"
      is_broker || echo "${settings[controller.quorum.voters]:-${settings[controller.quorum.bootstrap.servers]:-}}" | tr , '\n' | sed 's/.*@//; s/:[0-9]* *$//'
    }

    # Prints the high watermark of the metadata log, and the offset up to which this node has it as a voter, or -1.
    describe_quorum() {
      local candidate
      for candidate in $(quorum_hosts); do
        request "$candidate" put_quorum_request | awk -v me="$node_id" "$decoder"'
          BEGIN {
            skip(5); error = integer(2); own = -1
            # Error 31 is CLUSTER_AUTHORIZATION_FAILED, which only a controller that runs can send.
            if (error == 31) { print 0, own; exit }
            if (error) exit 1
            skip(25)
            if (integer(2)) exit 1
            skip(8); committed = integer(8)
            for (voters = byte() - 1; voters > 0; voters--) { id = int32(); offset = integer(8); skip(1); if (id == me) own = offset }
            printf "%.0f %.0f\n", committed, own
          }' && return
      done
      return 1
    }

    # explain STATUS prints why a request has failed.
    explain() {
      if [ "$1" = $LOGIN_REJECTED ]; then
        echo "The listener $listener rejects the user $user, whose password is from the server's JAAS configuration."
      else
        echo "Kafka does not answer on the listener $listener (port $port) in $GUARDIAN_POD.$(tls_advice)"
      fi
    }

    # A list of all topics omits those that ACLs hide, but a request by name gets error 29, TOPIC_AUTHORIZATION_FAILED. The topic need not exist.
    topics_are_hidden() { read_metadata any-topic && [ -n "$(query '$1 == "topic" && $3 == 29')" ]; }

    hidden_topics="ACLs hide topics from the hooks. Allow the user with which brokers log in to each other the operation Describe on all topics."

    require_server
    if is_broker; then
      choose_listener || fail "$no_listener"
      read_metadata || fail "$(explain $?)"
      query 'is_under_replicated && leader == me { total++ } END { print total + 0 }'
    else
      echo 0
    fi
  preflight.sh: |
    #!/bin/bash
    # Tests what the policy assumes, for `guardian check`. It changes nothing.
    set -euo pipefail
    # A client for Kafka's wire protocol with TLS and SASL/PLAIN, because each of Kafka's own tools needs seconds to start.
    # A small client for Kafka's wire protocol, because each of Kafka's own tools needs seconds to start.
    port=9092
    request_timeout=10
    largest_response=2147483647

    fail() {
      echo "$*" >&2
      exit 1
    }

    # These functions write the types of the protocol.
    put_int16() {
      local bytes
      printf -v bytes '\\x%02x' $(($1 >> 8 & 255)) $(($1 & 255))
      printf '%b' "$bytes"
    }
    put_int32() {
      put_int16 $(($1 >> 16))
      put_int16 "$1"
    }
    put_string() {
      put_int16 ${#1}
      printf '%s' "$1"
    }
    # put_header API_KEY VERSION is followed by the correlation id 1 and no client id.
    put_header() {
      put_int16 "$1"
      put_int16 "$2"
      put_int32 1
      put_int16 -1
    }

    # request HOST COMMAND... sends what the command writes, and prints the bytes of the response as decimal numbers.
    # It ends with 3 if the response is larger than `largest_response`.
    request() {
      local host=$1 size
      shift
      size=$("$@" | wc -c)
      { put_int32 "$size" && "$@"; } | timeout "$request_timeout" bash -c '
        exec 3<> "/dev/tcp/$0/$1" && cat >&3 && read -r a b c d < <(dd bs=1 count=4 <&3 | od -An -tu1) || exit 1
        size=$((a << 24 | b << 16 | c << 8 | d))
        ((size <= $2)) || exit 3
        head -c "$size" <&3 | od -An -v -tu1' "$host" "$port" "$largest_response" 2> /dev/null
    }

    # Functions for awk that read these numbers. If the response ends too early, awk fails.
    decoder='
      function byte() {
        while (field >= NF) { if ((getline) <= 0) exit 1; field = 0 }
        return $(++field) + 0
      }
      function skip(count) { while (count-- > 0) byte() }
      function integer(width,  value) {
        value = byte()
        if (value > 127) value -= 256
        while (--width) value = value * 256 + byte()
        return value
      }
      # Most of a response consists of small 32-bit numbers, so these are read in one step.
      function int32() {
        if (field + 4 > NF || $(field + 1) + $(field + 2) > 0) return integer(4)
        field += 4
        return $(field - 1) * 256 + $field
      }
      function string(  left, text) {
        for (left = integer(2); left > 0; left--) text = text sprintf("%c", byte())
        return text
      }
      function id_list(  left, text) {
        for (left = int32(); left > 0; left--) text = text "," int32()
        return text ","
      }'

    # Metadata, version 4, for the named topics or else for all. It creates no topic.
    put_metadata_request() {
      local topic
      put_header 3 4
      put_int32 $(($# ? $# : -1))
      for topic; do put_string "$topic"; done
      printf '\0'
    }

    # Prints a Metadata response as lines of three kinds. Lists of ids have the form ,0,1,2, and -1 means that there is no leader.
    #   broker ID HOST RACK                              for each broker that is registered and not fenced
    #   topic NAME ERROR_CODE
    #   partition TOPIC NUMBER LEADER REPLICAS IN_SYNC
    decode_metadata() {
      awk "$decoder"'
        BEGIN {
          skip(8)
          for (brokers = int32(); brokers > 0; brokers--) {
            id = int32(); host = string(); skip(4); rack = string()
            gsub(" ", "_", rack)
            print "broker", id, host, rack
          }
          string(); skip(4)
          for (topics = int32(); topics > 0; topics--) {
            error = integer(2); topic = string(); skip(1)
            print "topic", topic, error
            for (partitions = int32(); partitions > 0; partitions--) {
              skip(2); number = int32(); leader = int32(); replicas = id_list(); in_sync = id_list()
              print "partition", topic, number, leader, replicas, in_sync
            }
          }
        }'
    }

    # metadata HOST [TOPIC...]
    metadata() { request "$1" put_metadata_request "${@:2}" | decode_metadata; }

    # select_from METADATA PROGRAM [OPTION...] runs an awk program on the lines of `metadata`, with names for the fields of a partition.
    select_from() {
      printf '%s\n' "$1" | awk -v me="$GUARDIAN_ORDINAL" "${@:3}" '
        function has(list, id) { return index(list, "," id ",") > 0 }
        function count(list,  parts) { return split(list, parts, ",") - 2 }
        { is_partition = $1 == "partition"; topic = $2; name = $2 "-" $3; leader = $4; replicas = $5; in_sync = $6 }
        { is_under_replicated = is_partition && count(in_sync) < count(replicas) }
        '"$2"
    }

    # DescribeQuorum, version 0, for partition 0 of the metadata log.
    put_quorum_request() {
      put_header 55 0
      printf '\0\x02\x13__cluster_metadata\x02\0\0\0\0\0\0\0'
    }

    # Prints `leader ID EPOCH` of the KRaft controllers, or `error CODE`. The broker forwards the request, so without a quorum no answer comes.
    controller_quorum() {
      request 127.0.0.1 put_quorum_request | awk "$decoder"'
        BEGIN {
          skip(5); error = integer(2)
          if (!error) { skip(25); error = integer(2) }
          if (error) { print "error", error; exit }
          id = int32(); epoch = int32()
          print "leader", id, epoch
        }'
    }
    # Reads the configuration of the Kafka server in this container.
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

    # The configuration file follows the main class, and --override changes its values.
    read_settings() {
      local file
      settings=()
      file=$(server_path "$(printf '%s\n' "$server_arguments" | awk 'follows { print; exit } $0 == "kafka.Kafka" { follows = 1 }')")
      [ -r "$file" ] || return 1
      read_properties "$file"
      read_properties <(printf '%s\n' "${server_arguments##*kafka.Kafka}" | sed 's/^--override=//')
    }

    # Sets `log_folders`, `metadata_folder` and `node_id`. A broker under ZooKeeper may have its id only on the volume.
    read_identity() {
      IFS=', ' read -ra log_folders < <(echo "${settings[log.dirs]:-${settings[log.dir]:-/tmp/kafka-logs}}")
      metadata_folder=${settings[metadata.log.dir]:-${log_folders[0]}}
      node_id=${settings[node.id]:-${settings[broker.id]:--1}}
      if [ "$node_id" = -1 ]; then node_id=$(sed -n 's/^broker.id=//p' "${log_folders[0]}/meta.properties" 2> /dev/null); fi
    }

    find_server() { find_process java '^kafka\.Kafka$' && read_settings && read_identity; }

    require_server() {
      find_server || fail "Kafka does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    uses_kraft() { [ -n "${settings[process.roles]:-}" ]; }

    is_broker() { [[ ${settings[process.roles]:-broker} = *broker* ]]; }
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
    # Chooses the listener for the hooks, and finds its TLS settings and a login in the server's configuration.

    # listener_setting LISTENER NAME prints a setting that a listener may override.
    listener_setting() { printf '%s\n' "${settings[listener.name.${1,,}.$2]:-${settings[$2]:-}}"; }

    protocol_of() {
      local map=${settings[listener.security.protocol.map]:-}
      map=${map^^}
      if [[ ,${map// /} =~ ,$1:([A-Z_]+) ]]; then echo "${BASH_REMATCH[1]}"; else echo "$1"; fi
    }

    # Prints the JAAS configuration of a listener for the mechanism PLAIN, from the settings or from the section KafkaServer of the JAAS file.
    jaas_of() {
      local file
      listener_setting "$1" plain.sasl.jaas.config | grep . && return
      file=$(server_path "$(printf '%s\n' "$server_arguments" | sed -n 's/^-Djava.security.auth.login.config==*//p')")
      if [ -r "$file" ]; then awk -v own="${1,,}.KafkaServer" -v RS='}' '$0 ~ "(^|[ \t\n;])(" own "|KafkaServer)[ \t\n]*[{]"' "$file"; fi
    }

    # Sets `user` and `password`: those with which the server logs in to other servers, or else those of the first user that it accepts.
    find_login() {
      local jaas value='[[:space:]]*=[[:space:]]*"([^"]*)"' mechanisms
      mechanisms=$(listener_setting "$1" sasl.enabled.mechanisms)
      [[ ${mechanisms^^} = *PLAIN* ]] || return 1
      jaas=$(jaas_of "$1")
      if [[ $jaas =~ [[:space:]]username$value ]] && user=${BASH_REMATCH[1]} && [[ $jaas =~ [[:space:]]password$value ]]; then
        password=${BASH_REMATCH[1]}
      elif [[ $jaas =~ [[:space:]]user_([^=[:space:]]+)$value ]]; then
        user=${BASH_REMATCH[1]} password=${BASH_REMATCH[2]}
      else
        return 1
      fi
    }

    # If the listener demands a client certificate, the hooks use that of the server, as other brokers do.
    set_up_tls() {
      uses_tls=true
      [ "$(listener_setting "$1" ssl.client.auth)" = required ] || return 0
      key_store=$(server_path "$(listener_setting "$1" ssl.keystore.location)")
      key_store_password=$(listener_setting "$1" ssl.keystore.password) key_password=$(listener_setting "$1" ssl.key.password)
    }

    # use_listener NAME sets `listener`, `host` and `port`. It fails if there is no such listener, or if the hooks cannot log in to it.
    use_listener() {
      local listeners=${settings[listeners]:-PLAINTEXT://:9092} protocol
      listeners=${listeners^^}
      [[ ,${listeners// /} =~ ,$1:..([^,]*):([0-9]+) ]] || return 1
      listener=$1 port=${BASH_REMATCH[2]} host=$(local_address "${BASH_REMATCH[1],,}")
      protocol=$(protocol_of "$1") user='' uses_tls=false key_store=''
      if [[ $protocol = *SSL ]]; then set_up_tls "$1"; fi
      [[ $protocol != SASL_* ]] || find_login "$1"
    }

    # The listener between brokers comes first, because ACLs have to allow its user the most. A server that is no broker has only that of the controllers.
    choose_listener() {
      local name names for_controllers=${settings[controller.listener.names]:-}
      names=${settings[listeners]:-PLAINTEXT://:9092}
      for_controllers=${for_controllers^^}
      is_broker || { use_listener "${for_controllers%%,*}"; return; }
      names=${settings[inter.broker.listener.name]:-${settings[security.inter.broker.protocol]:-PLAINTEXT}},$names
      while read -r name; do
        name=${name%%:*}
        if [[ ,$for_controllers, != *,$name,* ]] && use_listener "$name"; then return 0; fi
      done < <(echo "${names^^}" | tr , '\n')
      return 1
    }

    no_listener="Each listener demands a SASL login that the hooks cannot use. Let one offer the mechanism PLAIN with a user in its JAAS configuration, or add and advertise one without SASL on 127.0.0.1."

    TOO_LARGE=3 LOGIN_REJECTED=4

    # exchange COMMAND... sends what the command writes, and leaves the size of the response in `received`.
    exchange() {
      { put_int32 "$("$@" | wc -c)" && "$@"; } | cat >&3 2> /dev/null
      # A server that expects TLS answers with an alert, whose first bytes would be a size of over 300 MB.
      receive_int32 && ((received > 0 && received < 1 << 28))
    }

    put_handshake_request() { put_header 17 1; put_string PLAIN; }

    put_login_request() { put_header 36 0; put_int32 $((2 + ${#user} + ${#password})); printf '\0%s\0%s' "$user" "$password"; }

    # Both responses have an error code after the correlation id.
    log_in() {
      local step
      for step in put_handshake_request put_login_request; do
        exchange "$step" && receive_bytes "$received" || return 1
        ((bytes[4] + bytes[5] == 0)) || return $LOGIN_REJECTED
      done
    }

    # This replaces the function above, which has neither TLS nor SASL. It ends with 1, TOO_LARGE or LOGIN_REJECTED if it fails.
    request() (
      open_connection "$1" "$port" || exit 1
      if [ -n "$user" ]; then log_in || exit; fi
      exchange "${@:2}" || exit 1
      ((received <= largest_response)) || exit $TOO_LARGE
      head -c "$received" <&4 | od -An -v -tu1
    )

    # read_metadata [TOPIC...] leaves the lines of `decode_metadata` in `cluster`, and fails like `request`.
    read_metadata() {
      cluster=$(request "$host" put_metadata_request "$@") || return
      cluster=$(printf '%s\n' "$cluster" | decode_metadata)
    }

    # query PROGRAM runs an awk program on `cluster`, in which `me` is the id of this node.
    query() { select_from "$cluster" "$1" -v me="$node_id"; }

    # Prints the hosts that may know the state of the KRaft quorum. A broker forwards the question, and of the controllers only the leader answers it.
    quorum_hosts() {
      echo "$host"
      is_broker || echo "${settings[controller.quorum.voters]:-${settings[controller.quorum.bootstrap.servers]:-}}" | tr , '\n' | sed 's/.*@//; s/:[0-9]* *$//'
    }

    # Prints the high watermark of the metadata log, and the offset up to which this node has it as a voter, or -1.
    describe_quorum() {
      local candidate
      for candidate in $(quorum_hosts); do
        request "$candidate" put_quorum_request | awk -v me="$node_id" "$decoder"'
          BEGIN {
            skip(5); error = integer(2); own = -1
            # Error 31 is CLUSTER_AUTHORIZATION_FAILED, which only a controller that runs can send.
            if (error == 31) { print 0, own; exit }
            if (error) exit 1
            skip(25)
            if (integer(2)) exit 1
            skip(8); committed = integer(8)
            for (voters = byte() - 1; voters > 0; voters--) { id = int32(); offset = integer(8); skip(1); if (id == me) own = offset }
            printf "%.0f %.0f\n", committed, own
          }' && return
      done
      return 1
    }

    # explain STATUS prints why a request has failed.
    explain() {
      if [ "$1" = $LOGIN_REJECTED ]; then
        echo "The listener $listener rejects the user $user, whose password is from the server's JAAS configuration."
      else
        echo "Kafka does not answer on the listener $listener (port $port) in $GUARDIAN_POD.$(tls_advice)"
      fi
    }

    # A list of all topics omits those that ACLs hide, but a request by name gets error 29, TOPIC_AUTHORIZATION_FAILED. The topic need not exist.
    topics_are_hidden() { read_metadata any-topic && [ -n "$(query '$1 == "topic" && $3 == 29')" ]; }

    hidden_topics="ACLs hide topics from the hooks. Allow the user with which brokers log in to each other the operation Describe on all topics."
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
      for folder in "${log_folders[@]}"; do check_volume "The data" "$folder"; done
      if [ "$metadata_folder" != "${log_folders[0]}" ]; then check_volume "The metadata log" "$metadata_folder"; fi
    }

    check_partitions() {
      local lacking single
      lacking=$(query 'is_under_replicated { found = name } END { print found }')
      single=$(query 'is_partition && replicas == "," me "," { found = name } END { print found }')
      if [ -n "$lacking" ]; then
        warning "Partitions such as $lacking are under-replicated. An update waits until their replicas are in sync, or were reassigned."
      else
        ok "All replicas of all partitions are in sync."
      fi
      if [[ -n $single && $GUARDIAN_REPLICAS -gt 1 ]]; then
        warning "Partitions such as $single have their only replica here, and are offline while this pod restarts. Raise their replication factor."
      fi
    }

    check_broker() {
      read_metadata || last_error "$(explain $?)"
      ok "The hooks reach the broker $node_id on the listener $listener${user:+, as the user $user}."
      check_partitions
      if topics_are_hidden; then error "$hidden_topics"; fi
    }

    find_server || last_error "No Kafka server with a readable configuration runs in this container. Set \`container\` in the policy to the one with the server."
    check_storage
    choose_listener || last_error "$no_listener"
    end_if_jks_is_unconverted
    if is_broker; then check_broker; fi
    if ! uses_kraft; then
      warning "This broker uses ZooKeeper, so the policy does not know which broker is the controller, and does not update that one last."
    elif describe_quorum > /dev/null; then
      ok "The KRaft controllers have a leader."
    else
      error "No leader of the KRaft controllers answers. Bring back the controllers that are down before you restart any.$(tls_advice)"
    fi
  drill.sh: |
    #!/bin/bash
    # The commands of `guardian drill`, which runs them only in its own copy of the database. The numbers are in a topic with one partition.
    set -eu
    # A client for Kafka's wire protocol with TLS and SASL/PLAIN, because each of Kafka's own tools needs seconds to start.
    # A small client for Kafka's wire protocol, because each of Kafka's own tools needs seconds to start.
    port=9092
    request_timeout=10
    largest_response=2147483647

    fail() {
      echo "$*" >&2
      exit 1
    }

    # These functions write the types of the protocol.
    put_int16() {
      local bytes
      printf -v bytes '\\x%02x' $(($1 >> 8 & 255)) $(($1 & 255))
      printf '%b' "$bytes"
    }
    put_int32() {
      put_int16 $(($1 >> 16))
      put_int16 "$1"
    }
    put_string() {
      put_int16 ${#1}
      printf '%s' "$1"
    }
    # put_header API_KEY VERSION is followed by the correlation id 1 and no client id.
    put_header() {
      put_int16 "$1"
      put_int16 "$2"
      put_int32 1
      put_int16 -1
    }

    # request HOST COMMAND... sends what the command writes, and prints the bytes of the response as decimal numbers.
    # It ends with 3 if the response is larger than `largest_response`.
    request() {
      local host=$1 size
      shift
      size=$("$@" | wc -c)
      { put_int32 "$size" && "$@"; } | timeout "$request_timeout" bash -c '
        exec 3<> "/dev/tcp/$0/$1" && cat >&3 && read -r a b c d < <(dd bs=1 count=4 <&3 | od -An -tu1) || exit 1
        size=$((a << 24 | b << 16 | c << 8 | d))
        ((size <= $2)) || exit 3
        head -c "$size" <&3 | od -An -v -tu1' "$host" "$port" "$largest_response" 2> /dev/null
    }

    # Functions for awk that read these numbers. If the response ends too early, awk fails.
    decoder='
      function byte() {
        while (field >= NF) { if ((getline) <= 0) exit 1; field = 0 }
        return $(++field) + 0
      }
      function skip(count) { while (count-- > 0) byte() }
      function integer(width,  value) {
        value = byte()
        if (value > 127) value -= 256
        while (--width) value = value * 256 + byte()
        return value
      }
      # Most of a response consists of small 32-bit numbers, so these are read in one step.
      function int32() {
        if (field + 4 > NF || $(field + 1) + $(field + 2) > 0) return integer(4)
        field += 4
        return $(field - 1) * 256 + $field
      }
      function string(  left, text) {
        for (left = integer(2); left > 0; left--) text = text sprintf("%c", byte())
        return text
      }
      function id_list(  left, text) {
        for (left = int32(); left > 0; left--) text = text "," int32()
        return text ","
      }'

    # Metadata, version 4, for the named topics or else for all. It creates no topic.
    put_metadata_request() {
      local topic
      put_header 3 4
      put_int32 $(($# ? $# : -1))
      for topic; do put_string "$topic"; done
      printf '\0'
    }

    # Prints a Metadata response as lines of three kinds. Lists of ids have the form ,0,1,2, and -1 means that there is no leader.
    #   broker ID HOST RACK                              for each broker that is registered and not fenced
    #   topic NAME ERROR_CODE
    #   partition TOPIC NUMBER LEADER REPLICAS IN_SYNC
    decode_metadata() {
      awk "$decoder"'
        BEGIN {
          skip(8)
          for (brokers = int32(); brokers > 0; brokers--) {
            id = int32(); host = string(); skip(4); rack = string()
            gsub(" ", "_", rack)
            print "broker", id, host, rack
          }
          string(); skip(4)
          for (topics = int32(); topics > 0; topics--) {
            error = integer(2); topic = string(); skip(1)
            print "topic", topic, error
            for (partitions = int32(); partitions > 0; partitions--) {
              skip(2); number = int32(); leader = int32(); replicas = id_list(); in_sync = id_list()
              print "partition", topic, number, leader, replicas, in_sync
            }
          }
        }'
    }

    # metadata HOST [TOPIC...]
    metadata() { request "$1" put_metadata_request "${@:2}" | decode_metadata; }

    # select_from METADATA PROGRAM [OPTION...] runs an awk program on the lines of `metadata`, with names for the fields of a partition.
    select_from() {
      printf '%s\n' "$1" | awk -v me="$GUARDIAN_ORDINAL" "${@:3}" '
        function has(list, id) { return index(list, "," id ",") > 0 }
        function count(list,  parts) { return split(list, parts, ",") - 2 }
        { is_partition = $1 == "partition"; topic = $2; name = $2 "-" $3; leader = $4; replicas = $5; in_sync = $6 }
        { is_under_replicated = is_partition && count(in_sync) < count(replicas) }
        '"$2"
    }

    # DescribeQuorum, version 0, for partition 0 of the metadata log.
    put_quorum_request() {
      put_header 55 0
      printf '\0\x02\x13__cluster_metadata\x02\0\0\0\0\0\0\0'
    }

    # Prints `leader ID EPOCH` of the KRaft controllers, or `error CODE`. The broker forwards the request, so without a quorum no answer comes.
    controller_quorum() {
      request 127.0.0.1 put_quorum_request | awk "$decoder"'
        BEGIN {
          skip(5); error = integer(2)
          if (!error) { skip(25); error = integer(2) }
          if (error) { print "error", error; exit }
          id = int32(); epoch = int32()
          print "leader", id, epoch
        }'
    }
    # Reads the configuration of the Kafka server in this container.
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

    # The configuration file follows the main class, and --override changes its values.
    read_settings() {
      local file
      settings=()
      file=$(server_path "$(printf '%s\n' "$server_arguments" | awk 'follows { print; exit } $0 == "kafka.Kafka" { follows = 1 }')")
      [ -r "$file" ] || return 1
      read_properties "$file"
      read_properties <(printf '%s\n' "${server_arguments##*kafka.Kafka}" | sed 's/^--override=//')
    }

    # Sets `log_folders`, `metadata_folder` and `node_id`. A broker under ZooKeeper may have its id only on the volume.
    read_identity() {
      IFS=', ' read -ra log_folders < <(echo "${settings[log.dirs]:-${settings[log.dir]:-/tmp/kafka-logs}}")
      metadata_folder=${settings[metadata.log.dir]:-${log_folders[0]}}
      node_id=${settings[node.id]:-${settings[broker.id]:--1}}
      if [ "$node_id" = -1 ]; then node_id=$(sed -n 's/^broker.id=//p' "${log_folders[0]}/meta.properties" 2> /dev/null); fi
    }

    find_server() { find_process java '^kafka\.Kafka$' && read_settings && read_identity; }

    require_server() {
      find_server || fail "Kafka does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    uses_kraft() { [ -n "${settings[process.roles]:-}" ]; }

    is_broker() { [[ ${settings[process.roles]:-broker} = *broker* ]]; }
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
    # Chooses the listener for the hooks, and finds its TLS settings and a login in the server's configuration.

    # listener_setting LISTENER NAME prints a setting that a listener may override.
    listener_setting() { printf '%s\n' "${settings[listener.name.${1,,}.$2]:-${settings[$2]:-}}"; }

    protocol_of() {
      local map=${settings[listener.security.protocol.map]:-}
      map=${map^^}
      if [[ ,${map// /} =~ ,$1:([A-Z_]+) ]]; then echo "${BASH_REMATCH[1]}"; else echo "$1"; fi
    }

    # Prints the JAAS configuration of a listener for the mechanism PLAIN, from the settings or from the section KafkaServer of the JAAS file.
    jaas_of() {
      local file
      listener_setting "$1" plain.sasl.jaas.config | grep . && return
      file=$(server_path "$(printf '%s\n' "$server_arguments" | sed -n 's/^-Djava.security.auth.login.config==*//p')")
      if [ -r "$file" ]; then awk -v own="${1,,}.KafkaServer" -v RS='}' '$0 ~ "(^|[ \t\n;])(" own "|KafkaServer)[ \t\n]*[{]"' "$file"; fi
    }

    # Sets `user` and `password`: those with which the server logs in to other servers, or else those of the first user that it accepts.
    find_login() {
      local jaas value='[[:space:]]*=[[:space:]]*"([^"]*)"' mechanisms
      mechanisms=$(listener_setting "$1" sasl.enabled.mechanisms)
      [[ ${mechanisms^^} = *PLAIN* ]] || return 1
      jaas=$(jaas_of "$1")
      if [[ $jaas =~ [[:space:]]username$value ]] && user=${BASH_REMATCH[1]} && [[ $jaas =~ [[:space:]]password$value ]]; then
        password=${BASH_REMATCH[1]}
      elif [[ $jaas =~ [[:space:]]user_([^=[:space:]]+)$value ]]; then
        user=${BASH_REMATCH[1]} password=${BASH_REMATCH[2]}
      else
        return 1
      fi
    }

    # If the listener demands a client certificate, the hooks use that of the server, as other brokers do.
    set_up_tls() {
      uses_tls=true
      [ "$(listener_setting "$1" ssl.client.auth)" = required ] || return 0
      key_store=$(server_path "$(listener_setting "$1" ssl.keystore.location)")
      key_store_password=$(listener_setting "$1" ssl.keystore.password) key_password=$(listener_setting "$1" ssl.key.password)
    }

    # use_listener NAME sets `listener`, `host` and `port`. It fails if there is no such listener, or if the hooks cannot log in to it.
    use_listener() {
      local listeners=${settings[listeners]:-PLAINTEXT://:9092} protocol
      listeners=${listeners^^}
      [[ ,${listeners// /} =~ ,$1:..([^,]*):([0-9]+) ]] || return 1
      listener=$1 port=${BASH_REMATCH[2]} host=$(local_address "${BASH_REMATCH[1],,}")
      protocol=$(protocol_of "$1") user='' uses_tls=false key_store=''
      if [[ $protocol = *SSL ]]; then set_up_tls "$1"; fi
      [[ $protocol != SASL_* ]] || find_login "$1"
    }

    # The listener between brokers comes first, because ACLs have to allow its user the most. A server that is no broker has only that of the controllers.
    choose_listener() {
      local name names for_controllers=${settings[controller.listener.names]:-}
      names=${settings[listeners]:-PLAINTEXT://:9092}
      for_controllers=${for_controllers^^}
      is_broker || { use_listener "${for_controllers%%,*}"; return; }
      names=${settings[inter.broker.listener.name]:-${settings[security.inter.broker.protocol]:-PLAINTEXT}},$names
      while read -r name; do
        name=${name%%:*}
        if [[ ,$for_controllers, != *,$name,* ]] && use_listener "$name"; then return 0; fi
      done < <(echo "${names^^}" | tr , '\n')
      return 1
    }

    no_listener="Each listener demands a SASL login that the hooks cannot use. Let one offer the mechanism PLAIN with a user in its JAAS configuration, or add and advertise one without SASL on 127.0.0.1."

    TOO_LARGE=3 LOGIN_REJECTED=4

    # exchange COMMAND... sends what the command writes, and leaves the size of the response in `received`.
    exchange() {
      { put_int32 "$("$@" | wc -c)" && "$@"; } | cat >&3 2> /dev/null
      # A server that expects TLS answers with an alert, whose first bytes would be a size of over 300 MB.
      receive_int32 && ((received > 0 && received < 1 << 28))
    }

    put_handshake_request() { put_header 17 1; put_string PLAIN; }

    put_login_request() { put_header 36 0; put_int32 $((2 + ${#user} + ${#password})); printf '\0%s\0%s' "$user" "$password"; }

    # Both responses have an error code after the correlation id.
    log_in() {
      local step
      for step in put_handshake_request put_login_request; do
        exchange "$step" && receive_bytes "$received" || return 1
        ((bytes[4] + bytes[5] == 0)) || return $LOGIN_REJECTED
      done
    }

    # This replaces the function above, which has neither TLS nor SASL. It ends with 1, TOO_LARGE or LOGIN_REJECTED if it fails.
    request() (
      open_connection "$1" "$port" || exit 1
      if [ -n "$user" ]; then log_in || exit; fi
      exchange "${@:2}" || exit 1
      ((received <= largest_response)) || exit $TOO_LARGE
      head -c "$received" <&4 | od -An -v -tu1
    )

    # read_metadata [TOPIC...] leaves the lines of `decode_metadata` in `cluster`, and fails like `request`.
    read_metadata() {
      cluster=$(request "$host" put_metadata_request "$@") || return
      cluster=$(printf '%s\n' "$cluster" | decode_metadata)
    }

    # query PROGRAM runs an awk program on `cluster`, in which `me` is the id of this node.
    query() { select_from "$cluster" "$1" -v me="$node_id"; }

    # Prints the hosts that may know the state of the KRaft quorum. A broker forwards the question, and of the controllers only the leader answers it.
    quorum_hosts() {
      echo "$host"
      is_broker || echo "${settings[controller.quorum.voters]:-${settings[controller.quorum.bootstrap.servers]:-}}" | tr , '\n' | sed 's/.*@//; s/:[0-9]* *$//'
    }

    # Prints the high watermark of the metadata log, and the offset up to which this node has it as a voter, or -1.
    describe_quorum() {
      local candidate
      for candidate in $(quorum_hosts); do
        request "$candidate" put_quorum_request | awk -v me="$node_id" "$decoder"'
          BEGIN {
            skip(5); error = integer(2); own = -1
            # Error 31 is CLUSTER_AUTHORIZATION_FAILED, which only a controller that runs can send.
            if (error == 31) { print 0, own; exit }
            if (error) exit 1
            skip(25)
            if (integer(2)) exit 1
            skip(8); committed = integer(8)
            for (voters = byte() - 1; voters > 0; voters--) { id = int32(); offset = integer(8); skip(1); if (id == me) own = offset }
            printf "%.0f %.0f\n", committed, own
          }' && return
      done
      return 1
    }

    # explain STATUS prints why a request has failed.
    explain() {
      if [ "$1" = $LOGIN_REJECTED ]; then
        echo "The listener $listener rejects the user $user, whose password is from the server's JAAS configuration."
      else
        echo "Kafka does not answer on the listener $listener (port $port) in $GUARDIAN_POD.$(tls_advice)"
      fi
    }

    # A list of all topics omits those that ACLs hide, but a request by name gets error 29, TOPIC_AUTHORIZATION_FAILED. The topic need not exist.
    topics_are_hidden() { read_metadata any-topic && [ -n "$(query '$1 == "topic" && $3 == 29')" ]; }

    hidden_topics="ACLs hide topics from the hooks. Allow the user with which brokers log in to each other the operation Describe on all topics."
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
    topic=guardian-drill
    patience=3

    # The clients' pod has no server. It takes the first user from the variables of the chart, and tries TLS if the port does not answer without.
    find_service() {
      host=$GUARDIAN_HOST port=${DRILL_PORT:-9092}
      user=$(first_secret KAFKA_CLIENT_USER KAFKA_CLIENT_USERS) password=$(first_secret KAFKA_CLIENT_PASSWORD)
      user=${user%%[,;]*} password=${password:-$(first_secret KAFKA_CLIENT_PASSWORDS | sed 's/[,;].*//')}
      [ -n "$password" ] || user=''
      if read_metadata $topic; then return; fi
      find_mounted_certificate
      uses_tls=true CLIENT_CERTIFICATE_FILE=${CLIENT_CERTIFICATE_FILE:-$mounted_certificate} CLIENT_KEY_FILE=${CLIENT_KEY_FILE:-$mounted_key}
      read_metadata $topic || fail "$host does not answer on port $port, or rejects the login${user:+ of $user}"
    }

    put_bytes() { printf %b "$(printf '\\x%02x' "$@")"; }

    crc32c() {
      local crc=4294967295 byte
      for byte; do
        crc=$((crc ^ byte))
        for _ in 1 2 3 4 5 6 7 8; do crc=$((crc >> 1 ^ (crc & 1) * 0x82f63b78)); done
      done
      echo $((crc ^ 4294967295))
    }

    # put_creation_request REPLICAS is CreateTopics, version 2, without assignments and settings.
    put_creation_request() {
      put_header 19 2; put_int32 1; put_string $topic; put_int32 1; put_int16 "$1"; put_int32 0; put_int32 0; put_int32 2000; put_bytes 0
    }

    # Produce, version 3, with acks=all and one batch. `batch` has its bytes after the checksum.
    put_produce_request() {
      put_header 0 3; put_int16 -1; put_int16 -1; put_int32 2000
      put_int32 1; put_string $topic; put_int32 1; put_int32 0
      put_int32 $((21 + ${#batch[@]})); put_int32 0; put_int32 0; put_int32 $((9 + ${#batch[@]})); put_int32 -1; put_bytes 2
      put_int32 "$checksum"; put_bytes "${batch[@]}"
    }

    # The client starts together with the brokers. It gives the others a minute to register after the first one has answered.
    more_brokers_may_come() {
      local mark=/guardian/first-answer
      [ -s $mark ] || date +%s > $mark
      (($(date +%s) < $(< $mark) + 60))
    }

    # The topic gets three replicas, or one on each broker.
    create_missing_topic() {
      local brokers
      [[ $cluster != *$'\n'partition* ]] || return 0
      brokers=$(echo "$cluster" | grep -c ^broker)
      if ((brokers < 3)) && more_brokers_may_come; then fail "Waiting for three brokers before the topic $topic is created"; fi
      request "$host" put_creation_request $((brokers < 3 ? brokers : 3)) > /dev/null
      fail "The topic $topic does not exist yet"
    }

    # produce TEXT sends one record to the leader of the partition.
    produce() {
      local leader error
      leader=$(echo "$cluster" | awk '$1 == "broker" { host[$2] = $3 } $1 == "partition" { print host[$4] }')
      [ -n "$leader" ] || fail "$host names no leader for the topic $topic"
      # The batch has no compression, no timestamps and no producer id. Its record has no key and no headers, and lengths are doubled.
      batch=(0 0 0 0 0 0 $(printf '255 %.0s' {1..30}) 0 0 0 1 $((2 * (${#1} + 6))) 0 0 0 1 $((2 * ${#1})) $(printf %s "$1" | od -An -tu1) 0)
      checksum=$(crc32c "${batch[@]}")
      error=$(request "$leader" put_produce_request | awk "$decoder"'BEGIN { skip(8); string(); skip(8); print integer(2) }') ||
        fail "$leader does not answer"
      [ "$error" = 0 ] || fail "$leader answers with the error code $error"
    }

    list_numbers() {
      local folder
      if [ -n "$(query 'is_partition && !has(replicas, me)')" ]; then echo none; return; fi
      for folder in "${log_folders[@]}"; do
        if [ -d "$folder/$topic-0" ]; then cat "$folder/$topic-0"/*.log; fi
      done | tr -c '<>0-9' '\n' | grep -o '<[0-9]*>' | tr -d '<>'
    }

    if [ "$GUARDIAN_HOOK" = drill.write ]; then
      find_service
      create_missing_topic
      produce "<$GUARDIAN_NUMBER>"
      exit
    fi
    require_server
    choose_listener || fail "$no_listener"
    read_metadata $topic || fail "$(explain $?)"
    case $GUARDIAN_HOOK in
    drill.list) list_numbers;;
    drill.members)
      [ -z "$(query is_under_replicated)" ] || fail "The topic $topic is under-replicated"
      echo "$cluster" | grep ^broker;;
    esac
