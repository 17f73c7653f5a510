import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { Scenario } from '../../../../model/scenario/scenario.ts';
import type { Checker, Violation, WorldObservation } from '../../../checkers/checker.ts';
import { CheckerSet } from '../../../checkers/checker-set.ts';
import type { StateDigest } from '../../../checkers/raft/replica-equality.ts';
import { clusterCheckers } from '../../../checkers/scenario-checkers.ts';
import type { History } from '../../../workload/history.ts';
import type { ResourceSample } from '../../results/run-result.ts';
import { StepTrace } from '../../results/step-trace.ts';
import { fromRecorded } from './observation-record.ts';
import type { RunLog, RunLogEntry } from './run-log.ts';
import { discountIfDelayed, type SchedulingDelay } from './scheduling-delay.ts';

const TRACE_LINES = 60;

export interface RunCheckerOptions {
  readonly log: RunLog;
  readonly measure?: ((observation: WorldObservation) => void) | undefined;
  readonly scenario: Scenario;
  readonly history: History;
  /** Checkers to run in addition to the standard ones. */
  readonly checkers: readonly Checker[];
  /** Called with each record that a feature wrote in a replica's process. */
  readonly onFeatureRecord?: (feature: string, record: unknown, atMs: number) => void;
  /**
   * The checkers that run inside each replica's process. They are not run here, and are passed only so that
   * their names appear in the results.
   */
  readonly perReplica: readonly Checker[];
  /** Whether a fault had paused the machine's process at any time during this interval. */
  readonly wasPaused: (machine: NodeId, interval: SchedulingDelay) => boolean;
}

/**
 * Checks a run on real processes after they have exited, by replaying their recorded events through the
 * checkers.
 */
export class RunChecker {
  /** Periodic samples of each process's resource use. */
  readonly resources: ResourceSample[] = [];
  readonly #onFeatureRecord: RunCheckerOptions['onFeatureRecord'];
  readonly #log: RunLog;
  readonly #measure: RunCheckerOptions['measure'];
  readonly #wasPaused: RunCheckerOptions['wasPaused'];
  readonly #trace = new StepTrace(TRACE_LINES);
  readonly #checkers: CheckerSet;
  readonly #digests = new Map<NodeId, StateDigest>();
  readonly #delays = new Map<string, SchedulingDelay[]>();
  readonly #perReplica: readonly Checker[];
  /** The first violation reported by the checkers that run inside a replica's process. */
  #foundByReplica: Violation | null = null;
  #events = 0;
  #isRead = false;

  constructor({
    log,
    measure,
    scenario,
    history,
    checkers,
    onFeatureRecord,
    perReplica,
    wasPaused,
  }: RunCheckerOptions) {
    this.#onFeatureRecord = onFeatureRecord;
    this.#log = log;
    this.#measure = measure;
    this.#perReplica = perReplica;
    this.#wasPaused = wasPaused;
    const digestOf = (machine: NodeId): StateDigest | null => this.#digests.get(machine) ?? null;
    this.#checkers = new CheckerSet([...clusterCheckers(scenario, history, digestOf), ...checkers]);
  }

  get results(): ReturnType<CheckerSet['results']> {
    const found = this.#foundByReplica?.checker;
    const perReplica = this.#perReplica.map(({ name, property }) => ({
      name,
      property,
      passed: name !== found,
    }));
    return [...this.#checkers.results(), ...perReplica];
  }

  /** The lines that describe the last events before the run's first violation. */
  get steps(): readonly string[] {
    return this.#trace.lines();
  }

  /** The number of recorded events that have been replayed so far. */
  get events(): number {
    return this.#events;
  }

  note(atMs: number, line: string): void {
    this.#trace.note(atMs, line);
  }

  /** Records that the operating system did not schedule this process during the given interval. */
  recordDelay(process: string, delay: SchedulingDelay): void {
    const all = this.#delays.get(process) ?? [];
    this.#delays.set(process, [...all, delay]);
  }

  /**
   * Replays all recorded events through the checkers and returns the first violation, or null if there is
   * none. The replay happens only once: later calls return null.
   */
  read(): Violation | null {
    if (this.#isRead) return null;
    this.#isRead = true;
    for (const logged of this.#log.read()) {
      this.#events += 1;
      const violation = this.#check(logged);
      if (violation !== null) return violation;
    }
    return null;
  }

  finish(atMs: number): Violation | null {
    return this.#checkers.finish(atMs);
  }

  discountIfDelayed(violation: Violation): Violation {
    return discountIfDelayed(violation, this.#delays);
  }

  #check(logged: RunLogEntry): Violation | null {
    if (logged.by === 'runner') {
      logged.notify();
      return null;
    }
    if (logged.by === 'world') return this.#observe(logged.observation);
    const { machine, record, atMs } = logged;
    switch (record.kind) {
      case 'found':
        this.#foundByReplica ??= record.violation;
        return record.violation;
      case 'feature':
        this.#onFeatureRecord?.(record.feature, record.record, atMs);
        return null;
      case 'resources': {
        const { kind: _, ...sample } = record;
        this.resources.push({ replica: machine, ...sample });
        return null;
      }
      case 'late': {
        const delay = { fromMs: record.fromMs, toMs: record.atMs };
        if (!this.#wasPaused(machine, delay)) this.recordDelay(machine, delay);
        return null;
      }
      case 'seen': {
        if (record.digest !== undefined) this.#digests.set(machine, record.digest);
        const observation = fromRecorded(record.observation);
        return this.#observe({ atMs, replica: machine, kind: 'replica', observation });
      }
    }
  }

  #observe(observation: WorldObservation): Violation | null {
    this.#trace.observe(observation);
    this.#measure?.(observation);
    return this.#checkers.observe(observation);
  }
}
