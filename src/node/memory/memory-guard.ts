import { ProposalDropped } from '../../common/errors.ts';
import { DOUBLED_MARGIN, MARGIN, MIGRATION_CAPACITIES, SIZE_MIN } from '../../common/memory-factors.ts';
import type { MemoryStatus } from '../../common/status/node-status.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import type { MemberId, NodeId } from '../../raft/identity.ts';
import { members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Emit } from '../base/events.ts';
import { type BootService, Change } from '../base/service.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';
import type { ReplicaMemory } from './replica-memory.ts';

const QUERY = 'capacity-query';
/** The body is the sender's capacity in bytes, as a big-endian double. */
const REPORT = 'capacity';
const MIB = 2 ** 20;
const RENEW_EVERY_MS = 500;
/** A member that has left this many queries unanswered is described as silent. */
const SILENT_QUERIES = 3;

export interface Shortage {
  readonly message: string;
  /** Whether the state has outgrown the capacity by so much that even timers must not enlarge it. */
  readonly isSevere: boolean;
}

/** The size of the applied state, and the smallest capacity of a member, in bytes. */
export interface Fill {
  readonly size: number;
  readonly capacity: number;
}

/**
 * Refuses commands that grow the state while it is larger than some member can hold. That member would run out of memory,
 * and again at every start. Memory differs between replicas, so it may decide what is proposed, but never what is applied.
 *
 * Members exchange capacities and not verdicts. A member that is down therefore stays protected, and deletions in this
 * group end the shortage without it.
 *
 * A capacity also depends on the other groups of the member's thread (`ThreadMemory`), which the leader cannot see. So a
 * member reports unasked when its own shortage begins and ends.
 *
 * Deletions in those other groups do not raise the capacity of a member that is down. It still has their old states on its
 * disk, and its groups catch up in any order, so it could get this group's growth before their deletions.
 */
export class MemoryGuard implements BootService {
  readonly watches = Change.log | Change.cluster;
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #negotiation: Negotiation;
  readonly #memory: ReplicaMemory;
  readonly #emit: Emit;
  /** The capacities of the other members, and the number of queries since each was reported. */
  readonly #capacities = new Map<NodeId, { readonly capacity: number; queries: number }>();
  /** Runs during this member's own shortage, which another group can end while this one is idle. */
  readonly #timer: Timer;
  #size = 0;
  /** The latest result of `MemoryHooks.capacity`, which is too slow for every batch. */
  #capacityAlone = Number.POSITIVE_INFINITY;
  #renewedAt = Number.NEGATIVE_INFINITY;
  #isOwnShortage = false;
  #wasShort = false;

  constructor(state: RaftState, clock: Clock, negotiation: Negotiation, memory: ReplicaMemory, emit: Emit) {
    this.#state = state;
    this.#clock = clock;
    this.#negotiation = negotiation;
    this.#memory = memory;
    this.#emit = emit;
    this.#timer = new Timer(clock);
    negotiation.handle(QUERY, (from) => {
      this.#capacityAlone = memory.hooks.capacity();
      this.#report([from]);
    });
    negotiation.handle(REPORT, ({ id }, body) => {
      if (body.length >= 8) this.#capacities.set(id, { capacity: bufferOf(body).readDoubleBE(), queries: 0 });
    });
  }

