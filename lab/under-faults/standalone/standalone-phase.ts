import { realNow } from '../../sandbox/real-clock.ts';
import { describeStandaloneFailure } from '../describe-failure.ts';
import { type Fault, StateMachineAtFault } from '../fault.ts';
import { blameOutsideState } from '../outside-state.ts';
import { type ShrunkCommands, type StandaloneReplay, withShrunkCommands } from '../replay.ts';
import { RESUMED_UNTIL, SHRINK_UNTIL, STANDALONE_UNTIL, type TimeShares } from '../time-shares.ts';
import { withConfirmedInvariant } from '../timers/confirm-invariant.ts';
import { SEQUENCES } from '../warnings.ts';
import { LargeTablesRun } from '../writes/large-tables.ts';
import { LARGE_STATE_COMMANDS, LargeStateRun } from './large-state.ts';
import {
  faultOf,
  firstTrial,
  longTrial,
  repeatShrunk,
  type StandaloneFailure,
  type StandaloneSearch,
  searchStandalone,
  trialAt,
} from './search-standalone.ts';
import { SnapshotWalk } from './snapshot-walk.ts';
import type { Trial } from './trial.ts';

/** The long test case costs about as much as this many random ones. */
const LONG_CASE_COST = 6;
/** The number of snapshot walks, and their number once one of them has met a suspect. */
const WALKS = 4;
const WALKS_WITH_SUSPECT = 30;
/** The fractions of the time budget for the snapshot walks, and for growing a large state. */
const WALKS_SHARE = 0.08;
const GROWTH_SHARE = 0.1;
/** The counterexample path, which is fast-check's name for a test case, of the first case that it runs. */
const FIRST_PATH = '0';

/** Runs the searches that need no cluster. Each method throws `StateMachineAtFault` if it finds a bug. */
export class StandalonePhase {
  /** The number of random sequences so far. */
  sequences = 0;
  readonly #search: StandaloneSearch;
  readonly #time: TimeShares;
  readonly #complete: (replay: string) => string;

  /** @param complete - Adds the fingerprint and the release to a replay string. */
  constructor(search: StandaloneSearch, time: TimeShares, complete: (replay: string) => string) {
    this.#complete = complete;
    this.#search = search;
    this.#time = time;
  }

  async run(seed: number, sequencesMax: number): Promise<void> {
    const { hasFiles, isDefined } = this.#search.subject;
    await this.#searchSequences(seed, sequencesMax);
    // A comparison cannot be interrupted, so the others run only if the search has shown that there is time.
    if (this.sequences < LONG_CASE_COST) return;
    if (!hasFiles) await this.#check(longTrial(this.#search, seed), seed, `long:${seed}`);
    if (!hasFiles && !isDefined) await this.#walkSeveral(seed);
    await this.#growState(seed, LARGE_STATE_COMMANDS, this.#time.allow(GROWTH_SHARE));
  }

