import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { hasSeparateModules } from '../../../src/platform/system/node-bundle.ts';

/**
 * Returns a hash of the running code of `src` and `lab`, or of the bundle. What a seed does depends on all of that code, and the
 * version of the package does not change with every commit.
 */
export function buildDigest(): string {
  const self = fileURLToPath(import.meta.url);
  const hash = createHash('sha256');
  for (const part of hasSeparateModules() ? ['src', 'lab'] : ['bundle']) {
    const folder = join(self, '../../../..', part);
    const names = readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((name) => extname(name) === extname(self))
      .map((name) => name.replaceAll('\\', '/'));
    for (const name of names.sort()) hash.update(readFileSync(join(folder, name)));
  }
  return hash.digest('hex').slice(0, 12);
}
