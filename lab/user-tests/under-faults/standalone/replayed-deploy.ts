// Checks the deploy of a definition whose commands are replayed. Its calls depend on the version, through the schemas of
// old callers and the functions of inputs, so each part resolves them again.
import type { Subject } from '../instance/subject.ts';
import { FirstRun } from './first-run.ts';
import { stepsOf, type Trial, type TrialStep } from './trial.ts';
import { UpgradeTrial } from './upgrade-checks.ts';

/** Runs all commands under the previous version, and lets `compare` repeat them on the previous code. */
export function checkBeforeActivation(
  subject: Subject,
  trial: Trial,
  compare: (trial: UpgradeTrial) => Promise<void>,
): Promise<void> {
  const { snapshotAfter, queries, isScripted = false } = trial;
  const run = new FirstRun(subject, { version: subject.versions.before });
  return run.steps.explain(async () => {
    await applyEach(run, stepsOf(trial), () => run.instance.tryQueries(queries), isScripted);
    await compare(new UpgradeTrial(subject, run.commands, run.countAmong(snapshotAfter), queries));
  });
}

/** Activates the latest version in the middle of the commands. */
export function checkActivation(subject: Subject, trial: Trial): Promise<void> {
  const { snapshotAfter, queries, isScripted = false } = trial;
  const commands = stepsOf(trial);
  const { before, after } = subject.versions;
  const run = new FirstRun(subject, { version: before });
  const { instance, steps } = run;
  const check = (): Promise<void> => {
    run.checkTimers();
    const broken = instance.isLatest ? subject.checkInvariant(instance) : null;
    if (broken !== null) run.failInvariant(broken);
    return instance.tryQueries(queries);
  };
  return steps.explain(async () => {
    await applyEach(run, commands.slice(0, snapshotAfter), check, isScripted);
    steps.addActivation(after);
    await instance.migrateTo(after);
    await check();
    await applyEach(run, commands.slice(snapshotAfter), check, isScripted);
    await new UpgradeTrial(subject, run.commands, run.countAmong(snapshotAfter), queries).checkMigrations();
  });
}

async function applyEach(
  run: FirstRun,
  commands: readonly TrialStep[],
  check: () => Promise<void>,
  mayThrow: boolean,
): Promise<void> {
  for (const step of commands) {
    const bytes = await run.next(...step);
    if (bytes === null) continue;
    if (mayThrow) await run.instance.attempt(bytes);
    else await run.instance.apply(bytes).catch((error: unknown) => run.failThrown(error));
    await check();
  }
}
