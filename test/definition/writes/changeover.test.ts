import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { defineStateMachine, RaftNode } from 'kontiki';
import { fileStorage, memoryStorage, restoreBackup } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';
import { deploy, failedStart, withCluster } from '../cluster.ts';
import { bug, expectAgreement, shop } from './shop.ts';

const versions = { 2: {} };
const replayed = shop({ replicate: 'commands' });
const statusOf = (node) => node.status().definition;

async function addServer(cluster, definition) {
  await cluster.start('n4', { stateMachine: definition.create() });
  await cluster.until(() => cluster.leader.status().newcomers.length > 0);
  await cluster.leader.changeMembership({ add: [{ id: 'n4', address: 'n4' }] });
}

async function changeOver(cluster) {
  await replayed.bind(cluster.leader).add(5);
  await deploy(cluster, shop({ versions }));
  await cluster.leader.activateVersion(2);
  await cluster.until(() => cluster.nodes.every((node) => statusOf(node).handlersMayChange));
}

it('the option changes nothing until it is activated, and the status names the step', () =>
  withCluster(replayed, async (cluster) => {
    await deploy(cluster, shop({ versions }));
    expect(statusOf(cluster.leader)).toEqual({
      replicate: 'commands',
      awaitsActivation: true,
      handlersMayChange: false,
      warnings: [expect.stringMatching(/change no handler.*kontiki upgrade 2/)],
    });
    await replayed.bind(cluster.follower).add(5);
    const { id } = cluster.follower;
    await deploy(cluster, shop({ replicate: 'commands', versions }), [id]);
    await expect(cluster.leader.activateVersion(2)).rejects.toThrow(`${id} lacks \`replicate: 'writes'\``);
    await deploy(cluster, replayed);
    expect(await replayed.bind(cluster.leader).add(1)).toBe(6);
  }));

const unfit = [
  ['omits the option', { replicate: undefined }, 'omits `replicate`'],
  ['omits the option, and has a later version', { replicate: undefined, versions }, 'omits `replicate`'],
  ["has 'writes' without a later version", {}, 'has no later version'],
] as const;

describe.each(unfit)('in a cluster that replays commands, code that %s', (_, options, cause) => {
  const edited = shop({ ...options, commands: { add: (db) => db.total.set(500) } });

  it.each(['log', 'snapshot'])('stops at its %s, keeps its data and activates nothing', (source) =>
    withCluster(replayed, async (cluster) => {
      await replayed.bind(cluster.leader).add(5);
      await cluster.settle();
      if (source === 'snapshot') for (const node of cluster.nodes) await node.snapshot();
      cluster.options.versionActivation = 'automatic';
      const { leader, follower } = cluster;
      const error = await failedStart(cluster, follower.id, edited.create());
      expect(error.message).toContain(cause);
      expect(error.message).toContain("`replicate: 'writes'` with the version `2: {}`");
      await deploy(cluster, replayed, [follower.id]);
      expect(leader.status().versions.active.stateMachine).toBe(1);
      for (const node of cluster.nodes) expect(await replayed.bind(node).total()).toBe(5);
      await expectAgreement(cluster);
    }),
  );

  it('is refused when it joins', () =>
    withCluster(replayed, async (cluster) => {
      await expect(addServer(cluster, edited)).rejects.toThrow("n4 cannot replay this cluster's commands");
    }));
});

it('a server with the version that changes over may join a cluster that replays commands', () =>
  withCluster(replayed, async (cluster) => {
    await replayed.bind(cluster.leader).add(5);
    await addServer(cluster, shop({ versions }));
    for (const node of cluster.nodes) expect(await replayed.bind(node).total()).toBe(5);
  }));

it('members that all omit the option stop, instead of changing over by automatic activation', () =>
  withCluster(replayed, async (cluster) => {
    await replayed.bind(cluster.leader).add(5);
    const { ids } = cluster;
    for (const id of ids) await cluster.stop(id);
    cluster.options.versionActivation = 'automatic';
    const stopped = new Set();
    for (const id of ids) {
      const stateMachine = shop({ replicate: undefined, versions }).create();
      (await cluster.start(id, { stateMachine })).on('stopped', () => stopped.add(id));
    }
    await cluster.sleep(10_000);
    expect(stopped.size).toBeGreaterThan(0);
    for (const id of ids) await cluster.stop(id);
    for (const id of ids) await cluster.start(id, { stateMachine: replayed.create() });
    await cluster.settle();
    expect(await replayed.bind(cluster.leader).add(1)).toBe(6);
    expect(statusOf(cluster.leader).replicate).toBe('commands');
  }));

