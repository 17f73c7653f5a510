import { expect, it } from 'vitest';
import { RerunSchedule } from '../../../src/definition/replica/plugin/watches/rerun-schedule.ts';
import { withChannel } from '../../client/manual-channel.ts';
import { Total } from '../../node/nodes.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { defineBoard, withBoard } from './board.ts';

const MiB = 2 ** 20;
const overloaded = { name: 'Overloaded', message: expect.stringContaining('watches') };

it.each(['leader', 'client'])('subscriptionsMax limits the distinct watches of a %s', (on) =>
  withBoard({ on, subscriptionsMax: 2 }, async ({ desk }) => {
    const watches = [1, 2, 2, 2].map((id) => desk.note.watch(id));
    for (const watch of watches) await watch.next();
    await expect(desk.note.watch(3).next()).rejects.toMatchObject(overloaded);
    await watches[0].return();
    expect(await desk.note.watch(3).next()).toMatchObject({ done: false });
  }),
);

it('results do not fill the channel of a client that does not read, and follow when it does', () =>
  withChannel(defineBoard().board.create(), async (node, channel, sleep) => {
    for (let id = 1; id <= 20; id += 1) channel.watch(id, 'padded', [id, MiB]);
    await sleep(1000);
    expect(channel.queuedBytes).toBeLessThan(8 * MiB);
    const served = new Set();
    for (; channel.queue.length > 0; await sleep(200))
      for (const { id, payload } of channel.take()) if (payload?.length > MiB) served.add(id);
    expect(served.size).toBe(20);
    channel.close('gone');
    await sleep(10);
    expect(node.metrics()).toMatchObject({ raft_watches: 0, raft_watch_bytes: 0 });
  }));

it('a result that exceeds the frame size ends the watch', () =>
  withChannel(defineBoard().board.create(), async (_node, channel, sleep) => {
    channel.messageBytesMax = 1024;
    channel.watch(1, 'padded', [1, 2048]);
    await sleep(10);
    expect(channel.take().at(-1)).toMatchObject({ id: 1, failure: { reason: 'too-large' } });
  }));

it('a hand-written state machine refuses a watch', () =>
  withChannel(new Total(), async (_node, channel, sleep) => {
    channel.watch(1, 'title', null);
    await sleep(10);
    expect(channel.take().at(-1).failure.message).toContain('only a state machine from defineStateMachine');
  }));

it.each(['leader', 'client'])(
  'a %s wakes its viewers, and the replica reruns its queries, in slices',
  (on) => {
    let onYield = () => {};
    const prepare = ({ clock }) => {
      const schedule = (resume) =>
        clock.endOfTurn(() => {
          onYield();
          resume(10);
        });
      clock.slices = { stepsMax: 8, schedule };
    };
    return withBoard({ on, prepare }, async ({ desk, writer, runs, calm }) => {
      const wakes = [];
      const most = [0, 0];
      const view = async (watch) => {
        for await (const value of watch) wakes.push(value);
      };
      onYield = () => {
        for (const [at, list] of [wakes, runs].entries())
          most[at] = Math.max(most[at], list.splice(0).length);
      };
      for (let at = 0; at < 200; at += 1)
        for (const watch of [desk.title.watch(), desk.padded.watch([at, 0])]) view(watch).catch(() => {});
      await calm();
      await writer.rename('a');
      await calm();
      // A run and the sending of its result are a step each.
      expect(most).toEqual([8, 4]);
    });
  },
);

/** Reruns queries of these durations for ten seconds, each stale again at once. Returns the time and the longest wait of each. */
async function contend(durations: number[]) {
  const cluster = new VirtualCluster();
  const { clock } = cluster;
  const queries = durations.map((ms) => ({ ms, totalMs: 0, longestWaitMs: 0, staleAt: 0 }));
  await cluster.play(async () => {
    const schedule = new RerunSchedule(clock, () => {});
    const endAt = clock.now() + 10_000;
    for (const query of queries) schedule.add(Object.assign(query, { staleAt: clock.now() }));
    while (clock.now() < endAt) {
      const query = schedule.next();
      const beganAt = clock.now();
      await cluster.sleep(query?.ms ?? 1);
      if (query === undefined) continue;
      // Quick and slow queries share a lane until their first run.
      if (queries.every(({ totalMs }) => totalMs > query.ms))
        query.longestWaitMs = Math.max(query.longestWaitMs, beganAt - query.staleAt);
      query.totalMs += query.ms;
      query.staleAt = clock.now();
      schedule.cancel(query);
      schedule.onRun(query, beganAt, true);
      schedule.add(query);
    }
  });
  return queries;
}

const shareOf = (queries): number => queries.reduce((sum, { totalMs }) => sum + totalMs, 0) / 10_000;

it('one query takes a tenth of the time, and all slow or all quick ones a fifth', async () => {
  expect(shareOf(await contend([50]))).toBeCloseTo(0.1, 1);
  expect(shareOf(await contend(Array(10).fill(50)))).toBeCloseTo(0.2, 1);
  expect(shareOf(await contend(Array(100).fill(2)))).toBeCloseTo(0.2, 1);
});

it('slow queries do not hold up a quick one', async () => {
  const [quick, ...slow] = await contend([1, ...Array(10).fill(50)]);
  expect(Math.max(...slow.map(({ longestWaitMs }) => longestWaitMs))).toBeGreaterThan(2000);
  expect(quick.longestWaitMs).toBeLessThan(150);
});

it('a watch that waits for its first value is no pending request, and takes the place of no read', () =>
  withBoard({ on: 'follower', pendingRequestsMax: 1 }, async ({ cluster, target, desk }) => {
    const heal = cluster.isolate(target.id);
    const watch = desk.title.watch();
    const first = watch.next();
    await cluster.sleep(50);
    expect(target.metrics().raft_requests_pending).toBe(0);
    const read = desk.title();
    heal();
    expect([await read, (await first).value]).toEqual(['', '']);
    await watch.return();
  }));
