import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import { fc, replicaDirectory, underFaults } from '../../../lab/index.ts';
import { type ApplyMeta, hooks, type Stamp } from '../../../src/index.ts';
import { sqliteStateMachine } from '../../../src/sqlite/index.ts';

const names = fc.constantFrom('ada', 'bob');
const options = { commands: names, queries: names, seed: 1, runs: 2, timeMs: 8_000 };

it('a state machine gets the same stamps in clusters and in the replay of their logs', async () => {
  const stateMachine = () => {
    const seen: Record<string, string> = {};
    const note = (name: string, { time, seed }: Stamp): void => {
      seen[name] = `${time} ${seed}`;
    };
    return {
      seen,
      [hooks]: {
        stamps: {
          mode: 'required',
          activated: ({ stamp }: { stamp: Stamp }) => note('start', stamp),
        } as const,
      },
      apply: (name: string, { stamp }: ApplyMeta) => note(name, stamp as Stamp),
      query: (name: string) => seen[name] ?? null,
    };
  };
  expect((await underFaults({ ...options, stateMachine })).commands).toBeGreaterThan(0);
});

it('new code must apply the unstamped commands of a cluster whose previous code has no stamps', async () => {
  const previous = () => ({ apply: () => true, query: (_: string) => null });
  const stateMachine = () => ({
    ...previous(),
    [hooks]: { stamps: { mode: 'required' } as const },
    apply: (_: string, { stamp }: ApplyMeta) => stamp !== undefined,
  });
  await expect(underFaults({ ...options, previous, stateMachine })).rejects.toMatchObject({
    kind: 'upgrade-differs',
  });
});

const migrations = [
  'CREATE TABLE visits (name TEXT, at TEXT DEFAULT CURRENT_TIMESTAMP)',
  'INSERT INTO visits (name) VALUES (hex(randomblob(4)))',
  "INSERT INTO visits (name) VALUES ('ada')",
];

it.each([
  {},
  {
    versionMin: 2,
    startAtLatest: true,
    migrations: migrations.map((sql) => `-- Up\n${sql};\n-- Down\nDROP TABLE visits`),
  },
])('SQL may use the time and randomness, with %o', async (more) => {
  const stateMachine = () =>
    sqliteStateMachine({
      directory: replicaDirectory(),
      connect: (path) => new DatabaseSync(path),
      migrations,
      ...more,
      apply: (db, name: string) => db.prepare('INSERT INTO visits (name) VALUES (?)').run(name).changes,
      query: (db, name: string) => db.prepare('SELECT max(at) AS at FROM visits WHERE name = ?').get(name),
    });
  const { warnings = [] } = await underFaults({ ...options, stateMachine });
  expect(warnings.join()).not.toMatch(/refused|depends on/);
});
