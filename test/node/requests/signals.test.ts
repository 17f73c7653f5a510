import { getEventListeners } from 'node:events';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { Nodes } from '../nodes.ts';

const cluster = Nodes.perTest();
afterEach(() => vi.restoreAllMocks());

const alone = { bootstrap: { members: [{ id: 'a', address: 'a' }] } };

describe('the `signal` option that aborts calls to a node', () => {
  it('is refused by every method, before any work starts, if it is not an AbortSignal', async () => {
    const node = await cluster.openAlone({ id: 'a' });
    // biome-ignore lint/suspicious/noExplicitAny: untyped JavaScript callers can pass anything.
    const options = { signal: new AbortController() as any, timeoutMs: 1 };
    for (const call of [
      node.propose(1, options),
      node.read('total', options),
      node.waitForLeader(options),
      node.transferLeadership(null, options),
      node.session(options),
      node.changeMembership({ remove: ['b'] }, options),
      node.abortMembershipChange(options),
    ]) {
      await expect(call).rejects.toThrow(
        new TypeError('signal: expected an AbortSignal, found an AbortController: pass its `signal`'),
      );
    }
    expect(node.metrics().raft_requests_pending).toBe(0);
  });

  it('adds one listener however many calls share the signal, and removes it once they finish', async () => {
    const node = await cluster.openAlone({ id: 'a' });
    const { signal } = new AbortController();
    const calls = Array.from({ length: 50 }, () => node.propose(1, { signal }));
    expect(getEventListeners(signal, 'abort').length).toBe(1);
    await Promise.all(calls);
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  it('aborts all calls that share the signal', async () => {
    const node = await cluster.open({ id: 'a' });
    const controller = new AbortController();
    const calls = Array.from({ length: 12 }, () => node.waitForLeader({ signal: controller.signal }));
    const ends = Promise.allSettled(calls);
    controller.abort(new Error('enough'));
    for (const end of await ends) {
      expect(end).toMatchObject({ status: 'rejected', reason: { cause: { message: 'enough' } } });
    }
    expect(getEventListeners(controller.signal, 'abort')).toEqual([]);
  });
});

it('many concurrent waitForLeader calls cause no listener leak warning', async () => {
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const node = await cluster.open({
    id: 'a',
    bootstrap: { members: [...alone.bootstrap.members, { id: 'b', address: 'b' }] },
  });
  const waits = Array.from({ length: 30 }, () => node.waitForLeader());
  await cluster.open({
    id: 'b',
    bootstrap: { members: [...alone.bootstrap.members, { id: 'b', address: 'b' }] },
  });
  expect(new Set((await Promise.all(waits)).map(({ id }) => id)).size).toBe(1);
  expect(warned).not.toHaveBeenCalled();
});
