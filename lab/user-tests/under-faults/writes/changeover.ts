import { FaultFound, fail } from '../fault.ts';
import { Instance } from '../instance/instance.ts';
import type { Subject } from '../instance/subject.ts';
import { checkBeforeActivation } from '../standalone/replayed-deploy.ts';
import type { Trial } from '../standalone/trial.ts';

/**
 * Checks a deploy that adds `replicate: 'writes'`. Until its activation, the replicas of both codes run every command.
 *
 * @throws FaultFound if the handlers differ.
 */
export async function checkChangeover(subject: Subject, trial: Trial): Promise<void> {
  const version = subject.versions.before;
  try {
    // The new code refuses the previous manifest if it lacks one of its commands.
    await new Instance(subject, 1, { version }).ready.catch(({ message }: Error) =>
      fail('upgrade-differs', message),
    );
    const previous = new Instance(subject, 1, { code: 'previous', version });
    await checkBeforeActivation(subject, trial, (upgrade) => upgrade.compareWith(previous));
  } catch (error) {
    if (!(error instanceof FaultFound) || error.fault.kind !== 'upgrade-differs') throw error;
    throw new FaultFound({
      steps: [],
      ...error.fault,
      rule: "The deploy that adds `replicate: 'writes'` changes no handler, because commands are replayed until its activation.",
    });
  }
}
