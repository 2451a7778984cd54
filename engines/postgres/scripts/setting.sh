# shellcheck shell=sh
# find_setting NAME... sets `value` to the first of these variables that is set, or to the content of the file that NAME_FILE names.
# It fails if there is none.
find_setting() {
  for name; do
    eval "value=\${$name:-} value_file=\${${name}_FILE:-}"
    # shellcheck disable=SC2154 # The line above sets it.
    if [ -z "$value" ] && [ -r "$value_file" ]; then value=$(cat "$value_file"); fi
    if [ -n "$value" ]; then return 0; fi
  done
  return 1
}
