import { expect, it } from 'vitest';
import { Batcher } from '../../../src/node/proposals/batcher.ts';
import { ProposalList } from '../../../src/node/proposals/proposal-list.ts';
import type { QueuedProposal } from '../../../src/node/proposals/queued-proposal.ts';

it('a batch is twice as long as the part that the leader last admitted, and doubles while it admits all', () => {
  const batcher = new Batcher({ now: () => 0 }, 1e6, new ProposalList());
  const offer = (admittedMax: number): number => {
    const waiting = Array.from({ length: 500 }, () => ({ payload: new Uint8Array(1), request: {} }));
    const { length } = batcher.take(waiting as QueuedProposal[]);
    batcher.onAdmitted(Math.min(admittedMax, length), length);
    return length;
  };
  expect([500, 20, 500, 500, 1, 500].map(offer)).toEqual([500, 500, 40, 80, 160, 32]);
});
