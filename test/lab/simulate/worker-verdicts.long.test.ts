import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { cell, defineStateMachine, queue } from 'kontiki';
import { simulate } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';

const shop = defineStateMachine({
  tables: { total: cell(0), mail: queue<string>({ attemptsMax: 1 }) },
  commands: {
    add: (db) => db.total.set(db.total.get() + 1),
    order: (db, id: string) => void db.mail.add(`to ${id}`, { id, when: 1000 }),
  },
  queries: { total: (db) => db.total.get() },
});
const small = { stateMachine: shop, seed: 1, replicas: 1 } as const;
const scripted = { ...small, faults: [], runs: 1 } as const;
const failureOf = (test: Promise<unknown>): Promise<string> =>
  test.then(
    () => 'passed',
    ({ message }) => message,
  );

describe('eventually', () => {
  const charge = () =>
    simulate({ ...small, faults: ['crash'] }, async (cluster) => {
      const charges: string[] = [];
      cluster.worker((service, { outside, signal }) =>
        shop
          .bind(service.machine())
          .mail.work(({ id }) => outside('charge', () => void (charges.includes(id) || charges.push(id))), {
            signal,
          }),
      );
      cluster.always(() => charges.length <= 1);
      await shop.bind(cluster.client()).order('a');
      await cluster.eventually((db) => db.mail.list().every(({ state }) => state === 'dead'), 12_000);
    });

  it('lets faults begin, and counts its time from the end of the last', async () => {
    const { coverage, sites } = await charge();
    expect(coverage).toBe(1);
    expect(Object.entries(sites ?? {})).toContainEqual([
      expect.stringMatching(/^outside charge at worker-verdicts.long.test.ts:\d+/),
      ['crash'],
    ]);
  });

  it('finds a bug in the work that it waits for', async () => {
    const test = simulate({ ...small, faults: ['lost-answer'] }, async (cluster) => {
      cluster.worker(async (service) => {
        const { add } = shop.bind(service.machine());
        await sleep(500);
        await add().catch(() => add());
      });
      cluster.always((db) => db.total.get() <= 1);
      await cluster.eventually((db) => db.total.get() > 0);
    });
    expect(await failureOf(test)).toMatch(/w1 lost the answer to add\(\)/);
  });

  it('refuses a missing row as its result', async () => {
    const test = simulate(scripted, (cluster) => cluster.eventually((db) => db.mail.get('a')));
    expect(await failureOf(test)).toMatch(
      /`eventually` is invalid at .*: it returned undefined. Return a comparison/,
    );
  });

  it('lists the tasks that are left, and the claims with their payloads', async () => {
    const test = simulate(scripted, async (cluster) => {
      cluster.worker((service) =>
        shop.bind(service.machine()).mail.work(() => Promise.reject(new Error('no address'))),
      );
      await shop.bind(cluster.client()).order('a');
      await cluster.eventually((db) => db.mail.size === 0, 2000);
    });
    const message = await failureOf(test);
    expect(message).toMatch(
      /Tasks that are left:\n {2}mail: 'a' with 'to a' is dead after 1 attempt: .*no address/,
    );
    expect(message).toContain("claimed 'a' with 'to a'");
  });

  it('shows the calls that follow a fault of the nodes, and no renewal that has succeeded', async () => {
    const test = simulate(scripted, async (cluster) => {
      cluster.worker(async (service, { outside }) => {
        await shop.lease(service.machine(), { ttlMs: 3000 });
        for (let step = 1; step <= 20; step += 1)
          await sleep(200).then(() => outside(`step-${step}`, () => {}));
      });
      await cluster.sleep(1000);
      cluster.inject({ pause: 'leader', for: '100ms' });
      await cluster.sleep(200);
      await cluster.eventually(() => false, 8000);
    });
    const message = await failureOf(test);
    expect(message).toContain("outside('step-7')");
    expect(message).toContain("outside('step-20')");
    expect(message).not.toContain('renew');
  });
});

it('`always` does not take 0 for true', async () => {
  const test = simulate(scripted, async (cluster) => {
    cluster.always((db) => db.total.get());
    await cluster.sleep(10);
  });
  expect(await failureOf(test)).toMatch(/`always` failed .*: it returned 0/);
});

