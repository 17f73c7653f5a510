import { type ChildProcess, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, relative } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { readOnlyCommand } from '../../../../cli/operate/offline/read-only-command.ts';
import { nodeDisk } from '../../../../src/platform/files/node-disk.ts';
import { readIdentity, writeIdentity } from '../../../../src/storage/disk/metadata/identity-file.ts';
import { fileStorage } from '../../../../src/storage/index.ts';
import { writeReplicaContent } from '../../../fixtures/replica-content.ts';
import { type TestEnvironment, testMachine } from '../../../lab/cli/test-machine.ts';
import { type Outcome, runCli } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { skipOnWindows, temporaryDirectoryVariable } from '../../../windows.ts';

const backends = ['files', 'level'] as const;

async function kontiki(...args: string[]): Promise<Outcome> {
  const machine = testMachine();
  // Give the command its own temporary directory, so that leftover copies can be detected.
  const scratch = temporaryFolder();
  vi.stubEnv(temporaryDirectoryVariable, scratch);
  const outcome = await runCli(args, machine).finally(() => vi.unstubAllEnvs());
  expect(machine.listening()).toBe(false);
  expect(readdirSync(scratch)).toEqual([]);
  return outcome;
}

/**
 * Returns the modification time and hash of every file and folder. Lock files are not read, because closing
 * one would release its lock.
 */
function fingerprint(folder: string): Record<string, string> {
  const found: Record<string, string> = { '': String(statSync(folder).mtimeMs) };
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    const bytes = entry.isFile() && entry.name !== 'LOCK' ? readFileSync(path) : '';
    const hash = createHash('sha256').update(bytes).digest('hex');
    found[relative(folder, path)] = `${statSync(path).mtimeMs} ${hash}`;
  }
  return found;
}

/** Runs a command, and asserts that it does not modify the directory. */
async function runReadOnly(directory: string, ...args: string[]): Promise<Outcome> {
  const before = fingerprint(directory);
  const result = await kontiki(...args);
  expect(fingerprint(directory)).toEqual(before);
  return result;
}

const templates = new Map<string, string>();
beforeAll(async () => {
  for (const backend of backends) {
    const folder = join(tmpdir(), `kontiki-reading-${process.pid}-${backend}`);
    await writeReplicaContent(folder, { backend });
    templates.set(backend, folder);
  }
  return () => {
    for (const folder of templates.values()) rmSync(folder, { recursive: true });
  };
});

/** Returns a fresh copy of a stopped replica's directory, which the test may damage. */
function replica(backend: 'files' | 'level'): string {
  const directory = join(temporaryFolder(), 'n1');
  cpSync(templates.get(backend) ?? '', directory, { recursive: true });
  return directory;
}

/** Returns the first non-empty file that matches the pattern in a subfolder of the directory. */
function fileIn(directory: string, folder: string, ending: RegExp): string {
  const names = readdirSync(join(directory, folder)).filter((name) => ending.test(name));
  const withBytes = names.filter((name) => statSync(join(directory, folder, name)).size > 0);
  const [name] = withBytes;
  if (name === undefined) throw new Error(`no file ${ending} in ${folder}`);
  return join(directory, folder, name);
}

function change(path: string, edit: (bytes: Buffer) => void): void {
  const bytes = readFileSync(path);
  edit(bytes);
  writeFileSync(path, bytes);
}

const flip = (path: string, at: number): void =>
  change(path, (bytes) => {
    const offset = at < 0 ? bytes.length + at : at;
    bytes[offset] = (bytes[offset] ?? 0) ^ 0x10;
  });

