import type { Outcome } from '../cluster/calls.ts';
import { describeDivergence, type Fault, FaultFound, fail } from '../fault.ts';
import { firstChangedKey } from '../instance/external-state.ts';
import { Instance } from '../instance/instance.ts';
import { describeCommand, findQueryDifference, type Reference } from '../instance/reference.ts';
import type { Subject } from '../instance/subject.ts';

/**
 * The runs that confirm a suspicion, by whether they have queries. A variable of a module can make runs differ in a short
 * cycle, which a single run without queries could miss.
 */
const CONFIRMATIONS = [false, false, false, true, true];

/**
 * Checks that queries between the commands change nothing, and returns their answers. The queries are blamed only if the
 * difference vanishes without them, and returns with them.
 *
 * @throws FaultFound
 */
export async function checkQueries(
  subject: Subject,
  reference: Reference,
  queries: readonly unknown[],
): Promise<Outcome[]> {
  const answers: Outcome[] = [];
  const fault = await findDifference(subject, reference, queries, answers);
  if (fault === null) return answers;
  for (const hasQueries of CONFIRMATIONS) {
    const again = await findDifference(subject, reference, queries, hasQueries ? [] : null);
    if ((again !== null) === hasQueries) continue;
    const symptom = 'the same commands gave different results, whether or not queries were made';
    fail(
      'not-repeatable',
      `${symptom}. apply() depends on state outside the state machine, such as a variable of its module, or a regular expression with the flag g or y`,
      symptom,
    );
  }
  throw new FaultFound(fault);
}

/** @param answers - Receives the answers to the queries before each command. With null, no such queries are made. */
async function findDifference(
  subject: Subject,
  reference: Reference,
  queries: readonly unknown[],
  answers: Outcome[] | null,
): Promise<Fault | null> {
  const [instance, unqueried] = [new Instance(subject, 1), new Instance(subject, 1)];
  const kind = 'query-changes';
  instance.judgesQueries = true;
  await instance.ready;
  for (const [at, bytes] of reference.commands.entries()) {
    await unqueried.attempt(bytes);
    for (const query of queries) answers?.push(await instance.query(query));
    const [{ text }, expected] = [await instance.attempt(bytes), reference.outcomes[at]?.text];
    if (text === expected) continue;
    const symptom = `apply(${describeCommand(subject, bytes)}) returned ${text} after queries, but ${expected} without them`;
    return { kind, message: symptom, symptom };
  }
  const field = firstChangedKey(reference.state, subject.stateOf(instance.machine));
  if (field !== null)
    return {
      kind,
      message: `query() changes ${field}. If that is only a cache, exclude it with the \`state\` option`,
    };
  const answer = await findQueryDifference(subject, [unqueried, instance], queries);
  if (answer === null) return null;
  return {
    kind,
    message: `${answer} depends on whether queries were made before`,
    symptom: describeDivergence(answer),
  };
}
