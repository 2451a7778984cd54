#!/bin/bash
# push.sh DIRECTORY: builds a release in DIRECTORY, and pushes its image, chart, SBOM and signatures. publish.sh calls it.
#
#   REGISTRY   where it goes, such as registry.example.com/team. The credentials are those of `docker login`
#   KEY        cosign's private key, with its password in COSIGN_PASSWORD. `keyless` signs with the identity of a CI job at Sigstore
#   ARCHS      the architectures (default: amd64 arm64)
#   URL        where the files of DIRECTORY will be, for the krew manifest
#
# After a failure, it can be repeated. It never replaces an image, because guarded pods need theirs to start.
set -euo pipefail
cd "$(dirname "$0")/.."
refuse() { echo "push.sh: $1" >&2 && exit 2; }
[[ ${REGISTRY:-} =~ ^[a-z0-9.-]+(:[0-9]+)?(/[a-z0-9._-]+)*$ ]] || refuse "set REGISTRY to a host and a path in lower case, such as registry.example.com/team"
[ -n "${KEY:-}" ] || refuse "set KEY to the file that \`cosign generate-key-pair\` has written, or to \`keyless\`"
unset ARCH PUBLISHED
# shellcheck source=cross.sh
. release/cross.sh
release/tools.sh
mkdir -p "${1:?push.sh DIRECTORY}"
dist=$(realpath "$1") work=$(mktemp -d) repository=$REGISTRY/stateful-guardian charts=$REGISTRY/charts
trap 'chmod -R u+w "$work"; rm -rf "$work"' EXIT
! find "$dist" -name 'stateful-guardian-*' ! -name "stateful-guardian-${version}[-.]*" | grep . || refuse "$dist has these files of another version"

# A registry on loopback has no TLS. A key's signatures are not sent to Sigstore's public log, because the registry may be private.
verify_tls=true for_helm=() signing=(--yes)
case $REGISTRY in localhost:* | 127.*) verify_tls=false for_helm=(--plain-http) ;; esac
if [ "$KEY" != keyless ]; then
  signing+=(--key "$KEY" --use-signing-config=false --tlog-upload=false)
  cosign public-key --key "$KEY" > "$dist/cosign.pub"
fi

digest_of() { skopeo inspect --raw "$@" > "$work/manifest" && echo "sha256:$(sha256sum < "$work/manifest" | cut -d ' ' -f 1)"; }
build() { for arch in ${ARCHS:-amd64 arm64}; do ARCH=$arch release/build.sh "$dist" > /dev/null; done; }

echo "Building the images."
build
buildah() { command buildah --root "$work/root" --runroot "$work/run" --storage-driver vfs "$@" > /dev/null; }
buildah manifest create index
for arch in ${ARCHS:-amd64 arm64}; do buildah manifest add index "docker-archive:$dist/stateful-guardian-$version-image-$arch.tar"; done
buildah manifest push --quiet --all --format oci index "oci:$work/image"
digest=$(digest_of "oci:$work/image")
if present=$(digest_of --tls-verify=$verify_tls "docker://$repository:$version" 2> "$work/error"); then
  [ "$present" = "$digest" ] || refuse "$repository:$version exists with another digest. Raise the version, because a published image must not change"
elif ! grep -qiE 'manifest unknown|name unknown|not found' "$work/error"; then
  refuse "cannot find out whether $repository:$version exists: $(cat "$work/error")"
fi

echo "Building the commands and the chart for $digest."
PUBLISHED=$repository:$version@$digest build

echo "Pushing and signing."
skopeo copy --quiet --all --preserve-digests --dest-tls-verify=$verify_tls "oci:$work/image" "docker://$repository:$version"
cosign sign "${signing[@]}" --recursive "$repository@$digest"
cosign attest "${signing[@]}" --type cyclonedx --predicate "$dist/stateful-guardian-$version-sbom.cdx.json" "$repository@$digest"
helm push "${for_helm[@]}" "$dist/stateful-guardian-$version.tgz" "oci://$charts"
cosign sign "${signing[@]}" "$charts/stateful-guardian@$(digest_of --tls-verify=$verify_tls "docker://$charts/stateful-guardian:$version")"
cosign sign-blob "${signing[@]}" --bundle "$dist/SHA256SUMS.sigstore.json" "$dist/SHA256SUMS" > /dev/null
echo "Published $repository:$version@$digest and oci://$charts/stateful-guardian. The other files are in $dist."