describe.each(backends)('a replica directory with backend %s', (backend) => {
  it('`kontiki inspect` prints the replica identity and the contents of each group, and reports no damage', async () => {
    const directory = replica(backend);
    const { code, out, err } = await runReadOnly(directory, 'inspect', directory);
    expect({ code, err }).toEqual({ code: 0, err: '' });
    expect(out.startsWith(`${directory}\n`)).toBe(true);
    expect(out).toMatch(/replica n1, incarnation [0-9a-f]{16}, boot 2, cluster 00000000000000aa; format 2, /);
    expect(out).toContain(`backend ${backend}, 2 shards`);
    for (const line of [
      'group orders (storage shard 0): clean\n',
      'term 3, voted for n2\n',
      'compacted up to entry 6 (term 1)\n',
      'log from 7 to 23; terms: 1 from 7, 2 from 8, 3 from 21\n',
      'snapshot at entry 6 (term 1), 1,250 bytes, intact\n',
      'term 7, no vote\n',
      'log from 1 to 3; terms: 7 from 1\n',
      'term 4, voted for n3\n',
      'log empty\n',
    ])
      expect(out).toContain(line);
    expect(out).toMatch(
      /\d blocks? \(\d gzip, \d+\.\d\d times smaller; \d none\), \d\d entries, [\d,]+ bytes/,
    );
    expect(out).not.toContain('DAMAGE');
  });

  it('verify exits with 0, with text or JSON output, and the replica still opens afterwards', async () => {
    const directory = replica(backend);
    const verified = await runReadOnly(directory, 'verify', directory);
    expect(verified).toMatchObject({ code: 0, err: expect.not.stringContaining('DAMAGE') });
    expect(verified.out).toMatch(/: clean \(3 groups, \d+ intact blocks, 1 intact snapshot\)\n$/);
    const { code, out } = await runReadOnly(directory, 'verify', directory, '--json');
    expect(code).toBe(0);
    const { directories } = JSON.parse(out);
    expect(directories).toMatchObject([
      { directory, verdict: 'clean', identity: { id: 'n1', boot: 2 }, findings: [] },
    ]);
    expect(directories[0].groups.map(({ group }: { group: string }) => group)).toEqual([
      'orders',
      'users',
      'votes',
    ]);
    await (await fileStorage({ directory, backend, shards: 2 }).open({ id: 'n1' })).close();
  });

  it('`kontiki inspect --entries` prints the requested entries, and says which are compacted or beyond the end of the log', async () => {
    const directory = replica(backend);
    const args = ['inspect', directory, '--group', 'orders', '--entries'];
    const { code, out, err } = await runReadOnly(directory, ...args, '5..25');
    expect({ code, err }).toEqual({ code: 0, err: '' });
    const lines = out.trimEnd().split('\n');
    expect(lines[0]).toBe(`${directory}, group orders`);
    expect(lines[1]).toBe('5 to 6  not available: compacted into a snapshot: the log begins at 7');
    expect(lines[2]).toMatch(
      /^7 {2}term 1 {2}block \d+ {2}command {2}190 bytes {2}0x6f72646572.*\.\.\. and 126 more bytes$/,
    );
    expect(lines.slice(3, 16).every((line) => / term 2 .* command /.test(line))).toBe(true);
    expect(lines[16]).toMatch(/^21 {2}term 3 {2}block \d+ {2}noop {2}0 bytes$/);
    expect(lines[17]).toMatch(/^22 {2}term 3 {2}block \d+ {2}session {2}3 bytes {2}.*0x00ff07$/);
    expect(lines[18]).toMatch(/^23 {2}term 3 .* configuration .*"voters":\[\{"id":"n1"/);
    expect(lines[19]).toBe('24 to 25  not available: the log ends at 23');
    expect(lines).toHaveLength(20);
  });

  it('cannot be inspected, and is left unchanged, while a node in this or another process uses it', async () => {
    const directory = replica(backend);
    const instance = await fileStorage({ directory, backend, shards: 2 }).open({ id: 'n1' });
    try {
      for (const command of ['inspect', 'verify']) {
        const result = await runReadOnly(directory, command, directory);
        expect(result).toEqual({
          code: 2,
          out: '',
          err: `${directory} is in use: a replica is running on it. Stop that replica first.\n`,
        });
      }
    } finally {
      await instance.close();
    }
    const other = await lockedByAnother(directory);
    expect(await runReadOnly(directory, 'verify', directory)).toMatchObject({
      code: 2,
      err: expect.stringMatching(/in use/),
    });
    other.kill('SIGKILL');
    await once(other, 'exit');
    expect((await runReadOnly(directory, 'verify', directory)).code).toBe(0);
  });

  const damages: [what: string, damage: (directory: string) => void, expected: RegExp][] = [
    [
      'a flipped bit in a copy of term and vote',
      (d) => flip(join(d, 'hard-state-1'), 20),
      /hard-state-1: the copy .* slot 0 is damaged; the other copy is intact/,
    ],
    [
      'a flipped bit in both copies of term and vote',
      (d) => {
        flip(join(d, 'hard-state-1'), 20);
        flip(join(d, 'hard-state-2'), 20);
      },
      /term and vote are lost/,
    ],
    [
      'a zeroed copy of term and vote',
      (d) => change(join(d, 'hard-state-2'), (bytes) => bytes.fill(0)),
      /hard-state-2: .* is gone/,
    ],
    [
      'a copy of term and vote truncated to zero bytes',
      (d) => truncateSync(join(d, 'hard-state-2'), 0),
      /hard-state-2: .* is gone/,
    ],
    [
      'a missing copy of term and vote',
      (d) => rmSync(join(d, 'hard-state-1')),
      /the file hard-state-1 is missing/,
    ],
    [
      'both copies of term and vote missing',
      (d) => {
        rmSync(join(d, 'hard-state-1'));
        rmSync(join(d, 'hard-state-2'));
      },
      /group orders: term and vote are lost/,
    ],
    [
      'a flipped bit in the durability watermark',
      (d) => flip(join(d, 'mark'), 20),
      /mark: the durability watermark in slot 0 is damaged/,
    ],
    ['a missing durability watermark', (d) => rmSync(join(d, 'mark')), /the file mark is missing/],
    [
      'a flipped bit in the compaction point file',
      (d) => flip(join(d, 'floor-orders'), -3),
      /group orders: the floor file is damaged or missing/,
    ],
    [
      'a missing compaction point file',
      (d) => rmSync(join(d, 'floor-orders')),
      /group orders: the floor file is damaged or missing/,
    ],
    [
      'a flipped bit in a snapshot',
      (d) => flip(fileIn(d, 'snapshots-orders', /snapshot$/), -5),
      /is damaged: its digest does not match/,
    ],
    [
      'a flipped bit in the record of a snapshot',
      (d) => flip(fileIn(d, 'snapshots-orders', /snapshot$/), 30),
      /is damaged: its metadata record cannot be read/,
    ],
    [
      'a truncated snapshot',
      (d) => truncateSync(fileIn(d, 'snapshots-orders', /snapshot$/), 66_000),
      /is damaged: it ends at byte 464 of 1250/,
    ],
    [
      'a missing snapshot',
      (d) => rmSync(join(d, 'snapshots-orders'), { recursive: true }),
      /the log begins after entry 6, but there is no intact snapshot/,
    ],
    [
      'a missing shard',
      (d) => rmSync(join(d, 'shard-0'), { recursive: true }),
      /shard-0 is missing, along with all of its blocks/,
    ],
    [
      'an emptied shard',
      (d) => {
        rmSync(join(d, 'shard-0'), { recursive: true });
        mkdirSync(join(d, 'shard-0'));
      },
      /group orders: missing or corrupt at the end of the log: blocks? /,
    ],
    ['a flipped bit in the identity', (d) => flip(join(d, 'identity'), 20), /the identity file is damaged/],
    [
      'a missing identity',
      (d) => rmSync(join(d, 'identity')),
      /the identity file is missing, but there is a log/,
    ],
    ...(backend === 'files' ? segmentDamages : databaseDamages),
  ];
  it.each(damages)('verify exits with 1 and reports %s', async (_, damage, expected) => {
    const directory = replica(backend);
    damage(directory);
    const { code, out } = await runReadOnly(directory, 'verify', directory);
    expect(out).toMatch(expected);
    expect(code).toBe(1);
    const inspected = await runReadOnly(directory, 'inspect', directory);
    expect(inspected).toMatchObject({ code: 0, err: '' });
    expect(inspected.out).toMatch(expected);
  });
});

const segment = (directory: string): string => fileIn(directory, 'shard-0', /\.blocks$/);

const segmentDamages: [string, (directory: string) => void, RegExp][] = [
  [
    'a flipped bit in a block below the compaction point',
    (d) => flip(segment(d), 300),
    /shard 0, group orders: block 1 was corrupted after it was written; it is no longer part of the log/,
  ],
  [
    'a flipped bit in a block',
    (d) => flip(segment(d), 800),
    /shard 0, group orders: missing or corrupt in the middle of the log: entries \d+ to \d+ \(block \d\)/,
  ],
  ['a flipped bit in the last block', (d) => flip(segment(d), -2), /shard 0, group orders: /],
  [
    'a zeroed range',
    (d) => change(segment(d), (bytes) => bytes.fill(0, 250, 700)),
    /shard 0, group orders: block 1 was corrupted after it was written; it is no longer part of the log/,
  ],
  [
    'a truncated segment',
    (d) => truncateSync(segment(d), 600),
    /shard 0, group orders: missing or corrupt at the end of the log: blocks \d to \d/,
  ],
];

const databaseDamages: [string, (directory: string) => void, RegExp][] = [
  [
    'a database that names no manifest',
    (d) => writeFileSync(join(d, 'shard-0', 'CURRENT'), 'no database'),
    /the database in shard-0 cannot be read/,
  ],
  [
    'a missing database table',
    (d) => rmSync(fileIn(d, 'shard-0', /\.ldb$/)),
    /the database in shard-0 cannot be read, .*: .*missing files.*shard-0/,
  ],
  [
    "a flipped bit in the database's log",
    (d) => flip(fileIn(d, 'shard-0', /\.log$/), 100),
    /shard 0, group orders: missing or corrupt/,
  ],
  [
    'a database log truncated to zero bytes',
    (d) => truncateSync(fileIn(d, 'shard-0', /\.log$/), 0),
    /shard 0, group orders: missing or corrupt at the end/,
  ],
  [
    'a zeroed table',
    (d) => change(fileIn(d, 'shard-0', /\.ldb$/), (bytes) => bytes.fill(0)),
    /the database in shard-0 cannot be read/,
  ],
];

describe('a log segment file with one flipped bit', () => {
  it('is reported as damaged by `kontiki verify`, wherever the bit is', async () => {
    const directory = replica('files');
    const path = segment(directory);
    const { size } = statSync(path);
    for (let at = 0; at < size; at += 23) {
      flip(path, at);
      const { code, out } = await kontiki('verify', directory);
      // Damage is attributed to a group if the block can still be identified, and otherwise to the shard.
      expect(out, `byte ${at}`).toMatch(/group orders: |bytes in shard-0 belong to no identifiable block/);
      expect(code, `byte ${at}`).toBe(1);
      flip(path, at);
    }
    expect((await kontiki('verify', directory)).code).toBe(0);
  });
});

describe('files left behind by a crash', () => {
  it('a torn write and an unfinished snapshot are reported as notes, not as damage', async () => {
    const directory = replica('files');
    rmSync(join(directory, 'mark'));
    cpSync(join(templates.get('files') ?? '', 'mark'), join(directory, 'mark'));
    const bytes = readFileSync(segment(directory));
    writeFileSync(segment(directory), Buffer.concat([bytes, bytes.subarray(0, 50)]));
    writeFileSync(
      join(directory, 'snapshots-orders', '0000000000000009-0000000000000002.snapshot.1.new'),
      'half',
    );
    writeFileSync(join(directory, 'snapshots-orders', '.DS_Store'), 'of the Finder');
    const { code, out } = await runReadOnly(directory, 'verify', directory);
    expect(code).toBe(0);
    expect(out).toContain('.DS_Store was not written by a replica, and is left in place');
    expect(out).toContain(
      'note: shard 0: bytes in shard-0 belong to no identifiable block: they were left by an interrupted write',
    );
    expect(out).toContain('snapshot.1.new is left over from an unfinished snapshot');
  });

  it('a watermark whose first write stopped halfway is not damage', async () => {
    const directory = replica('files');
    const bytes = readFileSync(join(directory, 'mark'));
    writeFileSync(join(directory, 'mark'), Buffer.concat([bytes, bytes.subarray(0, 20)]));
    expect((await runReadOnly(directory, 'verify', directory)).code).toBe(0);
  });

  it('a data directory whose erasure was interrupted is reported with a note, not as damaged', async () => {
    const directory = replica('files');
    const found = await readIdentity(nodeDisk(), directory);
    if (found.kind !== 'found') throw new Error('no identity');
    await writeIdentity(nodeDisk(), directory, {
      ...found.identity,
      boot: 0,
      incarnation: '00000000000000cc',
    });
    const { code, out } = await runReadOnly(directory, 'verify', directory);
    expect(code).toBe(0);
    expect(out).toContain(
      'note: the storage is being wiped and its content is obsolete; opening it will finish the wipe',
    );
  });
});

describe('the entries of a damaged log', () => {
  it('are printed by `kontiki inspect` if their blocks are intact, and the missing ranges are listed', async () => {
    const directory = replica('files');
    flip(segment(directory), -2);
    const { code, out } = await runReadOnly(
      directory,
      'inspect',
      directory,
      '--entries',
      '7..30',
      '--group',
      'orders',
    );
    expect(code).toBe(0);
    expect(out).toMatch(/\n21 {2}term 3 .*\n22 to 30 {2}not available: no intact block contains them\n$/);
  });
});

describe('several data directories given to `kontiki verify`', () => {
  it('are all verified even if one is damaged or missing, and the worst result sets the exit code', async () => {
    const [intact, damaged] = [replica('files'), replica('level')];
    flip(join(damaged, 'mark'), 20);
    const both = await kontiki('verify', intact, damaged);
    expect(both.code).toBe(1);
    expect(both.out.replace(intact, 'INTACT').replace(damaged, 'OTHER')).toMatch(
      /^INTACT: clean .*\nOTHER: DAMAGED, 1 finding /,
    );
    const none = join(dirname(intact), 'none');
    const all = await kontiki('verify', damaged, none, intact);
    expect(all.code).toBe(2);
    expect(all.err).toContain(`${none}: there is no such directory\n`);
    expect(all.out).toContain(`${intact}: clean`);
    const { out, code } = await kontiki('verify', damaged, none, intact, '--json');
    expect(code).toBe(2);
    expect(JSON.parse(out).directories).toMatchObject([
      { directory: damaged, verdict: 'damaged', findings: [{ kind: 'damage', file: 'mark' }] },
      { directory: none, verdict: 'refused', reason: 'not-a-storage' },
      { directory: intact, verdict: 'clean' },
    ]);
  });
});

describe('input that cannot be read', () => {
  it.each(['inspect', 'verify'])('%s explains why a path is not a replica directory', async (command) => {
    const directory = replica('files');
    const parent = dirname(directory);
    const refused = async (path: string): Promise<string> => {
      const { code, out, err } = await kontiki(command, path);
      expect({ code, out }).toEqual({ code: 2, out: '' });
      return err;
    };
    expect(await refused(join(parent, 'none'))).toBe(`${join(parent, 'none')}: there is no such directory\n`);
    expect(await refused(join(directory, 'mark'))).toContain(
      'mark is a file. Pass the directory that was given to fileStorage.',
    );
    mkdirSync(join(parent, 'empty'));
    expect(await refused(join(parent, 'empty'))).toContain('empty is empty: no replica ever ran on it');
    expect(await refused(join(directory, 'shard-0'))).toMatch(
      /shard-0 is not a replica's directory: it has no identity file, and contains 0+1.blocks. Check the path/,
    );
    expect(await refused(parent)).toContain(`Did you mean ${parent}/n1?`);
    expect(readdirSync(join(parent, 'empty'))).toEqual([]);
  });

  it.each(backends)('a newer storage format is refused, naming both versions (%s)', async (backend) => {
    const directory = replica(backend);
    const found = await readIdentity(nodeDisk(), directory);
    if (found.kind !== 'found') throw new Error('no identity');
    await writeIdentity(nodeDisk(), directory, { ...found.identity, format: 9 });
    const { code, err } = await runReadOnly(directory, 'verify', directory);
    expect(code).toBe(2);
    expect(err).toBe(
      `${directory} has format 9; this version reads format 2. Use the version that wrote it.\n`,
    );
  });

  it('a read-only directory can be verified if its lock file is writable, and is refused if permissions are lacking', async (context) => {
    skipOnWindows(context, '`chmod` cannot take away access rights there');
    const directory = replica('files');
    const folder = dirname(directory);
    for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
      chmodSync(join(entry.parentPath, entry.name), entry.isDirectory() ? 0o555 : 0o444);
    }
    onTestFinished(() => {
      for (const entry of [
        folder,
        directory,
        ...readdirSync(directory).map((name) => join(directory, name)),
      ]) {
        if (statSync(entry).isDirectory()) chmodSync(entry, 0o755);
      }
    });
    chmodSync(folder, 0o755);
    const isRoot = process.getuid?.() === 0;
    const unprivileged = async (...args: string[]): Promise<Outcome> => {
      if (!isRoot) return runReadOnly(directory, ...args);
      process.seteuid?.(65_534);
      try {
        return await runReadOnly(directory, ...args);
      } finally {
        process.seteuid?.(0);
      }
    };
    expect(await unprivileged('verify', directory)).toMatchObject({
      code: 2,
      err: expect.stringMatching(
        /cannot be read: .*ermission denied.*lock\/LOCK writable, .*Run this as the user that runs the replica/,
      ),
    });
    const lock = join(directory, 'lock', 'LOCK');
    chmodSync(lock, 0o600);
    if (isRoot) chownSync(lock, 65_534, -1);
    expect((await unprivileged('verify', directory)).code).toBe(0);
    chmodSync(join(directory, 'mark'), 0o000);
    if (isRoot) return;
    expect(await kontiki('verify', directory)).toMatchObject({
      code: 2,
      err: expect.stringContaining('mark'),
    });
  });

  it.each([
    [['inspect'], "missing required argument 'directories'"],
    [['verify'], "missing required argument 'directories'"],
    [['verify', 'd', '--fix'], "unknown option '--fix'"],
    [['inspect', 'd', '--entries', '5'], '--entries: found "5", expected <from>..<to>'],
    [['inspect', 'd', '--entries', '0..4'], '--entries: found "0..4"'],
    [['inspect', 'd', '--entries', '9..4'], '--entries: found "9..4"'],
    [['inspect', 'd', '--group', 'a'], 'd: there is no such directory'],
  ])('%j is refused with exit code 2', async (args, message) => {
    const { code, out, err } = await kontiki(...args);
    expect({ code, out }).toEqual({ code: 2, out: '' });
    expect(err).toContain(message);
  });

  it('`kontiki inspect --entries` requires a valid --group if the directory has several groups, and lists the groups', async () => {
    const directory = replica('files');
    for (const args of [[], ['--group', 'others']]) {
      const { code, err } = await kontiki('inspect', directory, '--entries', '1..2', ...args);
      expect(code).toBe(2);
      expect(err).toMatch(/orders, users, votes.*--group/);
    }
  });

  it.each(['inspect', 'verify'])('the help of %s shows usage and exit codes', async (command) => {
    const { code, out } = await kontiki(command, '--help');
    expect(code).toBe(0);
    expect(out).toMatch(/Exit codes:\n {2}0 /);
    expect(out).toContain(`  kontiki ${command} data/n1 data/n2`);
    expect(out).toContain('TMPDIR');
  });
});

describe('a command that reads directories', () => {
  const read = async (
    failing: (machine: TestEnvironment) => void,
  ): Promise<Outcome & { removed: boolean }> => {
    const machine = testMachine();
    let copies = '';
    const code = await readOnlyCommand(['a', 'b'], machine, {
      read: async (_, { scratch, signal }) => {
        copies = dirname(scratch);
        expect(existsSync(copies)).toBe(true);
        failing(machine);
        signal?.throwIfAborted();
      },
      onFinished: () => 0,
    });
    expect(machine.listening()).toBe(false);
    return { code, out: '', err: machine.errors.join(''), removed: !existsSync(copies) };
  };

  it('exits with 130 on Ctrl-C, and removes its temporary copies', async () => {
    const result = await read((machine) => machine.interrupt());
    expect(result).toEqual({ code: 130, out: '', err: 'Interrupted.\n', removed: true });
  });

  it('exits with 3 when the disk fails, and removes its temporary copies', async () => {
    const result = await read(() => {
      throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO' });
    });
    expect(result).toEqual({ code: 3, out: '', err: 'a: EIO: i/o error, read\n', removed: true });
  });
});

async function lockedByAnother(directory: string): Promise<ChildProcess> {
  const program = `
    const { Level } = require('level');
    new Level(${JSON.stringify(join(directory, 'lock'))}).open().then(() => process.stdout.write('holds'));
    setInterval(() => {}, 1000);`;
  const child = spawn(process.execPath, ['-e', program], { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  const [expected] = await once(child.stdout, 'data');
  expect(`${expected} ${basename(directory)}`).toBe('holds n1');
  return child;
}
