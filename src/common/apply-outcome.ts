import { isInstance } from '../platform/thrown-value.ts';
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

/** Wraps a `CommandRefused` as an outcome. Any other error is rethrown. */
export function refusalOf(error: unknown): ApplyOutcome {
  if (isInstance(error, CommandRefused)) return { kind: 'refusal', error };
  throw error;
}
