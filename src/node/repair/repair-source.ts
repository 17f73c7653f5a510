import { sizes } from '../../platform/sizes.ts';
import type { NodeId, ReplicaId } from '../../raft/identity.ts';
import type { Entry } from '../../raft/log/entry.ts';
import type { RepairAnswer, RepairRefusal, RepairRequest } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import type { LogStorage } from '../../storage/contract.ts';
import { EntriesGone } from '../../storage/errors.ts';

/** The most repair requests that are served at once, across all peers. */
const INFLIGHT_MAX = 8;

export interface RepairSourceActions {
  send(to: ReplicaId, answer: RepairAnswer): void;
  storageFailed(error: unknown): void;
}

/**
 * Serves other replicas the entries that their disks lost, regardless of this replica's role and even while
 * its own log is damaged. It handles one request per peer at a time and drops the rest. A requester that gets
 * no response retries or asks another peer.
 */
export class RepairSource {
  readonly #log: Pick<LogStorage, 'read' | 'termAt'>;
  readonly #state: { readonly log: Pick<RaftState['log'], 'floorIndex'> };
  readonly #bytesMax: number;
  readonly #actions: RepairSourceActions;
  readonly #inflight = new Set<NodeId>();
  #stopped = false;

  /** @param bytesMax - The limit on the bytes of entries in one response, whatever the request asks for. */
  constructor(
    log: Pick<LogStorage, 'read' | 'termAt'>,
    state: { readonly log: Pick<RaftState['log'], 'floorIndex'> },
    bytesMax: number,
    actions: RepairSourceActions,
  ) {
    this.#log = log;
    this.#state = state;
    this.#bytesMax = bytesMax;
    this.#actions = actions;
  }

  receive(from: ReplicaId, request: RepairRequest): void {
    if (this.#inflight.has(from.id) || this.#inflight.size >= INFLIGHT_MAX || !isValidRequest(request))
      return;
    this.#inflight.add(from.id);
    this.#answer(request).then(
      (answer) => {
        this.#inflight.delete(from.id);
        if (!this.#stopped) this.#actions.send(from, answer);
      },
      (error: unknown) => {
        this.#inflight.delete(from.id);
        if (!this.#stopped) this.#actions.storageFailed(error);
      },
    );
  }

  stop(): void {
    this.#stopped = true;
  }

  async #answer(request: RepairRequest): Promise<RepairAnswer> {
    const { requestId } = request;
    const before = this.#refusal(request);
    const entries = before === null ? await this.#readEnd(request) : [];
    // The log may have been truncated and rewritten during the read. If it still has the same terms at these
    // indexes, the entries are unchanged, because index and term identify an entry.
    const isHeld = entries.length > 0 && entries.every(({ index, term }) => this.#log.termAt(index) === term);
    const reason = before ?? this.#refusal(request) ?? (isHeld ? null : 'not-held');
    return reason === null
      ? { kind: 'RepairAnswer', requestId, held: true, entries }
      : { kind: 'RepairAnswer', requestId, held: false, reason };
  }

  #refusal({ to, anchor }: RepairRequest): RepairRefusal | null {
    if (to <= this.#state.log.floorIndex) return 'compacted';
    return this.#log.termAt(anchor.index) === anchor.term && this.#log.termAt(to) !== null
      ? null
      : 'not-held';
  }

  /**
   * Reads as many entries from the end of the requested range as fit the byte limit, or returns none if the
   * log no longer has them. The storage reads only forwards, so the start is found by trial. If a read stops
   * short of `to`, the next one asks for as many entries as it returned, but at most half as many as before.
   */
  async #readEnd({ from, to, bytesMax }: RepairRequest): Promise<Entry[]> {
    let count = this.#heldBefore({ from, to });
    while (count > 0) {
      const range = { from: to - count + 1, to, bytesMax: Math.min(bytesMax, this.#bytesMax) };
      let entries: Entry[];
      try {
        entries = await this.#log.read(range);
      } catch (error) {
        if (error instanceof EntriesGone) return [];
        throw error;
      }
      if (entries.at(-1)?.index === to) return entries;
      if (this.#stopped) return [];
      count = Math.min(entries.length, count >> 1);
    }
    return [];
  }

  /**
   * Counts the consecutive entries ending at `to` that this log has. The local log may itself have lost some
   * of the requested range.
   */
  #heldBefore({ from, to }: { readonly from: number; readonly to: number }): number {
    const lowest = Math.max(from, this.#state.log.floorIndex + 1, to - sizes.repairEntriesMax + 1);
    let first = to;
    while (first > lowest && this.#log.termAt(first - 1) !== null) first -= 1;
    return to - first + 1;
  }
}

function isValidRequest({ from, to, anchor, bytesMax }: RepairRequest): boolean {
  const inOrder = from > 0 && from <= to && to <= anchor.index;
  return inOrder && bytesMax > 0 && [from, to, anchor.index].every(Number.isSafeInteger);
}
