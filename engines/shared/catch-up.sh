# shellcheck shell=sh
# catch_up CHECK gives a replica some seconds to apply what its primary had when the dump began. Otherwise another pod makes the dump.
catch_up() {
  for _pause in 1 2 4 8 0; do
    if "$@"; then return; fi
    sleep $_pause
  done
  decline "it is behind its primary"
}

# without_primary ERROR lets only a single pod go on whose login is refused. It may replicate a foreign server, which has other logins.
without_primary() {
  case ${GUARDIAN_REPLICAS:-}/$1 in
    1/*denied* | 1/*password* | 1/*pg_hba* | 1/*AUTH*) warn "The dump may lack recent writes, because the primary refuses the login.";;
    *) decline "it cannot ask its primary";;
  esac
}

# `guardian backup create --pod` wants the data of this pod whatever its state is, and stores a warning with it.
is_taken_as_it_is() { [ "${GUARDIAN_AS_IT_IS:-}" = true ]; }

# refuse_temporary_server CHECK declines if the check succeeds. An image runs such a server while its init scripts create the data.
refuse_temporary_server() {
  if may_replace || is_taken_as_it_is; then return; fi
  if "$1"; then decline "it runs the temporary server of its image, whose data may be half filled"; fi
}
