/**
 * Chooses the faults of each run. The window in which a fault exposes an application's bug is a few milliseconds wide, so
 * faults at random times find almost nothing. A survey therefore first observes the application without faults. Its calls
 * are grouped by site, so that a rare call gets a fault as often as a frequent one, and the runs work through a shuffled list
 * of the injections that suit each site.
 */

import type { Scenario } from '../scenario/scenario.ts';
import type { SimulatedRandom } from '../world/simulated/engine/random.ts';
import type { Call } from './calls.ts';
import type { ServiceFaultKind } from './options.ts';
import { groupByOutcome } from './outcome-classes.ts';

export type Edge = 'before' | 'during' | 'after';

const REQUEST_FAULTS = ['outage', 'slow-request', 'error-response'] as const;
export type RequestFaultKind = (typeof REQUEST_FAULTS)[number];

/** Whether only a request to the outside can have this kind of fault. */
export const isRequestFault = (kind: ServiceFaultKind): kind is RequestFaultKind =>
  REQUEST_FAULTS.some((one) => one === kind);

export interface PlannedFault {
  /** The fault's position in the plan before shrinking. */
  readonly id: number;
  readonly kind: ServiceFaultKind;
  /** A further form of a fault of a request. See `disturbanceOf`. */
  readonly variant?:
    | 'after-timeout'
    | 'after-effect'
    | 'reset'
    | 'closed'
    | 'in-body'
    | 'no-connection'
    | undefined;
  /** The fault occurs at the first call of the site that has at least this ordinal and time, or else at a time. */
  readonly trigger:
    | {
        readonly site: string;
        readonly ordinal: number;
        readonly edge: Edge;
        readonly fromMs?: number;
        /** The class of outcome that the call has. Before the call has ended, only the survey can tell: see `needsSurveySeed`. */
        readonly outcome?: string | undefined;
      }
    | { readonly atMs: number };
  readonly forMs: number;
}

/** The date at which a run starts, and the part of the run in which faults may begin. */
export interface Window {
  readonly epochMs: number;
  readonly fromMs: number;
  readonly toMs: number;
  /** The time of a rare job's second occurrence, which a run must not reach. */
  readonly limitMs?: number;
}

/** The time between the scheduling of a rare job and its occurrence, in which the instances agree on the job's record. */
export const JOB_LEAD_MS = 5000;

export interface RunPlan {
  readonly number: number;
  readonly seed: number;
  readonly window: Window;
  readonly faults: readonly PlannedFault[];
  /** The run injects this scenario's timeline, and checks its `expect`. */
  readonly scenario?: Scenario;
}

export interface Survey {
  readonly window: Window;
  readonly calls: readonly Call[];
  /** A fault of this length outlasts the application's leases and the timeout of its calls. */
  readonly outlastMs: number;
}

type Injection = readonly [ServiceFaultKind, Edge, PlannedFault['variant']?];

/** One injection at one call site, or at one class of its outcomes. A full round has each target once. */
interface Target {
  readonly site: string;
  readonly outcome?: string;
  /** The calls of the survey at which the injection can aim. */
  readonly calls: readonly Call[];
  readonly injection: Injection;
  readonly weight: number;
}

