// A child process that measures the memory of three Raft cores with log compaction, after various numbers of
// committed entries. It must run with --expose-gc, and reports to its parent over IPC.
import { Trio } from '../support/trio.ts';

/** The bytes of JavaScript heap and buffers that one core uses after about `committed` entries. */
export interface CoreMemory {
  readonly committed: number;
  readonly bytesPerCore: number;
}

const PAYLOAD_BYTES = 128;
const BATCH = 64;
/** The same values as the default snapshot policy. */
const COMPACTION = { everyEntries: 10_000, keepEntries: 1_000 };

const counts = process.argv.slice(2).map(Number);
const { gc } = globalThis;
if (gc === undefined) throw new Error('this process must be run with --expose-gc');

const before = usedBytesAfterGc(gc);
const trio = new Trio(COMPACTION);
const leader = trio.leader();
for (const committed of counts) {
  // Measure halfway to the next snapshot, because memory use is at its lowest right after one.
  const until = committed + COMPACTION.everyEntries / 2;
  while (leader.state.commitIndex < until) propose(Math.min(BATCH, until - leader.state.commitIndex));
  process.send?.({
    committed,
    bytesPerCore: (usedBytesAfterGc(gc) - before) / trio.cores.size,
  } satisfies CoreMemory);
}
process.disconnect?.();

function propose(count: number): void {
  // Allocate a separate payload for each entry, as real commands have.
  const call = Array.from(
    { length: count },
    () => ({ kind: 'command', payload: new Uint8Array(PAYLOAD_BYTES) }) as const,
  );
  trio.now += 0.01;
  const { accepted } = leader.propose(trio.now, call);
  if (!accepted) throw new Error('the leader refused a proposal from the benchmark');
  trio.pump();
}

function usedBytesAfterGc(collect: () => void): number {
  // Collect twice, because dead buffers found by the first collection are only freed after it.
  collect();
  collect();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}
