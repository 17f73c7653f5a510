import { expect, it, vi } from 'vitest';
import { QueueEntry } from '../../../src/definition/replica/queues/queue-entry.ts';
import { bug, eventsOf } from '../writes/shop.ts';
import { office, play } from './office.ts';

/** Adds up the series of a metric over the nodes. */
function seriesOf(nodes, name) {
  const sums = {};
  for (const { labels, value } of nodes.flatMap((node) => node.metrics()[name])) {
    const key = Object.values(labels).join(' ');
    sums[key] = (sums[key] ?? 0) + value;
  }
  return sums;
}

const fail = () => Promise.reject(new Error('no\nmailbox'));

it('every member counts the tasks in each state, and only a due task has an age', () =>
  play(office(), async ({ cluster, api, client, work }) => {
    const age = () => seriesOf([cluster.follower], 'raft_definition_oldest_due_task_seconds').mail;
    await api.add([0, { when: 60_000 }]);
    await cluster.sleep(50_000);
    expect(age()).toBe(0);
    await api.addMany([2]);
    await cluster.sleep(5000);
    expect(age()).toBeCloseTo(5, 0);
    const release = Promise.withResolvers();
    work(await client(), () => release.promise, { concurrency: 2 });
    await cluster.sleep(7000);
    expect(age()).toBeCloseTo(2, 0);
    for (const node of cluster.nodes)
      expect(seriesOf([node], 'raft_definition_tasks')).toEqual({
        'mail waiting': 1,
        'mail running': 2,
        'mail dead': 0,
      });
    release.resolve();
  }));

it('every declared command, query and queue has its series before its first call', () =>
  play(office(), async ({ cluster }) => {
    const of = (name) => seriesOf(cluster.nodes, `raft_definition_${name}_total`);
    expect(of('commands')).toMatchObject({ 'add ok': 0, 'add failed': 0, 'mail ok': 0 });
    expect([of('queries')['sent refused'], of('task_changes')['mail dead']]).toEqual([0, 0]);
  }));

it('the cluster counts each failed attempt and each death once, and the leader reports a death', () =>
  play(office({ attemptsMax: 3, retryMs: 10 }), async ({ cluster, api, client, work, drained }) => {
    const counts = () =>
      ['failures', 'deaths'].map(
        (kind) => seriesOf(cluster.nodes, `raft_definition_task_${kind}_total`).mail,
      );
    const died = eventsOf(cluster, 'task-died');
    expect(counts()).toEqual([0, 0]);
    const target = await client();
    let answers = 0;
    target.losesAnswer = ([, name]) => name === 'mail/' && ++answers % 2 === 0;
    await api.add([0, { id: 'a' }]);
    const worker = work(target, fail);
    await drained();
    await worker.close();
    expect(counts()).toEqual([3, 1]);
    expect(died).toEqual([
      { queue: 'mail', id: 'a', attempts: 3, message: expect.stringContaining('"no\\nmailbox"') },
    ]);

    // The timer of a lease fails this attempt.
    await api.add([0]);
    const lost = await client();
    work(lost, async () => {
      lost.isCut = true;
      await cluster.sleep(20_000);
    });
    await cluster.sleep(25_000);
    expect(counts()).toEqual([4, 1]);
  }));

it('no label and no event of a handler has a group or an undeclared queue', () =>
  play(office(), async ({ cluster, api, client, work, drained }) => {
    const { leader } = cluster;
    const failed = eventsOf(cluster, 'handler-failed');
    await api.add([0, { group: 'secret' }]);
    const target = await client();
    work(target, () => {}, { group: 'secret' });
    await drained();
    const [format] = target.calls[0];
    for (const name of ['secret/', 'secret/secret']) {
      await leader.propose([format, name, [1, 1, 1, []]]).catch(() => {});
      await leader.read([format, name, undefined]).catch(() => {});
    }
    const broken = vi.spyOn(QueueEntry.prototype, 'round').mockImplementationOnce(bug);
    await api.add([0, { group: 'secret' }]);
    await drained();
    broken.mockRestore();
    expect(failed).toMatchObject([{ handler: 'mail' }]);
    expect(seriesOf(cluster.nodes, 'raft_handler_failures_total')).toEqual({ mail: 1 });
    const counted = (kind) =>
      Object.entries(seriesOf(cluster.nodes, `raft_definition_${kind}_total`)).flatMap(([key, value]) =>
        value > 0 ? key : [],
      );
    expect(counted('commands').sort()).toEqual([
      '#lease ok',
      '#undeclared failed',
      'add ok',
      'mail failed',
      'mail ok',
    ]);
    expect(counted('queries').sort()).toEqual(['#undeclared refused', 'mail ok', 'tasks ok']);
    expect(JSON.stringify(cluster.nodes.map((node) => node.metrics()))).not.toContain('secret');
  }));
