#!/bin/bash
# databases.sh: loads the databases of examples/ into every running node, for their tests and benchmarks. Their images are made first if they are missing.
set -euo pipefail; . "$(dirname "$0")/env.sh"; . "$HERE/archive.sh"
images() (
  into "$DATABASES" 1500                               # 490 MiB of archives, three times that while they are packed
  for image in "$HERE"/../../examples/*/image.sh; do . "$image"; done
  mv "$T/done" "$DATABASES"
)
images
exec "$HERE/image-load.sh" "$DATABASES"/*.tar
