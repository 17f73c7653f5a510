import { types } from 'node:util';
import { CommandRefused } from '../common/errors.ts';
import { fieldOf } from '../definition/base/refusals.ts';

interface Loss {
  readonly path: (string | number)[];
  readonly problem: string;
}

const encoder = new TextEncoder();
/** The viewers of one result have the same function, so only the first of them serializes the result. */
const events = new WeakMap<() => unknown, Uint8Array | TypeError>();

const NOT_JSON = "the query's result cannot be sent as JSON";

/** This is an event and not a comment, which `EventSource` would hide from the page. */
export function keepAliveAt(elapsedMs: number): Uint8Array {
  return encoder.encode(`event: alive\n${timeLine(elapsedMs)}data:\n\n`);
}

/** The last event of a stream that has reached its age. The page then reconnects at once, and reports no failure. */
export function renewalAt(elapsedMs: number): Uint8Array {
  return encoder.encode(`event: renew\n${timeLine(elapsedMs)}data:\n\n`);
}

/** Puts a stream's own lines before the first part of an event's data, which other streams share. */
export function withHead(type: string | undefined, elapsedMs: number, part: Uint8Array): Uint8Array {
  const typeLine = type === undefined ? '' : `event: ${type}\n`;
  return Buffer.concat([Buffer.from(typeLine + timeLine(elapsedMs)), part]);
}

/** `liveValue` measures its lag by this comment, and `EventSource` ignores it. */
const timeLine = (elapsedMs: number): string => `:${Math.round(elapsedMs)}\n`;

/**
 * A definition refuses a result that is not data, such as a `Map`. That is a bug in the query, which a route must not mistake for a
 * refusal of the request. Returns the TypeError for such a refusal, or null for any other error.
 */
export function resultErrorOf(error: unknown): TypeError | null {
  if (!(error instanceof CommandRefused)) return null;
  const { reason, field } = Object(error.details);
  if (reason !== 'invalid-value' || !/^result($|[.[])/.test(field)) return null;
  return new TypeError(`${NOT_JSON}: ${error.message}`, { cause: error });
}

/**
 * Returns the server-sent event of a query's result. JSON has no line breaks, so no text in the result can end the event.
 *
 * @throws TypeError if JSON would lose or refuse a part of the result.
 */
export function eventOf(result: () => unknown): Uint8Array {
  const event = events.getOrInsertComputed(result, () => serialize(result()));
  if (event instanceof TypeError) throw event;
  return event;
}

function serialize(value: unknown): Uint8Array | TypeError {
  const loss = lossIn(value);
  if (loss === null) return encoder.encode(`data: ${JSON.stringify(value)}\n\n`);
  return new TypeError(`${NOT_JSON}: ${fieldOf('result', loss.path)} is ${loss.problem}`);
}

/** A result is data (src/definition/base/data.ts), so it has no functions, classes, cycles or fields that are undefined. */
function lossIn(value: unknown): Loss | null {
  const problem = problemOf(value);
  if (problem !== null) return { path: [], problem };
  if (typeof value !== 'object' || value === null) return null;
  for (const [name, part] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
    const loss = lossIn(part);
    if (loss === null) continue;
    loss.path.unshift(name);
    return loss;
  }
  return null;
}

function problemOf(value: unknown): string | null {
  if (value === undefined) return 'undefined. Return null instead, as in `?? null`';
  if (typeof value === 'bigint') return 'a bigint. Return a number or a string instead';
  if (typeof value === 'number' && !Number.isFinite(value))
    return `${value}. Return null or a string instead`;
  return types.isUint8Array(value) ? 'bytes. Return text instead, such as base64' : null;
}
