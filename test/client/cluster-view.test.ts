import { expect, it } from 'vitest';
import { ClusterView } from '../../src/client/cluster-view.ts';
import { encodeClientAnswer, type TopologyUpdate } from '../../src/common/client-protocol/client-answer.ts';
import { nodeClock } from '../../src/platform/system/node-clock.ts';
import { nodeRandom } from '../../src/platform/system/node-random.ts';
import type { DialOwner } from '../../src/transport/client-channel.ts';

const member = (id: string) => ({ id, address: id });

type Update = Pick<TopologyUpdate, 'members' | 'membersSince'> & Partial<TopologyUpdate>;

/**
 * Creates a view of members `a` and `b`. The returned `sendUpdate` delivers a topology update from either of
 * them.
 */
function setUp() {
  const owners = new Map<string, DialOwner>();
  let dialled = 0;
  const view = new ClusterView(
    [member('a'), member('b')],
    {
      clock: nodeClock(),
      random: nodeRandom(),
      group: 'default',
      reconnectFromMs: 1000,
      reconnectToMs: 1000,
      dial: ({ id }, _, owner) => {
        dialled += 1;
        if (dialled > 10) throw new Error(`${id} was dialled too many times`);
        owners.set(id, owner);
        return { queuedBytes: 0, send: () => {}, close: (reason) => owner.closed(reason) };
      },
    },
    () => {},
  );
  const sendUpdate = (id: string, update: Update) => {
    const message = encodeClientAnswer({
      kind: 'news',
      term: 1,
      leader: member('b'),
      clusterId: '1'.repeat(16),
      ...update,
    });
    owners.get(id)?.receive(message);
  };
  const welcome = (id: string, clusterId: string | null) =>
    owners.get(id)?.opened({ id, clusterId, messageBytesMax: 1000 });
  return { view, sendUpdate, welcome, dialled: () => dialled };
}

it('a client disconnects from a member that reports a newer configuration without itself, although other replicas still list that member', () => {
  const { view, sendUpdate, dialled } = setUp();
  sendUpdate('b', { members: [member('a'), member('b')], membersSince: 1 });
  sendUpdate('a', { members: [member('b')], membersSince: 2 });
  expect(dialled()).toBe(2);
  expect(view.leaderLink?.id).toBe('b');
  expect(view.whyNoLeader).not.toMatch(/a at a/);
  view.close();
});

it('a client sends requests through a follower until the leader has itself told the client that it leads the new term', () => {
  const { view, sendUpdate } = setUp();
  const update = { members: [member('a'), member('b')], membersSince: 1 };
  sendUpdate('a', update);
  sendUpdate('b', update);
  expect(view.routeToLeader?.id).toBe('b');
  sendUpdate('a', { ...update, term: 2 });
  expect([view.leader?.id, view.leaderLink, view.routeToLeader?.id]).toEqual(['b', null, 'a']);
  sendUpdate('b', { ...update, term: 2 });
  expect(view.routeToLeader?.id).toBe('b');
  view.close();
});

const [one, two, host] = ['1'.repeat(16), '2'.repeat(16), 'f'.repeat(16)];

it.each([
  ['their hosts agree but their groups differ', [host, one], [host, two], false],
  ['their hosts differ but their groups agree', [host, one], [null, one], true],
  ['the second has no cluster yet', [one, one], [null, null], false],
] as const)('a client uses a second replica only if it is of the same cluster: %s', (_name, a, b, isUsed) => {
  const { view, sendUpdate, welcome } = setUp();
  const update = { members: [member('a'), member('b')], membersSince: 1 };
  for (const [id, [endpoint, group]] of [
    ['a', a],
    ['b', b],
  ] as const) {
    welcome(id, endpoint);
    sendUpdate(id, { ...update, clusterId: group });
  }
  expect(view.routeToLeader?.id).toBe(isUsed ? 'b' : 'a');
  view.close();
});
