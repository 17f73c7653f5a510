import { logMemory, SMALL_BYTES_MAX } from '../../common/codec/log-memory.ts';
import type { Entry } from '../../raft/log/entry.ts';
import { payloadEntry } from '../../raft/log/payload-entry.ts';
import type { CommandProposal } from '../../raft/log/proposal.ts';
import type { Envelope } from '../../raft/message.ts';

type Item = Entry | CommandProposal;

/**
 * Moves the commands that a replica receives into memory of its own log. A transport delivers them as views,
 * and a view keeps its whole buffer alive. That can be one read of a socket, with the messages of much busier
 * groups. The commands of a large message that fill half of their buffer stay where they are.
 */
export class ReceivedEntries {
  readonly #allocate = logMemory();

  detach(envelope: Envelope): Envelope {
    const { clusterId, group, from, to, message } = envelope;
    if (message.kind !== 'AppendEntries') return envelope;
    const entries = this.#detach(message.entries, (entry, payload) =>
      payloadEntry(entry.kind, entry.index, entry.term, payload),
    );
    return entries === null ? envelope : { clusterId, group, from, to, message: { ...message, entries } };
  }

  /** Forwarded commands move when they are appended, because a leader may take only a part of a request. */
  detachForwarded(proposals: readonly CommandProposal[]): readonly CommandProposal[] {
    return this.#detach(proposals, ({ kind }, payload) => ({ kind, payload })) ?? proposals;
  }

  /** Returns null if the items need no copy. */
  #detach<T extends Item>(
    items: readonly T[],
    withPayload: (item: Extract<T, HasPayload>, payload: Uint8Array) => T,
  ): T[] | null {
    let first: Uint8Array | null = null;
    let total = 0;
    for (const item of items) {
      if (!hasPayload(item)) continue;
      first ??= item.payload;
      total += item.payload.length;
    }
    if (first === null || (total > SMALL_BYTES_MAX && 2 * total >= first.buffer.byteLength)) return null;
    const { buffer, byteOffset } = this.#allocate(total);
    let at = byteOffset;
    return items.map((item) => {
      if (!hasPayload(item)) return item;
      const payload = new Uint8Array(buffer, at, item.payload.length);
      payload.set(item.payload);
      at += payload.length;
      return withPayload(item, payload);
    });
  }
}

interface HasPayload {
  readonly payload: Uint8Array;
}

function hasPayload<T extends Item>(item: T): item is Extract<T, HasPayload> {
  return item.kind === 'command' || item.kind === 'session';
}
