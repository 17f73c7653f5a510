import type { FakeDisk } from '../../../lab/kontiki-tests/explore/fake-disk.ts';
import { describeEnvelope } from '../../../src/raft/describe.ts';
import type { Index, Term } from '../../../src/raft/log/entry.ts';
import type { Member } from '../../../src/raft/membership/configuration.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import type { RaftOptions } from '../../../src/raft/options.ts';
import type { FakeReplica } from '../cluster.ts';
import { Cluster } from '../cluster.ts';
import { clusterId, group, logOf, replica, votersOf } from '../sample-log.ts';
import type { Link } from './arguments.ts';

/** The initial log of a replica in a trace, as the term of each entry. Entry 1 is the configuration. */
export interface InitialLog {
  readonly id: string;
  readonly terms: readonly Term[];
  /** The term in the replica's hard state, or null to use the term of its last entry. */
  readonly term: Term | null;
}

const votes = ['RequestPreVote', 'PreVoteResponse', 'RequestVote', 'VoteResponse'];

/**
 * The cluster that traces run on. Its network can drop, hold back, duplicate and partition messages in
 * flight.
 */
export class TraceCluster extends Cluster {
  /**
   * Called with one line of output when a message is dropped, held, lost or queued, and for each JoinRequest.
   */
  onMessageFate: (line: string) => void = () => {};
  #held: Envelope[] = [];
  #sides: readonly (readonly string[])[] = [];
  readonly #blockedLinks: Link[] = [];
  readonly #copies = new Map<string, FakeDisk>();

  constructor(
    initialVoters: readonly string[],
    newcomers: readonly string[],
    options: Partial<RaftOptions>,
    logs: readonly InitialLog[],
    priorities: ReadonlyMap<string, number> = new Map(),
  ) {
    const configuration = votersOf(...initialVoters);
    const nonVoter = logs.find(({ id }) => !initialVoters.includes(id));
    if (nonVoter !== undefined)
      throw new Error(`${nonVoter.id} is not an initial voter, so it cannot have an initial log`);
    super([...initialVoters, ...newcomers], {
      options,
      optionsOf: (id) => {
        const electionPriority = priorities.get(id);
        return electionPriority === undefined ? {} : { electionPriority };
      },
      start: (id) => {
        const initial = logs.find((log) => log.id === id);
        if (newcomers.includes(id)) return { entries: [], hardState: { term: 0, votedFor: null } };
        const entries = logOf(configuration, initial?.terms ?? [1]);
        return { entries, hardState: { term: initial?.term ?? entries.at(-1)?.term ?? 1, votedFor: null } };
      },
    });
  }

  /**
   * Delivers a message as `Cluster` does, but discards a JoinAnswer, which the node handles and the core does
   * not.
   */
  override deliver(envelope: Envelope): void {
    const { to, message } = envelope;
    const isDown = this.replica(to.id).core === null;
    if (this.paused.has(to.id))
      this.onMessageFate(`queued for paused ${to.id}: ${describeEnvelope(envelope)}`);
    if (isDown) this.onMessageFate(`lost because ${to.id} is down: ${describeEnvelope(envelope)}`);
    if (message.kind !== 'JoinAnswer') super.deliver(envelope);
    else this.network = this.network.filter((other) => other !== envelope);
  }

  readonly passes = ({ from, to }: Envelope): boolean =>
    this.#sideOf(from.id) === this.#sideOf(to.id) &&
    !this.#blockedLinks.some((link) => link.from === from.id && link.to === to.id);

  /** Partitions the network into the given sides. All replicas that are not listed form one more side. */
  partition(sides: readonly (readonly string[])[]): void {
    for (const id of sides.flat()) this.replica(id);
    this.#sides = sides;
  }

  /** Blocks all messages on a link, in one direction. */
  blockLink(link: Link): void {
    for (const id of [link.from, link.to]) this.replica(id);
    this.#blockedLinks.push(link);
  }

  heal(): void {
    this.#sides = [];
    this.#blockedLinks.length = 0;
  }

