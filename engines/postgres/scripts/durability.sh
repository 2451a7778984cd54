# shellcheck shell=sh
# Prints a line of the preflight task about the settings that decide whether commits survive a crash.
report_durability() {
  unsafe=$(sql "select string_agg(name, ' and ') from pg_settings where name in ('fsync', 'synchronous_commit') and setting = 'off'") || return 0
  if [ -n "$unsafe" ]; then
    echo "warning: A crash can lose acknowledged commits. Turn on $unsafe. [loses-writes]"
  else
    echo "ok: PostgreSQL flushes each commit to disk."
  fi
}
