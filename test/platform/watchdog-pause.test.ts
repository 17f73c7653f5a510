import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';

/** Waits until it is told that its watchdog runs. It then stops its own process in the middle of limited work. */
const PROGRAM = `
  const parent = (await import(process.argv[1])).nodeParent();
  const wait = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  await new Promise((resolve) => process.stdin.once('data', resolve));
  parent.limited({ timeMs: 1000, memoryBytes: 1e9 }, () => {
    wait(50);
    process.stdout.write('stopping');
    process.kill(process.pid, 'SIGSTOP');
    wait(100);
  });
  process.exit(0);`;

// watchdog-space.test.ts has the work that does exceed its time.
it.skipIf(process.platform === 'win32')(
  'the watchdog does not count a pause against the time limit',
  async () => {
    const module = new URL('../../dist/src/platform/system/node-parent.js', import.meta.url).href;
    const child = spawn(process.execPath, ['--input-type=module', '-e', PROGRAM, module], {
      stdio: ['pipe', 'pipe', 'inherit', 'overlapped', 'overlapped', 'overlapped'],
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    const exit = once(child, 'exit');
    await once(child.stdio[5], 'data');
    child.stdin.write('go');
    await once(child.stdout, 'data');
    await setTimeout(1200);
    child.kill('SIGCONT');
    expect(await exit).toEqual([0, null]);
  },
);
