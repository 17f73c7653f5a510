import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { hooks } from 'kontiki';
import { fc, parseScenario, simulate } from 'kontiki/lab';
import { describe, expect, it, onTestFinished } from 'vitest';
import { shop } from '../../definition/writes/shop.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;

/** The id of this timer is its period. */
function repeat(db, id, { timers, emit }) {
  db.total.set(db.total.get() + 1);
  emit('news', 'again');
  timers.set('repeat', id, Number(id));
}

function runner(stateMachine) {
  return (script, more = {}) =>
    simulate({ stateMachine, seed: 1, runs: 1, ...more }, (cluster) =>
      script(cluster, stateMachine.bind(cluster.client())),
    );
}

describe.each(['writes', 'commands'])('skip with replicated %s', (replicate) => {
  const running = runner(shop({ replicate, timers: { repeat }, idempotencyMs: 100 * DAY }));
  const every = (calls, ms) => calls.later(['repeat', String(ms), ms]);

  it('fires a timer of 30 days when it is due, and counts as no fault', async () => {
    const report = await running(async (cluster, calls) => {
      await calls.later(['bump', '', 30 * DAY]);
      const startMs = Date.now();
      await cluster.skip(30 * DAY - 5000);
      expect(await calls.total()).toBe(0);
      await cluster.skip(startMs + 30 * DAY - Date.now());
      expect(await calls.total()).toBe(1);
      expect(Date.now() - startMs - 30 * DAY).toBeLessThan(1000);
    });
    expect(report).toEqual({ seed: 1, clusters: 1, commands: 1, faults: 0 });
  });

  it.each([
    ['three nodes', {}],
    ['one node', { replicas: 1 }],
    ['TCP', { scenario: parseScenario('duration: 1s\nnetwork: {tcp: {}}') }],
    [
      'a load and faults',
      { commands: { remove: fc.nat() }, faults: ['power-cut', 'partition', 'pause', 'wipe'] },
    ],
  ])('fires each link of a chain, and a subscriber sees them, with %s', async (_, more) => {
    await running(async (cluster, calls) => {
      const news = calls.news.subscribe();
      await news.ready();
      await every(calls, DAY);
      const startMs = Date.now();
      const hours = [];
      void (async () => {
        for await (const _ of news) hours.push(Math.round((Date.now() - startMs) / HOUR));
      })();
      await cluster.skip(5 * DAY + HOUR);
      expect(hours).toEqual([24, 48, 72, 96, 120]);
      expect(await calls.add(1)).toBe(6);
    }, more);
  });

  it('lets an idempotency key expire, without counting its hourly timer', async () => {
    await running(async (cluster, calls) => {
      const add = () => calls.add(1, { idempotencyKey: 'a' });
      await add();
      await cluster.skip(99 * DAY);
      expect(await add()).toBe(1);
      await cluster.skip(3650 * DAY);
      expect(await add()).toBe(2);
    });
  });

  it("fires the script's timers on time and lets their calls end, beside a worker that polls", async () => {
    await running(async (cluster, calls) => {
      setInterval(() => calls.total(), 200);
      await every(calls, HOUR);
      const totals = Promise.all(
        [delay(2.5 * HOUR), cluster.sleep(4.5 * HOUR)].map((wait) => wait.then(() => calls.add(0))),
      );
      await cluster.skip(6 * HOUR);
      expect(await totals).toEqual([2, 4]);
    });
  });

  it.each([
    [HOUR, 1],
    [1000, 0],
  ])('that jumps over rounds of an interval of %i ms gives %i warnings', async (intervalMs, count) => {
    const { warnings = [] } = await running(async (cluster, calls) => {
      await calls.add(1);
      setInterval(() => {}, intervalMs);
      await cluster.skip(7 * DAY);
    });
    expect(warnings.filter((text) => text.includes('jumped over'))).toHaveLength(count);
  });

  it('loses no time beside a worker that writes without a pause', async () => {
    await running(
      async (cluster, calls) => {
        await every(calls, HOUR);
        void (async () => {
          for (;;) await calls.remove(1).catch(() => {});
        })();
        await cluster.skip(1.5 * HOUR);
        expect(await calls.total()).toBe(1);
      },
      { scenario: parseScenario('duration: 1s\nnetwork: {latency: 10ms..20ms}') },
    );
  });

  it.each([
    [{ partition: 'leader' }, 6],
    [{ close: 'leader' }, 6],
    [{ disk: { on: 'follower', full: true } }, 6],
    [{ clock: { on: 'all', rate: 2 } }, 9],
    [{ crash: 'all' }, 3],
    [{ disk: { on: 'all', full: '64KiB' } }, 4],
  ])('begins and ends %j on time', async (step, total) => {
    await running(async (cluster, calls) => {
      await every(calls, HOUR);
      cluster.inject({ ...step, at: '90m', for: '3h' });
      await cluster.skip(6.75 * HOUR);
      expect(await calls.total()).toBe(total);
    });
  });
});

