# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
post() {
  timeout 5 wget -qO- --header "Authorization: Basic $(printf app:change-me | base64)" --header 'Content-Type: application/json' \
    --post-data "$2" "http://rabbitmq-client:15672/api/$1"
}
# The answer comes after the confirmation.
put() {
  post exchanges/%2F/amq.default/publish '{"routing_key": "written", "properties": {}, "payload": "'"$1"'", "payload_encoding": "string"}' | grep true ||
    { post definitions '{"queues": [{"name": "written", "vhost": "/", "durable": true, "auto_delete": false,
      "arguments": {"x-queue-type": "quorum"}}]}'; false; }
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
