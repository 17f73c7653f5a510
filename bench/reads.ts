// Measures reads on the leader and on a follower of three replica processes over TCP. The callers run inside
// those processes.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ReplicaProcesses } from './support/replica-processes.ts';
import { row } from './support/table.ts';

const SECONDS = 3;
const CALLERS = [1, 64, 256];

/** Runs the `reads` benchmark in a temporary directory under `scratch`, and prints its results. */
export async function benchReads(scratch: string): Promise<void> {
  await mkdir(scratch, { recursive: true });
  const directory = await mkdtemp(join(scratch, 'reads-'));
  console.log('\nReads, three replica processes over TCP, no concurrent writes');
  const processes = await ReplicaProcesses.open('files', directory, {}, true);
  try {
    for (const where of ['leader', 'follower'] as const) {
      for (const operation of ['linearizable', 'lease', 'local'] as const) {
        for (const callers of CALLERS) {
          const result = await processes.measure(processes[where], { operation, callers, seconds: SECONDS });
          row(
            `${where}, ${operation}, ${callers} caller${callers === 1 ? '' : 's'}`,
            `${Math.round(result.perSecond).toLocaleString('en')}/s`,
            `p50 ${result.p50Ms.toFixed(3)} ms`,
            `p99 ${result.p99Ms.toFixed(3)} ms`,
          );
        }
      }
    }
    await processes.close();
  } finally {
    processes.kill();
    await rm(join(directory), { recursive: true, force: true });
  }
}
