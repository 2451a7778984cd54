# shellcheck shell=sh disable=SC2016,SC2154 # The files of a backup task share their variables, and awk has its own.
# Rewrites a dump for the server that loads it, while it streams. It also reads the dumps of all earlier versions of this script.
#
# It prints a first line once it has found something to load, and then the SQL for accounts, tables, rows and stored programs. It holds back
# what has to wait in the folder `work`: the file `grants`, the file `views`, which need the privileges of their definers, and the file
# `events`, which must not run before the data is complete. From there it also reads what the server has: `accounts` and `replacements`.

# The client prints this before each step, so that an error can be attributed to one.
STEP='stateful-guardian: step '

# Reads the statements about accounts, and decides which of them the server gets.
ACCOUNT_FUNCTIONS='
# Removes a name from the start of `rest`, and returns it without its quotes.
function take_name(    quote, name, i, c) {
  quote = substr(rest, 1, 1)
  if (quote != "`" && quote != "\047") {
    match(rest, /^[^ .,;@]*/)
    name = substr(rest, 1, RLENGTH)
    rest = substr(rest, RLENGTH + 1)
    return name
  }
  for (i = 2; i <= length(rest); i++) {
    c = substr(rest, i, 1)
    if (c == quote && substr(rest, i + 1, 1) != quote) break
    if (c == quote || (c == "\\" && quote != "`")) c = substr(rest, ++i, 1)
    name = name c
  }
  rest = substr(rest, i + 1)
  return name ""
}
# Does so with an account, and returns its user and host with a tab between them. A role of MariaDB has no host.
function take_account(    user) {
  user = take_name()
  if (rest !~ /^@/) return user "\t"
  rest = substr(rest, 2)
  return user "\t" take_name()
}
function quoted(name) { gsub(/`/, "``", name); return "`" name "`" }
function quoted_account(account,    half) {
  split(account, half, "\t")
  return quoted(half[1]) (half[2] == "" && ENVIRON["KIND"] == "mariadb" ? "" : "@" quoted(half[2]))
}
# The database of a grant is a pattern, as for LIKE.
function is_like(name, pattern,    c, i) {
  if (pattern == "") return name == ""
  c = substr(pattern, 1, 1)
  if (c == "%") {
    for (i = 1; i <= length(name) + 1; i++) if (is_like(substr(name, i), substr(pattern, 2))) return 1
    return 0
  }
  if (c == "\\") { pattern = substr(pattern, 2); c = substr(pattern, 1, 1) } else if (c == "_" && name != "") c = substr(name, 1, 1)
  return c == substr(name, 1, 1) && is_like(substr(name, 2), substr(pattern, 2))
}
function unescaped(pattern) { gsub(/\\_/, "_", pattern); gsub(/\\%/, "%", pattern); return pattern }

# An account that exists gets everything but the password, and the expiry of that password.
function read_account(    account, i, roles) {
  rest = substr($0, length("CREATE USER IF NOT EXISTS ") + 1)
  account = take_account()
  accounts[++account_count] = account
  if (match(rest, / DEFAULT ROLE .* REQUIRE (NONE|SSL|X509|SUBJECT|ISSUER|CIPHER) /)) {
    roles = substr(rest, RSTART)
    i = find(roles, " REQUIRE ")
    default_roles[account] = "ALTER USER " quoted_account(account) substr(roles, 1, i - 1) ";"
    rest = substr(rest, 1, RSTART - 1) substr(roles, i)
  }
  creation[account] = $2 == "ROLE" ? $0 : "CREATE USER IF NOT EXISTS " quoted_account(account) rest
  if (!(account in exists) || !match(rest, / (REQUIRE [A-Z]|WITH MAX_|ACCOUNT LOCK|PASSWORD EXPIRE)/)) return
  rest = substr(rest, RSTART)
  if (rest !~ / PASSWORD EXPIRE (DEFAULT|NEVER|INTERVAL)/) sub(/ PASSWORD EXPIRE/, "", rest)
  if (rest != ";") options[account] = "ALTER USER " quoted_account(account) rest "\n"
}
function read_grant(    on, i) {
  grants[++grant_count] = $0
  on = find($0, " ON ")
  rest = substr($0, on + 4)
  sub(/^(TABLE|PROCEDURE|FUNCTION|PACKAGE BODY|PACKAGE) /, "", rest)
  if (on && $2 != "PROXY" && rest !~ /^\*/) {
    grant_database[grant_count] = take_name()
    is_pattern[grant_count] = rest ~ /^\.\*/
  }
  i = find($0, $1 == "GRANT" ? " TO " : $1 == "REVOKE" ? " FROM " : " FOR ")
  rest = substr($0, i + 1)
  sub(/^[A-Z]+ /, "", rest)
  grantee[grant_count] = take_account()
  if (on || $1 != "GRANT") return
  for (rest = substr($0, 6); rest ~ /^[ ,][`\047]/; ) {
    rest = substr(rest, 2)
    member[++role_count] = grantee[grant_count]
    role[role_count] = take_account()
  }
}
function create(account, delimiter) {
  if (!(account in creation) || account in exists || account in is_created) return
  is_created[account]
  print creation[account] delimiter
}
function is_on_wanted(i) { return i in grant_database && (is_pattern[i] ? is_like(wanted, grant_database[i]) : wanted == grant_database[i]) }

