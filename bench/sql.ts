// Measures inserts and interactive transactions of `sqlDatabase`, beside dqlite and a local SQLite.
import { type ChildProcess, fork } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import type { SqlOperation, SqlRequest } from './processes/sql-process.ts';
import { callChild, killChild } from './support/ipc.ts';
import type { Measured } from './support/load.ts';
import { buildGo, type LoadProgram, startLoadProgram, tryToBuild } from './support/load-program.ts';
import { median } from './support/percentile.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { sqliteDriverName } from './support/sqlite-driver.ts';
import { measureLocalInserts } from './support/sqlite-rows.ts';
import { row } from './support/table.ts';

const LOADS: readonly (readonly [SqlOperation, callers: number])[] = [
  ['insert', 1],
  ['insert', 64],
  ['transfer', 1],
  ['transfer', 16],
];
const SECONDS = 2;

/** Runs the `sql` benchmark. The systems take turns, and each figure is the median of the rounds. */
export async function benchSql(scratch: string, rounds: number): Promise<void> {
  console.log(`\nAn SQL database on three processes, with ${sqliteDriverName}`);
  await inScratchDirectory({ scratch, name: 'sql', bytesFree: 2e9 }, async (directory) => {
    const dqlite = await startDqlite(join(directory, 'dqlite'));
    const children = [0, 1, 2].map(() =>
      fork(fileURLToPath(new URL('./processes/sql-process.js', import.meta.url))),
    );
    try {
      const ports = await freePorts(3);
      const [opened] = await Promise.all(
        children.map((child, position) =>
          callChild<SqlRequest, { leader: number }>(child, { kind: 'open', position, ports, directory }),
        ),
      );
      const leader = children[opened?.leader ?? 0] as ChildProcess;
      row('', 'Kontiki', 'dqlite', 'times local');
      const local = measureLocalInserts(join(directory, 'local.db'), SECONDS);
      for (const [operation, callers] of LOADS) {
        const request = { kind: 'measure', operation, callers, seconds: SECONDS } as const;
        const [ours, theirs]: [number[], number[]] = [[], []];
        // The first round lets V8 optimize, and is not counted.
        await callChild(leader, request);
        for (let round = 0; round < rounds; round += 1) {
          ours.push((await callChild<SqlRequest, Measured>(leader, request)).perSecond);
          if (dqlite !== null) theirs.push((await dqlite.request(operation, callers, SECONDS)).perSecond);
        }
        const ratio = operation === 'insert' ? (median(ours) / local).toFixed(2) : '';
        row(
          `${operation}, ${callers} at once`,
          rate(median(ours)),
          dqlite === null ? '-' : rate(median(theirs)),
          ratio,
        );
      }
      row('local inserts, FULL', rate(local));
    } finally {
      await Promise.all([...children.map(killChild), dqlite?.close()]);
    }
  });
}

async function startDqlite(directory: string): Promise<LoadProgram | null> {
  await mkdir(directory);
  const program = join(directory, 'dqlite');
  const packages = 'golang-go golang-github-canonical-go-dqlite-dev libdqlite-dev libsqlite3-dev';
  if (!(await tryToBuild('dqlite', packages, () => buildGo('dqlite.go', program)))) return null;
  return startLoadProgram(program, [directory, ...(await freePorts(3)).map(String)]);
}

const rate = (perSecond: number): string => `${Math.round(perSecond).toLocaleString('en')}/s`;
