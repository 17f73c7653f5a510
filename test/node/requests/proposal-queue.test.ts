import { describe, expect, it } from 'vitest';
import { NotLeader, OutcomeUnknown, Overloaded, ProposalDropped } from '../../../src/common/errors.ts';
import { Instruments } from '../../../src/node/base/instruments.ts';
import { PendingRequests } from '../../../src/node/base/pending-requests.ts';
import { type ProposalLimits, ProposalQueue } from '../../../src/node/proposals/proposal-queue.ts';
import type { Proposal, ProposeResult } from '../../../src/raft/raft.ts';
import { ManualClock } from '../manual-clock.ts';

const bytes = (n: number): Uint8Array => new Uint8Array([n]);

/** The in-memory size of an entry, excluding its command. */
const entryBytes = 464;

function setUp(pendingMax = 10, limits: Partial<ProposalLimits> = {}) {
  const clock = new ManualClock();
  const pending = new PendingRequests();
  const queue = new ProposalQueue<Uint8Array, string>(
    {
      clock,
      pending,
      applier: { appliedIndex: 0, midCommand: false },
      instruments: new Instruments({ id: 'n1', group: 'default' }, clock),
      replica: { running: null, refuseWhenStopped() {}, wake() {} },
    },
    {
      timeoutMs: 100,
      pendingMax,
      commandBytesMax: 50,
      queuedBytesMax: 10,
      batchBytesMax: 2 * entryBytes + 4,
      ...limits,
    },
    { encode: (command) => command, decode: (payload) => payload },
  );
  const batches: (readonly Proposal[])[] = [];
  const leader = { known: null as { id: string; address: string } | null };
  let next = 1;
  /**
   * Flushes the queue into a fake core, which refuses with `refuse`. For `overloaded`, it first accepts
   * `takes` batches.
   */
  const flush = (refuse?: 'not-leader' | 'overloaded' | 'transferring-leadership', takes = 0): void =>
    queue.flush(
      (batch): ProposeResult => {
        if (refuse === 'not-leader' || refuse === 'transferring-leadership') {
          return { accepted: false, reason: refuse };
        }
        if (refuse === 'overloaded' && batches.length >= takes) {
          return { accepted: false, reason: refuse, bound: 'uncommitted-bytes' };
        }
        batches.push(batch);
        const from = next;
        next += batch.length;
        return { accepted: true, term: 1, from };
      },
      () => leader.known,
    );
  const apply = (index: number, result?: string): void =>
    pending.onApplied({ kind: 'noop', index, term: 1 }, result);
  return { clock, queue, batches, flush, apply, leader };
}

