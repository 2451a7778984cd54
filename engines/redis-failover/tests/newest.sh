# The Redis that every node has, with the programs of the newest version, for `make engines NEWEST=1`.
R=$T/redis packages=$T/redis.d; mkdir "$R"
tar -xOf "$IMAGES/redis.tar" layer.tar | tar -x -C "$R"
forge "$packages" redis-server; "$packages/bin/redis-server" --version
program "$R" "$packages/bin/redis-server" bin/redis-server; ln -sf /bin/redis-server "$R/usr/local/lib/redis/redis-server"
program "$R" "$packages/bin/redis-cli" bin/redis-cli; rm "$R/usr/local/bin/redis-cli"
pack "$R" redis "{\"Entrypoint\": [\"docker-entrypoint.sh\"], \"Cmd\": [\"redis-server\"], \"WorkingDir\": \"/data\", $ENV}" redis:7-alpine redis:7
