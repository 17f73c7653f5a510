import { generateKeyPairSync } from 'node:crypto';
import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { connectAdmin } from '../../src/client/index.ts';
import { kontiki } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';

it('no error repeats a key that was given in place of a path', async () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const pem = String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const body = pem.split('\n').slice(1, -2);
  const encoded = Buffer.from(pem).toString('base64');
  const parts = [...body, encoded].map((line) => line.slice(0, 40));
  for (const key of [pem, pem.replaceAll('\n', '\\n'), body.join(''), encoded]) {
    for (const command of [
      ['status', '--key'],
      ['status', '--endpoints'],
      ['status'],
      ['verify', '.', '--sign'],
    ]) {
      const { code, out, err } = await kontiki(...command, key, '--json');
      expect([code, parts.filter((part) => (out + err).includes(part))]).toEqual([2, []]);
    }
  }
  const tls = { ca: pem, cert: pem, key: pem };
  expect(() => connectAdmin({ members: ['a=a:1'], tls })).toThrow(/found PEM text with a private key$/);
});

it('hides a P-521 key and an encrypted key, but no path that begins like a key', async () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'secp521r1' });
  const body = privateKey.export({ type: 'pkcs8', format: 'der' }).toString('base64');
  expect((await kontiki('status', '--config', body)).err).not.toContain(body.slice(50, 90));
  const pem = String(privateKey.export({ type: 'sec1', format: 'pem', cipher: 'aes128', passphrase: 'a' }));
  expect((await kontiki('status', pem)).err).not.toContain(pem.split('\n')[5]);
  const path = '/MIGRATION/production/certificates/kontiki.yaml';
  expect((await kontiki('status', '--config', path)).err).toContain(path);
});

it('a file that is too large is refused for its size', async () => {
  const path = join(temporaryFolder(), 'large');
  writeFileSync(path, '');
  truncateSync(path, 17 * 2 ** 20);
  for (const command of [['status', '--config'], ['status', '--ca'], ['run']])
    expect(await kontiki(...command, path)).toMatchObject({
      code: 2,
      err: expect.stringContaining('has 17,825,792 bytes'),
    });
});

it.each([
  ['status --turbo', "unknown option '--turbo'"],
  ['walk', "unknown command 'walk'"],
  ['member remove', 'missing required argument'],
  ['status', 'found no endpoints'],
  ['restore missing.backup --out data --member n1', '--member'],
  ['certs certs --members n1 --days 0', '--days'],
  ['check-report missing --public-key missing', 'no such file'],
  ['inspect missing --entries 1..2', 'missing'],
])('`kontiki %s --json` prints its failure as one JSON object', async (line, message) => {
  const { code, out } = await kontiki(...line.split(' '), '--json');
  expect([code, JSON.parse(out).error]).toMatchObject([
    2,
    { code: 'KONTIKI_INVALID_INPUT', message: expect.stringContaining(message) },
  ]);
});