const REQUEST_INJECTIONS: readonly Injection[] = [
  ['blocked-event-loop', 'before'],
  // The application may have answered its user already.
  ['crash', 'before'],
  ['crash', 'after'],
  ['lost-answer', 'before'],
  ['partition', 'after'],
  ['clock', 'after'],
  ['outage', 'before'],
  ['slow-request', 'before', 'after-timeout'],
];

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
    ['crash', 'before'],
    ['partition', 'after'],
    ['crash', 'after'],
    ['lost-answer', 'before'],
  ],
  outside: REQUEST_INJECTIONS,
  fetch: [
    ...REQUEST_INJECTIONS,
    ['lost-answer', 'before', 'reset'],
    ['error-response', 'before'],
    ['error-response', 'before', 'after-effect'],
    ['lost-answer', 'before', 'closed'],
    ['lost-answer', 'before', 'in-body'],
    ['outage', 'before', 'no-connection'],
  ],
  callback: [
    ['pause', 'during'],
    ['crash', 'after'],
  ],
};
/** A full round adds these at each site where the list above lacks them. They find less, so they share runs. */
const OTHER_INJECTIONS: readonly Injection[] = [
  ['crash', 'during'],
  ['pause', 'after'],
  ['blocked-event-loop', 'after'],
  ['partition', 'before'],
  ['disk', 'before'],
  ['clock', 'before'],
  ['lost-answer', 'before'],
  ['deploy', 'during'],
  ['slow-request', 'before'],
];
/** A write with several classes of outcome decides something, and its caller may act on that decision too late. */
const AFTER_DECISION: Injection = ['pause', 'after'];
const OTHERS_PER_RUN = 3;
const EDGES: readonly Edge[] = ['before', 'during', 'after'];
/** A run with a pair of faults has this many injections from the list, and half of the runs also have an arbitrary fault. */
const INJECTIONS_PER_RUN = 2;
/** A series has this many faults, one after another. Three let a lock pass through three instances and return to the first. */
const SERIES_FAULTS = 4;
/** These are multiples of `outlastMs`: the time between two faults of a series, and the most that follows the last. */
const SERIES_SPACING = 2;
const SERIES_TAIL = 4;
/** These faults take a lease from an instance, but leave it its memory. */
const STALLS: readonly ServiceFaultKind[] = ['pause', 'blocked-event-loop', 'partition'];

export class Planner {
  readonly #survey: Survey;
  readonly #kinds: readonly ServiceFaultKind[];
  readonly #random: SimulatedRandom;
  readonly #callsBySite = new Map<string, Call[]>();
  readonly #typical: Target[] = [];
  readonly #others: Target[] = [];

  constructor(survey: Survey, kinds: readonly ServiceFaultKind[], random: SimulatedRandom) {
    this.#survey = survey;
    this.#random = random;
    const { fromMs, toMs } = survey.window;
    for (const call of survey.calls.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs)) {
      if (!this.#callsBySite.has(call.site)) this.#callsBySite.set(call.site, []);
      this.#callsBySite.get(call.site)?.push(call);
    }
    this.#kinds = kinds.filter((kind) => !isRequestFault(kind) || this.#sitesFor(kind).length > 0);
    for (const [site, calls] of this.#callsBySite) {
      const call = calls[0] as Call;
      const outcomes = groupByOutcome(
        calls.filter(({ outcome }) => outcome !== null && outcome.atMs <= toMs),
      );
      const weight = call.role === 'read' || call.role === 'callback' ? 1 : 4;
      // No fault can follow a call that never ends, such as the callback of a lock that is held for good.
      const ends = call.outcome !== null && call.outcome.atMs <= toMs;
      const targetsOf = (injections: readonly Injection[]): Target[] =>
        injections
          .filter(([kind]) => kinds.includes(kind) && suits(kind, call))
          .flatMap(([kind, edge, variant]): Target[] =>
            outcomes.size > 1 && followsOutcome(kind, edge, call)
              ? [...outcomes].map(([outcome, some]) => ({
                  site,
                  weight,
                  outcome,
                  calls: some,
                  injection: [kind, edge, variant],
                }))
              : [
                  {
                    site,
                    weight,
                    calls,
                    injection: [kind, edge === 'after' && !ends ? 'during' : edge, variant],
                  },
                ],
          );
      const decides = outcomes.size > 1 && call.role === 'write';
      const typical = [...INJECTIONS[call.role], ...(decides ? [AFTER_DECISION] : [])];
      this.#typical.push(...targetsOf(typical));
      this.#others.push(
        ...targetsOf(
          OTHER_INJECTIONS.filter(([kind]) => !typical.some(([one, , variant]) => one === kind && !variant)),
        ),
      );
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
    return [...this.#typical, ...this.#others].map(({ site, injection, outcome }) =>
      nameOf(site, injection, outcome),
    );
  }

