// The form in which calls travel, encoded by the default codec. With `replicate: 'commands'`, the log stores commands in this form.
// Otherwise it holds the entries of protocol/writes-entry.ts.
//
//     a command or query                  [1, name, input]
//     a command with an idempotency key   [1, name, input, key, hash of the name and input, lifetime in milliseconds]
//     the answer to a query               [1, answer], or [0, message, details] for a refusal
//     a live value, with the version      [1, name, input, '#version', 0, 1]
//     its answer                          [1, answer, active version], or [0, message, details, active version]
//     any other watch of an event stream  [1, name, input, '#stream', 0, 1]
//
// The first number of a call is its format. In format 1, the input is the output of the caller's schema. Format 3 has the same
// fields, but the input as the caller gave it, so that the replica's own schema converts it. Replicas that replay commands
// refuse every format but 1. Format 2 is that of protocol/writes-entry.ts. A call with a caller, a user or a fence has them beside its format (origin.ts).
import { CommandRefused } from '../../common/errors.ts';
import { isOrigin, NO_ORIGIN, type Origin } from './origin.ts';
import { invalidValue, malformedCall } from './refusals.ts';

declare const brand: unique symbol;

/**
 * A command or query of a defined state machine. Only `bind` makes a value of this type.
 */
export interface DefinedCall {
  readonly [brand]: 'call';
}

type Head = CallFormat | ({ readonly format: CallFormat } & Origin);

export type Envelope =
  | readonly [head: Head, name: string, input: unknown]
  | readonly [head: Head, name: string, input: unknown, key: string, hash: number, keepMs: number];

/**
 * A refusal travels as data, because a client would get a thrown error as `ReadFailed`, without its details.
 */
export type Outcome =
  | readonly [isAnswer: 1, value: unknown, version?: number]
  | readonly [isAnswer: 0, message: string, details: unknown, version?: number];

export const FORMAT = 1;
export const ORIGINAL_FORMAT = 3;
export type CallFormat = typeof FORMAT | typeof ORIGINAL_FORMAT;

export const NAME_PATTERN = /^[A-Za-z]\w{0,63}$/;
export const IDEMPOTENCY_KEY_LENGTH_MAX = 255;
/** Ten years. The sum with the log's time stays an exact integer. */
export const KEEP_MS_MAX = 3650 * 86_400_000;

/**
 * Checks the shape of a call, which any process may have sent. The caller looks the name up, or checks it.
 *
 * @throws CommandRefused
 */
export function openEnvelope(call: unknown): Envelope {
  if (!isEnvelope(call)) throw malformedCall();
  if (call.length === 3) return call;
  const [, , , key, hash, keepMs] = call;
  const isValid = call.length === 6 && Number.isInteger(hash) && Number.isInteger(keepMs);
  if (!isValid || keepMs < 1 || keepMs > KEEP_MS_MAX) throw malformedCall();
  checkIdempotencyKey(key);
  return call;
}

/** Checks only the format, the origin and the name. */
export function isEnvelope(call: unknown): call is Envelope {
  if (!Array.isArray(call) || typeof call[1] !== 'string') return false;
  const [head] = call;
  return isFormat(head) || (isFormat(head?.format) && isOrigin(head));
}

const isFormat = (format: unknown): boolean => format === FORMAT || format === ORIGINAL_FORMAT;

export const formatOf = ([head]: Envelope): CallFormat => (typeof head === 'number' ? head : head.format);
export const originOf = ([head]: Envelope): Origin => (typeof head === 'number' ? NO_ORIGIN : head);

/** The fields have a fixed order, so that equal calls have equal bytes. */
export function withOrigin(
  call: Envelope,
  { user, lease, task }: { readonly [Tag in keyof Origin]?: Origin[Tag] | undefined },
  caller?: string,
): Envelope {
  const head: { format: CallFormat } & { -readonly [Tag in keyof Origin]: Origin[Tag] } = {
    format: formatOf(call),
  };
  if (caller !== undefined) head.caller = caller;
  if (user !== undefined) head.user = user;
  if (lease !== undefined) head.lease = lease;
  if (task !== undefined) head.task = task;
  // `Array.prototype.with` would take longer than all else that the gate does.
  const copy: unknown[] = call.slice();
  copy[0] = head;
  return copy as unknown as Envelope;
}

const [VERSION_KEY, STREAM_KEY] = ['#version', '#stream'];

/** Marks a watched query as that of an event stream. A query has no idempotency key, so the mark takes its place. */
export function ofStream(query: DefinedCall, asksForVersion: boolean): DefinedCall {
  const mark = asksForVersion ? VERSION_KEY : STREAM_KEY;
  return [...(query as unknown as Envelope), mark, 0, 1] as unknown as DefinedCall;
}

/** @param encoded - A query in the default codec, with one character for each byte. */
export function isOfStream(encoded: string): boolean {
  const isMarked = (key: string): boolean => encoded.endsWith(`${key}\x00\x01`);
  return encoded.startsWith('\x96') && (isMarked(VERSION_KEY) || isMarked(STREAM_KEY));
}

export const asksForVersion = (query: Envelope): boolean => query[3] === VERSION_KEY;

/** The first byte of an object, in the default codec. */
const OBJECT_TAG = 0xde;
/** `[3, '', null]`, in the default codec. */
export const WITHOUT_INPUT = Uint8Array.of(0x93, ORIGINAL_FORMAT, 0xa0, 0xc0);

/**
 * An original input can hold what its schema would remove, such as a password. Replicas that replay commands refuse its format,
 * or an origin, whatever follows, so their log gets a call without that input.
 */
export function loggedCall(call: Uint8Array): Uint8Array {
  const isShortList = (call[0] ?? 0) >> 4 === 0x9;
  return isShortList && (call[1] === ORIGINAL_FORMAT || call[1] === OBJECT_TAG) ? WITHOUT_INPUT : call;
}

/** @throws CommandRefused */
export function checkIdempotencyKey(key: unknown): void {
  if (typeof key !== 'string' || key === '' || key.length > IDEMPOTENCY_KEY_LENGTH_MAX)
    throw invalidValue('idempotencyKey', `must be a string of 1 to ${IDEMPOTENCY_KEY_LENGTH_MAX} characters`);
}

export function refusalOutcome({ message, details }: CommandRefused): Outcome {
  return [0, message, details];
}

/** Returns the value of an outcome, or throws its refusal. */
export function settle(outcome: Outcome): unknown {
  if (outcome[0] === 1) return outcome[1];
  throw new CommandRefused(outcome[1], outcome[2]);
}
