import { CommandRefused } from 'kontiki';
import { describe, expect, it } from 'vitest';
import type { Sqlite } from '../../src/sqlite/adapter/state-machine.ts';
import { DrivenMachine } from './driven-machine.ts';
import { stamp, stamped } from './stamped-machine.ts';

/** The rows of `b` and `c` in `sqlite_sequence` have the rowids 2 and 3, and no row precedes them. */
const LEAVE_GAP = `${[...'abc']
  .map(
    (name) => `CREATE TABLE ${name} (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO ${name} VALUES (1);`,
  )
  .join('')} DROP TABLE a`;
const ROWIDS = "SELECT group_concat(name || rowid, ' ') AS rowids FROM sqlite_sequence";
const COPY_ROWIDS = `INSERT INTO t (v) ${ROWIDS}`;

/** Applies the commands of one entry, and stages it as one that is not the last of its batch. */
function stage(driven: DrivenMachine, commands: readonly string[]): void {
  for (const sql of commands) {
    try {
      driven.apply((db) => db.exec(sql));
    } catch (error) {
      if (!(error instanceof CommandRefused)) throw error;
    }
  }
  const position = { index: driven.index, term: 1, cluster: 'first' };
  driven.persistence.stage?.({ position, records: new Map() });
}

describe('the rowids of sqlite_sequence after a VACUUM', () => {
  // The expected values are those of 0.8.0 if it commits after every entry.
  describe.for([
    {
      when: 'the next entry reads them',
      entries: [['VACUUM'], [COPY_ROWIDS]],
      copied: ['b1 c2'],
      last: 'b1 c2',
    },
    {
      when: 'the next entry leaves a new gap',
      entries: [['VACUUM'], ['DROP TABLE b']],
      copied: [],
      last: 'c2',
    },
    {
      when: 'its command is refused',
      entries: [['VACUUM; SELECT x'], [COPY_ROWIDS]],
      copied: ['b1 c2'],
      last: 'b1 c2',
    },
    {
      when: 'its own command reads them',
      entries: [[`VACUUM; ${COPY_ROWIDS}`]],
      copied: ['b2 c3'],
      last: 'b1 c2',
    },
    {
      when: 'its entry has further commands',
      entries: [['VACUUM', COPY_ROWIDS, 'DROP TABLE b'], [COPY_ROWIDS]],
      copied: ['b2 c3', 'c1'],
      last: 'c1',
    },
    {
      when: 'another VACUUM follows',
      entries: [['VACUUM'], [`DROP TABLE b; VACUUM; ${COPY_ROWIDS}`], [COPY_ROWIDS]],
      copied: ['c2', 'c1'],
      last: 'c1',
    },
  ])('if $when', ({ entries, copied, last }) => {
    it.for(['one batch', 'separate batches'])('are the same in %s', async (batches) => {
      const driven = await stamped(LEAVE_GAP);
      for (const commands of entries) {
        stage(driven, commands);
        if (batches === 'separate batches') await driven.commit();
      }
      await driven.commit();
      expect([driven.values(), driven.rows(ROWIDS)]).toEqual([copied, [{ rowids: last }]]);
    });
  });

  it('survive a crash after the next command has committed that entry, to turn foreign keys off', async () => {
    const driven = await stamped(LEAVE_GAP);
    stage(driven, ['VACUUM']);
    const { index } = driven;
    driven.apply((db) => db.exec('PRAGMA foreign_keys = OFF'));
    const crashed = await DrivenMachine.open({ directory: driven.crashImage() });
    expect([crashed.index, crashed.rows(ROWIDS)]).toEqual([index, [{ rowids: 'b1 c2' }]]);
  });

  it("are seen by a speculation's next command, and undone with the speculation", async () => {
    const driven = await stamped(LEAVE_GAP);
    const speculation = (driven.machine as Sqlite<never, never, never, never>).speculate();
    const vacuum = (): void => {
      speculation.run(stamp, (db) => db.exec('VACUUM'));
      speculation.finish();
    };
    vacuum();
    expect(speculation.read((db) => db.prepare(ROWIDS).all())).toEqual([{ rowids: 'b1 c2' }]);
    vacuum();
    await driven.exec(COPY_ROWIDS);
    expect([driven.values(), driven.rows(ROWIDS)]).toEqual([['b2 c3'], [{ rowids: 'b2 c3' }]]);
  });
});
