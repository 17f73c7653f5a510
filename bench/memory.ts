// Measures the memory of one Raft core with log compaction, which should stay flat however long the core has
// run. Also measures the memory per cached entry.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { EntryMemory } from './processes/entry-memory-process.ts';
import type { CoreMemory } from './processes/memory-process.ts';
import { row } from './support/table.ts';

const COUNTS = [10_000, 100_000, 1_000_000, 10_000_000];
const VALUE_BYTES = [1, 100];
/** The number of entries per received message. 0 means that the replica proposed the entries itself. */
const PER_MESSAGE = [0, 1, 64];

/** Runs the `memory` benchmark and prints its results. */
export async function benchMemory(): Promise<void> {
  console.log('\nMemory per core, three cores in one thread, a snapshot every 10,000 entries of 128 bytes');
  await runChild('./processes/memory-process.js', COUNTS, ({ committed, bytesPerCore }: CoreMemory) => {
    row(`${committed.toLocaleString('en')} committed`, `${Math.round(bytesPerCore / 1024)} KiB`);
  });
  console.log('\nMemory per entry, with a million entries in the cache of a replica');
  for (const valueBytes of VALUE_BYTES) {
    for (const perMessage of PER_MESSAGE) {
      const from = perMessage === 0 ? 'proposed' : `received, ${perMessage} per message`;
      await runChild(
        './processes/entry-memory-process.js',
        [valueBytes, perMessage],
        (result: EntryMemory) => {
          const counted = `counted as ${result.countedBytes}`;
          row(`${valueBytes} bytes, ${from}`, `${Math.round(result.bytes)} bytes`, counted);
        },
      );
    }
  }
}

async function runChild<Result>(
  program: string,
  settings: readonly number[],
  onResult: (result: Result) => void,
): Promise<void> {
  const process = fork(fileURLToPath(new URL(program, import.meta.url)), settings.map(String), {
    execArgv: ['--expose-gc'],
  });
  process.on('message', onResult);
  const [code] = await once(process, 'exit');
  if (code !== 0) throw new Error(`the child process of the memory benchmark exited with code ${code}`);
}
