import { spawn } from 'node:child_process';
import { once } from 'node:events';

/**
 * Runs test files until the first failure. Returns null if all passed. The `file` of a failure is unknown if
 * Vitest hung or crashed.
 */
export type RunTests = (files: readonly string[]) => Promise<{ readonly file: string | undefined } | null>;

/** Vitest cannot time out a synchronous loop. This is longer than the timeout of a test in vitest.config.ts. */
const SILENCE_MS_MAX = 240_000;

/** Returns a function that runs Vitest on the build in `folder`, and throws once the signal is aborted. */
export function vitestIn(folder: string, jobs: number, signal: AbortSignal): RunTests {
  return async (files) => {
    signal.throwIfAborted();
    const options = ['--bail=1', `--maxWorkers=${jobs}`, '--reporter=verbose', '--no-cache'];
    // Vitest gets a process group of its own, so that its workers and their children can be killed with it.
    const child = spawn(process.execPath, ['node_modules/vitest/vitest.mjs', 'run', ...options, ...files], {
      cwd: folder,
      env: { ...process.env, KONTIKI_BUILT: '1', NO_COLOR: '1', FORCE_COLOR: undefined },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    const killGroup = (): void => {
      try {
        if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
      } catch {
        // Every process of the group has exited already, or the system has no process groups.
        child.kill('SIGKILL');
      }
    };
    const silence = setTimeout(killGroup, SILENCE_MS_MAX);
    let output = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        output += text;
        silence.refresh();
      });
    }
    signal.addEventListener('abort', killGroup);
    child.once('exit', killGroup);
    const [code] = await once(child, 'close').finally(() => {
      clearTimeout(silence);
      signal.removeEventListener('abort', killGroup);
    });
    signal.throwIfAborted();
    if (code === 0) return null;
    const failures = output.match(/^ FAIL .*|^This error originated in .*/gm) ?? [];
    return { file: files.find((file) => failures.some((line) => line.includes(file))) };
  };
}
