import { describe, expect, it } from 'vitest';
import { checkProposalInvariants } from '../../../lab/worlds/checkers/raft/proposal-invariants.ts';
import { CommandRefused } from '../../../src/common/errors.ts';
import { PRIORITY_RESERVE } from '../../../src/common/requests/priority.ts';
import type { OutgoingProposals } from '../../../src/node/proposals/outgoing-proposals.ts';
import type { ProposalList } from '../../../src/node/proposals/proposal-list.ts';
import type { ProposalQueue } from '../../../src/node/proposals/proposal-queue.ts';
import { batchLength } from '../../../src/node/proposals/queued-proposal.ts';
import { commandMemoryBytes } from '../../../src/raft/log/entry-size.ts';
import { loneQueue } from './lone-queue.ts';

type Queue = ProposalQueue<unknown, unknown>;

const high = { priority: 'high' } as const;
const numbersOf = (proposals): number[] => proposals.map(({ payload }) => payload[0]);
const twoCommands = 2 * commandMemoryBytes(Buffer.alloc(1));

/** Returns the batches that a leader gets from a flush. */
function batchesOf(flush: (propose) => void): number[][] {
  const batches: number[][] = [];
  flush((batch) => ({ accepted: true, term: 1, from: 100 * batches.push(numbersOf(batch)) }));
  return batches;
}

function closeGate(queue: Queue): void {
  queue.hold = (proposal) => queue.held.add(proposal);
}

function forwardAll(queue: Queue): OutgoingProposals {
  queue.flush(
    () => ({ accepted: false, reason: 'not-leader' }),
    () => ({ id: 'n2', address: 'n2' }),
  );
  return queue.outgoing;
}

it('a list counts the bytes of each priority, and forgets only the settled proposals at its front', () => {
  const { clock, queue, propose } = loneQueue();
  const list: ProposalList = queue.queued;
  propose(1, { ...high, timeoutMs: 1 }, 1);
  propose(1, high, 2);
  propose(1, { timeoutMs: 1 }, 4);
  list.forgetSettled();
  expect(list).toMatchObject({ bytes: 7, highPriorityBytes: 3, hasHighPriority: true });
  clock.advance(1);
  list.forgetSettled();
  expect(list).toMatchObject({ bytes: 6, highPriorityBytes: 2 });
  expect(numbersOf(list.takeAll())).toEqual([2]);
  expect(list).toMatchObject({ bytes: 0, highPriorityBytes: 0, hasHighPriority: false });
});

it('a batch has the proposals that fit, and at least one', () => {
  const { queue, propose } = loneQueue();
  propose(3);
  expect([0, twoCommands - 1, twoCommands].map((max) => batchLength(queue.queued.all, max))).toEqual([
    1, 1, 2,
  ]);
});

