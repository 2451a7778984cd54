#!/bin/bash
# The role, or the time of the last write. This sends `hello` in MongoDB's protocol, because mongosh needs more than a second to start.
set -eu
exec 3<> /dev/tcp/127.0.0.1/27017
# shellcheck disable=SC2016 # Another program reads this text.
printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
size=$(dd bs=1 count=4 <&3 2> /dev/null | od -An -tu4)
answer=$(head -c $((size - 4)) <&3 | od -An -v -tx1)
answer=${answer//$'\n'/}
# Puts the bytes after a field's name into `value`.
field() {
  # shellcheck disable=SC1007 # The variables are set to an empty text.
  local name= byte i
  for ((i = 0; i < ${#1}; i++)); do printf -v byte ' %02x' "'${1:i:1}"; name+=$byte; done
  [[ $answer =~ $name\ 00(.{36}) ]] && read -ra value <<< "${BASH_REMATCH[1]}"
}
if [ "$GUARDIAN_HOOK" != role ]; then
  field lastWriteDate
  echo $((16#${value[5]}${value[4]}${value[3]}${value[2]}${value[1]}${value[0]} / 1000))
elif field isWritablePrimary && [ "${value[0]}" = 01 ] && field electionId; then
  echo "primary $((16#${value[8]}${value[9]}${value[10]}${value[11]}))"
elif field secondary && [ "${value[0]}" = 01 ]; then
  echo secondary
else
  echo other
fi
