import { useLayoutEffect, useState } from 'preact/hooks';
import type { Format } from '../../admin/document/read.ts';
import { jsonLines } from '../../admin/format/text.ts';

/** An edit that is not published yet. */
export interface UnpublishedEdit {
  /** Stays the same from a click on Edit until the editor closes. */
  readonly id: symbol;
  /** Version that the edit started from. Publishing fails if another one has followed. */
  readonly base: { readonly version: number; readonly value: unknown };
  readonly text: string;
  /** The text as it is stored in a version or a file. Only a text that differs can be lost. */
  readonly storedText: string;
  readonly format: Format;
}

/** Drafts by document name. They outlive their view, so following a link loses nothing. */
const drafts = new Map<string, UnpublishedEdit>();
/** A publication can end after the user has left its view and opened it again. */
const redraws = new Set<() => void>();

// Documents can hold secrets, so drafts are not stored. The browser asks before it drops them.
addEventListener('beforeunload', (event) => {
  if (drafts.size > 0) event.preventDefault();
});

export function hasDraft(name: string): boolean {
  return drafts.has(name);
}

export function startDraft(base: UnpublishedEdit['base']): UnpublishedEdit {
  const text = jsonLines(base.value ?? {}).join('\n');
  return { id: Symbol(), base, text, storedText: text, format: 'json' };
}

/** Asks before a step that loses the text of a draft, unless the user hasn't changed that. */
export function mayDiscard({ text, storedText }: UnpublishedEdit): boolean {
  return text === storedText || confirm('Discard your changes to this document?');
}

/** Replaces or discards the draft of a document. */
export function setDraft(name: string, draft: UnpublishedEdit | undefined): void {
  if (draft === undefined) drafts.delete(name);
  else drafts.set(name, draft);
  for (const redraw of redraws) redraw();
}

/**
 * Ends the draft `sent`, which has become the version `published`. What the user has typed into it
 * during the publication stays, as an edit of that version.
 */
export function settleDraft(
  name: string,
  sent: UnpublishedEdit,
  published: UnpublishedEdit['base'],
): void {
  const draft = drafts.get(name);
  // A draft that was begun since lacks the published changes, and would undo them as an edit of them.
  if (draft?.id !== sent.id) return;
  const hasMore = draft.text !== sent.text;
  setDraft(name, hasMore ? { ...draft, base: published, storedText: sent.text } : undefined);
}

export function useDraft(name: string): UnpublishedEdit | undefined {
  const [, draw] = useState<UnpublishedEdit>();
  useLayoutEffect(() => {
    const redraw = () => draw(drafts.get(name));
    redraw();
    redraws.add(redraw);
    return () => void redraws.delete(redraw);
  }, [name]);
  return drafts.get(name);
}
