# shellcheck shell=bash disable=SC2154 # client.sh sets the variables.
# Sessions in ZooKeeper's client protocol, because zkCli.sh starts a Java of its own.

# Prints 32-bit numbers as escapes for `printf %b`.
integers() {
  local number
  for number; do printf '\\x%02x' $((number >> 24 & 255)) $((number >> 16 & 255)) $((number >> 8 & 255)) $((number & 255)); done
}

open_session() {
  open_connection "$host" "$port" || return 1
  # The length, the protocol version, the last zxid (two numbers), the timeout in ms, the session id (two), an empty password of 16 bytes,
  # and a byte that refuses a read-only server.
  printf %b "$(integers 45 0 0 0 10000 0 0 16 0 0 0 0)\\x00" >&3
  # The answer has the protocol version, and then the timeout, which is 0 if the session is refused.
  receive_int32 && ((received > 8 && received < 100)) && receive_bytes "$received" && ((bytes[5] + bytes[6] + bytes[7] > 0))
}

close_session() {
  # The length, a request number, and the operation closeSession. Without an answer, the session expires.
  printf %b "$(integers 8 1 -11)" >&3
  patience=1 receive_int32 || true
}
