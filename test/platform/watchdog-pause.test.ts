import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';

/**
 * The child process. It waits for input, which the test sends once the watchdog is running, and then pauses itself with
 * SIGSTOP during work that has a time limit.
 */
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

// watchdog-space.test.ts tests the opposite case, in which work really exceeds its time limit.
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
