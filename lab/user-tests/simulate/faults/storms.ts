// An aimed fault comes alone, lasts long, and hits only the steps of a run without faults. A protocol also breaks when a peer returns
// in the middle of an election, or fails during a recovery. So a system without nodes also gets storms: short faults that overlap.
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Selector, TimelineStep } from '../../../model/scenario/scenario.ts';
import { pick, type SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { drawFault, type FaultName } from '../../search/vocabulary.ts';

export interface Storm {
  readonly workerIds: readonly NodeId[];
  /** The workers that have listened at a port. */
  readonly serverIds: readonly NodeId[];
  /** The time for which the workers are active. */
  readonly activeMs: number;
  /** The position among the runs with combined faults. The first storms are mild, so that a failure has few faults. */
  readonly number: number;
}

const TIMED: readonly FaultName[] = [
  'crash',
  'power-cut',
  'close',
  'pause',
  'partition',
  'delay',
  'reset',
  'clock',
];
const FAULT_COUNTS = [2, 4, 8, 16, 32];
const STORMS_PER_COUNT = 6;
/** The last part of a run has no new fault, so that the workers' calls can show the harm. */
const STORMY_SHARE = 0.8;

export function drawStorm(
  random: SimulatedRandom,
  wanted: readonly FaultName[],
  storm: Storm,
): TimelineStep[] {
  const possible = TIMED.filter((name) => wanted.includes(name));
  if (possible.length === 0) return [];
  // Faults hide each other, so each storm has only some kinds (Groce et al., "Swarm Testing", 2012).
  const names = [pick(random, possible), ...possible.filter(() => random.chance(400))];
  const count = pick(
    random,
    FAULT_COUNTS.slice(0, 1 + Math.floor(storm.number / STORMS_PER_COUNT)).slice(-3),
  );
  const untilMs = Math.max(2, Math.round(storm.activeMs * STORMY_SHARE));
  const steps: Omit<TimelineStep, 'line'>[] = [];
  while (steps.length < count) {
    const longestMs = Math.ceil(untilMs / pick(random, [4, 4, 12, 100]));
    const forMs = random.integer(1, longestMs + 1);
    const last = steps.at(-1);
    // Half of the faults come soon after the start or the end of another, when the system is recovering.
    const atMs =
      last !== undefined && random.chance(500)
        ? last.atMs + pick(random, [0, last.forMs ?? 0]) + random.integer(0, longestMs)
        : random.integer(0, untilMs);
    const name = pick(random, names);
    const drawShiftMs = (): number => pick(random, [-1, 1]) * random.integer(1000, 30_000);
    const drawn = drawFault(name, { ...drawVictims(random, name, storm), forMs, random, drawShiftMs });
    steps.push({ atMs: atMs % untilMs, forMs: drawn.forMs, fault: drawn.fault });
  }
  return steps.sort((a, b) => a.atMs - b.atMs).map((step, at) => ({ ...step, line: at + 1 }));
}

/** Servers get most faults. A link fault often spares the clients, which can then reach a server that the others have given up. */
function drawVictims(
  random: SimulatedRandom,
  name: FaultName,
  { workerIds, serverIds }: Storm,
): { on: Selector; from?: Selector } {
  const among = serverIds.length > 0 && random.chance(850) ? serverIds : workerIds;
  const id = pick(random, among);
  const select = (ids: readonly NodeId[]): Selector => ({ kind: 'ids', ids });
  if (name === 'crash' || name === 'power-cut') return { on: select(random.chance(100) ? among : [id]) };
  const [servers, workers] = [serverIds, workerIds].map((ids) => ids.filter((other) => other !== id)) as [
    NodeId[],
    NodeId[],
  ];
  if (workers.length === 0) return { on: select([id]) };
  const others = servers.length > 0 ? servers : workers;
  return { on: select([id]), from: select(pick(random, [others, others, [pick(random, others)], workers])) };
}
