import type { RepairFailure } from '../../common/status/node-status.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Random } from '../../platform/random.ts';
import { Timer } from '../../platform/timer.ts';
import type { NodeId, ReplicaId } from '../../raft/identity.ts';
import type { Entry } from '../../raft/log/entry.ts';
import { entryBytes } from '../../raft/log/entry-size.ts';
import type { RepairAnswer, RepairRequest } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import type { LogHole, LogStorage, RecoveredLog } from '../../storage/contract.ts';
import { fillsEnd } from './hole-filling.ts';

/**
 * How many of the latest repair requests are remembered, so that late responses to them are still accepted.
 * This is enough to ask many slow peers several times each.
 */
const PENDING_MAX = 256;

export interface RepairerSettings {
  readonly self: ReplicaId;
  readonly log: Pick<LogStorage, 'recovered' | 'repair' | 'termAt'>;
  readonly state: Pick<RaftState, 'repairing' | 'leader' | 'clusterId' | 'options' | 'stall'>;
  readonly clock: Clock;
  readonly random: Random;
  /** Returns the peers that may currently have the missing entries. */
  peers(): readonly NodeId[];
}

export interface RepairerActions {
  send(to: NodeId, request: RepairRequest): void;
  /** Called when entries from a peer have become durable in the local log. */
  entriesRepaired(from: NodeId, count: number): void;
  /** Called when peers have supplied all missing entries. The last of them are still being written. */
  supplied(): void;
  /** Called when the last missing range has been filled and the log is intact. */
  repaired(log: RecoveredLog): void;
  /**
   * Called when the repair from peers is given up, because the leader and every other peer that responded
   * lack the missing entries.
   */
  abandoned(): void;
  storageFailed(error: unknown): void;
}

/**
 * Fills the holes in a log from other replicas. It starts with the last hole and fills each one from its end
 * backwards, so the log before the first hole, which the core uses, stays unchanged until the repair is
 * complete. It asks one peer at a time, starting with the one that last supplied entries. It retries
 * indefinitely, because the missing entries may have been acknowledged and the replica that has them may be
 * down. Only if a leader reports that it lacks them too is everything from the first hole on left to
 * replication from that leader.
 *
 * While the disk is nearly full, the repair pauses once it has used up the spare bytes.
 */
export class Repairer {
  readonly #settings: RepairerSettings;
  readonly #actions: RepairerActions;
  #holes: readonly LogHole[];
  /**
   * The peers that have not been asked for the missing entries yet in this round (one pass over all peers).
   */
  #remainingPeers: NodeId[] = [];
  /**
   * The peer that each recent request for the currently missing entries went to, keyed by the request's
   * sequence number. Late responses are accepted, even after other peers have been asked; otherwise a peer
   * with a slow disk could never succeed.
   */
  readonly #pending = new Map<number, NodeId>();
  /**
   * The peers that responded, in the current pass over all peers, that they do not have the missing entries.
   */
  readonly #peersLackingEntries = new Set<NodeId>();
  readonly #failures = new Map<NodeId, RepairFailure>();
  #lastSequence = 0;
  /**
   * The sequence number of the current repair request. When it is refused or times out, the next peer is
   * asked. Null during the pause between two passes over the peers.
   */
  #awaited: number | null = null;
  #lastSupplier: NodeId | null = null;
  /**
   * The bytes of repaired entries written since the disk became nearly full. The repair pauses when they
   * reach the small write allowance (`spareBytes`) of a nearly full disk.
   */
  #bytesSpent = 0;
  readonly #timer: Timer;
  #ended = false;

  constructor(settings: RepairerSettings, actions: RepairerActions) {
    this.#timer = new Timer(settings.clock);
    this.#settings = settings;
    this.#actions = actions;
    this.#holes = settings.log.recovered.damage?.holes ?? [];
  }

  /** The ranges of entries that are still missing from the damaged log. */
  get holes(): readonly LogHole[] {
    return this.#holes;
  }

  /** For each peer, the reason why the last repair request to it returned no entries. */
  get failures(): ReadonlyMap<NodeId, RepairFailure> {
    return this.#failures;
  }

