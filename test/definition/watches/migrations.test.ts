import { defineStateMachine, table } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { Viewer } from './board.ts';

const ROWS = 10;
const STALL_MS = 2000;
const STUCK = { reason: 'timed-out', message: expect.stringContaining('neither current nor catching up') };

/**
 * Runs a script on a cluster that is ready for version 2. In the trial and in the migration, each row first waits for the function
 * of that name in `beforeRow`. `on` is where the watches run: a client of only that member, or its node.
 */
function withShop(member: string, on: string, script): Promise<void> {
  const beforeRow: Record<string, ((id: string) => Promise<void>) | undefined> = {};
  let runs = 0;
  const define = (id: string | null) => {
    const migrate = async (db): Promise<void> => {
      const phase = runs++ === 0 ? 'trial' : 'migration';
      for await (const row of db.rows) {
        await beforeRow[phase]?.(id);
        db.rows.put({ ...row, format: 2 });
      }
    };
    return defineStateMachine({
      replicate: 'commands',
      tables: { rows: table((row) => row.id) },
      commands: { put: (db, id) => void db.rows.put({ id, format: 1 }) },
      queries: { formatOf: (db, id) => db.rows.get(id).format },
      versions: id === null ? {} : { 2: { migrate } },
    });
  };
  const shop = define(null);
  const cluster = new VirtualCluster(() => shop.create());
  if (member === 'sole voter') cluster.ids = cluster.ids.slice(0, 1);
  cluster.options = { serveClients: true, applyStallMs: STALL_MS };
  return cluster.play(async () => {
    await cluster.startAll();
    for (let id = 0; id < ROWS; id += 1) await shop.bind(cluster.leader).put(id);
    await cluster.close();
    await cluster.startAll((id) => ({ stateMachine: define(id).create() }));
    const node = member === 'follower' ? cluster.follower : cluster.leader;
    const platform = cluster.clientPlatform;
    const dial = (to, ...rest) =>
      platform.dial(to.id === node.id ? to : { ...to, address: 'nowhere' }, ...rest);
    const client = connect({ members: cluster.members, platform: { ...platform, dial } });
    const app = shop.bind(on === 'client' ? client : node);
    const watch = (id: number) => new Viewer(app.formatOf.watch(id, { timeoutMs: 1000 }));
    const older = watch(0);
    await cluster.sleep(500);
    const activate = () => cluster.leader.activateVersion(2, { timeoutMs: 60_000 });
    await script({ cluster, node, beforeRow, older, watch, activate });
    await client.close();
    await cluster.close();
  });
}

describe.each([
  ['follower', 'node'],
  ['follower', 'client'],
  ['leader', 'node'],
  ['sole voter', 'node'],
  ['sole voter', 'client'],
])('watches of a %s, on its %s,', (member, on) => {
  it('wait for a slow migration that takes steps, even if they begin during it', () =>
    withShop(member, on, async ({ cluster, node, beforeRow, older, watch, activate }) => {
      beforeRow.migration = () => cluster.sleep(STALL_MS / 2);
      const { term } = node.status();
      const activation = activate();
      await cluster.sleep(500);
      const newer = watch(1);
      await activation;
      await cluster.sleep(500);
      expect(node.status().term).toBe(term);
      expect([older, newer]).toMatchObject([
        { values: [1, 2], error: null },
        { values: [2], error: null },
      ]);
    }));

  it('time out in a migration that hangs', () =>
    withShop(member, on, async ({ cluster, node, beforeRow, older, watch, activate }) => {
      let release: () => void;
      const released = new Promise<void>((resolve) => (release = resolve));
      beforeRow.migration = (id) => (id === node.id ? released : undefined);
      const activation = activate();
      await cluster.sleep(500);
      const newer = watch(1);
      await cluster.sleep(STALL_MS + 1000);
      expect([older.error, newer.error]).toMatchObject([STUCK, STUCK]);
      release();
      await activation;
      await cluster.sleep(500);
      const later = watch(1);
      await cluster.sleep(5000);
      expect(later).toMatchObject({ values: [2], error: null });
    }));
});

describe.each(['node', 'client'])('a watch that begins during the trial, on the %s of the leader,', (on) => {
  it('names the migration if it times out', () =>
    withShop('leader', on, async ({ cluster, beforeRow, older, watch, activate }) => {
      beforeRow.trial = () => cluster.sleep(500);
      const activation = activate();
      await cluster.sleep(500);
      const newer = watch(1);
      await activation;
      expect(older.error).toBeNull();
      expect(newer.error).toMatchObject({
        reason: 'timed-out',
        message: expect.stringContaining('migration'),
      });
      expect(newer.error.message).not.toContain('elected');
    }));
});

it('a watch whose read is still on its way when the migration begins waits for that', () =>
  withShop('follower', 'node', async ({ cluster, beforeRow, watch, activate }) => {
    beforeRow.migration = () => cluster.sleep(500);
    cluster.fate = ({ kind }) => (kind === 'ReadIndexResponse' ? cluster.sleep(400) : 1);
    const newer = watch(1);
    await cluster.sleep(10);
    await activate();
    await cluster.sleep(1000);
    expect(newer).toMatchObject({ values: [2], error: null });
  }));
