import { expect, test } from 'vitest';
import { Grade } from '../../../src/raft/election/state.ts';
import { handBackWaitMs } from '../../../src/raft/election/transfer-backoff.ts';
import { Cluster } from '../cluster.ts';

const fit = { grade: Grade.sound, priority: 100, isBusy: false, reachesQuorum: true };

/**
 * Lets each follower report that it is fit, from the given time on, to a leader whose state machine is behind. Returns the
 * member to which the leader hands over and the time at which it does, or null if it has not after 5 s.
 */
function handOver(fitFrom: Record<string, number>, mustStay = false): [string, number] | null {
  const cluster = new Cluster(['n1', 'n2', 'n3']).ledBy('n1', 300);
  const leader = cluster.core('n1');
  leader.setHandicap(cluster.now, 'apply-backlog', true);
  for (let ms = 0; ms <= 5000; ms += 500) {
    for (const [id, from] of Object.entries(fitFrom)) {
      const { self, hardState } = cluster.core(id).state;
      leader.fitnessReported(cluster.now, self, hardState.term, { ...fit, isBusy: ms < from }, mustStay);
    }
    if (leader.state.fitness.heir !== null) return [leader.state.fitness.heir.id, ms];
    cluster.run(500);
  }
  return null;
}

test('a leader that is behind hands over to the follower that caught up first, three election timeouts later', () => {
  expect(handOver({ n2: 500, n3: 1000 })).toEqual(['n2', 3500]);
  expect(handOver({ n2: 1000, n3: 500 })).toEqual(['n3', 3500]);
});

test('a leader that must stay does not hand over', () => {
  expect(handOver({ n2: 0, n3: 0 }, true)).toBeNull();
});

test.each([
  ['has failed while it led', {}, 64_000],
  ['was chosen too long ago', { now: 16 * 64_000 + 1 }, 0],
  ['was not the successor', { heir: { id: 'n3', term: 4 } }, 0],
  ['never took over', { heir: { id: 'n2', term: 5 } }, 0],
  ['handed back by itself', { transferredTerm: 5 }, 0],
])('the backoff before handing back to a member that %s', (_, { now = 16 * 64_000, ...fitness }, waitMs) => {
  const state = {
    now,
    hardState: { term: 5 },
    fitness: { heir: { id: 'n2', term: 4 }, transferredTerm: 0, ...fitness },
    stall: { transferredAt: 0, patienceMs: 1000 },
    options: { electionTimeoutMaxMs: 1000 },
  };
  expect(handBackWaitMs(state, 'n2')).toBe(waitMs);
});
