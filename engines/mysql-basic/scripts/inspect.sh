#!/bin/sh
# Prints the server's version and folder, its options, the releases that would lock out its accounts, the passwords of the pod that it rejects, and
# what it is running out of.
set -u
. ./client.sh

. ./replication.sh

. ./session.sh

. ./passwords.sh

. ./shortages.sh

. ./upgrades.sh

. ../../postgres/scripts/mounts.sh
. ../../shared/stop-signal.sh

# MySQL 8.4 turns the plugin mysql_native_password off unless an option asks for it, and 9.0 lacks it. Both upgrade the files first.
# While the plugin is off, its accounts cannot log in anyway.
report_old_plugin() {
  [ "$product" = MySQL ] && [ "$series" -lt 900 ] || return 0
  if ! old=$(ask_server "select left(concat(user, '@', host), 40) from mysql.user where plugin = 'mysql_native_password' and account_locked = 'N'
    and exists (select 1 from information_schema.plugins where plugin_name = 'mysql_native_password' and plugin_status = 'ACTIVE')
    order by user, host limit 4" 2> /dev/null); then
    echo "warning: The user $(printable "$user") cannot read the accounts, so it is unknown whether an upgrade would lock some out. [not-checked]"
    echo 'limits: unknown'
    return
  fi
  [ -n "$old" ] || return 0
  old=$(printf '%s\n' "$old" | awk 'NR < 4 { printf "%s%s", (NR > 1 ? ", " : ""), $0 } NR == 4 { printf " and others" }')
  if [ "$series" -lt 800 ]; then remedy='In MySQL 8.0, run'; else remedy=Run; fi
  remedy="$remedy ALTER USER ... IDENTIFIED WITH caching_sha2_password BY ... for each"
  option="start it with the argument --mysql-native-password=ON. The guardian cannot see that option in a file, so allow the change then."
  printf '%s\n' "blocks: 8.4 MySQL 8.4 turns off mysql_native_password, and would lock out $old. $remedy, or $option"
  printf '%s\n' "blocks: 9.0 MySQL 9 lacks mysql_native_password, and would lock out $old. $remedy."
}

# Galera, and Group Replication in its multi-primary mode, accept writes in every member.
report_primaries() {
  case $(ask_server "show global variables where variable_name in ('wsrep_on', 'group_replication_single_primary_mode')" 2> /dev/null) in
  *wsrep_on?ON* | *primary_mode?OFF*) echo 'primaries: several';;
  esac
}

if ! log_in; then
  is_rejection "$code" || [ "$code" = $PLUGIN_IS_OFF ] || exit 1
  report_failed_login
  echo 'partial: no login'
  exit 0
fi
describe_server || exit 1
if $is_temporary; then exit 0; fi
echo "version: $product $version"
printf '%s\n' "folder: $folder"
report_missed_volume "$folder"
report_stop_signal mysqld mariadbd
report_primaries
report_old_plugin
report_options
report_upgrade
report_passwords | sed '/^ok/d'
report_shortages
