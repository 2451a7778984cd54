# shellcheck shell=bash disable=SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# PostgreSQL 17 under the conditions of published images.
programs=/usr/lib/postgresql/17/bin
. "$here/postgres/checks.sh"
. "$here/profiles/checks.sh"
