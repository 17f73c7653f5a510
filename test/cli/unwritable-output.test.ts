import { spawnSync } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DIST } from '../service/support.ts';

it.runIf(existsSync('/dev/full'))('a command whose output goes to a full disk fails, and says why', () => {
  const full = openSync('/dev/full', 'w');
  const { status, stderr } = spawnSync(process.execPath, [join(DIST, 'cli/main.js'), '--version'], {
    stdio: ['ignore', full, 'pipe'],
  });
  closeSync(full);
  expect([status, String(stderr)]).toEqual([3, expect.stringMatching(/output is incomplete.*ENOSPC/)]);
});
