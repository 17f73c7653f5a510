import { type DefinedHooks, definedHooksOf } from '../../../../../src/definition/replica/plugin/internals.ts';
import { internalHooks } from '../../../../../src/definition/replica/plugin/plugin.ts';
import { hooks } from '../../../../../src/node/base/state-machine.ts';
import type { Index } from '../../../../../src/raft/log/entry.ts';
import type { Checker } from '../../../../worlds/checkers/checker.ts';
import type { CheckedLedger } from '../checked-ledger.ts';
import { VIEWS, type ViewName } from '../ledger.ts';
import { StaleWatches } from './stale-watches.ts';

export const VIEW_NAMES = Object.keys(VIEWS) as ViewName[];

/** A view has the result `text` from the entry `from` on. */
interface Period {
  readonly from: Index;
  readonly text: string;
}

/** A run of a view whose replica takes its result to be current. */
interface CurrentRun {
  readonly view: ViewName;
  readonly text: string;
}

/** What the checker knows of one loop over a watch. */
export interface CheckedViewer {
  readonly view: ViewName;
  readonly place: string;
  /** The lowest index whose state may give the next value. */
  indexMin: Index;
  text: string | null;
}

/**
 * Records the result of each view at each committed entry, from the model of the first replica that applies it. Every value of a
 * watch must be one of those, in their order.
 *
 * A later write would hide a missed one from the viewers. So the checker also compares, after each entry, the results that a
 * replica takes to be current.
 */
export class WatchChecker implements Checker {
  readonly name = 'watches';
  readonly property =
    'A watch begins with a linearizable read, yields changed results of later states, and reaches the latest or ends (docs/reference/definitions.md#watches).';
  hasExamined = false;
  readonly report: (message: string) => void;
  readonly stale: StaleWatches = new StaleWatches((message) => this.report(message));
  readonly #periods = new Map<ViewName, Period[]>(VIEW_NAMES.map((name) => [name, []]));
  readonly #currentRuns = new WeakMap<CheckedLedger, Set<CurrentRun>>();
  #highestIndex: Index = 0;

  constructor(report: (checker: string, message: string) => void) {
    this.report = (message) => report(this.name, message);
  }

  /** Follows the runs of watched queries on a ledger that no node has yet. */
  follow(ledger: CheckedLedger): void {
    const runs = new Set<CurrentRun>();
    const inner = definedHooksOf(ledger[hooks]) as DefinedHooks;
    const track: DefinedHooks['track'] = (query, onStale) => {
      const reads = inner.track(query, () => {
        runs.delete(run);
        onStale();
      });
      const view = ledger.lastInput as ViewName;
      const run = { view, text: ledger.viewOfModel(view) };
      const release = (): void => {
        runs.delete(run);
        reads.release();
      };
      runs.add(run);
      return { memoryBytes: reads.memoryBytes, release };
    };
    this.#currentRuns.set(ledger, runs);
    Object.assign(ledger[hooks], internalHooks({ ...inner, track }));
  }

  onApplied(replica: string, ledger: CheckedLedger, index: Index): void {
    if (index > this.#highestIndex) this.#record(ledger, index);
    for (const { view, text } of this.#currentRuns.get(ledger) ?? []) {
      const expected = this.#periods.get(view)?.findLast(({ from }) => from <= index)?.text;
      if (text !== expected)
        this.report(
          `after entry ${index}, ${replica} takes ${text} for the view ${view}, but that has become ${expected}`,
        );
    }
  }

  /** Any entry that is applied somewhere is committed, so a linearizable read that begins now reflects it. */
  newViewer(view: ViewName, place: string): CheckedViewer {
    return { view, place, indexMin: this.#highestIndex, text: null };
  }

  onValue(viewer: CheckedViewer, value: unknown): void {
    const { view, place, indexMin } = viewer;
    const text = JSON.stringify(value);
    const periods = this.#periods.get(view) ?? [];
    const at = periods.findIndex(
      (period, position) => period.text === text && (periods[position + 1]?.from ?? Infinity) > indexMin,
    );
    const what = `the ${viewer.text === null ? 'first' : 'next'} value of the view ${view} on ${place}`;
    if (text === viewer.text) this.report(`${what} repeats ${text}`);
    else if (at < 0) this.report(`${what} is ${text}, which no state from entry ${indexMin} on gives`);
    if (!Object.isFrozen(value)) this.report(`${what} is not frozen`);
    this.hasExamined = true;
    viewer.indexMin = Math.max(indexMin, periods[at]?.from ?? 0);
    viewer.text = text;
  }

  isCurrent({ view, text }: CheckedViewer): boolean {
    return this.#periods.get(view)?.at(-1)?.text === text;
  }

  #record(ledger: CheckedLedger, index: Index): void {
    this.#highestIndex = index;
    for (const [view, periods] of this.#periods) {
      const text = ledger.viewOfModel(view);
      if (periods.at(-1)?.text !== text) periods.push({ from: index, text });
    }
  }
}
