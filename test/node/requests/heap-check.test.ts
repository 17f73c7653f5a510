import { cell, defineStateMachine, table } from 'kontiki';
import { connect } from 'kontiki/client';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { heapWithLimit } from '../../../lab/world/simulated/engine/heap.ts';
import { extensionIn } from '../../../src/node/peers/negotiation/extension-message.ts';
import { Negotiation } from '../../../src/node/peers/negotiation/negotiation.ts';
import { simulatedHeap } from '../../../src/platform/heap.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

const MIB = 2 ** 20;
/** Takes about this many MiB once decoded, and 9 bytes for each 12 KiB before. Its items are one object. */
const inputOf = (mib: number) => Array(Math.ceil(mib * 84)).fill({ 1023: 1 });
const outcomeOf = (call: Promise<unknown>) =>
  call.catch(({ name, reason, details }) => `${name} ${reason ?? details.reason}`);

const counting = (replicate: 'commands' | 'writes') => () =>
  defineStateMachine({
    replicate,
    tables: { calls: cell(0), rows: table((row) => row.id) },
    commands: {
      count: (db, _input: unknown) => db.calls.set(db.calls.get() + 1),
      store: (db, input: unknown) => db.rows.put({ id: 1, input }).id,
    },
    queries: {},
  }).create();
const handWritten = () => {
  let calls = 0;
  return { apply: () => ++calls, query: () => calls };
};
const count = (node, input: unknown = null) =>
  outcomeOf(node.propose([1, 'count', input], { forward: true }));

/** Runs a cluster that n1 leads. A member without a heap checks and reports nothing. */
function play(create, heapsMiB: readonly (number | null)[], script) {
  const cluster = new VirtualCluster(create);
  const usedBytes = { n1: 0, n2: 0, n3: 0 };
  const { clock, random } = cluster.clientPlatform;
  const optionsOf = (id: string, mib: number | null) => {
    const heap = mib && {
      ...heapWithLimit(mib * MIB),
      allocated: () => usedBytes[id],
      collect: () => usedBytes[id],
    };
    return { serveClients: true, platform: { clock, random: random.stream(id), [simulatedHeap]: heap } };
  };
  return cluster.play(async () => {
    await cluster.startAll((id) => optionsOf(id, heapsMiB[cluster.ids.indexOf(id)]));
    if (cluster.leader.id !== 'n1') await cluster.leader.transferLeadership('n1');
    await cluster.settle();
    const restart = (id: string, mib: number) =>
      cluster.start(id, optionsOf(id, mib)).then(() => cluster.settle());
    await script({ cluster, usedBytes, restart, leader: cluster.node('n1'), follower: cluster.node('n2') });
    await cluster.close();
  });
}

describe('a command that a follower could not decode', () => {
  it.each([
    ['a definition with replayed commands', counting('commands')],
    ['a hand-written state machine', handWritten],
  ])('fails alone with %s, and the others keep their order', (_, create) =>
    play(create, [512, 512, 40], async ({ leader, follower }) => {
      const inputs = [null, inputOf(30), inputOf(5), null];
      expect(await Promise.all(inputs.map((input) => count(leader, input)))).toEqual([
        1,
        'ProposalDropped too-large',
        2,
        3,
      ]);
      expect(await Promise.all(inputs.map((input) => count(follower, input)))).toEqual([
        4,
        'ProposalDropped too-large',
        5,
        6,
      ]);
    }),
  );

  it('passes if only the leader runs handlers', () =>
    play(counting('writes'), [512, 40, 40], async ({ leader }) => {
      expect(await count(leader, inputOf(30))).toBe(1);
    }));

  it('is judged by the heap with which the follower has last started', () =>
    play(handWritten, [512, 512, 512], async ({ leader, restart }) => {
      expect(await count(leader, inputOf(30))).toBe(1);
      await restart('n3', 40);
      expect(await count(leader, inputOf(30))).toBe('ProposalDropped too-large');
      await restart('n3', 512);
      expect(await count(leader, inputOf(30))).toBe(2);
    }));

  it('is refused even if the first query for the heaps is lost', () =>
    play(handWritten, [512, 512, 40], async ({ cluster, leader }) => {
      let losses = 4;
      cluster.fate = (message) => (extensionIn(message) !== null && losses-- > 0 ? 0 : undefined);
      expect(await count(leader, inputOf(30))).toBe('ProposalDropped too-large');
    }));

  it('reaches a client as too large, after one attempt', () =>
    play(handWritten, [512, 512, 40], async ({ cluster, leader }) => {
      const client = connect({ members: cluster.members, platform: cluster.clientPlatform });
      expect(await count(client)).toBe(1);
      const before = leader.metrics().raft_proposals_total;
      expect(await count(client, inputOf(30))).toBe('ProposalDropped too-large');
      expect(leader.metrics().raft_proposals_total - before).toBe(1);
      await client.close();
    }));

  it('has an unknown outcome as a retry, because the first attempt may have committed', () =>
    play(handWritten, [512, 512, 512], async ({ leader, restart }) => {
      const session = await leader.session();
      const command = inputOf(30);
      await session.propose(command);
      const aborted = new AbortController();
      const first = outcomeOf(session.propose(command, { signal: aborted.signal }));
      const { lastIndex } = leader.status();
      while (leader.status().lastIndex === lastIndex) await leader.read(null, { consistency: 'local' });
      aborted.abort();
      expect(await first).toBe('OutcomeUnknown aborted');
      await restart('n3', 40);
      expect(await outcomeOf(session.retry(command, { sequence: session.unanswered.at(-1) }))).toBe(
        'OutcomeUnknown retry-failed',
      );
    }));
});

