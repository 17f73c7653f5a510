import { expect, it } from 'vitest';
import { encodeClientAnswer, failed } from '../../../src/common/client-protocol/client-answer.ts';
import { decodeClientRequest } from '../../../src/common/client-protocol/client-request.ts';
import { ReadFailed } from '../../../src/index.ts';
import { VirtualClient } from '../../client/virtual-client.ts';
import { Viewer, withBoard } from './board.ts';

it.each([
  ['the first follower', 1, { values: [''], error: null }],
  ['both followers', 2, { values: [], error: { reason: 'disk-nearly-full' } }],
])('a watch that cannot reach the leader tries each follower, if %s had no space', (_, full, outcome) =>
  withBoard({}, async ({ cluster, board, calm }) => {
    const { clock, dial: reach } = cluster.clientPlatform;
    const refusers = cluster.ids.filter((id) => id !== cluster.leader.id).slice(0, full);
    const refusal = failed(new ReadFailed('full', { reason: 'disk-nearly-full' }));
    const asked = new Set();
    const dial = (to, hello, owner) => {
      if (to.id === cluster.leader.id) return { send() {}, close() {}, queuedBytes: 0 };
      const channel = reach(to, hello, owner);
      if (refusers.includes(to.id))
        channel.send = (message) => {
          const { head, request } = decodeClientRequest(message);
          if (request.kind !== 'watch') return;
          asked.add(to.id);
          clock.setTimer(1, () =>
            owner.receive(encodeClientAnswer({ id: head.id, appliedIndex: 0, ...refusal })),
          );
        };
      return channel;
    };
    const { client } = new VirtualClient(cluster, cluster.ids, { platform: { dial } });
    await calm();
    const viewer = new Viewer(board.bind(client).title.watch());
    await calm();
    expect(viewer).toMatchObject(outcome);
    expect([...asked]).toEqual(refusers);
    await client.close();
  }),
);

it('a viewer gets its first value if it joins a watch whose move to another replica is then called off', () => {
  const prepare = ({ clock }) => {
    clock.slices = { stepsMax: 2, schedule: (resume) => clock.setTimer(0.1, () => resume(10)) };
  };
  return withBoard({ prepare }, async ({ cluster, board, calm }) => {
    const owners = new Map();
    const dial = (to, hello, owner) => {
      owners.set(to.id, owner);
      return cluster.clientPlatform.dial(to, hello, owner);
    };
    const { client } = new VirtualClient(cluster, cluster.ids, { platform: { dial } });
    const desk = board.bind(client);
    for (let id = 1; id <= 100; id += 1) await desk.note.watch(id).next();

    // The watches move a few per turn, so the last one has not moved when the leader answers again.
    owners.get(cluster.leader.id).silent(true);
    const newcomer = new Viewer(desk.note.watch(100));
    await cluster.sleep(1);
    owners.get(cluster.leader.id).silent(false);
    await calm();
    expect(newcomer.values).toEqual([null]);
    await client.close();
  });
});
