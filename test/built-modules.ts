import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Plugin } from 'vitest/config';

const root = fileURLToPath(new URL('..', import.meta.url));

/**
 * With `KONTIKI_BUILT=1`, a test that imports a source gets what the build made of it, loaded by Node itself: the code that ships, at
 * its own speed. In what vitest loads, each use of an import is a call. Such modules cannot be replaced by `vi.mock`.
 */
export function builtModules(): Plugin {
  return {
    name: 'built-modules',
    enforce: 'pre',
    apply: () => process.env.KONTIKI_BUILT === '1',
    config: () => ({ test: { server: { deps: { external: [/\/dist\/(src|lab|bench|examples)\//] } } } }),
    async resolveId(specifier, importer, options) {
      const source = await this.resolve(specifier, importer, options);
      if (source === null || !source.id.endsWith('.ts')) return source;
      const built = join(root, 'dist', relative(root, source.id)).replace(/\.ts$/, '.js');
      return existsSync(built) ? built : source;
    },
  };
}
