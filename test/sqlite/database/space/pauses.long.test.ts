import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Writer } from '../../../../src/sqlite/database/writer/writer.ts';
import { StateDirectory } from '../../../../src/sqlite/files/state-directory.ts';
import { step } from '../../migrations/deployments.ts';
import { FULL, insertPages, MIB, onSharedDisks, PAGE, SCHEMA } from './shared-disks.ts';

/** Makes the next call of a method fail. */
function failOnce(prototype: object, method: string, error: Error): void {
  const spy = vi.spyOn(prototype as never, method as never).mockImplementationOnce(() => {
    throw error;
  });
  onTestFinished(() => spy.mockRestore());
}

it.each([
  {
    name: 'its paused writer has closed the database',
    pauses: true,
    events: ['writer-restarted', 'writer-paused'],
  },
  { name: 'another program has deleted it', pauses: false, events: ['stopped'] },
])('a member whose WAL is gone stops only if it was lost: $name', ({ pauses, events }) =>
  onSharedDisks({ sizesMiB: [40, 40, 40] }, async (cluster, _n1, _n2, n3) => {
    n3.files.checkIntervalMs = 100;
    await cluster.restart('n3', SCHEMA);
    n3.listen();
    const deleteWal = () => rmSync(join(n3.files.directory, 'state.db-wal'), { force: true });
    // SQLite deletes the WAL when its last connection closes, but some drivers close that only when it is collected.
    n3.files.writer.taps.push({ toChild() {}, toParent: ([, id]: number[]) => id === -2 && deleteWal() });
    n3.device.resize(1 * MIB);
    await cluster.sleep(1000);
    if (pauses) await cluster.client().execute(insertPages(300));
    else deleteWal();
    await cluster.sleep(5000);
    n3.device.resize(40 * MIB);
    await cluster.sleep(2000);
    expect([...new Set(n3.events)]).toEqual(events);
    expect(n3.files.sizeOf('damaged') > 0).toBe(!pauses);
  }),
);

it('a paused member stays paused if it has no space to lock its directory', () =>
  onSharedDisks({ sizesMiB: [40, 40, 1] }, async (cluster, _n1, _n2, n3) => {
    failOnce(
      StateDirectory.prototype,
      'open',
      new Error('IO error: MANIFEST-000004: No space left on device'),
    );
    await cluster.client().execute(insertPages(300));
    await cluster.sleep(5000);
    n3.device.resize(40 * MIB);
    await cluster.sleep(2000);
    expect(await cluster.runs()).toEqual([]);
  }));

it.each([
  { name: 'a write', pagesLeft: 50 },
  { name: 'a checkpoint', pagesLeft: 130 },
])('a follower whose quota refuses $name pauses, and resumes when it is raised', ({ pagesLeft }) =>
  onSharedDisks({ sizesMiB: [40, 40, 40] }, async (cluster, _n1, _n2, n3) => {
    const [db, raise] = [cluster.client(), n3.files.setQuota(pagesLeft * PAGE)];
    for (const pages of [100, 10]) await db.execute(insertPages(pages)).then(() => cluster.sleep(2000));
    expect(n3.events).toContain('writer-paused');
    raise();
    await cluster.sleep(30_000);
    expect(n3.isPaused).toBe(false);
    expect(await cluster.runs()).toEqual([]);
    expect(n3.files.sizeOf('quota-probe')).toBe(0);
  }),
);

it('a follower pauses for its quota also on a disk that is too full for the probe', () =>
  onSharedDisks({ sizesMiB: [40, 40, 0.6] }, async (cluster, _n1, _n2, n3) => {
    n3.device.resize(0.85 * MIB - n3.device.freeBytes);
    n3.files.setQuota(0);
    await cluster.client().execute(insertPages(5));
    await cluster.sleep(2000);
    expect([...new Set(n3.events)]).toEqual(['writer-restarted', 'writer-paused']);
  }));

/** The failures of a write and of a sync, as `node:sqlite` and `better-sqlite3` report them. */
const IO_ERRORS = [
  { errcode: 778 },
  { errcode: 1034 },
  { code: 'SQLITE_IOERR_WRITE' },
  { code: 'SQLITE_IOERR_FSYNC' },
];

it.each(IO_ERRORS)('a member stops for the error %j if no quota explains it', (fields) =>
  onSharedDisks({ sizesMiB: [40] }, async (cluster, n1) => {
    failOnce(Writer.prototype, 'run', Object.assign(new Error('disk I/O error'), fields));
    await expect(cluster.client().execute(insertPages(1))).rejects.toThrow();
    await cluster.sleep(100);
    expect(n1.events).toEqual(['stopped']);
  }),
);

it.each(IO_ERRORS)('a member pauses for the error %j if a quota explains it', (fields) =>
  onSharedDisks({ sizesMiB: [40] }, async (cluster, n1) => {
    const raise = n1.files.setQuota(10 * PAGE);
    failOnce(Writer.prototype, 'commit', Object.assign(new Error('disk I/O error'), fields));
    await cluster.client().execute(step('kept'));
    await cluster.sleep(1000);
    raise();
    await cluster.sleep(30_000);
    expect(n1.events[0]).toBe('writer-restarted');
    expect(await cluster.runs()).toEqual(['kept']);
  }),
);

it('a leader whose quota refuses a trial says so, and hands over', () =>
  onSharedDisks({ sizesMiB: [40, 40, 40] }, async (cluster, n1) => {
    n1.files.setQuota(50 * PAGE);
    const refusal = { ...FULL, message: expect.stringContaining('quota') };
    await expect(cluster.client().execute(insertPages(100))).rejects.toMatchObject(refusal);
    await cluster.sleep(9000);
    await cluster.client().execute(insertPages(100));
  }));
