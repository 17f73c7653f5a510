// Drives each documented limit to its maximum, and prints the longest event-loop turn. Each case has a process of its own.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { LIMIT_CASES } from './limits/cases.ts';
import { beginStep } from './support/progress.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { row } from './support/table.ts';

/** A case that takes longer is killed, and counts as failed. */
const CASE_TIMEOUT_MS = 180_000;

export const LIMIT_CASE_NAMES: readonly string[] = Object.keys(LIMIT_CASES);

export async function benchLimits(scratch: string, names: readonly string[]): Promise<void> {
  console.log(
    '\nThe longest event-loop turn at each limit, in processor time. "!" marks a turn above 50 ms.',
  );
  row('', 'without GC', 'longest GC', 'in total');
  const program = fileURLToPath(new URL('./limits/run-case.js', import.meta.url));
  for (const name of names) {
    console.log(`${name}: ${LIMIT_CASES[name]?.description}`);
    beginStep(name);
    await inScratchDirectory({ scratch, name: 'limits', bytesFree: 2e9 }, async (directory) => {
      const execArgv = [...process.execArgv, '--max-old-space-size=4096'];
      const [code, signal] = await once(
        fork(program, [name, directory], { execArgv, timeout: CASE_TIMEOUT_MS }),
        'exit',
      );
      if (code === 0) return;
      console.error(`the case ${name} failed with ${signal ?? `code ${code}`}`);
      process.exitCode = 1;
    });
  }
}
