import { sharedByCopies } from '../platform/copies.ts';
import { isInstance, messageOf } from '../platform/thrown-value.ts';
import { CommandRefused } from './errors.ts';

/**
 * The outcome of applying a command: the value that `apply` returned, or the `CommandRefused` that it threw.
 */
export type ApplyOutcome =
  | { readonly kind: 'result'; readonly value: unknown }
  | { readonly kind: 'refusal'; readonly error: CommandRefused };

export function resultOf(value: unknown): ApplyOutcome {
  return { kind: 'result', value };
}

/** Wraps an error that refuses the command as an outcome. Any other error is rethrown. */
export function refusalOf(error: unknown): ApplyOutcome {
  const refusal = asRefusal(error);
  if (refusal === null) throw error;
  return { kind: 'refusal', error: refusal };
}

/** Returns the refusal that an error from the state machine stands for, or null if the error stops the replica. */
export function asRefusal(error: unknown): CommandRefused | null {
  if (isInstance(error, CommandRefused)) return error;
  if (invalidValues.get(error as object) !== 'undone') return null;
  return Object.assign(new CommandRefused(messageOf(error)), { cause: error });
}

/**
 * The errors that a value caused while a command was applied. They keep their class until they have left the state
 * machine, because a program may catch them, and its old entries must replay as they first did.
 */
const invalidValues = sharedByCopies('invalidValues', new WeakMap<object, 'thrown' | 'undone'>());

/**
 * Records that an error follows from a value alone, so that every replica gets it. Never pass one that depends on the
 * replica, such as a stack overflow: a command that only some replicas refuse makes them diverge.
 */
export function blameValue<Thrown extends object>(error: Thrown): Thrown {
  invalidValues.set(error, 'thrown');
  return error;
}

/**
 * Makes an error of `blameValue` refuse its command, and returns false for any other error. The caller must undo the
 * command's changes. Where nothing can undo them, the error stops the replica, because a refused command must not be
 * half applied.
 */
export function refuseIfBlamed(error: unknown): boolean {
  const isBlamed = invalidValues.has(error as object);
  if (isBlamed) invalidValues.set(error as object, 'undone');
  return isBlamed;
}
