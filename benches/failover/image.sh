#!/bin/bash
# image.sh: loads an image with Patroni from PyPI into every node. Its PostgreSQL is the one that the guarded pods run.
set -euo pipefail; . "$(dirname "$0")/../../e2e/cluster/env.sh"; . "$HERE/archive.sh"
version=4.0.6; made=$(database postgres)-patroni-$version
images() (
  into "$made" 800
  P=$T/patroni packages=$T/python.d; mkdir "$P"
  tar -xOf "$(database postgres)/postgres.tar" layer.tar | tar -x -C "$P"
  unpack "$packages" python3.11-minimal libpython3.11-{minimal,stdlib} lib{expat1,ffi8}
  cp -r "$packages/usr/lib/python3.11" "$P/usr/lib"; install "$packages/usr/bin/python3.11" "$P/usr/bin/python3"
  # Without what only patronictl needs, of which one has no wheel.
  python3 -m pip install -q --target "$P/opt" --python-version 3.11 --only-binary :all: --no-deps \
    "patroni==$version" psycopg2-binary urllib3 PyYAML python-dateutil six psutil
  export LD_LIBRARY_PATH=$packages/usr/lib/x86_64-linux-gnu:$packages/lib/x86_64-linux-gnu
  for p in "$P"/usr/bin/python3 "$P"/usr/lib/python3.11/lib-dynload/_{ssl,hashlib,ctypes}.*.so; do libraries "$P" "$p"; done
  cp /lib/x86_64-linux-gnu/lib{pthread.so.0,dl.so.2,rt.so.1,resolv.so.2} "$P/lib/x86_64-linux-gnu"      # for the wheels
  unset LD_LIBRARY_PATH
  pack "$P" patroni "{${ENV%\"]}:/usr/lib/postgresql/15/bin\", \"PYTHONPATH=/opt\"]}" "patroni:$version"
  mv "$T/done" "$made"
)
images
exec "$HERE/image-load.sh" "$made/patroni.tar"
