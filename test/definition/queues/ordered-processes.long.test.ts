import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'kontiki/client';
import { expect, it, onTestFinished } from 'vitest';
import { endpointsOf } from '../../service/support.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { machine } from './hooks.mjs';

const [TASKS, GROUPS] = [10_000, 100];
const LONG = { timeout: 120_000 };

it.skipIf(process.platform === 'win32')(
  '10,000 tasks in 100 ordered groups keep their order through killed workers, a killed leader and a deploy, which repeats none',
  { timeout: 600_000 },
  async () => {
    const [folder, endpoints] = [temporaryFolder(), await endpointsOf('a', 'b', 'c')];
    const begun = join(folder, 'begun');
    const processes = new Map<string, ChildProcess>();
    const launch = async (id: string) => {
      const place = id === 'worker' ? { role: 'client' } : { id, directory: join(folder, id) };
      const child = fork(
        new URL('hooks-instance.mjs', import.meta.url),
        [JSON.stringify({ ...place, endpoints, begun })],
        { env: { ...process.env, KONTIKI_LOG_LEVEL: 'error' }, execArgv: [] },
      );
      onTestFinished(() => void child.kill('SIGKILL'));
      processes.set(id, child);
      await once(child, 'message');
    };
    const replace = async (id: string, signal: NodeJS.Signals) => {
      const child = processes.get(id) as ChildProcess;
      child.kill(signal);
      expect(await once(child, 'exit')).toEqual(signal === 'SIGTERM' ? [0, null] : [null, signal]);
      await launch(id);
    };
    const client = connect({ members: endpoints, group: 'machine', requestTimeoutMs: 60_000 });
    onTestFinished(() => client.close());
    const hooks = machine.bind(client);
    let added = 0;
    /** Returns while the workers are busy with the new tasks. */
    const add = async (count: number) => {
      added += count;
      await hooks.add([added - count, added, GROUPS]);
      const left = await hooks.left();
      await expect.poll(() => hooks.left(), LONG).toBeLessThan(left);
    };
    const drained = () => expect.poll(() => hooks.left(), LONG).toBe(0);

    await Promise.all(['a', 'b', 'c'].map(launch));
    await launch('worker');
    for (const victim of ['worker', 'worker', 'leader']) {
      await add(2000);
      await replace(victim === 'leader' ? (await client.waitForLeader()).id : victim, 'SIGKILL');
    }
    await drained();
    const deployedFrom = added;
    for (const id of processes.keys().toArray()) {
      await add(1000);
      await replace(id, 'SIGTERM');
    }
    await drained();

    const numbersOf = (group) =>
      Array.from({ length: TASKS / GROUPS }, (_, at) => at * GROUPS + Number(group));
    const tenants = await hooks.tenants();
    expect(tenants).toHaveLength(GROUPS);
    for (const { id, ended } of tenants) expect(ended).toEqual(numbersOf(id));
    const attempts = readFileSync(begun, 'utf8').trim().split('\n').map(Number);
    for (const [group, numbers] of Map.groupBy(attempts, (number) => number % GROUPS))
      expect(numbers.filter((number, at) => number !== numbers[at - 1])).toEqual(numbersOf(group));
    expect(attempts.length, 'the kills have interrupted tasks').toBeGreaterThan(TASKS);
    expect(attempts.filter((number) => number >= deployedFrom)).toHaveLength(TASKS - deployedFrom);
  },
);
