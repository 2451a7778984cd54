#!/bin/sh
# The clients of a drill. Each writes one number after the other, and sends a number again until it is acknowledged. The drill
# reads their log: `ok NUMBER` for an acknowledgement, and `failed CLIENT MESSAGE` when a client gets another error than before.
# WRITE_FIRST and SESSION_FIRST are their first numbers, and WRITE_TIMEOUT and SESSION_TIMEOUT are seconds.
commands=${0%/*} scratch=${GUARDIAN_SCRATCH:-/guardian}
trap 'exit 0' TERM
command -v timeout > /dev/null || { echo "The image has no program \`timeout\`, which the clients need."; exit 1; }

acknowledged() {
  echo "ok $number"
  number=$((number + 1)) last_error=''
}

# failed CLIENT MESSAGE
failed() {
  [ "$2" = "$last_error" ] || printf 'failed %s %.300s\n' "$1" "$2"
  last_error=$2
}

# This client connects for each write. Its output goes to a file, because a killed command may leave children that keep a pipe open.
connect_each_time() {
  number=$WRITE_FIRST last_error=''
  export GUARDIAN_HOOK=drill.write
  while sleep 0.1; do
    if GUARDIAN_NUMBER=$number timeout -s KILL "$WRITE_TIMEOUT" "$commands/write" > "$scratch/write.log" 2>&1; then
      acknowledged
    elif [ $? = 137 ]; then
      failed write "no answer within $WRITE_TIMEOUT s"
    else
      read -r error < "$scratch/write.log"
      failed write "${error:-no answer}"
    fi
  done
}

# Answers in place of a session that is silent. A `timeout` around each answer would start two more processes for each write.
end_silence() {
  silent=0 before=''
  while [ $silent -lt "$SESSION_TIMEOUT" ] && sleep 1; do
    read -r now < "$scratch/count"
    if [ "$now" = "$before" ]; then silent=$((silent + 1)); else silent=0 before=$now; fi
  done
  echo > "$scratch/answers"
}

# This client connects again only if its connection ends or gives no answer. After an error, it tries the same connection again.
keep_connection() {
  number=$SESSION_FIRST last_error='' requests=0
  export GUARDIAN_HOOK=drill.session
  trap '' PIPE
  while sleep 0.1; do
    rm -f "$scratch/requests" "$scratch/answers"
    mkfifo "$scratch/requests" "$scratch/answers"
    "$commands/session" < "$scratch/requests" > "$scratch/answers" 2> "$scratch/session.log" &
    session=$!
    # A signal can interrupt the opening of a FIFO. Without `command`, that would end the shell.
    command exec 3> "$scratch/requests" 4< "$scratch/answers"
    end_silence 3>&- 4<&- &
    watchdog=$!
    while echo "$((requests += 1))" > "$scratch/count" && echo "$number" >&3 && read -r answer <&4 && [ -n "$answer" ]; do
      if [ "$answer" = "$number" ]; then acknowledged; else failed session "$answer"; fi
      sleep 0.1
    done
    exec 3>&- 4<&-
    kill -s KILL $session $watchdog
    wait $session $watchdog
    read -r error < "$scratch/session.log"
    failed session "${error:-no answer}"
  done
}

if [ -e "$commands/write" ]; then connect_each_time 2> /dev/null & fi
if [ -e "$commands/session" ]; then keep_connection 2> /dev/null & fi
wait
