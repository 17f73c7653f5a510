import type { ClusterId, GroupId } from '../../raft/identity.ts';
import { MalformedFrame } from '../../transport/errors.ts';
import { HeaderReader } from '../../transport/wire/header-reader.ts';
import { HeaderWriter } from '../../transport/wire/header-writer.ts';
import { untrustedMsgpackCodec } from '../codec/command-codec.ts';

/**
 * The admin protocol runs on a client channel of its own, which a client opens by naming this reserved group. One
 * such channel serves all groups of a server. The replica sends nothing on it until it has authorised a call.
 */
export const ADMIN_CHANNEL: GroupId = 'kontiki.admin';

/** The number of `data` answers of one call that may be unacknowledged. */
export const DATA_WINDOW = 4;

/** This leaves room for the largest row of a definition. */
export const ARGUMENT_BYTES_MAX = 1536 * 1024;

export interface CallRequest {
  readonly kind: 'call';
  /** Chosen by the client. Every later message of the call repeats it. */
  readonly id: number;
  readonly operation: string;
  readonly group: GroupId;
  /** The cluster that the group's replica must belong to, or null to accept any. */
  readonly clusterId: ClusterId | null;
  readonly timeoutMs: number;
  /** The encoded arguments. The replica decodes them only after it has authorised the caller. */
  readonly payload: Uint8Array;
}

/** `ack` confirms that the client has processed the oldest unacknowledged `data` answer. */
export type AdminRequest = CallRequest | { readonly kind: 'ack' | 'cancel'; readonly id: number };

/** A call is answered with any number of `data` messages, and then with one `result` or `error`. */
export interface AdminAnswer {
  readonly kind: 'data' | 'result' | 'error';
  readonly id: number;
  readonly value: unknown;
}

/** The codec of arguments and answers. */
export const adminValues = untrustedMsgpackCodec<unknown>();

export function encodeAdminRequest(request: AdminRequest): Uint8Array {
  const writer = new HeaderWriter().checkedText(request.kind).integer('id', request.id);
  if (request.kind !== 'call') return writer.pack();
  return writer
    .name('operation', request.operation)
    .name('group', request.group)
    .hexIdOrNull('clusterId', request.clusterId)
    .integer('timeoutMs', request.timeoutMs, 1)
    .pack([request.payload]);
}

/** @throws MalformedFrame, and no other error, if the message is invalid. */
export function decodeAdminRequest(message: Uint8Array): AdminRequest {
  const reader = new HeaderReader(message);
  const count = reader.arrayLength('admin request');
  const kind = reader.text('kind');
  const id = reader.integer('id');
  if ((kind === 'ack' || kind === 'cancel') && count === 2) return { kind, id };
  if (kind !== 'call' || count !== 6) throw new MalformedFrame('the message is not an admin request');
  return {
    kind,
    id,
    operation: reader.name('operation'),
    group: reader.name('group'),
    clusterId: reader.hexIdOrNull('clusterId'),
    timeoutMs: reader.integer('timeoutMs', 1),
    payload: message.subarray(reader.position),
  };
}

/** @throws ValueRefused if the value is not plain data. */
export function encodeAdminAnswer({ kind, id, value }: AdminAnswer): Uint8Array {
  return new HeaderWriter()
    .checkedText(kind)
    .integer('id', id)
    .pack([adminValues.encode(value)]);
}

/** @throws MalformedFrame, and no other error, if the message is invalid. */
export function decodeAdminAnswer(message: Uint8Array): AdminAnswer {
  const reader = new HeaderReader(message);
  const count = reader.arrayLength('admin answer');
  const kind = reader.text('kind');
  if (count !== 2 || (kind !== 'data' && kind !== 'result' && kind !== 'error'))
    throw new MalformedFrame('the message is not an admin answer');
  const id = reader.integer('id');
  try {
    return { kind, id, value: adminValues.decode(message.subarray(reader.position)) };
  } catch {
    throw new MalformedFrame('the value of an admin answer cannot be decoded');
  }
}
