import { fc, parseScenario, serviceUnderFaults, underFaults } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { runCommand } from '../../../../cli/lab/scenarios/run.ts';
import { groupsIn } from '../../../../lab/model/scenario/values/selectors.ts';
import { parseForRun } from '../../../../lab/scenarios/parser/parse.ts';
import { findUnsupported } from '../../../../lab/worlds/world/subjects/limits.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { noRunner } from '../../../support/cli.ts';

it.each([
  [{ test: 'true' }, '--test: requires --command'],
  [{ app: 'a.mjs', machine: 'b.mjs' }, '--machine: cannot be combined with --app'],
  [{ app: 'a.mjs', world: 'processes' }, '--world processes: cannot be combined with --app'],
  [{ machine: 'absent.mjs' }, '--machine absent.mjs: cannot be loaded'],
  [{ command: ' ' }, '--command: found nothing'],
  [{ command: 'true', jobs: '2' }, '--command makes one run at a time'],
  [{ command: 'true', scenarios: ['power-cut'] }, '`crash.power` cannot be injected into a command'],
])('kontiki run refuses %j', async (args, message) => {
  const env = testMachine();
  expect(await runCommand({ scenarios: ['baseline'], ...args }, env, noRunner)).toBe(2);
  expect(env.errors.join('')).toContain(message);
});

it('each subject refuses by name what it cannot inject or check', async () => {
  const scenario = parseScenario(`duration: 5s
timeline:
  - {at: 1s, for: 1s, suspend: n1}
  - {at: 2s, disk: {on: n1, rot: blocks}}
expect: {log-at-most: 50000}`);
  const namesFor = (subject: Parameters<typeof findUnsupported>[1]) =>
    findUnsupported(scenario, subject).map((problem) => problem.split('`')[1]);
  expect(namesFor('state machine')).toEqual(['expect.log-at-most']);
  expect(namesFor('command')).toEqual(['suspend', 'disk.rot', 'expect.log-at-most']);
  await expect(serviceUnderFaults({ app() {}, scenario })).rejects.toThrow(
    'scenario:4: `disk.rot` cannot be injected into an application',
  );
});

it('underFaults injects a step that waits for an event, and warns that it does not check `expect`', async () => {
  const { warnings, faults } = await underFaults({
    stateMachine: () => ({ apply: (amount: number) => amount, query() {} }),
    commands: fc.nat(5),
    scenario: parseScenario(`duration: 2s
timeline:
  - {at: 0s, for: 100ms, crash: one follower}
  - {at: 0s, for: 100ms, when: storage-opened, pause: it}
expect: {unavailable-at-most: 1ms}`),
    runs: 1,
    seed: 1,
  });
  expect(faults).toBe(2);
  expect(warnings?.join()).toContain('`expect` (unavailable-at-most) was not checked');
});

it('serviceUnderFaults enforces the `expect` of its scenario', async () => {
  const scenario = parseScenario('duration: 1s\ncluster: {replicas: 1}\nexpect: {unavailable-at-most: 1ms}');
  const test = serviceUnderFaults({ app: ({ kv }) => kv.put('only', 1), scenario, seed: 7, html: false });
  await expect(test).rejects.toThrow(/`unavailable-at-most` was violated[\s\S]*replay: '7:0@/);
});

it('an application refuses a scenario that relies on TCP, which its simulated links lack', () => {
  const scenario = parseScenario('duration: 1s\nnetwork: {tcp: {}}');
  expect(findUnsupported(scenario, 'application')).toEqual([expect.stringContaining('`network.tcp`')]);
  expect(findUnsupported(scenario, 'command')).toEqual([]);
});

it('a command takes a loss of 100%, and refuses a smaller one', () => {
  const problemsOf = (loss: string) =>
    findUnsupported(
      parseScenario(`duration: 5s\ntimeline: [{at: 1s, for: 1s, network: {on: all, loss: ${loss}}}]`),
      'command',
    );
  expect(problemsOf('100%')).toEqual([]);
  expect(problemsOf('99%')).toEqual([
    'scenario:2: `network.loss` cannot be injected into a command, unless it is 100%',
  ]);
});

it('only a scenario for a program may name a group of its own', () => {
  const source = {
    text: 'duration: 5s\ntimeline: [{at: 1s, for: 1s, crash: leader of Orders}]',
    file: 'a.yaml',
  };
  expect(parseForRun({ ...source, isForProgram: true }).timeline.flatMap(groupsIn)).toEqual(['Orders']);
  expect(() => parseScenario(source)).toThrow('when `--app` or `--command` runs your program');
});
