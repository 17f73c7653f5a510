import { COMMAND_BYTES_MAX } from '../../../../src/node/options.ts';
import { printBriefly } from '../../search/print.ts';
import type { Committed } from '../committed.ts';
import { fail } from '../fault.ts';
import type { Subject } from '../instance/subject.ts';
import { NO_PAUSE, type Pause, pausesOfCommands } from '../timers/pauses.ts';

/** One test case for a state machine that runs standalone, without a cluster. */
export interface Trial {
  /** Selects the random values of handlers that replicate writes. */
  readonly seed: number;
  readonly commands: readonly unknown[];
  /** The pause after each command. */
  readonly pauses: readonly Pause[];
  /** The contexts in which fast-check has drawn the values, and which it needs to shrink them. */
  readonly contexts?: Readonly<Record<'commands' | 'queries', readonly unknown[]>>;
  /** The number of commands after which a snapshot is taken. */
  readonly snapshotAfter: number;
  readonly queries: readonly unknown[];
  /** Whether the commands come from a script. They may then rely on earlier ones, which an older version refuses. */
  readonly isScripted?: boolean;
  /** Set if the commands repeat those of a cluster, with its times and random values. */
  readonly committed?: Committed;
}

export type TrialStep = readonly [command: unknown, pause: Pause];

export function stepsOf({ commands, pauses }: Trial): TrialStep[] {
  return commands.map((command, at) => [command, pauses[at] ?? NO_PAUSE]);
}

/** Returns the bytes of a command. An instance that applies them then lets the pause pass. */
export function encode(subject: Subject, command: unknown, pause = NO_PAUSE): Uint8Array {
  try {
    // A codec may return one object for equal commands.
    const bytes = subject.codec.encode(command).subarray();
    pausesOfCommands.set(bytes, pause);
    if (bytes.length <= COMMAND_BYTES_MAX) return bytes;
    throw new Error(`it is ${bytes.length} bytes long, but a replica accepts at most ${COMMAND_BYTES_MAX}`);
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    fail('command-refused', `${printBriefly(command)} cannot be proposed: ${why}`);
  }
}
