import { LEASE_CALL } from '../../../src/definition/protocol/leases.ts';
import { addressIn, type RoundAnswer } from '../../../src/definition/protocol/queues.ts';
import { messageOf } from '../../../src/platform/thrown-value.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { ServiceGroup } from '../../../src/service/options.ts';
import { formatCounted, formatMoment } from '../../../src/tooling/quantities.ts';
import { inspectContent } from '../../support/revealed.ts';
import { ownLineOf } from '../sandbox/call-site.ts';
import { describeClaims } from '../search/describe-tasks.ts';
import { printBriefly } from '../search/print.ts';
import { classesNamed, classesOfError, classesOfResult, type OutcomeClasses } from './outcome-classes.ts';
import { mayHaveArrived } from './outside/network-errors.ts';

/** A call as the application wrote it. */
export interface Invocation {
  /** For example `kv.put('orders/17', 5)`. */
  readonly text: string;
  /** Equal for calls that play the same part, such as `kv.put orders`. It does not depend on line numbers. */
  readonly shape: string;
  /** Equal for the calls from one place in the code. Faults aim at sites. */
  readonly site: string;
  /** For a `fetch`, the result of `routesOf`. */
  readonly routes?: readonly string[];
  /** The properties by which a fault can choose among the calls of a site, such as a route or `FIRST_CALL`. */
  readonly marks?: readonly string[];
  /** Set for a call that Kontiki makes by itself, and whose outcome the application never sees. */
  readonly own?: 'round' | 'renewal' | 'other' | undefined;
  /** Whether the call is a read that a follower may answer from its own state. */
  readonly mayBeStale?: boolean;
  /** The signal with which the caller can abort the call. */
  readonly signal?: AbortSignal | undefined;
  /** The name of a definition's command or query. */
  readonly handler?: string;
  /** The keys, tables or URLs that the call touches. */
  readonly data: readonly string[];
  /** The name of the lock that the call requests or, as a callback, holds. */
  readonly lock?: string;
  /** The host of a `fetch`, or the name given to `outside`. */
  readonly destination?: string;
  /** For the callback of a job, the number of the attempt. */
  readonly attempt?: number;
  /**
   * A `callback` is a call of Kontiki to the application, which runs a job or holds a lock. A `timer` is one of a worker's that fires, and a `step`
   * is a worker's write to a socket or a file.
   */
  readonly role: 'read' | 'write' | 'outside' | 'fetch' | 'callback' | 'timer' | 'step';
  readonly stack: object;
}

export interface Call extends Invocation {
  readonly instance: NodeId;
  readonly victim: 'instance' | 'worker' | 'peer';
  /** The callback in which the call was made. */
  readonly parent: Call | undefined;
  /** The number of earlier calls from this site in the run. */
  readonly ordinal: number;
  readonly atMs: number;
  /** Null while the call is in progress. */
  outcome: {
    readonly kind: 'ok' | 'failed' | 'unknown';
    readonly text: string;
    /** Absent if the call's process has ended. */
    readonly classes?: OutcomeClasses;
    readonly atMs: number;
  } | null;
}

/** These marks say whether the same task or callback, or else the same process, has called the site before. */
export const [FIRST_CALL, LATER_CALL] = ['first', 'later'];
/** The mark of a queue's round that reports on an attempt. */
export const REPORTS = 'reports';
/** The outcome of a queue's round that has claimed a task. */
export const CLAIMED = classesNamed('claimed');

const TEXT_LENGTH_MAX = 70;

export const endOf = ({ outcome, atMs }: Call): number => outcome?.atMs ?? atMs;

export function groupOf({ shape }: Call): ServiceGroup {
  if (/^(sql|transaction)\./.test(shape)) return 'sql';
  return shape.startsWith('machine.') ? 'machine' : 'default';
}

/** A job gives up after a few attempts by design, so a provider that failed all of them would not show a bug. */
export function isInJobRetry({ attempt = 1, parent }: Call): boolean {
  return attempt > 1 || (parent !== undefined && isInJobRetry(parent));
}