describe('skip with dated timers', () => {
  function chime(db, id, { timers }) {
    const periodMs = Number(id);
    const lateMs = Date.now() % periodMs;
    db.items.put({ id: db.items.size, lateMs });
    timers.set('chime', id, new Date(Date.now() - lateMs + periodMs));
  }
  const running = runner(shop({ timers: { chime, repeat } }));

  it('stops at each date, beside a chain of delays', async () => {
    await running(async (cluster, calls) => {
      await calls.later(['chime', String(DAY), new Date('2026-01-02')]);
      await calls.later(['repeat', String(2.2 * DAY), 2.2 * DAY]);
      await cluster.skip(Date.parse('2026-01-08') - Date.now());
      expect((await calls.items()).map(({ lateMs }) => lateMs < 1000)).toEqual(Array(7).fill(true));
      expect(await calls.total()).toBe(3);
    });
  });

  it("agrees with the script's clock, also after a skipped outage", async () => {
    await running(async (cluster, calls) => {
      const date = new Date(Date.now() + 2 * DAY);
      await calls.later(['bump', '', date]);
      cluster.inject({ crash: 'all', for: '20h' });
      await cluster.skip(date - Date.now() - 100);
      const total = () => shop().bind(cluster.node('n1')).total();
      expect(await total()).toBe(0);
      await cluster.skip(100);
      expect(await total()).toBe(1);
    });
  });

  it('names the timer beyond 1,000 dates', async () => {
    const script = async (cluster, calls) => {
      await calls.later(['chime', '200', new Date()]);
      await cluster.skip(DAY);
    };
    await expect(running(script, { replicas: 1 })).rejects.toThrow(/1000 deadlines.*'chime:200'/);
  });
});

const running = runner(shop({ timers: { repeat } }));

it('skip passes 1,000 deadlines, and names the timer beyond them', async () => {
  const skipping = (count) =>
    running(
      async (cluster, calls) => {
        await calls.later(['repeat', String(HOUR), HOUR]);
        await cluster.skip((count + 0.5) * HOUR);
        expect(await calls.total()).toBe(count);
      },
      { replicas: 1 },
    );
  await skipping(1000);
  await expect(skipping(1001)).rejects.toThrow(/1000 deadlines.*'repeat:3600000'/);
});

it('skip fires the timers of a hand-written state machine', async () => {
  class Alarm {
    rings = 0;
    [hooks] = { timers: { fire: (_timer, meta) => this.apply(1, meta) } };
    apply(rings, { timers }) {
      this.rings += rings;
      timers.set('ring', DAY);
    }
    query() {
      return this.rings;
    }
  }
  await simulate({ stateMachine: () => new Alarm(), seed: 1, runs: 1 }, async (cluster) => {
    await cluster.client().propose(0);
    await cluster.skip(3.5 * DAY);
    expect(await cluster.client().read()).toBe(3);
  });
});

it('skip refuses a bad duration and a second skip, and warns if it is not awaited', async () => {
  const { warnings } = await running(async (cluster) => {
    for (const ms of ['1d', -1, Number.NaN])
      expect(() => cluster.skip(ms)).toThrow('skip: expected a number');
    await cluster.skip(0);
    void cluster.skip(DAY);
    expect(() => cluster.skip(DAY)).toThrow('another skip');
  });
  expect(warnings).toEqual(['the script returned without awaiting skip()']);
});

it('the report of a year stays small', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-skip-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const html = join(folder, 'run.html');
  await running(
    async (cluster, calls) => {
      cluster.client().cutOff();
      await cluster.skip(365 * DAY);
      await calls.add(1);
    },
    { html },
  );
  expect(statSync(html).size).toBeLessThan(1_000_000);
});

it('a long sleep points to skip once, but a shorter one or one beside a skip does not', async () => {
  const messages = [];
  const listener = ({ code, message }) => code === 'KONTIKI_LONG_SLEEP' && messages.push(message);
  process.on('warning', listener);
  onTestFinished(() => void process.off('warning', listener));
  const { warnings } = await running(
    async (cluster) => {
      await cluster.sleep(60_000);
      await Promise.all([cluster.sleep(DAY), cluster.skip(DAY)]);
      await cluster.sleep(300_000);
    },
    { replicas: 1, runs: 2 },
  );
  expect(messages).toEqual([expect.stringMatching(/sleep\(300000\) at skip.long.test.ts:\d+.*cluster.skip/)]);
  expect(warnings).toBeUndefined();
});
