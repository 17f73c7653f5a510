import { type Fault, FaultFound } from '../fault.ts';
import type { Subject } from '../instance/subject.ts';
import { withConfirmedInvariant } from '../timers/confirm-invariant.ts';
import { runWritesTrial } from '../writes/writes-trial.ts';
import { runStandaloneTrial } from './standalone-trial.ts';
import type { Trial } from './trial.ts';

/** Runs one test case on the state machine, without a cluster, and returns the bug that it finds, or null. */
export function faultOf(subject: Subject, trial: Trial): Promise<Fault | null> {
  if (trial.committed !== undefined) return faultOfCommitted(subject, trial);
  return withConfirmedInvariant(subject, () => faultWithCulprit(subject, trial));
}

/** The commands of a cluster have their timers fired in time from the start. */
async function faultOfCommitted(subject: Subject, trial: Trial): Promise<Fault | null> {
  [subject.committed, subject.stopsAtTimers] = [trial.committed ?? null, true];
  try {
    return await faultWithCulprit(subject, trial);
  } finally {
    [subject.committed, subject.stopsAtTimers] = [null, false];
  }
}

async function faultWithCulprit(subject: Subject, trial: Trial): Promise<Fault | null> {
  const fault = await runOnce(subject, trial);
  const mayBlameTimer = fault?.kind === 'invariant' && fault.steps !== undefined && !subject.isDefined;
  if (!mayBlameTimer || subject.seeksCulprit) return fault;
  subject.seeksCulprit = true;
  return (await runOnce(subject, trial)) ?? fault;
}

async function runOnce(subject: Subject, trial: Trial): Promise<Fault | null> {
  try {
    await (subject.logsWrites ? runWritesTrial : runStandaloneTrial)(subject, trial);
    return null;
  } catch (error) {
    if (!(error instanceof FaultFound)) throw error;
    subject.externalState.onFault();
    return error.fault;
  } finally {
    await subject.releaseAll();
  }
}

/** Like `faultOf`, but errors get their stacks only in a second run of a case that has failed. */
export async function quickFaultOf(subject: Subject, trial: Trial): Promise<Fault | null> {
  const fault = await faultWithoutStacks(subject, trial);
  if (fault === null) return null;
  const repeated = await faultOf(subject, trial);
  if (repeated !== null) return repeated;
  // The fault depends either on the missing stacks, which makes it none, or on state that the first run has changed.
  return (await faultWithoutStacks(subject, trial))?.message === fault.message ? null : fault;
}

function faultWithoutStacks(subject: Subject, trial: Trial): Promise<Fault | null> {
  subject.omitsStacks = true;
  return faultOf(subject, trial).finally(() => {
    subject.omitsStacks = false;
  });
}
