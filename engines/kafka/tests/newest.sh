# shellcheck shell=bash
# The newest version, under the names of image.sh, for `make engines NEWEST=1`.
# It runs image.sh with Maven's name for the newest release in place of the version of Kafka's jars.
# shellcheck source=/dev/null
. <(sed -E 's/(kafka_2\.13|kafka-tools) [0-9.]+/\1 RELEASE/g' "$FOLDERS/kafka/tests/image.sh")
basename "$K"/opt/kafka/libs/kafka_2.13-*.jar
