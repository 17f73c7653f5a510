import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageFolder } from '../../src/tooling/package.ts';
import type { GeneratedMutant } from './generate.ts';
import type { TestEvent } from './reporter.ts';
import { ENABLED_VARIABLE, REACHED_VARIABLE } from './switches.ts';

/** The name is missing if the file failed outside a test, or if Vitest hung or crashed. */
export type FailedTest = Omit<TestEvent, 'state'>;

/** Runs test files, or only the test with the given name, until the first failure. */
export type RunTests = (
  files: readonly string[],
  enabled: readonly GeneratedMutant[],
  name?: string,
) => Promise<{
  readonly passed: readonly string[];
  readonly failed: FailedTest | undefined;
  /** The ids of the mutants that the tests reached, in the order in which they first did. */
  readonly reached?: readonly string[];
}>;

/** Many mutants make a test wait forever, so this is shorter than the timeout in vitest.config.ts. */
const TEST_MS_MAX = 20_000;
/** Vitest cannot time out a synchronous loop. */
const SILENCE_MS_MAX = TEST_MS_MAX + 10_000;

/** Returns a function that runs Vitest on the build in `folder`, and throws once the signal is aborted. */
export function vitestIn(folder: string, signal: AbortSignal): RunTests {
  const reporter = join(packageFolder, 'dist/tools/fuzz-mutants/reporter.js');
  return async (files, enabled, name) => {
    signal.throwIfAborted();
    const options = ['--bail=1', '--maxWorkers=1', `--testTimeout=${TEST_MS_MAX}`, `--reporter=${reporter}`];
    options.push('--no-cache', '--dangerouslyIgnoreUnhandledErrors');
    if (name !== undefined) options.push(`--testNamePattern=^${RegExp.escape(name)}$`);
    const reachedFile = join(folder, `${randomUUID()}.reached`);
    writeFileSync(reachedFile, '');
    // Vitest gets a process group of its own, so that its workers and their children can be killed with it.
    const child = spawn(process.execPath, ['node_modules/vitest/vitest.mjs', 'run', ...options, ...files], {
      cwd: folder,
      env: {
        ...process.env,
        KONTIKI_BUILT: '1',
        [REACHED_VARIABLE]: reachedFile,
        [ENABLED_VARIABLE]: enabled.map(({ id }) => id).join(),
      },
      stdio: ['ignore', 'pipe', 'ignore'],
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
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      output += text;
      silence.refresh();
    });
    signal.addEventListener('abort', killGroup);
    child.once('exit', killGroup);
    const [code] = await once(child, 'close').finally(() => {
      clearTimeout(silence);
      signal.removeEventListener('abort', killGroup);
    });
    signal.throwIfAborted();
    const events = (output.match(/^\{"state":.*\}$/gm) ?? []).map((line): TestEvent => JSON.parse(line));
    // After a failure, Vitest skips the remaining tests of the other files, and still reports those files as passed.
    const incomplete = new Set(
      events.filter((one) => 'name' in one && one.state !== 'passed').map(({ file }) => file),
    );
    const passed = events
      .filter((one) => one.state === 'passed' && !('name' in one) && !incomplete.has(one.file))
      .map(({ file }) => file);
    const reached = readFileSync(reachedFile, 'utf8').match(/\S+/g) ?? [];
    if (code === 0) return { passed, failed: undefined, reached };
    const file = events.at(-1)?.file ?? files[0] ?? '';
    return { passed, failed: events.find(({ state }) => state === 'failed') ?? { file }, reached };
  };
}
