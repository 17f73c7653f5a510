import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { RaftNode } from 'kontiki';
import { readMigrations, type SqlMigration, sqliteStateMachine } from 'kontiki/sqlite';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it } from 'vitest';
import { connectSqlite as connect } from '../../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { membersOf } from '../../support/replicas.ts';
import { FIRST, step } from './deployments.ts';

/** Returns a function that starts one member with these steps, activates the last, and returns those that have run. */
function member(directory = temporaryFolder(), beforeActivation = async (_node) => {}) {
  const storage = memoryStorage();
  return async (migrations: SqlMigration[]) => {
    const query = (db) => db.prepare('SELECT step FROM runs').raw().all().flat();
    const node = await RaftNode.open({
      id: 'n1',
      bootstrap: { members: membersOf(['n1']) },
      storage,
      transport: memoryNetwork().transport('n1'),
      raft: { electionTimeoutMinMs: 100, electionTimeoutMaxMs: 200, heartbeatIntervalMs: 20 },
      requestTimeoutMs: 60_000,
      stateMachine: sqliteStateMachine({ directory, connect, migrations, apply() {}, query }),
    });
    node.on('migration-warning', () => {}).on('state-rebuilt', () => {});
    try {
      await node.ready();
      await beforeActivation(node);
      await node.activateVersion(migrations.length);
      return await node.read(null);
    } finally {
      await node.close();
    }
  };
}

it.each([
  ['texts', step('a'), step('b')],
  ['functions', (db) => db.exec(step('a')), (db) => db.exec(step('b'))],
])('sqliteStateMachine activates nothing while its applied %s have shifted', async (_kind, a, b) => {
  const deploy = member();
  await deploy([FIRST, a]);
  for (const _start of [1, 2]) await expect(deploy([FIRST, b, a])).rejects.toThrow('skipped or repeated');
  expect(await deploy([FIRST, a, b])).toEqual(['a', 'b']);
});

it.each([FIRST, `-- migrate:up\n${FIRST};\n-- migrate:down\nDROP TABLE runs`])(
  'sqliteStateMachine runs no "down" section after %j, also when it replays its log',
  async (first) => {
    const [folder, directory] = [temporaryFolder(), temporaryFolder()];
    const deploy = member(directory);
    writeFileSync(join(folder, '1.sql'), first);
    expect(await deploy(readMigrations(folder))).toEqual([]);
    writeFileSync(join(folder, '2.sql'), `-- migrate:up\n${step('up')}-- migrate:down\n${step('down')}`);
    const steps = [...readMigrations(folder), (db) => db.exec(step('code'))];
    expect(await deploy(steps)).toEqual(['up', 'code']);
    rmSync(directory, { recursive: true });
    expect(await deploy(steps)).toEqual(['up', 'code']);
  },
);

it('a member that is restored from a snapshot with later steps says which steps it takes as applied', async () => {
  const [directory, warnings] = [temporaryFolder(), []];
  const deploy = member(directory, async (node) => {
    warnings.push(node.status().versions.migrations.warnings.join());
    await node.snapshot();
  });
  for (const _start of [1, 2]) await deploy([FIRST, step('a')]);
  rmSync(directory, { recursive: true });
  await deploy([FIRST, step('a'), step('b')]);
  expect(warnings).toEqual(['', '', expect.stringContaining('does not say which migrations it has had')]);
});

it.each([
  ['UTF-16BE without a mark', (text) => Buffer.from(text, 'utf16le').swap16(), /2.sql has a zero byte/],
  ['UTF-8 with a final Ctrl-Z', (text) => `${text}-- end\x1a`, /2.sql ends with the character Ctrl-Z/],
])(
  'a member that replays a step does not run its file in %s, until it is converted',
  async (_, save, problem) => {
    const [folder, directory] = [temporaryFolder(), temporaryFolder()];
    const deploy = member(directory);
    const text = `-- migrate:up\n${step('up')}-- migrate:down\n${step('down')}`;
    writeFileSync(join(folder, '1.sql'), FIRST);
    writeFileSync(join(folder, '2.sql'), text);
    expect(await deploy(readMigrations(folder))).toEqual(['up']);
    rmSync(directory, { recursive: true });
    writeFileSync(join(folder, '2.sql'), save(text));
    const error = await deploy(readMigrations(folder)).catch((thrown) => thrown);
    expect(inspect(error)).toMatch(problem);
    writeFileSync(join(folder, '2.sql'), text);
    expect(await deploy(readMigrations(folder))).toEqual(['up']);
  },
);

it('a member does not start with an edited step, until the text is restored or the edit is accepted', async () => {
  const directory = temporaryFolder();
  const deploy = member(directory);
  await deploy([FIRST, step('a')]);
  for (const _start of [1, 2]) {
    const error = await deploy([FIRST, step('b')]).catch((thrown) => thrown);
    expect(error.message).toMatch(/migration 2 was edited.* Restore its text.* delete .*migrations.json/);
  }
  expect(await deploy([FIRST, `\r\n${step('a')}`])).toEqual(['a']);
  expect(await deploy([`  -- Runs.\n  ${FIRST};\n`, `${step('a')}/* Done. */`])).toEqual(['a']);
  const { message } = await deploy([FIRST.replace('(', '( '), step('a')]).catch((thrown) => thrown);
  const [line] = /-- kontiki: accept edit \w+/.exec(message);
  await expect(deploy([`${line}\n${FIRST.replace('(', '(  ')}`, step('a')])).rejects.toThrow('1 was edited');
  expect(await deploy([`${line}\n${FIRST.replace('(', '( ')}`, step('a')])).toEqual(['a']);
  expect(await deploy([FIRST.replace('(', '( '), step('a')])).toEqual(['a']);
  rmSync(join(directory, 'migrations.json'));
  expect(await deploy([FIRST, step('b')])).toEqual(['a']);
});

it('a member starts with a step that was edited while it was pending', async () => {
  let isActivated = false;
  const deploy = member(temporaryFolder(), async () => {
    if (!isActivated) throw new Error('not activated');
  });
  await expect(deploy([FIRST, step('a')])).rejects.toThrow('not activated');
  isActivated = true;
  expect(await deploy([FIRST, step('b')])).toEqual(['b']);
});
