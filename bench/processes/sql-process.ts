// A child process that runs one replica of `sqlDatabase` for the `sql` benchmark. The parent controls it over IPC.
import { join } from 'node:path';
import { RaftNode } from 'kontiki';
import { SqlClient, type SqlCommand, type SqlQuery, sqlDatabase } from 'kontiki/sqlite';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { serveParent } from '../support/ipc.ts';
import { measureCalls } from '../support/load.ts';
import { sqliteDriverName } from '../support/sqlite-driver.ts';
import { INSERT, SCHEMA, VALUE_BYTES } from '../support/sqlite-rows.ts';

export type SqlOperation = 'insert' | 'transfer';

export type SqlRequest =
  /** Opens the member at this position, and replies with the position of the leader. */
  | {
      readonly kind: 'open';
      readonly position: number;
      readonly ports: readonly number[];
      readonly directory: string;
    }
  | {
      readonly kind: 'measure';
      readonly operation: SqlOperation;
      readonly callers: number;
      readonly seconds: number;
    };

const ACCOUNTS =
  'CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance); INSERT INTO accounts VALUES (1, 0), (2, 0)';
const value = new Uint8Array(VALUE_BYTES).fill(120);
let db: SqlClient;

const operations: Readonly<Record<SqlOperation, () => Promise<unknown>>> = {
  insert: () => db.execute(INSERT, [value]),
  async transfer() {
    const tx = await db.transaction();
    const balances: number[] = [];
    for (const id of [1, 2])
      balances.push(
        Number((await tx.execute('SELECT balance FROM accounts WHERE id = ?', [id])).rows[0]?.balance),
      );
    for (const [at, balance] of balances.entries())
      await tx.execute('UPDATE accounts SET balance = ? WHERE id = ?', [balance + 2 * at - 1, at + 1]);
    await tx.commit();
  },
};

serveParent(async (request: SqlRequest) => {
  if (request.kind === 'measure')
    return measureCalls(operations[request.operation], request.callers, request.seconds);
  const { position, ports } = request;
  const members = ports.map((port, at) => ({ id: String(at), address: `127.0.0.1:${port}` }));
  const directory = join(request.directory, String(position));
  const migrations = [`${SCHEMA}; ${ACCOUNTS}`];
  const node: RaftNode<SqlCommand, unknown, SqlQuery, unknown> = await RaftNode.open({
    id: String(position),
    bootstrap: { members },
    storage: fileStorage({ directory: join(directory, 'raft') }),
    transport: tcpTransport({ listen: `127.0.0.1:${ports[position]}` }),
    stateMachine: sqlDatabase({ directory: join(directory, 'sqlite'), driver: sqliteDriverName, migrations }),
  });
  db = new SqlClient(node);
  return { leader: Number((await node.waitForLeader()).id) };
});
