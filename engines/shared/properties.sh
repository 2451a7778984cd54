# shellcheck shell=bash
# Reads the configuration of a Java server.
declare -A settings=()

# read_properties FILE adds its lines to `settings`.
# shellcheck disable=SC2162,SC2034 # As in Java, a backslash continues a line or escapes a character. Other files read the variable.
read_properties() {
  local line
  while read line || [ -n "$line" ]; do
    if [[ $line =~ ^([^#!=:[:space:]]+)[[:space:]]*[=:][[:space:]]*(.*[^[:space:]])? ]]; then settings[${BASH_REMATCH[1]}]=${BASH_REMATCH[2]}; fi
  done < "$1"
}
