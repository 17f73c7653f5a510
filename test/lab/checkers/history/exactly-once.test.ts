import { describe, expect, it } from 'vitest';
import type { WorldObservation } from '../../../../lab/worlds/checkers/checker.ts';
import { AcknowledgedWrites } from '../../../../lab/worlds/checkers/history/acknowledged-writes.ts';
import { ExactlyOnce } from '../../../../lab/worlds/checkers/history/exactly-once.ts';
import type { KvResult } from '../../../../lab/worlds/workload/history.ts';
import { History } from '../../../../lab/worlds/workload/history.ts';
import type { KvCommand } from '../../../../lab/worlds/workload/kv.ts';
import { msgpackCodec } from '../../../../src/common/codec/command-codec.ts';
import type { SessionOutcome } from '../../../../src/common/sessions/session-outcome.ts';
import { encodeSessionRecord } from '../../../../src/common/sessions/session-record.ts';

const codec = msgpackCodec<unknown>();
const write = (value: number): KvCommand => ({ kind: 'write', key: 'k', value });

/** Feeds the checkers with the entries of one session as replicas apply them. */
class SessionFixture {
  readonly history = new History();
  readonly checkers = [
    new ExactlyOnce({
      history: this.history,
      decodeCommand: (payload) => codec.decode(payload),
      decodeResult: (result) => codec.decode(result),
      digestOf: (replica) => ({ appliedIndex: this.#lastCommandIndex.get(replica) ?? 0 }),
    }),
    new AcknowledgedWrites(this.history, (payload) => codec.decode(payload)),
  ] as const;
  readonly violations: (string | undefined)[] = [undefined, undefined];
  /** For each replica, the index of the last entry whose command reached the state machine. */
  readonly #lastCommandIndex = new Map<string, number>();

  /**
   * @param takesEffect - Whether the command reaches the state machine. Default: true if the outcome is
   *   `executed`.
   */
  applied(
    replica: string,
    index: number,
    value: number,
    outcome: SessionOutcome,
    takesEffect = outcome.kind === 'executed',
  ): this {
    if (takesEffect) this.#lastCommandIndex.set(replica, index);
    const payload = encodeSessionRecord(
      {
        kind: 'command',
        id: { index: 1, salt: '0'.repeat(16) },
        sequence: value,
        lowestUnanswered: 1,
        command: codec.encode(write(value)),
      },
      0,
    );
    const entry = { kind: 'session', index, term: 1, payload } as const;
    return this.#observe({
      atMs: index,
      replica,
      kind: 'replica',
      observation: { kind: 'applied', entry, result: outcome },
    });
  }

  /** Reports that a replica applied a write that was sent without a session. */
  appliedWithoutSession(replica: string, index: number, value: number): this {
    const entry = { kind: 'command', index, term: 1, payload: codec.encode(write(value)) } as const;
    const observation = { kind: 'applied', entry, result: { kind: 'write', index } } as const;
    return this.#observe({ atMs: index, replica, kind: 'replica', observation });
  }

  /** Records a client's write of this value, and its outcome, in the history. */
  client(value: number, ending: KvResult | 'failed' | 'unknown'): this {
    const operation = this.history.call(0, { kind: 'write', key: 'k', value }, 0);
    if (ending === 'failed') this.history.failed(operation, 'NotLeader', 1);
    else if (ending === 'unknown') this.history.unknown(operation, 'OutcomeUnknown', 1);
    else this.history.ok(operation, ending, 1);
    return this;
  }

  /**
   * The message of the first exactly-once violation, including the end-of-run check. Null if there is none.
   */
  get message(): string | null {
    return this.violations[0] ?? this.checkers[0].finish();
  }

  #observe(world: WorldObservation): this {
    for (const [at, checker] of this.checkers.entries()) {
      this.violations[at] ??= checker.observe(world) ?? undefined;
    }
    return this;
  }
}

const result = (index: number): Uint8Array => codec.encode({ kind: 'write', index });
const executed = (index: number): SessionOutcome => ({
  kind: 'executed',
  result: result(index),
  answer: { kind: 'result', value: { kind: 'write', index } },
});
const repeated = (index: number): SessionOutcome => ({
  kind: 'repeated',
  result: result(index),
  isRefusal: false,
  index,
});
const refused = (reason: 'session-gone' | 'acknowledged'): SessionOutcome => ({
  kind: 'refused',
  reason,
  why: 'so',
});

