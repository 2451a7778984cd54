# shellcheck shell=sh disable=SC2154 # The other parts of a backup task set the variables.
# Restores the roles in one transaction. Roles that exist keep their passwords, and the role of the hooks also its attributes. A load of
# one database only adds the missing roles that it needs.

# Turns each statement of pg_dumpall into a row of the table `statements`. A semicolon within quotes ends no statement.
print_statements() {
  printf '%s\n' "$contents" | awk -v apostrophe="'" '
    statement == "" && /^(--|\\|$)/ { next }
    statement == "" && /^SET client_encoding / { print; next }
    {
      statement = statement $0 "\n"
      for (rest = $0; match(rest, "[\"" apostrophe "]"); rest = substr(rest, RSTART + 1)) {
        mark = substr(rest, RSTART, 1)
        if (quote == "") quote = mark; else if (quote == mark) quote = ""
      }
    }
    quote == "" && /;$/ {
      gsub(apostrophe, apostrophe apostrophe, statement)
      print "insert into statements (statement) values (" apostrophe statement apostrophe ");"
      statement = ""
    }'
}

# `subject` is the role that a statement is about, and `grantee` the one that gets a membership or a privilege.
# shellcheck disable=SC2016 # These are the dollar quotes of SQL.
APPLY_STATEMENTS='do $body$
declare
  role_pattern constant text := $$("(?:[^"]|"")+"|[^ ;"]+)$$;
  is_partial constant boolean := (select o.is_partial from options o);
  ignored constant text := (select o.ignored from options o);
  existing constant text[] := array(select rolname::text from pg_roles);
  added text[] := array[]::text[];
  has_other_grantor boolean := false;
  command text;
  subject text;
  grantee text;
begin
  for command in select statement from statements order by position loop
    subject := (parse_ident(substring(command from $$^(?:CREATE ROLE|ALTER ROLE|COMMENT ON ROLE|SECURITY LABEL FOR \S+ ON ROLE|GRANT) $$ || role_pattern || $$(?:;| WITH | SET | IS | TO )$$)))[1];
    grantee := (parse_ident(substring(command from $$^(?:GRANT|REVOKE) (?:"[^"]*"|[^"])+ (?:TO|FROM) $$ || role_pattern)))[1];
    continue when ignored in (subject, grantee);
    if command like $$CREATE ROLE %$$ then
      continue when subject = any (existing);
      continue when exists (select from needed) and subject not in (select name from needed);
      added := added || subject;
    elsif is_partial then
      if command ~ $$^(RE)?SET SESSION AUTHORIZATION$$ then has_other_grantor := command like $$SET%$$; end if;
      continue when has_other_grantor or not coalesce(subject = any (added) or grantee = any (added), false);
      continue when not array_remove(array[subject, grantee], null) <@ (existing || added);
    elsif command ~ ($$^ALTER ROLE $$ || role_pattern || $$ WITH $$) and subject = any (existing) then
      if (select replaces from options) then execute format($$alter role %I reset all$$, subject); end if;
      continue when subject in (session_user, pg_get_userbyid(10));
      if (select rolpassword is not null from pg_authid where rolname = subject) then
        command := regexp_replace(command, $$ PASSWORD \x27(?:[^\x27]|\x27\x27)*\x27$$, $$$$);
      end if;
    end if;
    if command ~ $$^GRANT .* GRANTED BY $$ then
      -- Since version 16, a grantor needs the ADMIN option, unless it is the superuser that initdb has created in this installation.
      begin
        execute command;
      exception when insufficient_privilege or undefined_object then
        execute regexp_replace(command, $$ GRANTED BY $$ || role_pattern || $$;\n\Z$$, $$$$);
      end;
    else
      execute command;
    end if;
  end loop;
end $body$;'

restore_roles() {
  {
    printf '%s\n' 'begin;' 'create temporary table statements (position serial, statement text);' 'create temporary table needed (name text);' \
      "create temporary table options as select '$only' <> '' as is_partial, '$(may_replace && echo yes)' <> '' as replaces, '$SWITCHOVER_ROLE' as ignored;"
    [ -z "$only" ] || listed "role $only" | sed "s/.*/insert into needed values (convert_from('\\\\x&', 'SQL_ASCII'));/"
    if may_replace && [ -z "$only" ] && [ -n "$key" ]; then echo 'alter role all reset all;'; fi
    print_statements
    printf '%s\n' "$APPLY_STATEMENTS" 'commit;'
  } | run_in "$home"
}
