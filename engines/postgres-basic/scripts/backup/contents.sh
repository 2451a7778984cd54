# shellcheck shell=sh disable=SC2034,SC2154 # The parts of a backup task share their variables.
# What the tasks dump and load both know about a dump.

# psql prints this word and the ID when it reaches a database.
LOADING=loading

# listed KIND prints the rest of these lines in the table of contents.
listed() { printf '%s\n' "$contents" | sed -n "s/^-- $key $1 //p"; }
has_extension() { listed "extension $1" | grep -q " $2\$"; }

# Prints the SQL that ends the restore mode, which also starts the background jobs.
end_timescaledb_mode() {
  printf '%s\n' "SELECT format('SELECT %s.timescaledb_post_restore()', extnamespace::regnamespace) FROM pg_extension WHERE extname = 'timescaledb' \\gexec"
}
