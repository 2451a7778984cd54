# shellcheck shell=sh
# Waits until the server answers. The temporary server of an image's first start or upgrade has no network, and does not count.
# It also refuses the login until the image has set the password, so a refusal counts only after two minutes.
wait_for_server() {
  refused_since=''
  until answer=$(sql 'select @@skip_networking' 2>&1) && [ "$(last_line "$answer")" = 0 ]; do
    now=$(date +%s)
    is_refusal "$answer" || refused_since=$now
    # shellcheck disable=SC2154 # client.sh sets `user`.
    [ $((now - ${refused_since:=$now})) -lt 120 ] || fail "The server refuses the user $user. $LOGIN_ADVICE $(last_line "$answer")"
    sleep 1 || exit
  done
}
