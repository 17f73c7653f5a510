import { type FileStorageOptions, fileStorage } from '../../../src/storage/index.ts';
import { certify } from '../../user-tests/certification/certify.ts';
import type { Detection } from './detection.ts';

/**
 * Runs the storage certification (simulated crashes and corruption) on this build's file storage, with each
 * backend in turn, to detect a deliberately inserted bug. Stops at the first failure.
 */
export async function certifyBuild(seed: number, now: () => number): Promise<Detection> {
  const startedAt = now();
  let runs = 0;
  for (const backend of ['files', 'level'] satisfies FileStorageOptions['backend'][]) {
    const { crashes, damages, failure } = await certify(
      (platform) => fileStorage({ directory: '/data', backend, platform }),
      { seed },
    );
    runs += crashes.states + damages.states;
    if (failure === null) continue;
    const message = `${failure.workload}; ${failure.struck}: ${failure.found}`;
    return { runs, wallMs: Math.round(now() - startedAt), checker: 'certification', message, faults: 1 };
  }
  return { runs, wallMs: Math.round(now() - startedAt), checker: null, message: '', faults: null };
}
