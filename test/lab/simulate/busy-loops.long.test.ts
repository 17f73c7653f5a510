import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { simulate } from '../../../lab/index.ts';
import { moduleWith } from '../../service/support.ts';
import { counter } from './machines.ts';

const running = (script, more = {}) => simulate({ ...counter, replicas: 1, ...more }, script);

async function poll(): Promise<void> {
  while (!(await Promise.resolve(false)));
}

it.each([
  ['a promise', poll],
  ['a promise after it has returned', async () => void poll()],
  [
    'a status',
    async (cluster) => {
      while (cluster.node('n1').status() !== null);
    },
  ],
  [
    'a fault',
    async (cluster) => {
      const crash = cluster.inject({ crash: 'n1', at: '1s' });
      while (crash.on.length === 0);
    },
  ],
  [
    'the clock',
    async () => {
      while (Date.now() > 0);
    },
  ],
])('a script that polls %s fails with the line of its loop', async (_, script) => {
  // On a busy machine, the watchdog would end the process before the steps are counted.
  await expect(running(script, { timeMs: 600_000 })).rejects.toThrow(
    /seed 1, the script is in a loop at busy-loops.long.test.ts:\d+/,
  );
});

it.each(['for (;;) await null;', 'for (;;);'])(
  '`%s` prints its line, and exits the process',
  async (loop) => {
    const program = `import { simulate } from 'kontiki/lab';
    await simulate({ stateMachine: () => ({ apply() {}, query() {} }), seed: 7 }, async () => { ${loop} });`;
    const ended = promisify(execFile)(process.execPath, [moduleWith(program)], { timeout: 50_000 });
    await expect(ended).rejects.toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/seed 7, the script is in a loop at \S+:2 /),
    });
  },
  60_000,
);

it('a script that retries without a pause fails after a few thousand attempts', async () => {
  let attempts = 0;
  const script = async (cluster) => {
    cluster.inject({ crash: 'n1' });
    for (; ; attempts += 1)
      await cluster
        .node('n1')
        .read()
        .catch(() => {});
  };
  await expect(running(script, { timeMs: 1 })).rejects.toThrow('endless loop');
  expect(attempts).toBeLessThan(10_000);
});

it('a script passes if it takes many steps and blocks for long, but sleeps now and then', async () => {
  const { clusters } = await running(async (cluster) => {
    for (let round = 0; round < 4; round += 1) {
      for (let step = 0; step < 300_000; step += 1) await null;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3000);
      await cluster.sleep(1);
    }
  });
  expect(clusters).toBe(1);
});
