# Policy for the StatefulSet opensearch, with OpenSearch 2 or 3. Apply it before the StatefulSet.
# The chart forms the cluster. The policy updates the cluster manager last, waits for the shards, and moves them away before a scale-in.
# An index without replicas is unavailable while its node restarts. OpenSearch cannot be downgraded, so an update has no way back.
apiVersion: v1
kind: ConfigMap
metadata:
  name: opensearch-policy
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
        app: opensearch
    protect:
      # A shard with one replica can miss only one node, however many nodes there are.
      quorum: all-but-one
      disruptionBudget: true
    role: {script: role.sh, every: 5s}
    writes: {script: writes.sh, every: 15s, timeout: 12s}
    identity: {script: identity.sh, on: "role:manager"}
    update: {strategy: guarded, last: "role:manager"}
    hooks:
      rejoin: {script: rejoin.sh, firstStart: true, timeout: 10m, retries: 72, backoff: 1s}
      # The node with the other copy may belong to another StatefulSet, or may have failed since the last `rejoin`.
      beforeUpdate: {script: may-stop.sh, idempotent: true, timeout: 10m, retries: 72, backoff: 1s}
      leave: {script: leave.sh, idempotent: true, timeout: 10m, retries: 72, backoff: 1s}
      afterLeave: {script: after-leave.sh, idempotent: true, timeout: 2m}
    tasks:
      preflight: {script: preflight.sh}
    metrics:
    - name: opensearch_unassigned_shards
      type: gauge
      help: Copies of shards that no node has
      script: metrics.sh
      every: 30s
    - name: opensearch_nodes
      type: gauge
      help: Nodes in the cluster
      script: metrics.sh
      every: 30s
    drill:
      write: {script: drill.sh}
      list: {script: drill.sh}
      members: {script: drill.sh}
  role.sh: |
    #!/bin/bash
    # Prints `manager` in the elected cluster manager, and otherwise `member`.
    set -eu
    # Calls the REST API with curl, with or without TLS, and with the first login of the pod that the node accepts.
    export LC_ALL=C
    host=127.0.0.1
    # After these seconds, a hook that waits fails, so that `guardian status` shows the reason. The guardian then repeats it.
    : "${PATIENCE:=300}"

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints each login that the pod offers as USER:PASSWORD, and then an empty line for no login.
    logins() {
      local user=${HOOK_USER:-${OPENSEARCH_USERNAME:-admin}} name file
      if [ -n "${HOOK_PASSWORD_FILE:-}" ]; then echo "$user:$(< "$HOOK_PASSWORD_FILE")"; fi
      for name in OPENSEARCH_PASSWORD OPENSEARCH_INITIAL_ADMIN_PASSWORD; do
        file=${name}_FILE
        if [ -n "${!name:-}" ]; then echo "$user:${!name}"; elif [ -r "${!file:-}" ]; then echo "$user:$(< "${!file}")"; fi
      done
      echo
    }

    # send METHOD PATH [JSON] sets `status` and `answer`. The status is 000 without an answer. The password reaches curl through a pipe, and is no
    # argument. The certificate is not verified, because it rarely names 127.0.0.1.
    send() {
      local quoted=${login//\\/\\\\}
      answer=$(curl --silent --insecure --noproxy '*' --max-time "${seconds:-10}" --write-out '\n%{http_code}' --config - --request "$1" \
        ${CLIENT_CERTIFICATE_FILE:+--cert "$CLIENT_CERTIFICATE_FILE"} ${CLIENT_KEY_FILE:+--key "$CLIENT_KEY_FILE"} \
        ${3:+--header 'Content-Type: application/json' --data "$3"} "$scheme://$host:${HOOK_PORT:-9200}/$2" \
        < <([ -z "$login" ] || printf 'user = "%s"\n' "${quoted//\"/\\\"}")) || answer=$'\n000'
      status=${answer##*$'\n'} answer=${answer%$'\n'*}
    }

    # Like `send`, but fails with the reason in `problem` unless the request has succeeded.
    ask() {
      send "$@"
      [[ $status != 2* ]] || return 0
      problem="OpenSearch answers $1 ${2%%\?*} with $status ${answer:0:300}"
      [ "$status" != 000 ] || problem="OpenSearch does not answer $1 ${2%%\?*} on port ${HOOK_PORT:-9200}"
      return 1
    }

    # value KEY prints the first number or text with this key in `answer`.
    value() {
      if [[ $answer =~ \"$1\":\"([^\"]*) || $answer =~ \"$1\":([0-9a-z]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Finds the scheme and the login, and sets `node` to the name of the node that answers.
    connect() {
      for scheme in https http; do
        while IFS='' read -r login; do
          if ask GET '?filter_path=name&pretty=false'; then
            node=$(value name)
            return
          fi
          [ "$status" = 401 ] || [ "$status" = 403 ] || break
          problem="OpenSearch refuses each login of the hooks. Set OPENSEARCH_PASSWORD in the container, or with.passwordFile and with.user in the policy"
        done < <(logins)
        [ "$status" = 000 ] || break
      done
      return 1
    }

    connect || fail "$problem."
    ask GET '_cat/cluster_manager?h=node&local=true' || fail "$problem."
    if [ "${answer//[[:space:]]/}" = "$node" ]; then echo manager; else echo member; fi
  rejoin.sh: |
    #!/bin/bash
    # Waits until this node is in the cluster, and the missing copies of shards are back. Updates and drains of the other pods wait for that.
    # It does not wait for the status green, which a cluster with too few nodes or with two versions never reaches.
    set -eu
    # Calls the REST API with curl, with or without TLS, and with the first login of the pod that the node accepts.
    export LC_ALL=C
    host=127.0.0.1
    # After these seconds, a hook that waits fails, so that `guardian status` shows the reason. The guardian then repeats it.
    : "${PATIENCE:=300}"

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints each login that the pod offers as USER:PASSWORD, and then an empty line for no login.
    logins() {
      local user=${HOOK_USER:-${OPENSEARCH_USERNAME:-admin}} name file
      if [ -n "${HOOK_PASSWORD_FILE:-}" ]; then echo "$user:$(< "$HOOK_PASSWORD_FILE")"; fi
      for name in OPENSEARCH_PASSWORD OPENSEARCH_INITIAL_ADMIN_PASSWORD; do
        file=${name}_FILE
        if [ -n "${!name:-}" ]; then echo "$user:${!name}"; elif [ -r "${!file:-}" ]; then echo "$user:$(< "${!file}")"; fi
      done
      echo
    }

    # send METHOD PATH [JSON] sets `status` and `answer`. The status is 000 without an answer. The password reaches curl through a pipe, and is no
    # argument. The certificate is not verified, because it rarely names 127.0.0.1.
    send() {
      local quoted=${login//\\/\\\\}
      answer=$(curl --silent --insecure --noproxy '*' --max-time "${seconds:-10}" --write-out '\n%{http_code}' --config - --request "$1" \
        ${CLIENT_CERTIFICATE_FILE:+--cert "$CLIENT_CERTIFICATE_FILE"} ${CLIENT_KEY_FILE:+--key "$CLIENT_KEY_FILE"} \
        ${3:+--header 'Content-Type: application/json' --data "$3"} "$scheme://$host:${HOOK_PORT:-9200}/$2" \
        < <([ -z "$login" ] || printf 'user = "%s"\n' "${quoted//\"/\\\"}")) || answer=$'\n000'
      status=${answer##*$'\n'} answer=${answer%$'\n'*}
    }

    # Like `send`, but fails with the reason in `problem` unless the request has succeeded.
    ask() {
      send "$@"
      [[ $status != 2* ]] || return 0
      problem="OpenSearch answers $1 ${2%%\?*} with $status ${answer:0:300}"
      [ "$status" != 000 ] || problem="OpenSearch does not answer $1 ${2%%\?*} on port ${HOOK_PORT:-9200}"
      return 1
    }

    # value KEY prints the first number or text with this key in `answer`.
    value() {
      if [[ $answer =~ \"$1\":\"([^\"]*) || $answer =~ \"$1\":([0-9a-z]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Finds the scheme and the login, and sets `node` to the name of the node that answers.
    connect() {
      for scheme in https http; do
        while IFS='' read -r login; do
          if ask GET '?filter_path=name&pretty=false'; then
            node=$(value name)
            return
          fi
          [ "$status" = 401 ] || [ "$status" = 403 ] || break
          problem="OpenSearch refuses each login of the hooks. Set OPENSEARCH_PASSWORD in the container, or with.passwordFile and with.user in the policy"
        done < <(logins)
        [ "$status" = 000 ] || break
      done
      return 1
    }

    # wait_until COMMAND repeats a command that explains its failure in `problem`.
    wait_until() {
      local end=$(($(date +%s) + PATIENCE))
      until "$@"; do
        [ "$(date +%s)" -lt $end ] || fail "$problem."
        sleep 1
      done
    }
    # Reads where the copies of each shard are.

    # Sets `data_nodes`, and `is_recovering` to whether OpenSearch is about to restore a missing copy.
    read_health() {
      ask GET '_cluster/health?wait_for_events=languid&timeout=5s&cluster_manager_timeout=5s' || return 1
      data_nodes=$(value number_of_data_nodes) is_recovering=true
      [ "$(value initializing_shards)$(value delayed_unassigned_shards)$(value number_of_in_flight_fetch)" != 000 ] || is_recovering=false
    }

    # read_shards NODE counts the `started` and the `missing` copies of each shard, and lists those on this node in `own`. A shard is named INDEX/NUMBER.
    read_shards() {
      local index number state holder
      declare -gA started=() missing=()
      own=()
      seconds=60 ask GET '_cat/shards?h=index,shard,state,node' || return 1
      while read -r index number state holder _; do
        case $state in
          STARTED | RELOCATING) started[$index/$number]=$((${started[$index/$number]:-0} + 1));;
          INITIALIZING | UNASSIGNED) missing[$index/$number]=1;;
        esac
        if [ "$holder" = "$1" ]; then own+=("$index/$number"); fi
      done <<< "$answer"
    }

    # some SHARD... names the first few shards.
    some() {
      if [ $# -le 3 ]; then echo "$*"; else echo "${*:1:3} and $(($# - 3)) more"; fi
    }
    # The list of nodes that must not have shards. Beside a node's name, the hooks add guardian:NAME, so that they remove only their own entries.
    EXCLUDED=cluster.routing.allocation.exclude._name

    # Sets `excluded` to the list, and `scope` to the kind of setting that is in force.
    read_excluded() {
      ask GET '_cluster/settings?flat_settings=true' || return 1
      if [[ ${answer#*'"transient":'} = *"\"$EXCLUDED\""* ]]; then scope=transient answer=${answer#*'"transient":'}; else scope=persistent; fi
      excluded=$(value "$EXCLUDED")
    }

    write_excluded() {
      local json=null
      [ -z "$1" ] || json=\"$1\"
      ask PUT _cluster/settings "{\"$scope\": {\"$EXCLUDED\": $json}}"
    }

    exclude() {
      read_excluded || return 1
      [[ ,$excluded, = *",$1,guardian:$1,"* ]] || write_excluded "${excluded:+$excluded,}$1,guardian:$1"
    }

    # readmit NODE undoes what `leave` has done, so that a node with this name gets shards and a vote again.
    readmit() {
      read_excluded || return 1
      local list=,$excluded,
      [[ $list = *",$1,guardian:$1,"* ]] || return 0
      list=${list/",$1,guardian:$1,"/,} list=${list#,}
      ask DELETE '_cluster/voting_config_exclusions?wait_for_removal=false' && write_excluded "${list%,}"
    }

    # OpenSearch copies no shard from a newer node to an older one, so only the rest of the update can bring such a replica back.
    has_one_version() {
      ask GET '_cat/nodes?h=version' || return 0
      [ "$(echo "$answer" | sort -u | grep -c .)" = 1 ]
    }

    has_recovered() {
      local shard alone=()
      connect && readmit "$node" && read_health || return 1
      problem="OpenSearch is still recovering shards. GET _cat/recovery?active_only shows the progress"
      ! $is_recovering && read_shards "$node" || return 1
      for shard in "${!missing[@]}"; do
        if [ "${started[$shard]:-0}" = 1 ]; then alone+=("$shard"); fi
      done
      if [ ${#alone[@]} != 0 ] && [ "$data_nodes" -gt 1 ] && has_one_version; then
        problem="Only one node has $(some "${alone[@]}"), and no replica is being made. GET _cluster/allocation/explain says why"
        return 1
      fi
    }

    wait_until has_recovered
    [ ${#missing[@]} = 0 ] || echo "Warning: OpenSearch cannot assign all copies of $(some "${!missing[@]}")."
  may-stop.sh: |
    #!/bin/bash
    # Waits until no other copy of this node's shards is missing, as far as such a copy can exist.
    set -eu
    # Calls the REST API with curl, with or without TLS, and with the first login of the pod that the node accepts.
    export LC_ALL=C
    host=127.0.0.1
    # After these seconds, a hook that waits fails, so that `guardian status` shows the reason. The guardian then repeats it.
    : "${PATIENCE:=300}"

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints each login that the pod offers as USER:PASSWORD, and then an empty line for no login.
    logins() {
      local user=${HOOK_USER:-${OPENSEARCH_USERNAME:-admin}} name file
      if [ -n "${HOOK_PASSWORD_FILE:-}" ]; then echo "$user:$(< "$HOOK_PASSWORD_FILE")"; fi
      for name in OPENSEARCH_PASSWORD OPENSEARCH_INITIAL_ADMIN_PASSWORD; do
        file=${name}_FILE
        if [ -n "${!name:-}" ]; then echo "$user:${!name}"; elif [ -r "${!file:-}" ]; then echo "$user:$(< "${!file}")"; fi
      done
      echo
    }

    # send METHOD PATH [JSON] sets `status` and `answer`. The status is 000 without an answer. The password reaches curl through a pipe, and is no
    # argument. The certificate is not verified, because it rarely names 127.0.0.1.
    send() {
      local quoted=${login//\\/\\\\}
      answer=$(curl --silent --insecure --noproxy '*' --max-time "${seconds:-10}" --write-out '\n%{http_code}' --config - --request "$1" \
        ${CLIENT_CERTIFICATE_FILE:+--cert "$CLIENT_CERTIFICATE_FILE"} ${CLIENT_KEY_FILE:+--key "$CLIENT_KEY_FILE"} \
        ${3:+--header 'Content-Type: application/json' --data "$3"} "$scheme://$host:${HOOK_PORT:-9200}/$2" \
        < <([ -z "$login" ] || printf 'user = "%s"\n' "${quoted//\"/\\\"}")) || answer=$'\n000'
      status=${answer##*$'\n'} answer=${answer%$'\n'*}
    }

    # Like `send`, but fails with the reason in `problem` unless the request has succeeded.
    ask() {
      send "$@"
      [[ $status != 2* ]] || return 0
      problem="OpenSearch answers $1 ${2%%\?*} with $status ${answer:0:300}"
      [ "$status" != 000 ] || problem="OpenSearch does not answer $1 ${2%%\?*} on port ${HOOK_PORT:-9200}"
      return 1
    }

    # value KEY prints the first number or text with this key in `answer`.
    value() {
      if [[ $answer =~ \"$1\":\"([^\"]*) || $answer =~ \"$1\":([0-9a-z]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Finds the scheme and the login, and sets `node` to the name of the node that answers.
    connect() {
      for scheme in https http; do
        while IFS='' read -r login; do
          if ask GET '?filter_path=name&pretty=false'; then
            node=$(value name)
            return
          fi
          [ "$status" = 401 ] || [ "$status" = 403 ] || break
          problem="OpenSearch refuses each login of the hooks. Set OPENSEARCH_PASSWORD in the container, or with.passwordFile and with.user in the policy"
        done < <(logins)
        [ "$status" = 000 ] || break
      done
      return 1
    }

    # wait_until COMMAND repeats a command that explains its failure in `problem`.
    wait_until() {
      local end=$(($(date +%s) + PATIENCE))
      until "$@"; do
        [ "$(date +%s)" -lt $end ] || fail "$problem."
        sleep 1
      done
    }
    # Reads where the copies of each shard are.

    # Sets `data_nodes`, and `is_recovering` to whether OpenSearch is about to restore a missing copy.
    read_health() {
      ask GET '_cluster/health?wait_for_events=languid&timeout=5s&cluster_manager_timeout=5s' || return 1
      data_nodes=$(value number_of_data_nodes) is_recovering=true
      [ "$(value initializing_shards)$(value delayed_unassigned_shards)$(value number_of_in_flight_fetch)" != 000 ] || is_recovering=false
    }

    # read_shards NODE counts the `started` and the `missing` copies of each shard, and lists those on this node in `own`. A shard is named INDEX/NUMBER.
    read_shards() {
      local index number state holder
      declare -gA started=() missing=()
      own=()
      seconds=60 ask GET '_cat/shards?h=index,shard,state,node' || return 1
      while read -r index number state holder _; do
        case $state in
          STARTED | RELOCATING) started[$index/$number]=$((${started[$index/$number]:-0} + 1));;
          INITIALIZING | UNASSIGNED) missing[$index/$number]=1;;
        esac
        if [ "$holder" = "$1" ]; then own+=("$index/$number"); fi
      done <<< "$answer"
    }

    # some SHARD... names the first few shards.
    some() {
      if [ $# -le 3 ]; then echo "$*"; else echo "${*:1:3} and $(($# - 3)) more"; fi
    }

    # A copy that OpenSearch cannot assign, although all nodes are there, is waited for only if this node has the last one.
    must_wait_for() {
      local copies=${started[$1]:-0}
      [ -n "${missing[$1]:-}" ] || return 1
      $is_recovering || [ "$data_nodes" -lt "$GUARDIAN_REPLICAS" ] || { [ "$copies" -le 1 ] && [ "$data_nodes" -gt 1 ]; }
    }

    may_stop() {
      local shard awaited=()
      connect && read_health && read_shards "$node" || return 1
      for shard in "${own[@]}"; do
        if must_wait_for "$shard"; then awaited+=("$shard"); fi
      done
      problem="$node must not stop, because another copy of $(some "${awaited[@]}") is missing. GET _cluster/allocation/explain says why"
      [ ${#awaited[@]} = 0 ]
    }

    wait_until may_stop
    alone=()
    for shard in "${own[@]}"; do
      if [ "${started[$shard]:-0}" -le 1 ]; then alone+=("$shard"); fi
    done
    [ ${#alone[@]} = 0 ] || echo "Warning: $node has the only copy of $(some "${alone[@]}"). These shards are unavailable until it is back."
  leave.sh: |
    #!/bin/bash
    # Moves the shards and the vote of a node to the others, before a scale-in removes its pod.
    set -eu
    # Calls the REST API with curl, with or without TLS, and with the first login of the pod that the node accepts.
    export LC_ALL=C
    host=127.0.0.1
    # After these seconds, a hook that waits fails, so that `guardian status` shows the reason. The guardian then repeats it.
    : "${PATIENCE:=300}"

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints each login that the pod offers as USER:PASSWORD, and then an empty line for no login.
    logins() {
      local user=${HOOK_USER:-${OPENSEARCH_USERNAME:-admin}} name file
      if [ -n "${HOOK_PASSWORD_FILE:-}" ]; then echo "$user:$(< "$HOOK_PASSWORD_FILE")"; fi
      for name in OPENSEARCH_PASSWORD OPENSEARCH_INITIAL_ADMIN_PASSWORD; do
        file=${name}_FILE
        if [ -n "${!name:-}" ]; then echo "$user:${!name}"; elif [ -r "${!file:-}" ]; then echo "$user:$(< "${!file}")"; fi
      done
      echo
    }

    # send METHOD PATH [JSON] sets `status` and `answer`. The status is 000 without an answer. The password reaches curl through a pipe, and is no
    # argument. The certificate is not verified, because it rarely names 127.0.0.1.
    send() {
      local quoted=${login//\\/\\\\}
      answer=$(curl --silent --insecure --noproxy '*' --max-time "${seconds:-10}" --write-out '\n%{http_code}' --config - --request "$1" \
        ${CLIENT_CERTIFICATE_FILE:+--cert "$CLIENT_CERTIFICATE_FILE"} ${CLIENT_KEY_FILE:+--key "$CLIENT_KEY_FILE"} \
        ${3:+--header 'Content-Type: application/json' --data "$3"} "$scheme://$host:${HOOK_PORT:-9200}/$2" \
        < <([ -z "$login" ] || printf 'user = "%s"\n' "${quoted//\"/\\\"}")) || answer=$'\n000'
      status=${answer##*$'\n'} answer=${answer%$'\n'*}
    }

    # Like `send`, but fails with the reason in `problem` unless the request has succeeded.
    ask() {
      send "$@"
      [[ $status != 2* ]] || return 0
      problem="OpenSearch answers $1 ${2%%\?*} with $status ${answer:0:300}"
      [ "$status" != 000 ] || problem="OpenSearch does not answer $1 ${2%%\?*} on port ${HOOK_PORT:-9200}"
      return 1
    }

    # value KEY prints the first number or text with this key in `answer`.
    value() {
      if [[ $answer =~ \"$1\":\"([^\"]*) || $answer =~ \"$1\":([0-9a-z]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Finds the scheme and the login, and sets `node` to the name of the node that answers.
    connect() {
      for scheme in https http; do
        while IFS='' read -r login; do
          if ask GET '?filter_path=name&pretty=false'; then
            node=$(value name)
            return
          fi
          [ "$status" = 401 ] || [ "$status" = 403 ] || break
          problem="OpenSearch refuses each login of the hooks. Set OPENSEARCH_PASSWORD in the container, or with.passwordFile and with.user in the policy"
        done < <(logins)
        [ "$status" = 000 ] || break
      done
      return 1
    }

    # wait_until COMMAND repeats a command that explains its failure in `problem`.
    wait_until() {
      local end=$(($(date +%s) + PATIENCE))
      until "$@"; do
        [ "$(date +%s)" -lt $end ] || fail "$problem."
        sleep 1
      done
    }
    # Reads where the copies of each shard are.

    # Sets `data_nodes`, and `is_recovering` to whether OpenSearch is about to restore a missing copy.
    read_health() {
      ask GET '_cluster/health?wait_for_events=languid&timeout=5s&cluster_manager_timeout=5s' || return 1
      data_nodes=$(value number_of_data_nodes) is_recovering=true
      [ "$(value initializing_shards)$(value delayed_unassigned_shards)$(value number_of_in_flight_fetch)" != 000 ] || is_recovering=false
    }

    # read_shards NODE counts the `started` and the `missing` copies of each shard, and lists those on this node in `own`. A shard is named INDEX/NUMBER.
    read_shards() {
      local index number state holder
      declare -gA started=() missing=()
      own=()
      seconds=60 ask GET '_cat/shards?h=index,shard,state,node' || return 1
      while read -r index number state holder _; do
        case $state in
          STARTED | RELOCATING) started[$index/$number]=$((${started[$index/$number]:-0} + 1));;
          INITIALIZING | UNASSIGNED) missing[$index/$number]=1;;
        esac
        if [ "$holder" = "$1" ]; then own+=("$index/$number"); fi
      done <<< "$answer"
    }

    # some SHARD... names the first few shards.
    some() {
      if [ $# -le 3 ]; then echo "$*"; else echo "${*:1:3} and $(($# - 3)) more"; fi
    }
    # The list of nodes that must not have shards. Beside a node's name, the hooks add guardian:NAME, so that they remove only their own entries.
    EXCLUDED=cluster.routing.allocation.exclude._name

    # Sets `excluded` to the list, and `scope` to the kind of setting that is in force.
    read_excluded() {
      ask GET '_cluster/settings?flat_settings=true' || return 1
      if [[ ${answer#*'"transient":'} = *"\"$EXCLUDED\""* ]]; then scope=transient answer=${answer#*'"transient":'}; else scope=persistent; fi
      excluded=$(value "$EXCLUDED")
    }

    write_excluded() {
      local json=null
      [ -z "$1" ] || json=\"$1\"
      ask PUT _cluster/settings "{\"$scope\": {\"$EXCLUDED\": $json}}"
    }

    exclude() {
      read_excluded || return 1
      [[ ,$excluded, = *",$1,guardian:$1,"* ]] || write_excluded "${excluded:+$excluded,}$1,guardian:$1"
    }

    # A shard that every other data node has already cannot move, and need not.
    has_moved_shards() {
      local shard left=()
      exclude "$GUARDIAN_ABOUT" && read_health && read_shards "$GUARDIAN_ABOUT" || return 1
      for shard in "${own[@]}"; do
        if [ "$data_nodes" = 1 ] || [ "${started[$shard]:-0}" -lt "$data_nodes" ]; then left+=("$shard"); fi
      done
      problem="$GUARDIAN_ABOUT still has $(some "${left[@]}"). If they do not move, GET _cluster/allocation/explain says why"
      [ ${#left[@]} = 0 ]
    }

    # A node that is down may have the last copy of a shard, and its volume may be deleted with its pod.
    has_no_lost_shard() {
      local shard lost=()
      for shard in "${!missing[@]}"; do
        [ -n "${started[$shard]:-}" ] || lost+=("$shard")
      done
      problem="No running node has $(some "${lost[@]}"). Start $GUARDIAN_ABOUT, which may have them, or delete these indexes"
      [ ${#lost[@]} = 0 ] || [ "$GUARDIAN_ABOUT" = "$node" ]
    }

    has_left() {
      connect || return 1
      [[ $GUARDIAN_ABOUT != "$GUARDIAN_POD" || $node = "$GUARDIAN_POD" ]] || fail "The node in $GUARDIAN_POD is named $node. Set node.name to the name of the pod."
      has_moved_shards && has_no_lost_shard && seconds=35 ask POST "_cluster/voting_config_exclusions?node_names=$GUARDIAN_ABOUT"
    }

    wait_until has_left
    [ ${#own[@]} = 0 ] || echo "Warning: too few nodes remain for the replicas of $(some "${own[@]}"). Lower their number_of_replicas."
  after-leave.sh: |
    #!/bin/bash
    # Removes the exclusions of a node whose pod is gone. Otherwise, a later pod with its name would get no shards.
    set -eu
    # Calls the REST API with curl, with or without TLS, and with the first login of the pod that the node accepts.
    export LC_ALL=C
    host=127.0.0.1
    # After these seconds, a hook that waits fails, so that `guardian status` shows the reason. The guardian then repeats it.
    : "${PATIENCE:=300}"

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints each login that the pod offers as USER:PASSWORD, and then an empty line for no login.
    logins() {
      local user=${HOOK_USER:-${OPENSEARCH_USERNAME:-admin}} name file
      if [ -n "${HOOK_PASSWORD_FILE:-}" ]; then echo "$user:$(< "$HOOK_PASSWORD_FILE")"; fi
      for name in OPENSEARCH_PASSWORD OPENSEARCH_INITIAL_ADMIN_PASSWORD; do
        file=${name}_FILE
        if [ -n "${!name:-}" ]; then echo "$user:${!name}"; elif [ -r "${!file:-}" ]; then echo "$user:$(< "${!file}")"; fi
      done
      echo
    }

    # send METHOD PATH [JSON] sets `status` and `answer`. The status is 000 without an answer. The password reaches curl through a pipe, and is no
    # argument. The certificate is not verified, because it rarely names 127.0.0.1.
    send() {
      local quoted=${login//\\/\\\\}
      answer=$(curl --silent --insecure --noproxy '*' --max-time "${seconds:-10}" --write-out '\n%{http_code}' --config - --request "$1" \
        ${CLIENT_CERTIFICATE_FILE:+--cert "$CLIENT_CERTIFICATE_FILE"} ${CLIENT_KEY_FILE:+--key "$CLIENT_KEY_FILE"} \
        ${3:+--header 'Content-Type: application/json' --data "$3"} "$scheme://$host:${HOOK_PORT:-9200}/$2" \
        < <([ -z "$login" ] || printf 'user = "%s"\n' "${quoted//\"/\\\"}")) || answer=$'\n000'
      status=${answer##*$'\n'} answer=${answer%$'\n'*}
    }

    # Like `send`, but fails with the reason in `problem` unless the request has succeeded.
    ask() {
      send "$@"
      [[ $status != 2* ]] || return 0
      problem="OpenSearch answers $1 ${2%%\?*} with $status ${answer:0:300}"
      [ "$status" != 000 ] || problem="OpenSearch does not answer $1 ${2%%\?*} on port ${HOOK_PORT:-9200}"
      return 1
    }

    # value KEY prints the first number or text with this key in `answer`.
    value() {
      if [[ $answer =~ \"$1\":\"([^\"]*) || $answer =~ \"$1\":([0-9a-z]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Finds the scheme and the login, and sets `node` to the name of the node that answers.
    connect() {
      for scheme in https http; do
        while IFS='' read -r login; do
          if ask GET '?filter_path=name&pretty=false'; then
            node=$(value name)
            return
          fi
          [ "$status" = 401 ] || [ "$status" = 403 ] || break
          problem="OpenSearch refuses each login of the hooks. Set OPENSEARCH_PASSWORD in the container, or with.passwordFile and with.user in the policy"
        done < <(logins)
        [ "$status" = 000 ] || break
      done
      return 1
    }

    # The list of nodes that must not have shards. Beside a node's name, the hooks add guardian:NAME, so that they remove only their own entries.
    EXCLUDED=cluster.routing.allocation.exclude._name

    # Sets `excluded` to the list, and `scope` to the kind of setting that is in force.
    read_excluded() {
      ask GET '_cluster/settings?flat_settings=true' || return 1
      if [[ ${answer#*'"transient":'} = *"\"$EXCLUDED\""* ]]; then scope=transient answer=${answer#*'"transient":'}; else scope=persistent; fi
      excluded=$(value "$EXCLUDED")
    }

    write_excluded() {
      local json=null
      [ -z "$1" ] || json=\"$1\"
      ask PUT _cluster/settings "{\"$scope\": {\"$EXCLUDED\": $json}}"
    }

    exclude() {
      read_excluded || return 1
      [[ ,$excluded, = *",$1,guardian:$1,"* ]] || write_excluded "${excluded:+$excluded,}$1,guardian:$1"
    }

    # readmit NODE undoes what `leave` has done, so that a node with this name gets shards and a vote again.
    readmit() {
      read_excluded || return 1
      local list=,$excluded,
      [[ $list = *",$1,guardian:$1,"* ]] || return 0
      list=${list/",$1,guardian:$1,"/,} list=${list#,}
      ask DELETE '_cluster/voting_config_exclusions?wait_for_removal=false' && write_excluded "${list%,}"
    }
    connect || fail "$problem."
    readmit "$GUARDIAN_ABOUT" || fail "$problem."
  writes.sh: |
    #!/bin/bash
    # Checks what makes OpenSearch refuse writes. It writes nothing, so that no index appears in the user's cluster.
    set -eu
    # Calls the REST API with curl, with or without TLS, and with the first login of the pod that the node accepts.
    export LC_ALL=C
    host=127.0.0.1
    # After these seconds, a hook that waits fails, so that `guardian status` shows the reason. The guardian then repeats it.
    : "${PATIENCE:=300}"

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints each login that the pod offers as USER:PASSWORD, and then an empty line for no login.
    logins() {
      local user=${HOOK_USER:-${OPENSEARCH_USERNAME:-admin}} name file
      if [ -n "${HOOK_PASSWORD_FILE:-}" ]; then echo "$user:$(< "$HOOK_PASSWORD_FILE")"; fi
      for name in OPENSEARCH_PASSWORD OPENSEARCH_INITIAL_ADMIN_PASSWORD; do
        file=${name}_FILE
        if [ -n "${!name:-}" ]; then echo "$user:${!name}"; elif [ -r "${!file:-}" ]; then echo "$user:$(< "${!file}")"; fi
      done
      echo
    }

    # send METHOD PATH [JSON] sets `status` and `answer`. The status is 000 without an answer. The password reaches curl through a pipe, and is no
    # argument. The certificate is not verified, because it rarely names 127.0.0.1.
    send() {
      local quoted=${login//\\/\\\\}
      answer=$(curl --silent --insecure --noproxy '*' --max-time "${seconds:-10}" --write-out '\n%{http_code}' --config - --request "$1" \
        ${CLIENT_CERTIFICATE_FILE:+--cert "$CLIENT_CERTIFICATE_FILE"} ${CLIENT_KEY_FILE:+--key "$CLIENT_KEY_FILE"} \
        ${3:+--header 'Content-Type: application/json' --data "$3"} "$scheme://$host:${HOOK_PORT:-9200}/$2" \
        < <([ -z "$login" ] || printf 'user = "%s"\n' "${quoted//\"/\\\"}")) || answer=$'\n000'
      status=${answer##*$'\n'} answer=${answer%$'\n'*}
    }

    # Like `send`, but fails with the reason in `problem` unless the request has succeeded.
    ask() {
      send "$@"
      [[ $status != 2* ]] || return 0
      problem="OpenSearch answers $1 ${2%%\?*} with $status ${answer:0:300}"
      [ "$status" != 000 ] || problem="OpenSearch does not answer $1 ${2%%\?*} on port ${HOOK_PORT:-9200}"
      return 1
    }

    # value KEY prints the first number or text with this key in `answer`.
    value() {
      if [[ $answer =~ \"$1\":\"([^\"]*) || $answer =~ \"$1\":([0-9a-z]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Finds the scheme and the login, and sets `node` to the name of the node that answers.
    connect() {
      for scheme in https http; do
        while IFS='' read -r login; do
          if ask GET '?filter_path=name&pretty=false'; then
            node=$(value name)
            return
          fi
          [ "$status" = 401 ] || [ "$status" = 403 ] || break
          problem="OpenSearch refuses each login of the hooks. Set OPENSEARCH_PASSWORD in the container, or with.passwordFile and with.user in the policy"
        done < <(logins)
        [ "$status" = 000 ] || break
      done
      return 1
    }

    seconds=3
    connect || fail "$problem."
    ask GET '_cluster/state/blocks?local=true' || fail "$problem."
    case $answer in
      *'"no cluster-manager"'* | *'"no master"'*) fail "OpenSearch has no cluster manager, because $node does not reach a majority of the voting nodes.";;
      *flood-stage*) fail "Indexes are read-only, because a disk is above the flood-stage watermark. Free some space, or grow the volumes.";;
      *'"cluster read-only'*) fail "The cluster is read-only. Remove the setting cluster.blocks.read_only.";;
    esac
    ask GET '_cluster/health?local=true' || fail "$problem."
    [ "$(value status)" != red ] || fail "The cluster is red: no node has some primary shards. GET _cluster/allocation/explain says why."
  identity.sh: |
    #!/bin/bash
    # Prints the UUID that the cluster got when it was first formed.
    set -eu
    # Calls the REST API with curl, with or without TLS, and with the first login of the pod that the node accepts.
    export LC_ALL=C
    host=127.0.0.1
    # After these seconds, a hook that waits fails, so that `guardian status` shows the reason. The guardian then repeats it.
    : "${PATIENCE:=300}"

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints each login that the pod offers as USER:PASSWORD, and then an empty line for no login.
    logins() {
      local user=${HOOK_USER:-${OPENSEARCH_USERNAME:-admin}} name file
      if [ -n "${HOOK_PASSWORD_FILE:-}" ]; then echo "$user:$(< "$HOOK_PASSWORD_FILE")"; fi
      for name in OPENSEARCH_PASSWORD OPENSEARCH_INITIAL_ADMIN_PASSWORD; do
        file=${name}_FILE
        if [ -n "${!name:-}" ]; then echo "$user:${!name}"; elif [ -r "${!file:-}" ]; then echo "$user:$(< "${!file}")"; fi
      done
      echo
    }

    # send METHOD PATH [JSON] sets `status` and `answer`. The status is 000 without an answer. The password reaches curl through a pipe, and is no
    # argument. The certificate is not verified, because it rarely names 127.0.0.1.
    send() {
      local quoted=${login//\\/\\\\}
      answer=$(curl --silent --insecure --noproxy '*' --max-time "${seconds:-10}" --write-out '\n%{http_code}' --config - --request "$1" \
        ${CLIENT_CERTIFICATE_FILE:+--cert "$CLIENT_CERTIFICATE_FILE"} ${CLIENT_KEY_FILE:+--key "$CLIENT_KEY_FILE"} \
        ${3:+--header 'Content-Type: application/json' --data "$3"} "$scheme://$host:${HOOK_PORT:-9200}/$2" \
        < <([ -z "$login" ] || printf 'user = "%s"\n' "${quoted//\"/\\\"}")) || answer=$'\n000'
      status=${answer##*$'\n'} answer=${answer%$'\n'*}
    }

    # Like `send`, but fails with the reason in `problem` unless the request has succeeded.
    ask() {
      send "$@"
      [[ $status != 2* ]] || return 0
      problem="OpenSearch answers $1 ${2%%\?*} with $status ${answer:0:300}"
      [ "$status" != 000 ] || problem="OpenSearch does not answer $1 ${2%%\?*} on port ${HOOK_PORT:-9200}"
      return 1
    }

    # value KEY prints the first number or text with this key in `answer`.
    value() {
      if [[ $answer =~ \"$1\":\"([^\"]*) || $answer =~ \"$1\":([0-9a-z]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Finds the scheme and the login, and sets `node` to the name of the node that answers.
    connect() {
      for scheme in https http; do
        while IFS='' read -r login; do
          if ask GET '?filter_path=name&pretty=false'; then
            node=$(value name)
            return
          fi
          [ "$status" = 401 ] || [ "$status" = 403 ] || break
          problem="OpenSearch refuses each login of the hooks. Set OPENSEARCH_PASSWORD in the container, or with.passwordFile and with.user in the policy"
        done < <(logins)
        [ "$status" = 000 ] || break
      done
      return 1
    }

    connect || fail "$problem."
    ask GET '?filter_path=cluster_uuid&pretty=false' || fail "$problem."
    uuid=$(value cluster_uuid)
    [ "$uuid" = _na_ ] || echo "$uuid"
  metrics.sh: |
    #!/bin/bash
    # Prints the value of the cluster's health that belongs to the metric.
    set -eu
    # Calls the REST API with curl, with or without TLS, and with the first login of the pod that the node accepts.
    export LC_ALL=C
    host=127.0.0.1
    # After these seconds, a hook that waits fails, so that `guardian status` shows the reason. The guardian then repeats it.
    : "${PATIENCE:=300}"

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints each login that the pod offers as USER:PASSWORD, and then an empty line for no login.
    logins() {
      local user=${HOOK_USER:-${OPENSEARCH_USERNAME:-admin}} name file
      if [ -n "${HOOK_PASSWORD_FILE:-}" ]; then echo "$user:$(< "$HOOK_PASSWORD_FILE")"; fi
      for name in OPENSEARCH_PASSWORD OPENSEARCH_INITIAL_ADMIN_PASSWORD; do
        file=${name}_FILE
        if [ -n "${!name:-}" ]; then echo "$user:${!name}"; elif [ -r "${!file:-}" ]; then echo "$user:$(< "${!file}")"; fi
      done
      echo
    }

    # send METHOD PATH [JSON] sets `status` and `answer`. The status is 000 without an answer. The password reaches curl through a pipe, and is no
    # argument. The certificate is not verified, because it rarely names 127.0.0.1.
    send() {
      local quoted=${login//\\/\\\\}
      answer=$(curl --silent --insecure --noproxy '*' --max-time "${seconds:-10}" --write-out '\n%{http_code}' --config - --request "$1" \
        ${CLIENT_CERTIFICATE_FILE:+--cert "$CLIENT_CERTIFICATE_FILE"} ${CLIENT_KEY_FILE:+--key "$CLIENT_KEY_FILE"} \
        ${3:+--header 'Content-Type: application/json' --data "$3"} "$scheme://$host:${HOOK_PORT:-9200}/$2" \
        < <([ -z "$login" ] || printf 'user = "%s"\n' "${quoted//\"/\\\"}")) || answer=$'\n000'
      status=${answer##*$'\n'} answer=${answer%$'\n'*}
    }

    # Like `send`, but fails with the reason in `problem` unless the request has succeeded.
    ask() {
      send "$@"
      [[ $status != 2* ]] || return 0
      problem="OpenSearch answers $1 ${2%%\?*} with $status ${answer:0:300}"
      [ "$status" != 000 ] || problem="OpenSearch does not answer $1 ${2%%\?*} on port ${HOOK_PORT:-9200}"
      return 1
    }

    # value KEY prints the first number or text with this key in `answer`.
    value() {
      if [[ $answer =~ \"$1\":\"([^\"]*) || $answer =~ \"$1\":([0-9a-z]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Finds the scheme and the login, and sets `node` to the name of the node that answers.
    connect() {
      for scheme in https http; do
        while IFS='' read -r login; do
          if ask GET '?filter_path=name&pretty=false'; then
            node=$(value name)
            return
          fi
          [ "$status" = 401 ] || [ "$status" = 403 ] || break
          problem="OpenSearch refuses each login of the hooks. Set OPENSEARCH_PASSWORD in the container, or with.passwordFile and with.user in the policy"
        done < <(logins)
        [ "$status" = 000 ] || break
      done
      return 1
    }

    connect || fail "$problem."
    ask GET '_cluster/health?local=true' || fail "$problem."
    case $GUARDIAN_HOOK in
      metrics.opensearch_unassigned_shards) value unassigned_shards;;
      metrics.opensearch_nodes) value number_of_nodes;;
      *) fail "This script has no value for $GUARDIAN_HOOK.";;
    esac
  preflight.sh: |
    #!/bin/bash
    # Checks what this policy assumes, and changes nothing.
    set -eu
    # Calls the REST API with curl, with or without TLS, and with the first login of the pod that the node accepts.
    export LC_ALL=C
    host=127.0.0.1
    # After these seconds, a hook that waits fails, so that `guardian status` shows the reason. The guardian then repeats it.
    : "${PATIENCE:=300}"

    # Prints each login that the pod offers as USER:PASSWORD, and then an empty line for no login.
    logins() {
      local user=${HOOK_USER:-${OPENSEARCH_USERNAME:-admin}} name file
      if [ -n "${HOOK_PASSWORD_FILE:-}" ]; then echo "$user:$(< "$HOOK_PASSWORD_FILE")"; fi
      for name in OPENSEARCH_PASSWORD OPENSEARCH_INITIAL_ADMIN_PASSWORD; do
        file=${name}_FILE
        if [ -n "${!name:-}" ]; then echo "$user:${!name}"; elif [ -r "${!file:-}" ]; then echo "$user:$(< "${!file}")"; fi
      done
      echo
    }

    # send METHOD PATH [JSON] sets `status` and `answer`. The status is 000 without an answer. The password reaches curl through a pipe, and is no
    # argument. The certificate is not verified, because it rarely names 127.0.0.1.
    send() {
      local quoted=${login//\\/\\\\}
      answer=$(curl --silent --insecure --noproxy '*' --max-time "${seconds:-10}" --write-out '\n%{http_code}' --config - --request "$1" \
        ${CLIENT_CERTIFICATE_FILE:+--cert "$CLIENT_CERTIFICATE_FILE"} ${CLIENT_KEY_FILE:+--key "$CLIENT_KEY_FILE"} \
        ${3:+--header 'Content-Type: application/json' --data "$3"} "$scheme://$host:${HOOK_PORT:-9200}/$2" \
        < <([ -z "$login" ] || printf 'user = "%s"\n' "${quoted//\"/\\\"}")) || answer=$'\n000'
      status=${answer##*$'\n'} answer=${answer%$'\n'*}
    }

    # Like `send`, but fails with the reason in `problem` unless the request has succeeded.
    ask() {
      send "$@"
      [[ $status != 2* ]] || return 0
      problem="OpenSearch answers $1 ${2%%\?*} with $status ${answer:0:300}"
      [ "$status" != 000 ] || problem="OpenSearch does not answer $1 ${2%%\?*} on port ${HOOK_PORT:-9200}"
      return 1
    }

    # value KEY prints the first number or text with this key in `answer`.
    value() {
      if [[ $answer =~ \"$1\":\"([^\"]*) || $answer =~ \"$1\":([0-9a-z]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Finds the scheme and the login, and sets `node` to the name of the node that answers.
    connect() {
      for scheme in https http; do
        while IFS='' read -r login; do
          if ask GET '?filter_path=name&pretty=false'; then
            node=$(value name)
            return
          fi
          [ "$status" = 401 ] || [ "$status" = 403 ] || break
          problem="OpenSearch refuses each login of the hooks. Set OPENSEARCH_PASSWORD in the container, or with.passwordFile and with.user in the policy"
        done < <(logins)
        [ "$status" = 000 ] || break
      done
      return 1
    }

    # Reads where the copies of each shard are.

    # Sets `data_nodes`, and `is_recovering` to whether OpenSearch is about to restore a missing copy.
    read_health() {
      ask GET '_cluster/health?wait_for_events=languid&timeout=5s&cluster_manager_timeout=5s' || return 1
      data_nodes=$(value number_of_data_nodes) is_recovering=true
      [ "$(value initializing_shards)$(value delayed_unassigned_shards)$(value number_of_in_flight_fetch)" != 000 ] || is_recovering=false
    }

    # read_shards NODE counts the `started` and the `missing` copies of each shard, and lists those on this node in `own`. A shard is named INDEX/NUMBER.
    read_shards() {
      local index number state holder
      declare -gA started=() missing=()
      own=()
      seconds=60 ask GET '_cat/shards?h=index,shard,state,node' || return 1
      while read -r index number state holder _; do
        case $state in
          STARTED | RELOCATING) started[$index/$number]=$((${started[$index/$number]:-0} + 1));;
          INITIALIZING | UNASSIGNED) missing[$index/$number]=1;;
        esac
        if [ "$holder" = "$1" ]; then own+=("$index/$number"); fi
      done <<< "$answer"
    }

    # some SHARD... names the first few shards.
    some() {
      if [ $# -le 3 ]; then echo "$*"; else echo "${*:1:3} and $(($# - 3)) more"; fi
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

    check_copies() {
      local shard alone=()
      for shard in "${own[@]}"; do
        if [ "${started[$shard]:-0}" -le 1 ]; then alone+=("$shard"); fi
      done
      if [ "$data_nodes" = 1 ]; then
        warning "The cluster has one data node, so all indexes are unavailable while it restarts."
      elif [ ${#alone[@]} != 0 ]; then
        warning "This node has the only copy of $(some "${alone[@]}"), which an update makes unavailable. Give these indexes a replica."
      else
        ok "Each shard of this node has a copy on another one."
      fi
    }

    command -v curl > /dev/null || last_error "The image has no curl, which the hooks need."
    connect || last_error "$problem."
    ok "The hooks reach OpenSearch at $scheme://$host:${HOOK_PORT:-9200}."
    [ "$node" = "$GUARDIAN_POD" ] || warning "The node is named $node, so a scale-in cannot move its shards away. Set node.name to the name of the pod."
    { read_health && read_shards "$node"; } || last_error "$problem."
    check_copies
    ask GET '_nodes/_local/stats/fs?filter_path=nodes.*.fs.data.path' || last_error "$problem."
    check_volume "The data" "$(value path)"
  drill.sh: |
    #!/bin/bash
    # The commands of `guardian drill`, which runs them only in its own copy of the database.
    set -eu
    # Calls the REST API with curl, with or without TLS, and with the first login of the pod that the node accepts.
    export LC_ALL=C
    host=127.0.0.1
    # After these seconds, a hook that waits fails, so that `guardian status` shows the reason. The guardian then repeats it.
    : "${PATIENCE:=300}"

    fail() {
      echo "$*" >&2
      exit 1
    }

    # Prints each login that the pod offers as USER:PASSWORD, and then an empty line for no login.
    logins() {
      local user=${HOOK_USER:-${OPENSEARCH_USERNAME:-admin}} name file
      if [ -n "${HOOK_PASSWORD_FILE:-}" ]; then echo "$user:$(< "$HOOK_PASSWORD_FILE")"; fi
      for name in OPENSEARCH_PASSWORD OPENSEARCH_INITIAL_ADMIN_PASSWORD; do
        file=${name}_FILE
        if [ -n "${!name:-}" ]; then echo "$user:${!name}"; elif [ -r "${!file:-}" ]; then echo "$user:$(< "${!file}")"; fi
      done
      echo
    }

    # send METHOD PATH [JSON] sets `status` and `answer`. The status is 000 without an answer. The password reaches curl through a pipe, and is no
    # argument. The certificate is not verified, because it rarely names 127.0.0.1.
    send() {
      local quoted=${login//\\/\\\\}
      answer=$(curl --silent --insecure --noproxy '*' --max-time "${seconds:-10}" --write-out '\n%{http_code}' --config - --request "$1" \
        ${CLIENT_CERTIFICATE_FILE:+--cert "$CLIENT_CERTIFICATE_FILE"} ${CLIENT_KEY_FILE:+--key "$CLIENT_KEY_FILE"} \
        ${3:+--header 'Content-Type: application/json' --data "$3"} "$scheme://$host:${HOOK_PORT:-9200}/$2" \
        < <([ -z "$login" ] || printf 'user = "%s"\n' "${quoted//\"/\\\"}")) || answer=$'\n000'
      status=${answer##*$'\n'} answer=${answer%$'\n'*}
    }

    # Like `send`, but fails with the reason in `problem` unless the request has succeeded.
    ask() {
      send "$@"
      [[ $status != 2* ]] || return 0
      problem="OpenSearch answers $1 ${2%%\?*} with $status ${answer:0:300}"
      [ "$status" != 000 ] || problem="OpenSearch does not answer $1 ${2%%\?*} on port ${HOOK_PORT:-9200}"
      return 1
    }

    # value KEY prints the first number or text with this key in `answer`.
    value() {
      if [[ $answer =~ \"$1\":\"([^\"]*) || $answer =~ \"$1\":([0-9a-z]+) ]]; then echo "${BASH_REMATCH[1]}"; fi
    }

    # Finds the scheme and the login, and sets `node` to the name of the node that answers.
    connect() {
      for scheme in https http; do
        while IFS='' read -r login; do
          if ask GET '?filter_path=name&pretty=false'; then
            node=$(value name)
            return
          fi
          [ "$status" = 401 ] || [ "$status" = 403 ] || break
          problem="OpenSearch refuses each login of the hooks. Set OPENSEARCH_PASSWORD in the container, or with.passwordFile and with.user in the policy"
        done < <(logins)
        [ "$status" = 000 ] || break
      done
      return 1
    }

    # With three shards and one replica, no node has all numbers, so they survive only if each node waits for the others.
    write_number() {
      host=$GUARDIAN_HOST seconds=5
      connect || return 1
      send GET 'guardian-drill/_settings?local=true&filter_path=none'
      if [ "$status" = 404 ]; then
        ask PUT guardian-drill '{"settings": {"number_of_shards": 3, "number_of_replicas": 1, "max_result_window": 1000000}}' || return 1
      fi
      ask PUT "guardian-drill/_doc/$GUARDIAN_NUMBER?timeout=3s" '{}'
    }

    list_numbers() {
      connect && ask POST guardian-drill/_refresh || return 1
      ask GET 'guardian-drill/_search?size=1000000&preference=_local&allow_partial_search_results=false&filter_path=hits.hits._id' || return 1
      echo "$answer" | tr ',' '\n' | tr -dc '0-9\n'
    }

    list_members() {
      connect && ask GET '_cat/nodes?h=name' && printf %s "$answer"
    }

    case $GUARDIAN_HOOK in
      drill.write) write_number;;
      drill.list) list_numbers;;
      drill.members) list_members;;
    esac || fail "$problem."
