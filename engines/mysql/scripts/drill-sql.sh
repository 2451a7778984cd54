# shellcheck shell=sh
# The clients of `guardian drill` for MySQL and MariaDB. `through_service` runs the statements of its standard input.
# A number that is sent again changes its row, so that it is replicated again.
insert() { echo "replace into guardian_drill values ($1, rand());"; }

case $GUARDIAN_HOOK in
drill.write)
  error=$(insert "$GUARDIAN_NUMBER" | through_service 2>&1) && exit
  case $error in *"ERROR 1146"* | *"ERROR 1049"*) create_table || true;; esac
  echo "$error" | tail -n 1 >&2
  exit 1;;
drill.session)
  # The client ends at its first error.
  while read -r number; do echo "$(insert "$number") select $number;"; done | { through_service --unbuffered --skip-reconnect || true; echo; };;
drill.fill)
  {
    echo 'create table if not exists guardian_filler (id serial primary key, content longblob);'
    for _ in $(seq "$GUARDIAN_MEGABYTES"); do echo 'insert into guardian_filler (content) values (repeat(uuid(), 27778));'; done
  } | through_service;;
esac
