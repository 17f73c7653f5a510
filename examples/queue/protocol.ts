import { CommandRefused } from 'kontiki';

/** The stream that reports that a job has become ready while no other was. */
export const READY_STREAM = 'ready';

/** The longest time for which a claim can last without a renewal. */
export const LEASE_MAX_MS = 24 * 60 * 60 * 1000;

export interface Settings {
  /** The most jobs in the queue, dead letters included. */
  readonly jobsMax: number;
  readonly payloadBytesMax: number;
  /** The number of failed or expired attempts after which a job becomes a dead letter. */
  readonly attemptsMax: number;
  /** The delay before the second attempt. It doubles with each further attempt, up to `backoffMaxMs`. */
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
}

export interface Job {
  readonly id: number;
  readonly payload: string;
  /** The deduplication key. */
  readonly key: string | null;
  readonly state: 'delayed' | 'ready' | 'claimed' | 'dead';
  /** The number of times that the job was claimed. */
  readonly attempts: number;
  /** The token of the attempt that may renew, complete or fail the job. */
  readonly token: number | null;
  /** Why the last attempt failed. */
  readonly error: string | null;
}

/** One attempt at a job. */
export interface Claim {
  readonly id: number;
  readonly payload: string;
  /** Counts from 1. */
  readonly attempt: number;
  /** A fencing token that is greater than the token of every earlier attempt, at any job. */
  readonly token: number;
}

/** The answer to `claim` if no job is ready. The next event after this sequence reports one. */
export interface NoJob {
  readonly readyAfter: number;
}

export type Command =
  | { readonly type: 'add'; readonly payload: string; readonly delayMs?: number; readonly key?: string }
  | { readonly type: 'claim'; readonly leaseMs: number }
  | { readonly type: 'renew'; readonly id: number; readonly token: number; readonly leaseMs: number }
  | { readonly type: 'complete'; readonly id: number; readonly token: number }
  | { readonly type: 'fail'; readonly id: number; readonly token: number; readonly error: string }
  | { readonly type: 'retry' | 'discard'; readonly id: number }
  | { readonly type: 'configure'; readonly settings: Partial<Settings> };

export type Result = { readonly id: number; readonly isDuplicate: boolean } | Claim | NoJob | null;

export type Query =
  | { readonly type: 'job'; readonly id: number }
  | { readonly type: 'counts' }
  | { readonly type: 'dead'; readonly afterId?: number };

export type Answer = Job | null | Record<Job['state'], number> | Job[];

/** The `details` of a `CommandRefused` from the queue. */
export type Refusal = 'invalid' | 'queue-full' | 'payload-too-large' | 'stale-token' | 'not-dead';

export function refuse(refusal: Refusal, message: string): never {
  throw new CommandRefused(message, refusal);
}

export function checkInteger(name: string, value: unknown, min: number, max: number): void {
  if (typeof value !== 'number' || !Number.isInteger(value) || value < min || value > max)
    refuse('invalid', `${name}: expected an integer from ${min} to ${max}`);
}
