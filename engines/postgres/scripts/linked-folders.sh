# shellcheck shell=sh
# report_linked_folders FOLDER reports the WAL and the tablespaces of a persistent data directory if they end with the pod. A tablespace
# that has only temporary files may do so.
report_linked_folders() {
  is_persistent "$1" || return 0
  for _link in "$1/pg_wal" "$1"/pg_tblspc/*; do
    set -- "$_link"/0* "$_link"/PG_*/[0-9]*/[0-9]*
    [ -e "$1" ] || [ -e "$2" ] || continue
    is_persistent "$_link" || report_volume "$(cd -P "$_link" && pwd)"
  done
}