describe('the proposals of one event-loop turn', () => {
  it('become one batch, in order', async () => {
    const { queue, batches, flush, apply } = setUp();
    const first = queue.propose(bytes(1), {});
    const second = queue.propose(bytes(2), {});
    flush();
    expect(batches).toEqual([
      [
        { kind: 'command', payload: bytes(1) },
        { kind: 'command', payload: bytes(2) },
      ],
    ]);
    apply(1, 'one');
    apply(2, 'two');
    expect(await Promise.all([first, second])).toEqual(['one', 'two']);
    expect(queue.unsettled).toBe(0);
  });

  it('are split into batches by their in-memory size, even when the commands are tiny', () => {
    const { queue, batches, flush } = setUp();
    for (const n of [1, 2, 3, 4, 5]) queue.propose(bytes(n), {}).catch(() => {});
    flush();
    expect(batches.map((batch) => batch.length)).toEqual([2, 2, 1]);
  });

  it('all fail when the core refuses their batch', async () => {
    const { queue, flush } = setUp();
    const proposals = [queue.propose(bytes(1), {}), queue.propose(bytes(2), {})];
    flush('not-leader');
    for (const proposal of proposals) await expect(proposal).rejects.toBeInstanceOf(NotLeader);
  });

  it('stay queued during a leadership transfer, and go first after it', async () => {
    const { queue, batches, flush, apply } = setUp();
    const early = queue.propose(bytes(1), {});
    flush('transferring-leadership');
    expect(queue.queued.length).toBeGreaterThan(0);
    const late = queue.propose(bytes(2), {});
    flush();
    expect(batches).toMatchObject([[{ payload: bytes(1) }, { payload: bytes(2) }]]);
    apply(1, 'one');
    apply(2, 'two');
    expect(await Promise.all([early, late])).toEqual(['one', 'two']);
  });

  it('stay queued without a leader only with whenNoLeader: wait, and are proposed once this replica leads', async () => {
    const { queue, batches, flush, apply } = setUp();
    const hasty = queue.propose(bytes(1), {});
    const patient = queue.propose(bytes(2), { whenNoLeader: 'wait' });
    flush('not-leader');
    await expect(hasty).rejects.toBeInstanceOf(NotLeader);
    queue.refuseQueued();
    expect(queue.queued.length).toBeGreaterThan(0);
    flush();
    expect(batches).toMatchObject([[{ payload: bytes(2) }]]);
    apply(1, 'one');
    expect(await patient).toBe('one');
  });

  it('that wait for a leader fail with NotLeader once another replica leads, or are dropped on timeout', async () => {
    const { clock, queue, flush, leader } = setUp();
    const first = queue.propose(bytes(1), { whenNoLeader: 'wait' });
    flush('not-leader');
    leader.known = { id: 'n2', address: 'n2:1' };
    flush('not-leader');
    await expect(first).rejects.toMatchObject({ code: 'KONTIKI_NOT_LEADER', leader: leader.known });
    leader.known = null;
    const second = queue.propose(bytes(2), { whenNoLeader: 'wait' });
    flush('not-leader');
    clock.advance(100);
    await expect(second).rejects.toBeInstanceOf(ProposalDropped);
    await expect(queue.propose(bytes(3), { whenNoLeader: 'never' as 'wait' })).rejects.toThrow(
      /"fail" or "wait"/,
    );
    expect(queue.unsettled).toBe(0);
  });

  it('are dropped without being proposed if they time out during a leadership transfer', async () => {
    const { clock, queue, flush, batches } = setUp();
    const proposal = queue.propose(bytes(1), {});
    flush('transferring-leadership');
    clock.advance(100);
    await expect(proposal).rejects.toBeInstanceOf(ProposalDropped);
    flush();
    expect(batches).toEqual([]);
  });

  it('are refused beyond the pending limit, and accepted again once some have settled', async () => {
    const { queue, flush, apply } = setUp(2);
    const taken = [queue.propose(bytes(1), {}), queue.propose(bytes(2), {})];
    await expect(queue.propose(bytes(3), {})).rejects.toBeInstanceOf(Overloaded);
    flush();
    apply(1, 'one');
    apply(2, 'two');
    await Promise.all(taken);
    const again = queue.propose(bytes(4), {});
    flush();
    apply(3, 'three');
    expect(await again).toBe('three');
  });
});

describe('an exception in the Raft core', () => {
  it('immediately fails the proposals that were being passed to the core with OutcomeUnknown', async () => {
    const { queue } = setUp();
    const proposal = queue.propose(bytes(1), {});
    const broken = (): never => {
      throw new Error('broken');
    };
    expect(() => queue.flush(broken, () => new Error('refused'))).toThrow('broken');
    await expect(proposal).rejects.toMatchObject({
      code: 'KONTIKI_OUTCOME_UNKNOWN',
      cause: { message: 'broken' },
    });
    expect(queue.unsettled).toBe(0);
  });
});

describe('proposal timeouts and aborts', () => {
  it('a proposal that times out before it is appended is dropped and never proposed', async () => {
    const { clock, queue, batches, flush } = setUp();
    const proposal = queue.propose(bytes(1), { timeoutMs: 5 });
    clock.advance(5);
    await expect(proposal).rejects.toBeInstanceOf(ProposalDropped);
    flush();
    expect(batches).toEqual([]);
  });

  it('a proposal that times out after it is appended has an unknown outcome', async () => {
    const { clock, queue, flush } = setUp();
    const proposal = queue.propose(bytes(1), {});
    flush();
    clock.advance(99);
    expect(queue.unsettled).toBe(1);
    clock.advance(1);
    await expect(proposal).rejects.toBeInstanceOf(OutcomeUnknown);
  });

  it('an aborted proposal fails like one that timed out, with the abort reason as the cause', async () => {
    const { queue, flush } = setUp();
    const controller = new AbortController();
    const proposal = queue.propose(bytes(1), { signal: controller.signal });
    flush();
    controller.abort(new Error('changed my mind'));
    await expect(proposal).rejects.toMatchObject({
      code: 'KONTIKI_OUTCOME_UNKNOWN',
      cause: { message: 'changed my mind' },
    });
    await expect(queue.propose(bytes(2), { signal: controller.signal })).rejects.toBeInstanceOf(
      ProposalDropped,
    );
  });

  it('no timer remains once the node has stopped', async () => {
    const { clock, queue, flush, apply } = setUp();
    const [first, second] = [queue.propose(bytes(1), {}), queue.propose(bytes(2), { timeoutMs: 50 })];
    expect(clock.timersSet).toBe(2);
    flush();
    apply(1, 'one');
    apply(2, 'two');
    await Promise.all([first, second]);
    expect(clock.timersSet).toBe(1);
    queue.failQueued(new NotLeader(null));
    expect(clock.timersSet).toBe(0);
  });

  it('the timeout must be a positive, finite number', async () => {
    const { queue } = setUp();
    for (const timeoutMs of [0, -1, Number.NaN, Number.POSITIVE_INFINITY]) {
      await expect(queue.propose(bytes(1), { timeoutMs })).rejects.toThrow(
        /timeoutMs: expected a positive number/,
      );
    }
  });
});

