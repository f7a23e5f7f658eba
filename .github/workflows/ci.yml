# The default stages of .ci/run. extended.yml has the others.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        stage:
          - test
          - models
          - offline
          - prebuilt
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the upgrade tests run earlier releases
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15" # only starts .ci/run, which installs the image's Python
      - uses: actions/cache@v5
        with:
          path: ~/.cache/usher-tests
          key: binaries-${{ matrix.stage }}-${{ hashFiles('tools/binaries/**', 'tests/go.*', 'tests/**/*.go') }}
          restore-keys: binaries-${{ matrix.stage }}-
      - name: Let other users enter the checkout
        # Tests run programs without root's privileges, and the runner's home has the mode 0750.
        run: chmod o+rx "$HOME"
      - name: Run the stage
        # The chart's tests need root to run pods in Linux namespaces.
        run: sudo env "PATH=$PATH" "USHER_TEST_CACHE=$HOME/.cache/usher-tests" CLUSTER=kind .ci/run ${{ matrix.stage }}

  nodes:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - uses: helm/kind-action@v1
        with:
          install_only: true
      - name: Build the image and test it on kind
        run: CLUSTER=kind .ci/run nodes
