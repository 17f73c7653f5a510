import { PRIORITY_RESERVE } from '../../../../src/common/requests/priority.ts';
import { reserveBytes } from '../../../../src/node/proposals/log-reserves.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { backlogBytes } from '../../../../src/raft/log/backlog.ts';
import type { Entry, Index } from '../../../../src/raft/log/entry.ts';
import { entryMemoryBytes, MEMORY_OVERHEAD_BYTES } from '../../../../src/raft/log/entry-size.ts';
import { cacheBytes } from '../../../../src/raft/log/log.ts';
import { uncommittedBytes } from '../../../../src/raft/log/proposals.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import { parseContentRecord } from '../../../../src/storage/library-format.ts';
import type { Checker, WorldObservation } from '../checker.ts';

export interface MemoryBounds {
  readonly pendingRequestsMax: number;
  /** Whether the workload proposes high-priority commands, which may use the reserves for them. */
  readonly hasPriority?: boolean;
  /** Returns the number of pending requests on this machine's replica. */
  readonly pendingRequests: (machine: NodeId) => number;
}

/** Pending requests are counted once in this many steps, because that needs all of a node's metrics. */
const STEPS_PER_COUNT = 16;

/**
 * Checks that no replica buffers more than its options allow, however slow the system is and however high the
 * load. After each step, every queue that entries pass through is compared with its limit. A queue may exceed
 * its limit by one command or message, which is always accepted, and by the entries that are never refused:
 * the first entry of a term, and configuration entries. A leader may also hold the reserve of each
 * source of commands (`LogReserves`), and the parts of a migration, which it appends as one batch.
 *
 * Does not check: memory used by the lab's transport and storage, or by the state machine.
 */
export class MemoryBounded implements Checker {
  readonly name = 'memory-bounded';
  readonly property =
    'A replica stays within its memory limits despite slow disks, links or peers, and despite overload.';
  readonly watches = ['step', 'received'] as const;
  readonly #bounds: MemoryBounds;
  #steps = 0;
  /** The largest entry that a replica held while one of its queues seemed too long. */
  #entryBytesMax = 0;
  /** The replicas that have forwarded commands. */
  readonly #forwarders = new Set<NodeId>();

  constructor(bounds: MemoryBounds) {
    this.#bounds = bounds;
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    if (world.observation.kind === 'received') {
      const { from, message } = world.observation.envelope;
      if (message.kind === 'ProposeRequest') this.#forwarders.add(from.id);
    }
    if (world.observation.kind !== 'step') return null;
    const { replica } = world;
    this.#steps += 1;
    const pending = this.#steps % STEPS_PER_COUNT === 1 ? this.#bounds.pendingRequests(replica) : 0;
    const { state } = world.observation;
    const { pendingRequestsMax, hasPriority } = this.#bounds;
    const pendingMax = pendingRequestsMax + (hasPriority ? PRIORITY_RESERVE.requests : 0);
    let [unrefusedBytes, migrationBytes] = [0, 0];
    const findExcess = (): string | null =>
      findLongQueue(
        state,
        this.#entryBytesMax,
        unrefusedBytes,
        this.#reservedBytes(state) + migrationBytes,
      ) ?? excess('pending requests', pending, pendingMax);
    if (findExcess() === null) return null;
    for (const entry of state.log.cache) {
      this.#entryBytesMax = Math.max(this.#entryBytesMax, entryMemoryBytes(entry));
      if (entry.kind === 'configuration' && entry.index > state.durable.index)
        unrefusedBytes += entryMemoryBytes(entry);
      migrationBytes += bytesOfMigrationPart(entry);
    }
    const found = findExcess();
    return found === null ? null : `${replica} holds ${found}`;
  }

  /** A reserve holds at least one batch, and does not count the time record that may precede each batch. */
  #reservedBytes({ options }: RaftState): number {
    const bytesOf = (isHighPriority: boolean): number =>
      2 * Math.max(reserveBytes(options, isHighPriority), options.messageBytesMax, this.#entryBytesMax);
    return this.#forwarders.size * bytesOf(false) + (this.#bounds.hasPriority ? bytesOf(true) : 0);
  }
}

function bytesOfMigrationPart(entry: Entry): number {
  return entry.kind === 'session' && parseContentRecord(entry.payload) !== null ? entryMemoryBytes(entry) : 0;
}

function excess(what: string, holds: number, atMost: number): string | null {
  return holds > atMost ? `${holds} ${what}; at most ${atMost} were allowed` : null;
}

/**
 * Describes the first queue that exceeds its limit, or returns null.
 *
 * @param unrefusedBytes - The size of the configuration entries that are not durable yet.
 * @param reservedBytes - The size of the reserves, except that of the leader's own callers, and of a migration's parts.
 */
function findLongQueue(
  state: RaftState,
  entryBytesMax: number,
  unrefusedBytes: number,
  reservedBytes: number,
): string | null {
  const { options, receiving } = state;
  const slack = Math.max(options.messageBytesMax, entryBytesMax);
  // One batch is always accepted. Its size does not count the headers and the memory overhead of its entries.
  const payloadMax = Math.max(options.messageBytesMax, entryBytesMax - MEMORY_OVERHEAD_BYTES);
  const batchMaxAfter = (index: Index): number =>
    2 * payloadMax + Math.max(0, state.log.lastIndex - index) * MEMORY_OVERHEAD_BYTES;
  const uncommittedMax =
    Math.max(options.uncommittedBytesMax + slack, batchMaxAfter(state.commitIndex)) + reservedBytes;
  const isOneWrite = state.writes.length + (state.unissued === null ? 0 : 1) === 1;
  const backlogMax =
    Math.max(
      options.diskBacklogBytesMax + slack + unrefusedBytes,
      isOneWrite ? batchMaxAfter(state.durable.index) : 0,
    ) + reservedBytes;
  // The entry cache may exceed its configured size: it may hold all entries that cannot be evicted yet
  // (uncommitted, unwritten or being applied), plus one third more, because eviction is deferred.
  const applyMax = options.applyBytesMax + options.applyEntriesMax * MEMORY_OVERHEAD_BYTES;
  const pinnedMax = uncommittedMax + backlogMax + applyMax;
  const cacheMax = Math.max(options.cacheBytesMax, Math.ceil((pinnedMax * 4) / 3)) + slack;
  // The bytes in flight to a follower also cover entries from an earlier leader that are still waiting for its
  // disk. That backlog can exceed `inflightBytesMax`, so allow the larger of the two limits.
  const inflightMax = Math.max(options.inflightBytesMax, backlogMax) + slack;
  let found =
    excess('uncommitted bytes', uncommittedBytes(state), uncommittedMax) ??
    excess('bytes waiting to be written to disk', backlogBytes(state), backlogMax) ??
    excess('bytes of cached entries', cacheBytes(state.log), cacheMax) ??
    excess('queued snapshot chunks', receiving?.waiting.length ?? 0, options.snapshotChunksInflightMax + 1);
  for (const { member, inflight, inflightBytes } of state.progress) {
    found ??=
      excess(`appends in flight to ${member.id}`, inflight.length, options.inflightMessagesMax) ??
      excess(`bytes in flight to ${member.id}`, inflightBytes, inflightMax);
  }
  return found;
}
