import { describe, expect, it } from 'vitest';
import {
  type FoundBlock,
  type OpenVerdict,
  recover,
  type Verdict,
} from '../../../../src/storage/disk/recovery/recover.ts';
import { type BlockHistory, type Step, writeHistory } from './block-histories.ts';
import { DamagedDisk } from './damaged-disk.ts';

/** The effect of a crash or of damage on one block. */
type Fate = 'kept' | 'lost' | 'torn' | 'flipped';

/** Returns all step sequences of exactly `length` steps in which each `rare` step occurs at most once. */
function sequences(length: number, rare: readonly Step[]): Step[][] {
  if (length === 0) return [[]];
  return sequences(length - 1, rare).flatMap((head) => {
    const next: Step[] = ['append', 'cut', ...rare.filter((step) => !head.includes(step))];
    return next.map((step) => [...head, step]);
  });
}

/**
 * Up to five writes give 1.6 million disk states. Six add 4.9 million and take minutes (`npm run campaign`).
 */
const WRITES_MAX = Number(process.env.KONTIKI_WRITES ?? 5);

/**
 * Returns every subset of the blocks affected by one kind of damage, or every mixture of kinds if there are
 * few blocks.
 */
function fates(count: number): Fate[][] {
  if (count <= 4) return mixtures(count);
  const all: Fate[][] = [];
  for (const fate of ['lost', 'torn', 'flipped'] as const) {
    for (let subset = 0; subset < 2 ** count; subset += 1) {
      all.push(Array.from({ length: count }, (_, i) => ((subset >> i) & 1 ? fate : 'kept')));
    }
  }
  return all;
}

function mixtures(count: number): Fate[][] {
  if (count === 0) return [[]];
  return mixtures(count - 1).flatMap((head) =>
    (['kept', 'lost', 'torn', 'flipped'] as const).map((fate) => [...head, fate]),
  );
}

function applyFates(history: BlockHistory, fate: readonly Fate[]): FoundBlock[] {
  return history.blocks.flatMap((block, i): FoundBlock[] => {
    if (fate[i] === 'kept') return [block];
    if (fate[i] === 'lost') return [];
    return [{ intact: false, number: block.number, torn: fate[i] === 'torn' }];
  });
}

function classify(history: BlockHistory, fate: readonly Fate[], markedNumber: number): Verdict {
  return recover({
    blocks: applyFates(history, fate),
    stray: 'none',
    hardState: { kind: 'found', hardState: { term: history.term, votedFor: null } },
    markedNumber,
    floor: history.floor,
  });
}

/** A deliberately naive oracle. Returns what is wrong with the verdict, or null if it is right. */
function checkVerdict(
  history: BlockHistory,
  fate: readonly Fate[],
  watermark: number,
  verdict: Verdict,
): string | null {
  const first = history.floor?.lowestNumber ?? 1;
  const isVoid = (number: number): boolean =>
    history.blocks.some(
      (b, i) => fate[i] === 'kept' && b.voidFrom > 0 && b.voidFrom <= number && number < b.number,
    );
  const matters = (number: number): boolean => number >= first && !isVoid(number);
  const damaged = history.blocks.some(
    ({ number }, i) =>
      matters(number) && (number <= history.acknowledged ? fate[i] !== 'kept' : fate[i] === 'flipped'),
  );
  if (verdict.kind !== 'clean' && !damaged) return `a plain crash was classified as ${verdict.kind}`;
  if (verdict.kind === 'hard-state-lost' || verdict.kind === 'floor-lost')
    return `classified as ${verdict.kind}`;

  const kept = verdict.voidFrom - 1;
  // A voided block reappears if its open record and all other evidence of the voiding are lost.
  const { unvoided } = history;
  const log = unvoided?.number === kept && !isVoid(kept) ? unvoided.log : history.logs[kept];
  if (log === undefined) return `recovery kept up to block ${kept}, which was never written`;
  const floorIndex = history.floor?.index ?? 0;
  const found = termsOf(verdict, floorIndex);
  if (found.join() !== log.slice(floorIndex, floorIndex + found.length).join()) {
    return `recovery found the log ${found}, not ${log}`;
  }
  if (
    verdict.nextNumber <= history.blocks.filter((_, i) => fate[i] !== 'lost').length &&
    fate.every((f) => f !== 'lost')
  ) {
    return `the next number ${verdict.nextNumber} was seen before`;
  }
  if (verdict.kind === 'holes') return checkHoles(history, fate, verdict, log);
  if (verdict.kind === 'tail-lost') return null;
  if (floorIndex + found.length < log.length) return `recovery found the log ${found}, not all of ${log}`;
  if (kept >= history.acknowledged || history.acknowledged < first) return null;

  // Acknowledged blocks are missing but the verdict is clean. That is only right if the disk has no evidence
  // of them.
  const durableNumbers = history.blocks
    .filter((b, i) => fate[i] === 'kept' && b.number >= first)
    .map((b) => (b.voidFrom > 0 ? b.number - 1 : b.durableNumber));
  const evidence = Math.max(watermark, first - 1, history.floor?.durableNumber ?? 0, ...durableNumbers);
  if (kept < evidence)
    return `recovery kept up to block ${kept}, although block ${evidence} is recorded as durable`;
  const flipped = history.blocks.some(
    (b, i) => b.number > kept && b.number >= first && fate[i] === 'flipped',
  );
  return flipped
    ? `recovery discarded block ${kept + 1} or a later one, which was corrupt and not torn`
    : null;
}

