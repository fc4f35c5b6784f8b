name: build

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        node: [20, 22, 24, 26]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: ${{ matrix.node }}
      - run: npm ci
      - run: npm test

  # The README's two commands. This job has not run yet, so `publish` doesn't need it.
  macos:
    runs-on: macos-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
      - run: npm ci
      - run: npm start
      - if: ${{ !cancelled() }}
        run: npm test

  checks:
    runs-on: ubuntu-latest
    timeout-minutes: 35
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # The compatibility check builds earlier releases from history.
          fetch-depth: 0
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
      - run: .ci/run
      - if: always()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: durations-run-${{ github.run_attempt }}
          path: .build/step-durations
          include-hidden-files: true

  # Every night, on request, and before a version is published. This job draws the seed, so
  # "Re-run failed jobs" repeats a part with the same one.
  plan:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || github.ref_type == 'tag'
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: list
        run: |
          jobs=$(.ci/release --jobs)
          echo "jobs=$jobs" >> "$GITHUB_OUTPUT"

  release:
    name: release (${{ matrix.part }})
    needs: plan
    runs-on: ubuntu-latest
    timeout-minutes: ${{ matrix.timeout }}
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.plan.outputs.jobs) }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # Several checks build earlier releases from history.
          fetch-depth: 0
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
      - run: npm ci
      # Any job's `npm ci` can leave out an optional engine, whose tests would then be skipped.
      - run: .ci/checks/engines
      - run: .ci/release --seed "$SEED" ${ALL_RELEASES:+--all-releases} "$PART"
        env:
          ALL_RELEASES: ${{ github.event_name == 'schedule' && 'true' || '' }}
          SEED: ${{ matrix.seed }}
          PART: ${{ matrix.part }}
      - if: always()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: durations-${{ matrix.part }}-${{ github.run_attempt }}
          path: .build/step-durations
          include-hidden-files: true

  # These tests can't judge a candidate, so `publish` doesn't need them.
  old-releases:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # Several checks build earlier releases from history.
          fetch-depth: 0
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
      - run: npm ci
      - run: .ci/release old-releases
      - if: always()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: durations-old-releases-${{ github.run_attempt }}
          path: .build/step-durations
          include-hidden-files: true

  # Refuses a tag that isn't the version in package.json, or whose commit isn't on main.
  tag:
    if: github.ref_type == 'tag'
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      channel: ${{ steps.check.outputs.channel }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # Also fetches origin/main, whose history the check searches.
          fetch-depth: 0
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
      - id: check
        run: |
          channel=$(node scripts/check-tag.mjs "$GITHUB_REF_NAME")
          echo "channel=$channel" >> "$GITHUB_OUTPUT"

  # A tag such as v1.2.0 publishes that version. npm knows this file as the package's trusted
  # publisher, so no token is stored anywhere.
  publish:
    if: github.ref_type == 'tag'
    needs: [tag, test, checks, release]
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
          registry-url: https://registry.npmjs.org
          # Nothing that an earlier build has left behind gets into a release.
          package-manager-cache: false
      - run: npm ci
      - run: npm publish --provenance --tag "$CHANNEL"
        env:
          CHANNEL: ${{ needs.tag.outputs.channel }}
