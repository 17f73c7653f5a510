import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { parseScenario, StateMachineAtFault, underFaults } from '../../../lab/index.ts';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import { underFaultsWithin } from '../../../lab/user-tests/under-faults/under-faults.ts';
import type { ApplyMeta } from '../../../src/index.ts';
import { CommandRefused, InvalidOptions } from '../../../src/index.ts';
import { textOf } from '../../support/chunks.ts';
import { sendMail } from './mail.ts';

vi.mock('./mail.ts', () => ({ sendMail: vi.fn() }));

const numbers = fc.nat(9);
const quick = { commands: numbers, seed: 7, runs: 2 };

/** A correct state machine that sums its commands and supports snapshots. */
class Sum {
  total = 0;
  apply(command: number, _meta?: ApplyMeta): unknown {
    this.total += command;
    return this.total;
  }
  query(): unknown {
    return this.total;
  }
  snapshot(): Iterable<Uint8Array> {
    return [Buffer.from(`${this.total}`)];
  }
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.total = Number(await textOf(chunks));
  }
}

const kindOf = async (stateMachine: () => Sum, more: object = {}): Promise<string | null> =>
  underFaultsWithin({ stateMachine, ...quick, ...more }, { sequences: 24 }).then(
    () => null,
    (error: unknown) => (error instanceof StateMachineAtFault ? error.kind : String(error)),
  );

