# shellcheck shell=bash disable=SC2154
# The newest version, under the names of image.sh, for `make engines NEWEST=1`. It runs image.sh without the version of the server.
# shellcheck source=/dev/null
. <(sed -E 's/ mongodb=[0-9.]+/ mongodb/' "$FOLDERS/mongodb/tests/image.sh")
"$packages/bin/mongod" --version
