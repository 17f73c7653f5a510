import { closureVariables, privateFields } from '../../../support/hidden-state.ts';
import { inspectContent } from '../../../support/revealed.ts';
import type { Arbitraries } from '../draws.ts';
import { FaultFound } from '../fault.ts';
import { Instance } from '../instance/instance.ts';
import { findQueryDifference, haveDifferentDigests } from '../instance/reference.ts';
import type { Subject } from '../instance/subject.ts';
import { sample } from '../sample.ts';
import { longTrial } from './draw-trials.ts';
import { encode, stepsOf, type Trial, type TrialStep } from './trial.ts';

/** The walk restores a snapshot after every so many commands, unless it is following a suspect. */
const RESTORE_EVERY = 10;
/** A suspect is followed for this many commands, each with `QUERIES_PER_COMMAND` new queries. */
const FOLLOWED_FOR = 40;
const QUERIES_PER_COMMAND = 5;

/**
 * Walks through one sequence of commands in search of a position at which a snapshot goes wrong. A random test
 * case has one snapshot and three queries, and so often misses it.
 *
 * - It reads a snapshot before and after each command. Different bytes suggest that an item changed in place.
 * - It compares the private state of a restored instance with the original's. If they differ, that instance
 *   is a *suspect*, which gets many queries and the following commands.
 *
 * Neither difference is a bug by itself, because a snapshot may hold its date, and a private field a cache. So
 * the walk only proposes a test case, which the usual checks judge.
 */
export class SnapshotWalk {
  /** Whether the private state has differed after a restore, which makes further walks worthwhile. */
  hasMetSuspect = false;
  readonly #search: Arbitraries;
  readonly #subject: Subject;
  readonly #seed: number;
  readonly #original: Instance;
  readonly #drawn: Trial;
  /** The number of commands so far. */
  #count = 0;
  #suspect: { readonly instance: Instance; readonly restoredAfter: number } | null = null;

  constructor(search: Arbitraries, seed: number) {
    this.#search = search;
    this.#subject = search.subject;
    this.#seed = seed;
    this.#drawn = longTrial(search, seed);
    this.#original = new Instance(search.subject, 1);
  }

  /** Returns a test case that is likely to fail, or null. */
  async findLead(hasTime: () => boolean): Promise<Trial | null> {
    await this.#original.ready;
    if (!this.#original.hasSnapshots) return null;
    for (const [position, step] of stepsOf(this.#drawn).entries()) {
      if (!hasTime()) break;
      this.#count += 1;
      const lead = await this.#step(step, position).catch((error: unknown) => {
        if (error instanceof FaultFound) return this.#trial(position);
        throw error;
      });
      if (lead !== null) return lead;
    }
    return null;
  }

  async #step(step: TrialStep, position: number): Promise<Trial | null> {
    const bytes = encode(this.#subject, ...step);
    const content = await this.#original.snapshot()();
    if (position % RESTORE_EVERY === 0) await this.#chooseSuspect(content, position);
    const readLate = this.#original.snapshot();
    const { text } = await this.#original.attempt(bytes);
    if (!(await readLate()).equals(content) && (await this.#repeatsItsBytes())) return this.#trial(position);
    if (this.#suspect === null) return null;
    const { instance, restoredAfter } = this.#suspect;
    const trial = this.#trial(restoredAfter);
    const differs =
      (await instance.attempt(bytes)).text !== text ||
      (await findQueryDifference(this.#subject, [this.#original, instance], trial.queries)) !== null ||
      (await haveDifferentDigests(this.#original, instance));
    return differs ? trial : null;
  }

  async #repeatsItsBytes(): Promise<boolean> {
    return (await this.#original.snapshot()()).equals(await this.#original.snapshot()());
  }

  async #chooseSuspect(content: Uint8Array, position: number): Promise<void> {
    if (this.#suspect !== null && position < this.#suspect.restoredAfter + FOLLOWED_FOR) return;
    const instance = new Instance(this.#subject, 6);
    await instance.restore(content, position);
    const differs = haveDifferentPrivateStates(this.#original, instance);
    this.#suspect = differs ? { instance, restoredAfter: position } : null;
    this.hasMetSuspect ||= differs;
  }

  #trial(snapshotAfter: number): Trial {
    const { queries } = this.#search;
    return {
      seed: this.#seed,
      commands: this.#drawn.commands.slice(0, this.#count),
      pauses: this.#drawn.pauses.slice(0, this.#count),
      snapshotAfter,
      queries: queries === null ? [] : sample(queries, QUERIES_PER_COMMAND, this.#seed + this.#count),
    };
  }
}

/** A difference may be only a cache, so it can guide a search but is no failure. */
export function haveDifferentPrivateStates(one: Instance, other: Instance): boolean {
  const [expected, found] = [privateStateOf(one), privateStateOf(other)];
  return expected.some((value, at) => value !== found[at] && printed(value) !== printed(found[at]));
}

/** Returns the captured variables and private fields of a state machine, and the private fields of its parts. */
function privateStateOf({ machine }: Instance): unknown[] {
  const captured = Object.hasOwn(machine, 'apply') ? closureVariables([machine.apply]) : [];
  const own = [...captured, ...privateFields([machine])].map(({ value }) => value);
  const parts = [...own, ...Object.values(machine)].filter(isOfClass);
  return [...own, ...privateFields(parts).map(({ value }) => value)];
}

function isOfClass(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false;
  return String(Object.getPrototypeOf(value)?.constructor).startsWith('class');
}

/** The depth is limited, because a private field may reference the entire program. */
function printed(value: unknown): string {
  return inspectContent(value, { depth: 3, customInspect: false, breakLength: Number.POSITIVE_INFINITY });
}
