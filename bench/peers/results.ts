import type { Figures } from '../support/figures.ts';

export const CALLERS = [1, 16, 64, 256];
/** The offered rates of the open loops, in writes per second. */
export const RATES = [1000, 4000, 16_000];

/** Everything that one run of `peers` measured, as it is saved in JSON. */
export interface Results {
  /** The day of the run, as YYYY-MM-DD. */
  readonly date: string;
  /** The version in `package.json`. */
  readonly release: string;
  readonly commit: string;
  readonly machine: string;
  readonly stealPercent: number | null;
  readonly plan: Plan;
  /** The systems that were installed, in the order of the tables' rows. */
  readonly systems: readonly SystemResults[];
}

/** How long, and how often, a run measures. */
export interface Plan {
  readonly rounds: number;
  readonly warmSeconds: number;
  readonly closedSeconds: number;
  readonly openSeconds: number;
  /** The number of leaders to kill in each round. Every round starts a new cluster. */
  readonly kills: number;
}

export type SystemId = 'kontiki' | 'c-raft' | 'hashicorp' | 'bare' | 'kontiki-client' | 'etcd';

export interface SystemResults {
  readonly id: SystemId;
  readonly name: string;
  /** The closed loops, by number of callers. */
  readonly closed: Readonly<Record<number, Medians>>;
  /** The open loops, by offered rate. A rate that is too high for the system is missing. */
  readonly open: Readonly<Record<number, Medians>>;
  readonly outages?: Outages | undefined;
}

/** The medians of all rounds, and the range of their throughput. */
export interface Medians extends Figures {
  readonly perSecondMin: number;
  readonly perSecondMax: number;
}

export interface Outages {
  /** The time from `kill -9` of the leader to the next acknowledged write. */
  readonly failoverMs: Spread;
  /** The time from starting the processes of a new cluster to its first acknowledged write. */
  readonly firstWriteMs: Spread;
}

export interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

/** Formats a measurement with three significant digits, which is more than two runs agree on. */
export function formatNumber(value: number): string {
  return value.toLocaleString('en', { maximumSignificantDigits: 3 });
}

export function formatMs(ms: number): string {
  return `${ms < 10 ? ms.toFixed(1) : formatNumber(Math.round(ms))} ms`;
}

export function formatCallers(callers: number): string {
  return `${callers} caller${callers === 1 ? '' : 's'}`;
}
