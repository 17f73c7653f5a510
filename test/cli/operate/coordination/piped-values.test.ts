import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { Cluster } from '../../../coordination/cluster.ts';
import { start } from './run-command.ts';

/** Starts `kontiki kv put` for a key that has the value `old`. The test writes to `input`. */
async function putting(words: string, echo: PassThrough | null = null) {
  const cluster = await Cluster.ready(['n1']);
  const { kv } = cluster.user('n1').coordinator;
  await cluster.settle(kv.put('key', 'old'));
  const input = new PassThrough();
  const { env, ended } = await start(cluster, `kv put ${words}`, () => ({ input, echo }));
  const outcome = async () => ({ ...(await ended()), value: (await cluster.settle(kv.get('key')))?.value });
  return { cluster, input, env, outcome };
}

it.for([
  { words: 'key -', data: 'two\nlines\n', value: 'two\nlines\n' },
  { words: 'key -', data: '\ufeffZoë', value: 'Zoë' },
  { words: 'key - --parse', data: '{"n":1}\n', value: { n: 1 } },
])('`kv put $words` stores $value from standard input', async ({ words, data, value }) => {
  const { input, outcome } = await putting(words);
  input.end(data);
  expect(await outcome()).toMatchObject({ code: 0, value });
});

it.for([
  { words: 'key -', data: Buffer.of(0xc3, 0x28), problem: 'standard input has invalid UTF-8' },
  { words: 'key -', data: Buffer.from('new', 'utf16le'), problem: 'standard input has a zero byte' },
  { words: 'key -', data: Buffer.alloc(2 ** 25 + 1), problem: 'standard input: found more than the limit' },
  { words: 'key - --parse', data: '{', problem: 'the value is not JSON' },
  { words: 'key - --parse', data: '', problem: 'found no data' },
])('the key stays as it was if $problem', async ({ words, data, problem }) => {
  const { input, outcome } = await putting(words);
  input.end(data);
  expect(await outcome()).toMatchObject({ code: 2, value: 'old', err: expect.stringContaining(problem) });
});

it.for(['a terminal', 'empty'])('the key stays as it was if standard input is %s', async (kind) => {
  const { input, outcome } = await putting('key -', kind === 'empty' ? null : new PassThrough());
  if (kind === 'empty') input.end();
  expect(await outcome()).toMatchObject({
    code: 2,
    value: 'old',
    err: expect.stringContaining('put -- before it'),
  });
});

it.for([
  { words: '-- key -', value: '-' },
  { words: 'key -- -', value: '-' },
  { words: 'key new', value: 'new' },
  { words: 'key "-" --parse', value: '-' },
])("`kv put $words` leaves a script's open input unread", async ({ words, value }) => {
  const { input, outcome } = await putting(words);
  input.write('the next line');
  expect(await outcome()).toMatchObject({ code: 0, value, err: expect.not.stringContaining('dash') });
  expect(String(input.read())).toBe('the next line');
});

it('a pipe that stays silent fails the command, and is closed so that the process can exit', async () => {
  const { input, outcome } = await putting('key -');
  const err = expect.stringMatching(/sent nothing for 10000 ms.*raise --timeout.*put -- before it/);
  expect(await outcome()).toMatchObject({ code: 2, value: 'old', err });
  expect(input.destroyed).toBe(true);
});

it.for([
  { words: 'key -', silentMs: 9000 },
  { words: 'key - --timeout 1m', silentMs: 59_000 },
])(
  '`kv put $words` waits $silentMs ms for the first data, and then without a limit',
  async ({ words, silentMs }) => {
    const { cluster, input, outcome } = await putting(words);
    await cluster.sleep(silentMs);
    input.write('slow ');
    await cluster.sleep(70_000);
    input.end('value');
    expect(await outcome()).toMatchObject({ code: 0, value: 'slow value' });
  },
);

it('Ctrl-C ends the wait for standard input, and stores no part of it', async () => {
  const { cluster, input, env, outcome } = await putting('key -');
  input.write('half');
  await cluster.sleep(1000);
  env.interrupt();
  expect(await outcome()).toMatchObject({ code: 130, value: 'old' });
});
