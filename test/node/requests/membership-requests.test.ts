import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MembershipRefused, OutcomeUnknown } from '../../../src/common/errors.ts';
import { MembershipRequests } from '../../../src/node/membership/membership-requests.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

describe('a membership change that gets no answer from the Raft core', () => {
  it('is refused while no core is running', async () => {
    const requests = new MembershipRequests(nodeClock(), () => null);
    await expect(requests.change({ remove: ['n2'] }, {})).rejects.toBeInstanceOf(MembershipRefused);
    await expect(requests.abort({})).rejects.toMatchObject({ reason: 'not-leader' });
  });

  it('has an unknown outcome if the core failed on it, with the failure as the cause', async () => {
    const broken = new Error('a Raft invariant was violated');
    // Mimic the replica, which stops its requests before the failed call into the core returns.
    const requestsOf = (): MembershipRequests => {
      const requests: MembershipRequests = new MembershipRequests(nodeClock(), () => {
        requests.stop(broken);
        return null;
      });
      return requests;
    };
    for (const outcome of [requestsOf().change({ remove: ['n2'] }, {}), requestsOf().abort({})]) {
      const error = await outcome.catch((thrown: unknown) => thrown);
      expect(error).toBeInstanceOf(OutcomeUnknown);
      expect(error).toMatchObject({ cause: broken });
    }
  });
});

it('an exception from onProgress is reported as uncaught, and the change completes', () =>
  VirtualCluster.play(async (cluster) => {
    const { leader, followers } = await cluster.bootstrap(['a', 'b']);
    const uncaught = new Set<unknown>();
    const spy = vi.spyOn(globalThis, 'queueMicrotask').mockImplementation((callback) => {
      Promise.resolve()
        .then(callback)
        .catch((error) => uncaught.add(error));
    });
    onTestFinished(() => spy.mockRestore());
    const error = new Error('a bug');
    const onProgress = (): never => {
      throw error;
    };
    const { voters } = await leader.changeMembership({ demote: [followers[0].id] }, { onProgress });
    await cluster.close();
    expect([voters.length, [...uncaught]]).toEqual([1, [error]]);
  }));
