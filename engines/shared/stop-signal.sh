# shellcheck shell=sh
# Finds a server that the stop signal of Kubernetes does not reach, because a process above it does not pass the signal on.
# It needs no program but the shell.

# read_process PID sets `process_name`, `process_parent`, and `process_catches`, which is the mask of the signals that it handles.
read_process() {
  process_name='' process_parent='' process_catches=''
  {
    while read -r _key _value; do
      case $_key in
        Name:) process_name=$_value;;
        PPid:) process_parent=$_value;;
        SigCgt:) process_catches=$_value;;
      esac
    done < "/proc/$1/status"
  } 2> /dev/null
  [ -n "$process_parent" ] && [ -n "$process_catches" ]
}

# The usual init programs wait for signals, so their masks show no handler.
passes_signal_on() {
  case $process_name in tini* | dumb-init | docker-init | catatonit | s6-* | runsv* | runit*) return 0;; esac
  [ $((0x${process_catches#????????????} & 0x4000)) != 0 ]
}

# is_one_of NAME NAMES...
is_one_of() {
  _name=$1
  shift
  for _other; do [ "$_other" != "$_name" ] || return 0; done
  return 1
}

# has_silent_parent PID succeeds if a process between that one and process 1 keeps the signal. It sets `silent_name`, and `silent_pid`
# to the highest of them. A process that a hook or `kubectl exec` has started does not descend from process 1, and does not count.
has_silent_parent() {
  silent_pid='' silent_name='' _ancestor=$1
  read_process "$_ancestor" || return 1
  while [ "$process_parent" != 0 ]; do
    _ancestor=$process_parent
    read_process "$_ancestor" && [ "$process_name" != guardian-hook ] || return 1
    passes_signal_on || silent_pid=$_ancestor silent_name=$process_name
  done
  [ -n "$silent_pid" ] || return 1
  # With `shareProcessNamespace`, process 1 belongs to no container.
  [ "$_ancestor" = 1 ] || { read_process 1 && [ "$process_name" = pause ]; }
}

# find_unsignalled_server NAME... sets `unsignalled_pid` to the main process of a server with one of these names, if it gets no signal.
find_unsignalled_server() {
  # Most servers are process 1.
  read_process 1 && ! is_one_of "$process_name" "$@" || return 1
  for _process in /proc/[0-9]*; do
    { read -r _program < "$_process/comm"; } 2> /dev/null || continue
    is_one_of "$_program" "$@" || continue
    unsignalled_pid=${_process##*/}
    read_process "$unsignalled_pid" || continue
    read_process "$process_parent" || continue
    if is_one_of "$process_name" "$@"; then continue; fi
    if has_silent_parent "$unsignalled_pid"; then return 0; fi
  done
  return 1
}

# report_stop_signal NAME... prints a line of `inspect` if the server gets no signal. The kernel drops a signal that process 1 does not
# handle, which leaves time for the command `stop`. Any other process ends at once, and the container with it.
report_stop_signal() {
  find_unsignalled_server "$@" || return 0
  if [ "$silent_pid" = 1 ]; then
    echo "warning: The server runs under $silent_name, which does not pass the stop signal on. The guardian stops it when its pod is deleted, but a shutdown of the node kills it. Start the server with \`exec\`. [no-stop-signal]"
  else
    echo "error: The server runs under $silent_name, which ends without passing the stop signal on, so every restart kills the server. Start the server with \`exec\`. [no-stop-signal]"
  fi
}
