// The groups of a host, beside a database of SQLite for each.
import { mkdirSync } from 'node:fs';
import { RaftHost } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { connectSqlite } from '../../support/sqlite-driver.ts';
import { machine } from '../application.ts';
import { amount, type Case, compareSlow } from '../measure.ts';
import { range, SCHEMA } from '../orders.ts';

export async function* timeCase(): Case {
  for (const size of [10, 200])
    yield* compareSlow(
      {
        operation: 'Create groups, write and close',
        via: 'host',
        input: amount(size, 'groups'),
        baseline: 'the driver',
      },
      { run: (call) => useGroups(`host-${call}`, size) },
      { run: (call) => useFiles(`files-${call}`, size) },
    );
}

async function useGroups(directory: string, count: number): Promise<void> {
  const members = [{ id: 'n0', address: 'n0' }];
  const host = await RaftHost.open({
    id: 'n0',
    storage: fileStorage({ directory }),
    transport: memoryNetwork().transport('n0'),
  });
  await Promise.all(
    range(count).map(async (at) => {
      const node = await host.open(`g${at}`, { bootstrap: { members }, stateMachine: machine.create() });
      await node.waitForLeader();
      await machine.bind(node).save({ id: 0, version: 0, body: '' });
    }),
  );
  await host.close();
}

function useFiles(directory: string, count: number): void {
  mkdirSync(directory);
  for (const at of range(count)) {
    const connection = connectSqlite(`${directory}/${at}.db`);
    connection.exec(`BEGIN; ${SCHEMA} INSERT INTO blobs (id) VALUES (0); COMMIT`);
    connection.close();
  }
}
