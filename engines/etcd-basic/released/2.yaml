# Policy for the StatefulSet etcd, with etcd 3.4 to 3.7. Apply it before the StatefulSet.
# The chart creates the cluster and manages its members. The policy updates the leader last, and waits until each member has caught up.
# The hooks take the port, TLS and the password from the running server. An image without a shell needs `inject.shell`.
apiVersion: v1
kind: ConfigMap
metadata:
  name: etcd-basic-policy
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
        app: etcd
    protect:
      quorum: majority
      disruptionBudget: true
    role: {script: role.sh, every: 5s}
    update: {strategy: guarded, last: "role:leader"}
    hooks:
      rejoin: {script: caught-up.sh, timeout: 10m, retries: 5, firstStart: true}
      switchover: {script: move-leader.sh, target: "role:leader", timeout: 30s, retries: 3, backoff: 2s}
    writes: {script: writes.sh, every: 10s, timeout: 8s}
    metrics:
    - name: etcd_quota_used_ratio
      type: gauge
      help: "Size of the member's database, divided by its space quota. At 1, etcd refuses writes"
      every: 30s
      script: quota.sh
    tasks:
      dump: {script: backup.sh, timeout: 12h}
      load: {script: backup.sh, target: any, timeout: 24h}
      verify: {script: backup.sh, target: any, timeout: 12h}
      inventory: {script: backup.sh, target: any, timeout: 10m}
      preflight: {script: preflight.sh}
    drill:
      write: {script: drill.sh}
      list: {script: drill.sh}
      members: {script: drill.sh}
      fill: {script: drill.sh}
  role.sh: |
    #!/bin/sh
    # Prints `follower` or `learner`. The leader adds its Raft term, which grows with each election: `leader 3`.
    set -eu
    # Sets up etcdctl for the etcd in this container, whether that has its settings in flags, in variables or in a file.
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

    # flag NAME prints the value of a flag of the server, or `true` if it has none.
    flag() {
      printf '%s\n' "$server_arguments" | awk -v name="$1" '
        follows { follows = 0; if (substr($0, 1, 1) != "-") value = $0 }
        sub("^--?", "") {
          if ($0 == name) { follows = 1; value = "true" }
          if (index($0, name "=") == 1) value = substr($0, length(name) + 2)
        }
        END { print value }'
    }

    # file_setting NAME prints a value of the configuration file. It skips the section for peers, whose keys have the same names as those for clients.
    file_setting() {
      awk -v name="$1" '
        $0 ~ "^[a-z]" { section = $1 }
        section != "peer-transport-security:" && $1 == name ":" { sub("^[^:]*: *", ""); sub(" +#.*", ""); print }' "$config_file" | tr -d "\"' \r"
    }

    # setting NAME VARIABLE. With a configuration file, etcd ignores flags and variables.
    setting() {
      if [ -r "$config_file" ]; then
        file_setting "$1"
      else
        flag "$1" | grep . || server_variable "$2"
      fi
    }

    # Prints the URL for this pod among those on which the server listens. One without TLS comes first.
    own_endpoint() {
      url=$(setting listen-client-urls ETCD_LISTEN_CLIENT_URLS | tr , '\n' | grep -E '^https?:' | sort | head -n 1)
      url=${url:-http://127.0.0.1:2379}
      address=${url#*://}
      echo "${url%%:*}://$(local_address "${address%:*}"):${address##*:}"
    }

    # The server's certificate rarely names 127.0.0.1, so it is not verified. Unless etcdctl has a client certificate, it gets that of the server.
    set_up_tls() {
      export ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_INSECURE_TRANSPORT=false
      if [ -z "${ETCDCTL_CERT:-}" ] && [ -n "$(setting trusted-ca-file ETCD_TRUSTED_CA_FILE)" ]; then
        ETCDCTL_CERT=$(server_path "$(setting cert-file ETCD_CERT_FILE)") ETCDCTL_KEY=$(server_path "$(setting key-file ETCD_KEY_FILE)")
        export ETCDCTL_CERT ETCDCTL_KEY
      fi
    }

    set_up_login() {
      password=$(first_secret ETCDCTL_PASSWORD ETCD_ROOT_PASSWORD)
      case ${ETCDCTL_USER:-} in *:*) return;; esac
      if [ -n "$password" ]; then export ETCDCTL_USER="${ETCDCTL_USER:-root}" ETCDCTL_PASSWORD="$password"; fi
    }

    # Sets `endpoint` and the variables of etcdctl, which refuses a flag whose variable is set, too.
    read_settings() {
      config_file=$(server_path "$(flag config-file | grep . || server_variable ETCD_CONFIG_FILE)")
      endpoint=$(own_endpoint)
      unset ETCDCTL_ENDPOINTS ETCDCTL_WRITE_OUT ETCDCTL_DISCOVERY_SRV ETCDCTL_API
      export ETCDCTL_DIAL_TIMEOUT=2s ETCDCTL_COMMAND_TIMEOUT=3s
      case $endpoint in https:*) set_up_tls;; esac
      set_up_login
    }

    find_server() { find_process etcd && read_settings; }

    require_server() {
      find_server || fail "etcd does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    ask() { etcdctl --endpoints "$endpoint" "$@"; }

    # Leaves the status of this member in `status`, or else the error.
    read_status() { status=$(ask endpoint status -w fields 2>&1); }

    # field NAME prints a value of that status.
    field() { echo "$status" | awk -v name="\"$1\"" '$1 == name { print $3; exit }'; }

    is_leader() { [ "$(field Leader)" = "$(field MemberID)" ]; }

    # reason OUTPUT prints the error of etcdctl without the log lines before it.
    reason() { echo "$1" | grep -v '^{' | tail -n 1; }

    login_advice="Set ETCDCTL_USER and ETCDCTL_PASSWORD in the container to those of root, or with.clientCertificate and with.clientKey in the policy."

    require_server
    read_status || fail "etcd does not answer at $endpoint: $(reason "$status")"
    if is_leader; then
      echo "leader $(field RaftTerm)"
    elif [ "$(field IsLearner)" = true ]; then
      echo learner
    else
      echo follower
    fi
  caught-up.sh: |
    #!/bin/sh
    # Waits until this member answers a linearizable read. It does so only if it votes, a majority confirms its leader, and it has applied everything that
    # was committed before.
    set -eu
    # Sets up etcdctl for the etcd in this container, whether that has its settings in flags, in variables or in a file.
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

    # flag NAME prints the value of a flag of the server, or `true` if it has none.
    flag() {
      printf '%s\n' "$server_arguments" | awk -v name="$1" '
        follows { follows = 0; if (substr($0, 1, 1) != "-") value = $0 }
        sub("^--?", "") {
          if ($0 == name) { follows = 1; value = "true" }
          if (index($0, name "=") == 1) value = substr($0, length(name) + 2)
        }
        END { print value }'
    }

    # file_setting NAME prints a value of the configuration file. It skips the section for peers, whose keys have the same names as those for clients.
    file_setting() {
      awk -v name="$1" '
        $0 ~ "^[a-z]" { section = $1 }
        section != "peer-transport-security:" && $1 == name ":" { sub("^[^:]*: *", ""); sub(" +#.*", ""); print }' "$config_file" | tr -d "\"' \r"
    }

    # setting NAME VARIABLE. With a configuration file, etcd ignores flags and variables.
    setting() {
      if [ -r "$config_file" ]; then
        file_setting "$1"
      else
        flag "$1" | grep . || server_variable "$2"
      fi
    }

    # Prints the URL for this pod among those on which the server listens. One without TLS comes first.
    own_endpoint() {
      url=$(setting listen-client-urls ETCD_LISTEN_CLIENT_URLS | tr , '\n' | grep -E '^https?:' | sort | head -n 1)
      url=${url:-http://127.0.0.1:2379}
      address=${url#*://}
      echo "${url%%:*}://$(local_address "${address%:*}"):${address##*:}"
    }

    # The server's certificate rarely names 127.0.0.1, so it is not verified. Unless etcdctl has a client certificate, it gets that of the server.
    set_up_tls() {
      export ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_INSECURE_TRANSPORT=false
      if [ -z "${ETCDCTL_CERT:-}" ] && [ -n "$(setting trusted-ca-file ETCD_TRUSTED_CA_FILE)" ]; then
        ETCDCTL_CERT=$(server_path "$(setting cert-file ETCD_CERT_FILE)") ETCDCTL_KEY=$(server_path "$(setting key-file ETCD_KEY_FILE)")
        export ETCDCTL_CERT ETCDCTL_KEY
      fi
    }

    set_up_login() {
      password=$(first_secret ETCDCTL_PASSWORD ETCD_ROOT_PASSWORD)
      case ${ETCDCTL_USER:-} in *:*) return;; esac
      if [ -n "$password" ]; then export ETCDCTL_USER="${ETCDCTL_USER:-root}" ETCDCTL_PASSWORD="$password"; fi
    }

    # Sets `endpoint` and the variables of etcdctl, which refuses a flag whose variable is set, too.
    read_settings() {
      config_file=$(server_path "$(flag config-file | grep . || server_variable ETCD_CONFIG_FILE)")
      endpoint=$(own_endpoint)
      unset ETCDCTL_ENDPOINTS ETCDCTL_WRITE_OUT ETCDCTL_DISCOVERY_SRV ETCDCTL_API
      export ETCDCTL_DIAL_TIMEOUT=2s ETCDCTL_COMMAND_TIMEOUT=3s
      case $endpoint in https:*) set_up_tls;; esac
      set_up_login
    }

    find_server() { find_process etcd && read_settings; }

    ask() { etcdctl --endpoints "$endpoint" "$@"; }

    # reason OUTPUT prints the error of etcdctl without the log lines before it.
    reason() { echo "$1" | grep -v '^{' | tail -n 1; }

    # is_refusal OUTPUT succeeds if etcd has rejected the user or the client certificate.
    is_refusal() {
      case $1 in
        *"authentication failed"* | *"user name is empty"* | *"permission denied"* | *"remote error: tls"*) return 0;;
        *) return 1;;
      esac
    }

    login_advice="Set ETCDCTL_USER and ETCDCTL_PASSWORD in the container to those of root, or with.clientCertificate and with.clientKey in the policy."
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
        report "Waiting for etcd to start."
      elif answer=$(ask get --keys-only health 2>&1); then
        exit 0
      else
        case $answer in
          # etcd checks the permission for a key only after it has caught up.
          *"etcdserver: permission denied"* | *"user name is empty"*) exit 0;;
        esac
        if is_refusal "$answer"; then fail "etcd rejects the hooks at $endpoint: $(reason "$answer"). $login_advice"; fi
        report "Waiting for $GUARDIAN_POD to find a leader and catch up: $(reason "$answer")"
      fi
      sleep 1
    done
  move-leader.sh: |
    #!/bin/sh
    # Transfers the leadership to a voting member in a ready pod. Raft completes a transfer only when the new leader has the whole log.
    set -eu
    # Sets up etcdctl for the etcd in this container, whether that has its settings in flags, in variables or in a file.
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

    # flag NAME prints the value of a flag of the server, or `true` if it has none.
    flag() {
      printf '%s\n' "$server_arguments" | awk -v name="$1" '
        follows { follows = 0; if (substr($0, 1, 1) != "-") value = $0 }
        sub("^--?", "") {
          if ($0 == name) { follows = 1; value = "true" }
          if (index($0, name "=") == 1) value = substr($0, length(name) + 2)
        }
        END { print value }'
    }

    # file_setting NAME prints a value of the configuration file. It skips the section for peers, whose keys have the same names as those for clients.
    file_setting() {
      awk -v name="$1" '
        $0 ~ "^[a-z]" { section = $1 }
        section != "peer-transport-security:" && $1 == name ":" { sub("^[^:]*: *", ""); sub(" +#.*", ""); print }' "$config_file" | tr -d "\"' \r"
    }

    # setting NAME VARIABLE. With a configuration file, etcd ignores flags and variables.
    setting() {
      if [ -r "$config_file" ]; then
        file_setting "$1"
      else
        flag "$1" | grep . || server_variable "$2"
      fi
    }

    # Prints the URL for this pod among those on which the server listens. One without TLS comes first.
    own_endpoint() {
      url=$(setting listen-client-urls ETCD_LISTEN_CLIENT_URLS | tr , '\n' | grep -E '^https?:' | sort | head -n 1)
      url=${url:-http://127.0.0.1:2379}
      address=${url#*://}
      echo "${url%%:*}://$(local_address "${address%:*}"):${address##*:}"
    }

    # The server's certificate rarely names 127.0.0.1, so it is not verified. Unless etcdctl has a client certificate, it gets that of the server.
    set_up_tls() {
      export ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_INSECURE_TRANSPORT=false
      if [ -z "${ETCDCTL_CERT:-}" ] && [ -n "$(setting trusted-ca-file ETCD_TRUSTED_CA_FILE)" ]; then
        ETCDCTL_CERT=$(server_path "$(setting cert-file ETCD_CERT_FILE)") ETCDCTL_KEY=$(server_path "$(setting key-file ETCD_KEY_FILE)")
        export ETCDCTL_CERT ETCDCTL_KEY
      fi
    }

    set_up_login() {
      password=$(first_secret ETCDCTL_PASSWORD ETCD_ROOT_PASSWORD)
      case ${ETCDCTL_USER:-} in *:*) return;; esac
      if [ -n "$password" ]; then export ETCDCTL_USER="${ETCDCTL_USER:-root}" ETCDCTL_PASSWORD="$password"; fi
    }

    # Sets `endpoint` and the variables of etcdctl, which refuses a flag whose variable is set, too.
    read_settings() {
      config_file=$(server_path "$(flag config-file | grep . || server_variable ETCD_CONFIG_FILE)")
      endpoint=$(own_endpoint)
      unset ETCDCTL_ENDPOINTS ETCDCTL_WRITE_OUT ETCDCTL_DISCOVERY_SRV ETCDCTL_API
      export ETCDCTL_DIAL_TIMEOUT=2s ETCDCTL_COMMAND_TIMEOUT=3s
      case $endpoint in https:*) set_up_tls;; esac
      set_up_login
    }

    find_server() { find_process etcd && read_settings; }

    require_server() {
      find_server || fail "etcd does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    ask() { etcdctl --endpoints "$endpoint" "$@"; }

    # Leaves the status of this member in `status`, or else the error.
    read_status() { status=$(ask endpoint status -w fields 2>&1); }

    # field NAME prints a value of that status.
    field() { echo "$status" | awk -v name="\"$1\"" '$1 == name { print $3; exit }'; }

    is_leader() { [ "$(field Leader)" = "$(field MemberID)" ]; }

    # reason OUTPUT prints the error of etcdctl without the log lines before it.
    reason() { echo "$1" | grep -v '^{' | tail -n 1; }

    login_advice="Set ETCDCTL_USER and ETCDCTL_PASSWORD in the container to those of root, or with.clientCertificate and with.clientKey in the policy."

    # Prints the ids of those members. A member belongs to a pod by its name or by its peer URL.
    successors() {
      for peer in $GUARDIAN_READY_PEERS; do
        echo "$members" | awk -F', ' -v pod="${peer%%.*}" '$6 != "true" && ($3 == pod || $4 ~ ":.." pod "[.:]") { print $1 }'
      done
    }

    require_server
    read_status || fail "etcd does not answer at $endpoint: $(reason "$status")"
    is_leader || exit 0
    members=$(ask member list)
    if [ "$(echo "$members" | grep -c .)" = 1 ]; then
      echo "$GUARDIAN_POD is the only member, and stays the leader."
      exit 0
    fi
    for successor in $(successors); do
      if ask move-leader "$successor"; then exit 0; fi
    done
    fail "No voting member in a ready pod has taken the leadership from $GUARDIAN_POD. See their state: etcdctl endpoint status --cluster"
  writes.sh: |
    #!/bin/sh
    # Succeeds if the cluster accepts writes through this member. etcd commits the request for its alarms through Raft like a write, so an answer proves
    # that a leader and a majority store log entries. It changes no key and no revision.
    set -eu
    # Sets up etcdctl for the etcd in this container, whether that has its settings in flags, in variables or in a file.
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

    # flag NAME prints the value of a flag of the server, or `true` if it has none.
    flag() {
      printf '%s\n' "$server_arguments" | awk -v name="$1" '
        follows { follows = 0; if (substr($0, 1, 1) != "-") value = $0 }
        sub("^--?", "") {
          if ($0 == name) { follows = 1; value = "true" }
          if (index($0, name "=") == 1) value = substr($0, length(name) + 2)
        }
        END { print value }'
    }

    # file_setting NAME prints a value of the configuration file. It skips the section for peers, whose keys have the same names as those for clients.
    file_setting() {
      awk -v name="$1" '
        $0 ~ "^[a-z]" { section = $1 }
        section != "peer-transport-security:" && $1 == name ":" { sub("^[^:]*: *", ""); sub(" +#.*", ""); print }' "$config_file" | tr -d "\"' \r"
    }

    # setting NAME VARIABLE. With a configuration file, etcd ignores flags and variables.
    setting() {
      if [ -r "$config_file" ]; then
        file_setting "$1"
      else
        flag "$1" | grep . || server_variable "$2"
      fi
    }

    # Prints the URL for this pod among those on which the server listens. One without TLS comes first.
    own_endpoint() {
      url=$(setting listen-client-urls ETCD_LISTEN_CLIENT_URLS | tr , '\n' | grep -E '^https?:' | sort | head -n 1)
      url=${url:-http://127.0.0.1:2379}
      address=${url#*://}
      echo "${url%%:*}://$(local_address "${address%:*}"):${address##*:}"
    }

    # The server's certificate rarely names 127.0.0.1, so it is not verified. Unless etcdctl has a client certificate, it gets that of the server.
    set_up_tls() {
      export ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_INSECURE_TRANSPORT=false
      if [ -z "${ETCDCTL_CERT:-}" ] && [ -n "$(setting trusted-ca-file ETCD_TRUSTED_CA_FILE)" ]; then
        ETCDCTL_CERT=$(server_path "$(setting cert-file ETCD_CERT_FILE)") ETCDCTL_KEY=$(server_path "$(setting key-file ETCD_KEY_FILE)")
        export ETCDCTL_CERT ETCDCTL_KEY
      fi
    }

    set_up_login() {
      password=$(first_secret ETCDCTL_PASSWORD ETCD_ROOT_PASSWORD)
      case ${ETCDCTL_USER:-} in *:*) return;; esac
      if [ -n "$password" ]; then export ETCDCTL_USER="${ETCDCTL_USER:-root}" ETCDCTL_PASSWORD="$password"; fi
    }

    # Sets `endpoint` and the variables of etcdctl, which refuses a flag whose variable is set, too.
    read_settings() {
      config_file=$(server_path "$(flag config-file | grep . || server_variable ETCD_CONFIG_FILE)")
      endpoint=$(own_endpoint)
      unset ETCDCTL_ENDPOINTS ETCDCTL_WRITE_OUT ETCDCTL_DISCOVERY_SRV ETCDCTL_API
      export ETCDCTL_DIAL_TIMEOUT=2s ETCDCTL_COMMAND_TIMEOUT=3s
      case $endpoint in https:*) set_up_tls;; esac
      set_up_login
    }

    find_server() { find_process etcd && read_settings; }

    require_server() {
      find_server || fail "etcd does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    ask() { etcdctl --endpoints "$endpoint" "$@"; }

    # reason OUTPUT prints the error of etcdctl without the log lines before it.
    reason() { echo "$1" | grep -v '^{' | tail -n 1; }

    # is_refusal OUTPUT succeeds if etcd has rejected the user or the client certificate.
    is_refusal() {
      case $1 in
        *"authentication failed"* | *"user name is empty"* | *"permission denied"* | *"remote error: tls"*) return 0;;
        *) return 1;;
      esac
    }

    login_advice="Set ETCDCTL_USER and ETCDCTL_PASSWORD in the container to those of root, or with.clientCertificate and with.clientKey in the policy."

    require_server
    if ! alarms=$(ask alarm list 2>&1); then
      if is_refusal "$alarms"; then fail "etcd rejects the hooks at $endpoint: $(reason "$alarms"). $login_advice"; fi
      fail "etcd has not committed a request of $GUARDIAN_POD ($(reason "$alarms")). Check that a majority of the members runs:" \
        "kubectl get pods -n $GUARDIAN_NAMESPACE"
    fi

    case $alarms in
      *NOSPACE*) fail "etcd has reached its space quota (alarm NOSPACE). Free space with etcdctl compact and etcdctl defrag, and then run: etcdctl alarm disarm";;
      *CORRUPT*) fail "etcd refuses writes, because the data of a member differs (alarm CORRUPT). Find that member with: etcdctl alarm list";;
    esac
  quota.sh: |
    #!/bin/sh
    # Prints the metric etcd_quota_used_ratio. The default quota is 2 GiB, and a negative one means that there is no limit.
    set -eu
    # Sets up etcdctl for the etcd in this container, whether that has its settings in flags, in variables or in a file.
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

    # flag NAME prints the value of a flag of the server, or `true` if it has none.
    flag() {
      printf '%s\n' "$server_arguments" | awk -v name="$1" '
        follows { follows = 0; if (substr($0, 1, 1) != "-") value = $0 }
        sub("^--?", "") {
          if ($0 == name) { follows = 1; value = "true" }
          if (index($0, name "=") == 1) value = substr($0, length(name) + 2)
        }
        END { print value }'
    }

    # file_setting NAME prints a value of the configuration file. It skips the section for peers, whose keys have the same names as those for clients.
    file_setting() {
      awk -v name="$1" '
        $0 ~ "^[a-z]" { section = $1 }
        section != "peer-transport-security:" && $1 == name ":" { sub("^[^:]*: *", ""); sub(" +#.*", ""); print }' "$config_file" | tr -d "\"' \r"
    }

    # setting NAME VARIABLE. With a configuration file, etcd ignores flags and variables.
    setting() {
      if [ -r "$config_file" ]; then
        file_setting "$1"
      else
        flag "$1" | grep . || server_variable "$2"
      fi
    }

    # Prints the URL for this pod among those on which the server listens. One without TLS comes first.
    own_endpoint() {
      url=$(setting listen-client-urls ETCD_LISTEN_CLIENT_URLS | tr , '\n' | grep -E '^https?:' | sort | head -n 1)
      url=${url:-http://127.0.0.1:2379}
      address=${url#*://}
      echo "${url%%:*}://$(local_address "${address%:*}"):${address##*:}"
    }

    # The server's certificate rarely names 127.0.0.1, so it is not verified. Unless etcdctl has a client certificate, it gets that of the server.
    set_up_tls() {
      export ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_INSECURE_TRANSPORT=false
      if [ -z "${ETCDCTL_CERT:-}" ] && [ -n "$(setting trusted-ca-file ETCD_TRUSTED_CA_FILE)" ]; then
        ETCDCTL_CERT=$(server_path "$(setting cert-file ETCD_CERT_FILE)") ETCDCTL_KEY=$(server_path "$(setting key-file ETCD_KEY_FILE)")
        export ETCDCTL_CERT ETCDCTL_KEY
      fi
    }

    set_up_login() {
      password=$(first_secret ETCDCTL_PASSWORD ETCD_ROOT_PASSWORD)
      case ${ETCDCTL_USER:-} in *:*) return;; esac
      if [ -n "$password" ]; then export ETCDCTL_USER="${ETCDCTL_USER:-root}" ETCDCTL_PASSWORD="$password"; fi
    }

    # Sets `endpoint` and the variables of etcdctl, which refuses a flag whose variable is set, too.
    read_settings() {
      config_file=$(server_path "$(flag config-file | grep . || server_variable ETCD_CONFIG_FILE)")
      endpoint=$(own_endpoint)
      unset ETCDCTL_ENDPOINTS ETCDCTL_WRITE_OUT ETCDCTL_DISCOVERY_SRV ETCDCTL_API
      export ETCDCTL_DIAL_TIMEOUT=2s ETCDCTL_COMMAND_TIMEOUT=3s
      case $endpoint in https:*) set_up_tls;; esac
      set_up_login
    }

    find_server() { find_process etcd && read_settings; }

    require_server() {
      find_server || fail "etcd does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    ask() { etcdctl --endpoints "$endpoint" "$@"; }

    # Leaves the status of this member in `status`, or else the error.
    read_status() { status=$(ask endpoint status -w fields 2>&1); }

    # field NAME prints a value of that status.
    field() { echo "$status" | awk -v name="\"$1\"" '$1 == name { print $3; exit }'; }

    # reason OUTPUT prints the error of etcdctl without the log lines before it.
    reason() { echo "$1" | grep -v '^{' | tail -n 1; }

    login_advice="Set ETCDCTL_USER and ETCDCTL_PASSWORD in the container to those of root, or with.clientCertificate and with.clientKey in the policy."

    require_server
    read_status || fail "etcd does not answer at $endpoint: $(reason "$status")"
    awk -v size="$(field DBSize)" -v quota="$(setting quota-backend-bytes ETCD_QUOTA_BACKEND_BYTES)" '
      BEGIN { quota += 0; printf "%.4f\n", (quota < 0 ? 0 : size / (quota ? quota : 2147483648)) }'
  preflight.sh: |
    #!/bin/sh
    # Tests what the policy assumes, for `guardian check`. It changes nothing.
    set -eu
    # Sets up etcdctl for the etcd in this container, whether that has its settings in flags, in variables or in a file.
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

    # flag NAME prints the value of a flag of the server, or `true` if it has none.
    flag() {
      printf '%s\n' "$server_arguments" | awk -v name="$1" '
        follows { follows = 0; if (substr($0, 1, 1) != "-") value = $0 }
        sub("^--?", "") {
          if ($0 == name) { follows = 1; value = "true" }
          if (index($0, name "=") == 1) value = substr($0, length(name) + 2)
        }
        END { print value }'
    }

    # file_setting NAME prints a value of the configuration file. It skips the section for peers, whose keys have the same names as those for clients.
    file_setting() {
      awk -v name="$1" '
        $0 ~ "^[a-z]" { section = $1 }
        section != "peer-transport-security:" && $1 == name ":" { sub("^[^:]*: *", ""); sub(" +#.*", ""); print }' "$config_file" | tr -d "\"' \r"
    }

    # setting NAME VARIABLE. With a configuration file, etcd ignores flags and variables.
    setting() {
      if [ -r "$config_file" ]; then
        file_setting "$1"
      else
        flag "$1" | grep . || server_variable "$2"
      fi
    }

    # Prints the URL for this pod among those on which the server listens. One without TLS comes first.
    own_endpoint() {
      url=$(setting listen-client-urls ETCD_LISTEN_CLIENT_URLS | tr , '\n' | grep -E '^https?:' | sort | head -n 1)
      url=${url:-http://127.0.0.1:2379}
      address=${url#*://}
      echo "${url%%:*}://$(local_address "${address%:*}"):${address##*:}"
    }

    # The server's certificate rarely names 127.0.0.1, so it is not verified. Unless etcdctl has a client certificate, it gets that of the server.
    set_up_tls() {
      export ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_INSECURE_TRANSPORT=false
      if [ -z "${ETCDCTL_CERT:-}" ] && [ -n "$(setting trusted-ca-file ETCD_TRUSTED_CA_FILE)" ]; then
        ETCDCTL_CERT=$(server_path "$(setting cert-file ETCD_CERT_FILE)") ETCDCTL_KEY=$(server_path "$(setting key-file ETCD_KEY_FILE)")
        export ETCDCTL_CERT ETCDCTL_KEY
      fi
    }

    set_up_login() {
      password=$(first_secret ETCDCTL_PASSWORD ETCD_ROOT_PASSWORD)
      case ${ETCDCTL_USER:-} in *:*) return;; esac
      if [ -n "$password" ]; then export ETCDCTL_USER="${ETCDCTL_USER:-root}" ETCDCTL_PASSWORD="$password"; fi
    }

    # Sets `endpoint` and the variables of etcdctl, which refuses a flag whose variable is set, too.
    read_settings() {
      config_file=$(server_path "$(flag config-file | grep . || server_variable ETCD_CONFIG_FILE)")
      endpoint=$(own_endpoint)
      unset ETCDCTL_ENDPOINTS ETCDCTL_WRITE_OUT ETCDCTL_DISCOVERY_SRV ETCDCTL_API
      export ETCDCTL_DIAL_TIMEOUT=2s ETCDCTL_COMMAND_TIMEOUT=3s
      case $endpoint in https:*) set_up_tls;; esac
      set_up_login
    }

    find_server() { find_process etcd && read_settings; }

    ask() { etcdctl --endpoints "$endpoint" "$@"; }

    # Leaves the status of this member in `status`, or else the error.
    read_status() { status=$(ask endpoint status -w fields 2>&1); }

    # field NAME prints a value of that status.
    field() { echo "$status" | awk -v name="\"$1\"" '$1 == name { print $3; exit }'; }

    # reason OUTPUT prints the error of etcdctl without the log lines before it.
    reason() { echo "$1" | grep -v '^{' | tail -n 1; }

    login_advice="Set ETCDCTL_USER and ETCDCTL_PASSWORD in the container to those of root, or with.clientCertificate and with.clientKey in the policy."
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

    check_storage() {
      data_folder=$(setting data-dir ETCD_DATA_DIR | grep . || echo "$(setting name ETCD_NAME | grep . || echo default).etcd")
      check_volume "The data" "$(server_path "$data_folder")"
      wal_folder=$(setting wal-dir ETCD_WAL_DIR)
      if [ -n "$wal_folder" ]; then check_volume "The write-ahead log" "$(server_path "$wal_folder")"; fi
      if [ "$(setting unsafe-no-fsync ETCD_UNSAFE_NO_FSYNC)" = true ]; then
        warning "etcd runs with unsafe-no-fsync, so a power cut loses acknowledged writes. Remove that setting."
      fi
    }

    check_members() {
      voters=$(ask member list 2> /dev/null | awk -F', ' '$6 != "true" { count++ } END { print count + 0 }')
      if [ "$voters" = "$GUARDIAN_REPLICAS" ]; then
        ok "The cluster has as many voting members as there are pods ($voters)."
      else
        warning "The cluster has $voters voting members, but the policy protects a majority of $GUARDIAN_REPLICAS pods. Compare them: etcdctl member list"
      fi
    }

    find_server || last_error "No process etcd runs in this container. Set \`container\` in the policy to the one with the server."
    command -v etcdctl > /dev/null || last_error "The hooks need etcdctl, which is not on the PATH of this container. Use an image that has it."
    check_storage
    read_status || last_error "The hooks get no status from $endpoint: $(reason "$status"). If etcd has a quorum, it rejects them. $login_advice"
    ok "The hooks reach etcd at $endpoint."
    [ "$(field Leader)" != 0 ] || last_error "This member knows no leader. Bring back the members that are down before you restart any."
    if alarms=$(ask alarm list 2>&1); then
      case $alarms in
        *alarm:*) error "etcd refuses writes because of an alarm. See: etcdctl alarm list";;
        *) ok "The cluster commits requests, and has no alarm.";;
      esac
    else
      error "The write check fails: $(reason "$alarms"). $login_advice"
    fi
    check_members
  backup.sh: |
    #!/bin/sh
    # The tasks dump, load, verify and inventory. A dump has the keys and values of one revision, each as a request for `etcdctl txn`. Unlike a snapshot
    # file, that can be streamed, and loaded into a running cluster. It has no history, no users and roles, and no keys with a lease.
    # etcd's own image has no shell at the usual path, so awk cannot start commands: only the script makes pipes.
    set -eu
    # Sets up etcdctl for the etcd in this container, whether that has its settings in flags, in variables or in a file.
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

    # flag NAME prints the value of a flag of the server, or `true` if it has none.
    flag() {
      printf '%s\n' "$server_arguments" | awk -v name="$1" '
        follows { follows = 0; if (substr($0, 1, 1) != "-") value = $0 }
        sub("^--?", "") {
          if ($0 == name) { follows = 1; value = "true" }
          if (index($0, name "=") == 1) value = substr($0, length(name) + 2)
        }
        END { print value }'
    }

    # file_setting NAME prints a value of the configuration file. It skips the section for peers, whose keys have the same names as those for clients.
    file_setting() {
      awk -v name="$1" '
        $0 ~ "^[a-z]" { section = $1 }
        section != "peer-transport-security:" && $1 == name ":" { sub("^[^:]*: *", ""); sub(" +#.*", ""); print }' "$config_file" | tr -d "\"' \r"
    }

    # setting NAME VARIABLE. With a configuration file, etcd ignores flags and variables.
    setting() {
      if [ -r "$config_file" ]; then
        file_setting "$1"
      else
        flag "$1" | grep . || server_variable "$2"
      fi
    }

    # Prints the URL for this pod among those on which the server listens. One without TLS comes first.
    own_endpoint() {
      url=$(setting listen-client-urls ETCD_LISTEN_CLIENT_URLS | tr , '\n' | grep -E '^https?:' | sort | head -n 1)
      url=${url:-http://127.0.0.1:2379}
      address=${url#*://}
      echo "${url%%:*}://$(local_address "${address%:*}"):${address##*:}"
    }

    # The server's certificate rarely names 127.0.0.1, so it is not verified. Unless etcdctl has a client certificate, it gets that of the server.
    set_up_tls() {
      export ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_INSECURE_TRANSPORT=false
      if [ -z "${ETCDCTL_CERT:-}" ] && [ -n "$(setting trusted-ca-file ETCD_TRUSTED_CA_FILE)" ]; then
        ETCDCTL_CERT=$(server_path "$(setting cert-file ETCD_CERT_FILE)") ETCDCTL_KEY=$(server_path "$(setting key-file ETCD_KEY_FILE)")
        export ETCDCTL_CERT ETCDCTL_KEY
      fi
    }

    set_up_login() {
      password=$(first_secret ETCDCTL_PASSWORD ETCD_ROOT_PASSWORD)
      case ${ETCDCTL_USER:-} in *:*) return;; esac
      if [ -n "$password" ]; then export ETCDCTL_USER="${ETCDCTL_USER:-root}" ETCDCTL_PASSWORD="$password"; fi
    }

    # Sets `endpoint` and the variables of etcdctl, which refuses a flag whose variable is set, too.
    read_settings() {
      config_file=$(server_path "$(flag config-file | grep . || server_variable ETCD_CONFIG_FILE)")
      endpoint=$(own_endpoint)
      unset ETCDCTL_ENDPOINTS ETCDCTL_WRITE_OUT ETCDCTL_DISCOVERY_SRV ETCDCTL_API
      export ETCDCTL_DIAL_TIMEOUT=2s ETCDCTL_COMMAND_TIMEOUT=3s
      case $endpoint in https:*) set_up_tls;; esac
      set_up_login
    }

    find_server() { find_process etcd && read_settings; }

    require_server() {
      find_server || fail "etcd does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    ask() { etcdctl --endpoints "$endpoint" "$@"; }

    # Leaves the status of this member in `status`, or else the error.
    read_status() { status=$(ask endpoint status -w fields 2>&1); }

    # field NAME prints a value of that status.
    field() { echo "$status" | awk -v name="\"$1\"" '$1 == name { print $3; exit }'; }

    # reason OUTPUT prints the error of etcdctl without the log lines before it.
    reason() { echo "$1" | grep -v '^{' | tail -n 1; }

    # is_refusal OUTPUT succeeds if etcd has rejected the user or the client certificate.
    is_refusal() {
      case $1 in
        *"authentication failed"* | *"user name is empty"* | *"permission denied"* | *"remote error: tls"*) return 0;;
        *) return 1;;
      esac
    }

    login_advice="Set ETCDCTL_USER and ETCDCTL_PASSWORD in the container to those of root, or with.clientCertificate and with.clientKey in the policy."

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

    # Reads the keys in pages. Keys and values are quoted strings of Go, as etcdctl prints and reads them.
    LOWEST_KEY='"\x00"'
    TAB=$(printf '\t')
    # This key exists from the first change that `load` makes until it has succeeded. Unlike a file, it reaches all members, and outlasts their pods.
    LOAD_MARK=stateful-guardian/load-is-incomplete

    # Sets `revision`, `keys` and `marks` with linearizable reads, which a member answers only if it has all that is committed.
    read_totals() {
      status=$(ask get "$LOAD_MARK" -w fields 2>&1 < /dev/null) || return 1
      marks=$(field Count)
      status=$(ask get '' --from-key --keys-only --limit 1 -w fields 2>&1 < /dev/null) || return 1
      revision=$(field Revision) keys=$(($(field Count) - marks))
    }

    require_totals() { read_totals || fail "etcd in $GUARDIAN_POD cannot be read: $(reason "$status")"; }

    require_finished_load() {
      [ "$marks" = 0 ] || fail "The database is incomplete, because the task load has failed or is still running: it has the key $LOAD_MARK."
    }

    # read_page VERB REVISION writes the requests for one page to descriptor 3, and prints a report for `take_report`, or else the error.
    # A transaction is used because it accepts any bytes in a key. etcd limits only the number of keys in a response, so that number follows their size.
    read_page() {
      read_at=$2
      [ "$1" = put ] || read_at=0
      printf '\nget --from-key --rev=%s --limit=%s -- %s\n\n\n' "$read_at" "$page_size" "$next_key" | ask txn -w fields 2>&1 |
        awk -v verb="$1" -v revision="$2" -v page_size="$page_size" -v mark="\"$LOAD_MARK\"" '
          function report(line) { print line > "/dev/stderr" }
          substr($0, 1, 1) != "\"" { error = $0; next }
          { colon = index($0, " : "); name = substr($0, 2, colon - 3); text = substr($0, colon + 3); bytes += length(text) }
          name == "Key" { key = text }
          name == "ModRevision" { is_old = text + 0 <= revision + 0 }
          name == "Value" { value = text; if (length(value) > 2097152) large_key = key }
          name == "Lease" && text != "0" { if (!leased++) leased_key = key }
          name == "Lease" && text == "0" && is_old && key != mark { if (verb == "put") print "put -- " key " " value; else print "del -- " key }
          name == "More" { more = text }
          END {
            if (more == "") { report(error); exit 1 }
            fitting = int(page_size * 8000000 / bytes)
            page_size = fitting < 1 ? 1 : fitting < 4 * page_size ? fitting : 4 * page_size
            next_key = more == "true" ? substr(key, 1, length(key) - 1) "\\x00\"" : "end"
            report((page_size > 200 ? 200 : page_size) "\t" next_key "\t" (leased + 0) "\t" leased_key "\t" large_key)
          }' 2>&1 >&3
    }

    # take_report REPORT reads the fields that `read_page` has printed. A quoted key has no tab.
    take_report() {
      page_size=${1%%"$TAB"*} rest=${1#*"$TAB"}
      next_key=${rest%%"$TAB"*} rest=${rest#*"$TAB"}
      leased_keys=$((leased_keys + ${rest%%"$TAB"*})) rest=${rest#*"$TAB"}
      leased_key=${leased_key:-${rest%"$TAB"*}} large_key=${large_key:-${rest#*"$TAB"}}
    }

    # print_requests VERB REVISION prints a request for each key without a lease: `put` for those of that revision, or `del` for those that have not
    # changed since. It counts the other keys in `leased_keys`, and leaves one in `leased_key`. `large_key` is one whose value may exceed 2 MiB.
    print_requests() {
      next_key=$LOWEST_KEY page_size=12 leased_keys=0 leased_key='' large_key=''
      until [ "$next_key" = end ]; do
        page=$(read_page "$@") || case $page in
          *compacted*) fail "etcd has compacted revision $2 while it was being read. Keep the history for longer: --auto-compaction-retention.";;
          *) fail "The keys of etcd in $GUARDIAN_POD cannot be read: $page";;
        esac
        take_report "$page"
      done 3>&1
    }

    # limit FLAG VARIABLE DEFAULT prints a numeric setting of the server.
    limit() { setting "$1" "$2" | grep -x '[1-9][0-9]*' || echo "$3"; }

    request_limit() { limit max-request-bytes ETCD_MAX_REQUEST_BYTES 1572864; }

    # Without this flag, etcdctl sends at most 2 MiB.
    can_send_large_requests() { etcdctl --max-request-bytes=1 version > /dev/null 2>&1; }

    # The task dump.

    # warn_of_accounts KIND names the users or the roles. A chart that sets ETCD_ROOT_PASSWORD creates root in each installation.
    warn_of_accounts() {
      if ! names=$(ask "$1" list 2>&1 < /dev/null); then
        warn "The dump has no $1s, and those of etcd cannot be listed: $(reason "$names")."
        return
      fi
      if [ -n "$(first_secret ETCD_ROOT_PASSWORD)" ]; then names=$(printf '%s\n' "$names" | grep -vx root || true); fi
      names=$(printf '%s\n' "$names" | awk 'NF && substr($0, 1, 1) != "{" { printf "%s%s", (count++ ? ", " : ""), $0 }')
      [ -z "$names" ] || warn "The dump lacks these $1s of etcd, which have to be created again after a restore: $names."
    }

    warn_of_omissions() {
      warn_of_accounts user
      warn_of_accounts role
      [ "$leased_keys" = 0 ] || warn "The dump lacks the keys that have a lease: $leased_keys in all, such as $leased_key."
      [ "$(setting enable-v2 ETCD_ENABLE_V2)" != true ] || warn "The dump lacks the keys of the v2 API, which --enable-v2 serves."
      if [ -n "$large_key" ] && [ "$(request_limit)" -gt 2097152 ] && ! can_send_large_requests; then
        warn "The value of $large_key may exceed 2 MiB. Such a value can be restored only in an image whose etcdctl has the flag --max-request-bytes."
      fi
    }

    dump() {
      if ! read_totals; then
        if is_refusal "$status"; then fail "etcd refuses the login: $(reason "$status"). $login_advice"; fi
        decline "$(reason "$status")"
      fi
      may_replace || require_finished_load
      echo "$HEADER etcd"
      print_requests put "$revision"
      warn_of_omissions
      echo "$END_MARK"
    }

    # The task load.

    # print_transactions ONLY_NEW groups the requests of its input within the server's limits. It prints the size of each transaction on a line before
    # it, and `end` for the end mark. If ONLY_NEW is true, a transaction changes nothing unless all of its keys are absent.
    print_transactions() {
      awk -v only_new="$1" -v end_mark="$END_MARK" -v mark="\"$LOAD_MARK\"" -v most_bytes="$(request_limit)" \
        -v most_requests="$(limit max-txn-ops ETCD_MAX_TXN_OPS 128)" '
        function commit(  n) {
          if (!count) return
          print bytes + 3
          print conditions
          for (n = 1; n <= count; n++) print requests[n]
          print "\n"
          count = bytes = 0
          conditions = ""
        }
        BEGIN { most_bytes = (most_bytes > 1572864 ? 1572864 : most_bytes) * 0.8 }
        $0 == end_mark { commit(); print "end"; exit }
        !match($0, "^(put|del) -- \"([^\"\\\\]|\\\\.)*\"") { exit }
        { key = substr($0, 8, RLENGTH - 7) }
        key != mark {
          condition = only_new == "true" ? "create(" key ") = \"0\"\n" : ""
          size = length(condition) + length($0) + 1
          if (count == most_requests || bytes + size > most_bytes) commit()
          conditions = conditions condition
          requests[++count] = $0
          bytes += size
        }'
    }

    # apply_requests ONLY_NEW. dd takes exactly one transaction from the pipe, which `head` would not.
    apply_requests() {
      print_transactions "$1" | {
        while read -r size; do
          [ "$size" != end ] || exit 0
          result=$(dd bs="$size" count=1 iflag=fullblock 2> /dev/null | ask txn 2>&1) || fail_load "etcd has rejected a transaction ($(reason "$result"))"
          case $result in *SUCCESS*) ;; *) fail_load "an application has written one of its keys to etcd meanwhile";; esac
        done
        fail_load "it is truncated or damaged"
      }
    }

    # The keys of the dump overwrite the old ones before any is deleted, so a truncated dump deletes nothing. Keys with a lease stay, because the
    # backup that precedes the load lacks them.
    replace_keys() {
      apply_requests false
      { print_requests del "$revision" && echo "$END_MARK"; } | apply_requests false
    }

    load() {
      [ -z "${GUARDIAN_DATABASE:-}" ] || fail "etcd has no databases, so only the whole dump can be restored. Nothing was changed."
      read_header etcd
      read_totals || refuse_unknown "the keys of etcd cannot be read ($(reason "$status"))"
      may_replace || [ "$keys" = 0 ] || refuse_data "$keys keys in etcd"
      alarms=$(ask alarm list 2>&1 < /dev/null) || fail "etcd accepts no writes: $(reason "$alarms"). Nothing was changed."
      case $alarms in *alarm:*) fail "etcd accepts no writes, because it has the alarm ${alarms##*alarm:}. Nothing was changed.";; esac
      if can_send_large_requests; then
        ETCDCTL_MAX_REQUEST_BYTES=$(($(request_limit) + 524288))
        export ETCDCTL_MAX_REQUEST_BYTES
      fi
      begin_load
      result=$(ask put "$LOAD_MARK" "$GUARDIAN_POD" 2>&1 < /dev/null) || fail_load "etcd accepts no writes ($(reason "$result"))"
      if may_replace; then replace_keys; else apply_requests true; fi
      result=$(ask del "$LOAD_MARK" 2>&1 < /dev/null) || fail_load "etcd has not removed the key $LOAD_MARK ($(reason "$result"))"
    }

    verify() {
      require_totals
      require_finished_load
      alarms=$(ask alarm list)
      [ -z "$alarms" ] || fail "The database is damaged or full: $alarms"
      print_requests put "$revision" > /dev/null
      report_content "$keys" "$keys keys"
    }

    # etcd has no databases, and its cluster ID is no identity of the data: an empty cluster with the same peer URLs gets the same one.
    # The size of etcd's file includes the history, and falls with each compaction. So the size is the number of keys times a nominal size.
    inventory() {
      require_totals
      read_status || fail "The status of etcd in $GUARDIAN_POD cannot be read: $(reason "$status")"
      printf 'version\t%s\n' "$(field Version | tr -d '"')"
      printf 'database\t\t%s\t%s\n' "$((keys * 1024))" "$keys"
    }

    require_server
    export ETCDCTL_COMMAND_TIMEOUT=30s
    run_task
  drill.sh: |
    #!/bin/sh
    # The commands of `guardian drill`, which runs them only in its own copy of the database.
    set -eu
    # Sets up etcdctl for the etcd in this container, whether that has its settings in flags, in variables or in a file.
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

    # flag NAME prints the value of a flag of the server, or `true` if it has none.
    flag() {
      printf '%s\n' "$server_arguments" | awk -v name="$1" '
        follows { follows = 0; if (substr($0, 1, 1) != "-") value = $0 }
        sub("^--?", "") {
          if ($0 == name) { follows = 1; value = "true" }
          if (index($0, name "=") == 1) value = substr($0, length(name) + 2)
        }
        END { print value }'
    }

    # file_setting NAME prints a value of the configuration file. It skips the section for peers, whose keys have the same names as those for clients.
    file_setting() {
      awk -v name="$1" '
        $0 ~ "^[a-z]" { section = $1 }
        section != "peer-transport-security:" && $1 == name ":" { sub("^[^:]*: *", ""); sub(" +#.*", ""); print }' "$config_file" | tr -d "\"' \r"
    }

    # setting NAME VARIABLE. With a configuration file, etcd ignores flags and variables.
    setting() {
      if [ -r "$config_file" ]; then
        file_setting "$1"
      else
        flag "$1" | grep . || server_variable "$2"
      fi
    }

    # Prints the URL for this pod among those on which the server listens. One without TLS comes first.
    own_endpoint() {
      url=$(setting listen-client-urls ETCD_LISTEN_CLIENT_URLS | tr , '\n' | grep -E '^https?:' | sort | head -n 1)
      url=${url:-http://127.0.0.1:2379}
      address=${url#*://}
      echo "${url%%:*}://$(local_address "${address%:*}"):${address##*:}"
    }

    # The server's certificate rarely names 127.0.0.1, so it is not verified. Unless etcdctl has a client certificate, it gets that of the server.
    set_up_tls() {
      export ETCDCTL_INSECURE_SKIP_TLS_VERIFY=true ETCDCTL_INSECURE_TRANSPORT=false
      if [ -z "${ETCDCTL_CERT:-}" ] && [ -n "$(setting trusted-ca-file ETCD_TRUSTED_CA_FILE)" ]; then
        ETCDCTL_CERT=$(server_path "$(setting cert-file ETCD_CERT_FILE)") ETCDCTL_KEY=$(server_path "$(setting key-file ETCD_KEY_FILE)")
        export ETCDCTL_CERT ETCDCTL_KEY
      fi
    }

    set_up_login() {
      password=$(first_secret ETCDCTL_PASSWORD ETCD_ROOT_PASSWORD)
      case ${ETCDCTL_USER:-} in *:*) return;; esac
      if [ -n "$password" ]; then export ETCDCTL_USER="${ETCDCTL_USER:-root}" ETCDCTL_PASSWORD="$password"; fi
    }

    # Sets `endpoint` and the variables of etcdctl, which refuses a flag whose variable is set, too.
    read_settings() {
      config_file=$(server_path "$(flag config-file | grep . || server_variable ETCD_CONFIG_FILE)")
      endpoint=$(own_endpoint)
      unset ETCDCTL_ENDPOINTS ETCDCTL_WRITE_OUT ETCDCTL_DISCOVERY_SRV ETCDCTL_API
      export ETCDCTL_DIAL_TIMEOUT=2s ETCDCTL_COMMAND_TIMEOUT=3s
      case $endpoint in https:*) set_up_tls;; esac
      set_up_login
    }

    find_server() { find_process etcd && read_settings; }

    require_server() {
      find_server || fail "etcd does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    ask() { etcdctl --endpoints "$endpoint" "$@"; }

    login_advice="Set ETCDCTL_USER and ETCDCTL_PASSWORD in the container to those of root, or with.clientCertificate and with.clientKey in the policy."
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

    put_number() { ask put "guardian-drill/$GUARDIAN_NUMBER" yes; }

    # The clients' pod has the variables of the server, but not its flags. So it tries TLS if a certificate is mounted.
    write() {
      server_pid='' server_arguments=''
      read_settings
      export ETCDCTL_COMMAND_TIMEOUT=2s
      port=${DRILL_PORT:-${endpoint##*:}}
      endpoint=${endpoint%%:*}://$GUARDIAN_HOST:$port
      case $endpoint in http:*) find_mounted_certificate;; *) mounted_key='';; esac
      # The certificate may be only for peers, which a server that answers without TLS shows.
      if [ -n "$mounted_key" ] && [ ! -e /guardian/without-tls ]; then
        if (
          export ETCDCTL_CERT="${ETCDCTL_CERT:-$mounted_certificate}" ETCDCTL_KEY="${ETCDCTL_KEY:-$mounted_key}"
          endpoint=https://$GUARDIAN_HOST:$port
          set_up_tls
          put_number
        ); then return; fi
        put_number && touch /guardian/without-tls
      else
        put_number
      fi
    }

    [ "$GUARDIAN_HOOK" = drill.write ] || require_server
    case $GUARDIAN_HOOK in
    drill.write) write;;
    drill.list)
      keys=$(ask get --prefix --keys-only guardian-drill/)
      echo "$keys" | sed -n 's,^guardian-drill/,,p';;
    # A learner does not count.
    drill.members) ask member list | awk -F', ' '$6 != "true" { print $3 }';;
    drill.fill)
      export ETCDCTL_COMMAND_TIMEOUT=30s
      time=$(date +%s)
      # A request may have 1.5 MiB.
      for piece in $(seq "$GUARDIAN_MEGABYTES"); do
        head -c 750000 /dev/urandom | base64 | ask put "guardian-filler/$time/$piece" > /dev/null
      done;;
    esac
