import { expect, it } from 'vitest';
import { OneCluster } from '../../../../lab/worlds/checkers/raft/one-cluster.ts';
import { configured, Stream } from '../stream.ts';
import { knownGood } from './known-good.ts';

it('the one-cluster checker accepts a run in which all replicas write entries with the same cluster id', () => {
  expect(knownGood(new Stream(new OneCluster())).violation).toBeNull();
});

it('the one-cluster checker reports a violation as soon as a replica writes an entry with a second cluster id', () => {
  const stream = new Stream(new OneCluster()).opened('n1').opened('n2');
  stream.wrote('n1', { term: 1, entries: [configured(1, 1, 'c1')] });
  stream.wrote('n2', { term: 1, entries: [configured(1, 1, 'c2')] });
  expect(stream.violation?.message).toBe(
    'n2 wrote entry 1 of cluster c2, but n1 had already bootstrapped cluster c1',
  );
});

it('the one-cluster checker finds a second bootstrap inconclusive if the first bootstrap node died before it committed or replicated an entry', () => {
  const bootstrapped = () => {
    const stream = new Stream(new OneCluster()).opened('n1').opened('n2');
    return stream.wrote('n1', { term: 1, entries: [configured(1, 1, 'c1')] });
  };
  const another = (stream: Stream) => stream.wrote('n2', { term: 1, entries: [configured(1, 1, 'c2')] });
  const isUndecided = (stream: Stream) => another(stream).violation?.undecided;
  expect(isUndecided(bootstrapped().wiped('n1'))).toBe(true);
  expect(isUndecided(bootstrapped().committed('n1', 1, 1).wiped('n1'))).toBeUndefined();
  const shared = bootstrapped().wroteDurably('n2', { term: 1, entries: [configured(1, 1, 'c1')] });
  expect(isUndecided(shared.wiped('n1'))).toBeUndefined();
});
