// One member of a service with keys, SQL and a definition, of any release. It makes the calls that its parent sends.
import { createRequire } from 'node:module';

const { project, ...options } = JSON.parse(process.argv[2]);
process.on('disconnect', () => process.exit());
const service = await createRequire(`${project}/package.json`)('kontiki/service').start(options);

async function call({ count, sql, list, together, batch }) {
  if (together !== undefined) return Promise.all(together.map((one) => call(one)));
  if (batch !== undefined) {
    const transaction = await service.sql.transaction();
    return (await transaction.batch(batch).finally(() => transaction.close())).length;
  }
  if (sql !== undefined) return (await service.sql.execute(sql)).rows.length;
  if (list !== undefined) return (await service.kv.list(list)).entries.length;
  // Each item weighs 472 bytes.
  return service.machine().propose([1, 'count', Array(count).fill({ 1023: 1 })], { timeoutMs: 120_000 });
}

process.on('message', async ({ id, ...given }) => {
  const outcome = await call(given).catch(({ name, reason, message, details }) => ({
    name,
    reason: reason ?? details?.reason,
    message,
  }));
  process.send({ id, outcome });
});
process.send('ready');
