import { CommandRefused } from '../../../src/common/errors.ts';
import { textOf } from '../cluster/calls.ts';
import { fail } from '../fault.ts';
import { describeCommand } from './reference.ts';
import type { Subject } from './subject.ts';

/**
 * Creates an instance of the user's reference model, to be fed the log's commands in order.
 *
 * @returns A function that applies a command to the model and throws `FaultFound` if the given result differs
 *   from the model's. If the user supplied no model, the function accepts every result.
 */
export function createModelCheck(subject: Subject): (command: Uint8Array, text: string) => void {
  const model = subject.makeModel();
  if (model === null) return () => {};
  return (command, text) => {
    const expected = resultOf(() => model.apply(subject.codec.decode(Buffer.from(command))));
    if (expected !== text)
      fail(
        'model',
        `apply(${describeCommand(subject, command)}) returned ${text}; the model returns ${expected}`,
      );
  };
}

function resultOf(apply: () => unknown): string {
  try {
    return textOf(apply());
  } catch (error) {
    if (!(error instanceof CommandRefused)) throw error;
    return textOf(error);
  }
}
