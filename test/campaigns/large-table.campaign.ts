import { type ChildProcess, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream, writeFileSync } from 'node:fs';
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { expect, it, onTestFinished } from 'vitest';
import { DIST, endpointsOf } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

const ROWS = Number(process.env.KONTIKI_ROWS ?? 1_000_000);
const OWNERS = ROWS / 1000;
const REPORT_MEMORY = `data:text/javascript,process.on('exit', () => console.error(process.resourceUsage().maxRSS))`;
/**
 * With enough memory on the machine, Node.js lets any long command's young generation grow to over 100 MiB of garbage,
 * which would hide the memory that the command keeps.
 */
const YOUNG_GENERATION = '--max-semi-space-size=16';
const PATIENTLY = { timeout: 1_800_000, interval: 200 };

const ticketOf = (id: number) => ({
  id,
  owner: `u${id % OWNERS}`,
  openedAt: { $date: new Date(id * 1000).toISOString() },
  text: `The printer on floor ${id} is out of paper again.`,
});

function writeTickets(file: string, count: number): Promise<void> {
  function* lines() {
    for (let from = 0; from < count; from += 1000)
      yield Array.from({ length: 1000 }, (_, at) => `${JSON.stringify(ticketOf(from + at))}\n`).join('');
  }
  return pipeline(lines(), createWriteStream(file));
}

/** Three member processes, each of which also makes calls. */
class Desk {
  readonly folder = temporaryFolder();
  readonly #endpoints: string[];
  #children: ChildProcess[] = [];

  constructor(endpoints: string[]) {
    this.#endpoints = endpoints;
    onTestFinished(() => this.stop());
  }

