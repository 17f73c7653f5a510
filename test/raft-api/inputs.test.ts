import { type CoreStoredState, RaftCore } from 'kontiki/raft';
import { expect, it } from 'vitest';
import { Counters, clusterId, memberOf } from './counters.ts';

const { commit, drain, startCores } = await import(`${import.meta.dirname}/../fixtures/0.4.0/cores.mjs`);
const classes = [RaftCore, RaftCore, RaftCore];

it('a restart applies only the entries after `appliedIndex`, even if the log had not stored that entry', () => {
  const before = startCores(classes);
  commit(before, 1);
  const { appliedIndex } = before[0].core.status();
  const [a, b, c] = before.map(({ stored }: { stored: CoreStoredState }) => stored);
  const after = startCores(classes, [
    { ...a, appliedIndex },
    b,
    { ...c, entries: c.entries.slice(0, -1), appliedIndex },
  ]);
  commit(after, 2);
  expect(after).toMatchObject([{ applied: [2] }, { applied: [1, 2] }, { applied: [2] }]);
});

it('a restart restores the snapshot only if it is ahead of `appliedIndex`', () => {
  const replicas = startCores(classes);
  commit(replicas, 1);
  const [{ core, stored }] = replicas;
  const { appliedIndex: index, term, configuration } = core.status();
  const snapshot = { index, term, configuration, size: 0, digest: '0'.repeat(64) };
  const effectsAt = (appliedIndex: number): unknown =>
    startCores([RaftCore], [{ ...stored, snapshot, appliedIndex }])[0].core.takeEffects();
  expect(effectsAt(index)).toMatchObject([{ kind: 'write' }]);
  expect(effectsAt(index - 1)).toMatchObject([{ kind: 'write' }, { kind: 'restore' }]);
});

it('an applied index without a stored term and vote is refused', () => {
  const { id, incarnation } = memberOf('a');
  const options = { clusterId, id, incarnation, now: 0, random: () => 0, stored: { appliedIndex: 3 } };
  expect(() => new RaftCore(options)).toThrow('there is an appliedIndex, but no hardState');
});

it('a read that is cancelled in the turn of its grant is not reported', () => {
  const replicas = startCores(classes);
  commit(replicas, 1);
  const [leader, follower] = replicas;
  const { now } = leader.received.at(-1);
  const [cancelled, kept] = [follower.core.read(now), follower.core.read(now)];
  for (const replica of [follower, leader]) drain(replica, now, replicas);
  follower.core.cancelRead(now, cancelled);
  expect(follower.core.takeEffects()).toEqual([{ kind: 'read-ready', readId: kept }]);
});

/** Returns counters whose followers have caught up, with the leader's core and the followers' ids. */
function settled() {
  const counters = new Counters(1);
  counters.add(1);
  counters.until(() => counters.now > 3000);
  const { core } = counters.leader();
  const [one = '', other = ''] = core.progress().map(({ id }) => id);
  return { counters, core, one, other };
}

it('leadership moves to the named voter, and an effect reports it', () => {
  const { counters, core, one } = settled();
  expect(() => core.transferLeadership(counters.now, 7 as never)).toThrow('to: expected');
  expect(core.transferLeadership(counters.now, 'x')).toMatchObject({ reason: 'not-a-voter' });
  expect(core.transferLeadership(counters.now, one)).toEqual({ accepted: true, to: one });
  counters.until(() => core.status().leader === one);
  const ended = counters.history.filter(({ kind }) => kind === 'leadership-transfer-ended');
  expect(ended).toMatchObject([{ to: one, outcome: 'stepped-down' }]);
  expect(core.progress()).toEqual([]);
});

it('reports of a lost leader elect another before any election timeout', () => {
  const { counters, core } = settled();
  const lost = core.status().leader ?? '';
  const { now } = counters;
  counters.isolated = lost;
  counters.running.delete(lost);
  for (const { counter } of counters.running.values()) counter.core.peerLost(now, lost);
  counters.leader();
  expect(counters.now - now).toBeLessThan(300);
});

it('the progress shows which follower is behind and out of contact', () => {
  const { counters, core, one, other } = settled();
  const { lastIndex } = core.status();
  counters.isolated = one;
  counters.add(2);
  counters.until(() => counters.now > 4000);
  expect(core.progress()).toMatchObject([
    { id: one, matchIndex: lastIndex, isInContact: false },
    { id: other, matchIndex: lastIndex + 2, nextIndex: lastIndex + 3, mode: 'replicate', isInContact: true },
  ]);
});
