// The member `c` runs an earlier release, and the others run this build.
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { upgradeCommand } from '../../../../cli/operate/cluster/upgrade.ts';
import { rowsCommand } from '../../../../cli/operate/rows/rows.ts';
import { current, release0_8_0, release0_9_0 } from '../../../promises/0.3.0-workloads.ts';
import { expectAgreement, lead, members } from '../../../promises/definition-cluster.ts';
import { Operator, served } from '../cluster/operator.ts';
import { pipe } from './shop-operator.ts';

const shopOf = ({ defineStateMachine, table, cell }, versions) =>
  defineStateMachine({
    replicate: 'writes',
    tables: { items: table((item) => item.id, { owner: (item) => item.owner }), total: cell(0) },
    commands: { put: (db, item) => db.items.put(item) },
    timers: { bump: (db) => db.total.set(db.total.get() + 1) },
    queries: { total: (db) => db.total.get(), items: (db) => db.items.list() },
    versions,
  });

/** Runs a script on a cluster with one row, whose members have then been restarted with these versions. */
async function withMixedCluster(context, versionsOf, script, release = release0_8_0) {
  const old = await release(context);
  const operator = new Operator();
  const { cluster } = operator;
  const start = async (id, versions) => {
    const kontiki = id === 'c' ? old : current;
    await cluster.stop(id);
    cluster.storages.set(id, cluster.storages.get(id) ?? kontiki.memoryStorage());
    const { clock, random } = cluster.clientPlatform;
    const node = await kontiki.RaftNode.open({
      id,
      bootstrap: { members },
      storage: cluster.storages.get(id),
      transport: cluster.network.transport(id),
      stateMachine: shopOf(kontiki, versions).create(),
      platform: { clock, random },
      ...served,
    });
    cluster.nodes.push(node);
  };
  await cluster.play(async () => {
    const api = () => shopOf(cluster.leader.id === 'c' ? old : current, {}).bind(cluster.leader);
    for (const { id } of members) await start(id, {});
    await lead(cluster, 'a');
    await api().put({ id: 0, owner: 'ada' });
    for (const { id } of members) await start(id, versionsOf(cluster));
    await script({ operator, cluster, api });
    await expectAgreement(cluster);
    await cluster.close();
  });
}

it('a member of 0.8.0 stores the timer of a migration, and fires it as the leader', (context) =>
  withMixedCluster(
    context,
    ({ clock }) => ({
      2: { migrate: (_db, { timers }) => timers.set('bump', '', new Date(clock.wall() + 5000)) },
    }),
    async ({ cluster, api }) => {
      await lead(cluster, 'c');
      await expect(cluster.leader.activateVersion(2)).rejects.toMatchObject({ reason: 'migration-failed' });
      await lead(cluster, 'a');
      await cluster.leader.activateVersion(2);
      await lead(cluster, 'c');
      expect(await api().total()).toBe(0);
      await cluster.sleep(10_000);
      expect(await api().total()).toBe(1);
    },
  ));

it('`kontiki upgrade` works with a leader of 0.8.0, which reports no rows', (context) =>
  withMixedCluster(
    context,
    () => ({ 2: { migrate: (db) => db.total.set(7) } }),
    async ({ operator, cluster, api }) => {
      await lead(cluster, 'c');
      expect(await operator.run(upgradeCommand, { version: '2', dryRun: true })).toMatchObject({
        code: 0,
        out: 'Version 2 passed the dry run. Nothing was changed.\n',
      });
      expect((await operator.run(upgradeCommand, { version: '2' })).code).toBe(0);
      expect(await api().total()).toBe(7);
    },
  ));

it('a member of 0.8.0 applies an import, and as the leader refuses both that and an index', (context) =>
  withMixedCluster(
    context,
    () => ({}),
    async ({ operator, cluster, api }) => {
      const importing = (id) => {
        const input = Readable.from([Buffer.from(`{"id":${id},"owner":"zoe"}`)]);
        const env = Object.assign(operator.environment(), { openInput: () => ({ input, echo: null }) });
        return operator.run(rowsCommand, { words: ['import', 'items', '-'] }, env);
      };
      const refused = (what) => ({
        code: 1,
        out: '',
        err: expect.stringContaining(`c runs a release of Kontiki that has no \`kontiki rows ${what}\``),
      });
      await lead(cluster, 'a');
      expect((await importing(1)).code).toBe(0);
      await lead(cluster, 'c');
      expect(await importing(2)).toMatchObject(refused('import'));
      expect(await operator.run(rowsCommand, { words: ['items', 'zoe'], index: 'owner' })).toMatchObject(
        refused('--index'),
      );
      expect((await api().items()).map(({ id }) => id)).toEqual([0, 1]);
    },
  ));

it('a leader of 0.9.0 refuses a dry run without writing, and imports without the checks', (context) =>
  withMixedCluster(
    context,
    () => ({}),
    async ({ operator, cluster, api }) => {
      const world = {
        operator,
        rows: (words, flags, env) => operator.run(rowsCommand, { words, ...flags }, env),
      };
      await lead(cluster, 'c');
      expect(await pipe(world, 'items', '{"id":1}', { dryRun: true })).toMatchObject({
        code: 1,
        err: expect.stringContaining(
          'c runs a release of Kontiki that has no `kontiki rows import --dry-run`',
        ),
      });
      expect(await api().items()).toHaveLength(1);
      expect(await pipe(world, 'items', '{"id":1}')).toMatchObject({
        code: 0,
        err: expect.stringContaining('not checked: the leader runs an earlier release'),
      });
      expect(await api().items()).toHaveLength(2);
    },
    release0_9_0,
  ));
