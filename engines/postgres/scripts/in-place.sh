# shellcheck shell=sh
# shellcheck disable=SC2154 # The script sets `aside`.
# A data directory that is the root of its volume cannot be renamed, so these functions move its entries. Their folders are inside of
# the data directory, and their names begin with `$aside`:
#   .ready   complete data, which replaces the present entries
#   .moving  entries that belong in the data directory
# MARKER is the entry by which the image recognises a database. It is missing as long as any other entry is.

# each_entry DIRECTORY COMMAND... runs the command with each entry as its last argument, except those that are not the database's.
each_entry() {
  entries_of=$1
  shift
  for entry in "$entries_of"/* "$entries_of"/.[!.]*; do
    case ${entry##*/} in lost+found | .snapshot | "${aside##*/}".*) continue;; esac
    if [ -e "$entry" ] || [ -L "$entry" ]; then "$@" "$entry" || return 1; fi
  done
}

has_entries() { ! each_entry "$1" false; }

# move_unless NAME DIRECTORY ENTRY
move_unless() { [ "${3##*/}" = "$1" ] || mv "$3" "$2/"; }

# move_aside DIRECTORY MARKER moves all entries to `.moving`. finish_moves brings them back.
move_aside() { mkdir -m 700 "$aside.moving" && mv "$1/$2" "$aside.moving/" && each_entry "$1" move_unless '' "$aside.moving"; }

# replace_entries DIRECTORY MARKER FOLDER puts the entries of the folder in the place of the present ones.
replace_entries() { mv "$3" "$aside.ready" && rm -rf "${1:?}/$2" && finish_moves "$1" "$2"; }

# finish_moves DIRECTORY MARKER also completes what an interrupted run has begun. While the marker is there, the present data is
# whole, and a server may have used it since.
finish_moves() {
  if [ -e "$1/$2" ]; then rm -rf "$aside.ready" || return 1; fi
  if [ -d "$aside.ready" ]; then each_entry "$1" rm -rf && mv "$aside.ready" "$aside.moving" || return 1; fi
  [ -d "$aside.moving" ] || return 0
  each_entry "$aside.moving" move_unless "$2" "$1" || return 1
  if [ -e "$aside.moving/$2" ]; then mv "$aside.moving/$2" "$1/" || return 1; fi
  rm -rf "$aside.moving"
}
