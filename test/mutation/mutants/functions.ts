import type { Mutant } from '../mutant.ts';

export const FUNCTIONS_MUTANTS = [
  {
    name: 'reaction-without-refresh-trusts-every-cache',
    realBug: 'refreshOthers: false also leaves the document that has changed in its cache',
    file: 'functions/on-changes.ts',
    find: 'handleEvent(changesIn(event), run',
    replace: 'handleEvent(subscriber.refreshOthers ? changesIn(event) : [], run',
  },
  {
    name: 'subscriber-switches-by-its-label',
    realBug: "during a rollout, a subscriber's environments alternate between the versions",
    file: 'lib/config/read/reader.ts',
    find: 'if (oldSide !== undefined && isInSubscriber()) return oldSide;',
    replace: '',
  },
  {
    name: 'old-side-of-a-rollout-not-loaded',
    realBug: 'a process that has switched early has no old version for its subscriber',
    file: 'lib/config/read/view-loader.ts',
    find: ' || (own.id === head.id && this.#owner.isRead())',
    replace: '',
  },
  {
    name: 'wrapped-event-counts-as-handled',
    realBug: 'a batch with events is deleted from its queue, although no callback has run',
    file: 'functions/on-changes.ts',
    find: 'return refuseWrapped(event);',
    replace: 'return;',
  },
] as const satisfies readonly Mutant[];
