# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
int() { printf '\\x%02x\\x%02x\\x%02x\\x%02x' $(($1 >> 24 & 255)) $(($1 >> 16 & 255)) $(($1 >> 8 & 255)) $(($1 & 255)); }
text() { int ${#1}; printf %s "$1"; }
# create HOST PATH BYTES creates a znode with random data. zkCli.sh would take seconds for each, so this speaks ZooKeeper's protocol: it opens a
# session, and creates the znode in it.
create() {
  session=$(int 45)$(int 0)$(int 0)$(int 0)$(int 10000)$(int 0)$(int 0)$(int 16)$(int 0)$(int 0)$(int 0)$(int 0)'\x00'
  before=$(int $((47 + ${#2} + $3)))$(int 1)$(int 1)$(text "$2")$(int "$3")
  after=$(int 1)$(int 31)$(text world)$(text anyone)$(int 0)
  # The answer is 41 bytes about the session, and an error: none, or that the node is there, because an earlier answer was lost.
  timeout 5 bash -c 'exec 3<> "/dev/tcp/$0/2181"; { printf "$1"; [ "$2" = 0 ] || head -c "$2" /dev/urandom; printf "$3"; } >&3
    dd bs=1 count=61 <&3 2> /dev/null | od -An -v -tx1 | xargs' "$1" "$session$before" "$3" "$after" | grep -E '(00 00 00 00|ff ff ff 92)$'
}
put() { create zookeeper-client "/n$1" 0; }
# A znode holds less than 1 MiB.
fill() {
  for piece in $(seq 53); do create 127.0.0.1 "/filler-$piece" 1000000 || return 1; done
}
numbers() { printf 'sync /\nls /\n' | zkCli.sh | grep -o 'n[0-9]\+' | tr -d n; }
members() { zkCli.sh config | sed -n 's/^server.*=\(zookeeper-[0-9]*\).*:participant;.*/\1/p'; }
