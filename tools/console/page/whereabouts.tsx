import type { ComponentProps } from 'preact';
import { describeWhereabouts } from '../../admin/format/whereabouts.ts';
import { useLive } from './live.ts';
import { Empty } from './parts.tsx';

const POLL_MS = 60_000;

/** Says where the console has looked, because finding nothing often means the wrong namespace. */
export function Whereabouts() {
  // A failure is not shown: this is only a hint, and it needs the permission to scan.
  const { data } = useLive('whereabouts', undefined, () => POLL_MS);
  return data === undefined ? null : <p class="soft wrapping">{describeWhereabouts(data)}</p>;
}

/** Replaces a list of the namespace that has no elements. */
export function EmptyList(props: ComponentProps<typeof Empty>) {
  return (
    <>
      <Empty {...props} />
      <Whereabouts />
    </>
  );
}
