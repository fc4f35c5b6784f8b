# Must have no schedule: after 60 quiet days, GitHub disables the whole workflow that has one.
name: build

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/checks.yml
    with:
      release: ${{ github.event_name == 'workflow_dispatch' || github.ref_type == 'tag' }}

  # The README's two commands. This job has not run yet, so `publish` doesn't need it.
  desktop:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
      - run: npm ci
      - run: npm start
      - if: ${{ !cancelled() }}
        run: npm test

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
          node-version: 26
      - id: check
        run: |
          channel=$(node scripts/check-tag.mjs "$GITHUB_REF_NAME")
          echo "channel=$channel" >> "$GITHUB_OUTPUT"

  # A tag such as v1.2.0 publishes that version. npm knows this file as the package's trusted
  # publisher, so no token is stored anywhere.
  publish:
    if: github.ref_type == 'tag'
    needs: [tag, checks]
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
          node-version: 26
          registry-url: https://registry.npmjs.org
          # Nothing that an earlier build has left behind gets into a release.
          package-manager-cache: false
      - run: npm ci
      - run: npm publish --provenance --tag "$CHANNEL"
        env:
          CHANNEL: ${{ needs.tag.outputs.channel }}