describe('the queue', () => {
  it('flushes high priority first', () => {
    const { queue, propose } = loneQueue();
    for (const options of [{}, high, {}, high]) propose(1, options);
    expect(batchesOf((leader) => queue.flush(leader)).map(String)).toEqual(['2,4', '1,3']);
  });

  it('appends the admitted part of a batch, and keeps the rest in call order', () => {
    const { clock, queue, failures, propose } = loneQueue({ batchBytesMax: twoCommands });
    propose(3);
    expect(numbersOf(queue.takeBatch())).toEqual([1, 2]);
    expect(numbersOf(queue.takeBatch())).toEqual([1, 2]);
    expect(batchesOf((leader) => queue.flushTaken(1, leader))).toEqual([[1]]);
    expect(numbersOf(queue.queued.all)).toEqual([2, 3]);
    clock.advance(5000);
    expect(failures).toEqual(['OutcomeUnknown', 'ProposalDropped', 'ProposalDropped']);
  });

  it('fails the proposals in every place when the node stops', () => {
    const { queue, failures, propose } = loneQueue({ forward: true });
    propose(1);
    forwardAll(queue);
    propose(1);
    queue.takeBatch();
    propose(1);
    closeGate(queue);
    propose(1);
    queue.failQueued(new RangeError());
    expect(failures).toEqual(Array(4).fill('RangeError'));
  });

  it.each([
    ['open', () => {}, 10],
    ['closed', closeGate, 20],
  ])(
    'at a gate that is %s takes a limited size, and reuses that of callers that have left',
    (_, setGate, count) => {
      const { clock, queue, failures, propose } = loneQueue({ queuedBytesMax: 10 });
      setGate(queue);
      propose(count + 1);
      expect(failures).toEqual(['Overloaded']);
      clock.advance(5000);
      propose(count);
      expect(queue.unsettled).toBe(count);
    },
  );

  it('keeps exactly the reserve for high priority, however much the gate has released', () => {
    const { queue, failures, propose } = loneQueue({ queuedBytesMax: 10 });
    closeGate(queue);
    propose(20);
    queue.releaseHeld(20);
    propose(1, high, PRIORITY_RESERVE.bytes);
    expect(failures).toEqual([]);
    propose(1, high);
    expect(failures).toEqual(['Overloaded']);
  });

  it('counts a failed proposal as dropped, unless the state machine has refused it', () => {
    const { clock, queue, propose } = loneQueue({ pendingMax: 2 });
    propose(3);
    queue.queued.all[0].request.fail(new CommandRefused('no'));
    expect(queue.dropped).toBe(1);
    clock.advance(5000);
    expect(queue.dropped).toBe(2);
  });
});

describe('forwarded proposals', () => {
  it('take turns by priority', () => {
    const { queue, propose } = loneQueue({ forward: true, batchBytesMax: 1 });
    propose(2);
    propose(2, high);
    const outgoing = forwardAll(queue);
    expect([1, 2, 3, 4].flatMap(() => numbersOf(outgoing.next()))).toEqual([3, 1, 4, 2]);
  });

  it('count as unanswered until the leader has appended them, and return to the front of the queue', () => {
    const { queue, propose } = loneQueue({ forward: true, batchBytesMax: twoCommands });
    propose(3);
    const outgoing = forwardAll(queue);
    const batch = outgoing.next();
    expect(outgoing.unanswered).toBe(3);
    outgoing.appended(batch, { index: 5, term: 1 }, 1);
    outgoing.settled();
    expect(outgoing.unanswered).toBe(2);
    propose(1);
    outgoing.returnToQueue();
    expect(numbersOf(queue.queued.all)).toEqual([2, 3, 4]);
  });
});

it.each([
  ['have 1 bytes, but count as 2', ({ held }) => Object.assign(held, { bytes: 2 })],
  ['miscount the reserve', ({ queued }) => Object.assign(queued, { highPriorityBytes: 0 })],
  ['is queued unnoticed', ({ queued }) => Object.assign(queued, { hasHighPriority: false })],
  ['counts as appended', ({ held }) => Object.assign(held.all[0].request, { inLog: true })],
  ['waits in two places', ({ held, queued }) => queued.add(held.all[0])],
  ['only 1 count as pending', (queue) => Object.assign(queue, { unsettled: 1 })],
  ['high priority is held', ({ held, queued }) => held.addFirst(queued.takeAll())],
  ['held at an open gate', (queue) => Object.assign(queue, { hold: null })],
  ['no other is on its way', ({ queued }) => queued.takeAll()],
])('the invariants report "%s"', (message, damage) => {
  const { queue, propose } = loneQueue();
  const state = { self: { id: 'n1' }, log: { lastIndex: 5 }, appliedIndex: 5 };
  closeGate(queue);
  propose(1);
  propose(1, high);
  expect(checkProposalInvariants(queue, state)).toEqual([]);
  damage(queue);
  expect(checkProposalInvariants(queue, state).join()).toContain(message);
});

it('the queue offers nothing more in a turn once the leader has left a part of a batch', () => {
  const { queue, propose } = loneQueue();
  propose(3);
  const offered: number[] = [];
  queue.flush(
    ({ length }) => {
      offered.push(length);
      return { accepted: true, from: offered.length, term: 1, left: length - 1 };
    },
    () => null,
  );
  expect([offered, queue.queued.length]).toEqual([[3], 2]);
});
