# shellcheck shell=sh
# The clients' pod of a drill has no server to ask, so its commands look for settings and certificates in the mounted Secrets and ConfigMaps.

# Prints the files of the read-only mounts, except those of the system and of the ServiceAccount.
mounted_files() {
  awk '$6 ~ "^ro" && $5 !~ "^.(proc|sys|dev|guardian)?($|[/])" && $5 !~ "serviceaccount" { print $5 }' /proc/self/mountinfo |
    while read -r mount; do
      for file in "$mount" "$mount"/*; do
        if [ -f "$file" ]; then echo "$file"; fi
      done
    done
}

# Sets `mounted_certificate` and `mounted_key` to a pair of PEM files from one folder. Folders with `client` in their path come first.
# shellcheck disable=SC2034 # The script that includes this file reads the variables.
find_mounted_certificate() {
  candidates=$(mounted_files)
  for mounted_key in $(echo "$candidates" | grep client) $candidates; do
    grep -qs '^-----BEGIN .*PRIVATE KEY' "$mounted_key" || continue
    for mounted_certificate in "$mounted_key" "${mounted_key%.*}.crt" "${mounted_key%-key.pem}.pem" "${mounted_key%key.pem}cert.pem"; do
      if grep -qs '^-----BEGIN CERTIFICATE' "$mounted_certificate"; then return 0; fi
    done
  done
  mounted_certificate='' mounted_key=''
}
