import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, onTestFinished } from 'vitest';

/** The `node_modules` of a framework take long to remove from a slow disk. */
const REMOVAL_MS_MAX = 600_000;

/**
 * Creates an empty folder that is removed when the test finishes. The removal follows the test's `afterEach`
 * hooks, and the `onTestFinished` hooks that are registered later.
 */
export function temporaryFolder(parent = tmpdir()): string {
  return createFolder(parent, onTestFinished);
}

/** Creates an empty folder that is removed after the last test of the file. */
export function temporaryFolderForFile(): string {
  return createFolder(tmpdir(), (remove) => afterAll(remove, REMOVAL_MS_MAX));
}

function createFolder(parent: string, atEnd: (remove: () => void) => void): string {
  mkdirSync(parent, { recursive: true });
  const folder = mkdtempSync(join(parent, 'kontiki-'));
  atEnd(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}
