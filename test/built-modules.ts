import { existsSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Plugin } from 'vitest/config';

const root = fileURLToPath(new URL('..', import.meta.url));

/**
 * A Vite plugin that, with `KONTIKI_BUILT=1`, redirects imports of source files to their compiled files in
 * `dist`. Node loads those directly, so they run at full speed, whereas in modules that vitest loads, every use
 * of an import costs a function call. They are the separate modules, and not the bundle that a user
 * gets. Redirected modules cannot be replaced with `vi.mock`.
 */
export function builtModules(): Plugin {
  return {
    name: 'built-modules',
    enforce: 'pre',
    apply: () => process.env.KONTIKI_BUILT === '1',
    config: () => ({
      test: { server: { deps: { external: [/\/dist\/(src|lab|cli|bench|examples|tools)\//] } } },
    }),
    async resolveId(specifier, importer, options) {
      const source = await this.resolve(specifier, importer, options);
      if (source === null || !source.id.endsWith('.ts')) return source;
      const built = join(root, 'dist', relative(root, source.id)).replace(/\.ts$/, '.js');
      // Module ids have forward slashes on every platform.
      return existsSync(built) ? built.replaceAll(sep, '/') : source;
    },
  };
}
