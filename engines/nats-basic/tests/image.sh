# shellcheck shell=bash disable=SC2154
# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# Like the public image, this one has BusyBox and no NATS client.
N=$T/nats; base "$N"
unpack "$T/nats.d" nats-server; program "$N" "$T/nats.d/usr/sbin/nats-server" usr/local/bin/nats-server
pack "$N" nats "{\"Entrypoint\": [\"nats-server\"], $ENV}" nats:2-alpine
