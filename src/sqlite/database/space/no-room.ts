import type { Failure } from '../protocol/protocol.ts';
import { refusal, textOf } from '../protocol/refusals.ts';

/** Thrown for work that does not fit. Its message is the text of the refusal. */
export class NoRoom extends Error {
  readonly code = 'SQLITE_FULL';
  readonly failure: Failure;

  constructor(why: string) {
    const failure = refusal('FULL', why);
    super(textOf(failure));
    this.failure = failure;
  }
}
