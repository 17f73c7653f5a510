import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join, relative, resolve } from 'node:path';
import { quote } from '../../../lab/reports/report/replay.ts';
import { packageFolder } from '../../../src/tooling/package.ts';
import type { ArgumentsOf } from '../../command.ts';
import { type CliEnvironment, FileRefused, messageOf } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import type { init } from './commands.ts';
import { dependencySpecifier } from './dependency-specifier.ts';
import { writeDockerIgnore, writeGitIgnore } from './ignore-files.ts';

/** A folder of `examples` that `kontiki init` copies. */
interface Template {
  /** A summary of its tests. */
  readonly tests: string;
  /** The scenario that `npm run chaos` injects, for a template that has a `load.mjs`. */
  readonly chaos?: string;
  readonly folders?: readonly string[];
  readonly packages?: Readonly<Record<string, string>>;
  /** The further fields of `package.json` for a template that is compiled. It then runs through its scripts. */
  readonly compiled?: { readonly scripts: object; readonly devDependencies: object };
}

const templates: ReadonlyMap<string, Template> = new Map<string, Template>([
  [
    'service',
    {
      tests: 'run three simulated instances through faults, for about a minute',
      chaos: 'chaos.yaml',
      folders: ['migrations'],
      packages: { fastify: '^5.0.0', 'prom-client': '^15.0.0' },
    },
  ],
  [
    'counters',
    { tests: 'random commands, crashes and partitions, for four seconds', chaos: 'partition-leader' },
  ],
  ['coordination', { tests: 'change the configuration and move the job, in one process' }],
  [
    'typescript',
    {
      tests: 'random commands, crashes and partitions, for up to a minute',
      packages: { zod: '^4.7.4' },
      compiled: {
        scripts: {
          dev: 'node --watch --watch-preserve-output server.ts',
          start: 'tsc && node dist/cluster.js',
          test: 'tsc && node --test dist/hotel.test.js',
        },
        devDependencies: { '@types/node': '^26.0.0', typescript: '^7.0.0' },
      },
    },
  ],
]);

/** A project runs without these files, so `init` keeps any that its folder already has, under any of these names. */
const CONTAINER_FILES: Readonly<Record<string, readonly string[]>> = {
  Dockerfile: ['Dockerfile'],
  // Compose prefers compose.yaml, which would hide a file with one of the other names.
  'compose.yaml': ['compose.yaml', 'compose.yml', 'docker-compose.yaml', 'docker-compose.yml'],
  'kubernetes.yaml': ['kubernetes.yaml'],
};

