import type { Plan } from '../../../../src/definition/declaration/plan.ts';
import type { DefinedHooks } from '../../../../src/definition/replica/plugin/internals.ts';
import { definedHooksOf, type definedKey } from '../../../../src/definition/replica/plugin/internals.ts';
import { internalHooks } from '../../../../src/definition/replica/plugin/plugin.ts';
import type {
  Draft,
  Evaluated,
  EvaluationHooks,
} from '../../../../src/definition/replica/writes/evaluation.ts';
import type { Migration, StateMachineHooks } from '../../../../src/node/base/state-machine.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { Stamp } from '../../../../src/storage/library-format.ts';
import { type Environment, withEnvironment } from '../../sandbox/environment.ts';
import type { HandlerStep } from '../cluster/handler-dates.ts';
import {
  operationOf,
  type SentCommand,
  TIMER_OPERATION,
  userBytes,
  withOperation,
} from '../cluster/sent-command.ts';
import type { Fault } from '../fault.ts';
import type { Code } from '../instance/subject.ts';
import { handlerFault, migrationFault, timerFault } from './faults.ts';

/** The parts of the cluster run that a replica's handlers need while it leads. */
export interface LeaderSurroundings {
  readonly code: Code;
  readonly environment: Environment;
  /** The environment of the schemas that run ahead of their calls, and so belong to no step. */
  readonly schemaEnvironment: Environment;
  /** `step` has failed, and so is not in the log. */
  readonly onFault: (fault: Fault, step: HandlerStep) => void;
  /** Called before a schema or a handler runs. The step counts once the returned function is called, which a skipped call never does. */
  readonly beginStep: (step: HandlerStep) => (index: Index) => void;
  /** Makes a call in which schemas may begin. */
  readonly withSchemas: <T>(call: () => T) => T;
  /** Called when a handler reads its stamp. */
  readonly onStamp: (stamp: Stamp) => void;
}

/**
 * Wraps the hooks through which a simulated leader runs handlers, timers and migrations. The node sees none of their
 * failures and warnings, because it would print those that a correct deploy causes too. The test judges them (faults.ts).
 */
export function leaderHooks(
  given: StateMachineHooks,
  around: LeaderSurroundings,
): StateMachineHooks & { readonly [definedKey]: DefinedHooks } {
  const defined = definedHooksOf(given) as DefinedHooks;
  const inner = defined.evaluation as EvaluationHooks;
  const evaluation: EvaluationHooks = {
    ...inner,
    draft(context) {
      const newStamp = (): Stamp => {
        const stamp = context.newStamp();
        around.onStamp(stamp);
        return stamp;
      };
      return wrapDraft(inner.draft({ ...context, newStamp }), defined.plan, around);
    },
    isEntryOf: (entry, call) =>
      inner.isEntryOf((entry as SentCommand).command, (call as SentCommand).command),
  };
  const tryMigrate = async (migration: Migration): Promise<void> => {
    around.beginStep({ activation: migration.to })(migration.index);
    try {
      await withEnvironment(around.environment, () => given.tryMigrate?.(migration));
    } catch (error) {
      around.onFault(migrationFault(migration, error), { activation: migration.to });
      throw error;
    }
  };
  return { ...given, tryMigrate, ...internalHooks({ ...defined, evaluation }) };
}

/** An entry gets the operation number of its call, by which the checks find the call in the log. */
function wrapDraft(
  draft: Draft,
  plan: Plan,
  { code, environment, schemaEnvironment, onFault, beginStep, withSchemas }: LeaderSurroundings,
): Draft {
  return {
    dates: draft.dates,
    reset: () => draft.reset(),
    digest: () => draft.digest(),
    cleanupTimer: () => draft.cleanupTimer(),
    correct: (call, index) => forNode(draft.correct(call, index), TIMER_OPERATION),
    get mayAwaitSchemas() {
      return draft.mayAwaitSchemas;
    },
    prepare: (member, calls) =>
      withEnvironment(schemaEnvironment, () =>
        withSchemas(() => draft.prepare(member, calls.map(userBytes))),
      ),
    open(member, sent, isInSession) {
      const step = { operation: operationOf(sent) };
      const onStep = beginStep(step);
      const run = withEnvironment(environment, () =>
        withSchemas(() => draft.open(member, userBytes(sent), isInSession)),
      );
      if (run === null) return null;
      return (index) => {
        onStep(index);
        const evaluated = withEnvironment(environment, () => run(index));
        const fault = handlerFault(evaluated, code);
        if (fault !== null) onFault(fault, step);
        return forNode(evaluated, step.operation);
      };
    },
    fire(timer, index) {
      beginStep({ timer })(index);
      const evaluated = withEnvironment(environment, () => draft.fire(timer, index));
      const fault = timerFault(evaluated, code, plan);
      if (fault !== null) onFault(fault, { timer });
      return forNode(evaluated, TIMER_OPERATION);
    },
  };
}

function forNode(evaluated: Evaluated, operation: number): Evaluated {
  return { ...evaluated, entry: withOperation(operation, evaluated.entry), failure: undefined };
}
