import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { freePorts } from '../../../lab/worlds/world/processes/free-ports.ts';
import { temporaryFolder } from '../../support/folders.ts';

export interface Sample {
  readonly cycles: number;
  readonly heapBytes: number;
  readonly descriptors: number;
  readonly timers: number;
  readonly files: number;
  /** The bytes written so far, except for hard states, watermarks and snapshots of the registry of groups. */
  readonly bytesWritten: number;
  /** The size of the largest snapshot of the registry so far. */
  readonly registryBytesMax: number;
}

/** The samples after each quarter of the cycles. The first quarter is the warm-up. */
export type Samples = readonly [Sample, Sample, Sample, Sample];

/**
 * Runs cycles of open, use through a TCP client, close, failed open and remove in a process of its own (see
 * churn-process.mjs). The process must exit by itself once its hosts are closed.
 */
export async function churn(cycles: number): Promise<Samples> {
  const directory = temporaryFolder();
  const program = fileURLToPath(new URL('churn-process.mjs', import.meta.url));
  const parameters = [directory, cycles, ...(await freePorts(2))].map(String);
  // Compiled code counts as heap, and keeps growing for thousands of cycles.
  const { stdout } = await promisify(execFile)(process.execPath, [
    '--expose-gc',
    '--jitless',
    program,
    ...parameters,
  ]);
  return JSON.parse(stdout);
}

/**
 * Asserts that nothing has grown since the warm-up. The margins do not depend on the number of cycles. They
 * allow for removed logs that wait for their segment to be deleted, and for connections about to be closed.
 */
export function expectFlat([first, second, third, last]: Samples): void {
  expect(last.heapBytes - first.heapBytes).toBeLessThan(1024 * 1024);
  expect(last.descriptors - first.descriptors).toBeLessThan(10);
  expect(last.timers - first.timers).toBeLessThan(10);
  expect(last.files - first.files).toBeLessThan(60);
  expect(last.registryBytesMax - first.registryBytesMax).toBeLessThan(24 * 1024);
  expect(last.bytesWritten - third.bytesWritten).toBeLessThan(2 * (second.bytesWritten - first.bytesWritten));
}
