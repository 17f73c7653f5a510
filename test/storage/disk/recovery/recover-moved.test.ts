import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type FoundBlock,
  type FoundFloor,
  recover,
  type Verdict,
} from '../../../../src/storage/disk/recovery/recover.ts';
import { runs } from '../../../runs.ts';

type IntactBlock = Extract<FoundBlock, { intact: true }>;

/**
 * One step in a log's history. In `void`, a block in flight at a crash is intact on disk, but the open record
 * voids it.
 */
type Step =
  | { readonly kind: 'append'; readonly count: number }
  | { readonly kind: 'void'; readonly count: number }
  | { readonly kind: 'cut'; readonly depth: number; readonly count: number }
  | { readonly kind: 'floor'; readonly keep: number }
  | { readonly kind: 'move'; readonly spare: number; readonly atOnce: number; readonly removed: number };

const small = fc.integer({ min: 0, max: 4 });
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant('append' as const), count: fc.integer({ min: 1, max: 3 }) }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('cut' as const), depth: small, count: small }) },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant('void' as const), count: fc.integer({ min: 1, max: 3 }) }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('floor' as const), keep: small }) },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant('move' as const),
      spare: small,
      atOnce: fc.integer({ min: 1, max: 5 }),
      removed: fc.nat(),
    }),
  },
);

/**
 * A reference model of one log and its blocks, which records each entry's term and the block that holds it.
 */
class History {
  blocks: IntactBlock[] = [];
  log: { readonly term: number; readonly by: number }[] = [];
  floor: FoundFloor | null = null;
  /** The terms of every state that the log has ever had, including those of voided blocks. */
  readonly logs: (readonly number[])[] = [[]];
  #term = 1;
  #next = 1;
  #predecessorNumber = 0;

