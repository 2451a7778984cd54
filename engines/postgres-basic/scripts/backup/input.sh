# shellcheck shell=sh disable=SC2034,SC2154 # The parts of a backup task share their variables.
# Reads a dump. One without a key is from an earlier policy version: it has the names of the databases, and then the output of pg_dumpall.

# Unlike other programs, `read` takes no more from a pipe than it needs.
read_until() {
  while IFS='' read -r line; do
    [ "$line" != "$1" ] || return 0
    printf '%s\n' "$line"
  done
  return 1
}

# Reads all that precedes the first database into `contents`. Sets `key`, and `dumped` to the IDs of the databases.
read_contents() {
  read_header postgresql
  key=${header_options# }
  case $key in *[!0-9a-f]*) fail "The dump has a format that this version of the policy does not know. Nothing was changed.";; esac
  if [ -n "$key" ]; then last="-- $key content"; else last='-- Databases'; fi
  contents=$(read_until "$last") || fail "The dump is truncated before its first database. Nothing was changed."
  if [ -n "$key" ]; then
    dumped=$(listed database | cut -d ' ' -f 1)
    # An empty line precedes each database. In an image without sed, earlier policy versions wrote the end mark here.
    if ! { read -r first_section && read -r first_section && [ "${first_section% *}" = "-- $key begin" ]; }; then
      fail "The dump has no database, or is truncated before its first one. Nothing was changed."
    fi
  else
    dumped=$(printf '%s\n' "$contents" | sed -n '/^-- database /!q; s///; s/^"\(.*\)"$/\1/; s/""/"/g; p' |
      while IFS='' read -r name; do id_of "$name" && echo; done)
    dumped="$TEMPLATE1 $POSTGRES $dumped"
  fi
}

# Passes on the databases in `wanted`, and the end mark.
select_databases() {
  if [ -z "$key" ]; then
    select_from_pg_dumpall
  elif [ -n "$only" ]; then
    { echo "$first_section"; cat; } | sed -n "/^-- $key begin $only\$/,/^-- $key end\$/p; /^-- $key complete\$/,\$p"
  else
    echo "$first_section"
    share_databases
  fi
}

# A row can look like the comment that begins a database, so this follows each COPY to its end.
select_from_pg_dumpall() {
  export WANTED="$wanted"
  awk -v loading="$LOADING" -v end="select '$END_MARK';" '
    BEGIN {
      for (code = 1; code < 256; code++) digits[sprintf("%c", code)] = sprintf("%02x", code)
      count = split(ENVIRON["WANTED"], ids)
      for (n = 1; n <= count; n++) wanted[ids[n]]
    }
    in_copy { if (passes) print; if ($0 == "\\.") in_copy = 0; next }
    /^COPY .* FROM stdin;$/ { in_copy = 1 }
    /^-- Database ".*" dump$/ {
      id = ""
      for (n = 14; n <= length($0) - 6; n++) id = id digits[substr($0, n, 1)]
      passes = id in wanted
      if (passes) print "\\echo " loading " " id
    }
    passes || $0 == end { print }'
}

# Since August 2025, pg_dump puts \restrict and \unrestrict with a random word around its output. An earlier psql stops at them.
knows_restrict() { query '\restrict word' > /dev/null 2>&1; }

# Removes those lines. The word stands before the first statement of a database, so no data can be taken for it.
without_restrict() {
  awk -v key="$key" -v loading="$LOADING" '
    key != "" && index($0, "-- " key " begin ") == 1 { is_head = 1 }
    key == "" && $1 == "\\echo" && $2 == loading { is_head = 1 }
    is_head && /^SET statement_timeout/ { is_head = 0 }
    is_head && /^\\restrict [0-9A-Za-z]+$/ { opening = $0; closing = "\\unrestrict " $2; is_head = 0 }
    opening == "" || ($0 != opening && $0 != closing) { print }'
}
