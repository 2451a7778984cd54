#!/bin/sh
# task.sh TOOLS BYTES PROGRAM...: runs a task, whose script is the first BYTES of standard input.
PATH=$PATH${1:+:$1} bytes=$2
shift 2
if [ "$bytes" -gt 0 ]; then
  # `head` may read too far.
  script=$(dd bs=1 count="$bytes" 2> /dev/null) || exit
  set -- "$@" -c "$script"
fi
# The client cannot read while its input is blocked, so output is held back, and unread input is consumed.
{
  "$@" 2>&1
  printf '\nguardian-task-exit %s\n' "$?"
} | tail -c 1000 || exit
cat > /dev/null
