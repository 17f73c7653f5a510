import { type Budget, GROWTH_UNTIL, SEARCH_UNTIL, SEQUENCES_UNTIL, WALKS_UNTIL } from '../budget.ts';
import { describeStandaloneFailure } from '../describe-failure.ts';
import type { Arbitraries } from '../draws.ts';
import { type Fault, StateMachineAtFault } from '../fault.ts';
import { blameOutsideState } from '../outside-state.ts';
import { type StandaloneReplay, withShrunkCommands } from '../replay.ts';
import { withConfirmedInvariant } from '../timers/confirm-invariant.ts';
import { LargeTablesRun } from '../writes/large-tables.ts';
import { longTrial, sequenceTrial } from './draw-trials.ts';
import { LARGE_STATE_COMMANDS, LARGE_STATE_COMMANDS_ON_DISK, LargeStateRun } from './large-state.ts';
import { faultOf, quickFaultOf } from './run-trial.ts';
import { repeatShrunk, type StandaloneFailure, shrink } from './shrink.ts';
import { SnapshotWalk } from './snapshot-walk.ts';
import type { Trial } from './trial.ts';

/** The number of snapshot walks, and their number once one of them has met a suspect. */
const WALKS = 4;
const WALKS_WITH_SUSPECT = 30;
/** A command of a large state runs on few instances, so it counts as this much of a command in a sequence. */
const LARGE_COMMAND_COST = 0.1;
/** A sequence counts as one more for each so many bytes of its commands, results and final state. */
const SEQUENCE_BYTES = 20_000;
/** The long case and the walks are left out if the values are so large that fewer sequences have used up the work. */
const SEQUENCES_BEFORE_LONG = 10;

/** Runs the searches that need no cluster. Each method throws `StateMachineAtFault` if it finds a bug. */
export class StandalonePhase {
  /** The number of random sequences so far. */
  sequences = 0;
  /** Their work, in sequences of the usual size. */
  work = 0;
  readonly #search: Arbitraries;
  readonly #budget: Budget;
  readonly #complete: (replay: string) => string;

  /** @param complete - Adds the fingerprint and the release to a replay string. */
  constructor(search: Arbitraries, budget: Budget, complete: (replay: string) => string) {
    this.#complete = complete;
    this.#search = search;
    this.#budget = budget;
  }

  async run(seed: number): Promise<void> {
    const { hasFiles, isDefined } = this.#search.subject;
    const budget = this.#budget;
    // The search starts again if its queries turn out to wait.
    [this.sequences, this.work] = [0, 0];
    await this.runSequences(seed, 1, () => true);
    await this.runSequences(seed, budget.sequencesMin(hasFiles), budget.until(SEARCH_UNTIL));
    await this.runSequences(seed, budget.sequences(hasFiles), budget.until(SEQUENCES_UNTIL));
    if (budget.isBrief || !budget.until(SEARCH_UNTIL)()) return;
    const hasLongCases = !hasFiles && this.sequences >= SEQUENCES_BEFORE_LONG;
    if (hasLongCases) await this.#check(longTrial(this.#search, seed), `long:${seed}`);
    if (hasLongCases && !isDefined) await this.#walkSeveral(seed);
    const count = hasFiles ? LARGE_STATE_COMMANDS_ON_DISK : LARGE_STATE_COMMANDS;
    await this.#growState(seed, count, budget.until(GROWTH_UNTIL));
  }

  /** Runs further random sequences, until they have done the work of `count` in all. */
  async runSequences(seed: number, count: number, mayContinue: () => boolean): Promise<void> {
    const { subject } = this.#search;
    while (this.work < count && mayContinue()) {
      const [number, bytes] = [this.sequences++, subject.bytesHandled];
      await this.#check(sequenceTrial(this.#search, seed, number), `alone:${seed}:${number}`);
      this.work += 1 + Math.floor((subject.bytesHandled - bytes) / SEQUENCE_BYTES);
    }
  }

