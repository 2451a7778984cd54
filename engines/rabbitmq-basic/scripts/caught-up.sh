#!/bin/bash
# Waits until this node has booted, and until each of its replicas of a quorum queue has applied what the queue's leader had applied.
set -eu
. ./client.sh
. ../../shared/waiting.sh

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
