// Without a cluster, up to a year passes at once after a command, so timers fire months late. An invariant such as "no hold is a
// day old" then fails on correct code. Such a failure counts only if it recurs while the time stops at each deadline.
//
// The stops are left to this second run, because they multiply the firings of repeating timers. A test whose invariant holds
// under late timers therefore keeps its speed, and still finds the handlers that fail when they are late.
import type { Fault } from '../fault.ts';
import type { Subject } from '../instance/subject.ts';

/** Runs a test case without a cluster, and returns its fault, unless late timers have caused that. */
export async function withConfirmedInvariant(
  subject: Subject,
  run: () => Promise<Fault | null>,
): Promise<Fault | null> {
  const fault = await run();
  const { hasInvariantReadDate: hasReadDate, isDefined, logsWrites } = subject;
  if (fault?.kind !== 'invariant' || !subject.hasTimers) return fault;
  // The stops would also change the stamps of replayed timers, on which a real bug may depend.
  if (isDefined && !logsWrites && !hasReadDate) return fault;
  const punctual = await runAs(subject, 'stopsAtTimers', run);
  if (punctual?.kind === 'invariant') return hasReadDate ? punctual : fault;
  if (punctual !== null && !hasReadDate) return fault;
  // The false alarm has ended the first run before its other checks.
  return runAs(subject, 'skipsInvariant', run);
}

async function runAs(
  subject: Subject,
  mode: 'stopsAtTimers' | 'skipsInvariant',
  run: () => Promise<Fault | null>,
): Promise<Fault | null> {
  subject[mode] = true;
  try {
    return await run();
  } finally {
    subject[mode] = false;
  }
}
