# Policy for the StatefulSet vault, with OpenBao 2, or Vault 1.15 or later. Apply it before the StatefulSet.
# The standbys are updated first, and the active pod last. The guardian never unseals: the next pod waits until you or auto-unseal have.
# With `updateStrategy: OnDelete`, an update begins when you run `guardian update approve`.
apiVersion: v1
kind: ConfigMap
metadata:
  name: openbao-policy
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
        app: vault
    container: vault
    protect:
      quorum: majority
      disruptionBudget: true
    role:
      script: role.sh
    writes:
      script: writes.sh
      every: 10s
      timeout: 5s
    # An active server must not be newer than its standbys.
    update: {strategy: guarded, last: "role:active"}
    hooks:
      # The timeout includes the time until somebody unseals the pod.
      rejoin:
        script: rejoin.sh
        firstStart: true
        timeout: 1h
        backoff: 1s
      # This is no `switchover`, because without a token the role moves only when the server stops.
      beforeUpdate:
        script: step-down.sh
        timeout: 60s
    tasks:
      preflight: {script: preflight.sh}
    metrics:
    - name: openbao_sealed
      type: gauge
      help: 1 while the server is sealed
      script: metrics.sh
      every: 30s
    - name: openbao_raft_applied_index
      type: gauge
      help: Index of the last Raft entry that the server has applied
      script: metrics.sh
      every: 30s
    drill:
      write: {script: drill.sh}
      list: {script: drill.sh}
  role.sh: |
    #!/bin/sh
    # Prints `active`, `standby` or `sealed`.
    set -eu
    # Finds the client and the address of OpenBao or Vault, and reads the state of a server, which needs no token.

    fail() { echo "$1" >&2; exit 1; }

    # Sets `scheme` and `port` from the client's variables, which may name a Service.
    find_address() {
      address=${BAO_ADDR:-${VAULT_ADDR:-${BAO_API_ADDR:-${VAULT_API_ADDR:-}}}}
      case $address in https:*) scheme=https;; *) scheme=http;; esac
      port=${address##*:} port=${port%/}
      case $port in "" | *[!0-9]*) port=8200;; esac
      port=${HOOK_PORT:-$port} own_url=$scheme://127.0.0.1:$port
    }

    # cli URL ARGUMENT... runs the client, with the client certificate of its variables. No certificate has to name 127.0.0.1.
    cli() (
      export BAO_ADDR="$1" VAULT_ADDR="$1" BAO_MAX_RETRIES=0 VAULT_MAX_RETRIES=0
      case $1 in "$own_url") export BAO_SKIP_VERIFY=true VAULT_SKIP_VERIFY=true;; esac
      shift
      exec "$client_program" "$@"
    )

    # get URL prints a page that needs no token.
    get() {
      case $(command -v curl):$1 in
      :https*) timeout 2 wget -q -O - --no-check-certificate "$1";;
      :*) timeout 2 wget -q -O - "$1";;
      *) curl --silent --fail --insecure --max-time 2 "$1";;
      esac 2> /dev/null
    }

    # value KEY JSON prints the first text, number or truth value with this key.
    value() { echo "$2" | tr ',' '\n' | sed -n "s/^\(.*[{ ]\)\{0,1\}\"$1\": *\"\{0,1\}\([^\"}]*\).*/\2/p" | head -n 1; }

    # Sets `state` to what `status` prints. The client is large and starts slowly, so it runs only where a plain request fails, as with
    # client certificates.
    read_state() {
      if state=$(get "$own_url/v1/sys/seal-status"); then
        [ "$(value sealed "$state")" = true ] || state=$state,$(get "$own_url/v1/sys/leader") || state=''
      else
        state=$(BAO_CLIENT_TIMEOUT=3 VAULT_CLIENT_TIMEOUT=3 cli "$own_url" status -format=json 2> /dev/null) || true
      fi
      case $(value sealed "$state"):$(value ha_enabled "$state"):$(value is_self "$state") in
      true:*) role=sealed;;
      false:false:* | false:true:true) role=active;;
      false:true:*) role=standby;;
      *) role=''; return 1;;
      esac
    }

    why_sealed() {
      if [ "$(value initialized "$state")" = false ]; then
        echo "$GUARDIAN_POD is not initialized, and has joined no cluster. Run \`$client_program operator raft join\` in it, or for a new cluster \`$client_program operator init\`"
      elif [ "$(value type "$state")" = shamir ]; then
        echo "$GUARDIAN_POD is sealed. To unseal it, run this once for each key: kubectl -n $GUARDIAN_NAMESPACE exec -it $GUARDIAN_POD -- $client_program operator unseal"
      else
        echo "$GUARDIAN_POD is sealed, because auto-unseal has not succeeded. The log of its container says why"
      fi
    }

    # Succeeds if the client has a token. It reads its own variable, or the file that `login` has left in the home folder.
    find_token() {
      token=${BAO_TOKEN:-${VAULT_TOKEN:-}}
      [ -z "${HOOK_TOKEN_FILE:-}" ] || token=$(cat "$HOOK_TOKEN_FILE") || return 1
      if [ -n "$token" ]; then export BAO_TOKEN="$token" VAULT_TOKEN="$token"; else [ -n "${HOME:-}" ] && [ -s "$HOME/.vault-token" ]; fi
    }

    if command -v bao > /dev/null; then client_program=bao; else client_program=vault; fi
    # A server that is asked through a proxy would be another one.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    find_address
    NO_ANSWER="The server does not answer at $own_url. Set BAO_ADDR or VAULT_ADDR in its container to the scheme and port of its listener"
    read_state || fail "$NO_ANSWER"
    echo "$role"
  writes.sh: |
    #!/bin/sh
    # A write would need a token. So this checks that a server is unsealed and active, which with Raft means that a majority follows it.
    set -eu
    # Finds the client and the address of OpenBao or Vault, and reads the state of a server, which needs no token.

    fail() { echo "$1" >&2; exit 1; }

    # Sets `scheme` and `port` from the client's variables, which may name a Service.
    find_address() {
      address=${BAO_ADDR:-${VAULT_ADDR:-${BAO_API_ADDR:-${VAULT_API_ADDR:-}}}}
      case $address in https:*) scheme=https;; *) scheme=http;; esac
      port=${address##*:} port=${port%/}
      case $port in "" | *[!0-9]*) port=8200;; esac
      port=${HOOK_PORT:-$port} own_url=$scheme://127.0.0.1:$port
    }

    # cli URL ARGUMENT... runs the client, with the client certificate of its variables. No certificate has to name 127.0.0.1.
    cli() (
      export BAO_ADDR="$1" VAULT_ADDR="$1" BAO_MAX_RETRIES=0 VAULT_MAX_RETRIES=0
      case $1 in "$own_url") export BAO_SKIP_VERIFY=true VAULT_SKIP_VERIFY=true;; esac
      shift
      exec "$client_program" "$@"
    )

    # get URL prints a page that needs no token.
    get() {
      case $(command -v curl):$1 in
      :https*) timeout 2 wget -q -O - --no-check-certificate "$1";;
      :*) timeout 2 wget -q -O - "$1";;
      *) curl --silent --fail --insecure --max-time 2 "$1";;
      esac 2> /dev/null
    }

    # value KEY JSON prints the first text, number or truth value with this key.
    value() { echo "$2" | tr ',' '\n' | sed -n "s/^\(.*[{ ]\)\{0,1\}\"$1\": *\"\{0,1\}\([^\"}]*\).*/\2/p" | head -n 1; }

    # Sets `state` to what `status` prints. The client is large and starts slowly, so it runs only where a plain request fails, as with
    # client certificates.
    read_state() {
      if state=$(get "$own_url/v1/sys/seal-status"); then
        [ "$(value sealed "$state")" = true ] || state=$state,$(get "$own_url/v1/sys/leader") || state=''
      else
        state=$(BAO_CLIENT_TIMEOUT=3 VAULT_CLIENT_TIMEOUT=3 cli "$own_url" status -format=json 2> /dev/null) || true
      fi
      case $(value sealed "$state"):$(value ha_enabled "$state"):$(value is_self "$state") in
      true:*) role=sealed;;
      false:false:* | false:true:true) role=active;;
      false:true:*) role=standby;;
      *) role=''; return 1;;
      esac
    }

    why_sealed() {
      if [ "$(value initialized "$state")" = false ]; then
        echo "$GUARDIAN_POD is not initialized, and has joined no cluster. Run \`$client_program operator raft join\` in it, or for a new cluster \`$client_program operator init\`"
      elif [ "$(value type "$state")" = shamir ]; then
        echo "$GUARDIAN_POD is sealed. To unseal it, run this once for each key: kubectl -n $GUARDIAN_NAMESPACE exec -it $GUARDIAN_POD -- $client_program operator unseal"
      else
        echo "$GUARDIAN_POD is sealed, because auto-unseal has not succeeded. The log of its container says why"
      fi
    }

    # Succeeds if the client has a token. It reads its own variable, or the file that `login` has left in the home folder.
    find_token() {
      token=${BAO_TOKEN:-${VAULT_TOKEN:-}}
      [ -z "${HOOK_TOKEN_FILE:-}" ] || token=$(cat "$HOOK_TOKEN_FILE") || return 1
      if [ -n "$token" ]; then export BAO_TOKEN="$token" VAULT_TOKEN="$token"; else [ -n "${HOME:-}" ] && [ -s "$HOME/.vault-token" ]; fi
    }

    if command -v bao > /dev/null; then client_program=bao; else client_program=vault; fi
    # A server that is asked through a proxy would be another one.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    find_address
    NO_ANSWER="The server does not answer at $own_url. Set BAO_ADDR or VAULT_ADDR in its container to the scheme and port of its listener"
    read_state || fail "$NO_ANSWER"
    case $role in
    sealed) fail "$(why_sealed)";;
    standby) fail "$GUARDIAN_POD is a standby. With Raft, a server becomes active only if a majority of the pods is unsealed";;
    esac
  rejoin.sh: |
    #!/bin/sh
    # Waits until this pod is unsealed and has caught up. The first run fails early, so that `guardian status` says what is missing.
    # Later ones wait longer, so that an update goes on as soon as somebody has unsealed the pod.
    set -eu
    # Finds the client and the address of OpenBao or Vault, and reads the state of a server, which needs no token.

    fail() { echo "$1" >&2; exit 1; }

    # Sets `scheme` and `port` from the client's variables, which may name a Service.
    find_address() {
      address=${BAO_ADDR:-${VAULT_ADDR:-${BAO_API_ADDR:-${VAULT_API_ADDR:-}}}}
      case $address in https:*) scheme=https;; *) scheme=http;; esac
      port=${address##*:} port=${port%/}
      case $port in "" | *[!0-9]*) port=8200;; esac
      port=${HOOK_PORT:-$port} own_url=$scheme://127.0.0.1:$port
    }

    # cli URL ARGUMENT... runs the client, with the client certificate of its variables. No certificate has to name 127.0.0.1.
    cli() (
      export BAO_ADDR="$1" VAULT_ADDR="$1" BAO_MAX_RETRIES=0 VAULT_MAX_RETRIES=0
      case $1 in "$own_url") export BAO_SKIP_VERIFY=true VAULT_SKIP_VERIFY=true;; esac
      shift
      exec "$client_program" "$@"
    )

    # get URL prints a page that needs no token.
    get() {
      case $(command -v curl):$1 in
      :https*) timeout 2 wget -q -O - --no-check-certificate "$1";;
      :*) timeout 2 wget -q -O - "$1";;
      *) curl --silent --fail --insecure --max-time 2 "$1";;
      esac 2> /dev/null
    }

    # value KEY JSON prints the first text, number or truth value with this key.
    value() { echo "$2" | tr ',' '\n' | sed -n "s/^\(.*[{ ]\)\{0,1\}\"$1\": *\"\{0,1\}\([^\"}]*\).*/\2/p" | head -n 1; }

    # Sets `state` to what `status` prints. The client is large and starts slowly, so it runs only where a plain request fails, as with
    # client certificates.
    read_state() {
      if state=$(get "$own_url/v1/sys/seal-status"); then
        [ "$(value sealed "$state")" = true ] || state=$state,$(get "$own_url/v1/sys/leader") || state=''
      else
        state=$(BAO_CLIENT_TIMEOUT=3 VAULT_CLIENT_TIMEOUT=3 cli "$own_url" status -format=json 2> /dev/null) || true
      fi
      case $(value sealed "$state"):$(value ha_enabled "$state"):$(value is_self "$state") in
      true:*) role=sealed;;
      false:false:* | false:true:true) role=active;;
      false:true:*) role=standby;;
      *) role=''; return 1;;
      esac
    }

    why_sealed() {
      if [ "$(value initialized "$state")" = false ]; then
        echo "$GUARDIAN_POD is not initialized, and has joined no cluster. Run \`$client_program operator raft join\` in it, or for a new cluster \`$client_program operator init\`"
      elif [ "$(value type "$state")" = shamir ]; then
        echo "$GUARDIAN_POD is sealed. To unseal it, run this once for each key: kubectl -n $GUARDIAN_NAMESPACE exec -it $GUARDIAN_POD -- $client_program operator unseal"
      else
        echo "$GUARDIAN_POD is sealed, because auto-unseal has not succeeded. The log of its container says why"
      fi
    }

    # Succeeds if the client has a token. It reads its own variable, or the file that `login` has left in the home folder.
    find_token() {
      token=${BAO_TOKEN:-${VAULT_TOKEN:-}}
      [ -z "${HOOK_TOKEN_FILE:-}" ] || token=$(cat "$HOOK_TOKEN_FILE") || return 1
      if [ -n "$token" ]; then export BAO_TOKEN="$token" VAULT_TOKEN="$token"; else [ -n "${HOME:-}" ] && [ -s "$HOME/.vault-token" ]; fi
    }

    if command -v bao > /dev/null; then client_program=bao; else client_program=vault; fi
    # A server that is asked through a proxy would be another one.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    find_address
    NO_ANSWER="The server does not answer at $own_url. Set BAO_ADDR or VAULT_ADDR in its container to the scheme and port of its listener"
    # Succeeds in the active server, and in a standby that has applied what the active one had committed at the first call. Otherwise
    # it sets `obstacle`.
    goal=''
    has_caught_up() {
      read_state || { obstacle=$NO_ANSWER; return 1; }
      case $role in active) return 0;; sealed) obstacle=$(why_sealed); return 1;; esac
      leader=$(value leader_address "$state")
      obstacle="$GUARDIAN_POD is unsealed, but knows no active server. With Raft, a majority of the pods has to be unsealed"
      [ -n "$leader" ] || return 1
      # The active server may not be reachable at the address that it gives to clients. This server then knows how far Raft is.
      [ -n "$goal" ] || goal=$(value raft_committed_index "$(get "$leader/v1/sys/leader"),$state")
      applied=$(value raft_applied_index "$state")
      obstacle="$GUARDIAN_POD has applied ${applied:-0} of $goal Raft entries. Check the log of its container"
      [ "${applied:-0}" -ge "${goal:-0}" ]
    }
    mark=/guardian/rejoin-has-failed
    if [ -e $mark ]; then patience=3000; else patience=30; fi
    end=$(($(date +%s) + patience))
    until has_caught_up; do
      [ "$(date +%s)" -lt $end ] || { touch $mark; fail "$obstacle"; }
      sleep 2
    done
    rm -f $mark
  step-down.sh: |
    #!/bin/sh
    # Runs before a pod is updated. The active server steps down, if the container has a token that allows it. Otherwise a standby
    # takes over when it stops, so nothing here holds up the update.
    set -eu
    # Finds the client and the address of OpenBao or Vault, and reads the state of a server, which needs no token.

    fail() { echo "$1" >&2; exit 1; }

    # Sets `scheme` and `port` from the client's variables, which may name a Service.
    find_address() {
      address=${BAO_ADDR:-${VAULT_ADDR:-${BAO_API_ADDR:-${VAULT_API_ADDR:-}}}}
      case $address in https:*) scheme=https;; *) scheme=http;; esac
      port=${address##*:} port=${port%/}
      case $port in "" | *[!0-9]*) port=8200;; esac
      port=${HOOK_PORT:-$port} own_url=$scheme://127.0.0.1:$port
    }

    # cli URL ARGUMENT... runs the client, with the client certificate of its variables. No certificate has to name 127.0.0.1.
    cli() (
      export BAO_ADDR="$1" VAULT_ADDR="$1" BAO_MAX_RETRIES=0 VAULT_MAX_RETRIES=0
      case $1 in "$own_url") export BAO_SKIP_VERIFY=true VAULT_SKIP_VERIFY=true;; esac
      shift
      exec "$client_program" "$@"
    )

    # get URL prints a page that needs no token.
    get() {
      case $(command -v curl):$1 in
      :https*) timeout 2 wget -q -O - --no-check-certificate "$1";;
      :*) timeout 2 wget -q -O - "$1";;
      *) curl --silent --fail --insecure --max-time 2 "$1";;
      esac 2> /dev/null
    }

    # value KEY JSON prints the first text, number or truth value with this key.
    value() { echo "$2" | tr ',' '\n' | sed -n "s/^\(.*[{ ]\)\{0,1\}\"$1\": *\"\{0,1\}\([^\"}]*\).*/\2/p" | head -n 1; }

    # Sets `state` to what `status` prints. The client is large and starts slowly, so it runs only where a plain request fails, as with
    # client certificates.
    read_state() {
      if state=$(get "$own_url/v1/sys/seal-status"); then
        [ "$(value sealed "$state")" = true ] || state=$state,$(get "$own_url/v1/sys/leader") || state=''
      else
        state=$(BAO_CLIENT_TIMEOUT=3 VAULT_CLIENT_TIMEOUT=3 cli "$own_url" status -format=json 2> /dev/null) || true
      fi
      case $(value sealed "$state"):$(value ha_enabled "$state"):$(value is_self "$state") in
      true:*) role=sealed;;
      false:false:* | false:true:true) role=active;;
      false:true:*) role=standby;;
      *) role=''; return 1;;
      esac
    }

    why_sealed() {
      if [ "$(value initialized "$state")" = false ]; then
        echo "$GUARDIAN_POD is not initialized, and has joined no cluster. Run \`$client_program operator raft join\` in it, or for a new cluster \`$client_program operator init\`"
      elif [ "$(value type "$state")" = shamir ]; then
        echo "$GUARDIAN_POD is sealed. To unseal it, run this once for each key: kubectl -n $GUARDIAN_NAMESPACE exec -it $GUARDIAN_POD -- $client_program operator unseal"
      else
        echo "$GUARDIAN_POD is sealed, because auto-unseal has not succeeded. The log of its container says why"
      fi
    }

    # Succeeds if the client has a token. It reads its own variable, or the file that `login` has left in the home folder.
    find_token() {
      token=${BAO_TOKEN:-${VAULT_TOKEN:-}}
      [ -z "${HOOK_TOKEN_FILE:-}" ] || token=$(cat "$HOOK_TOKEN_FILE") || return 1
      if [ -n "$token" ]; then export BAO_TOKEN="$token" VAULT_TOKEN="$token"; else [ -n "${HOME:-}" ] && [ -s "$HOME/.vault-token" ]; fi
    }

    if command -v bao > /dev/null; then client_program=bao; else client_program=vault; fi
    # A server that is asked through a proxy would be another one.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    find_address
    NO_ANSWER="The server does not answer at $own_url. Set BAO_ADDR or VAULT_ADDR in its container to the scheme and port of its listener"
    LATER="so a standby takes over only when this server stops"
    [ -n "$GUARDIAN_READY_PEERS" ] && read_state && [ "$role" = active ] && [ "$(value ha_enabled "$state")" = true ] || exit 0
    find_token || { echo "The container has no token, $LATER"; exit 0; }
    if ! answer=$(BAO_CLIENT_TIMEOUT=10 VAULT_CLIENT_TIMEOUT=10 cli "$own_url" operator step-down 2>&1); then
      echo "$answer"
      echo "The request to step down has failed, $LATER. The token needs update and sudo on sys/step-down"
      exit 0
    fi
    end=$(($(date +%s) + 30))
    until read_state && [ "$role" = standby ] && [ -n "$(value leader_address "$state")" ]; do
      [ "$(date +%s)" -lt $end ] || fail "No other server has become active. Check that the standbys are unsealed, and voters of Raft"
      sleep 0.5
    done
    echo "$(value leader_address "$state") is active now"
  metrics.sh: |
    #!/bin/sh
    # Prints the value that belongs to the metric. The index is 0 in a sealed server, and without Raft.
    set -eu
    # Finds the client and the address of OpenBao or Vault, and reads the state of a server, which needs no token.

    fail() { echo "$1" >&2; exit 1; }

    # Sets `scheme` and `port` from the client's variables, which may name a Service.
    find_address() {
      address=${BAO_ADDR:-${VAULT_ADDR:-${BAO_API_ADDR:-${VAULT_API_ADDR:-}}}}
      case $address in https:*) scheme=https;; *) scheme=http;; esac
      port=${address##*:} port=${port%/}
      case $port in "" | *[!0-9]*) port=8200;; esac
      port=${HOOK_PORT:-$port} own_url=$scheme://127.0.0.1:$port
    }

    # cli URL ARGUMENT... runs the client, with the client certificate of its variables. No certificate has to name 127.0.0.1.
    cli() (
      export BAO_ADDR="$1" VAULT_ADDR="$1" BAO_MAX_RETRIES=0 VAULT_MAX_RETRIES=0
      case $1 in "$own_url") export BAO_SKIP_VERIFY=true VAULT_SKIP_VERIFY=true;; esac
      shift
      exec "$client_program" "$@"
    )

    # get URL prints a page that needs no token.
    get() {
      case $(command -v curl):$1 in
      :https*) timeout 2 wget -q -O - --no-check-certificate "$1";;
      :*) timeout 2 wget -q -O - "$1";;
      *) curl --silent --fail --insecure --max-time 2 "$1";;
      esac 2> /dev/null
    }

    # value KEY JSON prints the first text, number or truth value with this key.
    value() { echo "$2" | tr ',' '\n' | sed -n "s/^\(.*[{ ]\)\{0,1\}\"$1\": *\"\{0,1\}\([^\"}]*\).*/\2/p" | head -n 1; }

    # Sets `state` to what `status` prints. The client is large and starts slowly, so it runs only where a plain request fails, as with
    # client certificates.
    read_state() {
      if state=$(get "$own_url/v1/sys/seal-status"); then
        [ "$(value sealed "$state")" = true ] || state=$state,$(get "$own_url/v1/sys/leader") || state=''
      else
        state=$(BAO_CLIENT_TIMEOUT=3 VAULT_CLIENT_TIMEOUT=3 cli "$own_url" status -format=json 2> /dev/null) || true
      fi
      case $(value sealed "$state"):$(value ha_enabled "$state"):$(value is_self "$state") in
      true:*) role=sealed;;
      false:false:* | false:true:true) role=active;;
      false:true:*) role=standby;;
      *) role=''; return 1;;
      esac
    }

    why_sealed() {
      if [ "$(value initialized "$state")" = false ]; then
        echo "$GUARDIAN_POD is not initialized, and has joined no cluster. Run \`$client_program operator raft join\` in it, or for a new cluster \`$client_program operator init\`"
      elif [ "$(value type "$state")" = shamir ]; then
        echo "$GUARDIAN_POD is sealed. To unseal it, run this once for each key: kubectl -n $GUARDIAN_NAMESPACE exec -it $GUARDIAN_POD -- $client_program operator unseal"
      else
        echo "$GUARDIAN_POD is sealed, because auto-unseal has not succeeded. The log of its container says why"
      fi
    }

    # Succeeds if the client has a token. It reads its own variable, or the file that `login` has left in the home folder.
    find_token() {
      token=${BAO_TOKEN:-${VAULT_TOKEN:-}}
      [ -z "${HOOK_TOKEN_FILE:-}" ] || token=$(cat "$HOOK_TOKEN_FILE") || return 1
      if [ -n "$token" ]; then export BAO_TOKEN="$token" VAULT_TOKEN="$token"; else [ -n "${HOME:-}" ] && [ -s "$HOME/.vault-token" ]; fi
    }

    if command -v bao > /dev/null; then client_program=bao; else client_program=vault; fi
    # A server that is asked through a proxy would be another one.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    find_address
    NO_ANSWER="The server does not answer at $own_url. Set BAO_ADDR or VAULT_ADDR in its container to the scheme and port of its listener"
    read_state || fail "$NO_ANSWER"
    case $GUARDIAN_HOOK:$role in
    metrics.openbao_sealed:sealed) echo 1;;
    metrics.openbao_sealed:*) echo 0;;
    metrics.openbao_raft_applied_index:*) index=$(value raft_applied_index "$state"); echo "${index:-0}";;
    *) fail "This script has no value for $GUARDIAN_HOOK";;
    esac
  preflight.sh: |
    #!/bin/sh
    # Checks what this policy assumes, and changes nothing.
    set -eu
    # Finds the client and the address of OpenBao or Vault, and reads the state of a server, which needs no token.

    fail() { echo "$1" >&2; exit 1; }

    # Sets `scheme` and `port` from the client's variables, which may name a Service.
    find_address() {
      address=${BAO_ADDR:-${VAULT_ADDR:-${BAO_API_ADDR:-${VAULT_API_ADDR:-}}}}
      case $address in https:*) scheme=https;; *) scheme=http;; esac
      port=${address##*:} port=${port%/}
      case $port in "" | *[!0-9]*) port=8200;; esac
      port=${HOOK_PORT:-$port} own_url=$scheme://127.0.0.1:$port
    }

    # cli URL ARGUMENT... runs the client, with the client certificate of its variables. No certificate has to name 127.0.0.1.
    cli() (
      export BAO_ADDR="$1" VAULT_ADDR="$1" BAO_MAX_RETRIES=0 VAULT_MAX_RETRIES=0
      case $1 in "$own_url") export BAO_SKIP_VERIFY=true VAULT_SKIP_VERIFY=true;; esac
      shift
      exec "$client_program" "$@"
    )

    # get URL prints a page that needs no token.
    get() {
      case $(command -v curl):$1 in
      :https*) timeout 2 wget -q -O - --no-check-certificate "$1";;
      :*) timeout 2 wget -q -O - "$1";;
      *) curl --silent --fail --insecure --max-time 2 "$1";;
      esac 2> /dev/null
    }

    # value KEY JSON prints the first text, number or truth value with this key.
    value() { echo "$2" | tr ',' '\n' | sed -n "s/^\(.*[{ ]\)\{0,1\}\"$1\": *\"\{0,1\}\([^\"}]*\).*/\2/p" | head -n 1; }

    # Sets `state` to what `status` prints. The client is large and starts slowly, so it runs only where a plain request fails, as with
    # client certificates.
    read_state() {
      if state=$(get "$own_url/v1/sys/seal-status"); then
        [ "$(value sealed "$state")" = true ] || state=$state,$(get "$own_url/v1/sys/leader") || state=''
      else
        state=$(BAO_CLIENT_TIMEOUT=3 VAULT_CLIENT_TIMEOUT=3 cli "$own_url" status -format=json 2> /dev/null) || true
      fi
      case $(value sealed "$state"):$(value ha_enabled "$state"):$(value is_self "$state") in
      true:*) role=sealed;;
      false:false:* | false:true:true) role=active;;
      false:true:*) role=standby;;
      *) role=''; return 1;;
      esac
    }

    why_sealed() {
      if [ "$(value initialized "$state")" = false ]; then
        echo "$GUARDIAN_POD is not initialized, and has joined no cluster. Run \`$client_program operator raft join\` in it, or for a new cluster \`$client_program operator init\`"
      elif [ "$(value type "$state")" = shamir ]; then
        echo "$GUARDIAN_POD is sealed. To unseal it, run this once for each key: kubectl -n $GUARDIAN_NAMESPACE exec -it $GUARDIAN_POD -- $client_program operator unseal"
      else
        echo "$GUARDIAN_POD is sealed, because auto-unseal has not succeeded. The log of its container says why"
      fi
    }

    # Succeeds if the client has a token. It reads its own variable, or the file that `login` has left in the home folder.
    find_token() {
      token=${BAO_TOKEN:-${VAULT_TOKEN:-}}
      [ -z "${HOOK_TOKEN_FILE:-}" ] || token=$(cat "$HOOK_TOKEN_FILE") || return 1
      if [ -n "$token" ]; then export BAO_TOKEN="$token" VAULT_TOKEN="$token"; else [ -n "${HOME:-}" ] && [ -s "$HOME/.vault-token" ]; fi
    }

    if command -v bao > /dev/null; then client_program=bao; else client_program=vault; fi
    # A server that is asked through a proxy would be another one.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    find_address
    NO_ANSWER="The server does not answer at $own_url. Set BAO_ADDR or VAULT_ADDR in its container to the scheme and port of its listener"
    # Succeeds in the active server, and in a standby that has applied what the active one had committed at the first call. Otherwise
    # it sets `obstacle`.
    goal=''
    has_caught_up() {
      read_state || { obstacle=$NO_ANSWER; return 1; }
      case $role in active) return 0;; sealed) obstacle=$(why_sealed); return 1;; esac
      leader=$(value leader_address "$state")
      obstacle="$GUARDIAN_POD is unsealed, but knows no active server. With Raft, a majority of the pods has to be unsealed"
      [ -n "$leader" ] || return 1
      # The active server may not be reachable at the address that it gives to clients. This server then knows how far Raft is.
      [ -n "$goal" ] || goal=$(value raft_committed_index "$(get "$leader/v1/sys/leader"),$state")
      applied=$(value raft_applied_index "$state")
      obstacle="$GUARDIAN_POD has applied ${applied:-0} of $goal Raft entries. Check the log of its container"
      [ "${applied:-0}" -ge "${goal:-0}" ]
    }
    # is_on_persistent_volume FOLDER fails for a folder in the container's own file system, in an emptyDir, or in memory.
    is_on_persistent_volume() {
      awk -v folder="$1/" '
        index(folder, $5 "/") == 1 && length($5) >= longest { longest = length($5); lasts = $0 !~ "kubernetes.io~empty-dir| - tmpfs " }
        END { exit !lasts }' /proc/self/mountinfo
    }

    check_seal() {
      if [ "$(value type "$state")" = shamir ]; then
        echo "warning: The server has no auto-unseal, so an update or a drain waits after each pod until it is unsealed. Have the keys ready."
      else
        echo "ok: The server unseals itself after a restart."
      fi
    }

    # Prints the folder of the storage `raft` or `file` from the configuration, which is HCL or JSON.
    data_folder() {
      for process in /proc/[0-9]*; do
        { read -r name < "$process/comm"; } 2> /dev/null || continue
        case $name in bao | vault) ;; *) continue;; esac
        for config in $(tr '\0' ' ' < "$process/cmdline" | grep -oE -- '-config[= ][^ ]+' | cut -c 9-); do
          cat "$config" "$config"/*.hcl "$config"/*.json 2> /dev/null || true
        done
      done | tr -d '\n' | sed -n 's/.*storage[" :{]*\(raft\|file\)"[ :]*{\([^}]*{[^}]*}\)*[^}]*path"\{0,1\} *[=:] *"\([^"]*\)".*/\3/p'
    }

    check_storage() {
      storage=$(value storage_type "$state")
      case $storage in
      inmem*) echo "error: The server keeps its data in memory, as in dev mode, so a restart loses all secrets. Configure a storage first.";;
      raft | file)
        folder=$(data_folder)
        if [ -z "$folder" ]; then
          echo "warning: The configuration does not show the folder of the $storage storage. Check that it is on a persistent volume."
        elif is_on_persistent_volume "$folder"; then
          echo "ok: The $storage storage in $folder is on a volume."
        else
          echo "error: The $storage storage in $folder is not on a persistent volume, so a new pod starts without it. Back it up before any restart."
        fi;;
      *) echo "ok: The data is kept outside the pod, in $storage.";;
      esac
      if [ "$storage:${GUARDIAN_REPLICAS:-}" = raft:2 ]; then echo "warning: Raft has no majority while one of two pods restarts. Use three."; fi
    }

    check_token() {
      [ "$(value ha_enabled "$state")" = true ] && [ "${GUARDIAN_REPLICAS:-1}" -gt 1 ] || return 0
      find_token 2> /dev/null || { echo "ok: The container has no token, so a standby takes over when the active server stops."; return; }
      case $(cli "$own_url" token capabilities sys/step-down 2> /dev/null) in
      *root* | *sudo*update*) echo "ok: The container's token lets the active server step down before it is updated.";;
      *) echo "warning: The container's token has expired, or lacks update and sudo on sys/step-down. A standby takes over only when the active server stops.";;
      esac
    }

    read_state || { echo "error: $NO_ANSWER."; exit 0; }
    if has_caught_up || { sleep 1; has_caught_up; }; then echo "ok: The server is unsealed and up to date, and its role is $role."; else echo "error: $obstacle."; fi
    check_seal
    check_storage
    check_token
  drill.sh: |
    #!/bin/sh
    # The commands of `guardian drill`, which runs them only in its own copy of the database. Something among the manifests has to
    # initialize and unseal that copy, and the container needs a token that may enable a secrets engine.
    set -eu
    # Finds the client and the address of OpenBao or Vault, and reads the state of a server, which needs no token.

    fail() { echo "$1" >&2; exit 1; }

    # Sets `scheme` and `port` from the client's variables, which may name a Service.
    find_address() {
      address=${BAO_ADDR:-${VAULT_ADDR:-${BAO_API_ADDR:-${VAULT_API_ADDR:-}}}}
      case $address in https:*) scheme=https;; *) scheme=http;; esac
      port=${address##*:} port=${port%/}
      case $port in "" | *[!0-9]*) port=8200;; esac
      port=${HOOK_PORT:-$port} own_url=$scheme://127.0.0.1:$port
    }

    # cli URL ARGUMENT... runs the client, with the client certificate of its variables. No certificate has to name 127.0.0.1.
    cli() (
      export BAO_ADDR="$1" VAULT_ADDR="$1" BAO_MAX_RETRIES=0 VAULT_MAX_RETRIES=0
      case $1 in "$own_url") export BAO_SKIP_VERIFY=true VAULT_SKIP_VERIFY=true;; esac
      shift
      exec "$client_program" "$@"
    )

    # get URL prints a page that needs no token.
    get() {
      case $(command -v curl):$1 in
      :https*) timeout 2 wget -q -O - --no-check-certificate "$1";;
      :*) timeout 2 wget -q -O - "$1";;
      *) curl --silent --fail --insecure --max-time 2 "$1";;
      esac 2> /dev/null
    }

    # value KEY JSON prints the first text, number or truth value with this key.
    value() { echo "$2" | tr ',' '\n' | sed -n "s/^\(.*[{ ]\)\{0,1\}\"$1\": *\"\{0,1\}\([^\"}]*\).*/\2/p" | head -n 1; }

    # Sets `state` to what `status` prints. The client is large and starts slowly, so it runs only where a plain request fails, as with
    # client certificates.
    read_state() {
      if state=$(get "$own_url/v1/sys/seal-status"); then
        [ "$(value sealed "$state")" = true ] || state=$state,$(get "$own_url/v1/sys/leader") || state=''
      else
        state=$(BAO_CLIENT_TIMEOUT=3 VAULT_CLIENT_TIMEOUT=3 cli "$own_url" status -format=json 2> /dev/null) || true
      fi
      case $(value sealed "$state"):$(value ha_enabled "$state"):$(value is_self "$state") in
      true:*) role=sealed;;
      false:false:* | false:true:true) role=active;;
      false:true:*) role=standby;;
      *) role=''; return 1;;
      esac
    }

    why_sealed() {
      if [ "$(value initialized "$state")" = false ]; then
        echo "$GUARDIAN_POD is not initialized, and has joined no cluster. Run \`$client_program operator raft join\` in it, or for a new cluster \`$client_program operator init\`"
      elif [ "$(value type "$state")" = shamir ]; then
        echo "$GUARDIAN_POD is sealed. To unseal it, run this once for each key: kubectl -n $GUARDIAN_NAMESPACE exec -it $GUARDIAN_POD -- $client_program operator unseal"
      else
        echo "$GUARDIAN_POD is sealed, because auto-unseal has not succeeded. The log of its container says why"
      fi
    }

    # Succeeds if the client has a token. It reads its own variable, or the file that `login` has left in the home folder.
    find_token() {
      token=${BAO_TOKEN:-${VAULT_TOKEN:-}}
      [ -z "${HOOK_TOKEN_FILE:-}" ] || token=$(cat "$HOOK_TOKEN_FILE") || return 1
      if [ -n "$token" ]; then export BAO_TOKEN="$token" VAULT_TOKEN="$token"; else [ -n "${HOME:-}" ] && [ -s "$HOME/.vault-token" ]; fi
    }

    if command -v bao > /dev/null; then client_program=bao; else client_program=vault; fi
    # A server that is asked through a proxy would be another one.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    find_address
    NO_ANSWER="The server does not answer at $own_url. Set BAO_ADDR or VAULT_ADDR in its container to the scheme and port of its listener"
    # Succeeds in the active server, and in a standby that has applied what the active one had committed at the first call. Otherwise
    # it sets `obstacle`.
    goal=''
    has_caught_up() {
      read_state || { obstacle=$NO_ANSWER; return 1; }
      case $role in active) return 0;; sealed) obstacle=$(why_sealed); return 1;; esac
      leader=$(value leader_address "$state")
      obstacle="$GUARDIAN_POD is unsealed, but knows no active server. With Raft, a majority of the pods has to be unsealed"
      [ -n "$leader" ] || return 1
      # The active server may not be reachable at the address that it gives to clients. This server then knows how far Raft is.
      [ -n "$goal" ] || goal=$(value raft_committed_index "$(get "$leader/v1/sys/leader"),$state")
      applied=$(value raft_applied_index "$state")
      obstacle="$GUARDIAN_POD has applied ${applied:-0} of $goal Raft entries. Check the log of its container"
      [ "${applied:-0}" -ge "${goal:-0}" ]
    }
    find_token || fail "The drill needs a token in BAO_TOKEN or VAULT_TOKEN"
    export BAO_SKIP_VERIFY=true VAULT_SKIP_VERIFY=true

    write_number() {
      url=$scheme://$GUARDIAN_HOST:$port
      if answer=$(cli "$url" write "guardian-drill/$GUARDIAN_NUMBER" written=yes 2>&1); then return; fi
      case $answer in *"no handler for route"*) cli "$url" secrets enable -path=guardian-drill kv > /dev/null;; esac
      fail "$(echo "$answer" | tr -s '\n' ' ')"
    }

    # A standby forwards the request. So the answer counts for this server once it has applied what the active one has.
    list_numbers() {
      numbers=$(cli "$own_url" list -format=json guardian-drill)
      has_caught_up || { sleep 1; has_caught_up; } || fail "$obstacle"
      echo "$numbers" | grep -oE '[0-9]+'
    }

    case $GUARDIAN_HOOK in drill.write) write_number;; drill.list) list_numbers;; esac
