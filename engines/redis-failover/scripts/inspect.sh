#!/bin/sh
# As `preflight`, it checks what this policy assumes, and changes nothing.
set -eu
. ../../redis/scripts/client.sh
. ../../redis-basic/scripts/checks.sh
. ../../redis/scripts/checks.sh
. ../../redis-basic/scripts/inspection.sh

check_fencing() {
  if ! needed=$(config_value min-replicas-to-write) || ! lag=$(config_value min-replicas-max-lag); then
    echo "warning: The hooks may not run CONFIG GET, so no pod takes over from a primary on a lost node. Allow CONFIG for their user. [not-checked]"
  elif [ "$needed" = 0 ] || [ "$lag" = 0 ]; then
    echo "warning: A primary without replicas accepts writes, so no pod takes over from one on a lost node. Configure min-replicas-to-write 1 in all pods. [no-fencing]"
  else
    echo "ok: A primary that is cut off from its replicas refuses writes after $lag s."
  fi
}

# shellcheck disable=SC2119 # It has no further findings.
case ${GUARDIAN_HOOK:-} in identity | inspect | *certificate*) run_inspection; exit;; esac
check_folder
check_login
check_persistence
check_nobody_else_elects
check_peers
check_fencing
