import { join } from 'node:path';
import { RaftNode } from 'kontiki';
import { connect } from 'kontiki/client';
import {
  SqlClient,
  type SqlClientOptions,
  type SqlCommand,
  type SqlDatabaseOptions,
  type SqlQuery,
  sqlDatabase,
} from 'kontiki/sqlite';
import { memoryStorage, type Storage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { onTestFinished } from 'vitest';
import { sqliteDriverName } from '../../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { membersOf } from '../../support/replicas.ts';

export type SqlNode = RaftNode<SqlCommand, unknown, SqlQuery, unknown>;

interface Options extends Partial<SqlDatabaseOptions> {
  readonly size?: number;
  /** The option of each member, by its position. */
  readonly requestWeightMax?: readonly number[];
  readonly storage?: (id: string) => Storage;
}

/** Opens replicas of `sqlDatabase` in this process. They and their clients are closed after the test. */
export async function sqlCluster({
  size = 1,
  storage = () => memoryStorage(),
  requestWeightMax,
  ...options
}: Options = {}) {
  const [network, folder] = [memoryNetwork(), temporaryFolder()];
  const members = membersOf(['n1', 'n2', 'n3'].slice(0, size));
  const storages = new Map(members.map(({ id }) => [id, storage(id)]));
  const open = (id: string, changed: Partial<SqlDatabaseOptions> = {}): Promise<SqlNode> =>
    RaftNode.open({
      id,
      bootstrap: { members },
      storage: storages.get(id) as Storage,
      transport: network.transport(id),
      serveClients: true,
      requestWeightMax: requestWeightMax?.[members.findIndex((member) => member.id === id)],
      stateMachine: sqlDatabase({
        directory: join(folder, id),
        driver: sqliteDriverName,
        ...options,
        ...changed,
      }),
    });
  const nodes = await Promise.all(members.map(({ id }) => open(id)));
  const remote = connect<SqlCommand, unknown, SqlQuery, unknown>({
    members,
    platform: { dial: network.dial },
  });
  const clients: SqlClient[] = [];
  onTestFinished(async () => {
    for (const each of clients) each.close();
    await remote.close();
    await Promise.all(nodes.map((node) => node.close()));
  });
  /** Returns a client on the node at this position, or one that uses `connect`. */
  const client = (on: number | 'remote' = 0, clientOptions: SqlClientOptions = {}): SqlClient => {
    clients.push(new SqlClient(on === 'remote' ? remote : (nodes[on] as SqlNode), clientOptions));
    return clients.at(-1) as SqlClient;
  };
  const restart = async (at: number, changed?: Partial<SqlDatabaseOptions>): Promise<void> => {
    const { id } = nodes[at] as SqlNode;
    await nodes[at]?.close();
    nodes[at] = await open(id, changed);
  };
  return { nodes, first: nodes[0] as SqlNode, client, restart, network, folder };
}

export async function valuesOf(db: Pick<SqlClient, 'execute'>, sql: string): Promise<unknown[][]> {
  return (await db.execute(sql)).rows.map((row) => Array.from(row));
}
