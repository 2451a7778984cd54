# shellcheck shell=bash
# Sends `hello` in MongoDB's wire protocol, because mongosh needs more than a second to start. The command needs no login.

fail() {
  echo "$*" >&2
  exit 1
}

# Leaves the bytes of the response in `response`, as hexadecimal numbers with a space before each.
send_hello() {
  local size
  { exec 3<> /dev/tcp/127.0.0.1/27017; } 2> /dev/null || return 1
  # An OP_MSG with the document {hello: 1, $db: "admin"}.
  # shellcheck disable=SC2016 # $db is the name of a field.
  printf '\x34\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\x01\0\0\0\x02$db\0\x06\0\0\0admin\0\0' >&3
  size=$(dd bs=1 count=4 <&3 2> /dev/null | od -An -tu4)
  ((size > 4)) || return 1
  response=$(head -c $((size - 4)) <&3 | od -An -v -tx1)
  response=${response//$'\n'/}
  ((${#response} == (size - 4) * 3))
}

# find_field TYPE NAME leaves the first bytes of a BSON element's value in the array `value`. It fails if there is no such element.
find_field() {
  local pattern=" $1" byte i
  for ((i = 0; i < ${#2}; i++)); do
    printf -v byte ' %02x' "'${2:i:1}"
    pattern+=$byte
  done
  [[ $response =~ $pattern\ 00(.{3,36}) ]] || return 1
  IFS=' ' read -ra value < <(echo "${BASH_REMATCH[1]}")
}

is_true() { find_field 08 "$1" && [ "${value[0]}" = 01 ]; }

# Prints a date in seconds since 1970.
date_field() {
  find_field 09 "$1" || return 1
  echo $((16#${value[5]}${value[4]}${value[3]}${value[2]}${value[1]}${value[0]} / 1000))
}

send_hello || fail "mongod in $GUARDIAN_POD does not answer on port 27017. Its log says why: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
