# shellcheck shell=bash disable=SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# The newest version that the policies support.
root_builder=("$here/postgres/root.sh" 18) programs=/bin
# shellcheck source=postgres/checks.sh
. "$here/postgres/checks.sh"
