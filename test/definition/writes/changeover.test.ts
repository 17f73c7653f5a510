import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { RaftNode } from 'kontiki';
import { fileStorage, memoryStorage, restoreBackup } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it, onTestFinished, vi } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';
import { deploy, failedStart, withCluster } from '../cluster.ts';
import { bug, expectAgreement, shop } from './shop.ts';

const versions = { 2: {} };
const replayed = shop({ replicate: 'commands' });
const statusOf = (node) => node.status().definition;

async function changeOver(cluster) {
  await replayed.bind(cluster.leader).add(5);
  await deploy(cluster, shop({ versions }));
  await cluster.leader.activateVersion(2);
  await cluster.until(() => cluster.nodes.every((node) => statusOf(node).handlersMayChange));
}

it('the option changes nothing until it is activated, and the status names the step', () =>
  withCluster(replayed, async (cluster) => {
    await deploy(cluster, shop());
    expect(statusOf(cluster.leader)).toEqual({
      replicate: 'commands',
      awaitsActivation: true,
      handlersMayChange: false,
      warnings: [expect.stringMatching(/Add the empty version `2: {}`.*kontiki upgrade 2/)],
    });
    await replayed.bind(cluster.follower).add(5);
    await deploy(cluster, shop({ versions }));
    const { id } = cluster.follower;
    await deploy(cluster, shop({ replicate: 'commands', versions }), [id]);
    await expect(cluster.leader.activateVersion(2)).rejects.toThrow(`${id} lacks \`replicate: 'writes'\``);
    await deploy(cluster, replayed);
    expect(await replayed.bind(cluster.leader).add(1)).toBe(6);
  }));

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

it('once handlers may change, neither a restart nor a wiped member replays an old command', () =>
  withCluster(replayed, async (cluster) => {
    await changeOver(cluster);
    const changed = shop({ versions, commands: { add: bug } });
    await deploy(cluster, changed);
    const { id } = cluster.follower;
    cluster.storages.delete(id);
    await deploy(cluster, changed, [id]);
    for (const node of cluster.nodes) expect(await changed.bind(node).total()).toBe(5);
  }));

it('code without the option is then refused, at its start and when it joins', () =>
  withCluster(replayed, async (cluster) => {
    await changeOver(cluster);
    const without = shop({ replicate: 'commands', versions });
    await cluster.start('n4', { stateMachine: without.create() });
    await cluster.until(() => cluster.leader.status().newcomers.length > 0);
    const adding = cluster.leader.changeMembership({ add: [{ id: 'n4', address: 'n4' }] });
    await expect(adding).rejects.toThrow("n4 lacks `replicate: 'writes'`");
    const error = await failedStart(cluster, cluster.follower.id, without.create());
    expect(error.message).toContain('this definition lacks that option');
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
  const withoutVersion = await open(shop(), storage());
  await withoutVersion.ready();
  await expect(replayed.bind(withoutVersion).add(1, { timeoutMs: 200 })).rejects.toThrow(
    'lacks the empty version `2: {}`',
  );
  await withoutVersion.close();

  const seen = [];
  const note = (_db, _input, { version }) => seen.push(version);
  const current = shop({ versions: { ...versions, 3: {} }, commands: { add: note }, timers: { bump: note } });
  const restored = await open(current, storage());
  await current.bind(restored).add(1);
  await vi.waitUntil(() => seen.length === 2, 60_000);
  expect(seen).toEqual([2, 2]);
  expect(statusOf(restored).replicate).toBe('writes');
});