  async replay(replay: StandaloneReplay): Promise<void> {
    const { seed, shrunk } = replay;
    const search = this.#search;
    if (replay.kind === 'long') return this.#check(longTrial(search, seed), `long:${seed}`, shrunk);
    if (replay.kind === 'alone') {
      this.sequences = 1;
      return this.#check(
        sequenceTrial(search, seed, replay.number),
        `alone:${seed}:${replay.number}`,
        shrunk,
      );
    }
    // The first test case finds the fields that are specific to a replica, which the comparisons must ignore.
    await faultOf(search.subject, sequenceTrial(search, seed, 0));
    if (replay.kind === 'large') await this.#growState(seed, replay.count, () => true, shrunk === null);
    else await this.#walk(seed, () => true, shrunk);
  }

  /** Runs one test case, and shrinks it if it fails. If the smaller case that `shrunk` records still fails, only that runs. */
  async #check(trial: Trial, drawn: string, shrunk: bigint | null = null): Promise<void> {
    const search = this.#search;
    const repeated = shrunk === null ? null : await repeatShrunk(search, trial, shrunk);
    if (repeated !== null) this.#report(repeated, drawn);
    const fault = await (search.subject.isDefined ? quickFaultOf : faultOf)(search.subject, trial);
    if (fault !== null) this.#report(await shrink(search, this.#budget, { fault, trial }), drawn);
  }

  async #walkSeveral(seed: number): Promise<void> {
    const hasTime = this.#budget.until(WALKS_UNTIL);
    let count = WALKS;
    for (let walk = 0; walk < count && hasTime(); walk += 1)
      if (await this.#walk(seed + walk, hasTime)) count = WALKS_WITH_SUSPECT;
  }

  /** @returns Whether the walk has met a suspect. */
  async #walk(seed: number, hasTime: () => boolean, shrunk: bigint | null = null): Promise<boolean> {
    const walk = new SnapshotWalk(this.#search, seed);
    const lead = await walk.findLead(hasTime);
    if (lead !== null) await this.#check(lead, `walk:${seed}`, shrunk);
    return walk.hasMetSuspect;
  }

  /** Shrinks a failure by a binary search for its length, because the usual shrinking would take too long. */
  async #growState(seed: number, count: number, mayGrow: () => boolean, mayShrink = true): Promise<void> {
    const { fault, trial } = await this.#growOnce(seed, count, mayGrow);
    if (fault === null) return;
    let smallest = { fault, trial, shrunk: 0n };
    let passing = 0;
    while (mayShrink && smallest.trial.snapshotAfter - passing > 1 && this.#budget.mayShrink()) {
      const middle = Math.floor((passing + smallest.trial.snapshotAfter) / 2);
      const { fault: found, trial: shorter } = await this.#growOnce(seed, middle, () => true);
      this.#budget.spend(middle * LARGE_COMMAND_COST);
      if (found?.kind !== fault.kind) passing = middle;
      else smallest = { ...smallest, fault: found, trial: shorter };
    }
    this.#report(smallest, `large:${seed}:${smallest.trial.snapshotAfter}`);
  }

  /** A run that confirms a failure has the length of the first, whatever the time. */
  async #growOnce(
    seed: number,
    count: number,
    mayGrow: () => boolean,
  ): Promise<{ readonly fault: Fault | null; readonly trial: Trial }> {
    const { subject } = this.#search;
    const Run = subject.logsWrites ? LargeTablesRun : LargeStateRun;
    const first = new Run(this.#search, seed);
    let last: typeof first | null = null;
    const fault = await withConfirmedInvariant(subject, () => {
      last = last === null ? first : new Run(this.#search, seed);
      return last === first ? first.faultWithin(count, mayGrow) : last.faultWithin(first.trial.snapshotAfter);
    });
    return { fault, trial: (last ?? first).trial };
  }

  #report(failure: StandaloneFailure, drawn: string): never {
    const fault = blameOutsideState(this.#search.subject, failure.fault);
    const text = describeStandaloneFailure(
      { ...failure, fault },
      { sequences: this.sequences, clusters: 0 },
      this.#complete(withShrunkCommands(drawn, failure.shrunk)),
    );
    throw new StateMachineAtFault(text, fault.kind);
  }
}
