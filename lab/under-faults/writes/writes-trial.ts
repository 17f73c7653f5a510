import type { Code, Subject } from '../instance/subject.ts';
import type { Trial } from '../standalone/trial.ts';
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
  subject.uses.beginCase();
  const outcome = await runLatestVersion(subject, trial, { isChecked: true });
  // The invariant and the queries may change variables, which must not be blamed on a handler.
  await checkNoSideEffects(subject, outcome, () => runLatestVersion(subject, trial, { isChecked: false }));
  if (replayedManifest !== null) await checkChangeover(subject, trial);
  if (hasPrevious && replayedManifest === null) {
    await runDeploy(subject, trial, ['previous', 'new']);
    await runDeploy(subject, trial, ['new', 'previous']);
  } else if (versions.before < versions.after) await runDeploy(subject, trial, ['new']);
  subject.uses.endCase();
}

/** Returns the results and the final state as text. */
async function runLatestVersion(
  subject: Subject,
  trial: Trial,
  { isChecked }: { readonly isChecked: boolean },
): Promise<string> {
  const log = new StandaloneLog(subject, {
    seed: seedOf(trial),
    version: subject.versions.after,
    checksEveryEntry: isChecked,
    queries: isChecked ? trial.queries : [],
  });
  const texts: string[] = [];
  await log.play(async () => {
    for (const command of trial.commands) {
      const made = await log.call(command);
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
  const { commands, snapshotAfter, queries } = trial;
  const { before, after } = subject.versions;
  const log = new StandaloneLog(subject, { seed: seedOf(trial), version: before, codes, queries });
  await log.play(async () => {
    for (const command of commands.slice(0, snapshotAfter)) await log.call(command);
    await log.restart();
    if (before < after) await log.completeDeploy();
    for (const command of commands.slice(snapshotAfter)) await log.call(command);
    await log.finish();
  });
}

/** The random values vary between test cases, but depend on nothing else, so that a replay gets the same ones. */
function seedOf({ commands, snapshotAfter }: Trial): number {
  return commands.length ** 2 + snapshotAfter;
}
