import type { Fault, FaultKind } from './fault.ts';
import type { Subject } from './instance/subject.ts';

/**
 * Kontiki does a definition's snapshots, undoes its refusals, copies its results, and lets no query write. So these checks
 * fail only if the user's code depends on something other than the tables.
 */
const SYMPTOMS: readonly FaultKind[] = [
  'half-done',
  'not-repeatable',
  'query-changes',
  'restore-keeps',
  'shared-result',
  'snapshot-changes',
  'snapshot-forgets',
  'snapshot-late',
];

/** Returns the fault as the author of a definition needs it, with the variables of the module that may have caused it. */
export function blameOutsideState(subject: Subject, fault: Fault): Fault {
  if (!subject.isDefined || fault.kind === 'effect-outside') return fault;
  const { direct, all } = subject.externalState.changedVariables();
  // In a cluster, a wrong answer could also be Kontiki's own bug, so only a changed variable shifts the blame.
  const isSymptom = SYMPTOMS.includes(fault.kind)
    ? fault.rule === undefined
    : fault.symptom !== undefined && direct.length > 0;
  const suspects = direct.length === 0 && isSymptom ? all : direct;
  const names = suspects.map((name) => `\`${name}\``).join(', ');
  const hint = names === '' ? '' : `. Outside the tables, ${names} changed during the test`;
  if (!isSymptom) return { ...fault, message: fault.message + hint };
  const symptom = fault.symptom ?? 'the same commands gave different results';
  return {
    ...fault,
    kind: names === '' || fault.kind === 'not-repeatable' ? 'not-repeatable' : 'effect-outside',
    rule: 'Handlers, queries, keys and indexes keep no state outside the tables: another replica, or a restarted one, has other variables.',
    message: `${symptom}${hint || ". Look for a module's variable, such as a cache, or for a random key or index"}`,
  };
}