it('a member that is down delays only the first large command, and a small one asks nothing', () =>
  play(handWritten, [512, 512, 512], async ({ cluster, leader, restart }) => {
    await restart('n3', 512);
    await cluster.stop('n3');
    const delayOf = async (input: unknown) => {
      const beganAt = cluster.clock.now();
      expect(await count(leader, input)).toBeTypeOf('number');
      return cluster.clock.now() - beganAt;
    };
    expect(await delayOf(inputOf(10))).toBeLessThan(10);
    expect(await delayOf(inputOf(20))).toBeLessThan(1000);
    expect(await delayOf(inputOf(20))).toBeLessThan(10);
  }));

describe('a row that a member could not decode', () => {
  const store = (node, input: unknown) => outcomeOf(node.propose([1, 'store', input]));

  it('fails on a leader that runs handlers alone, while a smaller or an ordinary row is stored', () =>
    play(counting('writes'), [2048, 2048, 128], async ({ leader }) => {
      expect(await store(leader, inputOf(20))).toBe(1);
      await expect(leader.propose([1, 'store', inputOf(30)])).rejects.toThrow(
        "more than 27 MiB of a member's heap",
      );
      expect(await store(leader, Array(100_000).fill([1, 2]))).toBe(1);
    }));

  it('is kept out of the log if every member runs the handler', () =>
    play(counting('commands'), [2048, 2048, 128], async ({ leader }) => {
      expect(await store(leader, inputOf(20))).toBe(1);
      expect(await store(leader, inputOf(30))).toBe('ProposalDropped too-large');
    }));
});

describe('a leader whose heap is nearly full', () => {
  it('refuses a large command as an overload until there is room, and takes smaller ones meanwhile', () =>
    play(counting('writes'), [100, 512, 512], async ({ follower, usedBytes }) => {
      usedBytes.n1 = 96 * MIB;
      const inputs = [inputOf(20), 'x'.repeat(1e6), null];
      expect(await Promise.all(inputs.map((input) => count(follower, input)))).toEqual([
        'Overloaded short-of-memory',
        1,
        2,
      ]);
      usedBytes.n1 = 70 * MIB;
      expect(await count(follower, inputOf(20))).toBe(3);
    }));
});

it('a follower that has no heap of its own gets the refusal of a single command too', () =>
  play(handWritten, [40, null, null], async ({ follower }) => {
    const outcomes = await Promise.all([null, inputOf(30), null].map((input) => count(follower, input)));
    expect(outcomes).toEqual([1, 'ProposalDropped too-large', 2]);
  }));

it('a follower that knows no such refusal, as one of 0.11.0 with a codec, gets an overload', () => {
  const { offer } = Negotiation.prototype;
  const spy = vi.spyOn(Negotiation.prototype, 'offer').mockImplementation(function (feature, range) {
    if (feature !== 'first-refused') offer.call(this, feature, range);
  });
  onTestFinished(() => spy.mockRestore());
  return play(handWritten, [40, null, null], async ({ follower }) => {
    const outcomes = await Promise.all([null, inputOf(30)].map((input) => count(follower, input)));
    expect(outcomes).toEqual([1, 'Overloaded uncommitted-bytes']);
  });
});
