#!/bin/sh
# The steps of an exchange on the volumes of one pod: STEP ID SIDE ASSUMED [VOLUME FOLDERS]...
#
# FOLDERS has the database's folders on that volume, one on each line, or a dot for all its files. Other files stay where they are.
#
# Each volume has a folder for the exchange, in which `old` and `new` hold the files that are not in place. The file `state` says whose
# files the volume itself has: `old`, `new`, `none`, or `moving SIDE` while it has only some of them. Without that file, they are those
# of ASSUMED. Every step can be killed and repeated.
set -eu
step=$1 id=$2 side=$3 assumed=$4
shift 4
LINE='
'

fail() { printf '%s\n' "$1" >&2; exit 1; }

flush() { sync -f "$volume" 2> /dev/null || sync; }

exists() { [ -e "$1" ] || [ -L "$1" ]; }

# each_entry DIRECTORY COMMAND... runs the command with each entry, except those that a provisioner may own.
each_entry() {
  directory=$1
  shift
  for entry in "$directory"/* "$directory"/.[!.]* "$directory"/..?*; do
    case ${entry##*/} in .guardian-exchange | lost+found | .snapshot) continue;; esac
    if exists "$entry"; then "$@" "$entry"; fi
  done
}

# These take a path within the volume.
is_data_folder() { case $folders in *"$LINE.$LINE"* | *"$LINE$1$LINE"*) true;; *) false;; esac; }
leads_to_data_folder() { case $folders in *"$LINE$1/"*) true;; *) false;; esac; }
is_data() { is_data_folder "$1" || leads_to_data_folder "$1"; }

# move_to DIRECTORY ENTRY
move_to() {
  if exists "$1/${2##*/}"; then fail "Both $2 and $1/${2##*/} exist, so neither is moved."; fi
  mv "$2" "$1/"
}

move_aside() { if is_data "${1##*/}"; then move_to "$folder/$side" "$1"; fi; }

# The first start of a chart may also create a folder for backups. If the user has one already, that one stays.
move_in() { if is_data "${1##*/}" || ! exists "$volume/${1##*/}"; then move_to "$volume" "$1"; fi; }

# The old and the new server may run as different users. Others cannot list the top folder, and do not know the ID.
make_folder() {
  [ -d "$top" ] || mkdir -m 733 "$top"
  [ -d "$folder" ] || mkdir -m 777 "$folder"
  [ -d "$folder/$1" ] || mkdir -m 777 "$folder/$1"
}

# record NAME TEXT
record() {
  rm -f "$folder/next"
  echo "$2" > "$folder/next"
  flush
  mv -f "$folder/next" "$folder/$1"
  flush
}

find_owner() { if [ -z "$owner" ] && [ -d "$1" ] && is_data "${1##*/}"; then owner=$(stat -c %u "$1"); fi; }

# The new chart may give all files to its own user. And if the old data is at the top of the volume, only its owner can enter that.
record_owner_and_mode() {
  owner=''
  each_entry "$volume" find_owner
  [ -e "$folder/owner" ] || record owner "$(stat -c %a "$volume") $owner"
  if is_data_folder .; then chmod go+x "$volume" 2> /dev/null || true; fi
}

set_aside() {
  case $state in "$side" | "moving $side") ;; *) return 0;; esac
  [ -r "$volume" ] || fail "The user $(id -u) cannot list the files in $volume, so none is moved."
  make_folder "$side"
  [ "$state" != old ] || record_owner_and_mode
  [ -e "$top/half-swapped" ] || : > "$top/half-swapped"
  record state "moving $side"
  each_entry "$volume" move_aside
  record state none
}

put_in_place() {
  case $state in
    none | "moving $side")
      record state "moving $side"
      each_entry "$folder/$side" move_in
      record state "$side";;
    "$side") ;;
    *) fail "$volume still has other files ($state).";;
  esac
  if [ "$side" = old ] && [ -n "$former_mode" ] && is_data_folder .; then chmod "$former_mode" "$volume" 2> /dev/null || true; fi
  rm -f "$top/half-swapped"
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

