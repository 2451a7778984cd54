#!/bin/sh
# Succeeds once this node is clustered with the others, and has a replica of each quorum queue that has caught up with the queue's leader.
set -eu
. ./client.sh

# A queue accepts one new replica at a time, and the tool can end without an error if another pod was first. It prints nothing once every queue has
# a replica here.
add_missing_replicas() {
  for _ in 1 2 3 4 5; do
    added=$(rabbitmq-queues -q grow "$RABBITMQ_NODENAME" all)
    if [ -z "$added" ]; then return; fi
  done
  echo "$added" >&2
  fail "The queues above have not accepted a replica in $GUARDIAN_POD. Each needs a majority of its replicas: rabbitmq-queues quorum_status QUEUE"
}

# Prints `ok`, `not_clustered`, or the first queue whose replica does not reach, within 30 s, the Raft index that its leader has applied.
replication_state() {
  ready_nodes=
  for peer in $GUARDIAN_READY_PEERS; do ready_nodes="${ready_nodes:+$ready_nodes,}'$(node_of "$peer")'"; done
  rabbitmqctl -q eval "%% The state of replication
    Applied = fun(Query, Replica) ->
      case catch ra:Query(Replica, {rabbit_fifo, query_messages_total, []}, 5000) of
        {ok, {{Index, _Term}, _}, _} -> Index;
        _ -> unknown
      end
    end,
    Reaches = fun Reaches(Replica, Wanted, Deadline) ->
      Target = case Wanted of unknown -> Applied(leader_query, Replica); _ -> Wanted end,
      Own = Applied(local_query, Replica),
      HasReached = is_integer(Target) andalso is_integer(Own) andalso Own >= Target,
      HasReached orelse (erlang:monotonic_time(second) < Deadline andalso timer:sleep(200) =:= ok andalso Reaches(Replica, Target, Deadline))
    end,
    HasCaughtUp = fun(Queue) ->
      {RaftName, _} = amqqueue:get_pid(Queue),
      Reaches({RaftName, node()}, unknown, erlang:monotonic_time(second) + 30)
    end,
    Ready = [$ready_nodes],
    IsClustered = Ready =:= [] orelse lists:any(fun(Node) -> lists:member(Node, rabbit_nodes:all()) end, Ready),
    Queues = [Queue || Queue <- rabbit_amqqueue:list(), amqqueue:get_type(Queue) =:= rabbit_quorum_queue],
    case IsClustered andalso lists:dropwhile(HasCaughtUp, Queues) of
      false -> not_clustered;
      [] -> ok;
      [Behind | _] -> amqqueue:get_name(Behind)
    end."
}

add_missing_replicas
state=$(replication_state)
case $state in
  ok) ;;
  not_clustered) fail "$RABBITMQ_NODENAME is not in the same cluster as the ready pods $GUARDIAN_READY_PEERS. Compare rabbitmqctl cluster_status in them.";;
  *) fail "The replica of $state in $GUARDIAN_POD has no leader, or is still catching up. See: rabbitmq-queues quorum_status QUEUE";;
esac
