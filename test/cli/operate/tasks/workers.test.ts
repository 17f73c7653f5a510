import { expect, it } from 'vitest';
import { aborted } from '../../../definition/queues/office.ts';
import { withDesk } from './desk.ts';

it('the verdict names due tasks without a worker at once, but none that is delayed, paused or served', () =>
  withDesk(async ({ api, cluster, tasks, status, kinds, startWorker, hang }) => {
    await api.add([0, { when: 3_600_000 }]);
    expect((await status()).out).toMatch(/^The cluster is healthy\.\n\nQUEUE .*\nmail +1 +0 +0 +- +0\n/);
    for (const group of ['acme', 'acme', 'other']) await api.add([0, { group, when: 1 }]);
    await cluster.sleep(10);
    expect(await status()).toMatchObject({
      code: 0,
      out: expect.stringMatching(
        /^The cluster is healthy, but tasks need attention\..*it has no worker.*QUEUE.*MEMBER/s,
      ),
    });
    await startWorker(hang, { group: 'acme' });
    expect((await status()).out).toContain('each of its workers is limited to another group');
    await tasks('pause', { taskGroup: 'other' });
    expect(await kinds()).toEqual(['tasks-paused']);
    expect((await status()).out).toMatch(/^The cluster is healthy\./);
  }));

it('workers are hung once all are full and silent while a task is due, and a stopped task does not hide that', () =>
  withDesk(async ({ api, cluster, tasks, kinds, show, startWorker, hang }) => {
    await api.add([0, { id: 'a' }]);
    await startWorker(hang);
    await cluster.sleep(31_000);
    expect(await kinds()).toEqual([]);
    await api.add([0, { id: 'b' }]);
    expect(await kinds()).toEqual(['tasks-hung']);
    expect(await show('b')).toMatchObject({ waitsFor: 'hung-workers' });
    await tasks('stop', { task: 'a' });
    expect(await kinds()).toEqual(['tasks-dead', 'tasks-hung']);
    expect((await tasks('show', { task: 'a' })).out).toContain('dead, but its function has not returned');
    await startWorker(hang);
    await api.add([0, { id: 'c' }]);
    expect(await kinds()).toEqual(['tasks-dead']);
    expect((await tasks(undefined, { queue: undefined })).out).toMatch(
      /2 \(1 hung\).*1 of 1 \(1 stopped\) +3\ds +hung/s,
    );
  }));

it('a worker whose places are taken by the functions of a lost lease is hung too', () =>
  withDesk(async ({ api, cluster, kinds, startWorker, hang }) => {
    for (const id of ['a', 'b']) await api.add([0, { id }]);
    await startWorker(hang);
    const [[, lease]] = (await api.tasks()).flatMap(({ claim }) => (claim ? [claim] : []));
    await cluster.leader.propose([3, '#lease', ['revoke', [lease]]]);
    await cluster.sleep(40_000);
    expect(await kinds()).toEqual(['tasks-dead', 'tasks-hung']);
  }));

it('a full worker without a due task is hung after half of the timeout, and one with a free place never', () =>
  withDesk(
    async ({ api, cluster, inspector, startWorker, hang }) => {
      for (const group of ['full', 'free']) await api.add([0, { group }]);
      await startWorker(hang, { group: 'free', concurrency: 2 });
      await startWorker(hang, { group: 'full' });
      await cluster.sleep(41_000);
      expect((await inspector.describe('workers', { table: 'mail' })).workers).toMatchObject([
        { group: 'full', isHung: true, process: null },
        { group: 'free', isHung: false, running: 1, concurrency: 2 },
      ]);
    },
    { timeoutMs: 80_000 },
  ));

