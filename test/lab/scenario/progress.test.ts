import { parseScenario, runScenario } from 'kontiki/lab';
import { expect, it } from 'vitest';

const FAST = 'election-timeout: 150ms..300ms, heartbeat: 30ms';
const run = async (text: string) => {
  let operations: readonly { readonly calledAtMs: number }[] = [];
  const onOperations = (all: typeof operations) => {
    operations = all;
  };
  return { ...(await runScenario(parseScenario(text), { seed: 1, onOperations })), calls: operations };
};

it('a fault without `for` stays until the majority has served its calls', async () => {
  const { violation, injections } = await run(`
cluster: {${FAST}}
workload: {clients: 1, operations-per-second: 5}
duration: 1s
timeline: [{at: 900ms, partition: {on: leader, direction: incoming}}]
expect: {majority-serves-within: 6s}`);
  expect(violation).toBeNull();
  expect(Number(injections[0]?.healedAtMs) - Number(injections[0]?.atMs)).toBeGreaterThan(8 * 300);
});

it('a majority owes no calls while a leader outside it has a quorum of its own', async () => {
  const { violation, leaders } = await run(`
cluster: {${FAST}, replicas: 5}
workload: {clients: 1, operations-per-second: 5}
duration: 1s
timeline: [{at: 900ms, partition: {on: n1, from: [n4, n5]}}, {at: 900ms, partition: {on: n2, from: n3}}]
expect: {majority-serves-within: 1s}`);
  expect(violation).toBeNull();
  expect(leaders.map(({ replica }) => replica)).toEqual(['n1']);
});

it('the first leader hands over to the member with the highest priority', async () => {
  const { leaders } = await run(`
cluster: {${FAST}, members: [{priority: 0}, {priority: 50}]}
workload: {clients: 1, operations-per-second: 5}
duration: 2s`);
  expect(leaders.map(({ replica }) => replica)).toEqual(['n1', 'n3']);
});

it('a member that has isolated itself owes no calls', async () => {
  const { violation, checkers } = await run(`
cluster: {${FAST}, hooks: {digest: true}}
workload: {clients: 1, operations-per-second: 5}
duration: 1s
timeline: [{at: 100ms, consistency: {on: n2, do: corrupt}}, {at: 200ms, consistency: {on: leader, do: check}}]
expect: {majority-serves-within: 1s}`);
  expect(violation).toBeNull();
  expect(checkers.find(({ name }) => name === 'serves-while-it-can')?.passed).toBe(true);
});

it('over TCP, the clients of two groups that have the same number run on their own machines', async () => {
  const { violation } = await run(`
cluster: {${FAST}, groups: 2}
network: {tcp: {}}
workload: {clients: 2, outside: all, operations-per-second: 4}
duration: 1s
timeline: [{at: 900ms, partition: n2}]
expect: {majority-serves-within: 6s}`);
  expect(violation).toBeNull();
});

it('a burst starts 10 to 30 calls at once', async () => {
  const { calls, violation } = await run(`
workload: {clients: 1, operations-per-second: 5, outside: all, bursts: {every: 500ms}}
duration: 2s`);
  const together = calls.map(
    ({ calledAtMs }) => calls.filter((other) => other.calledAtMs === calledAtMs).length,
  );
  expect(violation).toBeNull();
  expect(together).toContain(1);
  expect(Math.max(...together)).toBeGreaterThanOrEqual(10);
  expect(Math.max(...together)).toBeLessThanOrEqual(30);
});

it.each([
  [
    'network: {loss: 1%}\nexpect: {majority-serves-within: 6s}',
    /only without `expect.majority-serves-within`/,
  ],
  ['cluster: {replicas: 1, members: [{}, {}]}', /no more members than/],
])('the parser refuses %j', (text, message) => {
  expect(() => parseScenario(`${text}\nduration: 1s`)).toThrow(message);
});