describe('the checker that session commands execute exactly once accepts', () => {
  it('a retry that is answered with the first result on every replica', () => {
    const fixture = new SessionFixture();
    for (const replica of ['n1', 'n2'])
      fixture.applied(replica, 5, 7, executed(5)).applied(replica, 6, 7, repeated(5));
    fixture.client(7, { kind: 'write', index: 5 });
    expect(fixture.message).toBeNull();
    expect(fixture.violations[1]).toBeUndefined();
  });

  it('commands with an unknown outcome whether or not they were applied, and a failed command that was not applied', () => {
    const fixture = new SessionFixture().applied('n1', 5, 7, executed(5));
    fixture.client(7, 'unknown').client(8, 'unknown').client(9, 'failed');
    expect(fixture.message).toBeNull();
  });

  it('a retried command that the session refuses instead of executing it again', () => {
    const fixture = new SessionFixture()
      .applied('n1', 5, 7, executed(5))
      .applied('n1', 6, 7, refused('session-gone'));
    expect(fixture.client(7, 'unknown').message).toBeNull();
  });
});

describe('the checker that session commands execute exactly once', () => {
  it.each<[string, (fixture: SessionFixture) => SessionFixture, RegExp]>([
    [
      'a command that takes effect twice on the same replica',
      (fixture) => fixture.applied('n1', 5, 7, executed(5)).applied('n1', 6, 7, executed(6)),
      /^the command that sets k to 7 took effect twice: as entry 5 and, on n1, as entry 6$/,
    ],
    [
      'a command that takes effect again, at a later index, on another replica',
      (fixture) => fixture.applied('n1', 5, 7, executed(5)).applied('n2', 6, 7, executed(6)),
      /took effect twice: as entry 5 and, on n2, as entry 6$/,
    ],
    [
      'a session table that reports a repeat while the command takes effect again',
      (fixture) => fixture.applied('n1', 5, 7, executed(5)).applied('n1', 6, 7, repeated(5), true),
      /^n1, at entry 6, reports the outcome repeated, but its state machine received a command$/,
    ],
    [
      'a session table that reports an execution that never reached the state machine',
      (fixture) => fixture.applied('n1', 5, 7, executed(5), false),
      /reports the outcome executed, but its state machine received no command$/,
    ],
    [
      'a retry that is answered with a result different from the first',
      (fixture) => fixture.applied('n1', 5, 7, executed(5)).applied('n1', 6, 7, repeated(6)),
      /answered .* with \{"kind":"write","index":6\}; its first result was .*"index":5\}, from entry 5$/,
    ],
    [
      'a retry that is answered although the command was never executed',
      (fixture) => fixture.applied('n1', 6, 7, repeated(5)),
      /but no replica ever applied it$/,
    ],
    [
      'a replica that refuses an entry that another replica executed',
      (fixture) => fixture.applied('n1', 5, 7, executed(5)).applied('n2', 5, 7, refused('session-gone')),
      /^n2, at entry 5, reports the outcome refused \(session-gone\), but n1 reported executed$/,
    ],
    [
      'replicas that refuse the same entry for different reasons',
      (fixture) =>
        fixture.applied('n1', 5, 7, refused('acknowledged')).applied('n2', 5, 7, refused('session-gone')),
      /reports the outcome refused \(session-gone\), but n1 reported refused \(acknowledged\)$/,
    ],
    [
      'an acknowledged command that never took effect',
      (fixture) => fixture.client(7, { kind: 'write', index: 5 }),
      /was acknowledged, but no replica applied it$/,
    ],
    [
      'a client response that differs from the first result',
      (fixture) => fixture.applied('n1', 5, 7, executed(5)).client(7, { kind: 'write', index: 6 }),
      /returned \{"kind":"write","index":6\}; its first result was/,
    ],
    [
      'a command that took effect although it was reported as failed',
      (fixture) => fixture.applied('n1', 5, 7, executed(5)).client(7, 'failed'),
      /was reported as having no effect, but n1 applied it as entry 5$/,
    ],
  ])('reports a violation for %s', (_what, feed, message) => {
    expect(feed(new SessionFixture()).message).toMatch(message);
  });
});

it('the acknowledged-writes checker reports a session command that is executed at two log indexes', () => {
  const twice = new SessionFixture().applied('n1', 5, 7, executed(5)).applied('n2', 6, 7, executed(6));
  expect(twice.violations[1]).toMatch(/was applied twice: as entry 5 and, on n2, as entry 6$/);
});

it('the exactly-once checker ignores writes that were made without a client session', () => {
  const result = { kind: 'write', index: 3 } as const;
  expect(new SessionFixture().client(7, result).message).toMatch(
    /was acknowledged, but no replica applied it$/,
  );
  expect(new SessionFixture().appliedWithoutSession('n1', 3, 7).client(7, result).message).toBeNull();
});
