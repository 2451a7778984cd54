# shellcheck shell=bash disable=SC2034,SC2154 # run.sh and the files of the databases share variables with this file.
# Stand-ins for pods: the image as a read-only root, with processes and volumes of their own, and the user 999. All share one loopback.
declare -A pid_of port_of
next_port=7000
# The address of every pod. It exists only in the network namespace of the test.
POD_ADDRESS=192.0.2.1

die() {
  echo "FAILED: $*" >&2
  exit 1
}

show_logs() { [ $? = 0 ] || tail -n 15 ./*.log >&2; }
trap show_logs EXIT

# eventually COMMAND... repeats the command until it succeeds.
eventually() {
  local deadline=$((SECONDS + 180))
  until "$@" > waiting.log 2>&1; do
    ((SECONDS < deadline)) || die "this has not succeeded in time: $*"
    sleep 0.3
  done
}

# fails_with PATTERN COMMAND... expects a failure with this message.
fails_with() {
  local message
  if message=$("${@:2}" 2>&1 > /dev/null); then die "this should have failed: ${*:2}"; fi
  [[ $message =~ $1 ]] || die "${*:2} should have said '$1', but said: $message"
}

# new_pod POD [VARIABLE=VALUE...] also reserves the ports from ${port_of[POD]} on.
new_pod() {
  port_of[$1]=$((next_port += 10))
  printf '%s\n' PATH=/usr/local/bin:/usr/sbin:/usr/bin:/bin "GUARDIAN_POD=$1" GUARDIAN_NAMESPACE=test "${@:2}" > "$1.env"
  rm -f "$1.started"
  mkdir -p image/{data,guardian,run/mysqld}
  printf '%s\n' '127.0.0.1 localhost' "$POD_ADDRESS ${!port_of[*]}" > image/etc/hosts
  # shellcheck disable=SC2016 # The inner shell expands it.
  unshare --pid --mount --fork --kill-child bash -ec '
    mount --bind -o ro image image
    for directory in data guardian tmp run/mysqld dev; do mount -t tmpfs tmpfs "image/$directory"; done
    if [ -d "$0.volume" ]; then mount --bind "$0.volume" image/data; fi
    for device in null zero urandom; do touch "image/dev/$device"; mount --bind "/dev/$device" "image/dev/$device"; done
    chmod 755 image/dev
    mkdir -m 1777 image/dev/shm
    ln -s /proc/self/fd image/dev/fd
    mount -t proc proc image/proc
    touch "$0.started"
    sleep infinity & wait' "$1" 2> /dev/null &
  eventually test -e "$1.started"
  pid_of[$1]=$(pgrep -P $!)
}

# with_volume POD gives the next pod of this name a /data that is on a disk, and outlives it.
with_volume() { mkdir -p "$1.volume" && chmod 777 "$1.volume"; }

stop_pod() { kill -KILL "${pid_of[$1]}"; }

# What a container runtime leaves to root. SYS_PTRACE is not among it, so root cannot look into the processes of another user.
CAPABILITIES=-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service,+sys_chroot
hooks_run_as_root=false

# in_pod POD [VARIABLE=VALUE...] COMMAND... It is a hook if the first variable is GUARDIAN_HOOK.
in_pod() {
  local variables enter=(chroot --userspec=999:999)
  if $hooks_run_as_root && [[ $2 = GUARDIAN_HOOK=* ]]; then enter=(setpriv --inh-caps=-all "--bounding-set=$CAPABILITIES" chroot); fi
  mapfile -t variables < "$1.env"
  nsenter --target "${pid_of[$1]}" --pid --mount "${enter[@]}" "$PWD/image" /bin/env -i "${variables[@]}" "${@:2}"
}

# inject_shell POD does what `inject.shell` does, with the BusyBox of the image.
inject_shell() {
  in_pod "$1" sh -c 'mkdir /guardian/shell && busybox --install -s /guardian/shell'
  sed -i '/^PATH=/ s,$,:/guardian/shell,' "$1.env"
}

# serve POD COMMAND... starts a server.
serve() { in_pod "$@" < /dev/null >> "$1.log" 2>&1 & }

# script_of POLICY SCRIPT prints a script as a pod gets it. POLICY is NAME for the present text, or NAME@N for a released one.
script_of() { cat "$UNPACKED_POLICIES/$1/$2"; }

# script_for TASK prints the script that the first of `policies` runs for a task. `policy_version` selects an earlier version.
script_for() {
  local policy=${policies[0]}${policy_version:+@$policy_version}
  script_of "$policy" "$(script_of "$policy" policy.yaml | sed -n "s/^  $1: {script: \([^,}]*\).*/\1/p")"
}

task_variables=()

# task POD TASK shows the task's standard error only if it fails. The array `task_variables` adds to its environment.
task() {
  local script
  script=$(script_for "$2")
  local interpreter=${script%%$'\n'*} status=0
  in_pod "$1" "GUARDIAN_HOOK=tasks.$2" "${task_variables[@]}" "${interpreter#??}" -c "$script" 2> task.stderr || status=$?
  cat task.stderr >> tasks.log
  [ $status = 0 ] || cat task.stderr >&2
  return $status
}

# released POD TASK runs a task of the first version of the policy.
released() { policy_version=1 task "$@"; }

# declines POD succeeds if the pod leaves the dump to another one.
declines() {
  local status=0
  task "$1" dump > declined || status=$?
  [ $status = 75 ] && [ ! -s declined ]
}

# hook POD POLICY SCRIPT HOOK [VARIABLE=VALUE...] runs any script of a policy.
hook() {
  local text
  text=$(script_of "$2" "$3")
  local interpreter=${text%%$'\n'*}
  in_pod "$1" "GUARDIAN_HOOK=$4" "${@:5}" "${interpreter#??}" -c "$text" < /dev/null 2> >(tee -a tasks.log >&2) | tee -a tasks.log
}

# prints PATTERN COMMAND... expects a success with an output that matches. never_prints expects one that does not.
prints() {
  local output
  output=$("${@:2}") || die "${FUNCNAME[1]}: this has failed: ${*:2}"
  [[ $output =~ $1 ]] || die "${FUNCNAME[1]}: ${*:2} should have printed '$1', but printed: $output"
}

never_prints() {
  local output
  output=$("${@:2}") || die "${FUNCNAME[1]}: this has failed: ${*:2}"
  [[ ! $output =~ $1 ]] || die "${FUNCNAME[1]}: ${*:2} should not have printed '$1', but printed: $output"
}

# run_checks CHECK... runs these functions, or those of them that the variable CHECKS names.
run_checks() {
  local check began
  for check; do
    [[ " ${CHECKS:-$check} " = *" $check "* ]] || continue
    began=$SECONDS
    "$check"
    echo "ok: $check, in $((SECONDS - began)) s"
  done
}
