import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, it } from 'vitest';
import { snapshotPolicy } from '../../../src/index.ts';
import { until } from '../../support/waiting.ts';
import { Nodes, Total } from '../nodes.ts';

const nodes = Nodes.perTest();

const callerName = new AsyncLocalStorage<string>();

/** Records the async context in which each of its methods is called. */
class ContextRecorder extends Total {
  readonly seen = new Set<string>();
  readonly #isSlow: boolean;
  constructor(isSlow: boolean) {
    super();
    this.#isSlow = isSlow;
  }
  override apply(amount: number): number {
    this.record('apply');
    const total = super.apply(amount);
    return this.#isSlow ? (Promise.resolve(total) as never) : total;
  }
  override query(): number {
    this.record('query');
    return super.query();
  }
  override snapshot(): Iterable<Uint8Array> {
    this.record('snapshot');
    return super.snapshot();
  }
  record(method: string): void {
    this.seen.add(`${method} as ${callerName.getStore()}`);
  }
}

it.each([false, true])(
  "a node runs in the async context in which it was opened, but runs a query in the reader's context (async apply: %s)",
  async (isSlow) => {
    const stateMachine = new ContextRecorder(isSlow);
    // A single node has no background traffic, so all of its work is triggered by the calls below.
    const node = await callerName.run('the program', () =>
      nodes.open({
        id: 'n1',
        bootstrap: { members: [{ id: 'n1', address: 'n1' }] },
        stateMachine,
        snapshots: snapshotPolicy({ entries: 2 }),
      }),
    );
    await node.waitForLeader();
    let taken = 0;
    node.on('snapshot-taken', () => {
      taken += 1;
      stateMachine.record('listener');
    });
    const both = (call: () => Promise<unknown>) =>
      Promise.all(['ann', 'bob'].map((name) => callerName.run(name, call)));
    await both(() => node.propose(1));
    await both(async () => (await node.session()).propose(1));
    await both(() => node.read('total'));
    await until(() => taken > 0);
    expect([...stateMachine.seen].sort()).toEqual([
      'apply as the program',
      'listener as the program',
      'query as ann',
      'query as bob',
      'snapshot as the program',
    ]);
  },
);