/** @param log - The expected log after the last block that is kept. */
function checkHoles(
  history: BlockHistory,
  fate: readonly Fate[],
  verdict: Extract<Verdict, { kind: 'holes' }>,
  log: readonly number[],
): string | null {
  const { holes, end, lastIndex } = verdict;
  if (end.index !== log.length || end.term !== log.at(-1)) {
    return `the verdict ends at ${end.index} of term ${end.term}, which is not the end of the log ${log}`;
  }
  if (holes[0]?.from !== lastIndex + 1) return `the first hole does not follow entry ${lastIndex}`;
  for (const [i, { from, to, anchor }] of holes.entries()) {
    if (from > to || to > end.index || from <= (holes[i - 1]?.to ?? 0)) return 'the holes overlap';
    if (anchor.index !== to && anchor.index !== to + 1)
      return `the anchor of the hole ${from} to ${to} is not at its end`;
    if (log[anchor.index - 1] !== anchor.term)
      return `the anchor has term ${anchor.term}, which does not match the log ${log}`;
  }
  for (const { from, to } of holes) {
    for (let index = from; index <= to; index += 1) {
      if (isProven(history, fate, { kept: verdict.voidFrom - 1, index })) {
        return `entry ${index} is provably present, but is reported as missing`;
      }
    }
  }
  return null;
}

/**
 * Whether an entry is provably part of the log: its block is intact, and after every later loss the next
 * block records a predecessor with the entry's term.
 */
function isProven(
  { blocks, logs, floor }: BlockHistory,
  fate: readonly Fate[],
  { kept, index }: { readonly kept: number; readonly index: number },
): boolean {
  const log = logs[kept] ?? [];
  const isFloored = index <= (floor?.index ?? 0);
  const by = blocks.findLast(
    ({ number, firstIndex, entryCount }) =>
      number <= kept && firstIndex <= index && index < firstIndex + entryCount,
  );
  if (isFloored || by === undefined || fate[by.number - 1] !== 'kept') return false;
  return blocks.every(({ number, predecessor }, i) => {
    const isAfterLoss = number > by.number && number <= kept && fate[i - 1] !== 'kept' && i > 0;
    if (!isAfterLoss || fate[i] !== 'kept') return true;
    return predecessor.index >= index && predecessor.term === log[index - 1];
  });
}

/**
 * Checks that a damaged log behaves correctly when it is reopened, repaired or overwritten. Returns the
 * problem, or null.
 */
function checkLaterWrites(
  history: BlockHistory,
  fate: readonly Fate[],
  watermark: number,
  verdict: Exclude<OpenVerdict, { kind: 'clean' }>,
): string | null {
  const { floor, term, unvoided } = history;
  const floorIndex = floor?.index ?? 0;
  const records = { blocks: applyFates(history, fate), markedNumber: watermark, floor, term };
  const kept = verdict.voidFrom - 1;
  const isVoid = history.blocks.some(
    (b, i) => fate[i] === 'kept' && b.voidFrom > 0 && b.voidFrom <= kept && kept < b.number,
  );
  const log = (unvoided?.number === kept && !isVoid ? unvoided.log : history.logs[kept]) ?? [];
  const held = log.slice(0, verdict.lastIndex);

  const opened = new DamagedDisk(records, verdict);
  const reopened = opened.classify();
  if (verdict.kind === 'holes') {
    if (JSON.stringify(opened.holes()) !== JSON.stringify(verdict.holes)) {
      return `after reopening, the holes are ${JSON.stringify(opened.holes())}`;
    }
    opened.repairAll(log);
    const repaired = opened.classify();
    if (repaired.kind !== 'clean') return `after repair, the verdict is ${JSON.stringify(repaired)}`;
    const terms = termsOf(repaired, floorIndex);
    if (terms.join() !== log.slice(floorIndex).join()) return `after repair, the log is ${terms}, not ${log}`;
  } else if (reopened.kind !== 'clean' || reopened.end.index !== Math.max(floorIndex, verdict.lastIndex)) {
    return `after reopening, the verdict is ${JSON.stringify(reopened)}`;
  }

  const overwritten = new DamagedDisk(records, verdict);
  overwritten.write(verdict.lastIndex + 1, [term + 1, term + 1]);
  const written = overwritten.classify();
  if (written.kind !== 'clean') return `after overwriting, the verdict is ${JSON.stringify(written)}`;
  const expected = [...held.slice(floorIndex), term + 1, term + 1];
  const terms = termsOf(written, floorIndex);
  return terms.join() === expected.join() ? null : `after overwriting, the log is ${terms}, not ${expected}`;
}

function isDamaged(verdict: Verdict): verdict is Exclude<OpenVerdict, { kind: 'clean' }> {
  return verdict.kind === 'holes' || verdict.kind === 'tail-lost';
}

