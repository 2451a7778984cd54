# shellcheck shell=bash disable=SC2034,SC1091 # image.sh reads the variables.
# The newest version, under the names of image.sh, for `make engines NEWEST=1`. The update goes from 9.5 to that one.
first_version='=9.5' next_version='>=9.6'
. "$FOLDERS/mysql/tests/image.sh"
