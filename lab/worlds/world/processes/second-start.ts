import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { programUrl } from '../../../../src/platform/system/node-bundle.ts';

export const oneProcess = {
  name: 'one-process',
  property: 'Starting a replica twice is refused: only one process at a time has its storage open.',
};

/**
 * Tries to lock a replica's storage directory from a second process, as would happen if a supervisor started
 * the replica twice. Returns whether the lock was refused. The second process does not open the storage
 * itself, because the replica's process may die at any moment and so release the lock.
 */
export async function isLocked(storage: string): Promise<boolean> {
  const program = fileURLToPath(programUrl(new URL('./lock-program.js', import.meta.url)));
  const [code] = await once(spawn(process.execPath, [program, storage], { stdio: 'ignore' }), 'exit');
  return code === 0;
}
