// Measures how the time of `checkHistory` grows with the length of a history.

import { TestUndecided } from '../lab/support/undecided.ts';
import { checkHistory } from '../lab/user-tests/history/check-history.ts';
import type { Model, RecordedCall } from '../lab/user-tests/history/model.ts';
import { NotLinearizable } from '../lab/user-tests/history/not-linearizable.ts';
import { type RegisterCall, registers } from '../lab/user-tests/history/registers.ts';
import { SimulatedRandom } from '../lab/worlds/world/simulated/engine/random.ts';
import { row } from './support/table.ts';

const CLIENTS = 5;
const ROUNDS = 3;

interface Kind {
  readonly isStale: boolean;
  readonly unansweredPerMille: number;
}

const KINDS: Readonly<Record<string, Kind>> = {
  correct: { isStale: false, unansweredPerMille: 0 },
  'correct, 0.2% unanswered': { isStale: false, unansweredPerMille: 2 },
  stale: { isStale: true, unansweredPerMille: 0 },
  'stale, 0.2% unanswered': { isStale: true, unansweredPerMille: 2 },
};

export function benchHistories(calls: number): void {
  const sizes = [calls, 10 * calls];
  console.log(`\nProcessor time to check one key with ${CLIENTS} clients, the median of ${ROUNDS} seeds`);
  row('calls', ...sizes.map(String), 'growth');
  // A copy of `registers` gets the search for any model.
  for (const [name, model] of Object.entries({ registers, 'any model': { ...registers } })) {
    console.log(name);
    for (const [title, kind] of Object.entries(KINDS)) {
      const [short = null, long = null] = sizes.map((size) => medianMs(size, kind, model));
      const times = [short, long].map((ms) => (ms === null ? 'undecided' : `${ms.toFixed(0)} ms`));
      row(title, ...times, short === null || long === null ? '-' : (long / short).toFixed(1));
    }
  }
}

/** Returns null if a search was undecided. */
function medianMs(size: number, kind: Kind, model: Model): number | null {
  const times: number[] = [];
  for (let seed = 0; seed < ROUNDS; seed += 1) {
    const history = historyOf(size, seed, kind);
    const before = process.threadCpuUsage();
    const isLinearizable = verdictOf(history, model);
    const { user, system } = process.threadCpuUsage(before);
    if (isLinearizable === null) return null;
    if (isLinearizable === kind.isStale) throw new Error(`wrong verdict on ${size} calls with seed ${seed}`);
    times.push((user + system) / 1000);
  }
  return times.sort((a, b) => a - b)[ROUNDS >> 1] ?? 0;
}

function verdictOf(history: readonly RecordedCall[], model: Model): boolean | null {
  try {
    checkHistory(history, model);
    return true;
  } catch (error) {
    if (error instanceof TestUndecided) return null;
    if (error instanceof NotLinearizable) return false;
    throw error;
  }
}

/** Half of the calls are writes. A stale read comes last, where it makes a search the longest. */
function historyOf(
  size: number,
  seed: number,
  { isStale, unansweredPerMille }: Kind,
): RecordedCall<RegisterCall>[] {
  const random = SimulatedRandom.fromSeed(seed);
  const freeAt: number[] = Array(CLIENTS).fill(0);
  const timed = Array.from({ length: size }, () => {
    const call = Math.min(...freeAt);
    const effect = call + random.integer(1, 100);
    const end = effect + random.integer(1, 100);
    freeAt[freeAt.indexOf(call)] = end + 1;
    return { call, effect, end };
  });
  let value: number | null = null;
  const history = timed
    .sort((a, b) => a.effect - b.effect)
    .map(({ call, end }, at): RecordedCall<RegisterCall> => {
      const input: RegisterCall = random.chance(500) ? { op: 'write', value: at } : { op: 'read' };
      if (input.op === 'write') value = at;
      return random.chance(unansweredPerMille)
        ? { input, call }
        : { input, output: value, call, return: end };
    });
  const end = Math.max(...freeAt);
  const last = (at: number, input: RegisterCall, output: unknown): RecordedCall<RegisterCall> => ({
    input,
    output,
    call: end + 2 * at,
    return: end + 2 * at + 1,
  });
  return [
    ...history,
    last(0, { op: 'write', value: 'old' }, null),
    last(1, { op: 'write', value: 'new' }, null),
    last(2, { op: 'read' }, isStale ? 'old' : 'new'),
  ];
}
