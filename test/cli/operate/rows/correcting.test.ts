import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { deploy } from '../../../definition/cluster.ts';
import { expectAgreement, shop } from '../../../definition/writes/shop.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { definition, linesOf, phraseIn, withRows } from './shop-operator.ts';

const PUT = ['put', 'items', '{"id":1,"by":"operator"}'];

/** Calls `action` when the leader first reaches a phase of a correction. */
function onCorrection({ leader }, phase, action) {
  leader.on('admin-call', function listener(event) {
    if (event.operation !== 'correctState' || event.phase !== phase) return;
    leader.off('admin-call', listener);
    action(leader);
  });
}

it('a printed row is edited, saved, confirmed and audited', () =>
  withRows(async ({ api, rows, cluster, audited }) => {
    const user = {
      id: 7,
      email: 'ada@exmaple.org',
      since: new Date(5),
      score: 2n ** 70n,
      photo: Uint8Array.of(255),
      name: 'Å',
    };
    await api.register(user);
    const printed = (await rows(['users', '7'])).out;
    const file = join(temporaryFolder(), 'row.json');
    writeFileSync(file, `\ufeff${printed.replace('exmaple', 'example').replaceAll(',', ',\r\n')}`);
    const { lastIndex } = cluster.leader.status();
    const asked = await rows(['put', 'users'], { file });
    expect(asked).toMatchObject({ code: 1, out: expect.stringContaining('  changes email\n') });
    expect(cluster.leader.status().lastIndex).toBe(lastIndex);

    const done = await rows(['put', 'users'], { file, confirm: phraseIn(asked) });
    expect(done).toMatchObject({ code: 0, out: expect.stringContaining(`before  ${printed}`) });
    expect(await api.withEmail('ada@example.org')).toEqual([{ ...user, email: 'ada@example.org' }]);
    expect(await api.withEmail(user.email)).toEqual([]);
    expect(audited.at(-1)).toMatchObject({ operation: 'correctState', phase: 'succeeded' });
    expect(audited.at(-1).arguments).toEqual({
      request: { action: 'put', table: 'users', key: [7], fingerprint: expect.any(String) },
    });
    await deploy(cluster, definition, [cluster.follower.id]);
    await expectAgreement(cluster);
  }));

it('a phrase survives other writes, but no change of its row or of the input', () =>
  withRows(async ({ api, rows }) => {
    const first = phraseIn(await rows(PUT));
    expect((await rows(['put', 'items', '{"id":1}'], { confirm: first })).code).toBe(1);
    await api.put({ id: 1, paid: true });
    const again = await rows(PUT, { confirm: first });
    expect(again).toMatchObject({
      code: 1,
      out: expect.stringMatching(
        /paid \(removed\), by \(added\).*does not match.*keeps changing this row.*Pause those writes/s,
      ),
    });
    await api.put({ id: 2 });
    const done = await rows(PUT, { confirm: phraseIn(again), json: true });
    expect(JSON.parse(done.out)).toMatchObject({ key: [1], before: { id: 1, paid: true }, isChanged: true });
  }));

it('the draft refuses a correction whose row changes at the last moment', () =>
  withRows(async ({ api, correct, cluster }) => {
    onCorrection(cluster, 'started', () => void api.put({ id: 1, by: 'handler' }));
    expect(await correct(PUT)).toMatchObject({
      code: 1,
      err: expect.stringMatching(/has changed since.*Pause those writes, or .* a command/),
    });
    expect(await api.items()).toEqual([{ id: 1, by: 'handler' }]);
    expect((await correct(PUT)).code).toBe(0);
    await expectAgreement(cluster);
  }));

it('the question names a field whose type would change', () =>
  withRows(async ({ api, rows }) => {
    await api.put({ id: 1, by: new Date(0) });
    expect((await rows(PUT)).out).toContain('changes by (Date to String)\n');
  }));

it('a unique index refuses a correction, also if its key is taken at the last moment', () =>
  withRows(async ({ api, correct, rows, cluster }) => {
    const words = ['put', 'users', '{"id":2,"email":"Ada"}'];
    const refused = { code: 1, err: expect.stringContaining('byEmail') };
    onCorrection(cluster, 'started', () => void api.register({ id: 1, email: 'ada' }));
    expect(await correct(words)).toMatchObject(refused);
    expect(await rows(words)).toMatchObject({ ...refused, out: '' });
    expect((await correct(['put', 'users', '{"id":1,"email":"Ada"}'])).code).toBe(0);
    expect(await api.withEmail('ada')).toEqual([{ id: 1, email: 'Ada' }]);
  }));

it('a row with an edited key is announced as a new one, and the old one can be deleted', () =>
  withRows(async ({ api, correct, rows }) => {
    await api.put({ id: '01' });
    expect((await correct(PUT)).out).toMatch(/will add the row 1 of items.*the old row stays/s);
    const words = ['delete', 'items', '"01"'];
    const confirm = phraseIn(await rows(words));
    expect((await rows(words, { confirm })).out).toContain('before  {"id":"01"}\nDeleted');
    expect(await api.items()).toEqual([{ id: 1, by: 'operator' }]);
    expect(await rows(words, { confirm })).toMatchObject({
      code: 1,
      err: expect.stringContaining('has no row'),
    });
  }));

it('a cell is set, seen by the next handler, and reset', () =>
  withRows(async ({ api, correct, rows }) => {
    expect((await correct(['put', 'total', '40'])).out).toContain('before  0\n  after   40\n');
    expect(await api.add(2)).toBe(42);
    expect((await rows(['total'])).out).toBe('42\n');
    expect((await correct(['delete', 'total'])).out).toContain('before  42\n');
    expect(await api.total()).toBe(0);
  }));

