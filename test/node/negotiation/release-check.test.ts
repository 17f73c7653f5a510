import { readFileSync } from 'node:fs';
import { expect, it, vi } from 'vitest';
import { extensionIn } from '../../../src/node/negotiation/extension-message.ts';
import { Negotiation } from '../../../src/node/negotiation/negotiation.ts';
import { PREVIOUS_RELEASE, RELEASE } from '../../../src/platform/release.ts';
import { releaseNames } from '../../../tools/releases.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

const REMEDY = 'stop the cluster and upgrade all members together, or upgrade every member to';
const [PREVIOUS, OWN] = [PREVIOUS_RELEASE, RELEASE].map((name) =>
  name.split('.').reduce((number, part) => 1000 * number + Number(part), 0),
);

/** Restarts a member with changed features. Null removes one. */
async function restartAs(cluster: VirtualCluster, id: string, changes: Record<string, object | null>) {
  const { offer } = Negotiation.prototype;
  const spy = vi.spyOn(Negotiation.prototype, 'offer').mockImplementation(function (feature, range) {
    if (changes[feature] !== null) offer.call(this, feature, changes[feature] ?? range);
  });
  await cluster.stop(id);
  const node = await cluster.start(id, { forwardProposals: true }).finally(() => spy.mockRestore());
  await cluster.settle();
  return node;
}

function refusalsOf(node): string[] {
  const refusals: string[] = [];
  node.on('peer-refused', ({ message }) => refusals.push(message));
  return refusals;
}

it('the announced releases are this package and the last recorded one', () => {
  expect(RELEASE).toBe(JSON.parse(readFileSync('package.json', 'utf8')).version);
  expect(PREVIOUS_RELEASE).toBe(releaseNames.at(-1));
});

it.each([
  ['runs a later patch', { release: { min: PREVIOUS, max: OWN + 3 } }],
  ['runs the previous release', { release: { min: PREVIOUS - 1000, max: PREVIOUS } }],
  ['runs the next release', { release: { min: OWN, max: OWN + 1000 } }],
])('a member that %s takes part', (_, changes) =>
  VirtualCluster.play(async (cluster) => {
    const { leader, followers } = await cluster.bootstrap(['a', 'b', 'c']);
    const refusals = refusalsOf(leader);
    const node = await restartAs(cluster, followers[0].id, changes);
    expect(await node.propose(5)).toBe(5);
    expect(refusals).toEqual([]);
  }),
);

it.each([
  ['announces no release', { release: null }, '0.11.0 or earlier', PREVIOUS_RELEASE],
  ['announces an older release', { release: { min: 9000, max: 10_002 } }, '0.10.2', PREVIOUS_RELEASE],
  ['is far ahead', { release: { min: 9_001_000, max: 9_002_000 } }, '9.2.0', '9.1.0'],
])('a member that %s is refused until it restarts with a nearer release', (_, changes, release, between) =>
  VirtualCluster.play(async (cluster) => {
    const { leader, followers } = await cluster.bootstrap(['a', 'b', 'c']);
    const [{ id }, other] = followers;
    const refusals = refusalsOf(leader);
    await restartAs(cluster, id, changes);
    const message = `${id} runs Kontiki ${release}, which cannot share a cluster with this member's ${RELEASE}: ${REMEDY} ${between} first`;
    expect(refusals).toEqual([message]);
    expect(await leader.propose(1)).toBe(1);
    // The refused member does not count toward a quorum.
    await cluster.stop(other.id);
    await cluster.sleep(5000);
    expect(leader.status().notReady).toContain(message);
    const upgraded = await restartAs(cluster, id, {});
    expect(await upgraded.propose(2)).toBe(3);
  }),
);

it('a member asks each boot of a peer only until that has reported', () =>
  VirtualCluster.play(async (cluster) => {
    await cluster.bootstrap(['a', 'b', 'c']);
    await cluster.settle();
    const queries = () =>
      cluster.sent.filter((message) => extensionIn(message)?.topic === 'features?').length;
    const before = queries();
    await cluster.sleep(60_000);
    expect([before > 0, queries()]).toEqual([true, before]);
  }));
