import type { ConsistencyCheck } from '../../../../../src/common/status/consistency.ts';
import type { NodeStatus } from '../../../../../src/common/status/node-status.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { Index } from '../../../../../src/raft/log/entry.ts';
import {
  type Configuration,
  emptyConfiguration,
  members,
} from '../../../../../src/raft/membership/configuration.ts';
import type { Checker, WorldObservation } from '../../../../worlds/checkers/checker.ts';
import { identityKey, isQuorum } from '../../../../worlds/checkers/raft/quorums.ts';

export interface TrueVerdictsOptions {
  /** Returns the id of the corruption in the replica's state, or 0 if the state is intact. */
  readonly corruptionOf: (replica: NodeId) => number;
  /** Returns null if the replica is not open. */
  readonly statusOf: (replica: NodeId) => NodeStatus | null;
  /** Whether a replica in the minority must isolate itself. */
  readonly isolates: boolean;
}

/** The lab's record of the states of one machine, across all its restarts. */
interface Past {
  appliedIndex: Index;
  /** Every corruption that its state has had. */
  readonly held: Set<number>;
  /** The corruptions that its state has had at each index where a check may have looked. */
  readonly heldAt: Map<Index, Set<number>>;
}

/**
 * Compares the replicas' verdicts with the divergence that the lab has planted:
 *
 * - No replica raises an alarm before a state was corrupted.
 * - A check says `agreed` only if every member has had one and the same state at its index.
 * - A replica whose state was always intact is blamed only if a quorum of voters was corrupted independently.
 *   Being the leader, or having copied a corrupted state, adds no weight.
 * - Exactly the replicas in the minority are isolated, and they answer no query and send no snapshot.
 *
 * Does not check: that a divergence is found and repaired. The lab's operator does that after the faults.
 */
export class TrueVerdicts implements Checker {
  readonly name = 'true-verdicts';
  readonly property =
    'Replicas report agreement only if they agree, and blame and isolate only a minority (docs/reference/consistency.md).';
  readonly watches = ['opened', 'applied', 'restored', 'alarm', 'sent'] as const;
  hasExamined = false;
  /** The machines whose state the lab has changed. */
  readonly corrupted = new Set<NodeId>();
  hasAnyRestored = false;
  /** Whether a replica has opened its storage with entries already applied, as one with a persistent state does. */
  hasAnyResumed = false;
  readonly #options: TrueVerdictsOptions;
  readonly #pasts = new Map<NodeId, Past>();
  /** The replicas that count as witnesses of a corruption, although they may only have copied it. */
  readonly #confirmed = new Set<NodeId>();

  constructor(options: TrueVerdictsOptions) {
    this.#options = options;
  }

  /** Call this after changing the replica's state. */
  onCorrupted(replica: NodeId): void {
    this.corrupted.add(replica);
    this.hasExamined = true;
    this.#record(replica, this.#pastOf(replica).appliedIndex);
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { replica, observation } = world;
    if (observation.kind === 'alarm') return this.#checkAlarm(replica, observation.reason);
    if (observation.kind === 'opened') this.hasAnyResumed ||= observation.appliedIndex > 0;
    else if (observation.kind === 'restored') {
      this.hasAnyRestored = true;
      this.#record(replica, observation.meta.index);
    } else if (observation.kind === 'applied') {
      const { index, kind } = observation.entry;
      if (kind === 'noop' || this.corrupted.size > 0) this.#record(replica, index);
      else this.#pastOf(replica).appliedIndex = index;
    } else if (observation.kind === 'sent') {
      const { message, to } = observation.envelope;
      // A later chunk may have been read from the disk before the isolation began.
      if (message.kind === 'InstallSnapshot' && message.offset === 0)
        return this.checkServing(replica, `began to send its snapshot to ${to.id}`);
    }
    return null;
  }

  /** Describes the violation if the replica is isolated, although it has done `what`. */
  checkServing(replica: NodeId, what: string): string | null {
    const isIsolated = this.corrupted.size > 0 && this.#options.statusOf(replica)?.consistency.isolated;
    return isIsolated === true ? `${replica} ${what}, although it is isolated` : null;
  }

  /** Describes what is wrong with the result of `checkConsistency`, or returns null. */
  checkResult(
    replica: NodeId,
    { verdict, index }: ConsistencyCheck,
    configuration: Configuration,
  ): string | null {
    if (verdict !== 'agreed') return null;
    this.hasExamined = true;
    const states = members(configuration).map(({ id }) => ({
      id,
      held: [...(this.#pastOf(id).heldAt.get(index ?? -1) ?? [])],
    }));
    const agreed = `a check on ${replica} found that all members agree at entry ${index}`;
    const absent = states.find(({ held }) => held.length === 0);
    if (absent !== undefined) return `${agreed}, although ${absent.id} has not applied it`;
    if (states[0]?.held.some((one) => states.every(({ held }) => held.includes(one)))) return null;
    return `${agreed}, although their states differ there: ${states.map(({ id, held }) => `${id} has state ${held.join(' or ')}`).join(', ')}`;
  }

  #checkAlarm(replica: NodeId, reason: string): string | null {
    if (this.corrupted.size === 0)
      return `${replica} raised an alarm, although no divergence was planted: ${reason}`;
    const status = this.#options.statusOf(replica);
    if (status?.consistency.verdict !== 'diverged') return null;
    const { configuration, consistency } = status;
    const { minority, isolated } = consistency;
    const isListed = members(configuration).some((one) => identityKey(one) === identityKey(status));
    const namesakes = members(configuration).filter(({ id }) => id === replica).length;
    if (isListed && namesakes === 1 && isolated !== (this.#options.isolates && minority.includes(replica)))
      return `${replica} is ${isolated ? '' : 'not '}isolated, although ${reason}`;
    const innocent = minority.find((id) => this.#pastOf(id).held.size === 1);
    const witnesses = members(configuration).filter(
      ({ id }) => this.corrupted.has(id) || this.#confirmed.has(id),
    );
    if (innocent === undefined || isQuorum(configuration, new Set(witnesses.map(identityKey)))) return null;
    return `${replica} blamed ${innocent}, whose state is intact, although only ${[...this.corrupted].join(', ')} diverged on their own: ${reason}`;
  }

  #record(replica: NodeId, index: Index): void {
    const past = this.#pastOf(replica);
    const corruption = this.#options.corruptionOf(replica);
    past.appliedIndex = index;
    past.heldAt.getOrInsert(index, new Set()).add(corruption);
    if (corruption === 0) return;
    past.held.add(corruption);
    // Once all members have had a corruption, it is the state of the cluster, and each of them is a witness.
    const all = members(this.#options.statusOf(replica)?.configuration ?? emptyConfiguration);
    if (all.every(({ id }) => this.#pastOf(id).held.has(corruption)))
      for (const { id } of all) this.#confirmed.add(id);
  }

  #pastOf(replica: NodeId): Past {
    const past = this.#pasts.get(replica) ?? { appliedIndex: 0, held: new Set([0]), heldAt: new Map() };
    this.#pasts.set(replica, past);
    return past;
  }
}
