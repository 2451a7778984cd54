# shellcheck shell=sh disable=SC2154 # client.sh and session.sh set the variables.
# Finds the passwords that the pod has, and logs in with each as a client does: over the network, at the pod's own address.

# A chart may set the variables of both products. The images prefer their own.
find_own_setting() {
  if [ "$product" = MySQL ]; then find_setting "MYSQL_$1" "MARIADB_$1"; else find_setting "MARIADB_$1" "MYSQL_$1"; fi
}

root_user() {
  if find_own_setting ROOT_USER || find_own_setting MASTER_ROOT_USER; then printf %s "$value"; else echo root; fi
}

# Sets `name` to the setting that has the password of the hooks' login. It fails if they log in without one.
find_own_password() {
  for variable in $ROOT_VARIABLES MARIADB_PASSWORD MYSQL_PASSWORD; do
    if find_setting "$variable" && [ "$value" = "$MYSQL_PWD" ]; then return 0; fi
  done
  return 1
}

# for_each_password FUNCTION calls it for root and for the application, with the account, the password and the name of the setting.
# Of several passwords for root, the one that works on the socket counts, because the image ignores the others.
for_each_password() {
  root=''
  if find_own_password && [ "${name#*ROOT}" != "$name" ]; then
    root=$user
  elif find_own_setting ROOT_PASSWORD || find_own_setting MASTER_ROOT_PASSWORD; then
    root=$(root_user)
  fi
  [ -z "$root" ] || "$1" "$root" "$value" "$name"
  if find_own_setting USER && application=$value && [ "$application" != "$root" ] && find_own_setting PASSWORD; then
    "$1" "$application" "$value" "$name"
  fi
}

as_bytes() { echo "x'$(printf %s "$1" | od -An -v -tx1 | tr -d ' \n')'"; }

# Prints the condition for an account whose host, a pattern or a network, covers the pod's address.
covers_address() {
  mask="substring_index(host, '/', -1)"
  echo "ifnull('$address' like host or host like '%/%' and inet_aton(substring_index(host, '/', 1)) =
    inet_aton('$address') & if($mask like '%.%', inet_aton($mask), ~0 << 32 - $mask), 0)"
}

HAS_PASSWORD="cast(plugin as binary) in ('', 'mysql_native_password', 'caching_sha2_password', 'sha256_password', 'ed25519', 'parsec')"

# list_accounts USER prints a line for each account of this name: what stands in the way of a login, and the hash of the password.
list_accounts() {
  if [ "$product" = MariaDB ]; then
    can_lock='@@max_password_errors < 4294967295'
  elif [ "$series" -ge 800 ]; then
    can_lock="json_extract(user_attributes, '\$.Password_locking.failed_login_attempts') > 0"
  else
    can_lock=false
  fi
  ask_server "select case when host = @@hostname then 'shadow' when not $(covers_address) then 'elsewhere' when not $HAS_PASSWORD then 'plugin'
      when cast(ssl_type as binary) in ('X509', 'SPECIFIED') then 'certificate' when $can_lock then 'locks' else 'open' end, hex(authentication_string)
    from mysql.user where cast(user as binary) = $(as_bytes "$1") or user = '' and host = @@hostname"
}

# try_password USER PASSWORD prints 0, or the number of the error. No option file may supply another password.
try_password() {
  if [ "$program" = mariadb ] || [ "$product" = MariaDB ]; then tls='--loose-ssl --loose-skip-ssl-verify-server-cert'; else tls=''; fi
  # shellcheck disable=SC2086 # These are several options.
  if outcome=$(MYSQL_PWD=$2 "$program" --no-defaults $tls --user="$1" --host="$address" --port="$port" --protocol=tcp --connect-timeout=3 \
    --execute='select 1' 2>&1); then echo 0; else error_code "$outcome" | grep . || echo 2000; fi
}

# Prints why a login would prove nothing, or could do harm.
obstacle_in() {
  case $1 in
    *shadow*) echo "an account for the pod's host name takes precedence";;
    *plugin*) echo "the account logs in through another plugin";;
    *certificate*) echo "the account needs a client certificate";;
    *locks*) echo "failed logins would lock the account";;
    *open*) ;;
    *) echo "the account may not log in from the pod's address";;
  esac
}

PLUGIN_IS_OFF=1524

report_missing_plugin() {
  printf '%s ' "error: The server has not loaded the authentication plugin of $(printable "$1"), so that account is locked out. Start MySQL 8.4" \
    "with --mysql-native-password=ON, and run ALTER USER ... IDENTIFIED WITH caching_sha2_password BY ... for the account."
  echo '[password-rejected]'
}

# A rejected password is tried again when it, the account or the server's run has changed, and otherwise after an hour.
check_password() {
  accounts=$(list_accounts "$1" 2>&1) || { report_unchecked "$1" "the user $(printable "$user") cannot read the accounts"; return; }
  if [ -z "$accounts" ]; then
    # A new replica gets the accounts from its source.
    if read_replica_status && [ -z "$status" ]; then report_rejection "$1" "$3" ', and has no such account'; else report_unchecked "$1" 'this replica lacks the account'; fi
    return
  fi
  obstacle=$(obstacle_in "$accounts")
  [ -z "$obstacle" ] || { report_unchecked "$1" "$obstacle"; return; }
  state="$server_run $accounts $2"
  if ! recall_failure "$1" "$state"; then
    code=$(try_password "$1" "$2")
    if is_rejection "$code"; then note_failure "$1" "$state" 3600 "$code"; elif [ "$code" != 0 ]; then note_failure "$1" "$state" 300 "$code"; fi
  fi
  if [ "$code" = 0 ]; then
    printf '%s\n' "ok: The server accepts the password of $(printable "$1") in $(source_of "$3")."
  elif is_rejection "$code"; then
    report_rejection "$1" "$3"
  elif [ "$code" = $PLUGIN_IS_OFF ]; then
    report_missing_plugin "$1"
  else
    report_unchecked "$1" "a login at the pod's address ends with error $code"
  fi
}

print_setting() { echo "$3"; }

report_passwords() {
  address=$(own_address)
  if [ -z "$(for_each_password print_setting)" ]; then
    report_unchecked root 'the pod has none'
  elif [ -z "$address" ]; then
    report_unchecked 'each account' "/etc/hosts does not have the pod's address"
  else
    for_each_password check_password
  fi
}

# Reports why log_in has failed. The other passwords are not tried then, because it is unknown whether that would lock an account.
report_failed_login() {
  if [ "${code:-}" = $PLUGIN_IS_OFF ]; then
    report_missing_plugin "$user"
  elif ! is_rejection "${code:-}"; then
    echo "error: The hooks cannot log in as $(printable "$user") (ERROR ${code:-2000}). Check that the server runs. [not-checked]"
  elif find_own_password; then
    report_rejection "$user" "$name" " (ERROR $code), so the hooks cannot log in either"
  else
    echo "error: The hooks cannot log in as $(printable "$user") (ERROR $code). $LOGIN_ADVICE [not-checked]"
  fi
}
