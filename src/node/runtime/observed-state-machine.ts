import { isPromiseLike } from '../../platform/promise-like.ts';
import type { ApplyingStateMachine } from '../apply/applier.ts';
import { type ApplyMessage, channels } from '../base/channels.ts';
import type { Instruments } from '../base/instruments.ts';
import type { ApplyMeta } from '../base/state-machine.ts';

/**
 * Wraps the user's state machine to measure the time spent in `apply` and to publish each call on the
 * `kontiki:apply` tracing channel.
 */
export function observedStateMachine<Command, Result>(
  stateMachine: ApplyingStateMachine<Command, Result>,
  instruments: Instruments,
): ApplyingStateMachine<Command, Result> {
  const { clock, latencies } = instruments;
  return {
    get restore() {
      return stateMachine.restore?.bind(stateMachine);
    },
    apply(command, meta) {
      const beganAt = clock.now();
      const result = channels.apply.hasSubscribers
        ? traced(instruments, meta, () => stateMachine.apply(command, meta))
        : stateMachine.apply(command, meta);
      if (!isPromiseLike(result)) {
        latencies.stateMachine.observe(clock.now() - beganAt);
        return result;
      }
      // Call `then` only once, because some thenables restart their work on every call.
      return Promise.resolve(result).then((value) => {
        latencies.stateMachine.observe(clock.now() - beganAt);
        return value;
      });
    },
  } as ApplyingStateMachine<Command, Result>;
}

/** Traces a call with the same events as a `TracingChannel`, whether or not the call returns a promise. */
function traced<Result>(
  { node }: Instruments,
  { index, term }: ApplyMeta,
  call: () => Result | Promise<Result>,
): Result | Promise<Result> {
  const { start, end, asyncStart, asyncEnd, error } = channels.apply;
  const message: ApplyMessage = { id: node.id, group: node.group, index, term, around: null };
  start.publish(message);
  const fail = (failure: unknown): void => {
    message.error = failure;
    error.publish(message);
  };
  let result: Result | Promise<Result>;
  try {
    result = message.around === null ? call() : (message.around(call) as Result | Promise<Result>);
    if (!isPromiseLike(result)) message.result = result;
  } catch (failure) {
    fail(failure);
    throw failure;
  } finally {
    end.publish(message);
  }
  if (!isPromiseLike(result)) return result;
  const settle = (): void => {
    asyncStart.publish(message);
    asyncEnd.publish(message);
  };
  return Promise.resolve(result).then(
    (value) => {
      message.result = value;
      settle();
      return value;
    },
    (failure: unknown) => {
      fail(failure);
      settle();
      throw failure;
    },
  );
}
