// The caller's side of a definition. It needs no replica, so it also runs in a client's process.

import { CommandRefused } from '../common/errors.ts';
import type { RequestOptions } from '../common/requests/request.ts';
import type { SubscribeOptions, Subscription } from '../common/subscriptions/subscription.ts';
import { isInstance } from '../platform/thrown-value.ts';
import { asData, copyData } from './data.ts';
import {
  checkIdempotencyKey,
  type DefinedCall,
  type Envelope,
  FORMAT,
  type Outcome,
  settle,
} from './envelope.ts';
import type { Plan } from './plan.ts';
import { inactiveCommand, invalidValue, unknownCommand } from './refusals.ts';
import { validated } from './standard-schema.ts';
import { hashData } from './tables/row-writer.ts';
import { failureIn } from './writes/entry.ts';

/** A node, a client, or the `machine()` of a service. */
export interface CallTarget {
  propose(command: DefinedCall, options?: RequestOptions): Promise<unknown>;
  read(query: DefinedCall, options?: RequestOptions): Promise<unknown>;
  subscribe(stream: string, options?: SubscribeOptions): Subscription<unknown>;
}

export interface IdempotencyOptions {
  /**
   * Makes every call with this key, through any server, get the outcome of the first. It has 1 to 255
   * characters, and is remembered for `idempotencyMs`.
   */
  readonly idempotencyKey?: string | undefined;
}

/**
 * Returns a command or query as it travels. The schema runs here, and the log holds its output. In `apply`, a
 * stricter schema would change how old commands replay.
 *
 * @throws CommandRefused if the input or the key is invalid.
 */
export function callOf(plan: Plan, name: string, given: unknown, key?: string): DefinedCall {
  const schema = plan.inputs.get(name);
  const input = copyData(schema === undefined ? given : validated(schema, name, given), 'input');
  if (key === undefined) return asCall([FORMAT, name, input]);
  checkIdempotencyKey(key);
  const hash = hashData([name, schema === undefined ? input : dataOr(given, input)]);
  return asCall([FORMAT, name, input, copyData(key, 'idempotencyKey'), hash, plan.idempotencyMs]);
}

function asCall(envelope: Envelope): DefinedCall {
  return envelope as unknown as DefinedCall;
}

/**
 * A retry is recognized by what the caller gave, because a schema can add a random default, or change in a
 * deploy.
 */
function dataOr(given: unknown, output: unknown): unknown {
  try {
    return asData(given, 'input');
  } catch (error) {
    if (error instanceof CommandRefused) return output;
    throw error;
  }
}

const OPTION_NAMES = ['idempotencyKey', 'timeoutMs', 'signal', 'forward', 'whenNoLeader', 'priority', 'pin'];

/**
 * Returns the idempotency key of a call. A misplaced key would show only once a retry has been applied twice.
 *
 * @throws CommandRefused if the key is misplaced or misspelled.
 */
function keyOf(input: unknown, options: IdempotencyOptions | undefined): string | undefined {
  if (options === undefined) {
    const hasKey = typeof input === 'object' && input !== null && 'idempotencyKey' in input;
    if (!hasKey || !Object.keys(input).every((name) => OPTION_NAMES.includes(name))) return undefined;
    throw invalidValue(
      'input',
      'has only the options of a call. Pass undefined before them, or {} after them if they are the input',
    );
  }
  if (options?.idempotencyKey !== undefined) return options.idempotencyKey;
  const isMisspelled = (name: string): boolean => name !== 'idempotencyKey' && /^idem/i.test(name);
  if (typeof options === 'string' || Object.keys(options ?? {}).some(isMisspelled))
    throw invalidValue('idempotencyKey', 'must be passed as { idempotencyKey }');
  return undefined;
}

/** A replica's refusal may not depend on its code, so only the caller can know that a later version lists the command. */
function withAdvice(plan: Plan, name: string, refusal: CommandRefused): CommandRefused {
  const since = plan.commands.get(name)?.since ?? 0;
  const active = Number(/^version (\d+)/.exec(refusal.message)?.[1]);
  if (!(active < since) || refusal.message !== unknownCommand(name, active).message) return refusal;
  const message = `${inactiveCommand(name, active, since)}. A refusal uses up its idempotency key`;
  return Object.assign(new CommandRefused(message, refusal.details), { cause: refusal });
}

/** Returns an object with a property for each command, query and stream. */
export function bind(plan: Plan, target: CallTarget): object {
  if (typeof target?.propose !== 'function' || typeof target.read !== 'function')
    throw new TypeError('bind: expected a node, a client, or the machine() of a service');
  // This function is not `async`, which would allocate two more promises for each command.
  const proposer = (name: string) => {
    const onRejected = (error: unknown): never => {
      throw isInstance(error, CommandRefused) ? (failureIn(error) ?? withAdvice(plan, name, error)) : error;
    };
    return (input: unknown, options?: RequestOptions & IdempotencyOptions) => {
      try {
        const result = target.propose(callOf(plan, name, input, keyOf(input, options)), options);
        return Promise.resolve(result).catch(onRejected);
      } catch (error) {
        return Promise.reject(error);
      }
    };
  };
  const reader = (name: string) => async (input: unknown, options?: RequestOptions) =>
    settle((await target.read(callOf(plan, name, input), options)) as Outcome);
  const subscriber = (name: string) => ({
    subscribe: (options?: SubscribeOptions) => target.subscribe(name, options),
  });
  return Object.fromEntries([
    ...[...plan.commands.keys()].map((name) => [name, proposer(name)]),
    ...[...plan.queries.keys()].map((name) => [name, reader(name)]),
    ...Object.keys(plan.events).map((name) => [name, subscriber(name)]),
  ]);
}
