import { type ChildProcess, spawn } from 'node:child_process';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { LIFELINE_FD, LIFELINE_MARKS } from './node-parent.ts';
import type { Child, ChildExit, ChildOwner, Program, Spawn } from './processes.ts';
import { messageOf } from './thrown-value.ts';

/** The scripts of the modules that can be forked. It exists only in the copy of Kontiki that `src/service` embeds. */
declare const EMBEDDED_MODULES: Readonly<Record<string, string>> | undefined;
const embedded = typeof EMBEDDED_MODULES === 'undefined' ? null : EMBEDDED_MODULES;
const RUN_SENT_SCRIPT =
  "process.once('message', (script) => new Function('require', 'exports', script)(require, {}))";

/** Loads a module as a program in the working directory would, or else as Kontiki would. */
export function requireModule(specifier: string): unknown {
  const paths = embedded === null ? [process.cwd(), packageRoot()] : [process.cwd()];
  const require = createRequire(import.meta.url);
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
  // A process without descriptors has no `send`. A failed write needs no report, because the exit follows.
  const send = (message: object | string): void => void child?.send?.(message, () => {});
  try {
    const script = embedded?.[module];
    const program =
      script === undefined ? [join(packageRoot(), module)] : ['--eval', RUN_SENT_SCRIPT, module];
    // The parent's flags could make the child open the same inspector port, or run the parent's script again.
    child = spawn(process.execPath, ['--no-warnings', ...program], {
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'inherit', 'ipc', 'overlapped'],
      env: { ...variables, [process.platform === 'win32' ? 'TMP' : 'SQLITE_TMPDIR']: directory },
      windowsHide: true,
    });
    child.on('error', (error) => child?.pid === undefined && onExit(error.message));
    child.on('close', (code, signal) => onExit(signal ?? `exit code ${code}`));
    // Others use the channel too: under `node --watch`, Node reports each module that the process loads.
    child.on('message', (message) => Array.isArray(message) && owner.onMessage(message as never));
    child.stdio?.[LIFELINE_FD]
      ?.on('error', () => {})
      .on('data', (marks: Buffer) => {
        exceeded ??= (['timeMs', 'memoryBytes'] as const).find((limit) =>
          marks.includes(LIFELINE_MARKS[limit]),
        );
        owner.onBusy?.();
      });
    if (script !== undefined) send(script);
  } catch (error) {
    setImmediate(onExit, messageOf(error));
  }
  return { send, kill: () => void (child?.pid !== undefined && child.kill('SIGKILL')) };
}

function packageRoot(): string {
  return dirname(createRequire(import.meta.url).resolve('kontiki/package.json'));
}
