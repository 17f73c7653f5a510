// Runs the guide's commands for loading rows and for undoing a deletion, as they are printed, on the template's hotel.
import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { transformSync } from 'rolldown/utils';
import { describe, expect, it, onTestFinished } from 'vitest';
import { findPostgres, PostgresServers } from '../../bench/support/postgres-servers.ts';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { Guide } from '../../tools/operations-campaign/guide.ts';
import { DIST, started } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';
import { until } from '../support/waiting.ts';

const guide = new Guide(['operations.md', 'backup-and-recovery.md']);
const NPX = `npx() { shift; "${process.execPath}" "${join(DIST, 'cli/main.js')}" "$@"; }`;

async function newProject() {
  const cwd = temporaryFolder(DIST);
  const module = join(cwd, 'dist/hotel.js');
  mkdirSync(join(cwd, 'dist'));
  const source = readFileSync(join(DIST, '../examples/typescript/hotel.ts'), 'utf8');
  writeFileSync(module, transformSync('hotel.ts', source).code);
  const { hotel } = await import(pathToFileURL(module).href);
  const open = async () => {
    const service = await started({ directory: join(cwd, 'data'), module });
    return { service, desk: hotel.bind(service.machine()), endpoints: `local=${service.address}` };
  };
  const shell = (commands: string, endpoints?: string) =>
    new Promise<{ code: number; out: string }>((resolve) => {
      const KONTIKI_SECRET_FILE = endpoints && join(cwd, 'data/standalone/secret');
      const env = { PATH: process.env.PATH, KONTIKI_ENDPOINTS: endpoints, KONTIKI_SECRET_FILE };
      execFile('bash', ['--norc', '-c', `${NPX}\n${commands}`], { cwd, env }, (error, out, err) =>
        resolve({ code: error?.code ?? 0, out: out + err }),
      );
    });
  /** Runs commands that must succeed, and confirms them if they ask for that. */
  const run = async (commands: string, endpoints?: string) => {
    let outcome = await shell(commands, endpoints);
    const confirm = /^ +(--confirm \S+)$/m.exec(outcome.out)?.[1];
    if (confirm !== undefined) outcome = await shell(`${commands.trim()} ${confirm}`, endpoints);
    expect(outcome).toMatchObject({ code: 0 });
    return outcome.out;
  };
  return { cwd, open, run };
}

const stay = (room: string, from = 1) => ({ room, guest: 'Ada', from, nights: 1 });

/** Books and confirms the rooms 101, 102 and 103, as the rows 1 to 3. */
async function bookThree(desk) {
  for (const room of ['101', '102', '103']) await desk.confirm((await desk.hold(stay(room))).id);
}

const GUEST = 'Zoë "Z"\nC:\\new';
const BOOKINGS = `
CREATE TABLE bookings (id bigint, room text, guest text, first_night int, nights int, price numeric(8, 2), state text,
  payment_id bigint, booked_at timestamptz);
INSERT INTO bookings VALUES
  (2, '102', '${GUEST}', 1, 1, 19.90, 'confirmed', 1212092628029698049, '2026-03-04 11:38:41.492137+01:00'),
  (3, '103', 'Ada', 1, 1, 80, 'confirmed', NULL, NULL);`;

/** Checks and imports the export of `BOOKINGS`. */
async function expectExactImport({ open, run }) {
  const { desk, endpoints } = await open();
  await desk.hold(stay('101'));
  const checked = await run(guide.block('bookings.jsonl --dry-run'), endpoints);
  expect(checked).toMatch(/^id +number +number$.*^paymentId +bigint, null +-$/ms);
  expect(checked).not.toContain('An import stops');
  await run(guide.block('bookings bookings.jsonl\n'), endpoints);
  expect(await desk.booking(2)).toMatchObject({
    guest: GUEST,
    price: 19.9,
    paymentId: 1212092628029698049n,
    bookedAt: new Date('2026-03-04T10:38:41.492Z'),
  });
  expect(await desk.booking(3)).toMatchObject({ paymentId: null, bookedAt: null });
}

