import { mkdirSync, rmSync } from 'node:fs';
import { messageOf } from '../../platform/thrown-value.ts';
import { emitWarning } from '../../platform/warning.ts';

const directories = new Set<string>();

/** Creates the directory of a temporary member. It is deleted by the returned function, or else when the process exits. */
export function createTemporaryDirectory(path: string): () => void {
  mkdirSync(path, { mode: 0o700 });
  if (directories.size === 0) process.on('exit', removeAll);
  directories.add(path);
  return () => remove(path);
}

function removeAll(): void {
  for (const path of directories) remove(path);
}

function remove(path: string): void {
  directories.delete(path);
  if (directories.size === 0) process.off('exit', removeAll);
  try {
    rmSync(path, { recursive: true, force: true, maxRetries: 3 });
  } catch (error) {
    emitWarning(`cannot delete the directory of a temporary member: ${messageOf(error)}`);
  }
}
