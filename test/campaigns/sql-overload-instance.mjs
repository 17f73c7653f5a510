// One instance of a service, which holds a lock and makes the load that the campaign asks for.
import { setTimeout as sleep } from 'node:timers/promises';
import { start } from 'kontiki/service';

const CALLS_PER_TURN_MAX = 2000;

process.on('disconnect', () => process.exit());
const cluster = await start(JSON.parse(process.argv[2]));
const { id, kv, locks, sql } = cluster;
const lock = await new Promise((resolve) => locks.request(id, (held) => new Promise(() => resolve(held))));

const any = () => 1 + Math.floor(Math.random() * 10_000);
const insert = (db = sql) =>
  db.execute({
    sql: 'INSERT INTO posts (author, text) VALUES (?, ?) RETURNING id',
    args: [any(), 'x'.repeat(100)],
  });
async function transaction() {
  const tx = await sql.transaction('write');
  try {
    const [user] = (await tx.execute({ sql: 'SELECT * FROM users WHERE name = ?', args: [`u${any()}`] }))
      .rows;
    await tx.execute({ sql: 'UPDATE users SET n = ? WHERE id = ?', args: [user.n + 1, user.id] });
    await insert(tx);
    await tx.commit();
  } finally {
    tx.close();
  }
}
const operations = {
  put: () => kv.put(`k${any()}`, 1),
  insert,
  update: () => sql.execute('UPDATE users SET n = n + 1 WHERE id = ? RETURNING *', [any()]),
  scan: () => sql.execute('UPDATE users SET n = n + 1 WHERE lower(name) = ?', [`u${any()}`]),
  transaction,
  writes: () => (any() % 10 === 0 ? transaction() : insert()),
};

/** Makes calls with a number of `callers`, or at a fixed `rate`. Only the calls that end within `ms` count. */
process.on('message', async ({ name, callers = 0, rate = 0, ms }) => {
  const [begin, latencies, errors] = [performance.now(), [], {}];
  const elapsed = () => performance.now() - begin;
  let [offered, lateSuccesses, lateUnknown, rss] = [0, 0, 0, 0];
  const call = (at = elapsed()) =>
    operations[name]().then(
      () => {
        latencies.push(elapsed() - at);
        if (elapsed() > ms / 2) lateSuccesses += 1;
      },
      ({ code }) => {
        errors[code] = (errors[code] ?? 0) + 1;
        if (code === 'KONTIKI_OUTCOME_UNKNOWN' && elapsed() > ms / 2) lateUnknown += 1;
      },
    );
  const keepCalling = async () => {
    while (elapsed() < ms) await call();
  };
  for (let caller = 0; caller < callers; caller += 1) keepCalling();
  for (; elapsed() < ms; await sleep(5)) {
    // Catching up in one turn would block the event loop for seconds, which rightly costs any application its locks.
    const due = Math.min((elapsed() * rate) / 1000, offered + CALLS_PER_TURN_MAX);
    for (; offered < due; offered += 1) call();
    rss = Math.max(rss, process.memoryUsage.rss());
  }
  const medianMs = Float64Array.from(latencies).sort()[latencies.length >> 1];
  // In the first half, the queues are still filling.
  const lateSeconds = (elapsed() - ms / 2) / 1000;
  process.send({
    offered: (1000 * offered) / elapsed(),
    perSecond: lateSuccesses / lateSeconds,
    wastedPerSecond: lateUnknown / lateSeconds,
    medianMs,
    errors,
    rss,
    holdsLock: !lock.signal.aborted,
    terms: (await cluster.metrics.nodes()).map((node) => node.metrics().raft_term),
  });
});
process.send('ready');
