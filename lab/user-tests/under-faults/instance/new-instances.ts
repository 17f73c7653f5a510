import { takesQueryContext } from '../../../../src/node/reads/query-context.ts';
import { BLANK, Instance } from './instance.ts';
import type { Subject } from './subject.ts';
import type { UntypedStateMachine } from './untyped-machine.ts';

/** Lets the subject learn its versions, hooks and fields from new instances, and returns one of them. */
export function examineNewInstances(subject: Subject): UntypedStateMachine {
  const [one, other] = [
    new Instance(subject, 1, { version: BLANK }),
    new Instance(subject, 2, { version: BLANK }),
  ];
  const previous = subject.hasPrevious ? [1, 2] : [];
  subject.compareVersions(
    one.machine,
    previous.map((number) => new Instance(subject, number, { code: 'previous', version: BLANK }).machine),
  );
  subject.compareNewInstances(one.machine, other.machine);
  // The first instance was created before it was known whether the state machine has files.
  subject.uses.clear();
  if (subject.isPersistent && takesQueryContext(one.machine)) subject.queriesWait = true;
  return one.machine;
}
