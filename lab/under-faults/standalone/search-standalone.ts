import fc from 'fast-check';
import { realNow } from '../../sandbox/real-clock.ts';
import { type Fault, FaultFound, type FaultKind } from '../fault.ts';
import { QueryWaits, type Subject } from '../instance/subject.ts';
import type { ShrunkCommands } from '../replay.ts';
import { withConfirmedInvariant } from '../timers/confirm-invariant.ts';
import { runWritesTrial } from '../writes/writes-trial.ts';
import { runStandaloneTrial } from './standalone-trial.ts';
import type { Trial } from './trial.ts';

export interface StandaloneSearch {
  readonly subject: Subject;
  readonly commands: fc.Arbitrary<unknown>;
  /**
   * The fast-check arbitrary that generates queries for the state machine, or null if its `query` method is
   * not tested.
   */
  readonly queries: fc.Arbitrary<unknown> | null;
}

/** A bug found in a state machine without a cluster, and the smallest test case found that reproduces it. */
export interface StandaloneFailure extends ShrunkCommands {
  readonly fault: Fault;
  readonly trial: Trial;
  /** The fast-check seed that, together with `path` and `trimmed`, reproduces the failure. */
  readonly seed: number;
  /** Null if the case was only repeated. */
  readonly shrinks: number | null;
}

export interface StandaloneLimits {
  readonly seed: number;
  readonly runsMax: number;
  readonly timeMs: number;
  /** A fast-check counterexample path. If set, only that case is replayed. */
  readonly path?: string;
  /**
   * Fixed test cases to run before the randomly generated ones. If one fails, it is shrunk like a generated
   * case.
   */
  readonly examples?: readonly Trial[];
  /** True if the examples are known to pass. They then only keep their place in the replay paths. */
  readonly skipsExamples?: boolean;
}

/** Names one case of a search. See `StandaloneLimits`. */
type CasePath = Required<Pick<StandaloneLimits, 'seed' | 'path' | 'examples'>>;

const COMMANDS_MAX = 30;
/**
 * The maximum length of the long command sequences that are generated occasionally. They are needed because a
 * bug in a bounded structure, such as a list of the last 40 items, may show only once the structure is full.
 */
const COMMANDS_MANY = 120;
/** The maximum for a state machine with files, where a command costs a write in each of dozens of instances. */
const COMMANDS_ON_DISK = 10;
const MARK_MAX = 1_000;
/**
 * The extra time allowed for removing unneeded commands from a failing sequence (`trim`), as a fraction of
 * the search's time budget.
 */
const TRIM_TIME_SHARE = 0.5;

const FIRST_COMMANDS = 8;
const FIRST_SNAPSHOT_AFTER = 5;
const FIRST_QUERIES = 3;

/**
 * Builds a short test case that is run first and exposes most kinds of bug. If the state machine has a large
 * state and is slow to test, the time budget may allow only this one case.
 */
export function firstTrial({ commands, queries }: StandaloneSearch, seed: number): Trial {
  return {
    commands: fc.sample(commands, { numRuns: FIRST_COMMANDS, seed }),
    snapshotAfter: FIRST_SNAPSHOT_AFTER,
    queries: queries === null ? [] : fc.sample(queries, { numRuns: FIRST_QUERIES, seed }),
  };
}

/** Builds a test case of the greatest length with a late snapshot. A short search may draw no such case. */
export function longTrial(search: StandaloneSearch, seed: number): Trial {
  return {
    ...firstTrial(search, seed),
    commands: fc.sample(search.commands, { numRuns: COMMANDS_MANY, seed }),
    snapshotAfter: COMMANDS_MANY - FIRST_COMMANDS,
  };
}

/** Runs one test case on the state machine, without a cluster, and returns the bug that it finds, or null. */
export function faultOf(subject: Subject, trial: Trial): Promise<Fault | null> {
  if (trial.committed !== undefined) return faultOfCommitted(subject, trial);
  return withConfirmedInvariant(subject, () => faultWithCulprit(subject, trial));
}

/** The commands of a cluster have their timers fired in time from the start. */
async function faultOfCommitted(subject: Subject, trial: Trial): Promise<Fault | null> {
  [subject.committed, subject.stopsAtTimers] = [trial.committed ?? null, true];
  try {
    return await faultWithCulprit(subject, trial);
  } finally {
    [subject.committed, subject.stopsAtTimers] = [null, false];
  }
}

