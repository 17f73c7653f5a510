import { OutcomeUnknown } from '../../common/errors.ts';
import { type ProposeOptions, withTimeout } from '../../common/requests/request.ts';
import { failureOfRetry } from '../../common/sessions/retry-failure.ts';
import type { Clock } from '../../platform/clock.ts';

/**
 * Repeats an attempt whenever its outcome is unknown, until the call times out. Use it only for session
 * entries, which are applied once however often they are sent. No backoff is needed: an outcome becomes
 * unknown only after an event such as a leader change, so retries cannot run in a tight loop.
 *
 * @param onLost - Called for each attempt that may have taken effect and is followed by another.
 * @throws The last attempt's error, or OutcomeUnknown if that attempt had no effect but an earlier one may
 *   have.
 */
export async function retryWhileUnknown<T>(
  clock: Pick<Clock, 'now'>,
  options: ProposeOptions & { readonly timeoutMs: number },
  attempt: (options: ProposeOptions) => Promise<T>,
  onLost: () => void,
): Promise<T> {
  const deadline = clock.now() + options.timeoutMs;
  let hasLost = false;
  for (let timeoutMs = options.timeoutMs; ; timeoutMs = deadline - clock.now()) {
    try {
      return await attempt(withTimeout(options, timeoutMs));
    } catch (error) {
      if (!(error instanceof OutcomeUnknown)) throw hasLost ? failureOfRetry(error) : error;
      if (options.signal?.aborted === true || clock.now() >= deadline) throw error;
      hasLost = true;
      onLost();
    }
  }
}
