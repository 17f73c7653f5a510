// One member of a service with keys, SQL and a definition, of any release. It makes the calls that its parent sends.
import { createRequire } from 'node:module';

const { project, ...options } = JSON.parse(process.argv[2]);
process.on('disconnect', () => process.exit());
const service = await createRequire(`${project}/package.json`)('kontiki/service').start(options);

/** The items are one object, so this process holds little whatever their number. */
const pairs = (count) => Array(count).fill([1, 2]);
const calls = {
  machine: (count) => service.machine().propose([1, 'count', pairs(count)], { timeoutMs: 120_000 }),
  sql: (count) => service.sql.batch(Array(count).fill('--'), 'write').then(({ length }) => length),
};
process.on('message', async ({ id, call, count }) => {
  const outcome = await calls[call](count).catch(({ name, reason, message, details }) => ({
    name,
    reason: reason ?? details?.reason,
    message,
  }));
  process.send({ id, outcome });
});
process.send('ready');
