// The caller's side of a definition. It needs no replica, so it also runs in a client's process.

import { isDeepStrictEqual } from 'node:util';
import { CommandRefused, ReadFailed } from '../common/errors.ts';
import { type GiveUp, giveUpProposal, type RequestOptions, refusalOf } from '../common/requests/request.ts';
import type { SubscribeOptions, Subscription } from '../common/subscriptions/subscription.ts';
import { onAbort } from '../platform/on-abort.ts';
import { isPromiseLike } from '../platform/promise-like.ts';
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
import { inactiveCommand, invalidValue, unknownCommand, withDateAdvice } from './refusals.ts';
import { outputOf, type Validation } from './standard-schema.ts';
import { hashData } from './tables/row-writer.ts';
import { QueryWatch, type WatchOptions } from './watches/watch.ts';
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
 * @returns a promise only if the schema does, so that all other calls are sent in the order in which they were made.
 * @throws CommandRefused if the input or the key is invalid.
 */
export function callOf(
  plan: Plan,
  name: string,
  given: unknown,
  key?: string,
): DefinedCall | Promise<DefinedCall> {
  const schema = plan.inputs.get(name);
  if (schema === undefined) return envelopeOf(plan, name, given, key, null);
  const result = schema['~standard'].validate(given);
  const hash = key === undefined ? null : hashOfGiven(name, given);
  if (!isPromiseLike(result)) return envelopeOf(plan, name, outputOf(result), key, hash);
  const original = copyOfGiven(given);
  const finish = (validation: Validation): DefinedCall =>
    envelopeOf(plan, name, outputOf(validation), key, hash);
  return Promise.resolve(result).then((later) => {
    if (original === null || isDeepStrictEqual(original, copyOfGiven(given))) return finish(later);
    // The caller has changed its input meanwhile. A schema's output can share objects with its input, as Yup's does.
    return Promise.resolve(schema['~standard'].validate(original)).then(finish);
  });
}

/** Returns null if the caller's input is not data. */
function copyOfGiven(given: unknown): unknown {
  try {
    return copyData(given, 'input');
  } catch {
    return null;
  }
}

/** @param hash - If it is null, the call is recognized by `output`. */
function envelopeOf(
  plan: Plan,
  name: string,
  output: unknown,
  key: string | undefined,
  hash: number | null,
): DefinedCall {
  const input = copyData(output, 'input');
  if (key === undefined) return asCall([FORMAT, name, input]);
  checkIdempotencyKey(key);
  return asCall([
    FORMAT,
    name,
    input,
    copyData(key, 'idempotencyKey'),
    hash ?? hashData([name, input]),
    plan.idempotencyMs,
  ]);
}

function asCall(envelope: Envelope): DefinedCall {
  return envelope as unknown as DefinedCall;
}

/**
 * A retry is recognized by what the caller gave, because a schema can add a random default, or change in a
 * deploy. Returns null if that is not data.
 */
function hashOfGiven(name: string, given: unknown): number | null {
  try {
    return hashData([name, asData(given, 'input')]);
  } catch (error) {
    if (error instanceof CommandRefused) return null;
    throw error;
  }
}

/** Waits for an asynchronous schema. The target has not seen the call yet, so it cannot watch the signal. */
function unlessAborted(
  call: Promise<DefinedCall>,
  options: RequestOptions,
  giveUp: GiveUp,
): Promise<DefinedCall> {
  return new Promise((resolve, reject) => {
    const ended = call.then(resolve, reject);
    const refusal = refusalOf(options, giveUp);
    if (refusal !== null) reject(refusal);
    else void ended.then(onAbort(options.signal, () => reject(refusalOf(options, giveUp))));
  });
}

const giveUpRead: GiveUp = (_inLog, why, interruption) =>
  new ReadFailed(`the read was not started: ${why}`, interruption);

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
  if (!(active < since) || refusal.message !== unknownCommand(name, active).message)
    return withDateAdvice(refusal);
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
        const call = callOf(plan, name, input, keyOf(input, options));
        const result =
          call instanceof Promise
            ? unlessAborted(call, options ?? {}, giveUpProposal).then((valid) =>
                target.propose(valid, options),
              )
            : target.propose(call, options);
        return Promise.resolve(result).catch(onRejected);
      } catch (error) {
        return Promise.reject(error);
      }
    };
  };
  const reader = (name: string) => async (input: unknown, options?: RequestOptions) => {
    const call = callOf(plan, name, input);
    const valid = call instanceof Promise ? await unlessAborted(call, options ?? {}, giveUpRead) : call;
    return settle((await target.read(valid, options)) as Outcome);
  };
  const watcher = (name: string) => (input: unknown, options?: WatchOptions) => {
    const prepare = (): DefinedCall | Promise<DefinedCall> => {
      if (options === undefined && Object(input).signal instanceof AbortSignal)
        throw invalidValue('input', 'has the options of the watch. Pass undefined before them');
      const call = callOf(plan, name, input);
      return call instanceof Promise ? unlessAborted(call, options ?? {}, giveUpRead) : call;
    };
    return new QueryWatch(target, name, prepare, options);
  };
  const subscriber = (name: string) => ({
    subscribe: (options?: SubscribeOptions) => target.subscribe(name, options),
  });
  return Object.fromEntries([
    ...[...plan.commands.keys()].map((name) => [name, proposer(name)]),
    ...[...plan.queries.keys()].map((name) => [name, Object.assign(reader(name), { watch: watcher(name) })]),
    ...Object.keys(plan.events).map((name) => [name, subscriber(name)]),
  ]);
}
