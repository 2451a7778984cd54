# shellcheck shell=dash
# Each stub reads this file first. It records the call, and defines the functions that the body of a stub may use.

# After a failure, a script asks for the help of a program to see whether it runs at all.
[ "$*" != --help ] || exit 0
# The programs that are taken from the script stay for the stubs.
PATH=$STAGE/bin

# A script that sleeps or calls stubs more often than this is taken to wait for ever.
most_sleeps=8
most_calls=300

# Adds a line to the recorded calls. A stub uses it for what is not in its arguments, such as SQL on its standard input.
record() { printf '%s\n' "$*" >> "$STAGE/calls"; }

# Fails the test, because the stub has no answer to this call.
unexpected() {
  record "the stub does not expect this call: $call"
  echo "$call" >> "$STAGE/unexpected"
  exit 99
}

# put FILE TEXT writes a file, and creates its folders.
put() {
  [ -d "${1%/*}" ] || mkdir -p "${1%/*}"
  printf '%s\n' "$2" > "$1"
}

# add NAME NUMBER adds to a counter, and leaves its new value in `total`.
add() {
  total=0
  [ ! -e "$STAGE/$1" ] || read -r total < "$STAGE/$1"
  total=$((${total:-0} + $2))
  echo "$total" > "$STAGE/$1"
}

# after NUMBER NAME fails that many times, and succeeds from then on.
after() {
  add "count-$2" 1
  [ "$total" -gt "$1" ]
}

# Ends the script and its children, which have a process group of their own.
stop_script() {
  echo "$call" > "$STAGE/stopped"
  kill -KILL 0
}

# advance_clock SECONDS stands in for `sleep`. The number may have a fraction.
advance_clock() {
  if after $most_sleeps sleeps; then stop_script; fi
  case $1 in *.*) fraction=${1#*.}000;; *) fraction=000;; esac
  whole=${1%.*} fraction=${fraction%"${fraction#???}"}
  step=$((${whole:-0} * 1000 + 1$fraction - 1000)) least=$((STAGE_LEAST_SLEEP * 1000))
  add milliseconds $((step > least ? step : least))
}

# Prints the simulated time in seconds since 1970.
now() {
  add milliseconds 0
  echo $((1700000000 + total / 1000))
}

# route HOST/PORT prints the file that bash opens instead of /dev/tcp/HOST/PORT.
route() {
  while read -r address port; do
    if [ "$address" = "$1" ]; then echo "/dev/tcp/127.0.0.1/$port"; exit; fi
  done < "$STAGE/routes"
  refuse_connection
}

# Prints a file that cannot be opened, which has the effect of a refused connection.
refuse_connection() {
  echo "$STAGE/connection/refused"
  exit
}

# A stub for a server in the background ends with `serve` or `crash`. `serve` blocks until it is killed or the script has ended.
serve() {
  echo up > "$STAGE/server"
  read -r _ <&8
}
crash() {
  echo $$ > "$STAGE/server"
  exit 1
}

# The stub for its client calls this, so that no result depends on how fast the server starts. It fails if the server has crashed.
await_server() {
  until [ -s "$STAGE/server" ]; do "$STAGE_REAL_SLEEP" 0.01; done
  read -r server < "$STAGE/server"
  if [ "$server" = up ]; then return; fi
  rm "$STAGE/server"
  while kill -0 "$server" 2> /dev/null; do "$STAGE_REAL_SLEEP" 0.01; done
  return 1
}

# Makes `await_server` wait for the next server. Otherwise a script could signal one that has not started yet, and that signal can get lost.
forget_server() { rm -f "$STAGE/server"; }

# Only the first line of the arguments is recorded, so that a program in an argument is not mistaken for what it has done.
call="${0##*/} $*"
call=${call%%"
"*}
record "$call"
if after $most_calls stubs; then stop_script; fi
