import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { moduleWith, started } from '../../service/support.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { bug, shop } from './shop.ts';

it('a standalone service activates versions by itself, except with allowStandalone', async () => {
  const directory = temporaryFolder();
  const totalWith = async (machine, options) => {
    const service = await started({ directory, thread: 'main', module: { machine }, ...options });
    return machine
      .bind(service.machine())
      .add(1)
      .finally(() => service.close());
  };
  const migrating = (migrate) => shop({ versions: { 2: { migrate } } });
  const tenfold = migrating((db) => db.total.set(10 * db.total.get()));
  expect(await totalWith(shop())).toBe(1);
  await expect(totalWith(migrating(bug))).rejects.toThrow('nothing was changed: a bug');
  expect(await totalWith(tenfold, { allowStandalone: true })).toBe(2);
  expect(await totalWith(tenfold)).toBe(21);
});

it('a standalone service has replaced its old commands once it has started', async () => {
  const directory = temporaryFolder();
  const start = (machine) => started({ directory, thread: 'main', module: { machine } });
  const first = await start(shop({ replicate: 'commands' }));
  await shop().bind(first.machine()).add(5);
  await first.close();
  const versions = { 2: {} };
  await (await start(shop({ versions }))).close();
  const edited = await start(shop({ versions, commands: { add: (db) => db.total.set(500) } }));
  expect(await shop().bind(edited.machine()).total()).toBe(5);
});

it.each([
  ['', 1],
  ["replicate: 'commands',", 0],
  ["replicate: 'writes',", 0],
])('two nodes of a definition with {%s} warn of its mode %i times', (option, count) => {
  const program = moduleWith(`
    import { defineStateMachine, RaftNode } from 'kontiki';
    import { memoryStorage } from 'kontiki/storage';
    import { memoryNetwork } from 'kontiki/transport';
    const definition = defineStateMachine({ ${option} tables: {}, commands: {}, queries: {} });
    for (const id of ['a', 'b']) {
      const place = { id, bootstrap: { members: [{ id, address: id }] }, transport: memoryNetwork().transport(id) };
      await (await RaftNode.open({ ...place, storage: memoryStorage(), stateMachine: definition.create() })).close();
    }`);
  const { status, stderr } = spawnSync(process.execPath, [program], { encoding: 'utf8' });
  expect([status, stderr.split('KONTIKI_REPLICATE_UNSET').length - 1]).toEqual([0, count]);
});