it('`sometimes` must pass in some run, unless `gaps` names it', async () => {
  const test = (faults: 'lost-answer'[], gaps: string[] = []) =>
    simulate({ ...small, faults, gaps, ...(faults.length === 0 && { runs: 1 }) }, async (cluster) => {
      cluster.worker((service) => {
        const { add } = shop.bind(service.machine());
        return add().catch(() => add());
      });
      cluster.sometimes('a retry', (db) => db.total.get() > 1);
      await cluster.sleep(500);
    });
  await expect(test([])).rejects.toMatchObject({
    name: 'TestUndecided',
    message: expect.stringContaining("gaps: ['a retry']"),
  });
  await test([], ['a retry']);
  await test(['lost-answer']);
});

it.each([
  [() => assert.fail('shipped twice'), /w1 threw at .*: shipped twice/],
  [
    () => Promise.reject(new Error('not sent', { cause: new assert.AssertionError({}) })),
    /w1 threw .*not sent/,
  ],
  [() => Promise.reject(new Error('not sent', { cause: new TypeError('timed out') })), /^passed$/],
  [() => Promise.reject(new Error('the provider is down')), /^passed$/],
])('a task that fails with %s gives %s', async (handler, expected) => {
  const test = simulate(scripted, async (cluster) => {
    cluster.worker((service) => shop.bind(service.machine()).mail.work(handler));
    await shop.bind(cluster.client()).order('a');
    await cluster.sleep(2000);
  });
  expect(await failureOf(test)).toMatch(expected);
});

describe("the script's own client", () => {
  it('holds a lease in simulated time', () =>
    simulate(scripted, async (cluster) => {
      await using lease = await shop.lease(cluster.client(), { ttlMs: 1000 });
      await cluster.sleep(3000);
      await shop.bind(lease).add();
    }));

  it.each([
    [() => sleep(100), /^passed$/],
    [() => assert.fail('shipped twice'), /a task of the script threw .*shipped twice/],
  ])('runs the task %s, which gives %s', async (handler, expected) => {
    const test = simulate(scripted, async (cluster) => {
      const { mail, order } = shop.bind(cluster.client());
      void mail.work(handler);
      await order('a');
      await cluster.eventually((db) => db.mail.size === 0, 5000);
    });
    expect(await failureOf(test)).toMatch(expected);
  });
});

it("a failed assertion in a job's `onError` fails the test", async () => {
  const test = simulate(scripted, async (cluster) => {
    const onError = () => assert.fail('the job has failed');
    cluster.worker(({ jobs }) =>
      jobs.schedule('tick', 1000, () => Promise.reject(new Error('down')), { onError }),
    );
    await cluster.sleep(5000);
  });
  expect(await failureOf(test)).toMatch(/w1 threw at .*: the job has failed/);
});

describe('a provider', () => {
  const fetching = { ...small, fetch: () => new Response() };

  it('gets faults at each route, although one line requests them all', async () => {
    const { sites } = await simulate({ ...fetching, faults: ['outage'] }, async (cluster) => {
      cluster.worker(async () => {
        for (const path of ['1/capture', '2/capture', '2/refund'])
          await fetch(`https://pay.example/payments/${path}`).catch(() => {});
      });
      await cluster.sleep(500);
    });
    expect(Object.entries(sites ?? {}).map(([name, faults]) => [name.split(' at ')[0], faults])).toEqual([
      ['fetch GET pay.example/payments/*/capture', ['outage']],
      ['fetch GET pay.example/payments/*/refund', ['outage']],
    ]);
  });

  it.each([0, 1])('fails call %i of a loop, however many calls it has', async (position) => {
    const test = simulate({ ...fetching, faults: ['error-response'] }, async (cluster) => {
      cluster.worker(async () => {
        for (let count = 0; count < (position === 0 ? 40 : 2); count += 1) {
          const { status } = await fetch('https://pay.example/');
          assert(count !== position || status === 200 || status === 504);
        }
      });
      await cluster.sleep(2000);
    });
    expect(await failureOf(test)).toMatch(/w1 got status (429|503)/);
  });

  it('can be slow without failing', async () => {
    const test = simulate({ ...fetching, faults: ['slow-request'] }, async (cluster) => {
      cluster.worker(async () => {
        for (let slow = 0; ; await sleep(100)) {
          const beganAt = Date.now();
          await fetch('https://pay.example/').catch(() => {});
          if (Date.now() - beganAt > 100 && Date.now() - beganAt < 3000) slow += 1;
          assert(slow < 3);
        }
      });
      await cluster.sleep(1000);
    });
    expect(await failureOf(test)).toMatch(/the provider took up to .* for each request/);
  });

  it.each([
    [false, /the provider never answered fetch/],
    [true, /^passed$/],
  ])(
    'never answers if `faults` asks for that, and a timeout (%s) with a TypeError is no bug',
    async (hasTimeout, expected) => {
      const test = simulate({ ...fetching, faults: ['hung-request'] }, async (cluster) => {
        let isDone = false;
        cluster.worker(async () => {
          const controller = new AbortController();
          if (hasTimeout) setTimeout(() => controller.abort(new TypeError('timed out')), 2000);
          await fetch('https://pay.example/', { signal: controller.signal }).catch(() => {});
          isDone = true;
        });
        await cluster.eventually(() => isDone, 5000);
      });
      expect(await failureOf(test)).toMatch(expected);
    },
  );
});

