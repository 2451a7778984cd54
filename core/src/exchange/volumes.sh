#!/bin/sh
# The steps of an exchange on the volumes of one pod: STEP ID SIDE ASSUMED VOLUME...
#
# Each volume has a folder for the exchange, in which `old` and `new` hold the files that are not in place. The file `state` says whose
# files the volume itself has: `old`, `new`, `none`, or `moving SIDE` while it has only some of them. Without that file, they are those
# of ASSUMED. Every step can be killed and repeated.
set -eu
step=$1 id=$2 side=$3 assumed=$4
shift 4

fail() { echo "$1" >&2; exit 1; }

flush() { sync -f "$volume" 2> /dev/null || sync; }

# each_entry DIRECTORY COMMAND... runs the command with each entry that belongs to a database. A provisioner may own the others.
each_entry() {
  directory=$1
  shift
  for entry in "$directory"/* "$directory"/.[!.]* "$directory"/..?*; do
    case ${entry##*/} in .guardian-exchange | lost+found | .snapshot) continue;; esac
    if [ -e "$entry" ] || [ -L "$entry" ]; then "$@" "$entry"; fi
  done
}

move_to() {
  if [ -e "$1/${2##*/}" ]; then fail "Both $2 and $1/${2##*/} exist, so neither is moved."; fi
  mv "$2" "$1/"
}

# The old and the new server may run as different users. Others cannot list the top folder, and do not know the ID.
make_folder() {
  [ -d "$top" ] || mkdir -m 733 "$top"
  [ -d "$folder" ] || mkdir -m 777 "$folder"
  [ -d "$folder/$1" ] || mkdir -m 777 "$folder/$1"
}

set_state() {
  rm -f "$folder/next"
  echo "$1" > "$folder/next"
  flush
  mv -f "$folder/next" "$folder/state"
  flush
}

set_aside() {
  case $state in "$side" | "moving $side") ;; *) return 0;; esac
  make_folder "$side"
  [ -e "$top/half-swapped" ] || : > "$top/half-swapped"
  set_state "moving $side"
  each_entry "$volume" move_to "$folder/$side"
  set_state none
}

put_in_place() {
  case $state in
    none | "moving $side")
      set_state "moving $side"
      each_entry "$folder/$side" move_to "$volume"
      set_state "$side";;
    "$side") ;;
    *) fail "$volume still has other files ($state).";;
  esac
  rm -f "$top/half-swapped"
}

# Fails unless the files of a side are in place, or wait in their folder.
require() {
  case $state in "$side" | "moving $side") return 0;; esac
  [ -d "$folder/$side" ] || fail "The $side files are not on the volume any more. Its PVC may have been replaced."
}

remove() {
  case $state in none | moving*) fail "The files on $volume are half swapped, so none is removed.";; esac
  rm -rf "${folder:?}/$side" "$folder/dump"
}

# The state goes last, so that a repetition never takes the files in place for those of the other side.
remove_folder() {
  remove
  rm -rf "$folder"
  rmdir "$top" 2> /dev/null || true
}

count_file() { [ ! -f "$1" ] || files=$((files + 1)); }
add_size() { used=$((used + $(du -skx "$1" 2> /dev/null | awk '{ size = $1 } END { print size + 0 }'))); }

look() {
  files=0 used=0 is_writable=0
  each_entry "$volume" count_file
  each_entry "$volume" add_size
  [ ! -w "$volume" ] || is_writable=1
  echo "$(df -Pk "$volume" | awk 'END { print $4 }') $used $files $is_writable"
}

for volume; do
  top=$volume/.guardian-exchange
  folder=$top/$id
  state=$assumed
  [ ! -e "$folder/state" ] || read -r state < "$folder/state"
  case $step in
    look) look;;
    prepare) make_folder new;;
    drop-dump) rm -f "$folder/dump";;
    require) require;;
    set-aside) set_aside;;
    put-in-place) put_in_place;;
    remove) remove;;
    remove-folder) remove_folder;;
    *) fail "There is no step $step.";;
  esac
done