kibibytes() { du -skx "$1" 2> /dev/null | awk 'NR == 1 { size = $1 } END { print size + 0 }'; }

is_writable_throughout() {
  if [ ! -d "$1" ] || [ -L "$1" ]; then return 0; fi
  [ -w "$1" ] || return 1
  for inner in "$1"/*/; do is_writable_throughout "${inner%/}" || return 1; done
}

# describe KIND ENTRY NAME. To move or to empty a directory, one has to be able to write to it.
describe() {
  if [ -d "$2" ] && [ ! -L "$2" ] && [ ! -w "$2" ]; then is_movable=0; else is_movable=1; fi
  [ "$1" != aside ] || is_writable_throughout "$2" || is_movable=0
  printf '%s %s %s %s\n' "$1" "$(kibibytes "$2")" $is_movable "$(printf %s "$3" | tr '\n' ' ')"
}

has_content() { if [ -d "$1" ]; then [ -n "$(ls -A "$1" 2>&1)" ]; else [ -s "$1" ]; fi; }

# The folders above a data folder move with it, and so would their other files.
describe_neighbour() {
  path=${1#"$volume"/}
  if is_data_folder "$path"; then return 0; fi
  if leads_to_data_folder "$path"; then each_entry "$1" describe_neighbour; elif has_content "$1"; then describe neighbour "$1" "$path"; fi
}

# describe_dumps KIND FOLDER names the files in it that look like dumps. People often write those into the data directory.
describe_dumps() {
  for ending in sql dump backup tar tgz gz bz2 xz zst zip; do
    for path in "$2"/*."$ending" "$2"/*/*."$ending" "$2"/*/*/*."$ending"; do
      if [ -s "$path" ]; then describe "$1" "$path" "${path#"$volume"/}"; fi
    done
  done
}

describe_in_place() {
  [ ! -f "$1" ] || echo file
  if is_data "${1##*/}"; then
    describe data "$1" "${1##*/}"
    describe_neighbour "$1"
    describe_dumps dump "$1"
  elif has_content "$1"; then
    describe other "$1" "${1##*/}"
  fi
}

describe_aside() {
  describe aside "$1" "${1##*/}"
  describe_dumps dump-aside "$1"
}

# Says whether the files of the side are in place or wait in their folder, and whether they still have their owner.
find_side() {
  echo volume
  echo "account $(id -u) $(id -G)"
  case $state in "$side" | "moving $side") echo found; return 0;; esac
  [ ! -d "$folder/$side" ] || echo found
  owner=''
  each_entry "$folder/$side" find_owner
  if [ "$side" = old ] && [ -n "$former_owner" ] && [ "${owner:-$former_owner}" != "$former_owner" ]; then echo "former-owner $former_owner"; fi
}

look() {
  find_side
  echo "top $(df -Pk "$volume" | awk 'END { print $4 }') $(stat -c '%u %g %a' "$volume")"
  [ ! -w "$volume" ] || echo writable
  each_entry "$volume" describe_in_place
  each_entry "$folder/$side" describe_aside
}

while [ $# -gt 0 ]; do
  volume=${1%/} folders=$LINE$2$LINE
  shift 2
  top=$volume/.guardian-exchange
  folder=$top/$id
  state=$assumed former_mode='' former_owner=''
  [ ! -e "$folder/state" ] || read -r state < "$folder/state"
  [ ! -e "$folder/owner" ] || read -r former_mode former_owner < "$folder/owner"
  case $step in
    look) look;;
    find) find_side;;
    prepare) make_folder new;;
    set-aside) set_aside;;
    put-in-place) put_in_place;;
    remove) remove;;
    remove-folder) remove_folder;;
    *) fail "There is no step $step.";;
  esac
done
