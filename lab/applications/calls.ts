import { inspect } from 'node:util';
import { messageOf } from '../../src/platform/thrown-value.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import { atLineOf, captureStack } from './sandbox/call-site.ts';

/** A call as the application wrote it. */
export interface Invocation {
  /** For example `kv.put('orders/17', 5)`. */
  readonly text: string;
  /** Equal for calls that play the same part, such as `kv.put orders`. It does not depend on line numbers. */
  readonly shape: string;
  /** A `callback` is a call of Kontiki to the application, which runs a job or holds a lock. */
  readonly role: 'read' | 'write' | 'outside' | 'callback';
  readonly stack: object;
}

export interface Call extends Invocation {
  readonly instance: NodeId;
  /** The number of earlier calls with this shape in the run. */
  readonly ordinal: number;
  readonly atMs: number;
  /** Null while the call is in progress, and for ever if its process died. */
  outcome: {
    readonly kind: 'ok' | 'failed' | 'unknown';
    readonly text: string;
    readonly atMs: number;
  } | null;
}

const TEXT_LENGTH_MAX = 70;
const SHAPE_WORDS = 3;

export function invocationOf(
  method: string,
  role: Invocation['role'],
  given: readonly unknown[],
): Invocation {
  const [first, second] = given;
  const subject: unknown = Object(first).sql ?? first;
  const shown = method === 'kv.put' ? [subject, second] : given.slice(0, 1).map(() => subject);
  const { type, kind, op } = Object(subject);
  const name = [subject, type, kind, op].find((one) => typeof one === 'string') ?? '';
  // The end of a key, and a word with a digit, are probably ids.
  const words = name
    .slice(0, TEXT_LENGTH_MAX)
    .replace(/[/:].*/s, '')
    .split(/\s+/)
    .filter((word) => /^\D+$/.test(word));
  return {
    text: `${method}(${shown.map(brief).join(', ')})`,
    shape: [method, ...words.slice(0, SHAPE_WORDS)].join(' '),
    role,
    stack: captureStack(),
  };
}

export function callbackOf({ text, shape, stack }: Invocation): Invocation {
  return { text: `the callback of ${text}`, shape: `callback ${shape}`, role: 'callback', stack };
}

export function successOf(result: unknown, atMs: number): Call['outcome'] {
  const { value, rows } = Object(result);
  return {
    kind: 'ok',
    text: result === undefined ? 'returned' : `returned ${brief(value ?? rows ?? result)}`,
    atMs,
  };
}

export function failureOf(error: unknown, atMs: number): Call['outcome'] {
  const { name = 'an error', outcomeKnown, code } = Object(error);
  const kind = outcomeKnown === false || code === 'ETIMEDOUT' ? 'unknown' : 'failed';
  return { kind, text: `threw ${name}: ${brief(messageOf(error))}`, atMs };
}

/** For example `kv.put('last', 5) at app.mjs:34`. */
export const placeOf = ({ text, stack }: Invocation): string => text + atLineOf(stack);

export const describeCall = (call: Call): string =>
  `${call.instance} ${placeOf(call)} ${call.outcome?.text ?? 'did not return'}`;

function brief(value: unknown): string {
  const limits = { depth: 1, maxArrayLength: 4, maxStringLength: TEXT_LENGTH_MAX };
  const text = inspect(value, { ...limits, breakLength: Number.POSITIVE_INFINITY, compact: true });
  return text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text;
}
