# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# As in the public image, the user zookeeper is 1000. The file zookeeper.jar names what it needs in the same folder.
Z=$T/zookeeper packages=$T/zookeeper.d jre=/usr/lib/jvm/java-17-openjdk-amd64; base "$Z"
unpack "$packages" openjdk-17-jre-headless lib{zookeeper,commons-cli,commons-io,dropwizard-metrics,netty,slf4j,snappy}-java
mkdir -p "$Z"/usr/{lib/jvm,share/java}; mv "$packages$jre" "$Z/usr/lib/jvm"; cp -r "$packages/etc/java-17-openjdk" "$Z/etc"
cp -L "$packages"/usr/share/java/{zookeeper{,-jute},commons-{cli,io},metrics-core,netty-{buffer,codec,common,handler,resolver,transport},slf4j-{api,simple},snappy-java}.jar "$Z/usr/share/java"
for p in "$Z$jre"/bin/java "$Z$jre"/lib/{server/libjvm,libjli,libnet,libnio}.so; do LD_LIBRARY_PATH=$Z$jre/lib libraries "$Z" "$p"; done
program "$Z" bash bin/bash; program "$Z" getent usr/bin/getent
for p in "Server SERVER quorum.QuorumPeerMain \"\$2\"" "Cli CLIENT ZooKeeperMain \"\$@\""; do
  read -r script heap class args <<< "$p"
  printf '#!/bin/sh\nexec %s/bin/java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx${ZK_%s_HEAP:-256}m -cp "/usr/share/java/*" org.apache.zookeeper.%s %s\n' \
    "$jre" "$heap" "${class/quorum/server.quorum}" "$args" > "$Z/usr/bin/zk$script.sh"
done
chmod 755 "$Z"/usr/bin/zk*
echo 'zookeeper:x:1000:1000::/data:/bin/sh' > "$Z/etc/passwd"; echo 'zookeeper:x:1000:' > "$Z/etc/group"
pack "$Z" zookeeper "{\"Cmd\": [\"zkServer.sh\", \"start-foreground\"], $ENV}" zookeeper:3.8 zookeeper:3.8-jre-17
