# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# As in the public image, the user zookeeper is 1000. The file zookeeper.jar names what it needs in the same folder.
Z=$T/zookeeper packages=$T/zookeeper.d; base "$Z"; java_runtime "$Z"
unpack "$packages" lib{zookeeper,commons-cli,commons-io,dropwizard-metrics,netty,slf4j,snappy}-java
mkdir -p "$Z/usr/share/java"
cp -L "$packages"/usr/share/java/{zookeeper{,-jute},commons-{cli,io},metrics-core,netty-{buffer,codec,common,handler,resolver,transport},slf4j-{api,simple},snappy-java}.jar "$Z/usr/share/java"
program "$Z" getent usr/bin/getent
for p in "Server SERVER quorum.QuorumPeerMain \"\$2\"" "Cli CLIENT ZooKeeperMain \"\$@\""; do
  read -r script heap class args <<< "$p"
  printf '#!/bin/sh\nexec %s -Xmx${ZK_%s_HEAP:-256}m -cp "/usr/share/java/*" org.apache.zookeeper.%s %s\n' \
    "$java" "$heap" "${class/quorum/server.quorum}" "$args" > "$Z/usr/bin/zk$script.sh"
done
chmod 755 "$Z"/usr/bin/zk*
echo 'zookeeper:x:1000:1000::/data:/bin/sh' > "$Z/etc/passwd"; echo 'zookeeper:x:1000:' > "$Z/etc/group"
pack "$Z" zookeeper "{\"Cmd\": [\"zkServer.sh\", \"start-foreground\"], $ENV}" zookeeper:3.8 zookeeper:3.8-jre-17
