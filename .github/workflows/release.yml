# See "Releasing" in CONTRIBUTING.md. Every job can be run again after a failure.
name: release
on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']
permissions:
  contents: read
concurrency:
  group: release-${{ github.ref }}
jobs:
  pack:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
      - run: node tools/release.mjs check "$GITHUB_REF_NAME"
      - run: npm run build
      - run: node tools/release.mjs pack "$RUNNER_TEMP/release"
      - run: node tools/release.mjs notes > "$RUNNER_TEMP/release/notes.md"
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: ${{ runner.temp }}/release
          overwrite: true

  # Each architecture needs its own runner: the packages contain the runner's Node.js and native modules.
  package:
    needs: pack
    strategy:
      fail-fast: false
      matrix:
        # An untried platform blocks nothing. Set `untried` to false once the platform has passed.
        include:
          - { runner: ubuntu-24.04, untried: false }
          - { runner: ubuntu-24.04-arm, untried: true }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 25 # longer than its steps, so that a hang is a failure and not a cancellation
    continue-on-error: ${{ matrix.untried }}
    outputs:
      arm64: ${{ steps.passed.outputs.arm64 }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
      - run: npm run package
        timeout-minutes: 15
      - run: sudo apt-get install --yes ./dist/*.deb && /usr/bin/hearsay up --seconds 5
        timeout-minutes: 5
      - uses: actions/upload-artifact@v4
        with:
          name: release-${{ matrix.runner }}
          path: dist
          overwrite: true
      - id: passed
        run: echo "$(dpkg --print-architecture)=passed" >> "$GITHUB_OUTPUT"

  test:
    needs: pack
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
      - run: npm test

  # The installed packages, and the safety of data. The workflow `nightly` runs all other checks.
  checks:
    needs: pack
    runs-on: ubuntu-latest
    timeout-minutes: 45
    env:
      HEARSAY_TARGETS: report # only correctness blocks a release
    strategy:
      fail-fast: false
      matrix:
        check: [consumer, git-install, whole-node, sharded-map, durability, single-server, sessions]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
      # The checks fetch Redis from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
      # The network namespaces need root.
      - run: sudo --preserve-env env "PATH=$PATH" npm run verify -- ${{ matrix.check }}

  # This job may publish, so it installs nothing and runs no code of a dependency.
  npm:
    needs: [package, test, checks]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment: release
    permissions:
      contents: read
      id-token: write # for provenance and trusted publishing
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: '26'
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: ${{ runner.temp }}/release
      - run: node tools/release.mjs publish "$RUNNER_TEMP/release"
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }} # only for the first release

  image:
    needs: [npm, package]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: image
        run: echo "name=ghcr.io/${GITHUB_REPOSITORY,,}" >> "$GITHUB_OUTPUT"
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      # Adds the labels for the version, the source and the revision.
      - id: metadata
        uses: docker/metadata-action@v5
        with:
          images: ${{ steps.image.outputs.name }}
          tags: |
            type=semver,pattern={{version}}
            type=semver,pattern={{major}}.{{minor}}
      # The image includes arm64 only if the arm64 package has passed and this trial build succeeds.
      - id: arm64
        if: needs.package.outputs.arm64 == 'passed'
        continue-on-error: true # untried: set this to false once the step has passed
        timeout-minutes: 30
        uses: docker/build-push-action@v6
        with:
          context: .
          file: deploy/Dockerfile
          platforms: linux/arm64
      - id: build
        uses: docker/build-push-action@v6
        with:
          context: .
          file: deploy/Dockerfile
          platforms: ${{ steps.arm64.outcome == 'success' && 'linux/amd64,linux/arm64' || 'linux/amd64' }}
          tags: ${{ steps.metadata.outputs.tags }}
          labels: ${{ steps.metadata.outputs.labels }}
          provenance: mode=max
          sbom: true
          push: true
      - uses: actions/attest-build-provenance@v2
        with:
          subject-name: ${{ steps.image.outputs.name }}
          subject-digest: ${{ steps.build.outputs.digest }}
          push-to-registry: true

  announce:
    needs: image
    runs-on: ubuntu-latest
    timeout-minutes: 5
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      # The pattern matches the artifacts that exist, so a missing arm64 package is left out.
      - uses: actions/download-artifact@v4
        with:
          pattern: release*
          merge-multiple: true
      - run: sha256sum --check ./*.sha256
      - run: >-
          gh release view "$GITHUB_REF_NAME" ||
          gh release create "$GITHUB_REF_NAME" ./*.tgz ./*.tar.gz ./*.deb ./*.sha256 --verify-tag --notes-file notes.md
