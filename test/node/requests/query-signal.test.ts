import { describe, expect, it } from 'vitest';
import { Closed, hooks, type QueryContext, type StateMachine } from '../../../src/index.ts';
import { VirtualClient } from '../../client/virtual-client.ts';
import { withStreams } from '../subscriptions/streams.ts';

/** Answers the query `next` with the next command, and any other query at once. */
class Waiting implements StateMachine<number, number, string, number> {
  readonly waiters = new Set<(value: number) => void>();
  readonly contexts: QueryContext[];

  constructor(contexts: QueryContext[]) {
    this.contexts = contexts;
  }

  readonly [hooks] = { querySignal: true };

  apply(value: number): number {
    for (const wake of this.waiters) wake(value);
    return value;
  }

  query(query: string, context: QueryContext): number | Promise<number> {
    this.contexts.push(context);
    return query === 'next' ? new Promise((resolve) => this.waiters.add(resolve)) : 0;
  }
}

describe.each(['node', 'client'] as const)('the signal of a query from a %s', (where) => {
  it('is aborted by an abort, a timeout and a close, but not by an answer', () => {
    const contexts: QueryContext[] = [];
    return withStreams(
      () => ({ stateMachine: new Waiting(contexts) }),
      async ({ cluster, leader, follower, sleep }) => {
        const caller = where === 'node' ? follower : new VirtualClient(cluster, ['a', 'b', 'c']).client;
        const aborted = (): boolean[] => contexts.map(({ signal }) => signal.aborted);
        const answered = caller.read('next');
        await cluster.until(() => contexts.length === 1);
        await caller.read('now');
        await leader.propose(5);
        expect(await answered).toBe(5);

        const controller = new AbortController();
        const reads = Promise.allSettled(
          [{ signal: controller.signal }, { timeoutMs: 1000 }, {}].map((options) =>
            caller.read('next', options),
          ),
        );
        await sleep(100);
        expect(aborted()).toEqual([false, false, false, false, false]);
        controller.abort();
        await sleep(100);
        expect(aborted()).toEqual([false, false, true, false, false]);
        await sleep(1000);
        expect(aborted()).toEqual([false, false, true, true, false]);
        await caller.close();
        await sleep(100);
        expect(aborted()).toEqual([false, false, true, true, true]);
        await reads;
      },
    );
  });
});

it('a signal that is first used after the node has closed is already aborted', () => {
  const contexts: QueryContext[] = [];
  return withStreams(
    () => ({ stateMachine: new Waiting(contexts) }),
    async ({ cluster, follower }) => {
      const read = follower.read('next').catch(() => {});
      await cluster.until(() => contexts.length === 1);
      await Promise.all([follower.close(), read]);
      expect(contexts[0]?.signal.reason).toBeInstanceOf(Closed);
    },
  );
});

it('without the hook, a query gets one argument, whatever its parameters are', () =>
  withStreams(
    () => ({ stateMachine: { apply: () => 0, query: (_query: string, signal?: number) => signal ?? 10 } }),
    async ({ leader }) => expect(await leader.read('')).toBe(10),
  ));
