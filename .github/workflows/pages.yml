# Deploys the manual to GitHub Pages. The package is published by `build`, which doesn't wait for this.
name: pages

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

# One deployment at a time, and none is stopped halfway.
concurrency:
  group: pages
  cancel-in-progress: false

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # Also fetches origin/main, whose history the check of the tag searches.
          fetch-depth: 0
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
          # Nothing that an earlier build has left behind gets into the site.
          package-manager-cache: false
      # A tag that can't publish the package doesn't replace the site either.
      - if: github.ref_type == 'tag'
        run: node scripts/check-tag.mjs "$GITHUB_REF_NAME"
      # The path is /<repository>/ on github.io, and / on a domain of its own.
      - id: address
        run: |
          if ! url=$(gh api "repos/$GITHUB_REPOSITORY/pages" --jq .html_url); then
            echo "::error::The site's address can't be read. In Settings > Pages, choose GitHub Actions as the source."
            exit 1
          fi
          url="${url%/}/"
          echo "base=/${url#*://*/}" >> "$GITHUB_OUTPUT"
        env:
          GH_TOKEN: ${{ github.token }}
      # The API pages take types from the package's dependencies.
      - run: npm ci --ignore-scripts
      - run: npm run docs -- build --base "$BASE"
        env:
          BASE: ${{ steps.address.outputs.base }}
      - uses: actions/upload-pages-artifact@fc324d3547104276b827a68afc52ff2a11cc49c9 # v5.0.0
        with:
          path: .build/site

  # GitHub creates this environment with a rule that admits only the default branch. It rejects a
  # release until the rule for tags from contributing/releases.md is added.
  deploy:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@cd2ce8fcbc39b97be8ca5fce6e763baed58fa128 # v5.0.0
