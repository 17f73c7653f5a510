import { hooks } from 'kontiki';
import { expect, it } from 'vitest';
import { definedHooksOf } from '../../../src/definition/replica/plugin/internals.ts';
import { parseContentRecord } from '../../../src/storage/library-format.ts';
import { stillHeld } from '../../support/garbage.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { deploy } from '../cluster.ts';
import { LoneReplica } from '../lone-replica.ts';
import { expectAgreement, shop } from './shop.ts';

const ROWS = 20;
const text = 'x'.repeat(30_000);
const rank = async (db) => {
  for await (const item of db.items) db.items.put({ ...item, rank: (item.rank ?? 0) + 1 });
};
const commands = { fill: (db, id) => void db.items.put({ id, text }) };
const migrating = shop({ commands, versions: { 2: { migrate: rank } } });
const partsOf = (cluster, node) =>
  definedHooksOf(cluster.machines.get(node.id)[hooks]).database.store('#parts').size;

function withRows(options, script): Promise<void> {
  const cluster = new VirtualCluster(() => shop({ commands }).create());
  // Each message then carries one part.
  cluster.options = {
    raft: { messageBytesMax: 40_000, inflightMessagesMax: 1 },
    commandBytesMax: 35_000,
    ...options,
  };
  return cluster.play(async () => {
    await cluster.startAll();
    for (let id = 0; id < ROWS; id += 1) await migrating.bind(cluster.leader).fill(id);
    await deploy(cluster, migrating);
    await script(cluster);
    await cluster.close();
  });
}

/** Begins the activation, and loses every entry of the leader from its tenth part on. */
async function interruptActivation(cluster) {
  const { leader, follower } = cluster;
  const { lastIndex, term } = leader.status();
  cluster.fate = (message) =>
    message.kind === 'AppendEntries' &&
    message.term === term &&
    message.entries.at(-1)?.index >= lastIndex + 10
      ? 0
      : undefined;
  const activation = leader.activateVersion(2, { timeoutMs: 60_000 });
  activation.catch(() => {});
  await cluster.until(() => partsOf(cluster, follower) === 9);
  return { leader, follower, activation };
}

it('a policy that is due at a part gets its snapshot at the activation', () => {
  let isDue = false;
  return withRows({ snapshots: { due: () => isDue } }, async (cluster) => {
    const indexes: number[] = [];
    for (const node of cluster.nodes) node.on('snapshot-taken', ({ index }) => indexes.push(index));
    isDue = true;
    await cluster.leader.activateVersion(2);
    await cluster.sleep(1000);
    expect(indexes).toEqual(Array(3).fill(cluster.leader.status().versions.active.index));
  });
});

it('a requested snapshot waits for the activation', () =>
  withRows({}, async (cluster) => {
    const { follower, activation } = await interruptActivation(cluster);
    const snapshot = follower.snapshot();
    await cluster.sleep(200);
    cluster.fate = () => undefined;
    await activation;
    expect((await snapshot).index).toBe(cluster.leader.status().versions.active.index);
  }));

it('the next leader ends the wait, and deletes the parts although no command arrives', () =>
  withRows({}, async (cluster) => {
    const { leader, follower } = await interruptActivation(cluster);
    const snapshot = follower.snapshot();
    const stopped = cluster.stop(leader.id);
    await cluster.until(
      () => follower.status().term > leader.status().term && partsOf(cluster, follower) === 0,
    );
    expect((await snapshot).term).toBe(follower.status().term);
    expect(follower.status().versions.active.stateMachine).toBe(1);
    await stopped;
    await deploy(cluster, migrating, [leader.id]);
    await cluster.leader.activateVersion(2);
    await expectAgreement(cluster);
  }));

it('a member that has lost its quorum between two parts can still take a snapshot', () =>
  withRows({}, async (cluster) => {
    const { follower } = await interruptActivation(cluster);
    const heal = cluster.isolate(follower.id);
    const { appliedIndex } = follower.status();
    expect((await follower.snapshot()).index).toBe(appliedIndex);
    cluster.fate = () => undefined;
    heal();
    await expectAgreement(cluster);
  }));

it('an idle leader does not keep the parts of a dry run', () =>
  withRows({}, async (cluster) => {
    const { evaluation } = definedHooksOf(cluster.machines.get(cluster.leader.id)[hooks]);
    const { takeMigration } = evaluation;
    const taken = new Map<string, WeakRef<object>>();
    evaluation.takeMigration = () => {
      const parts = takeMigration();
      taken.set('parts', new WeakRef(parts));
      return parts;
    };
    await cluster.leader.activateVersion(2, { dryRun: true });
    await cluster.sleep(1000);
    expect(taken.size).toBe(1);
    expect(await stillHeld(taken, 0)).toEqual([]);
  }));

it('the parts of migrations that write every row several times hold each row once', async () => {
  const definition = shop({ versions: { 2: { migrate: rank }, 3: { migrate: rank }, 4: { migrate: rank } } });
  const replica = await LoneReplica.start(definition, 1);
  const table = replica.internals.database.store('items');
  for (let id = 0; id < 50; id += 1) table.put({ id, text }, null);
  const records = await replica.versions.tryMigration(4, { index: 0, term: 1 });
  expect(Buffer.concat(records).length).toBeLessThan(1.01 * 50 * text.length);
  for (const record of records) replica.internals.evaluation.storePart(parseContentRecord(record));
  await replica.activate(4);
  expect(replica.db.items.list()).toEqual(Array.from({ length: 50 }, (_, id) => ({ id, text, rank: 3 })));
});
