import { readFile } from 'node:fs/promises';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { AnyStateMachine } from '../../../lab/index.ts';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import {
  CommandRefused,
  hooks,
  type QueryContext,
  type StateCommit,
  type StateMachineHooks,
  type TimedMeta,
} from '../../../src/index.ts';
import { briefly } from './briefly.ts';
import { FileCounters } from './file-counters.ts';

const run = (stateMachine: () => AnyStateMachine, more: object = {}) =>
  briefly({ stateMachine, commands: fc.constant('a'), seed: 1, runs: 0, ...more } as never);

class Revisions {
  revision = 0;
  waiters: (() => void)[] = [];

  apply(): number {
    this.revision += 1;
    for (const wake of this.waiters.splice(0)) wake();
    return this.revision;
  }

  async query(ahead: number): Promise<unknown> {
    const from = this.revision;
    while (this.revision < from + ahead) await new Promise<void>((wake) => this.waiters.push(wake));
    return [from, this.revision];
  }
}

describe('underFaults with queries that wait', () => {
  const queries = fc.constantFrom(0, 1, 3, 1_000_000);

  it('accepts queries that later commands answer, and ignores the field that holds them', async () => {
    await expect(run(() => new Revisions(), { queries })).resolves.toMatchObject({ sequences: 1 });
  });

  it('keeps sending commands while queries wait in a cluster', async () => {
    const { commands } = await run(() => new Revisions(), {
      queries,
      replay: withRelease('cluster:1:1000'),
      faults: [],
    });
    expect(commands).toBeGreaterThan(40);
  });

  it('still reports a query that waits for I/O', async () => {
    class ReadsFile extends Revisions {
      override async query(): Promise<unknown> {
        for (let reads = 0; reads < 5; reads += 1) await readFile('package.json');
        return 0;
      }
    }
    await expect(run(() => new ReadsFile())).rejects.toMatchObject({ kind: 'waits' });
  });

  it('passes a signal that it aborts, and warns if no command answers a query', async () => {
    const signals: AbortSignal[] = [];
    const create = () => ({
      [hooks]: { querySignal: true },
      apply: () => null,
      query(_: number, { signal }: QueryContext): Promise<never> {
        signals.push(signal);
        return new Promise(() => {});
      },
    });
    const { warnings } = await run(create, { queries });
    expect(warnings).toContainEqual(expect.stringMatching(/no command answered one/));
    expect(new Set(signals.splice(0).map(({ aborted }) => aborted))).toEqual(new Set([true]));
    await run(create, { queries, replay: withRelease('cluster:1:200'), faults: [] });
    // The signals of the replicas are those that underFaults has not aborted itself.
    expect(signals.some(({ reason }) => reason?.name !== 'AbortError')).toBe(true);
  });

  it('accepts a waiting query of a persistent state machine', async () => {
    class Watched extends FileCounters {
      readonly #waiters: (() => void)[] = [];
      override readonly [hooks]: StateMachineHooks = { persistence: this, querySignal: true };
      override async commit(commit: StateCommit): Promise<void> {
        await super.commit(commit);
        for (const wake of this.#waiters.splice(0)) wake();
      }
      override query(): Promise<unknown> {
        return new Promise<void>((wake) => this.#waiters.push(wake)).then(() => super.query());
      }
    }
    const { commands } = await run(() => new Watched(), { replay: withRelease('cluster:1:300'), faults: [] });
    expect(commands).toBeGreaterThan(5);
  });
});

describe('underFaults compares timers and events', () => {
  const timed =
    (apply: (meta: TimedMeta) => unknown, more: StateMachineHooks = {}) =>
    () => ({
      apply: (_: unknown, meta: TimedMeta) => void apply(meta),
      query: () => null,
      [hooks]: { events: { log: {} }, timers: { fire() {} }, ...more },
    });

  it.each([
    [timed(({ emit }) => emit('log', Date.now())), 'time-or-chance', /the history of events differs/],
    [
      timed(({ timers }) => timers.set('t', 1e12 * Math.random())),
      'time-or-chance',
      /the set of pending timers differs/,
    ],
    [
      timed(() => {}, { clusterChanged: ({ emit }) => void emit('other', 1) }),
      'throws',
      /clusterChanged\(\) threw/,
    ],
  ])('and reports mistake %#', async (create, kind, message) => {
    await expect(run(create)).rejects.toMatchObject({ kind, message: expect.stringMatching(message) });
  });
});

it('underFaults accepts a state machine with timers that refuses every command', async () => {
  const create = () => ({
    apply(): never {
      throw new CommandRefused('no');
    },
    query: () => null,
    [hooks]: { timers: { fire() {} } },
  });
  await expect(run(create, { gaps: ['apply()'] })).resolves.toMatchObject({ sequences: 1 });
});

describe('underFaults says that it tested little', () => {
  it('if nothing shows the stored state, in the report and as a process warning', async () => {
    class Opaque extends FileCounters {
      override query(): null {
        return null;
      }
    }
    const emitted: string[] = [];
    const listener = ({ message }: Error): void => void emitted.push(message);
    process.on('warning', listener);
    const { warnings } = await run(() => new Opaque());
    await new Promise((resolve) => process.nextTick(resolve));
    process.off('warning', listener);
    expect(emitted).toContainEqual(expect.stringMatching(/tested little: no command made a visible/));
    expect(warnings).toContainEqual(expect.stringMatching(/no command made a visible change/));
  });
});
