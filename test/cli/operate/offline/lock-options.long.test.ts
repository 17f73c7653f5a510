import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { Coordinator, coordination } from '../../../../src/coordination/index.ts';
import { defineStateMachine, RaftNode } from '../../../../src/index.ts';
import { fileStorage, recoverCluster, restoreBackup } from '../../../../src/storage-api/index.ts';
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

type Use = (coordinator: Coordinator) => Promise<unknown>;

const holding =
  (ttlMs: number): Use =>
  ({ elections }) =>
    elections.campaign('importer', null, { ttlMs });
const released: Use = ({ locks }) => locks.request('one', ({ token }) => token);
const withLease: Use = ({ leases }) => leases.grant({ ttlMs: 3_600_000 });

/** Runs the group `locks` on a directory, and leaves it as a crash would. Returns the result of `use`, and a backup. */
async function run(directory: string, ...uses: Use[]) {
  await using node = await RaftNode.open({
    id: 'a',
    group: 'locks',
    bootstrap: { members: [{ id: 'a', address }] },
    storage: fileStorage({ directory }),
    transport: memoryNetwork().transport(address),
    ...coordination(),
  });
  const coordinator = new Coordinator(node);
  let result: unknown;
  for (const use of uses) result = await use(coordinator);
  const backup = newPath();
  writeFileSync(backup, await bytesOf(node.backup()));
  await node.close();
  await coordinator.close();
  return { result: result as number, backup, directory };
}

/** Runs the command to its end, skips its wait, and returns the length of that. */
async function create(command: string, source: { backup: string; directory: string }, ...flags: string[]) {
  const [out, clock] = [newPath(), new ManualClock()];
  const args = [command, command === 'restore' ? source.backup : source.directory, ...into(out), ...flags];
  if (command === 'recover')
    args.push('--confirm', JSON.parse((await runCli([...args, '--json'], testMachine())).out).phrase);
  let hasEnded = false;
  const running = runCli(args, testMachine({ clientPlatform: { clock } })).finally(() => (hasEnded = true));
  await until(() => hasEnded || clock.timersSet === 1);
  let waitedS = 0;
  for (; clock.timersSet === 1; waitedS += 1) {
    expect(existsSync(out)).toBe(false);
    clock.advance(1000);
  }
  const outcome = await running;
  expect(existsSync(out)).toBe(outcome.code === 0);
  return { ...outcome, waitedS, directory: join(out, 'a') };
}

const definition = defineStateMachine({
  tables: {},
  commands: { token: (_db, _, { token }) => token, nothing() {} },
});

/** Like `run`, for a definition. */
async function runDefinition(directory: string, use) {
  await using node = await RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address }] },
    storage: fileStorage({ directory }),
    transport: memoryNetwork().transport(address),
    stateMachine: definition.create(),
  });
  await node.waitForLeader();
  const result = await use(node);
  const backup = newPath();
  writeFileSync(backup, await bytesOf(node.backup()));
  return { result, backup, directory };
}

describe.each(['restore', 'recover'])('%s of a definition', (command) => {
  const leaseOf = (ttlMs) => (node) => definition.lease(node, { ttlMs });
  const token = (node) => definition.bind(node).token();

  it('repeats no token, and refuses the leases of the former cluster', async () => {
    const source = await runDefinition(newPath(), leaseOf(20_000));
    const next = async (use) => (await runDefinition((await create(command, source)).directory, use)).result;
    const first = await next(token);
    expect(first).toBeGreaterThan(source.result.id);
    const second = await next(async (node) => {
      const late = [{ format: 3, lease: source.result.id }, 'nothing', undefined];
      await expect(node.propose(late)).rejects.toMatchObject({ details: { reason: 'lease-lost' } });
      const later = await token(node);
      await expect(node.propose(late)).rejects.toMatchObject({ details: { reason: 'lease-lost' } });
      return later;
    });
    expect(second).toBeGreaterThan(first);
  });

  it.each([
    ['it has made no token', 0, (node) => definition.bind(node).nothing()],
    ['its long lease has ended', 10, async (node) => (await leaseOf(3_600_000)(node)).revoke()],
    ['it has a lease of 20 s', 20, leaseOf(20_000)],
  ])('if %s, waits %d s', async (_, waitedS, use) => {
    expect(await create(command, await runDefinition(newPath(), use))).toMatchObject({ code: 0, waitedS });
  });

  it('asks before it waits for over a minute', async () => {
    const source = await runDefinition(newPath(), leaseOf(61_000));
    expect(await create(command, source)).toMatchObject({ code: 2 });
    expect(await create(command, source, '--wait-for-leases')).toMatchObject({ code: 0, waitedS: 61 });
  });
});

