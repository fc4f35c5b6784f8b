import type {
  Hint,
  HintSubscriber,
  HintTopic,
  HintTransport,
} from '../../../lib/core/runtime/hints.ts';

/**
 * Hints between the instances of one process. Always connected. A hint reaches every subscriber,
 * also in the instance that published it, before `publish` returns.
 */
export class LocalHints implements HintTransport {
  readonly #subscribers = new Map<string, Set<HintSubscriber>>();

  subscribe(topic: HintTopic, subscriber: HintSubscriber): () => void {
    const key = keyOf(topic);
    const subscribers = this.#subscribers.get(key) ?? new Set();
    this.#subscribers.set(key, subscribers.add(subscriber));
    subscriber.onConnected();
    return () => {
      subscribers.delete(subscriber);
      const isLast = subscribers.size === 0 && this.#subscribers.get(key) === subscribers;
      if (isLast) this.#subscribers.delete(key);
    };
  }

  publish(hint: Hint): void {
    for (const subscriber of [...(this.#subscribers.get(keyOf(hint)) ?? [])]) {
      subscriber.onHint(hint);
    }
  }

  /** Number of topics with at least one subscriber. */
  get topics(): number {
    return this.#subscribers.size;
  }
}

function keyOf({ namespace, kind, name }: HintTopic): string {
  return JSON.stringify([namespace, kind, name]);
}