  start(version: number): void {
    const members = this.#endpoints.map((endpoint) => ({
      id: endpoint.slice(0, 1),
      address: endpoint.slice(2),
    }));
    const argumentOf = (member) =>
      JSON.stringify({ ...member, members, version, directory: join(this.folder, member.id) });
    const program = new URL('large-table-member.mjs', import.meta.url);
    this.#children = members.map((member) => fork(program, [argumentOf(member)], { execArgv: [] }));
  }

  async stop(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
  }

  async ask(step: string, input?: unknown, child = this.#children[0]) {
    child.send([step, input]);
    return (await once(child, 'message'))[0];
  }

  askAll(step: string) {
    return Promise.all(this.#children.map((child) => this.ask(step, undefined, child)));
  }

  /** Starts `kontiki`. Without `onLine`, its outcome has its output. */
  spawn(args: string[], onLine?: (line: string) => void) {
    const env = { KONTIKI_ENDPOINTS: this.#endpoints.join() };
    const main = join(DIST, 'cli/main.js');
    const child = spawn(process.execPath, [YOUNG_GENERATION, '--import', REPORT_MEMORY, main, ...args], {
      cwd: this.folder,
      env,
    });
    const out = onLine ? once(createInterface(child.stdout).on('line', onLine), 'close') : text(child.stdout);
    const outcome = Promise.all([once(child, 'exit'), out, text(child.stderr)]).then(
      ([[code], out, err]) => ({
        code,
        out,
        err,
        mebibytes: Math.round(Number(err.trim().split('\n').at(-1)) / 1024),
      }),
    );
    return { child, outcome };
  }

  async run(args: string[], onLine?: (line: string) => void) {
    const outcome = await this.spawn(args, onLine).outcome;
    expect(outcome.code, outcome.err).toBe(0);
    return outcome;
  }

  /** The table must have the rows from 0 up to `count`, with these further fields, and without those of `absent`. */
  async expectTable(name: string, count: number, { fields = {}, absent = -1 } = {}): Promise<void> {
    const found = { next: 0, wrong: 0 };
    await this.run(['rows', name], (line) => {
      if (found.next === absent) found.next += 1;
      found.wrong += Number(line !== JSON.stringify({ ...ticketOf(found.next++), ...fields }));
    });
    expect(found).toEqual({ next: count, wrong: 0 });
  }
}

/** Returns a loaded cluster whose members have the code of version 2, which is not active yet. */
async function loadedDesk(): Promise<Desk> {
  const desk = new Desk(await endpointsOf('a', 'b', 'c'));
  desk.start(1);
  await desk.askAll('visit');
  await desk.stop();
  desk.start(2);
  await desk.askAll('load');
  return desk;
}

it('a million rows are imported, get a new field, lose 1,000 and get them back, without an election or a failed call', async () => {
  const desk = await loadedDesk();
  await writeTickets(join(desk.folder, 'sample.jsonl'), ROWS / 10);
  await writeTickets(join(desk.folder, 'tickets.jsonl'), ROWS);
  const before = await desk.askAll('report');
  const timed = async (name: string, work: () => Promise<{ mebibytes: number } | undefined>) => {
    const beganAt = performance.now();
    const { mebibytes } = (await work()) ?? {};
    const seconds = (performance.now() - beganAt) / 1000;
    const reports = await desk.askAll('report');
    const calls = reports.reduce((sum, one) => sum + one.calls, 0);
    const longestMs = Math.round(Math.max(...reports.map((one) => one.longestMs)));
    console.log(
      `${name}: ${seconds.toFixed(1)} s, ${mebibytes ?? '-'} MiB, the longest of ${calls} calls ${longestMs} ms, ` +
        `load average ${loadavg()[0].toFixed(1)} on ${availableParallelism()} cores`,
    );
    expect.soft(reports, name).toMatchObject(before.map(({ term }) => ({ term, failures: [] })));
    return { seconds, mebibytes };
  };

  const sample = await timed('import of a tenth', () =>
    desk.run(['rows', 'import', 'sample', 'sample.jsonl']),
  );
  const whole = await timed('import', () => desk.run(['rows', 'import', 'tickets', 'tickets.jsonl']));
  expect.soft(whole.mebibytes).toBeLessThan(160);
  expect.soft(whole.seconds / sample.seconds).toBeLessThanOrEqual(15);

  await timed('new field', async () => {
    await desk.run(['upgrade', '2']);
    await expect.poll(async () => (await desk.ask('backfill')).result, PATIENTLY).toBeNull();
  });
  await timed('backup', () => desk.run(['backup', 'before.backup']));
  // The row 8 is deleted rightly, and must stay deleted.
  await timed('deletions', async () => void [await desk.ask('remove', 8), await desk.ask('forget', 'u7')]);
  const lost: string[] = [];
  await timed('export from the backup', () =>
    desk.run(
      ['rows', 'tickets', '--backup', 'before.backup'],
      (line) => line.includes('"owner":"u7"') && lost.push(line),
    ),
  );
  writeFileSync(join(desk.folder, 'lost.jsonl'), lost.join('\n'));
  await timed('import of the lost rows', async () => {
    const outcome = await desk.run(['rows', 'import', 'tickets', 'lost.jsonl']);
    expect(outcome.out).toContain('Added 1,000 rows');
    return outcome;
  });
  await timed('export', () => desk.expectTable('tickets', ROWS, { fields: { state: 'open' }, absent: 8 }));
  await desk.run(['check']);
}, 3_600_000);

it('an import that is interrupted by Ctrl-C, and then by a change of leader, gives the same table', async () => {
  const desk = await loadedDesk();
  await writeTickets(join(desk.folder, 'sample.jsonl'), ROWS / 10);
  const args = ['rows', 'import', 'interrupted', 'sample.jsonl'];
  const size = async () =>
    JSON.parse((await desk.run(['rows', '--json'])).out).tables.find(({ name }) => name === 'interrupted')
      .rows;

  const first = desk.spawn(args);
  await expect.poll(size, PATIENTLY).toBeGreaterThan(0);
  first.child.kill('SIGINT');
  expect(await first.outcome).toMatchObject({
    code: 130,
    err: expect.stringContaining('run the command again'),
  });
  const stopped = await size();
  const second = desk.spawn(args);
  await expect.poll(size, PATIENTLY).toBeGreaterThan(stopped);
  await desk.run(['transfer-leader']);
  expect(await size()).toBeLessThan(ROWS / 10);
  expect((await second.outcome).code).toBe(0);
  await desk.expectTable('interrupted', ROWS / 10);
}, 600_000);
