// Measures durable proposals on three replica processes over TCP, with their logs on disk. The callers run
// inside the leader's process.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { nodeDisk } from '../src/platform/files/node-disk.ts';
import { nodeClock } from '../src/platform/node-clock.ts';
import { percentile } from './support/percentile.ts';
import { ReplicaProcesses } from './support/replica-processes.ts';
import { row } from './support/table.ts';

const VALUE_BYTES = 256;
const SECONDS = 3;
const CALLERS = [1, 16, 64, 256];

/**
 * Runs the `replication` benchmark in a temporary directory under `scratch`, which must be on the disk to
 * measure.
 */
export async function benchReplication(scratch: string): Promise<void> {
  await mkdir(scratch, { recursive: true });
  const directory = await mkdtemp(join(scratch, 'replication-'));
  try {
    console.log(`\nDurable proposals of ${VALUE_BYTES} bytes, three replica processes over TCP`);
    const syncMs = await benchDisk(directory);
    row(
      'one file, append + sync',
      `${Math.round(1000 / syncMs)}/s`,
      `p50 ${syncMs.toFixed(3)} ms`,
      '(no replication)',
    );
    for (const backend of ['files', 'level'] as const)
      await benchBackend(backend, join(directory, backend), syncMs);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

async function benchBackend(backend: 'files' | 'level', directory: string, syncMs: number): Promise<void> {
  const processes = await ReplicaProcesses.open(backend, directory);
  try {
    for (const callers of CALLERS) {
      const result = await processes.measure(processes.leader, {
        operation: 'propose',
        callers,
        valueBytes: VALUE_BYTES,
        seconds: SECONDS,
      });
      row(
        `${backend}, ${callers} caller${callers === 1 ? '' : 's'}`,
        `${Math.round(result.perSecond).toLocaleString('en')}/s`,
        `p50 ${result.p50Ms.toFixed(3)} ms`,
        `p99 ${result.p99Ms.toFixed(3)} ms`,
        `${(result.p50Ms / syncMs).toFixed(1)}x one sync`,
      );
    }
    await processes.close();
  } finally {
    processes.kill();
  }
}

/**
 * Returns the median time of one append and sync, in milliseconds. No durable proposal can be faster than
 * this.
 */
async function benchDisk(directory: string): Promise<number> {
  const clock = nodeClock();
  const file = await nodeDisk().open(join(directory, 'floor'), { create: true });
  const samples = new Float64Array(2_000);
  const record = new Uint8Array(VALUE_BYTES);
  for (let i = 0; i < samples.length; i += 1) {
    const startedAt = clock.now();
    await file.append(record);
    await file.sync();
    samples[i] = clock.now() - startedAt;
  }
  await file.close();
  return percentile(samples, 0.5);
}
