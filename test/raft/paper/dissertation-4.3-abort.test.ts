import { expect, test } from 'vitest';
import type { Entry } from '../../../src/raft/log/entry.ts';
import { termAt } from '../../../src/raft/log/log.ts';
import type { Configuration } from '../../../src/raft/membership/configuration.ts';
import { isJoint } from '../../../src/raft/membership/configuration.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import { among, ChangingCluster } from '../changing-cluster.ts';
import { memberOf } from '../sample-log.ts';

/*
 * Dissertation 4.3: the configuration that follows a joint one needs both majorities, in the term of the
 * leader that appends it. Below, c led term 2 and was partitioned away right after it appended C_new = {c, d,
 * e}. The next leader, a, has only the joint configuration.
 *
 *     a  ... joint    noop 3  C_old 3       elected in term 3 by a, b and d, e
 *     b  ... joint    noop 3  C_old 3
 *     c  ... joint    C_new 2               counts only c, d, e
 *     d  ... joint                          received only the RequestVote of term 3
 *     e  ... joint
 *
 * If a and b committed C_old now, c could still win the vote of d in term 4 with its longer log, and
 * overwrite C_old. Once the no-op of term 3 is also on a majority of c, d, e, c can no longer win.
 */

const isNew = ({ voters, outgoing }: Configuration): boolean =>
  outgoing.length === 0 && voters.some(({ id }) => id === 'd');
const isVoting = ({ message }: Envelope): boolean =>
  message.kind.endsWith('Vote') || message.kind.endsWith('VoteResponse');
const carriesNewConfiguration = ({ message }: Envelope): boolean =>
  message.kind === 'AppendEntries' &&
  message.entries.some((entry: Entry) => entry.kind === 'configuration' && isNew(entry.configuration));

/** Builds the cluster in the diagram above, up to the point where a has appended its no-op. */
function clusterFromDiagram(): ChangingCluster {
  const cluster = new ChangingCluster('abc', 'de').ledBy('c', 200);
  cluster.change('c', { add: [memberOf('d'), memberOf('e')], remove: ['a', 'b'] });
  const hasAppendedNew = () => isNew(cluster.configurationOf('c'));
  for (let turn = 0; turn < 400 && !hasAppendedNew(); turn += 1)
    cluster.run(5, (envelope) => !carriesNewConfiguration(envelope));
  expect(hasAppendedNew(), 'c has appended C_new').toBe(true);
  cluster.elect('a', (envelope) => among('ab')(envelope) || (among('abde')(envelope) && isVoting(envelope)));
  for (const id of 'abde') expect(isJoint(cluster.configurationOf(id)), id).toBe(true);
  return cluster;
}

test('a new leader cannot abort a joint configuration before both majorities have an entry from its term', () => {
  const cluster = clusterFromDiagram();
  expect(cluster.abort('a')).toMatchObject({ accepted: false, reason: 'term-not-committed' });

  // The reason: a and b alone cannot commit anything, and c can still be elected again.
  cluster.settle(among('ab'));
  const committed = cluster.core('a').state.commitIndex;
  cluster.elect('c', among('cde'));
  for (let index = 1; index <= committed; index += 1) {
    expect(termAt(cluster.core('c').state.log, index)).toBe(termAt(cluster.core('a').state.log, index));
  }
});
