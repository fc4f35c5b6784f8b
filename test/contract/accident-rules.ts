/** What every call owes to a program that passes it an accidental value. */
import { isHoldfastError } from '../../lib/index.ts';
import type { Library } from '../mutation/load.ts';
import { forgetWarnings } from '../support/stage/forget-warnings.ts';
import { type Accident, callEdited, type Edit } from './accidents.ts';
import type { Subject } from './subject.ts';

const SIGNAL = new AbortController().signal;

/** What unset variables, command lines, JSON, and slips of the hand produce. */
const VALUES: Readonly<Record<string, unknown>> = {
  undefined,
  null: null,
  NaN: Number.NaN,
  "''": '',
  "'1'": '1',
  'a controller': new AbortController(),
};

/** Options for which 'false' is as good a value as any. */
const FREE_FORM =
  /^(address|attribute|by|fallback|fingerprint|id|key|meta|note|owner|part|prefix|reason|result|zone)$/;
/** Options that no program gets by accident. */
const SKIPPED = /^engine$/;
/** Errors that would blame the table, or the data, for an argument. */
const MISLEADING = /^(store-unavailable|version-missing|config-conflict|internal)$/;

/** An argument or an option of a call. */
interface Slot {
  readonly name: string;
  /** The subject's own argument. */
  readonly usual?: unknown;
  readonly put: (value: unknown) => Edit;
}

/**
 * Returns the accidents that a call handles badly.
 *
 * @param warnings receives the messages of the process's warnings
 */
export async function findMishandled(
  lib: Library,
  name: string,
  subject: Subject,
  warnings: readonly string[],
): Promise<string[]> {
  const call = (edit: Edit) => callEdited(lib, name, subject, edit);
  /** Returns the refusal and the warnings of a call. */
  async function complaintsOf(edit: Edit): Promise<string> {
    forgetWarnings(lib);
    const before = warnings.length;
    const { refusal = '' } = await call(edit);
    return [refusal, ...warnings.slice(before)].join('\n');
  }

  const found: string[] = [];
  const { given } = await call((same) => same);
  const positions = given.map(positionOf);
  const last = positions.at(-1);
  const options = last && (await optionsOf(last, complaintsOf));
  for (const slot of [...positions, ...(options ?? [])]) {
    for (const [label, value] of Object.entries(VALUES)) {
      const accident = await call(slot.put(value));
      if (isMisleading(accident)) found.push(`${slot.name} = ${label}: ${accident.how}`);
      if (isLate(accident)) found.push(`${slot.name} = ${label}: refused after a request`);
    }
  }

  const expectComplaint = async (slot: Slot, label: string, value: unknown, expected: RegExp) => {
    if (expected.test(await complaintsOf(slot.put(value)))) return;
    found.push(`${slot.name} = ${label}: no complaint`);
  };
  for (const slot of positions.filter(({ usual }) => typeof usual === 'function')) {
    await expectComplaint(slot, 'a generator', async function* () {}, /generator/);
  }
  if (last === undefined || options === undefined) return found;
  // A call with a required option may complain that the option is missing.
  await expectComplaint(last, 'a signal', SIGNAL, /AbortSignal|got undefined/);
  for (const slot of options.filter((option) => !FREE_FORM.test(option.name))) {
    // Some options are on for any string, and others only for `true`.
    const both = [await complaintsOf(slot.put('false')), await complaintsOf(slot.put('true'))];
    if (both.join('') === '') found.push(`${slot.name} = 'false' or 'true': no complaint`);
  }
  return found;
}

function positionOf(usual: unknown, at: number): Slot {
  const put = (value: unknown) => (given: readonly unknown[]) => given.with(at, value);
  return { name: `argument ${at + 1}`, usual, put };
}

/** Finds the options of a call in its complaint about an unknown one, so that no list can age. */
async function optionsOf(
  last: Slot,
  complaintsOf: (edit: Edit) => Promise<string>,
): Promise<Slot[] | undefined> {
  if (Object(last.usual).constructor !== Object || last.usual === undefined) return undefined;
  const slotOf = (name: string): Slot => ({
    name,
    put: (value) => (given) => last.put({ ...Object(given.at(-1)), [name]: value })(given),
  });
  const complaints = await complaintsOf(slotOf('zzz').put(1));
  const [, known] = /(?:one of|it takes) ([\w, ]+?)(?:, got 'zzz'|\))/.exec(complaints) ?? [];
  return known
    ?.split(', ')
    .filter((name) => !SKIPPED.test(name))
    .map(slotOf);
}

function isLate({ refusal, requests }: Accident): boolean {
  return refusal !== undefined && requests > 0;
}

function isMisleading({ how, error }: Accident): boolean {
  return error !== undefined && (!isHoldfastError(error) || MISLEADING.test(how));
}
