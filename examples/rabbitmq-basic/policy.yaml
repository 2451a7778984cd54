# Policy for the StatefulSet rabbitmq, with RabbitMQ 3.10 to 4. Apply it before the StatefulSet.
# The chart forms the cluster. The policy lets the next pod go only when the replicas of the quorum queues in the previous one have caught up.
# A classic queue lives on one node, and is unavailable while that node restarts.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rabbitmq-basic-policy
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
        app: rabbitmq
    protect:
      quorum: majority
      disruptionBudget: true
    update: {strategy: guarded}
    hooks:
      rejoin: {script: caught-up.sh, timeout: 1h, retries: 5, firstStart: true}
    writes: {script: writes.sh, every: 10s, timeout: 8s}
    metrics:
    - name: rabbitmq_running_nodes
      type: gauge
      help: "Nodes of the cluster to which this node is connected, including itself"
      every: 30s
      script: metrics.sh
    - name: rabbitmq_resource_alarms
      type: gauge
      help: "Memory and disk alarms in the cluster. Any of them blocks all publishers"
      every: 30s
      script: metrics.sh
    tasks:
      preflight: {script: preflight.sh, timeout: 60s}
    drill:
      write: {script: drill.sh}
      list: {script: drill.sh}
      members: {script: drill.sh}
      fill: {script: drill.sh}
  caught-up.sh: |
    #!/bin/bash
    # Waits until this node has booted, and until each of its replicas of a quorum queue has applied what the queue's leader had applied.
    set -eu
    # Evaluates Erlang in the RabbitMQ node of this container. It uses erl_call, a small C program that comes with Erlang and needs milliseconds, whereas
    # rabbitmqctl starts an Erlang VM. The connection is that between nodes, so the users and the TLS of the listeners for clients do not matter.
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

    # argument_after FLAG prints the argument that follows a flag of the Erlang VM.
    argument_after() { printf '%s\n' "$server_arguments" | awk -v flag="$1" 'follows { print; exit } $0 == flag { follows = 1 }'; }

    # Sets `erlang_folder`, which has the programs of the server's Erlang, and `server_home`, which has its cookie. rabbitmqctl has a VM of the same name.
    find_server() {
      find_process beam.smp '^rabbit$' || return 1
      erlang_folder=$(argument_after -bindir) server_home=$(argument_after -home)
      erlang_folder=${erlang_folder:-$(dirname "${server_arguments%%$'\n'*}")}
    }

    # Prints a folder whose file .erlang.cookie has the cookie of the server. A variable wins over the server's own file, but erl_call reads only files.
    cookie_folder() {
      local cookie
      cookie=$(server_variable RABBITMQ_ERLANG_COOKIE)
      if [[ -z $cookie || $cookie = "$(cat "$server_home/.erlang.cookie" 2> /dev/null)" ]]; then
        echo "$server_home"
        return
      fi
      if [ ! -e /guardian/.erlang.cookie ]; then
        # `preflight` writes nothing.
        [ "${may_write:-true}" = true ] || return 1
        (umask 077 && printf %s "$cookie" > "/guardian/cookie.$$" && mv "/guardian/cookie.$$" /guardian/.erlang.cookie) || return 1
      fi
      echo /guardian
    }

    # erl_call speaks neither TLS nor IPv6.
    can_use_erl_call() {
      [[ -x $erlang_folder/erl_call && $(argument_after -proto_dist) =~ ^(inet_tcp)?$ ]]
    }

    # Prints the port for connections between nodes. The tools of RabbitMQ register names, too.
    distribution_port() {
      "$erlang_folder/epmd" -names 2> /dev/null | awk '$1 == "name" && $2 !~ "^(rabbitmqcli|rabbitmq_?prelaunch)" { print $NF; exit }' | grep .
    }

    # Wraps an expression whose value is text, so that both programs print it as one string without escapes.
    as_string() {
      echo "[if Char >= 32, Char < 127, Char =/= 34, Char =/= 92 -> Char; true -> 63 end || Char <- lists:flatten(begin $1 end)]."
    }

    string_in() { [[ $1 =~ ^(\{ok,\ )?\"(.*)\"\}?$ ]] && printf '%s\n' "${BASH_REMATCH[2]}"; }

    # evaluate EXPRESSION prints its text. With -R, the node lends erl_call a name and reuses that, so its table of atoms does not grow.
    evaluate() {
      local home port answer
      home=$(cookie_folder) && port=$(distribution_port) || return 1
      answer=$(as_string "$1" | HOME=$home "$erlang_folder/erl_call" -R -address "127.0.0.1:$port" -e 2> /dev/null) && string_in "$answer"
    }

    # evaluate_anyhow EXPRESSION starts rabbitmqctl where erl_call cannot work, so it is not for commands that run every few seconds.
    evaluate_anyhow() {
      local answer
      if can_use_erl_call && cookie_folder > /dev/null; then
        evaluate "$1"
      else
        answer=$(HOME=$server_home rabbitmqctl -q eval "$(as_string "$1")" 2> /dev/null) && string_in "$answer"
      fi
    }

    # Expressions for the nodes that the cluster has, for those of them that are connected, and for the alarms that block publishers.
    members='(try rabbit_nodes:list_members() catch error:undef -> rabbit_nodes:all() end)'
    connected="[Member || Member <- $members, lists:member(Member, [node() | nodes()])]"
    alarms='[{Resource, Alarmed} || {{resource_limit, Resource, Alarmed}, _} <- rabbit_alarm:get_alarms()]'

    # Defines `Queues`, the quorum queues, and `Replicas`, a function that returns the nodes of a queue.
    quorum_queues='
      Queues = [Each || Each <- rabbit_amqqueue:list(), amqqueue:get_type(Each) =:= rabbit_quorum_queue],
      Replicas = fun(Of) -> case maps:get(nodes, amqqueue:get_type_state(Of)) of Map when is_map(Map) -> maps:keys(Map); List -> List end end,
      NameOf = fun(Of) -> binary_to_list(element(4, amqqueue:get_name(Of))) end'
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

    # Its value is `ok`, or what the hook waits for. A replica has 30 s to reach the Raft index that its leader has reported.
    state='
      case rabbit:is_booted() andalso rabbit:is_running() of
        false -> "RabbitMQ to boot. After all nodes were down, it waits for the others";
        true ->
          '$quorum_queues',
          Applied = fun(Query, Replica) ->
            case catch ra:Query(Replica, {rabbit_fifo, query_messages_total, []}, 5000) of
              {ok, {{Index, _Term}, _}, _} -> Index;
              _ -> unknown
            end
          end,
          Reaches = fun Again(Replica, Goal, Tries) ->
            Own = Applied(local_query, Replica),
            (is_integer(Own) andalso Own >= Goal) orelse (Tries > 0 andalso timer:sleep(200) =:= ok andalso Again(Replica, Goal, Tries - 1))
          end,
          HasCaughtUp = fun(Queue) ->
            Replica = {element(1, amqqueue:get_pid(Queue)), node()},
            Goal = Applied(leader_query, Replica),
            is_integer(Goal) andalso Reaches(Replica, Goal, 150)
          end,
          case lists:dropwhile(HasCaughtUp, [Local || Local <- Queues, lists:member(node(), Replicas(Local))]) of
            [] -> "ok";
            [Behind | _] -> ["the quorum queue ", NameOf(Behind), " to have a leader, and for its replica here to catch up"]
          end
      end'

    end_if_single_pod
    while true; do
      obstacle="RabbitMQ to start"
      if find_server; then obstacle=$(evaluate_anyhow "$state") || obstacle="the node to answer, and to accept the Erlang cookie in $server_home"; fi
      [ "$obstacle" != ok ] || exit 0
      report "Waiting for $obstacle."
      if find_server && ! can_use_erl_call; then sleep 10; else sleep 1; fi
    done
  writes.sh: |
    #!/bin/bash
    # Succeeds if this node serves clients, no alarm blocks publishers, and the node is connected to a majority of its cluster, as quorum queues need.
    # It publishes nothing, and does not look at single queues.
    set -eu
    # Evaluates Erlang in the RabbitMQ node of this container. It uses erl_call, a small C program that comes with Erlang and needs milliseconds, whereas
    # rabbitmqctl starts an Erlang VM. The connection is that between nodes, so the users and the TLS of the listeners for clients do not matter.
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

    # argument_after FLAG prints the argument that follows a flag of the Erlang VM.
    argument_after() { printf '%s\n' "$server_arguments" | awk -v flag="$1" 'follows { print; exit } $0 == flag { follows = 1 }'; }

    # Sets `erlang_folder`, which has the programs of the server's Erlang, and `server_home`, which has its cookie. rabbitmqctl has a VM of the same name.
    find_server() {
      find_process beam.smp '^rabbit$' || return 1
      erlang_folder=$(argument_after -bindir) server_home=$(argument_after -home)
      erlang_folder=${erlang_folder:-$(dirname "${server_arguments%%$'\n'*}")}
    }

    require_server() {
      find_server || fail "RabbitMQ does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    # Prints a folder whose file .erlang.cookie has the cookie of the server. A variable wins over the server's own file, but erl_call reads only files.
    cookie_folder() {
      local cookie
      cookie=$(server_variable RABBITMQ_ERLANG_COOKIE)
      if [[ -z $cookie || $cookie = "$(cat "$server_home/.erlang.cookie" 2> /dev/null)" ]]; then
        echo "$server_home"
        return
      fi
      if [ ! -e /guardian/.erlang.cookie ]; then
        # `preflight` writes nothing.
        [ "${may_write:-true}" = true ] || return 1
        (umask 077 && printf %s "$cookie" > "/guardian/cookie.$$" && mv "/guardian/cookie.$$" /guardian/.erlang.cookie) || return 1
      fi
      echo /guardian
    }

    # erl_call speaks neither TLS nor IPv6.
    can_use_erl_call() {
      [[ -x $erlang_folder/erl_call && $(argument_after -proto_dist) =~ ^(inet_tcp)?$ ]]
    }

    # Prints the port for connections between nodes. The tools of RabbitMQ register names, too.
    distribution_port() {
      "$erlang_folder/epmd" -names 2> /dev/null | awk '$1 == "name" && $2 !~ "^(rabbitmqcli|rabbitmq_?prelaunch)" { print $NF; exit }' | grep .
    }

    # Wraps an expression whose value is text, so that both programs print it as one string without escapes.
    as_string() {
      echo "[if Char >= 32, Char < 127, Char =/= 34, Char =/= 92 -> Char; true -> 63 end || Char <- lists:flatten(begin $1 end)]."
    }

    string_in() { [[ $1 =~ ^(\{ok,\ )?\"(.*)\"\}?$ ]] && printf '%s\n' "${BASH_REMATCH[2]}"; }

    # evaluate EXPRESSION prints its text. With -R, the node lends erl_call a name and reuses that, so its table of atoms does not grow.
    evaluate() {
      local home port answer
      home=$(cookie_folder) && port=$(distribution_port) || return 1
      answer=$(as_string "$1" | HOME=$home "$erlang_folder/erl_call" -R -address "127.0.0.1:$port" -e 2> /dev/null) && string_in "$answer"
    }

    # Expressions for the nodes that the cluster has, for those of them that are connected, and for the alarms that block publishers.
    members='(try rabbit_nodes:list_members() catch error:undef -> rabbit_nodes:all() end)'
    connected="[Member || Member <- $members, lists:member(Member, [node() | nodes()])]"
    alarms='[{Resource, Alarmed} || {{resource_limit, Resource, Alarmed}, _} <- rabbit_alarm:get_alarms()]'

    # Defines `Queues`, the quorum queues, and `Replicas`, a function that returns the nodes of a queue.
    quorum_queues='
      Queues = [Each || Each <- rabbit_amqqueue:list(), amqqueue:get_type(Each) =:= rabbit_quorum_queue],
      Replicas = fun(Of) -> case maps:get(nodes, amqqueue:get_type_state(Of)) of Map when is_map(Map) -> maps:keys(Map); List -> List end end,
      NameOf = fun(Of) -> binary_to_list(element(4, amqqueue:get_name(Of))) end'

    require_server
    can_use_erl_call || fail "The write check cannot connect to a node that uses TLS or IPv6 between nodes. Add \`without: [writes, metrics]\` to the policy."
    problem=$(evaluate '
      case rabbit:is_running() andalso not rabbit_maintenance:is_being_drained_local_read(node()) andalso '"$alarms"' of
        false -> "it is starting, stopped or in maintenance mode. See: rabbitmq-diagnostics status";
        [{Kind, Node} | _] -> io_lib:format("a ~s alarm on ~s blocks all publishers. See: rabbitmq-diagnostics alarms", [Kind, Node]);
        [] ->
          case 2 * length('"$connected"') > length('"$members"') of
            true -> "none";
            false -> "it is not connected to a majority of the nodes, which quorum queues need. See: rabbitmqctl cluster_status"
          end
      end') || fail "RabbitMQ does not answer in $GUARDIAN_POD, or rejects the Erlang cookie in $server_home."
    [ "$problem" = none ] || fail "RabbitMQ in $GUARDIAN_POD accepts no messages, because $problem"
  metrics.sh: |
    #!/bin/bash
    # Prints the metrics. A node that does not answer has no values.
    set -eu
    # Evaluates Erlang in the RabbitMQ node of this container. It uses erl_call, a small C program that comes with Erlang and needs milliseconds, whereas
    # rabbitmqctl starts an Erlang VM. The connection is that between nodes, so the users and the TLS of the listeners for clients do not matter.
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

    # argument_after FLAG prints the argument that follows a flag of the Erlang VM.
    argument_after() { printf '%s\n' "$server_arguments" | awk -v flag="$1" 'follows { print; exit } $0 == flag { follows = 1 }'; }

    # Sets `erlang_folder`, which has the programs of the server's Erlang, and `server_home`, which has its cookie. rabbitmqctl has a VM of the same name.
    find_server() {
      find_process beam.smp '^rabbit$' || return 1
      erlang_folder=$(argument_after -bindir) server_home=$(argument_after -home)
      erlang_folder=${erlang_folder:-$(dirname "${server_arguments%%$'\n'*}")}
    }

    require_server() {
      find_server || fail "RabbitMQ does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    # Prints a folder whose file .erlang.cookie has the cookie of the server. A variable wins over the server's own file, but erl_call reads only files.
    cookie_folder() {
      local cookie
      cookie=$(server_variable RABBITMQ_ERLANG_COOKIE)
      if [[ -z $cookie || $cookie = "$(cat "$server_home/.erlang.cookie" 2> /dev/null)" ]]; then
        echo "$server_home"
        return
      fi
      if [ ! -e /guardian/.erlang.cookie ]; then
        # `preflight` writes nothing.
        [ "${may_write:-true}" = true ] || return 1
        (umask 077 && printf %s "$cookie" > "/guardian/cookie.$$" && mv "/guardian/cookie.$$" /guardian/.erlang.cookie) || return 1
      fi
      echo /guardian
    }

    # erl_call speaks neither TLS nor IPv6.
    can_use_erl_call() {
      [[ -x $erlang_folder/erl_call && $(argument_after -proto_dist) =~ ^(inet_tcp)?$ ]]
    }

    # Prints the port for connections between nodes. The tools of RabbitMQ register names, too.
    distribution_port() {
      "$erlang_folder/epmd" -names 2> /dev/null | awk '$1 == "name" && $2 !~ "^(rabbitmqcli|rabbitmq_?prelaunch)" { print $NF; exit }' | grep .
    }

    # Wraps an expression whose value is text, so that both programs print it as one string without escapes.
    as_string() {
      echo "[if Char >= 32, Char < 127, Char =/= 34, Char =/= 92 -> Char; true -> 63 end || Char <- lists:flatten(begin $1 end)]."
    }

    string_in() { [[ $1 =~ ^(\{ok,\ )?\"(.*)\"\}?$ ]] && printf '%s\n' "${BASH_REMATCH[2]}"; }

    # evaluate EXPRESSION prints its text. With -R, the node lends erl_call a name and reuses that, so its table of atoms does not grow.
    evaluate() {
      local home port answer
      home=$(cookie_folder) && port=$(distribution_port) || return 1
      answer=$(as_string "$1" | HOME=$home "$erlang_folder/erl_call" -R -address "127.0.0.1:$port" -e 2> /dev/null) && string_in "$answer"
    }

    # Expressions for the nodes that the cluster has, for those of them that are connected, and for the alarms that block publishers.
    members='(try rabbit_nodes:list_members() catch error:undef -> rabbit_nodes:all() end)'
    connected="[Member || Member <- $members, lists:member(Member, [node() | nodes()])]"
    alarms='[{Resource, Alarmed} || {{resource_limit, Resource, Alarmed}, _} <- rabbit_alarm:get_alarms()]'

    # Defines `Queues`, the quorum queues, and `Replicas`, a function that returns the nodes of a queue.
    quorum_queues='
      Queues = [Each || Each <- rabbit_amqqueue:list(), amqqueue:get_type(Each) =:= rabbit_quorum_queue],
      Replicas = fun(Of) -> case maps:get(nodes, amqqueue:get_type_state(Of)) of Map when is_map(Map) -> maps:keys(Map); List -> List end end,
      NameOf = fun(Of) -> binary_to_list(element(4, amqqueue:get_name(Of))) end'

    case $GUARDIAN_HOOK in
      *_running_nodes) counted=$connected;;
      *) counted=$alarms;;
    esac
    require_server
    { can_use_erl_call && evaluate "integer_to_list(length($counted))"; } || fail "erl_call gets no answer from RabbitMQ in $GUARDIAN_POD."
  preflight.sh: |
    #!/bin/bash
    # Tests what the policy assumes, for `guardian check`. It changes nothing.
    set -eu
    # Evaluates Erlang in the RabbitMQ node of this container. It uses erl_call, a small C program that comes with Erlang and needs milliseconds, whereas
    # rabbitmqctl starts an Erlang VM. The connection is that between nodes, so the users and the TLS of the listeners for clients do not matter.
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

    # argument_after FLAG prints the argument that follows a flag of the Erlang VM.
    argument_after() { printf '%s\n' "$server_arguments" | awk -v flag="$1" 'follows { print; exit } $0 == flag { follows = 1 }'; }

    # Sets `erlang_folder`, which has the programs of the server's Erlang, and `server_home`, which has its cookie. rabbitmqctl has a VM of the same name.
    find_server() {
      find_process beam.smp '^rabbit$' || return 1
      erlang_folder=$(argument_after -bindir) server_home=$(argument_after -home)
      erlang_folder=${erlang_folder:-$(dirname "${server_arguments%%$'\n'*}")}
    }

    # Prints a folder whose file .erlang.cookie has the cookie of the server. A variable wins over the server's own file, but erl_call reads only files.
    cookie_folder() {
      local cookie
      cookie=$(server_variable RABBITMQ_ERLANG_COOKIE)
      if [[ -z $cookie || $cookie = "$(cat "$server_home/.erlang.cookie" 2> /dev/null)" ]]; then
        echo "$server_home"
        return
      fi
      if [ ! -e /guardian/.erlang.cookie ]; then
        # `preflight` writes nothing.
        [ "${may_write:-true}" = true ] || return 1
        (umask 077 && printf %s "$cookie" > "/guardian/cookie.$$" && mv "/guardian/cookie.$$" /guardian/.erlang.cookie) || return 1
      fi
      echo /guardian
    }

    # erl_call speaks neither TLS nor IPv6.
    can_use_erl_call() {
      [[ -x $erlang_folder/erl_call && $(argument_after -proto_dist) =~ ^(inet_tcp)?$ ]]
    }

    # Prints the port for connections between nodes. The tools of RabbitMQ register names, too.
    distribution_port() {
      "$erlang_folder/epmd" -names 2> /dev/null | awk '$1 == "name" && $2 !~ "^(rabbitmqcli|rabbitmq_?prelaunch)" { print $NF; exit }' | grep .
    }

    # Wraps an expression whose value is text, so that both programs print it as one string without escapes.
    as_string() {
      echo "[if Char >= 32, Char < 127, Char =/= 34, Char =/= 92 -> Char; true -> 63 end || Char <- lists:flatten(begin $1 end)]."
    }

    string_in() { [[ $1 =~ ^(\{ok,\ )?\"(.*)\"\}?$ ]] && printf '%s\n' "${BASH_REMATCH[2]}"; }

    # evaluate EXPRESSION prints its text. With -R, the node lends erl_call a name and reuses that, so its table of atoms does not grow.
    evaluate() {
      local home port answer
      home=$(cookie_folder) && port=$(distribution_port) || return 1
      answer=$(as_string "$1" | HOME=$home "$erlang_folder/erl_call" -R -address "127.0.0.1:$port" -e 2> /dev/null) && string_in "$answer"
    }

    # evaluate_anyhow EXPRESSION starts rabbitmqctl where erl_call cannot work, so it is not for commands that run every few seconds.
    evaluate_anyhow() {
      local answer
      if can_use_erl_call && cookie_folder > /dev/null; then
        evaluate "$1"
      else
        answer=$(HOME=$server_home rabbitmqctl -q eval "$(as_string "$1")" 2> /dev/null) && string_in "$answer"
      fi
    }

    # Expressions for the nodes that the cluster has, for those of them that are connected, and for the alarms that block publishers.
    members='(try rabbit_nodes:list_members() catch error:undef -> rabbit_nodes:all() end)'
    connected="[Member || Member <- $members, lists:member(Member, [node() | nodes()])]"
    alarms='[{Resource, Alarmed} || {{resource_limit, Resource, Alarmed}, _} <- rabbit_alarm:get_alarms()]'

    # Defines `Queues`, the quorum queues, and `Replicas`, a function that returns the nodes of a queue.
    quorum_queues='
      Queues = [Each || Each <- rabbit_amqqueue:list(), amqqueue:get_type(Each) =:= rabbit_quorum_queue],
      Replicas = fun(Of) -> case maps:get(nodes, amqqueue:get_type_state(Of)) of Map when is_map(Map) -> maps:keys(Map); List -> List end end,
      NameOf = fun(Of) -> binary_to_list(element(4, amqqueue:get_name(Of))) end'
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

    check_cluster() {
      if [[ $member_count = 1 && $GUARDIAN_REPLICAS -gt 1 ]]; then
        warning "This node is a cluster of its own, so the $GUARDIAN_REPLICAS pods do not share their queues. Switch on peer discovery in the chart. [pods-not-clustered]"
      elif [ "$connected_count" != "$member_count" ]; then
        error "This node is connected to $connected_count of $member_count nodes. Bring back the others before you restart any: rabbitmqctl cluster_status [members-missing]"
      elif [ "$member_count" != "$GUARDIAN_REPLICAS" ]; then
        warning "The cluster has $member_count nodes, but the policy protects a majority of $GUARDIAN_REPLICAS pods. See: rabbitmqctl cluster_status [members-differ-from-pods]"
      else
        ok "The cluster has as many nodes as there are pods ($member_count), and all are connected."
      fi
    }

    check_queues() {
      if ((alarm_count > 0)); then error "A memory or disk alarm blocks all publishers. See: rabbitmq-diagnostics alarms [writes-refused]"; fi
      if ((small_count > 0 && member_count > 1)); then
        warning "$small_count quorum queues have fewer than three replicas, and stop while one of those restarts. Add replicas: rabbitmq-queues grow NODE all [too-few-copies]"
      fi
    }

    find_server || last_error "No RabbitMQ server runs in this container. Set \`container\` in the policy to the one with the server. [not-checked]"
    facts=$(evaluate_anyhow "$quorum_queues"',
      Folder = try rabbit:data_dir() catch error:undef -> rabbit_mnesia:dir() end,
      Counted = ['"$members, $connected, $alarms"', [Queue || Queue <- Queues, length(Replicas(Queue)) < 3]],
      [[[integer_to_list(length(Items)), " "] || Items <- Counted], Folder]') ||
      last_error "RabbitMQ has not booted, or rejects the Erlang cookie in $server_home. See whether this works in the pod: rabbitmqctl status [not-checked]"
    read -r member_count connected_count alarm_count small_count data_folder < <(echo "$facts")
    ok "The hooks reach the node."
    can_use_erl_call ||
      error "The write check and the metrics need erl_call, and nodes that connect without TLS over IPv4. Add \`without: [writes, metrics]\` to the policy. [not-checked]"
    check_volume "The data" "$data_folder"
    check_cluster
    check_queues
  drill.sh: |
    #!/bin/bash
    # The drill of the policy `rabbitmq`, with the default user in the variables that other images have, too.
    # Evaluates Erlang in the RabbitMQ node of this container. It uses erl_call, a small C program that comes with Erlang and needs milliseconds, whereas
    # rabbitmqctl starts an Erlang VM. The connection is that between nodes, so the users and the TLS of the listeners for clients do not matter.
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

    # argument_after FLAG prints the argument that follows a flag of the Erlang VM.
    argument_after() { printf '%s\n' "$server_arguments" | awk -v flag="$1" 'follows { print; exit } $0 == flag { follows = 1 }'; }

    # Sets `erlang_folder`, which has the programs of the server's Erlang, and `server_home`, which has its cookie. rabbitmqctl has a VM of the same name.
    find_server() {
      find_process beam.smp '^rabbit$' || return 1
      erlang_folder=$(argument_after -bindir) server_home=$(argument_after -home)
      erlang_folder=${erlang_folder:-$(dirname "${server_arguments%%$'\n'*}")}
    }

    require_server() {
      find_server || fail "RabbitMQ does not run in $GUARDIAN_POD. Read its log: kubectl logs -n $GUARDIAN_NAMESPACE $GUARDIAN_POD"
    }

    # Prints a folder whose file .erlang.cookie has the cookie of the server. A variable wins over the server's own file, but erl_call reads only files.
    cookie_folder() {
      local cookie
      cookie=$(server_variable RABBITMQ_ERLANG_COOKIE)
      if [[ -z $cookie || $cookie = "$(cat "$server_home/.erlang.cookie" 2> /dev/null)" ]]; then
        echo "$server_home"
        return
      fi
      if [ ! -e /guardian/.erlang.cookie ]; then
        # `preflight` writes nothing.
        [ "${may_write:-true}" = true ] || return 1
        (umask 077 && printf %s "$cookie" > "/guardian/cookie.$$" && mv "/guardian/cookie.$$" /guardian/.erlang.cookie) || return 1
      fi
      echo /guardian
    }

    # erl_call speaks neither TLS nor IPv6.
    can_use_erl_call() {
      [[ -x $erlang_folder/erl_call && $(argument_after -proto_dist) =~ ^(inet_tcp)?$ ]]
    }

    # Prints the port for connections between nodes. The tools of RabbitMQ register names, too.
    distribution_port() {
      "$erlang_folder/epmd" -names 2> /dev/null | awk '$1 == "name" && $2 !~ "^(rabbitmqcli|rabbitmq_?prelaunch)" { print $NF; exit }' | grep .
    }

    # Wraps an expression whose value is text, so that both programs print it as one string without escapes.
    as_string() {
      echo "[if Char >= 32, Char < 127, Char =/= 34, Char =/= 92 -> Char; true -> 63 end || Char <- lists:flatten(begin $1 end)]."
    }

    string_in() { [[ $1 =~ ^(\{ok,\ )?\"(.*)\"\}?$ ]] && printf '%s\n' "${BASH_REMATCH[2]}"; }

    # evaluate EXPRESSION prints its text. With -R, the node lends erl_call a name and reuses that, so its table of atoms does not grow.
    evaluate() {
      local home port answer
      home=$(cookie_folder) && port=$(distribution_port) || return 1
      answer=$(as_string "$1" | HOME=$home "$erlang_folder/erl_call" -R -address "127.0.0.1:$port" -e 2> /dev/null) && string_in "$answer"
    }

    # evaluate_anyhow EXPRESSION starts rabbitmqctl where erl_call cannot work, so it is not for commands that run every few seconds.
    evaluate_anyhow() {
      local answer
      if can_use_erl_call && cookie_folder > /dev/null; then
        evaluate "$1"
      else
        answer=$(HOME=$server_home rabbitmqctl -q eval "$(as_string "$1")" 2> /dev/null) && string_in "$answer"
      fi
    }

    # Expressions for the nodes that the cluster has, for those of them that are connected, and for the alarms that block publishers.
    members='(try rabbit_nodes:list_members() catch error:undef -> rabbit_nodes:all() end)'
    connected="[Member || Member <- $members, lists:member(Member, [node() | nodes()])]"
    alarms='[{Resource, Alarmed} || {{resource_limit, Resource, Alarmed}, _} <- rabbit_alarm:get_alarms()]'

    # Defines `Queues`, the quorum queues, and `Replicas`, a function that returns the nodes of a queue.
    quorum_queues='
      Queues = [Each || Each <- rabbit_amqqueue:list(), amqqueue:get_type(Each) =:= rabbit_quorum_queue],
      Replicas = fun(Of) -> case maps:get(nodes, amqqueue:get_type_state(Of)) of Map when is_map(Map) -> maps:keys(Map); List -> List end end,
      NameOf = fun(Of) -> binary_to_list(element(4, amqqueue:get_name(Of))) end'

    RABBITMQ_DEFAULT_USER=$(first_secret RABBITMQ_DEFAULT_USER RABBITMQ_USERNAME)
    RABBITMQ_DEFAULT_PASS=$(first_secret RABBITMQ_DEFAULT_PASS RABBITMQ_PASSWORD)

    # The client declares its queues as soon as the first node answers, and the policy adds no replicas on nodes that join later.
    if [ "$GUARDIAN_HOOK" = drill.members ]; then
      require_server
      evaluate_anyhow '[rabbit_quorum_queue:grow(Node, <<".*">>, <<"^guardian-(drill|filler)$">>, all) || Node <- '"$connected"'], "ok"' > /dev/null ||
        fail "RabbitMQ in $GUARDIAN_POD has not added replicas to the queues of the drill."
    fi

    # The commands of `guardian drill`, which runs them only in its own copy of the database. The client needs the management plugin,
    # and logs in as the default user.
    set -euo pipefail

    # post PATH JSON prints the response of the management API.
    post() {
      local user login
      user=${RABBITMQ_DEFAULT_USER:-$({ cat /etc/rabbitmq/rabbitmq.conf /etc/rabbitmq/conf.d/*.conf 2> /dev/null || true; } | sed -n 's/^default_user *= *//p' | tail -n 1)}
      login=$(printf %s "${user:-guest}:${RABBITMQ_DEFAULT_PASS:-guest}" | base64 | tr -d '\n')
      exec 3<> "/dev/tcp/$GUARDIAN_HOST/15672" || return
      printf 'POST /api/%s HTTP/1.0\r\nAuthorization: Basic %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s' "$1" "$login" ${#2} "$2" >&3
      cat <&3
    }

    # Each `list` returns all messages to the queue, and RabbitMQ 4 would drop them after 20 deliveries.
    queue() {
      printf '{"name": "%s", "vhost": "/", "durable": true, "auto_delete": false, "arguments": {"x-queue-type": "quorum", "x-delivery-limit": 1000000}}' "$1"
    }

    connect='
      {ok, Connection} = amqp_connection:start({amqp_params_direct, none, none, <<"/">>, node(), none, []}),
      {ok, Channel} = amqp_connection:open_channel(Connection),
      Record = fun([Name | Fields]) -> list_to_tuple([list_to_atom(Name) | Fields]) end,'
    numbers='{list_to_atom("%2F_guardian-drill"), node()}'

    case $GUARDIAN_HOOK in
    drill.write)
      # The response comes after the publisher confirm.
      response=$(post exchanges/%2F/amq.default/publish '{"routing_key": "guardian-drill", "properties": {}, "payload": "'"$GUARDIAN_NUMBER"'", "payload_encoding": "string"}')
      case $response in
      *'"routed":true'*) exit;;
      # Both queues are declared here, because Mnesia cannot do that while a node lags.
      *'"routed":false'*) post definitions "{\"queues\": [$(queue guardian-filler), $(queue guardian-drill)]}" > /dev/null;;
      esac
      echo "${response##*$'\n'}" >&2
      exit 1;;
    drill.list)
      # A consumer gets what the replica of its own node has. All messages go back to the queue when it disconnects. It runs in the server and
      # outlives this command, so it must disconnect after an error too, or no later `list` would get those messages.
      rabbitmqctl -q eval "$connect"'
        amqp_channel:call(Channel, Record(["basic.qos", 0, 65535, false])),
        amqp_channel:subscribe(Channel, Record(["basic.consume", 0, <<"guardian-drill">>, <<>>, false, false, false, false, []]), self()),
        Numbers = try
          {ok, {_, Total}, _} = ra:leader_query('"$numbers"', {rabbit_fifo, query_messages_total, []}),
          [receive {_, {amqp_msg, _, Number}} -> [Number, 10] after 10000 -> error(a_message_has_not_arrived) end || _ <- lists:seq(1, Total)]
        after
          amqp_connection:close(Connection)
        end,
        io:put_chars(Numbers).';;
    drill.members)
      # This fails while the nodes of the cluster differ from those of the queue.
      rabbitmqctl -q eval '
        {ok, Replicas, _} = ra:members('"$numbers"'),
        Members = lists:sort([Node || {_, Node} <- Replicas]),
        Members = lists:sort(rabbit_nodes:all()).' | grep -o '@[^.]*';;
    drill.fill)
      rabbitmqctl -q eval "$connect"'
        amqp_channel:call(Channel, Record(["confirm.select", false])),
        Publish = Record(["basic.publish", 0, <<>>, <<"guardian-filler">>, false, false]),
        Properties = Record(["P_basic" | lists:duplicate(14, undefined)]),
        [begin
          ok = amqp_channel:call(Channel, Publish, {amqp_msg, Properties, crypto:strong_rand_bytes(1000000)}),
          true = amqp_channel:wait_for_confirms(Channel, 20)
        end || _ <- lists:seq(1, '"$GUARDIAN_MEGABYTES"')],
        amqp_connection:close(Connection).';;
    esac
