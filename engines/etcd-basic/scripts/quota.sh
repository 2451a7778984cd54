#!/bin/sh
# Prints the metric etcd_quota_used_ratio. The default quota is 2 GiB, and a negative one means that there is no limit.
set -eu
. ./client.sh

require_server
read_status || fail "etcd does not answer at $endpoint: $(reason "$status")"
awk -v size="$(field DBSize)" -v quota="$(setting quota-backend-bytes ETCD_QUOTA_BACKEND_BYTES)" '
  BEGIN { quota += 0; printf "%.4f\n", (quota < 0 ? 0 : size / (quota ? quota : 2147483648)) }'