  /** Ticks only the replica `id` until it wins an election. Only vote and pre-vote messages are delivered. */
  electByVotes(id: string): void {
    if (this.core(id).state.role === 'leader') throw new Error(`${id} is already the leader`);
    for (let attempt = 0; attempt < 20; attempt += 1) {
      if (this.core(id).state.role === 'leader') return;
      this.fireTimer(id);
      for (let next = this.#nextVote(); next !== undefined; next = this.#nextVote()) this.#arrive(next);
    }
    throw new Error(`${id} did not become leader`);
  }

  deliverAll(link: Link): void {
    for (const envelope of this.#messagesOn(link, this.network)) this.#arrive(envelope);
  }

  drop(link: Link): void {
    for (const envelope of this.#messagesOn(link, this.network)) this.#removeMessage(envelope, 'dropped');
  }

  hold(link: Link): void {
    for (const envelope of this.#messagesOn(link, this.network))
      this.#held.push(this.#removeMessage(envelope, 'held'));
  }

  /** Delivers the messages that were held back on this link. */
  release(link: Link): void {
    const released = this.#messagesOn(link, this.#held);
    this.#held = this.#held.filter((envelope) => !released.includes(envelope));
    for (const envelope of released) this.#arrive(envelope);
  }

  /** Delivers a copy of each message on this link, and leaves the originals in flight. */
  duplicate(link: Link): void {
    for (const envelope of this.#messagesOn(link, this.network)) this.#arrive({ ...envelope });
  }

  /**
   * Sends a JoinRequest from `id` to `to`. `as.generation` selects the sender's incarnation: 1 for its first
   * disk, 2 for the disk after one wipe, or null for its current disk.
   */
  requestJoin(
    id: string,
    to: string,
    as: { readonly generation: number | null; readonly address: string | null },
  ): void {
    const { core, disk } = this.replica(id);
    const generation = as.generation ?? disk.generation;
    const running = generation === disk.generation ? core : null;
    if (as.generation === null && core === null) throw new Error(`${id} is down`);
    const lastLogIndex = running?.state.log.lastIndex ?? 0;
    const envelope: Envelope = {
      clusterId: lastLogIndex > 0 ? clusterId : null,
      group,
      from: running?.state.self ?? replica(id, 1, generation),
      to: { id: this.replica(to).id, incarnation: null },
      message: { kind: 'JoinRequest', address: as.address ?? `${id}:1`, metadata: {}, lastLogIndex },
    };
    this.network.push(envelope);
    this.onMessageFate(describeEnvelope(envelope));
  }

  /** Returns the member (id, incarnation and address) for the current disk of `id`. */
  memberOf(id: string): Member {
    const { disk } = this.replica(id);
    return { id, incarnation: replica(id, 1, disk.generation).incarnation, address: `${id}:1` };
  }

  /** Steps the replica's clock back by `byMs`, and ticks the core so that it detects the step. */
  setClockBack(id: string, byMs: number): void {
    this.setClock(id, { byMs: -byMs });
    const target = this.replica(id);
    this.core(id).tick(this.timeOf(target));
    this.drain(target);
  }

  crashRunning(id: string): void {
    this.core(id);
    this.crash(id);
  }

  restart(id: string): void {
    this.crash(id);
    this.start(id);
  }

  copyDisk(id: string): void {
    this.#copies.set(id, structuredClone(this.replica(id).disk));
  }

  /** Crashes the replica and restarts it from the copy made by `copyDisk`. */
  rollBackDisk(id: string): void {
    const copy = this.#copies.get(id);
    if (copy === undefined) throw new Error(`the disk of ${id} was not copied`);
    this.crash(id);
    this.replica(id).disk = structuredClone(copy);
    this.start(id);
  }

  setDisk(id: string, speed: 'slow' | 'quick'): void {
    this.replica(id).disk.persistsAtOnce = speed === 'quick';
    if (speed === 'slow') return;
    this.persist(id);
    this.writeChunks(id);
    this.completeLoads(id);
  }

  setApplying(id: string, speed: 'slow' | 'quick'): void {
    this.replica(id).appliesAtOnce = speed === 'quick';
    if (speed === 'quick') this.applyOne(id);
  }

  /** Completes the state machine's pending work: one range of entries or one snapshot. */
  applyOne(id: string): void {
    const target = this.replica(id);
    this.finishApply(target);
    this.finishRestore(target);
    this.drain(target);
  }

  /** Writes up to `count` pending snapshot chunks to the replica's disk. */
  writeChunks(id: string, count = Number.POSITIVE_INFINITY): void {
    const target = this.replica(id);
    for (let done = 0; done < count && target.disk.chunks.length > 0; done += 1) {
      this.finishChunk(target);
      this.drain(target);
    }
  }

  /** Completes all pending disk reads of log entries and snapshot data. */
  completeLoads(id: string): void {
    const target = this.replica(id);
    while (target.loads.length + target.snapshotLoads.length > 0) {
      this.finishLoad(target);
      this.finishSnapshotLoad(target);
      this.drain(target);
    }
  }

  messages(): string[] {
    return this.network.map(describeEnvelope);
  }

  /** Formats the term of each entry in the replica's log, followed by its commit index. */
  termsOf({ core, disk }: FakeReplica): string {
    const before = (index: Index, term: Term): string[] => (index > 0 ? [`(${index}/${term})`] : []);
    if (core === null) {
      const { floor, entries } = disk;
      return [...before(floor.index, floor.term), ...entries.map(({ term }) => term), '| down'].join(' ');
    }
    const { log, commitIndex } = core.state;
    const terms = before(log.floorIndex, log.floorTerm);
    for (let index = log.floorIndex + 1; index <= log.lastIndex; index += 1) {
      terms.push(String(core.termAt(index)));
    }
    return `${terms.join(' ')} | committed ${commitIndex}`;
  }

  #nextVote(): Envelope | undefined {
    return this.network.find(({ message }) => votes.includes(message.kind));
  }

  #arrive(envelope: Envelope): void {
    if (this.passes(envelope)) this.deliver(envelope);
    else this.#removeMessage(envelope, 'lost in the partition');
  }

  #removeMessage(envelope: Envelope, fate: string): Envelope {
    this.network = this.network.filter((other) => other !== envelope);
    this.onMessageFate(`${fate}: ${describeEnvelope(envelope)}`);
    return envelope;
  }

  #messagesOn({ from, to, kind, count }: Link, among: readonly Envelope[]): Envelope[] {
    this.replica(from);
    this.replica(to);
    const found = among.filter(
      (envelope) =>
        envelope.from.id === from &&
        envelope.to.id === to &&
        (kind === null || envelope.message.kind === kind),
    );
    if (found.length === 0) throw new Error(`no ${kind ?? 'message'} from ${from} to ${to}`);
    return found.slice(0, count);
  }

  #sideOf(id: string): number {
    return this.#sides.findIndex((side) => side.includes(id));
  }
}
