import type { NodeId } from '../../../src/raft/identity.ts';
import type { Selector } from '../../model/scenario/scenario.ts';
import { pick } from '../../worlds/world/simulated/engine/random.ts';
import type { Timeline } from '../../worlds/world/timeline.ts';
import type { RequestVariant } from '../search/request-faults.ts';
import { type DrawnFault, drawFault, faultsOf } from '../search/vocabulary.ts';
import { type Call, isInJobRetry, placeOf } from './calls.ts';
import type { Edge, PlannedFault } from './planning/plan.ts';
import { hitsAnswer, isRequestFault, wasAnswered } from './planning/targets.ts';
import type { Programs } from './program-world.ts';
import type { FaultFinder, InjectedFault, RunContext } from './run-context.ts';

/** The `line` of a step that no file has. */
export const AIMED_LINE = 0;

/** A process that is back this soon meets the messages and the timers from before its crash. */
const BRIEF_MS_MAX = 100;
/** A pause that is `in-time` takes this share of the time until the timeout. */
const IN_TIME_SHARE = 0.95;
const SIGNS: Readonly<Record<string, number>> = { ahead: 1, back: -1 };

/** Waits for the triggers of a run's planned faults, and then hands each to the timeline as a step. */
export class AimedFaults {
  /** While this is set, no fault begins. */
  isSuspended = false;
  readonly #run: RunContext;
  readonly #programs: Programs;
  readonly #timeline: Pick<Timeline, 'add'>;
  readonly #waiting: Set<PlannedFault>;

  constructor(programs: Programs, timeline: Pick<Timeline, 'add'>) {
    const { run } = programs;
    this.#run = run;
    this.#programs = programs;
    this.#timeline = timeline;
    this.#waiting = new Set(run.plan.faults);
    run.faultAt = this.#faultAt;
    for (const fault of run.plan.faults) {
      if ('atMs' in fault.trigger)
        run.simulation.schedule(Math.max(0, fault.trigger.atMs * 1000 - run.simulation.nowUs), 'fault', () =>
          this.#begin(fault, null, ''),
        );
    }
  }

  /** Whether all faults that have begun have ended. */
  get haveEnded(): boolean {
    return this.#run.faults.every(({ healedAtMs }) => healedAtMs !== null);
  }

  /** Replaces the previous release on one instance after another. */
  deploy(): void {
    const { simulation, ids } = this.#run;
    const first = pick(simulation.random.stream('deploy'), ids);
    const drawn: DrawnFault = {
      fault: { kind: 'program', on: { kind: 'ids', ids: [first] }, how: 'deploys' },
      forMs: null,
      describe: (id) => `a rolling deploy of the new release began with ${id}`,
    };
    this.#add(drawn, { planned: null, instance: first, call: null }, '');
  }

  readonly #faultAt: FaultFinder = (call, edge) => {
    const { nowMs, plan } = this.#run;
    if (this.isSuspended || nowMs < plan.window.fromMs || nowMs > plan.window.toMs) return null;
    const fault = this.#waiting.values().find((one) => isDue(one, call, edge, nowMs));
    if (fault === undefined) return null;
    const together = [...this.#waiting].filter(({ trigger }) => trigger === fault.trigger);
    for (const one of together) this.#waiting.delete(one);
    return () => {
      for (const one of together) this.#begin(one, call, ` ${edge} ${placeOf(call)}`);
    };
  };

  #begin(planned: PlannedFault, call: Call | null, when: string): void {
    const { simulation, outlastMs, calls } = this.#run;
    const random = simulation.random.stream(`fault ${planned.id}`);
    const { byId } = this.#programs;
    const candidates = [...byId.values()].filter(({ victim }) =>
      faultsOf(victim).includes(planned.name as never),
    );
    const { id, boot } = (byId.get(call?.instance ?? '') ?? pick(random, candidates)).instance;
    if (boot === null || this.isSuspended) return;
    const drawn = drawFault(planned.name, {
      on: { kind: 'ids', ids: [id] },
      from: planned.variant === 'from-servers' ? this.#serversBeside(id) : undefined,
      forMs: planned.variant === 'brief' ? random.integer(1, BRIEF_MS_MAX) : this.#lengthOf(planned, id),
      random,
      drawShiftMs: () =>
        (SIGNS[planned.variant ?? ''] ?? pick(random, [-1, 1])) * random.integer(outlastMs, 3 * outlastMs),
      variant: requestVariantOf(planned, call),
      call:
        call === null
          ? undefined
          : { number: calls.lastIndexOf(call), place: placeOf(call), isFetch: call.role === 'fetch' },
    });
    this.#add(drawn, { planned, instance: id, call }, when);
  }

  #lengthOf({ variant, forMs }: PlannedFault, id: NodeId): number {
    const { lastTimerDueMs, nowMs } = this.#run;
    const leftMs = Math.floor(IN_TIME_SHARE * ((lastTimerDueMs.get(id) ?? 0) - nowMs));
    return variant === 'in-time' && leftMs > 0 ? Math.min(leftMs, forMs) : forMs;
  }

  /** Returns undefined, which stands for all other machines, if there is no other server. */
  #serversBeside(id: NodeId): Selector | undefined {
    const ids = this.#run.machines.serverIds.filter((other) => other !== id);
    return ids.length === 0 ? undefined : { kind: 'ids', ids };
  }

  #add(
    { fault, forMs, describe }: DrawnFault,
    aim: Pick<InjectedFault, 'planned' | 'instance' | 'call'>,
    when: string,
  ): void {
    const run = this.#run;
    const injected: InjectedFault = {
      ...aim,
      sentence: describe(aim.instance, when),
      atMs: run.nowMs,
      healedAtMs: null,
    };
    run.faults.push(injected);
    this.#timeline.add({ atMs: 0, forMs, fault, line: AIMED_LINE }, () => {
      injected.healedAtMs = run.nowMs;
    });
  }
}

function requestVariantOf({ name, variant }: PlannedFault, call: Call | null): RequestVariant | undefined {
  if (
    variant === 'ahead' ||
    variant === 'back' ||
    variant === 'from-servers' ||
    variant === 'brief' ||
    variant === 'in-time'
  )
    return undefined;
  return variant ?? (name === 'lost-answer' && call?.destination !== undefined ? 'no-answer' : undefined);
}

function isDue({ kind, trigger }: PlannedFault, call: Call, edge: Edge, nowMs: number): boolean {
  if ('atMs' in trigger || trigger.site !== call.site || trigger.edge !== edge) return false;
  if (trigger.ordinal > call.ordinal || nowMs < (trigger.fromMs ?? 0)) return false;
  if (trigger.marks?.some((mark) => !call.marks?.includes(mark))) return false;
  if (isRequestFault(kind) && isInJobRetry(call)) return false;
  if (hitsAnswer(kind, edge) && !wasAnswered(call)) return false;
  return (
    edge !== 'after' ||
    trigger.outcome === undefined ||
    call.outcome?.classes?.includes(trigger.outcome) === true
  );
}
