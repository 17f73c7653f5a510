// Takes a service with SQL through ordinary life on three real processes, whose disks have the documented size. The disks
// are tmpfs mounts in a private namespace, so this needs Linux and `unshare`. It installs `better-sqlite3` in a temporary folder.
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { endpointsOf } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

const hasNamespaces = spawnSync('unshare', ['-rm', 'true']).status === 0;

/** Each function returns the name or path of a driver's module. */
const DRIVERS: Record<string, () => string> = {
  'node:sqlite': () => 'node:sqlite',
  'better-sqlite3'() {
    const folder = temporaryFolder();
    writeFileSync(join(folder, 'package.json'), '{ "private": true }');
    execFileSync('npm', ['install', '--no-audit', 'better-sqlite3@13.2.0'], { cwd: folder });
    return join(folder, 'node_modules', 'better-sqlite3');
  },
};

it.skipIf(!hasNamespaces).each(Object.keys(DRIVERS))(
  'no safeguard disturbs a service with %s',
  async (name) => {
    const settings = {
      driver: DRIVERS[name](),
      root: temporaryFolder(),
      endpoints: (await endpointsOf('n1', 'n2', 'n3')).join(),
    };
    const program = fileURLToPath(new URL('ordinary-life/life.mjs', import.meta.url));
    const words = ['-rm', process.execPath, '--no-warnings', program, JSON.stringify(settings)];
    const { stdout, stderr } = await promisify(execFile)('unshare', words, { maxBuffer: 2 ** 26 });
    const { figures, warnings, ...findings } = JSON.parse(stdout);
    console.log(name, JSON.stringify(figures));
    for (const { count, during, text } of warnings)
      console.log(`${count} x during ${during.join(', ')}: ${text}`);
    expect(findings, stderr).toEqual({
      failedCalls: [],
      exits: [],
      quarantined: [],
      missingRows: [],
      balance: 0,
      migrations: 3,
      consistency: 'agreed',
    });
    expect(figures).toMatchObject({ backups: 8, hasHandedOver: true });
    expect(figures.calls).toBeGreaterThan(1000);
    expect(figures.longestWalMiB).toBeGreaterThan(12);
    expect(figures.databaseMiB).toBeGreaterThan(0.97 * figures.documentedMiB);
  },
);
