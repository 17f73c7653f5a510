// One instance of a service. It makes a steady load, and runs the calls that the campaign sends.
import { setTimeout as sleep } from 'node:timers/promises';
import { start } from 'kontiki/service';

process.on('disconnect', () => process.exit());
const cluster = await start(JSON.parse(process.argv[2]));
const { id, sql, kv } = cluster;
const any = () => 1 + Math.floor(Math.random() * 100);
const sqlNode = async () => (await cluster.metrics.nodes()).find(({ group }) => group === 'sql');

/** Runs a valid call, and reports its outcome. */
async function reported(name, call) {
  const begunAt = Date.now();
  try {
    process.send({ name, result: await call(), begunAt, endedAt: Date.now() });
  } catch (error) {
    process.send({ name, begunAt, endedAt: Date.now(), code: error.extendedCode, error: String(error) });
  }
}

async function transfer() {
  const transaction = await sql.transaction();
  try {
    for (const amount of [-5, 5])
      await transaction.execute({
        sql: 'UPDATE accounts SET balance = balance + ? WHERE id = ?',
        args: [amount, any()],
      });
    await transaction.commit();
  } finally {
    transaction.close();
  }
}

const STEADY = {
  async insert() {
    const key = `${id} ${process.pid} ${performance.now()}`;
    await sql.execute('INSERT INTO visits VALUES (?)', [key]);
    return key;
  },
  update: async () =>
    void (await sql.execute('UPDATE users SET profile = randomblob(4000) WHERE id = ?', [any()])),
  query: async () => void (await sql.execute('SELECT length(body) FROM events WHERE id = ?', [any()])),
  put: async () => void (await kv.put(`key ${any()}`, Date.now())),
  transfer,
};

let load = null;
const calls = {
  isReady: async () => (await cluster.readiness()).ok,
  metrics: async () => (await sqlNode()).metrics(),
  async beginLoad() {
    const run = async ([name, call]) => {
      for (await sleep(0); load !== null; await sleep(200)) await reported(name, call);
    };
    load = Promise.all(Object.entries(STEADY).map(run));
  },
  async endLoad() {
    const running = load;
    load = null;
    await running;
  },
  write: (text) => reported('write', async () => void (await sql.execute(text))),
  burst: async (length) =>
    void (await Promise.all(Array.from({ length }, () => reported('transfer', transfer)))),
  backup: (path) => reported('backup', async () => void (await cluster.backup(path))),
  column: async (text) => (await sql.execute(text)).rows.map((row) => row[0]),
};
process.on('message', ([call, name, value]) =>
  calls[name](value).then(
    (result) => process.send({ call, result }),
    (error) => process.send({ call, error: String(error) }),
  ),
);
process.send({ call: 0 });
