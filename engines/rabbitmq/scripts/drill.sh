#!/bin/bash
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
