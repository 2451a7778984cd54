# shellcheck shell=bash disable=SC2154 # env.sh and archive.sh set the variables.
# PostgreSQL 17 on Debian 13, like the official image, for the test of a major upgrade. e2e/cluster/databases.sh runs this with the
# functions of archive.sh.
# shellcheck source=../../postgres/tests/image/official.sh
. "$FOLDERS/postgres/tests/image/official.sh"
suite=trixie unstable "$T/postgres" postgres 999 postgresql-17 gosu libnss-wrapper locales tar xz-utils zstd
pack_like_the_official_image "$T/postgres" postgres-17 postgres:17
