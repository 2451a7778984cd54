# shellcheck shell=sh disable=SC2154 # backup.sh and the files that it includes share variables.
# The task dump.

# warn_of_accounts KIND names the users or the roles. A chart that sets ETCD_ROOT_PASSWORD creates root in each installation.
warn_of_accounts() {
  if ! names=$(ask "$1" list 2>&1 < /dev/null); then
    warn "The dump has no $1s, and those of etcd cannot be listed: $(reason "$names")."
    return
  fi
  if [ -n "$(first_secret ETCD_ROOT_PASSWORD)" ]; then names=$(printf '%s\n' "$names" | grep -vx root || true); fi
  names=$(printf '%s\n' "$names" | awk 'NF && substr($0, 1, 1) != "{" { printf "%s%s", (count++ ? ", " : ""), $0 }')
  [ -z "$names" ] || warn "The dump lacks these $1s of etcd, which have to be created again after a restore: $names."
}

warn_of_omissions() {
  warn_of_accounts user
  warn_of_accounts role
  [ "$leased_keys" = 0 ] || warn "The dump lacks the keys that have a lease: $leased_keys in all, such as $leased_key."
  [ "$(setting enable-v2 ETCD_ENABLE_V2)" != true ] || warn "The dump lacks the keys of the v2 API, which --enable-v2 serves."
  if [ -n "$large_key" ] && [ "$(request_limit)" -gt 2097152 ] && ! can_send_large_requests; then
    warn "The value of $large_key may exceed 2 MiB. Such a value can be restored only in an image whose etcdctl has the flag --max-request-bytes."
  fi
}

dump() {
  if ! read_totals; then
    if is_refusal "$status"; then fail "etcd refuses the login: $(reason "$status"). $login_advice"; fi
    decline "$(reason "$status")"
  fi
  may_replace || require_finished_load
  echo "$HEADER etcd"
  print_requests put "$revision"
  warn_of_omissions
  echo "$END_MARK"
}
