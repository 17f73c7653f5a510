import { parseDurationRange } from '../../../src/tooling/durations.ts';
import type { SimulatedRandom } from '../../worlds/world/simulated/engine/random.ts';
import type { ScenarioDocument, Settings } from './document.ts';
import { pick } from './families.ts';

/**
 * The settling time, in election timeouts. A leader notices a hung state machine after ten, and a failed transfer doubles
 * its wait before the next (docs/reference/leadership.md).
 */
export const SETTLING_TIMEOUTS = 20;
/** The further time in which the TCP transport notices a dead connection, gives up a handshake and connects again. */
export const RECONNECTS_WITHIN_MS = 20_000;

/** Returns the maximum election timeout of a generated scenario. */
export function electionTimeoutMsOf({ cluster }: ScenarioDocument): number {
  const range = parseDurationRange(String(cluster['election-timeout']));
  return range.ok ? range.value.toMs : 1000;
}

/** Returns a fault that can stay for good: the selected members are cut off, slow, full or down. */
export function lastingFault(random: SimulatedRandom, on: string, electionMs: number): Settings {
  return pick<Settings>(random, [
    { partition: { on, direction: 'incoming' } },
    { partition: { on, direction: 'outgoing' } },
    pick<Settings>(random, [{ partition: on }, { pause: on }, { crash: { on, power: random.chance(500) } }]),
    { network: { on, latency: `${Math.round(electionMs / 10)}ms..${Math.round(electionMs / 4)}ms` } },
    { disk: { on, ...pick<Settings>(random, [{ hang: true }, { latency: '10ms..50ms' }]) } },
    { disk: { on, full: pick<unknown>(random, [true, '4KiB', '48KiB']) } },
  ]);
}

/** Adds a fault that stays, in the last third of the scenario, and requires the others to serve every call. */
export function withLastingFault(
  random: SimulatedRandom,
  document: ScenarioDocument,
  fault: Settings | null,
  electionMs: number,
): ScenarioDocument {
  const { duration, timeline, expect } = document;
  const { loss: _, ...network } = document.network;
  // The clients of the check need connections too.
  const { resets: __, 'client-connections': ___, ...tcp } = Object(network.tcp);
  const settlesWithinMs = SETTLING_TIMEOUTS * electionMs + ('tcp' in network ? RECONNECTS_WITHIN_MS : 0);
  const at = random.integer(Math.floor((2000 * duration) / 3), 1000 * duration);
  return {
    ...document,
    network: { ...network, ...('tcp' in network && { tcp }) },
    timeline: fault === null ? timeline : [...timeline, { at, fault }],
    expect: { ...expect, 'majority-serves-within': `${settlesWithinMs}ms` },
  };
}
