import type { Index } from '../../raft/log/entry.ts';
import { MalformedFrame } from '../../transport/errors.ts';
import { HeaderReader } from '../../transport/wire/header-reader.ts';
import { HeaderWriter } from '../../transport/wire/header-writer.ts';
import type { ReadConsistency } from '../requests/read-options.ts';
import type { SessionId } from '../sessions/session-record.ts';
import type { SubscriptionRequest } from '../subscriptions/buffered-subscription.ts';
import { FILTER_BYTES_MAX } from '../subscriptions/subscribe-options.ts';
import type { WatchRequest } from '../watches/protocol.ts';

/** A request from a client to a replica. */
export type ClientRequest =
  | { readonly kind: 'open-session' }
  | { readonly kind: 'close-session'; readonly session: SessionId }
  | {
      readonly kind: 'command';
      readonly session: SessionId;
      readonly sequence: number;
      readonly lowestUnanswered: number;
      /** The command, encoded with the command codec. */
      readonly command: Uint8Array;
    }
  | {
      /** A `short-read` is not run if its query may be long (see notice.ts). */
      readonly kind: 'read' | 'short-read';
      /**
       * The consistency level of the read, or null to use the `readConsistency` option of the node that
       * serves it.
       */
      readonly consistency: ReadConsistency | null;
      readonly maxStalenessMs: number | null;
      /** The query, encoded with the query codec. */
      readonly query: Uint8Array;
    }
  /** A linearizable read without a query, whose answer is empty. Send it only if the replica's notice allows it. */
  | { readonly kind: 'barrier' }
  | StreamRequest;

/**
 * The requests that have no timeout. A subscription is answered with event messages, and with
 * an outcome only if the replica ends it. The others carry the id of an earlier request, and get no answer.
 */
export type StreamRequest =
  | ({ readonly kind: 'subscribe' } & SubscriptionRequest)
  /** Its messages are outcomes of the kind `answered`, all with its id. */
  | ({ readonly kind: 'watch' } & WatchRequest)
  | { readonly kind: 'credit'; readonly credit: number }
  /** Ends a subscription or a watch, or aborts the signal of a query. */
  | { readonly kind: 'cancel' }
  /** Fails a read with `NotLeader`, unless its query has started. */
  | { readonly kind: 'withdraw' };

export interface RequestHead {
  /** The request id. The client chooses it, and the answer repeats it. */
  readonly id: number;
  /** How long the client waits for the answer, in milliseconds. */
  readonly timeoutMs: number;
  /**
   * For a read, the lowest applied index at which a `local` read may be answered. Other requests do not send it.
   */
  readonly appliedIndexMin?: Index | undefined;
  /** Marks a `command` or `open-session` as high-priority. */
  readonly isHighPriority?: boolean | undefined;
}

/**
 * Encodes a request as a MessagePack array with fixed positions, followed by the bytes of the command or
 * query.
 */
export function encodeClientRequest(
  { id, timeoutMs, appliedIndexMin, isHighPriority }: RequestHead,
  request: ClientRequest,
): Uint8Array {
  const writer = new HeaderWriter()
    .integer('id', id)
    .integer('timeoutMs', timeoutMs, 1)
    .checkedText(request.kind);
  if (isHighPriority === true) writer.flag(true);
  switch (request.kind) {
    case 'open-session':
    case 'withdraw':
    case 'barrier':
    case 'cancel':
      return writer.pack();
    case 'credit':
      return writer.integer('credit', request.credit).pack();
    case 'subscribe':
      return writeSubscription(writer, request).pack();
    case 'watch':
      if (request.known === null) writer.nullValue();
      else writer.checkedText(request.known);
      return writer.flag(request.isFresh).flag(request.hasCredit).pack([request.call]);
    case 'close-session':
      return writeSession(writer, request.session).pack();
    case 'command':
      return writeSession(writer, request.session)
        .integer('sequence', request.sequence, 1)
        .integer('lowestUnanswered', request.lowestUnanswered, 1)
        .pack([request.command]);
    case 'short-read':
    case 'read': {
      const { consistency, maxStalenessMs, query } = request;
      writer.integer('appliedIndexMin', appliedIndexMin ?? 0);
      if (consistency === null) writer.nullValue();
      else writer.checkedText(consistency);
      if (maxStalenessMs === null) writer.nullValue();
      else writer.duration('maxStalenessMs', maxStalenessMs);
      return writer.pack([query]);
    }
  }
}

/**
 * Decodes a message from a client.
 *
 * @throws MalformedFrame, and no other error, if the message is invalid.
 */
