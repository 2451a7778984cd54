# shellcheck shell=bash disable=SC2154
# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# Neither Debian nor conda-forge has OpenBao, so the tests use Vault, which has the same API.
V=$T/vault packages=$T/vault.d; base "$V"; forge "$packages" vault=2.0
# The program needs no library, but it names the dynamic loader.
install -D -m755 /lib64/ld-linux-x86-64.so.2 "$V/lib64/ld-linux-x86-64.so.2"
install -m755 "$packages/bin/vault" "$V/bin/vault"
pack "$V" vault "{\"Cmd\": [\"vault\"], $ENV}" hashicorp/vault:2.0
