// One instance of an application that inserts rows until it is stopped, and reports each acknowledged one.
import { setTimeout as sleep } from 'node:timers/promises';

const { library, run, ...options } = JSON.parse(process.argv[2]);
const { start } = await import(library);
process.on('disconnect', () => process.exit());
const cluster = await start({ ...options, handleSignals: true });
for (let count = 0; ; count += 1) {
  const id = `${run}.${count}`;
  await cluster.sql.execute('INSERT INTO writes (id) VALUES (?)', [id]).then(
    () => process.send(id),
    (error) => console.error(error.message),
  );
  await sleep(5);
}
