import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { Server } from 'node:net';
import { join } from 'node:path';
import { connect } from 'kontiki/client';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { testMachine } from '../lab/cli/test-machine.ts';
import { closedLater } from '../promises/libraries.ts';
import { runCli } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { OTHER_SECRET, SECRET } from '../transport/secrets.ts';
import { endpointsOf, started } from './support.ts';

const leaderAt = (address: string, secret?: string): Promise<unknown> =>
  closedLater(connect({ members: [address], secret, reconnect: { fromMs: 1, toMs: 5 } })).waitForLeader();

function standalone() {
  const directory = temporaryFolder();
  return {
    directory,
    file: join(directory, 'standalone/secret'),
    start: (options = {}) => started({ directory, thread: 'main', ...options }),
    kontiki: (variables: object, ...args: string[]) =>
      runCli(args, testMachine({ variables: { KONTIKI_DIRECTORY: directory, ...variables } })),
  };
}

describe('a standalone member', () => {
  it('serves only those who can read its secret, which no other file or log shows', async () => {
    const { directory, file, start } = standalone();
    const { address, log } = await start();
    const secret = readFileSync(file, 'utf8').trim();
    expect(secret).toMatch(/^[\da-f]{64}$/);
    if (process.platform !== 'win32') expect(statSync(file).mode & 0o777).toBe(0o600);
    await leaderAt(address, secret);
    await expect(leaderAt(address)).rejects.toMatchObject({ reason: 'not-trusted' });
    expect(JSON.parse(readFileSync(join(directory, 'connection.json'), 'utf8'))).toEqual({
      endpoints: `local=${address}`,
      clusterId: expect.stringMatching(/^[\da-f]{16}$/),
      secretFile: 'standalone/secret',
    });
    expect(log.join()).not.toContain(secret);
  });

  it('keeps its secret over a restart, and replaces an incomplete one', async () => {
    const { file, start } = standalone();
    const secretOfRun = async (): Promise<string> => {
      await (await start()).close();
      return readFileSync(file, 'utf8');
    };
    const first = await secretOfRun();
    expect(await secretOfRun()).toBe(first);
    writeFileSync(file, first.slice(0, 10));
    const replaced = await secretOfRun();
    expect([replaced.length, replaced === first]).toEqual([first.length, false]);
  });

  it("is reached by the command line without a further step, also if the shell has another cluster's secret", async () => {
    const { directory, start, kontiki } = standalone();
    await (await start()).kv.put('key', 'value');
    const found = { code: 0, out: expect.stringContaining('value') };
    const config = ['--config', join(directory, 'connection.json')];
    expect(await kontiki({}, 'kv', 'get', 'key', ...config)).toMatchObject(found);
    for (const variables of [{}, { KONTIKI_SECRET: OTHER_SECRET }])
      expect(await kontiki(variables, 'status')).toMatchObject({ code: 0 });
  });

  it.each(['secret', 'insecure'] as const)('makes no secret if it has `%s`', async (name) => {
    const { directory, file, start } = standalone();
    const values = { secret: SECRET, insecure: true };
    const { address } = await start({ [name]: values[name] });
    await leaderAt(address, name === 'secret' ? SECRET : undefined);
    expect(statSync(file, { throwIfNoEntry: false })).toBeUndefined();
    expect(readFileSync(join(directory, 'connection.json'), 'utf8')).not.toContain('secret');
  });

  it.each(['127.0.0.1', '0.0.0.0'])('has its secret on a fixed port of %s too', async (host) => {
    const { file, start, kontiki } = standalone();
    const address = (await endpointsOf('a'))[0].slice(2);
    await start({ listen: address.replace('127.0.0.1', host) });
    await expect(leaderAt(address)).rejects.toMatchObject({ reason: 'not-trusted' });
    await leaderAt(address, readFileSync(file, 'utf8'));
    expect(await kontiki({}, 'status')).toMatchObject({ code: 0 });
  });

  it("starts, and is found by the command line, beside an application's own KONTIKI_SECRET_ARN", async () => {
    const { start, kontiki } = standalone();
    const KONTIKI_SECRET_ARN = 'arn:aws:secretsmanager:eu-west-1:1:secret:shop';
    vi.stubEnv('KONTIKI_SECRET_ARN', KONTIKI_SECRET_ARN);
    onTestFinished(() => void vi.unstubAllEnvs());
    await expect(leaderAt((await start()).address)).rejects.toMatchObject({ reason: 'not-trusted' });
    expect(await kontiki({ KONTIKI_SECRET_ARN }, 'status')).toMatchObject({ code: 0 });
  });

  it('names its directory if it cannot write the secret', async () => {
    const { directory, start } = standalone();
    writeFileSync(join(directory, 'standalone'), '');
    await expect(start()).rejects.toThrow(
      /cannot keep the secret of this standalone member in .*standalone.*KONTIKI_SECRET/,
    );
  });
});

describe('a temporary member', () => {
  it('opens no port', async () => {
    const listen = vi.spyOn(Server.prototype, 'listen');
    onTestFinished(() => listen.mockRestore());
    const { address, kv } = await started({ temporary: true, thread: 'main' });
    await kv.put('key', 'value');
    expect([address, listen.mock.calls.filter(([where]) => 'port' in Object(where))]).toEqual(['', []]);
  });

  it('does not wait for an existing cluster to call it', async () => {
    const raft = { electionTimeoutMinMs: 600_000, electionTimeoutMaxMs: 1_200_000 };
    const { kv } = await started({ temporary: true, thread: 'main', node: { raft } });
    await kv.put('key', 'value');
    expect((await kv.get('key'))?.value).toBe('value');
  });

  it('refuses callers on a fixed port', async () => {
    const listen = (await endpointsOf('a'))[0].slice(2);
    await started({ temporary: true, thread: 'main', listen });
    await expect(leaderAt(listen)).rejects.toMatchObject({ reason: 'not-trusted' });
  });

  it('opens a port if it has a secret or is insecure', async () => {
    const { address } = await started({ temporary: true, thread: 'main', secret: SECRET });
    await leaderAt(address, SECRET);
    await expect(leaderAt(address)).rejects.toMatchObject({ reason: 'not-trusted' });
    await leaderAt((await started({ temporary: true, thread: 'main', insecure: true })).address);
  });
});
