import * as v from 'valibot';

// Larger numbers are inexact, and couldn't be written to the table or read from it.
export const Count = v.pipe(v.number(), v.safeInteger(), v.minValue(1));
export const Settings = v.object({ ordersPerHour: Count, seats: Count });

// package.json names this module, so `holdfast config` runs it to check each change of a document.
export default { settings: Settings };
