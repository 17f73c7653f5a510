import { ProposalDropped } from '../../common/errors.ts';
import type { MemoryHooks } from '../../common/memory-hooks.ts';
import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import type { Clock } from '../../platform/clock.ts';
import type { NodeId } from '../../raft/identity.ts';
import { members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Emit } from '../base/events.ts';
import { type BootService, Change } from '../base/service.ts';
import type { Negotiation } from './negotiation/negotiation.ts';

const QUERY = 'capacity-query';
/** The body is the sender's capacity in bytes, as a big-endian double. */
const REPORT = 'capacity';
const MIB = 2 ** 20;
/** A smaller state is never the cause of a shortage, so nothing is measured or sent for it. */
const SIZE_MIN = 4 * MIB;
const ASK_EVERY_MS = 500;

/**
 * Refuses commands that grow the state while it is larger than some member can hold. That member would run out of memory,
 * and again at every start. Memory differs between replicas, so it may decide what is proposed, but never what is applied.
 *
 * Members exchange capacities and not verdicts. A member that is down therefore stays protected, and deletions end the
 * shortage without it. A member of release 0.3.0 neither reports nor refuses.
 */
export class MemoryGuard implements BootService {
  readonly watches = Change.log | Change.cluster;
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #negotiation: Negotiation;
  readonly #memory: MemoryHooks;
  readonly #emit: Emit;
  readonly #capacities = new Map<NodeId, number>();
  #smallest = { id: '', capacity: Number.POSITIVE_INFINITY };
  #askedAt = Number.NEGATIVE_INFINITY;
  #wasShort = false;

  constructor(state: RaftState, clock: Clock, negotiation: Negotiation, memory: MemoryHooks, emit: Emit) {
    this.#state = state;
    this.#clock = clock;
    this.#negotiation = negotiation;
    this.#memory = memory;
    this.#emit = emit;
    negotiation.handle(QUERY, (from) => {
      const body = Buffer.alloc(8);
      body.writeDoubleBE(memory.capacity());
      negotiation.send(from, REPORT, body);
    });
    negotiation.handle(REPORT, ({ id }, body) => {
      if (body.length >= 8) this.#note(id, bufferOf(body).readDoubleBE());
    });
  }

  afterDrain(): boolean {
    const isShort = this.isShort();
    if (isShort && !this.#wasShort)
      this.#emit('short-of-memory', { member: this.#smallest.id, message: this.#description() });
    this.#wasShort = isShort;
    return false;
  }

  /** Also renews the capacities, so that a refused call or a scrape finds out when a member has been given more. */
  isShort(): boolean {
    const size = this.#memory.size();
    if (size < SIZE_MIN) return false;
    if (this.#clock.now() - this.#askedAt >= ASK_EVERY_MS) this.#ask();
    return size >= this.#smallest.capacity;
  }

  /** Describes the shortage, or returns null if there is none. */
  shortage(): string | null {
    return this.isShort() ? this.#description() : null;
  }

  refusalOf(command: unknown): ProposalDropped | null {
    if (this.#memory.grows === undefined || !this.isShort() || !this.#memory.grows(command)) return null;
    return new ProposalDropped(this.#description(), { reason: 'short-of-memory' });
  }

  #ask(): void {
    const { self } = this.#state;
    this.#askedAt = this.#clock.now();
    this.#note(self.id, this.#memory.capacity());
    for (const member of members(currentConfiguration(this.#state)))
      if (member.id !== self.id) this.#negotiation.send(member, QUERY, new Uint8Array());
  }

  #note(member: NodeId, reported: number): void {
    const ids = members(currentConfiguration(this.#state)).map(({ id }) => id);
    this.#capacities.set(member, reported);
    this.#smallest = { id: '', capacity: Number.POSITIVE_INFINITY };
    for (const [id, capacity] of this.#capacities) {
      if (!ids.includes(id)) this.#capacities.delete(id);
      else if (capacity < this.#smallest.capacity) this.#smallest = { id, capacity };
    }
  }

  #description(): string {
    const { id, capacity } = this.#smallest;
    const remedy = this.#memory.remedy?.() ?? 'Puts are refused until you delete keys';
    return (
      `member ${id} is short of memory: the store takes about ${Math.ceil(this.#memory.size() / MIB)} MiB, and there is room for ` +
      `${Math.floor(capacity / MIB)} MiB. ${remedy}, or restart it with a larger heap (--max-old-space-size)`
    );
  }
}
