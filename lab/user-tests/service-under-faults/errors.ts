import { printableBlock } from '../../../src/platform/printable.ts';

/** Thrown by `serviceUnderFaults`. The message describes the failure and its faults, and `cause` is the error behind it. */
export class ApplicationAtFault extends Error {
  override readonly name = 'ApplicationAtFault';
  readonly code = 'KONTIKI_APPLICATION_AT_FAULT';
  /** A sentence for each fault that remained after shrinking. */
  readonly faults: readonly string[];
  /** The value for the option `replay`, or null if the failure could not be repeated. */
  readonly replay: string | null;

  constructor(
    message: string,
    details: { cause: unknown; faults: readonly string[]; replay: string | null },
  ) {
    super(printableBlock(message, ''), { cause: details.cause });
    this.faults = details.faults;
    this.replay = details.replay;
  }
}
