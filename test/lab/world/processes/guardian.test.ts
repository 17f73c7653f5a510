import { spawn } from 'node:child_process';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { temporaryFolder } from '../../../support/folders.ts';

const PROGRAM = join(import.meta.dirname, '../../../../dist/lab/worlds/world/processes/guardian-program.js');

it("the cleanup watchdog removes a run's directory even if it is recreated after the test runner died", async () => {
  const folder = temporaryFolder();
  const guardian = spawn(process.execPath, [PROGRAM, folder]);
  const isGone = (): void => expect(existsSync(folder)).toBe(false);
  guardian.stdin.end();
  await vi.waitFor(isGone, { timeout: 20_000 });
  mkdirSync(join(folder, 'n1'), { recursive: true });
  await vi.waitFor(isGone, { timeout: 20_000 });
  guardian.kill();
});
