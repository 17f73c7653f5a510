import { snapshotPolicy } from 'kontiki';
import { expect, it } from 'vitest';
import { definedHooksOf } from '../../../src/definition/replica/plugin/internals.ts';
import { hooks } from '../../../src/index.ts';
import { VirtualClient } from '../../client/virtual-client.ts';
import { SimulatedHosts } from '../../support/simulated-hosts.ts';
import { defineBoard, Viewer, withBoard } from './board.ts';

it("a client's watch continues through lost messages, a partition and the restart of every replica", () =>
  withBoard({}, async ({ cluster, board, desk }) => {
    const virtual = new VirtualClient(cluster, cluster.ids);
    const viewer = new Viewer(board.bind(virtual.client).title.watch());
    const arrival = (title) => cluster.until(() => viewer.values.at(-1) === title);
    await arrival('');

    virtual.losesAnswers = true;
    await desk.rename('a');
    await cluster.sleep(50);
    virtual.reachOnly([cluster.follower.id]);
    virtual.losesAnswers = false;
    await arrival('a');

    virtual.reachOnly(cluster.ids);
    const { leader } = cluster;
    await cluster.until(() => leader.metrics().raft_watches === 1);
    const heal = cluster.partition([leader]);
    await desk.rename('b');
    await arrival('b');
    heal();

    await cluster.close();
    await cluster.startAll();
    await desk.rename('c');
    await arrival('c');
    expect(viewer).toMatchObject({ values: ['', 'a', 'b', 'c'], isDone: false });
    await virtual.client.close();
  }));

it('a watch that moves to a replica that lags does not go back', () =>
  withBoard({}, async ({ cluster, board, writer }) => {
    const { follower } = cluster;
    const link = { from: cluster.leader.id, to: follower.id };
    cluster.network.cut(link);
    await writer.rename('new');
    const virtual = new VirtualClient(cluster, cluster.ids);
    const viewer = new Viewer(board.bind(virtual.client).title.watch());
    await cluster.until(() => viewer.values.length === 1);
    virtual.reachOnly([follower.id]);
    await cluster.until(() => follower.metrics().raft_watches === 1);
    await cluster.sleep(100);
    expect(await board.bind(follower).title(undefined, { consistency: 'local' })).toBe('');
    cluster.network.heal(link);
    await writer.rename('newer');
    await cluster.until(() => viewer.values.length > 1);
    expect(viewer.values).toEqual(['new', 'newer']);
    await virtual.client.close();
  }));

it("a node's watch yields the result of a snapshot that the node installs", () =>
  withBoard(
    { on: 'follower', snapshots: snapshotPolicy({ keepEntries: 0 }) },
    async ({ cluster, desk, target, writer, calm }) => {
      let installed = 0;
      target.on('snapshot-installed', () => (installed += 1));
      const viewer = new Viewer(desk.ownedBy.watch('Ada'));
      await calm();
      const heal = cluster.isolate(target.id);
      await writer.put({ id: 1, owner: 'Ada' });
      await cluster.sleep(120_000);
      await cluster.leader.snapshot();
      heal();
      await cluster.until(() => viewer.values.length === 2);
      await writer.put({ id: 2, owner: 'Ada' });
      await calm();
      expect([installed, viewer.values]).toEqual([1, [[], [1], [1, 2]]]);
    },
  ));

it('a watch yields a snapshot whose restore takes several turns, although no entry or read follows it', () =>
  withBoard(
    { on: 'follower', snapshots: snapshotPolicy({ keepEntries: 0 }) },
    async ({ cluster, desk, target, writer, calm }) => {
      const viewer = new Viewer(desk.title.watch());
      await calm();
      const heal = cluster.isolate(target.id);
      await writer.rename('new');
      await cluster.sleep(120_000);
      const { index } = await cluster.leader.snapshot();
      const machine = cluster.machines.get(target.id);
      const restore = machine.restore.bind(machine);
      machine.restore = (...given) => restore(...given).then(() => cluster.sleep(10));
      cluster.fate = ({ entries }) => (entries?.length > 0 ? 0 : 1);
      heal();
      await cluster.until(() => target.status().appliedIndex === index);
      await calm();
      expect(viewer.values).toEqual(['', 'new']);
    },
  ));

