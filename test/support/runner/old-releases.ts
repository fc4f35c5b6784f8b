/**
 * Test files that compare only earlier releases, to show that a harness finds known regressions.
 * They can't judge a candidate, so they run at night: `.ci/release old-releases`. A planted bug needs
 * its control in another file, because `.ci/checks/planted` doesn't read their report.
 */
export const OLD_RELEASES_ONLY: readonly string[] = [
  'test/release/compatibility/record-control.test.ts',
  'test/release/compatibility/weighing.test.ts',
];
