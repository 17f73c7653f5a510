import { expect, it } from 'vitest';
import { parseScenario, runScenario } from '../../../lab/index.ts';

const BOUNDS = ['new-leader-within', 'step-down-within'];

/** The first leader is n1. The last step lets the parser accept `step-down-within` beside any fault. */
async function verdictOf(bound, withinMs, faults, replicas = 3) {
  const steps = faults.map((fault) => `  - {at: 1s, ${fault.includes('for:') ? '' : 'for: 3s, '}${fault}}`);
  const text = `
duration: 4s
cluster: {replicas: ${replicas}}
workload: {operations-per-second: 5}
timeline:
  - {at: 3990ms, network: {on: n1, latency: 2ms}}
${steps.join('\n')}
expect: {${bound}: ${withinMs}ms}
`;
  const { violation, notChecked, leaders } = await runScenario(parseScenario(text), {
    seed: 1,
    tellsSteps: false,
  });
  expect(leaders.findLast(({ atMs }) => atMs < leaders[0].atMs + 1000).replica).toBe('n1');
  return violation?.checker ?? (notChecked.includes(bound) ? 'not checked' : 'passed');
}

const cutsOffTheLeader = [
  [['partition: leader']],
  [['partition: n1']],
  [['partition: [n2, n3]']],
  [['partition: all followers']],
  [['partition: 2 followers']],
  [['partition: [[n1], [n2, n3]]']],
  [['partition: [[n2, n3]]']],
  [['partition: {on: leader, from: all followers}']],
  [['partition: {on: all followers, from: leader}']],
  [['partition: {on: leader, direction: incoming}']],
  [['partition: {on: all followers, direction: outgoing}']],
  [['partition: {on: n1, from: n2}', 'partition: {on: n3, from: n1}']],
  [['partition: leader', 'partition: leader']],
  [['network: {on: leader, loss: 100%}']],
  [['network: {on: all followers, from: leader, loss: 100%}']],
  [['partition: leader'], 5],
  [['partition: [n2, n3, n4]'], 5],
  [['partition: [n1, n5]'], 5],
];

it.each(
  BOUNDS.flatMap((bound) => cutsOffTheLeader.map(([faults, replicas]) => ({ bound, faults, replicas }))),
)('$bound is checked for $faults', async ({ bound, faults, replicas }) => {
  expect(await verdictOf(bound, 1, faults, replicas)).toBe(bound);
  expect(await verdictOf(bound, 2900, faults, replicas)).toBe('passed');
});

it.each(BOUNDS.flatMap((bound) => ['minority', 'majority', '1 random', '2 random'].map((on) => [bound, on])))(
  '%s is checked whenever `%s` happens to cut off the leader',
  async (bound, on) => {
    const seen = new Set();
    for (let seed = 1; seed <= 12 && seen.size < 2; seed += 1) {
      const text = `{duration: 1s, timeline: [{at: 500ms, partition: ${on}}], expect: {${bound}: 1ms}}`;
      const { violation, injections, leaders } = await runScenario(parseScenario(text), {
        seed,
        tellsSteps: false,
      });
      // A violation ends the run before a message has crossed the links.
      const isCutOff =
        violation !== null ||
        injections[0].on.includes(leaders[0].replica) === (injections[0].on.length === 1);
      expect(violation?.checker).toBe(isCutOff ? bound : undefined);
      seen.add(isCutOff);
    }
    expect(seen.size).toBe(2);
  },
);

it.each(['crash: leader', 'crash: n1', 'pause: leader', 'suspend: n1', 'disk: {on: leader, hang: true}'])(
  'new-leader-within is checked for %s',
  async (fault) => {
    expect(await verdictOf('new-leader-within', 1, [fault])).toBe('new-leader-within');
  },
);

it.each([
  ['new-leader-within', ['partition: one follower']],
  ['new-leader-within', ['partition: {on: leader, from: n2}']],
  ['new-leader-within', ['partition: all']],
  ['new-leader-within', ['crash: [n1, n2]']],
  ['new-leader-within', ['crash: n1', 'crash: n2']],
  ['new-leader-within', ['partition: leader', 'pause: n3']],
  ['new-leader-within', ['crash: n1', 'partition: {on: n2, from: n3}']],
  ['new-leader-within', ['for: 50ms, partition: leader']],
  ['step-down-within', ['partition: one follower']],
  ['step-down-within', ['partition: leader', 'pause: leader']],
  ['step-down-within', ['for: 50ms, partition: all followers']],
])('%s does not apply to %s', async (bound, faults) => {
  expect(await verdictOf(bound, 100, faults)).toBe('not checked');
});

it('a leader without a quorum must step down, even if no other side has one', async () => {
  expect(await verdictOf('step-down-within', 1, ['partition: all'])).toBe('step-down-within');
  expect(await verdictOf('step-down-within', 2000, ['partition: all'])).toBe('passed');
});