# One database needs its definers, the accounts with privileges on it, those that have such an account as a role, and the roles of the new ones.
function create_needed_accounts(    i, is_growing, account) {
  for (i = 1; i <= grant_count; i++) if (is_on_wanted(i) && grants[i] ~ /^GRANT/) has_access[grantee[i]]
  do {
    is_growing = 0
    for (i = 1; i <= role_count; i++) if (role[i] in has_access && !(member[i] in has_access)) { has_access[member[i]]; is_growing = 1 }
  } while (is_growing)
  for (account in has_access) create(account)
  for (account in is_definer) create(account)
  do {
    is_growing = 0
    for (i = 1; i <= role_count; i++) {
      if (member[i] in is_created && role[i] in creation && !(role[i] in is_created || role[i] in exists)) { create(role[i]); is_growing = 1 }
    }
  } while (is_growing)
}
function write_all_grants(file,    i, account) {
  # The image gives its user all privileges on its database, of which the original may have had only some.
  for (i = 1; i <= old_count; i++) {
    if (old_grantee[i] in creation && old_grantee[i] !~ /\t$/ && unescaped(old_database[i]) in is_seen) {
      print "REVOKE ALL PRIVILEGES ON " quoted(old_database[i]) ".* FROM " quoted_account(old_grantee[i]) ";" > file
    }
  }
  for (i = 1; i <= grant_count; i++) printf "%s", split_grant(grants[i]) > file
  for (account in default_roles) print default_roles[account] > file
  for (account in options) printf "%s", options[account] > file
}
# An account that exists gets only its privileges on the wanted database, and its roles that were missing.
function write_needed_grants(file,    i, account) {
  for (i = 1; i <= grant_count; i++) {
    account = grantee[i]
    if (is_on_wanted(i) ? (account in is_created || grants[i] ~ /^GRANT/) : account in is_created && (!(i in grant_database) || grants[i] ~ /^REVOKE/)) {
      printf "%s", split_grant(grants[i]) > file
    }
  }
  for (i = 1; i <= role_count; i++) {
    if (member[i] in exists && role[i] in is_created && role[i] in has_access) {
      print "GRANT " quoted_account(role[i]) " TO " quoted_account(member[i]) ";" > file
    }
  }
  for (account in default_roles) if (account in is_created) print default_roles[account] > file
  for (account in options) if (account in is_created) printf "%s", options[account] > file
}'

