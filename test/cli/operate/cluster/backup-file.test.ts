import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { withBackupFile } from '../../../../cli/operate/cluster/backup-file.ts';
import { Output } from '../../../../cli/operate/cluster/output.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { bytesOf } from '../../../support/chunks.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { VirtualCluster } from '../../../support/virtual-cluster.ts';

let earlier: Buffer;
let backup: Buffer;
let later: Buffer;
let ofAnotherGroup: Buffer;
beforeAll(async () => {
  const cluster = new VirtualCluster();
  await cluster.play(async () => {
    const { leader } = await cluster.bootstrap(['a']);
    earlier = await bytesOf(leader.backup());
    await leader.propose(1234);
    backup = await bytesOf(leader.backup());
    await leader.propose(1);
    later = await bytesOf(leader.backup());
    await cluster.close();
    ofAnotherGroup = await bytesOf((await cluster.bootstrap(['b'], { group: 'orders' })).leader.backup());
    await cluster.close();
  });
});

type Chunks = () => AsyncGenerator<Uint8Array>;

const whole: Chunks = async function* () {
  yield backup.subarray(0, 50);
  yield backup.subarray(50);
};

function save(path: string, chunks: Chunks, overwrite = false) {
  const context = { output: new Output(testMachine(), false), signal: new AbortController().signal };
  return withBackupFile({ path, overwrite }, context, (write) => write(chunks()));
}

describe('a backup file', () => {
  it('cannot be named -, which may mean standard output, but can be named ./-', async () => {
    const before = process.cwd();
    process.chdir(temporaryFolder());
    onTestFinished(() => process.chdir(before));
    await expect(save('-', whole)).rejects.toThrow('cannot write to standard output');
    expect(readdirSync('.')).toEqual([]);
    await save('./-', whole);
    expect(readdirSync('.')).toEqual(['-']);
  });

  it('gets its name only when it is complete, and only its owner can read it', async () => {
    const folder = temporaryFolder();
    const path = join(folder, 'x.backup');
    const saved = await save(path, async function* () {
      yield* whole();
      expect(readdirSync(folder)).not.toContain('x.backup');
    });
    expect(saved).toMatchObject({ file: path, bytes: backup.length, group: 'default' });
    expect(readdirSync(folder)).toEqual(['x.backup']);
    expect(readFileSync(path)).toEqual(backup);
    if (process.platform !== 'win32') expect(statSync(path).mode & 0o077).toBe(0);
  });

  it.each<[string, Chunks]>([
    [
      'connection lost',
      async function* () {
        yield backup.subarray(0, 50);
        throw new Error('connection lost');
      },
    ],
    [
      'failed verification (damaged)',
      async function* () {
        yield backup.subarray(0, -1);
      },
    ],
    [
      'failed verification (damaged)',
      async function* () {
        yield backup.map((byte, at) => (at === backup.length - 33 ? byte ^ 1 : byte));
      },
    ],
  ])('leaves only the former file after a failure, even with --overwrite: %s', async (message, chunks) => {
    const folder = temporaryFolder();
    const path = join(folder, 'x.backup');
    writeFileSync(path, 'former');
    await expect(save(path, chunks, true)).rejects.toThrow(message);
    expect(readdirSync(folder)).toEqual(['x.backup']);
    expect(readFileSync(path, 'utf8')).toBe('former');
  });

  it('replaces a file only with --overwrite, even one that appears during the backup', async () => {
    const folder = temporaryFolder();
    const path = join(folder, 'x.backup');
    const overtaken = save(path, async function* () {
      writeFileSync(path, 'other');
      yield* whole();
    });
    await expect(overtaken).rejects.toThrow('another program created the file');
    await expect(save(path, whole)).rejects.toThrow('already exists');
    expect(readFileSync(path, 'utf8')).toBe('other');
  });

  it.each<[string, () => Buffer, boolean]>([
    ['replaces an earlier backup', () => earlier, false],
    ['replaces an equal backup', () => backup, false],
    ['replaces an empty file', () => Buffer.alloc(0), false],
    ['keeps a backup with later writes', () => later, true],
    ['keeps the backup of another group', () => ofAnotherGroup, true],
    ['keeps a backup whose header is damaged', () => later.subarray(0, 50), true],
    ['keeps a file that is not a backup', () => Buffer.from('notes'), true],
  ])('with --overwrite %s', async (_, former, isKept) => {
    const folder = temporaryFolder();
    const path = join(folder, 'x.backup');
    writeFileSync(path, former());
    await save(path, whole, true);
    const files = readdirSync(folder)
      .sort()
      .map((name) => readFileSync(join(folder, name)));
    expect(files).toEqual(isKept ? [backup, former()] : [backup]);
  });

  it('is refused if its directory is missing, or if it names a directory', async () => {
    const folder = temporaryFolder();
    await expect(save(join(folder, 'missing', 'x.backup'), whole)).rejects.toThrow('does not exist');
    await expect(save(folder, whole, true)).rejects.toThrow('expected the name of a regular file');
  });
});
