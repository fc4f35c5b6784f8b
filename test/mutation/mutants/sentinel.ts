import type { Mutant } from '../mutant.ts';

/** Bugs in the sentinel's chains of messages. */
export const SENTINEL_MUTANTS = [
  {
    name: 'sentinel-copies-send-on',
    realBug: 'a copy of a message finds its work done, but still sends the next message',
    file: 'functions/sentinel/rows.ts',
    find: "return receives > 1 && row.chain === chain + 1 ? 'resend' : 'drop';",
    replace: "return row.chain === chain + 1 ? 'resend' : 'drop';",
  },
  {
    name: 'sentinel-turn-taken-by-all',
    realBug: 'every copy of a message continues the chain, so there are two chains',
    file: 'functions/sentinel/rows.ts',
    find: "'#chain = :chain AND attribute_exists(#runs)',",
    replace: "'attribute_exists(#runs)',",
  },
  {
    name: 'sentinel-never-ends',
    realBug: 'a chain continues forever for an empty group, and costs money',
    file: 'functions/sentinel/serve.ts',
    find: 'if (isEmpty) {',
    replace: 'if (isEmpty && receives < 0) {',
  },
  {
    name: 'sentinel-end-overlooks-joins',
    realBug:
      'the chain ends because the group was empty, but a new member assumes that it is running',
    file: 'functions/sentinel/rows.ts',
    find: 'AND #starts = :starts',
    replace: 'AND attribute_exists(#starts)',
  },
  {
    name: 'sentinel-begun-and-forgotten',
    realBug: 'the row says that the chain is running, but the message was never sent',
    file: 'functions/sentinel/serve.ts',
    find: "if (!chain.runs || receives === 1) return 'running';",
    replace: "if (chain.runs || receives === 1) return 'running';",
  },
  {
    name: 'sentinel-turn-lost-in-a-crash',
    realBug:
      'the process dies after it took its turn, and the repeated message treats itself as a copy',
    file: 'functions/sentinel/rows.ts',
    find: "return receives > 1 && row.chain === chain + 1 ? 'resend' : 'drop';",
    replace: "return receives > 1 && row.chain === chain ? 'resend' : 'drop';",
  },
  {
    name: 'sentinel-halt-unnoticed',
    realBug: 'a chain ends with its first lost message, and nobody notices',
    file: 'functions/sentinel/rows.ts',
    find: 'return runs && earliest > dueAt + GRACE_MS;',
    replace: 'return runs && earliest > dueAt + GRACE_MS && dueAt === 0;',
  },
] as const satisfies readonly Mutant[];
