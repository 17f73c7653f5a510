import type { TimedMeta } from '../../node/base/state-machine.ts';

/** The `meta` of the node, or that of the leader's draft. Only the latter takes dates, and knows its cluster. */
export interface CallMeta extends TimedMeta {
  readonly clusterId?: string;
  setDate?(timer: string, dateMs: number): void;
}
