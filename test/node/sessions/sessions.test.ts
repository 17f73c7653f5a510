import { describe, expect, it } from 'vitest';
import { encodeSessionRecord } from '../../../src/common/sessions/session-record.ts';
import { InvalidOptions, msgpackCodec, NotLeader, RaftNode, StateMachineFailed } from '../../../src/index.ts';
import { Applier } from '../../../src/node/apply/applier.ts';
import { PendingRequests } from '../../../src/node/base/pending-requests.ts';
import { AppliedSessions } from '../../../src/node/sessions/applied-sessions.ts';
import { snapshotPolicy } from '../../../src/node/snapshots/snapshot-policy.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { memoryNetwork } from '../../../src/transport/index.ts';
import { electedAmong } from '../../support/replicas.ts';
import { eventually, until } from '../../support/waiting.ts';
import { ManualClock } from '../manual-clock.ts';
import { digests, type Node, Nodes, next, Total } from '../nodes.ts';

const nodes = Nodes.perTest();

const alone = { id: 'n1', bootstrap: { members: [{ id: 'n1', address: 'n1' }] } };
const every = (entries: number, keepEntries = 2) => ({ snapshots: snapshotPolicy({ entries, keepEntries }) });
const ids = ['n1', 'n2', 'n3'];

function add(state: Buffer, amount: number): Buffer {
  state[0] = (state[0] ?? 0) + amount;
  return state;
}

