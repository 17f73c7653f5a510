import type { RepairEntries, RepairRefusal, RepairRefused, RepairRequest } from '../../raft/message.ts';
import { MalformedFrame } from '../errors.ts';
import { type EntriesBounds, readEntries, writeEntries } from './entries.ts';
import type { HeaderReader } from './header-reader.ts';
import type { HeaderWriter } from './header-writer.ts';

/**
 * Encodes the messages that repair a damaged log from another replica. Each function handles the fields that
 * follow the message kind.
 */

export function writeRepairRequest(request: RepairRequest, writer: HeaderWriter): void {
  writer
    .requestId(request.requestId)
    .integer('from', request.from, 1)
    .integer('to', request.to, 1)
    .integer('anchor index', request.anchor.index, 1)
    .integer('anchor term', request.anchor.term, 1)
    .integer('bytesMax', request.bytesMax, 1);
}

export function readRepairRequest(reader: HeaderReader): RepairRequest {
  return {
    kind: 'RepairRequest',
    requestId: reader.requestId(),
    from: reader.integer('from', 1),
    to: reader.integer('to', 1),
    anchor: { index: reader.integer('anchor index', 1), term: reader.integer('anchor term', 1) },
    bytesMax: reader.integer('bytesMax', 1),
  };
}

/**
 * Checks that the requested range of entries is not empty and ends at or before the anchor, an entry that the
 * requester still has. A peer that has the same anchor entry is known to have the same log only up to that
 * entry.
 */
export function checkRepairRequest({ from, to, anchor }: RepairRequest): void {
  if (to < from) throw new MalformedFrame(`the range of entries ${from} to ${to} is empty`);
  if (anchor.index < to) throw new MalformedFrame(`the anchor ${anchor.index} is before entry ${to}`);
}

/**
 * Writes a RepairAnswer that carries entries.
 *
 * @returns the payloads, in order.
 * @throws MalformedFrame
 */
export function writeRepairEntries(
  { requestId, entries }: RepairEntries,
  writer: HeaderWriter,
): Uint8Array[] {
  const first = entries[0];
  if (first === undefined) throw new MalformedFrame('a RepairAnswer has no entries');
  writer.requestId(requestId).integer('first index', first.index, 1);
  return writeEntries(entries, boundsFrom(first.index), writer);
}

/**
 * Reads a response that carries entries for repairing a damaged log: the remaining header fields, then the
 * payloads.
 *
 * @throws MalformedFrame
 */
export function readRepairEntries(reader: HeaderReader, bytes: Uint8Array): RepairEntries {
  const requestId = reader.requestId();
  const firstIndex = reader.integer('first index', 1);
  const entries = readEntries(boundsFrom(firstIndex), reader, bytes);
  if (entries.length === 0) throw new MalformedFrame('a RepairAnswer has no entries');
  return { kind: 'RepairAnswer', requestId, held: true, entries };
}

export function writeRepairRefused({ requestId, reason }: RepairRefused, writer: HeaderWriter): void {
  writer.requestId(requestId).integer('reason', refusals.indexOf(reason));
}

export function readRepairRefused(reader: HeaderReader): RepairRefused {
  const requestId = reader.requestId();
  const code = reader.integer('reason');
  const reason = refusals[code];
  if (reason === undefined) throw new MalformedFrame(`unknown refusal reason ${code} in a RepairAnswer`);
  return { kind: 'RepairAnswer', requestId, held: false, reason };
}

/**
 * The reasons for refusing a log repair request. On the wire a reason is encoded as its index in this array,
 * so an index must never be reassigned.
 */
const refusals: readonly RepairRefusal[] = ['compacted', 'not-held'];

/**
 * Returns validation bounds that allow entries of any term in a log repair response. The requesting replica
 * checks the terms against its own log.
 */
function boundsFrom(firstIndex: number): EntriesBounds {
  return { prevLogIndex: firstIndex - 1, prevLogTerm: 0, term: Number.MAX_SAFE_INTEGER };
}
