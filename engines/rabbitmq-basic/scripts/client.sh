# shellcheck shell=bash disable=SC2034,SC2154 # The included file and the scripts that include this one share variables.
# Evaluates Erlang in the RabbitMQ node of this container. It uses erl_call, a small C program that comes with Erlang and needs milliseconds, whereas
# rabbitmqctl starts an Erlang VM. The connection is that between nodes, so the users and the TLS of the listeners for clients do not matter.
. ../../shared/pod.sh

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
  if [ ! -e "${GUARDIAN_DIR:-/guardian}/.erlang.cookie" ]; then
    # `preflight` writes nothing.
    [ "${may_write:-true}" = true ] || return 1
    (umask 077 && printf %s "$cookie" > "${GUARDIAN_DIR:-/guardian}/cookie.$$" && mv "${GUARDIAN_DIR:-/guardian}/cookie.$$" "${GUARDIAN_DIR:-/guardian}/.erlang.cookie") || return 1
  fi
  echo "${GUARDIAN_DIR:-/guardian}"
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
