import { CallerHoldings, overShareText } from '../../platform/caller-holdings.ts';
import type { Heap } from '../../platform/heap.ts';
import type { GroupId } from '../../raft/identity.ts';
import type { Refusal } from '../handshake.ts';

/** The heap that a member needs for one idle client. It is about a fifth less until the client has watched or subscribed. */
const CLIENT_BYTES = 5 * 1024;
/** The clients of a thread may take this share of its heap. src/common/memory-factors.ts divides the rest. */
const CLIENTS_SHARE = 0.15;
/** So many further clients may use the admin API or take backups, so that an operator can still reach a full member. */
const OPERATORS_RESERVE = 64;
/** The names of those two channels begin with this. */
const OPERATORS_PREFIX = 'kontiki.';

const threads = new WeakMap<Heap, CallerHoldings>();

/**
 * Limits the clients of one endpoint: their connections to `clientConnectionsMax`, and their channels to a share of the heap, which
 * all endpoints of a thread divide. The messages name no count, so that the transport's events recognize a repeat.
 */
export class ClientRoom {
  readonly connections = new CallerHoldings();
  readonly channels: CallerHoldings;
  readonly #connectionsMax: number;
  readonly #heap: Heap | null;

  /** @param heap - Null in a simulation that has no heap. */
  constructor(connectionsMax: number, heap: Heap | null) {
    this.#connectionsMax = connectionsMax;
    this.#heap = heap;
    this.channels = heap === null ? new CallerHoldings() : threads.getOrInsert(heap, new CallerHoldings());
  }

  /** Returns null if there is room for another connection of this caller. */
  refusalOfConnection(caller: string | undefined): Refusal | null {
    const remedy = "raise the replica's `clientConnectionsMax`";
    if (this.connections.used >= this.#connectionsMax)
      return overloaded(`${this.#connectionsMax} clients are connected, which is the limit: ${remedy}`);
    if (!this.connections.isOverShare(caller, this.#connectionsMax)) return null;
    return overloaded(`${overShareText(caller, 'connections')}: ${remedy}`);
  }

  /** Returns null if there is room for another channel of this caller. */
  refusalOfChannel(caller: string | undefined, group: GroupId): Refusal | null {
    if (this.#heap === null) return null;
    const clientsMax = Math.floor((CLIENTS_SHARE * this.#heap.limit()) / CLIENT_BYTES);
    const max = clientsMax + (group.startsWith(OPERATORS_PREFIX) ? OPERATORS_RESERVE : 0);
    const remedy =
      'reuse one client for all calls, close those that are done, or give the member a larger heap';
    if (this.channels.used >= max)
      return overloaded(`this member's heap has no room for more than ${clientsMax} clients: ${remedy}`);
    if (!this.channels.isOverShare(caller, max)) return null;
    return overloaded(`${overShareText(caller, 'clients')}: ${remedy}`);
  }
}

const overloaded = (message: string): Refusal => ({ reason: 'overloaded', message });
