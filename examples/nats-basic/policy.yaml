# Policy for the StatefulSet nats, with NATS 2.9 or later. Apply it before the StatefulSet.
# NATS elects its leaders. The guardian updates and drains one pod at a time, and waits until its streams and consumers have caught up.
apiVersion: v1
kind: ConfigMap
metadata:
  name: nats-policy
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
        app: nats
    container: nats
    protect:
      # A stream with three replicas can miss only one of them, however many servers there are.
      quorum: all-but-one
      disruptionBudget: true
    role:
      script: role.sh
    writes:
      script: writes.sh
      every: 10s
      timeout: 5s
    update: {strategy: guarded, last: "role:leader"}
    hooks:
      rejoin:
        script: rejoin.sh
        firstStart: true
        timeout: 15m
        retries: 3
        backoff: 2s
    tasks:
      preflight: {script: preflight.sh}
    metrics:
    - name: nats_connections
      type: gauge
      help: Clients that are connected
      script: metrics.sh
      every: 30s
    - name: nats_slow_consumers_total
      type: counter
      help: Clients and routes that could not keep up with their messages
      script: metrics.sh
      every: 30s
    - name: nats_jetstream_storage_bytes
      type: gauge
      help: Size of the streams that this server has on disk
      script: metrics.sh
      every: 30s
    drill:
      write: {script: drill.sh}
      list: {script: drill.sh}
  role.sh: |
    #!/bin/sh
    # Prints `leader` in the server that leads JetStream's metadata, and otherwise `follower`. Each stream has a leader of its own.
    set -eu
    # Finds the monitoring port of NATS, which needs no login, from the server's arguments and its configuration files.

    fail() { echo "$1" >&2; exit 1; }

    # Prints the arguments of the server, one on each line.
    server_arguments() {
      for process in /proc/[0-9]*; do
        { read -r name < "$process/comm"; } 2> /dev/null || continue
        [ "$name" = nats-server ] || continue
        # The same program also sends signals, as in a preStop.
        arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        case $arguments in *-sl[!a-z]* | *-signal*) ;; *) echo "$arguments"; return;; esac
      done
    }

    # Prints the scheme and the port. An argument has precedence over the configuration, whose `include` lines are followed.
    print_monitor() {
      server_arguments | awk '
        function take(name, text) {
          if (text ~ /^[$]/) text = ENVIRON[substr(text, 2)]
          sub(".*:", "", text)
          if (port == "" && text ~ /^[1-9][0-9]*$/) { port = text; scheme = name ~ "^(https|ms)" ? "https" : "http" }
        }
        function read_config(file, depth,  line, words, count, n, folder) {
          folder = file; sub("[^/]*$", "", folder)
          while (depth < 5 && (getline line < file) > 0) {
            sub("(^|[ \t])(#|//).*", "", line); gsub(/["\047]/, "", line); gsub(/:[ \t]|[=,;{}]/, " ", line); gsub("_port:", "_port ", line)
            count = split(line, words, " ")
            for (n = 1; n < count; n++) {
              if (words[n] ~ /^(https?|https?_port|monitor_port)$/) take(words[n], words[n + 1])
              if (words[n] == "include") read_config(folder words[n + 1], depth + 1)
            }
          }
        }
        { text = $0 }
        /^-/ { option = $0; sub(/^-+/, "", option); if (!sub(/=.*/, "", option)) next; sub(/^[^=]*=/, "", text) }
        option ~ /^(m|ms|https?_port)$/ { take(option, text) }
        option ~ /^(c|config)$/ { config = text }
        { option = "" }
        END { if (config != "") read_config(config, 0); print (port != "" ? scheme " " port : "http 8222") }'
    }

    find_monitor() {
      found=$(print_monitor)
      monitor_url=${found% *}://127.0.0.1:${HOOK_MONITOR_PORT:-${found#* }}
    }

    # monitor PAGE prints a page such as varz. The certificate does not name 127.0.0.1, and the request has no secret.
    monitor() {
      case $(command -v curl):$monitor_url in
      :https*) timeout 4 wget -q -O - --no-check-certificate "$monitor_url/$1";;
      :*) timeout 4 wget -q -O - "$monitor_url/$1";;
      *) curl --silent --show-error --fail --insecure --max-time 4 "$monitor_url/$1";;
      esac
    }

    # value KEY JSON prints the first text or number with this key.
    value() { echo "$2" | tr ',' '\n' | sed -n "s/^\(.*[{ ]\)\{0,1\}\"$1\": *\"\{0,1\}\([^\"}]*\).*/\2/p" | head -n 1; }

    # Sets `varz`, and `leader` to the server that leads JetStream's metadata. Without a JetStream cluster, each server leads itself.
    read_state() {
      varz=$(monitor varz) || fail "The monitoring port of NATS does not answer at $monitor_url. Set http_port in its configuration"
      own_name=$(value server_name "$varz")
      case $varz in *'"meta":'*) leader=$(value leader "$varz");; *) leader=$own_name;; esac
    }

    # A server that is asked through a proxy would be another one.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    find_monitor
    read_state
    if [ "$leader" = "$own_name" ]; then echo leader; else echo follower; fi
  writes.sh: |
    #!/bin/sh
    # The hooks have no account in which they could publish. So this checks that JetStream runs, has a leader and has room.
    set -eu
    # Finds the monitoring port of NATS, which needs no login, from the server's arguments and its configuration files.

    fail() { echo "$1" >&2; exit 1; }

    # Prints the arguments of the server, one on each line.
    server_arguments() {
      for process in /proc/[0-9]*; do
        { read -r name < "$process/comm"; } 2> /dev/null || continue
        [ "$name" = nats-server ] || continue
        # The same program also sends signals, as in a preStop.
        arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        case $arguments in *-sl[!a-z]* | *-signal*) ;; *) echo "$arguments"; return;; esac
      done
    }

    # Prints the scheme and the port. An argument has precedence over the configuration, whose `include` lines are followed.
    print_monitor() {
      server_arguments | awk '
        function take(name, text) {
          if (text ~ /^[$]/) text = ENVIRON[substr(text, 2)]
          sub(".*:", "", text)
          if (port == "" && text ~ /^[1-9][0-9]*$/) { port = text; scheme = name ~ "^(https|ms)" ? "https" : "http" }
        }
        function read_config(file, depth,  line, words, count, n, folder) {
          folder = file; sub("[^/]*$", "", folder)
          while (depth < 5 && (getline line < file) > 0) {
            sub("(^|[ \t])(#|//).*", "", line); gsub(/["\047]/, "", line); gsub(/:[ \t]|[=,;{}]/, " ", line); gsub("_port:", "_port ", line)
            count = split(line, words, " ")
            for (n = 1; n < count; n++) {
              if (words[n] ~ /^(https?|https?_port|monitor_port)$/) take(words[n], words[n + 1])
              if (words[n] == "include") read_config(folder words[n + 1], depth + 1)
            }
          }
        }
        { text = $0 }
        /^-/ { option = $0; sub(/^-+/, "", option); if (!sub(/=.*/, "", option)) next; sub(/^[^=]*=/, "", text) }
        option ~ /^(m|ms|https?_port)$/ { take(option, text) }
        option ~ /^(c|config)$/ { config = text }
        { option = "" }
        END { if (config != "") read_config(config, 0); print (port != "" ? scheme " " port : "http 8222") }'
    }

    find_monitor() {
      found=$(print_monitor)
      monitor_url=${found% *}://127.0.0.1:${HOOK_MONITOR_PORT:-${found#* }}
    }

    # monitor PAGE prints a page such as varz. The certificate does not name 127.0.0.1, and the request has no secret.
    monitor() {
      case $(command -v curl):$monitor_url in
      :https*) timeout 4 wget -q -O - --no-check-certificate "$monitor_url/$1";;
      :*) timeout 4 wget -q -O - "$monitor_url/$1";;
      *) curl --silent --show-error --fail --insecure --max-time 4 "$monitor_url/$1";;
      esac
    }

    # value KEY JSON prints the first text or number with this key.
    value() { echo "$2" | tr ',' '\n' | sed -n "s/^\(.*[{ ]\)\{0,1\}\"$1\": *\"\{0,1\}\([^\"}]*\).*/\2/p" | head -n 1; }

    # Sets `varz`, and `leader` to the server that leads JetStream's metadata. Without a JetStream cluster, each server leads itself.
    read_state() {
      varz=$(monitor varz) || fail "The monitoring port of NATS does not answer at $monitor_url. Set http_port in its configuration"
      own_name=$(value server_name "$varz")
      case $varz in *'"meta":'*) leader=$(value leader "$varz");; *) leader=$own_name;; esac
    }

    # A server that is asked through a proxy would be another one.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    find_monitor
    read_state
    monitor 'healthz?js-enabled-only=true' > /dev/null || fail "JetStream has stopped in this server. Check the free space of its volume, and its log"
    [ -n "$leader" ] || fail "JetStream has no leader, because this server does not reach a majority of the servers"
    used=$(value storage "$varz") limit=$(value max_storage "$varz")
    [ "${limit:-0}" -le 0 ] || [ "${used:-0}" -lt "$limit" ] || fail "JetStream has used all of max_file_store. Raise it, or limit the streams"
  rejoin.sh: |
    #!/bin/sh
    # Waits until NATS reports that its metadata, and every stream and consumer of this server, have caught up with their leaders.
    # The usual readiness probe checks less.
    set -eu
    # Finds the monitoring port of NATS, which needs no login, from the server's arguments and its configuration files.

    fail() { echo "$1" >&2; exit 1; }

    # Prints the arguments of the server, one on each line.
    server_arguments() {
      for process in /proc/[0-9]*; do
        { read -r name < "$process/comm"; } 2> /dev/null || continue
        [ "$name" = nats-server ] || continue
        # The same program also sends signals, as in a preStop.
        arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        case $arguments in *-sl[!a-z]* | *-signal*) ;; *) echo "$arguments"; return;; esac
      done
    }

    # Prints the scheme and the port. An argument has precedence over the configuration, whose `include` lines are followed.
    print_monitor() {
      server_arguments | awk '
        function take(name, text) {
          if (text ~ /^[$]/) text = ENVIRON[substr(text, 2)]
          sub(".*:", "", text)
          if (port == "" && text ~ /^[1-9][0-9]*$/) { port = text; scheme = name ~ "^(https|ms)" ? "https" : "http" }
        }
        function read_config(file, depth,  line, words, count, n, folder) {
          folder = file; sub("[^/]*$", "", folder)
          while (depth < 5 && (getline line < file) > 0) {
            sub("(^|[ \t])(#|//).*", "", line); gsub(/["\047]/, "", line); gsub(/:[ \t]|[=,;{}]/, " ", line); gsub("_port:", "_port ", line)
            count = split(line, words, " ")
            for (n = 1; n < count; n++) {
              if (words[n] ~ /^(https?|https?_port|monitor_port)$/) take(words[n], words[n + 1])
              if (words[n] == "include") read_config(folder words[n + 1], depth + 1)
            }
          }
        }
        { text = $0 }
        /^-/ { option = $0; sub(/^-+/, "", option); if (!sub(/=.*/, "", option)) next; sub(/^[^=]*=/, "", text) }
        option ~ /^(m|ms|https?_port)$/ { take(option, text) }
        option ~ /^(c|config)$/ { config = text }
        { option = "" }
        END { if (config != "") read_config(config, 0); print (port != "" ? scheme " " port : "http 8222") }'
    }

    find_monitor() {
      found=$(print_monitor)
      monitor_url=${found% *}://127.0.0.1:${HOOK_MONITOR_PORT:-${found#* }}
    }

    # monitor PAGE prints a page such as varz. The certificate does not name 127.0.0.1, and the request has no secret.
    monitor() {
      case $(command -v curl):$monitor_url in
      :https*) timeout 4 wget -q -O - --no-check-certificate "$monitor_url/$1";;
      :*) timeout 4 wget -q -O - "$monitor_url/$1";;
      *) curl --silent --show-error --fail --insecure --max-time 4 "$monitor_url/$1";;
      esac
    }

    # A server that is asked through a proxy would be another one.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    find_monitor
    # After these seconds the hook fails, so that `guardian status` shows why it waits, and is repeated.
    : "${PATIENCE:=300}"

    end=$(($(date +%s) + PATIENCE))
    until answer=$(monitor healthz 2>&1); do
      [ "$(date +%s)" -lt $end ] || fail "NATS has not caught up ($answer). Its log and $monitor_url/healthz name the stream or consumer"
      sleep 1
      find_monitor
    done
  metrics.sh: |
    #!/bin/sh
    # Prints the value of the page varz that belongs to the metric.
    set -eu
    # Finds the monitoring port of NATS, which needs no login, from the server's arguments and its configuration files.

    fail() { echo "$1" >&2; exit 1; }

    # Prints the arguments of the server, one on each line.
    server_arguments() {
      for process in /proc/[0-9]*; do
        { read -r name < "$process/comm"; } 2> /dev/null || continue
        [ "$name" = nats-server ] || continue
        # The same program also sends signals, as in a preStop.
        arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        case $arguments in *-sl[!a-z]* | *-signal*) ;; *) echo "$arguments"; return;; esac
      done
    }

    # Prints the scheme and the port. An argument has precedence over the configuration, whose `include` lines are followed.
    print_monitor() {
      server_arguments | awk '
        function take(name, text) {
          if (text ~ /^[$]/) text = ENVIRON[substr(text, 2)]
          sub(".*:", "", text)
          if (port == "" && text ~ /^[1-9][0-9]*$/) { port = text; scheme = name ~ "^(https|ms)" ? "https" : "http" }
        }
        function read_config(file, depth,  line, words, count, n, folder) {
          folder = file; sub("[^/]*$", "", folder)
          while (depth < 5 && (getline line < file) > 0) {
            sub("(^|[ \t])(#|//).*", "", line); gsub(/["\047]/, "", line); gsub(/:[ \t]|[=,;{}]/, " ", line); gsub("_port:", "_port ", line)
            count = split(line, words, " ")
            for (n = 1; n < count; n++) {
              if (words[n] ~ /^(https?|https?_port|monitor_port)$/) take(words[n], words[n + 1])
              if (words[n] == "include") read_config(folder words[n + 1], depth + 1)
            }
          }
        }
        { text = $0 }
        /^-/ { option = $0; sub(/^-+/, "", option); if (!sub(/=.*/, "", option)) next; sub(/^[^=]*=/, "", text) }
        option ~ /^(m|ms|https?_port)$/ { take(option, text) }
        option ~ /^(c|config)$/ { config = text }
        { option = "" }
        END { if (config != "") read_config(config, 0); print (port != "" ? scheme " " port : "http 8222") }'
    }

    find_monitor() {
      found=$(print_monitor)
      monitor_url=${found% *}://127.0.0.1:${HOOK_MONITOR_PORT:-${found#* }}
    }

    # monitor PAGE prints a page such as varz. The certificate does not name 127.0.0.1, and the request has no secret.
    monitor() {
      case $(command -v curl):$monitor_url in
      :https*) timeout 4 wget -q -O - --no-check-certificate "$monitor_url/$1";;
      :*) timeout 4 wget -q -O - "$monitor_url/$1";;
      *) curl --silent --show-error --fail --insecure --max-time 4 "$monitor_url/$1";;
      esac
    }

    # value KEY JSON prints the first text or number with this key.
    value() { echo "$2" | tr ',' '\n' | sed -n "s/^\(.*[{ ]\)\{0,1\}\"$1\": *\"\{0,1\}\([^\"}]*\).*/\2/p" | head -n 1; }

    # Sets `varz`, and `leader` to the server that leads JetStream's metadata. Without a JetStream cluster, each server leads itself.
    read_state() {
      varz=$(monitor varz) || fail "The monitoring port of NATS does not answer at $monitor_url. Set http_port in its configuration"
      own_name=$(value server_name "$varz")
      case $varz in *'"meta":'*) leader=$(value leader "$varz");; *) leader=$own_name;; esac
    }

    # A server that is asked through a proxy would be another one.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    find_monitor
    case $GUARDIAN_HOOK in
    metrics.nats_connections) key=connections;;
    metrics.nats_slow_consumers_total) key=slow_consumers;;
    metrics.nats_jetstream_storage_bytes) key=storage;;
    *) fail "This script has no value for $GUARDIAN_HOOK";;
    esac
    read_state
    number=$(value $key "$varz")
    echo "${number:-0}"
  preflight.sh: |
    #!/bin/sh
    # Checks what this policy assumes, and changes nothing.
    set -eu
    # Finds the monitoring port of NATS, which needs no login, from the server's arguments and its configuration files.

    fail() { echo "$1" >&2; exit 1; }

    # Prints the arguments of the server, one on each line.
    server_arguments() {
      for process in /proc/[0-9]*; do
        { read -r name < "$process/comm"; } 2> /dev/null || continue
        [ "$name" = nats-server ] || continue
        # The same program also sends signals, as in a preStop.
        arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        case $arguments in *-sl[!a-z]* | *-signal*) ;; *) echo "$arguments"; return;; esac
      done
    }

    # Prints the scheme and the port. An argument has precedence over the configuration, whose `include` lines are followed.
    print_monitor() {
      server_arguments | awk '
        function take(name, text) {
          if (text ~ /^[$]/) text = ENVIRON[substr(text, 2)]
          sub(".*:", "", text)
          if (port == "" && text ~ /^[1-9][0-9]*$/) { port = text; scheme = name ~ "^(https|ms)" ? "https" : "http" }
        }
        function read_config(file, depth,  line, words, count, n, folder) {
          folder = file; sub("[^/]*$", "", folder)
          while (depth < 5 && (getline line < file) > 0) {
            sub("(^|[ \t])(#|//).*", "", line); gsub(/["\047]/, "", line); gsub(/:[ \t]|[=,;{}]/, " ", line); gsub("_port:", "_port ", line)
            count = split(line, words, " ")
            for (n = 1; n < count; n++) {
              if (words[n] ~ /^(https?|https?_port|monitor_port)$/) take(words[n], words[n + 1])
              if (words[n] == "include") read_config(folder words[n + 1], depth + 1)
            }
          }
        }
        { text = $0 }
        /^-/ { option = $0; sub(/^-+/, "", option); if (!sub(/=.*/, "", option)) next; sub(/^[^=]*=/, "", text) }
        option ~ /^(m|ms|https?_port)$/ { take(option, text) }
        option ~ /^(c|config)$/ { config = text }
        { option = "" }
        END { if (config != "") read_config(config, 0); print (port != "" ? scheme " " port : "http 8222") }'
    }

    find_monitor() {
      found=$(print_monitor)
      monitor_url=${found% *}://127.0.0.1:${HOOK_MONITOR_PORT:-${found#* }}
    }

    # monitor PAGE prints a page such as varz. The certificate does not name 127.0.0.1, and the request has no secret.
    monitor() {
      case $(command -v curl):$monitor_url in
      :https*) timeout 4 wget -q -O - --no-check-certificate "$monitor_url/$1";;
      :*) timeout 4 wget -q -O - "$monitor_url/$1";;
      *) curl --silent --show-error --fail --insecure --max-time 4 "$monitor_url/$1";;
      esac
    }

    # value KEY JSON prints the first text or number with this key.
    value() { echo "$2" | tr ',' '\n' | sed -n "s/^\(.*[{ ]\)\{0,1\}\"$1\": *\"\{0,1\}\([^\"}]*\).*/\2/p" | head -n 1; }

    # A server that is asked through a proxy would be another one.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    find_monitor
    # is_on_persistent_volume FOLDER fails for a folder in the container's own file system, in an emptyDir, or in memory.
    is_on_persistent_volume() {
      awk -v folder="$1/" '
        index(folder, $5 "/") == 1 && length($5) >= longest { longest = length($5); lasts = $0 !~ "kubernetes.io~empty-dir| - tmpfs " }
        END { exit !lasts }' /proc/self/mountinfo
    }

    check_health() {
      if monitor healthz > /dev/null 2>&1; then echo "ok: The server is healthy, and has caught up."; else
        echo "error: $monitor_url/healthz reports an error, so an update would stop here. The server's log says why. [member-unhealthy]"
      fi
    }

    check_store() {
      folder=$(value store_dir "$varz")
      if [ -z "$folder" ]; then
        echo "ok: JetStream is off, so the server stores no messages."
      elif is_on_persistent_volume "$folder"; then
        echo "ok: JetStream's folder $folder is on a volume."
      else
        echo "warning: JetStream's folder $folder is not on a persistent volume, so each new pod starts empty. Turn on the chart's file store with a PVC. [data-not-on-volume]"
      fi
    }

    check_cluster() {
      [ "${GUARDIAN_REPLICAS:-1}" -gt 1 ] || return 0
      size=$(value cluster_size "$varz")
      if [ "$(value routes "$varz")" = 0 ]; then
        echo "warning: This server has no route to another one, so the pods do not form a cluster. Check cluster.routes. [pods-not-clustered]"
      elif [ "$size" = 2 ]; then
        echo "warning: JetStream has two servers, so it has no majority while one restarts. Use three. [two-members]"
      else
        echo "ok: This server is part of a cluster."
      fi
      [ -z "$size" ] || check_streams
    }

    check_streams() {
      single=$(monitor 'jsz?streams=true&config=true' | tr ',' '\n' | grep -cE '"num_replicas": *[12]([^0-9]|$)') || true
      if [ "$single" = 0 ]; then echo "ok: Each stream of this server has at least three replicas."; else
        echo "warning: Streams with fewer than three replicas are unavailable while this pod restarts, and it has $single of them. Raise their replicas. [too-few-copies]"
      fi
    }

    if ! varz=$(monitor varz 2> /dev/null); then
      echo "error: The monitoring port does not answer at $monitor_url. Set http_port in the configuration of NATS, or with.monitorPort. [not-checked]"
      exit 0
    fi
    echo "ok: The hooks reach the monitoring port at $monitor_url."
    check_health
    check_store
    check_cluster
  drill.sh: |
    #!/bin/sh
    # The commands of `guardian drill`, which runs them only in its own copy of the database. The image has no NATS client, so they
    # speak the protocol through nc, without TLS. They log in with NATS_USER and NATS_PASSWORD, or with NATS_TOKEN.
    set -eu
    # Finds the monitoring port of NATS, which needs no login, from the server's arguments and its configuration files.

    fail() { echo "$1" >&2; exit 1; }

    # Prints the arguments of the server, one on each line.
    server_arguments() {
      for process in /proc/[0-9]*; do
        { read -r name < "$process/comm"; } 2> /dev/null || continue
        [ "$name" = nats-server ] || continue
        # The same program also sends signals, as in a preStop.
        arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
        case $arguments in *-sl[!a-z]* | *-signal*) ;; *) echo "$arguments"; return;; esac
      done
    }

    # Prints the scheme and the port. An argument has precedence over the configuration, whose `include` lines are followed.
    print_monitor() {
      server_arguments | awk '
        function take(name, text) {
          if (text ~ /^[$]/) text = ENVIRON[substr(text, 2)]
          sub(".*:", "", text)
          if (port == "" && text ~ /^[1-9][0-9]*$/) { port = text; scheme = name ~ "^(https|ms)" ? "https" : "http" }
        }
        function read_config(file, depth,  line, words, count, n, folder) {
          folder = file; sub("[^/]*$", "", folder)
          while (depth < 5 && (getline line < file) > 0) {
            sub("(^|[ \t])(#|//).*", "", line); gsub(/["\047]/, "", line); gsub(/:[ \t]|[=,;{}]/, " ", line); gsub("_port:", "_port ", line)
            count = split(line, words, " ")
            for (n = 1; n < count; n++) {
              if (words[n] ~ /^(https?|https?_port|monitor_port)$/) take(words[n], words[n + 1])
              if (words[n] == "include") read_config(folder words[n + 1], depth + 1)
            }
          }
        }
        { text = $0 }
        /^-/ { option = $0; sub(/^-+/, "", option); if (!sub(/=.*/, "", option)) next; sub(/^[^=]*=/, "", text) }
        option ~ /^(m|ms|https?_port)$/ { take(option, text) }
        option ~ /^(c|config)$/ { config = text }
        { option = "" }
        END { if (config != "") read_config(config, 0); print (port != "" ? scheme " " port : "http 8222") }'
    }

    find_monitor() {
      found=$(print_monitor)
      monitor_url=${found% *}://127.0.0.1:${HOOK_MONITOR_PORT:-${found#* }}
    }

    # monitor PAGE prints a page such as varz. The certificate does not name 127.0.0.1, and the request has no secret.
    monitor() {
      case $(command -v curl):$monitor_url in
      :https*) timeout 4 wget -q -O - --no-check-certificate "$monitor_url/$1";;
      :*) timeout 4 wget -q -O - "$monitor_url/$1";;
      *) curl --silent --show-error --fail --insecure --max-time 4 "$monitor_url/$1";;
      esac
    }

    # value KEY JSON prints the first text or number with this key.
    value() { echo "$2" | tr ',' '\n' | sed -n "s/^\(.*[{ ]\)\{0,1\}\"$1\": *\"\{0,1\}\([^\"}]*\).*/\2/p" | head -n 1; }

    # A server that is asked through a proxy would be another one.
    unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY
    find_monitor
    : "${NATS_CLIENT_PORT:=4222}"

    # converse SUBJECT BODY reads the server's lines, writes to descriptor 3, and prints the reply.
    converse() {
      inbox=_INBOX.drill.$(od -An -N8 -tx1 /dev/urandom | tr -d ' ')
      while read -r line; do
        case $line in
        INFO*'"tls_required":true'*) fail "The drill's client cannot use TLS. For the drill, turn off TLS on the port for clients";;
        INFO*)
          printf 'CONNECT {"verbose":false,"headers":true,"no_responders":true,"user":"%s","pass":"%s","auth_token":"%s"}\r\n' \
            "${NATS_USER:-}" "${NATS_PASSWORD:-}" "${NATS_TOKEN:-}" >&3
          printf 'SUB %s 1\r\nPUB %s %s %s\r\n%s\r\n' "$inbox" "$1" "$inbox" ${#2} "$2" >&3
          break;;
        esac
      done
      while read -r line; do
        case $line in
        PING*) printf 'PONG\r\n' >&3;;
        MSG* | HMSG*) read -r line; printf '%s\n' "$line"; return;;
        -ERR*) fail "NATS says $line";;
        esac
      done
      fail "NATS does not answer"
    }

    # request HOST SUBJECT BODY prints the reply. A FIFO keeps the connection open until then.
    request() {
      fifo=${GUARDIAN_SCRATCH:-/guardian}/nats-request-$$
      [ -w "${fifo%/*}" ] || fifo=/tmp/nats-request-$$
      rm -f "$fifo"; mkfifo "$fifo"
      timeout 2 nc "$1" "$NATS_CLIENT_PORT" < "$fifo" | { rm "$fifo"; converse "$2" "$3"; } 3> "$fifo"
    }

    api='$JS.API.STREAM'
    create_stream() {
      request "$GUARDIAN_HOST" "$api.CREATE.guardian-drill" "{\"name\":\"guardian-drill\",\"subjects\":[\"guardian-drill.*\"],\"num_replicas\":$1}"
    }

    write_number() {
      reply=$(request "$GUARDIAN_HOST" "guardian-drill.$GUARDIAN_NUMBER" x)
      case $reply in
      *'"error"'*) ;;
      *'"seq"'*) return;;
      *503*) case $(create_stream 3) in *"non-clustered"*) create_stream 1 > /dev/null;; esac;;
      esac
      fail "JetStream has not stored the message: $reply"
    }

    # Only the stream's leader lists subjects. They count for this server once its own replica has as many messages.
    list_numbers() {
      reply=$(request 127.0.0.1 "$api.INFO.guardian-drill" '{"subjects_filter":"guardian-drill.*"}')
      goal=$(value messages "$reply")
      [ -n "$goal" ] || fail "JetStream does not describe the stream: $reply"
      streams=$(monitor 'jsz?streams=true' | tr -d ' \n')
      case $streams in
      *'"name":"guardian-drill"'*) own=$(value messages "${streams#*'"name":"guardian-drill"'}");;
      *) [ "$(value cluster_size "$streams")" -gt 3 ] || fail "This server has no replica of the stream"; echo none; return;;
      esac
      [ "$own" -ge "$goal" ] || fail "This server has $own messages, and the stream's leader has $goal"
      echo "$reply" | grep -oE '"guardian-drill\.[0-9]+"' | tr -dc '0-9\n'
    }

    case $GUARDIAN_HOOK in drill.write) write_number;; drill.list) list_numbers;; esac
