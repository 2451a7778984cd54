# shellcheck shell=bash disable=SC2154 # The files of one script share their variables.
# Finds the passwords that the pod has, and logs in with each as a client does, at the pod's own address.

# offer FUNCTION DATABASE USER SETTING calls the function if the pod has all of these.
offer() {
  local password
  password=$(first_secret "$4")
  if [[ -n $2 && -n $3 && -n $password ]]; then "$1" "$2" "$3" "$password" "$4"; fi
}

# Bitnami's lists are separated by commas or semicolons.
offer_extra_users() {
  local users passwords databases i
  IFS=',;' read -r -a users < <(first_secret MONGODB_EXTRA_USERNAMES) || return 0
  IFS=',;' read -r -a passwords < <(first_secret MONGODB_EXTRA_PASSWORDS) || return 0
  IFS=',;' read -r -a databases < <(first_secret MONGODB_EXTRA_DATABASES) || databases=()
  for i in "${!users[@]}"; do
    if [[ -n ${users[i]} && -n ${passwords[i]:-} ]]; then "$1" "${databases[i]:-test}" "${users[i]}" "${passwords[i]}" MONGODB_EXTRA_PASSWORDS; fi
  done
}

# for_each_password FUNCTION calls it with the database, the user, the password and the name of the setting. Root comes first.
for_each_password() {
  local name
  for name in "${ROOT_PASSWORDS[@]}"; do
    if [ -n "$(first_secret "$name")" ]; then offer "$1" admin "$(root_user)" "$name"; break; fi
  done
  if [ -n "${!MONGODB_USERNAME*}" ]; then
    offer "$1" "$(first_secret MONGODB_DATABASE | grep . || echo test)" "$(first_secret MONGODB_USERNAME)" MONGODB_PASSWORD
  fi
  if [ -n "${!MONGODB_EXTRA_USERNAMES*}" ]; then offer_extra_users "$1"; fi
  # CloudPirates' chart numbers its users.
  for name in "${!MONGO_CUSTOM_USER_@}"; do
    if [[ $name = *_NAME ]]; then offer "$1" "$(first_secret "${name%NAME}DATABASE")" "${!name}" "${name%NAME}PASSWORD"; fi
  done
}

json_string() {
  local text=${1//\\/\\\\}
  printf '"%s"' "${text//\"/\\\"}"
}

# The server gives the same answer to a wrong password and to a forbidden address. A role can have such a rule, too.
may_be_restricted() {
  # shellcheck disable=SC2016 # It is an operator of MongoDB.
  local rule='"authenticationRestrictions.0": {"$exists": true}'
  if read_as_hooks --collection=system.users --out=- --query="{\"_id\": $(json_string "$1.$2"), $rule}" && [ -n "$response" ]; then return 0; fi
  read_as_hooks --collection=system.roles --out=- --query="{$rule}" && [ -n "$response" ]
}

# judge_password DATABASE USER PASSWORD sets `code` as dump_as does, or to restricted.
judge_password() {
  local state
  # The login of the hooks has just been accepted.
  if [ "${accepted_login:-}" = "$1.$2 $3" ]; then code=ok; return; fi
  state="$(name_server_run) $3"
  if recall_failure "$1.$2" "$state"; then return; fi
  dump_as "$address" "$1" "$2" "$3" --db="$1" --collection=stateful_guardian_login --out=- || true
  [ "$code" = rejected ] || return 0
  if may_be_restricted "$1" "$2"; then code=restricted; else code=rejected; fi
  note_failure "$1.$2" "$state" 300 "$code"
}

check_password() {
  judge_password "$@"
  case $code in
    # A user who may read nothing has still logged in.
    ok | unauthorized) ok "The server accepts the password of $(printable "$1.$2") in $(source_of "$4").";;
    rejected) report_rejection "$1.$2" "$4";;
    restricted) report_unchecked "$1.$2" "authenticationRestrictions may forbid the pod's address";;
    *) report_unchecked "$1.$2" "mongodump has failed for another reason than the password";;
  esac
}

print_setting() { echo "$4"; }

report_passwords() {
  address=$(own_address)
  if ! has_access_control; then
    report_unchecked 'each user' 'the server demands no login'
  elif [ -z "$(for_each_password print_setting)" ]; then
    report_unchecked 'each user' 'the pod has none'
  elif ! command -v mongodump > /dev/null; then
    report_unchecked 'each user' 'the image lacks mongodump'
  elif [ -z "$address" ] || ! (send_hello "$address" "$port"); then
    report_unchecked 'each user' "the server does not answer at the pod's address"
  else
    for_each_password check_password
  fi
}
