import type * as fc from 'fast-check';
import type { CommandCodec } from '../../../src/common/codec/command-codec.ts';
import { isRefusalOfText } from '../../../src/common/codec/value-packer.ts';
import { DeferredCall } from './calls/drawn-call.ts';

/** If this many commands in a row are refused, the arbitrary makes no others, and the test must report that. */
export const SKIPPED_IN_ROW_MAX = 100;

/**
 * Leaves out the commands that the codec refuses for their text, such as a document with the key `__proto__`. A real node
 * rejects such a call, and the state machine never sees it. A command that is refused for its type or size stays, because
 * it shows a mistake in the program.
 */
export function proposable(
  commands: fc.Arbitrary<unknown>,
  codec: Pick<CommandCodec<unknown>, 'encode'>,
): fc.Arbitrary<unknown> {
  let skipped = 0;
  return commands.filter((command) => {
    skipped = hasRefusedText(command, codec) && skipped < SKIPPED_IN_ROW_MAX ? skipped + 1 : 0;
    return skipped === 0;
  });
}

function hasRefusedText(command: unknown, codec: Pick<CommandCodec<unknown>, 'encode'>): boolean {
  if (command instanceof DeferredCall) return false;
  try {
    codec.encode(command);
    return false;
  } catch (error) {
    return isRefusalOfText(error);
  }
}
