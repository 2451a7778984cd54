#!/bin/bash
# Succeeds if this node serves clients, no alarm blocks publishers, and the node is connected to a majority of its cluster, as quorum queues need.
# It publishes nothing, and does not look at single queues.
set -eu
. ./client.sh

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
