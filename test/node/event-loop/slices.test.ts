import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { hooks, RaftNode, type TimedMeta } from '../../../src/index.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { nodeRandom } from '../../../src/platform/system/node-random.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { memoryNetwork } from '../../../src/transport/index.ts';

const STEPS = 8;
const HOUR_MS = 3_600_000;

/** One replica whose slices end after `STEPS` steps. `mostPerSlice` gives the most calls of a hook between two yields. */
function replica(options = {}) {
  const storage = memoryStorage();
  const calls: [string, number][] = [];
  let [yields, skippedMs] = [0, 0];
  const clock = {
    ...nodeClock(),
    now: () => performance.now() + skippedMs,
    wall: () => Date.now() + skippedMs,
    slices: {
      stepsMax: STEPS,
      schedule(resume: (sliceMs: number) => void) {
        yields += 1;
        setImmediate(resume, HOUR_MS);
      },
    },
  };
  const fired: string[] = [];
  const stateMachine = {
    [hooks]: {
      events: { stream: {} },
      timers: {
        fire({ name }: { name: string }) {
          calls.push(['fire', yields]);
          fired.push(name);
        },
      },
    },
    apply(timers: number, meta: TimedMeta) {
      calls.push(['apply', yields]);
      for (let n = 0; n < timers; n += 1) meta.timers.set(`${n}`, HOUR_MS);
      for (let n = 0; n < timers; n += 1) meta.emit('stream', n);
    },
    query: () => fired.length,
    *snapshot() {
      for (let n = 0; n < 100; n += 1) {
        calls.push(['snapshot', yields]);
        yield Buffer.alloc(1024);
      }
    },
    async restore(chunks: AsyncIterable<Uint8Array>) {
      for await (const _ of chunks) calls.push(['restore', yields]);
    },
  };
  return {
    fired,
    yields: () => yields,
    skip: (ms: number) => {
      skippedMs += ms;
    },
    mostPerSlice(hook: string) {
      const slices = calls.filter(([name]) => name === hook).map(([, slice]) => slice);
      expect(slices.length).toBeGreaterThan(4 * STEPS);
      return Math.max(...slices.map((slice) => slices.filter((other) => other === slice).length));
    },
    async open() {
      const node = await RaftNode.open({
        id: 'a',
        bootstrap: { members: [{ id: 'a', address: 'a' }] },
        storage,
        transport: memoryNetwork().transport('a'),
        platform: { clock, random: nodeRandom() },
        raft: { snapshotChunkBytes: 1024 },
        requestTimeoutMs: 24 * HOUR_MS,
        stateMachine: { ...stateMachine },
        ...options,
      });
      onTestFinished(() => node.close());
      await node.ready();
      return node;
    },
  };
}

describe('long work on a replica', () => {
  it('applies a batch, and takes and restores a synchronous snapshot, in slices', async () => {
    const one = replica();
    const node = await one.open();
    await Promise.all(Array.from({ length: 100 }, () => node.propose(0)));
    await node.snapshot();
    await node.close();
    await one.open();
    for (const hook of ['apply', 'snapshot', 'restore'])
      expect(one.mostPerSlice(hook)).toBeLessThanOrEqual(STEPS);
  });

  it('restores timers and events, and fires the timers of one record in slices that no read comes between', async () => {
    const one = replica();
    const first = await one.open();
    await first.propose(200);
    await first.snapshot();
    await first.close();
    const node = await one.open();
    const sequences: number[] = [];
    for await (const { cursor } of node.subscribe('stream', { after: 0 }))
      if (sequences.push(cursor.sequence) === 200) break;
    expect(sequences).toEqual(Array.from({ length: 200 }, (_, n) => n + 1));

    one.skip(2 * HOUR_MS);
    const proposed = node.propose(0);
    while (one.fired.length === 0) await turn();
    expect(one.fired.length).toBeLessThan(200);
    expect(await node.read(null, { consistency: 'local' })).toBe(200);
    await proposed;
    expect(one.fired).toEqual(Array.from({ length: 200 }, (_, n) => `${n}`));
    expect(one.mostPerSlice('fire')).toBeLessThanOrEqual(STEPS);
  });

  it('fires no timer after the node has closed', async () => {
    const one = replica();
    const node = await one.open();
    await node.propose(250);
    one.skip(2 * HOUR_MS);
    node.propose(0).catch(() => {});
    while (one.fired.length === 0) await turn();
    await node.close();
    const count = one.fired.length;
    for (let n = 0; n < 50; n += 1) await turn();
    expect(one.fired.length).toBe(count);
    expect(count).toBeLessThan(250);
  });

  it('leaves later commands out of a snapshot whose sessions are copied in slices, and expires them in slices', async () => {
    const one = replica({ sessionTimeStepMaxMs: HOUR_MS / 4 });
    const first = await one.open();
    const sessions = await Promise.all(Array.from({ length: 80 }, () => first.session()));
    const [, late] = await Promise.all([first.snapshot(), first.session()]);
    await first.close();
    const node = await one.open();
    expect(node.metrics().raft_sessions).toBe([...sessions, late].length);

    const before = one.yields();
    while (node.metrics().raft_sessions > 0) {
      one.skip(HOUR_MS / 4);
      await (await node.session()).close();
    }
    expect(one.yields() - before).toBeGreaterThanOrEqual(80 / STEPS);
  });
});
