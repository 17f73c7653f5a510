import { EventEmitter } from 'node:events';
import { expect, it, onTestFinished, vi } from 'vitest';
import { logEvents } from '../../../../src/node/status/logging.ts';
import { WalDatabase } from '../../../../src/sqlite/files/wal-database.ts';
import { cutLinks } from '../../../support/cluster.ts';
import type { Deployments } from '../../migrations/deployments.ts';
import { valuesOf } from '../sql-cluster.ts';
import { insertPages, type Member, MIB, onSharedDisks, PAGE } from './shared-disks.ts';

const [AMPLE_MIB, TIGHT_MIB] = [40, 5];
/** The second table's row in `sqlite_sequence` has the rowid 2, and no row precedes it. */
const LEAVE_GAP = `CREATE TABLE gone (id INTEGER PRIMARY KEY AUTOINCREMENT); CREATE TABLE kept (id INTEGER PRIMARY KEY AUTOINCREMENT);
  INSERT INTO gone VALUES (5); INSERT INTO kept VALUES (7); DROP TABLE gone`;
const COPY_SEQUENCE = "INSERT INTO runs SELECT rowid || ' ' || name || ' ' || seq FROM sqlite_sequence";

/** Runs a script on a database of 2 MiB, of which a delete has freed three quarters. */
const afterDelete: typeof onSharedDisks = (disks, script) =>
  onSharedDisks(disks, async (cluster, ...members) => {
    const [db, pages] = [cluster.client(), (2 * MIB) / PAGE];
    await db.executeMultiple(LEAVE_GAP);
    await db.execute(insertPages(pages));
    await db.execute('DELETE FROM bulk WHERE id > ?', [pages / 4]);
    await cluster.sleep(1000);
    await script(cluster, ...members);
  });

async function provokeVacuum(cluster: Deployments, member: Member): Promise<void> {
  member.device.resize(TIGHT_MIB * MIB);
  await cluster.sleep(3000);
  expect(member.files.sizeOf('state.db')).toBeLessThan(MIB);
}

function logOf({ node }: Member): string[] {
  const [lines, events] = [[], new EventEmitter()];
  const levels = ['info', 'warn'].map((level) => [level, (_, text) => lines.push(`${level}: ${text}`)]);
  logEvents(events as never, Object.fromEntries(levels));
  node.on('writer-vacuum', (event) => events.emit('writer-vacuum', event));
  return lines;
}

it('a member logs the start and the end of a VACUUM that it runs by itself', () =>
  afterDelete({ sizesMiB: [AMPLE_MIB] }, async (cluster, n1) => {
    const lines = logOf(n1);
    await provokeVacuum(cluster, n1);
    expect(lines).toEqual([
      expect.stringMatching(
        /^warn: running a VACUUM of .*state.db, because 15\d\d KiB of its 2\d{3} KiB are free/,
      ),
      expect.stringMatching(
        /^info: the VACUUM of .* has ended after \d+ ms, and the database takes 5\d\d KiB/,
      ),
    ]);
  }));

it('the VACUUM of one member leaves the rowids of sqlite_sequence as the others have them', () =>
  afterDelete({ sizesMiB: [AMPLE_MIB, AMPLE_MIB, AMPLE_MIB] }, async (cluster, _n1, _n2, n3) => {
    await provokeVacuum(cluster, n3);
    await cluster.client().execute(COPY_SEQUENCE);
    expect(await cluster.runs()).toEqual(['2 kept 7']);
  }));

it('a writer that ends right after such a VACUUM leaves the rowids for its successor to restore', () =>
  afterDelete({ sizesMiB: [AMPLE_MIB] }, async (cluster, n1) => {
    const spy = vi.spyOn(WalDatabase.prototype, 'dropVacuumPlaceholders').mockImplementationOnce(() => {});
    onTestFinished(() => spy.mockRestore());
    await provokeVacuum(cluster, n1);
    const rowids = () => valuesOf(cluster.client(), 'SELECT rowid FROM sqlite_sequence');
    expect(await rowids()).toEqual([[1]]);
    n1.files.writer.kill();
    await cluster.sleep(1000);
    expect(await rowids()).toEqual([[2]]);
  }));

it('an explicit VACUUM is not logged, and renumbers sqlite_sequence as in earlier releases', () =>
  afterDelete({ sizesMiB: [AMPLE_MIB] }, async (cluster, n1) => {
    const lines = logOf(n1);
    await cluster.client().execute('VACUUM');
    await cluster.sleep(1000);
    await cluster.client().execute(COPY_SEQUENCE);
    expect([await cluster.runs(), lines]).toEqual([['1 kept 7'], []]);
  }));

it('a member that has no room for an explicit VACUUM renumbers sqlite_sequence as the others do', () =>
  afterDelete({ sizesMiB: [AMPLE_MIB, AMPLE_MIB, AMPLE_MIB] }, async (cluster, n1, _n2, n3) => {
    await cluster.client().execute(insertPages((3 * MIB) / PAGE));
    await cluster.client().execute('DELETE FROM bulk WHERE id <= 50');
    await cluster.sleep(1000);
    n3.device.resize(8 * MIB);
    await cluster.client().execute('VACUUM');
    await cluster.sleep(1000);
    expect(n3.files.sizeOf('state.db')).toBeGreaterThan(n1.files.sizeOf('state.db'));
    n3.device.resize(AMPLE_MIB * MIB);
    await cluster.sleep(3000);
    await cluster.client().execute(COPY_SEQUENCE);
    expect(await cluster.runs()).toEqual(['1 kept 7']);
  }));

it('a follower that applies a VACUUM and the next write in one batch agrees with the leader', () =>
  afterDelete({ sizesMiB: [AMPLE_MIB, AMPLE_MIB, AMPLE_MIB] }, async (cluster) => {
    await cluster.lead('n1');
    const heal = cutLinks(cluster.network, [{ from: 'n1', to: 'n3' }]);
    await cluster.client().execute('VACUUM');
    await cluster.sleep(100);
    await cluster.client().execute(COPY_SEQUENCE);
    heal();
    await cluster.sleep(1000);
    expect(await cluster.runs()).toEqual(['1 kept 7']);
  }));

it('the trial of a write sees the rowids that a VACUUM in the same trial leaves', () =>
  afterDelete({ sizesMiB: [AMPLE_MIB] }, async (cluster) => {
    const db = cluster.client();
    // A trial refuses a result that is this large, which only the old rowid produces.
    const write =
      'INSERT INTO runs VALUES (1) RETURNING zeroblob((SELECT rowid - 1 FROM sqlite_sequence) * 100000000)';
    await Promise.all([db.executeMultiple('VACUUM'), db.batch([write])]);
    expect(await cluster.runs()).toEqual([1]);
  }));
