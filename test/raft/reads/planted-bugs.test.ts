import { describe, expect, test } from 'vitest';
import { CheckerSet } from '../../../lab/worlds/checkers/checker-set.ts';
import { ReadIndex } from '../../../lab/worlds/checkers/premises/read-index.ts';
import { StalenessBound } from '../../../lab/worlds/checkers/premises/staleness-bound.ts';
import type { Observation } from '../../../src/node/base/observation.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import { Cluster } from '../cluster.ts';
import { between } from '../cluster-with-leader.ts';
import { type PlantedBug, plantedBugs } from '../models/planted-bugs.ts';

/**
 * A cluster whose reads and staleness bounds are checked, optionally with an injected bug. It starts with n1 as
 * leader and its no-op (entry 2) committed on every replica.
 */
class CheckedCluster extends Cluster {
  readonly #checkers = new CheckerSet([new ReadIndex(), new StalenessBound(0.75)]);

  constructor(bug: PlantedBug | null, ids: readonly string[], options = {}) {
    super(ids, { options: { clockDriftMaxRatio: 0.1, electionTimeoutMaxMs: 501, ...options } });
    this.onGranted = ({ id }, grant) => this.#observe(id, grant);
    this.onStep = ({ id }) => this.#observe(id, { kind: 'step', state: this.core(id).state });
    this.elect('n1');
    this.run(300);
    if (bug !== null) plantedBugs[bug](this);
    this.run(120);
  }

  requestRead(id: string, { lease }: { readonly lease: boolean }): void {
    const target = this.replica(id);
    const readId = this.core(id).requestRead(this.timeOf(target), lease);
    if (readId !== null) this.#observe(id, { kind: 'read-requested', readId, lease });
    this.drain(target);
  }

  override deliver(envelope: Envelope): void {
    if (!this.paused.has(envelope.to.id)) this.#observe(envelope.to.id, { kind: 'received', envelope });
    super.deliver(envelope);
  }

  #observe(replica: string, observation: Observation): void {
    const violation = this.#checkers.observe({ atMs: this.now, replica, kind: 'replica', observation });
    if (violation !== null) throw new Error(violation.message);
  }

  /** Delivers the messages for which `passes` returns true, and leaves the others in flight. */
  deliverMatching(passes: (envelope: Envelope) => boolean): void {
    for (let next = this.network.find(passes); next !== undefined; next = this.network.find(passes)) {
      this.deliver(next);
    }
  }

  /**
   * Starts a campaign for `id`, with only `others` reachable. If `id` wins, it also commits its first entry.
   */
  campaign(id: string, ...others: string[]): void {
    const among = ({ from, to }: Envelope): boolean => {
      const inside = [id, ...others];
      return inside.includes(from.id) && inside.includes(to.id);
    };
    const isVote = ({ message }: Envelope): boolean => message.kind.includes('Vote');
    this.fireTimer(id);
    this.deliverMatching((envelope) => isVote(envelope) && among(envelope));
    if (this.core(id).state.role !== 'leader') return;
    this.deliverMatching(among);
  }

  tick(id: string): void {
    const target = this.replica(id);
    this.core(id).tick(this.timeOf(target));
    this.drain(target);
  }
}

const three = ['n1', 'n2', 'n3'];
const link =
  (from: string, to: string, ...kinds: string[]) =>
  (envelope: Envelope): boolean =>
    envelope.from.id === from &&
    envelope.to.id === to &&
    (kinds.length === 0 || kinds.includes(envelope.message.kind));

/** Returns a cluster in which leader n1 is paused, and n2 and n3 have since elected n3. */
function leaderPaused(bug: PlantedBug | null, options = {}): CheckedCluster {
  const cluster = new CheckedCluster(bug, three, options);
  cluster.pause('n1');
  cluster.now += 600;
  cluster.campaign('n3', 'n2');
  expect(cluster.core('n3').state.commitIndex).toBe(3);
  return cluster;
}

/**
 * Returns a cluster in which n3 was partitioned for almost an election timeout, while n2's vote hold-off for
 * leader n1 is still active.
 */
function thirdPartitioned(bug: PlantedBug | null, options = {}): CheckedCluster {
  const cluster = new CheckedCluster(bug, three, options);
  cluster.network = [];
  const since = cluster.core('n3').state.leaderHeardAt ?? 0;
  cluster.run(since + 450 - cluster.now, between('n1', 'n2'));
  return cluster;
}

