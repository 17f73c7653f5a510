import { nextTick } from 'node:process';
import type * as fc from 'fast-check';
import { takesQueryContext } from '../../../../src/node/reads/query-context.ts';
import { FaultFound } from '../fault.ts';
import { sample } from '../sample.ts';
import { Instance } from './instance.ts';
import { PENDING, settledWithoutIo } from './settle.ts';
import type { Subject } from './subject.ts';

const COMMANDS = 200;
/** The seed is fixed, so that a replay comes to the same conclusion. */
const SEED = 1;

/**
 * Finds out whether the pending queries of a state machine in memory wait for later commands, which is allowed, or
 * for I/O. They wait for commands if applying one settles a query before the event loop turns. The fields in which
 * the state machine registers such queries are excluded from later comparisons. A query that takes a signal gets
 * the benefit of the doubt.
 *
 * @param pending - A query that was seen to wait.
 */
export async function doQueriesWaitForCommands(
  subject: Subject,
  arbitraries: { readonly commands: fc.Arbitrary<unknown>; readonly queries: fc.Arbitrary<unknown> | null },
  pending: unknown,
): Promise<boolean> {
  const instance = new Instance(subject, 1);
  const queries = arbitraries.queries === null ? [] : sample(arbitraries.queries, COMMANDS, SEED);
  const abort = new AbortController();
  let answered = 0;
  const count = (): void => {
    answered += 1;
  };
  try {
    await instance.ready;
    for (const [at, command] of sample(arbitraries.commands, COMMANDS, SEED).entries()) {
      const before = subject.stateOf(instance.machine);
      const query = at % 2 === 0 ? pending : queries[at];
      const answer = Promise.resolve(instance.queries.start(query, abort)).then(count);
      if ((await settledWithoutIo(answer)) === PENDING) subject.ignoreChangedFields(before, instance.machine);
      const answeredBefore = answered;
      await instance.attempt(subject.codec.encode(command));
      await new Promise((resolve) => nextTick(resolve));
      if (answered > answeredBefore) return true;
    }
  } catch (error) {
    // The checks report this bug themselves, with a shrunk sequence of commands.
    if (error instanceof FaultFound) return true;
    throw error;
  } finally {
    abort.abort();
  }
  subject.coverage.waitsInVain = true;
  return takesQueryContext(instance.machine);
}
