import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { packageFolder } from '../../../src/tooling/package.ts';
import { FileRefused, messageOf } from '../../environment.ts';
import { readText } from '../../node-environment.ts';

/** The npm dependency with which a new project installs this copy of Kontiki. */
export interface DependencySpecifier {
  /** The value for `dependencies.kontiki` in the project's `package.json`. */
  readonly specifier: string;
  /**
   * The path of the tarball that `specifier` refers to, if any. The tarball must be copied into the new
   * project, so that the project still installs after being moved.
   */
  readonly tarball: string | null;
}

/**
 * Returns a specifier for the same source that this Kontiki was installed from: the registry, a git
 * repository or a file.
 */
export function dependencySpecifier(project: string): DependencySpecifier {
  // npm resolves a relative specifier from the real folder. On macOS, `/tmp` and `/var` are symbolic links.
  const folder = realpathSync(project);
  const declared = [folder, packageFolder].flatMap(foldersUpFrom).flatMap(declaredDependency)[0];
  // No `package.json` that depends on Kontiki was found, so this CLI runs from a checkout or a global
  // install. Make the new project depend on the folder that the CLI runs from.
  if (declared === undefined) return { specifier: linkTo(packageFolder, folder), tarball: null };
  const { specifier, path } = declared;
  if (path === null) return { specifier, tarball: null };
  return statSync(path).isFile()
    ? { specifier: `file:${basename(path)}`, tarball: path }
    : { specifier: linkTo(path, folder), tarball: null };
}

/** Returns the specifier of a folder, with forward slashes so that the project installs on every platform. */
function linkTo(target: string, project: string): string {
  return `file:${relative(project, target).replaceAll(sep, '/')}`;
}

function foldersUpFrom(folder: string): string[] {
  const parent = dirname(folder);
  return parent === folder ? [folder] : [folder, ...foldersUpFrom(parent)];
}

/**
 * Returns the dependency on Kontiki in a folder's `package.json`; `path` is set if it refers to a local file
 * or folder. The result is empty if there is no such dependency, or if the local path no longer exists.
 */
function declaredDependency(folder: string): { specifier: string; path: string | null }[] {
  const manifest = join(folder, 'package.json');
  if (!existsSync(manifest)) return [];
  const { dependencies, devDependencies } = readManifest(manifest);
  const specifier = dependencies?.kontiki ?? devDependencies?.kontiki;
  if (specifier === undefined) return [];
  const [, local] = /^(?:file:|link:|(?=\.))(.*)$/.exec(specifier) ?? [];
  if (local === undefined) return [{ specifier, path: null }];
  const path = resolve(folder, local);
  return existsSync(path) ? [{ specifier, path }] : [];
}

function readManifest(path: string): Manifest {
  const text = readText(path, 'json');
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new FileRefused(`${path} is not JSON (${messageOf(cause)})`, { cause });
  }
}

type Manifest = Readonly<
  Partial<Record<'dependencies' | 'devDependencies', Readonly<Partial<Record<string, string>>>>>
>;
