# shellcheck shell=bash disable=SC2154 # client.sh sets the variable.
# Prints a word that changes with each start of the server.
name_server_run() { echo "$server_pid-$(cut -d ' ' -f 22 "/proc/$server_pid/stat" 2> /dev/null)"; }
