import { describe, expect, it } from 'vitest';
import { SqlFiles } from '../../../lab/worlds/world/simulated/service/sql-files.ts';
import { Coordinator, coordination } from '../../../src/coordination/index.ts';
import { defineStateMachine } from '../../../src/index.ts';
import { SqlClient } from '../../../src/sqlite/index.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { packageFolder } from '../../../src/tooling/package.ts';
import { loadBuild } from '../../../tools/compare-releases/build.ts';
import { drawWorkload } from '../../../tools/compare-releases/draw.ts';
import { runWorkload } from '../../../tools/compare-releases/run.ts';
import { Deployments, FIRST } from '../../sqlite/migrations/deployments.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { countOf, equals, SlowCluster } from './slow-cluster.ts';

const APPLY_MS = 20;
const timeoutMs = 5000;
const definition = defineStateMachine({
  replicate: 'commands',
  tables: {},
  commands: { work() {} },
  queries: {},
});

/** Makes the state machine wait for `work` before it applies a command. */
function slowed(machine, work: (command: unknown) => Promise<void>) {
  const apply = machine.apply.bind(machine);
  machine.apply = (command, meta) => work(command).then(() => apply(command, meta));
  return machine;
}

/** Makes calls in turn at twice the capacity for 30 s, and returns the share of the capacity that serves them. */
async function servedShareOfCapacity(
  callers: (() => Promise<unknown>)[],
  cluster: Pick<VirtualCluster, 'sleep'>,
): Promise<number> {
  const calls: Promise<boolean>[] = [];
  for (let at = 0; at < 3000; at += 1) {
    calls.push(
      callers[at % callers.length]().then(
        () => true,
        () => false,
      ),
    );
    await cluster.sleep(APPLY_MS / 2);
  }
  // The queues fill during the first calls, and drain after the last ones.
  const steady = (await Promise.all(calls)).slice(1500, 2500);
  return steady.filter(Boolean).length / (steady.length / 2);
}

describe('at twice its capacity on all five members', () => {
  it.each([
    {
      name: 'a definition',
      create: () => definition.create(),
      callerOf: (node) => () => definition.bind(node).work(0, { timeoutMs }),
    },
    {
      name: 'coordination',
      create: () => coordination().stateMachine,
      callerOf: (node, clock) => {
        const { kv } = new Coordinator(node, { platform: { clock } });
        return () => kv.put('key', 1, { timeoutMs });
      },
    },
  ])('$name keeps answering at nearly that capacity', async ({ create, callerOf }) => {
    const cluster = new VirtualCluster(() => slowed(create(), () => cluster.sleep(APPLY_MS)));
    await cluster.play(async () => {
      await cluster.bootstrap(['n1', 'n2', 'n3', 'n4', 'n5'], { forwardProposals: true });
      const callers = cluster.nodes.map((node) => callerOf(node, cluster.clock));
      expect(await servedShareOfCapacity(callers, cluster)).toBeGreaterThan(0.9);
    });
  });
});

it('at twice its capacity on three members, SQL keeps answering at most of that capacity', () =>
  Deployments.play(async (cluster) => {
    // Concurrent inserts share a command, so the cost is that of its rows.
    const rowsIn = (command: unknown): number => JSON.stringify(command).split('slow row').length - 1;
    for (const id of cluster.ids) {
      const files = new SqlFiles();
      const open = files.open.bind(files);
      files.open = (...args) => slowed(open(...args), (command) => cluster.sleep(APPLY_MS * rowsIn(command)));
      cluster.disks.set(id, { storage: memoryStorage(), files });
    }
    await cluster.deploy([FIRST]);
    const callers = [...cluster.nodes.values()].map((node) => {
      const client = new SqlClient(node, { timeoutMs, platform: { clock: cluster.thread.clock } });
      return () => client.execute('INSERT INTO runs VALUES (?)', ['slow row']);
    });
    expect(await servedShareOfCapacity(callers, cluster)).toBeGreaterThan(0.6);
  }));

it.each([
  ['n1', 'n2'],
  ['n2', 'n1'],
  ['n2', 'n3'],
])('an import on %s makes way for calls on %s, whose signals abort after 3 s', (importing, serving) =>
  SlowCluster.play(async (cluster) => {
    await cluster.lead('n1', equals);
    cluster.setApplyMs(APPLY_MS);
    const rows = await cluster.offer(cluster.node(importing), {
      perSecond: 150,
      seconds: 8,
      timeoutMs: 600_000,
    });
    const propose = (amount: number): Promise<number> => {
      const controller = new AbortController();
      cluster.clock.setTimer(3000, () => controller.abort());
      return cluster.node(serving).propose(amount, { signal: controller.signal });
    };
    const requests = await cluster.offer({ propose }, { perSecond: 15, seconds: 10 });
    expect(countOf(await requests.outcomes, 'ok')).toBe(150);
    expect(countOf(await rows.outcomes, 'ok')).toBe(1200);
  }),
);

it('a follower that takes over during its own surge does not fill the log with its oldest commands', async () => {
  // This workload has a surge on n2, links of 75 ms, and reads that slow down whichever member leads.
  const { groups, appliedCommands, leaderIds } = await runWorkload(
    drawWorkload(810_032),
    [await loadBuild(packageFolder)],
    2,
  );
  expect(leaderIds).toEqual(['n1', 'n2']);
  const answered = groups.slice(0, 3).reduce((sum, { completed }) => sum + completed, 0);
  expect(answered / appliedCommands).toBeGreaterThan(0.6);
});

it('an overload by calls that have only a signal still answers most of the applied commands', async () => {
  // In this workload, 602 callers on the leader abort each call after 3 s.
  const { groups, appliedCommands } = await runWorkload(drawWorkload(810_073), [
    await loadBuild(packageFolder),
  ]);
  expect(groups.reduce((sum, { completed }) => sum + completed, 0) / appliedCommands).toBeGreaterThan(0.8);
});

it.each([
  ['n1', 5],
  ['n1', 100],
  ['n2', 100],
])(
  'calls that are cancelled by hand on %s after %i ms fail no later call of a burst that fits',
  (id, ageMs) =>
    SlowCluster.play(async (cluster) => {
      await cluster.lead('n1', equals);
      cluster.setApplyMs(APPLY_MS);
      const node = cluster.node(id);
      const earlier = await cluster.offer(node, { perSecond: 150, seconds: 2, timeoutMs: 10_000 });
      const controllers = Array.from({ length: 5 }, () => new AbortController());
      const cancelled = Promise.allSettled(controllers.map(({ signal }) => node.propose(1, { signal })));
      await cluster.sleep(ageMs);
      for (const controller of controllers) controller.abort();
      expect((await cancelled).map(({ reason }) => reason?.reason)).toEqual(Array(5).fill('aborted'));
      const propose = (amount: number) => node.propose(amount, { signal: new AbortController().signal });
      const later = await cluster.offer({ propose }, { perSecond: 100, seconds: 1 });
      expect([countOf(await earlier.outcomes, 'ok'), countOf(await later.outcomes, 'ok')]).toEqual([
        300, 100,
      ]);
    }),
);
