# shellcheck shell=bash disable=SC2154
# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# Debian's NATS is older than the policy supports. Like the public image, this one has BusyBox and no NATS client.
N=$T/nats; base "$N"
CGO_ENABLED=0 GOBIN=$N/usr/local/bin go install -trimpath -ldflags='-s -w' github.com/nats-io/nats-server/v2@v2.14.7
pack "$N" nats "{\"Entrypoint\": [\"nats-server\"], $ENV}" nats:2.14-alpine