  /** Continues the random sequences that `run` had no time for, if the clusters have left some. */
  async resume(seed: number): Promise<void> {
    const timeMs = this.#time.remainingMs(RESUMED_UNTIL);
    if (this.sequences >= SEQUENCES || timeMs === 0 || this.#search.subject.hasFiles) return;
    const { found, sequences } = await searchStandalone(this.#search, {
      seed,
      runsMax: SEQUENCES - this.sequences,
      timeMs,
      examples: [firstTrial(this.#search, seed)],
      path: String(this.sequences),
    });
    this.sequences += sequences;
    if (found !== null) this.#reportDrawn(found);
  }

  async replay(replay: StandaloneReplay): Promise<void> {
    const { seed, shrunk } = replay;
    if (replay.kind === 'alone') return this.#replaySequence(replay);
    if (replay.kind === 'long')
      return this.#check(longTrial(this.#search, seed), seed, `long:${seed}`, shrunk);
    // The first test case finds the fields that are specific to a replica, which the comparisons must ignore.
    await faultOf(this.#search.subject, firstTrial(this.#search, seed));
    if (replay.kind === 'large') await this.#growState(seed, replay.count, () => true, shrunk === null);
    else await this.#walk(seed, () => true, shrunk);
  }

  async #replaySequence({
    seed,
    path,
    shrunk,
    fingerprint,
  }: StandaloneReplay & { path: string }): Promise<void> {
    const at = { seed, path, examples: [firstTrial(this.#search, seed)] };
    const found = shrunk && (await repeatShrunk(this.#search, { ...shrunk, ...at }));
    if (found !== null) this.#reportDrawn(found);
    const drawn = trialAt(this.#search, at);
    // Other arbitraries may lack the path. The fingerprint then causes a warning, in the place of fast-check's error.
    if (drawn === null && fingerprint !== null) return;
    await this.#searchSequences(seed, SEQUENCES, path);
    // That search may have had no time even for its first case.
    const fault = drawn && (await faultOf(this.#search.subject, drawn));
    if (drawn && fault) this.#reportDrawn({ ...unshrunk(fault, drawn, seed), path });
  }

  async #searchSequences(seed: number, runsMax: number, path?: string): Promise<void> {
    const { subject } = this.#search;
    const first = firstTrial(this.#search, seed);
    // The first test case ignores the time budget, because otherwise a slow machine could pass without
    // testing the state machine on its own at all.
    const fault = path === undefined ? await faultOf(subject, first) : null;
    const { found: smallest, sequences } = await searchStandalone(this.#search, {
      seed,
      runsMax,
      timeMs: this.#time.remainingMs(path === undefined ? STANDALONE_UNTIL : SHRINK_UNTIL),
      examples: [first],
      skipsExamples: subject.hasFiles && path === undefined && fault === null,
      ...(path === undefined ? {} : { path }),
    });
    this.sequences += Math.max(1, sequences);
    const found = smallest ?? (fault && unshrunk(fault, first, seed));
    if (found !== null) this.#reportDrawn(found);
  }

  /** Runs one test case, and shrinks it if it fails. If the smaller case that `shrunk` records still fails, only that runs. */
  async #check(
    trial: Trial,
    seed: number,
    drawn: string,
    shrunk: ShrunkCommands | null = null,
  ): Promise<void> {
    const examples = [trial];
    const repeated = shrunk && (await repeatShrunk(this.#search, { ...shrunk, seed, examples }));
    if (repeated !== null) this.#report(repeated, withShrunkCommands(drawn, repeated));
    const fault = await faultOf(this.#search.subject, trial);
    if (fault === null) return;
    const timeMs = this.#time.remainingMs(SHRINK_UNTIL) / 2;
    const found =
      (await searchStandalone(this.#search, { seed, runsMax: 1, timeMs, examples })).found ??
      unshrunk(fault, trial, seed);
    this.#report(found, withShrunkCommands(drawn, found));
  }

  async #walkSeveral(seed: number): Promise<void> {
    const hasTime = this.#time.allow(WALKS_SHARE);
    let count = WALKS;
    for (let walk = 0; walk < count && hasTime(); walk += 1)
      if (await this.#walk(seed + walk, hasTime)) count = WALKS_WITH_SUSPECT;
  }

  /** @returns Whether the walk has met a suspect. */
  async #walk(seed: number, hasTime: () => boolean, shrunk: ShrunkCommands | null = null): Promise<boolean> {
    const walk = new SnapshotWalk(this.#search, seed);
    const lead = await walk.findLead(hasTime);
    if (lead !== null) await this.#check(lead, seed, `walk:${seed}`, shrunk);
    return walk.hasMetSuspect;
  }

  /** Shrinks a failure by a binary search for its length, because the usual shrinking would take too long. */
  async #growState(seed: number, count: number, mayGrow: () => boolean, mayShrink = true): Promise<void> {
    const beganAt = realNow();
    const { fault, trial } = await this.#growOnce(seed, count, mayGrow);
    if (fault === null) return;
    const runMs = realNow() - beganAt;
    let smallest = unshrunk(fault, trial, seed);
    let passing = 0;
    let shrinks = 0;
    while (
      mayShrink &&
      smallest.trial.snapshotAfter - passing > 1 &&
      this.#time.remainingMs(SHRINK_UNTIL) > runMs
    ) {
      const middle = Math.floor((passing + smallest.trial.snapshotAfter) / 2);
      const { fault: found, trial: shorter } = await this.#growOnce(seed, middle, () => true);
      if (found?.kind !== fault.kind) passing = middle;
      else smallest = { ...smallest, fault: found, trial: shorter, shrinks: ++shrinks };
    }
    this.#report(
      smallest,
      withShrunkCommands(`large:${seed}:${smallest.trial.snapshotAfter}`, { path: '', trimmed: 0n }),
    );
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

  /** Reports a failure of a random sequence. */
  #reportDrawn(found: StandaloneFailure): never {
    this.#report(found, withShrunkCommands(`alone:${found.seed}:${found.path}`, { ...found, path: '' }));
  }

  #report(failure: StandaloneFailure, replay: string): never {
    const fault = blameOutsideState(this.#search.subject, failure.fault);
    const text = describeStandaloneFailure(
      { ...failure, fault },
      { sequences: this.sequences, clusters: 0 },
      this.#complete(replay),
    );
    throw new StateMachineAtFault(text, fault.kind);
  }
}

function unshrunk(fault: Fault, trial: Trial, seed: number): StandaloneFailure {
  return { fault, trial, seed, path: FIRST_PATH, trimmed: 0n, shrinks: 0 };
}
