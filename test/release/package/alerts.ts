/** Alerts in GitHub's notation, which the site shows too. They mark the rules that protect data. */

/** With more than this on a page, none stands out. */
const ALERTS_MAX = 2;
/** The marker of an alert and the rest of its quote. */
const ALERT = /^> \[!WARNING\]\n(?:>.*(?:\n|$))+/gm;
/** What GitHub or the site could take for a marker. */
const MARKER = /^[ >\d.-]*> *\[!\w+\].*/gm;

/** The text of a page without its alerts. */
export function withoutAlerts(markdown: string): string {
  return markdown.replace(ALERT, '');
}

/** Says what is wrong with the alerts of a page. */
export function checkAlerts(markdown: string): string[] {
  const alerts = markdown.match(ALERT) ?? [];
  // GitHub shows an alert inside a list or another quote as a plain quote, with its marker.
  const malformed = withoutAlerts(markdown).match(MARKER) ?? [];
  return [
    ...(alerts.length > ALERTS_MAX ? [`has ${alerts.length} alerts`] : []),
    ...malformed.map((line) => `needs "> [!WARNING]" on a line of its own, outside lists: ${line}`),
    ...alerts
      .filter((alert) => alert.includes('```'))
      .map(() => 'has a block of code in an alert, where no test runs it'),
  ];
}