  start(): void {
    if (this.#holes.length > 0) this.#beginRound();
  }

  stop(): void {
    this.#ended = true;
    this.#timer.stop();
  }

  onAnswer(from: NodeId, answer: RepairAnswer): void {
    const { boot, sequence } = answer.requestId;
    if (this.#ended || boot !== this.#settings.self.boot || this.#pending.get(sequence) !== from) return;
    this.#pending.delete(sequence);
    if (!this.#settings.state.repairing) {
      this.stop();
      return;
    }
    if (answer.held && this.#fits(answer.entries)) {
      const bytes = answer.entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
      if (bytes <= this.#writableBytes()) {
        this.#bytesSpent += bytes;
        this.#write(from, answer.entries);
      } else this.#beginRoundLater();
      return;
    }
    if (!answer.held) this.#peersLackingEntries.add(from);
    this.#failures.set(from, answer.held ? 'wrong-answer' : answer.reason);
    if (this.#awaited === null || this.#awaited === sequence) this.#askNext();
  }

  #beginRound(): void {
    this.#peersLackingEntries.clear();
    const peers = this.#settings.peers();
    // Start with the peer that last supplied entries. If there is none, start at a random peer so that
    // replicas do not all ask the same one first.
    const first =
      this.#lastSupplier !== null && peers.includes(this.#lastSupplier)
        ? peers.indexOf(this.#lastSupplier)
        : this.#settings.random.integer(0, Math.max(1, peers.length));
    this.#remainingPeers = [...peers.slice(first), ...peers.slice(0, first)];
    this.#askNext();
  }

  #askNext(): void {
    this.#timer.stop();
    if (!this.#settings.state.repairing) {
      this.stop();
      return;
    }
    const peer = this.#remainingPeers.shift();
    const hole = this.#holes.at(-1);
    if (peer === undefined || hole === undefined) {
      this.#endRound();
      return;
    }
    const { options } = this.#settings.state;
    const writableBytes = this.#writableBytes();
    if (writableBytes < 1) {
      this.#beginRoundLater();
      return;
    }
    this.#lastSequence += 1;
    this.#awaited = this.#lastSequence;
    this.#pending.set(this.#lastSequence, peer);
    this.#pending.delete(this.#lastSequence - PENDING_MAX);
    this.#setTimer(options.electionTimeoutMinMs, () => {
      this.#failures.set(peer, 'no-answer');
      this.#askNext();
    });
    this.#actions.send(peer, {
      kind: 'RepairRequest',
      requestId: { boot: this.#settings.self.boot, sequence: this.#lastSequence },
      from: hole.from,
      to: hole.to,
      anchor: hole.anchor,
      bytesMax: Math.min(options.messageBytesMax, writableBytes),
    });
  }

  #endRound(): void {
    const { state } = this.#settings;
    if (state.leader !== null && this.#peersLackingEntries.has(state.leader.id)) {
      this.stop();
      this.#actions.abandoned();
      return;
    }
    this.#beginRoundLater();
  }

  #beginRoundLater(): void {
    const { state, random } = this.#settings;
    this.#timer.stop();
    this.#awaited = null;
    const { electionTimeoutMinMs, electionTimeoutMaxMs } = state.options;
    this.#setTimer(random.integer(electionTimeoutMinMs, electionTimeoutMaxMs), () => this.#beginRound());
  }

  /**
   * Returns how many bytes of entries may still be written. This is unlimited unless the disk is nearly full.
   */
  #writableBytes(): number {
    const { stall } = this.#settings.state;
    if (!stall.diskNearlyFull) this.#bytesSpent = 0;
    return stall.diskNearlyFull ? stall.spareBytes - this.#bytesSpent : Number.POSITIVE_INFINITY;
  }

  #write(from: NodeId, entries: readonly Entry[]): void {
    this.#timer.stop();
    this.#pending.clear();
    this.#failures.delete(from);
    this.#lastSupplier = from;
    this.#settings.log.repair(entries).then(
      (log) => {
        if (!this.#ended) this.#onWritten(from, entries.length, log);
      },
      (error: unknown) => {
        if (this.#ended) return;
        this.stop();
        this.#actions.storageFailed(error);
      },
    );
    // The first hole is filled last, and from its end.
    if (entries[0]?.index === this.#holes[0]?.from) this.#actions.supplied();
  }

  /**
   * Continues or finishes the repair after entries from a peer were written.
   *
   * @param log - The state of the log after the write, or null if the Raft core overwrote the missing range
   *   in the meantime.
   */
  #onWritten(from: NodeId, count: number, log: RecoveredLog | null): void {
    this.#holes = log?.damage?.holes ?? [];
    if (log !== null) this.#actions.entriesRepaired(from, count);
    if (this.#holes.length > 0) {
      this.#beginRound();
      return;
    }
    this.stop();
    if (log !== null && log.damage === null) this.#actions.repaired(log);
  }

  #fits(entries: readonly Entry[]): boolean {
    const { log, state } = this.#settings;
    const hole = this.#holes.at(-1);
    if (hole === undefined) return false;
    const context = { termBefore: log.termAt(hole.from - 1) ?? 0, clusterId: state.clusterId };
    return fillsEnd(hole, entries, context);
  }

  #setTimer(delayMs: number, callback: () => void): void {
    this.#timer.start(delayMs, () => {
      if (!this.#ended) callback();
    });
  }
}
