// A child process that either writes a log with a given number of entries, or opens that log and reports the
// cost to its parent.
import { rmSync } from 'node:fs';
import type { Entry } from '../../src/raft/log/entry.ts';
import { fileStorage } from '../../src/storage/index.ts';

/** The time and memory that it took to open a log. */
export interface OpeningCost {
  readonly tookMs: number;
  /** The growth in resident memory right after opening. `peakBytes` is the growth at its peak. */
  readonly residentBytes: number;
  readonly peakBytes: number;
}

const PAYLOAD_BYTES = 128;
const BATCH = 64;
/** The number of concurrent writes: somewhat more than the storage puts into one commit. */
const WRITES_IN_FLIGHT = 64;

const [mode, directory = '', backend, count] = process.argv.slice(2);
const entries = Number(count);
const storage = fileStorage({ directory, backend: backend === 'level' ? 'level' : 'files' });
if (mode === 'write') {
  rmSync(directory, { recursive: true, force: true });
  await write();
} else {
  await open();
}
process.disconnect();

async function write(): Promise<void> {
  const instance = await storage.open({ id: 'n1' });
  const log = await instance.openLog('main');
  await log.write({ writeId: { boot: 1, sequence: 1 }, hardState: { term: 1, votedFor: null }, entries: [] });
  let next = 1;
  const writer = async (): Promise<void> => {
    while (next <= entries) {
      const size = Math.min(BATCH, entries - next + 1);
      const batch = Array.from(
        { length: size },
        (_, at): Entry => ({
          kind: 'command',
          index: next + at,
          term: 1,
          payload: new Uint8Array(PAYLOAD_BYTES),
        }),
      );
      next += size;
      await log.write({ writeId: { boot: 1, sequence: next }, entries: batch });
    }
  };
  await Promise.all(Array.from({ length: WRITES_IN_FLIGHT }, writer));
  await instance.close();
}

async function open(): Promise<void> {
  const before = process.memoryUsage.rss();
  const startedAt = performance.now();
  const instance = await storage.open({ id: 'n1' });
  const log = await instance.openLog('main');
  const tookMs = performance.now() - startedAt;
  if (log.recovered.lastIndex !== entries)
    throw new Error(`the log has the wrong last index: ${log.recovered.lastIndex}`);
  const residentBytes = process.memoryUsage.rss() - before;
  const peakBytes = process.resourceUsage().maxRSS * 1024 - before;
  process.send?.({ tookMs, residentBytes, peakBytes } satisfies OpeningCost);
  await instance.close();
}
