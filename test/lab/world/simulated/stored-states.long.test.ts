import { expect, it } from 'vitest';
import { StateDisk } from '../../../../lab/scenarios/features/persistence/state-disk.ts';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../../lab/scenarios/runner/run-scenario.ts';
import { Simulation } from '../../../../lab/worlds/world/simulated/engine/simulation.ts';

/** Runs a scenario, which must pass, and returns its faults and the incarnations with which n1 opened its storage. */
async function run(cluster: string, steps: string): Promise<{ faults: string[]; incarnations: string[] }> {
  const text = `
name: stored-states
cluster: {election-timeout: 150ms..300ms, heartbeat: 30ms, ${cluster}}
workload: {clients: 1, operations-per-second: 10, timeout: 300ms}
duration: 3s
timeline: [${steps}]
`;
  const incarnations: string[] = [];
  const { violation, injections } = await runScenario(parseScenario(text), {
    seed: 1,
    observe: (world) => {
      if (world.replica === 'n1' && world.kind === 'replica' && world.observation.kind === 'opened')
        incarnations.push(world.observation.identity.incarnation);
    },
  });
  expect(violation).toBe(null);
  return { faults: injections.map(({ what }) => what), incarnations };
}

it.each([
  { replicas: 1, on: 'all', lasts: '1s', opens: 2, comesBack: true },
  { replicas: 3, on: 'all', lasts: '2s', opens: 3, comesBack: true },
  { replicas: 3, on: 'n1', lasts: '100ms', opens: 3, comesBack: true },
  { replicas: 3, on: 'n1', lasts: '2s', opens: 2, comesBack: false },
])(
  'after an unmount of $on of $replicas for $lasts, the directory comes back: $comesBack',
  async ({ replicas, on, lasts, opens, comesBack }) => {
    const { incarnations } = await run(
      `replicas: ${replicas}, persistence: {lost: 100%}`,
      `{at: 500ms, for: ${lasts}, unmount: ${on}}`,
    );
    expect([incarnations.length, incarnations[0] === incarnations.at(-1)]).toEqual([opens, comesBack]);
  },
);

it('an unmount of all members is skipped if they have no stored states', async () => {
  const { faults } = await run('replicas: 3', '{at: 500ms, for: 2s, unmount: all}');
  expect(faults).toEqual([]);
});

it('a recreated group bootstraps although its old states existed and its empty databases are damaged', async () => {
  await run(
    'replicas: 3, groups: 2, persistence: {damaged: 100%}',
    `{at: 300ms, for: 2s, partition: n1}, {at: 500ms, for: 100ms, group: {name: g2, do: recreate}},
     {at: 1500ms, for: 50ms, every: 200ms, times: 4, crash: all}`,
  );
});

it.each([
  [false, 7],
  [true, 0],
])(
  'a state that survives wipes is moved away if it is of a former cluster (%s)',
  (isOfFormerCluster, index) => {
    const disk = new StateDisk(new Simulation({ seed: 1 }), 'state', {
      syncLatency: { fromMs: 1, toMs: 1 },
      lostPerMille: 0,
      damagedPerMille: 0,
      survivesWipePerMille: 1000,
    });
    Object.assign(disk, { index: 7, isOfFormerCluster }).onWiped();
    expect(disk.index).toBe(index);
  },
);
