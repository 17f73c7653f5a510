import type * as fc from 'fast-check';
import { SKIPPED } from '../calls/drawn-call.ts';
import { type Arbitraries, Draws } from '../draws.ts';
import { describeDivergence, type Fault, FaultFound, fail } from '../fault.ts';
import { Instance } from '../instance/instance.ts';
import { createModelCheck, describeCommand } from '../instance/reference.ts';
import type { Subject } from '../instance/subject.ts';
import { sample } from '../sample.ts';
import { drawBursts, type GrowthStep, rowCountOf } from './bursts.ts';
import { FirstRun } from './first-run.ts';
import { InvariantWork } from './invariant-work.ts';
import { relatedQueries } from './related-queries.ts';
import { lateSnapshotAdvice } from './snapshot-checks.ts';
import { haveDifferentPrivateStates } from './snapshot-walk.ts';
import { failNondeterministic } from './standalone-trial.ts';
import type { Trial } from './trial.ts';
import { type View, Views } from './views.ts';

/**
 * The number of commands before the snapshot. It is a prime, because after a round
 * number a periodic cleanup has just run, and a restore that forgets its counter does no harm.
 */
export const LARGE_STATE_COMMANDS = 4_999;
/** That number for a state machine with files. */
export const LARGE_STATE_COMMANDS_ON_DISK = 499;
/** The commands after the snapshot, as a fraction of those before it. */
const TAIL_SHARE = 0.05;
/** That fraction if the restore has changed the private state. */
const SUSPECT_TAIL_SHARE = 0.3;
export const QUERIES = 20;
/** Each stretch of this many commands leaves out other kinds of command. */
export const STRETCH = 250;
/** The growth ends once the commands and results add up to this size. A result may show the whole state. */
export const GROWTH_BYTES_MAX = 2_000_000;

/**
 * Looks for bugs that need a large state, such as a full cache or a snapshot of several chunks. One instance
 * applies thousands of commands, another repeats them, and two that restore its snapshot continue beside it.
 * Reading a whole state is slow, so the states are compared only at the restore and at the end.
 */
export class LargeStateRun {
  readonly #subject: Subject;
  readonly #source: Generator<GrowthStep, never, number>;
  readonly #work: InvariantWork;
  /** Whether the last command may have deleted the rows of a burst. */
  #endsBurst = false;
  readonly #queryArbitrary: fc.Arbitrary<unknown> | null;
  #queries: unknown[];
  readonly #run: FirstRun;
  readonly #original: Instance;
  readonly #checkAgainstModel: (command: Uint8Array, text: string) => void;
  readonly #commands: unknown[] = [];
  readonly #results: string[] = [];
  #snapshotAfter = 0;

  constructor(arbitraries: Arbitraries, seed: number) {
    const { subject, queries } = arbitraries;
    this.#subject = subject;
    this.#source = draw(arbitraries, seed);
    this.#work = new InvariantWork(STRETCH);
    this.#queries = queries === null ? [] : sample(queries, QUERIES, seed);
    this.#queryArbitrary = queries;
    this.#run = new FirstRun(subject, { findsCulprit: false });
    this.#original = this.#run.instance;
    this.#checkAgainstModel = createModelCheck(subject);
  }

  /** The commands so far. With the same seed, `snapshotAfter` as the count repeats the run. */
  get trial(): Trial {
    return {
      seed: 0,
      pauses: [],
      commands: this.#commands,
      snapshotAfter: this.#snapshotAfter,
      queries: this.#queries,
    };
  }

  /** Grows the state by `count` commands, or for as long as `mayGrow` allows, and returns the bug that it finds. */
  async faultWithin(count: number, mayGrow: () => boolean = () => true): Promise<Fault | null> {
    try {
      await this.#run.steps.explain(() => this.#growAndCheck(count, mayGrow));
      return null;
    } catch (error) {
      if (error instanceof FaultFound) return error.fault;
      throw error;
    } finally {
      await this.#subject.releaseAll();
    }
  }

  async #growAndCheck(count: number, mayGrow: () => boolean): Promise<void> {
    this.#subject.beginCase();
    const bytesMax = this.#subject.bytesHandled + GROWTH_BYTES_MAX;
    while (this.#snapshotAfter < count && this.#subject.bytesHandled < bytesMax && mayGrow()) {
      this.#snapshotAfter += 1;
      await this.#applyNext();
      await this.#checkIfDue();
    }
    await this.#checkInvariant();
    const queries = await Promise.all(this.#queries.map((query) => this.#original.resolve(query)));
    this.#queries = queries.filter((query) => query !== SKIPPED);
    if (this.#queryArbitrary !== null)
      this.#queries.push(...relatedQueries(this.#queryArbitrary, this.trial));
    const view = await this.#views.of(this.#original);
    const replayed = await this.#checkReplay(view);
    if (this.#original.hasSnapshots) await this.#checkSnapshot(view, replayed);
    this.#subject.endCase();
  }

  /** Returns null if the command is skipped. */
  async #applyNext(): Promise<{ readonly bytes: Uint8Array; readonly text: string } | null> {
    const [command, pause, endsBurst = false] = this.#source.next(rowCountOf(this.#original.machine)).value;
    this.#endsBurst = endsBurst;
    this.#commands.push(command);
    const bytes = await this.#run.next(command, pause);
    if (bytes === null) return null;
    const outcome = await this.#original.apply(bytes).catch((error: unknown) => this.#run.failThrown(error));
    const { text } = outcome;
    this.#subject.count(bytes, outcome);
    this.#checkAgainstModel(bytes, text);
    this.#results.push(text);
    return { bytes, text };
  }

  #checkIfDue(): Promise<void> {
    const check = (): Promise<void> => this.#checkInvariant();
    return this.#work.checkIfDue(this.#original.machine, this.#commands.length, this.#endsBurst, check);
  }