describe('a burst of proposals', () => {
  const outcome = (promise: Promise<string>): Promise<string> =>
    promise.then(
      (value) => value,
      (error: unknown) => (error instanceof Overloaded ? error.reason : String(error)),
    );

  it('is passed to the core in several batches', () => {
    const { queue, batches, flush } = setUp();
    for (const size of [3, 1, 2, 3]) queue.propose(new Uint8Array(size), {}).catch(() => {});
    flush();
    const shape = batches.map((batch) =>
      batch.map((one) => (one.kind === 'noop' ? 'noop' : one.payload.length)),
    );
    expect(shape).toEqual([[3, 1], [2], [3]]);
  });

  it('that overloads the core has its first proposals accepted and the rest refused', async () => {
    const { queue, batches, flush, apply } = setUp();
    const outcomes = [3, 1, 2, 3].map((size) => outcome(queue.propose(new Uint8Array(size), {})));
    flush('overloaded', 1);
    expect(batches).toHaveLength(1);
    apply(1, 'first');
    apply(2, 'second');
    expect(await Promise.all(outcomes)).toEqual([
      'first',
      'second',
      'uncommitted-bytes',
      'uncommitted-bytes',
    ]);
  });

  it("is refused beyond the queue's byte limit, although a single command always fits", async () => {
    const { queue, batches, flush } = setUp();
    outcome(queue.propose(new Uint8Array(50), {}));
    expect(await outcome(queue.propose(new Uint8Array(1), {}))).toBe('queued-bytes');
    flush();
    for (const size of [4, 6]) outcome(queue.propose(new Uint8Array(size), {}));
    expect(await outcome(queue.propose(new Uint8Array(1), {}))).toBe('queued-bytes');
    queue.failQueued(new NotLeader(null));
    void queue.propose(new Uint8Array(10), {});
    flush();
    expect(batches.flat().map((one) => (one.kind === 'noop' ? 0 : one.payload.length))).toEqual([50, 10]);
  });

  it("counts towards the queue's byte limit for as long as a leadership transfer keeps it queued", async () => {
    const { queue, batches, flush } = setUp();
    for (const size of [4, 6]) outcome(queue.propose(new Uint8Array(size), {}));
    flush('transferring-leadership');
    expect(await outcome(queue.propose(new Uint8Array(1), {}))).toBe('queued-bytes');
    flush();
    expect(batches).toHaveLength(2);
    outcome(queue.propose(new Uint8Array(10), {}));
    flush();
    expect(batches).toHaveLength(3);
  });

  it('that timed out counts towards the pending limit until its entries are applied', async () => {
    const { queue, flush, clock, apply } = setUp(3);
    const given = [1, 2, 3].map(() => outcome(queue.propose(bytes(1), {})));
    flush();
    clock.advance(100);
    expect(await Promise.all(given)).toEqual(Array(3).fill(expect.stringContaining('OutcomeUnknown')));
    expect(queue.unsettled).toBe(0);
    expect(await outcome(queue.propose(bytes(1), {}))).toBe('pending-requests');
    apply(1);
    const next = outcome(queue.propose(bytes(1), {}));
    flush();
    apply(4, 'taken again');
    expect(await next).toBe('taken again');
  });
});

it('commands that the gate has released leave the reserve of high priority free', async () => {
  const command = new Uint8Array(4 * 1024 * 1024);
  const { queue } = setUp(10, { commandBytesMax: command.length, queuedBytesMax: 2 * command.length });
  queue.hold = (proposal) => queue.held.add(proposal);
  for (let call = 0; call < 4; call += 1) queue.propose(command, {});
  queue.releaseHeld(4);
  queue.propose(command, { priority: 'high' }).catch(() => {});
  expect(queue.queued.length).toBe(5);
  await expect(queue.propose(bytes(1), { priority: 'high' })).rejects.toBeInstanceOf(Overloaded);
});