it('stop aborts the signal, leaves the task dead, is logged, and spares a later attempt', () =>
  withDesk(
    async ({ api, cluster, tasks, show, confirmed, inspector, warnings, startWorker }) => {
      const reasons = [];
      await api.add([0, { id: 'a' }]);
      expect(await tasks('stop', { task: 'a' })).toMatchObject({
        code: 1,
        err: expect.stringContaining('is waiting'),
      });
      await startWorker(({ signal }) =>
        aborted(signal).catch(({ details }) => reasons.push(details?.reason)),
      );
      const { token, startedAt, dateMs } = await show('a');
      expect(dateMs - startedAt).toBeGreaterThan(400);
      expect(await tasks('stop', { id: 'a' })).toMatchObject({ code: 0 });
      await cluster.sleep(1500);
      expect(reasons).toEqual(['task-lost']);
      expect(await show('a')).toMatchObject({
        state: 'dead',
        error: 'an operator has stopped it',
        worker: null,
      });
      expect(await api.tasks()).toEqual([expect.not.objectContaining({ startedAt })]);
      expect(warnings.join()).toContain('stop of the task "a" of the queue "mail"');

      await confirmed('retry');
      await cluster.sleep(500);
      const late = await inspector.stop({ action: 'stop-task', table: 'mail', id: 'a', token });
      expect(late).toEqual({ isChange: false, state: 'running' });
      await api.add([1, { id: 'a' }]);
      expect((await tasks('stop', { task: 'a' })).out).toContain('it will run once more');
    },
    { attemptsMax: 5 },
  ));

it('a put can neither forge nor outlive the start of an attempt', () =>
  withDesk(async ({ api, startWorker, hang }) => {
    await api.add([0, { id: 'a' }]);
    await startWorker(hang);
    const [{ startedAt }] = await api.tasks();
    await api.change(['a', { startedAt: 1 }]);
    expect(await api.tasks()).toMatchObject([{ startedAt }]);
    await api.change(['a', { state: 'waiting' }]);
    expect(Object.keys((await api.tasks())[0])).not.toContain('startedAt');
  }));

it('show says why a task waits', () =>
  withDesk(
    async ({ api, tasks, show, startWorker, hang }) => {
      const reasonsOf = (...ids) => Array.fromAsync(ids, async (id) => (await show(id)).waitsFor);
      const groups = { first: 'g', second: 'g', limited: 'h', paused: 'i', fails: 'j' };
      for (const [id, group] of Object.entries(groups)) await api.add([0, { id, group }]);
      await api.add([0, { id: 'later', when: 60_000 }]);
      await api.limit(['h', 0]);
      await tasks('pause', { taskGroup: 'i' });
      expect(await reasonsOf('first', 'second', 'limited', 'paused', 'later')).toEqual([
        'no-worker',
        'order',
        'group-limit',
        'group-paused',
        'date',
      ]);
      await startWorker(({ id }) => (id === 'fails' ? Promise.reject(new Error('no')) : hang()), {
        concurrency: 2,
      });
      await api.cancel('first');
      for (const id of ['first', 'runs', 'next']) await api.add([0, { id }]);
      expect(await reasonsOf('fails', 'first', 'second', 'next')).toEqual([
        'retry',
        'stopped-attempt',
        'order',
        'turn',
      ]);
      await tasks('pause');
      expect(await reasonsOf('next')).toEqual(['queue-paused']);
      expect(await tasks('show', { task: 'none' })).toMatchObject({
        code: 1,
        err: expect.stringContaining('no task'),
      });
    },
    { ordered: true, attemptsMax: 5, retryMs: 100_000 },
  ));

it("the verdict names due tasks whose only worker hangs, although another group's worker is free", () =>
  withDesk(async ({ api, cluster, status, kinds, show, startWorker, hang }) => {
    await api.add([0, { id: 'a', group: 'acme' }]);
    for (const group of ['acme', 'other']) await startWorker(hang, { group });
    await cluster.sleep(31_000);
    expect(await kinds()).toEqual([]);
    await api.add([0, { id: 'b', group: 'acme' }]);
    expect(await show('b')).toMatchObject({ waitsFor: 'hung-workers' });
    expect((await status()).out).toMatch(
      /tasks need attention.*seems to hang or is limited to another group/s,
    );
    await startWorker(hang, { group: 'acme' });
    expect(await kinds()).toEqual([]);
  }));

it('an advised command does not take the id of a task for an option or for its own end', () =>
  withDesk(async ({ api, tasks, startWorker, hang }) => {
    for (const id of ['--help', 'a`b']) await api.add([0, { id }]);
    await startWorker(hang, { concurrency: 2 });
    expect((await tasks('show', { task: '--help' })).out).toContain('`kontiki tasks stop mail --id --help`');
    expect((await tasks('show', { task: 'a`b' })).out).toContain('`kontiki tasks stop mail ID`');
    expect((await tasks('stop', { task: 'a`b' })).out).toContain('`kontiki tasks retry mail --id ID`');
  }));
