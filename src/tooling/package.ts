import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';

const manifest = createRequire(import.meta.url).resolve('kontiki/package.json');

/** The root folder of this package, whether it runs from source, from a build or from an installation. */
export const packageFolder = dirname(manifest);

export function packageVersion(): string {
  const found: unknown = JSON.parse(readFileSync(manifest, 'utf8'));
  return typeof found === 'object' && found !== null && 'version' in found
    ? String(found.version)
    : 'unknown';
}
