// Compares durable proposals in Kontiki and C raft. The two are measured alternately, so that their ratio
// stays valid when the machine's speed drifts.
import { execFile } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import { type Figures, formatFigures, medianOf, parseFigures, ratio } from './support/figures.ts';
import { WARM_SECONDS } from './support/load.ts';
import { ReplicaProcesses } from './support/replica-processes.ts';
import { inScratchDirectory } from './support/scratch-directory.ts';
import { row } from './support/table.ts';

const CALLERS = [1, 16, 64, 256];
const SECONDS = 3;
/**
 * The free disk space needed for the logs of both implementations, including the space that C raft
 * preallocates.
 */
const BYTES_FREE = 2e9;
const run = promisify(execFile);

type Peer = (directory: string) => Promise<Figures[]>;

/** Runs the `peers` benchmark and prints the medians over `rounds` rounds. */
export async function benchPeers(scratch: string, rounds: number): Promise<void> {
  console.log(`\nDurable proposals of 256 bytes, three processes each, medians of ${rounds} rounds`);
  await inScratchDirectory({ scratch, name: 'peers', bytesFree: BYTES_FREE }, async (directory) => {
    const program = join(directory, 'c-raft');
    try {
      await build(program);
    } catch (error) {
      console.log(`  C raft cannot be built here: ${error instanceof Error ? error.message.trim() : error}`);
      console.log(
        '  On Debian, install the prerequisites: apt-get install gcc pkg-config libraft-dev libuv1-dev',
      );
      return;
    }
    const [ours, theirs]: [Figures[][], Figures[][]] = [[], []];
    for (let round = 1; round <= rounds; round += 1) {
      ours.push(await measureKontiki(join(directory, `kontiki-${round}`)));
      theirs.push(await measureCRaft(program)(join(directory, `c-raft-${round}`)));
    }
    row('', 'Kontiki', 'p99', 'C raft', 'p99', 'ratio');
    for (const [position, callers] of CALLERS.entries())
      print(callers, medianOf(ours, position), medianOf(theirs, position));
  });
}

async function build(program: string): Promise<void> {
  const { stdout } = await run('pkg-config', ['--cflags', '--libs', 'raft', 'libuv']);
  const source = fileURLToPath(new URL('../../bench/c-raft.c', import.meta.url));
  await run('cc', ['-O2', source, '-o', program, ...stdout.trim().split(/\s+/)]);
}

const measureKontiki: Peer = async (directory) => {
  const processes = await ReplicaProcesses.open('files', directory);
  const measure = (callers: number, seconds: number): Promise<Figures> =>
    processes.measure(processes.leader, { operation: 'propose', callers, valueBytes: 256, seconds });
  try {
    // Warm up with one caller as well, so that V8 also optimizes the code paths that only that load takes.
    for (const callers of [64, 1]) await measure(callers, WARM_SECONDS);
    const figures: Figures[] = [];
    for (const callers of CALLERS) figures.push(await measure(callers, SECONDS));
    await processes.close();
    return figures;
  } finally {
    processes.kill();
  }
};

const measureCRaft =
  (program: string): Peer =>
  async (directory) => {
    const figures: Figures[] = [];
    for (const callers of CALLERS) {
      const folder = join(directory, String(callers));
      await mkdir(folder, { recursive: true });
      const ports = (await freePorts(3)).map(String);
      const { stdout } = await run(program, [folder, String(SECONDS), String(callers), ...ports], {
        timeout: 30_000,
      });
      figures.push(...parseFigures(stdout));
    }
    return figures;
  };

function print(callers: number, ours: Figures, theirs: Figures): void {
  row(
    `${callers} caller${callers === 1 ? '' : 's'}`,
    ...formatFigures(ours),
    ...formatFigures(theirs),
    ratio(ours, theirs),
  );
}
