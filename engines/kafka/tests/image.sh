# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# The jars that its makers publish, with short scripts in place of theirs. As in the public image, the user is 1000, and the shell's tools are those of busybox.
K=$T/kafka; base "$K"; java_runtime "$K"
needs() { echo "<dependency><groupId>$1</groupId><artifactId>$2</artifactId><version>$3</version></dependency>"; }
echo "<project><modelVersion>4.0.0</modelVersion><groupId>test</groupId><artifactId>kafka</artifactId><version>1</version><dependencies>
  $(needs org.apache.kafka kafka_2.13 3.9.1; needs org.apache.kafka kafka-tools 3.9.1; needs org.slf4j slf4j-simple 1.7.36)</dependencies></project>" > "$T/pom.xml"
command -v mvn > /dev/null || "$HERE/install.sh" maven
mvn -q -f "$T/pom.xml" dependency:copy-dependencies -DoutputDirectory="$K/opt/kafka/libs" -DincludeScope=runtime > "$T/log" 2>&1 || die "$(cat "$T/log")"
rm -f "$K"/opt/kafka/libs/{rocksdbjni,slf4j-reload4j}-*.jar; mkdir "$K/opt/kafka/bin"
for p in server-start:kafka.Kafka storage:kafka.tools.StorageTool {cluster:org.apache.kafka.tools.ClusterTool,topics:org.apache.kafka.tools.TopicCommand} \
  reassign-partitions:org.apache.kafka.tools.reassign.ReassignPartitionsCommand leader-election:org.apache.kafka.tools.LeaderElectionCommand; do
  printf '#!/bin/sh\nexec %s $KAFKA_HEAP_OPTS -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "/opt/kafka/libs/*" %s "$@"\n' "$java" "${p#*:}" > "$K/opt/kafka/bin/kafka-${p%:*}.sh"
done
chmod 755 "$K"/opt/kafka/bin/*
echo 'appuser:x:1000:1000::/tmp:/bin/sh' > "$K/etc/passwd"; echo 'appuser:x:1000:' > "$K/etc/group"
pack "$K" kafka "{\"Cmd\": [\"/opt/kafka/bin/kafka-server-start.sh\"], $ENV}" apache/kafka:3.9.1 apache/kafka:3
