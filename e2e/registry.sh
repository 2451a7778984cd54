#!/bin/bash
# registry.sh COMMAND...: runs a command while each node of the test cluster has a registry at 127.0.0.1:5000, which demands a login.
#
# The registry has the runner as guardian:native, and as guardian:foreign with the mark of a processor that no test machine has.
set -euo pipefail
# shellcheck source=/dev/null
. "$(dirname "$0")/cluster/env.sh"
"$HERE/install.sh" docker-registry apache2-utils
address=127.0.0.1:5000 user=team password=change-me
runner=${CARGO_TARGET_DIR:-$CLONE/target}/image/guardian-hook work=$STATE/registry pids=()

on_first_node() { "$HERE/node-exec.sh" 0 "$@"; }

push() { # tag, program
  local image=$address/guardian:$1
  mkdir "$work/$1"
  # The images need no command line, and the binutils of this machine cannot strip a foreign program.
  IMAGE=$image STRIP=$work/copy "$HERE/image.sh" "$work/$1" "$2" "$2" > /dev/null
  # The kubelet does not see the images of this namespace of containerd.
  on_first_node ctr -n registry images import --no-unpack - < "$work/$1/stateful-guardian.tar" > /dev/null
  on_first_node ctr -n registry images push --plain-http --user "$user:$password" "$image" > /dev/null
}

stop() {
  local node
  kill "${pids[@]}" || true
  for ((node = 0; node < NODES; node++)); do
    "$HERE/node-exec.sh" $node ctr -n k8s.io images remove "$address/guardian:"{native,foreign} > /dev/null 2>&1 || true
  done
}

rm -rf "$work"
mkdir -p "$work"
htpasswd -Bbc "$work/users" "$user" "$password" 2> /dev/null
cat > "$work/config.yaml" << END
version: 0.1
storage: {filesystem: {rootdirectory: $work/images}}
http: {addr: "$address"}
auth: {htpasswd: {realm: tests, path: $work/users}}
END
trap stop EXIT
for ((node = 0; node < NODES; node++)); do
  nsenter --net --target "$(node_pid $node)" docker-registry serve "$work/config.yaml" > "$work/$node.log" 2>&1 < /dev/null &
  pids+=($!)
done

# It takes the arguments that image.sh gives to strip.
cat > "$work/copy" << 'END'
#!/bin/bash
cp "${@: -1}" "${@: -2:1}"
END
chmod +x "$work/copy"
cp "$runner" "$work/for-s390"
# Bytes 18 and 19 of an ELF file name its processor.
printf '\x16\x00' | dd of="$work/for-s390" bs=1 seek=18 conv=notrunc status=none
on_first_node curl --silent --retry 30 --retry-connrefused --retry-delay 1 "http://$address/"
push native "$runner"
push foreign "$work/for-s390"
"$@"
