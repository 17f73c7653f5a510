/**
 * Chooses the faults of each run. The window in which a fault exposes an application's bug is a few milliseconds wide, so
 * faults at random times find almost nothing. A survey therefore first observes the application without faults. Its calls
 * are grouped by shape, so that a rare call gets a fault as often as a frequent one, and the runs work through a shuffled list
 * of the injections that suit each shape.
 */

import type { SimulatedRandom } from '../world/simulated/engine/random.ts';
import type { Call } from './calls.ts';
import type { ServiceFaultKind } from './options.ts';

export type Edge = 'before' | 'during' | 'after';

export interface PlannedFault {
  /** The fault's position in the plan before shrinking. */
  readonly id: number;
  readonly kind: ServiceFaultKind;
  /** The fault occurs at the first call of the shape that has at least this ordinal, or else at a time. */
  readonly trigger:
    | { readonly shape: string; readonly ordinal: number; readonly edge: Edge }
    | { readonly atMs: number };
  readonly forMs: number;
}

/** The date at which a run starts, and the part of the run in which faults may begin. */
export interface Window {
  readonly epochMs: number;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface RunPlan {
  readonly number: number;
  readonly seed: number;
  readonly window: Window;
  readonly faults: readonly PlannedFault[];
}

export interface Survey {
  readonly window: Window;
  readonly calls: readonly Call[];
  /** A fault of this length outlasts the application's leases and the timeout of its calls. */
  readonly outlastMs: number;
}

type Injection = readonly [ServiceFaultKind, Edge];

/**
 * The injections that expose the typical bugs: a stale holder, work that is half done, and a retry of what has succeeded.
 * Those around an effect tend to come first, because they find the most.
 */
const INJECTIONS: Readonly<Record<Call['role'], readonly Injection[]>> = {
  read: [
    ['blocked-event-loop', 'after'],
    ['partition', 'before'],
  ],
  write: [
    ['pause', 'before'],
    ['partition', 'after'],
    ['crash', 'after'],
    ['lost-answer', 'before'],
  ],
  outside: [
    ['blocked-event-loop', 'before'],
    ['crash', 'after'],
    ['lost-answer', 'before'],
    ['partition', 'after'],
    ['clock', 'after'],
  ],
  callback: [
    ['pause', 'during'],
    ['crash', 'after'],
  ],
};
const EDGES: readonly Edge[] = ['before', 'during', 'after'];
/** Each run has this many injections from the list, and half of the runs also have an arbitrary fault. */
const INJECTIONS_PER_RUN = 2;

export class Planner {
  readonly #survey: Survey;
  readonly #kinds: readonly ServiceFaultKind[];
  readonly #random: SimulatedRandom;
  readonly #callsByShape = new Map<string, Call[]>();
  readonly #injections: { readonly shape: string; readonly injection: Injection; readonly weight: number }[];

  constructor(survey: Survey, kinds: readonly ServiceFaultKind[], random: SimulatedRandom) {
    this.#survey = survey;
    this.#kinds = kinds;
    this.#random = random;
    const { fromMs, toMs } = survey.window;
    for (const call of survey.calls.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs)) {
      if (!this.#callsByShape.has(call.shape)) this.#callsByShape.set(call.shape, []);
      this.#callsByShape.get(call.shape)?.push(call);
    }
    this.#injections = [...this.#callsByShape].flatMap(([shape, [first]]) => {
      const { role } = first as Call;
      const weight = role === 'write' || role === 'outside' ? 4 : 1;
      return INJECTIONS[role]
        .filter(([kind]) => kinds.includes(kind))
        .map((injection) => ({ shape, injection, weight }));
    });
  }

  get window(): Window {
    return this.#survey.window;
  }

  /** The number of runs after which each injection of the list has been planned once. */
  get runsPerRound(): number {
    return Math.max(1, Math.ceil(this.#injections.length / INJECTIONS_PER_RUN));
  }

  /** The result depends only on the survey, the seed and `run`. */
  faultsOf(run: number): PlannedFault[] {
    if (this.#kinds.length === 0) return [];
    const random = this.#random.stream(`run ${run}`);
    const round = this.#random.stream(`round ${Math.floor(run / this.runsPerRound)}`);
    const from = (run % this.runsPerRound) * INJECTIONS_PER_RUN;
    const faults = shuffled(round, this.#injections)
      .slice(from, from + INJECTIONS_PER_RUN)
      .map(({ shape, injection: [kind, edge] }) => ({
        kind,
        trigger: this.#aim(random, shape, edge),
        forMs: this.#long(random),
      }));
    if (faults.length < INJECTIONS_PER_RUN || random.chance(500)) faults.push(this.#arbitrary(random));
    return faults.map((fault, id) => ({ ...fault, id }));
  }

  #arbitrary(random: SimulatedRandom): Omit<PlannedFault, 'id'> {
    const { window, outlastMs } = this.#survey;
    const kind = pick(random, this.#kinds);
    const shapes = [...this.#callsByShape.keys()];
    const forMs = random.chance(500) ? this.#long(random) : random.integer(1, outlastMs);
    if (shapes.length === 0 || random.chance(300))
      return { kind, forMs, trigger: { atMs: random.integer(window.fromMs, window.toMs) } };
    const edge = kind === 'lost-answer' ? 'before' : pick(random, EDGES);
    return { kind, forMs, trigger: this.#aim(random, pick(random, shapes), edge) };
  }

  /** Prefers early calls, because the application makes fewer calls under faults than in the survey. */
  #aim(random: SimulatedRandom, shape: string, edge: Edge): PlannedFault['trigger'] {
    const calls = this.#callsByShape.get(shape) as Call[];
    return { shape, edge, ordinal: Math.min(pick(random, calls).ordinal, pick(random, calls).ordinal) };
  }

  #long(random: SimulatedRandom): number {
    return Math.round((this.#survey.outlastMs * random.integer(130, 190)) / 100);
  }
}

export const pick = <Item>(random: SimulatedRandom, items: readonly Item[]): Item =>
  items[random.integer(0, items.length)] as Item;

/** Heavier items tend to come first. */
function shuffled<Item extends { readonly weight: number }>(
  random: SimulatedRandom,
  items: readonly Item[],
): Item[] {
  const keyed = items.map((item) => ({ item, key: random.integer(0, 2 ** 30) / item.weight }));
  return keyed.sort((a, b) => a.key - b.key).map(({ item }) => item);
}
