import { expect, it } from 'vitest';
import { statusCommand } from '../../../../cli/operate/cluster/status.ts';
import { bug, eventsOf, shop } from '../../../definition/writes/shop.ts';
import { nearlyFill, restartWithHeaps, text } from '../../../definition/writes/small-heaps.ts';
import { Operator, served } from './operator.ts';

const definition = shop({ timers: { bug } });

/** Runs a script on a cluster in which one more row of 1 MB makes the member `c` short of memory. */
function withNearlyFullHeap(script) {
  return Operator.play(
    async (operator) => {
      const { cluster } = operator;
      cluster.options = served;
      const { api } = await nearlyFill(cluster, definition);
      const status = async (flags = {}) => operator.run(statusCommand, { interval: '2s', ...flags });
      const problems = async () => JSON.parse((await status({ json: true })).out).problems;
      await script({ cluster, api, status, problems });
    },
    () => ({ stateMachine: definition.create() }),
  );
}

it('a shortage is a problem until rows are deleted, but a nearly full heap and a failing timer are not', () =>
  withNearlyFullHeap(async ({ cluster, api, status, problems }) => {
    eventsOf(cluster, 'handler-failed');
    await api.later(['bug', '', 0]);
    await cluster.sleep(100);
    expect(await status()).toMatchObject({
      code: 0,
      out: expect.stringMatching(/5\.7 MiB of 6\.4 MiB.*One timer fails/s),
    });
    await api.put({ id: 6, text });
    await cluster.settle();
    expect(await status()).toMatchObject({ code: 1, out: expect.stringContaining('is degraded') });
    expect(await problems()).toMatchObject([
      {
        kind: 'short-of-memory',
        member: 'c',
        message: expect.stringContaining('is the table items, with about 7 MiB'),
      },
    ]);
    await api.remove(6);
    await cluster.settle();
    expect((await status()).code).toBe(0);
  }));

it('the shortage of a member is reported while it is down, and not once it has a larger heap', () =>
  withNearlyFullHeap(async ({ cluster, api, problems }) => {
    await api.put({ id: 6, text });
    await cluster.stop('c');
    await cluster.settle();
    expect((await problems()).map(({ kind }) => kind)).toEqual(['unreachable', 'short-of-memory']);
    await restartWithHeaps(cluster, definition, 4000, ['c']);
    expect(await problems()).toEqual([]);
  }));
