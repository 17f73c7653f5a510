// KONTIKI_TEMPLATE names a fresh, installed project to use instead, such as one from the packed package.
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { initCommand } from '../../cli/lab/starting/init.ts';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { DIST } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

const IDS = ['n1', 'n2', 'n3'];
const given = process.env.KONTIKI_TEMPLATE;

function newProject() {
  const cwd = given ?? temporaryFolder(DIST);
  if (given === undefined) {
    expect(initCommand({ folder: cwd, template: 'typescript' }, testMachine())).toBe(0);
    // Inside the package, and without a manifest of its own, the project imports the build as `kontiki`.
    rmSync(join(cwd, 'package.json'));
  }
  const node = async (...args: string[]): Promise<string> => {
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd }).catch((error) =>
      expect.fail(`${error.message}\n${error.stdout}`),
    );
    return stdout;
  };
  const tsc = join(given ?? join(DIST, '..'), 'node_modules/typescript/bin/tsc');
  const main = join(given === undefined ? DIST : join(given, 'node_modules/kontiki/dist'), 'cli/main.js');
  return {
    cwd,
    node,
    compile: (...args: string[]) => node(tsc, ...args),
    kontiki: (...args: string[]) => node(main, ...args),
    replace(file: string, text: string, replacement: string): void {
      const before = readFileSync(join(cwd, file), 'utf8');
      expect(before).toContain(text);
      writeFileSync(join(cwd, file), before.replace(text, replacement));
    },
  };
}

it('the template has no cast, compiles under `strict` with declarations, and passes its tests', async () => {
  const { cwd, node, compile } = newProject();
  for (const file of readdirSync(cwd).filter((name) => name.endsWith('.ts'))) {
    const code = readFileSync(join(cwd, file), 'utf8').replace(/^import .*|\/\/.*|\/\*\*.*\*\//gm, '');
    expect(code, file).not.toMatch(/\bas\b|(?<!\.)\bany\b|[\w)\]]!|@ts-/);
  }
  writeFileSync(
    join(cwd, 'exported.ts'),
    `import { table } from 'kontiki';
    import { start } from 'kontiki/service';
    import { hotel } from './hotel.ts';
    export const rooms = table((room: { id: string }) => room.id);
    export const desk = hotel.bind((await start()).machine());
    export const latest = desk.latest.watch();
    export const lease = await hotel.lease((await start()).machine());`,
  );
  await compile('--declaration');
  // Outside this package, a type that only an internal file exports fails the compilation (TS2742).
  expect(readFileSync(join(cwd, 'dist/exported.d.ts'), 'utf8')).not.toMatch(/src\/(?!(service\/)?index\.)/);
  expect(await node('--test', '--test-reporter=tap', 'dist/hotel.test.js')).toContain('pass 2');
}, 600_000);

/** Three servers of a project, and clients that repeat each request through the next server until one answers. */
class Servers {
  /** The answer to each booking request, by its idempotency key, which is also its room. */
  readonly booked = new Map<string, { id: number; price: number }>();
  retries = 0;
  readonly endpoints: string;
  readonly #cwd: string;
  readonly #httpPorts: number[];
  readonly #children = new Map<string, ChildProcess>();

  constructor(cwd: string, ports: number[]) {
    this.#cwd = cwd;
    this.#httpPorts = ports.slice(3);
    this.endpoints = IDS.map((id, at) => `${id}=127.0.0.1:${ports[at]}`).join();
    onTestFinished(() => this.stop(IDS, 'SIGKILL'));
  }

