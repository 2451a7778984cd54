# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
int() { printf '\\x%02x\\x%02x\\x%02x\\x%02x' $(($1 >> 24 & 255)) $(($1 >> 16 & 255)) $(($1 >> 8 & 255)) $(($1 & 255)); }
text() { int ${#1}; printf %s "$1"; }
# zkCli.sh would take seconds for each number, so this speaks ZooKeeper's protocol: a session, and a node in it.
put() {
  session=$(int 45)$(int 0)$(int 0)$(int 0)$(int 10000)$(int 0)$(int 0)$(int 16)$(int 0)$(int 0)$(int 0)$(int 0)'\x00'
  node=$(int $((49 + ${#1})))$(int 1)$(int 1)$(text "/n$1")$(int -1)$(int 1)$(int 31)$(text world)$(text anyone)$(int 0)
  # The answer is 41 bytes about the session, and an error: none, or that the node is there, because an earlier answer was lost.
  timeout 5 bash -c 'exec 3<> /dev/tcp/zookeeper-client/2181; printf "$0" >&3; dd bs=1 count=61 <&3 2> /dev/null | od -An -v -tx1 | xargs' "$session$node" |
    grep -E '(00 00 00 00|ff ff ff 92)$'
}
numbers() { printf 'sync /\nls /\n' | zkCli.sh | grep -o 'n[0-9]\+' | tr -d n; }
members() { zkCli.sh config | sed -n 's/^server.*=\(zookeeper-[0-9]*\).*:participant;.*/\1/p'; }