  /** Plans a run with combined faults. Pairs and series take turns. The result depends only on the survey, the seed and `run`. */
  combined(run: number): Pick<RunPlan, 'window' | 'faults'> {
    const { window, outlastMs } = this.#survey;
    const spacingMs = SERIES_SPACING * outlastMs;
    const toMs = Math.max(window.toMs, window.fromMs + SERIES_FAULTS * spacingMs);
    const hasSeries =
      this.#typical.length > 0 && toMs + SERIES_TAIL * outlastMs < (window.limitMs ?? Infinity);
    if (!hasSeries) return { window, faults: this.#pair(run) };
    if (run % 2 === 0) return { window, faults: this.#pair(run / 2) };
    return { window: { ...window, toMs }, faults: this.#series((run - 1) / 2, spacingMs) };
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
    const length = this.#typical.length + this.#others.length;
    const round = this.#random.stream(`full round ${Math.floor(step / length)}`);
    const random = this.#random.stream(`step ${step}`);
    const from = step % length;
    return [...shuffled(round, this.#typical), ...shuffled(round, this.#others)]
      .slice(from, from + (isMakeUp || from < this.#typical.length ? 1 : OTHERS_PER_RUN))
      .map((target, id) => {
        const fault = this.#faultFor(random, target);
        const { ordinal } = target.calls[0] as Call;
        return { ...fault, id, ...(isMakeUp && { trigger: { ...fault.trigger, ordinal } }) };
      });
  }

  #faultFor(
    random: SimulatedRandom,
    { site, outcome, calls, injection: [kind, edge, variant] }: Target,
  ): Omit<PlannedFault, 'id'> {
    return {
      kind,
      variant,
      trigger: { ...this.#aim(random, site, edge, calls), outcome },
      forMs: this.#long(random),
    };
  }

  #sitesFor(kind: ServiceFaultKind): string[] {
    return [...this.#callsBySite].filter(([, [first]]) => suits(kind, first as Call)).map(([site]) => site);
  }

  #arbitrary(random: SimulatedRandom): Omit<PlannedFault, 'id'> {
    const { window, outlastMs } = this.#survey;
    const kind = pick(random, this.#kinds);
    const sites = this.#sitesFor(kind);
    const forMs = random.chance(500) ? this.#long(random) : random.integer(1, outlastMs);
    if (!isRequestFault(kind) && (sites.length === 0 || random.chance(300)))
      return { kind, forMs, trigger: { atMs: random.integer(window.fromMs, window.toMs) } };
    const edge = kind === 'lost-answer' || isRequestFault(kind) ? 'before' : pick(random, EDGES);
    return { kind, forMs, trigger: this.#aim(random, pick(random, sites), edge) };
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

function suits(kind: ServiceFaultKind, { role }: Call): boolean {
  return !isRequestFault(kind) || INJECTIONS[role].some(([one]) => one === kind);
}

/** Whether a fault strikes once the outcome is decided. The lost answer of a read hides no effect. */
function followsOutcome(kind: ServiceFaultKind, edge: Edge, { role }: Call): boolean {
  return edge === 'after' || (kind === 'lost-answer' && role !== 'read' && role !== 'callback');
}

/** Whether a fault begins before the outcome at which it aims. It is sure to meet that only as the first fault of a run that repeats the survey. */
export function needsSurveySeed({ trigger }: PlannedFault): boolean {
  return 'site' in trigger && trigger.outcome !== undefined && trigger.edge !== 'after';
}

const nameOf = (site: string, [kind, edge, variant]: Injection, outcome: string | undefined): string =>
  [kind, edge, variant, outcome, site].join();

/** Names the target that a fault covers. */
export function targetOf({ kind, variant, trigger }: PlannedFault): string {
  return 'site' in trigger ? nameOf(trigger.site, [kind, trigger.edge, variant], trigger.outcome) : '';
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
