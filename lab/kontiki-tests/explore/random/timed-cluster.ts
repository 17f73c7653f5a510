import { type NodeId, sameMember } from '../../../../src/raft/identity.ts';
import { isJoint, members } from '../../../../src/raft/membership/configuration.ts';
import { currentConfiguration } from '../../../../src/raft/membership/membership.ts';
import type { Envelope } from '../../../../src/raft/message.ts';
import { CheckerSet } from '../../../worlds/checkers/checker-set.ts';
import { DamageRemembered } from '../../../worlds/checkers/durability/damage-remembered.ts';
import { LogJustified } from '../../../worlds/checkers/premises/log-justified.ts';
import { ReadConfirmed } from '../../../worlds/checkers/premises/read-confirmed.ts';
import { RefusalConfirmed } from '../../../worlds/checkers/premises/refusal-confirmed.ts';
import { StalenessBound } from '../../../worlds/checkers/premises/staleness-bound.ts';
import { VoteJustified } from '../../../worlds/checkers/premises/vote-justified.ts';
import { CoreInvariants } from '../../../worlds/checkers/raft/core-invariants.ts';
import { DeposedLeaders } from '../../../worlds/checkers/raft/deposed-leaders.ts';
import { LeaseExclusive } from '../../../worlds/checkers/raft/lease-exclusive.ts';
import { MessageSizes } from '../../../worlds/checkers/raft/message-sizes.ts';
import { MessagesHandled } from '../../../worlds/checkers/raft/messages-handled.ts';
import { identityKey, isQuorum } from '../../../worlds/checkers/raft/quorums.ts';
import { ImpossibleStep, messageText } from '../cluster.ts';
import { type Fact, type Failure, safetyCheckers } from '../monitor.ts';
import type { Outcome } from '../replica.ts';
import { replicasOf } from '../scope.ts';
import { RATE_MIN, type RandomScope } from './random-scope.ts';
import { type Surroundings, TimedReplica } from './timed-replica.ts';

/** The time that a cluster has to recover. Without PreVote, a removed replica can depose many leaders meanwhile. */
const RECOVERY_MS = 60_000;
/** The number of steps at one instant after which the replicas count as never falling silent. */
const SETTLING_STEPS_MAX = 20_000;

/**
 * One execution of a random scope. A step is `wait MS`, `heal`, `deliver MESSAGE`, `duplicate MESSAGE`, or an action of
 * `TimedReplica` with the replica's id and its arguments. Partitions, pauses and losses are steps that are not taken.
 */
export class TimedCluster implements Surroundings {
  nowMs = 0;
  /** The messages in flight, oldest first. */
  readonly network: Envelope[] = [];
  readonly replicas: readonly TimedReplica[];
  /** The first violation, after which no step may be taken. */
  failure: Failure | null = null;
  /** Receives the input of the checkers. */
  onFact: (fact: Fact) => void = () => {};
  readonly #checkers: CheckerSet;