  /** The most memory that the writes of a migration may take, so that every member can hold them beside the state. */
  migrationBytesMax(): number {
    this.#size = this.#memory.measure();
    this.#renew();
    const { capacity } = this.#smallest();
    return Math.max(MIGRATION_CAPACITIES * capacity - this.#size - this.#doubledSize, SIZE_MIN);
  }

  afterDrain(): boolean {
    const isShort = this.checkShortage();
    if (isShort && !this.#wasShort)
      this.#emit('short-of-memory', { member: this.#smallest().id, message: this.#description() });
    this.#wasShort = isShort;
    return false;
  }

  /** Returns whether a member is short of memory. It also renews the capacities, so that a refused call or a scrape finds out when a member has been given more. */
  checkShortage(): boolean {
    this.#size = this.#memory.measure();
    const isLarge = Math.max(this.#size, this.#memory.threadBytes) >= SIZE_MIN;
    if (!isLarge && this.#capacities.size === 0) return false;
    if (this.#clock.now() - this.#renewedAt >= RENEW_EVERY_MS) this.#renew();
    this.#checkOwnShortage();
    return this.#size >= this.#smallest().capacity;
  }

  /**
   * Returns null if no capacity is known. A host can have thousands of groups, so for one that is far from any shortage, this
   * reads no heap and sends no message.
   */
  status(): MemoryStatus | null {
    const usedBytes = Math.ceil(this.#memory.measure());
    const { sharedCapacity } = this.#memory;
    const mayBeShort = usedBytes >= Math.min(SIZE_MIN, sharedCapacity) || this.#capacities.size > 0;
    const isShort = mayBeShort && this.checkShortage();
    const { id, capacity } = mayBeShort
      ? this.#smallest()
      : { id: '', capacity: Math.min(Math.max(this.#memory.recentCapacity, SIZE_MIN), sharedCapacity) };
    if (!Number.isFinite(capacity)) return null;
    const shortage = isShort && { shortage: { member: id, message: this.#description() } };
    return { usedBytes, capacityBytes: Math.floor(capacity), ...shortage };
  }

  shortage(): Shortage | null {
    if (!this.checkShortage()) return null;
    const { capacity } = this.#smallest();
    const margin = Math.max(DOUBLED_MARGIN * capacity, MARGIN * (capacity - this.#doubledSize));
    return { message: this.#description(), isSevere: this.#size >= capacity + margin };
  }

  /** Returns the figures of the latest `checkShortage`. */
  fill(): Fill {
    return { size: this.#size, capacity: this.#smallest().capacity };
  }

  refusalOf(command: unknown): ProposalDropped | null {
    const { hooks } = this.#memory;
    if (hooks.grows === undefined || !this.checkShortage() || !hooks.grows(command)) return null;
    return new ProposalDropped(this.#description(), { reason: 'short-of-memory' });
  }

  get #doubledSize(): number {
    return this.#memory.hooks.doubledSize?.() ?? 0;
  }

  /** A state below `SIZE_MIN` is judged only as a part of its thread. */
  get #ownCapacity(): number {
    return Math.min(Math.max(this.#capacityAlone, SIZE_MIN), this.#memory.sharedCapacity);
  }

  #renew(): void {
    this.#renewedAt = this.#clock.now();
    this.#capacityAlone = this.#memory.hooks.capacity();
    const peers = this.#peers();
    for (const [member, report] of this.#capacities) {
      if (peers.some(({ id }) => id === member)) report.queries += 1;
      else this.#capacities.delete(member);
    }
    // A report can be lost, and a member that has restarted has none.
    if (this.#isOwnShortage) this.#report(peers);
    if (this.#size >= SIZE_MIN || this.#capacities.size > 0)
      for (const peer of peers) this.#negotiation.send(peer, QUERY, new Uint8Array());
  }

  #checkOwnShortage(): void {
    const isOwnShortage = this.#size >= this.#memory.sharedCapacity;
    if (isOwnShortage !== this.#isOwnShortage) this.#report(this.#peers());
    this.#isOwnShortage = isOwnShortage;
    if (isOwnShortage) this.#timer.startIfIdle(RENEW_EVERY_MS, () => this.#checkOwnShortage());
  }

  #report(to: readonly MemberId[]): void {
    const body = Buffer.alloc(8);
    body.writeDoubleBE(this.#ownCapacity);
    for (const member of to) this.#negotiation.send(member, REPORT, body);
  }

  #peers(): MemberId[] {
    return members(currentConfiguration(this.#state)).filter(({ id }) => id !== this.#state.self.id);
  }

  #smallest(): { readonly id: NodeId; readonly capacity: number } {
    let smallest = { id: this.#state.self.id, capacity: this.#ownCapacity };
    for (const [id, { capacity }] of this.#capacities)
      if (capacity < smallest.capacity) smallest = { id, capacity };
    return smallest;
  }

  #description(): string {
    const { id, capacity } = this.#smallest();
    const remedy = this.#memory.hooks.remedy?.() ?? 'Puts are refused until you delete keys';
    const { noun = 'the store' } = this.#memory.hooks;
    const isShared = id === this.#state.self.id && capacity < this.#capacityAlone;
    const beside = isShared
      ? `, because all groups of its thread take ${mibOf(this.#memory.threadBytes)}`
      : '';
    const silence =
      (this.#capacities.get(id)?.queries ?? 0) < SILENT_QUERIES
        ? ''
        : `. ${id} does not answer, so deletions in its other groups count only once you start it. If it is gone, remove it`;
    return (
      `member ${id} is short of memory: ${noun} takes about ${mibOf(this.#size)}, and there is room for ` +
      `${Math.floor(capacity / MIB)} MiB${beside}. ${remedy}, or restart ${id} with a larger heap (--max-old-space-size)${silence}`
    );
  }
}

export function mibOf(bytes: number): string {
  return `${Math.ceil(bytes / MIB)} MiB`;
}
