import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Coordinator, coordination } from '../../../../src/coordination/index.ts';
import { RaftNode } from '../../../../src/index.ts';
import { fileStorage } from '../../../../src/storage/index.ts';
import { memoryNetwork } from '../../../../src/transport/index.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { ManualClock } from '../../../node/manual-clock.ts';
import { GOLDEN } from '../../../service/backup/support.ts';
import { bytesOf } from '../../../support/chunks.ts';
import { runCli } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { VirtualCluster } from '../../../support/virtual-cluster.ts';
import { until } from '../../../support/waiting.ts';

const address = '127.0.0.1:7001';
const into = (out: string): string[] => ['--out', out, '--member', `a=${address}`];
const newPath = (): string => join(temporaryFolder(), 'new');

/** Runs the group `locks` on a directory, and returns a new token. The backup has a lease of one minute. */
async function tokenIn(directory: string, backup?: string): Promise<number> {
  await using node = await RaftNode.open({
    id: 'a',
    group: 'locks',
    bootstrap: { members: [{ id: 'a', address }] },
    storage: fileStorage({ directory }),
    transport: memoryNetwork().transport(address),
    ...coordination(),
  });
  await using coordinator = new Coordinator(node);
  await coordinator.leases.grant({ ttlMs: 60_000 });
  if (backup !== undefined) writeFileSync(backup, await bytesOf(node.backup()));
  return await coordinator.locks.request('one', ({ token }) => token);
}

it.each(['restore', 'recover'])(
  '%s of one group repeats no token with the floor, and warns without it',
  async (command) => {
    const [directory, backup] = [newPath(), command === 'restore' ? newPath() : undefined];
    await tokenIn(directory, backup);
    const create = async (...flags: string[]) => {
      const out = newPath();
      const args = [command, backup ?? directory, ...into(out), '--json', ...flags];
      if (command === 'recover')
        args.push('--confirm', JSON.parse((await runCli(args, testMachine())).out).phrase);
      const { code, err } = await runCli(args, testMachine());
      expect(code, err).toBe(0);
      return { err, token: await tokenIn(join(out, 'a')) };
    };
    const plain = await create();
    expect(plain.err).toContain('pass --token-floor date');
    expect(plain.token).toBeLessThan(2e12);
    const first = await create('--token-floor', 'date');
    expect(first.token).toBeGreaterThan(plain.token);
    expect((await create('--token-floor', 'date')).token).toBeGreaterThan(first.token);
  },
);

it.each([
  ['a group', 60_000],
  ['a service', 600_000],
])('--wait-for-leases creates the directories of %s only after its longest lease', async (kind, ttlMs) => {
  const [backup, out, clock] = [kind === 'a group' ? newPath() : GOLDEN, newPath(), new ManualClock()];
  if (backup !== GOLDEN) await tokenIn(newPath(), backup);
  const restoring = runCli(
    ['restore', backup, ...into(out), '--wait-for-leases'],
    testMachine({ clientPlatform: { clock } }),
  );
  await until(() => clock.timersSet === 1);
  clock.advance(ttlMs - 1);
  expect([clock.timersSet, existsSync(out)]).toEqual([1, false]);
  clock.advance(1);
  expect([(await restoring).code, existsSync(out)]).toEqual([0, true]);
});

it('another state machine gets neither the floor nor the warning', async () => {
  const backup = newPath();
  await VirtualCluster.play(async (cluster) => {
    writeFileSync(backup, await bytesOf((await cluster.bootstrap(['a'])).leader.backup()));
    await cluster.close();
  });
  const args = ['restore', backup, ...into(newPath())];
  expect(await runCli([...args, '--token-floor', 'date'], testMachine())).toMatchObject({
    code: 2,
    err: expect.stringContaining('does not hold the locks'),
  });
  expect(await runCli(args, testMachine())).toMatchObject({ code: 0, err: '' });
});
