import type { Code, Subject } from '../instance/subject.ts';
import { stepsOf, type Trial } from '../standalone/trial.ts';
import { checkChangeover } from './changeover.ts';
import { checkNoSideEffects } from './side-effects.ts';
import { StandaloneLog } from './standalone-log.ts';

/**
 * Tests a definition with `replicate: 'writes'` without a cluster. Its handlers need not be deterministic, nor agree with
 * the previous ones, so results are not compared. No handler may fail, and the invariant must hold after every entry.
 *
 * @throws FaultFound for the first bug found.
 */
export async function runWritesTrial(subject: Subject, trial: Trial): Promise<void> {
  const { hasPrevious, replayedManifest, versions } = subject;
  subject.beginCase();
  const outcome = await runLatestVersion(subject, trial, { isChecked: true });
  // The invariant and the queries may change variables, which must not be blamed on a handler.
  await checkNoSideEffects(subject, outcome, () => runLatestVersion(subject, trial, { isChecked: false }));
  if (replayedManifest !== null) await checkChangeover(subject, trial);
  if (hasPrevious && replayedManifest === null) {
    await runDeploy(subject, trial, ['previous', 'new']);
    await runDeploy(subject, trial, ['new', 'previous']);
  } else if (versions.before < versions.after) await runDeploy(subject, trial, ['new']);
  subject.endCase();
}

/** Returns the results and the final state as text. */
async function runLatestVersion(
  subject: Subject,
  trial: Trial,
  { isChecked }: { readonly isChecked: boolean },
): Promise<string> {
  const log = new StandaloneLog(subject, {
    seed: trial.seed,
    version: subject.versions.after,
    checksEveryEntry: isChecked,
    queries: isChecked ? trial.queries : [],
  });
  const texts: string[] = [];
  await log.play(async () => {
    for (const step of stepsOf(trial)) {
      const made = await log.call(...step);
      if (made === null) continue;
      if (isChecked) subject.count(made.call, made.outcome);
      texts.push(made.outcome.text);
    }
    if (isChecked) await log.restart();
    await log.finish();
  });
  return [...texts, ...subject.stateOf(log.current.machine).values()].join('\n');
}

/** The codes take turns until the activation, or to the last command if there is no new version. */
async function runDeploy(subject: Subject, trial: Trial, codes: readonly Code[]): Promise<void> {
  const { snapshotAfter, queries } = trial;
  const steps = stepsOf(trial);
  const { before, after } = subject.versions;
  const log = new StandaloneLog(subject, { seed: trial.seed, version: before, codes, queries });
  await log.play(async () => {
    for (const step of steps.slice(0, snapshotAfter)) await log.call(...step);
    await log.restart();
    if (before < after) await log.completeDeploy();
    for (const step of steps.slice(snapshotAfter)) await log.call(...step);
    await log.finish();
  });
}
