import { expect, it } from 'vitest';
import type { CliEnvironment } from '../../../cli/environment.ts';
import {
  drainCommand,
  listCommand,
  rebalanceCommand,
  replaceCommand,
} from '../../../cli/operate/hosts/hosts.ts';
import { PlacementCluster } from '../../host/placement/placement-cluster.ts';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { outcomeOf } from '../../support/cli.ts';

it('kontiki hosts lists, moves and drains groups, and explains what it cannot do', async () => {
  const cluster = new PlacementCluster(1, ['a', 'b', 'c', 'd'], 2);
  await cluster.bootstrapped();
  const { platform } = cluster.connection('operator');
  const run = async <Args>(
    command: (args: Args, env: CliEnvironment) => Promise<number>,
    args: NoInfer<Args>,
  ) => {
    const env = testMachine({ variables: { KONTIKI_ENDPOINTS: 'a=a,d=d' }, clientPlatform: platform });
    return outcomeOf(await cluster.world.settle(command(args, env)), env);
  };
  const concurrency = '4';

  const listed = await run(listCommand, {});
  expect(listed.code).toBe(0);
  expect(listed.out).toMatch(/^g1 +a +a,b,c +- +-$/m);
  expect(listed.out).toMatch(/^d +d +0 +0 +0 +up$/m);
  expect(await run(rebalanceCommand, { concurrency: 'many' })).toMatchObject({ code: 2, out: '' });
  expect(await run(rebalanceCommand, { concurrency: '0' })).toMatchObject({ code: 2, out: '' });

  cluster.kill('c');
  const degraded = await run(listCommand, {});
  expect(degraded).toMatchObject({ code: 1, out: expect.stringContaining('it is not running on c') });
  const refused = await run(drainCommand, { host: 'b', concurrency, json: true });
  expect(refused).toMatchObject({ code: 1, err: expect.stringContaining('g0: without b, too few') });
  expect(JSON.parse(refused.out).error.problems).toHaveLength(2);

  const replaced = await run(replaceCommand, { host: 'c', by: 'd', concurrency });
  expect(replaced).toMatchObject({ code: 0, out: expect.stringContaining('Done (replicas moved: 2).') });
  const drained = await run(drainCommand, { host: 'a', concurrency, json: true });
  expect(JSON.parse(drained.out).steps.transfer).toBe(2);
});

it('a host with a nearly full disk is listed as a problem, and is not counted when another is drained', async () => {
  const cluster = new PlacementCluster(1, ['a', 'b', 'c'], 1);
  await cluster.bootstrapped();
  const { world } = cluster;
  const { device } = world.machine('b');
  device.registerUsage(() => 1e9);
  device.fill(1e7);
  // The storage checks its free space only while it writes.
  await world.advance(1500);
  cluster.write('g0');
  await world.advance(1500);
  const { hosts } = cluster.operator('operator');
  expect((await world.settle(hosts.list())).groups).toMatchObject([{ problem: 'b has a nearly full disk' }]);
  await expect(world.settle(hosts.drain('c'))).rejects.toThrow(
    /without c, too few .* b has a nearly full disk/,
  );
  await world.settle(hosts.drain('b'));
});