export function outcomeOf(call: Call, result: unknown, atMs: number): Call['outcome'] {
  const { role, shape } = call;
  // The result may be that of `expect`, which throws when a property that it lacks is read.
  const [value, rows, columns, rowsAffected, status, headers] = [
    'value',
    'rows',
    'columns',
    'rowsAffected',
    'status',
    'headers',
  ].map((name) => (name in Object(result) ? Object(result)[name] : undefined));
  if (typeof status === 'number' && (role === 'fetch' || headers !== undefined))
    return {
      kind: status >= 500 || status === 429 ? 'failed' : 'ok',
      text: `returned status ${status}`,
      classes: classesNamed(`status ${status}`),
      atMs,
    };
  if (columns?.length === 0)
    return {
      kind: 'ok',
      text: `changed ${formatCounted(rowsAffected, 'row')}`,
      classes: classesOfResult(rowsAffected, false),
      atMs,
    };
  const isPlain = result === undefined || shape.startsWith('sql.transaction');
  const text = isPlain
    ? 'returned'
    : (describeAnswer(call, result) ?? `returned ${brief(value ?? rows ?? result)}`);
  return { ...classify(call, columns === undefined ? result : rows), text, atMs };
}

/** Describes the answer of a state machine as the caller of `bind` gets it, or returns null for another call. */
function describeAnswer({ shape, role, handler }: Call, result: unknown): string | null {
  if (!shape.startsWith('machine.')) return null;
  if (handler === undefined || !Array.isArray(result)) return `returned ${printBriefly(result)}`;
  if (role === 'read')
    return result[0] === 0
      ? `threw CommandRefused: ${brief(result[1])}`
      : `returned ${printBriefly(result[1])}`;
  if (handler === LEASE_CALL) return 'returned';
  if (addressIn(handler) !== null) return describeClaims(result as unknown as RoundAnswer);
  return `returned ${printBriefly(result)}`;
}

function classify(
  { role, shape, handler, own }: Call,
  result: unknown,
): { kind: 'ok' | 'failed'; classes: OutcomeClasses } {
  if (own === 'round' && Object(result)[2]?.length > 0) return { kind: 'ok', classes: CLAIMED };
  // A definition's query answers with an `Outcome`, which can hold a refusal.
  const isWrapped = handler !== undefined && role === 'read' && Array.isArray(result);
  if (isWrapped && result[0] === 0)
    return { kind: 'failed', classes: classesOfError('CommandRefused', Object(result[2]).reason) };
  const hasWords = role === 'outside' || shape.startsWith('machine.');
  return { kind: 'ok', classes: classesOfResult(isWrapped ? result[1] : result, hasWords) };
}

export function failureOf(error: unknown, atMs: number): Call['outcome'] {
  const { name = 'an error', outcomeKnown, cause, reason, details, code = cause?.code } = Object(error);
  const isUnknown = outcomeKnown === false || mayHaveArrived(code) || name === 'TimeoutError';
  const why =
    cause === undefined || name !== 'TypeError' ? '' : ` because of ${brief(code ?? messageOf(cause))}`;
  // Such a message ends with the grant that is missing.
  const lengthMax = reason === 'not-allowed' ? Infinity : TEXT_LENGTH_MAX;
  return {
    kind: isUnknown ? 'unknown' : 'failed',
    text: `threw ${name}: ${brief(messageOf(error), lengthMax)}${why}`,
    classes: classesOfError(name, details?.reason ?? code),
    atMs,
  };
}

/** For example `kv.put('last', 5) at app.mjs:34`. */
export function placeOf({ text, stack }: Invocation): string {
  const line = ownLineOf(stack);
  return line === null ? text : `${text} at ${line}`;
}

export const describeCall = (call: Call): string =>
  `${call.instance} ${placeOf(call)} ${call.outcome?.text ?? `was still running, since ${formatMoment(call.atMs)}`}`;

export function brief(value: unknown, lengthMax = TEXT_LENGTH_MAX): string {
  const limits = { depth: 1, maxArrayLength: 8, maxStringLength: lengthMax };
  const text = inspectContent(value, { ...limits, breakLength: Number.POSITIVE_INFINITY, compact: true });
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text;
}
