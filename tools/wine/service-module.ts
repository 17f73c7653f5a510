/** The module that the service's worker loads: a counter on `sqliteStateMachine`, and frequent snapshots. */

import { createRequire } from 'node:module';
import { type StateMachine, snapshotPolicy } from '../../src/index.ts';
import { sqliteStateMachine } from '../../src/sqlite/index.ts';

export const driver = process.env.KONTIKI_SQLITE ?? 'node:sqlite';

export const node = () => ({ snapshots: snapshotPolicy({ entries: 20, keepEntries: 5 }) });

export function machine({ directory }: { readonly directory: string }): {
  stateMachine: StateMachine<number, unknown, unknown, unknown>;
} {
  const loaded = createRequire(import.meta.url)(driver);
  const stateMachine = sqliteStateMachine({
    directory,
    connect: (path) => new (loaded.DatabaseSync ?? loaded)(path),
    migrations: ['CREATE TABLE counter (n); INSERT INTO counter VALUES (0)'],
    apply: (db, amount: number) => db.prepare('UPDATE counter SET n = n + ? RETURNING n').get(amount)?.n,
    query: (db) => db.prepare('SELECT n FROM counter').get()?.n,
  });
  return { stateMachine };
}
