name: nightly
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  # The suites again, with the seeds and sizes that would slow every commit down.
  suites:
    uses: ./.github/workflows/test.yml
    with:
      size: full
  checks:
    runs-on: ubuntu-latest
    timeout-minutes: 75
    strategy:
      fail-fast: false
      matrix:
        # The shards of test/verify/shards.ts, and the three checks that are longer than a shard.
        shard:
          [random-faults, attacks, large-clusters, protocols, bad-input, real-faults, processes, quorum, strong-store, peers, release, load, planner, speed, scaling, rivals, papers-epidemics, papers-detection, papers-overlays, papers-systems, case-studies, large-studies, lab-examples, sharded-map-full, sharded-map-storms, soak]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the check `upgrade` builds the previous version
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
      # The interop tests fetch Consul and Nomad from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
      # The packages are tested in a Debian root.
      - run: sudo apt-get install --yes debian-archive-keyring
      # The network namespace checks need root.
      - run: sudo --preserve-env env "PATH=$PATH" npm run nightly -- ${{ matrix.shard }}