describe('a run that leaves out what the first has not used', () => {
  const { replicas, ...usual } = small;

  it('is repeated if a fault leads a worker to the keys, or the script to a node', async () => {
    const seen = new Set<unknown>();
    const { coverage } = await simulate({ ...usual, faults: ['lost-answer'], runs: 1 }, async (cluster) => {
      let stored = false;
      let hasFailed = false;
      cluster.worker(async (service) => {
        await shop
          .bind(service.machine())
          .add()
          .catch(() => (hasFailed = true));
        if (hasFailed) stored = Boolean(await service.kv.put('failed', true));
      });
      await cluster.eventually(() => !hasFailed || stored, 5000);
      if (hasFailed) seen.add(cluster.nodes.length);
    });
    expect(coverage).toBeGreaterThan(0);
    expect([...seen].at(-1)).toBe(3);
  });

  it('is joined by runs with a failover, which can be replayed', async () => {
    const test = (replay?: string) =>
      simulate({ ...usual, faults: ['partition'], ...(replay && { replay }) }, async (cluster) => {
        cluster.worker(async (service) => {
          for (const { add } = shop.bind(service.machine()); ; await sleep(200)) {
            const beganAt = Date.now();
            await add();
            assert(Date.now() - beganAt < 300, 'a command was slow');
          }
        });
        await cluster.sleep(3000);
      });
    const message = await failureOf(test());
    expect(message).toMatch(/a command was slow\n\nFaults:\n.*partition.* n\d/);
    expect(await failureOf(test(/replay: '(.*)'/.exec(message)?.[1]))).toBe(message);
  });

  it('is joined by them also if `runs` covers a full round', async () => {
    const test = (options = {}) =>
      simulate({ ...usual, faults: ['partition'], ...options }, async (cluster) => {
        cluster.worker((service) => shop.bind(service.machine()).add().then(Boolean, Boolean));
        await cluster.sleep(500);
      });
    const { clusters } = await test();
    const [surveys, failovers] = [2, 4];
    expect(await test({ runs: clusters - surveys - failovers })).toMatchObject({ clusters, coverage: 1 });
  });
});

it('a failure shows the running calls last, the violation, and a late arrival as a fault in its column', async () => {
  const html = join(temporaryFolder(), 'run.html');
  const test = simulate({ ...small, faults: ['slow-request'], html }, async (cluster) => {
    let arrivedAfterMs = 0;
    cluster.worker(() => {});
    cluster.worker(async (_service, { outside }) => {
      const beganAt = Date.now();
      await outside('send', () => (arrivedAfterMs = Date.now() - beganAt));
    });
    cluster.worker((_service, { outside }) => outside('wait', () => new Promise(() => {})));
    cluster.always(() => arrivedAfterMs < 5000);
    await cluster.sleep(500);
  });
  expect(await failureOf(test)).toMatch(
    /w3 outside\('wait'\) at \S+ was still running, since .*\n.* ✕ `always` failed\n/,
  );
  const page = readFileSync(html, 'utf8');
  expect(page).toMatch(
    /<tr class="fault">(?:(?!<tr).)*<td><\/td><td>w2 outside[^<]*arrived only now<\/td><td><\/td><\/tr>/,
  );
  expect(page).toContain('<tr class="violated">');
});

it('a failure shows the whole grant that is missing', async () => {
  const test = simulate({ ...small, faults: ['pause'], runs: 1 }, async (cluster) => {
    const credential = { name: 'the-worker-that-sends-the-reminders', allow: ['admin:status'] };
    cluster.worker(
      (service) =>
        shop
          .bind(service.machine())
          .add()
          .catch(() => {}),
      undefined,
      credential,
    );
    await cluster.sleep(500);
  });
  expect(await failureOf(test)).toContain('lacks the grant "call:add"');
});
