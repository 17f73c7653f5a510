import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Level } from 'level';
import { expect, expectTypeOf, it } from 'vitest';
import { RaftNode } from '../../src/index.ts';
import { type LevelReader, type LevelTransaction, levelStateMachine } from '../../src/level/index.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import { memoryNetwork } from '../../src/transport/index.ts';
import { temporaryFolder } from '../support/folders.ts';

const functions = {
  apply: (db: LevelTransaction<string, number[]>, key: string) => db.put(key, [1]),
  query: (db: LevelReader<string, number[]>, key: string) => db.get(key),
};
const machines = {
  directory: (directory: string) => levelStateMachine({ directory, valueEncoding: 'json', ...functions }),
  database: (directory: string) =>
    levelStateMachine({
      database: new Level<string, number[]>(directory, { valueEncoding: 'json' }),
      ...functions,
    }),
};
const damages = {
  'a flipped bit in a key'(table: string) {
    const bytes = readFileSync(table);
    bytes.write('P', bytes.indexOf('Quay'));
    writeFileSync(table, bytes);
  },
  'a lost CURRENT': (table: string) => rmSync(join(table, '../CURRENT')),
};

it.each([
  ['directory', 'a flipped bit in a key'],
  ['database', 'a flipped bit in a key'],
  ['directory', 'a lost CURRENT'],
] as const)('a state in a %s is quarantined and rebuilt after %s', async (kind, damage) => {
  const [directory, storage] = [join(temporaryFolder(), 'state'), memoryStorage()];
  const open = async () => {
    const stateMachine = machines[kind](directory);
    // An application may do other work before it opens the node.
    await sleep(10);
    const [bootstrap, transport] = [{ members: [{ id: 'a', address: 'a' }] }, memoryNetwork().transport('a')];
    const node = await RaftNode.open({ id: 'a', bootstrap, storage, transport, stateMachine });
    await node.on('state-rebuilt', () => {}).ready();
    return node;
  };
  const first = await open();
  await first.propose('Quay');
  await first.close();
  await (await open()).close();
  const hasKey = (name: string) =>
    name.endsWith('.ldb') && readFileSync(join(directory, name)).includes('Quay');
  const table = String(readdirSync(directory).find(hasKey));
  damages[damage](join(directory, table));

  await using second = await open();
  expect(await second.read('Quay')).toEqual([1]);
  expect(readdirSync(join(directory, 'quarantined-1'))).toContain(table);
});

it.each<[string, (node: RaftNode<string, unknown, string, unknown>) => Promise<unknown>]>([
  ['a command', (node) => node.propose('Quay')],
  ['a migration', (node) => node.activateVersion(2)],
  ['a commit', (node) => node.read('Quay').catch(() => node.propose('other'))],
])('%s that meets a corrupt value advises a restart, and does not blame the code', async (_, meetDamage) => {
  await using database = new Level<string, string>(temporaryFolder());
  await using node = await RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    storage: memoryStorage(),
    transport: memoryNetwork().transport('a'),
    stateMachine: levelStateMachine({
      database,
      apply: async (db, key: string) => db.put(key, (await db.get(key)) ?? 'intact'),
      query: (db, key: string) => db.get(key),
      versions: { min: 1, max: 2 },
      // The trial reads nothing, so that the activation meets the damage, as it does on a follower.
      migrate: async (db, { isTrial }) => void (isTrial || (await db.get('Quay'))),
    }),
  });
  await node.ready();
  await node.propose('Quay');
  await node.snapshot();
  const binary = { keyEncoding: 'buffer', valueEncoding: 'buffer' };
  for (const [key, value] of await database.iterator<Buffer, Buffer>(binary).all())
    if (value.includes('intact')) await database.put(key, value.fill('X', 6), binary);

  const stopped = once(node, 'stopped');
  await expect(meetDamage(node)).rejects.toThrow();
  const [{ error }] = await stopped;
  expect(error.message).toMatch(
    /checksum\. This replica has stopped, and rebuilds the database when it restarts\.$/,
  );
});

it('the error for a directory that is in use names its lock', async () => {
  await using other = new Level(temporaryFolder());
  await other.open();
  const [storage, transport] = [memoryStorage(), memoryNetwork().transport('a')];
  const stateMachine = machines.directory(other.location);
  await expect(RaftNode.open({ id: 'a', storage, transport, stateMachine })).rejects.toThrow('LOCK');
});

it('a directory takes its types from the functions, must be a path, and excludes a database', async () => {
  const machine = machines.directory('unopened');
  expectTypeOf(machine.query).returns.exclude<Promise<unknown>>().toEqualTypeOf<number[] | undefined>();
  expect(() => machines.directory('')).toThrow('directory must be a path');
  await using database = new Level<string, number[]>(temporaryFolder());
  expect(() => levelStateMachine({ ...functions, database, directory: 'a' } as never)).toThrow(
    'cannot be combined',
  );
});
