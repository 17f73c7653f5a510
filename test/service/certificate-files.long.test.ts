import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { resolveConnection } from '../../cli/operate/cluster/connection.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { runCli } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { issue } from '../transport/pki.ts';
import { endpointsOf, started } from './support.ts';

const root = issue('root', { isAuthority: true });
const own = issue('n1', { by: root, dnsNames: ['n1'] });

function secret(files: Record<string, string | Buffer> = {}): string {
  const folder = temporaryFolder();
  const all = { 'ca.crt': root.cert, 'tls.crt': own.cert, 'tls.key': own.key, ...files };
  for (const [name, text] of Object.entries(all)) writeFileSync(join(folder, name), text);
  return folder;
}

async function connectionWith(KONTIKI_CERTS: string) {
  const problems: string[] = [];
  const env = testMachine({ variables: { KONTIKI_CERTS } });
  const { tls } = await resolveConnection({ endpoints: 'n1=127.0.0.1:1' }, env, problems);
  return { tls, problems };
}

describe('KONTIKI_CERTS on the command line', () => {
  it('may have the names of a Kubernetes secret', async () => {
    const tls = { ca: root.cert, cert: own.cert, key: own.key };
    expect(await connectionWith(secret())).toEqual({ tls, problems: [] });
  });

  it("prefers the admin's files", async () => {
    const { tls } = await connectionWith(secret({ 'admin.pem': 'certificate', 'admin.key': 'key' }));
    expect(tls).toEqual({ ca: root.cert, cert: 'certificate', key: 'key' });
  });

  it('names both forms of a missing file', async () => {
    const { problems } = await connectionWith(temporaryFolder());
    expect(problems).toHaveLength(3);
    expect(problems[1]).toContain('KONTIKI_CERTS: found neither admin.pem nor tls.crt');
  });
});

it('a member names a certificate file in UTF-16, and accepts any bytes around the PEM blocks', async () => {
  const options = { id: 'n1', endpoints: await endpointsOf('n1'), thread: 'main' } as const;
  const certs = secret({ 'tls.crt': Buffer.from(`\ufeff${own.cert}`, 'utf16le') });
  await expect(started({ ...options, certs })).rejects.toThrow(/tls\.crt has no line .* as UTF-8/);
  const commented = secret({ 'ca.crt': Buffer.from(`# Zürich\r\n${root.cert}\x1a`, 'latin1') });
  expect(await (await started({ ...options, certs: commented })).readiness()).toMatchObject({ ok: true });
});

describe.each([
  ['pkcs8', createPrivateKey(own.key)],
  ['sec1', generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey],
] as const)('the advice for an encrypted %s key is to decrypt it', (type, key) => {
  const files = { 'tls.key': key.export({ type, format: 'pem', cipher: 'aes-128-cbc', passphrase: 'word' }) };
  const advice = /tls\.key is encrypted: decrypt it with `openssl pkey/;

  it.each(['member', 'client'] as const)('in a %s', async (role) => {
    const options = { id: 'n1', role, endpoints: await endpointsOf('n1'), thread: 'main' } as const;
    await expect(started({ ...options, certs: secret(files) })).rejects.toThrow(advice);
  });

  it('on the command line', async () => {
    const env = testMachine({ variables: { KONTIKI_CERTS: secret(files) } });
    const outcome = await runCli(['status', '--endpoints', ...(await endpointsOf('n1'))], env);
    expect(outcome).toMatchObject({ code: 2, err: expect.stringMatching(advice) });
  });
});

describe('a key that is encrypted with an empty passphrase is accepted', () => {
  const options = { type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: '' } as const;
  const key = String(createPrivateKey(own.key).export(options));

  it('in a member', async () => {
    const certs = secret({ 'tls.key': key });
    const cluster = await started({ id: 'n1', endpoints: await endpointsOf('n1'), thread: 'main', certs });
    await expect(cluster.kv.put('a', 'b')).resolves.toBeDefined();
  });

  it.each([
    ['alone', key],
    ['joined to its certificate without a newline', own.cert.trimEnd() + key],
  ])('on the command line, %s', async (_, text) => {
    expect((await connectionWith(secret({ 'tls.key': text }))).problems).toEqual([]);
  });
});
