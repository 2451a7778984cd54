# shellcheck shell=sh disable=SC2154 # backup.sh sets `is_mariadb`.
# Prints the accounts and their privileges as SQL. An account that exists where the SQL is loaded keeps its password.

# The installation creates the accounts that are left out here.
ACCOUNTS="from mysql.user where user not in ('root', 'mysql', 'mariadb.sys', 'healthcheck') and user not like 'mysql.%'"
ACCOUNT="concat(quote(user), '@', quote(host))"

# In MariaDB, mysql.user is a view whose collation may differ from the client's, so is_role is compared as bytes.
print_accounts() {
  if $is_mariadb; then
    query "select concat('CREATE ROLE IF NOT EXISTS ', quote(user), ';') $ACCOUNTS and is_role = binary 'Y' and user <> 'PUBLIC'"
    created=$(run_generated "select concat('show create user ', $ACCOUNT, ';') $ACCOUNTS and is_role = binary 'N'")
  else
    # Roles are locked accounts, and have to exist before the users that have them by default.
    created=$(run_generated "select 'set print_identified_with_as_hex = on;' from dual where version() not like '5.%';
      select concat('show create user ', $ACCOUNT, ';') $ACCOUNTS order by account_locked = 'N'")
  fi
  printf '%s\n' "$created" | sed -n 's/^CREATE USER \(.*\)/CREATE USER IF NOT EXISTS \1;/p'
}

print_grants() {
  grantee=$ACCOUNT
  if $is_mariadb; then grantee="if(is_role = binary 'Y', quote(user), $ACCOUNT)"; fi
  grants=$(run_generated "select concat('show grants for ', $grantee, ';') $ACCOUNTS")
  # The server keeps the privileges on a table that was dropped, but refuses to grant them again.
  dropped=$(query "select concat(' ON ', $(identifier db), '.', $(identifier table_name), ' TO ') from mysql.tables_priv p where not exists
    (select 1 from information_schema.tables t where binary t.table_schema = binary p.db and binary t.table_name = binary p.table_name)")
  if [ -n "$dropped" ]; then grants=$(printf '%s\n' "$grants" | grep -vF -e "$dropped") || true; fi
  # MariaDB repeats the password in the first grant of each account.
  printf '%s\n' "$grants" | sed -nE 's/ IDENTIFIED (BY|VIA) .* WITH GRANT OPTION.*/ WITH GRANT OPTION/; s/ IDENTIFIED (BY|VIA) .*//; s/.+/&;/p'
}
