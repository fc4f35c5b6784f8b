import { useState } from 'preact/hooks';
import type { Format } from '../../admin/document/read.ts';

/** An edit that is not published yet. */
export interface UnpublishedEdit {
  /** Version that the edit started from. Publishing fails if another one has followed. */
  readonly base: { readonly version: number; readonly value: unknown };
  readonly text: string;
  readonly format: Format;
}

/** Drafts by document name. They outlive their view, so following a link loses nothing. */
const drafts = new Map<string, UnpublishedEdit>();

// Documents can hold secrets, so drafts are not stored. The browser asks before it drops them.
addEventListener('beforeunload', (event) => {
  if (drafts.size > 0) event.preventDefault();
});

export function hasDraft(name: string): boolean {
  return drafts.has(name);
}

/** Returns the draft of a document, and a function that replaces or discards it. */
export function useDraft(
  name: string,
): [UnpublishedEdit | undefined, (draft: UnpublishedEdit | undefined) => void] {
  const [draft, setDraft] = useState(drafts.get(name));
  const update = (next: UnpublishedEdit | undefined) => {
    if (next === undefined) drafts.delete(name);
    else drafts.set(name, next);
    setDraft(next);
  };
  return [draft, update];
}
