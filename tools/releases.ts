import { exec, execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { packageFolder as root } from '../src/tooling/package.ts';

/** The commit of each release, in order. The data of all of them must open. Two builds carry the number 0.1.0. */
const releases = {
  '0.1.0-1': 'fe5a80743b67b0ce26755e26cffa323abc7d3a3e',
  '0.1.0-2': '0c3e1e1d03ffde7c6e6a0600477957044f091116',
  '0.2.0': 'a821399a490b482336222b99ecb8c64a3f3efbfd',
  '0.3.0': '777fe09dc2ca829d99dfa6fba5de6906d91aa8e8',
  '0.4.0': 'deb73ce0091750f31b0c46ffda6a90312a0edf5b',
  '0.5.0': 'f99cff90fa9512427fce5ea99ba62070db504429',
  '0.6.0': '0654528c6eb554de4745bb62c4f995ee69cc677a',
  '0.7.0': '426095067bd209e7438c3caa281eb87996f740dc',
  '0.8.0': 'e9990dfb002eda9375bcb9834373afa9cce42ffa',
  '0.9.0': 'ecda25dc1026c0e168150a740c0aaa24ef7b7a1f',
  '0.10.0': 'bdf1678a2b779637743c4d0b25400668a63ec201',
  '0.11.0': 'c564d5a5704bae1875c116a184d8b8fcc80d8b79',
  '0.12.0': '4abfdae39a20a1089e9042b9a283076ade7b5221',
  '0.13.0': '77c1c8dfc87ac333d359203f459f6903424dbf57',
} as const;

export type ReleaseName = keyof typeof releases;

export const releaseNames = Object.keys(releases) as readonly ReleaseName[];

/** The last release in the list. Its programs keep working, and a cluster upgrades from it one member at a time. */
export const previousRelease = releaseNames.at(-1) as ReleaseName;

export const noHistory =
  'not run: releases are built from the history of this repository, which this copy does not have ' +
  '(`git fetch --unshallow` gets it)';

/** Git and the linter ignore this folder. */
const cache = join(root, 'node_modules', '.cache', 'kontiki');
/** Inside `node_modules`, the compiler could not name a dependency's types in the declarations. */
const staging = join(root, '.kontiki');
const INSTALL = 'npm ci --ignore-scripts --include=dev --prefer-offline --no-audit --no-fund';
const run = promisify(execFile);

/**
 * Builds a release, unless an earlier call has done so. It gets the packages of its own lock file, because a comparison
 * in which both sides share a library cannot show that the library's upgrade changes stored bytes.
 *
 * @returns The folder of the release, or null if the repository does not have its commit.
 */
export async function builtRelease(name: ReleaseName): Promise<string | null> {
  const commit = releases[name];
  const folder = join(cache, commit);
  if (existsSync(folder)) return folder;
  for (const parent of [cache, staging]) await mkdir(parent, { recursive: true });
  const building = await mkdtemp(join(staging, 'release-'));
  const git = (...words: string[]): Promise<unknown> =>
    run('git', words, { cwd: root, env: { ...process.env, GIT_INDEX_FILE: join(building, 'index') } });
  try {
    const isThere = await git('cat-file', '-e', commit).then(
      () => true,
      () => false,
    );
    if (!isThere) return null;
    await git('read-tree', commit);
    await git('checkout-index', '--all', `--prefix=${building}/`);
    // On Windows, npm is a batch file, which needs a shell.
    await promisify(exec)(INSTALL, { cwd: building });
    const compiler = join(building, 'node_modules', 'typescript', 'bin', 'tsc');
    const settings = ['--noCheck', '--sourceMap', 'false'];
    await run(process.execPath, [compiler, '-p', join(building, 'tsconfig.build.json'), ...settings]);
    // A program that imports `kontiki` loads bundles, which the compiler does not write. The oldest releases have none.
    const bundler = join(building, 'dist', 'tools', 'bundle', 'main.js');
    if (existsSync(bundler)) await run(process.execPath, [bundler], { cwd: building });
    await rename(building, folder).catch((error: unknown) => {
      // Another test worker may have finished the same build first.
      if (!existsSync(folder)) throw error;
    });
    return folder;
  } finally {
    await rm(building, { recursive: true, force: true });
  }
}
