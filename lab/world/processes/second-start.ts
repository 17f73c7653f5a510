import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

export const oneProcess = {
  name: 'one-process',
  property: 'Starting a replica twice is refused: only one process at a time has its storage open.',
};

/**
 * Tries to lock a storage from a second process, as would happen if a supervisor started a replica twice.
 * Only the lock is touched, because the first process may die at any moment. Returns whether the lock was
 * refused.
 */
export async function isLocked(storage: string): Promise<boolean> {
  const program = fileURLToPath(new URL('./lock-program.js', import.meta.url));
  const [code] = await once(spawn(process.execPath, [program, storage], { stdio: 'ignore' }), 'exit');
  return code === 0;
}
