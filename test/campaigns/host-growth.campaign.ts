import { type ChildProcess, execFile, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { connect, connectAdmin, type Placement } from '../../src/client/index.ts';
import { temporaryFolder } from '../support/folders.ts';

const GROUPS = Number(process.env.KONTIKI_CAMPAIGN_GROUPS ?? 300);
const WRITERS = 8;
const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));

async function kill(child: ChildProcess): Promise<void> {
  if (child.kill('SIGKILL')) await once(child, 'exit');
}

it(`three hosts with ${GROUPS} groups grow to four under load, and no write fails`, async () => {
  const directory = temporaryFolder();
  const members = (await freePorts(4)).map((port, at) => `${'abcd'[at]}=127.0.0.1:${port}`);
  const children: ChildProcess[] = [];
  onTestFinished(async () => void (await Promise.all(children.map(kill))));
  const start = async (id: string): Promise<void> => {
    const parameters = [id, join(directory, id), `${GROUPS}`, ...members];
    const child = fork(pathOf('growing-host.mjs'), parameters, { execArgv: [] });
    children.push(child);
    expect(await Promise.race([once(child, 'message'), once(child, 'exit')])).toContain('open');
  };
  const kontiki = (command: string) => {
    const parameters = ['hosts', command, '--json', '--endpoints', members.join()];
    const running = promisify(execFile)(process.execPath, [pathOf('../../dist/cli/main.js'), ...parameters]);
    children.push(running.child);
    return running;
  };
  const admin = connectAdmin({ members });
  onTestFinished(() => admin.close());
  const until = (isTrue: (placement: Placement) => boolean) =>
    expect
      .poll(async () => isTrue(await admin.hosts.list()), { timeout: 120_000, interval: 1000 })
      .toBe(true);
  const areHealthy = ({ groups }: Placement): boolean =>
    groups.length === GROUPS && groups.every(({ problem }) => problem === null);

  await Promise.all([...'abc'].map(start));
  await until(areHealthy);
  const groups = Array.from({ length: GROUPS }, (_, at) => ({
    client: connect<number, void, void, number[]>({ members: members.slice(0, 3), group: `g${at}` }),
    acknowledged: [] as number[],
  }));
  onTestFinished(async () => void (await Promise.all(groups.map(({ client }) => client.close()))));
  const failures: unknown[] = [];
  let [writes, slowestMs, isWriting] = [0, 0, true];
  const write = async (): Promise<void> => {
    const [value, startedAt] = [writes++, performance.now()];
    const group = groups[value % GROUPS];
    await group?.client.propose(value).then(
      () => group.acknowledged.push(value),
      (error) => failures.push(error),
    );
    slowestMs = Math.max(slowestMs, performance.now() - startedAt);
  };
  const writers = Array.from({ length: WRITERS }, async () => {
    while (isWriting) await Promise.all([write(), sleep(50)]);
  });
  onTestFinished(() => {
    isWriting = false;
  });

  await start('d');
  const startedAt = performance.now();
  const interrupted = kontiki('rebalance');
  await until(({ hosts }) => hosts.some(({ id, replicas }) => id === 'd' && replicas > 0));
  interrupted.child.kill('SIGINT');
  await expect(interrupted).rejects.toMatchObject({ code: 130 });
  const { steps } = JSON.parse((await kontiki('rebalance')).stdout);
  const seconds = Math.round((performance.now() - startedAt) / 1000);
  isWriting = false;
  await Promise.all(writers);

  const placement: Placement = JSON.parse((await kontiki('list')).stdout);
  console.table(placement.hosts);
  console.log({
    seconds,
    secondRun: steps,
    writes,
    failed: failures.length,
    slowestMs: Math.round(slowestMs),
  });
  expect(failures).toEqual([]);
  for (const { voters, learners, leftovers } of placement.groups)
    expect([voters.length, learners, leftovers]).toEqual([3, [], []]);
  expect(placement.hosts).toHaveLength(4);
  for (const { replicas, leaders } of placement.hosts) {
    expect(Math.abs(replicas / (GROUPS * 0.75) - 1)).toBeLessThanOrEqual(0.1);
    expect(Math.abs(leaders / (GROUPS * 0.25) - 1)).toBeLessThanOrEqual(0.1);
  }

  // Every host finds its groups again after a crash, and opens none of those that it gave away.
  await Promise.all(children.splice(0).map(kill));
  await Promise.all([...'abcd'].map(start));
  await until(areHealthy);
  const layout = ({ groups }: Placement) => groups.map(({ voters, leftovers }) => ({ voters, leftovers }));
  expect(layout(await admin.hosts.list())).toEqual(layout(placement));
  for (const { client, acknowledged } of groups)
    expect((await client.read()).sort()).toEqual(acknowledged.sort());
});

