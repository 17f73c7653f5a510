import { type ChildProcess, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { DIST, endpointsOf } from '../service/support.ts';
import { kontiki } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';

const ROWS = 1_000_000;
const REPORT_MEMORY = `data:text/javascript,process.on('exit', () => console.error(process.resourceUsage().maxRSS))`;

function ask(member: ChildProcess, step: string): Promise<{ term: number; transfers: number }> {
  return new Promise((resolve, reject) => member.once('message', resolve).once('exit', reject).send(step));
}

/** Transfers keep the sum of the balances at 0, so rows from two states would show. */
async function expectExport(name: string, args: string[], pauseMs = 0): Promise<void> {
  const beganAt = performance.now();
  const command = spawn(process.execPath, [
    '--import',
    REPORT_MEMORY,
    join(DIST, 'cli/main.js'),
    'rows',
    'accounts',
    ...args,
  ]);
  const ended = Promise.all([once(command, 'exit'), text(command.stderr)]);
  const found = { rows: 0, misplaced: 0, sum: 0 };
  await setTimeout(pauseMs);
  for await (const line of createInterface(command.stdout)) {
    const { id, balance } = JSON.parse(line);
    found.misplaced += Number(id !== found.rows);
    found.rows += 1;
    found.sum += balance;
  }
  const [[code], errors] = await ended;
  const mebibytes = Number(errors.trim().split('\n').at(-1)) / 1024;
  console.log(`${name}: ${Math.round((performance.now() - beganAt) / 1000)} s, ${Math.round(mebibytes)} MiB`);
  expect({ code, ...found }, errors).toEqual({ code: 0, rows: ROWS, misplaced: 0, sum: 0 });
  expect(mebibytes).toBeLessThan(200);
}

it('a million rows are exported from a loaded cluster without an election, in under 200 MiB', async () => {
  const folder = temporaryFolder();
  const endpoints = await endpointsOf('a', 'b', 'c');
  const connection = ['--endpoints', endpoints.join()];
  const members = endpoints.map((endpoint) => ({ id: endpoint.slice(0, 1), address: endpoint.slice(2) }));
  const children = members.map((member) =>
    fork(
      new URL('row-export-member.mjs', import.meta.url),
      [JSON.stringify({ ...member, members, directory: join(folder, member.id), rows: ROWS })],
      { execArgv: [] },
    ),
  );
  const stop = () => Promise.all(children.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
  const askAll = (step: string) => Promise.all(children.map((child) => ask(child, step)));
  onTestFinished(async () => void (await stop()));
  await ask(children[0], 'fill');
  const before = await askAll('load');

  await expectExport('from the cluster', connection);
  await expectExport('with a reader that pauses for 20 s', connection, 20_000);
  const after = await askAll('report');
  console.log(`transfers meanwhile: ${after.map(({ transfers }) => transfers).join(', ')}`);
  expect(after.map(({ term }) => term)).toEqual(before.map(({ term }) => term));
  for (const { transfers } of after) expect(transfers).toBeGreaterThan(0);

  const backup = join(folder, 'backup');
  expect(await kontiki('backup', backup, ...connection)).toMatchObject({ code: 0 });
  await stop();
  await expectExport('from a backup', ['--backup', backup]);
});
