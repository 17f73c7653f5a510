import { describe, expect, it } from 'vitest';
import type { LogStorage } from '../../../../src/storage/index.ts';
import { MemoryDisk, storageOn } from '../memory-disk.ts';
import { type Change, ExpectedLog, outcomesOf } from './expected-log.ts';

const configuration = { id: '1.1', voters: [], outgoing: [], learners: [], retired: [] };
const shards = (disk: MemoryDisk): string[] =>
  [...disk.files.keys()].filter((path) => path.includes('shard'));

/**
 * Writes one term's worth of data: a vote, entries, a truncation, and a compaction point if `hasFloor` is
 * set.
 */
async function writeTerm(
  log: LogStorage,
  model: ExpectedLog,
  term: number,
  hasFloor: boolean,
): Promise<void> {
  const end = log.recovered.lastIndex;
  const write = (change: Change): Promise<void> => model.write(log, change);
  const commands = (from: number, count: number) =>
    Array.from({ length: count }, (_, i) => {
      const payload = Buffer.from(`entry ${from + i} of term ${term}`);
      return { kind: 'command', index: from + i, term, payload } as const;
    });
  await write({ hardState: { term, votedFor: null }, entries: commands(end + 1, 3) });
  await write({ hardState: { term, votedFor: { id: 'n2', incarnation: 'f'.repeat(16) } }, entries: [] });
  await write({ cutFrom: end + 3, entries: commands(end + 3, 2) });
  if (hasFloor) await write({ entries: [], floor: { index: end + 1, term, configuration } });
  await write({ entries: commands(end + 5, 1) });
}

/**
 * Returns a copy of the disk after each of `count` process runs. With `segments`, each run ends in a torn
 * write so that the next starts a new segment, and nothing is compacted.
 */
async function runProcesses(
  count: number,
  segments = false,
): Promise<{ stages: MemoryDisk[]; model: ExpectedLog }> {
  const disk = new MemoryDisk();
  const model = new ExpectedLog('orders');
  const stages: MemoryDisk[] = [];
  for (let term = 1; term <= count; term += 1) {
    const instance = await storageOn(disk).open({ id: 'n1' });
    await writeTerm(await instance.openLog('orders'), model, term, term > 1 && !segments);
    await instance.close();
    if (segments) appendTornBlock(disk);
    stages.push(new MemoryDisk(disk));
  }
  return { stages, model };
}

/** Appends the first bytes of a block, as a process that is killed during an append leaves them. */
function appendTornBlock(disk: MemoryDisk): void {
  const last = shards(disk).sort().at(-1) ?? '';
  const bytes = disk.files.get(last) ?? Buffer.alloc(0);
  disk.files.set(last, Buffer.concat([bytes, bytes.subarray(0, 30)]));
}

/**
 * Opens the storage and returns the log's outcome, or the refusal reason. Fails the test if the log reports
 * wrong data.
 */
async function outcomeOf(disk: MemoryDisk, model: ExpectedLog, what: string): Promise<string> {
  return (await outcomesOf(disk, [model], what)).join();
}

function last({ stages }: { readonly stages: readonly MemoryDisk[] }): MemoryDisk {
  const stage = stages.at(-1);
  if (stage === undefined) throw new Error('there is no disk stage');
  return stage;
}

/** The parts of a directory that a careless restore or copy might take from elsewhere. */
const parts = {
  identity: /\/identity$/,
  'hard states': /\/hard-state-/,
  'first hard state': /\/hard-state-1$/,
  'second hard state': /\/hard-state-2$/,
  mark: /\/mark$/,
  floor: /\/floor-/,
  blocks: /\/shard-/,
} as const;

/** Returns a copy of `disk` in which one part is replaced by that of `other`. */
function mixed(disk: MemoryDisk, other: MemoryDisk, part: RegExp): MemoryDisk {
  const copy = new MemoryDisk(disk);
  for (const path of [...copy.files.keys()]) if (part.test(path)) copy.files.delete(path);
  for (const [path, bytes] of other.files) if (part.test(path)) copy.files.set(path, Buffer.from(bytes));
  return copy;
}