it('one host with 50 groups grows to six hosts in three zones under load, and survives the loss of a zone', async () => {
  const directory = temporaryFolder();
  const ids = ['a1', 'a2', 'b1', 'b2', 'c1', 'c2'];
  const members = (await freePorts(6)).map((port, at) => `${ids[at]}=127.0.0.1:${port}`);
  const children: ChildProcess[] = [];
  onTestFinished(async () => void (await Promise.all(children.map(kill))));
  const start = async (id: string): Promise<void> => {
    const parameters = [id, id.charAt(0), join(directory, id), '50', ...members];
    const child = fork(pathOf('zoned-host.mjs'), parameters, { execArgv: [] });
    children.push(child);
    expect(await Promise.race([once(child, 'message'), once(child, 'exit')])).toContain('open');
  };
  const kontiki = async (...command: string[]): Promise<Placement> => {
    const parameters = ['hosts', ...command, '--json', '--endpoints', members.join()];
    const running = promisify(execFile)(process.execPath, [pathOf('../../dist/cli/main.js'), ...parameters]);
    children.push(running.child);
    return JSON.parse((await running).stdout);
  };

  await start('a1');
  const groups = Array.from({ length: 50 }, (_, at) => ({
    client: connect<number, void, void, number[]>({ members, group: `g${at}`, requestTimeoutMs: 30_000 }),
    acknowledged: [] as number[],
  }));
  onTestFinished(async () => void (await Promise.all(groups.map(({ client }) => client.close()))));
  await Promise.all(groups.map(({ client }) => client.read()));
  const failures: unknown[] = [];
  let [writes, slowestMs, isWriting] = [0, 0, true];
  const writers = groups.map(async ({ client, acknowledged }) => {
    for (; isWriting; await sleep(250)) {
      const [value, startedAt] = [writes++, performance.now()];
      await client.propose(value).then(
        () => acknowledged.push(value),
        (error) => failures.push(error),
      );
      slowestMs = Math.max(slowestMs, Math.round(performance.now() - startedAt));
    }
  });
  onTestFinished(() => {
    isWriting = false;
  });

  await Promise.all(ids.slice(1).map(start));
  const startedAt = performance.now();
  await kontiki('replicas', '3');
  const placement = await kontiki('rebalance');
  const growth = { seconds: Math.round((performance.now() - startedAt) / 1000), writes, slowestMs };
  expect(placement.hosts.map(({ replicas }) => replicas)).toEqual([25, 25, 25, 25, 25, 25]);
  for (const { voters } of placement.groups)
    expect(voters.map((id) => id.charAt(0)).sort()).toEqual(['a', 'b', 'c']);

  await Promise.all(children.slice(0, 2).map(kill));
  slowestMs = 0;
  const before = groups.map(({ acknowledged }) => acknowledged.length);
  const hasServed = () =>
    groups.every(({ acknowledged }, at) => acknowledged.length >= (before[at] ?? 0) + 10);
  await expect.poll(hasServed, { timeout: 60_000 }).toBe(true);
  isWriting = false;
  await Promise.all(writers);
  console.log({ growth, writes, failed: failures.length, slowestAfterKillMs: slowestMs });
  expect(failures).toEqual([]);
  for (const { client, acknowledged } of groups) expect(await client.read()).toEqual(acknowledged);
});
