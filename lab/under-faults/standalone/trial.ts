import { COMMAND_BYTES_MAX } from '../../../src/node/options.ts';
import type { Committed } from '../committed.ts';
import { fail } from '../fault.ts';
import { printBriefly } from '../instance/print.ts';
import type { Subject } from '../instance/subject.ts';

/** One test case for a state machine that runs standalone, without a cluster. */
export interface Trial {
  readonly commands: readonly unknown[];
  /** The number of commands after which a snapshot is taken. */
  readonly snapshotAfter: number;
  readonly queries: readonly unknown[];
  /** Whether the commands come from a script. They may then rely on earlier ones, which an older version refuses. */
  readonly isScripted?: boolean;
  /** Set if the commands repeat those of a cluster, with its times and random values. */
  readonly committed?: Committed;
}

export function encode(subject: Subject, command: unknown): Uint8Array {
  try {
    const bytes = subject.codec.encode(command);
    if (bytes.length <= COMMAND_BYTES_MAX) return bytes;
    throw new Error(`it is ${bytes.length} bytes long, but a replica accepts at most ${COMMAND_BYTES_MAX}`);
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    fail('command-refused', `${printBriefly(command)} cannot be proposed: ${why}`);
  }
}
