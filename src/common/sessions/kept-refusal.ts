import { defaultResultCodec } from '../codec/command-codec.ts';
import { CommandRefused } from '../errors.ts';

const codec = defaultResultCodec<readonly [message: string, details: unknown]>();

/**
 * Encodes the `CommandRefused` that a state machine threw, so that the session can store it and return it if
 * the command is retried.
 *
 * @throws ValueRefused if its details cannot be encoded.
 */
export function encodeRefusal({ message, details }: CommandRefused): Uint8Array {
  return codec.encode([message, details]);
}

/**
 * Encodes only the message of a `CommandRefused`, as a fallback when the error cannot be encoded in full.
 * Leading byte order marks are removed, because the default codec refuses strings that begin with one.
 */
export function encodeBareRefusal({ message }: CommandRefused): Uint8Array {
  return codec.encode([String(message).replace(/^\uFEFF+/, ''), undefined]);
}

/**
 * Decodes the `CommandRefused` that a session stored, to answer a retry of the command. The result equals the
 * original, except that it is always a plain `CommandRefused` even if the state machine threw a subclass.
 */
export function decodeRefusal(bytes: Uint8Array): CommandRefused {
  const [message, details] = codec.decode(bytes);
  return new CommandRefused(message, details);
}
