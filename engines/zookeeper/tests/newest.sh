# The newest version, under the names of image.sh, for `make engines NEWEST=1`.
Z=$T/zookeeper; unstable "$Z" zookeeper 1000 zookeeper default-jre-headless
ln -s conf_example "$Z/etc/zookeeper/conf"; ln -s ../lib/jvm/default-java/bin/java "$Z/usr/bin/java"
mkdir -p "$Z/var/log/zookeeper"; chmod 1777 "$Z/var/log/zookeeper"
path=${ENV/PATH=/PATH=/usr/share/zookeeper/bin:}
pack "$Z" zookeeper "{\"Cmd\": [\"zkServer.sh\", \"start-foreground\"], ${path%]}, \"JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC\"]}" \
  zookeeper:3.8 zookeeper:3.8-jre-17
