import type { ProposeOptions } from '../../../src/common/requests/request.ts';
import { Instruments } from '../../../src/node/base/instruments.ts';
import { PendingRequests } from '../../../src/node/base/pending-requests.ts';
import { type ProposalLimits, ProposalQueue } from '../../../src/node/proposals/proposal-queue.ts';
import { ManualClock } from '../manual-clock.ts';

/** Returns a proposal queue without a node. */
export function loneQueue(limits: Partial<ProposalLimits> = {}) {
  const clock = new ManualClock();
  const applier = { appliedIndex: 0, midCommand: false, persistent: null };
  const queue = new ProposalQueue(
    {
      clock,
      applier,
      pending: new PendingRequests(),
      instruments: new Instruments({ id: 'n1', group: 'default' }, clock),
      replica: { running: null, refuseWhenStopped() {}, wake() {} },
    },
    {
      timeoutMs: 5000,
      pendingMax: 1000,
      commandBytesMax: 10,
      queuedBytesMax: 1000,
      batchBytesMax: 1e6,
      ...limits,
    },
    { encode: (command) => command, decode: (payload) => payload },
  );
  /** The names of the errors with which proposals have failed. */
  const failures: string[] = [];
  const caller = { resolve() {}, reject: ({ name }: Error) => failures.push(name) };
  let number = 0;
  /** Proposes payloads that are filled with consecutive numbers from 1. */
  const propose = (count: number, options: ProposeOptions = {}, bytes = 1): void => {
    for (let at = 0; at < count; at += 1)
      queue.proposeSession(Buffer.alloc(bytes, ++number), options, caller);
  };
  return { clock, applier, queue, failures, propose };
}
