// Tests whether a cluster's failure needs the cluster. An ordinary case without one often cannot repeat it, because other times
// pass between its commands, and its handlers draw other ids. So the committed commands keep their times and random values.

import type { Budget } from '../budget.ts';
import { asResolved } from '../calls/drawn-call.ts';
import type { ClusterOutcome } from '../cluster/cluster-trial.ts';
import type { Arbitraries } from '../draws.ts';
import type { Fault } from '../fault.ts';
import type { Subject } from '../instance/subject.ts';
import { faultOf } from './run-trial.ts';
import { repeatShrunk, type StandaloneFailure, shrink } from './shrink.ts';
import type { Trial } from './trial.ts';

type Found = Pick<StandaloneFailure, 'fault' | 'trial'>;

/** Returns the smallest subset of a failed cluster's commands that fails without it, or null if all of them pass. */
export async function shrinkCommitted(
  search: Arbitraries,
  outcome: ClusterOutcome,
  budget: Budget,
): Promise<StandaloneFailure | null> {
  const found = await repeatAll(search.subject, outcome);
  return found && shrink(search, budget, found, (fault) => isLike(fault, outcome));
}

/** Runs the subset that an earlier `shrinkCommitted` has found. Returns null if it passes now. */
export async function repeatCommitted(
  search: Arbitraries,
  outcome: ClusterOutcome,
  shrunk: bigint,
): Promise<StandaloneFailure | null> {
  const found = await repeatAll(search.subject, outcome);
  const repeated = found && (await repeatShrunk(search, found.trial, shrunk));
  return repeated !== null && isLike(repeated.fault, outcome) ? repeated : null;
}

/** The calls first keep their inputs. Ids that come from the clock differ without the cluster, so the inputs' functions then run again. */
async function repeatAll(subject: Subject, outcome: ClusterOutcome): Promise<Found | null> {
  const { commands, committed, queries } = outcome;
  const { before, after } = subject.versions;
  const snapshotAfter =
    before < after
      ? committed.calls.filter(({ version }) => version < after).length
      : Math.floor(commands.length / 2);
  for (const calls of subject.isDefined ? [commands.map(asResolved), commands] : [commands]) {
    const trial: Trial = {
      seed: outcome.trial.seed,
      commands: calls,
      pauses: [],
      snapshotAfter,
      queries,
      committed,
    };
    const fault = await faultOf(subject, trial);
    if (fault !== null && isLike(fault, outcome)) return { fault, trial };
  }
  return null;
}

/** Another failure must not replace the cluster's. A handler may throw, for example, for an id that exists only there. */
function isLike({ kind, message }: Fault, { fault }: ClusterOutcome): boolean {
  return kind === fault?.kind && (kind !== 'throws' || siteIn(fault.message) === siteIn(message));
}

function siteIn(message: string): string | undefined {
  return /, at (\S+:\d+)$/m.exec(message)?.[1];
}
