import { isInstance, messageOf } from '../../platform/thrown-value.ts';
import { MalformedFrame } from '../../transport/errors.ts';
import type { HeaderReader } from '../../transport/wire/header-reader.ts';
import type { HeaderWriter } from '../../transport/wire/header-writer.ts';
import {
  Closed,
  InvalidOptions,
  KontikiError,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  ProposalDropped,
  ReadFailed,
  TooStale,
} from '../errors.ts';

/** The serializable form of the error with which a replica failed a client's request. */
export interface Failure {
  readonly code: string;
  readonly message: string;
  /** The error's `reason`, or empty if it has none. */
  readonly reason: string;
  /**
   * For a `TooStale` error, the most milliseconds by which the replica's state may be stale. Null for other
   * errors, or if no bound is known.
   */
  readonly provenMs: number | null;
}

/**
 * The functions that recreate a replica's error on the client, keyed by error code. Only errors with these
 * codes can be sent to a client.
 */
const errorFactories: ReadonlyMap<string, (failure: Failure) => KontikiError> = new Map([
  [new NotLeader(null).code, () => new NotLeader(null)],
  [new Closed().code, () => new Closed()],
  [new ProposalDropped('').code, ({ message }) => new ProposalDropped(message)],
  [new OutcomeUnknown('').code, ({ message }) => new OutcomeUnknown(message)],
  [new ReadFailed('').code, ({ message }) => new ReadFailed(message)],
  [new InvalidOptions([]).code, ({ message }) => new InvalidOptions([message])],
  [new TooStale(0, null).code, ({ provenMs }) => new TooStale(0, provenMs)],
  [new Overloaded('queued-bytes', '').code, ({ message }) => new Overloaded('queued-bytes', message)],
] as [string, (failure: Failure) => KontikiError][]);

/** Returns whether the error can be sent to a client with its class preserved. */
export function isSerializableError(error: unknown): error is KontikiError {
  return isInstance(error, KontikiError) && errorFactories.has(error.code);
}

/**
 * Converts an error for sending to a client. An error of any unsupported class is sent as `OutcomeUnknown`.
 */
export function failureOf(error: unknown): Failure {
  const isKnown = isSerializableError(error);
  // A query can throw a `TooStale` of its own, with a bound that the protocol cannot encode.
  const provenMs = isInstance(error, TooStale) ? error.provenMs : null;
  return {
    code: isKnown ? error.code : new OutcomeUnknown('').code,
    message: messageOf(error),
    reason: isKnown && 'reason' in error && typeof error.reason === 'string' ? error.reason : '',
    provenMs: provenMs !== null && Number.isFinite(provenMs) && provenMs >= 0 ? provenMs : null,
  };
}

/** Recreates the replica's error on the client. */
export function errorOf(failure: Failure): KontikiError {
  const error = errorFactories.get(failure.code)?.(failure) ?? new ReadFailed(failure.message);
  // Some error constructors build their message from data that is not sent to the client, so overwrite it
  // with the message of the replica's original error.
  error.message = failure.message;
  return 'reason' in error ? Object.assign(error, { reason: failure.reason || 'unspecified' }) : error;
}

export function writeFailure(
  { code, message, reason, provenMs }: Failure,
  writer: HeaderWriter,
): HeaderWriter {
  writer.checkedText(code).checkedText(message).text(reason);
  return provenMs === null ? writer.nullValue() : writer.duration('provenMs', provenMs);
}

export function readFailure(reader: HeaderReader): Failure {
  const code = reader.text('code');
  if (!errorFactories.has(code))
    throw new MalformedFrame(`unknown error code ${JSON.stringify(code)} in a failure answer`);
  const message = reader.unicode('message');
  const reason = reader.text('reason');
  return { code, message, reason, provenMs: reader.skipNull() ? null : reader.duration('provenMs') };
}
