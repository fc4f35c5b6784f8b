version: 2

updates:
  # Leaves out bench/peer-libraries, whose versions are those of the published comparison.
  - package-ecosystem: npm
    directories: ["/", "/docs/site"]
    schedule:
      interval: monthly
    # Raises the exact versions, and leaves the peers' ranges as they are.
    versioning-strategy: increase-if-necessary
    groups:
      packages:
        patterns: ["*"]
    # Several next majors need a newer Node than ours: see contributing/decisions/dependencies.md.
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