  async start(ids: string[], code: string, data = 'data'): Promise<void> {
    for (const id of ids) {
      const env = {
        KONTIKI_ENDPOINTS: this.endpoints,
        KONTIKI_ID: id,
        KONTIKI_DIRECTORY: `${data}/${id}`,
        PORT: String(this.#httpPorts[IDS.indexOf(id)]),
      };
      this.#children.set(
        id,
        spawn(process.execPath, [`${code}/server.js`], { cwd: this.#cwd, env, stdio: 'ignore' }),
      );
    }
    for (const id of ids)
      while ((await this.#send(IDS.indexOf(id), 'GET', '/ready'))?.status !== 200) {
        expect(this.#children.get(id).exitCode, `${id} has exited`).toBeNull();
        await sleep(100);
      }
  }

  async stop(ids: string[], signal: NodeJS.Signals): Promise<void> {
    const running = ids.flatMap((id) => this.#children.get(id) ?? []).filter((child) => child.kill(signal));
    await Promise.all(running.map((child) => once(child, 'exit')));
  }

  async request(method: string, path: string, key?: string, body?: object) {
    for (let server = this.booked.size; ; server += 1) {
      const response = await this.#send(server % 3, method, path, key, body);
      if (response !== null && response.status !== 503) return response;
      this.retries += 1;
      await sleep(50);
    }
  }

  book(room: string) {
    return this.request('POST', '/bookings', room, { room, guest: 'Ada', from: 1, nights: 1 });
  }

  /** Books rooms while `work` runs. A request that was applied twice would be refused, because its room is taken. */
  async underLoad(name: string, work: () => Promise<void>): Promise<void> {
    let isDone = false;
    const caller = async (_: unknown, number: number): Promise<void> => {
      for (let count = 0; !isDone; count += 1) {
        const room = `${name}${number}-${count}`;
        const { status, body } = await this.book(room);
        expect(status, JSON.stringify(body)).toBe(200);
        this.booked.set(room, body);
      }
    };
    await Promise.all([work().finally(() => (isDone = true)), ...Array.from({ length: 4 }, caller)]);
  }

  async deploy(code: string): Promise<void> {
    for (const id of IDS) {
      await this.whenBooked(10);
      await this.stop([id], 'SIGTERM');
      await this.start([id], code);
    }
    await this.whenBooked(10);
  }

  async whenBooked(more: number): Promise<void> {
    for (const wanted = this.booked.size + more; this.booked.size < wanted;) await sleep(20);
  }

  async statusOf(path: string): Promise<number> {
    return (await fetch(`http://127.0.0.1:${this.#httpPorts[0]}${path}`)).status;
  }

  async #send(server: number, method: string, path: string, key?: string, body?: object) {
    const init = { method, headers: key ? { 'idempotency-key': key } : {}, body: JSON.stringify(body) };
    try {
      const response = await fetch(`http://127.0.0.1:${this.#httpPorts[server]}${path}`, init);
      return { status: response.status, body: await response.json() };
    } catch {
      return null;
    }
  }
}

it('three servers keep each booking as it was answered through kills, a faulty deploy, a rollback, a migration and a restore', async () => {
  const { cwd, compile, kontiki, replace } = newProject();
  await compile('--outDir', 'v1');
  replace('hotel.ts', 'PRICE_PER_NIGHT = 80', 'PRICE_PER_NIGHT = 90');
  replace('hotel.ts', "  state: 'held' | 'confirmed';", "  state: 'held' | 'confirmed';\n  notes?: number;");
  replace('hotel.ts', 'inputs: {', 'inputs: { note: Id,');
  replace(
    'hotel.ts',
    '  commands: {',
    `  commands: {
    note(db, id) {
      const booking = db.bookings.get(id) ?? notFound(id);
      return db.bookings.put({ ...booking, notes: (booking.notes ?? 0) + 1 });
    },`,
  );
  replace(
    'server.ts',
    "case 'GET /totals':",
    "case 'POST /bookings/:id/note': return desk.note(Number(id), options);\ncase 'GET /totals':",
  );
  const confirmed = "return db.bookings.put({ ...booking, state: 'confirmed' });";
  const bug = "throw new TypeError('a bug');";
  replace('hotel.ts', confirmed, bug);
  await compile('--outDir', 'faulty');
  replace('hotel.ts', bug, confirmed);
  replace(
    'hotel.ts',
    'versions: {}',
    `versions: { 2: { async migrate(db) {
      for await (const booking of db.bookings) db.bookings.put({ ...booking, notes: (booking.notes ?? 0) + 10 });
    } } }`,
  );
  await compile('--outDir', 'v2');

  const servers = new Servers(cwd, await freePorts(6));
  const cluster = ['--endpoints', servers.endpoints];
  await servers.start(IDS, 'v1');
  for (const path of ['/', '/live-value.js', '/ready', '/totals'])
    expect(await servers.statusOf(`${path}?x=1`), path).toBe(200);
  for (const body of [null, { room: 7 }, 'x'.repeat(20_000)])
    expect((await servers.request('POST', '/bookings', undefined, body)).status).toBe(400);

  await servers.underLoad('k', async () => {
    for (const ids of [['n1'], ['n2'], ['n3'], IDS]) {
      await servers.whenBooked(20);
      await servers.stop(ids, 'SIGKILL');
      await servers.start(ids, 'v1');
    }
  });
  await servers.underLoad('u', async () => {
    const confirm = () => servers.request('POST', '/bookings/1/confirm', 'confirm');
    await servers.deploy('faulty');
    expect(await confirm()).toEqual({ status: 500, body: { error: 'Internal Server Error' } });
    expect((await servers.request('POST', '/bookings/1/note', 'first note')).body.notes).toBe(1);
    await servers.deploy('v1');
    expect((await confirm()).body).toMatchObject({ state: 'confirmed', notes: 1 });
    await servers.deploy('v2');
    await kontiki('upgrade', '2', '--group', 'machine', ...cluster);
    await servers.whenBooked(20);
  });
  expect((await servers.request('POST', '/bookings/1/note', 'note')).body.notes).toBe(12);
  await kontiki('check', '--group', 'machine', ...cluster);

  await kontiki('backup', 'hotel.backup', '--service', ...cluster);
  await servers.stop(IDS, 'SIGKILL');
  await kontiki(
    'restore',
    'hotel.backup',
    '--out',
    'restored',
    ...servers.endpoints.split(',').flatMap((one) => ['--member', one]),
  );
  await servers.start(IDS, 'v2', 'restored');
  expect(servers.retries).toBeGreaterThan(0);
  await Promise.all(
    [...servers.booked]
      .filter((_, at) => at % 10 === 0)
      .map(async ([room, { id }]) => expect((await servers.book(room)).body.id).toBe(id)),
  );
  expect((await servers.request('POST', '/bookings/1/note', 'note')).body.notes).toBe(12);
  const bookings = [...servers.booked.values()];
  expect(new Set(bookings.map(({ price }) => price))).toEqual(new Set([80, 90]));
  for (let at = 0; at < bookings.length; at += 50) {
    const some = bookings.slice(at, at + 50);
    const stored = await Promise.all(some.map(({ id }) => servers.request('GET', `/bookings/${id}`)));
    expect(stored.map(({ body }) => body.price)).toEqual(some.map(({ price }) => price));
  }
  expect((await servers.request('GET', '/totals')).body).toEqual({ bookings: bookings.length, revenue: 80 });
  expect(Math.max(...bookings.map(({ id }) => id))).toBe(servers.booked.size);
}, 900_000);
