# shellcheck shell=bash disable=SC2154 # env.sh and archive.sh set the variables.
# The newest version, under the names of image.sh, for `make engines NEWEST=1`.
# shellcheck source=image/official.sh
. "$FOLDERS/postgres/tests/image/official.sh"
unstable "$T/postgres" postgres 999 postgresql gosu libnss-wrapper locales tar xz-utils zstd
pack_like_the_official_image "$T/postgres" postgres postgres:15 postgres:15-bookworm
