import type { Index } from '../../../src/raft/log/entry.ts';
import type { Stamp } from '../../../src/storage/library-format.ts';
import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';

/** The sources of the ids that a command's handler had in a cluster. */
export interface Chance {
  index: Index;
  stamp?: Stamp | undefined;
  /** The state of the leader's random generator before the handler ran. Only replicated writes have it. */
  random?: SimulatedRandom;
}

/** The circumstances in which a cluster has applied a command. */
export interface CommittedCall extends Readonly<Partial<Chance>> {
  readonly atMs: number;
  readonly version: number;
}

/** The circumstances of each command of a cluster, in log order, and the time at which that cluster has failed. */
export interface Committed {
  readonly calls: readonly CommittedCall[];
  readonly endMs: number;
}

/** Returns the time from the first command until the one that follows the first `count`, or until the failure. */
export function timeAfter({ calls, endMs }: Committed, count: number): number {
  return Math.round((calls[count]?.atMs ?? endMs) - (calls[0]?.atMs ?? endMs));
}
