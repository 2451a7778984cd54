#!/bin/bash
# The server of Konnectivity. The API server sends it every connection to a webhook or a kubelet, and it passes them on to an agent.
# shellcheck source=/dev/null
. "$(dirname "$0")/../env.sh"
exec konnectivity-server --mode=grpc --uds-name=/run/konnectivity.socket --delete-existing-uds-file --server-port=0 \
  --agent-bind-address="$NODE_IP" --agent-port=8132 --health-bind-address=127.0.0.1 \
  --cluster-cert="$PKI/apiserver.crt" --cluster-key="$PKI/apiserver.key" --cluster-ca-cert="$PKI/ca.crt"
