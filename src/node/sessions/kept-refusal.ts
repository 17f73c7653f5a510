import { msgpackCodec } from '../command-codec.ts';
import { CommandRefused } from '../errors.ts';

const codec = msgpackCodec<readonly [message: string, details: unknown]>();

/** @throws ValueRefused when its details cannot be kept. */
export function encodeRefusal({ message, details }: CommandRefused): Uint8Array {
  return codec.encode([message, details]);
}

/** Of one that cannot be kept whole: that it was a refusal, and why. The codec takes no byte order mark at the head of a text. */
export function encodeBareRefusal({ message }: CommandRefused): Uint8Array {
  return codec.encode([String(message).replace(/^\uFEFF+/, ''), undefined]);
}

/** For a retry: the same but for the class, which was the state machine's own perhaps. */
export function decodeRefusal(bytes: Uint8Array): CommandRefused {
  const [message, details] = codec.decode(bytes);
  return new CommandRefused(message, details);
}
