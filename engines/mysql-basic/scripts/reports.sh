# shellcheck shell=sh
# shellcheck disable=SC2154 # client.sh sets `user`.
# The lines of the preflight task that all policies for MySQL and MariaDB have.
. ../../postgres/scripts/mounts.sh

# Ends the script if the login fails, because nothing else can be tested then.
report_login_and_volume() {
  if ! answer=$(sql 'select @@datadir' 2>&1); then
    if is_refusal "$answer"; then advice=$LOGIN_ADVICE; else advice="Check that the server runs."; fi
    echo "error: The hooks cannot log in as $user. $advice $(last_line "$answer") [not-checked]"
    exit 0
  fi
  echo "ok: The hooks log in as $user."
  directory=$(last_line "$answer")
  report_volume "${directory%/}"
}
