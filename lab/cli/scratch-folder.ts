import { mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { SandboxUnavailable } from '../world/processes/sandbox-unavailable.ts';

/**
 * Creates a uniquely named folder under `parent`. The caller must remove it.
 *
 * @throws PlaceRefused
 */
export function scratchFolder(parent: string, prefix: string, purpose: string): string {
  try {
    mkdirSync(parent, { recursive: true });
    return mkdtempSync(join(parent, prefix));
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new SandboxUnavailable(`cannot create a directory in ${parent} for ${purpose}: ${reason}`, error);
  }
}
