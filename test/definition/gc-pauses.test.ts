import { cell, defineStateMachine } from 'kontiki';
import { expect, it, onTestFinished } from 'vitest';
import { heapWithLimit } from '../../lab/worlds/world/simulated/engine/heap.ts';
import { simulatedHeap } from '../../src/platform/heap.ts';
import { nodeHeap } from '../../src/platform/system/node-heap.ts';
import { collectGarbage } from '../support/garbage.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';

/** A handler is slow above 125 ms. */
it.each([
  ['command', 20, 150, 'gc-pause'],
  ['query', 20, 150, 'gc-pause'],
  ['command', 130, 40, 'handler-slow'],
  ['query', 170, 0, 'handler-slow'],
])('a %s of %i ms that meets a collection of %i ms causes %s', (handler, ownMs, pausedMs, expected) => {
  let [aheadMs, watches] = [0, 0];
  const run = () => (aheadMs += ownMs + pausedMs);
  const definition = defineStateMachine({
    tables: { total: cell(0) },
    commands: { command: run },
    queries: { query: run },
  });
  const heap = {
    ...heapWithLimit(2 ** 30),
    watchCollections() {
      watches += 1;
      return { pausedMsWithin: async () => pausedMs, close: () => (watches -= 1) };
    },
  };
  const cluster = new VirtualCluster(() => definition.create());
  const { clock, random } = cluster.clientPlatform;
  const blocked = {
    now: () => clock.now() + aheadMs,
    wall: () => clock.wall() + aheadMs,
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
    clearTimer: (handle) => clock.clearTimer(handle),
    endOfTurn: (callback) => clock.endOfTurn(callback),
  };
  cluster.options = { platform: { clock: blocked, random: random.stream('members'), [simulatedHeap]: heap } };
  return cluster.play(async () => {
    await cluster.startAll();
    const events = [];
    for (const name of ['gc-pause', 'handler-slow'])
      cluster.leader.on(name, (event) => events.push({ name, ...event }));
    for (let count = 0; count < 2; count += 1) await definition.bind(cluster.leader)[handler]();
    await cluster.sleep(10);
    const isPause = expected === 'gc-pause';
    expect(events).toMatchObject([
      { name: expected, handler, forMs: expect.closeTo(isPause ? pausedMs : ownMs + pausedMs) },
    ]);
    expect(events[0].message.includes('full garbage collection')).toBe(isPause);
    await cluster.close();
    expect(watches).toBe(0);
  });
});

it('the real heap reports a full collection only for a time that includes it', async () => {
  const [watch, other] = [nodeHeap.watchCollections(), nodeHeap.watchCollections()];
  onTestFinished(() => watch.close());
  other.close();
  const beganAt = performance.now();
  collectGarbage();
  const forMs = performance.now() - beganAt;
  const [within, after] = await Promise.all([watch.pausedMsWithin(forMs + 1000), watch.pausedMsWithin(0)]);
  expect([within > 0, after]).toEqual([true, 0]);
});
