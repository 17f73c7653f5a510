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
  await expect(opening).rejects.toThrow(/\) ignores errors in SQL functions, so the replicas would diverge/);
});

/** Replaces a method of every statement of the connection. */
const changing = (method: string, change: (original) => unknown) => (db: RawConnection) => {
  const prepare = db.prepare.bind(db);
  const value = (sql) => {
    const statement = prepare(sql);
    return Object.defineProperty(statement, method, { value: change(statement[method].bind(statement)) });
  };
  Object.defineProperty(db, 'prepare', { value });
};
const cut = (value) => (typeof value === 'string' ? value.split('\0')[0] : value);

it.each([
  {
    fault: 'cuts parameters',
    change: changing(
      'get',
      (get) =>
        (...values) =>
          get(...values.map(cut)),
    ),
    flaw: 'cuts text off at a zero character',
  },
  {
    fault: 'cuts columns',
    change: changing('get', (get) => (...values) => {
      const row = get(...values);
      return row && Object.fromEntries(Object.entries(row).map(([name, value]) => [name, cut(value)]));
    }),
    flaw: 'cuts text off at a zero character',
  },
  {
    fault: 'throws only messages',
    change: changing('all', (all) => (...values) => {
      try {
        return all(...values);
      } catch ({ message }) {
        throw Object.assign(new Error(message), { code: 'ERR_SQLITE_ERROR' });
      }
    }),
    flaw: 'omits result codes',
  },
  {
    fault: 'has no FTS5',
    change(db) {
      const exec = db.exec.bind(db);
      Object.defineProperty(db, 'exec', { value: (sql) => exec(sql.replace('USING fts5', 'USING missing')) });
    },
    flaw: 'lacks FTS5',
  },
])('a driver that $fault is refused with the remedy', async ({ change, flaw }) => {
  await expect(open(change)).rejects.toThrow(`) ${flaw}, so the replicas would diverge. Use better-sqlite3`);
});

it('a driver whose methods are only wrapped is accepted', async () => {
  await using node = await open(changing('get', (get) => get));
  await node.ready();
  await expect(node.propose('SELECT random()')).rejects.toMatchObject({ name: 'CommandRefused' });
});
