# The jobs only call the project's scripts, which docs/contributing.md describes.
name: tests
on:
  pull_request:
  push:
    branches: [main]
  schedule:
  - cron: '17 2 * * 0'
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
    - uses: actions/checkout@v4
    - id: list
      run: echo "stages=$(.ci/list-stages.sh "$TIER")" >> "$GITHUB_OUTPUT"
      env:
        # A change gets the fixed stages. All stages run each week, on request, and for a release.
        TIER: ${{ contains(fromJSON('["push", "pull_request"]'), github.event_name) && github.ref_type != 'tag' && 'fixed' || '' }}

  stage:
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.list.outputs.stages) }}
    steps:
    - uses: actions/checkout@v4
      with:
        fetch-depth: 0 # The upgrade tests build the last release.
    - uses: actions/setup-go@v5
      with:
        go-version: stable
        cache: false
    - uses: mamba-org/setup-micromamba@v2
    - run: .ci/in-debian.sh make stages STAGES="$STAGE"
      env:
        STAGE: ${{ matrix.stage }}

  kind:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
    - uses: actions/checkout@v4
    - uses: actions/setup-go@v5
      with:
        go-version: stable
        cache: false
    - run: sudo apt-get update && sudo apt-get install -y prometheus # with promtool, whichever package has it
    - run: e2e/kind.sh

  macos:
    runs-on: macos-15
    steps:
    - uses: actions/checkout@v4
    - run: release/macos.sh dist
