# shellcheck shell=sh
amqp_port=5672
# RabbitMQ keeps the data of a node under its name.
node_folder=${RABBITMQ_MNESIA_DIR:-${RABBITMQ_MNESIA_BASE%/}/$RABBITMQ_NODENAME}

fail() {
  echo "$*" >&2
  exit 1
}

# has_files FOLDER
has_files() {
  for file in "$1"/*; do
    if [ -e "$file" ] && [ "$file" != "$1/lost+found" ]; then return 0; fi
  done
  return 1
}

has_data() {
  has_files "$node_folder"
}

# The other metadata store is Khepri, which all clusters have since RabbitMQ 4.3.
uses_mnesia() {
  [ -e "$node_folder/schema.DAT" ]
}

# accepts_clients HOST tries the AMQP port, which opens at the end of a node's boot. RabbitMQ's tools would take seconds.
accepts_clients() {
  timeout 3 bash -c "exec 3<> /dev/tcp/$1/$amqp_port" 2> /dev/null
}

# node_of POD prints the node name of a pod, given by its name or its DNS name.
node_of() {
  echo "${RABBITMQ_NODENAME%%@*}@${1%%.*}.${RABBITMQ_NODENAME#*.}"
}
