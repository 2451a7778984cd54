# shellcheck shell=bash disable=SC2154 # run.sh and pods.sh share variables with this file.
# What the checks of identity, inspect, store-password and the certificate have in common for MySQL, MariaDB and MongoDB.
pod_ip=10.99.0.1

# run_basic POD SCRIPT HOOK [VARIABLE=VALUE...] runs a script of the basic policy, in a pod that has an address besides loopback.
run_basic() {
  local text interpreter
  text=$(script_of "${policies[0]}" "$2")
  interpreter=${text%%$'\n'*}
  ip address replace $pod_ip/32 dev lo
  printf '%s\n' '127.0.0.1 localhost' "$pod_ip $1.service.test.svc $1" > image/etc/hosts
  in_pod "$1" "GUARDIAN_HOOK=$3" GUARDIAN_REPLICAS=1 "${@:4}" "${interpreter#??}" -c "$text" < /dev/null 2>&1 | tee -a tasks.log
}

# These take a pod, and further variables for it. `one_script` names a script that serves several commands.
identity_in() { run_basic "$1" "${one_script:-identity.sh}" identity "${@:2}"; }
inspect_in() { run_basic "$1" inspect.sh inspect "${@:2}"; }
preflight_in() { run_basic "$1" preflight.sh preflight "${@:2}"; }
store_in() { run_basic "$1" store-password.sh tasks.store-password "${@:2}"; }
expiry_in() { run_basic "$1" "${one_script:-certificate.sh}" metrics.tls_certificate_expiry_timestamp_seconds; }

# shows PATTERN COMMAND... and never_shows PATTERN COMMAND... expect a success with, or without, such a line.
shows() {
  local output
  if ! output=$("${@:2}") || ! grep -qE -e "$1" <<< "$output"; then die "${*:2} should have printed '$1', but printed: $output"; fi
}
never_shows() {
  local output
  if ! output=$("${@:2}") || { [ -n "$output" ] && grep -qE -e "$1" <<< "$output"; }; then die "${*:2} should not have printed '$1', but printed: $output"; fi
}

# refuses_with PATTERN COMMAND...
refuses_with() {
  local output
  if output=$("${@:2}") || ! grep -qE -e "$1" <<< "$output"; then die "${*:2} should have failed with '$1', but printed: $output"; fi
}

# put_file POD PATH writes its input there.
put_file() { in_pod "$1" tee "$2" > /dev/null; }

# make_certificate DAYS writes tls.crt and tls.key, and sets `expiry`.
# shellcheck disable=SC2034 # The checks read the variable.
make_certificate() {
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=database -days "$1" -keyout tls.key -out tls.crt 2> /dev/null
  expiry=$(date -d "$(openssl x509 -in tls.crt -noout -enddate | cut -d= -f2)" +%s)
}
