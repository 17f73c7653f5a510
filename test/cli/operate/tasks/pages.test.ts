import { expect, it } from 'vitest';
import { clusterViewOf } from '../../../../cli/operate/cluster/cluster-view.ts';
import { sampleMetrics, trafficBetween } from '../../../../cli/operate/inspection/traffic.ts';
import { deadTask } from '../rows/office-operator.ts';
import { withDesk } from './desk.ts';

it('list takes a state and the filters of retry, continues after its cursor, and prints text as text', () =>
  withDesk(async ({ api, tasks, json }) => {
    await api.put(deadTask('d1', { group: 'g', error: 'no\x1b[2J mailbox' }));
    await api.put(deadTask('d2'));
    for (const id of ['w1', 'w2']) await api.add([10n, { id, group: 'g' }]);
    const list = (flags) => json(tasks('list', { ...flags, json: true }));
    const idsOf = async (flags) => (await list(flags)).tasks.map(({ id }) => id).join();
    expect(await idsOf({})).toBe('d1,d2,w1,w2');
    expect(await idsOf({ taskGroup: 'g' })).toBe('d1,w1,w2');
    expect(await idsOf({ taskGroup: 'g', state: 'waiting' })).toBe('w1,w2');
    expect(await idsOf({ error: 'mailbox' })).toBe('d1');
    expect(await idsOf({ id: 'w1', state: 'dead' })).toBe('');
    const { next } = await list({ limit: '3' });
    expect(await list({ after: next })).toMatchObject({
      tasks: [{ id: 'w2', payload: { $bigint: '10' } }],
      next: null,
    });
    expect(await idsOf({ state: 'waiting', after: (await list({ limit: '1' })).next })).toBe('w1,w2');
    expect((await tasks('list')).out).toContain('"no\\u001b[2J mailbox"');
    for (const [action, flags, text] of [
      ['list', { state: 'done' }, 'expected waiting, running or dead'],
      ['list', { queue: undefined }, 'expected `kontiki tasks list QUEUE`'],
      ['list', { queue: 'mial' }, 'no queue mial'],
      ['retry', { task: 'd1' }, 'expected `kontiki tasks retry QUEUE`'],
      ['delete', { state: 'waiting' }, '--state: `kontiki tasks delete QUEUE` takes only'],
    ])
      expect(await tasks(action, flags)).toMatchObject({ code: 2, err: expect.stringContaining(text) });
  }));

it('rows come in pages by key, prefix or index, and only the reads of rows are audited', () =>
  withDesk(async ({ api, cluster, inspector }) => {
    const audited = new Set();
    cluster.leader.on('admin-call', ({ operation }) => audited.add(operation));
    for (const id of ['a', 'b', 'c']) await api.put(deadTask(id));
    await api.add([0, { id: 'ab' }]);
    expect(await inspector.describe('tables', {})).toContainEqual(
      expect.objectContaining({
        name: 'mail',
        rows: 4,
        isQueue: true,
        indexes: ['state', 'group'],
      }),
    );
    await inspector.metrics(cluster.leader.id);
    expect([...audited]).toEqual([]);
    const pagesOf = async (selection, after?) => {
      const { rows, next } = await inspector.rows({ table: 'mail', limit: 2, after, ...selection });
      return [rows.map(({ key }) => key).join(), ...(next === null ? [] : await pagesOf(selection, next))];
    };
    expect(await pagesOf({})).toEqual(['a,ab', 'b,c']);
    expect(await pagesOf({ key: ['a'] })).toEqual(['a']);
    expect(await pagesOf({ prefix: ['b'] })).toEqual(['b']);
    expect(await pagesOf({ index: 'state', prefix: ['dead'] })).toEqual(['a,b', 'c']);
    expect(await inspector.rows({ table: 'isBroken' })).toMatchObject({
      kind: 'cell',
      rows: [{ row: false }],
    });
    await expect(inspector.rows({ table: '#leases' })).rejects.toThrow('has no table');
    await expect(inspector.describe('rows', { table: 'mail' })).rejects.toThrow('does not know the request');
    expect([...audited]).toEqual(['browseState']);
  }));

it('the overview works without a quorum, and says so', () =>
  withDesk(async ({ api, cluster, operator, tasks }) => {
    await api.add([0, { group: 'acme' }]);
    for (const id of operator.followers) await cluster.stop(id);
    await cluster.sleep(10_000);
    expect(await tasks(undefined, { queue: undefined })).toMatchObject({
      code: 3,
      out: expect.stringMatching(/^The cluster is unavailable.*mail +1 .*mail +acme +1/s),
    });
  }));

it('the metrics of two moments give rates, to which a restarted member adds nothing', () =>
  withDesk(async ({ api, cluster, inspector }) => {
    const sample = async () => {
      const members = cluster.nodes.map((node) => ({
        id: node.id,
        address: node.id,
        status: node.status(),
        error: null,
      }));
      return (await sampleMetrics(inspector, clusterViewOf({ members }).members)).samples;
    };
    await api.add([0]);
    const earlier = await sample();
    for (let left = 20; left > 0; left -= 1) await api.add([0]);
    await cluster.sleep(10_000);
    const later = await sample();
    const traffic = trafficBetween(earlier, later);
    expect([Math.round(traffic.writesPerSecond), traffic.readLatency.p50Ms]).toEqual([2, null]);
    expect(traffic.writeLatency.p99Ms).toBeGreaterThan(0);
    const { ok } = traffic.calls.find(({ name }) => name === 'add').outcomes;
    expect([Math.round(ok.perSecond), ok.total]).toEqual([2, 21]);
    expect(
      trafficBetween(
        earlier,
        later.map((one) => ({ ...one, boot: 'next' })),
      ).writesPerSecond,
    ).toBe(0);
  }));
