import { expect, it } from 'vitest';
import { Cluster } from '../../../coordination/cluster.ts';
import { run, start } from './run-command.ts';

it('puts, gets and deletes keys, and reports a missing key and a failed condition', async () => {
  const cluster = await Cluster.ready(['n1']);
  expect(await run(cluster, 'kv put a/1 100')).toEqual({
    code: 0,
    out: 'Set a/1 at revision 2.\n',
    err: `Using cluster ${cluster.leader.status().clusterId} (group coordination) at n1=n1.\n`,
  });
  expect(JSON.parse((await run(cluster, 'kv put a/2 {"n":1} --parse --json')).out)).toEqual({ revision: 3 });
  expect((await run(cluster, 'kv put a/1 x --if-revision 0')).code).toBe(1);
  await run(cluster, 'kv put b x --if-revision 0');
  expect((await run(cluster, 'kv get --prefix a/')).out).toBe(
    'KEY  REVISION  LEASE  VALUE\na/1  2         -      "100"\na/2  3         -      {"n":1}\n',
  );
  expect(JSON.parse((await run(cluster, 'kv get --all --json')).out)).toMatchObject({
    revision: 4,
    entries: [{ value: '100' }, { value: { n: 1 } }, { key: 'b' }],
  });
  expect((await run(cluster, 'kv del b --if-revision 3')).code).toBe(1);
  expect((await run(cluster, 'kv del --prefix a/')).out).toBe('Deleted 2 keys at revision 5.\n');
  expect(await run(cluster, 'kv get a/1')).toEqual({
    code: 1,
    out: '',
    err: 'The key a/1 does not exist.\n',
  });
  expect((await run(cluster, 'kv get a/1 --revision 2')).out).toBe('100\n');
});

