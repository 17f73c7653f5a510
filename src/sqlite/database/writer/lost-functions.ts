import { CommandRefused } from '../../../common/errors.ts';
import type { Failure, WireResult } from '../protocol/protocol.ts';
import { refusalOfMissingFunction } from '../protocol/refusals.ts';
import { failureOf } from '../protocol/run-statements.ts';

/** The reasons to believe that a leader has counted on a function that this member lacks. */
export interface LossEvidence {
  /** The functions that this member once had. */
  readonly lost: readonly string[];
  /** Whether the entry was written before this member started, and so before it could report its functions. */
  readonly precedesStart: boolean;
}

/**
 * Turns the failure of a command for lack of a function into an error that stops the replica, because the other members
 * have applied the command. Use it only from command format 2 on. Every leader then tries its commands, and replaces one
 * that lacks a function with a substitute. An older entry may hold a typo, which every member has refused.
 *
 * A trial can mispredict, as when a session expires between it and the commit. The evidence keeps a typo that slips through
 * in this way from stopping the members that commit it: they are running, and have never had a function of that name.
 */
export async function stopAtLostFunction(
  outcome: Promise<unknown>,
  evidence: LossEvidence,
): Promise<unknown> {
  const results = await outcome.catch((error: unknown) => {
    if (error instanceof CommandRefused) check(failureOf(error), evidence);
    throw error;
  });
  for (const result of results as (WireResult | Failure)[]) if ('code' in result) check(result, evidence);
  return results;
}

function check(failure: Failure, { lost, precedesStart }: LossEvidence): void {
  if (refusalOfMissingFunction(failure) === null) return;
  const called = /function:? ([^(]+)/.exec(failure.message)?.[1]?.toLowerCase();
  if (!precedesStart && !lost.some((name) => name.startsWith(`${called}/`))) return;
  throw new Error(
    `this member lacks an SQL function that a committed write calls (${failure.message}), and would diverge from the ` +
      'others. Restart it with a driver that defines the function. If no member has ever had it, do not define it: ' +
      'leave the write out with `kontiki recover --omit`',
  );
}
