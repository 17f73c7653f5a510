import { hooks } from '../../../../src/node/base/state-machine.ts';
import { takesQueryContext } from '../../../../src/node/reads/query-context.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { copyQuery, describeQuery, print } from '../../search/print.ts';
import { fail } from '../fault.ts';
import { firstChangedKey } from '../instance/external-state.ts';
import type { Instance } from '../instance/instance.ts';
import { isReplicaSpecific } from '../instance/reference.ts';
import { settled } from '../instance/settle.ts';
import type { Subject } from '../instance/subject.ts';
import type { UntypedStateMachine } from '../instance/untyped-machine.ts';
import { textOf } from './calls.ts';

const QUERIES_MAX = 10;

/**
 * Compares the state of a replica that has applied all entries with that of an instance that replayed the log.
 *
 * @throws FaultFound
 */
export async function checkFinalState(
  subject: Subject,
  replica: NodeId,
  machine: UntypedStateMachine,
  expected: Instance,
  queries: readonly unknown[],
): Promise<void> {
  const what =
    firstChangedKey(subject.stateOf(expected.machine), subject.stateOf(machine)) ??
    (subject.isPersistent ? await findStoredDifference(subject, machine, expected, queries) : null);
  if (what === null) return;
  fail(
    'replicas-differ',
    `after the same commands, ${what} on ${replica} differs from that of a state machine that was never restarted`,
  );
}

/** A persistent state is visible only through its digest and its queries. */
async function findStoredDifference(
  subject: Subject,
  machine: UntypedStateMachine,
  expected: Instance,
  queries: readonly unknown[],
): Promise<string | null> {
  const digest = await expected.digest();
  if (digest !== null) {
    const found = await settled(machine[hooks]?.digest?.() ?? '', 'digest()', true);
    return digest.equals(Buffer.from(found)) ? null : 'digest()';
  }
  const distinct = [...new Map(queries.map((query) => [print(query), query])).values()];
  const context = takesQueryContext(machine) ? [{ signal: new AbortController().signal }] : [];
  for (const query of distinct.slice(0, QUERIES_MAX)) {
    const { kind, text } = await expected.query(query);
    if (kind !== 'result' || expected.queries.isNondeterministic) continue;
    const ask = async (): Promise<string> => textOf(await machine.query(copyQuery(query), ...context));
    const found = await settled(ask().catch(String), describeQuery(query), true);
    if (found !== text && !(await isReplicaSpecific(subject, query)))
      return `the result of ${describeQuery(query)}`;
  }
  return null;
}
