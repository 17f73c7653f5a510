import { RaftNode } from 'kontiki';
import { sqliteStateMachine } from 'kontiki/sqlite';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it } from 'vitest';
import { connectSqlite, type RawConnection } from '../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from '../support/folders.ts';
import { membersOf } from '../support/replicas.ts';

/** Opens a node under the first rules, whose connections `change` has modified. */
function open(change: (db: RawConnection) => void) {
  const connect = (path: string) => {
    const db = connectSqlite(path);
    change(db);
    return db;
  };
  return RaftNode.open({
    id: 'n1',
    bootstrap: { members: membersOf(['n1']) },
    storage: memoryStorage(),
    transport: memoryNetwork().transport('n1'),
    stateMachine: sqliteStateMachine({
      directory: temporaryFolder(),
      connect,
      rules: 1,
      apply: (db, sql: string) => db.exec(sql),
      query: () => null,
    }),
  });
}

it('a driver that ignores errors in SQL functions is refused', async () => {
  const opening = open((db) => {
    const define = db.function.bind(db);
    const value = (name, options, implementation) => {
      const ignoringErrors = (...values) => {
        try {
          return implementation(...values);
        } catch {
          return null;
        }
      };
      return define(
        name,
        options,
        Object.defineProperty(ignoringErrors, 'length', { value: implementation.length }),
      );
    };
    Object.defineProperty(db, 'function', { value });
  });
  await expect(opening).rejects.toThrow(/replicas would diverge: use node:sqlite/);
});

it('a driver without FTS5 runs the first rules', async () => {
  await using node = await open((db) => {
    const exec = db.exec.bind(db);
    Object.defineProperty(db, 'exec', { value: (sql) => exec(sql.replace('USING fts5', 'USING missing')) });
  });
  await node.ready();
  await expect(node.propose('SELECT random()')).rejects.toMatchObject({ name: 'CommandRefused' });
});
