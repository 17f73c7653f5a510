import { expect, it } from 'vitest';
import type { Storage } from '../../../src/storage/index.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import type { Node, Options } from '../nodes.ts';

const three = ['a', 'b', 'c'];
const urlOf = (id: string): string => `http://${id}:8080`;
const withMetadata = (id: string): Partial<Options> => ({ metadata: { http: urlOf(id) } });

/** Returns each voter's URL from the metadata in `node`'s configuration. */
const urls = (node: Node | undefined): (string | undefined)[] =>
  (node?.status().configuration.voters ?? []).map(({ metadata }) => metadata?.http);

it('the first configuration has the metadata of all initial members, and every report of the leader includes it', () =>
  VirtualCluster.play(async (cluster) => {
    const { leader, followers } = await cluster.bootstrap(three, withMetadata);
    const [follower] = followers;
    const { id } = leader;
    const expected = { id, address: id, metadata: { http: urlOf(id) } };
    expect(follower.status().configuration.id).toBe('1.1');
    expect(urls(follower)).toEqual(three.map(urlOf));
    expect(follower.status().leader).toEqual(expected);
    expect(await follower.waitForLeader()).toEqual(expected);
    await expect(follower.propose(1)).rejects.toMatchObject({ leader: expected });
    expect(cluster.sent.some(({ kind }) => kind === 'JoinAnswer')).toBe(false);
  }));

it('members without metadata send no metadata announcement, and the leader is reported without any', () =>
  VirtualCluster.play(async (cluster) => {
    const { leader } = await cluster.bootstrap(three);
    expect(await leader.waitForLeader()).toEqual({ id: leader.id, address: leader.id });
    expect(cluster.ofKind('JoinRequest')).toEqual([]);
  }));

it('metadata that is lost during bootstrap is announced again later', () =>
  VirtualCluster.play(async (cluster) => {
    cluster.fate = ({ kind }) => (kind === 'JoinRequest' ? 0 : undefined);
    const { leader } = await cluster.bootstrap(three, withMetadata);
    expect(urls(leader).filter((url) => url !== undefined)).toHaveLength(1);
    cluster.fate = () => undefined;
    await cluster.until(() => cluster.nodes.every((node) => !urls(node).includes(undefined)));
    expect(urls(leader)).toEqual(three.map(urlOf));
  }));

it('a cluster created without metadata gets it once its replicas restart with metadata', () => {
  const cluster = new VirtualCluster();
  const storages = new Map<string, Storage>(three.map((id) => [id, memoryStorage()]));
  const withStorage = (id: string): Partial<Options> => {
    const storage = storages.get(id);
    return storage === undefined ? {} : { storage };
  };
  return cluster.play(async () => {
    await cluster.bootstrap(three, withStorage);
    await cluster.close();
    const { leader } = await cluster.bootstrap(three, (id) => ({ ...withStorage(id), ...withMetadata(id) }));
    const before = cluster.ofKind('Heartbeat').length;
    // A membership change requested while the leader is recording metadata waits for that to finish instead
    // of being refused.
    const moved = { metadata: { http: 'http://elsewhere' } };
    await cluster.until(() => leader.status().change !== null);
    await leader.changeMembership({ update: [{ id: 'b', ...moved }] });
    await cluster.until(() => cluster.nodes.every((node) => !urls(node).includes(undefined)));
    expect(urls(leader)).toEqual([urlOf('a'), 'http://elsewhere', urlOf('c')]);
    // At 20 heartbeats per second, this shows that the replicas did not each wait for the 10 s retry.
    expect(cluster.ofKind('Heartbeat').length - before).toBeLessThan(60);

    // An operator's change takes precedence over the startup options.
    await cluster.close();
    const again = await cluster.bootstrap(three, (id) => ({ ...withStorage(id), ...withMetadata(id) }));
    await cluster.until(() => again.leader.status().stalenessMs !== null);
    expect(urls(again.leader)).toEqual([urlOf('a'), 'http://elsewhere', urlOf('c')]);
  });
});
