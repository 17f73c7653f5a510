import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { basename, join, relative, resolve } from 'node:path';
import { quote } from '../../../lab/report/replay.ts';
import { packageFolder } from '../../../src/tooling/package.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, messageOf } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import type { init } from './commands.ts';
import { dependencySpecifier } from './dependency-specifier.ts';

/** The folders of `examples` that are templates, each with a summary of its test. */
const testsByTemplate: ReadonlyMap<string, string> = new Map([
  ['service', 'run three simulated instances through faults, for about a minute'],
  ['counters', 'random commands, crashes and partitions, for four seconds'],
  ['coordination', 'change the configuration and move the job, in one process'],
]);

/** The files that belong neither in version control nor in an image. */
const IGNORED =
  'node_modules/\ndata/\nkontiki-data/\ncerts/\nbackups/\nrestored/\n/left/\nrecovered/\n*.backup\n';

const servicePackages = {
  // This port of `node:sqlite` is prebuilt, so it needs no install script.
  ...(isBuiltin('node:sqlite') ? {} : { '@photostructure/sqlite': '^1.2.1' }),
  fastify: '^5.0.0',
  'prom-client': '^15.0.0',
};

/** The scenario that `npm run chaos` injects, for the templates that have a `load.mjs`. */
const chaosByTemplate: ReadonlyMap<string, string> = new Map([
  ['service', 'chaos.yaml'],
  ['counters', 'partition-leader'],
]);

/** `kontiki init`: creates a small working project in a directory. Existing files are never changed. */
export function initCommand(
  { folder: directory, template = 'counters' }: ArgumentsOf<typeof init>,
  env: CliEnvironment,
): ExitCode {
  const testSummary = testsByTemplate.get(template);
  if (testSummary === undefined) {
    const names = [...testsByTemplate.keys()].join(', ').replace(/, (\w+)$/, ' or $1');
    env.printError(`--template: expected ${names}, found ${JSON.stringify(template)}\n`);
    return exitCode.badInput;
  }
  const source = join(packageFolder, 'examples', template);
  const folder = resolve(directory);
  const packages = template === 'service' ? servicePackages : {};
  const chaos = chaosByTemplate.get(template);
  const scripts =
    chaos === undefined
      ? {}
      : { chaos: `kontiki run ${chaos} --command "node server.mjs" --test "node load.mjs"` };
  const programs = readdirSync(source).filter((file) => /\.(mjs|yaml)$|^Dockerfile$/.test(file));
  const folders = template === 'service' ? ['migrations'] : [];
  const existing = [...programs, ...folders].filter((file) => existsSync(join(folder, file)));
  if (existing.length > 0) {
    env.printError(
      `${directory} already contains ${existing.join(', ')}. Nothing was written; choose another directory.\n`,
    );
    return exitCode.badInput;
  }
  try {
    mkdirSync(folder, { recursive: true });
    for (const file of programs) copyFileSync(join(source, file), join(folder, file));
    for (const name of folders) copyFolder(join(source, name), join(folder, name));
    setGroupName(folder, programs, template);
    const others = writeIfMissing(folder, '.gitignore', IGNORED);
    if (template === 'service') others.push(...writeIfMissing(folder, '.dockerignore', IGNORED));
    if (!existsSync(join(folder, 'package.json'))) others.push(...writeManifest(folder, packages, scripts));
    env.print(
      formatNextSteps([...programs, ...folders, ...others], folder, { testSummary, packages, chaos }),
    );
  } catch (error) {
    env.printError(`cannot write to ${directory}: ${messageOf(error)}\n`);
    return exitCode.badInput;
  }
  return exitCode.ok;
}

/**
 * Names the Raft group of a project created by `kontiki init` after the project's folder. All such projects
 * use the same ports, so distinct group names keep two projects on one machine from mistaking each other's
 * servers for their own.
 */
function setGroupName(folder: string, files: readonly string[], template: string): void {
  const name = basename(folder)
    .replace(/[^A-Za-z0-9._-]/g, '-')
    .slice(0, 64);
  if (name === '') return;
  for (const path of files.map((file) => join(folder, file)))
    writeFileSync(path, readFileSync(path, 'utf8').replace(`group: '${template}'`, `group: '${name}'`));
}

/**
 * Writes the new project's `package.json`. If Kontiki was installed from a tarball, also copies that tarball
 * into the project, so that `npm install` still works when the project is copied elsewhere.
 *
 * @returns The names of the files written.
 */
function writeManifest(folder: string, packages: object, scripts: object): string[] {
  const { specifier, tarball } = dependencySpecifier(folder);
  const manifest = {
    private: true,
    scripts: { start: 'node cluster.mjs', test: 'node --test', ...scripts },
    dependencies: { ...packages, kontiki: specifier },
  };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  if (tarball === null) return ['package.json'];
  const copy = join(folder, basename(tarball));
  if (!existsSync(copy)) copyFileSync(tarball, copy);
  return ['package.json', basename(tarball)];
}

function copyFolder(from: string, to: string): void {
  mkdirSync(to);
  for (const file of readdirSync(from)) copyFileSync(join(from, file), join(to, file));
}

function writeIfMissing(folder: string, file: string, text: string): string[] {
  if (existsSync(join(folder, file))) return [];
  writeFileSync(join(folder, file), text);
  return [file];
}

/**
 * Whether programs in this folder can import a package, because it is installed there or in a parent
 * folder.
 */
function canImport(folder: string, name: string): boolean {
  try {
    createRequire(join(folder, 'package.json')).resolve(name);
    return true;
  } catch {
    return false;
  }
}

function formatNextSteps(
  written: readonly string[],
  folder: string,
  { testSummary, packages, chaos }: { testSummary: string; packages: object; chaos: string | undefined },
): string {
  const here = relative('', folder);
  const absent = ['kontiki', ...Object.keys(packages)].filter((name) => !canImport(folder, name));
  const isInstalled = absent.length === 0;
  const steps = [
    ...(here === '' ? [] : [`cd ${quote(here.startsWith('-') ? `./${here}` : here)}`]),
    ...(isInstalled || !written.includes('package.json') ? [] : ['npm install --ignore-scripts']),
    `node --test          # ${testSummary}`,
    'node cluster.mjs     # start three servers on this machine',
    ...(chaos !== undefined && written.includes('package.json')
      ? [`npm run chaos        # inject the faults of ${chaos} into three real servers`]
      : []),
  ];
  const missing =
    isInstalled || written.includes('package.json')
      ? ''
      : `Programs in this directory cannot import ${absent.join(' and ')} yet: install ${absent.length === 1 ? 'it' : 'them'} there first.\n`;
  return `Wrote ${written.join(', ')}.\n${missing}\nNext:\n${steps.map((step) => `  ${step}\n`).join('')}`;
}
