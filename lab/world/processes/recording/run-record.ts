import { openSync } from 'node:fs';
import type { Observation } from '../../../../src/node/observing/observation.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import type { Violation } from '../../../checkers/checker.ts';
import type { StateDigest } from '../../../checkers/raft/replica-equality.ts';
import type { ResourceSample } from '../../results/run-result.ts';
import { appendFrame, readFrames } from './frames.ts';
import { type RecordedObservation, toRecorded } from './observation-record.ts';

/**
 * One record that a process writes. Times are milliseconds since the start of the run, on the clock that all
 * processes on the host share.
 */
export type RunRecord =
  | {
      readonly kind: 'seen';
      readonly atMs: number;
      readonly observation: RecordedObservation;
      /** The state machine's digest, present if this observation changed the state machine. */
      readonly digest?: StateDigest;
    }
  /** A violation that the process's own checkers found. */
  | { readonly kind: 'found'; readonly atMs: number; readonly violation: Violation }
  /** A sample of the process's resource use. */
  | ({ readonly kind: 'resources' } & Omit<ResourceSample, 'replica'>)
  /** The host did not schedule the process from `fromMs` until `atMs`. */
  | { readonly kind: 'late'; readonly atMs: number; readonly fromMs: number };

/** The minimum interval between recorded steps of a leader whose state has not changed. */
const UNCHANGED_STEP_INTERVAL_MS = 50;

/**
 * Records one process's observations in a file. Each record is written synchronously, so anything that other
 * processes may have seen is in the file, however the process dies.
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

  write(record: RunRecord): void {
    appendFrame(this.#file, record);
  }

  /** Whether to record this step. Most steps change nothing that a checker reads, and are skipped. */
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