/**
 * One scenario per planted bug. Each makes a core report something false if, and only if, the bug is present.
 */
const scenarios: Readonly<Record<PlantedBug, (bug: PlantedBug | null) => CheckedCluster>> = {
  "a read is granted before an entry of the leader's term is committed (L1)": (bug) => {
    const cluster = new CheckedCluster(bug, three);
    // n1 knows that x is committed, and n2 does not.
    cluster.propose('n1', 'x');
    cluster.deliverMatching(link('n1', 'n2'));
    cluster.deliverMatching(link('n2', 'n1'));
    cluster.crash('n1');
    cluster.now += 600;
    const heartbeats = ({ message }: Envelope): boolean =>
      message.kind.includes('Vote') || message.kind.includes('Heartbeat');
    cluster.fireTimer('n2');
    cluster.deliverMatching((envelope) => between('n2', 'n3')(envelope) && heartbeats(envelope));
    cluster.requestRead('n2', { lease: false });
    cluster.now += 100;
    cluster.tick('n2');
    cluster.deliverMatching((envelope) => between('n2', 'n3')(envelope) && heartbeats(envelope));
    return cluster;
  },
  'a read is granted without a heartbeat round (L2)': (bug) => {
    const cluster = leaderPaused(bug);
    cluster.resume('n1');
    cluster.requestRead('n1', { lease: false });
    return cluster;
  },
  'a read is confirmed by a heartbeat round that was already in flight': (bug) => {
    const cluster = new CheckedCluster(bug, three);
    cluster.requestRead('n1', { lease: false });
    cluster.deliverMatching(link('n1', 'n2'));
    cluster.pause('n1');
    cluster.now += 600;
    cluster.campaign('n3', 'n2');
    cluster.resume('n1');
    cluster.requestRead('n1', { lease: false });
    cluster.deliverMatching(link('n2', 'n1', 'HeartbeatResponse'));
    return cluster;
  },
  'the lease stays valid after a TimeoutNow': (bug) => {
    const cluster = new CheckedCluster(bug, three);
    cluster.transfer('n1', 'n2');
    cluster.deliverMatching(link('n1', 'n2', 'TimeoutNow'));
    cluster.deliverMatching(between('n2', 'n3'));
    expect(cluster.core('n2').state.commitIndex).toBe(3);
    cluster.requestRead('n1', { lease: true });
    return cluster;
  },
  'the lease stays valid after the clock steps back (L3)': (bug) => {
    const cluster = leaderPaused(bug);
    cluster.setClock('n1', { byMs: -700 });
    cluster.resume('n1');
    cluster.tick('n1');
    cluster.requestRead('n1', { lease: true });
    return cluster;
  },
  'the lease ignores the time for which the machine was suspended': (bug) => {
    const cluster = new CheckedCluster(bug, three, { clockGapMs: 250 });
    // The lease would end in about 450 ms. Of the 540 ms that pass, n1 is suspended for 240 ms.
    cluster.pause('n1');
    cluster.now += 540;
    cluster.campaign('n3', 'n2');
    expect(cluster.core('n3').state.commitIndex).toBe(3);
    cluster.setClock('n1', { byMs: -240 });
    cluster.resume('n1');
    cluster.core('n1').clocksDiverged(cluster.timeOf(cluster.replica('n1')), 240);
    cluster.requestRead('n1', { lease: true });
    return cluster;
  },
  'the lease does not allow for clock drift': (bug) => {
    const cluster = new CheckedCluster(bug, three, { clockDriftMaxRatio: 0.4 });
    cluster.setClock('n1', { rate: 0.75 });
    for (const id of ['n2', 'n3']) cluster.setClock(id, { rate: 1.25 });
    cluster.tick('n1');
    cluster.now += 140;
    cluster.tick('n1');
    cluster.settle();
    cluster.campaign('n3', 'n2');
    expect(cluster.core('n3').state.commitIndex).toBe(3);
    cluster.requestRead('n1', { lease: true });
    return cluster;
  },
  'the lease starts when the heartbeat response arrives': (bug) => {
    const cluster = new CheckedCluster(bug, three);
    cluster.now += 100;
    cluster.tick('n1');
    cluster.deliverMatching(link('n1', 'n2'));
    cluster.deliverMatching(link('n1', 'n3'));
    cluster.now += 400;
    cluster.deliverMatching(link('n2', 'n1'));
    cluster.campaign('n3', 'n2');
    expect(cluster.core('n3').state.commitIndex).toBe(3);
    cluster.requestRead('n1', { lease: true });
    return cluster;
  },
  'a restart clears the vote hold-off': (bug) => {
    const cluster = thirdPartitioned(bug);
    cluster.crash('n2');
    cluster.start('n2');
    cluster.campaign('n3', 'n2');
    cluster.requestRead('n1', { lease: true });
    return cluster;
  },
  'the vote hold-off is ignored': (bug) => {
    const cluster = thirdPartitioned(bug, { preVote: false });
    cluster.campaign('n3', 'n2');
    cluster.requestRead('n1', { lease: true });
    return cluster;
  },
  'a vote for a transfer target skips the log comparison': (bug) => {
    const cluster = new CheckedCluster(bug, three);
    cluster.transfer('n1', 'n3');
    cluster.run(600, between('n1', 'n2'));
    cluster.propose('n1', 'x');
    cluster.run(150, between('n1', 'n2'));
    const { clusterId, group, self } = cluster.core('n1').state;
    const to = cluster.core('n3').state.self;
    cluster.deliver({ clusterId, group, from: self, to, message: { kind: 'TimeoutNow', term: 2 } });
    cluster.deliverMatching(between('n2', 'n3'));
    cluster.requestRead('n3', { lease: false });
    cluster.deliverMatching(between('n2', 'n3'));
    return cluster;
  },
  'a freshness stamp from an earlier boot is accepted': (bug) => {
    const cluster = new CheckedCluster(bug, three, { applyEntriesMax: 1 });
    cluster.run(200);
    const stamp = cluster.core('n1').state.progress[0]?.provenFreshness?.stamp ?? 0;
    cluster.crash('n2');
    cluster.run(2000);
    cluster.propose('n1', 'x');
    cluster.run(2000);
    // After the restart, the clock of n2 starts at about the time where it stopped in the previous boot.
    cluster.setClock('n2', { byMs: stamp + 20 - cluster.timeOf(cluster.replica('n2')) });
    cluster.start('n2');
    const target = cluster.replica('n2');
    target.appliesAtOnce = false;
    cluster.run(210);
    while (target.applying !== null) {
      cluster.finishApply(target);
      cluster.drain(target);
      // The bound is checked when a message arrives.
      cluster.run(100);
    }
    return cluster;
  },
  'a freshness stamp is confirmed by a round sent before it': (bug) => {
    const cluster = new CheckedCluster(bug, ['n1', 'n2', 'n3', 'n4', 'n5']);
    cluster.transfer('n1', 'n3');
    cluster.deliverMatching(link('n1', 'n3', 'TimeoutNow'));
    cluster.deliverMatching(between('n3', 'n4', 'n5'));
    expect(cluster.core('n3').state.commitIndex).toBe(3);
    for (let round = 0; round < 3; round += 1) {
      cluster.now += 100;
      cluster.tick('n1');
      cluster.deliverMatching(between('n1', 'n2'));
    }
    return cluster;
  },
  'a freshness stamp stays valid after the clock steps back': (bug) => {
    const cluster = new CheckedCluster(bug, three);
    cluster.pause('n2');
    cluster.run(300);
    cluster.propose('n1', 'x');
    cluster.run(1000);
    // Step the clock back to just before the pause.
    const sincePaused = cluster.timeOf(cluster.replica('n2')) - cluster.core('n2').state.now;
    cluster.setClock('n2', { byMs: -sincePaused - 1 });
    cluster.resume('n2');
    cluster.deliverMatching(link('n1', 'n2', 'Heartbeat'));
    return cluster;
  },
  'unapplied entries count as fresh': (bug) => {
    const cluster = new CheckedCluster(bug, three);
    cluster.replica('n2').appliesAtOnce = false;
    cluster.propose('n1', 'x');
    cluster.run(1000);
    return cluster;
  },
};

describe("the checkers of read indexes and staleness bounds, and the core's invariant checks", () => {
  test.each(Object.keys(scenarios) as PlantedBug[])('detect the bug where %s', (bug) => {
    expect(() => scenarios[bug](bug)).toThrow(
      /was committed before|reports a staleness of|has a conflicting entry|the log index that the current staleness bound depends on is applied/,
    );
  });

  test.each(Object.keys(scenarios) as PlantedBug[])(
    'report nothing when the bug is not injected: %s',
    (bug) => {
      expect(() => scenarios[bug](null)).not.toThrow();
    },
  );
});
