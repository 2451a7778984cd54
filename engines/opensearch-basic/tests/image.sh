# shellcheck shell=bash disable=SC2154
# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# As in the public image, the user is 1000, there is curl, and a variable such as `node.name` becomes a setting. This build has no security plugin.
O=$T/opensearch packages=$T/opensearch.d; base "$O"
home=$O/usr/share/opensearch
forge "$packages" opensearch=3.5 openjdk=25
mkdir -p "$home"/{plugins,extensions,data,logs,modules,jdk,config/jvm.options.d}
cp -r "$packages"/libexec/opensearch/{agent,bin,config,lib} "$home"
cp -r "$packages"/libexec/opensearch/modules/transport-netty4 "$home/modules"
cp -rL "$packages"/lib/jvm/{bin,conf,lib,release} "$home/jdk"
rm -f "$home"/jdk/lib/{src.zip,ct.sym}
cp -L "$packages"/lib/{libz.so.1,libstdc++.so.6,libgcc_s.so.1} "$home/jdk/lib"
for p in bash curl; do program "$O" $p bin/$p; done
for l in libdl.so.2 libpthread.so.0 librt.so.1 libm.so.6; do install -m755 "/lib/x86_64-linux-gnu/$l" "$O/lib/x86_64-linux-gnu"; done
ln -s ../../bin/env "$O/usr/bin/env"
# Three nodes have to start on two cores.
printf '%s\n' -XX:TieredStopAtLevel=1 -Xlog:disable -XX:-AlwaysPreTouch > "$home/config/jvm.options.d/tests.options"
# The volumes share the machine's disk. With the default watermarks, no replica would be allocated once less than 15 % of it is free.
printf 'cluster.routing.allocation.disk.watermark.%s\n' 'low: 1gb' 'high: 500mb' 'flood_stage: 200mb' >> "$home/config/opensearch.yml"
# OpenSearch forms no cluster unless it may open 65,535 files. A test needs few, and its machine may allow less, so the server is told that number.
gcc -shared -fPIC -O -x c -o "$home/jdk/lib/many-files.so" - << 'END'
#define _GNU_SOURCE
#include <stddef.h>
#include <sys/resource.h>
int getrlimit64(__rlimit_resource_t resource, struct rlimit64 *limit) {
  int result = prlimit64(0, resource, NULL, limit);
  if (result == 0 && resource == RLIMIT_NOFILE && limit->rlim_max < 65535) limit->rlim_cur = limit->rlim_max = 65535;
  return result;
}
int getrlimit(__rlimit_resource_t resource, struct rlimit *limit) { return getrlimit64(resource, (struct rlimit64 *)limit); }
END
cat > "$home/opensearch-docker-entrypoint.sh" << 'END'
#!/bin/bash
settings=()
while IFS='' read -r -d '' variable; do
  if [[ $variable =~ ^[a-z_]+(\.[a-z_]+)+=. ]]; then settings+=("-E$variable"); fi
done < /proc/$$/environ
LD_PRELOAD=$PWD/jdk/lib/many-files.so exec bin/opensearch "${settings[@]}"
END
chmod -R a+rwX "$home"/{config,data,logs}; chmod 755 "$home/opensearch-docker-entrypoint.sh"
echo 'opensearch:x:1000:1000::/tmp:/bin/sh' >> "$O/etc/passwd"; echo 'opensearch:x:1000:' >> "$O/etc/group"
config='"User": "1000", "WorkingDir": "/usr/share/opensearch", "Entrypoint": ["./opensearch-docker-entrypoint.sh"]'
pack "$O" opensearch "{$config, $ENV}" opensearchproject/opensearch:3.5.0 opensearchproject/opensearch:3
