import type { CoreMembershipChange } from 'kontiki/raft';
import { decodeEnvelope, encodeEnvelope } from 'kontiki/transport';
import { expect, it } from 'vitest';
import { runs } from '../runs.ts';
import { Counters, memberOf } from './counters.ts';

function change(counters: Counters, request: CoreMembershipChange): string {
  const result = counters.leader().core.changeMembership(counters.now, request);
  if (!result.accepted) return result.reason;
  counters.history.length = 0;
  const ended = counters.until(() => counters.history.find((effect) => effect.kind === 'membership-ended'));
  expect(ended.changeId).toBe(result.changeId);
  return ended.outcome;
}

const restoredBy = ({ history }: Counters): string[] =>
  history
    .filter(({ kind }) => kind === 'restore')
    .map(({ by }) => by)
    .sort();

it.each(['structured clone', 'binary codec'])(
  'a counter survives crashes, a snapshot and membership changes (%s)',
  (form) => {
    const counters = new Counters(1);
    if (form === 'binary codec') counters.carry = (envelope) => decodeEnvelope(encodeEnvelope(envelope));
    counters.add(5);
    counters.running.delete('a');
    counters.add(50);
    counters.start('a');
    expect(counters.read('a')).toBe(55);
    expect(restoredBy(counters)).toEqual(['a']);

    counters.start('d');
    expect(change(counters, { add: [memberOf('d')], remove: ['a'] })).toBe('completed');
    expect(restoredBy(counters)).toEqual(['d']);
    counters.running.clear();
    for (const id of 'cd') counters.start(id);
    counters.add(1);
    expect([counters.read('c'), counters.read('d')]).toEqual([56, 56]);

    counters.start('b', '1');
    expect(change(counters, { replace: [{ id: 'b', by: memberOf('b', '1') }] })).toBe('completed');
    counters.running.delete('c');
    expect(counters.read('b')).toBe(56);
  },
);

function injectFault(counters: Counters, id: string): void {
  const fate = counters.random();
  if (fate < 0.004) counters.start(id);
  else if (fate < 0.005) for (const one of 'abcd') counters.start(one);
  else if (fate < 0.009) counters.isolated = id;
  else if (fate < 0.011) counters.isolated = null;
  else if (fate < 0.03) {
    const request = fate < 0.02 ? { demote: ['d'] } : { add: [memberOf('d')] };
    counters.running.get(id)?.counter.core.changeMembership(counters.now, request);
  }
}

function runWithFaults(seed: number): Counters {
  const counters = new Counters(seed, seed % 2 === 0 ? { cacheBytesMax: 0, applyBytesMax: 100 } : {});
  counters.start('d');
  const totals = new Set([0]);
  let accepted = 0;
  for (let steps = 0; steps < 2000; steps += 1) {
    const id = 'abcd'.charAt(counters.random() * 4);
    injectFault(counters, id);
    const counter = counters.running.get(id)?.counter;
    const known = Math.max(...totals);
    const onAdded = (total: number | null): void => {
      if (total === null) return;
      expect(total > known && !totals.has(total), `seed ${seed}: the total ${total} is new`).toBe(true);
      totals.add(total);
    };
    if (counter?.add(1, onAdded)) accepted += 1;
    if (steps % 5 === 0)
      counter?.read((total) => expect(total, `seed ${seed}`).toBeGreaterThanOrEqual(known));
    counters.step();
  }
  counters.isolated = null;
  const end = counters.now + 5000;
  counters.until(() => counters.now >= end);
  const total = counters.read('a');
  expect([counters.read('b'), counters.read('c')], `seed ${seed}`).toEqual([total, total]);
  expect(total).toBeGreaterThanOrEqual(Math.max(...totals));
  expect(total).toBeLessThanOrEqual(accepted);
  return counters;
}

it('random crashes, partitions and membership changes lose no addition, and make no read stale', () => {
  const kinds = new Set<string>();
  for (let seed = 0; seed < runs(4); seed += 1)
    for (const { kind } of runWithFaults(seed).history) kinds.add(kind);
  expect(kinds.size, 'every kind of effect occurs').toBe(10);
});

it('the same inputs give the same effects', () => {
  const [first, second] = [new Counters(3), new Counters(3)];
  for (const counters of [first, second]) counters.add(30);
  expect(second.history).toEqual(first.history);
});

it('a snapshot that arrives damaged is sent again', () => {
  const counters = new Counters(1);
  counters.running.delete('c');
  counters.add(50);
  const lastChunks = () =>
    counters.history.filter((effect) => effect.kind === 'store-snapshot' && effect.isLast);
  counters.carry = (envelope) => {
    const copy = structuredClone(envelope);
    if (copy.message.kind === 'InstallSnapshot' && lastChunks().length === 0) copy.message.data.fill(57);
    return copy;
  };
  counters.start('c');
  expect(counters.read('c')).toBe(50);
  expect(lastChunks().length).toBeGreaterThan(1);
});

it('a replica stops when the leader finds that its storage was rolled back', () => {
  const counters = new Counters(1);
  counters.add(1);
  counters.read('c');
  const backup = new Map(counters.disks.get('c0'));
  counters.add(5);
  counters.until(() => counters.now > 3000);
  counters.disks.set('c0', backup);
  counters.start('c');
  expect(() => counters.read('c')).toThrow('a reports that the storage of c has lost completed writes');
  expect(() => counters.running.get('c')?.counter.core.takeEffects()).toThrow('has lost completed writes');
});

it('a server that receives the messages of two members answers only for itself', () => {
  const counters = new Counters(1, { catchUpTimeoutMs: 2000 });
  counters.add(1);
  const server = counters.running.get('b');
  if (server === undefined) throw new Error('b is not running');
  counters.running.set('d', server);
  expect(change(counters, { add: [{ ...memberOf('d'), address: 'b' }] })).toBe('aborted');
  expect(counters.history).toContainEqual(expect.objectContaining({ reason: 'not-for-this-incarnation' }));
});
