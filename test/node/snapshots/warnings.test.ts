import { describe, expect, it } from 'vitest';
import { diagnose } from '../../../cli/operate/cluster/diagnosis/diagnosis.ts';
import { replicaProblemOf } from '../../../src/common/group-health.ts';
import { encodeItems, snapshotPolicy } from '../../../src/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

// The suffix `?copy` makes the loader evaluate the module again, which imitates a second copy of Kontiki.
const otherCopy = await import('../../../src/common/items/items.ts?copy');

describe('a snapshot that blocks the event loop', () => {
  const chunk = Buffer.from('0');
  const inCall = (block) => {
    block();
    return [chunk];
  };
  const inChunk = function* (block) {
    yield chunk;
    block();
    yield chunk;
  };
  const inAsyncChunk = async function* (block) {
    yield chunk;
    block();
    yield chunk;
  };
  const inManyChunks = function* (block) {
    for (let n = 0; n < 5; n += 1) yield* inCall(block);
  };

  const inItem = (block, encode = encodeItems) => encode([1], { codec: { encode: () => inCall(block)[0] } });
  let pauses = 1;
  const inOneItem = (block) => inItem(() => pauses-- > 0 && block());
  const inItemOfOtherCopy = (block) => inItem(block, otherCopy.encodeItems);
  let otherPauses = 1;
  const inOneItemOfOtherCopy = (block) => inItemOfOtherCopy(() => otherPauses-- > 0 && block());

  it.each([
    { how: inItem, ms: 300, ids: ['n1', 'n2'], warnings: 1 },
    { how: inOneItem, ms: 300, ids: ['n1', 'n2'], warnings: 0 },
    { how: inItemOfOtherCopy, ms: 300, ids: ['n1', 'n2'], warnings: 1 },
    { how: inOneItemOfOtherCopy, ms: 300, ids: ['n1', 'n2'], warnings: 0 },
    { how: inCall, ms: 300, ids: ['n1', 'n2'], warnings: 1 },
    { how: inChunk, ms: 300, ids: ['n1', 'n2'], warnings: 1 },
    { how: inAsyncChunk, ms: 300, ids: ['n1', 'n2'], warnings: 1 },
    { how: inManyChunks, ms: 100, ids: ['n1', 'n2'], warnings: 0 },
    { how: inCall, ms: 300, ids: ['n1'], warnings: 0 },
  ])(
    '$how.name for $ms ms among $ids causes $warnings warnings in two snapshots',
    ({ how, ms, ids, warnings }) =>
      VirtualCluster.play(async (cluster) => {
        let blockedMs = 0;
        const clock = {
          ...cluster.clock,
          now: () => cluster.clock.now() + blockedMs,
          wall: () => cluster.clock.wall() + blockedMs,
        };
        const stateMachine = () => ({
          apply() {},
          query() {},
          restore() {},
          snapshot: () => how(() => (blockedMs += ms)),
        });
        await cluster.bootstrap(ids, () => ({
          stateMachine: stateMachine(),
          platform: { random: cluster.clientPlatform.random, clock },
        }));
        const [node] = cluster.nodes;
        const events = [];
        node.on('snapshot-blocked', (event) => events.push(event));
        for (let round = 0; round < 2; round += 1) {
          await cluster.settle();
          await cluster.leader.propose(1);
          await cluster.settle();
          await node.snapshot();
        }
        expect(events).toEqual(Array(warnings).fill({ forMs: ms }));
      }),
  );
});

it('snapshots that keep failing degrade the status, and nothing else, until one succeeds', () =>
  VirtualCluster.play(async (cluster) => {
    let isBroken = true;
    const snapshot = () => [Buffer.from(JSON.stringify(isBroken ? 1n : 1))];
    const stateMachine = { apply() {}, query() {}, restore() {}, snapshot };
    const { leader } = await cluster.bootstrap(['n1'], {
      stateMachine,
      snapshots: snapshotPolicy({ entries: 10 }),
    });
    leader.on('snapshot-failed', () => {});
    const problems = () => {
      const status = leader.status();
      const members = [{ id: 'n1', address: 'n1', membership: 'voter', status, error: null }];
      return diagnose({ leader: 'n1', reference: status, members }, 0).problems;
    };
    while (leader.metrics().raft_snapshots_failing < 2) await leader.propose(1);
    expect(problems()).toEqual([]);
    while (leader.metrics().raft_snapshots_failing < 3) await leader.propose(1);
    expect(problems()).toMatchObject([
      { kind: 'snapshots-failing', message: expect.stringContaining('BigInt') },
    ]);
    expect([leader.status().notReady, replicaProblemOf(leader.status())]).toEqual([null, null]);
    isBroken = false;
    await leader.snapshot();
    expect([problems(), leader.status().failedSnapshots]).toEqual([[], undefined]);
  }));
