# The jobs that build.yml and nightly.yml share.
name: checks

on:
  workflow_call:
    inputs:
      release:
        description: Also run every part of .ci/release
        type: boolean
        required: true

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-latest
    timeout-minutes: 35
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # The compatibility check builds the latest release from history.
          fetch-depth: 0
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
      - run: .ci/run
      - if: always()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: durations-run-${{ github.run_attempt }}
          path: .build/step-durations
          include-hidden-files: true

  # This job draws the seed, so "Re-run failed jobs" repeats a part with the same one.
  plan:
    if: inputs.release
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
          # Several checks build the latest release from history.
          fetch-depth: 0
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
      - run: npm ci
      # Any job's `npm ci` can leave out an optional engine, whose tests would then be skipped.
      - run: .ci/checks/engines
      - run: .ci/release --seed "$SEED" "$PART"
        env:
          SEED: ${{ matrix.seed }}
          PART: ${{ matrix.part }}
      - if: always()
        uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: durations-${{ matrix.part }}-${{ github.run_attempt }}
          path: .build/step-durations
          include-hidden-files: true
