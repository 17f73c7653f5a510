import { describe, expect, it } from 'vitest';
import { statusCommand } from '../../../../cli/operate/cluster/status.ts';
import { deadTask, withOffice } from './office-operator.ts';
import { linesOf, phraseIn, pipe, textOf } from './shop-operator.ts';

const statesOf = async (api) => Object.fromEntries((await api.tasks()).map(({ id, state }) => [id, state]));

describe('kontiki tasks', () => {
  it('previews, and then retries only the tasks that pass every filter, which a worker then runs', () =>
    withOffice(async ({ api, cluster, tasks, kill, work }) => {
      await kill([
        ['a', 'acme', 'refused: 1'],
        ['b', 'acme', 'no mailbox'],
        ['c', 'other', 'refused: 1'],
      ]);
      const flags = { taskGroup: 'acme', error: 'refused' };
      const { lastIndex } = cluster.leader.status();
      const asked = await tasks('retry', flags);
      expect(asked.code).toBe(1);
      expect(asked.out).toMatch(
        /^This will retry 1 of the 3 dead tasks of the queue mail\.\n.*\n +1 +"a" +"refused: 1"\n/,
      );
      const confirm = phraseIn(asked);
      expect(await tasks('delete', { ...flags, confirm })).toMatchObject({ code: 1 });
      expect((await tasks('retry', { confirm })).out).toContain('does not match');
      expect(cluster.leader.status().lastIndex).toBe(lastIndex);

      expect(await tasks('retry', { ...flags, confirm })).toMatchObject({
        code: 0,
        out: 'Retried 1 dead task of the queue mail.\n',
      });
      expect(await statesOf(api)).toEqual({ a: 'waiting', b: 'dead', c: 'dead' });
      const ran = [];
      await work(({ id, payload, group, attempt }) => void ran.push([id, payload, group, attempt]));
      expect(ran).toEqual([['a', 'refused: 1', 'acme', 1]]);
    }));

  it('keeps its phrase while tasks die, but spares those and all that are not dead', () =>
    withOffice(async ({ api, tasks, kill }) => {
      await kill([['seen']]);
      const confirm = phraseIn(await tasks('delete'));
      await kill([['later']]);
      await api.add([0, { id: 'new' }]);
      expect(JSON.parse((await tasks('delete', { confirm, json: true })).out)).toMatchObject({
        dead: 2,
        matching: 1,
        changed: 1,
      });
      expect(await tasks('delete', { confirm })).toMatchObject({
        code: 0,
        out: expect.stringContaining('none that matches'),
      });
      expect(await statesOf(api)).toEqual({ later: 'dead', new: 'waiting' });
    }));

  it('finds one id among others that begin with it, and refuses what it cannot find', () =>
    withOffice(async ({ api, tasks, confirmed, kill }) => {
      await kill([['a'], ['a\0'], ['ab']]);
      expect((await confirmed('delete', { id: 'a' })).code).toBe(0);
      expect(await statesOf(api)).toEqual({ 'a\0': 'dead', ab: 'dead' });
      for (const [action, flags, code, text] of [
        ['retry', { id: 'a' }, 1, 'no matching dead task'],
        ['retry', { queue: 'mial' }, 2, 'mail'],
        ['retry', { queue: 'sent' }, 2, 'has no queue sent'],
        ['revive', {}, 2, 'resume or end-leases, but found revive'],
      ])
        expect(await tasks(action, flags)).toMatchObject({ code, err: expect.stringContaining(text) });
    }));

  it('works in bounded entries, outlasts a lost answer, and gets one warning in the log', () =>
    withOffice(async (office) => {
      const { cluster, operator, confirmed, warnings } = office;
      await pipe(office, 'mail', textOf(Array.from({ length: 1200 }, (_, at) => deadTask(`t${at}`))));
      const [batches, channels] = [[], []];
      const env = operator.environment();
      const { dial } = env.clientPlatform;
      env.clientPlatform = {
        ...env.clientPlatform,
        dial: (...args) => channels[channels.push(dial(...args)) - 1],
      };
      const { leader } = cluster;
      leader.on('admin-call', ({ phase, arguments: { request } }) => {
        if (request?.action !== 'retry-tasks' || phase !== 'succeeded') return;
        batches.push(leader.status().definition.queues[0].waiting);
        if (batches.length === 2) for (const channel of channels) channel.close('the connection broke');
      });
      const { code, out } = await confirmed('retry', {}, env);
      await cluster.sleep(1000);
      expect(batches).toEqual([500, 1000, 1200]);
      expect({ code, out }).toEqual({ code: 0, out: 'Retried at least 700 dead tasks of the queue mail.\n' });
      for (const node of cluster.nodes)
        expect(node.status().definition.queues).toMatchObject([{ waiting: 1200, dead: 0 }]);
      expect(warnings.filter((text) => text.includes('retries dead tasks of the queue "mail"'))).toHaveLength(
        1,
      );
    }));

  it('divides large tasks between entries', () =>
    withOffice(
      async (office) => {
        const large = Array.from({ length: 12 }, (_, at) =>
          deadTask(`t${at}`, { payload: 'x'.repeat(15_000) }),
        );
        expect((await pipe(office, 'mail', textOf(large))).code).toBe(0);
        expect((await office.confirmed('retry')).out).toContain('Retried 12 dead');
      },
      { commandBytesMax: 65_536 },
    ));

  it('skips the rows of an earlier plain table in a retry, and can delete them', () =>
    withOffice(async ({ api, kill, confirmed, putPlain }) => {
      await putPlain([{ id: 1 }, { id: 'note' }]);
      await kill([['task']]);
      const retried = await confirmed('retry');
      expect(retried).toMatchObject({ code: 1, out: expect.stringMatching(/Retried 1 .*\nSkipped 2 rows/) });
      expect((await confirmed('delete', { error: 'not a task' })).out).toContain('Deleted 2 dead');
      expect(await statesOf(api)).toEqual({ task: 'waiting' });
    }));
});

