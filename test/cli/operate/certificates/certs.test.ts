import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { connectAdmin } from '../../../../src/client/index.ts';
import { ServedCluster } from '../../../client/served-cluster.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { type Outcome, runCli } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';

const hasOpenssl = spawnSync('openssl', ['version']).status === 0;

async function certs(args: readonly string[], machine = testMachine()): Promise<Outcome> {
  const outcome = await runCli(['certs', ...args], machine);
  expect(machine.listening()).toBe(false);
  return outcome;
}

function filesIn(directory: string): Record<string, string> {
  return Object.fromEntries(
    readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'utf8')]),
  );
}

afterEach(() => {
  vi.unstubAllEnvs();
  vi.useRealTimers();
});

describe('kontiki certs, before it signs anything', () => {
  it.each([
    ['../n1', 'found "../n1", expected an id'],
    ['n1/OU=kontiki-admin', 'expected an id'],
    ['n1\nbasicConstraints=CA:TRUE', 'expected an id'],
    ['..', 'expected an id'],
    ['n1,', 'found "", expected an id'],
    ['n1,N1', 'N1 is listed twice'],
    ['CA', 'ca.pem and ca.key have another purpose'],
    ['admin', 'admin.pem and admin.key have another purpose'],
  ])('refuses the members %j', async (members, message) => {
    const folder = temporaryFolder();
    const result = await certs([join(folder, 'certs'), '--members', members]);
    expect(result).toEqual({ code: 2, out: '', err: expect.stringContaining(message) });
    expect(readdirSync(folder)).toEqual([]);
  });
});