async function faultWithCulprit(subject: Subject, trial: Trial): Promise<Fault | null> {
  const fault = await runOnce(subject, trial);
  const mayBlameTimer = fault?.kind === 'invariant' && fault.steps !== undefined && !subject.logsWrites;
  if (!mayBlameTimer || subject.seeksCulprit) return fault;
  subject.seeksCulprit = true;
  return (await runOnce(subject, trial)) ?? fault;
}

async function runOnce(subject: Subject, trial: Trial): Promise<Fault | null> {
  try {
    await (subject.logsWrites ? runWritesTrial : runStandaloneTrial)(subject, trial);
    return null;
  } catch (error) {
    if (!(error instanceof FaultFound)) throw error;
    subject.externalState.onFault();
    return error.fault;
  } finally {
    await subject.releaseAll();
  }
}

/** Like `faultOf`, but errors get their stacks only in a second run of a case that has failed. */
async function quickFaultOf(subject: Subject, trial: Trial): Promise<Fault | null> {
  const fault = await faultWithoutStacks(subject, trial);
  if (fault === null) return null;
  const repeated = await faultOf(subject, trial);
  if (repeated !== null) return repeated;
  // The fault depends either on the missing stacks, which makes it none, or on state that the first run has changed.
  return (await faultWithoutStacks(subject, trial))?.message === fault.message ? null : fault;
}

function faultWithoutStacks(subject: Subject, trial: Trial): Promise<Fault | null> {
  subject.omitsStacks = true;
  return faultOf(subject, trial).finally(() => {
    subject.omitsStacks = false;
  });
}

/** Runs random command sequences on the state machine until one fails, and then shrinks that sequence. */
export async function searchStandalone(
  search: StandaloneSearch,
  { seed, runsMax, timeMs, path, examples = [], skipsExamples = false }: StandaloneLimits,
): Promise<{ readonly found: StandaloneFailure | null; readonly sequences: number }> {
  const { subject } = search;
  const untilMs = realNow() + timeMs * (1 + TRIM_TIME_SHARE);
  // While shrinking, accept a smaller sequence only if it exposes the same kind of bug as the first failure.
  let kind: FaultKind | null = null;
  let running: Promise<Fault | null> = Promise.resolve(null);
  let waits: QueryWaits | null = null;
  let skips = skipsExamples ? examples.length : 0;
  const property = fc.asyncProperty(sequencesOf(search), async (sequence) => {
    // Shrinking is of no use if the test starts again.
    if (waits !== null) return;
    skips -= 1;
    if (skips >= 0) return;
    running = (kind === null && subject.isDefined ? quickFaultOf : faultOf)(subject, trialOf(sequence));
    const fault = await running.catch((error: unknown) => {
      if (error instanceof QueryWaits) waits = error;
      throw error;
    });
    if (fault === null) return;
    kind ??= fault.kind;
    if (kind === fault.kind) throw new FaultFound(fault);
  });
  const details = await fc.check(property, {
    seed,
    numRuns: runsMax,
    interruptAfterTimeLimit: timeMs,
    markInterruptAsFailure: false,
    examples: examples.map((trial): [Sequence] => [sequenceOf(trial)]),
    ...(path === undefined ? {} : { path }),
  });
  // At its time limit, fast-check abandons the test case in progress, which may still have open files.
  await running.catch(() => {});
  const { numRuns, errorInstance: error, counterexample, counterexamplePath, numShrinks } = details;
  if (error === null || counterexample === null) return { found: null, sequences: numRuns };
  if (!(error instanceof FaultFound)) throw error;
  const trial = trialOf(counterexample[0]);
  const smallest = await trim(
    subject,
    trial,
    { trial, fault: error.fault, trimmed: 0n },
    { isSame: (fault) => fault.kind === error.fault.kind, isTimeLeft: () => realNow() < untilMs },
  );
  const found = { ...smallest, seed, path: counterexamplePath ?? '', shrinks: numShrinks };
  return { found, sequences: numRuns };
}

/**
 * Runs the one case to which an earlier `searchStandalone` has shrunk its failure. Returns null if that case passes, or
 * no longer exists because the arbitraries have changed.
 */
export async function repeatShrunk(
  search: StandaloneSearch,
  shrunk: ShrunkCommands & CasePath,
): Promise<StandaloneFailure | null> {
  const { seed, path, trimmed } = shrunk;
  const drawn = trialAt(search, shrunk);
  if (drawn === null) return null;
  const trial = withoutCommands(drawn, trimmed);
  const fault = await faultOf(search.subject, trial);
  return fault && { fault, trial, seed, path, trimmed, shrinks: null };
}

