import { expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import { ChangingCluster } from '../changing-cluster.ts';
import { memberOf } from '../sample-log.ts';

function clusterWithLeaderA(): ChangingCluster {
  return new ChangingCluster('ac', 'b').ledBy('a', 200);
}

test('a new member that was added with a wrong address catches up once it reports the right one', () => {
  const cluster = clusterWithLeaderA();
  const addressOfB = (): string | undefined => {
    const { voters, learners } = cluster.configurationOf('a');
    return [...voters, ...learners].find(({ id }) => id === 'b')?.address;
  };
  const arrives = ({ to }: Envelope): boolean => to.id !== 'b' || addressOfB() === 'b:right';
  cluster.change('a', { add: [{ ...memberOf('b'), address: 'b:wrong' }] });
  cluster.run(1000, arrives);
  expect(cluster.membersAt('a')).toBe('ac||b');
  cluster.requestJoin('a', { id: 'b', address: 'b:right' });
  expect(addressOfB()).toBe('b:right');
  cluster.run(3000, arrives);
  expect(cluster.outcome('a')).toBe('completed');
  expect(cluster.membersAt('b')).toBe('acb||');
  expect(addressOfB()).toBe('b:right');
});

test("a member's new address is kept when a concurrent membership change is aborted", () => {
  const cluster = clusterWithLeaderA();
  const arrives = ({ to }: Envelope): boolean => to.id !== 'b';
  cluster.change('a', { add: [memberOf('b')] });
  cluster.run(50, arrives);
  cluster.requestJoin('a', { id: 'c', address: 'c:moved' });
  cluster.run(50, arrives);
  cluster.abort('a');
  cluster.run(200);
  expect(cluster.outcome('a')).toBe('aborted');
  expect(cluster.configurationOf('c').voters.map(({ address }) => address)).toEqual(['a:1', 'c:moved']);
});
