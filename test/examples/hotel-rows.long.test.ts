// Runs the guide's commands for loading rows and for undoing a deletion, as they are printed, on the template's hotel.
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { transformSync } from 'rolldown/utils';
import { describe, expect, it } from 'vitest';
import { Guide } from '../../tools/operations-campaign/guide.ts';
import { DIST, started } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';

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
      const env = { PATH: process.env.PATH, KONTIKI_ENDPOINTS: endpoints };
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

describe.skipIf(process.platform === 'win32')("the guide's recipe", () => {
  it('loads existing rows, which the next booking then neither replaces nor overlaps', async () => {
    const { cwd, open, run } = await newProject();
    const { desk, endpoints } = await open();
    const rows = [1, 5000].map((id) => ({ id, ...stay('101', id), price: 80, state: 'confirmed' }));
    writeFileSync(join(cwd, 'bookings.jsonl'), rows.map((row) => JSON.stringify(row)).join('\n'));
    await run(guide.block('rows put lastId'), endpoints);
    expect(await run(guide.block('bookings.jsonl'), endpoints)).toContain('The cells are: lastId, revenue');
    expect((await desk.hold(stay('101', 2))).id).toBe(5001);
    expect(await desk.booking(1)).toEqual(rows[0]);
    await expect(desk.hold(stay('101'))).rejects.toThrow('room 101 is taken');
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

  it('brings back from the log a row that no backup has', async () => {
    const { cwd, open, run } = await newProject();
    const first = await open();
    await bookThree(first.desk);
    const lost = await first.desk.booking(3);
    for (const id of [2, 3, 1]) await first.desk.cancel(id);
    await first.desk.hold(stay('104'));
    await first.service.close();
    cpSync(join(cwd, 'data'), join(cwd, 'copy'), { recursive: true });
    const { desk, endpoints } = await open();

    const [, from, to] = /log from (\d+) to (\d+)/.exec(
      await run('npx kontiki inspect copy --group machine'),
    );
    const entries = await run(`npx kontiki inspect copy --group machine --entries ${from}..${to}`);
    const [, index] = /^(\d+) .*handler cancel\n(?: {2}.*\n)*? {2}delete bookings 3$/m.exec(entries);
    for (const words of ['> entry.json', '--omit machine:57', 'scratch/local'])
      await run(guide.block(words).replaceAll(/\b57\b/g, index));
    expect(await run(guide.block('--backup before.backup'))).toBe('exit code 0\n');
    await run(guide.block('readline'));
    expect(await run(guide.block('import bookings lost.jsonl'), endpoints)).toContain('Added 1 row');
    expect([await desk.booking(3), (await desk.totals()).bookings]).toEqual([lost, 2]);
  });
});
