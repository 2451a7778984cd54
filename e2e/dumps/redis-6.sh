# shellcheck shell=bash disable=SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# Redis 6.2, the oldest version that the policies support. It has no backups.
engine=redis-6 ONLY=hooks
# shellcheck source=/dev/null
. "$here/redis/server.sh"
