# shellcheck shell=bash disable=SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# Redis 8.0 under the conditions of published images.
. "$here/redis.sh"
. "$here/profiles/checks.sh"
# `fill` needs the Python packages of that image, and the test itself has no network.
"$here/image.sh" "$engine" > /dev/null

# Root cannot see the working directory of the server, which only an argument names.
root_checks() {
  new_pod elsewhere REDIS_PASSWORD=new-secret
  start_server elsewhere new-secret --dir /tmp
  eventually cli elsewhere ping
  nsenter --target "${pid_of[elsewhere]}" --pid --mount mount -o remount,ro "$PWD/image/data"
  task elsewhere load < saved
  content elsewhere | diff expected -
  stop_pod elsewhere
}
