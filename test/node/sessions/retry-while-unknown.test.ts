import { describe, expect, it } from 'vitest';
import { Closed, CommandRefused, OutcomeUnknown, ProposalDropped } from '../../../src/common/errors.ts';
import { retryWhileUnknown } from '../../../src/node/sessions/retry-while-unknown.ts';
import { ManualClock } from '../manual-clock.ts';

/** Runs a call with a 100 ms timeout whose attempts each take 40 ms and end with the given outcomes. */
async function run(outcomes: readonly unknown[], signal?: AbortSignal) {
  const clock = new ManualClock();
  const given: (number | undefined)[] = [];
  let lost = 0;
  const attempt = async ({ timeoutMs }: { timeoutMs?: number | undefined }): Promise<unknown> => {
    const outcome = outcomes[given.length];
    given.push(timeoutMs);
    clock.advance(40);
    if (outcome instanceof Error) throw outcome;
    return outcome;
  };
  const options = { timeoutMs: 100, signal };
  const outcome = await retryWhileUnknown(clock, options, attempt, () => {
    lost += 1;
  }).catch((error: unknown) => error);
  return { outcome, given, lost };
}

const unknown = new OutcomeUnknown('lost');

describe('an attempt at a session command that ends with an unknown outcome', () => {
  it('is retried with the remaining time until the call times out', async () => {
    expect(await run([unknown, 'result'])).toEqual({ outcome: 'result', given: [100, 60], lost: 1 });
    expect(await run([unknown, unknown, unknown, 'late'])).toEqual({
      outcome: unknown,
      given: [100, 60, 20],
      lost: 2,
    });
  });

  it('is not retried once the caller has aborted', async () => {
    expect(await run([unknown, 'result'], AbortSignal.abort())).toMatchObject({ outcome: unknown, lost: 0 });
  });

  it('leaves the outcome unknown even if the next attempt certainly had no effect', async () => {
    for (const refusal of [new ProposalDropped('late'), new Closed()]) {
      expect((await run([refusal])).outcome).toBe(refusal);
      const { outcome } = await run([unknown, refusal]);
      expect(outcome).toMatchObject({ code: 'KONTIKI_OUTCOME_UNKNOWN', cause: refusal });
    }
  });

  it('is distinct from a refusal by the state machine, which is thrown without a retry', async () => {
    const refusal = new CommandRefused('too much');
    expect((await run([refusal])).outcome).toBe(refusal);
  });
});
