#!/bin/sh
# Installs the runner in a private folder of a running container. The runner comes from standard input.
#
#   install.sh FOLDER new|existing BYTES ARCHITECTURE
#
# It exits with 3 if no folder of this container would do, and with 1 if this one does not.
folder=$1 age=$2 bytes=$3 architecture=$4
parent=${folder%/*}
parent=${parent:-/}
umask 077

# An exec can hang if its input is not read.
refuse() {
  cat > /dev/null
  echo "$2" >&2
  exit "$1"
}

give_up() {
  if [ "$age" = new ]; then rm -rf "$folder"; else rm -f "$folder/upload"; fi
  refuse 1 "$1"
}

for program in cat chmod mkdir rm wc; do
  command -v $program > /dev/null || refuse 3 "its image has no $program"
done
machine=$(uname -m 2> /dev/null) || machine=$architecture
[ "$machine" = "$architecture" ] || refuse 3 "its node has the architecture $machine, and that of the controller is $architecture"

# A link could lead to a persistent volume.
if [ ! -d "$parent" ] || [ -L "$parent" ]; then refuse 1 "$parent is no folder"; fi
# The server often runs as another user than root, and must not be able to replace a folder from which root runs programs.
if [ -O / ] && [ "$parent" != / ]; then
  if [ ! -O "$parent" ] || [ ! -k "$parent" ]; then refuse 1 "other users than root can rename the files in $parent"; fi
fi
if [ "$age" = new ]; then
  mkdir "$folder" 2> /dev/null || refuse 1 "$parent is not writable"
else
  if [ ! -d "$folder/run" ] || [ ! -O "$folder" ] || [ -L "$folder" ]; then refuse 1 "the earlier folder is gone"; fi
fi

{ cat > "$folder/upload" && [ "$(wc -c < "$folder/upload")" -eq "$bytes" ] && chmod 700 "$folder/upload"; } || give_up "$parent has no room"
export GUARDIAN_DIR="$folder"
"$folder/upload" install --private 2> /dev/null
code=$?
case $code in
  0) rm -f "$folder/upload";;
  126) give_up "no program can be executed in $parent";;
  *) give_up "the runner has ended with code $code in $parent";;
esac
