# shellcheck shell=bash
# Runs one file of the folder docker-entrypoint-initdb.d. As in the official images, SQL goes to the function docker_process_sql,
# and a shell script that is not executable can call that function, too.
run_init_file() {
  # shellcheck disable=SC1090 # The file is the user's.
  case $1 in
    *.sh) if [ -x "$1" ]; then "$1"; else (set +u; . "$1"); fi;;
    *.sql) docker_process_sql < "$1";;
    *.sql.gz) gzip -dc "$1" | docker_process_sql;;
    *.sql.bz2) bzip2 -dc "$1" | docker_process_sql;;
    *.sql.xz) xz -dc "$1" | docker_process_sql;;
    *.sql.zst) zstd -dc "$1" | docker_process_sql;;
    *) echo "$1 is ignored, because it is neither SQL nor a shell script.";;
  esac
}

# load_time_zones PROGRAM fills the time zone tables, if the image has that program and the zones.
load_time_zones() {
  if command -v "$1" > /dev/null && [ -d /usr/share/zoneinfo ]; then
    "$1" /usr/share/zoneinfo | docker_process_sql --database=mysql
  else
    echo "The time zone tables stay empty, because the image lacks $1 or the zoneinfo files."
  fi
}
