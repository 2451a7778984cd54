#!/bin/sh
# Prints what the webhook has to know of the running server, and what is wrong although the server answers.
set -u
. ./logins.sh

. ./client.sh

. ./collations.sh

find_server || exit 0
can_query=false
if ! was_refused_recently; then
  if about=$(sql 'select version()' 2>&1); then can_query=true; elif ! is_refusal "$about"; then fail "$about"; fi
fi

if $can_query; then
  echo "$about" | awk '{ match($2, /^[0-9.]+/); print "version: PostgreSQL", substr($2, 1, RLENGTH) } /-linux-musl/ { print "libc: musl" } /-linux-gnu/ { print "libc: glibc" }'
else
  echo "version: PostgreSQL $(cat "$data_directory/PG_VERSION")"
fi
echo "folder: $data_directory"
report_client_logins | sed -n '/^ok:/!p'
if $can_query; then report_collations; fi