  constructor(scope: RandomScope) {
    this.#checkers = new CheckerSet([
      ...safetyCheckers(),
      new CoreInvariants(),
      new DamageRemembered(),
      new VoteJustified(true),
      new LogJustified(),
      new ReadConfirmed(true),
      new RefusalConfirmed(true),
      new StalenessBound(RATE_MIN),
      new LeaseExclusive(),
      new MessagesHandled(),
      new MessageSizes(),
      // No host wakes a quiescent leader here when it is deposed.
      ...(scope.mayQuiesce ? [] : [new DeposedLeaders()]),
    ]);
    this.replicas = replicasOf(scope).map((id) => new TimedReplica(id, scope, this));
    for (const replica of this.replicas) this.#after(replica, replica.step('start'));
  }

  replica(id: NodeId): TimedReplica {
    const found = this.replicas.find((one) => one.id === id);
    if (found === undefined) throw new Error(`there is no replica ${id}`);
    return found;
  }

  /** The leader with the highest term. */
  get leader(): TimedReplica | undefined {
    const leaders = this.replicas.filter(({ state }) => state.role === 'leader');
    return leaders.sort((a, b) => b.state.hardState.term - a.state.hardState.term)[0];
  }

  check(fact: Fact): void {
    this.onFact(fact);
    this.failure ??= this.#checkers.observe(fact);
  }

  /** @throws ImpossibleStep */
  perform(text: string): { readonly replica?: TimedReplica; readonly outcome?: Outcome } {
    const [verb = '', id = '', ...words] = text.split(' ');
    const replica = this.replicas.find((one) => one.id === id);
    if (replica !== undefined && TimedReplica.accepts(verb, words, this.replicas))
      return this.#after(replica, replica.take(verb, words));
    const isDelivery = verb === 'deliver' || verb === 'duplicate';
    const envelope = isDelivery
      ? this.find(text).find((one) => text === `${verb} ${messageText(one)}`)
      : undefined;
    if (envelope !== undefined) return this.deliver(envelope, verb === 'duplicate');
    if (verb === 'wait' && /^\d{1,9}$/.test(id)) this.nowMs += Number(id);
    else if (text === 'heal') this.#heal();
    else {
      const deliveries = this.network.slice(-20).map((one) => `deliver ${messageText(one)}`);
      throw new ImpossibleStep(text, [
        'wait MS',
        'heal',
        `${TimedReplica.actionNames.join('|')} REPLICA ARGUMENTS`,
        ...deliveries,
      ]);
    }
    return {};
  }

  /** Returns the messages in flight that have the sender, recipient and kind that a delivery names. */
  find(delivery: string): Envelope[] {
    const [, sender, recipient, kind] = delivery.split(/ |->/, 4);
    return this.network.filter(
      ({ from, to, message }) => message.kind === kind && from.id === sender && to.id === recipient,
    );
  }

  deliver(envelope: Envelope, keepsCopy = false): ReturnType<TimedCluster['perform']> {
    if (!keepsCopy) this.network.splice(this.network.indexOf(envelope), 1);
    const replica = this.replica(envelope.to.id);
    return this.#after(replica, replica.step(envelope));
  }

  /** Returns whether each configuration that a replica could act on has a quorum of intact disks, not counting `without`. */
  canRecover(without?: TimedReplica): boolean {
    const intact = this.replicas.filter((one) => one !== without && !one.isIncomplete);
    const keys = new Set(intact.map(({ state }) => identityKey(state.self)));
    const hasQuorum = ({ state }: TimedReplica): boolean =>
      state.configurations.slice(-2).every((one) => isQuorum(one.configuration, keys));
    return intact.some(({ state }) => state.log.lastIndex > 0) && this.replicas.every(hasQuorum);
  }

  #after(replica: TimedReplica, outcome: Outcome): ReturnType<TimedCluster['perform']> {
    if (replica.error !== null) this.failure ??= { checker: 'core-invariants', message: replica.error };
    return { replica, outcome };
  }

  /** Loses the messages in flight, ends all faults, and requires the cluster to serve again if it has the disks for that. */
  #heal(): void {
    if (!this.canRecover()) return;
    this.network.length = 0;
    for (const { id } of this.replicas) this.act('recover', id);
    const endMs = this.nowMs + RECOVERY_MS;
    const proposedIn = new Set<number>();
    let lack: string | null = null;
    for (let round = 0; this.failure === null; round += 1) {
      const { leader } = this;
      const { hardState, log } = leader?.state ?? {};
      if (
        leader !== undefined &&
        hardState !== undefined &&
        log !== undefined &&
        !proposedIn.has(hardState.term)
      ) {
        const { lastIndex } = log;
        this.act('propose', leader.id, '1');
        if (log.lastIndex > lastIndex) proposedIn.add(hardState.term);
      }
      this.#settle();
      lack = proposedIn.has(leader?.state.hardState.term ?? 0) ? this.#lack() : 'no leader accepts a command';
      if (lack === null || this.nowMs > endMs) break;
      this.nowMs += Math.max(1, Math.ceil(Math.min(100, ...this.replicas.map(({ dueInMs }) => dueInMs))));
      for (const replica of this.replicas) {
        const { id, state } = replica;
        if (replica.dueInMs <= 0) this.act('tick', id);
        if (round % 4 > 0) continue;
        if (state.leader === null && replica.wasWiped) this.act('join', id);
        for (const peer of this.replicas) if (state.repairing) this.act('repair', id, peer.id);
        if (state.repairing && state.leader !== null) this.act('abandon-repair', id);
      }
    }
    // An unfinished change that lost its leader may need a lost or damaged disk (docs/reference/guarantees.md).
    const commitIndex = Math.max(...this.replicas.map(({ state }) => state.commitIndex));
    const isChanging = this.replicas.some(
      ({ state }) => (state.configurations.at(-1)?.index ?? 0) > commitIndex,
    );
    const isExcused = isChanging && this.leader === undefined && !this.canRecover();
    if (lack !== null && !isExcused)
      this.failure ??= { checker: 'recovery', message: `${RECOVERY_MS} ms after the last fault, ${lack}` };
  }

  act(action: string, id: NodeId, ...words: string[]): void {
    const replica = this.replica(id);
    if (this.failure === null) this.#after(replica, replica.take(action, words));
  }

  #settle(): void {
    for (let steps = 0; this.failure === null; steps += 1) {
      const [envelope] = this.network;
      const busy = envelope === undefined ? this.replicas.find((one) => one.work() !== null) : undefined;
      if (steps > SETTLING_STEPS_MAX)
        this.failure = { checker: 'recovery', message: 'the replicas never fall silent' };
      else if (envelope !== undefined) this.deliver(envelope);
      else if (busy !== undefined) this.act(busy.work() ?? '', busy.id);
      else return;
    }
  }

  /** Describes what the cluster has yet to do after a heal, or returns null. */
  #lack(): string | null {
    const { leader } = this;
    if (leader === undefined) return 'there is no leader';
    const configuration = currentConfiguration(leader.state);
    if (leader.state.change !== null || isJoint(configuration)) return 'a membership change has not ended';
    if (!configuration.voters.some((voter) => sameMember(voter, leader.state.self)))
      return 'the leader is no voter';
    for (const member of members(configuration)) {
      const { state, isIncomplete } = this.replica(member.id);
      if (!sameMember(member, state.self)) {
        if (!configuration.voters.includes(member)) continue;
        return `the lost disk of ${member.id} is still a voter`;
      }
      if (state.appliedIndex < leader.state.log.lastIndex)
        return `${member.id} has not applied the leader's log`;
      if (state.reads.length > 0) return `a read on ${member.id} has not been granted`;
      if (isIncomplete) return `the log of ${member.id} is still damaged`;
    }
    return null;
  }
}
