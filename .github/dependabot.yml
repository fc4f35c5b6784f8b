version: 2

updates:
  # Leaves out bench/peer-libraries, whose versions are those of the published comparison.
  - package-ecosystem: npm
    directories: ["/", "/docs/site"]
    schedule:
      interval: monthly
    # Raises the exact versions, and leaves the peers' ranges as they are.
    versioning-strategy: increase-if-necessary
    # A package joins the first group that matches it.
    groups:
      # A newer Biome may format differently. Run `npm run format` on its branch, and commit.
      biome:
        patterns: ["@biomejs/*"]
      aws-sdk:
        patterns: ["@aws-sdk/*", "@smithy/*"]
      packages:
        patterns: ["*"]
        exclude-patterns: ["@biomejs/*", "@aws-sdk/*", "@smithy/*"]
    # A major version needs changes of ours: see contributing/decisions/dependencies.md.
    ignore:
      - dependency-name: "*"
        update-types: ["version-update:semver-major"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
