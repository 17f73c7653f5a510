import { keepNames, recognizeAcrossCopies } from '../platform/copies.ts';
/**
 * A transport endpoint could not be opened, for example because its port is in use. The error message says
 * how to fix the problem.
 */
export class TransportFailed extends Error {
  readonly code = 'KONTIKI_TRANSPORT_FAILED';
  /** Identifies the cause. It is `unspecified` if a custom transport gave none. */
  readonly reason: 'wrong-options' | 'cannot-listen' | 'already-opened' | 'closed' | 'unspecified';
  constructor(message: string, options?: { reason?: TransportFailed['reason']; cause?: unknown }) {
    super(message, options);
    this.reason = options?.reason ?? 'unspecified';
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

keepNames({ TransportFailed, MalformedFrame });

for (const type of [TransportFailed, MalformedFrame]) recognizeAcrossCopies(type);
