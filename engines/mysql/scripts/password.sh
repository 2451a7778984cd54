# shellcheck shell=bash
# Prints a text as a string of SQL, for a session whose sql_mode does not have NO_BACKSLASH_ESCAPES.
quoted() {
  local text=$1 backslash=\\ quote=\'
  text=${text//"$backslash"/"$backslash$backslash"}
  text=${text//"$quote"/"$backslash$quote"}
  printf "'%s'" "${text//$'\n'/"${backslash}n"}"
}

# The members log in to each other as root, and START GROUP_REPLICATION refuses a longer password.
check_password_length() {
  local LC_ALL=C
  ((${#MYSQL_PWD} <= 32)) || fail "The password of root has ${#MYSQL_PWD} bytes, but group replication accepts at most 32. $1"
}
