# shellcheck shell=bash disable=SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# PostgreSQL 15 from Debian, with BusyBox.
engine=postgres image=postgres programs=/usr/lib/postgresql/15/bin
# shellcheck source=postgres/checks.sh
. "$here/postgres/checks.sh"
# shellcheck source=postgres/faulty-programs.sh
. "$here/postgres/faulty-programs.sh"