describe('a client session, which deduplicates retried commands,', () => {
  it('answers a retry with the first result, and counts it', async () => {
    const stateMachine = new Total();
    const node = await nodes.openAlone({ stateMachine });
    const session = await node.session();
    expect(await session.propose(5)).toBe(5);
    const aborted = new AbortController();
    const lost = session.propose(7, { signal: aborted.signal });
    await until(() => node.status().lastIndex > node.status().commitIndex || stateMachine.total === 12);
    aborted.abort();
    await lost.catch(() => {});
    expect(await node.propose(100)).toBe(112);
    const other = await node.session({ resume: { ...session.token, unanswered: [2] } });
    expect(await other.retry(7)).toBe(12);
    expect([stateMachine.total, stateMachine.applied]).toEqual([112, 3]);
    expect(node.status().sessions).toBe(1);
    expect(node.metrics()).toMatchObject({
      raft_sessions: 1,
      raft_session_retries_answered_total: 1,
      raft_sessions_evicted_total: 0,
      raft_sessions_expired_total: 0,
    });
    await other.close();
    expect(node.status().sessions).toBe(0);
  });

  it('returns any result unchanged on the first attempt, but on a retry fails with `result-dropped` if the result cannot be encoded exactly', async () => {
    class Point {
      readonly x = 1;
    }
    const cycle: { self?: unknown } = {};
    cycle.self = cycle;
    const kept = [undefined, null, { at: [1n, new Date(5)] }, Buffer.from('bytes'), -0, 'text'];
    const lossyResults = [
      new Map([['a', 1]]),
      /(b)/.exec('abc'),
      Object.assign(new Error('no'), { code: 1 }),
    ];
    const results = [...kept, new Point(), ...lossyResults, cycle, Symbol('x')];
    const node = await RaftNode.open<number, unknown, never, never>({
      ...alone,
      storage: memoryStorage(),
      transport: memoryNetwork().transport('n1'),
      stateMachine: { apply: (which) => results[which], query: (query) => query },
    });
    try {
      const notKept: number[] = [];
      node.on('result-not-kept', ({ index }) => notKept.push(index));
      await node.waitForLeader();
      const session = await node.session();
      for (const [which, result] of results.entries()) {
        expect(await node.propose(which)).toStrictEqual(result);
        expect(await session.propose(which)).toStrictEqual(result);
        const resume = { ...session.token, unanswered: [session.lastSequence] };
        const again = (await node.session({ resume })).retry(which);
        if (which < kept.length) expect(await again).toStrictEqual(result);
        else if (result instanceof Point) expect(await again).toStrictEqual({ x: 1 });
        else await expect(again).rejects.toMatchObject({ reason: 'result-dropped', outcomeKnown: false });
      }
      // Only the first such result was reported, and the node is still running.
      expect(notKept).toHaveLength(1);
      expect(await node.propose(4)).toBe(-0);
    } finally {
      await node.close();
    }
  });

  it('returns a result that its codec cannot decode, while a retry fails with `result-dropped`', async () => {
    const node = await nodes.openAlone({
      resultCodec: {
        encode: (sum) => Buffer.from(`${sum}`),
        decode: () => {
          throw new Error('cannot read');
        },
      },
    });
    const session = await node.session();
    const { token } = session;
    expect(await session.propose(3)).toBe(3);
    const again = (await node.session({ resume: token })).propose(3);
    await expect(again).rejects.toMatchObject({
      reason: 'result-dropped',
      message: expect.stringMatching(/cannot read/),
    });
  });

  it.each(['the default codec', 'a codec that passes bytes through'])(
    'stores the first result unchanged even if the state machine or the caller mutates it, with %s',
    async (which) => {
      const state = Buffer.from([0]);
      const through = {
        encode: (result: { bytes: Uint8Array }) => result.bytes,
        decode: (bytes: Uint8Array) => ({ bytes }),
      };
      const node = await RaftNode.open<number, { bytes: Uint8Array }, never, never>({
        ...alone,
        storage: memoryStorage(),
        transport: memoryNetwork().transport('n1'),
        // The state machine keeps mutating the buffer that it returned.
        stateMachine: { apply: (amount) => ({ bytes: add(state, amount) }), query: (query) => query },
        ...(which === 'the default codec' ? {} : { resultCodec: through }),
      });
      try {
        await node.waitForLeader();
        const session = await node.session();
        const { token } = session;
        const first = await session.propose(3);
        expect([...first.bytes]).toEqual([3]);
        await node.propose(100);
        first.bytes[0] = 77;
        const again = await (await node.session({ resume: token })).propose(3);
        expect([...again.bytes]).toEqual([3]);
      } finally {
        await node.close();
      }
    },
  );

  it('assigns a sequence number even if the node is closed, so that the command is not mistaken for an earlier one', async () => {
    const node = await nodes.openAlone();
    const session = await node.session();
    await session.propose(1);
    await node.close();
    await expect(session.propose(2)).rejects.toMatchObject({ code: 'KONTIKI_CLOSED' });
    expect([session.lastSequence, session.unanswered]).toEqual([2, [2]]);
  });

  it('stores results with the configured resultCodec', async () => {
    const node = await nodes.openAlone({
      resultCodec: {
        encode: (sum) => Buffer.from(`sum ${sum}`),
        decode: (bytes) => Number(Buffer.from(bytes).toString().slice(4)),
      },
    });
    const session = await node.session();
    expect(await session.propose(41)).toBe(41);
    expect(node.metrics().raft_session_result_bytes).toBe('sum 41'.length);
  });

  it('allows concurrent commands up to the window size, and applies each once', async () => {
    const stateMachine = new Total();
    const node = await nodes.openAlone({ stateMachine, sessionWindow: 10 });
    const session = await node.session();
    const results = await Promise.allSettled(Array.from({ length: 11 }, () => session.propose(1)));
    expect(results.map(({ status }) => status)).toEqual([...Array(10).fill('fulfilled'), 'rejected']);
    expect(results[10]).toMatchObject({ reason: { code: 'KONTIKI_OVERLOADED', reason: 'session-window' } });
    expect(stateMachine.total).toBe(10);
  });

  it('can be opened and used on the leader only', async () => {
    const { leader, followers } = await nodes.bootstrap(ids);
    const session = await leader.session();
    const [follower] = followers;
    if (follower === undefined) throw new Error('no follower');
    await expect(follower.session()).rejects.toBeInstanceOf(NotLeader);
    const onFollower = await follower.session({ resume: session.token });
    await expect(onFollower.propose(1)).rejects.toMatchObject({ leader: { id: leader.id } });
    await expect(leader.session({ resume: { id: 'x' } as never })).rejects.toThrow(RangeError);
    await leader.close();
    await expect(leader.session()).rejects.toMatchObject({ code: 'KONTIKI_CLOSED' });
    await expect(session.propose(1)).rejects.toMatchObject({ code: 'KONTIKI_CLOSED' });
  });

  it('stops the replica if the state machine throws, as a plain command does', async () => {
    const node = await nodes.openAlone({
      stateMachine: {
        apply: (amount: number) => {
          if (amount === 13) throw new Error('unlucky');
          return Promise.resolve(amount);
        },
        query: () => 0,
      },
    });
    const session = await node.session();
    expect(await session.propose(12)).toBe(12);
    const stopped = next(node, 'stopped');
    await expect(session.propose(13)).rejects.toMatchObject({ outcomeKnown: false });
    expect((await stopped).error).toBeInstanceOf(StateMachineFailed);
    expect((await stopped).error?.message).toMatch(/unlucky/);
  });
});

