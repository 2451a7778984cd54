# shellcheck shell=sh
# shellcheck disable=SC2034,SC2154 # find_setting sets `value` and `name`, and the including scripts read the variables of an account.
# Finds the accounts whose passwords this pod has, and logs in as a client does. It needs setting.sh, and client.sh for Immich's variables.
. ../../shared/address.sh

# client.sh replaces these variables, so it is included later.
given_user=${PGUSER:-} given_password=${PGPASSWORD:-}

# setting_or DEFAULT NAME... prints the first of these settings, or the default.
setting_or() { _default=$1; shift; find_setting "$@" || value=$_default; printf %s "$value"; }

# visit_account USER DATABASE VARIABLE... calls the visitor, if one of the variables has a password and the user has had no turn yet.
visit_account() {
  account=$1 account_database=$2
  shift 2
  if [ -z "$account" ] || ! find_setting "$@"; then return 0; fi
  case $visited in *"|$account|"*) return 0;; esac
  visited="$visited|$account|" account_password=$value account_variable=$name
  if eval "[ -n \"\${$name:-}\" ]"; then account_source="the variable $name"; else account_source="the file $value_file"; fi
  "$visitor"
}

# each_account FUNCTION calls it with `account`, `account_database`, `account_password`, `account_variable` and `account_source`.
each_account() {
  visitor=$1 visited=''
  _database=$(setting_or postgres POSTGRES_DB POSTGRES_DATABASE POSTGRESQL_DATABASE ${is_immich:+DB_DATABASE_NAME})
  visit_account "$(setting_or postgres PATRONI_SUPERUSER_USERNAME PGUSER_SUPERUSER)" postgres PATRONI_SUPERUSER_PASSWORD PGPASSWORD_SUPERUSER
  visit_account postgres postgres POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD POSTGRESQL_ADMIN_PASSWORD
  visit_account "$(setting_or postgres POSTGRES_USER POSTGRESQL_USERNAME POSTGRES_USERNAME POSTGRESQL_USER ${is_immich:+DB_USERNAME})" "$_database" \
    POSTGRES_PASSWORD POSTGRESQL_PASSWORD ${is_immich:+DB_PASSWORD}
  visit_account "$(setting_or '' CUSTOM_USER USERDB_USER)" "$(setting_or "$_database" CUSTOM_DB)" CUSTOM_PASSWORD USERDB_PASSWORD
  visit_account "$(setting_or '' POSTGRES_REPLICATION_USER POSTGRESQL_REPLICATION_USER REPLICATION_USER)" postgres \
    POSTGRES_REPLICATION_PASSWORD POSTGRESQL_REPLICATION_PASSWORD REPLICATION_PASSWORD
  visit_account "$(setting_or standby PATRONI_REPLICATION_USERNAME PGUSER_STANDBY)" postgres PATRONI_REPLICATION_PASSWORD PGPASSWORD_STANDBY
  visit_account "$(setting_or repmgr REPMGR_USERNAME)" "$(setting_or repmgr REPMGR_DATABASE)" REPMGR_PASSWORD
  case $visited in *"|$given_user|"*) return 0;; esac
  if [ -z "$given_user" ] || [ -z "$given_password" ]; then return 0; fi
  account=$given_user account_database=postgres account_password=$given_password account_variable=PGPASSWORD account_source='the variable PGPASSWORD'
  "$visitor"
}

# Prints the account's name as an SQL value.
account_in_sql() { echo "convert_from(decode('$(printf %s "$account" | od -An -v -tx1 | tr -d ' \n')', 'hex'), 'UTF8')"; }

# A chart may set variables that its image ignores. Only for these is a missing account a reason to worry.
is_main_account() { case $account_variable in POSTGRES_PASSWORD | POSTGRESQL_PASSWORD | CUSTOM_PASSWORD | USERDB_PASSWORD) ;; *) return 1;; esac; }

has_line_break() { [ "$(printf %s "$account_password" | wc -l)" -gt 0 ]; }

connect_as_client() (
  unset PGHOSTADDR PGSERVICE PGOPTIONS
  LC_ALL=C PGUSER=$account PGPASSWORD=$1 PGDATABASE=$account_database PGPASSFILE=${GUARDIAN_DIR:-/guardian}/no-such-file PGCONNECT_TIMEOUT=3 psql -h "$address" -XAtqwc '' 2>&1
)

# Prints `accepted`, `rejected`, `trusted`, `forbidden`, `no-database` or `unknown`. The server logs nothing about a client that has no password to give.
try_account() {
  address=$(own_address)
  if [ -z "$address" ] || has_line_break; then echo unknown; return; fi
  if _answer=$(connect_as_client ''); then echo trusted; return; fi
  case $_answer in
  *"no password supplied"*) ;;
  *FATAL*"system is"* | *FATAL*"too many"*) echo unknown; return;;
  *FATAL*) echo forbidden; return;;
  *) echo unknown; return;;
  esac
  if _answer=$(connect_as_client "$account_password"); then echo accepted; return; fi
  case $_answer in
  *"password authentication failed"*) echo rejected;;
  *'database "'*'does not exist'*) echo no-database;;
  *"authentication failed"* | *"not permitted to log in"* | *'database "'*) echo forbidden;;
  *) echo unknown;;
  esac
}
