# The newest version, under the names of image.sh, for `make engines NEWEST=1`.
P=$T/postgres; unstable "$P" postgres 999 postgresql
mkdir -p "$P/var/run/postgresql"; chmod 1777 "$P/var/run/postgresql"
programs=$(cd "$P" && echo usr/lib/postgresql/*/bin)
pack "$P" postgres "{\"Cmd\": [\"postgres\"], \"StopSignal\": \"SIGINT\", ${ENV/PATH=/PATH=/$programs:}}" postgres:15 postgres:15-bookworm