function termsOf(verdict: OpenVerdict, floorIndex: number): number[] {
  const terms: number[] = [];
  for (let index = floorIndex + 1; index <= verdict.lastIndex; index += 1) {
    const run = verdict.runs.filter(({ firstIndex }) => firstIndex <= index).at(-1);
    terms.push(run?.term ?? -1);
  }
  return terms;
}

describe(`recovery of every disk state that up to ${WRITES_MAX} writes with truncations, a reopening and a compaction can leave`, () => {
  it.each(Array.from({ length: WRITES_MAX + 1 }, (_, count) => count))(
    'is correct after %i writes, whichever blocks are lost, torn or corrupt',
    (writes) => {
      let checked = 0;
      const verdicts = new Map<string, number>();
      // Include `deep` steps only for short histories, to keep the number of states manageable.
      for (const steps of sequences(writes, writes > 4 ? ['reopen'] : ['reopen', 'deep'])) {
        for (const compactAfter of [null, 1, 3].filter((at) => at === null || at < writes)) {
          for (const lastCommit of [1, 2, 3].filter(
            (size) => size <= Math.max(1, writes) && !steps.slice(-size).includes('reopen'),
          )) {
            for (const acknowledged of [true, false]) {
              const history = writeHistory(steps, { lastCommit, acknowledged, compactAfter });
              const watermarks = new Set([0, history.acknowledged, Math.max(0, history.acknowledged - 1)]);
              for (const fate of fates(history.blocks.length)) {
                for (const watermark of watermarks) {
                  const verdict = classify(history, fate, watermark);
                  const isTried = isDamaged(verdict) && checked % (writes > 3 ? 41 : 1) === 0;
                  const problem =
                    checkVerdict(history, fate, watermark, verdict) ??
                    (isTried ? checkLaterWrites(history, fate, watermark, verdict) : null);
                  if (problem !== null) {
                    expect.fail(
                      `${problem}; steps ${steps}, last commit of ${lastCommit} ${acknowledged ? '' : 'not '}acknowledged, ` +
                        `floor ${JSON.stringify(history.floor)}, fates ${fate}, mark ${watermark}: ${JSON.stringify(verdict)}`,
                    );
                  }
                  checked += 1;
                  verdicts.set(verdict.kind, (verdicts.get(verdict.kind) ?? 0) + 1);
                }
              }
            }
          }
        }
      }
      console.log(
        `${writes} writes: ${checked} disk states checked: ${JSON.stringify(Object.fromEntries(verdicts))}`,
      );
      expect(checked).toBeGreaterThan(0);
      if (writes >= 3) expect([...verdicts.keys()].sort()).toEqual(['clean', 'holes', 'tail-lost']);
    },
    // Checking millions of disk states is slow on a busy machine.
    300_000,
  );
});

describe('recovery of the hard state (term and vote) from disk', () => {
  const history = writeHistory(['append', 'cut', 'append'], {
    lastCommit: 1,
    acknowledged: true,
    compactAfter: null,
  });
  const records = { blocks: history.blocks, stray: 'none', markedNumber: 3, floor: null } as const;

  it.each([
    ['is missing although there are blocks', { kind: 'none' }],
    ['is damaged in both copies', { kind: 'damaged' }],
    ['has a lower term than a block', { kind: 'found', hardState: { term: 1, votedFor: null } }],
  ] as const)('reports the hard state as lost if it cannot be trusted: it %s', (_name, hardState) => {
    expect(recover({ ...records, hardState }).kind).toBe('hard-state-lost');
  });

  it('accepts a hard state whose term is higher than the term recorded in every log block', () => {
    const hardState = { kind: 'found', hardState: { term: 9, votedFor: null } } as const;
    expect(recover({ ...records, hardState })).toMatchObject({ kind: 'clean', hardState: { term: 9 } });
  });

  it('reports a damaged hard state as lost even if the log is empty, because a replica can vote without storing any entry', () => {
    const empty = { blocks: [], stray: 'none', markedNumber: 0, floor: null } as const;
    expect(recover({ ...empty, hardState: { kind: 'damaged' } }).kind).toBe('hard-state-lost');
    expect(recover({ ...empty, hardState: { kind: 'none' } })).toMatchObject({
      kind: 'clean',
      nextNumber: 1,
    });
  });
});

describe("unidentifiable bytes after a log's last block", () => {
  const history = writeHistory(['append', 'append'], {
    lastCommit: 1,
    acknowledged: true,
    compactAfter: null,
  });
  const hardState = { kind: 'found', hardState: { term: 1, votedFor: null } } as const;
  const records = { blocks: history.blocks, hardState, markedNumber: 2, floor: null } as const;

  it('are discarded if they look like an interrupted write', () => {
    expect(recover({ ...records, stray: 'torn' })).toMatchObject({ kind: 'clean', end: { index: 2 } });
  });

  it('make recovery report the end of the log as lost if they look corrupted, because they may have been an acknowledged block', () => {
    expect(recover({ ...records, stray: 'damaged' }).kind).toBe('tail-lost');
  });
});
