// Archives of real services, read with the command line.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it } from 'vitest';
import { createCredential } from '../../../src/client/index.ts';
import { shop } from '../../definition/writes/shop.ts';
import { goldenFile } from '../../golden-file.ts';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { loadPrevious } from '../../promises/libraries.ts';
import { driverWith } from '../../sqlite/database/drivers.ts';
import { kontiki, runCli } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { until } from '../../support/waiting.ts';
import { endpointsOf, started } from '../support.ts';

const secret = 'a-value-for-this-test-only-0123456789abcdefghij';
const machine = shop();
const migrations = ['CREATE TABLE notes (id INTEGER PRIMARY KEY, text, luck DEFAULT (random() % 1000))'];
const common = { secret, module: { machine }, sql: { migrations } };

/** Runs `work` while an instance archives, and returns a date after its last moment. */
async function archived(service, folder, work = async () => {}) {
  const stopped = new AbortController();
  service.log.length = 0;
  const running = service.archive(folder, { signal: stopped.signal });
  await until(() => service.log.some((line) => line.startsWith('The archive follows')), { withinMs: 60_000 });
  await work();
  stopped.abort();
  await running;
  return new Date(Date.now() + 1).toISOString();
}

const write = (service, text) =>
  Promise.all([
    machine.bind(service.machine(), { user: 'ada' }).put({ id: 1, text }),
    service.sql.execute('INSERT INTO notes (text) VALUES (?)', [text]),
    service.kv.put('text', text),
  ]);

const stateOf = async (service) => ({
  items: await machine.bind(service.machine()).items(),
  notes: (await service.sql.execute('SELECT text, luck FROM notes')).rows.map(({ text, luck }) => ({
    text,
    luck,
  })),
  key: await service.kv.get('text'),
});

async function restored(folder, ...flags) {
  const [out, endpoints] = [join(temporaryFolder(), 'out'), await endpointsOf('solo')];
  const outcome = await kontiki('restore', folder, '--out', out, '--member', endpoints[0], ...flags);
  expect(outcome).toMatchObject({ code: 0, out: expect.stringContaining('Restored the moment of') });
  return stateOf(await started({ ...common, id: 'solo', endpoints, directory: join(out, 'solo') }));
}

async function exported(folder, ...flags) {
  const file = join(temporaryFolder(), 'out.sqlite');
  const outcome = await kontiki('sql-export', file, '--backup', folder, ...flags);
  if (outcome.code !== 0) return outcome;
  using database = new DatabaseSync(file);
  return { ...outcome, notes: database.prepare('SELECT text, luck FROM notes').all() };
}

it('a member and then a client with admin:read archive a service, whose moments restore all groups', async () => {
  const ids = ['n1', 'n2', 'n3'];
  const endpoints = await endpointsOf(...ids);
  const members = await Promise.all(ids.map((id) => started({ ...common, id, endpoints })));
  const clientWith = async (allow) =>
    started({
      ...common,
      endpoints,
      role: 'client',
      secret: await createCredential({ secret, name: 'vault', allow }),
      waitUntilReady: false,
    });
  const project = temporaryFolder();
  const folder = join(project, 'archive');
  mkdirSync(join(folder, '.snapshots'), { recursive: true });
  execFileSync('git', ['init', '--quiet', project]);
  const date = await archived(members[0], folder, () => write(members[1], 'first'));
  const first = await stateOf(members[1]);

  await expect((await clientWith(['admin:status'])).archive(folder)).rejects.toThrow(
    'lacks the grant "admin:read"',
  );
  await archived(await clientWith(['admin:read']), folder, async () => {
    await members[0].close();
    await write(members[1], 'second');
  });
  const second = await stateOf(members[1]);
  const env = testMachine({ variables: { KONTIKI_ENDPOINTS: endpoints.join(), KONTIKI_SECRET: secret } });
  expect((await runCli(['status'], env)).out).toContain(`The archive ${folder} is `);

  expect(await restored(folder, '--at', date)).toEqual(first);
  expect(await restored(folder)).toEqual(second);
  expect(await exported(folder, '--at', date)).toMatchObject({
    notes: first.notes,
    err: expect.not.stringContaining('arning'),
  });
  expect(await kontiki('verify', folder)).toMatchObject({
    code: 0,
    out: expect.stringMatching(/clean archive\n.*1 backup.*\n.* moments\n$/),
  });
  expect(String(execFileSync('git', ['-C', project, 'status', '--porcelain']))).toBe('');
  const modes = readdirSync(folder).flatMap((name) =>
    /^\d/.test(name) ? statSync(join(folder, name)).mode & 0o777 : [],
  );
  if (process.platform !== 'win32') expect(new Set(modes)).toEqual(new Set([0o600]));
});