it.each(['follower', 'client'])('timeoutMs on a %s counts only the time without a leader', (on) =>
  withBoard({ on }, async ({ cluster, desk, target, calm }) => {
    const [limited, patient] = [{ timeoutMs: 10_000 }, {}].map(
      (options) => new Viewer(desk.title.watch(undefined, options)),
    );
    await cluster.sleep(30_000);
    await cluster.leader.transferLeadership(cluster.followers.find((node) => node !== target).id);
    await cluster.sleep(30_000);
    expect(limited.isDone).toBe(false);

    const heals = cluster.ids.map((id) => cluster.isolate(id));
    await cluster.until(() => limited.isDone);
    expect(limited.error).toMatchObject({ name: 'ReadFailed', reason: 'timed-out' });
    for (const heal of heals) heal();
    await cluster.settle();
    await desk.rename('back');
    await calm();
    expect(patient).toMatchObject({ values: ['', 'back'], isDone: false });
  }),
);

it("a replica whose state differs ends its own watches, and its clients' watches move", () =>
  withBoard({ on: 'leader' }, async ({ cluster, board, client, desk, target, calm }) => {
    const [own, remote] = [desk, board.bind(client)].map(({ title }) => new Viewer(title.watch()));
    await calm();
    const { database } = definedHooksOf(cluster.machines.get(target.id)[hooks]);
    database.atomically(() => database.tables.notes.put({ id: 'stray' }));
    expect(await target.checkConsistency()).toMatchObject({ isolated: true });
    await board.bind(client).rename('elsewhere');
    await calm();
    expect(own.error).toMatchObject({ reason: 'isolated' });
    expect(remote).toMatchObject({ values: ['', 'elsewhere'], isDone: false });
  }));

it('a watch ends if another cluster replaces its own, unless the client follows', () =>
  withBoard({}, async ({ cluster, board, writer, calm }) => {
    await writer.rename('old');
    const clients = ['fail', 'follow'].map(
      (whenClusterChanges) => new VirtualClient(cluster, cluster.ids, { whenClusterChanges }).client,
    );
    const [failing, following] = clients.map((client) => new Viewer(board.bind(client).title.watch()));
    await calm();
    await cluster.close();
    await cluster.bootstrap(cluster.ids);
    await cluster.until(() => failing.isDone && following.values.length === 2);
    expect([failing.error.reason, following.values]).toEqual(['cluster-changed', ['old', '']]);
    for (const client of clients) await client.close();
  }));

it('an idle watch lets a hosted group become quiescent, and ends with the host', async () => {
  const { board } = defineBoard();
  const world = new SimulatedHosts();
  const hosts = [await world.host('a'), await world.host('b'), await world.host('c')];
  const bootstrap = { members: hosts.map(({ id }) => ({ id, address: id })) };
  let sent = 0;
  const observer = ({ kind }) => {
    if (kind === 'sent') sent += 1;
  };
  const desks = (
    await world.settle(
      Promise.all(hosts.map((host) => host.open('g', { stateMachine: board.create(), bootstrap, observer }))),
    )
  ).map((node) => board.bind(node));
  const viewers = desks.map((desk) => new Viewer(desk.title.watch()));
  for (const title of 'ab') {
    await world.advance(6000);
    sent = 0;
    await world.advance(3000);
    expect(sent).toBe(0);
    await world.settle(desks[0].rename(title, { forward: true }));
  }
  await world.advance(3000);
  await world.settle(Promise.all(hosts.map((host) => host.close())));
  await world.advance(1);
  for (const viewer of viewers)
    expect(viewer).toMatchObject({ values: ['', 'a', 'b'], error: { name: 'Closed' } });
});
