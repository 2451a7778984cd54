# shellcheck shell=sh disable=SC2154 # The files of a backup task share their variables.
# Carries the ACL users. They follow the end of the RDB file, where no server reads, with the hashes of their passwords:
#
#   user NAME RULES...           one line of ACL LIST for each user
#   USERS_MARK COUNT             the number of those lines
#
# An RDB file ends with a byte 0xFF and its checksum, so no value in it can be taken for that last line.
USERS_MARK='-- stateful-guardian users'

# The user of the hooks belongs to the installation, and so does the default user.
own_user() { case $REDIS_CLI in *" --user "*) echo "${REDIS_CLI##* --user }";; *) echo default;; esac; }

# Sets `users`. ACL SETUSER is not replicated, so a replica takes those of its primary first.
find_users() {
  users=$(optional cli acl list 2> /dev/null) || warn "The dump has no ACL users, because the user $(own_user) may not list them."
  if [ "$(field role "$info")" = slave ]; then
    # shellcheck disable=SC2086 # REDIS_CLI has options.
    of_primary=$(timeout 3 $REDIS_CLI -e -h "$(field master_host "$info")" -p "$(field master_port "$info")" acl list 2> /dev/null) || of_primary=''
    users=$of_primary$NEWLINE$users
  fi
  users=$(printf '%s\n' "$users" | awk -v own="$(own_user)" '$1 == "user" && $2 != "default" && $2 != own && !seen[$2]++')
}

print_users() {
  [ -z "$users" ] || printf '%s\n' "$users" | awk -v mark="$USERS_MARK" 'NR == 1 { print "" } { print } END { print mark, NR }'
}

# read_users FILE sets `users`.
read_users() {
  users=''
  last_line=$(tail -c 64 "$1" | tr '\0' . | tail -n 1)
  count=${last_line#"$USERS_MARK "}
  case $count in "$last_line" | '' | *[!0-9]*) return 0;; esac
  users=$(tail -n $((count + 1)) "$1" | sed '$d')
}

# A user that the installation has already keeps its password and its rules.
create_users() {
  [ -n "$users" ] && [ -z "$only" ] || return 0
  present=$(optional cli acl users 2> /dev/null) || { warn "The ACL users of the dump were not created, because this login may not list users."; return 0; }
  created=$(printf '%s\n' "$users" | while read -r _ name rules; do
    case $NEWLINE$present$NEWLINE in *"$NEWLINE$name$NEWLINE"*) continue;; esac
    set -f
    # shellcheck disable=SC2086 # Each rule is an argument.
    if cli acl setuser "$name" $rules < /dev/null > /dev/null 2>&1; then printf '%s ' "$name"; else warn "The server rejects the rules of the ACL user $name."; fi
  done)
  [ -n "$created" ] || return 0
  if cli acl save > /dev/null 2>&1; then lasting='its aclfile does'; else lasting='the server runs, because it cannot write an aclfile'; fi
  warn "These ACL users were created in $GUARDIAN_POD, reach no replica, and last only as long as $lasting: ${created% }."
}
