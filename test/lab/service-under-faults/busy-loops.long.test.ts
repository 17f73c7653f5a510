import { execFile } from 'node:child_process';
import { setImmediate as immediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { serviceUnderFaults } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { moduleWith } from '../../service/support.ts';
import { SMALL } from './small-runs.ts';

const running = (app) => serviceUnderFaults({ ...SMALL, app });
const failing = (kv, key = 'key') => kv.put(key, 1, { signal: AbortSignal.abort() });

it.each([
  [
    'a mirror',
    async ({ kv }) => {
      const flags = await kv.mirror('');
      while (!flags.get('open')) await null;
    },
  ],
  [
    'a mirror without an await',
    async ({ kv }) => {
      const flags = await kv.mirror('');
      while (flags.size === 0);
    },
  ],
  [
    'its signal',
    async (_, { signal }) => {
      while (!signal.aborted) await null;
    },
  ],
  [
    'an async function, and catches its errors',
    async () => {
      const isOpen = async () => false;
      while (!(await isOpen().catch(() => false)));
    },
  ],
  [
    'with nextTick',
    () =>
      (function poll() {
        process.nextTick(poll);
      })(),
  ],
  [
    'with queueMicrotask',
    () =>
      (function poll() {
        queueMicrotask(poll);
      })(),
  ],
  [
    'with then',
    () =>
      (function poll() {
        Promise.resolve().then(poll);
      })(),
  ],
])('an application that polls %s fails with the line of its loop', async (_, app) => {
  await expect(running(app)).rejects.toThrow(/never yields to the event loop at busy-loops.long.test.ts:\d+/);
});

it('a call that is retried without a pause fails the test', async () => {
  let attempts = 0;
  const app = async ({ kv }) => {
    for (; ; attempts += 1) await failing(kv).catch(() => {});
  };
  await expect(running(app)).rejects.toThrow(/retries kv.put\('key', 1\) at busy-loops.long.test.ts:\d+/);
  expect(attempts).toBeLessThan(10_000);
});

it('a call that is retried with a new key each time fails the test', async () => {
  const app = async ({ kv }) => {
    for (let attempt = 0; ; attempt += 1) await failing(kv, `${attempt}`).catch(() => {});
  };
  await expect(running(app)).rejects.toThrow(/retries kv.put\('20000', 1\)/);
});

it('a loop that cannot be ended prints its line, and exits the process', async () => {
  const program = `import { serviceUnderFaults } from 'kontiki/lab';
    await serviceUnderFaults({ ...${JSON.stringify(SMALL)}, app: async () => { for (;;) await null; } });`;
  await expect(promisify(execFile)(process.execPath, [moduleWith(program)])).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/never yields to the event loop at \S+:2 /),
  });
});

it.each([
  [
    'many calls fail at once',
    ({ kv }) => Promise.allSettled(Array.from({ length: 2500 }, () => failing(kv))),
  ],
  [
    'the calls for many keys fail in turn',
    async ({ kv }) => {
      for (let key = 0; key < 2500; key += 1) await failing(kv, `${key}`).catch(() => {});
    },
  ],
  [
    'a long loop yields now and then',
    async (_, { signal }) => {
      for (let step = 1; step < 2_500_000 && !signal.aborted; step += 1)
        if (step % 500_000 === 0) await immediate();
    },
  ],
])('the test passes if %s', async (_, work) => {
  const { runs } = await running(async (cluster, context) => {
    await work(cluster, context);
    await cluster.kv.put('done', true);
  });
  expect(runs).toBe(1);
});
