import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { table } from 'kontiki';
import { pino } from 'pino';
import { expect, it } from 'vitest';
import { expectAgreement, shop } from '../../../definition/writes/shop.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { definition, items, linesOf, pipe, textOf, withRows } from './shop-operator.ts';

/** Calls `action` when the second batch reaches a phase on any member. */
function onSecondBatch({ nodes }, phase, action) {
  let isDone = false;
  for (const node of nodes)
    node.on('admin-call', (event) => {
      if (isDone || event.phase !== phase || !(event.arguments.request?.offset > 0)) return;
      isDone = true;
      action(node);
    });
}

it('an export comes back exactly, with its indexes, and the summary says what has not happened', () =>
  withRows(async ({ api, rows, correct, cluster }) => {
    const user = { id: 7, email: 'Ada', since: new Date(5), score: 2n ** 70n, photo: Uint8Array.of(255) };
    await api.register(user);
    const file = join(temporaryFolder(), 'users.jsonl');
    writeFileSync(file, (await rows(['users'])).out);
    await correct(['delete', 'users', '7']);

    const { code, out } = await rows(['import', 'users', file]);
    expect([code, out]).toEqual([
      0,
      expect.stringMatching(
        /^Added 1 row to users.\nNo handler or schema.*counters and timers are unchanged.*cells are: total/s,
      ),
    ]);
    expect(await definition.bind(cluster.follower).withEmail('ada')).toEqual([user]);
    await expectAgreement(cluster);
  }));

it('stored rows and earlier lines win, and the first differing ones are named', () =>
  withRows(async (world) => {
    await world.api.put({ by: 'file', id: 0 });
    for (let id = 1; id < 8; id += 1) await world.api.put({ id, by: 'handler' });
    const text = textOf([...items(600, { by: 'file' }), { id: 599, by: 'later' }, { id: 8, by: 'later' }]);
    expect(JSON.parse((await pipe(world, 'items', text, { json: true })).out)).toEqual({
      table: 'items',
      added: 592,
      equal: 1,
      differing: 9,
      examples: [1, 2, 3, 4, 5].map((id) => ({ line: id + 1, key: [id] })),
      cells: ['total'],
    });
    expect((await world.api.items()).filter(({ by }) => by !== 'file')).toEqual(
      items(8, { by: 'handler' }).slice(1),
    );
    const { code, out } = await pipe(world, 'items', text);
    expect(code).toBe(1);
    expect(out).toMatch(
      /^Added 0 rows.*593 equal, and 9 differing.*line 6 differs from the row 5\n {2}and 4 more\n/s,
    );
  }));

it.each([
  ['{"id":3,"email":"U1"}', 'the unique index users.byEmail'],
  ['{"id":3}', 'the index users.byEmail threw'],
  ['{"rows":[{"id":3}]}', 'not an object around the rows'],
  [`{"id":3,"email":"${'x'.repeat(5000)}"}`, 'more than commandBytesMax (4096)'],
  ['{"id":3,', 'never ends'],
  ['\x1b[2J', '\\u001b[2J'],
])('the line %# that cannot be imported stops the import, after the rows before it', (bad, message) =>
  withRows(
    async (world) => {
      const users = items(300).map(({ id }) => ({ id: id + 10, email: `u${id}` }));
      const text = `${textOf(users)}${bad}\n{"id":4,"email":"last"}\n`;
      const { code, out, err } = await pipe(world, 'users', text);
      expect([code, out]).toEqual([1, '']);
      expect(err).toMatch(
        /standard input, line 301: .*\nAdded 300 rows to users.*remove the cause, and run the command again/s,
      );
      expect(err).toContain(message);
      expect(linesOf(await world.rows(['users']))).toEqual(users);
      expect(linesOf(await pipe(world, 'users', text, { json: true }))).toMatchObject([
        { error: { advice: 'Nothing was changed.' }, line: 301, added: 0, equal: 300 },
      ]);
      await world.api.register({ id: 5, email: 'next' });
      await expectAgreement(world.cluster);
    },
    () => ({ commandBytesMax: 4096 }),
  ),
);

it('Ctrl-C reports what was written, and a repetition completes the table', () =>
  withRows(async (world) => {
    const env = world.operator.environment();
    onSecondBatch(world.cluster, 'started', () => env.interrupt());
    const { code, err } = await pipe(world, 'items', textOf(items(1200)), {}, env);
    expect([code, err]).toEqual([
      130,
      expect.stringMatching(/Interrupted.\nAdded 500 rows.*from line 501 on/s),
    ]);
    expect((await pipe(world, 'items', textOf(items(1200)))).code).toBe(0);
    expect(await world.api.items()).toEqual(items(1200));
  }));

