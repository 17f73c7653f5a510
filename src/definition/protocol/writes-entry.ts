// With `replicate: 'writes'`, an entry holds what a handler did, encoded by the default codec:
//
//     [2, name of the handler, hash of the call or 0, outcome, row writes (replica/writes/row-writes.ts), changes]
//
// The name is for people who read the log, and no replica uses it. It is `HANDLER by CALLER for "USER"`, without the parts that the call lacks.
// Only an entry in a session has the hash, which tells a retry from another call.
import { CommandFailed, type CommandRefused } from '../../common/errors.ts';
import { FORMAT, isEnvelope, type Outcome } from '../base/envelope.ts';
import type { Origin } from '../base/origin.ts';
import { hashData } from '../tables/row-writer.ts';

export const ENTRY_FORMAT = 2;
/** This manifest lists no commands, because only the leader needs their handlers. */
export const WRITES_MANIFEST = String(ENTRY_FORMAT);

/** Cancels a timer, sets one, or emits an event. */
export type Change = TimerCancelled | TimerSet | Emitted;

type TimerCancelled = readonly [timer: string];
type TimerSet = readonly [timer: string, delayMs: number];
type Emitted = readonly [stream: string, event: unknown, keys: readonly string[]];

export const isTimerCancelled = (change: Change): change is TimerCancelled => change.length === 1;
export const isTimerSet = (change: Change): change is TimerSet => change.length === 2;
export const isEvent = (change: Change): change is Emitted => change.length === 3;

export type WritesEntry = readonly [
  format: typeof ENTRY_FORMAT,
  handler: string,
  hash: number,
  outcome: Outcome,
  rows: Uint8Array,
  changes: readonly Change[],
];

/** The user is any text that the calling process chooses. It comes last and as JSON, so it cannot pose as another part. */
export function entryName(handler: string, { caller, user }: Origin = {}): string {
  const called = caller === undefined ? handler : `${handler} by ${caller}`;
  return user === undefined ? called : `${called} for ${JSON.stringify(user)}`;
}

const ENTRY_NAME = /^(\S*)(?: by (\S+))?(?: for ("(?:[ !#-[\]-\uffff]|\\["\\bfnrt]|\\u[\da-f]{4})*"))?$/;

export function parseEntryName(name: string): {
  handler: string;
  caller: string | null;
  user: string | null;
} {
  const [, handler = name, caller = null, user] = ENTRY_NAME.exec(name) ?? [];
  return { handler, caller, user: user === undefined ? null : JSON.parse(user) };
}

export const outcomeOf = (entry: WritesEntry): Outcome => entry[3];
export const rowWritesOf = (entry: WritesEntry): Uint8Array => entry[4];
export const changesOf = (entry: WritesEntry): readonly Change[] => entry[5];

/** Distinguishes the details of a failure from those that a handler gives its own refusal. */
const FAILURE_MARK = '#failure';
const MESSAGE_LENGTH_MAX = 1000;

export function isWritesEntry(command: unknown): command is WritesEntry {
  return Array.isArray(command) && command[0] === ENTRY_FORMAT;
}

export function isEntryOf(entry: unknown, call: unknown): boolean {
  if (isWritesEntry(entry)) return entry[2] === hashData(call);
  // Before a changeover, `loggedCall` has replaced the call.
  return [entry, call].every((one) => isEnvelope(one) && one[0] !== FORMAT);
}

/** A failure travels as a refusal, which sessions and clients can carry. */
export function failureOutcome(error: Error): Outcome {
  const reason = error instanceof CommandFailed ? error.reason : 'handler-failed';
  return [0, storedMessage(error), { reason, [FAILURE_MARK]: true }];
}

/** Returns the failure that a refusal stands for, or null if it is a true refusal. */
export function failureIn({ message, details }: CommandRefused): CommandFailed | null {
  const { reason, [FAILURE_MARK]: isFailure } = Object(details);
  return isFailure === true ? new CommandFailed(message, { reason }) : null;
}

export function storedMessage({ message }: Error): string {
  return message.slice(0, MESSAGE_LENGTH_MAX).toWellFormed();
}
