import { adviseOnOutbox } from '../../admin/format/outboxes.ts';
import { duration } from '../../admin/format/text.ts';
import type { Overview } from '../../admin/scan/overview.ts';
import { Headline, Name, Table } from './parts.tsx';
import { EmptyList } from './whereabouts.tsx';

export function OutboxesView({ overview: { outboxes } }: { readonly overview: Overview }) {
  return (
    <>
      <Headline title="Outboxes">
        <p>Messages that have committed, and haven’t reached their queue yet.</p>
      </Headline>
      {outboxes.length === 0 ? (
        <EmptyList code="outbox(holdfast, 'emails').send(tx, email);">
          No outboxes yet. To send a message if its transaction commits:
        </EmptyList>
      ) : (
        <Table
          title="Outboxes"
          columns={{ Outbox: '', State: '', Due: 'short', Later: 'wide short' }}
        >
          {outboxes.map((outbox) => (
            <tr key={outbox.name} class="wrapping">
              <td>
                <Name text={outbox.name} />
              </td>
              <td>
                <span class={outbox.health === 'ok' ? 'badge good' : 'badge bad'}>
                  {outbox.health}
                </span>
                <small>{adviseOnOutbox(outbox)}</small>
              </td>
              <td>
                {outbox.due.toLocaleString()}
                {outbox.due > 0 && <small>for up to {duration(outbox.oldestMs)}</small>}
                <small class="narrow">{outbox.later.toLocaleString()} later</small>
              </td>
              <td class="wide">{outbox.later.toLocaleString()}</td>
            </tr>
          ))}
        </Table>
      )}
    </>
  );
}
