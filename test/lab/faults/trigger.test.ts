import { expect, it } from 'vitest';
import { about } from '../../../lab/faults/trigger.ts';
import { parseScenario } from '../../../lab/scenario/parse.ts';
import { runScenario } from '../../../lab/world/simulated/run-scenario.ts';

const run = (timeline: string) =>
  runScenario(
    parseScenario({
      file: 'trigger.yaml',
      text: `duration: 12s\ncluster: {snapshots: {entries: 60, keep-entries: 10, chunk: 512B}}\ntimeline:\n${timeline}`,
    }),
    { seed: 2 },
  );

it('a fault triggered by snapshot-received is injected into the replica that has just stored the snapshot', async () => {
  const { violation, injections } = await run(
    '  - {at: 1s, for: 3s, crash: n3}\n' +
      '  - {at: 2s, for: 1s, when: snapshot-received, crash: {on: it, power: true}}\n',
  );
  expect(violation).toBeNull();
  expect(injections.map(({ what }) => what)).toEqual(['crash: n3', 'power cut: n3']);
  expect(injections[1]?.atMs).toBeGreaterThan(injections[0]?.healedAtMs ?? 0);
});

it('a fault triggered by leader-elected partitions the new leader at the moment it is elected', async () => {
  const { violation, injections, leaders } = await run(
    '  - {at: 1s, for: 1500ms, crash: leader}\n' +
      '  - {at: 1s, for: 500ms, when: leader-elected, partition: it}\n',
  );
  expect(violation).toBeNull();
  const struck = injections.filter(({ what }) => what.startsWith('partition'));
  expect(struck.length).toBeGreaterThan(0);
  expect(struck[0]?.on).toEqual([leaders[1]?.replica]);
  expect(struck[0]?.atMs).toBe(leaders[1]?.atMs);
});

it('a fault whose trigger never occurs is reported, and the run finishes without it', async () => {
  const { violation, virtualMs } = await run('  - {at: 1s, when: log-truncated, crash: it}\n');
  expect(violation).toMatchObject({
    undecided: true,
    sentence: expect.stringMatching(/the fault on line 4 was never injected: log-truncated did not happen$/),
  });
  expect(virtualMs).toBeLessThan(20_000);
});

it('the selector `it` is replaced by the triggering replica in every field that takes a selector', () => {
  const it = { kind: 'it' } as const;
  const fault = {
    kind: 'partition',
    shape: 'cut-off',
    on: it,
    from: { kind: 'leader' },
    direction: 'both',
  } as const;
  expect(about(fault, 'n2')).toEqual({ ...fault, on: { kind: 'ids', ids: ['n2'] } });
  const wish = { add: [], addLearners: [], promote: [], replace: [], demote: null, remove: it };
  expect(about({ kind: 'membership', ...wish }, 'n2')).toMatchObject({
    remove: { ids: ['n2'] },
    demote: null,
  });
});
