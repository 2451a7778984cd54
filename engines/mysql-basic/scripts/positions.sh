# shellcheck shell=sh
# Prints a position in the binary log as one number. The arguments are the name of the file and the offset.
log_position() {
  # The shell would read leading zeros as octal.
  number=$(printf '%s\n' "${1##*.}" | sed 's/^0*//')
  echo $((${number:-0} << 36 | ${2:-0}))
}

# Prints the end of the source's binary log. It fails if the source does not accept this login.
source_position() {
  answer=$(on_source 'show binary log status' 2> /dev/null || on_source 'show master status' 2> /dev/null) && [ -n "$answer" ] &&
    log_position "$(printf '%s\n' "$answer" | cut -f1)" "$(printf '%s\n' "$answer" | cut -f2)"
}

received_position() { log_position "$(field Source_Log_File)" "$(field Read_Source_Log_Pos)"; }

# A replica that delays its transactions on purpose only has to receive them. So does one that has applied all that it has received:
# its applied position may stay behind the last events, which are no transactions.
own_position() {
  case $(field SQL_Delay)/$(field Seconds_Behind_Source)/$(field Replica_SQL_Running_State) in
  [1-9]* | */0/*"has read all relay log"*) received_position;;
  *) log_position "$(field Relay_Source_Log_File)" "$(field Exec_Source_Log_Pos)";;
  esac
}
