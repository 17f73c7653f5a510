import { getEventListeners } from 'node:events';
import { expect, it } from 'vitest';
import type { Coordinator } from '../../src/coordination/index.ts';
import { Cluster } from './cluster.ts';

const calls: Record<string, (coordinator: Coordinator, signal: AbortSignal) => Promise<unknown>> = {
  'a lock request': ({ locks }, signal) => locks.request('job', { signal }, () => {}),
  'a watch': async ({ kv }, signal) => {
    const watch = kv.watch({ key: 'a', signal });
    await watch.ready();
    watch.close();
  },
};

// Node.js never collects a signal from `AbortSignal.any` that still has a listener.
it.each(Object.entries(calls))('%s that has ended leaves no listener on its signal', async (_, call) => {
  const cluster = await Cluster.ready(['n1']);
  const { signal } = new AbortController();
  await cluster.settle(call(cluster.user('a').coordinator, signal));
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});
