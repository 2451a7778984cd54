# shellcheck shell=sh
# Prints the address at which clients reach this pod, as the kubelet has written it down. In the host's network, it prints nothing.
own_address() {
  awk -v pod="$GUARDIAN_POD" '$1 !~ /^(#|127[.]|::1$)/ { for (n = 2; n <= NF; n++) if ($n == pod) { print $1; exit } }' /etc/hosts 2> /dev/null || true
}
