# shellcheck shell=sh disable=SC2034,SC2154 # The scripts that include this file share variables with it, and with client.sh.
# The login of the commands that only observe the server. They do not repeat a rejected one for five minutes.
. ../../shared/logins.sh

ROOT_VARIABLES='MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_MASTER_ROOT_PASSWORD MYSQL_MASTER_ROOT_PASSWORD'

# error_code OUTPUT prints the number of the client's error. Its text may quote a statement.
error_code() { printf '%s\n' "$1" | sed -n 's/^ERROR \([0-9]*\).*/\1/p' | tail -n 1; }

# The password is wrong or has expired, or wrong ones have blocked the account.
is_rejection() {
  case $1 in 1045 | 1698 | 1820 | 1862 | 3955 | 4150) return 0;; esac
  return 1
}

# Chooses the login, or fails with the number of the error in `code`. `server_run` is the inode of the socket, which each start changes.
log_in() {
  find_socket
  server_run=$(awk -v socket="$socket" '$4 == "00010000" && $8 == socket { printf "%s", $7 }' /proc/net/unix 2> /dev/null) || true
  own_state=$server_run$(for variable in $ROOT_VARIABLES MARIADB_PASSWORD MYSQL_PASSWORD; do ! find_setting "$variable" || printf ' %s' "$variable=$value"; done)
  if recall_failure 'the hooks' "$own_state"; then use_login likely; return 1; fi
  login_error=$(ask_server 'select 1' 2>&1) && return
  if is_wrong_login "$login_error" && choose_login ask_server; then return; fi
  code=$(error_code "$login_error")
  # A client that runs names an error, also if it finds no server.
  [ -n "$code" ] || program_works "$program" || stop_for_program "$program" 1
  if is_rejection "$code"; then note_failure 'the hooks' "$own_state" 300 "$code"; fi
  return 1
}

# Sets `product`, `version`, `series` (804 for 8.4), `port`, `folder` and `is_temporary`.
# The server that an image runs for its first start or for an upgrade has no network. Bitnami's listens only on loopback, and does not replicate.
describe_server() {
  answer=$(ask_server 'select version(), @@port, @@skip_networking, @@bind_address, @@datadir') || return 1
  IFS=$(printf '\t') read -r version port has_no_network addresses folder <<END
$answer
END
  case $version in *MariaDB*) product=MariaDB;; *) product=MySQL;; esac
  version=${version%%[!0-9.]*} folder=${folder%/} is_temporary=false
  series=$(echo "$version" | series_of)
  case $has_no_network/$addresses in
    1/* | ON/*) is_temporary=true;;
    */127.0.0.1) if runs_without_replication; then is_temporary=true; fi;;
  esac
}

series_of() { awk -F . '$1 ~ "^[0-9]+$" && $2 ~ "^[0-9]+$" { print $1 * 100 + $2; exit }'; }

runs_without_replication() { cat /proc/[0-9]*/cmdline 2> /dev/null | tr '\0' '\n' | grep -qxE -e '--skip-(slave|replica)-start'; }