# Follows the structure of the dump. `part` is empty outside of a database, and else `tables`, `views` or `events`.
STREAM_RULES='
function step(text) { gsub(/\\/, "&&", text); gsub(/\047/, "&&", text); return "select \047" ENVIRON["STEP"] text "\047;" }
function start(    i) {
  if (has_started++) return
  print "found"
  fflush()
  printf "%s", preamble
  print step("the accounts")
  if (wanted == "") for (i = 1; i <= account_count; i++) create(accounts[i])
}
function emit(line) {
  if (part == "") { if (has_started) print line; else preamble = preamble line "\n" }
  else if (!is_wanted) return
  else if (part == "tables") print line
  else print line > (work "/" part)
}
function enter(name) {
  database = name
  is_wanted = wanted == "" || name == wanted
}
function hold_back(kind) {
  part = kind
  emit("USE " quoted(database) ";\n" step("the " kind " of the database " database))
}
BEGIN {
  work = ENVIRON["WORK"]; wanted = ENVIRON["GUARDIAN_DATABASE"] ""; piece = ENVIRON["PIECE"] + 0; may_replace = ENVIRON["GUARDIAN_REPLACE"] == "true"
  while ((getline line < (work "/accounts")) > 0) {
    if (split(line, field, "\t") == 2) exists[line]
    else { old_grantee[++old_count] = field[1] "\t" field[2]; old_database[old_count] = field[3] }
  }
  while ((getline line < (work "/replacements")) > 0) {
    if (line ~ /^-- `/) name = substr(line, 4); else replacement[name] = replacement[name] line "\n"
  }
}

# Rows are passed on as they are.
is_in_row || (part == "tables" && !is_in_body && /^(INSERT INTO `|\()/) {
  is_in_row = length($0) == piece
  if (is_wanted) printf (is_in_row ? "%s" : "%s\n"), $0
  next
}
length($0) == piece { pieces = pieces $0; next }
pieces != "" { $0 = pieces $0; pieces = "" }

is_wanted && /^(CREATE|\/\*!5[0-9]+( CREATE\*\/ \/\*!5[0-9]+)?) DEFINER=/ {
  rest = substr($0, index($0, "DEFINER=") + 8)
  definer = take_account()
  is_definer[definer]
  # MariaDB takes a role that does not exist yet for a user.
  if (is_in_body && part == "tables" && definer ~ /\t$/) create(definer, ";")
}
# The text of a stored program can look like any other line of the dump.
$0 == "DELIMITER ;;" { is_in_body = 1 }
$0 == "DELIMITER ;" { is_in_body = 0 }
is_in_body { emit($0); next }
/^(--|$)/ { next }

# The dump must not drop anything that an application has written since the check. Without its DROP statements, the load fails instead.
/^\/\*!40000 DROP DATABASE IF EXISTS `.*\*\/;$/ {
  rest = substr($0, index($0, "`"))
  enter(take_name())
  part = "tables"
  is_new = 1
  if (!is_wanted) next
  is_seen[database]
  start()
  if (quoted(database) in replacement) printf "%s\n%s", step("the empty database " database), replacement[quoted(database)]
  print step("the database " database)
  if (may_replace) print
  next
}
!may_replace && /^CREATE DATABASE / { sub(/\/\*!32312 IF NOT EXISTS\*\/ /, "") }
!may_replace && /^DROP (TABLE|SEQUENCE) IF EXISTS `/ { next }
/^(\)| PARTITION |\(PARTITION |  ? ?\(?SUBPARTITION ).*TABLESPACE / {
  if (!/TABLESPACE (= )?`innodb_(system|file_per_table)`/) sub(/\/\*!50100 TABLESPACE `([^`]|``)*` \*\/|TABLESPACE = `([^`]|``)*`/, "")
}
/^(SET @OLD_AUTOCOMMIT=|SET AUTOCOMMIT=@OLD_AUTOCOMMIT)/ { next }

# mysqldump comes back to a database for its views.
/^USE `.*;$/ && !is_new {
  rest = substr($0, 5)
  enter(take_name())
  hold_back("views")
  next
}
/^USE `/ { is_new = 0 }
$0 == "/*!50106 SET @save_time_zone= @@TIME_ZONE */ ;" { outer_part = part; hold_back("events") }
$0 == "/*!50106 SET TIME_ZONE= @save_time_zone */ ;" { emit($0); part = outer_part; next }
$0 == "/*!40103 SET TIME_ZONE=@OLD_TIME_ZONE */;" { part = "" }

part == "" && /^CREATE (USER|ROLE) IF NOT EXISTS / { read_account(); next }
part == "" && /^ALTER USER / { account = accounts[account_count]; options[account] = options[account] $0 "\n"; next }
part == "" && sub(/^SET sql_mode = ORACLE; /, "") { sub(/ SET sql_mode = [A-Z_]*;$/, "") }
part == "" && /^(GRANT|REVOKE|SET DEFAULT ROLE) / { read_grant(); next }
$0 == "select \047" ENVIRON["END_MARK"] "\047;" { is_complete = 1; next }
{ emit($0) }

END {
  if (is_complete && wanted == "") start()
  if (!has_started) print (is_complete ? "missing" : "truncated")
  if (!has_started || !is_complete) exit
  print step("the accounts")
  if (wanted == "") write_all_grants(work "/grants")
  else { create_needed_accounts(); write_needed_grants(work "/grants") }
  close(work "/grants"); close(work "/views"); close(work "/events")
  print "select \047" ENVIRON["END_MARK"] "\047;"
}'

# mawk needs minutes for a very long row, so it gets that in pieces. BusyBox has no such fold, and does not need it.
rewrite_dump() {
  piece=1100000
  set -- fold -b -w $piece
  "$@" < /dev/null 2> /dev/null || { piece=-1; set -- cat; }
  "$@" | (export KIND="$kind" WORK="$work" PIECE="$piece" STEP END_MARK; awk "$GRANT_FUNCTIONS$ACCOUNT_FUNCTIONS$STREAM_RULES")
}
