// A cluster with `replicate: 'writes'` survives these bugs, and only logs them. A test must fail for them.

import type { Plan } from '../../../../src/definition/declaration/plan.ts';
import { LEASE_CALL } from '../../../../src/definition/protocol/leases.ts';
import { TASK_ENDED } from '../../../../src/definition/replica/queues/ended-tasks.ts';
import type { Evaluated } from '../../../../src/definition/replica/writes/evaluation.ts';
import type { Migration } from '../../../../src/node/base/state-machine.ts';
import { atSiteOf } from '../../sandbox/call-site.ts';
import { type Fault, FaultFound } from '../fault.ts';
import type { Instance } from '../instance/instance.ts';
import type { Code, Subject } from '../instance/subject.ts';
import { internalsOf } from '../instance/untyped-machine.ts';

/**
 * Returns null if the handler has succeeded or refused, or if the leader lacks the command. The previous code may also be
 * unable to end a lease, which then lasts until the new code leads.
 */
export function handlerFault(
  { failure, handler }: Pick<Evaluated, 'failure'> & { readonly handler?: string },
  code: Code,
): Fault | null {
  if (failure === undefined || (handler === LEASE_CALL && code === 'previous')) return null;
  if (handler === LEASE_CALL)
    return {
      kind: 'throws',
      rule: '`leaseEnded` neither throws nor refuses; otherwise its lease keeps its rows.',
      message: `the end of a lease failed with ${String(failure.cause ?? failure)}${atSiteOf(failure.cause)}`,
    };
  if (handler === TASK_ENDED)
    return {
      kind: 'throws',
      rule: '`taskEnded` neither throws nor refuses; otherwise it is retried for ever.',
      message: `\`taskEnded\` failed with ${String(failure.cause ?? failure)}${atSiteOf(failure.cause)}`,
    };
  return {
    kind: 'throws',
    rule: 'A handler succeeds or throws CommandRefused; any other error fails its call or timer.',
    message: `${code === 'previous' ? 'in the previous code, ' : ''}${failure.message}${atSiteOf(failure.cause)}`,
  };
}

/** The previous code may lack a new timer, which is retried until the new code leads. */
export function timerFault(evaluated: Evaluated, code: Code, { timers }: Plan): Fault | null {
  return code === 'previous' && !timers.has(evaluated.handler) ? null : handlerFault(evaluated, code);
}

export function migrationFault({ from, to }: Migration, error: unknown): Fault {
  return {
    kind: 'migration',
    rule: 'migrate() succeeds on every state of the version before it.',
    message: `migrate() from version ${from} to ${to} threw ${String(error)}${atSiteOf(error)}`,
  };
}

/** @throws FaultFound if the instance's code cannot find a stored row. The previous code may lack a new table. */
export function checkTables({ hasPrevious }: Subject, { machine, code }: Instance): void {
  const internals = internalsOf(machine);
  if (!internals?.evaluation?.isActive()) return;
  const warning = internals
    .stateWarnings()
    .find((text) => code === 'new' || !text.includes('does not declare'));
  if (warning === undefined) return;
  throw new FaultFound({
    kind: hasPrevious ? 'upgrade-differs' : 'not-repeatable',
    rule: 'Every replica finds each stored row in its table, under its key and through the indexes.',
    message: hasPrevious ? `in the ${code} code, ${warning}` : warning,
  });
}
