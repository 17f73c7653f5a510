import { remoteCodec } from '../../../../src/common/codec/command-codec.ts';
import { CommandRefused } from '../../../../src/common/errors.ts';
import { failureIn } from '../../../../src/definition/protocol/writes-entry.ts';
import type { ShownCall } from '../../../worlds/world/results/shown-call.ts';
import { print, printCall, printResult } from '../../search/print.ts';
import { describeDate } from '../instance/handler-date.ts';

/** The outcome of one command or query. */
export interface Outcome {
  /** `waiting`: a query has no answer until a later command. */
  readonly kind: 'result' | 'refusal' | 'waiting';
  /** The result as canonical text, captured when it was returned. */
  readonly text: string;
  /** The actual object that the caller received. */
  readonly value: unknown;
  /** The error of a query that has thrown. */
  readonly error?: unknown;
}

/** One client call and its response. Times are simulated milliseconds. */
export interface Call {
  /** The position among all calls of the run. */
  readonly operation: number;
  readonly caller: string;
  readonly kind: 'command' | 'query';
  value: unknown;
  readonly calledAtMs: number;
  /** Whether the answer has passed through the codec of a production client. */
  readonly isRemote?: boolean;
  /** Set for a query whose answer may be stale, or may come from the previous code. */
  isUnchecked?: boolean;
  /** The option `consistency` of a script's query. */
  readonly consistency?: string | undefined;
  /** The follower that has answered a `local` read of a script's client. */
  follower?: string | undefined;
  /** The delay with which the answer reaches the script, after the time of `response`. */
  lateMs?: number;
  /** Set if the command has committed, and a fault has kept its answer from the script. */
  isAnswerLost?: boolean;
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
   * The state machine's result or refusal as canonical text, which is equal for equal answers. Unless
   * `kind` is `answer`, it describes the error, or is empty.
   */
  readonly text: string;
  /** Replaces a text that would mean nothing to a user, such as the bytes of the tasks that a worker has claimed. */
  readonly describe?: (() => string) | undefined;
}

/**
 * Formats a state machine's answer as canonical text. The answer is either a result or a `CommandRefused`
 * error.
 */
export function textOf(result: unknown): string {
  if (!(result instanceof CommandRefused)) return printResult(result);
  const { message, details } = result;
  if (failureIn(result) !== null) return `the failure ${print(message)}`;
  return `the refusal ${print(message)}${details === undefined ? '' : ` with ${print(details)}`}`;
}

const remoteValues = remoteCodec<unknown>('answerCodec', undefined);

/** Returns a value as it arrives between a production client and a node, which keeps no classes. */
export function transmitted(value: unknown): unknown {
  return remoteValues.decode(remoteValues.encode(value));
}

/** Returns whether the caller has received this outcome. */
export function hasReceived({ response, isRemote }: Call, { kind, text, value }: Outcome): boolean {
  if (response?.text === text) return true;
  if (isRemote !== true) return false;
  try {
    const received = transmitted(value);
    if (kind === 'result') return response?.text === textOf(received);
    return response?.text === text.replace(` with ${print(value)}`, () => ` with ${print(received)}`);
  } catch {
    // A node sends what it can of a result that the codec refuses.
    return true;
  }
}

const SHOWN_LENGTH_MAX = 300;
const SHOWN_KINDS = { answer: 'ok', refused: 'failed', nothing: 'unknown' } as const;

/** @param dateMs - The date that the call's handler has read, if any. */
export function shownCall(call: Call, isDefined: boolean, dateMs: number | undefined): ShownCall {
  const { caller, calledAtMs: atMs, response, follower, lateMs = 0 } = call;
  const hadFault = lateMs > 0 || call.isAnswerLost === true;
  const shown = {
    caller,
    text: printCall(call) + describeDate(dateMs),
    atMs,
    ...(hadFault && { hadFault }),
  };
  if (response === null) return { ...shown, outcome: null };
  const whole =
    response.describe?.() ||
    response.text ||
    (response.kind === 'refused' ? 'no replica accepted it' : 'outcome unknown');
  const answer = call.kind === 'query' && isDefined ? withoutEnvelope(whole) : whole;
  const text = answer.length > SHOWN_LENGTH_MAX ? `${answer.slice(0, SHOWN_LENGTH_MAX)}…` : answer;
  const source = follower === undefined ? '' : `, from the follower ${follower}`;
  const delay = lateMs === 0 ? '' : `, which reached the script ${lateMs} ms late`;
  return {
    ...shown,
    outcome: { kind: SHOWN_KINDS[response.kind], atMs: response.atMs, text: text + source + delay },
  };
}

/** A definition answers a query with `[1, answer]`, or with `[0, message, details]` for a refusal. */
function withoutEnvelope(text: string): string {
  const [, isAnswer, content = text] = /^\[ ([01]),\s(.*) \]$/s.exec(text) ?? [];
  return isAnswer === '0' ? `the refusal ${content.replace(/, undefined$/, '')}` : content;
}