export function decodeClientRequest(message: Uint8Array): { head: RequestHead; request: ClientRequest } {
  const reader = new HeaderReader(message);
  const count = reader.arrayLength('request');
  const id = reader.integer('id');
  const timeoutMs = reader.integer('timeoutMs', 1);
  const kind = reader.text('kind');
  const hasExtraField = count - 1 === FIELD_COUNTS.get(kind);
  const hasIndex = kind === 'read' || kind === 'short-read';
  const hasPriority = hasExtraField && (kind === 'command' || kind === 'open-session');
  if (!hasPriority && count !== FIELD_COUNTS.get(kind)) {
    throw new MalformedFrame(`invalid request: kind ${JSON.stringify(kind)} with ${count} fields`);
  }
  const head = {
    id,
    timeoutMs,
    appliedIndexMin: hasIndex ? reader.integer('appliedIndexMin') : undefined,
    isHighPriority: hasPriority ? reader.flag('isHighPriority') : undefined,
  };
  const request = readRequest(reader, kind, message);
  const isComplete =
    request.kind === 'command' ||
    request.kind === 'watch' ||
    'query' in request ||
    reader.position === message.length;
  if (!isComplete)
    throw new MalformedFrame(`${message.length - reader.position} unexpected bytes follow the request`);
  return { head, request };
}

function readRequest(reader: HeaderReader, kind: string, message: Uint8Array): ClientRequest {
  switch (kind) {
    case 'open-session':
    case 'withdraw':
    case 'barrier':
    case 'cancel':
      return { kind };
    case 'credit':
      return { kind, credit: reader.integer('credit') };
    case 'subscribe':
      return { kind, ...readSubscription(reader) };
    case 'watch': {
      const known = reader.skipNull() ? null : reader.text('known');
      const isFresh = reader.flag('isFresh');
      const hasCredit = reader.flag('hasCredit');
      return { kind, known, isFresh, hasCredit, call: message.subarray(reader.position) };
    }
    case 'close-session':
      return { kind, session: readSession(reader) };
    case 'command': {
      const session = readSession(reader);
      const sequence = reader.integer('sequence', 1);
      const lowestUnanswered = reader.integer('lowestUnanswered', 1);
      if (lowestUnanswered > sequence) {
        throw new MalformedFrame(
          `the lowest unanswered sequence number, ${lowestUnanswered}, is above the command's own, ${sequence}`,
        );
      }
      return { kind, session, sequence, lowestUnanswered, command: message.subarray(reader.position) };
    }
    default: {
      const consistency = reader.skipNull() ? null : readConsistency(reader);
      const maxStalenessMs = reader.skipNull() ? null : reader.duration('maxStalenessMs');
      const query = message.subarray(reader.position);
      return { kind: kind as 'read' | 'short-read', consistency, maxStalenessMs, query };
    }
  }
}

/**
 * The number of fields in each kind of request, including the id, the timeout and the kind. A
 * high-priority request has one more.
 */
const FIELD_COUNTS: ReadonlyMap<string, number> = new Map([
  ['open-session', 3],
  ['close-session', 5],
  ['command', 7],
  ['read', 6],
  ['short-read', 6],
  ['subscribe', 8],
  ['watch', 6],
  ['credit', 4],
  ['barrier', 3],
  ['cancel', 3],
  ['withdraw', 3],
]);

function writeSubscription(
  writer: HeaderWriter,
  { stream, after, keys, credit }: SubscriptionRequest,
): HeaderWriter {
  writer.checkedText(stream).integer('credit', credit);
  if (after === null) writer.nullValue();
  else writer.integer('after', after);
  for (const bound of [keys?.from, keys?.to]) {
    if (bound === undefined) writer.nullValue();
    else writer.checkedText(bound);
  }
  return writer;
}

function readSubscription(reader: HeaderReader): SubscriptionRequest {
  const text = (label: string): string => {
    const value = reader.unicode(label);
    if (value.length > FILTER_BYTES_MAX) throw new MalformedFrame(`${label} is too long`);
    return value;
  };
  const stream = text('stream');
  const credit = reader.integer('credit');
  const after = reader.skipNull() ? null : reader.integer('after');
  const from = reader.skipNull() ? null : text('keys.from');
  const to = reader.skipNull() ? undefined : text('keys.to');
  if (from === null && to !== undefined) throw new MalformedFrame('a key range has an end, but no start');
  return { stream, credit, after, keys: from === null ? null : { from, ...(to !== undefined && { to }) } };
}

function writeSession(writer: HeaderWriter, { index, salt }: SessionId): HeaderWriter {
  return writer.integer('session', index, 1).hexId('salt', salt);
}

function readSession(reader: HeaderReader): SessionId {
  return { index: reader.integer('session', 1), salt: reader.hexId('salt') };
}

function readConsistency(reader: HeaderReader): ReadConsistency {
  const text = reader.text('consistency');
  if (text === 'linearizable' || text === 'lease' || text === 'local') return text;
  throw new MalformedFrame(`unknown consistency ${JSON.stringify(text)}`);
}
