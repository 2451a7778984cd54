# shellcheck shell=bash disable=SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# Redis 7.0, the oldest version that has backups.
engine=redis
# shellcheck source=/dev/null
. "$here/redis/server.sh"
