// Learns which queues have a command that completes their tasks. A replay runs one case alone, so it cannot learn that from earlier
// cases. Every test therefore begins with the same sequences, whatever its seed, and judges nothing in them.
import type * as fc from 'fast-check';
import type { Handler, Plan } from '../../../src/definition/declaration/plan.ts';
import type { Queue } from '../../../src/definition/declaration/queue.ts';
import { planOfDefinition } from '../../../src/definition/define.ts';
import { routingOf, withoutDefinition } from './definition.ts';
import { examineNewInstances } from './instance/new-instances.ts';
import { Subject } from './instance/subject.ts';
import { proposable } from './proposable-commands.ts';
import { sequenceTrial } from './standalone/draw-trials.ts';
import { faultOf } from './standalone/run-trial.ts';

const SEQUENCES = 24;

/**
 * Tells the routes of the options from which queues a command deletes the task that it has got from `current()`. Call it in the sandbox.
 *
 * @param tested - A result of `withoutDefinition`.
 */
export async function learnCompletedQueues(tested: object): Promise<void> {
  const routing = routingOf(tested);
  if (routing === undefined) return;
  const { given, completed } = routing;
  const queues = new Set(planOfDefinition(Object(given).stateMachine)?.queues.keys());
  if (queues.size === 0) return;
  const options = withoutDefinition(
    { ...given, invariant: undefined, previous: undefined, queries: undefined },
    { completed: queues, adapt: (plan) => notingCompletions(plan, completed) },
  );
  const subject = new Subject(options);
  examineNewInstances(subject);
  const commands = proposable(options.commands as unknown as fc.Arbitrary<unknown>, subject.codec);
  for (let number = 0; number < SEQUENCES && completed.size < queues.size; number += 1)
    await faultOf(subject, sequenceTrial({ subject, commands, queries: null }, 0, number));
}

function notingCompletions(plan: Plan, completed: Set<string>): Plan {
  const noting =
    (run: Handler): Handler =>
    (tables, input, meta) => {
      const deleted = new Set<string>();
      const view: Record<string, unknown> = { ...(tables as object) };
      for (const name of plan.queues.keys())
        view[name] = watchCompletion(view[name] as Queue, () => deleted.add(name));
      const result = run(view as never, input, meta);
      for (const name of deleted) completed.add(name);
      return result;
    };
  const commands = Array.from(
    plan.commands,
    ([name, one]) => [name, { ...one, run: noting(one.run) }] as const,
  );
  return { ...plan, commands: new Map(commands) };
}

/** Reports the call that removes the current task, because a recurring task is then added again under the same id. */
function watchCompletion(queue: Queue, onCompleted: () => void): object {
  let id: string | undefined;
  const get = (_target: object, key: string | symbol): unknown => {
    const value: unknown = Reflect.get(queue, key);
    if (typeof value !== 'function') return value;
    return (...given: unknown[]) => {
      const result = value.apply(queue, given);
      if (key === 'current') id = result.id;
      else if (id !== undefined && queue.get(id) === undefined) onCompleted();
      return result;
    };
  };
  // The proxy has an empty target, because it could not replace a method of a frozen one.
  return new Proxy({}, { get });
}
