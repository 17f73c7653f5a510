import { CommandRefused } from '../../../src/common/errors.ts';
import { print, printResult } from '../instance/print.ts';

/** The outcome of one command or query. */
export interface Outcome {
  /** `waiting`: a query has no answer until a later command. */
  readonly kind: 'result' | 'refusal' | 'waiting';
  /** The result as canonical text, captured when it was returned. */
  readonly text: string;
  /** The actual object that the caller received. */
  readonly value: unknown;
}

/** One client call and its response. Times are simulated milliseconds. */
export interface Call {
  readonly operation: number;
  readonly kind: 'command' | 'query';
  readonly value: unknown;
  readonly calledAtMs: number;
  /** The response, or null while the call is pending. */
  response: CallResponse | null;
}

export interface CallResponse {
  readonly atMs: number;
  /**
   * `answer`: the state machine responded. `nothing`: the outcome is unknown. `refused`: the command was
   * definitely not applied.
   */
  readonly kind: 'answer' | 'nothing' | 'refused';
  /**
   * The state machine's result or refusal as canonical text, which is equal for equal answers. Empty unless
   * `kind` is `answer`.
   */
  readonly text: string;
}

/**
 * Formats a state machine's answer as canonical text. The answer is either a result or a `CommandRefused`
 * error.
 */
export function textOf(result: unknown): string {
  if (!(result instanceof CommandRefused)) return printResult(result);
  const { message, details } = result;
  return `the refusal ${print(message)}${details === undefined ? '' : ` with ${print(details)}`}`;
}