/** Returns the case at a counterexample path, or null if the arbitraries no longer have it. */
export function trialAt(search: StandaloneSearch, { seed, path, examples }: CasePath): Trial | null {
  try {
    // `fc.sample` would draw with another bias. A property that always fails yields the case at the path.
    const { counterexample } = fc.check(
      fc.property(sequencesOf(search), (_sequence: Sequence) => false),
      {
        seed,
        path,
        endOnFailure: true,
        examples: examples.map((one): [Sequence] => [sequenceOf(one)]),
      },
    );
    return counterexample && trialOf(counterexample[0]);
  } catch {
    return null;
  }
}

function sequencesOf({ subject, commands, queries }: StandaloneSearch): fc.Arbitrary<Sequence> {
  // Store the position at which to take the snapshot as a mark on the following command rather than as an
  // index, so that it stays with that command when shrinking removes others.
  const steps = fc.record({ command: commands, snapshots: fc.nat({ max: MARK_MAX }) });
  return fc.record({
    // Generate short command sequences about as often as long ones.
    steps: subject.hasFiles
      ? fc.array(steps, { minLength: 1, maxLength: COMMANDS_ON_DISK, size: 'max' })
      : fc.oneof(
          { weight: 6, arbitrary: fc.array(steps, { maxLength: 6 }) },
          { weight: 5, arbitrary: fc.array(steps, { minLength: 1, maxLength: COMMANDS_MAX, size: 'max' }) },
          {
            weight: 1,
            arbitrary: fc.array(steps, { minLength: COMMANDS_MAX, maxLength: COMMANDS_MANY, size: 'max' }),
          },
        ),
    queries:
      queries === null ? fc.constant<unknown[]>([]) : fc.array(queries, { minLength: 1, maxLength: 3 }),
  });
}

type Trimmed = Pick<StandaloneFailure, 'fault' | 'trial' | 'trimmed'>;

interface TrimLimits {
  /** Whether a smaller case still shows the same bug. */
  readonly isSame: (fault: Fault) => boolean;
  readonly isTimeLeft: () => boolean;
}

/**
 * Removes each command that is not needed to reproduce the failure. fast-check shrinks by halving and may
 * stop before the sequence is minimal.
 *
 * @param found - The smallest failing subset of `whole` so far.
 */
export async function trim(
  subject: Subject,
  whole: Trial,
  found: Trimmed,
  { isSame, isTimeLeft }: TrimLimits,
): Promise<Trimmed> {
  let smallest = found;
  for (let at = whole.commands.length - 1; at >= 0 && isTimeLeft(); at -= 1) {
    const trimmed = smallest.trimmed | (1n << BigInt(at));
    if (trimmed === smallest.trimmed) continue;
    const trial = withoutCommands(whole, trimmed);
    const fault = await faultOf(subject, trial).catch(() => null);
    if (fault !== null && isSame(fault)) smallest = { trial, fault, trimmed };
  }
  return smallest;
}

/** @param trimmed - See `ShrunkCommands`. */
export function withoutCommands(
  { commands, snapshotAfter, queries, committed }: Trial,
  trimmed: bigint,
): Trial {
  const isKept = (_item: unknown, at: number): boolean => ((trimmed >> BigInt(at)) & 1n) === 0n;
  return {
    commands: commands.filter(isKept),
    snapshotAfter: commands.slice(0, snapshotAfter).filter(isKept).length,
    queries,
    ...(committed && { committed: { ...committed, calls: committed.calls.filter(isKept) } }),
  };
}

interface Sequence {
  readonly steps: { command: unknown; snapshots: number }[];
  readonly queries: unknown[];
}

/**
 * Converts a command sequence generated by fast-check to a test case. The snapshot is taken before the command
 * with the highest mark, so every position is equally likely, or after the last command if all marks are low.
 */
function trialOf({ steps, queries }: Sequence): Trial {
  const highest = Math.max(MARK_MAX / 2, ...steps.map(({ snapshots }) => snapshots));
  const snapshotAfter = steps.findIndex(({ snapshots }) => snapshots === highest);
  return {
    commands: steps.map(({ command }) => command),
    snapshotAfter: snapshotAfter === -1 ? steps.length : snapshotAfter,
    queries,
  };
}

function sequenceOf({ commands, snapshotAfter, queries }: Trial): Sequence {
  const steps = commands.map((command, at) => ({
    command,
    snapshots: at === snapshotAfter ? MARK_MAX : 0,
  }));
  return { steps, queries: [...queries] };
}