describe('invalid or unsupported client-session entries in the log', () => {
  function applier() {
    const outcomes: unknown[] = [];
    const instance = new Applier<number, unknown>(
      { apply: (n) => n },
      msgpackCodec(),
      new PendingRequests(),
      new AppliedSessions(msgpackCodec(), () => {}),
      new ManualClock(),
      (_entry, outcome) => outcomes.push(outcome),
    );
    return { instance, outcomes };
  }
  const session = (index: number, payload: Uint8Array) =>
    ({ kind: 'session', index, term: 1, payload }) as const;

  it('are refused if malformed, and later entries are still applied', () => {
    const { instance, outcomes } = applier();
    instance.apply([
      session(1, new Uint8Array(0)),
      session(2, Buffer.from([1, 99])),
      session(3, encodeSessionRecord({ kind: 'time' }, 5)),
    ]);
    expect(outcomes).toMatchObject([
      { kind: 'refused', reason: 'malformed' },
      { kind: 'refused', reason: 'malformed' },
      { kind: 'timed' },
    ]);
    expect(instance.appliedIndex).toBe(3);
  });

  it('stop the replica before it can diverge if they have a later version', () => {
    const { instance } = applier();
    expect(() => instance.apply([session(1, Buffer.from([3, 0]))])).toThrow(/entry has version 3.*upgrade/);
    expect(instance.appliedIndex).toBe(0);
  });

  it('fail the state machine if their command cannot be decoded, as outside a session', () => {
    const { instance } = applier();
    const limits = { timeoutMs: 9, window: 1, sessionsMax: 1, resultBytesMax: 9, timeStepMaxMs: 1 };
    const salt = '0'.repeat(16);
    instance.apply([session(1, encodeSessionRecord({ kind: 'open', salt, ...limits }, 0))]);
    const garbage = encodeSessionRecord(
      {
        kind: 'command',
        id: { index: 1, salt },
        sequence: 1,
        lowestUnanswered: 1,
        command: new Uint8Array([0xdb, 0x00]),
      },
      0,
    );
    expect(() => instance.apply([session(2, garbage)])).toThrow(StateMachineFailed);
  });
});

describe('replicas with different session options', () => {
  it('reach byte-identical state, because the limits in effect are recorded in the log', async () => {
    const { nodes: all, leader } = await nodes.bootstrap(ids, (id) => ({
      sessionsMax: id === 'n1' ? 1 : id === 'n2' ? 2 : 50,
      sessionWindow: id === 'n1' ? 1 : id === 'n2' ? 5 : 50,
      sessionResultBytesMax: id === 'n1' ? 1 : id === 'n2' ? 4 : 1_000,
      sessionTimeoutMs: id === 'n1' ? 400_000 : id === 'n2' ? 4_000_000 : 40_000_000,
      // These steps are long enough that no timestamp entry is appended while the states are compared.
      sessionTimeStepMaxMs: id === 'n1' ? 100_000 : id === 'n2' ? 200_000 : 300_000,
    }));
    for (let i = 0; i < 5; i += 1) {
      const session = await leader.session();
      for (let j = 0; j < 5; j += 1) await session.propose(j).catch(() => {});
      await session.close().catch(() => {});
      const leftOpen = await leader.session();
      await leftOpen.propose(1_000_000).catch(() => {});
      await leftOpen.propose(1_000_000).catch(() => {});
    }
    // The states also stay identical under another leader.
    await leader.close();
    const remaining = all.filter((node) => node !== leader);
    const successor = await electedAmong(remaining);
    const session = await eventually(() => successor.session().catch(() => undefined) as never);
    await (session as Awaited<ReturnType<Node['session']>>).propose(7).catch(() => {});
    expect((await digests(remaining)).size).toBe(1);
    expect(new Set(remaining.map((node) => node.status().sessions)).size).toBe(1);
    expect(successor.status().sessions).toBeGreaterThan(0);
  });
});

