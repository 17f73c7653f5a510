// One member of a service with small snapshots and segments, which runs the calls that the campaign sends.
import { start } from 'kontiki/service';

process.on('disconnect', () => process.exit());
const cluster = await start({
  ...JSON.parse(process.argv[2]),
  module: new URL('module.mjs', import.meta.url),
});
const calls = {
  put: async (key, value) => void (await cluster.kv.put(key, value)),
  insert: async (key, value) => void (await cluster.sql.execute('INSERT INTO t VALUES (?, ?)', [key, value])),
  keys: async () => (await cluster.kv.list({ prefix: 'k' })).entries.map(({ key, value }) => [key, value]),
  rows: async () =>
    (await cluster.sql.execute('SELECT key, value FROM t')).rows.map((row) => [row[0], row[1]]),
  readiness: () => cluster.readiness(),
  liveness: () => cluster.liveness(),
  backup: (path) => cluster.backup(path),
};
process.on('message', ([id, name, ...values]) =>
  calls[name](...values).then(
    (result) => process.send([id, result]),
    (error) => process.send([id, null, error.message]),
  ),
);
process.send([-1]);
