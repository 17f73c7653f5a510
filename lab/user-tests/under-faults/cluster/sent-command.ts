import type { CommandCodec } from '../../../../src/common/codec/command-codec.ts';
import type { CallerRules } from '../../../../src/node/base/caller-rules.ts';

/** A user's command, tagged with an operation number that identifies it in the log. */
export interface SentCommand {
  readonly operation: number;
  readonly command: unknown;
}

/**
 * Wraps a codec so that the operation number precedes the user's encoded command. This distinguishes equal
 * commands, whatever the codec.
 */
export function sentCommandCodec(codec: CommandCodec<unknown>): CommandCodec<SentCommand> {
  return {
    encode: ({ operation, command }) => withOperation(operation, codec.encode(command)),
    decode: (bytes) => ({ operation: operationOf(bytes), command: codec.decode(userBytes(bytes)) }),
  };
}

/** Lets the rules for a named caller see each command without its operation number. */
export function sentCommandRules(rules: CallerRules): CallerRules {
  const command = (sent: SentCommand): SentCommand => ({ ...sent, command: rules.command(sent.command) });
  return { ...rules, command };
}

/** The operation number of an entry that holds the writes of a timer, and so has no caller. */
export const TIMER_OPERATION = 2 ** 32 - 1;

export function withOperation(operation: number, bytes: Uint8Array): Uint8Array {
  const number = Buffer.alloc(NUMBER_BYTES);
  number.writeUInt32BE(operation);
  return Buffer.concat([number, bytes]);
}

export function operationOf(bytes: Uint8Array): number {
  return new DataView(bytes.buffer, bytes.byteOffset, NUMBER_BYTES).getUint32(0);
}

export function userBytes(bytes: Uint8Array): Uint8Array {
  return bytes.subarray(NUMBER_BYTES);
}

const NUMBER_BYTES = 4;
