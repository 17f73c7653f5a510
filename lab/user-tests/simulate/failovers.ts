// The runs for single targets have one node, and in those with combined faults a worker is often down when the leader fails. So a
// full round also has a few runs in which only the nodes fail, beginning with their leader at about the time of a worker's call.
import { pick, SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { Call } from '../programs/calls.ts';

export const FAILOVER_RUNS = 4;

/** The same call comes a few milliseconds earlier or later in another run. */
const LEAD_MS = 20;

/**
 * Returns the time of each run's failover. The sites of the application take turns, and Kontiki's own calls come last.
 *
 * @param startMs - The time at which the survey's script began, from which the results count.
 */
export function drawFailoverTimes(calls: readonly Call[], startMs: number, seed: number): number[] {
  const random = SimulatedRandom.fromSeed(seed).stream('failovers');
  const rankOf = ({ own, role }: Call): number => (own !== undefined ? 2 : Number(role !== 'write'));
  const ranked = calls.toSorted((a, b) => rankOf(a) - rankOf(b));
  const sites = [...Map.groupBy(ranked, ({ site }) => site).values()];
  if (sites.length === 0) return [];
  return Array.from({ length: FAILOVER_RUNS }, (_, number) => {
    const { atMs } = pick(random, sites[number % sites.length] as Call[]);
    return Math.max(0, Math.round(atMs - startMs) - random.integer(0, LEAD_MS));
  });
}
