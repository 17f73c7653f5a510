import type { Migration } from '../../../../../src/node/base/state-machine.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { Term } from '../../../../../src/raft/log/entry.ts';
import type { RaftState } from '../../../../../src/raft/state.ts';
import { isBaselineCalm } from '../../../../model/scenario/fault-traits.ts';
import type { Scenario } from '../../../../model/scenario/scenario.ts';
import { type Checker, endsProcess, type WorldObservation } from '../../../../worlds/checkers/checker.ts';

/** The known history of one replica since its state machine was created. */
interface Life {
  isTrying: boolean;
  /** The version of its latest trial that failed while it was the leader, and when that trial ended. */
  failed: { readonly version: number; readonly atMs: number } | null;
  calls: number;
  lastCallEndedAtMs: number;
}

/**
 * Checks the trials of migrations:
 *
 * - Every migration finds a state on which it has passed a trial, in the term of its entry.
 * - Nothing reads the state during a trial.
 * - A replica repeats a failed trial only for a caller.
 * - In a cluster without faults, a trial causes no election.
 */
export class MigrationTrials implements Checker {
  readonly name = 'migration-trial';
  readonly property =
    'A migration is tried, invisibly, on the state that it will find (docs/reference/state-machines.md#versions).';
  readonly watches = ['step'] as const;
  hasExamined = false;
  /** The number of trials that have failed. */
  failures = 0;
  readonly #timeoutMs: number;
  /** Whether only the restarts of deploys can cause an election. */
  readonly #isCalm: boolean;
  readonly #passed = new Set<string>();
  readonly #lives = new Map<NodeId, Life>();
  readonly #states = new Map<NodeId, RaftState>();
  #latestTerm: Term = 0;
  /** When a process last ended, or a term began. */
  #disturbedAtMs = 0;
  /** The latest trial that began in a calm cluster, until a process ends. */
  #calm: { readonly replica: NodeId; readonly term: Term; untilMs: number } | null = null;

  constructor(scenario: Scenario) {
    const { cluster, workload, timeline } = scenario;
    this.#timeoutMs = cluster.electionTimeout.toMs;
    this.#isCalm =
      isBaselineCalm(scenario) &&
      workload.calls === undefined &&
      timeline.every(({ fault }) => fault.kind === 'upgrade');
  }

  observe(world: WorldObservation): string | null {
    const { replica, atMs } = world;
    if (endsProcess(world)) [this.#calm, this.#disturbedAtMs] = [null, atMs];
    if (world.kind !== 'replica' || world.observation.kind !== 'step') return null;
    const { state } = world.observation;
    const { term } = state.hardState;
    this.#states.set(replica, state);
    if (term <= this.#latestTerm) return null;
    [this.#latestTerm, this.#disturbedAtMs] = [term, atMs];
    if (this.#calm === null || atMs > this.#calm.untilMs) return null;
    return `${replica} began term ${term} without any fault, because ${this.#calm.replica} tried a migration in term ${this.#calm.term}`;
  }

  onStarted(replica: NodeId): void {
    this.#lives.set(replica, { isTrying: false, failed: null, calls: 0, lastCallEndedAtMs: 0 });
  }

  isTrying(replica: NodeId): boolean {
    return this.#lives.get(replica)?.isTrying === true;
  }

  /** Records a call of `activateVersion`, and returns a function that records its end. */
  onCall(replica: NodeId): (atMs: number) => void {
    const life = this.#lives.get(replica) as Life;
    life.calls += 1;
    return (atMs) => {
      life.calls -= 1;
      life.lastCallEndedAtMs = atMs;
    };
  }

  /** Records the start of a trial, and describes the violation if it should not run. */
  checkBegun(replica: NodeId, { from, term }: Migration, atMs: number): string | null {
    const life = this.#lives.get(replica) as Life;
    life.isTrying = true;
    this.hasExamined = true;
    if (this.#isCalm && atMs > this.#disturbedAtMs + this.#timeoutMs)
      this.#calm = { replica, term, untilMs: Number.POSITIVE_INFINITY };
    const { failed, calls, lastCallEndedAtMs } = life;
    if (failed === null || failed.version <= from || calls > 0 || lastCallEndedAtMs > failed.atMs)
      return null;
    return `${replica} tries a migration by itself, although its trial of version ${failed.version} has failed`;
  }

  onEnded(replica: NodeId, { to, term }: Migration, hasFailed: boolean, atMs: number): void {
    const [life, state] = [this.#lives.get(replica) as Life, this.#states.get(replica)];
    life.isTrying = false;
    if (this.#calm?.replica === replica) this.#calm.untilMs = atMs + 2 * this.#timeoutMs;
    if (!hasFailed) return;
    this.failures += 1;
    // The outcome of a trial that outlasts its leader's term is ignored.
    if (state?.role === 'leader' && state.hardState.term === term) life.failed = { version: to, atMs };
  }

  /**
   * Records one step of a migration or of its trial, and describes the violation if there is one.
   *
   * @param state - A text that differs between any two states.
   */
  checkStep(replica: NodeId, { to, term, index, isTrial }: Migration, state: string): string | null {
    const step = `${term} ${to} ${state}`;
    if (isTrial) this.#passed.add(step);
    return this.#passed.has(step)
      ? null
      : `${replica} migrates to version ${to} at entry ${index}, but no trial in term ${term} saw the state there`;
  }
}
