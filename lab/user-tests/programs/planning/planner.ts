/**
 * Chooses the faults of each run. The window in which a fault exposes an application's bug is a few milliseconds wide, so
 * faults at random times find almost nothing. A survey therefore first observes the application without faults. Its calls
 * are grouped by site, so that a rare call gets a fault as often as a frequent one, and the runs work through a shuffled list
 * of the injections that suit each site.
 */

import { pick, type SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { FaultName } from '../../search/vocabulary.ts';
import type { Call } from '../calls.ts';
import { groupByRoute } from '../tracing/routes.ts';
import { type Edge, nameOf, needsSurveySeed, type PlannedFault, type RunPlan, type Window } from './plan.ts';
import {
  isRequestFault,
  kindsFor,
  namesFor,
  repeatedTargetsAt,
  STALLS,
  suits,
  type Target,
  takesWrongDate,
  targetsAt,
} from './targets.ts';

export interface Survey {
  readonly window: Window;
  readonly calls: readonly Call[];
  /** A fault of this length outlasts the application's leases and the timeout of its calls. */
  readonly outlastMs: number;
  /** The kinds of process that the run has. */
  readonly victims: readonly Call['victim'][];
  /** Whether a run takes a target for each part of its window, because it lasts as long as a script does, with or without faults. */
  readonly isSpread?: boolean;
}

const OTHERS_PER_RUN = 3;
const EDGES: readonly Edge[] = ['before', 'during', 'after'];
const ONLY_EDGES: Readonly<Partial<Record<Call['role'], Edge>>> = { timer: 'before', step: 'after' };
/** A run with a pair of faults has this many injections from the list, and half of the runs also have an arbitrary fault. */
const INJECTIONS_PER_RUN = 2;
/** A series has this many faults, one after another. Three let a lock pass through three instances and return to the first. */
const SERIES_FAULTS = 4;
/** These are multiples of `outlastMs`: the time between two faults of a series, and the most that follows the last. */
const SERIES_SPACING = 2;
const SERIES_TAIL = 4;

/** These faults end a process. */
const RESTARTS: readonly FaultName[] = ['crash', 'close'];
/** A spread run looks at this many times as many targets as it has room for, because some calls occur in only one part. */
const LOOKAHEAD = 2;
/** A wrong date that comes with a stall lasts this much longer, so that the worker still has it when it continues. */
const WRONG_DATE_TAIL_MS = 2000;

const needsCall = (kind: FaultName): boolean => isRequestFault(kind) || kind === 'late-answer';

export class Planner {
  readonly #survey: Survey;
  readonly #kinds: readonly FaultName[];
  readonly #random: SimulatedRandom;
  readonly #wanted: readonly FaultName[];
  readonly #callsBySite: ReadonlyMap<string, Call[]>;
  readonly #typical: Target[] = [];
  readonly #others: Target[] = [];
  readonly #repeated: Target[];

  /** @param wanted - The faults of the option `faults`. */
  constructor(survey: Survey, wanted: readonly FaultName[], random: SimulatedRandom) {
    this.#survey = survey;
    this.#wanted = wanted;
    this.#random = random;
    const { fromMs, toMs } = survey.window;
    const calls = survey.calls.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs);
    this.#callsBySite = Map.groupBy(calls, ({ site }) => site);
    this.#kinds = kindsFor(wanted).filter((kind) =>
      needsCall(kind) ? this.#sitesFor(kind).length > 0 : this.#namesAtTime(kind).length > 0,
    );
    this.#repeated = [...this.#callsBySite.values()].flatMap((some) => repeatedTargetsAt(some, wanted));
    for (const [route, some] of this.#callsBySite.values().flatMap(groupByRoute)) {
      const { typical, others } = targetsAt(some, wanted, toMs);
      const onRoute = (target: Target): Target =>
        route === undefined ? target : { ...target, marks: [route, ...(target.marks ?? [])] };
      this.#typical.push(...typical.map(onRoute));
      this.#others.push(...others.map(onRoute));
    }
  }

  get window(): Window {
    return this.#survey.window;
  }

  /** The number of pairs after which each typical injection has been planned once. */
  get #runsPerPass(): number {
    return Math.max(1, Math.ceil(this.#typical.length / INJECTIONS_PER_RUN));
  }

  /** The names of the targets of a full round. See `targetOf`. */
  get targets(): string[] {
    return [...this.#typical, ...this.#others, ...this.#repeated].map(({ site, injection, outcome, marks }) =>
      nameOf(site, injection, outcome, marks),
    );
  }

  /** Plans a run with combined faults. Pairs and series take turns. The result depends only on the survey, the seed and `run`. */
  combined(run: number): Pick<RunPlan, 'window' | 'faults'> {
    const { window, outlastMs } = this.#survey;
    const spacingMs = SERIES_SPACING * outlastMs;
    const toMs = Math.max(window.toMs, window.fromMs + SERIES_FAULTS * spacingMs);
    const hasSeries =
      this.#typical.length > 0 && toMs + SERIES_TAIL * outlastMs < (window.limitMs ?? Infinity);
    const random = this.#random.stream(`combined ${run}`);
    if (!hasSeries || run % 2 === 0)
      return { window, faults: this.#drawWrongDates(random, this.#pair(hasSeries ? run / 2 : run)) };
    const faults = this.#drawWrongDates(random, this.#series((run - 1) / 2, spacingMs));
    return { window: { ...window, toMs }, faults };
  }

  /** Every other series repeats one stall, each in its turn. The others draw from a random subset of the typical injections. */
  #series(number: number, spacingMs: number): PlannedFault[] {
    const random = this.#random.stream(`series ${number}`);
    const stalls = shuffled(this.#random.stream('stalls'), this.#typical).filter(({ injection: [kind] }) =>
      STALLS.includes(kind),
    );
    const targets =
      number % 2 === 0 && stalls.length > 0
        ? [stalls[(number / 2) % stalls.length] as Target]
        : shuffled(random, this.#typical).slice(0, random.integer(1, SERIES_FAULTS));
    return Array.from({ length: SERIES_FAULTS }, (_, id) => {
      const fault = this.#faultFor(random, pick(random, targets));
      const fromMs = this.window.fromMs + id * spacingMs;
      return { ...fault, id, trigger: { ...fault.trigger, fromMs } };
    });
  }

  #pair(run: number): PlannedFault[] {
    if (this.#kinds.length === 0) return [];
    const random = this.#random.stream(`run ${run}`);
    const pass = this.#random.stream(`round ${Math.floor(run / this.#runsPerPass)}`);
    const from = (run % this.#runsPerPass) * INJECTIONS_PER_RUN;
    const faults = shuffled(pass, this.#typical)
      .slice(from, from + INJECTIONS_PER_RUN)
      .map((target) => this.#faultFor(random, target));
    if (faults.length < INJECTIONS_PER_RUN || random.chance(500)) faults.push(this.#arbitrary(random));
    return faults.map((fault, id) => ({ ...fault, id }));
  }

  /**
   * Plans the run for one target, which `step` counts through all full rounds. A typical injection gets the run to itself,
   * because faults hide each other: without a quorum no lease expires, and a crash clears a bad cache.
   *
   * @param isMakeUp - Aims at the target's first call, with no other fault. A run with the survey's seed must reach that.
   */
  faultsOfStep(step: number, isMakeUp: boolean): PlannedFault[] {
    const length = this.#typical.length + this.#others.length + this.#repeated.length;
    const round = this.#random.stream(`full round ${Math.floor(step / length)}`);
    const random = this.#random.stream(`step ${step}`);
    const from = step % length;
    const targets = [...shuffled(round, this.#typical), ...shuffled(round, this.#others)].slice(from);
    const repeated = this.#repeated[from - this.#typical.length - this.#others.length];
    const first = repeated ?? (targets[0] as Target);
    if (isMakeUp) {
      const fault = this.#faultFor(random, first);
      return withWrongDates([
        { ...fault, id: 0, trigger: { ...fault.trigger, ordinal: (first.calls[0] as Call).ordinal } },
      ]);
    }
    if (repeated !== undefined) return this.#repetitionsOf(this.#faultFor(random, repeated));
    const together = from < this.#typical.length ? 1 : OTHERS_PER_RUN;
    const faults = this.#survey.isSpread
      ? this.#spread(random, targets, together)
      : targets.slice(0, together).map((target) => this.#faultFor(random, target));
    return withWrongDates(faults.map((fault, id) => ({ ...fault, id })));
  }

  /** Repeats a short fault throughout the window, because it does harm only to some senders, such as the holder of a lease. */
  #repetitionsOf(fault: Omit<PlannedFault, 'id'>): PlannedFault[] {
    const { window, outlastMs } = this.#survey;
    const repetitions = Array.from({ length: SERIES_FAULTS }, (_, at) => ({
      ...fault,
      trigger: { ...fault.trigger, ordinal: 0, fromMs: window.fromMs + (at + 1) * outlastMs },
      isCompanion: true,
    }));
    return [fault, ...repetitions].map((one, id) => ({ ...one, id }));
  }

  /**
   * Divides the window into parts that each outlast a fault and its consequences, and fills them with the next targets.
   *
   * @param together - The number of faults in one part.
   */
  #spread(random: SimulatedRandom, targets: readonly Target[], together: number): Omit<PlannedFault, 'id'>[] {
    const { window, outlastMs } = this.#survey;
    const lengthMs = SERIES_SPACING * outlastMs;
    const free = Array.from(
      { length: Math.max(1, Math.round((window.toMs - window.fromMs) / lengthMs)) },
      () => together,
    );
    const partOf = ({ atMs }: Call): number =>
      Math.min(free.length - 1, Math.floor((atMs - window.fromMs) / lengthMs));
    const faults: Omit<PlannedFault, 'id'>[] = [];
    for (const target of targets.slice(0, LOOKAHEAD * together * free.length)) {
      const fault = this.#faultFor(random, target);
      if (needsSurveySeed(fault) && faults.length === 0) return [fault];
      const parts = [...new Set(target.calls.map(partOf))].filter((part) => Number(free[part]) > 0);
      if (parts.length === 0 || needsSurveySeed(fault)) continue;
      // A restart comes early, because it would clear what an earlier fault has left in the worker's memory.
      const part = (RESTARTS.includes(fault.kind) ? parts[0] : pick(random, parts)) as number;
      free[part] = Number(free[part]) - 1;
      const { site, injection, outcome, marks } = target;
      const calls = target.calls.filter((call) => partOf(call) === 0);
      const trigger =
        part === 0
          ? { ...this.#aim(random, site, injection[1], calls), outcome, marks }
          : { site, edge: injection[1], outcome, marks, ordinal: 0, fromMs: window.fromMs + part * lengthMs };
      faults.push({ ...fault, trigger });
    }
    return faults;
  }

  /** Sets the date back during half of the stalls of workers. */
  #drawWrongDates(random: SimulatedRandom, faults: readonly PlannedFault[]): PlannedFault[] {
    const mayHaveOne = ({ kind, trigger }: PlannedFault): boolean =>
      'site' in trigger &&
      takesWrongDate(kind, this.#wanted, this.#callsBySite.get(trigger.site)?.[0] as Call);
    return withWrongDates(
      faults.map((fault) =>
        mayHaveOne(fault) && random.chance(500) ? { ...fault, variant: 'back' } : fault,
      ),
    );
  }

  #faultFor(
    random: SimulatedRandom,
    { site, outcome, marks, calls, injection: [kind, edge, variant] }: Target,
  ): Omit<PlannedFault, 'id'> {
    return {
      kind,
      name: this.#nameFor(random, kind, site),
      variant,
      trigger: { ...this.#aim(random, site, edge, calls), outcome, marks },
      forMs: this.#long(random),
    };
  }

  #nameFor(random: SimulatedRandom, kind: FaultName, site: string): FaultName {
    const [{ victim }] = this.#callsBySite.get(site) as [Call];
    const position = [...this.#callsBySite.keys()].indexOf(site);
    return pick(random.stream(`name ${position}`), namesFor(kind, this.#wanted, victim));
  }

  /** Returns the faults that may take a turn of `kind` at a time, and so hit any process. */
  #namesAtTime(kind: FaultName): FaultName[] {
    // Without nodes, only a request has an answer to lose.
    const victims = this.#survey.victims.filter((victim) => victim !== 'peer' || kind !== 'lost-answer');
    return victims.flatMap((victim) => namesFor(kind, this.#wanted, victim));
  }

  #sitesFor(kind: FaultName): string[] {
    return [...this.#callsBySite]
      .filter(([, [first]]) => suits(kind, this.#wanted, first as Call))
      .map(([site]) => site);
  }

  #arbitrary(random: SimulatedRandom): Omit<PlannedFault, 'id'> {
    const { window, outlastMs } = this.#survey;
    const kind = pick(random, this.#kinds);
    const sites = this.#sitesFor(kind);
    const forMs = random.chance(500) ? this.#long(random) : random.integer(1, outlastMs);
    if (!needsCall(kind) && (sites.length === 0 || random.chance(300))) {
      const name = pick(random.stream('name'), this.#namesAtTime(kind));
      return {
        kind,
        name,
        forMs,
        trigger: { atMs: random.integer(Math.ceil(window.fromMs), Math.ceil(window.toMs)) },
      };
    }
    const edge = kind === 'lost-answer' || isRequestFault(kind) ? 'before' : pick(random, EDGES);
    const site = pick(random, sites);
    const [{ role }] = this.#callsBySite.get(site) as [Call];
    const trigger = this.#aim(random, site, kind === 'late-answer' ? 'after' : (ONLY_EDGES[role] ?? edge));
    return { kind, name: this.#nameFor(random, kind, site), forMs, trigger };
  }

  /** Prefers early calls, because the application makes fewer calls under faults than in the survey. */
  #aim(
    random: SimulatedRandom,
    site: string,
    edge: Edge,
    calls: readonly Call[] = this.#callsBySite.get(site) as Call[],
  ): Extract<PlannedFault['trigger'], { site: string }> {
    return { site, edge, ordinal: Math.min(pick(random, calls).ordinal, pick(random, calls).ordinal) };
  }

  #long(random: SimulatedRandom): number {
    return Math.round((this.#survey.outlastMs * random.integer(130, 190)) / 100);
  }
}

/** Adds the fault of the clock for each stall that comes with a wrong date. The two share their trigger, and so begin together. */
function withWrongDates(faults: readonly PlannedFault[]): PlannedFault[] {
  const companions = faults
    .filter(({ kind, variant }) => STALLS.includes(kind) && variant === 'back')
    .map(
      ({ trigger, forMs }, at): PlannedFault => ({
        id: faults.length + at,
        kind: 'clock',
        name: 'clock',
        variant: 'back',
        trigger,
        forMs: forMs + WRONG_DATE_TAIL_MS,
        isCompanion: true,
      }),
    );
  return [...faults, ...companions];
}

/** Heavier items tend to come first. */
function shuffled<Item extends { readonly weight: number }>(
  random: SimulatedRandom,
  items: readonly Item[],
): Item[] {
  const keyed = items.map((item) => ({ item, key: random.integer(0, 2 ** 30) / item.weight }));
  return keyed.sort((a, b) => a.key - b.key).map(({ item }) => item);
}
