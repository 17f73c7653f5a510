import { closeSync, openSync } from 'node:fs';
import type { Observation } from '../../../../../src/node/base/observation.ts';
import type { RaftState } from '../../../../../src/raft/state.ts';
import type { Violation } from '../../../checkers/checker.ts';
import type { StateDigest } from '../../../checkers/raft/replica-equality.ts';
import type { ResourceSample } from '../../results/run-result.ts';
import { appendFrame, readFrames } from './frames.ts';
import { type RecordedObservation, toRecorded } from './observation-record.ts';

/**
 * One record in the event file that each replica process writes. Times are milliseconds since the start of
 * the run, on the monotonic clock that all processes on the computer share.
 */
export type RunRecord =
  | {
      readonly kind: 'seen';
      readonly atMs: number;
      readonly observation: RecordedObservation;
      /** A hash of the state machine's state. Present only if the recorded event changed that state. */
      readonly digest?: StateDigest;
    }
  /** A violation found by the checkers that run inside this replica's process. */
  | { readonly kind: 'found'; readonly atMs: number; readonly violation: Violation }
  | { readonly kind: 'feature'; readonly atMs: number; readonly feature: string; readonly record: unknown }
  /** A sample of the process's resource use. */
  | ({ readonly kind: 'resources' } & Omit<ResourceSample, 'replica'>)
  /** The operating system did not schedule the process from `fromMs` until `atMs`. */
  | { readonly kind: 'late'; readonly atMs: number; readonly fromMs: number };

/**
 * The minimum interval between two records of a leader's Raft state when that state has not changed. Other
 * replicas record their state only when it changes.
 */
const UNCHANGED_STEP_INTERVAL_MS = 50;

/**
 * Records one replica process's events in a file. Each record is written synchronously, so every event whose
 * effects other processes may have seen is in the file, even if the process is killed.
 */
export class RunRecorder {
  readonly #file: number;
  readonly #nowMs: () => number;
  #lastStep: { readonly atMs: number; readonly fields: readonly unknown[] } = { atMs: 0, fields: [] };

  constructor(path: string, nowMs: () => number) {
    this.#file = openSync(path, 'a');
    this.#nowMs = nowMs;
  }

  record(observation: Observation, digest: StateDigest | null): void {
    if (observation.kind === 'step' && !this.#shouldRecord(observation.state)) return;
    this.write({
      kind: 'seen',
      atMs: this.#nowMs(),
      observation: toRecorded(observation),
      ...(digest === null ? {} : { digest }),
    });
  }

  close(): void {
    closeSync(this.#file);
  }

  write(record: RunRecord): void {
    appendFrame(this.#file, record);
  }

  /**
   * Whether to record the state after a step of the Raft core. Most steps change nothing that a checker
   * reads, and are skipped.
   */
  #shouldRecord(state: RaftState): boolean {
    const { role, hardState, commitIndex, appliedIndex, configurations, clockAnomalies, stall } = state;
    const fields = [
      role,
      hardState,
      commitIndex,
      appliedIndex,
      configurations.at(-1)?.configuration.id,
      state.unissued === null,
      clockAnomalies,
      stall.diskNearlyFull,
      state.leaseForfeited,
    ];
    const atMs = this.#nowMs();
    const isDue = role === 'leader' && atMs - this.#lastStep.atMs >= UNCHANGED_STEP_INTERVAL_MS;
    if (!isDue && fields.every((one, at) => one === this.#lastStep.fields[at])) return false;
    this.#lastStep = { atMs, fields };
    return true;
  }
}

export const readRunRecord = (path: string): Generator<RunRecord> => readFrames(path) as Generator<RunRecord>;
