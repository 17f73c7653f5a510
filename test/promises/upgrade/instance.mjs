// A member or a client of either build. It writes keys, rows and notes until it is told to stop, and reports each outcome.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { machine } from './notes.mjs';

/** The pause keeps twenty callers from saturating a small machine, on which they would time out waiting for the write lock. */
const PAUSE_MS = 100;

process.on('disconnect', () => process.exit());
const { start } = await import(pathToFileURL(`${process.env.UPGRADE_BUILD}/dist/src/service/index.js`));
const cluster = await start({
  ...JSON.parse(process.argv[2]),
  module: join(import.meta.dirname, 'notes.mjs'),
});
const notes = machine.bind(cluster.machine());
const INSERT = 'INSERT INTO notes VALUES (?)';
const writes = {
  put: (name) => cluster.kv.put(name, 1),
  note: (name) => notes.note(name, { idempotencyKey: name }),
  insert: (name) => cluster.sql.execute(INSERT, [name]),
  async transaction(name) {
    const tx = await cluster.sql.transaction();
    await tx
      .execute(INSERT, [name])
      .then(() => tx.commit())
      .finally(() => tx.close());
  },
};

async function readAll() {
  const { rows } = await cluster.sql.execute('SELECT text FROM notes');
  const keys = await cluster.kv.mirror('put ');
  const stored = [...rows.map(({ text }) => text), ...(await notes.texts()), ...keys.keys()];
  await keys.close();
  return stored;
}

let isRunning = true;
process.on('message', async (order) => {
  if (order === 'stop') isRunning = false;
  else process.send({ stored: await readAll() });
});
await Promise.all(
  Object.entries(writes).map(async ([kind, write]) => {
    for (let count = 0; isRunning; count += 1) {
      const name = `${kind} ${process.pid} ${count}`;
      await write(name).then(
        () => process.send({ written: name }),
        ({ message }) => process.send({ failure: `${name}: ${message}` }),
      );
      await sleep(PAUSE_MS);
    }
  }),
);
await cluster.close();
process.disconnect();
