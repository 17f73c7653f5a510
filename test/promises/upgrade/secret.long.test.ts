import { type ChildProcess, execFile, fork } from 'node:child_process';
import { on, once } from 'node:events';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { previousRelease } from '../../../tools/releases.ts';
import { PATIENTLY, sql } from '../../service/backup/support.ts';
import { DIST } from '../../service/support.ts';
import type { Outcome } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { privateNetwork } from '../../support/namespaces.ts';
import { releaseFolder } from '../libraries.ts';

const CURRENT = join(DIST, '..');
const MEMBERS = ['a', 'b', 'c'] as const;
const INSTANCES = [...MEMBERS, 'client'] as const;
const KINDS = ['put', 'note', 'insert', 'transaction'];

type Name = (typeof INSTANCES)[number];
interface Deployment {
  readonly build: string;
  readonly variables: Readonly<Record<string, string>>;
}

const current = (variables: Deployment['variables']): Deployment => ({ build: CURRENT, variables });
const withSecrets = (...secrets: string[]): Deployment => current({ KONTIKI_SECRET: secrets.join() });

it('a cluster in network namespaces goes from plain TCP on the previous release to a secret and rotates it, and no write fails or is lost', {
  timeout: 900_000,
}, async (context) => {
  const hosts = await privateNetwork([...INSTANCES, 'operator'], context);
  const plain = {
    build: await releaseFolder(previousRelease, context),
    variables: { KONTIKI_INSECURE: 'true' },
  };
  const folder = temporaryFolder();
  const shared = {
    PATH: process.env.PATH,
    KONTIKI_ENDPOINTS: MEMBERS.map((id) => `${id}=${hosts[id].ip}:7001`).join(),
    KONTIKI_LOG_LEVEL: 'error',
  };
  const acknowledged: string[] = [];
  const failures: string[] = [];

  const kontiki = ({ build, variables }: Deployment, ...args: string[]): Promise<Outcome> =>
    new Promise((resolve) => {
      const words = [...hosts.operator.enter, process.execPath, join(build, 'dist/cli/main.js'), ...args];
      execFile('nsenter', words, { cwd: folder, env: { ...shared, ...variables } }, (error, out, err) =>
        resolve({ code: error === null ? 0 : Number(error.code), out, err }),
      );
    });
  const ok = async (deployment: Deployment, ...args: string[]): Promise<string> => {
    const { code, out, err } = await kontiki(deployment, ...args);
    expect(code, out + err).toBe(0);
    return out;
  };
  const launch = (name: Name, { build, variables }: Deployment): ChildProcess => {
    const place = name === 'client' ? { role: name } : { id: name, directory: join(folder, name) };
    const child = fork(new URL('instance.mjs', import.meta.url), [JSON.stringify({ ...place, sql })], {
      env: { ...shared, ...variables, UPGRADE_BUILD: build },
      execPath: 'nsenter',
      execArgv: [...hosts[name].enter, process.execPath],
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    return child.on('message', ({ written, failure }: Record<string, string>) => {
      if (written !== undefined) acknowledged.push(written);
      if (failure !== undefined) failures.push(failure);
    });
  };
  const running = new Map(INSTANCES.map((name) => [name, launch(name, plain)]));
  let operator: Deployment = plain;

  /** Waits until every instance has made further writes of every kind. */
  const expectProgress = async (): Promise<void> => {
    const from = acknowledged.length;
    const writers = [...running.values()].flatMap(({ pid }) => KINDS.map((kind) => `${kind} ${pid} `));
    const countOf = (writer: string): number =>
      acknowledged.slice(from).filter((name) => name.startsWith(writer)).length;
    await expect.poll(() => writers.filter((writer) => countOf(writer) < 3), PATIENTLY).toEqual([]);
    expect(failures).toEqual([]);
  };
  const putByCommand = async (): Promise<void> => {
    const name = `put operator ${acknowledged.length}`;
    await ok(operator, 'kv', 'put', name, '1');
    acknowledged.push(name);
  };
  const restart = async (name: Name, deployment: Deployment): Promise<void> => {
    const former = running.get(name) as ChildProcess;
    former.send('stop');
    expect(await once(former, 'exit')).toEqual([0, null]);
    running.set(name, launch(name, deployment));
    await expectProgress();
  };
  /** Restarts the members and then the client, while the command line writes too. The operator's settings change last. */
  const round = async (ofMembers: Deployment, ofCallers = ofMembers): Promise<void> => {
    for (const name of INSTANCES)
      await Promise.all([restart(name, name === 'client' ? ofCallers : ofMembers), putByCommand()]);
    operator = ofCallers;
  };
  const expectRefused = async (deployment: Deployment): Promise<void> => {
    const { code, err } = await kontiki(deployment, 'kv', 'put', 'put stranger', '1');
    expect([code === 0, err]).toEqual([false, expect.stringContaining('the same secret')]);
  };

  const [first, second] = [
    (await ok(current({}), 'secret')).trim(),
    (await ok(current({}), 'secret')).trim(),
  ];
  await expectProgress();
  const adopting = { ...plain.variables, KONTIKI_SECRET: first };
  await round(current({ ...adopting, KONTIKI_PLAIN: 'dialled' }), withSecrets(first));
  await round(current({ ...adopting, KONTIKI_PLAIN: 'accepted' }), withSecrets(first));
  expect(await ok(operator, 'status')).toContain("b is in the round 'accepted'");
  await round(withSecrets(first));
  expect(await ok(operator, 'status')).not.toMatch(/round|without TLS/);
  await expectRefused(plain);
  await expectRefused(withSecrets(second));

  await round(withSecrets(first, second));
  await round(withSecrets(second, first));
  await round(withSecrets(second));
  await expectRefused(withSecrets(first));

  const expected = [...acknowledged];
  const client = running.get('client') as ChildProcess;
  client.send('read');
  for await (const [{ stored }] of on(client, 'message')) {
    if (stored === undefined) continue;
    const distinct = new Set(stored);
    expect(
      expected.filter((name) => !distinct.has(name)),
      'lost writes',
    ).toEqual([]);
    expect(stored.length - distinct.size, 'repeated writes').toBe(0);
    expect(distinct.has('put stranger')).toBe(false);
    break;
  }
  await ok(operator, 'check');
  expect(failures).toEqual([]);
  console.log(`${expected.length} writes were acknowledged, and none failed or was lost`);
});
