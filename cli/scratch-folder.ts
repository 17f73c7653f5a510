import { mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { SandboxUnavailable } from '../src/tooling/sandbox-unavailable.ts';
import { messageOf } from './environment.ts';

/**
 * Creates a uniquely named folder under `parent`. The caller must remove it.
 *
 * @throws SandboxUnavailable
 */
export function scratchFolder(parent: string, prefix: string, purpose: string): string {
  try {
    mkdirSync(parent, { recursive: true });
    return mkdtempSync(join(parent, prefix));
  } catch (error) {
    throw new SandboxUnavailable(
      `cannot create a directory in ${parent} for ${purpose}: ${messageOf(error)}`,
      error,
    );
  }
}