describe('kontiki certs', () => {
  /** An id that looks like an option, and is not a valid host name. */
  const ID = '-Node_1.';
  const members = `--members=${ID}`;
  let template: Record<string, string> = {};
  const modes: Record<string, number> = {};

  /** Returns a directory with the files of one earlier run. */
  async function existing(): Promise<string> {
    const directory = join(temporaryFolder(), 'my $certs; (1)');
    if (Object.keys(template).length === 0) {
      expect(await certs([directory, members, '--days', '30'])).toMatchObject({ code: 0, err: '' });
      template = filesIn(directory);
      for (const name of Object.keys(template)) modes[name] = statSync(join(directory, name)).mode & 0o777;
    } else {
      mkdirSync(directory);
      for (const [name, text] of Object.entries(template)) writeFileSync(join(directory, name), text);
    }
    return directory;
  }

  it('writes a certificate and a private key for the authority, each member, a client and an admin', async () => {
    await existing();
    const names = [ID, 'admin', 'ca', 'client'];
    const { '.gitignore': ignored, ...files } = template;
    expect(ignored).toBe('*.key\n');
    expect(Object.keys(files).sort()).toEqual(names.flatMap((name) => [`${name}.key`, `${name}.pem`]));
    if (process.platform !== 'win32') {
      expect(names.map((name) => modes[`${name}.key`])).toEqual(names.map(() => 0o600));
    }
    const { subject, validFrom, validTo } = new X509Certificate(template['admin.pem'] ?? '');
    expect(subject).toBe('OU=kontiki-admin\nCN=admin');
    expect(Math.round((Date.parse(validTo) - Date.parse(validFrom)) / 86_400_000)).toBe(30);
  });

  it('issues certificates with which a member serves both clients, and admin calls only to the admin', async () => {
    await existing();
    const tlsOf = (name: string) => ({
      ca: template['ca.pem'] ?? '',
      cert: template[`${name}.pem`] ?? '',
      key: template[`${name}.key`] ?? '',
    });
    const cluster = ServedCluster.perTest();
    onTestFinished(() => cluster.close());
    const { node } = await cluster.openAlone(ID, { tls: tlsOf(ID) }, { serveAdmin: true });
    await node.waitForLeader();
    for (const [position, name] of ['client', 'admin'].entries()) {
      const client = cluster.connect({ tls: tlsOf(name), requestTimeoutMs: 120_000 });
      expect(await client.propose(1)).toBe(position + 1);
    }
    const snapshotAs = (name: string): Promise<unknown> => {
      const admin = connectAdmin({ members: cluster.members, tls: tlsOf(name), requestTimeoutMs: 120_000 });
      return admin.snapshot().finally(() => admin.close());
    };
    await snapshotAs('admin');
    await expect(snapshotAs('client')).rejects.toMatchObject({ name: 'AdminRefused' });
    // The extended key usages are serverAuth and clientAuth, because a member also dials other members.
    expect(new X509Certificate(tlsOf(ID).cert).keyUsage).toEqual(['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']);
  });

  it('adds a member and renews a deleted certificate, without changing any existing file', async () => {
    const directory = await existing();
    rmSync(join(directory, 'client.pem'));
    rmSync(join(directory, 'admin.key'));
    const before = filesIn(directory);
    const { code, out } = await certs([directory, members, '--members', 'n2', '--json']);
    expect(code).toBe(0);
    expect(JSON.parse(out).certificates).toMatchObject([
      { name: 'ca', action: 'kept' },
      { name: ID, action: 'kept' },
      { name: 'n2', action: 'created' },
      { name: 'client', action: 'renewed' },
      { name: 'admin', action: 'kept', key: null },
    ]);
    const after = filesIn(directory);
    const added = expect.any(String);
    expect(after).toEqual({ ...before, 'n2.pem': added, 'n2.key': added, 'client.pem': added });
    const certificate = (text = ''): X509Certificate => new X509Certificate(text);
    expect(certificate(after['n2.pem']).verify(certificate(after['ca.pem']).publicKey)).toBe(true);
    const [renewed, old] = [certificate(after['client.pem']), certificate(template['client.pem'])];
    expect(renewed.publicKey.equals(old.publicKey)).toBe(true);
  });

  it('points out an existing certificate that has expired', async () => {
    const directory = await existing();
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 31 * 86_400_000 });
    expect((await certs([directory, members])).out).toMatch(/kept .*admin\.pem +admin +EXPIRED on/);
  });

  type Change = (at: (name: string) => string) => void;
  const foreignAuthority: Change = (at) => {
    for (const name of ['ca.pem', 'ca.key']) rmSync(at(name));
    copyFileSync(new URL('../../../fixtures/tls/ca.pem', import.meta.url), at('ca.pem'));
  };
  it.each<[string, Change]>([
    ['ca.key is missing', (at) => rmSync(at('ca.key'))],
    ['ca.pem is missing', (at) => rmSync(at('ca.pem'))],
    ['ca.key is not the key of', (at) => copyFileSync(at('client.key'), at('ca.key'))],
    ['ca.key: expected a private key', (at) => writeFileSync(at('ca.key'), 'no key')],
    ['client.pem is not signed by', foreignAuthority],
    ['n2.pem is not a certificate for member n2', (at) => copyFileSync(at(`${ID}.pem`), at('n2.pem'))],
    [
      'client.pem is not a certificate for the client',
      (at) => copyFileSync(at('admin.pem'), at('client.pem')),
    ],
    ['ca.pem has expired', () => vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 3651 * 86_400_000 })],
  ])('changes nothing and reports that %s', async (message, change) => {
    const directory = await existing();
    change((name) => join(directory, name));
    const before = filesIn(directory);
    const result = await certs([directory, '--members', 'n2']);
    expect(result).toEqual({ code: 2, out: '', err: expect.stringContaining(message) });
    expect(filesIn(directory)).toEqual(before);
  });

  it('keeps a file that appears after it has read the folder, and removes its own files', async () => {
    const directory = await existing();
    const machine = testMachine();
    const readText = machine.readText.bind(machine);
    machine.readText = (path, ...rest) => {
      if (path.endsWith('admin.key')) writeFileSync(join(directory, 'n2.pem'), 'precious');
      return readText(path, ...rest);
    };
    expect((await certs([directory, '--members', 'n2'], machine)).code).toBe(3);
    expect(filesIn(directory)).toEqual({ ...template, 'n2.pem': 'precious' });
  });

  it('needs no other program', async () => {
    vi.stubEnv('PATH', '');
    expect((await certs([temporaryFolder(), members])).code).toBe(0);
  });

  describe.runIf(hasOpenssl)('with an authority from openssl', () => {
    it.each(['rsa:2048', 'ed25519', 'ec -pkeyopt ec_paramgen_curve:secp384r1'])(
      'signs with a key of the type %s',
      async (type) => {
        const cwd = temporaryFolder();
        const openssl = (line: string) => spawnSync('openssl', line.split(' '), { cwd }).status;
        const made = openssl(
          `req -x509 -newkey ${type} -nodes -subj /C=NO/O=Raft/CN=ca -keyout ca.key -out ca.pem`,
        );
        expect([made, (await certs([cwd, '--members', 'n1'])).code]).toEqual([0, 0]);
        expect(openssl('verify -CAfile ca.pem -purpose sslserver n1.pem')).toBe(0);
        expect(openssl('verify -CAfile ca.pem -purpose sslserver client.pem')).not.toBe(0);
      },
    );
  });
});