it('the input is streamed, the progress is shown, and Ctrl-C ends the wait for more', () =>
  withRows(async (world) => {
    const [input, env] = [new PassThrough(), world.operator.environment()];
    env.now = () => 10_000 * world.cluster.clock.now();
    const outcome = pipe(world, 'items', input, {}, env);
    input.write(textOf(items(500)));
    await world.cluster.until(() => env.errors.includes('imported 500 rows\n'));
    env.interrupt();
    expect([(await outcome).code, input.destroyed]).toEqual([130, true]);
  }));

it.each([
  ['hands over', 'started', (leader) => void leader.transferLeadership()],
  ['stops before its answer', 'succeeded', (leader) => void leader.close()],
])('an import goes on if the leader %s', (_, phase, action) =>
  withRows(async (world) => {
    const { leader } = world.cluster;
    onSecondBatch(world.cluster, phase, action);
    expect((await pipe(world, 'items', textOf(items(1200)))).code).toBe(0);
    expect(world.cluster.leader).not.toBe(leader);
    expect(await definition.bind(world.cluster.leader).items()).toEqual(items(1200));
  }),
);

it('an import without a quorum ends with an unknown outcome, and the line from which that holds', () =>
  withRows(async (world) => {
    onSecondBatch(world.cluster, 'started', () => {
      world.cluster.fate = ({ kind }) => (kind === 'AppendEntries' ? 0 : 1);
    });
    const { code, err } = await pipe(world, 'items', textOf(items(600)), { timeout: '2s' });
    expect([code, err]).toEqual([
      4,
      expect.stringMatching(/Added 500 rows.*from line 501 on may have been/s),
    ]);
    world.cluster.fate = () => 1;
  }));

it('invalid arguments change nothing', () =>
  withRows(async (world) => {
    for (const [words, message, flags] of [
      [['import', 'total', '-'], 'is a cell'],
      [['import', '#dates', '-'], 'has no table #dates'],
      [['import', 'items', 'missing.jsonl'], 'no such file'],
      [['import', 'items', '.'], 'found a directory'],
      [['import', 'items', 'a', 'b'], 'takes one file'],
      [['import', 'items'], 'expected a table, and then a file'],
      [['import', 'items'], 'kontiki rows import TABLE FILE', { file: 'a' }],
      [['import', 'items', '-'], 'first export the rows', { backup: 'a' }],
      [['import', 'items', '-'], 'takes only a table and a file', { prefix: '1' }],
    ]) {
      const openInput = () => ({ input: Readable.from([Buffer.from('{"id":1}')]), echo: null });
      const env = Object.assign(world.operator.environment(), { openInput });
      expect(await world.rows(words, flags, env)).toMatchObject({
        code: 2,
        err: expect.stringContaining(message),
      });
    }
    expect((await world.rows(['import', 'items', '-'])).err).toContain('it is a terminal');
    expect(await pipe(world, 'items', 'id,name\n1,Ada\n')).toMatchObject({
      code: 2,
      err: expect.stringContaining('CSV'),
    });
    expect(await pipe(world, 'items', '')).toMatchObject({ code: 0, out: 'standard input has no rows.\n' });
    expect(await world.api.items()).toEqual([]);
  }));

it('a table named import can be filled and read', () =>
  withRows(
    async (world) => {
      expect((await pipe(world, 'import', '{"id":"items"}')).code).toBe(0);
      for (const words of [['import'], ['import', 'items']])
        expect(await world.rows(words)).toMatchObject({ code: 0, out: '{"id":"items"}\n' });
    },
    () => ({ stateMachine: shop({ tables: { import: table(({ id }) => id) } }).create() }),
  ));

it('a correction, and each import on each leader, gives one warning without the rows', () => {
  const lines = [];
  const logger = pino({ level: 'warn' }, { write: (line) => lines.push(line) });
  return withRows(
    async (world) => {
      const secret = { text: 'secret' };
      await world.correct(['put', 'items', JSON.stringify({ id: '\x9b', ...secret })]);
      await pipe(world, 'items', textOf(items(1100, secret)), { force: true });
      onSecondBatch(world.cluster, 'succeeded', (leader) => void leader.transferLeadership());
      await pipe(world, 'items', textOf(items(1100, secret)), { force: true });
      await world.rows(['items']);
      expect(lines.map((line) => JSON.parse(line).msg)).toEqual([
        expect.stringMatching(
          /^put of the row "\ufffd" of "items": admin call correctState from .* succeeded$/,
        ),
        ...Array(3).fill(expect.stringContaining('imports rows into the table "items"')),
      ]);
      expect(lines.join()).not.toContain('secret');
    },
    () => ({ logger }),
  );
});
