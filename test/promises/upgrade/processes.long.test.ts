import { type ChildProcess, fork } from 'node:child_process';
import { on, once } from 'node:events';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { previousRelease } from '../../../tools/releases.ts';
import { commandsFor, PATIENTLY, sql } from '../../service/backup/support.ts';
import { DIST, endpointsOf } from '../../service/support.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { releaseFolder } from '../libraries.ts';

const CURRENT = join(DIST, '..');
const GROUPS = ['default', 'sql', 'machine'];
const KINDS = ['put', 'note', 'insert', 'transaction'];

/** Returns the names of all writes that an instance finds in the three groups. */
async function storedAt(instance: ChildProcess): Promise<string[]> {
  instance.send('read');
  for await (const [{ stored }] of on(instance, 'message')) if (stored !== undefined) return stored;
  return expect.unreachable();
}

it('a service with SQL and a definition is upgraded on three processes and goes back, and no write of either build fails or is lost', {
  timeout: 600_000,
}, async (context) => {
  const previous = await releaseFolder(previousRelease, context);
  const [folder, endpoints] = [temporaryFolder(), await endpointsOf('a', 'b', 'c')];
  const kontiki = commandsFor(endpoints);
  const acknowledged: string[] = [];
  const failures: string[] = [];
  const launch = (build: string, place: object): ChildProcess => {
    const options = JSON.stringify({ ...place, endpoints, sql });
    const child = fork(new URL('instance.mjs', import.meta.url), [options], {
      env: { ...process.env, UPGRADE_BUILD: build, KONTIKI_LOG_LEVEL: 'error' },
      execArgv: [],
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    return child.on('message', ({ written, failure }: Record<string, string>) => {
      if (written !== undefined) acknowledged.push(written);
      if (failure !== undefined) failures.push(failure);
    });
  };
  const member = (id: string, build: string) => launch(build, { id, directory: join(folder, id) });
  const members = new Map(['a', 'b', 'c'].map((id) => [id, member(id, previous)]));
  const clients = [previous, CURRENT].map((build) => launch(build, { role: 'client' }));

  /** Waits until every member and client has made further writes of every kind. */
  const expectProgress = async (): Promise<void> => {
    const from = acknowledged.length;
    const writers = [...members.values(), ...clients].flatMap(({ pid }) =>
      KINDS.map((kind) => `${kind} ${pid} `),
    );
    const countOf = (writer: string) =>
      acknowledged.slice(from).filter((name) => name.startsWith(writer)).length;
    await expect.poll(() => writers.filter((writer) => countOf(writer) < 5), PATIENTLY).toEqual([]);
  };
  const deploy = async (build: string): Promise<void> => {
    for (const [id, former] of members) {
      // The other build must read a snapshot of this one, and not only its log.
      for (const group of GROUPS) await kontiki.ok('snapshot', '--member', id, '--group', group);
      former.send('stop');
      expect(await once(former, 'exit')).toEqual([0, null]);
      members.set(id, member(id, build));
      await expectProgress();
    }
  };
  const expectEveryWrite = async (): Promise<void> => {
    const expected = [...acknowledged];
    for (const client of clients) {
      const stored = await storedAt(client);
      const distinct = new Set(stored);
      expect(
        expected.filter((name) => !distinct.has(name)),
        'lost writes',
      ).toEqual([]);
      expect(stored.length - distinct.size, 'repeated writes').toBe(0);
    }
    for (const group of GROUPS) await kontiki.ok('check', '--group', group);
    expect(failures).toEqual([]);
  };

  await expectProgress();
  await deploy(CURRENT);
  await expectEveryWrite();
  await deploy(previous);
  await expectEveryWrite();
  console.log(`${acknowledged.length} writes were acknowledged, and none failed or was lost`);
});
