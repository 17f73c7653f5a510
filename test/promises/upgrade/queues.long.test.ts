import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { previousRelease } from '../../../tools/releases.ts';
import { commandsFor } from '../../service/backup/support.ts';
import { DIST, endpointsOf } from '../../service/support.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { closedLater, current, releaseFolder } from '../libraries.ts';

const CURRENT = join(DIST, '..');
const [TASKS, BATCH] = [10_000, 1250];
const LONG = { timeout: 120_000 };

it.skipIf(process.platform === 'win32')(
  '10,000 tasks finish once each through an upgrade, killed and paused workers, a killed leader and a deploy, and a restore repeats no token',
  { timeout: 600_000 },
  async (context) => {
    const previous = await releaseFolder(previousRelease, context);
    vi.stubEnv('UPGRADE_BUILD', CURRENT);
    onTestFinished(() => void vi.unstubAllEnvs());
    const { machine } = await import(new URL('office.mjs', import.meta.url).href);
    const [folder, endpoints] = [temporaryFolder(), await endpointsOf('a', 'b', 'c')];
    const kontiki = commandsFor(endpoints);
    const launch = async (build: string, place: object) => {
      const child = fork(
        new URL('office-instance.mjs', import.meta.url),
        [JSON.stringify({ ...place, endpoints })],
        {
          env: { ...process.env, UPGRADE_BUILD: build, KONTIKI_LOG_LEVEL: 'error' },
          execArgv: [],
        },
      );
      onTestFinished(() => void child.kill('SIGKILL'));
      await once(child, 'message');
      return child;
    };
    const stop = async (child: ChildProcess) => {
      child.send('stop');
      expect(await once(child, 'exit')).toEqual([0, null]);
    };
    const members = new Map();
    const startMember = async (id: string, build = CURRENT, parent = folder) =>
      members.set(id, await launch(build, { id, directory: join(parent, id) }));
    const restart = (id: string) => stop(members.get(id)).then(() => startMember(id));
    const startWorker = (build = CURRENT) => launch(build, { role: 'client' });
    const connect = () =>
      closedLater(current.connect({ members: endpoints, group: 'machine', requestTimeoutMs: 60_000 }));
    const admin = closedLater(current.connectAdmin({ members: endpoints })).group('machine');
    const lead = (id: string) =>
      admin.transferLeadership(id).catch((error) => expect(error.reason).toBe('already-leader'));
    const client = connect();
    const office = machine.bind(client);
    let added = 0;
    const add = async () => {
      added += BATCH;
      await office.add([added - BATCH, added]);
    };
    const drained = () => expect.poll(() => office.count(), LONG).toBe(added);

    await Promise.all(['a', 'b', 'c'].map((id) => startMember(id, previous)));
    await restart('a');
    // A worker of each release runs tasks under a leader of each.
    const workers = await Promise.all([startWorker(), startWorker(previous)]);
    for (const id of ['a', 'b']) {
      await lead(id);
      await add();
      await kontiki.ok('snapshot', '--member', id, '--group', 'machine');
      await drained();
    }
    await kontiki.ok('check', '--group', 'machine');
    for (const id of ['c', 'b']) await restart(id);

    workers[0].send('SIGKILL');
    await Promise.all([add(), once(workers[0], 'exit')]);
    workers[0] = await startWorker();
    await drained();
    workers[1].send('SIGSTOP');
    await add();
    await drained();
    workers[1].kill('SIGCONT');

    await add();
    const { id: leader } = await client.waitForLeader();
    members.get(leader).kill('SIGKILL');
    await once(members.get(leader), 'exit');
    await startMember(leader);
    await kontiki.ok('backup', join(folder, 'backup'), '--service');

    for (const [at, id] of ['a', 'b', 'c'].entries()) {
      await add();
      await Promise.all([restart(id), stop(workers[at % 2] as ChildProcess)]);
      workers[at % 2] = await startWorker();
    }
    await drained();
    const sent: Record<'times' | 'attempts' | 'token', number>[] = await office.sent();
    expect([added, await office.left(), sent.filter(({ times }) => times !== 1)]).toEqual([TASKS, 0, []]);
    for (const batch of [2, 3])
      expect(sent.slice(batch * BATCH, (batch + 1) * BATCH).some(({ attempts }) => attempts > 1)).toBe(true);
    await kontiki.ok('check', '--group', 'machine');

    await Promise.all(workers.map(stop));
    await Promise.all([...members.values()].map(stop));
    const beganAt = Date.now();
    await kontiki.ok('restore', join(folder, 'backup'), '--out', join(folder, 'restored'));
    expect(Date.now() - beganAt, 'the restore outwaits the workers').toBeGreaterThanOrEqual(10_000);
    await Promise.all(['a', 'b', 'c'].map((id) => startMember(id, CURRENT, join(folder, 'restored'))));
    expect(await machine.bind(connect()).token()).toBeGreaterThan(
      Math.max(...sent.map(({ token }) => token)),
    );
  },
);
