import { expect, it } from 'vitest';
import { started } from '../../service/support.ts';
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
  { replicate: undefined, versions: { 2: {} }, allowStandalone: false },
  { replicate: undefined, versions: {}, allowStandalone: true },
  { replicate: 'writes', versions: {}, allowStandalone: false },
])(
  'a standalone service with replayed commands refuses to start with %j, and keeps its data',
  async ({ allowStandalone, ...options }) => {
    const directory = temporaryFolder();
    const start = (machine) => started({ directory, thread: 'main', module: { machine }, allowStandalone });
    const replayed = shop({ replicate: 'commands' });
    const first = await start(replayed);
    await replayed.bind(first.machine()).add(5);
    await first.close();
    await expect(start(shop(options))).rejects.toThrow("To keep that mode, write `replicate: 'commands'`");
    expect(await replayed.bind((await start(replayed)).machine()).total()).toBe(5);
  },
);