describe.each(['restore', 'recover'])('%s of one group', (command) => {
  it('repeats no token', async () => {
    const source = await run(newPath(), released);
    const next = async () => (await run((await create(command, source)).directory, released)).result;
    const first = await next();
    expect(first).toBeGreaterThan(source.result);
    expect(await next()).toBeGreaterThan(first);
  });

  it.each<[string, number, Use[]]>([
    ['no lock was ever granted', 0, [withLease]],
    ['all locks are released, and a long lease has none', 10, [released, withLease]],
    ['an election has a lease of a minute', 60, [holding(60_000)]],
  ])('if %s, waits %d s', async (_, waitedS, uses) => {
    expect(await create(command, await run(newPath(), ...uses))).toMatchObject({ code: 0, waitedS });
  });

  it('asks before it waits for over a minute', async () => {
    const source = await run(newPath(), holding(61_000));
    expect(await create(command, source)).toMatchObject({
      code: 2,
      err: expect.stringContaining('--wait-for-leases to wait 61 s, or --no-wait-for-leases'),
    });
    expect(await create(command, source, '--wait-for-leases')).toMatchObject({ code: 0, waitedS: 61 });
    expect(await create(command, source, '--no-wait-for-leases')).toMatchObject({ code: 0, waitedS: 0 });
  });

  it('asks for a floor if the tokens are ahead of the date', async () => {
    const { directory } = await create(command, await run(newPath(), released));
    const source = await run(directory, (coordinator) => coordinator.jump(1e12));
    const { code, err } = await create(command, source);
    const [, floor = ''] = /(\d+) is such a number/.exec(err) ?? [];
    expect(code).toBe(2);
    const created = await create(command, source, '--token-floor', floor);
    expect((await run(created.directory, released)).result).toBeGreaterThan(Number(floor));
  });
});

it('a backup whose revision has reached the limit of jumps is restored, and so is a backup of the result', async () => {
  let source = await run(newPath(), released, async (coordinator) => {
    const { revision } = await coordinator.status();
    // Each of these calls reads the revision before any of them has raised it.
    const steps = [...Array(45).fill(1e14), 2 ** 52 - 45e14 - revision];
    return Math.max(...(await Promise.all(steps.map((by) => coordinator.jump(by)))));
  });
  expect(source.result).toBe(2 ** 52);
  for (const floor of [2 ** 52 + 1e12, 2 ** 52 + 2e12]) {
    const { code, err, directory } = await create('restore', source, '--token-floor', String(floor));
    expect(code, err).toBe(0);
    source = await run(directory, async (coordinator) => {
      expect((await coordinator.status()).settings.restoreJump).toBe(1e12);
      return released(coordinator);
    });
    expect(source.result).toBe(floor + 2);
  }
});

it('the long lease of a resting job does not count as a lock', async () => {
  const source = await run(newPath(), async ({ jobs, locks, leases }) => {
    jobs.schedule('report', '0 0 29 2 *', () => {});
    await vi.waitUntil(async () => {
      const held = (await locks.list()).flatMap((lock) => lock.held);
      return (await Promise.all(held.map(({ lease }) => leases.get(lease)))).some(
        (one) => one?.ttlMs === 300_000,
      );
    }, 60_000);
  });
  expect(await create('restore', source)).toMatchObject({ code: 0, waitedS: 10 });
});

it('--wait-for-leases waits for the longest lease of a service, also for one without a lock', async () => {
  const source = { backup: GOLDEN, directory: '' };
  expect(await create('restore', source, '--wait-for-leases')).toMatchObject({ code: 0, waitedS: 600 });
});

it('restoreBackup and recoverCluster have the defaults of the commands', async () => {
  const { backup, directory, result } = await run(newPath(), holding(61_000), released);
  const options = { out: newPath(), members: [{ id: 'a', address }] };
  const { account } = await recoverCluster({ ...options, survivors: [directory] });
  const recovery = recoverCluster({ ...options, survivors: [directory], confirm: account.phrase });
  await expect(recovery).rejects.toThrow('set `waitForLeases`');
  await expect(restoreBackup({ ...options, backup })).rejects.toThrow('set `waitForLeases`');
  // A setting that a JSON file leaves open is no choice.
  await expect(restoreBackup({ ...options, backup, waitForLeases: null })).rejects.toThrow(
    'set `waitForLeases`',
  );
  await restoreBackup({ ...options, backup, waitForLeases: false });
  expect((await run(join(options.out, 'a'), released)).result).toBeGreaterThan(result + 1e15);
});

it('another state machine gets neither a floor nor a wait', async () => {
  const backup = newPath();
  await VirtualCluster.play(async (cluster) => {
    writeFileSync(backup, await bytesOf((await cluster.bootstrap(['a'])).leader.backup()));
    await cluster.close();
  });
  const args = ['restore', backup, ...into(newPath())];
  expect(await runCli([...args, '--token-floor', '5'], testMachine())).toMatchObject({
    code: 2,
    err: expect.stringContaining('does not hold the locks'),
  });
  expect(await runCli(args, testMachine())).toMatchObject({ code: 0, err: '' });
});
