// The package holds its code in two forms: the separate ES modules in `dist`, and their bundle in `dist/cjs`, which
// Node.js loads much faster (docs/internals/decisions/0034-node-loads-a-bundle.md).

import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

export function packageRoot(): string {
  return dirname(createRequire(import.meta.url).resolve('kontiki/package.json'));
}

/**
 * Returns the bundle's file for a separate module that `tools/bundle/package-bundle.ts` lists as a program. Returns the
 * module itself if there is no such file, as in a mutated copy of the build, or in a deployment of selected files.
 */
export function bundledUrl(separate: URL): URL {
  const [dist, file] = [join(packageRoot(), 'dist'), fileURLToPath(separate)];
  const bundled = join(dist, 'cjs', relative(dist, file).replace(/\.js$/, '.cjs'));
  return file.startsWith(dist + sep) && existsSync(bundled) ? pathToFileURL(bundled) : separate;
}

/** Returns the file that runs a separate module in the form to which `kontiki` resolves. */
export function programUrl(separate: URL): URL {
  return resolvesToBundle() ? bundledUrl(separate) : separate;
}

/** Returns whether `kontiki` resolves to the bundle here. It does not in Bun and Deno, or with `--no-addons`. */
function resolvesToBundle(): boolean {
  try {
    // `#bundle` has the same conditions as the entry points. Resolving one of those would make webpack bundle all of it.
    return createRequire(import.meta.url)
      .resolve('#bundle')
      .endsWith('.cjs');
  } catch {
    // A partial copy of the package has no bundle.
    return false;
  }
}
