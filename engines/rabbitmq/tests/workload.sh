# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
post() {
  timeout 5 wget -qO- --header "Authorization: Basic $(printf app:change-me | base64)" --header 'Content-Type: application/json' \
    --post-data "$2" "http://rabbitmq-client:15672/api/$1"
}
# The answer comes after the confirmation.
put() {
  post exchanges/%2F/amq.default/publish '{"routing_key": "written", "properties": {}, "payload": "'"$1"'", "payload_encoding": "string"}' | grep true ||
    { post definitions '{"queues": ['"$(queue filler), $(queue written)"']}'; false; }
}
queue() { echo '{"name": "'"$1"'", "vhost": "/", "durable": true, "auto_delete": false, "arguments": {"x-queue-type": "quorum"}}'; }
# `put` declares this queue, because Mnesia cannot do that while a node is paused.
fill() {
  rabbitmqctl -q eval '
    {ok, _, _} = ra:members({list_to_atom("%2F_filler"), node()}),
    {ok, Connection} = amqp_connection:start({amqp_params_direct, none, none, <<"/">>, node(), none, []}),
    {ok, Channel} = amqp_connection:open_channel(Connection),
    amqp_channel:call(Channel, {list_to_atom("confirm.select"), false}),
    Publish = {list_to_atom("basic.publish"), 0, <<>>, <<"filler">>, false, false},
    Properties = list_to_tuple([list_to_atom("P_basic") | lists:duplicate(14, undefined)]),
    [begin
      ok = amqp_channel:call(Channel, Publish, {amqp_msg, Properties, crypto:strong_rand_bytes(1000000)}),
      true = amqp_channel:wait_for_confirms(Channel, 20)
    end || _ <- lists:seq(1, 53)],
    amqp_connection:close(Connection).'
}
# A consumer gets what the replica of its own member has. All goes back to the queue when it hangs up.
numbers() {
  rabbitmqctl -q eval '
    Method = fun(Fields) -> list_to_tuple([list_to_atom("basic." ++ hd(Fields)) | tl(Fields)]) end,
    {ok, Connection} = amqp_connection:start({amqp_params_direct, none, none, <<"/">>, node(), none, []}),
    {ok, Channel} = amqp_connection:open_channel(Connection),
    amqp_channel:call(Channel, Method(["qos", 0, 65535, false])),
    amqp_channel:subscribe(Channel, Method(["consume", 0, <<"written">>, <<>>, false, false, false, false, []]), self()),
    {ok, {_, Total}, _} = ra:leader_query({list_to_atom("%2F_written"), node()}, {rabbit_fifo, query_messages_total, []}),
    Numbers = [receive {_, {amqp_msg, _, Number}} -> [Number, 10] end || _ <- lists:seq(1, Total)],
    amqp_connection:close(Connection),
    io:put_chars(Numbers).'
}
# Of the cluster and of the queue, or none while these differ.
members() {
  rabbitmqctl -q eval '
    {ok, Replicas, _} = ra:members({list_to_atom("%2F_written"), node()}),
    Members = lists:sort([Node || {_, Node} <- Replicas]),
    Members = lists:sort(rabbit_nodes:all()).' | grep -o '@[^.]*' | tr -d @
}
