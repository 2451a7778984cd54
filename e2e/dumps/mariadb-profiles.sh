# shellcheck shell=bash disable=SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# MariaDB 11.8 under the conditions of published images.
. "$here/mariadb.sh"
. "$here/profiles/checks.sh"

# The client of this version demands TLS even on the socket. Only one server has it.
start() {
  [ "$1" = nameless ] || set -- "$@" --skip-ssl
  serve "$1" mariadbd "${@:2}"
}

# shellcheck disable=SC2016 # The pod's shell expands it.
sql() { in_pod "$1" sh -c 'MYSQL_PWD=$MYSQL_ROOT_PASSWORD "$@"' sh mariadb --skip-ssl "$socket" -uroot -BN --comments --default-character-set=utf8mb4 "${@:2}"; }