  async #checkInvariant(): Promise<void> {
    await this.#original.ready;
    const broken = await this.#subject.awaitInvariant(this.#original);
    if (broken !== null) this.#run.failInvariant(broken, `${this.#run.commands.length} commands`);
  }

  /** Returns a second instance, which has applied the same commands with the same results. */
  async #checkReplay(view: View): Promise<Instance> {
    const again = new Instance(this.#subject, 2);
    for (const [at, bytes] of this.#run.commands.entries()) {
      if ((await again.attempt(bytes)).text !== this.#results[at])
        this.#failNondeterministic(again, `the result of apply(${describeCommand(this.#subject, bytes)})`);
    }
    const part = await this.#difference(view, again);
    if (part !== null) this.#failNondeterministic(again, part);
    return again;
  }

  /** @param used - Has a large state of its own, which a restore must replace. */
  async #checkSnapshot(view: View, used: Instance): Promise<void> {
    const content = await this.#original.snapshot()();
    const readLate = this.#original.snapshot();
    const restored = await this.#restored(content, 6);
    const lost = await this.#difference(view, restored);
    if (lost !== null)
      fail('snapshot-forgets', `${this.#label} does not restore ${lost}`, describeDivergence(lost));
    await used.restore(content, this.#run.countAmong(this.#snapshotAfter));
    const kept = await this.#difference(view, used);
    if (kept !== null)
      fail('restore-keeps', `restore() keeps part of the previous state: ${kept}`, describeDivergence(kept));
    await this.#checkTail(restored, await this.#restored(content, 7));
    const late = await readLate();
    const mixed = late.equals(content) ? null : await this.#difference(view, await this.#restored(late, 8));
    if (mixed !== null) fail('snapshot-late', `${this.#label} ${lateSnapshotAdvice(content, mixed)}`);
  }

  /** @param control - Has restored the same snapshot. If it differs too, the snapshot is not the cause. */
  async #checkTail(restored: Instance, control: Instance): Promise<void> {
    const { hasFiles, isDefined } = this.#subject;
    const isSuspect = !hasFiles && !isDefined && haveDifferentPrivateStates(this.#original, restored);
    const count = this.#snapshotAfter * (1 + (isSuspect ? SUSPECT_TAIL_SHARE : TAIL_SHARE));
    while (this.#commands.length < count) {
      const applied = await this.#applyNext();
      if (applied === null) continue;
      await this.#checkIfDue();
      const { bytes, text } = applied;
      const [found, again] = [await restored.attempt(bytes), await control.attempt(bytes)];
      if (found.text === text && again.text === text) continue;
      const call = `apply(${describeCommand(this.#subject, bytes)})`;
      if (found.text !== again.text) this.#failNondeterministic(control, `the result of ${call}`);
      this.#failAfterRestore(`${call} returned ${found.text} instead of ${text}`);
    }
    await this.#checkInvariant();
    const view = await this.#views.of(restored);
    const part = await this.#difference(view, this.#original);
    if (part === null) return;
    if ((await this.#difference(view, control)) !== null) this.#failNondeterministic(control, part);
    this.#failAfterRestore(`${part} differs at the end`);
  }

  async #restored(content: Uint8Array, number: number): Promise<Instance> {
    const instance = new Instance(this.#subject, number);
    await instance.restore(content, this.#run.countAmong(this.#snapshotAfter));
    return instance;
  }

  async #difference(expected: View, instance: Instance): Promise<string | null> {
    return this.#views.differenceBetween(await this.#views.of(instance), expected);
  }

  get #views(): Views {
    return new Views(this.#subject, this.#queries);
  }

  get #label(): string {
    return `a snapshot after ${this.#snapshotAfter} commands`;
  }

  #failAfterRestore(what: string): never {
    fail('snapshot-forgets', `${this.#label} does not restore the entire state: afterwards, ${what}`, what);
  }

  #failNondeterministic(other: Instance, part: string): never {
    failNondeterministic(this.#subject, this.#original, other, describeDivergence(part));
  }
}

/** Returns the values that a run of `count` commands draws, up to the end of its shortest tail. */
export function largeTrial(arbitraries: Arbitraries, seed: number, count: number): Trial {
  const { queries } = arbitraries;
  const source = draw(arbitraries, seed);
  return {
    seed,
    commands: Array.from({ length: Math.ceil(count * (1 + TAIL_SHARE)) }, () => source.next(0).value[0]),
    pauses: [],
    snapshotAfter: count,
    queries: queries === null ? [] : sample(queries, QUERIES, seed),
  };
}

/** Yields the commands of a large state, with their pauses. Pass `next` the number of rows that the state has. */
export function* draw(arbitraries: Arbitraries, seed: number): Generator<GrowthStep, never, number> {
  for (let stretch = 0; ; stretch += 1) {
    const draws = new Draws(arbitraries, seed, `stretch ${stretch}`, { isUnbiased: true });
    for (let count = 0; count < STRETCH; count += 1) yield [draws.command().value, draws.pause()];
    if (stretch === 0 && arbitraries.subject.isDefined) yield* drawBursts(arbitraries, seed);
  }
}
