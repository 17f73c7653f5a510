import { join } from 'node:path';
import type { sqliteStateMachine } from 'kontiki/sqlite';
import { expect } from 'vitest';
import { connectSqlite } from '../../../bench/support/sqlite-driver.ts';
import { DrivenMachine } from '../../sqlite/driven-machine.ts';
import { interceptedConnect } from '../../sqlite/intercepted-connect.ts';
import { SyncRecorder } from '../../sqlite/sync-recorder.ts';

interface SqliteCase {
  readonly mutant: string;
  /** Rejects if the state machines that `create` returns have the bug. */
  check(create: typeof sqliteStateMachine): Promise<void>;
  /** Part of the error with which the check must fail with the mutant. */
  readonly message: string;
}

const BALLAST_BYTES = 4 * 1024 * 1024;
/** Writes enough for a checkpoint to be due. */
const BALLAST = `CREATE TABLE ballast (a); INSERT INTO ballast VALUES (zeroblob(${BALLAST_BYTES}))`;

export const sqliteCases: readonly SqliteCase[] = [
  {
    mutant: 'sqlite-blocked-checkpoint-ignored',
    // The blocked checkpoint skips every page that has changed since the reader began, including the schema.
    message: 'no such table: t',
    async check(create) {
      const source = await DrivenMachine.open({}, create);
      await source.exec('INSERT INTO t (v) VALUES (1)');
      const reader = connectSqlite(join(source.directory, 'state.db'));
      try {
        reader.exec('BEGIN; SELECT * FROM t');
        await source.exec(`${BALLAST}; INSERT INTO t (v) VALUES (2)`);
        const target = await DrivenMachine.open();
        await target.restore(source.machine.snapshot());
        expect(target.values(), 'the restored values').toEqual([1, 2]);
      } finally {
        reader.close();
      }
    },
  },
  {
    mutant: 'sqlite-wal-not-synced',
    message: 'the values after a power loss: expected []',
    async check(create) {
      const { driven, recorder } = await recorded(create);
      await driven.exec('INSERT INTO t (v) VALUES (1)');
      await driven.persistence.sync();
      const restarted = await DrivenMachine.open({ directory: recorder.powerLossImage() });
      expect(restarted.values(), 'the values after a power loss').toEqual([1]);
    },
  },
  {
    mutant: 'sqlite-checkpoint-not-synced',
    message: 'the unsynced bytes of the database file',
    async check(create) {
      const { driven, recorder } = await recorded(create);
      await driven.exec(BALLAST);
      expect(recorder.unsyncedBytes('state.db'), 'the unsynced bytes of the database file').toBe(0);
    },
  },
  {
    mutant: 'sqlite-io-error-refuses-a-command',
    message: 'the commit after an I/O error',
    async check(create) {
      const failing = 'INSERT INTO t (v) VALUES (1)';
      const connect = interceptedConnect((sql, prepare) => {
        if (sql === failing) throw Object.assign(new Error('disk I/O error'), { errcode: 10 });
        return prepare(sql);
      });
      const driven = await DrivenMachine.open({ connect }, create);
      expect(() => driven.apply(failing)).toThrow('disk I/O error');
      expect(() => driven.commit(), 'the commit after an I/O error').toThrow();
    },
  },
  {
    mutant: 'sqlite-checkpoint-blocks-the-event-loop',
    message: 'the bytes synced on the main thread',
    async check(create) {
      const { driven, recorder } = await recorded(create);
      await driven.exec(BALLAST);
      expect(recorder.mainThreadBytes, 'the bytes synced on the main thread').toBeLessThan(
        BALLAST_BYTES / 100,
      );
    },
  },
];

async function recorded(
  create: typeof sqliteStateMachine,
): Promise<{ driven: DrivenMachine; recorder: SyncRecorder }> {
  const recorder = new SyncRecorder();
  const { directory, connect } = recorder;
  return { driven: await DrivenMachine.open({ directory, connect }, create), recorder };
}