it('sql-export replays a migration and a function with its driver, and refuses without it', async () => {
  const [directory, folder, driver] = [
    temporaryFolder(),
    temporaryFolder(),
    driverWith({ shout: "(text) => text + '!'" }),
  ];
  const endpoints = await endpointsOf('solo');
  const open = (steps) =>
    started({ secret, id: 'solo', endpoints, directory, sql: { migrations: steps, driver } });
  const service = await open(migrations);
  await archived(service, folder, () =>
    service.sql.execute("INSERT INTO notes VALUES (1, shout('hello'), 1)"),
  );
  expect(await exported(folder)).toMatchObject({
    code: 2,
    err: expect.stringMatching(/this driver lacks.*shout.*--driver/),
  });
  await service.close();

  const next = await open([...migrations, 'UPDATE notes SET luck = 7']);
  await until(() => next.log.some((line) => /version 2/.test(line)), { withinMs: 30_000 });
  await archived(next, folder);
  expect(await exported(folder, '--driver', driver)).toMatchObject({ notes: [{ text: 'hello!', luck: 7 }] });
});

it.each([
  ['shorter', 1],
  ['longer', 12],
])(
  'a member on an older copy of its directory begins a new range, if its log is then %s',
  async (_, count) => {
    const [directory, copy, folder] = [temporaryFolder(), temporaryFolder(), temporaryFolder()];
    const endpoints = await endpointsOf('solo');
    const open = (path) => started({ secret, module: { machine }, id: 'solo', endpoints, directory: path });
    const put = async (service, ids) => {
      for (const id of ids) await machine.bind(service.machine()).put({ id });
    };
    await (await open(directory)).close();
    cpSync(directory, copy, { recursive: true });
    const first = await open(directory);
    await archived(first, folder, () => put(first, ['lost 1', 'lost 2', 'lost 3']));
    await first.close();
    const second = await open(copy);
    await put(second, [...Array(count).keys()]);
    await archived(second, folder);
    expect(second.log).toContainEqual(expect.stringContaining('older copies of their directories'));
    const { out } = await kontiki('rows', 'items', '--backup', folder);
    expect(
      out
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line).id),
    ).toEqual([...Array(count).keys()]);
  },
);

it('against a member of the last release, the command says to upgrade', async (context) => {
  const { start } = await loadPrevious(context);
  const endpoints = await endpointsOf('solo');
  await using _ = await start({ secret, id: 'solo', endpoints, directory: temporaryFolder() });
  const env = testMachine({ variables: { KONTIKI_ENDPOINTS: endpoints.join(), KONTIKI_SECRET: secret } });
  expect(await runCli(['archive', temporaryFolder()], env)).toMatchObject({
    code: 1,
    err: expect.stringContaining('Upgrade them to Kontiki 0.14.0'),
  });
});

it('the golden archive of version 1 gives its history, and restores both of its moments', async () => {
  const golden = await goldenFile('archive/1.json', async () => {
    const [service, folder] = [
      await started({ ...common, id: 'solo', endpoints: await endpointsOf('solo') }),
      temporaryFolder(),
    ];
    const moments = [];
    for (const text of ['first', 'second'])
      moments.push({
        date: await archived(service, folder, () => write(service, text)),
        state: await stateOf(service),
      });
    const names = readdirSync(folder).filter((name) => /^\d/.test(name));
    const files = Object.fromEntries(names.map((name) => [name, readFileSync(join(folder, name), 'base64')]));
    return `${JSON.stringify({ moments, files }, null, 2)}\n`;
  });
  const [{ moments, files }, folder] = [JSON.parse(String(golden)), temporaryFolder()];
  for (const [name, bytes] of Object.entries(files)) writeFileSync(join(folder, name), bytes, 'base64');
  expect((await kontiki('history', 'items', '1', '--backup', folder)).out).toMatch(
    /put for "ada"\n {4}text: "first" -> "second"\n$/,
  );
  // The floor is given, because this machine's date may precede that of the recording.
  for (const { date, state } of moments)
    expect(await restored(folder, '--at', date, '--token-floor', '9')).toEqual(state);
  rmSync(join(folder, Object.keys(files)[1]));
  expect(await kontiki('verify', folder)).toMatchObject({
    code: 1,
    out: expect.stringContaining('is missing'),
  });
});
