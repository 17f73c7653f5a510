import { expect, it, onTestFinished, vi } from 'vitest';
import { Writer } from '../../../../src/sqlite/database/writer/writer.ts';
import { Deployments, step } from '../../migrations/deployments.ts';
import { insertPages, Member, MIB, PAGE, SCHEMA } from './shared-disks.ts';

/** The size of the outdated database. The leader's is twice as large. */
const PAGES = 250;
const OUTDATED_BYTES = PAGES * PAGE;
const COUNT = 'SELECT count(*) FROM bulk';

/**
 * Lets the third member miss entries that only the leader's snapshot has then, and restarts it after `limit`. The
 * member must have caught up after `script`.
 */
const catchingUp = (
  { limit, hasJournal = true }: { limit: (n3: Member) => void; hasJournal?: boolean },
  script: (cluster: Deployments, n3: Member) => unknown,
) =>
  Deployments.play(async (cluster) => {
    const [, , n3] = cluster.ids.map((id) => new Member(cluster, id, 40 * MIB, {}));
    cluster.isEarlierRelease = !hasJournal;
    await cluster.deploy(SCHEMA);
    cluster.isEarlierRelease = false;
    await cluster.deploy(SCHEMA);
    await cluster.lead('n1');
    const db = cluster.client();
    await db.execute(insertPages(PAGES));
    await cluster.sleep(2000);
    await n3.node.close();
    cluster.nodes.delete('n3');
    for (let left = 1010; left > 0; left -= 1) await db.execute('DELETE FROM runs');
    await db.batch([insertPages(PAGES), step('last')]);
    await cluster.sleep(60_000);
    await cluster.leader.snapshot();
    limit(n3);
    await cluster.restart('n3', SCHEMA);
    n3.listen();
    await cluster.sleep(10_000);
    expect(n3.node.status().snapshot.index).toBe(cluster.leader.status().snapshot.index);
    await script(cluster, n3);
    expect((await cluster.client(n3.node).execute(COUNT)).rows[0][0]).toBe(2 * PAGES);
    expect(await cluster.runs()).toEqual(['last']);
  });

/** Counts in outdated databases. The leader's snapshot takes two, and its copy two more. */
const leaveFree = (databases: number) => (n3: Member) =>
  n3.device.resize(40 * MIB - n3.device.freeBytes + Math.round(databases * OUTDATED_BYTES));

it.each([
  { name: 'keeps its outdated database if the copy fits beside it', limit: leaveFree(5), deletions: 0 },
  { name: 'deletes its outdated database if the disk is too small', limit: leaveFree(3.7), deletions: 1 },
  {
    name: 'deletes its outdated database if its quota is too small',
    limit: (n3: Member) => void n3.files.setQuota(1.5 * OUTDATED_BYTES),
    deletions: 1,
  },
])("a member that restores the leader's snapshot $name", ({ limit, deletions }) => {
  const empty = vi.spyOn(Writer.prototype, 'empty');
  onTestFinished(() => empty.mockRestore());
  return catchingUp({ limit }, (_, n3) => {
    expect(n3.events).toEqual([]);
    expect(empty).toHaveBeenCalledTimes(deletions);
  });
});

it.each(['nothing', 'the death of its writer', 'a restart'])(
  'a member without room even then pauses, shows no empty database, and resumes after %s',
  (fault) =>
    catchingUp({ limit: leaveFree(2.7) }, async (cluster, n3) => {
      if (fault === 'the death of its writer') n3.files.writer.kill();
      if (fault === 'a restart') {
        await n3.node.close();
        const restarted = cluster.restart('n3', SCHEMA);
        await cluster.sleep(5000);
        n3.device.resize(40 * MIB);
        await restarted;
      } else {
        await cluster.sleep(5000);
        expect(n3.isPaused).toBe(true);
        expect(n3.files.sizeOf('state.db')).toBeLessThan(OUTDATED_BYTES / 10);
        const local = n3.node.read(['read', null, [[COUNT, []]]], { consistency: 'local', timeoutMs: 1000 });
        await expect(local).rejects.toThrow(/snapshot/);
        n3.device.resize(40 * MIB);
      }
      await cluster.sleep(5000);
      expect(n3.events).not.toContain('stopped');
    }),
);

it('a member without a journal keeps its outdated database, and with it the record of its migrations', () =>
  catchingUp({ limit: leaveFree(3.7), hasJournal: false }, async (cluster, n3) => {
    expect(n3.isPaused).toBe(true);
    expect(n3.files.sizeOf('state.db')).toBeGreaterThan(OUTDATED_BYTES);
    n3.device.resize(40 * MIB);
    await cluster.sleep(5000);
  }));
