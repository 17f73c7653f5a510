import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { SessionWindow } from '../../src/client/session-window.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';

it('a session window reports the lowest sequence number that is still unanswered, in whatever order commands finish', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 6 }),
      fc.array(fc.option(fc.nat(), { freq: 2 }), { size: 'medium' }),
      (size, steps) => {
        const window = new SessionWindow({ index: 1, salt: '0'.repeat(16) }, size);
        const wanted: number[] = [];
        let next = 1;
        for (const step of steps) {
          if (step !== null)
            for (const sequence of wanted.splice(step % wanted.length, 1)) window.release(sequence);
          else if (window.hasRoom) {
            expect(window.take()).toBe(next);
            wanted.push(next++);
          }
          const lowest = wanted[0] ?? next;
          expect([window.lowestUnanswered, window.hasRoom]).toEqual([lowest, next < lowest + size]);
        }
      },
    ),
  );
});

it('sends only what a slow cluster serves in an eighth of the timeout, and more once it is fast', () => {
  const window = new SessionWindow({ index: 1, salt: '0'.repeat(16) }, 1024);
  window.take(1_000_000);
  window.adapt(2_000_000, 4000, 10_000);
  expect(window.hasRoom).toBe(false);
  window.adapt(2_000_000, 2000, 10_000);
  expect(window.hasRoom).toBe(true);
});

it('a command that ends early without an answer does not widen the window', () =>
  VirtualCluster.play(async (cluster) => {
    await cluster.bootstrap(['a'], () => ({ serveClients: true }));
    const platform = cluster.clientPlatform;
    let isStalled = false;
    const dial: typeof platform.dial = (to, hello, owner) =>
      platform.dial(to, hello, { ...owner, receive: (message) => isStalled || owner.receive(message) });
    const client = connect({ members: cluster.members, platform: { ...platform, dial } });
    await client.propose(1);
    isStalled = true;
    const fail = (timeoutMs: number): Promise<unknown> =>
      client.propose('x'.repeat(140_000), { timeoutMs }).catch((error: Error) => error.name);
    await fail(2000);
    await fail(10);
    expect(await Promise.all([fail(20), fail(10)])).toEqual(['OutcomeUnknown', 'ProposalDropped']);
    await client.close();
    await cluster.close();
  }));
