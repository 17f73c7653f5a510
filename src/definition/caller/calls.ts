// The caller's side of a definition. It needs no replica, so it also runs in a client's process.

import { CommandRefused, ReadFailed } from '../../common/errors.ts';
import {
  type GiveUp,
  giveUpProposal,
  type RequestOptions,
  refusalOf,
} from '../../common/requests/request.ts';
import type { SubscribeOptions } from '../../common/subscriptions/subscription.ts';
import { onAbort } from '../../platform/on-abort.ts';
import { isInstance } from '../../platform/thrown-value.ts';
import { formatValue } from '../../raft/option-validation.ts';
import type { DefinedCall, Outcome } from '../base/envelope.ts';
import { isUserName, USER_LENGTH_MAX } from '../base/origin.ts';
import {
  inactiveCommand,
  invalidValue,
  versionLacking,
  withDateAdvice,
  withModeAdvice,
} from '../base/refusals.ts';
import type { Plan } from '../declaration/plan.ts';
import type { QueueSettings } from '../declaration/queue.ts';
import { failureIn } from '../protocol/writes-entry.ts';
import { type Call, CallSender } from './call-sender.ts';
import { type CallTarget, checkTarget } from './call-target.ts';
import { QueryWatch, type WatchedCall, type WatchOptions } from './watches/watch.ts';
import type { TaskHandler } from './worker/attempt.ts';
import { type WorkOptions, workSettings } from './worker/work-options.ts';
import { QueueWorker } from './worker/worker.ts';

export interface IdempotencyOptions {
  /**
   * Makes every call with this key, through any server, get the outcome of the first. It has 1 to 255
   * characters, and is remembered for `idempotencyMs`.
   */
  readonly idempotencyKey?: string | undefined;
}

export interface BindOptions {
  /**
   * The user for whom this process calls, which handlers get as `meta.user`. It has 1 to 255 characters. A process with a
   * credential needs the grant `user:*`.
   */
  readonly user?: string;
}

/** A `user` that is undefined usually comes from a missing login, and its calls would pass as the application's own. */
function userIn(options: BindOptions | undefined): string | undefined {
  if (options === undefined) return undefined;
  if (typeof options !== 'object' || options === null || Object.keys(options).some((name) => name !== 'user'))
    throw new TypeError('bind: expected { user } as the second argument');
  if (!('user' in options) || isUserName(options.user)) return options.user;
  const found = typeof options.user === 'string' ? 'another string' : formatValue(options.user);
  throw new TypeError(
    `bind: expected a user of 1 to ${USER_LENGTH_MAX} characters, found ${found}. To call without a user, leave it out`,
  );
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
  const active = versionLacking(name, refusal);
  if (active === null || active >= since) return withModeAdvice(withDateAdvice(refusal));
  const message = `${inactiveCommand(name, active, since)}. A refusal uses up its idempotency key`;
  return Object.assign(new CommandRefused(message, refusal.details), { cause: refusal });
}

/** Returns an object with a property for each command, query, stream and queue. */
export function bind(plan: Plan, target: CallTarget, options?: BindOptions): object {
  checkTarget('bind', target);
  const sender = new CallSender(plan, target, userIn(options));
  // This function is not `async`, which would allocate two more promises for each command.
  const proposer = (name: string) => (input: unknown, options?: RequestOptions & IdempotencyOptions) => {
    const propose = (call: Call): Promise<unknown> => {
      const { envelope } = call;
      const result =
        envelope instanceof Promise
          ? unlessAborted(envelope, options ?? {}, giveUpProposal).then((valid) =>
              target.propose(valid, options),
            )
          : target.propose(envelope, options);
      return Promise.resolve(result).catch((error: unknown) => {
        if (!isInstance(error, CommandRefused)) return propose(sender.shortened(call, error));
        const again = sender.after(call, error);
        if (again !== null) return propose(again);
        throw failureIn(error) ?? withAdvice(plan, name, error);
      });
    };
    try {
      return propose(sender.callOf(name, input, keyOf(input, options)));
    } catch (error) {
      return Promise.reject(error);
    }
  };
  const read = async (call: Call, options: RequestOptions | undefined): Promise<unknown> => {
    const { envelope } = call;
    const valid =
      envelope instanceof Promise ? await unlessAborted(envelope, options ?? {}, giveUpRead) : envelope;
    let outcome: Outcome;
    try {
      outcome = (await target.read(valid, options)) as Outcome;
    } catch (error) {
      return read(sender.shortened(call, error), options);
    }
    const again = outcome[0] === 1 ? null : sender.after(call, { message: outcome[1], details: outcome[2] });
    if (again !== null) return read(again, options);
    if (outcome[0] === 1) return outcome[1];
    throw new CommandRefused(outcome[1], outcome[2]);
  };
  const reader = (name: string) => (input: unknown, options?: RequestOptions) => {
    try {
      return read(sender.callOf(name, input), options);
    } catch (error) {
      return Promise.reject(error);
    }
  };
  const watcher = (name: string) => (input: unknown, options?: WatchOptions) => {
    const watched = (call: Call): WatchedCall => ({
      envelope:
        call.envelope instanceof Promise
          ? unlessAborted(call.envelope, options ?? {}, giveUpRead)
          : call.envelope,
      after(refusal) {
        // A watch can move between members many times, so its changes of format are not counted.
        const again = sender.after({ ...call, attempts: 0 }, refusal);
        return again && watched(again);
      },
    });
    const prepare = (): WatchedCall => {
      if (options === undefined && Object(input).signal instanceof AbortSignal)
        throw invalidValue('input', 'has the options of the watch. Pass undefined before them');
      return watched(sender.callOf(name, input));
    };
    return new QueryWatch(target, name, prepare, options);
  };
  const subscriber = (name: string) => ({
    subscribe: (options?: SubscribeOptions) => target.subscribe(name, options),
  });
  const worker = (queue: readonly [string, QueueSettings]) => ({
    work: async (handler: TaskHandler, options: WorkOptions = {}) =>
      new QueueWorker(target, handler, workSettings(queue, handler, options)).run(),
  });
  return Object.fromEntries([
    ...[...plan.queues].map((queue) => [queue[0], worker(queue)]),
    ...[...plan.commands.keys()].map((name) => [name, proposer(name)]),
    ...[...plan.queries.keys()].map((name) => [name, Object.assign(reader(name), { watch: watcher(name) })]),
    ...Object.keys(plan.events).map((name) => [name, subscriber(name)]),
  ]);
}
