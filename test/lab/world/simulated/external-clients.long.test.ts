import { expect, it } from 'vitest';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../../lab/scenarios/runner/run-scenario.ts';
import type { Operation } from '../../../../lab/worlds/workload/history.ts';

async function run(text: string, seed = 1) {
  let operations: readonly Operation[] = [];
  const { violation } = await runScenario(parseScenario({ text, file: 'test.yaml' }), {
    seed,
    onOperations: (all) => {
      operations = all;
    },
  });
  expect(violation).toBeNull();
  return operations;
}

const served = (operations: readonly Operation[], fromMs: number, toMs: number): number[] => {
  const answered = operations.filter(
    ({ calledAtMs, outcome }) => calledAtMs >= fromMs && outcome?.kind === 'ok' && outcome.atMs < toMs,
  );
  return [...new Set(answered.map(({ client }) => client))].sort();
};

it('a partition cuts off the external clients that are placed on the partitioned machine, and no other client', async () => {
  const operations = await run(`
cluster: {replicas: 3}
workload: {clients: 4, operations-per-second: 40, timeout: 1s, outside: half}
duration: 10s
timeline:
  - {at: 3s, for: 4s, partition: n3}
`);
  // Client 2 shares the links of n3, and client 0 those of n1.
  expect(served(operations, 1_000, 4_000)).toEqual([0, 1, 2, 3]);
  expect(served(operations, 6_000, 7_900)).toEqual([0, 1, 3]);
  expect(served(operations, 8_200, 14_000)).toEqual([0, 1, 2, 3]);
});

it('a command that an external client resends after a broken connection takes effect once', async () => {
  const operations = await run(`
cluster: {replicas: 3, election-timeout: 150ms..300ms, heartbeat: 30ms}
workload: {clients: 3, operations-per-second: 60, lost-answers: 20%, outside: all}
duration: 5s
timeline:
  - {at: 2s, for: 1s, crash: leader}
`);
  expect(served(operations, 0, 20_000)).toEqual([0, 1, 2]);
});

it('external clients recover when all machines lose power at the same time', async () => {
  const operations = await run(`
cluster: {replicas: 5, election-timeout: 150ms..300ms, heartbeat: 30ms}
workload: {clients: 8, operations-per-second: 80, timeout: 1s, outside: all}
duration: 16s
timeline:
  - {at: 3s, for: 12s, crash: {on: leader, power: true}}
  - {at: 3s, for: 500ms, crash: {on: all, power: true}}
`);
  expect(served(operations, 3_500, 12_000)).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
});

it('external clients that are waiting for a leader recover when the machines lose power in the meantime', async () => {
  // Try several seeds, because only some clients wait long enough to have no request in flight.
  for (const seed of [1, 2, 3, 4, 5, 6]) {
    const operations = await run(
      `
cluster: {replicas: 2}
workload: {operations-per-second: 5, outside: half}
duration: 6s
timeline:
  - {at: 2300ms, for: 3700ms, partition: leader}
  - {at: 4631ms, for: 1ms, crash: {on: all, power: true}}
expect: {recovery-within: 30s}
`,
      seed,
    );
    expect(served(operations, 6_500, 40_000)).toEqual([0, 1, 2, 3, 4]);
  }
});
