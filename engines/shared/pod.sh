# shellcheck shell=sh
# Finds the server in this container, and the values with which it was started.
export LC_ALL=C

fail() {
  echo "$*" >&2
  exit 1
}

# find_process PROGRAM [PATTERN] sets `server_pid`, and `server_arguments` with one argument on each line. With a pattern, an argument has to match it.
find_process() {
  for process in /proc/[0-9]*; do
    { read -r program_name < "$process/comm"; } 2> /dev/null || continue
    [ "$program_name" = "$1" ] || continue
    server_arguments=$(tr '\0' '\n' < "$process/cmdline") || continue
    if printf '%s\n' "$server_arguments" | grep -qE "${2:-.}"; then
      server_pid=${process##*/}
      return 0
    fi
  done
  server_pid='' server_arguments=''
  return 1
}

# server_variable NAME prints a variable of the server, which a start script may have set. If the server runs as another user, the container's counts.
server_variable() {
  variable_value=$({ tr '\0' '\n' < "/proc/$server_pid/environ" | sed -n "s/^$1=//p"; } 2> /dev/null) || true
  [ -n "$variable_value" ] || eval "variable_value=\${$1:-}"
  printf '%s\n' "$variable_value"
}

# server_path PATH prints a path that is relative to the server's working directory as an absolute one.
server_path() {
  case $1 in
    "" | [/]*) echo "$1";;
    *) echo "$(readlink "/proc/$server_pid/cwd" || pwd)/$1";;
  esac
}

# first_secret NAME... prints the first of these variables that is set, or the content of the file that NAME_FILE names.
first_secret() {
  secret_value='' secret_file=''
  for secret_name; do
    eval "secret_value=\${$secret_name:-} secret_file=\${${secret_name}_FILE:-}"
    if [ -z "$secret_value" ] && [ -r "$secret_file" ]; then secret_value=$(cat "$secret_file"); fi
    if [ -n "$secret_value" ]; then
      printf '%s\n' "$secret_value"
      return
    fi
  done
}

# local_address ADDRESS prints the address at which a server that listens on ADDRESS is reached from its own pod.
local_address() {
  case $1 in
    "" | 0.0.0.0 | :: | "[::]" | "*" | localhost) echo 127.0.0.1;;
    *) echo "$1";;
  esac
}