it('invalid corrections change nothing, and later commands work', () =>
  withRows(
    async ({ api, correct, cluster }) => {
      await api.put({ id: 1 });
      for (const [words, code, message, flags] of [
        [['delete', '#manifest', '0'], 2, 'has no table #manifest'],
        [['put', '#manifest', '["1"]'], 2, 'has no table #manifest'],
        [['delete', 'items'], 2, 'expected the key'],
        [['delete', 'items', '[]'], 2, 'a string, a number or a list'],
        [['delete', 'items', '1', '2'], 2, 'too many arguments'],
        [['delete', 'items', '1'], 2, 'only a running cluster', { backup: 'file' }],
        [['delete', 'items'], 2, 'only one row', { prefix: '1' }],
        [['delete', 'total', '1'], 2, 'has no keys'],
        [['put', 'items', '5'], 1, 'only objects'],
        [['put', 'items', '[{"id":1}]'], 1, 'items.key'],
        [['put', 'users', '{"id":1}'], 1, 'the index users.byEmail threw'],
        [['put', 'items', `{"id":"${'k'.repeat(1024)}"}`], 1, 'more than 1024 bytes'],
        [['put', 'items', `{"id":1,"a":"${'x'.repeat(5000)}"}`], 1, 'more than commandBytesMax (4096)'],
        [['put', 'items', `{"id":1,"a":"${'x'.repeat(2 ** 20)}"}`], 2, 'more than 1048576 bytes'],
      ])
        expect(await correct(words, flags)).toMatchObject({ code, err: expect.stringContaining(message) });
      expect([await api.items(), await api.add(1)]).toEqual([[{ id: 1 }], 1]);
      await expectAgreement(cluster);
    },
    () => ({ commandBytesMax: 4096 }),
  ));

it('the largest row can be put', () =>
  withRows(async ({ api, correct }) => {
    expect((await correct(['put', 'items', `{"id":1,"a":"${'x'.repeat(2 ** 20 - 15)}"}`])).code).toBe(0);
    expect((await api.items())[0].a.length).toBe(2 ** 20 - 15);
  }));

it('the rows of an undeclared table can be read and deleted, but not put', () =>
  withRows(async ({ api, correct, rows, cluster }) => {
    await api.register({ id: 1, email: 'a' });
    await deploy(cluster, shop());
    expect(linesOf(await rows(['users']))).toEqual([{ id: 1, email: 'a' }]);
    expect((await correct(['put', 'users', '{"id":1}'])).err).toContain('does not declare users');
    expect((await correct(['delete', 'users', '1'])).code).toBe(0);
    expect((await rows([])).out).not.toContain('users');
  }));

it('a correction follows a change of the leader', () =>
  withRows(async ({ api, correct, cluster, audited }) => {
    onCorrection(cluster, 'started', (leader) => void leader.transferLeadership());
    expect((await correct(PUT)).code).toBe(0);
    expect(audited.filter(({ phase }) => phase === 'failed')).toHaveLength(1);
    expect(await api.items()).toEqual([{ id: 1, by: 'operator' }]);
  }));

it.each([
  ['succeeds', 0, 'operator'],
  ['keeps a later write, and reports an unknown outcome', 4, 'handler'],
])('the retry after a lost answer %s', (_, code, by) =>
  withRows(async ({ api, correct, cluster, operator, audited }) => {
    const channels = [];
    const env = operator.environment();
    const { dial } = env.clientPlatform;
    env.clientPlatform = {
      ...env.clientPlatform,
      dial: (...args) => channels[channels.push(dial(...args)) - 1],
    };
    onCorrection(cluster, 'succeeded', (leader) => {
      for (const channel of channels) channel.close('the connection broke');
      void api.put({ id: by === 'handler' ? 1 : 2, by }).then(() => leader.transferLeadership());
    });
    expect((await correct(PUT, {}, env)).code).toBe(code);
    expect(audited.filter(({ operation }) => operation === 'correctState').length).toBeGreaterThan(2);
    expect((await api.items())[0]).toEqual({ id: 1, by });
    await expectAgreement(cluster);
  }),
);

it('no command is taken for a correction, even while one waits', () =>
  withRows(async ({ correct, cluster, audited }) => {
    let outcomes = [];
    onCorrection(cluster, 'started', (leader) => {
      const call = audited.at(-1).arguments;
      outcomes = [null, call, [1, '#correction', call]].map((command) =>
        leader.propose(command).catch(({ details }) => details.reason),
      );
    });
    await correct(PUT);
    expect(await Promise.all(outcomes)).toEqual(['malformed', 'malformed', 'malformed']);
  }));

it.each([
  { words: ['put', 'items', '-'], flags: {} },
  { words: ['put', 'items'], flags: { file: '-' } },
])('a dash in $words with $flags stands for a row on standard input', ({ words, flags }) =>
  withRows(async ({ operator, rows }) => {
    const put = (text, confirm?) => {
      const openInput = () => ({ input: Readable.from([Buffer.from(text)]), echo: null });
      return rows(words, { ...flags, confirm }, Object.assign(operator.environment(), { openInput }));
    };
    expect(await put('')).toMatchObject({ code: 2, err: expect.stringContaining('found no data') });
    const row = '{"id":1,"by":"pipe"}\n';
    expect((await put(row, phraseIn(await put(row)))).code).toBe(0);
    expect((await rows(['items', '1'])).out).toBe(row);
  }),
);
