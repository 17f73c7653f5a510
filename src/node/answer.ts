import { CommandRefused } from './errors.ts';

/**
 * The outcome of applying a command: the value that `apply` returned, or the `CommandRefused` that it threw.
 */
export type Answer =
  | { readonly kind: 'result'; readonly value: unknown }
  | { readonly kind: 'refusal'; readonly error: CommandRefused };

export function resultOf(value: unknown): Answer {
  return { kind: 'result', value };
}

/** Wraps a `CommandRefused` as an outcome. Any other error is rethrown. */
export function refusalOf(error: unknown): Answer {
  if (error instanceof CommandRefused) return { kind: 'refusal', error };
  throw error;
}
