import { table } from 'kontiki';
import { expect, it } from 'vitest';
import { withBusyCluster } from './busy-cluster.ts';
import { shop } from './shop.ts';

/** Writing a row takes its `ms`, both in the handler and when it is applied. A timer's id begins with its own cost. */
function define(spend) {
  function byCost({ ms }) {
    spend(ms);
    return ms;
  }
  const work = (db, ms) => void db.costly.put({ id: db.costly.count(), ms });
  function once(db, id) {
    work(db, Number.parseFloat(id));
    db.total.set(db.total.get() + 1);
  }
  return shop({
    tables: { costly: table((row) => row.id, { byCost }) },
    commands: {
      work,
      order(db, { ms, timers: ids }, { timers }) {
        work(db, ms);
        for (const id of ids) timers.set('once', id, 100);
      },
      begin(_db, { timer, count, ms }, { timers }) {
        for (let at = 0; at < count; at += 1) timers.set(timer, `${ms}/${at}`, 0);
      },
    },
    timers: {
      once,
      again(db, id, { timers }) {
        once(db, id);
        timers.set('again', id, 0);
      },
    },
  });
}

const LOAD_MS = 5000;

/** Calls the members in turn, and returns the median time of a call, and the timers that are pending when the last begins. */
async function load(cluster, bind, everyMs, call) {
  const calls = [];
  for (let at = 0; at < LOAD_MS / everyMs; at += 1) {
    const beganAt = cluster.clock.now();
    const took = () => cluster.clock.now() - beganAt;
    calls.push(call(bind(cluster.nodes[at % 3]), at).then(took, () => Infinity));
    await cluster.sleep(everyMs);
  }
  const { pending } = cluster.leader.status().timers;
  const times = (await Promise.all(calls)).sort((a, b) => a - b);
  return { medianMs: times[times.length >> 1], pending };
}

it.each([
  ['a timer that sets itself again', { timer: 'again', count: 1, ms: 15 }, { everyMs: 4, ms: 1 }, 300],
  ['300 such timers', { timer: 'again', count: 300, ms: 15 }, { everyMs: 13, ms: 0.05 }, 180],
  [
    '5,000 timers that are due at once',
    { timer: 'once', count: 5000, ms: 2 },
    { everyMs: 13, ms: 0.05 },
    110,
  ],
])('calls pass %s, and the timers still get the spare time', (_, timers, { everyMs, ms }, medianMsMax) =>
  withBusyCluster({ define }, async (cluster, bind) => {
    await bind(cluster.leader).begin(timers);
    const { medianMs } = await load(cluster, bind, everyMs, (api) => api.work(ms));
    expect(medianMs).toBeLessThan(medianMsMax);
    // The leader does all work twice.
    const spareMs = LOAD_MS * (1 - (2 * ms) / everyMs);
    expect(2 * timers.ms * (await bind(cluster.leader).total())).toBeGreaterThan(0.85 * spareMs);
  }),
);

it('timers keep up on a saturated leader whose commands each set one', () =>
  withBusyCluster({ define }, async (cluster, bind) => {
    const order = (api, at) => api.order({ ms: 2, timers: [`2/${at}`] });
    const { medianMs, pending } = await load(cluster, bind, 2, order);
    expect(medianMs).toBeGreaterThan(1000);
    // The leader serves 125 calls a second, and is about a second behind.
    expect(pending).toBeLessThan(300);
  }));

it('timers keep up at a round trip of 200 ms', () =>
  withBusyCluster({ define, latencyMs: 100 }, async (cluster, bind) => {
    const timersOf = (at) => Array.from({ length: 20 }, (_, one) => `0.01/${at}/${one}`);
    const order = (_, at) => bind(cluster.leader).order({ ms: 0, timers: timersOf(at) });
    // The calls set 2,000 timers a second, and one firing per round trip would take 1,280.
    expect((await load(cluster, bind, 10, order)).pending).toBeLessThan(400);
  }));
