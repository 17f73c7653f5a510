import { expect, it, vi } from 'vitest';
import { OFFER_AGAIN } from '../../../src/node/base/leader-stage.ts';
import { Forwarder } from '../../../src/node/proposals/forwarding/forwarder.ts';
import { replica } from '../../raft/sample-log.ts';
import { Single } from '../../raft/single.ts';
import { loneQueue } from '../requests/lone-queue.ts';

it.each([
  ['high', 1],
  ['normal', 0],
] as const)(
  'in the pause after a deferred batch, a new command of %s priority causes %i requests',
  (priority, count) => {
    const { clock, queue, propose } = loneQueue();
    const leader = replica('n2');
    const state = { ...new Single().state, role: 'follower', leader, owed: { acknowledgement: { leader } } };
    const send = vi.fn();
    const forwarder = new Forwarder(state, clock, queue.outgoing, { send }, { send, wake() {} });
    const forward = (options: object): void => {
      propose(1, { forward: true, ...options });
      for (const proposal of queue.queued.takeAll()) queue.outgoing.waiting.add(proposal);
      forwarder.afterDrain();
    };
    forward({});
    const { requestId } = send.mock.lastCall[1];
    forwarder.onAnswer(leader, { kind: 'ProposeAnswer', requestId, accepted: false, ...OFFER_AGAIN });
    send.mockClear();
    forward({ priority });
    expect(send).toHaveBeenCalledTimes(count);
  },
);
