import { ActivationRefused, NotLeader, StateMachineFailed } from '../../../../src/common/errors.ts';
import type { VersionRange } from '../../../../src/common/status/node-status.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { describeUnexcused, isExcused } from '../../../worlds/workload/excused-errors.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import { type Versioned, VersionSwitch } from './checkers/version-switch.ts';
import { persist } from './persist.ts';
import type { Trials } from './trials.ts';

/** How long the last activation may wait for a learner before the clients pause. */
const CATCH_UP_UNDER_LOAD_MS = 15_000;

/** Deploys and activates versions of the first group's state machine, and completes the upgrade after the faults. */
export class Rollout {
  readonly checker: VersionSwitch;
  readonly #run: SimulatedRun;
  readonly #stateMachineOf: (machine: NodeId) => Versioned | null;
  readonly #trials: Trials | undefined;
  readonly #first: number;
  /** The highest version that each machine's code supports from its next start on. */
  readonly #deployed = new Map<NodeId, number>();

  constructor(
    run: SimulatedRun,
    stateMachineOf: (machine: NodeId) => Versioned | null,
    trials: Trials | undefined,
  ) {
    this.#trials = trials;
    this.#run = run;
    this.#stateMachineOf = stateMachineOf;
    const { firstVersion = 1, activation } = run.scenario.cluster.hooks ?? {};
    this.#first = firstVersion;
    this.checker = new VersionSwitch(stateMachineOf, activation === 'automatic' ? Infinity : firstVersion);
  }

  versionsOf(machine: NodeId): VersionRange {
    return { min: this.#first, max: Math.max(this.#first, this.#deployed.get(machine) ?? 1) };
  }

  deploy(machine: NodeId, version: number): void {
    this.#deployed.set(machine, version);
    this.#run.cluster.restartIfAlive(machine);
  }

  /** Resolves with null if the call succeeds, and otherwise with the reason why it failed. */
  async activate(machine: NodeId, version: number, dryRun = false): Promise<string | null> {
    const { cluster, scenario } = this.#run;
    const timeoutMs = 2 * scenario.cluster.electionTimeout.toMs;
    const call = cluster.machine(machine).call(async (node) => {
      const before = this.checker.polledBy(machine);
      const onEnded = this.#trials?.checker.onCall(machine);
      if (!dryRun) this.checker.onRequested(version);
      try {
        await node.activateVersion(version, { timeoutMs, dryRun });
      } catch (error) {
        if (!dryRun && (error instanceof ActivationRefused || error instanceof NotLeader))
          this.checker.onRefused(version);
        const polled = [...before, ...this.checker.polledBy(machine)];
        const named = error instanceof ActivationRefused ? error.members : [];
        if (named.some((id) => !polled.includes(id)))
          this.report(
            `${machine} has only the members ${[...new Set(polled)].join(', ')}, but failed with ${error}`,
          );
        throw error;
      } finally {
        onEnded?.(cluster.nowMs);
      }
      if (!dryRun && this.checker.active < version)
        this.report(
          `${machine} reported that version ${version} is active, but no replica has switched to it`,
        );
    });
    if (call === null) return `${machine} is down`;
    return call.then(
      () => null,
      (error: unknown) => {
        if (!isExcused(this.#run.scenario, error, ['KONTIKI_ACTIVATION_REFUSED']))
          this.report(`activateVersion() threw ${describeUnexcused(error)}`);
        return `${machine} answered ${error}`;
      },
    );
  }

  /** Whether the replica had to stop because its code is too old. Its next start then gets suitable code. */
  explainsStop(machine: NodeId, error: unknown): boolean {
    const { highestWritten } = this.checker;
    const isTooOld = (this.#stateMachineOf(machine)?.versions.max ?? 1) < highestWritten;
    if (!(isTooOld && error instanceof StateMachineFailed && error.reason === 'unsupported-version'))
      return false;
    this.#deployed.set(machine, Math.max(highestWritten, this.versionsOf(machine).max));
    return true;
  }

  /** Requires a leader among the mixed versions, and then upgrades the whole cluster to the highest version. */
  async finish(): Promise<void> {
    const { cluster, scenario } = this.#run;
    const { name } = this.checker;
    const deployed = scenario.timeline.map(({ fault }) => (fault.kind === 'upgrade' ? fault.version : 1));
    const last = Math.max(this.#first, ...deployed);
    if (last === 1) return;
    this.#upgradeAll(this.checker.highestWritten);
    await persist(this.#run, name, () =>
      cluster.leader() === null ? 'replicas of mixed versions have elected no leader' : null,
    );
    this.#upgradeAll(last);
    let failures = 0;
    const beganAtMs = cluster.nowMs;
    await persist(this.#run, name, async () => {
      const leader = cluster.leader();
      if (this.checker.active === last) return null;
      if (leader !== null && cluster.nowMs - beganAtMs > CATCH_UP_UNDER_LOAD_MS)
        this.#pauseForLearners(leader);
      const isAsked = leader !== null && !this.#activatesByItself;
      const why = isAsked ? await this.activate(leader, last) : `the leader is ${leader}`;
      // Only a restart makes a leader repeat a failed automatic trial. All machines get the corrected code at once,
      // because the earlier code would stop at a migration that only the corrected code has passed.
      if (why !== null && this.#trials !== undefined && this.#trials.checker.failures > failures) {
        failures = this.#trials.checker.failures;
        this.#trials.isCorrected = true;
        for (const id of cluster.machineIds) cluster.restartIfAlive(id);
      }
      return why && `all members support version ${last}, but it is not active: ${why}`;
    });
    this.#run.group(firstGroup).clients.isPaused = false;
  }

  /**
   * An activation waits until a replaced member is removed, and so until its successor has caught up. Tiny messages that are read
   * from a slow disk can carry less than the clients write, so the learner could otherwise stay behind for good.
   */
  #pauseForLearners(leader: NodeId): void {
    const learners = this.#run.cluster.machine(leader).node?.status().configuration.learners ?? [];
    this.#run.group(firstGroup).clients.isPaused = learners.length > 0;
  }

  /** A changeover to `replicate: 'writes'` cannot be undone, so it always waits for an operator. */
  get #activatesByItself(): boolean {
    const { cluster, workload } = this.#run.scenario;
    const isChangeover =
      workload.definition?.replicate === 'changeover' && this.checker.active <= this.#first;
    return cluster.hooks?.activation === 'automatic' && !isChangeover;
  }

  report(message: string): void {
    this.#run.report(this.checker.name, message);
  }

  #upgradeAll(version: number): void {
    for (const id of this.#run.cluster.machineIds)
      if (this.versionsOf(id).max < version) this.deploy(id, version);
  }
}
