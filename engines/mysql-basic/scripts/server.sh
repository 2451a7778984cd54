# shellcheck shell=sh
# Waits until the server answers. The temporary server of an image's first start or upgrade has no network, and does not count.
wait_for_server() {
  until answer=$(sql 'select @@skip_networking' 2>&1) && [ "$(last_line "$answer")" = 0 ]; do
    # shellcheck disable=SC2154 # client.sh sets `user`.
    if is_refusal "$answer"; then fail "The server refuses the user $user. $LOGIN_ADVICE $(last_line "$answer")"; fi
    sleep 1
  done
}
