// One instance of a service, which runs the calls that the campaign sends.
import { start } from 'kontiki/service';

process.on('disconnect', () => process.exit());
const cluster = await start(JSON.parse(process.argv[2]));
let lock;
const calls = {
  sql: async (sql, values) => (await cluster.sql.execute(sql, values)).rows.map((row) => row[0]),
  hold: () =>
    new Promise((resolve) =>
      cluster.locks.request('work', (held) => {
        lock = held;
        resolve();
        return new Promise(() => {});
      }),
    ),
  isHeld: async () => !lock.signal.aborted,
  terms: async () => (await cluster.metrics.nodes()).map((node) => node.metrics().raft_term),
};
process.on('message', ([id, name, ...values]) =>
  calls[name](...values).then(
    (result) => process.send([id, result]),
    (error) => process.send([id, null, error.message]),
  ),
);
process.send([-1]);
