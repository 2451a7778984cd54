#!/bin/bash
# unpack.sh VERSION DIRECTORY: puts the root file system of this version of PostgreSQL into the directory.
set -euo pipefail
here=$(dirname "$0")
mkdir -p "$2"
if [ "$1" = 15 ]; then
  built=$("$here/../image.sh" postgres)
  tar -xOf "$built/postgres.tar" layer.tar | tar -x -C "$2"
else
  built=$("$here/root.sh" "$1")
  cp -a "$built/." "$2"
fi
