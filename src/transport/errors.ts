/**
 * A transport endpoint could not be opened, for example because its port is in use. The error message says
 * how to fix the problem.
 */
export class TransportFailed extends Error {
  readonly code = 'KONTIKI_TRANSPORT_FAILED';
  constructor(message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.name = 'TransportFailed';
  }
}

/** Received bytes are not a valid frame, handshake or envelope, or an outgoing envelope cannot be encoded. */
export class MalformedFrame extends Error {
  readonly code = 'KONTIKI_MALFORMED_FRAME';
  readonly reason: string;
  constructor(reason: string, options?: { cause?: unknown }) {
    super(`malformed frame: ${reason}`, options);
    this.name = 'MalformedFrame';
    this.reason = reason;
  }
}

/**
 * Returns a non-empty description of an error. Connecting to a host name with several addresses fails with an
 * `AggregateError` whose own message is empty, so the messages of its inner errors are used.
 */
export function errorReason(error: Error): string {
  if (error.message !== '') return error.message;
  const causes: unknown[] = error instanceof AggregateError ? error.errors : [];
  const reasons = causes.map((cause) => (cause instanceof Error ? errorReason(cause) : String(cause)));
  if (reasons.length > 0) return [...new Set(reasons)].join('; ');
  return 'code' in error ? String(error.code) : error.name;
}