describe('underFaults accepts a state machine', () => {
  it.each<[string, () => Sum, object?]>([
    [
      'that returns nothing from apply()',
      () =>
        new (class extends Sum {
          override apply(command: number) {
            super.apply(command);
          }
        })(),
    ],
    [
      'that uses the log position of a command and refuses some commands',
      () =>
        new (class extends Sum {
          override apply(command: number, meta: ApplyMeta) {
            if (command === 0) throw new CommandRefused('nothing to add');
            return [super.apply(command), meta.index, meta.term];
          }
        })(),
    ],
    [
      'whose query throws CommandRefused',
      () =>
        new (class extends Sum {
          override query() {
            throw new CommandRefused('not here', { total: this.total });
          }
        })(),
    ],
    [
      'whose query returns the current time',
      () =>
        new (class extends Sum {
          override query() {
            return [this.total, Date.now()];
          }
        })(),
    ],
    [
      'that returns an Error, an undefined field and negative zero',
      () =>
        new (class extends Sum {
          last: unknown = { of: undefined };
          override apply(command: number) {
            super.apply(command);
            return { error: new Error(`${command}`), of: undefined, zero: -0 };
          }
          override async restore(chunks: AsyncIterable<Uint8Array>) {
            await super.restore(chunks);
            this.last = Object.create(null);
          }
        })(),
    ],
    [
      'that compares the constructor of a date with the global Date',
      () =>
        new (class extends Sum {
          override apply(command: number) {
            return [super.apply(command), new Date(0).constructor === Date];
          }
        })(),
    ],
    [
      'that sets timers that change nothing or are cleared',
      () =>
        new (class extends Sum {
          override apply(command: number) {
            setImmediate(() => this.total.toFixed());
            clearTimeout(setTimeout(() => this.apply(1), 5));
            return super.apply(command);
          }
        })(),
    ],
    [
      'with a field that is undefined until the first command and is included in snapshots',
      () =>
        new (class extends Sum {
          last: number | undefined;
          override apply(command: number) {
            this.last = command;
            return super.apply(command);
          }
          override snapshot() {
            return [Buffer.from(JSON.stringify({ total: this.total, last: this.last }))];
          }
          override async restore(chunks: AsyncIterable<Uint8Array>) {
            const { total, last } = JSON.parse(await textOf(chunks));
            this.total = total;
            this.last = last;
          }
        })(),
    ],
    [
      'whose query mutates its argument',
      () =>
        new (class extends Sum {
          override query(words: string[] = []) {
            const read: unknown[] = [];
            while (words.length > 0) read.push(words.pop());
            return read;
          }
        })(),
      { queries: fc.array(fc.constantFrom('a', 'b'), { minLength: 1 }) },
    ],
    [
      'whose query returns its start time and a real clock reading',
      () =>
        new (class extends Sum {
          #since = Date.now();
          override query() {
            return [this.total, this.#since, process.hrtime.bigint()];
          }
        })(),
    ],
    [
      'whose Uint8Array field is restored as a Buffer',
      () =>
        new (class extends Sum {
          bytes = new Uint8Array(2);
          override async restore(chunks: AsyncIterable<Uint8Array>) {
            await super.restore(chunks);
            this.bytes = Buffer.alloc(2);
          }
        })(),
    ],
    [
      'that counts its snapshots and records when it was restored',
      () =>
        new (class extends Sum {
          snapshots = 0;
          restoredAt = new Date(0);
          override snapshot() {
            this.snapshots += 1;
            return super.snapshot();
          }
          override async restore(chunks: AsyncIterable<Uint8Array>) {
            await super.restore(chunks);
            this.restoredAt = new Date();
          }
        })(),
    ],
    ['in a cluster of two replicas', () => new Sum(), { replicas: 2, runs: 4, timeMs: 3_000 }],
  ])('%s', async (_what, make, more) => {
    expect(await kindOf(make, more)).toBeNull();
  });
});

const STATUS = { open: { rank: 1 }, closed: { rank: 2 } };

describe('with a buggy state machine, underFaults', () => {
  it('undoes its deliberate mutation of a shared constant that the state machine returned as a result', async () => {
    class Labelled extends Sum {
      override apply(command: number) {
        super.apply(command);
        return command % 2 === 0 ? STATUS.open : STATUS.closed;
      }
      // Mutating a result of `apply` changes the result of this query.
      override query() {
        return JSON.stringify(STATUS);
      }
    }
    await kindOf(() => new Labelled());
    expect(STATUS).toEqual({ open: { rank: 1 }, closed: { rank: 2 } });
  });

  it('reports a call to a mocked function as a side effect', async () => {
    class Sending extends Sum {
      override apply(command: number) {
        sendMail(`${command}`);
        return super.apply(command);
      }
    }
    expect(await kindOf(() => new Sending())).toBe('effect-outside');
  });

  it('reports an apply() that compares the clock with a deadline in the near future', async () => {
    const expiresAt = Date.now() + 3_600_000;
    class Coupon extends Sum {
      override apply(command: number) {
        return Date.now() > expiresAt ? 'expired' : super.apply(command);
      }
    }
    expect(await kindOf(() => new Coupon())).toBe('time-or-chance');
  });

  class Named extends Sum {
    name = 'é';
    override snapshot(): Iterable<Uint8Array> {
      return [Buffer.from(JSON.stringify([this.total, this.name]))];
    }
    override async restore(chunks: AsyncIterable<Uint8Array>) {
      // The bug: each chunk is decoded by itself.
      let text = '';
      for await (const chunk of chunks) text += Buffer.from(chunk).toString();
      [this.total, this.name] = JSON.parse(text);
    }
  }
  it.each<[string, () => Sum, RegExp]>([
    [
      'reports a timer that changes the state later',
      () =>
        new (class extends Sum {
          override apply(command: number) {
            setTimeout(() => {
              this.total = 0;
            });
            return super.apply(command);
          }
        })(),
      /apply\(\) sets a timer, at .*apply.*unusual-machines\.long\.test\.ts:\d+.* which changes `total` later/,
    ],
    [
      'reports a refused command that changed private state',
      () =>
        new (class extends Sum {
          #left = 20;
          override apply(command: number) {
            this.#left -= command;
            if (this.#left < 0) throw new CommandRefused('nothing is left');
            return this.#left;
          }
          override query() {
            return this.#left;
          }
        })(),
      /was refused after it had already changed .*: validate the command before changing any state/,
    ],
    [
      'reports a query that increments a counter',
      () =>
        new (class extends Sum {
          asked = 0;
          override query() {
            this.asked += 1;
            return this.total;
          }
        })(),
      /query\(\) changes `asked`/,
    ],
    [
      'reports a restore that does not await its reads',
      () =>
        new (class extends Sum {
          override async restore(chunks: AsyncIterable<Uint8Array>) {
            void textOf(chunks).then((text) => {
              this.total = Number(text);
            });
          }
        })(),
      /restore\(\) finished before it had read all of a snapshot/,
    ],
    [
      'reports a restore that reads only the first chunk',
      () =>
        new (class extends Sum {
          override async restore(chunks: AsyncIterable<Uint8Array>) {
            for await (const chunk of chunks) {
              this.total = Number(Buffer.from(chunk).toString());
              break;
            }
          }
        })(),
      /restore\(\) finished before it had read all of a snapshot/,
    ],
    [
      'reports a restore that splits multi-byte characters',
      () => new Named(),
      /a snapshot after \d+ commands? does not restore `name`/,
    ],
    [
      'reports a snapshot that returns a string instead of bytes',
      () =>
        new (class extends Sum {
          override snapshot() {
            return `${this.total}` as never;
          }
        })(),
      /snapshot\(\) returned '\d' as a chunk, but chunks must be bytes/,
    ],
    [
      'reports a snapshot that returns nothing',
      () => Object.assign(new Sum(), { snapshot: () => undefined as never }),
      /snapshot\(\) returned nothing: is a `return` missing\?/,
    ],
    [
      'reports a snapshot that returns a promise',
      () => Object.assign(new Sum(), { snapshot: async () => [] as never }) as never,
      /snapshot\(\) returned a promise, but must return its chunks synchronously/,
    ],
  ])('%s', async (_what, stateMachine, pattern) => {
    await expect(underFaults({ stateMachine, ...quick })).rejects.toThrow(pattern);
  });

  it('reports a snapshot that throws', async () => {
    class Broken extends Sum {
      override snapshot(): Iterable<Uint8Array> {
        return [Buffer.from(JSON.stringify({ total: BigInt(this.total) }))];
      }
    }
    expect(await kindOf(() => new Broken())).toBe('snapshot-forgets');
  });
});

describe('the setup of underFaults', () => {
  it('rejects invalid options and lists every problem', async () => {
    const options = { ...quick, commands: 7, faults: ['crsh'], timeMs: '2s', invariants: () => true };
    const refused = await underFaults(options as never).catch((error: unknown) => error);
    expect(refused).toBeInstanceOf(InvalidOptions);
    for (const problem of [
      'stateMachine: expected a function',
      'commands: expected a fast-check arbitrary',
      'faults: expected a list of crash',
      'timeMs: expected an integer from 1',
      'invariants is not an option; did you mean invariant?',
    ])
      expect(String(refused)).toContain(problem);
    await expect(underFaults(undefined as never)).rejects.toThrow(/an object with at least `stateMachine`/);
  });

  it('rejects unusable stateMachine and invariant functions, such as async ones or one that reuses an instance', async () => {
    const one = new Sum();
    expect(await kindOf(() => one)).toMatch(
      /^TypeError: stateMachine: the function returned the same object twice/,
    );
    expect(await kindOf(() => new Sum(), { invariant: async () => false })).toMatch(
      /^TypeError: invariant: the function returned a promise/,
    );
    expect(await kindOf(() => new Sum(), { invariant: (sum: Sum) => (sum.total += 1) })).toMatch(
      /^TypeError: invariant: the function changes `total`/,
    );
    expect(await kindOf((async () => new Sum()) as never)).toMatch(
      /stateMachine: expected the function to return an object with apply\(\) and query\(\), found a promise/,
    );
  });

  it('leaves installed fake timers in place', async () => {
    vi.useFakeTimers({ now: 5, toFake: ['Date'] });
    try {
      await kindOf(() => new Sum(), { timeMs: 200, runs: 0 });
      expect(Date.now()).toBe(5);
    } finally {
      vi.useRealTimers();
    }
  });
});

it('underFaults finishes under fake timers', async () => {
  vi.useFakeTimers();
  try {
    const { clusters } = await underFaults({ stateMachine: () => new Sum(), commands: numbers, runs: 1 });
    expect(clusters).toBeGreaterThan(0);
  } finally {
    vi.useRealTimers();
  }
});

it('a state machine that busy-waits on the clock also terminates in a simulated cluster', async () => {
  class Busy extends Sum {
    override apply(command: number) {
      for (const until = performance.now() + 1; performance.now() < until;);
      return super.apply(command);
    }
  }
  const tried = await underFaults({
    stateMachine: () => new Busy(),
    gaps: ['performance.now()'],
    commands: numbers,
    seed: 1,
    runs: 1,
  });
  expect(tried.commands).toBeGreaterThan(0);
});

it('clients send commands throughout a long scenario', async () => {
  const scenario = parseScenario({
    text: 'duration: 20s\ntimeline: [{at: 15s, for: 2s, crash: leader}]',
    file: 'long.yaml',
  });
  // Use a class instance, because changing captured plain data would be reported as a side effect.
  const seen = new (class {
    from = Number.POSITIVE_INFINITY;
    to = 0;
  })();
  class Counting extends Sum {
    override apply(command: number) {
      // All clocks in a cluster start near this time, far from the clocks of standalone instances.
      const now = Date.now();
      if (Math.abs(now - 1_767_225_600_000) < 3_600_000) {
        seen.from = Math.min(seen.from, now);
        seen.to = Math.max(seen.to, now);
      }
      return super.apply(command);
    }
  }
  await underFaults({
    stateMachine: () => new Counting(),
    ...quick,
    commands: numbers,
    scenario,
    gaps: ['Date.now()'],
    replay: withRelease('cluster:7'),
    state: ({ total }) => total,
  });
  expect(seen.to - seen.from).toBeGreaterThan(17_000);
});
