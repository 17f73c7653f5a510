import { describe, expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import type { Cluster } from '../cluster.ts';
import { clusterWithLeader, without } from '../cluster-with-leader.ts';

const lastOf = (cluster: Cluster, id: string): number => cluster.core(id).state.log.lastIndex;
const commitOf = (cluster: Cluster, id: string): number => cluster.core(id).state.commitIndex;
const leaderIds = (cluster: Cluster): string[] => cluster.leaders.map(({ id }) => id);

describe('a follower whose disk is nearly full', () => {
  test('accepts no entries, and is sent none, until it has space', () => {
    const cluster = clusterWithLeader();
    cluster.diskSpace('n3', 0);
    cluster.run(200);
    const before = lastOf(cluster, 'n3');
    const sent: string[] = [];
    for (let round = 0; round < 5; round += 1) {
      cluster.propose('n1', `x${round}`);
      cluster.run(100, ({ to, message }) => {
        if (to.id === 'n3' && message.kind === 'AppendEntries') sent.push(message.kind);
        return true;
      });
    }
    expect([lastOf(cluster, 'n3'), sent]).toEqual([before, []]);
    expect([commitOf(cluster, 'n1'), commitOf(cluster, 'n2')]).toEqual([before + 5, before + 5]);
    expect(leaderIds(cluster)).toEqual(['n1']);
    cluster.diskSpace('n3', null);
    cluster.run(300);
    expect(lastOf(cluster, 'n3')).toBe(before + 5);
  });

  test('drops and counts the entries that arrive before its leader knows of the full disk, and acknowledges only what it has', () => {
    const cluster = clusterWithLeader();
    cluster.diskSpace('n3', 0);
    const before = lastOf(cluster, 'n3');
    cluster.propose('n1', 'x');
    cluster.settle();
    expect(lastOf(cluster, 'n3')).toBe(before);
    expect(cluster.core('n3').state.drops).toEqual({ 'disk-nearly-full': 1 });
    expect(cluster.core('n1').state.progress.find(({ member }) => member.id === 'n3')?.matchIndex).toBe(
      before,
    );
  });

  test('is not probed for the entries that it has dropped', () => {
    const cluster = clusterWithLeader();
    cluster.diskSpace('n3', 0);
    cluster.propose('n1', 'x');
    cluster.settle();
    let appends = 0;
    cluster.run(1000, ({ to, message }) => {
      if (to.id === 'n3' && message.kind === 'AppendEntries') appends += 1;
      return true;
    });
    expect(appends).toBe(0);
  });

  test('does not truncate its log for entries that it cannot accept', () => {
    const cluster = clusterWithLeader({}, ['n1', 'n2', 'n3', 'n4', 'n5']);
    cluster.propose('n1', 'lost');
    cluster.run(5, without('n2', 'n3', 'n4'));
    const left = lastOf(cluster, 'n5');
    const term = cluster.core('n5').termAt(left);
    cluster.diskSpace('n5', 0);
    cluster.run(3_000, without('n1'));
    expect(leaderIds(cluster)).not.toEqual(['n1']);
    expect(cluster.core('n5').state.drops['disk-nearly-full']).toBeGreaterThan(0);
    expect([lastOf(cluster, 'n5'), cluster.core('n5').termAt(left)]).toEqual([left, term]);
    cluster.diskSpace('n5', null);
    cluster.run(500, without('n1'));
    expect(cluster.core('n5').termAt(left)).not.toBe(term);
  });

  test('receives no snapshot until it has space', () => {
    const cluster = clusterWithLeader();
    cluster.diskSpace('n3', 0);
    cluster.run(200);
    for (let count = 0; count < 5; count += 1) {
      cluster.propose('n1', `x${count}`);
      cluster.run(50);
    }
    cluster.compact('n1');
    cluster.run(500);
    expect(cluster.core('n3').state.receiving).toBeNull();
    expect(cluster.core('n3').state.snapshot).toBeNull();
    cluster.diskSpace('n3', null);
    cluster.run(1_000);
    expect(lastOf(cluster, 'n3')).toBe(lastOf(cluster, 'n1'));
  });

  test('still votes, but delays its own campaign so that healthy voters campaign first', () => {
    const cluster = clusterWithLeader();
    for (const id of ['n2', 'n3']) cluster.diskSpace(id, 0);
    cluster.run(200);
    cluster.crash('n1');
    const { electionTimeoutMaxMs } = cluster.core('n2').state.options;
    cluster.run(electionTimeoutMaxMs);
    expect(leaderIds(cluster)).toEqual([]);
    cluster.run(3 * electionTimeoutMaxMs);
    expect(leaderIds(cluster)).toHaveLength(1);
  });

  test('does not accept a leadership transfer', () => {
    const cluster = clusterWithLeader();
    cluster.diskSpace('n2', 0);
    cluster.transfer('n1', 'n2');
    cluster.run(200);
    expect(leaderIds(cluster)).toEqual(['n1']);
    expect(cluster.core('n2').state.drops['not-fit-to-lead']).toBeGreaterThan(0);
    // Once the leader knows, it refuses the transfer itself. A failed transfer would block proposals while it
    // lasts, and forfeit the lease for the rest of the term.
    cluster.run(2_000);
    expect(cluster.transfer('n1', 'n2')).toMatchObject({ accepted: false, reason: 'nobody-fit' });
    expect(cluster.transfer('n1', 'n3')).toMatchObject({ accepted: true });
  });
});

describe('a leader whose disk is nearly full', () => {
  test('refuses proposals, transfers leadership to a voter with space, and becomes a follower', () => {
    const cluster = clusterWithLeader();
    cluster.diskSpace('n1', 0);
    expect(cluster.propose('n1', 'x')).toMatchObject({ accepted: false, bound: 'disk-nearly-full' });
    cluster.run(cluster.core('n1').state.options.electionTimeoutMaxMs + 100);
    expect(leaderIds(cluster)).toEqual(['n2']);
    const before = lastOf(cluster, 'n1');
    cluster.propose('n2', 'x');
    cluster.run(300);
    expect([commitOf(cluster, 'n3'), lastOf(cluster, 'n1')]).toEqual([lastOf(cluster, 'n2'), before]);
  });

  test('stays leader, and reports once that no peer can take over, if the voters with space are not a quorum', () => {
    const cluster = clusterWithLeader();
    cluster.diskSpace('n3', 0);
    cluster.run(200);
    cluster.diskSpace('n1', 0);
    cluster.run(5_000);
    expect(leaderIds(cluster)).toEqual(['n1']);
    expect(cluster.propose('n1', 'x')).toMatchObject({ accepted: false, bound: 'disk-nearly-full' });
    const read = cluster.read('n1');
    cluster.run(100);
    expect(cluster.grantedAt('n1', read)).toBe(commitOf(cluster, 'n1'));
    const events = cluster.replica('n1').events.filter(({ kind }) => kind === 'no-transfer-target');
    expect(events).toEqual([{ kind: 'no-transfer-target', stalled: 'disk-space' }]);
    cluster.diskSpace('n3', null);
    cluster.run(2_000);
    expect(leaderIds(cluster)).toEqual(['n2']);
  });

  test('stays leader and grants reads if the other disks fill just after their last heartbeat responses', () => {
    const cluster = clusterWithLeader();
    for (const id of ['n1', 'n2', 'n3']) cluster.diskSpace(id, 0);
    cluster.run(5_000);
    expect(leaderIds(cluster)).toEqual(['n1']);
    const read = cluster.read('n1');
    cluster.run(100);
    expect(cluster.grantedAt('n1', read)).toBe(commitOf(cluster, 'n1'));
  });

  test('stays leader while a voter with space is down, because the rest could not commit', () => {
    const cluster = clusterWithLeader();
    cluster.crash('n3');
    cluster.run(2_000);
    cluster.diskSpace('n1', 1_000);
    cluster.run(3_000);
    expect(leaderIds(cluster)).toEqual(['n1']);
    cluster.start('n3');
    cluster.run(3_000);
    expect(leaderIds(cluster)).not.toEqual(['n1']);
  });

  test('does not report that no peer can take over before the followers have had time to respond', () => {
    const cluster = clusterWithLeader();
    cluster.diskSpace('n3', 1_000);
    cluster.run(200);
    const unanswered = ({ message }: Envelope): boolean => message.kind !== 'HeartbeatResponse';
    cluster.elect('n3', unanswered);
    cluster.run(1, unanswered);
    cluster.run(3_000);
    expect(leaderIds(cluster)).not.toEqual(['n3']);
    expect(cluster.replica('n3').events.filter(({ kind }) => kind === 'no-transfer-target')).toEqual([]);
  });

  test('as a sole voter refuses proposals but grants reads, and resumes once it has space', () => {
    const cluster = clusterWithLeader({}, ['n1']);
    const before = lastOf(cluster, 'n1');
    cluster.diskSpace('n1', 0);
    expect(cluster.propose('n1', 'x')).toMatchObject({ accepted: false, reason: 'overloaded' });
    const read = cluster.read('n1');
    cluster.run(1_000);
    expect(cluster.grantedAt('n1', read)).toBe(before);
    expect(leaderIds(cluster)).toEqual(['n1']);
    cluster.diskSpace('n1', null);
    cluster.propose('n1', 'x');
    cluster.run(100);
    expect(commitOf(cluster, 'n1')).toBe(before + 1);
  });
});

describe('a leader whose voters with free disk space are not a quorum', () => {
  test('refuses proposals until a follower has space again', () => {
    const cluster = clusterWithLeader();
    for (const id of ['n2', 'n3']) cluster.diskSpace(id, 0);
    cluster.run(200);
    expect(cluster.propose('n1', 'x')).toMatchObject({ accepted: false, bound: 'disk-nearly-full' });
    cluster.diskSpace('n2', null);
    cluster.run(200);
    expect(cluster.propose('n1', 'x')).toMatchObject({ accepted: true });
  });

  test('refuses proposals while the only follower with space is down', () => {
    const cluster = clusterWithLeader();
    cluster.diskSpace('n2', 1_000);
    cluster.run(200);
    expect(cluster.propose('n1', 'x')).toMatchObject({ accepted: true });
    cluster.run(200);
    cluster.crash('n3');
    cluster.run(2_000);
    expect(cluster.propose('n1', 'x')).toMatchObject({ accepted: false, bound: 'disk-nearly-full' });
    cluster.start('n3');
    cluster.run(500);
    expect(cluster.propose('n1', 'x')).toMatchObject({ accepted: true });
  });

  test('can change the membership using the space that nearly full followers keep in reserve', () => {
    const cluster = clusterWithLeader();
    for (const id of ['n2', 'n3']) cluster.diskSpace(id, 1_000);
    cluster.run(200);
    const changed = cluster.core('n1').proposeMembership(cluster.now, { remove: ['n3'] }, null);
    expect(changed).toMatchObject({ accepted: true });
    cluster.drain(cluster.replica('n1'));
    cluster.run(1_000);
    expect(cluster.core('n1').state.change).toBeNull();
    expect(
      cluster
        .core('n1')
        .state.configurations.at(-1)
        ?.configuration.voters.map(({ id }) => id),
    ).toEqual(['n1', 'n2']);
  });

  test('commits its no-op using the space that nearly full followers keep in reserve, but accepts no commands', () => {
    const cluster = clusterWithLeader();
    for (const id of ['n1', 'n2', 'n3']) cluster.diskSpace(id, 1_000);
    cluster.run(200);
    cluster.crash('n1');
    cluster.run(5_000);
    const [leader = ''] = leaderIds(cluster);
    expect(commitOf(cluster, leader)).toBe(lastOf(cluster, leader));
    const read = cluster.read(leader);
    cluster.run(200);
    expect(cluster.grantedAt(leader, read)).toBe(commitOf(cluster, leader));
    expect(cluster.propose(leader, 'x')).toMatchObject({ accepted: false, bound: 'disk-nearly-full' });
  });

  test.each([
    ['are still nearly full', 1_000, 1_000],
    ['have space again', 0, null],
  ])('sends its no-op again to followers that missed it and %s', (_, spareBefore, spareAfter) => {
    const cluster = clusterWithLeader();
    for (const id of ['n2', 'n3']) cluster.diskSpace(id, spareBefore);
    cluster.run(200);
    cluster.crash('n1');
    cluster.start('n1');
    // A follower without spare bytes drops the entry itself. Otherwise the network loses it.
    cluster.run(3_000, ({ message }) => spareBefore === 0 || message.kind !== 'AppendEntries');
    expect(leaderIds(cluster)).toEqual(['n1']);
    const noOp = lastOf(cluster, 'n1');
    expect([lastOf(cluster, 'n2'), lastOf(cluster, 'n3')]).toEqual([noOp - 1, noOp - 1]);
    for (const id of ['n2', 'n3']) cluster.diskSpace(id, spareAfter);
    cluster.run(300);
    expect([lastOf(cluster, 'n2'), lastOf(cluster, 'n3'), commitOf(cluster, 'n1')]).toEqual([
      noOp,
      noOp,
      noOp,
    ]);
  });

  test('commits nothing if the nearly full followers have too little space in reserve', () => {
    const cluster = clusterWithLeader();
    for (const id of ['n1', 'n2', 'n3']) cluster.diskSpace(id, 10);
    cluster.run(200);
    cluster.crash('n1');
    cluster.run(5_000);
    const [leader = ''] = leaderIds(cluster);
    expect(commitOf(cluster, leader)).toBeLessThan(lastOf(cluster, leader));
  });
});
