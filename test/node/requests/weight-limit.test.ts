import { cell, defineStateMachine, stream, table } from 'kontiki';
import { connect } from 'kontiki/client';
import { Coordinator, coordination } from 'kontiki/coordination';
import { describe, expect, it } from 'vitest';
import { heapWithLimit } from '../../../lab/worlds/world/simulated/engine/heap.ts';
import { simulatedHeap } from '../../../src/platform/heap.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

const MIB = 2 ** 20;
/** Weighs about this many MiB, and has 13 KiB for each of them. */
const inputOf = (mib: number) => Array(Math.ceil(mib * 4500)).fill({});
const outcomeOf = (call: Promise<unknown>) =>
  call.catch(({ name, reason, details }) => `${name} ${reason ?? details.reason}`);

let filled = 0;
const definitionOf = (replicate: 'commands' | 'writes') =>
  defineStateMachine({
    replicate,
    tables: { calls: cell(0), rows: table((row) => row.id) },
    events: { seen: stream() },
    commands: {
      count: (db, _input: unknown) => db.calls.set(db.calls.get() + 1),
      store: (db, input: unknown) => db.rows.put({ id: 1, input }).id,
      grow: (db, mib: number) => db.rows.put({ id: 1, input: inputOf(mib) }).id,
      emit: (_db, mib: number, { emit }) => emit('seen', inputOf(mib)),
      answer: (_db, mib: number) => inputOf(mib),
      fill(db, count: number) {
        for (filled = 0; filled < count; filled += 1) db.rows.put({ id: filled });
        return db.rows.size;
      },
      ignoreFailure(db, mib: number) {
        db.calls.set(1);
        try {
          db.rows.put({ id: 1, input: inputOf(mib) });
        } catch {}
      },
    },
    queries: { rows: (db, _input: unknown) => db.rows.size + db.calls.get() },
  });
const counting = (replicate: 'commands' | 'writes') => () => definitionOf(replicate).create();
const handWritten = () => {
  let calls = 0;
  return { apply: () => ++calls, query: () => calls };
};
const count = (node, input: unknown = null) =>
  outcomeOf(node.propose([1, 'count', input], { forward: true }));

