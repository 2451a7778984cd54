# shellcheck shell=sh disable=SC2034 # The including scripts read the variable.
# Immich's image also takes its superuser from DB_USERNAME and DB_PASSWORD. In other images, these variables belong to an application.
detect_immich() {
  is_immich=''
  if command -v immich-docker-entrypoint.sh > /dev/null; then is_immich=yes; fi
}
detect_immich
