#!/bin/sh
# Tests what the policy assumes, for `guardian check`. It changes nothing.
set -eu
. ./client.sh
. ../../shared/findings.sh
. ./storage.sh

check_storage() {
  check_folders
  if [ "$(setting unsafe-no-fsync ETCD_UNSAFE_NO_FSYNC)" = true ]; then
    warning "etcd runs with unsafe-no-fsync, so a power cut loses acknowledged writes. Remove that setting. [loses-writes]"
  fi
}

check_members() {
  voters=$(ask member list 2> /dev/null | awk -F', ' '$6 != "true" { count++ } END { print count + 0 }')
  if [ "$voters" = "$GUARDIAN_REPLICAS" ]; then
    ok "The cluster has as many voting members as there are pods ($voters)."
  else
    warning "The cluster has $voters voting members, but the policy protects a majority of $GUARDIAN_REPLICAS pods. Compare them: etcdctl member list [members-differ-from-pods]"
  fi
}

find_server || last_error "No process etcd runs in this container. Set \`container\` in the policy to the one with the server. [not-checked]"
command -v etcdctl > /dev/null || last_error "The hooks need etcdctl, which is not on the PATH of this container. Use an image that has it. [not-checked]"
check_storage
read_status || last_error "The hooks get no status from $endpoint: $(reason "$status"). If etcd has a quorum, it rejects them. $login_advice [not-checked]"
ok "The hooks reach etcd at $endpoint."
[ "$(field Leader)" != 0 ] || last_error "This member knows no leader. Bring back the members that are down before you restart any. [no-quorum]"
if alarms=$(ask alarm list 2>&1); then
  case $alarms in
    *alarm:*) error "etcd refuses writes because of an alarm. See: etcdctl alarm list [writes-refused]";;
    *) ok "The cluster commits requests, and has no alarm.";;
  esac
else
  error "The write check fails: $(reason "$alarms"). $login_advice [not-checked]"
fi
check_members
