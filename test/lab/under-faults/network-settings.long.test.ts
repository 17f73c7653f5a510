import { expect, it } from 'vitest';
import { fc, parseScenario, underFaults } from '../../../lab/index.ts';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';

/** Runs one cluster with a fixed seed, and returns the number of commands that it applied. */
async function commandsWith(settings: string, step = 'crash: leader') {
  const scenario = parseScenario(`duration: 3s\n${settings}\ntimeline: [{at: 500ms, for: 2s, ${step}}]`);
  const stateMachine = () => ({ apply: (command: number) => command, query: () => null });
  const report = await underFaults({
    stateMachine,
    commands: fc.nat(5),
    scenario,
    replay: withRelease('cluster:1'),
  });
  return report.commands;
}

it.each(['network: {tcp: {resets: 5%}}', 'cluster: {failover: {crashes-reported: 0%}}'])(
  'underFaults runs its clusters with %s',
  async (settings) => {
    expect(await commandsWith(settings)).not.toBe(await commandsWith(''));
  },
);

it('underFaults does not ignore a step for a second group', async () => {
  await expect(commandsWith('cluster: {groups: 2}', 'group: {name: g2, do: close}')).rejects.toThrow(
    'there is no group g2',
  );
});
