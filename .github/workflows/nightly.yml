# After 60 quiet days, GitHub disables this workflow. Enable it again in the Actions tab.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/checks.yml
    with:
      release: true
