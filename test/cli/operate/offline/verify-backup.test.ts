import { spawnSync } from 'node:child_process';
import { createHash, generateKeyPairSync, sign } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { msgpackCodec } from '../../../../src/common/codec/command-codec.ts';
import { crc32 } from '../../../../src/platform/bytes/checksum.ts';
import { nodeDisk } from '../../../../src/platform/files/node-disk.ts';
import { inspectBackup } from '../../../../src/storage/offline/backup-inspection.ts';
import { packageVersion } from '../../../../src/tooling/package.ts';
import { writeReplicaContent } from '../../../fixtures/replica-content.ts';
import {
  backupOf,
  CLUSTER,
  logOf,
  oldConfiguration,
  platformOn,
  writeReplica,
} from '../../../storage/offline/replicas.ts';
import { kontiki } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';

function fileOf(content: string | Uint8Array, name = 'monday.backup', folder = temporaryFolder()): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

const sha256Of = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');
const intact = backupOf('the state');

function flipped(offset: number): Buffer {
  const bytes = Buffer.from(intact);
  bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
  return bytes;
}

it('inspect and verify escape the stored text, with and without --json', async () => {
  const text = '\u009b2J\u202e';
  const configuration = oldConfiguration('1.1');
  const voters = configuration.voters.map((voter) => ({ ...voter, address: text }));
  const file = fileOf(backupOf('the state', { configuration: { ...configuration, voters } }));
  const directory = join(temporaryFolder(), 'n1');
  const payload = msgpackCodec().encode(text);
  const entries = logOf([1, 1]).map((entry) => (entry.kind === 'command' ? { ...entry, payload } : entry));
  await writeReplica(platformOn(nodeDisk()), directory, { id: 'n1', entries });
  const commands = [
    ['inspect', directory, '--entries', '2..3'],
    ['verify', file, '--json'],
    ['inspect', directory, '--entries', '2..3', '--json'],
    ['inspect', directory, file, '--json'],
  ];
  const printed = [];
  for (const args of commands) {
    const { code, out } = await kontiki(...args);
    expect([args, code, out.includes('\\u009b2J\\u202e'), out.includes(text)]).toEqual([
      args,
      0,
      true,
      false,
    ]);
    printed.push(out);
  }
  const [, , lines = '', summary = ''] = printed;
  expect(
    lines
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toMatchObject([
    { directory, group: 'default', index: 2, term: 1, kind: 'command', summary: JSON.stringify(text) },
    { directory, group: 'default', missing: { from: 3, to: 3 } },
  ]);
  expect(JSON.parse(summary)).toMatchObject({
    directories: [{ directory, groups: [{ group: 'default', log: { to: 2 } }] }],
    backups: [{ file, header: { configuration: { voters } } }],
  });
});

describe('a backup file', () => {
  it('is described by inspect, and found clean by verify', async () => {
    const file = fileOf(intact);
    const { code, out } = await kontiki('inspect', file);
    expect(code).toBe(0);
    expect(out).toContain(`backup of group default of cluster ${CLUSTER}\n`);
    expect(out).toContain('snapshot at entry 42 (term 7), 9 bytes, intact\n  member n1 at ');
    expect(out).toContain(`SHA-256 ${sha256Of(intact)}\n`);
    expect(await kontiki('verify', file)).toEqual({
      code: 0,
      out: `${file}: clean (backup of group default of cluster ${CLUSTER}, up to entry 42, ${intact.length} bytes)\n`,
      err: '',
    });
  });

  it.each([
    ['ends before its header begins', intact.subarray(0, 5)],
    ['ends inside its header', intact.subarray(0, 40)],
    ['it is truncated', intact.subarray(0, -35)],
    [`with ${intact.length - 1} of ${intact.length} bytes`, intact.subarray(0, -1)],
    ['extra data after its end', Buffer.concat([intact, Buffer.of(0)])],
    ['its header checksum does not match', flipped(40)],
    ['its checksum does not match', flipped(intact.length - 35)],
    ['its checksum does not match', flipped(intact.length - 1)],
    ['does not match the digest in its header', backupOf('the state', { digest: '0'.repeat(64) })],
  ])('is damaged: %s', async (why, bytes) => {
    const file = fileOf(bytes);
    const { code, out } = await kontiki('verify', file, '--json');
    expect(code).toBe(1);
    const findings = [{ kind: 'damage', what: expect.stringContaining(why) }];
    expect(JSON.parse(out)).toMatchObject({
      directories: [],
      backups: [{ verdict: 'damaged', file, bytes: bytes.length, sha256: sha256Of(bytes), findings }],
    });
    expect(await kontiki('inspect', file)).toMatchObject({ code: 0, out: expect.stringContaining(why) });
  });

  it('is refused if it is empty or has a later format, and the other files are still checked', async () => {
    const later = Buffer.from(intact);
    later.writeUInt32LE(3, 16);
    const header = later.subarray(28, 28 + later.readUInt32LE(20));
    later.writeUInt32LE(crc32(header, crc32(later.subarray(0, 24))), 24);
    const { code, out, err } = await kontiki('verify', fileOf(''), fileOf(later), fileOf(intact), '--json');
    expect(code).toBe(2);
    expect(err).toMatch(/it is empty, compressed or corrupt.*\n.*has backup format 3/);
    expect(JSON.parse(out)).toMatchObject({
      directories: [{ verdict: 'refused', reason: 'not-a-storage' }],
      backups: [{ verdict: 'refused', reason: 'other-format' }, { verdict: 'clean' }],
    });
  });

  it.each([
    [['--entries', '1..2'], 'no log entries'],
    [['--group', 'orders'], 'is a backup of group default, not orders'],
  ])('is refused by inspect %j', async (options, message) => {
    const result = await kontiki('inspect', fileOf(intact), ...options);
    expect(result).toEqual({ code: 2, out: '', err: expect.stringContaining(message) });
  });

  it('is read in chunks, with progress, until the signal is aborted', async () => {
    const file = fileOf(backupOf('x'.repeat(3 * 2 ** 20)));
    const abort = new AbortController();
    const seen: number[] = [];
    const inspecting = inspectBackup(file, {
      platform: platformOn(nodeDisk()),
      scratch: 'unused',
      signal: abort.signal,
      onProgress: ({ done }) => {
        if (seen.push(done) === 2) abort.abort(new Error('stop'));
      },
    });
    await expect(inspecting).rejects.toThrow('stop');
    expect(seen.map((done) => Math.floor(done / 2 ** 20))).toEqual([0, 1]);
  });
});

describe('an audit report', () => {
  const newKeys = (): { privateKey: string; publicKey: string } =>
    generateKeyPairSync('ed25519', {
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
      publicKeyEncoding: { type: 'spki', format: 'pem' },
    });
  const { privateKey, publicKey } = newKeys();

  async function reportOf(...paths: string[]): Promise<{ code: number; out: string }> {
    return kontiki('verify', ...paths, '--json', '--sign', fileOf(privateKey, 'audit.key'));
  }
  const check = (report: string | Uint8Array, key = publicKey, ...options: string[]) =>
    kontiki('check-report', fileOf(report, 'report.json'), '--public-key', fileOf(key, 'pub'), ...options);

  it('has the time, the version and the digest of every file, and is signed even if there is damage', async () => {
    const directory = join(temporaryFolder(), 'n1');
    await writeReplicaContent(directory, { backend: 'files' });
    const backup = fileOf(flipped(40));
    const startMs = Date.now();
    const { code, out } = await reportOf(directory, backup);
    expect(code).toBe(1);
    const { audit, directories, backups } = JSON.parse(out);
    expect(audit.version).toBe(packageVersion());
    expect(Date.parse(audit.time)).toBeGreaterThanOrEqual(startMs);
    expect(backups).toMatchObject([{ sha256: sha256Of(flipped(40)) }]);
    const files = readdirSync(directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => relative(directory, join(entry.parentPath, entry.name)).replaceAll(sep, '/'))
      .filter((file) => !file.startsWith('lock/'))
      .map((file) => {
        const bytes = readFileSync(join(directory, file));
        return { file, bytes: bytes.length, sha256: sha256Of(bytes) };
      });
    expect(new Set(directories[0].files)).toEqual(new Set(files));
    const checked = await check(out);
    expect(checked.code).toBe(0);
    expect(checked.out).toContain(`  directory ${directory}: clean\n  backup ${backup}: damaged\n`);
  });

  it('is ASCII, and stays valid with CRLF and a byte order mark', async () => {
    const file = fileOf(intact, 'dü\u{1f4be}.backup');
    const { out } = await reportOf(file);
    expect(out).toMatch(/^[\n -~]*$/);
    const redirected = Buffer.from(`\ufeff${out.replaceAll('\n', '\r\n')}`);
    const checked = await check(redirected, publicKey, '--json');
    expect(JSON.parse(checked.out)).toMatchObject({ valid: true, report: { backups: [{ file }] } });
  });

  const changes: readonly ((report: string) => string)[] = [
    (report) => report.replace('"damaged"', '"clean"'),
    (report) => report.replace('"time": "2', '"time": "1'),
    (report) => report.replace('==",\n', '==", "unsigned": 1,\n'),
    (report) => report.replace(/\n.*\n/, '\n'),
    (report) => `${report}{}\n`,
  ];

  it('is invalid after a change, or for another key', async () => {
    const { out } = await reportOf(fileOf(flipped(40)));
    const invalid = { code: 1, out: expect.stringContaining('INVALID'), err: '' };
    for (const change of changes) expect(await check(change(out))).toEqual(invalid);
    expect(await check(out, newKeys().publicKey)).toEqual(invalid);
  });

  it('is refused if the signed text is not a report', async () => {
    const rest = '  "audit": {}\n}\n';
    const signature = sign(null, Buffer.from(`{\n${rest}`), privateKey).toString('base64');
    const result = await check(`{\n  "signature": "${signature}",\n${rest}`);
    expect(result).toEqual({ code: 2, out: '', err: expect.stringContaining('is not a report') });
  });

  it('needs an Ed25519 private key', async () => {
    const ecKey = fileURLToPath(new URL('../../../fixtures/tls/n1.key', import.meta.url));
    for (const [key, message] of [
      [ecKey, 'found a key of type ec, expected ed25519'],
      [fileOf(publicKey, 'pub'), 'expected a private key'],
      [join(temporaryFolder(), 'none'), 'no such file'],
    ] as const) {
      const result = await kontiki('verify', fileOf(intact), '--sign', key);
      expect(result).toEqual({ code: 2, out: '', err: expect.stringContaining(message) });
    }
  });

  const hasOpenssl3 = /^OpenSSL [3-9]/.test(String(spawnSync('openssl', ['version']).stdout));
  it.runIf(hasOpenssl3 && process.platform !== 'win32')(
    'passes the documented check with OpenSSL',
    async () => {
      const page = readFileSync(
        new URL('../../../../docs/reference/verification.md', import.meta.url),
        'utf8',
      );
      const cwd = temporaryFolder();
      const runBlock = (word: string): number | null => {
        const blocks = [...page.matchAll(/```sh\n([^`]*)```/g)].map(([, block = '']) => block);
        return spawnSync('sh', ['-c', blocks.find((block) => block.includes(word)) ?? 'false'], { cwd })
          .status;
      };
      expect(runBlock('genpkey')).toBe(0);
      const { out } = await kontiki('verify', fileOf(flipped(40)), '--sign', join(cwd, 'audit.key'));
      const isAccepted = (report: string): boolean => {
        fileOf(report, 'report.json', cwd);
        return runBlock('pkeyutl') === 0;
      };
      expect(isAccepted(out)).toBe(true);
      expect(changes.map((change) => isAccepted(change(out)))).toEqual(changes.map(() => false));
    },
  );
});
