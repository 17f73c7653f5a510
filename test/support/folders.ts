import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, onTestFinished } from 'vitest';

/**
 * Creates an empty folder that is removed when the test finishes. The removal follows the test's `afterEach`
 * hooks, and the `onTestFinished` hooks that are registered later.
 */
export function temporaryFolder(parent = tmpdir()): string {
  return createFolder(parent, onTestFinished);
}

/** Creates an empty folder that is removed after the last test of the file. */
export function temporaryFolderForFile(): string {
  return createFolder(tmpdir(), afterAll);
}

function createFolder(parent: string, atEnd: (remove: () => void) => void): string {
  mkdirSync(parent, { recursive: true });
  const folder = mkdtempSync(join(parent, 'kontiki-'));
  atEnd(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}