/** Runs a cluster that n1 leads. A member without a heap checks and reports nothing. */
function play(create, heapsMiB: readonly (number | null)[], script, options = {}) {
  const cluster = new VirtualCluster(create);
  const { clock, random } = cluster.clientPlatform;
  const optionsOf = (id: string, mib: number | null) => {
    const heap = mib && heapWithLimit(mib * MIB);
    return {
      ...options,
      serveClients: true,
      platform: { clock, random: random.stream(id), [simulatedHeap]: heap },
    };
  };
  return cluster.play(async () => {
    await cluster.startAll((id) => optionsOf(id, heapsMiB[cluster.ids.indexOf(id)]));
    if (cluster.leader.id !== 'n1') await cluster.leader.transferLeadership('n1');
    await cluster.settle();
    const restart = (id: string, mib: number) =>
      cluster.start(id, optionsOf(id, mib)).then(() => cluster.settle());
    await script({ cluster, restart, leader: cluster.node('n1'), follower: cluster.node('n2') });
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

  it('names both figures and the smallest member, as the status does', () =>
    play(handWritten, [512, 512, 40], async ({ leader, follower }) => {
      await expect(leader.propose(inputOf(30))).rejects.toThrow(
        /weighs 31320096 bytes in memory, more than requestWeightMax \(10485760\), .* heap of n3/,
      );
      expect([leader, follower].map((node) => node.status().requestWeightMax)).toEqual([10 * MIB, 128 * MIB]);
    }));

  it('passes if the option allows it', () =>
    play(
      handWritten,
      [512, 512, 40],
      async ({ leader }) => {
        expect([await count(leader, inputOf(30)), await count(leader, inputOf(40))]).toEqual([
          1,
          'ProposalDropped too-large',
        ]);
      },
      { requestWeightMax: 35 * MIB },
    ));

  it('passes once the small member has been removed', () =>
    play(handWritten, [512, 512, 40], async ({ leader }) => {
      expect(await count(leader, inputOf(30))).toBe('ProposalDropped too-large');
      await leader.changeMembership({ remove: ['n3'] });
      expect(await count(leader, inputOf(30))).toBe(1);
    }));

  it('is refused by a new leader too', () =>
    play(handWritten, [512, 512, 40], async ({ leader, follower }) => {
      await leader.transferLeadership('n2');
      expect(await count(follower, inputOf(30))).toBe('ProposalDropped too-large');
    }));

  it('frees its place in a session, and its number is not used again', () =>
    play(handWritten, [512, 512, 40], async ({ follower }) => {
      const session = await follower.session({ forward: true });
      expect(await outcomeOf(session.propose(inputOf(30), { forward: true }))).toBe(
        'ProposalDropped too-large',
      );
      expect(session.unanswered).toEqual([]);
      expect([await session.propose(null, { forward: true }), session.lastSequence]).toEqual([1, 2]);
    }));

  it('is still applied by a member that restarts with a smaller heap', () =>
    play(handWritten, [512, 512, 512], async ({ cluster, leader, restart }) => {
      expect(await count(leader, inputOf(30))).toBe(1);
      await restart('n3', 40);
      expect(await cluster.node('n3').read(null)).toBe(1);
    }));

  it('is judged by the heap with which the follower has last started', () =>
    play(handWritten, [512, 512, 512], async ({ leader, restart }) => {
      expect(await count(leader, inputOf(30))).toBe(1);
      await restart('n3', 40);
      expect(await count(leader, inputOf(30))).toBe('ProposalDropped too-large');
      await restart('n3', 512);
      expect(await count(leader, inputOf(30))).toBe(2);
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

it('a member that is down delays no command', () =>
  play(handWritten, [512, 512, 512], async ({ cluster, leader, restart }) => {
    await restart('n3', 512);
    await cluster.stop('n3');
    const beganAt = cluster.clock.now();
    expect(await count(leader, inputOf(20))).toBe(1);
    expect(cluster.clock.now() - beganAt).toBeLessThan(10);
  }));

describe('a handler that only the leader runs', () => {
  const api = (node) => definitionOf('writes').bind(node);

  it.each(['grow', 'emit', 'answer'])('fails if it would %s too much, and otherwise passes', (name) =>
    play(counting('writes'), [512, 512, 40], async ({ leader }) => {
      expect(await outcomeOf(api(leader)[name](11))).toBe('CommandFailed too-large');
      await api(leader)[name](9);
    }),
  );

  it('fails as soon as its writes pass the limit, and leaves nothing', () =>
    play(counting('writes'), [512, 512, 40], async ({ leader }) => {
      expect(await outcomeOf(api(leader).fill(1e6))).toBe('CommandFailed too-large');
      expect([filled < 30_000, await api(leader).rows(null)]).toEqual([true, 0]);
      expect(await api(leader).fill(15_000)).toBe(15_000);
    }));

  it('fails even if it catches the error', () =>
    play(counting('writes'), [512, 512, 40], async ({ leader }) => {
      expect(await outcomeOf(api(leader).ignoreFailure(11))).toBe('CommandFailed too-large');
      expect(await api(leader).rows(null)).toBe(0);
    }));
});

it('a replayed handler is not limited', () =>
  play(counting('commands'), [40, 40, 40], async ({ leader }) => {
    const api = definitionOf('commands').bind(leader);
    expect([await api.grow(11), await api.fill(30_000)]).toEqual([1, 30_000]);
  }));

it("a member's own call is refused before its input is copied", () =>
  play(counting('writes'), [40, 40, 40], async ({ leader }) => {
    const api = definitionOf('writes').bind(leader);
    // A copy would refuse the function.
    const input = [...inputOf(11), () => {}];
    expect([await outcomeOf(api.count(input)), await outcomeOf(api.rows(input))]).toEqual([
      'ProposalDropped too-large',
      'ReadFailed too-large',
    ]);
  }));

it('the value of a key is weighed, although no member decodes it', () =>
  play(
    () => coordination({ platform: { [simulatedHeap]: heapWithLimit(40 * MIB) } }).stateMachine,
    [40, 40, 40],
    async ({ cluster, leader }) => {
      const coordinator = new Coordinator(leader, { platform: cluster.clientPlatform });
      const { kv } = coordinator;
      await expect(kv.put('a', inputOf(11))).rejects.toMatchObject({ reason: 'too-large' });
      await kv.put('a', inputOf(9));
      expect((await kv.get('a')).value).toHaveLength(inputOf(9).length);
      await coordinator.close();
    },
  ));

it('a leader weighs the values that a follower with a larger heap forwards', () =>
  play(
    () => coordination({ platform: { [simulatedHeap]: heapWithLimit(512 * MIB) } }).stateMachine,
    [512, 512, 40],
    async ({ cluster, follower }) => {
      const coordinator = new Coordinator(follower, { platform: cluster.clientPlatform });
      const { kv } = coordinator;
      const inTransaction = (mib: number) => kv.transaction({ success: [{ put: 'b', value: inputOf(mib) }] });
      await expect(kv.put('a', inputOf(11))).rejects.toMatchObject({ reason: 'too-large' });
      await expect(inTransaction(11)).rejects.toMatchObject({ reason: 'too-large' });
      await Promise.all([kv.put('a', inputOf(9)), kv.put('c', inputOf(9)), inTransaction(9)]);
      await coordinator.close();
    },
  ));

it("a member's own call is not refused for fields that are undefined, because they are not sent", () =>
  play(counting('writes'), [40, 40, 40], async ({ leader }) => {
    const input = Array(20_000).fill({ a: undefined, b: undefined, c: undefined });
    expect(await outcomeOf(definitionOf('writes').bind(leader).count(input))).toBe(1);
  }));

it('a heavy query that its client has given up counts until it ends, and a light one does not', () => {
  const running: (() => void)[] = [];
  const query = (input: unknown) => input && new Promise<void>((resolve) => running.push(resolve));
  return play(
    () => ({ apply() {}, query }),
    [40, 40, 40],
    async ({ cluster }) => {
      const client = connect({ members: cluster.members.slice(0, 1), platform: cluster.clientPlatform });
      const read = (mib: number) => outcomeOf(client.read(inputOf(mib), { timeoutMs: 50 }));
      // These long polls together outweigh the limit.
      for (let round = 0; round < 3; round += 1) {
        const outcomes = await Promise.all(Array.from({ length: 40 }, () => read(0.1)));
        expect(new Set(outcomes)).toEqual(new Set(['ReadFailed timed-out']));
        await cluster.settle();
      }
      for (let round = 0; round < 2; round += 1) {
        expect(await read(6)).toBe('ReadFailed timed-out');
        await cluster.settle();
        expect(await read(6)).toBe('Overloaded short-of-memory');
        expect(await client.read(null)).toBeNull();
        running.at(-1)?.();
      }
      await client.close();
    },
  );
});

it('queries that run together are limited by their sum', () => {
  const running: (() => void)[] = [];
  const create = () => ({ apply() {}, query: () => new Promise<void>((resolve) => running.push(resolve)) });
  return play(create, [40, 40, 40], async ({ cluster }) => {
    const client = connect({ members: cluster.members.slice(0, 1), platform: cluster.clientPlatform });
    expect(await outcomeOf(client.read(inputOf(11)))).toBe('ReadFailed too-large');
    for (let round = 0; round < 2; round += 1) {
      const reads = [4, 4].map((mib) => client.read(inputOf(mib)));
      await cluster.until(() => running.length === 2);
      expect(await outcomeOf(client.read(inputOf(4)))).toBe('Overloaded short-of-memory');
      for (const finish of running.splice(0)) finish();
      await Promise.all(reads);
    }
    await client.close();
  });
});

it('a follower that has no heap of its own gets the refusal of a single command too', () =>
  play(handWritten, [40, null, null], async ({ follower }) => {
    const outcomes = await Promise.all([null, inputOf(30), null].map((input) => count(follower, input)));
    expect(outcomes).toEqual([1, 'ProposalDropped too-large', 2]);
  }));
