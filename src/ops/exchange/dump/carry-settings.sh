# shellcheck shell=sh
# carry-settings.sh OLD NEW copies the configuration files of a PostgreSQL from its old data folder to the restored one. OLD and NEW are
# the tops of the volume. It prints a sentence about each thing that differs afterwards.
set -eu
for data in "$2" "$2"/* "$2"/*/* "$2"/*/*/*; do
  if [ -e "$data/global/pg_control" ]; then break; fi
done
[ -e "$data/global/pg_control" ] || exit 0
old=$1${data#"$2"}

# Succeeds if the file has rules, and each of them begins with a word that the server knows.
has_only_rules() {
  rules=0 continues=false
  while read -r word rest; do
    $continues || case $word in
      local | host | hostssl | hostnossl | hostgssenc | hostnogssenc | include | include_dir | include_if_exists) rules=$((rules + 1));;
      '' | '#'*) ;;
      *) return 1;;
    esac
    case $word$rest in *\\) continues=true;; *) continues=false;; esac
  done < "$1"
  [ $rules -gt 0 ] || [ -n "$word" ]
}

# A damaged file may be the reason for the restore.
is_usable() {
  [ -r "$1" ] && [ -s "$1" ] || return 1
  [ "${1##*/}" != pg_hba.conf ] || has_only_rules "$1"
}

for file in "$old"/*.conf "$old"/*.crt "$old"/*.key "$old"/*.crl "$old"/*.pem "$old"/conf.d; do
  case ${file##*/} in postgresql.conf | postgresql.auto.conf | recovery.conf) continue;; esac
  if is_usable "$file"; then
    cp -RPp "$file" "$data/"
  elif [ -e "$file" ]; then
    echo "The old ${file##*/} is empty, damaged or unreadable, so the restored server does not have its content."
  fi
done

[ -e "$old/postgresql.conf" ] || exit 0
candidate=$data/postgresql.conf.old
if is_usable "$old/postgresql.conf" && cp -p "$old/postgresql.conf" "$candidate" &&
  archives=$(postgres -C archive_mode -D "$data" -c "config_file=$candidate" 2> /dev/null); then
  if [ "$archives" != off ]; then
    printf '\n%s\n' 'archive_mode = off # The restored data has a new history, whose WAL must not reach the old archive.' >> "$candidate"
    echo "The last line of postgresql.conf turns archive_mode off, because the new WAL has the names of the old one. Give it a new archive, and remove that line."
  fi
  mv "$candidate" "$data/postgresql.conf"
else
  rm -f "$candidate"
  echo "The server does not accept the old postgresql.conf, so it has the settings of a first start."
fi
