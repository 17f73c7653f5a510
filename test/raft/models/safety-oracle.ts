import { entryOn, type FakeDisk, latestSnapshot } from '../../../lab/explore/fake-disk.ts';
import type { Entry, Index, Term } from '../../../src/raft/log/entry.ts';
import { termAt } from '../../../src/raft/log/log.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import type { Cluster, FakeReplica } from '../cluster.ts';

/** Checks every step and every sent message against Raft's safety properties (paper, figure 3). */
export class SafetyOracle {
  readonly leaders = new Map<Term, string>();
  readonly committed: Entry[] = [];
  readonly votes = new Map<string, string>();
  readonly #cluster: Cluster;
  /** The entries that were on a disk before it was damaged. They may have counted towards a commit. */
  readonly #lost = new Set<string>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Records that the replica's disk is about to lose its entries from index `from` on. */
  recordLoss({ id, disk }: FakeReplica, from: Index): void {
    for (const { index, term } of disk.entries) if (index >= from) this.#lost.add(`${id} ${index}/${term}`);
    for (const { index, term } of disk.damage?.beyond ?? []) this.#lost.add(`${id} ${index}/${term}`);
  }

  /** Checks Election Safety, Leader Completeness and State Machine Safety after a step of the replica. */
  afterStep(target: FakeReplica): void {
    const { id, core, applied } = target;
    if (core === null) return;
    const { state } = core;
    const { role, hardState, log } = state;
    if (role === 'leader') {
      const known = this.leaders.get(hardState.term);
      if (known === undefined) {
        this.leaders.set(hardState.term, id);
        // Leader Completeness: a new leader's log contains every entry committed in earlier terms.
        for (const entry of this.committed) {
          if (entry.index < log.floorIndex) continue;
          if (termAt(log, entry.index) !== entry.term) {
            throw new Error(
              `leader ${id} of term ${hardState.term} lacks committed entry ${entry.index}/${entry.term}`,
            );
          }
        }
      } else if (known !== id) {
        throw new Error(`two leaders of term ${hardState.term}: ${known} and ${id}`);
      }
    }
    for (let index = this.committed.length + 1; index <= state.settledIndex; index += 1) {
      // A sole voter can commit, apply and compact an entry in a single step.
      const isAlone = this.#cluster.replicas.length === 1;
      const own = isAlone ? applied.find((entry) => entry.index === index) : undefined;
      if (index < log.floorIndex && own === undefined)
        throw new Error(`a snapshot of ${id} covers entry ${index}, which was never committed`);
      const term = termAt(log, index) ?? own?.term ?? -1;
      this.#checkOnQuorum(index, term);
      const entry = core.cachedEntries(index, index)?.[0];
      this.committed.push(entry ?? own ?? { kind: 'noop', index, term });
    }
    const last = applied.at(-1);
    const same = last === undefined ? undefined : this.committed[last.index - 1];
    if (last !== undefined && same?.term !== last.term) {
      throw new Error(
        `${id} applied ${last.index}/${last.term}, but the committed entry has term ${same?.term}`,
      );
    }
    if (state.settledIndex > 0 && state.settledIndex <= this.committed.length) {
      const term = termAt(log, state.settledIndex);
      if (this.committed[state.settledIndex - 1]?.term !== term) {
        throw new Error(
          `${id} committed ${state.settledIndex}/${term}, but another entry is committed at that index`,
        );
      }
    }
  }

  /** Checks that a newly committed entry is on the disks of a majority. */
  #checkOnQuorum(index: Index, term: Term): void {
    const { replicas } = this.#cluster;
    const holders = replicas.filter(
      ({ id, disk }) =>
        entryOn(disk, index)?.term === term ||
        (latestSnapshot(disk)?.meta.index ?? 0) >= index ||
        disk.damage?.beyond.some((entry) => entry.index === index && entry.term === term) ||
        (this.#lost.has(`${id} ${index}/${term}`) && remembersLoss(disk, { index, term })),
    ).length;
    if (holders * 2 <= replicas.length) {
      throw new Error(`${index}/${term} is committed but is on only ${holders} of ${replicas.length} disks`);
    }
  }

  /**
   * Checks an outgoing message: votes and acknowledgements must be backed by the sender's disk, no replica
   * votes twice in a term, and no replica is wrongly accused of a rolled-back disk.
   */
  checkSent({ id, disk }: FakeReplica, { message, to }: Envelope): void {
    if (message.kind === 'JoinAnswer' && message.answer === 'boot-went-back') {
      throw new Error(
        `${id} answered boot-went-back to ${to.id}, whose disk was never copied or rolled back`,
      );
    }
    const sent = `${id} sent ${message.kind} of term ${message.kind === 'RequestVote' ? message.term : ''}`;
    if (message.kind === 'RequestVote' || (message.kind === 'VoteResponse' && message.granted)) {
      const candidate = message.kind === 'RequestVote' ? id : to.id;
      if (disk.hardState.term !== message.term || disk.hardState.votedFor?.id !== candidate) {
        throw new Error(`${sent}, but its hard state on disk is ${JSON.stringify(disk.hardState)}`);
      }
      const key = `${id} in ${message.term}`;
      if ((this.votes.get(key) ?? candidate) !== candidate) throw new Error(`${key} voted twice`);
      this.votes.set(key, candidate);
    }
    if (
      (message.kind === 'AppendEntriesResponse' && message.accepted) ||
      (message.kind === 'HeartbeatResponse' && message.round > 0)
    ) {
      const leader = this.#cluster.replica(to.id);
      if (disk.hardState.term !== message.term) throw new Error(`${sent}: the term is not on disk`);
      // Entries covered by a durable snapshot survive a crash, whatever the log on disk contains at those
      // indexes.
      if (message.matchIndex <= (latestSnapshot(disk)?.meta.index ?? 0)) return;
      const own = entryOn(disk, message.matchIndex);
      if (own === undefined) throw new Error(`${sent}: matchIndex is beyond the log on its disk`);
      const { core } = leader;
      if (core?.state.role !== 'leader' || core.state.hardState.term !== message.term) return;
      if (own.index < core.state.log.floorIndex) return;
      if (termAt(core.state.log, own.index) !== own.term)
        throw new Error(`${sent}: the entry at matchIndex differs from the leader's`);
    }
  }

  /** Checks Log Matching (paper 5.3) on the in-memory logs of the running replicas. */
  checkLogMatching(): void {
    const logs = this.#cluster.replicas.flatMap(({ core }) => (core === null ? [] : [core.state.log]));
    for (const [position, one] of logs.entries()) {
      for (const other of logs.slice(position + 1)) {
        let agreed = true;
        const first = Math.max(1, one.floorIndex, other.floorIndex);
        for (let index = first; index <= one.lastIndex && index <= other.lastIndex; index += 1) {
          const same = termAt(one, index) === termAt(other, index);
          if (same && !agreed) throw new Error(`two logs match at index ${index} but differ before it`);
          agreed = same;
        }
      }
    }
  }
}

/**
 * Returns whether the disk still records that it may have lost this entry. If so, the replica votes as if it
 * had the entry. That covers both an entry lost to damage and one after the hole that a leader's log or
 * snapshot then replaced.
 */
function remembersLoss(
  { damage, hardState: { missing } }: FakeDisk,
  entry: Pick<Entry, 'index' | 'term'>,
): boolean {
  if (damage !== null) return true;
  if (missing === undefined || missing.term < entry.term) return false;
  return missing.term > entry.term || missing.index === null || missing.index >= entry.index;
}
