// One member of any release, which writes rows and keys until it is told to stop, and reports the acknowledged ones.
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

process.on('disconnect', () => process.exit());
const { start } = await import(pathToFileURL(`${process.env.UPGRADE_BUILD}/dist/src/service/index.js`));
const options = JSON.parse(process.argv[2]);
const cluster = await start(options);
const INSERT = 'INSERT INTO notes VALUES (?)';
const writes = {
  put: (name) => cluster.kv.put(name, 1),
  insert: (name) => cluster.sql.execute(INSERT, [name]),
  async transaction(name) {
    const tx = await cluster.sql.transaction();
    await tx
      .execute(INSERT, [name])
      .then(() => tx.commit())
      .finally(() => tx.close());
  },
};
if (options.module) {
  const { machine } = await import(pathToFileURL(options.module));
  const { note } = machine.bind(cluster.machine());
  writes.note = (name) => note(name, { idempotencyKey: name });
}
let isRunning = true;
process.once('message', () => (isRunning = false));
await Promise.all(
  Object.entries(writes).map(async ([kind, write]) => {
    for (let count = 0; isRunning; count += 1) {
      const name = `${kind} ${process.pid} ${count}`;
      await write(name).then(
        () => process.send({ name }),
        ({ message }) => process.send({ name, message }),
      );
      await sleep(10);
    }
  }),
);
await cluster.close();
process.disconnect();
