import { cp, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { FORMAT_VERSION } from '../../src/storage/disk/metadata/identity-file.ts';
import { fileStorage } from '../../src/storage/index.ts';
import { contentOf, writeReplicaContent } from '../fixtures/replica-content.ts';
import { temporaryFolder } from '../support/folders.ts';

const fixtures = fileURLToPath(new URL('../fixtures', import.meta.url));
const backends = ['files', 'level'] as const;
const formats = (await readdir(fixtures)).filter((name) => name.startsWith('format-'));
const current = `format-${FORMAT_VERSION}`;

// `MAKE_GOLDEN=1 npx vitest run test/storage/golden.test.ts` creates the fixture directories for a new
// format. Existing ones are never regenerated, because a released version wrote them.
if (process.env.MAKE_GOLDEN === '1' && !formats.includes(current)) {
  for (const backend of backends) {
    const directory = join(fixtures, current, backend);
    await writeReplicaContent(directory, { backend });
    // The lock and LevelDB's own log files differ on every run, and are recreated when missing.
    await rm(join(directory, 'lock'), { recursive: true });
    for (const shard of (await readdir(directory)).filter((name) => name.startsWith('shard-'))) {
      for (const trace of ['LOG', 'LOG.old']) await rm(join(directory, shard, trace), { force: true });
    }
    const expected = await contentOf(await copyOf(directory), { backend });
    await writeFile(join(fixtures, current, `${backend}.json`), `${JSON.stringify(expected, null, 1)}\n`);
  }
  formats.push(current);
}

async function copyOf(directory: string): Promise<string> {
  const folder = temporaryFolder();
  await mkdir(join(folder, 'n1'));
  await cp(directory, join(folder, 'n1'), { recursive: true });
  return join(folder, 'n1');
}

it('a checked-in sample (golden) directory exists for the current storage format', () => {
  expect(formats).toContain(current);
});

it.each(backends)(
  'the checked-in sample (golden) storage directory includes entries, a truncation, a compaction point, a vote and a snapshot (%s)',
  async (backend) => {
    const text = await readFile(join(fixtures, 'format-2', `${backend}.json`), 'utf8');
    const { orders, users, votes } = JSON.parse(text).groups;
    expect(orders).toMatchObject({
      hardState: { term: 3, votedFor: { id: 'n2' } },
      floor: { index: 6, term: 1 },
      lastIndex: 23,
      runs: [
        { term: 1, firstIndex: 7 },
        { term: 2, firstIndex: 8 },
        { term: 3, firstIndex: 21 },
      ],
      snapshot: { meta: { index: 6, term: 1, size: 1250 } },
    });
    expect(Buffer.from(orders.snapshot.content, 'hex').toString()).toMatch(
      /^(the state of all orders; ){50}$/,
    );
    const kinds = orders.entries.map(({ kind }: { kind: string }) => kind);
    expect(kinds).toEqual([...Array(14).fill('command'), 'noop', 'session', 'configuration']);
    expect(Buffer.from(orders.entries[1].payload, 'hex').toString()).toMatch(/^(order 8 of term 2; ){10}$/);
    expect(users.entries.map(({ kind }: { kind: string }) => kind)).toEqual([
      'configuration',
      'noop',
      'command',
    ]);
    expect(votes).toMatchObject({ hardState: { term: 4, votedFor: { id: 'n3' } }, lastIndex: 0 });
  },
);

describe.each(formats)('the checked-in sample (golden) directory of %s', (format) => {
  it.each(backends)(
    'opens with all its entries, terms, votes, compaction points and snapshots (%s)',
    async (backend) => {
      const expected: unknown = JSON.parse(await readFile(join(fixtures, format, `${backend}.json`), 'utf8'));
      const directory = await copyOf(join(fixtures, format, backend));
      expect(await contentOf(directory, { backend })).toEqual(expected);
      const reopened = await contentOf(directory, { backend });
      expect(reopened).toEqual({ ...(expected as object), boot: (expected as { boot: number }).boot + 1 });
    },
  );
});

it.each(backends)('the checked-in directory with a committed position returns it (%s)', async (backend) => {
  const directory = await copyOf(join(fixtures, 'committed-position', backend));
  const instance = await fileStorage({ directory, backend }).open({ id: 'n1' });
  const { recovered } = await instance.openLog('default');
  await instance.close();
  expect(recovered).toMatchObject({ lastIndex: 3, damage: null, committed: { index: 2, term: 2 } });
});
