import { describe, expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import { Cluster } from '../cluster.ts';
import { type PlantedBug, plantedBugs } from '../models/planted-bugs.ts';
import { ReadOracle } from '../models/read-oracle.ts';

/**
 * A cluster checked by a `ReadOracle`, optionally with an injected bug. It starts with n1 as leader and its
 * no-op (entry 2) committed on every replica.
 */
class Story extends Cluster {
  readonly oracle: ReadOracle;

  constructor(bug: PlantedBug | null, ids: readonly string[], options = {}) {
    super(ids, { options: { clockDriftMaxRatio: 0.1, electionTimeoutMaxMs: 501, ...options } });
    this.oracle = new ReadOracle(this);
    this.onStep = (target) => this.oracle.look(target);
    this.elect('n1');
    this.run(300);
    if (bug !== null) plantedBugs[bug](this);
    this.run(120);
  }

  /** Delivers the messages for which `passes` returns true, and leaves the others in flight. */
  pass(passes: (envelope: Envelope) => boolean): void {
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
    this.fire(id);
    this.pass((envelope) => isVote(envelope) && among(envelope));
    if (this.core(id).state.role !== 'leader') return;
    this.pass(among);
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
const between =
  (...ids: string[]) =>
  ({ from, to }: Envelope): boolean =>
    ids.includes(from.id) && ids.includes(to.id);

/** Returns a cluster in which leader n1 is paused, and n2 and n3 have since elected n3. */
function leaderPaused(bug: PlantedBug | null, options = {}): Story {
  const story = new Story(bug, three, options);
  story.pause('n1');
  story.now += 600;
  story.campaign('n3', 'n2');
  expect(story.core('n3').state.commitIndex).toBe(3);
  return story;
}

/**
 * Returns a cluster in which n3 was partitioned for almost an election timeout, while n2's vote hold-off for
 * leader n1 is still active.
 */
function thirdCutOff(bug: PlantedBug | null, options = {}): Story {
  const story = new Story(bug, three, options);
  story.network = [];
  const since = story.core('n3').state.leaderHeardAt ?? 0;
  story.run(since + 450 - story.now, between('n1', 'n2'));
  return story;
}

/**
 * One scenario per planted bug. Each makes a core report something false if, and only if, the bug is present.
 */
const stories: Readonly<Record<PlantedBug, (bug: PlantedBug | null) => Story>> = {
  "a read is granted before an entry of the leader's term is committed (L1)": (bug) => {
    const story = new Story(bug, three);
    // n1 knows that x is committed, and n2 does not.
    story.propose('n1', 'x');
    story.pass(link('n1', 'n2'));
    story.pass(link('n2', 'n1'));
    story.crash('n1');
    story.now += 600;
    const heartbeats = ({ message }: Envelope): boolean =>
      message.kind.includes('Vote') || message.kind.includes('Heartbeat');
    story.fire('n2');
    story.pass((envelope) => between('n2', 'n3')(envelope) && heartbeats(envelope));
    story.oracle.ask('n2', { lease: false });
    story.now += 100;
    story.tick('n2');
    story.pass((envelope) => between('n2', 'n3')(envelope) && heartbeats(envelope));
    return story;
  },
  'a read is granted without a heartbeat round (L2)': (bug) => {
    const story = leaderPaused(bug);
    story.resume('n1');
    story.oracle.ask('n1', { lease: false });
    return story;
  },
  'a read is confirmed by a heartbeat round that was already in flight': (bug) => {
    const story = new Story(bug, three);
    story.oracle.ask('n1', { lease: false });
    story.pass(link('n1', 'n2'));
    story.pause('n1');
    story.now += 600;
    story.campaign('n3', 'n2');
    story.resume('n1');
    story.oracle.ask('n1', { lease: false });
    story.pass(link('n2', 'n1', 'HeartbeatResponse'));
    return story;
  },
  'the lease stays valid after a TimeoutNow': (bug) => {
    const story = new Story(bug, three);
    story.transfer('n1', 'n2');
    story.pass(link('n1', 'n2', 'TimeoutNow'));
    story.pass(between('n2', 'n3'));
    expect(story.core('n2').state.commitIndex).toBe(3);
    story.oracle.ask('n1', { lease: true });
    return story;
  },
  'the lease stays valid after the clock steps back (L3)': (bug) => {
    const story = leaderPaused(bug);
    story.setClock('n1', { byMs: -700 });
    story.resume('n1');
    story.tick('n1');
    story.oracle.ask('n1', { lease: true });
    return story;
  },
  'the lease ignores the time for which the machine was suspended': (bug) => {
    const story = new Story(bug, three, { clockGapMs: 250 });
    // The lease would end in about 450 ms. Of the 540 ms that pass, n1 is suspended for 240 ms.
    story.pause('n1');
    story.now += 540;
    story.campaign('n3', 'n2');
    expect(story.core('n3').state.commitIndex).toBe(3);
    story.setClock('n1', { byMs: -240 });
    story.resume('n1');
    story.core('n1').clocksParted(story.timeOf(story.replica('n1')), 240);
    story.oracle.ask('n1', { lease: true });
    return story;
  },
  'the lease does not allow for clock drift': (bug) => {
    const story = new Story(bug, three, { clockDriftMaxRatio: 0.4 });
    story.setClock('n1', { rate: 0.75 });
    for (const id of ['n2', 'n3']) story.setClock(id, { rate: 1.25 });
    story.tick('n1');
    story.now += 140;
    story.tick('n1');
    story.settle();
    story.campaign('n3', 'n2');
    expect(story.core('n3').state.commitIndex).toBe(3);
    story.oracle.ask('n1', { lease: true });
    return story;
  },
  'the lease starts when the heartbeat response arrives': (bug) => {
    const story = new Story(bug, three);
    story.now += 100;
    story.tick('n1');
    story.pass(link('n1', 'n2'));
    story.pass(link('n1', 'n3'));
    story.now += 400;
    story.pass(link('n2', 'n1'));
    story.campaign('n3', 'n2');
    expect(story.core('n3').state.commitIndex).toBe(3);
    story.oracle.ask('n1', { lease: true });
    return story;
  },
  'a restart clears the vote hold-off': (bug) => {
    const story = thirdCutOff(bug);
    story.crash('n2');
    story.start('n2');
    story.campaign('n3', 'n2');
    story.oracle.ask('n1', { lease: true });
    return story;
  },
  'the vote hold-off is ignored': (bug) => {
    const story = thirdCutOff(bug, { preVote: false });
    story.campaign('n3', 'n2');
    story.oracle.ask('n1', { lease: true });
    return story;
  },
  'a vote for a transfer target skips the log comparison': (bug) => {
    const story = new Story(bug, three);
    story.transfer('n1', 'n3');
    story.run(600, between('n1', 'n2'));
    story.propose('n1', 'x');
    story.run(150, between('n1', 'n2'));
    const { clusterId, group, self } = story.core('n1').state;
    const to = story.core('n3').state.self;
    story.deliver({ clusterId, group, from: self, to, message: { kind: 'TimeoutNow', term: 2 } });
    story.pass(between('n2', 'n3'));
    story.oracle.ask('n3', { lease: false });
    story.pass(between('n2', 'n3'));
    return story;
  },
  'a freshness stamp from an earlier boot is accepted': (bug) => {
    const story = new Story(bug, three, { applyEntriesMax: 1 });
    story.run(200);
    const stamp = story.core('n1').state.progress[0]?.provenFreshness?.stamp ?? 0;
    story.crash('n2');
    story.run(2000);
    story.propose('n1', 'x');
    story.run(2000);
    // After the restart, the clock of n2 starts at about the time where it stopped in the previous boot.
    story.setClock('n2', { byMs: stamp + 20 - story.timeOf(story.replica('n2')) });
    story.start('n2');
    const target = story.replica('n2');
    target.appliesAtOnce = false;
    story.run(210);
    while (target.applying !== null) {
      story.finishApply(target);
      story.drain(target);
    }
    return story;
  },
  'a freshness stamp is confirmed by a round sent before it': (bug) => {
    const story = new Story(bug, ['n1', 'n2', 'n3', 'n4', 'n5']);
    story.transfer('n1', 'n3');
    story.pass(link('n1', 'n3', 'TimeoutNow'));
    story.pass(between('n3', 'n4', 'n5'));
    expect(story.core('n3').state.commitIndex).toBe(3);
    for (let round = 0; round < 3; round += 1) {
      story.now += 100;
      story.tick('n1');
      story.pass(between('n1', 'n2'));
    }
    return story;
  },
  'a freshness stamp stays valid after the clock steps back': (bug) => {
    const story = new Story(bug, three);
    story.pause('n2');
    story.run(300);
    story.propose('n1', 'x');
    story.run(1000);
    // Step the clock back to just before the pause.
    const sinceStopped = story.timeOf(story.replica('n2')) - story.core('n2').state.now;
    story.setClock('n2', { byMs: -sinceStopped - 1 });
    story.resume('n2');
    story.pass(link('n1', 'n2', 'Heartbeat'));
    return story;
  },
  'unapplied entries count as fresh': (bug) => {
    const story = new Story(bug, three);
    story.replica('n2').appliesAtOnce = false;
    story.propose('n1', 'x');
    story.run(1000);
    return story;
  },
};

describe("ReadOracle and the core's invariant checks", () => {
  test.each(Object.keys(stories) as PlantedBug[])('detect the bug where %s', (bug) => {
    expect(() => stories[bug](bug)).toThrow(
      /was committed before|has a conflicting entry|the index of the usable freshness proof is applied/,
    );
  });

  test.each(Object.keys(stories) as PlantedBug[])(
    'report nothing when the bug is not injected: %s',
    (bug) => {
      expect(() => stories[bug](null)).not.toThrow();
    },
  );
});
