import type { NodeId } from '../../src/raft/identity.ts';
import { type DrawnFault, drawFault } from '../search/vocabulary.ts';
import { pick } from '../world/simulated/engine/random.ts';
import type { Timeline } from '../world/timeline.ts';
import { type Call, isInJobRetry, placeOf } from './calls.ts';
import type { Edge, PlannedFault } from './planning/plan.ts';
import { isRequestFault } from './planning/targets.ts';
import type { Programs } from './program-world.ts';
import type { FaultFinder, InjectedFault, RunContext } from './run-context.ts';

/** The `line` of a step that no file has. */
const AIMED_LINE = 0;

/** Waits for the triggers of a run's planned faults, and then hands each to the timeline as a step. */
export class AimedFaults {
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
        run.simulation.schedule(fault.trigger.atMs * 1000, 'fault', () => this.#begin(fault, null, ''));
    }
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
    if (nowMs < plan.window.fromMs || nowMs > plan.window.toMs) return null;
    const fault = this.#waiting.values().find((one) => isDue(one, call, edge, nowMs));
    if (fault === undefined) return null;
    this.#waiting.delete(fault);
    return () => this.#begin(fault, call, ` ${edge} ${placeOf(call)}`);
  };

  #begin(planned: PlannedFault, call: Call | null, when: string): void {
    const { simulation, outlastMs, calls, ids } = this.#run;
    const random = simulation.random.stream(`fault ${planned.id}`);
    const id: NodeId = call?.instance ?? pick(random, ids);
    if (this.#programs.byId.get(id)?.instance.boot === null) return;
    const losesResponse = planned.name === 'lost-answer' && call?.destination !== undefined;
    const drawn = drawFault(planned.name, {
      on: { kind: 'ids', ids: [id] },
      forMs: planned.forMs,
      random,
      drawShiftMs: () => pick(random, [-1, 1]) * random.integer(outlastMs, 3 * outlastMs),
      variant: planned.variant ?? (losesResponse ? 'no-answer' : undefined),
      call:
        call === null
          ? undefined
          : { number: calls.lastIndexOf(call), place: placeOf(call), isFetch: call.role === 'fetch' },
    });
    this.#add(drawn, { planned, instance: id, call }, when);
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

function isDue({ kind, trigger }: PlannedFault, call: Call, edge: Edge, nowMs: number): boolean {
  if ('atMs' in trigger || trigger.site !== call.site || trigger.edge !== edge) return false;
  if (trigger.ordinal > call.ordinal || nowMs < (trigger.fromMs ?? 0)) return false;
  if (isRequestFault(kind) && isInJobRetry(call)) return false;
  return (
    edge !== 'after' ||
    trigger.outcome === undefined ||
    call.outcome?.classes?.includes(trigger.outcome) === true
  );
}
