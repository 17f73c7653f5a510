import { expect, it } from 'vitest';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import type { WorldObservation } from '../../../lab/worlds/checkers/checker.ts';
import { bindTriggerReplica } from '../../../lab/worlds/faults/trigger.ts';

const run = (timeline: string, observe?: (observation: WorldObservation) => void) =>
  runScenario(
    parseScenario({
      file: 'trigger.yaml',
      text: `duration: 12s\ncluster: {snapshots: {entries: 60, keep-entries: 10, chunk: 512B}}\ntimeline:\n${timeline}`,
    }),
    { seed: 2, observe },
  );

it('a fault triggered by the `snapshot-received` event is injected into the replica that has just stored the snapshot', async () => {
  const received: { replica: string; atMs: number }[] = [];
  const { violation, injections } = await run(
    '  - {at: 1s, for: 3s, crash: n3}\n' +
      '  - {at: 2s, for: 1s, when: snapshot-received, crash: {on: it, power: true}}\n',
    (world) => {
      if (world.kind !== 'replica' || world.observation.kind !== 'snapshot-stored') return;
      if (world.observation.origin === 'received')
        received.push({ replica: world.replica, atMs: world.atMs });
    },
  );
  expect(violation).toBeNull();
  expect(injections.map(({ what }) => what)).toEqual(['crash: n3', 'power cut: n3']);
  expect(injections[1]?.atMs).toBeGreaterThan(injections[0]?.healedAtMs ?? Number.POSITIVE_INFINITY);
  expect(received[0]).toEqual({ replica: 'n3', atMs: injections[1]?.atMs });
});

it('a partition triggered by the `leader-elected` event cuts off the new leader at the moment it is elected', async () => {
  const { violation, injections, leaders } = await run(
    '  - {at: 1s, for: 1500ms, crash: leader}\n' +
      '  - {at: 1s, for: 500ms, when: leader-elected, partition: it}\n',
  );
  expect(violation).toBeNull();
  const partitions = injections.filter(({ what }) => what.startsWith('partition'));
  expect(partitions).toHaveLength(1);
  expect(partitions[0]?.on).toEqual([leaders[1]?.replica]);
  expect(partitions[0]?.atMs).toBe(leaders[1]?.atMs);
});

it('a fault whose trigger event never occurs is reported as never injected, and the run still finishes', async () => {
  const { violation, virtualMs, injections, operations } = await run(
    '  - {at: 1s, when: log-truncated, crash: it}\n',
  );
  expect(violation).toMatchObject({
    undecided: true,
    message: expect.stringMatching(/the fault on line 4 was never injected: log-truncated did not happen$/),
  });
  expect(injections).toEqual([]);
  expect(operations.acknowledged).toBeGreaterThan(100);
  expect(virtualMs).toBeGreaterThanOrEqual(12_000);
  expect(virtualMs).toBeLessThan(20_000);
});

it('in an event-triggered fault, the placeholder `it` is replaced in every field by the replica where the event occurred', () => {
  const it = { kind: 'it' } as const;
  const fault = {
    kind: 'partition',
    shape: 'cut-off',
    on: it,
    from: { kind: 'leader' },
    direction: 'both',
  } as const;
  const n2 = { kind: 'ids', ids: ['n2'] } as const;
  expect(bindTriggerReplica(fault, 'n2')).toEqual({ ...fault, on: n2 });
  expect(bindTriggerReplica({ ...fault, on: fault.from, from: it }, 'n2')).toEqual({
    ...fault,
    on: fault.from,
    from: n2,
  });
  const change = {
    kind: 'membership',
    add: [],
    addLearners: [],
    promote: [],
    replace: [],
    demote: null,
    remove: null,
  } as const;
  for (const field of ['demote', 'remove', 'update']) {
    expect(bindTriggerReplica({ ...change, [field]: it }, 'n2')).toEqual({ ...change, [field]: n2 });
  }
});
