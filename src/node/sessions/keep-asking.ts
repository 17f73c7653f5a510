import type { Clock } from '../../doors/clock.ts';
import { KontikiError, OutcomeUnknown } from '../errors.ts';
import { type ProposeOptions, withTimeout } from '../requests/request.ts';

/**
 * Makes another attempt whenever the outcome of one is lost, until the time of the call is over. Only for what is applied
 * once however often it is sent: an entry of a session. What is lost is the word of a leader that is gone, so there is
 * something new to ask each time.
 *
 * @param onLost - called for each attempt that may have had an effect and is followed by another.
 * @throws what the last attempt threw; or OutcomeUnknown when that one had no effect, and one before it may have had.
 */
export async function keepAsking<T>(
  clock: Pick<Clock, 'now'>,
  options: ProposeOptions & { readonly timeoutMs: number },
  attempt: (options: ProposeOptions) => Promise<T>,
  onLost: () => void,
): Promise<T> {
  const deadline = clock.now() + options.timeoutMs;
  let lost: OutcomeUnknown | null = null;
  for (let timeoutMs = options.timeoutMs; ; timeoutMs = deadline - clock.now()) {
    try {
      return await attempt(withTimeout(options, timeoutMs));
    } catch (error) {
      const isLost = error instanceof OutcomeUnknown;
      if (!isLost && lost !== null && error instanceof KontikiError && error.outcomeKnown) {
        throw new OutcomeUnknown(`${lost.message}; then it was not proposed again: ${error.message}`, {
          cause: error,
        });
      }
      if (!isLost || options.signal?.aborted === true || clock.now() >= deadline) throw error;
      lost = error;
      onLost();
    }
  }
}
