// Measures inserts and interactive transactions of `sqlDatabase`, beside dqlite and a local SQLite.
import { type ChildProcess, fork } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import type { SqlOperation, SqlRequest } from './processes/sql-process.ts';
import { callChild, killChild } from './support/ipc.ts';
import { type Measured, WARM_SECONDS } from './support/load.ts';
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
      row('', 'Kontiki', 'dqlite', 'times dqlite', 'local, FULL', 'times local');
      for (const [operation, callers] of LOADS) {
        const request = { kind: 'measure', operation, callers, seconds: SECONDS } as const;
        const [ours, theirs, local]: [number[], number[], number[]] = [[], [], []];
        // A lone caller makes so few calls that V8 needs long to optimize them. The next load shares most of that code.
        await callChild(leader, { ...request, seconds: callers === 1 ? WARM_SECONDS : SECONDS });
        for (let round = 0; round < rounds; round += 1) {
          ours.push((await callChild<SqlRequest, Measured>(leader, request)).perSecond);
          if (dqlite !== null) theirs.push((await dqlite.request(operation, callers, SECONDS)).perSecond);
          if (operation === 'insert' && callers > 1)
            local.push(measureLocalInserts(join(directory, 'local.db'), SECONDS));
        }
        const compared = (other: number[]): string[] =>
          other.length === 0 ? ['-', '-'] : [rate(median(other)), (median(ours) / median(other)).toFixed(2)];
        row(`${operation}, ${callers} at once`, rate(median(ours)), ...compared(theirs), ...compared(local));
      }
    } finally {
      await Promise.all([...children.map(killChild), dqlite?.close()]);
    }
  });
}

export async function startDqlite(directory: string): Promise<LoadProgram | null> {
  await mkdir(directory);
  const program = join(directory, 'dqlite');
  const packages = 'golang-go golang-github-canonical-go-dqlite-dev libdqlite-dev libsqlite3-dev';
  if (!(await tryToBuild('dqlite', packages, () => buildGo('dqlite.go', program)))) return null;
  return startLoadProgram(program, [directory, ...(await freePorts(3)).map(String)]);
}

const rate = (perSecond: number): string => `${Math.round(perSecond).toLocaleString('en')}/s`;
