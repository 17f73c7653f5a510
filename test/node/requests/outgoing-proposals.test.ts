import { expect, it, vi } from 'vitest';
import { Instruments } from '../../../src/node/base/instruments.ts';
import type { PendingRequests } from '../../../src/node/base/pending-requests.ts';
import { Batcher } from '../../../src/node/proposals/batcher.ts';
import { OutgoingProposals } from '../../../src/node/proposals/outgoing-proposals.ts';
import { ProposalList } from '../../../src/node/proposals/proposal-list.ts';
import type { QueuedProposal } from '../../../src/node/proposals/queued-proposal.ts';
import { ManualClock } from '../manual-clock.ts';

it('only the proposals that wait to be forwarded count as queued bytes, and only a batch starts the outcome cache', () => {
  const startCachingOutcomes = vi.fn();
  const pending = { startCachingOutcomes } as unknown as PendingRequests;
  const instruments = new Instruments({ id: 'n1', group: 'default' }, new ManualClock());
  const outgoing = new OutgoingProposals(
    new Batcher({ now: () => 0 }, 1, new ProposalList()),
    pending,
    instruments,
    new ProposalList(),
  );
  const proposal = (bytes: number, settled = false) =>
    ({ payload: new Uint8Array(bytes), request: { settled } }) as QueuedProposal;
  for (const one of [proposal(1), proposal(20, true), proposal(300)]) outgoing.waiting.add(one);
  expect(outgoing.waiting.bytes).toBe(321);
  const batch = outgoing.next();
  expect([batch.length, outgoing.waiting.bytes]).toEqual([1, 300]);
  outgoing.waiting.addFirst(batch);
  expect(outgoing.waiting.bytes).toBe(301);
  outgoing.returnToQueue();
  expect(outgoing.waiting.bytes).toBe(0);
  // No answer follows an empty batch, so nothing would stop the cache from growing.
  expect(outgoing.next()).toEqual([]);
  expect(startCachingOutcomes).toHaveBeenCalledTimes(1);
});