/** `kontiki init`: creates a small working project in a directory. It changes no existing file, except to extend an ignore file. */
export function initCommand(
  { folder: directory, template = 'typescript' }: ArgumentsOf<typeof init>,
  env: CliEnvironment,
): ExitCode {
  const chosen = templates.get(template);
  if (chosen === undefined) {
    const names = [...templates.keys()].join(', ').replace(/, (\w+)$/, ' or $1');
    env.printError(`--template: expected ${names}, found ${JSON.stringify(template)}\n`);
    return exitCode.badInput;
  }
  const source = join(packageFolder, 'examples', template);
  const folder = resolve(directory);
  const { folders = [], compiled } = chosen;
  const files = readdirSync(source).filter((file) =>
    /\.(mjs|ts|yaml)$|^(Dockerfile|tsconfig\.json)$/.test(file),
  );
  const programs = files.filter(
    (file) => !CONTAINER_FILES[file]?.some((name) => existsSync(join(folder, name))),
  );
  const existing = [...programs, ...folders].filter((file) => existsSync(join(folder, file)));
  if (existing.length > 0) {
    env.printError(
      `${directory} already contains ${existing.join(', ')}. Nothing was written; choose another directory.\n`,
    );
    return exitCode.badInput;
  }
  try {
    mkdirSync(folder, { recursive: true });
    // These steps read the user's files. They come first, so that the command can be repeated after it has refused one.
    const others = writeGitIgnore(folder, compiled !== undefined);
    if (files.includes('Dockerfile')) others.push(...writeDockerIgnore(folder));
    if (programs.includes('compose.yaml')) others.push(...writeRevokedList(folder));
    if (!existsSync(join(folder, 'package.json'))) others.push(...writeManifest(folder, chosen));
    for (const file of programs) copyFileSync(join(source, file), join(folder, file));
    for (const name of folders) copyFolder(join(source, name), join(folder, name));
    setGroupName(folder, programs, template);
    env.print(formatNextSteps([...programs, ...folders, ...others], folder, chosen));
  } catch (error) {
    const context = error instanceof FileRefused ? '' : `cannot write to ${directory}: `;
    env.printError(`${context}${messageOf(error)}\n`);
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
function writeManifest(folder: string, { packages, chaos, compiled }: Template): string[] {
  const { specifier, tarball } = dependencySpecifier(folder);
  const manifest = {
    private: true,
    ...(compiled && { type: 'module' }),
    scripts: {
      start: 'node cluster.mjs',
      test: 'node --test',
      ...(chaos && { chaos: `kontiki run ${chaos} --command "node server.mjs" --test "node load.mjs"` }),
    },
    dependencies: { ...packages, kontiki: specifier },
    ...compiled,
  };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  if (tarball === null) return ['package.json'];
  const copy = join(folder, basename(tarball));
  if (!existsSync(copy)) copyFileSync(tarball, copy);
  return ['package.json', basename(tarball)];
}

/** compose.yaml mounts the folder of this list, and a member does not start without the list. */
function writeRevokedList(folder: string): string[] {
  const name = 'revoked/callers';
  const path = join(folder, name);
  if (existsSync(path)) return [];
  mkdirSync(join(folder, 'revoked'), { recursive: true });
  writeFileSync(path, '# One revoked caller on each line, as NAME or NAME@DATE\n');
  return [name];
}

function copyFolder(from: string, to: string): void {
  mkdirSync(to);
  for (const file of readdirSync(from)) copyFileSync(join(from, file), join(to, file));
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

function formatNextSteps(written: readonly string[], folder: string, template: Template): string {
  const { tests, packages, chaos, compiled } = template;
  const here = relative('', folder);
  const needed = Object.keys({ kontiki: '', ...packages, ...(compiled && { typescript: '' }) });
  const absent = needed.filter((name) => !canImport(folder, name));
  const hasManifest = written.includes('package.json');
  const [test, start] = compiled ? ['npm test', 'npm start'] : ['node --test', 'node cluster.mjs'];
  const steps = [
    ...(here === '' ? [] : [`cd ${quote(here.startsWith('-') ? `./${here}` : here)}`]),
    ...(hasManifest && absent.length > 0 ? ['npm install --ignore-scripts'] : []),
    `${test.padEnd(20)} # ${tests}`,
    `${start.padEnd(20)} # start three servers on this machine`,
    ...(compiled ? ['npm run dev          # start one server, and restart it whenever you save a file'] : []),
    ...(chaos && hasManifest
      ? [`npm run chaos        # inject the faults of ${chaos} into three real servers`]
      : []),
  ];
  const notes = hasManifest ? '' : notesForOwnManifest(absent, template);
  return `Wrote ${written.join(', ')}.\n${notes}\nNext:\n${steps.map((step) => `  ${step}\n`).join('')}`;
}

/** Describes what a `package.json` that was already there still lacks. */
function notesForOwnManifest(absent: readonly string[], { compiled }: Template): string {
  const fields = compiled
    ? `Add these fields to package.json: ${JSON.stringify({ type: 'module', ...compiled })}\n`
    : '';
  if (absent.length === 0) return fields;
  const them = absent.length === 1 ? 'it' : 'them';
  return `${fields}Programs in this directory cannot import ${absent.join(' and ')} yet: install ${them} there first.\n`;
}
