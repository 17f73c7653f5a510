import { describe, expect, test } from 'vitest';
import type { Fact } from '../../lab/kontiki-tests/explore/monitor.ts';
import { RandomRun } from '../../lab/kontiki-tests/explore/random/random-run.ts';
import { replay } from '../../lab/kontiki-tests/explore/trace.ts';
import { describeState } from '../../src/raft/describe.ts';
import { runs } from '../runs.ts';
import { SEED } from '../seed.mjs';

/** A run in which nothing happens proves nothing. These are the least numbers of each event in 100 runs. */
const expected = {
  leader: 200,
  'log-truncated': 5,
  'long conflict': 0.5,
  'log-compacted': 40,
  'snapshot-installed': 5,
  'read-granted': 500,
  'log-repaired': 5,
  'repair-abandoned': 3,
  'log-whole': 10,
  'clock-anomaly': 30,
  wiped: 10,
  joint: 30,
  'membership completed': 15,
  'membership aborted': 2,
  'leadership-transfer-begun': 20,
  'dropped disk-nearly-full': 10,
};

function nameOf(fact: Fact): string {
  if (fact.kind !== 'replica') return fact.kind;
  const { observation } = fact;
  if (observation.kind === 'write') {
    const { cutFrom } = observation.write;
    return cutFrom !== undefined && (logEnds.get(fact.replica) ?? 0) - cutFrom >= 20
      ? 'long conflict'
      : 'write';
  }
  if (observation.kind === 'step') logEnds.set(fact.replica, observation.state.log.lastIndex);
  if (observation.kind !== 'raft-event') return observation.kind;
  const { event } = observation;
  if (event.kind === 'role-changed') return event.role;
  if (event.kind === 'membership-ended') return `membership ${event.outcome}`;
  if (event.kind === 'message-dropped') return `dropped ${event.reason}`;
  return event.kind === 'configuration-changed' && event.configuration.outgoing.length > 0
    ? 'joint'
    : event.kind;
}

const logEnds = new Map<string, number>();

describe('a cluster of Raft cores under random faults', () => {
  test("keeps Raft's safety properties, and recovers once the faults end", () => {
    const seen = new Map<string, number>();
    const count = runs(1000);
    for (let seed = SEED; seed < SEED + count; seed += 1) {
      const { failure } = new RandomRun(seed, (fact) => {
        const name = nameOf(fact);
        seen.set(name, (seen.get(name) ?? 0) + 1);
      });
      expect(failure, `npm run explore -- --random --seed ${seed} --runs 1`).toBeNull();
    }
    for (const [name, least] of Object.entries(expected))
      expect.soft(((seen.get(name) ?? 0) * 100) / count, name).toBeGreaterThanOrEqual(least);
  });

  test('takes the same steps for the same seed', () => {
    expect(new RandomRun(7).steps).toEqual(new RandomRun(7).steps);
    expect(new RandomRun(7).steps).not.toEqual(new RandomRun(8).steps);
  });

  test('reaches the same states when its steps are replayed from their descriptions', () => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const { scope, steps, cluster } = new RandomRun(seed);
      const { text, impossible } = replay(scope, steps);
      const states = cluster.replicas.map(({ view }) => `    ${describeState(view)}\n`).join('');
      expect([impossible, text.slice(-states.length)]).toEqual([null, states]);
    }
  });
});
