import { recognizeByCode } from './recognize-by-code.ts';

/**
 * Thrown when a property that Raft guarantees does not hold. The replica must stop, because continuing could
 * produce wrong results.
 */
export class InvariantViolation extends Error {
  readonly code = 'KONTIKI_INVARIANT_VIOLATION';
  constructor(message: string) {
    super(message);
    this.name = 'InvariantViolation';
  }
}
recognizeByCode(InvariantViolation, 'KONTIKI_INVARIANT_VIOLATION');
