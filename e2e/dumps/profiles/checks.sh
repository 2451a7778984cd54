# shellcheck shell=bash disable=SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# Runs the hooks, a dump and its restore under the conditions of published images. Each result has to be that of the usual conditions.
# The including file may replace `root_checks`, which gets the restored pod.
root_builder=("$here/profiles/root.sh")
root_checks() { :; }

# Prints what the hooks say about the pod `original`, without the numbers, which change with time.
answers() {
  {
    hook original "${policies[0]}" role.sh role || die 'role has failed'
    hook original "${policies[0]}" writes.sh writes || die 'writes has failed'
    hook original "${policies[0]}" inspect.sh inspect || die 'inspect has failed'
    hook original "${policies[0]}" preflight.sh tasks.preflight GUARDIAN_REPLICAS=1 GUARDIAN_PEERS= || die 'preflight has failed'
    task original inventory | LC_ALL=C sort
  } | sed 's/[0-9][0-9]*/N/g'
}

# round_trip POD restores a dump of `original` into this pod, first while it is empty, and then over its data.
round_trip() {
  answers | diff expected-answers -
  start_monitor original "${policies[0]}"
  agrees role.sh role
  task original dump > saved
  task "$1" load < <(cat saved)
  content "$1" | diff expected -
  local task_variables=(GUARDIAN_REPLACE=true)
  task "$1" load < <(cat saved)
  content "$1" | diff expected -
  task "$1" verify > /dev/null
  if grep 'not found' tasks.log monitor.log; then die 'a script has missed a program'; fi
}

# The official images start as root, and only their server changes its user.
as_root_beside_the_server() {
  install of-root new-secret
  local hooks_run_as_root=true
  round_trip of-root
  never_prints . find "/proc/${pid_of[of-root]}/root$PWD/image/data" -mindepth 1 -uid 0
  root_checks of-root
  stop_pod of-root
  # The hooks of a real pod never change their user.
  in_pod original GUARDIAN_HOOK=test chown -R 999:999 /guardian /tmp
}

as_a_user_without_a_name() {
  install nameless new-secret
  sed -i.before '/:999:/d' image/etc/{passwd,group}
  round_trip nameless
  stop_pod nameless
  mv image/etc/passwd{.before,}
  mv image/etc/group{.before,}
}

# Docker's hardened images have bash, gawk and coreutils. The image stays like that, so this check comes last.
in_a_hardened_image() {
  install hardened new-secret
  ln -sf bash image/usr/bin/sh
  ln -sf gawk image/usr/bin/awk
  rm -f image/usr/bin/{sed,grep,egrep,fgrep,tar,setsid,find,xargs,gzip,gunzip,cmp,diff,fallocate,openssl,perl,ps}
  inject_shell original
  inject_shell hardened
  round_trip hardened
}

profile_checks() {
  install original old-secret
  fill original
  content original > expected
  answers > expected-answers
  grep -q '^primary' expected-answers || die "role does not name the primary: $(cat expected-answers)"
  run_checks as_root_beside_the_server as_a_user_without_a_name in_a_hardened_image
}
