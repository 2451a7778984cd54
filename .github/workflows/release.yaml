# Publishes a tag. It needs the variables REGISTRY and REGISTRY_USER, and the secret REGISTRY_PASSWORD. CHARTS is optional.
# The user must not be a secret: it is often part of the image's name, and GitHub drops an output that contains a secret.
name: release
on:
  push:
    tags: ['v*']
permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/tests.yaml

  publish:
    needs: tests
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      id-token: write # for the keyless signatures
    outputs:
      image: ${{ steps.image.outputs.image }}
    env:
      REGISTRY: ${{ vars.REGISTRY }}
      CHARTS: ${{ vars.CHARTS }}
      GH_TOKEN: ${{ github.token }}
    steps:
    - uses: actions/checkout@v4
    - name: The tag is the version
      run: grep -x "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
    - uses: actions/setup-go@v5
      with:
        go-version: stable
        cache: false
    - run: sudo e2e/cluster/install.sh buildah skopeo gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user
    - run: docker login --username "$USER_NAME" --password-stdin "${REGISTRY%%/*}" <<< "$PASSWORD"
      env:
        USER_NAME: ${{ vars.REGISTRY_USER }}
        PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
    - run: make publish KEY=keyless URL="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME"
    - run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes dist/*
    - id: image
      run: |
        echo "image=$(sed -n 's/^ *image: //p' dist/install.yaml | sort -u)" >> "$GITHUB_OUTPUT"

  macos:
    needs: publish
    runs-on: macos-15
    permissions:
      contents: write
      id-token: write # for the keyless signature
    env:
      PUBLISHED: ${{ needs.publish.outputs.image }}
      GH_TOKEN: ${{ github.token }}
    steps:
    - uses: actions/checkout@v4
    - run: test -n "$PUBLISHED" && release/macos.sh dist
    # This archive names the digest of the published image, so it comes too late for SHA256SUMS.
    - uses: sigstore/cosign-installer@v4.0.0
    - run: for archive in dist/*.tar.gz; do cosign sign-blob --yes --bundle "$archive.sigstore.json" "$archive"; done
    - run: gh release upload "$GITHUB_REF_NAME" dist/*
