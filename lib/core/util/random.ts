import { randomFillSync } from 'node:crypto';
import { host } from './host.ts';

/** Source of randomness. Injected like the clock, so that a seed reproduces a whole run. */
export interface Random {
  /** Returns a number in [0, 1). */
  fraction(): number;

  /**
   * Returns an id that no other process will ever produce: 120 random bits as 20 URL-safe
   * characters. Ownership of locks depends on its uniqueness.
   */
  id(): string;
}

export const ID_LENGTH = 20;
export const ID_ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';

// Filled by `node:crypto`, which signing has loaded anyway. WebCrypto would slow a cold start.
const bytes = new Uint8Array(ID_LENGTH);

/** The platform's source of randomness, with a cryptographic generator for ids. */
export const systemRandom: Random = {
  fraction: () => Math.random(),
  id() {
    let id = '';
    // Never draw ahead: every copy of a snapshot would produce the same ids.
    for (const byte of randomFillSync(bytes)) {
      // With 64 characters in the alphabet, the low six bits pick one without bias.
      id += ID_ALPHABET.charAt(byte & 63);
    }
    return id;
  },
};

/** Returns the default for an instance. All copies of a snapshot share the state of `Math.random`. */
export function platformRandom(): Random {
  if (!host.platform().snapshots) return systemRandom;
  const fraction = () => new DataView(randomFillSync(bytes).buffer).getUint32(0) / 2 ** 32;
  return { ...systemRandom, fraction };
}
