// One application instance of the SQL campaign: a replica, and the callers that the parent asks it to run.
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { hooks, KontikiError, RaftNode } from 'kontiki';
import { SqlClient, sqlDatabase } from 'kontiki/sqlite';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';

const { id, members, directory, driver, callers, journal } = JSON.parse(process.argv[2]);
/** With this variable, the leader appends writes without a trial, as one of 0.3.0 does. */
function asConfigured(database) {
  if (process.env.KONTIKI_UNTRIED)
    database[hooks][Symbol.for('kontiki.plugin')].writer.try = async ({ length }) => ({
      passed: length,
      substitutes: new Map(),
      usesSeed: false,
    });
  return database;
}

const node = await RaftNode.open({
  id,
  bootstrap: { members },
  storage: fileStorage({ directory: join(directory, id) }),
  transport: tcpTransport({ listen: members.find((member) => member.id === id).address }),
  serveClients: true,
  stateMachine: asConfigured(
    sqlDatabase({
      directory: join(directory, `${id}-sqlite`),
      driver,
      migrations: [
        `CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance);
       CREATE TABLE transfers (name, source, target, amount, token DEFAULT (hex(randomblob(8))));
       INSERT INTO accounts VALUES (0, 100), (1, 100), (2, 100), (3, 100)`,
      ],
    }),
  ),
});
const db = new SqlClient(node);
let isStopping = false;

async function transfer(name) {
  const [source, target, amount] = [4, 4, 20].map((bound) => Math.floor(Math.random() * bound));
  const tx = await db.transaction();
  try {
    for (const [account, change] of [
      [source, -amount],
      [target, amount],
    ]) {
      const { rows } = await tx.execute('SELECT balance FROM accounts WHERE id = ?', [account]);
      await tx.execute('UPDATE accounts SET balance = ? WHERE id = ?', [rows[0].balance + change, account]);
    }
    const insert = 'INSERT INTO transfers (name, source, target, amount) VALUES (?, ?, ?, ?) RETURNING token';
    const { rows } = await tx.execute(insert, [name, source, target, amount]);
    await tx.commit();
    return rows[0].token;
  } finally {
    tx.close();
  }
}

async function runCaller() {
  while (!isStopping) {
    const name = crypto.randomUUID();
    const outcome = await transfer(name).catch((error) => {
      if (error instanceof KontikiError)
        return `${error.outcomeKnown ? 'failed' : 'unknown'} ${error.name}:${error.reason}`;
      if (error.code === 'SQLITE_BUSY') return `failed ${error.extendedCode ?? error.code}`;
      throw error;
    });
    appendFileSync(journal, `${name} ${outcome}\n`);
  }
}

const running = Promise.all(Array.from({ length: callers }, runCaller));
process.on('disconnect', () => process.exit());
process.on('message', async ({ kind }) => {
  isStopping = true;
  await running;
  process.send(kind === 'check' ? await node.checkConsistency() : {});
});
