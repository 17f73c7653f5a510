import { rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as passed } from 'node:timers/promises';
import { callToxiproxy } from '../../toxiproxy/client.ts';
import { sameProcess, startTimeOf } from './process-start-time.ts';

/**
 * A watchdog process that cleans up after the test runner if the runner dies. Each line on stdin names a
 * process to kill (a negative id names its group) or a proxy to delete, and `done` means that the runner has cleaned up by itself. If stdin
 * closes without `done`, the runner has died, and the watchdog does the cleanup.
 */
const [directory = ''] = process.argv.slice(2);
const watched = new Map<number, string>();
const proxies: string[] = [];
let isDone = false;
const LINGERS_MS = 5_000;
const POLL_INTERVAL_MS = 250;

createInterface({ input: process.stdin })
  .on('line', (line) => {
    if (line === 'done') isDone = true;
    else if (line.startsWith('http')) proxies.push(line);
    else watched.set(Number(line), startTimeOf(Math.abs(Number(line))) ?? '');
  })
  .on('close', async () => {
    if (isDone) return;
    for (const [pid, startTime] of watched) if (sameProcess(Math.abs(pid), startTime)) kill(pid);
    for (const url of proxies) callToxiproxy('DELETE', url).catch(() => {});
    // Remove the run's directory repeatedly for a while. A replica process that was spawned too late to be
    // registered with this watchdog exits by itself, but may recreate the directory first.
    const untilMs = performance.now() + LINGERS_MS;
    while (performance.now() < untilMs) {
      remove();
      await passed(POLL_INTERVAL_MS);
    }
  });

function remove(): void {
  try {
    rmSync(directory, { recursive: true, force: true });
  } catch {
    // Ignore the failure to remove the run's directory: a process is still writing to it, and the next
    // attempt will remove it.
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // Ignore the failure to kill the process: it has just exited by itself.
  }
}
