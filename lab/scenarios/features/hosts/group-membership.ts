import { MembershipRefused, Removed } from '../../../../src/common/errors.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { Violation } from '../../../worlds/checkers/checker.ts';
import { effective, type FaultHandle, skipped } from '../../../worlds/faults/active-fault.ts';
import { MIN_VOTERS } from '../../../worlds/faults/legal-change.ts';
import type { ResolvedChange } from '../../../worlds/faults/world.ts';
import { Cluster } from '../../../worlds/world/cluster.ts';
import { requestMembershipChange } from '../../../worlds/world/membership/admin-calls.ts';
import { Operator } from '../../../worlds/world/membership/operator.ts';
import type { Simulation } from '../../../worlds/world/simulated/engine/simulation.ts';
import type { HostedGroup } from './hosted-group.ts';

export interface GroupMembershipOptions<Command, Result, Query, Answer> {
  readonly simulation: Simulation;
  readonly scenario: Scenario;
  readonly replicas: () => HostedGroup<Command, Result, Query, Answer>;
  readonly keepClosed: (id: NodeId) => () => void;
  /** Calls `host.remove` on a machine. */
  readonly remove: (id: NodeId, onRemoved: () => void) => void;
  readonly found: (violation: Violation) => void;
}

const noChange: ResolvedChange = {
  add: [],
  addLearners: [],
  promote: [],
  demote: [],
  remove: [],
  replace: [],
};

/** Changes the members of one hosted group, and changes them back, while the other groups keep theirs. */
export class GroupMembership<Command, Result, Query, Answer> {
  readonly #options: GroupMembershipOptions<Command, Result, Query, Answer>;
  readonly #operator: Operator;
  #isChanging = false;
  /** The replica that is being removed, with the function that lets its host open the group again. */
  #leaving: { readonly id: NodeId; reopen: (() => void) | null } | null = null;

  constructor(options: GroupMembershipOptions<Command, Result, Query, Answer>) {
    const { simulation, scenario, replicas, found } = options;
    const nowMs = (): number => simulation.nowUs / 1000;
    const statusOf = (id: NodeId) => replicas().machine(id).node?.status();
    this.#options = options;
    this.#operator = new Operator({
      cluster: {
        leader: () => replicas().leader(),
        requestChange: (leader, change, timeoutMs) =>
          change.add.every((id) => statusOf(id) !== undefined)
            ? requestMembershipChange(
                replicas().machine(leader),
                change,
                timeoutMs,
                (id) => statusOf(id)?.incarnation,
              )
            : Promise.reject(new MembershipRefused('newcomer-not-heard', 'the new member is starting')),
        localConfiguration: (id) => statusOf(id) ?? null,
        settled: () => replicas().settled(),
      },
      nowMs,
      schedule: (delayMs, label, callback) => simulation.schedule(delayMs * 1000, label, callback),
      withinMs: scenario.durationMs + scenario.expect.recoveryWithinMs,
      onTimeout: (message) => found({ checker: Cluster.membershipWithin, message, atMs: nowMs() }),
      onWrongAnswer: (message) => found({ checker: Cluster.membership, message, atMs: nowMs() }),
    });
  }

  /** Whether a change has started and has not been reversed yet. */
  get isChanging(): boolean {
    return this.#isChanging;
  }

  /**
   * Removes or demotes a voter. The change is reversed once it is complete and the returned function has been
   * called. Does nothing during another change, or if the group has too few voters.
   */
  begin(action: 'leave' | 'demote', id: NodeId): FaultHandle {
    const { replicas: voters, hasCommitted } = this.#options.replicas();
    if (this.#isChanging || !hasCommitted || voters.length < MIN_VOTERS)
      return skipped('the group could not spare a voter');
    this.#isChanging = true;
    const { promise: healed, resolve: heal } = Promise.withResolvers<void>();
    void (action === 'leave' ? this.#leave(id, healed) : this.#demote(id, healed)).then(() => {
      this.#isChanging = false;
    });
    return effective(heal);
  }

  /** Returns whether a change explains why a replica stopped. Such a replica is not opened again as it is. */
  explainsStop(id: NodeId, error: unknown): boolean {
    const leaving = this.#leaving;
    if (leaving?.id !== id || !(error instanceof Removed)) return false;
    leaving.reopen ??= this.#options.keepClosed(id);
    return true;
  }

  async #demote(id: NodeId, healed: Promise<void>): Promise<void> {
    await this.#change({ demote: [id] });
    await healed;
    await this.#change({ promote: [id] });
  }

  async #leave(id: NodeId, healed: Promise<void>): Promise<void> {
    const { keepClosed, remove } = this.#options;
    const leaving = { id, reopen: null as (() => void) | null };
    this.#leaving = leaving;
    await this.#change({ remove: [id] });
    leaving.reopen ??= keepClosed(id);
    await new Promise<void>((resolve) => remove(id, resolve));
    this.#leaving = null;
    await healed;
    leaving.reopen();
    await this.#change({ add: [id] });
  }

  #change(change: Partial<ResolvedChange>): Promise<void> {
    return new Promise((resolve) => this.#operator.change({ ...noChange, ...change }, () => resolve()));
  }
}
