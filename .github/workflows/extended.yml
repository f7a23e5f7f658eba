# The extended stages of .ci/run: weekly, on request, and before release.yml publishes.
name: Extended

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of a run to repeat. Leave it empty for new random cases.
        type: string
      old-upgrades:
        description: Also upgrade from releases older than the last one.
        type: boolean
  workflow_call:
    inputs:
      old-upgrades:
        type: boolean

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        stage:
          - lowest
          - extended-chart
          - extended-drains
          - extended-api
          - extended-nodes
    runs-on: ubuntu-24.04
    # Without a cache, a stage first compiles Kubernetes. A job that times out saves no cache.
    timeout-minutes: ${{ matrix.stage == 'extended-chart' && 180 || 90 }}
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the upgrade tests run earlier releases
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15" # only starts .ci/run, which installs the image's Python
      - uses: actions/setup-go@v6
        with:
          go-version-file: tools/binaries/drain-tools/go.mod
          cache: false
      - uses: helm/kind-action@v1
        if: matrix.stage == 'extended-nodes'
        with:
          install_only: true
      - uses: actions/cache@v5
        with:
          path: ~/.cache/usher-tests
          key: binaries-${{ matrix.stage }}-${{ hashFiles('tools/binaries/**', 'tests/go.*', 'tests/**/*.go') }}
          restore-keys: binaries-${{ matrix.stage }}-
      - name: Let other users enter the checkout
        # Tests run programs without root's privileges, and the runner's home has the mode 0750.
        run: chmod o+rx "$HOME"
      - name: Run the stage
        env:
          # Each run has a new ID, and a rerun of a failed job keeps it.
          SEED: ${{ inputs.seed || github.run_id }}
          OLD_UPGRADES: ${{ inputs.old-upgrades && '1' || '0' }}
          STAGE: ${{ matrix.stage }}
        # The chart's tests need root to run pods in Linux namespaces.
        run: |
          sudo env "PATH=$PATH" "USHER_TEST_CACHE=$HOME/.cache/usher-tests" CLUSTER=kind \
            "USHER_TEST_SEED=$SEED" "USHER_TEST_OLD_UPGRADES=$OLD_UPGRADES" .ci/run "$STAGE"