  apply(step: Step): void {
    const end = this.log.length;
    const floorIndex = this.floor?.index ?? 0;
    if (step.kind === 'append') this.#write(end + 1, this.#terms(step.count));
    else if (step.kind === 'cut') {
      this.#term += 1;
      this.#write(Math.max(floorIndex + 1, end + 1 - step.depth), this.#terms(step.count));
    } else if (step.kind === 'void') {
      const [before, predecessorNumber] = [this.log, this.#predecessorNumber];
      this.#write(end + 1, this.#terms(step.count));
      const voided = this.#next - 1;
      [this.log, this.#predecessorNumber] = [before, predecessorNumber];
      this.#term += 1;
      this.#write(end + 1, [], { voidFrom: voided });
    } else if (step.kind === 'floor') {
      const index = Math.max(floorIndex, end - step.keep);
      const term = this.log[index - 1]?.term ?? 0;
      const lowestNumber =
        index < end
          ? Math.min(this.#predecessorNumber, ...this.log.slice(index).map(({ by }) => by))
          : this.#next;
      this.floor = { index, term, lowestNumber, durableNumber: this.#next - 1 };
    } else this.#move(step);
  }

  /**
   * Rewrites the entries of all but the last `spare` blocks as repair blocks, then deletes some of the old
   * blocks.
   */
  #move({ spare, atOnce, removed }: Extract<Step, { kind: 'move' }>): void {
    const upTo = this.#next - 1 - spare;
    for (let index = (this.floor?.index ?? 0) + 1; index <= this.log.length; index += 1) {
      const first = index;
      const terms: number[] = [];
      for (let one = this.log[index - 1]; one !== undefined && one.by <= upTo && terms.length < atOnce;) {
        terms.push(one.term);
        one = this.log[first - 1 + terms.length];
      }
      if (terms.length === 0) continue;
      this.#write(first, terms, { repairs: true });
      index += terms.length - 1;
    }
    if (this.#predecessorNumber <= upTo) this.#write(this.log.length + 1, [], { voidFrom: this.#next });
    this.blocks = this.blocks.filter(({ number }) => number > upTo || ((removed >> (number % 24)) & 1) === 0);
  }

  /** @param below - Set to recover as if the snapshot for the compaction point were lost. */
  classify(blocks: readonly FoundBlock[] = this.blocks, below: { index: 0; term: 0 } | null = null): Verdict {
    return recover({
      below,
      blocks,
      stray: 'none',
      hardState: { kind: 'found', hardState: { term: this.#term, votedFor: null } },
      markedNumber: this.#next - 1,
      floor: this.floor,
    });
  }

  #terms(count: number): number[] {
    return Array.from({ length: count }, () => this.#term);
  }

  #write(
    firstIndex: number,
    terms: readonly number[],
    { voidFrom = 0, repairs = false }: { readonly voidFrom?: number; readonly repairs?: boolean } = {},
  ): void {
    const number = this.#next;
    const runs = terms.map((term, i) => ({ term, firstIndex: firstIndex + i }));
    this.blocks.push({
      intact: true,
      number,
      firstIndex,
      entryCount: terms.length,
      runs: runs.filter(({ term }, i) => runs[i - 1]?.term !== term),
      predecessor: {
        number: this.#predecessorNumber,
        index: this.log.length,
        term: this.log.at(-1)?.term ?? 0,
      },
      hardStateTerm: this.#term,
      durableNumber: voidFrom > 0 ? voidFrom - 1 : number - 1,
      voidFrom,
      repairs,
    });
    const entries = terms.map((term) => ({ term, by: number }));
    const rest = repairs ? this.log.slice(firstIndex - 1 + terms.length) : [];
    this.log = [...this.log.slice(0, firstIndex - 1), ...entries, ...rest];
    this.logs.push(this.log.map(({ term }) => term));
    this.#predecessorNumber = number;
    this.#next += 1;
  }
}

function termsIn(verdict: Verdict, floorIndex: number): number[] | null {
  if (!('runs' in verdict)) return null;
  const terms: number[] = [];
  for (let index = floorIndex + 1; index <= verdict.lastIndex; index += 1) {
    terms.push(verdict.runs.filter(({ firstIndex }) => firstIndex <= index).at(-1)?.term ?? -1);
  }
  return terms;
}

function historyOf(steps: readonly Step[]): History {
  const history = new History();
  for (const one of steps) history.apply(one);
  return history;
}

const histories = fc.array(step, { minLength: 1, maxLength: 14 });

describe('a log whose entries were copied from old blocks to new ones, to free old files', () => {
  it('recovers completely, whichever of the old blocks still exist', async () => {
    await fc.assert(
      fc.property(histories, (steps) => {
        const history = historyOf(steps);
        const floorIndex = history.floor?.index ?? 0;
        const verdict = history.classify();
        expect(verdict.kind).toBe('clean');
        expect(termsIn(verdict, floorIndex)).toEqual(history.log.slice(floorIndex).map(({ term }) => term));
      }),
      { numRuns: runs(1000) },
    );
  });

  it('is missing no entries above the compaction point when its snapshot is lost', async () => {
    let checked = 0;
    await fc.assert(
      fc.property(histories, (steps) => {
        const history = historyOf(steps);
        const { floor, log } = history;
        if (floor === null || floor.index === 0) return;
        checked += 1;
        const verdict = history.classify(history.blocks, { index: 0, term: 0 });
        if (verdict.kind === 'clean') return;
        if (verdict.kind !== 'holes') throw new Error(`classified as ${verdict.kind}`);
        expect(verdict.holes.at(-1)?.to).toBeLessThanOrEqual(floor.index);
        expect(verdict.end).toMatchObject({ index: log.length, term: log.at(-1)?.term });
      }),
      { numRuns: runs(1000) },
    );
    expect(checked).toBeGreaterThan(100);
  });

  it('recovers only correct entries when any one of its remaining blocks is lost or corrupt', async () => {
    const kinds = new Set<string>();
    await fc.assert(
      fc.property(histories, fc.nat(), fc.boolean(), (steps, which, isGone) => {
        const history = historyOf(steps);
        const lost = history.blocks[which % Math.max(1, history.blocks.length)];
        if (lost === undefined) return;
        const found = history.blocks.flatMap((block): FoundBlock[] => {
          if (block !== lost) return [block];
          return isGone ? [] : [{ intact: false, number: block.number, torn: false }];
        });
        const floorIndex = history.floor?.index ?? 0;
        const verdict = history.classify(found);
        const terms = termsIn(verdict, floorIndex) ?? [];
        const expected = history.log.slice(floorIndex);
        kinds.add(verdict.kind);
        if (verdict.kind === 'tail-lost') {
          // The lost block may have truncated or voided the recovered entries, so any earlier state is
          // acceptable.
          const isLog = (log: readonly number[]): boolean =>
            terms.every((term, i) => log[floorIndex + i] === term);
          expect(history.logs.some(isLog)).toBe(true);
          return;
        }
        expect(terms).toEqual(expected.slice(0, terms.length).map(({ term }) => term));
        // The lost block's entries may still exist in the block they were moved from.
        if (verdict.kind !== 'holes') expect(terms).toHaveLength(expected.length);
        else {
          expect(verdict.end).toMatchObject({ index: history.log.length, term: history.log.at(-1)?.term });
          for (const { anchor } of verdict.holes)
            expect(history.log[anchor.index - 1]?.term).toBe(anchor.term);
        }
      }),
      { numRuns: runs(1000) },
    );
    expect([...kinds].sort()).toEqual(['clean', 'holes', 'tail-lost']);
  });
});
