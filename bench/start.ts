// Measures what a process pays until it has loaded Kontiki, or until its member has answered a first call. The programs
// import the package by its name, as a user's do, and the builds take turns.
import { execFile } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { packageFolder } from '../src/tooling/package.ts';
import { median } from './support/percentile.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { row } from './support/table.ts';

const DEFINITION = `import { defineStateMachine, table } from 'kontiki';
export const machine = defineStateMachine({
  replicate: 'writes',
  tables: { bookings: table((booking) => booking.id, { room: (booking) => [booking.room] }) },
  commands: { book: (db, booking) => db.bookings.put(booking) },
  queries: {},
});`;

const PROGRAMS: Readonly<Record<string, string>> = {
  'Node.js alone': '',
  'import kontiki': "import 'kontiki';",
  'import kontiki/lab': "import 'kontiki/lab';",
  'a member': `import { start } from 'kontiki/service';
    const cluster = await start({ directory: process.argv[2] });
    await cluster.kv.put('key', 1);`,
  'a member with a definition': `import { start } from 'kontiki/service';
    import { machine } from './definition.mjs';
    const cluster = await start({ directory: process.argv[2], module: 'definition.mjs' });
    await machine.bind(cluster.machine()).book({ id: 'b1', room: 'r1' });`,
};

const REPORT = `const { user, system } = process.cpuUsage();
process.stdout.write('\\n' + JSON.stringify({ cpuMs: (user + system) / 1000, mebibytes: process.memoryUsage.rss() / 2 ** 20 }));
process.exit();`;

interface Cost {
  readonly cpuMs: number;
  readonly mebibytes: number;
}

/**
 * Runs the `start` benchmark.
 *
 * @param other - A checkout of another version, in which `npm ci` has run.
 */
export async function benchStart(scratch: string, other: string | undefined, rounds: number): Promise<void> {
  const builds = other === undefined ? [packageFolder] : [packageFolder, resolve(other)];
  console.log(`\nProcessor time and resident memory of a start: medians of ${rounds} rounds`);
  row('', 'this', '', ...(other === undefined ? [] : ['other', '', 'this/other']));
  await inScratchDirectory({ scratch, name: 'start', bytesFree: 2 ** 30 }, async (directory) => {
    const projects = builds.map((build, at) => projectWith(build, join(directory, String(at))));
    for (const [name, program] of Object.entries(PROGRAMS)) {
      const costs = projects.map((): Cost[] => []);
      for (let round = 0; round < rounds; round += 1)
        for (const [at, project] of projects.entries())
          costs[at]?.push(await costOf(program, project, `${name} ${round}`));
      printRow(name, costs);
    }
  });
}

function projectWith(build: string, folder: string): string {
  mkdirSync(join(folder, 'node_modules'), { recursive: true });
  symlinkSync(build, join(folder, 'node_modules', 'kontiki'), 'junction');
  // Without a manifest of its own, a project inside this checkout would resolve `kontiki` to the checkout.
  writeFileSync(join(folder, 'package.json'), '{}');
  writeFileSync(join(folder, 'definition.mjs'), DEFINITION);
  return folder;
}

async function costOf(program: string, cwd: string, dataDirectory: string): Promise<Cost> {
  writeFileSync(join(cwd, 'program.mjs'), `${program}\n${REPORT}`);
  const { stdout } = await promisify(execFile)(process.execPath, ['program.mjs', dataDirectory], { cwd });
  return JSON.parse(stdout.slice(stdout.lastIndexOf('\n')));
}

function printRow(name: string, costs: readonly Cost[][]): void {
  const medians = costs.map((all) => ({
    cpuMs: median(all.map(({ cpuMs }) => cpuMs)),
    mebibytes: median(all.map(({ mebibytes }) => mebibytes)),
  }));
  const [own, other] = medians;
  row(
    name,
    ...medians.flatMap(({ cpuMs, mebibytes }) => [`${Math.round(cpuMs)} ms`, `${Math.round(mebibytes)} MiB`]),
    ...(own && other ? [(own.cpuMs / other.cpuMs).toFixed(2)] : []),
  );
}