it('escapes control characters, and prints the values that JSON lacks', async () => {
  const cluster = await Cluster.ready(['n1']);
  const { kv, locks } = cluster.user('n1').coordinator;
  const text = '\u001b[2J\n\u009b\u202e';
  await cluster.settle(kv.put(text, text));
  await cluster.settle(kv.put('z', [Buffer.of(1), new Set([2n]), new Date(0), Number.NaN, { text }]));
  await cluster.settle(new Promise((held) => locks.request(text, () => new Promise(() => held(null)))));
  for (const line of ['kv get --all', 'kv get --all --json', 'locks', 'locks --json']) {
    const { out } = await run(cluster, line);
    expect([line, /\\u001b\[2J\\(n|u000a)\\u009b\\u202e/.test(out), /[^\n -~]/.test(out)]).toEqual([
      line,
      true,
      false,
    ]);
  }
  const { entries } = JSON.parse((await run(cluster, 'kv get --all --json')).out);
  expect(entries).toMatchObject([
    { key: text, value: text },
    { value: [{ base64: 'AQ==' }, ['2'], '1970-01-01T00:00:00.000Z', 'NaN', { text }] },
  ]);
});

it('watches until Ctrl-C', async () => {
  const cluster = await Cluster.ready(['n1']);
  const { kv } = cluster.user('n1').coordinator;
  await cluster.settle(kv.put('a', '\u001b'));
  const watches = [
    await start(cluster, 'kv watch a --initial'),
    await start(cluster, 'kv watch --all --from-revision 3 --json'),
  ];
  await cluster.until(() => watches.every(({ env }) => env.errors.length > 0));
  await cluster.settle(kv.delete('a'));
  await cluster.sleep(100);
  for (const { env } of watches) env.interrupt();
  expect(await watches[0]?.ended()).toMatchObject({ code: 130, out: '2 put a \\u001b\n3 delete a\n' });
  expect(await watches[1]?.ended()).toMatchObject({
    code: 130,
    out: '{"type":"delete","revision":3,"key":"a"}\n',
  });
});

it('lists the holders and waiters of locks', async () => {
  const cluster = await Cluster.ready(['n1']);
  expect(await run(cluster, 'locks')).toEqual({ code: 0, out: '', err: 'No lock is held.\n' });
  const starts: number[] = [];
  for (const [name, mode] of [
    ['a', 'exclusive'],
    ['b', 'shared'],
  ] as const) {
    const user = cluster.user(name, { owner: `${name}:7` });
    await cluster.sleep(2000);
    starts.push(user.clock.forProcess(user.process).wall());
    await cluster.hold(user, { mode });
  }
  const rows = (await run(cluster, 'locks job')).out
    .trim()
    .split('\n')
    .map((row) => row.split(/ +/));
  const times = rows.map((row) => Date.parse(row.pop() ?? '')).slice(1);
  expect(rows.map((row) => row.join(' '))).toEqual([
    'NAME STATE MODE LEASE TOKEN OWNER',
    'job holds exclusive 1 1 a:7',
    'job waits shared 2 - b:7',
  ]);
  for (const [at, start] of starts.entries()) expect(Math.abs((times[at] ?? 0) - start)).toBeLessThan(100);
  expect(JSON.parse((await run(cluster, 'locks --prefix x --json')).out)).toEqual({ locks: [] });
});

it('releases a lock, but takes nothing else from its holder without --force', async () => {
  const cluster = await Cluster.ready(['n1']);
  expect((await run(cluster, 'locks job --release')).code).toBe(1);
  const user = cluster.user('a');
  const first = await cluster.hold(user);
  const second = await cluster.hold(cluster.user('b'));
  await cluster.settle(user.coordinator.kv.put('address', 'a', { lease: first.lock?.lease }));
  expect(await run(cluster, 'locks job --release')).toMatchObject({
    code: 1,
    err: expect.stringContaining('such as address'),
  });
  expect((await run(cluster, 'locks job --release --force --token 9')).code).toBe(1);
  expect(second.lock).toBeUndefined();
  expect((await run(cluster, 'locks job --release --force')).code).toBe(0);
  await cluster.until(() => second.lock !== undefined);
  expect((await run(cluster, 'locks job --release')).code).toBe(0);
});

it('deletes more than 10,000 keys only with --in-pages, and no key outside the prefix', async () => {
  const cluster = await Cluster.ready(['n1']);
  const { kv } = cluster.user('n1').coordinator;
  const keys = ['a', 'a0', ...Array.from({ length: 10_001 }, (_, at) => `a/${at}`)];
  await cluster.settle(Promise.all(keys.map((key) => kv.put(key, 1))));
  expect(await run(cluster, 'kv del --prefix a/')).toMatchObject({
    code: 1,
    err: expect.stringContaining('--in-pages'),
  });
  expect((await run(cluster, 'kv del --prefix a/ --in-pages')).out).toContain('Deleted 10001 keys');
  expect((await cluster.settle(kv.list())).entries.map(({ key }) => key)).toEqual(['a', 'a0']);
});

it('refuses invalid arguments, and gives up on a cluster that does not answer', async () => {
  const cluster = await Cluster.ready(['n1']);
  cluster.kill('n1');
  const invalid = [
    'kv del',
    'kv del a --prefix a',
    'kv del --prefix a --if-revision 2',
    'kv get a --revision x',
  ];
  for (const line of [
    ...invalid,
    'kv put a { --parse',
    'kv watch a --initial --from-revision 2',
    'locks a --prefix a',
  ])
    expect([line, (await run(cluster, line)).code]).toEqual([line, 2]);
  expect((await run(cluster, 'kv watch a --timeout 1s')).code).toBe(3);
});

it.each([() => null, () => Promise.reject(new Error('unknown query'))])(
  'sends no command to another state machine',
  async (query) => {
    const cluster = new Cluster(['n1']);
    const applied: unknown[] = [];
    const stateMachine = { apply: (command: unknown) => applied.push(command), query };
    const bootstrap = { members: [{ id: 'n1', address: 'n1' }] };
    const host = await cluster.world.host('n1');
    await cluster.settle(host.open('coordination', { stateMachine, bootstrap, serveClients: true }));
    const { code, err } = await run(cluster, 'kv put a b');
    expect([code, err, applied]).toEqual([
      2,
      expect.stringContaining('does not run kontiki/coordination'),
      [],
    ]);
  },
);

it('lists jobs, runs one, and exits with its outcome', async () => {
  const cluster = await Cluster.ready(['n1']);
  const { jobs } = cluster.user('n1').coordinator;
  expect(await run(cluster, 'jobs')).toEqual({ code: 0, out: '', err: 'No job has been scheduled.\n' });
  jobs.schedule('good', '@daily', () => {});
  jobs.schedule('hung', '@daily', () => new Promise(() => {}));
  jobs.schedule('bad', '@daily', () => Promise.reject(new Error('no\u001b[2J paper')), {
    retriesMax: 0,
    onError() {},
  });
  await cluster.sleep(200);
  const codes: number[] = [];
  for (const words of ['good --run', 'bad --run', 'hung --run --timeout 1s', 'typo --run', 'typo', '--run'])
    codes.push((await run(cluster, `jobs ${words}`)).code);
  expect(codes).toEqual([0, 1, 4, 1, 1, 2]);
  const { out } = await run(cluster, 'jobs');
  expect(out).toMatch(/^good +@daily \(UTC\) +1 +idle +succeeded +2026\S+ +2026-01-02T00:00:00Z$/m);
  expect(out).toMatch(/^hung .* running/m);
  expect(out).toMatch(/^bad failed .*no\\u001b\[2J paper$/m);
  expect(JSON.parse((await run(cluster, 'jobs bad --json')).out).jobs).toMatchObject([
    { consecutiveFailures: 1 },
  ]);
});
