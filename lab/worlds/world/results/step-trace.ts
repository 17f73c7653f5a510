import type { WorldObservation } from '../../checkers/checker.ts';
import { describeObservation } from './describe-observation.ts';

type Step = { readonly atMs: number; readonly line: string } | WorldObservation | Heartbeats;

/** Consecutive heartbeats and their responses. Only the last is kept, because it may have caused what follows. */
interface Heartbeats {
  count: number;
  last: WorldObservation;
}

/**
 * Keeps the most recent events of a run, to print with a violation. They are formatted only on demand,
 * because nearly every run passes.
 */
export class StepTrace {
  readonly #kept: number;
  #older: Step[] = [];
  #newer: Step[] = [];

  /** @param kept - How many of the run's most recent events the trace shows, one line each. */
  constructor(kept: number) {
    this.#kept = kept;
  }

  observe(observation: WorldObservation): void {
    // Leave out the `step` events, which report a replica's Raft state after each step of its core. They
    // refer to the live state object, which keeps changing, and the other events show what led to that state.
    if (observation.kind === 'replica' && observation.observation.kind === 'step') return;
    if (!isHeartbeat(observation)) {
      this.#add(observation);
      return;
    }
    const previous = this.#newer.at(-1) ?? this.#older.at(-1);
    if (previous !== undefined && 'count' in previous) {
      previous.count += 1;
      previous.last = observation;
    } else this.#add({ count: 1, last: observation });
  }

  note(atMs: number, line: string): void {
    this.#add({ atMs, line });
  }

  /** Returns the run's most recent events as lines of text, oldest first, each with its time. */
  lines(): string[] {
    return [...this.#older, ...this.#newer].slice(-this.#kept).map(describeStep);
  }

  /**
   * Appends an event to the trace. The trace fills two buffers in turn and drops the older one as a whole,
   * which avoids shifting an array for every event.
   */
  #add(step: Step): void {
    this.#newer.push(step);
    if (this.#newer.length < this.#kept) return;
    this.#older = this.#newer;
    this.#newer = [];
  }
}

function isHeartbeat(world: WorldObservation): boolean {
  if (world.kind !== 'replica') return false;
  const { observation } = world;
  if (observation.kind !== 'sent' && observation.kind !== 'received') return false;
  const { kind } = observation.envelope.message;
  return kind === 'Heartbeat' || kind === 'HeartbeatResponse';
}

function describeStep(step: Step): string {
  if ('count' in step)
    return describeStep(step.last) + (step.count > 1 ? `  (last of ${step.count} heartbeat events)` : '');
  return `${step.atMs.toFixed(3)} ms  ${'line' in step ? step.line : describeObservation(step)}`;
}
