import { describe, expect, it } from 'vitest';
import { statusCommand } from '../../../../cli/operate/cluster/status.ts';
import { deadTask, withOffice } from './office-operator.ts';
import { phraseIn, pipe } from './shop-operator.ts';

const importing = (context, rows, flags) =>
  pipe(context, 'mail', rows.map((row) => JSON.stringify(row)).join('\n'), flags);

describe('kontiki tasks pause', () => {
  it("holds a queue or a group, shows in the status, and leaves the application's limits alone", () =>
    withOffice(async ({ api, operator, cluster, tasks, work, warnings }) => {
      const ran = async () => {
        const seen = [];
        await work(({ payload }) => void seen.push(payload));
        return seen.sort();
      };
      for (const group of ['acme', 'closed', 'other', undefined]) await api.add([group ?? 'none', { group }]);
      await api.limit(['closed', 0]);
      for (const taskGroup of [undefined, 'acme', 'closed'])
        expect(await tasks('pause', { taskGroup })).toMatchObject({ code: 0 });
      expect((await tasks('pause')).out).toBe('The queue mail is already paused.\n');
      expect(await ran()).toEqual([]);
      expect(cluster.leader.status().definition.queues).toMatchObject([
        { oldestDueMs: 0, isPaused: true, pausedGroups: 2 },
      ]);
      expect((await operator.run(statusCommand, { interval: '1s' })).out).toContain(
        'The queue mail is paused.',
      );
      expect(warnings.join('\n')).toContain('pause of the group "acme" of the queue "mail"');

      expect((await tasks('resume', { taskGroup: 'closed' })).out).toContain(
        'The whole queue is still paused.',
      );
      expect((await tasks('resume')).out).toContain('It still has 1 paused group.');
      expect(await ran()).toEqual(['none', 'other']);
      await tasks('resume', { taskGroup: 'acme' });
      expect(await ran()).toEqual(['acme']);
      expect((await operator.run(statusCommand, { interval: '1s' })).out).not.toContain('paused');
    }));

  it('refuses a filter that it would ignore, an empty group and an unknown queue', () =>
    withOffice(async ({ tasks, cluster }) => {
      for (const flags of [{ id: 'a' }, { error: 'a' }, { taskGroup: '' }, { queue: 'mial' }])
        expect((await tasks('pause', flags)).code).not.toBe(0);
      expect(cluster.leader.status().definition.queues[0].isPaused).toBeUndefined();
    }));
});

describe('the rows of a queue', () => {
  it('are imported from the arguments of `add`, also twice', () =>
    withOffice(async ({ api, rows, operator }) => {
      const given = [
        { id: 'a', payload: { to: 'ada' } },
        { id: 'b', payload: 2, when: 60_000, group: 'acme' },
      ];
      expect(await importing({ rows, operator }, given, { dryRun: true })).toMatchObject({
        code: 0,
      });
      expect(await api.tasks()).toEqual([]);
      for (const added of [2, 0]) {
        const { out } = await importing({ rows, operator }, given, { json: true });
        expect(JSON.parse(out)).toMatchObject({ added, equal: 2 - added });
      }
      const [a, b] = await api.tasks();
      expect([a.payload, b.group, b.dueAt - b.addedAt]).toEqual([{ to: 'ada' }, 'acme', 60_000]);
    }));

  it.each([
    [{ id: 'a', paylod: 1 }, 'mail.paylod is no field of a task; did you mean'],
    [{ id: 'a', payload: 1, attempts: 3 }, 'mail.attempts is no field'],
    [deadTask('a', { data: 1 }), 'mail.data is no field'],
    [{ payload: 1 }, 'mail.key must be'],
  ])('are refused as %j, also by a dry run', (row, message) =>
    withOffice(async ({ api, rows, operator }) => {
      for (const dryRun of [true, false]) {
        const { code, out, err } = await importing({ rows, operator }, [row], { dryRun });
        expect([code === 0, out + err]).toEqual([false, expect.stringContaining(message)]);
      }
      expect(await api.tasks()).toEqual([]);
    }),
  );

  it('are previewed by the code that corrects them', () =>
    withOffice(async ({ api, rows, cluster }) => {
      await api.put(deadTask('a'));
      const put = (row, flags = {}) => rows(['put', 'mail', JSON.stringify(row)], flags);
      expect(await put(deadTask('a', { state: 'paused' }))).toMatchObject({
        err: expect.stringContaining('mail.state must be'),
      });
      const running = deadTask('a', { state: 'running' });
      const confirm = phraseIn(await put(running));
      await cluster.sleep(1000);
      expect(await put(running, { confirm })).toMatchObject({ code: 0 });
      expect(await api.tasks()).toMatchObject([{ state: 'waiting' }]);
    }));
});