describe('a storage directory in which one file or folder was rolled back to an older version', () => {
  it('opens with the exact data, reports what is missing, or is refused, but never returns wrong data', async () => {
    const { stages, model } = await runProcesses(3);
    const now = last({ stages });
    const outcomes: Record<string, string[]> = {};
    for (const [name, part] of Object.entries(parts)) {
      outcomes[name] = [];
      for (const earlier of stages.slice(0, -1)) {
        outcomes[name].push(await outcomeOf(mixed(now, earlier, part), model, name));
      }
    }
    expect(outcomes).toEqual({
      // The boot number goes backwards, which the other members detect.
      identity: ['exact', 'exact'],
      'hard states': ['damaged', 'damaged'],
      'first hard state': ['exact', 'exact'],
      'second hard state': ['exact', 'exact'],
      // The blocks themselves record which earlier blocks were durable.
      mark: ['exact', 'exact'],
      floor: ['damaged', 'damaged'],
      blocks: ['tail-lost', 'tail-lost'],
    });
  });

  it('reports the end of the log as lost even if the log blocks and the record of the highest durable block were rolled back together', async () => {
    const { stages, model } = await runProcesses(3);
    const [earlier, , now] = stages;
    if (earlier === undefined || now === undefined) throw new Error('there is no disk stage');
    const both = mixed(mixed(now, earlier, parts.blocks), earlier, parts.mark);
    expect(await outcomeOf(both, model, 'both')).toBe('tail-lost');
  });
});

describe('a directory with data copied from another storage', () => {
  it('never accepts the copied data as its own, even if the other storage has the same replica id and content', async () => {
    const { stages, model } = await runProcesses(2);
    const mine = last({ stages });
    const theirs = last(await runProcesses(2));
    const outcomes: Record<string, string> = {};
    for (const [name, part] of Object.entries(parts)) {
      outcomes[name] = await outcomeOf(mixed(mine, theirs, part), model, name);
    }
    expect(outcomes).toEqual({
      identity: 'damaged',
      'hard states': 'damaged',
      'first hard state': 'exact',
      'second hard state': 'exact',
      mark: 'exact',
      floor: 'damaged',
      blocks: 'tail-lost',
    });
  });

  it('has the same identity and open count (boot number) as the original if everything was copied', async () => {
    const mine = last(await runProcesses(2));
    const copy = new MemoryDisk(mine);
    const [a, b] = [await storageOn(mine).open({ id: 'n1' }), await storageOn(copy).open({ id: 'n1' })];
    // A storage cannot detect this. The other members must notice the repeated member identity and boot
    // number.
    expect(b.identity).toEqual(a.identity);
    await a.close();
    await b.close();
  });
});

describe('a log of several segments', () => {
  it('opens with the exact data or reports what is missing, whichever byte of the oldest or newest segment is flipped', async () => {
    const { stages, model } = await runProcesses(3, true);
    const disk = last({ stages });
    const segments = shards(disk).sort();
    expect(segments.length).toBeGreaterThanOrEqual(2);
    const tally: Record<string, number> = {};
    for (const [age, path] of [
      ['older', segments[0] ?? ''],
      ['newest', segments.at(-1) ?? ''],
    ] as const) {
      for (let offset = 0; offset < (disk.files.get(path)?.length ?? 0); offset += 1) {
        const copy = new MemoryDisk(disk);
        const bytes = copy.files.get(path) ?? Buffer.alloc(0);
        bytes.writeUInt8(bytes.readUInt8(offset) ^ (1 << (offset % 8)), offset);
        const outcome = await outcomeOf(copy, model, `${age} byte ${offset}`);
        tally[`${age} ${outcome}`] = (tally[`${age} ${outcome}`] ?? 0) + 1;
      }
    }
    console.log(tally);
    // Damage to data that later blocks overwrote is harmless, which gives the `exact` outcomes.
    expect(Object.keys(tally).sort()).toEqual([
      'newest exact',
      'newest holes',
      'newest tail-lost',
      'older exact',
      'older holes',
    ]);
    expect(tally['older holes']).toBeGreaterThan(300);
  });

  it('reports lost entries, in the middle or at the end, when any one of its segments is deleted', async () => {
    const { stages, model } = await runProcesses(3, true);
    const disk = last({ stages });
    const outcomes: string[] = [];
    const paths = shards(disk).sort();
    for (const path of paths) {
      const copy = new MemoryDisk(disk);
      copy.files.delete(path);
      outcomes.push(await outcomeOf(copy, model, path));
    }
    expect(outcomes).toEqual(paths.map((_, i) => (i === paths.length - 1 ? 'tail-lost' : 'holes')));
  });
});
