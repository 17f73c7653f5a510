import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { isSecretVariable } from '../hidden-credentials.ts';
import { encodeMessage, MessageReader } from '../message-stream.ts';
import type { Child, ChildExit, ChildOwner, Program, Spawn } from '../processes.ts';
import { messageOf } from '../thrown-value.ts';
import { installedRoot, packageRoot, programUrl } from './node-bundle.ts';
import { compileCacheFolder } from './node-compile-cache.ts';
import { LIFELINE_MARKS, PIPES, TEMPORARY_DIRECTORY } from './node-parent.ts';

/** The scripts that run in place of Kontiki's modules, by their paths. */
let embedded: Readonly<Record<string, string>> = {};
/**
 * A child gets none of its parent's flags, which could make it open the same inspector port, or run the parent's script
 * again. It keeps few objects, but under load V8 would grow its young generation to as much as 128 MiB.
 */
const CHILD_FLAGS = ['--no-warnings', '--max-semi-space-size=2'];

/** Makes `spawnProcess` work in an application's bundle, which has none of Kontiki's files. */
export function embedModules(scripts: Readonly<Record<string, string>>): void {
  embedded = scripts;
}

/** Loads a module as a program in the working directory would, or else as Kontiki would. */
export function requireModule(specifier: string): unknown {
  const paths = [process.cwd(), installedRoot() ?? process.cwd()];
  // webpack would rewrite the calls of an imported `createRequire`.
  const require = process.getBuiltinModule('node:module').createRequire(process.execPath);
  return require(require.resolve(specifier, { paths }));
}

/**
 * Starts one of Kontiki's built modules. It gets no `NODE_OPTIONS` at first, because a preloaded agent would open its
 * port again. Only if it fails before its first message is it started with them, since its modules may need a loader.
 */
export const spawnProcess: Spawn = (program, owner) => {
  const { NODE_OPTIONS: options, ...plain } = process.env;
  let unanswered: (readonly unknown[])[] | null = options ? [] : null;
  let child = startProcess(program, plain, {
    ...owner,
    onMessage(message) {
      unanswered = null;
      owner.onMessage(message);
    },
    onExit(exit) {
      if (unanswered === null || !exit.cause.startsWith('exit code')) return owner.onExit(exit);
      child = startProcess(program, process.env, owner);
      for (const message of unanswered) child.send(message);
      unanswered = null;
    },
  });
  return {
    send(message) {
      unanswered?.push(message);
      child.send(message);
    },
    kill() {
      unanswered = null;
      child.kill();
    },
  };
};

function startProcess(
  { module, directory }: Program,
  variables: NodeJS.ProcessEnv,
  owner: ChildOwner,
): Child {
  let child: ChildProcess | undefined;
  let exceeded: ChildExit['exceeded'];
  let hasExited = false;
  const onExit = (cause: string): void => {
    if (hasExited) return;
    hasExited = true;
    owner.onExit({ cause, exceeded });
  };
  // A process that has found no free descriptors has no pipes.
  const pipe = (descriptor: number): Duplex | undefined => child?.stdio?.[descriptor] as Duplex | undefined;
  const send = (message: readonly unknown[]): void => void pipe(PIPES.toChild)?.write(encodeMessage(message));
  try {
    const script = embedded[module];
    const program = script === undefined ? [fileOf(module)] : ['--input-type=commonjs', '-', module];
    const input = script === undefined ? 'ignore' : 'pipe';
    child = spawn(process.execPath, [...CHILD_FLAGS, ...program], {
      stdio: [input, 'ignore', 'inherit', 'overlapped', 'overlapped', 'overlapped'],
      env: {
        NODE_COMPILE_CACHE: compileCacheFolder(),
        ...Object.fromEntries(Object.entries(variables).filter(([name]) => !isSecretVariable(name))),
        [TEMPORARY_DIRECTORY]: directory,
      },
      windowsHide: true,
    });
    child.on('error', (error) => child?.pid === undefined && onExit(error.message));
    child.on('close', (code, signal) => onExit(signal ?? `exit code ${code}`));
    // A broken pipe needs no report, because the exit follows.
    for (const each of child.stdio ?? []) each?.on('error', () => {});
    pipe(PIPES.toParent)?.on('data', new MessageReader((message) => owner.onMessage(message)).push);
    pipe(PIPES.lifeline)?.on('data', (marks: Buffer) => {
      exceeded ??= (['timeMs', 'memoryBytes', 'freeBytes'] as const).find((limit) =>
        marks.includes(LIFELINE_MARKS[limit]),
      );
      owner.onBusy?.();
    });
    child.stdin?.end(`((exports) => {${script}\n})({})`);
  } catch (error) {
    setImmediate(onExit, messageOf(error));
  }
  return { send, kill: () => void (child?.pid !== undefined && child.kill('SIGKILL')) };
}

function fileOf(module: string): string {
  return fileURLToPath(programUrl(pathToFileURL(join(packageRoot(), module))));
}
