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
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade tests run earlier releases
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          # The image's version, then the oldest supported one, which becomes the default.
          python-version: |
            3.13
            3.11
      - uses: actions/setup-go@v5
        with:
          go-version-file: tools/binaries/drain-tools/go.mod
          cache: false
      - uses: actions/cache@v4
        with:
          path: ~/.cache/usher-tests
          key: binaries-${{ hashFiles('tools/binaries/**', 'tests/go.*', 'tests/**/*.go') }}
          restore-keys: binaries-
      - name: Run all tests
        # The chart's tests need root to run pods in Linux namespaces.
        run: sudo env "PATH=$PATH" "USHER_TEST_CACHE=$HOME/.cache/usher-tests" .ci/run

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Build the image
        run: make image
      - name: Start the webhook
        run: |
          docker run --detach --name usher --read-only --tmpfs /tmp --cap-drop ALL \
            --publish 127.0.0.1:8080:8080 usher:dev serve --self-signed --offline
          curl --fail --retry 30 --retry-delay 1 --retry-all-errors http://127.0.0.1:8080/readyz
      - name: Show its log
        if: failure()
        run: docker logs usher
