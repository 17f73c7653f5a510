import { isDeepStrictEqual } from 'node:util';
import type { KeySelector } from '../../../../../src/coordination/arguments.ts';
import { CoordinationRefused, type Coordinator, type Lease } from '../../../../../src/coordination/index.ts';
import type { Participant } from '../participant.ts';
import { type Entries, type ModelState, select } from './store-model.ts';

/** Some keys are prefixes of others, and the last two sort differently in UTF-8 and in UTF-16. */
const KEYS = ['a', 'a', 'a\0', 'ab', 'b', '\uffee', '\u{1f600}'];

export const LINEARIZABLE = { consistency: 'linearizable' } as const;

/** An answer is not the one that the model predicts. */
export class Difference extends Error {}

/**
 * A series of calls on keys, leases and a lock that nothing else uses, so that the model can predict every answer. It
 * ends with the first call that a fault makes fail, because such a call may still take effect at any time.
 */
export class Episode implements ModelState {
  readonly participant: Participant;
  readonly coordinator: Coordinator<unknown>;
  /** The prefix of the keys, and the name of the lock. */
  readonly name: string;
  /** The keys after each revision that changed them. */
  readonly history: { readonly revision: number; readonly entries: Entries }[] = [];
  /** The leases that have not been revoked. */
  readonly leases = new Map<number, Lease>();
  readonly allLeaseIds: number[] = [];
  readonly allTokens: number[] = [];
  heldTokens: readonly number[] = [];

  constructor(participant: Participant) {
    this.participant = participant;
    this.coordinator = participant.coordinator as Coordinator<unknown>;
    this.name = `${participant.newId()}/`;
  }

  get entries(): Entries {
    return this.history.at(-1)?.entries ?? [];
  }

  /** Records the keys after a write. Other participants write too, so only the order of revisions is predictable. */
  advance(revision: number, entries: Entries): void {
    if (isDeepStrictEqual(select(entries, {}), select(this.entries, {}))) return;
    this.expect(
      ['a write has a new revision', revision],
      revision > (this.history.at(-1)?.revision ?? 0),
      true,
    );
    this.history.push({ revision, entries });
  }

  /** @throws Difference */
  expect(call: readonly unknown[], actual: unknown, expected: unknown): void {
    if (!isDeepStrictEqual(actual, expected))
      throw new Difference(`${show(call)} gave ${show(actual)}, but the model has ${show(expected)}`);
    this.participant.record({ kind: 'compared', difference: null });
  }

  anyKey(): string {
    return this.name + this.participant.pick(KEYS);
  }

  anySelector(): KeySelector {
    const [key, to] = [this.anyKey(), this.anyKey()];
    return this.participant.pick([{ key }, { prefix: key }, { prefix: this.name }, { from: key, to }]);
  }

  anyValue(): unknown {
    return this.participant.pick([0, 1, -1.5, '', '1', '\uffee', '\u{1f600}', null, false, { list: [1] }]);
  }

  /** Often returns null, and sometimes a lease that was revoked. */
  anyLease(): number | null {
    return this.participant.pick([null, null, ...this.leases.keys(), ...this.allLeaseIds.slice(-2)]);
  }
}

/** Resolves with the call's result, or with the reason for its refusal. */
export function orRefusal<Result>(call: Promise<Result>): Promise<Result | string> {
  return call.catch((error: unknown) =>
    error instanceof CoordinationRefused ? error.reason : Promise.reject(error),
  );
}

function show(value: unknown): string {
  return String(JSON.stringify(value)).slice(0, 600);
}
