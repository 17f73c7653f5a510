import type { NodeId } from '../../../../src/raft/identity.ts';
import { formatMoment } from '../../../../src/tooling/quantities.ts';
import { brief } from '../calls.ts';

/** A value that a mirror has returned for a key, or that a watch has delivered. */
export interface Sighting {
  readonly source: 'mirror' | 'watch';
  readonly key: string;
  /** Undefined if the key is absent, or was deleted. */
  readonly value: unknown;
}

interface Recorded {
  readonly instance: NodeId;
  readonly value: unknown;
  readonly text: string;
  readonly atMs: number;
  /** A mirror may be read in a loop, so equal answers in a row share one record. */
  lastAtMs: number;
}

const KEYS_MAX = 3;
const SHOWN_PER_KEY = 8;

/**
 * Records what the instances have learned about keys without a call to the cluster. No fault can aim at such a moment, so it is
 * not a call, but it often explains a stale value.
 */
export class KeySightings {
  readonly #byKey = new Map<string, Recorded[]>();
  readonly #lastRead = new Map<string, Recorded>();

  record(instance: NodeId, { source, key, value }: Sighting, atMs: number): void {
    const last = source === 'mirror' ? this.#lastRead.get(`${instance} ${key}`) : undefined;
    if (last !== undefined && Object.is(last.value, value)) {
      last.lastAtMs = atMs;
      return;
    }
    const [verb, absent] = source === 'mirror' ? ['returned', 'nothing'] : ['delivered', 'a deletion'];
    const text = `a ${source} ${verb} ${value === undefined ? absent : brief(value)} for ${brief(key)}`;
    const recorded = { instance, value, text, atMs, lastAtMs: atMs };
    if (!this.#byKey.has(key)) this.#byKey.set(key, []);
    this.#byKey.get(key)?.push(recorded);
    if (source === 'mirror') this.#lastRead.set(`${instance} ${key}`, recorded);
  }

  /** Returns the recorded keys that a message names. */
  keysIn(message: string): string[] {
    return [...this.#byKey.keys()].filter((key) => names(message, key)).slice(0, KEYS_MAX);
  }

  /** Returns the last sightings of each key that a message names. */
  describe(message: string): Pick<Recorded, 'instance' | 'atMs' | 'text'>[] {
    return this.keysIn(message)
      .flatMap((key) => (this.#byKey.get(key) as Recorded[]).slice(-SHOWN_PER_KEY))
      .map(({ instance, text, atMs, lastAtMs }) => ({
        instance,
        atMs,
        text: `on ${instance}, ${text}${lastAtMs > atMs ? `, and did so until ${formatMoment(lastAtMs)}` : ''}`,
      }));
  }
}

/** The key `seats/1` is not named by a message about `seats/12` or `all-seats/1`. */
function names(message: string, key: string): boolean {
  if (key === '' || !message.includes(key)) return false;
  const escaped = RegExp.escape(key);
  return new RegExp(`(?<![\\w/-])${escaped}(?![\\w/-])`).test(message);
}