describe('opening a node', () => {
  it('reports all invalid session settings in one error', async () => {
    const opening = nodes.open({
      ...alone,
      sessionsMax: 0,
      sessionWindow: -1,
      sessionTimeoutMs: 1.5,
      resultCodec: {} as never,
    });
    const error = await opening.catch((e: unknown) => e);
    expect(error).toBeInstanceOf(InvalidOptions);
    expect((error as InvalidOptions).problems).toEqual([
      'resultCodec: expected an object with encode(), decode()',
      'sessionTimeoutMs: 1.5 is not a positive integer',
      'sessionsMax: 0 is not a positive integer',
      'sessionWindow: -1 is not a positive integer',
    ]);
  });

  it.each([
    [{ sessionTimeStepMaxMs: 26, sessionTimeoutMs: 100 }, /more than a quarter of sessionTimeoutMs \(100\)/],
    [{ sessionTimeStepMaxMs: 900_001 }, /more than a quarter/],
    [{ sessionTimeoutMs: 3 }, /sessionTimeoutMs: 3 is less than 4/],
    [{ sessionWindow: 65_537 }, /sessionWindow: 65537 is more than 65536/],
  ])('refuses an invalid session setting: %o', async (settings, message) => {
    await expect(nodes.open({ ...alone, ...settings })).rejects.toThrow(message);
  });

  it('accepts session settings that are exactly at their limits', async () => {
    const settings = { sessionTimeStepMaxMs: 25, sessionTimeoutMs: 100, sessionWindow: 65_536 };
    const node = await nodes.openAlone({ ...settings });
    expect((await node.session()).window).toBe(65_536);
  });

  it.each([
    [4, 9, 'other-format', /session table has version 9/],
    [0, 0, 'other-format', /does not begin with a session table/],
    [12, 0xff, 'damaged', /its declared length is/],
  ] as const)(
    'refuses a snapshot whose session table header is corrupt (byte %i changed to %i)',
    async (at, to, reason, message) => {
      const storage = memoryStorage();
      const before = await nodes.openAlone({ storage });
      await before.propose(5);
      const meta = await before.snapshot();
      await before.close();
      if (meta === null) throw new Error('no snapshot');
      const instance = await storage.open({ id: 'n1' });
      const bytes = Buffer.from(
        await instance.snapshots('default').read(meta, { offset: 0, length: meta.size }),
      );
      bytes[at] = to;
      // Store the bytes as a later snapshot, so that its digest matches the modified content.
      await instance.snapshots('default').write({ ...meta, index: meta.index + 1 }, [bytes]);
      await instance.close();
      await expect(nodes.open({ ...alone, storage })).rejects.toMatchObject({
        reason,
        message: expect.stringMatching(message),
      });
    },
  );
});

describe('snapshots of a replica that has client sessions', () => {
  it('that contain sessions are byte-identical on every replica', async () => {
    const { nodes: all, leader } = await nodes.bootstrap(ids);
    for (let i = 0; i < 5; i += 1) {
      const session = await leader.session();
      await Promise.all(Array.from({ length: 7 }, (_, n) => session.propose(n)));
    }
    expect((await digests(all)).size).toBe(1);
  });

  it("stream exactly the user's bytes to restore(), in bounded chunks", async () => {
    // The state is far larger than the largest chunk allowed.
    const chunk = Buffer.alloc(64 * 1024, 7);
    let held = 0;
    let largestChunk = 0;
    let restored = 0;
    const stateMachine = {
      apply: (n: number) => n,
      query: () => 0,
      *snapshot() {
        for (let i = 0; i < 300; i += 1) yield chunk;
      },
      async restore(chunks: AsyncIterable<Uint8Array>) {
        for await (const one of chunks) {
          held = one.length;
          if (held > largestChunk) largestChunk = held;
          restored += one.length;
          if (one.some((byte) => byte !== 7))
            throw new Error('restore() received bytes that snapshot() did not produce');
        }
      },
    };
    const storage = memoryStorage();
    const before = await nodes.openAlone({ storage, stateMachine });
    const session = await before.session();
    await session.propose(3);
    await before.snapshot();
    await before.close();
    const after = await nodes.open({ ...alone, storage, stateMachine: { ...stateMachine } });
    expect(restored).toBe(300 * chunk.length);
    expect(largestChunk).toBeLessThanOrEqual(256 * 1024);
    expect(after.status().sessions).toBe(1);
  });
});

describe('a follower that caught up from a snapshot', () => {
  it('answers a retry with the first result once it is the leader', async () => {
    const storages = new Map(ids.map((id) => [id, memoryStorage()]));
    const machines = new Map(ids.map((id) => [id, new Total()]));
    const options = (id: string) => ({
      ...every(10),
      storage: storages.get(id) ?? memoryStorage(),
      stateMachine: machines.get(id) ?? new Total(),
    });
    const { leader, followers } = await nodes.bootstrap(ids, options);
    const [away] = followers;
    if (away === undefined) throw new Error('no follower');
    await away.close();
    const session = await leader.session();
    expect(await session.propose(5)).toBe(5);
    const token = { ...session.token, unanswered: [1] };
    for (let i = 0; i < 40; i += 1) await leader.propose(1);
    await until(() => leader.status().floorIndex > 20);

    const members = ids.map((id) => ({ id, address: id }));
    const fresh = new Total();
    const restarted = await nodes.open({
      id: away.id,
      bootstrap: { members },
      ...options(away.id),
      stateMachine: fresh,
    });
    await until(() => restarted.status().appliedIndex === leader.status().appliedIndex);
    expect([fresh.restored, restarted.status().sessions]).toEqual([1, 1]);
    await leader.transferLeadership(restarted.id);
    await until(() => restarted.status().role === 'leader');
    const resumed = await restarted.session({ resume: token });
    expect(await resumed.retry(5)).toBe(5);
    expect(await restarted.read('total')).toBe(45);
  });
});
