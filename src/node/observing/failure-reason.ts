import { KontikiError, Overloaded } from '../../common/errors.ts';

/**
 * Returns the reason why a request failed as a metric label from a bounded set. For an overload, the label
 * names the limit that was reached. `other` stands for an error thrown by the state machine.
 */
export function failureReason(error: unknown): string {
  if (error instanceof Overloaded) return `overloaded-${error.reason}`;
  if (!(error instanceof KontikiError)) return 'other';
  return error.code
    .replace(/^KONTIKI_/, '')
    .toLowerCase()
    .replaceAll('_', '-');
}