describe.skipIf(process.platform === 'win32')("the guide's recipe", () => {
  it('loads existing rows, which the next booking then neither replaces nor overlaps', async () => {
    const { cwd, open, run } = await newProject();
    const { desk, endpoints } = await open();
    const rows = [1, 5000].map((id) => ({ id, ...stay('101', id), price: 80, state: 'confirmed' }));
    writeFileSync(join(cwd, 'bookings.jsonl'), rows.map((row) => JSON.stringify(row)).join('\n'));
    expect(await run(guide.block('bookings bookings.jsonl\n'), endpoints)).toContain(
      'The cells are: lastId, revenue',
    );
    expect((await desk.hold(stay('101', 2))).id).toBe(5001);
    expect(await desk.booking(1)).toEqual(rows[0]);
    await expect(desk.hold(stay('101'))).rejects.toThrow('room 101 is taken');
  });

  it.skipIf(!findPostgres())('exports from Postgres without changing a value', async () => {
    const project = await newProject();
    const [port] = await freePorts(1);
    const postgres = new PostgresServers(findPostgres(), join(temporaryFolder(), 'postgres'));
    onTestFinished(() => postgres.close());
    await postgres.start([{ near: port }], `SET synchronous_commit = local; ${BOOKINGS}`);
    await project.run(`PGHOST=127.0.0.1 PGPORT=${port} PGUSER=postgres ${guide.block('psql')}`);
    await expectExactImport(project);
  });

  it.skipIf(spawnSync('sqlite3', ['-version']).error)(
    'exports from SQLite without changing a value',
    async () => {
      const project = await newProject();
      await project.run(`sqlite3 hotel.db <<'SQL'${BOOKINGS}\nSQL\n${guide.block('sqlite3')}`);
      await expectExactImport(project);
    },
  );

  it.skipIf(spawnSync('sqlite3', ['-version']).error)(
    'exports every digit of a REAL from SQLite, and each kind of time',
    async () => {
      const { open, run } = await newProject();
      const prices = [100 / 3, 0.1 + 0.2, Number(1234567890123456768n), 1e-7 / 3, null];
      const times = [
        "'2026-01-01 12:00:00'",
        '1767268800',
        '1767268800.0',
        '2461042.0',
        "'2026-01-01T13:00+01:00'",
      ];
      const rows = prices.map(
        (price, at) => `(${at}, 'r', 'Ada', ${at}, 1, ${price}, 'held', NULL, ${times[at]})`,
      );
      await run(`sqlite3 hotel.db "
        CREATE TABLE bookings (id, room, guest, first_night, nights, price REAL, state, payment_id, booked_at);
        INSERT INTO bookings VALUES ${rows}"\n${guide.block('sqlite3')}`);
      const { desk, endpoints } = await open();
      await run(guide.block('bookings bookings.jsonl\n'), endpoints);
      expect((await desk.latest()).toReversed()).toMatchObject(
        prices.map((price) => ({ price, bookedAt: new Date('2026-01-01T12:00Z') })),
      );
    },
  );

  it("converts MongoDB's Extended JSON without changing a value", async () => {
    const { cwd, open, run } = await newProject();
    const id = '65a1f0c2e4b0a1b2c3d4e5f6';
    const exported = {
      id: { $oid: id },
      guest: GUEST,
      numbers: [{ $numberInt: '7' }, { $numberLong: '8' }, { $numberLong: '1212092628029698049' }, null],
      doubles: ['19.9', '1.2345678901234568E+18', '-0.0', 'NaN'].map((text) => ({ $numberDouble: text })),
      price: { $numberDecimal: '19.90' },
      dates: [{ $date: { $numberLong: '-1000' } }, { $date: '2020-05-01T00:00:00Z' }],
      photo: { $binary: { base64: 'AQI=', subType: '00' } },
    };
    writeFileSync(join(cwd, 'mongo.jsonl'), `${JSON.stringify(exported)}\r\n\n`);
    await run(guide.block('mongo.jsonl'));
    const { desk, endpoints } = await open();
    await run(guide.block('bookings bookings.jsonl\n'), endpoints);
    expect(await desk.latest()).toEqual([
      {
        id,
        guest: GUEST,
        numbers: [7, 8, 1212092628029698049n, null],
        doubles: [19.9, Number(1234567890123456768n), -0, Number.NaN],
        price: '19.90',
        dates: [new Date(-1000), new Date('2020-05-01')],
        photo: Uint8Array.of(1, 2),
      },
    ]);
  });

  it('brings back from a backup only the row that was deleted wrongly', async () => {
    const { cwd, open, run } = await newProject();
    const { service, desk, endpoints } = await open();
    await bookThree(desk);
    const lost = await desk.booking(1);
    await service.backup(join(cwd, 'before.backup'));
    for (const id of [2, 1]) await desk.cancel(id);
    expect(await run(guide.block('--backup before.backup'))).toBe('exit code 0\n');
    await run(guide.block('grep -F'));
    await run(guide.block('import bookings lost.jsonl'), endpoints);
    expect([await desk.booking(1), (await desk.totals()).bookings]).toEqual([lost, 2]);
  });

  it('undoes a cancellation with the archive, and shows the rows before it', async () => {
    const { cwd, open, run } = await newProject();
    const { service, desk, endpoints } = await open();
    const folder = join(cwd, 'archive');
    const archived = async (work) => {
      const stopped = new AbortController();
      const follows = () => service.log.filter((line) => line.startsWith('The archive follows')).length;
      const before = follows();
      const running = service.archive(folder, { signal: stopped.signal });
      await until(() => follows() > before, { withinMs: 30_000 });
      await work();
      stopped.abort();
      await running;
    };
    await archived(() => bookThree(desk));
    const [lost, totals, date] = [await desk.booking(3), await desk.totals(), new Date().toISOString()];
    await archived(() => desk.cancel(3));

    const block = (words) =>
      guide.block(words).replace('/backups/shop', folder).replace('2027-01-10T14:02Z', date);
    const [, index] = /^(\d+) .* cancel\n {4}deleted \{"/m.exec(await run(block('history bookings 3')));
    expect(await run(block('rows bookings --backup /backups/shop'))).toContain('"room":"103"');
    await run(block('undo 5731').replace('5731', index), endpoints);
    expect([await desk.booking(3), await desk.totals()]).toEqual([lost, totals]);
  });
});