it('kontiki status names dead tasks and those that wait long, and still exits with 0', () =>
  withOffice(async ({ api, cluster, operator, kill }) => {
    const notes = async () => {
      const { code, out } = await operator.run(statusCommand, { interval: '2s', json: true });
      expect(code).toBe(0);
      return JSON.parse(out).notes.filter(({ kind }) => kind.startsWith('tasks-'));
    };
    await api.add([0, { when: 3_600_000 }]);
    expect(await notes()).toEqual([]);
    await kill([['b1', undefined, 'no\x1b[2J mailbox']]);
    await api.put(
      deadTask('old', { state: 'waiting', addedAt: 0, dueAt: cluster.clientPlatform.clock.wall() - 590_000 }),
    );
    expect(await notes()).toMatchObject([{ kind: 'tasks-dead' }, { kind: 'tasks-unserved' }]);
    await cluster.sleep(11_000);
    expect(await notes()).toMatchObject([
      { kind: 'tasks-dead', advice: expect.stringContaining('`kontiki tasks retry mail`') },
      { kind: 'tasks-unserved' },
      { kind: 'tasks-waiting', message: expect.stringContaining('due for 10 minutes') },
    ]);
    expect((await operator.run(statusCommand, { interval: '2s' })).out).toContain(
      'The queue mail has 1 dead task. The task "b1" ended with "no\\u001b[2J mailbox".',
    );
  }));

it('kontiki rows exports a queue, and an import makes its running tasks wait', () =>
  withOffice(async (office) => {
    const { api, rows, kill, work } = office;
    await kill([['dead']]);
    await api.add([new Date(5), { id: 'running', group: 'acme' }]);
    await api.add([2n, { id: 'waiting', when: 3_600_000 }]);
    let exported: { out: string };
    await work(async () => {
      exported = await rows(['mail']);
      expect(linesOf(await rows(['mail'], { index: 'state', prefix: 'running' }))).toMatchObject([
        { id: 'running' },
      ]);
      expect(await pipe(office, 'mail', exported.out)).toMatchObject({ code: 0 });
    });
    expect(linesOf(exported).map(({ state }) => state)).toEqual(['dead', 'running', 'waiting']);
    expect(linesOf(await rows(['mail', 'dead'], { index: 'state' }))).toMatchObject([{ id: 'dead' }]);
    expect(await statesOf(api)).toEqual({ dead: 'dead', waiting: 'waiting' });

    for (const id of ['dead', 'waiting']) await api.cancel(id);
    expect((await pipe(office, 'mail', exported.out, { dryRun: true })).code).toBe(0);
    expect((await pipe(office, 'mail', exported.out)).code).toBe(0);
    expect(await statesOf(api)).toEqual({ dead: 'dead', running: 'waiting', waiting: 'waiting' });
    // An import is repeated after an interruption.
    expect(await pipe(office, 'mail', exported.out)).toMatchObject({ code: 0 });
    const ran = [];
    await work(({ id, payload, group }) => void ran.push([id, payload, group]));
    expect(ran).toEqual([['running', new Date(5), 'acme']]);
  }));

it('kontiki rows imports tasks whose payloads and fields differ from the stored ones', () =>
  withOffice(async (office) => {
    await office.api.add([{ to: 'ada' }, { id: 'stored' }]);
    const others = [deadTask('a', { payload: { to: 'bob' }, group: 'acme', losses: 1, claim: [9, 8, 7] })];
    expect(await pipe(office, 'mail', textOf(others))).toMatchObject({ code: 0 });
  }));
