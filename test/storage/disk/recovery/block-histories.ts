import type { FoundBlock, FoundFloor } from '../../../../src/storage/disk/recovery/recover.ts';

/**
 * One step in a log's history. `cut` replaces the last entry. `deep` replaces the last two with entries of
 * two new terms. `reopen` loses an in-flight block in a crash, and the open record voids its number.
 */
export type Step = 'append' | 'cut' | 'deep' | 'reopen';
type IntactBlock = Extract<FoundBlock, { intact: true }>;

/**
 * A reference model of the blocks that one group wrote, with each state of the log as a plain list of terms.
 */
export interface BlockHistory {
  readonly blocks: readonly IntactBlock[];
  /**
   * The log after each block number, as the terms of entries 1, 2, 3, ... A void block repeats the previous
   * log.
   */
  readonly logs: readonly (readonly number[])[];
  /** The log that the block in flight at the crash would have produced, or null if there was no crash. */
  readonly unvoided: { readonly number: number; readonly log: readonly number[] } | null;
  /** The highest block number that was acknowledged. */
  readonly acknowledged: number;
  readonly term: number;
  readonly floor: FoundFloor | null;
}

/**
 * @param lastCommit - How many of the last blocks share one commit.
 * @param acknowledged - Whether that commit was acknowledged. All earlier ones were.
 * @param compactAfter - The step after which the log is compacted up to its second to last entry, or null for
 *   never.
 */
export function writeHistory(
  steps: readonly Step[],
  last: { readonly lastCommit: number; readonly acknowledged: boolean; readonly compactAfter: number | null },
): BlockHistory {
  const blocks: IntactBlock[] = [];
  const logs: number[][] = [[]];
  let floor: FoundFloor | null = null;
  let unvoided: BlockHistory['unvoided'] = null;
  let term = 1;
  let log: number[] = [];
  const write = (firstIndex: number, entries: readonly number[], voidFrom = 0): void => {
    const predecessorNumber = voidFrom > 0 ? voidFrom - 1 : blocks.length;
    const before = { number: predecessorNumber, index: log.length, term: log.at(-1) ?? 0 };
    log = [...log.slice(0, firstIndex - 1), ...entries];
    blocks.push({
      intact: true,
      number: blocks.length + 1,
      firstIndex,
      entryCount: entries.length,
      runs: entries.map((t, i) => ({ term: t, firstIndex: firstIndex + i })),
      predecessor: before,
      hardStateTerm: term,
      durableNumber: predecessorNumber,
      voidFrom,
      repairs: false,
    });
    logs.push(log);
  };
  for (const [position, step] of steps.entries()) {
    if (step === 'append') write(log.length + 1, [term]);
    else if (step === 'cut') {
      term += 1;
      write(Math.max((floor?.index ?? 0) + 1, log.length), [term]);
    } else if (step === 'deep') {
      term += 2;
      write(Math.max((floor?.index ?? 0) + 1, log.length - 1), [term - 1, term]);
    } else {
      const kept = log;
      write(log.length + 1, [term]);
      unvoided = { number: blocks.length, log };
      log = kept;
      logs[logs.length - 1] = kept;
      term += 1;
      write(log.length + 1, [], blocks.length);
    }
    if (last.compactAfter === position && log.length > 1) floor = floorAt(log, log.length - 1, blocks, logs);
  }
  const first = Math.max(1, blocks.length - last.lastCommit + 1);
  const joined = blocks.map((block) =>
    block.number > first && block.voidFrom === 0 ? { ...block, durableNumber: first - 1 } : block,
  );
  const acknowledged = last.acknowledged ? blocks.length : first - 1;
  // A compaction point is written after the preceding commit, so it records only durable blocks.
  const durableFloor =
    floor === null ? null : { ...floor, durableNumber: Math.min(floor.durableNumber, acknowledged) };
  return { blocks: joined, logs, unvoided, acknowledged, term, floor: durableFloor };
}

/**
 * Builds the compaction point at `index`. Its `lowestNumber` is the first block with a surviving entry above
 * that index.
 */
function floorAt(
  log: readonly number[],
  index: number,
  blocks: readonly IntactBlock[],
  logs: readonly (readonly number[])[],
): FoundFloor {
  const lowest = blocks.find((block) => {
    const end = block.firstIndex + block.entryCount - 1;
    const survives = logs.slice(block.number).every((later) => later.length >= index + 1);
    return end > index && survives;
  });
  return {
    index,
    term: log[index - 1] ?? 0,
    lowestNumber: lowest?.number ?? blocks.length + 1,
    durableNumber: blocks.length,
  };
}