it('a definition without the option and without queries replicates writes', () => {
  const shortest = defineStateMachine({ tables: {}, commands: { draw: () => Math.random() } });
  return withCluster(shortest, async (cluster) => {
    expect(await shortest.bind(cluster.follower).draw()).toBeLessThan(1);
    expect(statusOf(cluster.leader)).toEqual({ replicate: 'writes', handlersMayChange: true, warnings: [] });
  });
});

it('automatic activation leaves the changeover to the operator, but not the later versions', () =>
  withCluster(replayed, async (cluster) => {
    await replayed.bind(cluster.leader).add(5);
    cluster.options.versionActivation = 'automatic';
    await deploy(cluster, shop({ versions: { ...versions, 3: {} } }));
    await cluster.sleep(5000);
    expect(statusOf(cluster.leader).replicate).toBe('commands');
    await cluster.leader.activateVersion(2);
    await cluster.until(() => cluster.leader.status().versions.active.stateMachine === 3);
  }));

it('commands, timers and idempotency records pass through the activation under load', () =>
  withCluster(replayed, async (cluster) => {
    await deploy(cluster, shop({ versions }));
    const add = (at) => replayed.bind(cluster.nodes[at % 3]).add(1, { idempotencyKey: `${at}` });
    await replayed.bind(cluster.leader).later(['bump', '', 1000]);
    const calls = [];
    const activated = cluster.sleep(20).then(() => cluster.leader.activateVersion(2));
    for (let at = 0; at < 100; at += 1) calls.push(cluster.sleep(at).then(() => add(at)));
    const results = await Promise.all(calls);
    await activated;
    await cluster.sleep(2000);
    expect(await Promise.all(results.map((_, at) => add(at)))).toEqual(results);
    expect(await replayed.bind(cluster.leader).total()).toBe(101);
    await expectAgreement(cluster);
  }));

it('once handlers may change, the option may be omitted, and neither a restart nor a wiped member replays an old command', () =>
  withCluster(replayed, async (cluster) => {
    await changeOver(cluster);
    const changed = shop({ replicate: undefined, versions, commands: { add: bug } });
    await deploy(cluster, changed);
    const { id } = cluster.follower;
    cluster.storages.delete(id);
    await deploy(cluster, changed, [id]);
    for (const node of cluster.nodes) expect(await changed.bind(node).total()).toBe(5);
  }));

it('code with replayed commands is then refused, at its start and when it joins', () =>
  withCluster(replayed, async (cluster) => {
    await changeOver(cluster);
    const without = shop({ replicate: 'commands', versions });
    await expect(addServer(cluster, without)).rejects.toThrow("n4 lacks `replicate: 'writes'`");
    const error = await failedStart(cluster, cluster.follower.id, without.create());
    expect(error.message).toContain("this definition has `replicate: 'commands'`");
  }));

it('an older backup is changed over before any command or timer runs', async () => {
  const members = [{ id: 'a', address: 'a' }];
  const open = async (definition, storage) => {
    const transport = memoryNetwork().transport('a');
    const node = await RaftNode.open({
      id: 'a',
      bootstrap: { members },
      forwardProposals: true,
      storage,
      transport,
      stateMachine: definition.create(),
    });
    onTestFinished(() => node.close());
    return node;
  };
  const folder = temporaryFolder();
  const [backup, out] = [join(folder, 'backup'), join(folder, 'out')];
  // This timer is due at the first time record after the restore.
  const ticking = shop({
    replicate: 'commands',
    timers: { bump: (_db, id, { timers }) => timers.set('bump', id, 0) },
  });
  const old = await open(ticking, memoryStorage());
  await ticking.bind(old).later(['bump', '', 0]);
  await pipeline(await old.backup(), createWriteStream(backup));
  await restoreBackup({ backup, out, members });

  const storage = () => fileStorage({ directory: join(out, 'a') });
  for (const [, options, cause] of unfit)
    await expect(open(shop(options), storage()).then((node) => node.ready())).rejects.toThrow(cause);

  const seen = [];
  const note = (_db, _input, { version }) => seen.push(version);
  const current = shop({ versions: { ...versions, 3: {} }, commands: { add: note }, timers: { bump: note } });
  const restored = await open(current, storage());
  await current.bind(restored).add(1);
  await vi.waitUntil(() => seen.length === 2, 60_000);
  expect(seen).toEqual([2, 2]);
  expect(statusOf(restored).replicate).toBe('writes');
});
