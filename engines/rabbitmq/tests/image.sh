# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# As in the public image, the user rabbitmq is 999, and the management plugin is on.
Q=$T/rabbitmq packages=$T/rabbitmq.d; base "$Q"
unpack "$packages" rabbitmq-server \
  erlang-{asn1,base,crypto,eldap,inets,mnesia,os-mon,parsetools,public-key,runtime-tools,ssl,syntax-tools,tools,xmerl}
mkdir -p "$Q"/{usr/lib,etc/rabbitmq} "$Q"/var/{lib,log}/rabbitmq; chmod 1777 "$Q"/var/{lib,log}/rabbitmq
program "$Q" bash bin/bash
mv "$packages"/usr/lib/{erlang,rabbitmq} "$Q/usr/lib"
find "$Q/usr/lib/erlang" -type f \( -path '*/bin/*' -o -name '*.so' \) | while read -r p; do
  case $(ldd "$p" 2>&1) in *"=>"*) libraries "$Q" "$p";; esac         # some are scripts
done
echo '[rabbitmq_management].' > "$Q/etc/rabbitmq/enabled_plugins"
echo 'rabbitmq:x:999:999::/var/lib/rabbitmq:/bin/sh' > "$Q/etc/passwd"; echo 'rabbitmq:x:999:' > "$Q/etc/group"
pack "$Q" rabbitmq "{\"Cmd\": [\"rabbitmq-server\"], ${ENV%\"]}:/usr/lib/erlang/bin:/usr/lib/rabbitmq/bin\",
  \"HOME=/var/lib/rabbitmq\", \"LANG=C.UTF-8\"]}" rabbitmq:3.10-management rabbitmq:3-management
