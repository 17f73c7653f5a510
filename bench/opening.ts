// Measures how long a log takes to open and how much memory it then uses, for several log lengths.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { OpeningCost } from './processes/opening-process.ts';
import { row } from './support/table.ts';

const COUNTS = [10_000, 100_000, 1_000_000, 10_000_000];

/**
 * Runs the `opening` benchmark and prints its results.
 *
 * @param entriesMax - Logs with more entries than this are skipped.
 */
export async function benchOpening(scratch: string, entriesMax: number): Promise<void> {
  console.log(
    '\nOpening a log of one group, entries of 128 bytes, written in batches of 64, files in the page cache',
  );
  for (const backend of ['files', 'level']) {
    for (const entries of COUNTS) {
      if (entries > entriesMax) continue;
      const directory = `${scratch}/opening`;
      await runChild('write', directory, backend, entries);
      const opened = await runChild('open', directory, backend, entries);
      if (opened === null) throw new Error('the process that opened the log reported no result');
      const { tookMs, residentBytes, peakBytes } = opened;
      row(
        `${backend}, ${entries.toLocaleString('en')}`,
        `${Math.round(tookMs)} ms`,
        `${mebibytes(residentBytes)} MiB`,
        `peak ${mebibytes(peakBytes)} MiB`,
      );
      rmSync(directory, { recursive: true, force: true });
    }
  }
}

/** Runs a child process and returns its result. In `write` mode there is none, so this returns null. */
async function runChild(
  mode: 'write' | 'open',
  directory: string,
  backend: string,
  entries: number,
): Promise<OpeningCost | null> {
  const child = fork(fileURLToPath(new URL('./processes/opening-process.js', import.meta.url)), [
    mode,
    directory,
    backend,
    String(entries),
  ]);
  let result: OpeningCost | null = null;
  child.on('message', (opened: OpeningCost) => {
    result = opened;
  });
  // The result can arrive after the `exit` event, but always arrives before `disconnect`.
  const [[code]] = await Promise.all([once(child, 'exit'), once(child, 'disconnect')]);
  if (code !== 0) throw new Error(`the child process of the opening benchmark exited with code ${code}`);
  return result;
}

const mebibytes = (bytes: number): string => String(Math.round(bytes / 1024 / 1024));
