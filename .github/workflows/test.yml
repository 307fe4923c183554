name: test
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      size:
        type: string
permissions:
  contents: read
# A new push to a pull request cancels its older runs. Every other run has a group of its own.
concurrency:
  group: test-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    env:
      HEARSAY_SIZE: ${{ inputs.size }}
    strategy:
      fail-fast: false
      matrix:
        suite: ['test', 'test:full', 'test:interop']
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the check `released-examples` reads the first release
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
      # The interop tests fetch Consul and Nomad from conda-forge.
      - if: matrix.suite == 'test:interop'
        uses: mamba-org/setup-micromamba@v2
      # The packages are tested in a Debian root.
      - if: matrix.suite == 'test:interop'
        run: sudo apt-get install --yes debian-archive-keyring
      # The network namespace tests need root.
      - run: sudo --preserve-env env "PATH=$PATH" npm run ${{ matrix.suite }}
      - name: Report the time of each test file
        if: always()
        run: sed 's/^/    /' .durations/* >> "$GITHUB_STEP_SUMMARY"
  packed-packages:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
      - run: npm run verify -- consumer
  other-systems:
    if: github.event_name != 'pull_request'
    runs-on: ${{ matrix.os }}
    timeout-minutes: 35 # longer than its steps, so that a hang is a failure and not a cancellation
    continue-on-error: ${{ matrix.untried }}
    strategy:
      fail-fast: false
      matrix:
        # An untried platform blocks nothing. Set `untried` to false once the platform has passed.
        include:
          - { os: macos-latest, untried: true }
          - { os: windows-latest, untried: true }
    defaults:
      run:
        shell: bash # PowerShell would drop the `--`
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
      - run: npm start -- --nodes 3 --seconds 20 --json | grep '"type":"all-alive"'
        timeout-minutes: 10
      - run: npm test
        timeout-minutes: 20
  image:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - run: docker build --file deploy/Dockerfile --tag hearsay .
      - run: docker run --detach --name agent --env HEARSAY_DATA_DIR=/tmp/data hearsay agent --bind 127.0.0.1:7946
      - run: docker exec --interactive agent sh < test/release/deploy/check-image.sh
      - if: failure()
        run: docker logs agent
  audit:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
      - run: npm audit --omit=dev --workspaces --include-workspace-root
