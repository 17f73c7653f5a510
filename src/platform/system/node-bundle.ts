// The package has the bundle in `dist/bundle`. Only a clone also has the separate modules that the compiler writes
// (docs/internals/decisions/0034-node-loads-a-bundle.md).

import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

export function packageRoot(): string {
  return dirname(createRequire(import.meta.url).resolve('kontiki/package.json'));
}

/** Returns the folder of the package, or null if this code has been bundled into an application. */
export function installedRoot(): string | null {
  try {
    const [root, own] = [packageRoot(), fileURLToPath(import.meta.url)];
    return ['dist/src', 'src'].some((folder) => own.startsWith(join(root, folder) + sep)) ? root : null;
  } catch {
    return null;
  }
}

/** Returns whether this build has the separate modules. In the bundle too, `import.meta.url` names one of them. */
export function hasSeparateModules(): boolean {
  return existsSync(fileURLToPath(import.meta.url));
}

/**
 * Returns the bundle's file for a separate module that `tools/bundle/package-bundle.ts` lists as a program. Returns the
 * module itself if there is no such file, as in a mutated copy of the build.
 */
export function programUrl(separate: URL): URL {
  const [dist, file] = [join(packageRoot(), 'dist'), fileURLToPath(separate)];
  const bundled = join(dist, 'bundle', relative(dist, file));
  return file.startsWith(dist + sep) && existsSync(bundled) ? pathToFileURL(bundled) : separate;
}
