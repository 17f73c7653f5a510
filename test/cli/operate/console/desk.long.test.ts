import { expect, it } from 'vitest';
import { PlacementCluster } from '../../../host/placement/placement-cluster.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { endpointsOf, started } from '../../../service/support.ts';
import { SECRET } from '../../../transport/secrets.ts';
import { Operator } from '../cluster/operator.ts';
import { withDesk } from '../tasks/desk.ts';
import { asPage } from './desk.ts';

/** Returns an environment that counts the connections and messages to the members. */
function counting({ cluster }) {
  const sent = { count: 0 };
  const dial = (...given) => {
    const channel = cluster.clientPlatform.dial(...given);
    const send = channel.send.bind(channel);
    sent.count += 1;
    channel.send = (...message) => {
      sent.count += 1;
      return send(...message);
    };
    return channel;
  };
  const variables = { KONTIKI_ENDPOINTS: 'a=a,b=b,c=c' };
  return { sent, env: testMachine({ variables, clientPlatform: { ...cluster.clientPlatform, dial } }) };
}

it('ten open pages cost the members as much as one, and a closed page costs nothing', () =>
  withDesk(async ({ operator, cluster, api, warnings }) => {
    await api.addMany([3]);
    const { sent, env } = counting(operator);
    await asPage(env, {}, async (call) => {
      const refresh = async (page) => {
        await cluster.sleep(page * 50);
        const answers = await Promise.all([
          call('snapshot'),
          call('queue', { queue: 'mail' }),
          call('tasks', { queue: 'mail' }),
          call('tables'),
          call('rows', { table: 'mail' }),
        ]);
        expect(answers.map(({ failure }) => failure).filter(Boolean)).toEqual([]);
      };
      const costOf = async (pages) => {
        const before = sent.count;
        for (let second = 0; second < 4; second += 1)
          await Promise.all([
            cluster.sleep(1100),
            ...Array.from({ length: pages }, (_, page) => refresh(page)),
          ]);
        return sent.count - before;
      };
      await costOf(1);
      const one = await costOf(1);
      expect(one).toBeGreaterThan(0);
      expect(await costOf(10)).toBe(one);
      const before = sent.count;
      await cluster.sleep(40_000);
      expect(sent.count).toBe(before);
      await refresh(0);
    });
    expect(warnings.filter((text) => /refus/.test(text))).toEqual([]);
  }));

it('a retry needs the phrase of its preview, which the shown command takes too', () =>
  withDesk(async ({ operator, cluster, api, startWorker, tasks }) => {
    await api.addMany([2, { group: 'a b' }]);
    await startWorker(() => Promise.reject(new Error('refused')));
    await cluster.sleep(1000);
    await asPage(operator.environment(), {}, async (call) => {
      const action = { action: 'delete', queue: 'mail', taskGroup: 'a b' };
      const { result: preview } = await call('preview', action);
      expect(preview).toMatchObject({
        errors: [{ count: 2, error: 'refused' }],
        command: `kontiki tasks delete mail --task-group 'a b' --confirm ${preview.confirm}`,
      });
      expect((await tasks('delete', { taskGroup: 'a b' })).out).toContain(`--confirm ${preview.confirm}`);
      for (const wrong of [action, { ...action, taskGroup: undefined, confirm: preview.confirm }])
        expect((await call('act', wrong)).failure.message).toContain('does not match');
      expect((await call('tasks', { queue: 'mail' })).result.lines).toHaveLength(2);
      expect((await call('act', { ...action, confirm: preview.confirm })).result[0]).toContain('Deleted 2');
      expect((await call('tasks', { queue: 'mail' })).result.lines).toEqual([]);
      const stop = await call('preview', { action: 'stop', queue: 'mail', id: '-x' });
      expect(stop.result.command).toBe('kontiki tasks stop -- mail -x');
    });
  }));

it('a filter on errors runs only as a search, which reports its progress', () =>
  withDesk(async ({ operator, api }) => {
    for (let batch = 0; batch < 5; batch += 1) await api.addMany([900]);
    await asPage(operator.environment(), {}, async (call) => {
      const query = { queue: 'mail', error: 'refused' };
      expect((await call('tasks', query)).failure.message).toContain('needs a search');
      expect(await call('search', query)).toMatchObject({
        result: { lines: [] },
        steps: [{ progress: { text: 'Examined 4,000 of 4,500 tasks' } }],
      });
      expect((await call('rows', { table: 'mail', key: '[' })).failure.message).toContain('key');
      expect((await call('constructor')).failure.message).toContain('has no call');
    });
  }));

it('a hand-written state machine has only the overview', () =>
  Operator.play((operator) =>
    asPage(operator.environment(), {}, async (call) => {
      expect((await call('snapshot')).result).toMatchObject({
        verdict: 'healthy',
        has: { definition: false, tables: false, queues: false, store: false },
        choices: [],
      });
    }),
  ));

it("a host's groups can be chosen, and the first stands in for a missing group default", async () => {
  const cluster = new PlacementCluster(1, ['a', 'b', 'c'], 2);
  await cluster.bootstrapped();
  const { platform } = cluster.connection('operator');
  const env = testMachine({ variables: { KONTIKI_ENDPOINTS: 'a=a' }, clientPlatform: platform });
  const script = async (call) => {
    const [first, second] = [await call('snapshot'), await call('snapshot', { group: 'g1' })];
    expect(first.result).toMatchObject({ choices: ['g0', 'g1'], groups: [{ group: 'g0' }] });
    expect(second.result.groups).toMatchObject([{ group: 'g1' }]);
    expect(second.result.clusterId).not.toBe(first.result.clusterId);
    expect((await call('snapshot', { group: 'g2' })).failure.message).toBe('The hosts have no group g2');
    const { result } = await call('preview', { group: 'g1', action: 'pause', queue: 'mail' });
    expect(result.command).toBe('kontiki tasks pause mail --group g1');
  };
  await cluster.world.settle(asPage(env, {}, script));
});

it('a key shows the value that `kontiki kv get` shows', async () => {
  const endpoints = await endpointsOf('n1');
  const { kv } = await started({ id: 'n1', endpoints, secret: SECRET, thread: 'main' });
  const values = [
    new Set(['ada']),
    /^a/,
    new Error('full'),
    new Date(Number.NaN),
    { tags: new Set([1]) },
    5n,
  ];
  for (const [at, value] of values.entries()) await kv.put(`k${at}`, value);
  const env = testMachine({ variables: { KONTIKI_ENDPOINTS: endpoints.join(), KONTIKI_SECRET: SECRET } });
  await asPage(env, {}, async (call) => {
    const { result, failure } = await call('keys');
    expect(failure ?? result.lines.map(({ value }) => value.short)).toEqual([
      '["ada"]',
      '/^a/',
      'Error: full',
      'null',
      '{"tags":[1]}',
      '5n',
    ]);
  });
});
